//! Ties the faults of a case to its sessions, and records them for the checker.

use super::start::with_stderr;
use super::{Client, Driver};
use crate::campaign::injector::{Injection, Message};
use crate::library_test::case::{Action, Fault, Phase, Ticks, Trigger};
use crate::library_test::history::{Disturbance, Entry, Failure, Origin, Victim};
use crate::virtual_time::rejections::RejectionTrap;
use locklab_driver::RealError;
use locklab_driver::environment::Trap;
use locklab_driver::line_protocol::v2::{Operation, Request};
use std::time::Duration;

/// A caught message is held for this long, so that its fault is injected while it is in flight. The
/// limit is well below TCP's retransmission timeout.
const REACTION: Ticks = 2;
const MAX_REACTION: Duration = Duration::from_millis(50);

impl Driver<'_> {
    /// Moves a session to another phase, and replaces its armed faults.
    pub(super) fn enter(&mut self, index: usize, phase: Option<Phase>) {
        if std::mem::replace(&mut self.actors[index].phase, phase) == phase {
            return;
        }
        self.timers.retain(|(_, (session, _))| *session != index);
        let (session, mut traps) = (&self.actors[index].session, Vec::new());
        let (slot, reaction) =
            (self.slot(session.client), self.history.ticks(REACTION).min(MAX_REACTION));
        let (faults, mut rejections) = (session.faults.iter().enumerate(), Vec::new());
        for (number, fault) in faults.filter(|(_, it)| Some(it.phase) == phase) {
            let id = (index, number);
            let (is_request, remaining) = match fault.trigger {
                Trigger::Request(remaining) if fault.action == Action::Reject => {
                    rejections.push(RejectionTrap { id, slot, remaining });
                    continue;
                }
                Trigger::After(ticks) => {
                    self.timers.push((self.after(ticks), id));
                    continue;
                }
                Trigger::Election => continue,
                Trigger::Request(nth) => (true, nth),
                Trigger::Reply(nth) => (false, nth),
            };
            let delay = match fault.action {
                Action::Reset | Action::Cut(_) => None,
                Action::CutReplies(_) if !is_request => None,
                Action::Delay(ticks) => Some(self.history.ticks(ticks)),
                _ => Some(reaction),
            };
            traps.push(Trap { id, slot, is_request, remaining, delay, reaction });
        }
        self.environment.set_traps(&|trap| trap.id.0 != index, traps);
        self.environment.set_rejections(index, rejections);
    }

    /// Injects the faults that a session has for the first start of its client.
    pub(super) fn inject_before_start(&mut self, index: usize) {
        let session = self.actors[index].session.clone();
        for (number, fault) in session.faults.iter().enumerate() {
            if fault.phase == Phase::Init && self.lives[session.client] == 0 {
                self.inject(index, number);
            }
        }
    }

    pub(super) fn fire_timers(&mut self) -> Result<(), RealError> {
        let now = self.now();
        while let Some(due) = self.timers.iter().position(|(at, _)| *at <= now) {
            let (_, (index, number)) = self.timers.remove(due);
            self.inject(index, number);
        }
        for (slot, text) in self.injector.fire_timers(self.environment)? {
            self.log_fault(slot, text);
        }
        for client in 0..self.clients.len() {
            if self.clients[client] == Client::Paused && self.injector.is_running(self.slot(client))
            {
                self.clients[client] = Client::Running;
            }
            if matches!(self.clients[client], Client::Starting(limit) if limit <= now) {
                self.abandon(client, "it did not answer within a minute");
            }
        }
        Ok(())
    }

    pub(super) fn inject(&mut self, index: usize, number: usize) {
        let actor = &self.actors[index];
        let (client, pending) = (actor.session.client, actor.pending);
        let Fault { phase, trigger, mut action } = actor.session.faults[number];
        let message = match trigger {
            Trigger::After(_) | Trigger::Election => None,
            Trigger::Request(_) => Some(Message { is_request: true, peer: None }),
            Trigger::Reply(_) => Some(Message { is_request: false, peer: None }),
        };
        if action == Action::Release {
            if actor.phase == Some(Phase::Hold) && pending.is_none() {
                self.history.records[index].release_raced = message.is_some();
                self.history.effective_faults += 1;
                self.release_now(index);
            }
            return;
        }
        // A delay holds back one message, but a fault that a time or an election triggers has none.
        // The closest fault is a cut of the same length, after which TCP delivers all messages late.
        if let (Action::Delay(ticks), None) = (action, message) {
            action = Action::Cut(ticks);
        }
        let fault = Injection { message, ..self.injection(client, action) };
        let is_applicable = match action {
            Action::Cancel => pending.is_some() && actor.phase != Some(Phase::Hold),
            Action::Reject => matches!(trigger, Trigger::Request(_)),
            Action::Pause(_) => self.clients[client] == Client::Running,
            _ => self.injector.can_inject(&fault),
        };
        if !is_applicable {
            return;
        }
        let text = self.injector.describe(&fault);
        self.apply(fault, Origin::Case(index, number), phase, &text);
        if let (Action::Cancel, Some((id, _))) = (action, pending) {
            self.environment.send(client, &Request::new(id, Operation::Cancel));
        }
    }

    fn injection(&self, client: usize, action: Action) -> Injection {
        Injection {
            action,
            client: self.slot(client),
            service: 0..self.profile.servers,
            leader: self.leader.map_or(0, |leader| leader.index()),
            message: None,
            backoff: self.case.backoff,
        }
    }

    /// Undoes the lasting effect of a fault. The repair is a disturbance too.
    pub(super) fn repair(&mut self, client: usize, action: Action, text: &str) {
        self.apply(self.injection(client, action), Origin::Repair, Phase::Hold, text);
    }

    fn log_fault(&mut self, slot: usize, text: &str) {
        self.log(Entry::Fault(self.profile.node_name(slot), text.to_owned()));
    }

    fn apply(&mut self, fault: Injection, origin: Origin, phase: Phase, text: &str) {
        let (action, slot, client) = (fault.action, fault.victim(), fault.client - self.slot(0));
        let mut own = self.actors.iter().filter(|actor| actor.session.client == client);
        let disturbance = Disturbance {
            origin,
            victim: match action.server() {
                Some(_) => Victim::Server { index: slot, was_leader: slot == fault.leader },
                None => Victim::Client(client),
            },
            action,
            phase,
            from: self.now(),
            to: self.after(action.duration()),
            hit_message: fault.message.is_some(),
            during_call: own.any(|actor| actor.pending.is_some()),
        };
        self.history.disturbances.push(disturbance);
        self.extend_deadlines(disturbance);
        self.log_fault(slot, text);
        self.injector.inject(self.environment, fault);
        match action {
            Action::Pause(_) => self.clients[client] = Client::Paused,
            _ if action.stops_client() => self.end_sessions(client),
            _ => {}
        }
    }

    pub(super) fn effective_faults(&self) -> usize {
        let faults = self.history.disturbances.iter().enumerate();
        let of_case = faults.filter(|(_, fault)| matches!(fault.origin, Origin::Case(..)));
        of_case.filter(|(id, _)| self.injector.has_effect(*id)).count()
    }

    /// Gives pending calls the full recovery time after a fault.
    fn extend_deadlines(&mut self, fault: Disturbance) {
        let overdue = self.history.recovered(&fault) + self.history.lease;
        for (_, deadline) in self.actors.iter_mut().filter_map(|actor| actor.pending.as_mut()) {
            *deadline = overdue.max(*deadline);
        }
    }

    /// An operator's command that fails on healthy servers tests nothing, and must excuse nothing.
    pub(super) fn command_failed(&self) -> Result<(), RealError> {
        let is_command =
            |it: &Disturbance| matches!(it.action, Action::Flush(_) | Action::Maintain(_));
        let mut faults = self.history.disturbances.iter().filter(|it| it.client().is_none());
        let are_healthy = faults.clone().all(is_command);
        let Some(last) = faults.next_back().filter(|_| are_healthy) else { return Ok(()) };
        let key = if matches!(last.action, Action::Flush(_)) { "flush" } else { "maintenance" };
        let how = format!("failed its `{key}` command; correct it in the server configuration");
        Err(RealError::Server { name: self.profile.node_name(last.server().unwrap_or(0)), how })
    }

    pub(super) fn server_ready(&mut self, server: usize) {
        if let Some(index) = self.injector.server_ready(server, self.now()) {
            self.history.disturbances[index].to = self.now();
            self.extend_deadlines(self.history.disturbances[index]);
        }
        self.log_fault(server, "is ready");
    }

    /// Records a change of the leader, and injects the faults that wait for their phase's first.
    pub(super) fn watch_leader(&mut self) {
        let Some(&leader) = self.environment.leaders().first() else { return };
        if self.leader.replace(leader).is_none_or(|former| former == leader) {
            return;
        }
        self.history.elections.push(self.now());
        self.history.leaders.push((self.now(), leader));
        self.log(Entry::Fault(leader.to_string(), "is now the leader".to_owned()));
        for index in self.first_live..self.actors.len() {
            for number in 0..self.actors[index].session.faults.len() {
                let actor = &self.actors[index];
                let fault = actor.session.faults[number];
                let is_due = fault.trigger == Trigger::Election && Some(fault.phase) == actor.phase;
                if is_due && self.elected.insert((index, number)) {
                    self.inject(index, number);
                }
            }
        }
    }

    /// Records that an adapter exited by itself, and then treats it as crashed.
    pub(super) fn exited(&mut self, client: usize, how: &str) {
        if matches!(self.clients[client], Client::Starting(_)) {
            return self.abandon(client, how);
        }
        let text = with_stderr(self.environment, client, how);
        self.history.exits.push(Failure { client, at: self.now(), text });
        let crash = self.injection(client, Action::Crash);
        self.apply(crash, Origin::Exit, Phase::Hold, how.trim_start_matches("it "));
    }

    fn end_sessions(&mut self, client: usize) {
        self.clients[client] = Client::Down;
        for index in 0..self.actors.len() {
            let actor = &mut self.actors[index];
            if actor.session.client == client && actor.phase.is_some() {
                actor.script.clear();
                actor.pending = None;
                self.history.records[index].crashed = Some(self.now());
                self.enter(index, None);
            }
        }
    }
}
