//! Delivers messages between applications and the storage, with the simulator's link faults.

use super::Host;
use super::client::Next;
use crate::RealError;
use locklab_contract::contract::{Event, Input, StorageEvent, WorkEvent};
use locklab_contract::id::{LockId, NodeId, Version};
use locklab_contract::storage::{Request, StorageMessage, StorageReply};
use locklab_sim::fault::LinkFault;
use locklab_sim::links::LinkRule;
use locklab_sim::outcome::{Fate, TraceEvent};
use std::time::Duration;

/// How often delivery to a paused storage is retried.
const REDELIVERY_INTERVAL: Duration = Duration::from_millis(20);

/// A message on its way.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct StorageDelivery {
    from: usize,
    to: usize,
    sent: locklab_contract::time::Time,
    body: StorageMessage,
}

impl Host<'_> {
    /// Sends a message from one position to another.
    pub(super) fn send(&mut self, from: usize, to: usize, body: StorageMessage) {
        let now = self.time();
        let mut felt = Vec::new();
        let fates = self.links.fate(from, to, &mut self.rng, |fault| felt.push(fault));
        self.engine.record_hit_on_all(&felt);
        let fate = match fates {
            Ok((delay, _)) => Fate::Arrives(now + delay),
            Err(fate) => fate,
        };
        if let Ok((delay, copy)) = fates {
            for delay in [Some(delay), copy].into_iter().flatten() {
                let number = self.number();
                let message = StorageDelivery { from, to, sent: now, body };
                self.in_flight.insert((now + delay, number), message);
            }
        }
        let (from, to) = (self.node(from), self.node(to));
        let sent = || TraceEvent::Sent { from, to, message: format!("{body:?}"), fate };
        self.views.iter_mut().for_each(|view| view.observer().record(now, sent));
    }

    /// A message arrives.
    pub(super) fn deliver(&mut self, message: StorageDelivery) -> Result<(), RealError> {
        let StorageDelivery { from, to, sent, body } = message;
        let now = self.time();
        if to == self.storage() {
            if !self.storage_faults.down.is_empty() {
                return Ok(());
            }
            if !self.storage_faults.paused.is_empty() {
                // Its mailbox goes on; it is handed over when the storage does.
                let number = self.number();
                let later = now + REDELIVERY_INTERVAL;
                self.in_flight.insert((later, number), StorageDelivery { from, to, sent, body });
                return Ok(());
            }
        }
        let (sender, receiver) = (self.node(from), self.node(to));
        let delivered = || {
            let message = format!("{body:?}");
            TraceEvent::Delivered { from: sender, to: receiver, message, sent }
        };
        self.views.iter_mut().for_each(|view| view.observer().record(now, delivered));
        match body {
            StorageMessage::Request(request) => self.execute(from, request),
            StorageMessage::Reply { .. } => {
                let one = &mut self.clients[to - self.servers.len()];
                if one.is_up {
                    let input = Input::Message { from: NodeId::Storage, body };
                    one.inputs.push_back(Next::Input(input));
                }
                Ok(())
            }
        }
    }

    fn execute(&mut self, from: usize, request: Request) -> Result<(), RealError> {
        let (now, sender, storage) = (self.time(), self.node(from), self.storage());
        let mut answers = Vec::new();
        let mut triggers = Vec::new();
        for (number, view) in self.views.iter_mut().enumerate() {
            let (events, answer) = view.execute(request, sender);
            answers.push(answer);
            for event in events {
                view.observe(now, NodeId::Storage, &event);
                // Only where tokens are checked is anything refused.
                let rejected = matches!(event, Event::Storage(StorageEvent::Rejected { .. }));
                if number == 0 || rejected {
                    triggers.push(event);
                }
            }
        }
        if let Some(answer) = answers.into_iter().next().flatten() {
            self.send(storage, from, answer);
        }
        triggers.iter().try_for_each(|event| self.triggers(storage, event))
    }

    /// An adapter's own resource was read or written.
    pub(super) fn own_resource(
        &mut self,
        request: Request,
        reply: StorageReply,
    ) -> Result<(), RealError> {
        let (now, storage) = (self.time(), self.storage());
        let mut events = Vec::new();
        for view in &mut self.views {
            events = view.own(request, reply).into_iter().map(Event::Storage).collect();
            events.iter().for_each(|event| view.observe(now, NodeId::Storage, event));
        }
        events.iter().try_for_each(|event| self.triggers(storage, event))
    }

    /// An application hears that its write is done.
    pub(super) fn acknowledged(
        &mut self,
        client: usize,
        lock: LockId,
        version: Version,
    ) -> Result<(), RealError> {
        let (now, id) = (self.time(), self.clients[client].id);
        self.views.iter_mut().for_each(|view| view.acknowledged(now, id, lock));
        let event = Event::Work(WorkEvent::Acknowledged { lock, version });
        self.triggers(self.slot_of(client), &event)
    }

    /// A rule is on the links from now on; a cut takes what is on its way.
    pub(super) fn put_on_links(&mut self, rule: LinkRule) {
        if matches!(rule.policy, LinkFault::Cut) {
            let is_cut = |message: &StorageDelivery| {
                rule.from.contains(message.from) && rule.to.contains(message.to)
            };
            let before = self.in_flight.len();
            self.in_flight.retain(|_, message| !is_cut(message));
            self.engine.record_hits(rule.fault, (before - self.in_flight.len()) as u64);
        }
        self.links.rules.push(rule);
    }
}
