//! The guarded resource, kept both without and with fencing.
//!
//! Both copies receive every operation, and applications get the responses of the first. One run
//! therefore shows what a stale holder does to unprotected data, and how much of that fencing
//! prevents.

use super::{RunMode, RunSpec};
use crate::lock::RealLock;
use locklab_contract::contract::{
    Effect, Effects, Event, Fencing, Input, Machine, Node, StorageEvent, WorkEvent,
};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner, Version};
use locklab_contract::storage::{Request, Storage, StorageMessage, StorageOperation, StorageReply};
use locklab_contract::time::Time;
use locklab_sim::fault::DiskLoss;
use locklab_sim::observer::Observer;
use locklab_sim::outcome::{Hits, RunOutcome};
use locklab_sim::trace::Trace;
use std::collections::BTreeMap;

/// Whether tokens are checked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Fence(pub Fencing);

/// The resource with one kind of fence, and what was observed with it.
pub(super) struct View {
    fencing: Fencing,
    machine: Machine<Storage>,
    observer: Observer,
    /// The version that each client has read of each resource here.
    read: BTreeMap<(Owner, LockId), Version>,
    /// The version that the last write of each client made here, if it was not refused.
    written: BTreeMap<(ClientId, LockId), Option<Version>>,
    /// The newest version of each resource of an adapter's own that was heard of.
    known: BTreeMap<LockId, Version>,
    /// Writes to such a resource of which nobody knows whether they were done.
    doubts: Vec<Request>,
}

impl View {
    /// One view for each fencing mode that the run checks.
    pub(super) fn all(lock: &RealLock, spec: &RunSpec<'_>) -> Vec<Self> {
        let RunSpec { ref plan, mode, traces, .. } = *spec;
        let all = match (mode, plan.fencing) {
            (RunMode::AsPlanned, fencing) => vec![fencing],
            (RunMode::Condensed, _) if !lock.semantics.fenced => vec![Fencing::None],
            (RunMode::Condensed, Fencing::None) => vec![Fencing::None, Fencing::ReadsAndWrites],
            (RunMode::Condensed, fencing) => vec![Fencing::None, fencing],
        };
        let view = |fencing| {
            let mut machine = Machine::default();
            machine.start(|disk| Storage::new(fencing, disk));
            let observer = Observer::new(lock.semantics, plan, traces.then(Trace::kept));
            let (read, written, known) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
            Self { fencing, machine, observer, read, written, known, doubts: Vec::new() }
        };
        all.into_iter().map(view).collect()
    }

    pub(super) fn observe(&mut self, at: Time, node: NodeId, event: &Event) {
        self.observer.observe(at, node, event.clone());
        if let Some(trigger) = event.trigger() {
            self.observer.cover_event(trigger);
        }
    }

    pub(super) fn observer(&mut self) -> &mut Observer {
        &mut self.observer
    }

    /// Executes a request, and returns what it shows and what it answers.
    pub(super) fn execute(
        &mut self,
        mut request: Request,
        from: NodeId,
    ) -> (Vec<Event>, Option<StorageMessage>) {
        let Request { owner, lock, .. } = request;
        if let StorageOperation::Write { based_on } = &mut request.operation {
            // What the client has read elsewhere is not what it would have read here.
            *based_on = self.read.get(&(owner, lock)).copied().unwrap_or(*based_on);
        }
        let mut effects = Effects::<Storage>::default();
        let input = Input::Message { from, body: StorageMessage::Request(request) };
        if let Some(storage) = self.machine.node_mut() {
            storage.step(input, &mut effects);
        }
        let (mut events, mut answer) = (Vec::new(), None);
        for effect in effects.drain() {
            match effect {
                Effect::Write(change) => self.machine.write(change),
                Effect::Sync => self.machine.sync(),
                Effect::Notify(event) => events.push(event),
                Effect::Send { body, .. } => answer = Some(body),
                Effect::Arm { .. }
                | Effect::Disarm(_)
                | Effect::ReadClock(_)
                | Effect::Draw(_)
                | Effect::Close(..) => {}
            }
        }
        if let Some(StorageMessage::Reply { reply, .. }) = answer {
            match reply {
                StorageReply::Value(version) => _ = self.read.insert((owner, lock), version),
                StorageReply::Written(version) => {
                    self.written.insert((owner.client, lock), Some(version));
                }
                StorageReply::Stale(_) => _ = self.written.insert((owner.client, lock), None),
            }
        }
        (events, answer)
    }

    /// A client hears that its write is done, if it is done here.
    pub(super) fn acknowledged(&mut self, at: Time, client: ClientId, lock: LockId) {
        if let Some(Some(version)) = self.written.get(&(client, lock)) {
            let event = WorkEvent::Acknowledged { lock, version: *version };
            self.observer.observe(at, client.into(), event.into());
        }
    }

    /// Nobody knows whether this write to an adapter's own resource was done.
    pub(super) fn in_doubt(&mut self, request: Request) {
        self.doubts.push(request);
    }

    /// An adapter's own resource was read or written: there is one, whatever checks it. Returns what that shows. A
    /// version that nobody has heard of was made by a write in doubt.
    pub(super) fn own(&mut self, request: Request, reply: StorageReply) -> Vec<StorageEvent> {
        let (StorageReply::Value(now) | StorageReply::Written(now)) = reply else {
            return Vec::new();
        };
        let lock = request.lock;
        let mut known = self.known.get(&lock).copied().unwrap_or_default();
        let before = now.0.saturating_sub(u64::from(matches!(reply, StorageReply::Written(_))));
        let mut events = Vec::new();
        while known.0 < before {
            let Some(place) = self.doubts.iter().position(|one| one.lock == lock) else { break };
            let done = self.doubts.remove(place);
            known = Version(known.0 + 1);
            events.extend(self.own_event(done, StorageReply::Written(known)));
        }
        self.known.insert(lock, now.max(known));
        events.extend(self.own_event(request, reply));
        events
    }

    fn own_event(&mut self, request: Request, reply: StorageReply) -> Option<StorageEvent> {
        let Request { owner, lock, token, operation, .. } = request;
        Some(match (operation, reply) {
            (StorageOperation::Read, StorageReply::Value(version)) => {
                StorageEvent::Read { lock, owner, token: None, version }
            }
            (StorageOperation::Write { based_on }, StorageReply::Written(version)) => {
                self.written.insert((owner.client, lock), Some(version));
                StorageEvent::Written { lock, owner, token, based_on, version }
            }
            _ => return None,
        })
    }

    /// The storage dies, and its disk loses this.
    pub(super) fn crash(&mut self, loss: DiskLoss) {
        self.machine.crash();
        match loss {
            DiskLoss::Kept => {}
            DiskLoss::UnsyncedLost => _ = self.machine.lose_unsynced(),
            DiskLoss::Wiped => _ = self.machine.wipe(),
        }
    }

    /// The storage comes back.
    pub(super) fn restart(&mut self) {
        let fencing = self.fencing;
        self.machine.start(|disk| Storage::new(fencing, disk));
    }

    /// The run is over.
    pub(super) fn finish(
        self,
        seed: u64,
        steps: u64,
        end: Time,
        hits: Vec<Hits>,
    ) -> (Fence, RunOutcome) {
        (Fence(self.fencing), self.observer.finish(seed, steps, end, hits))
    }
}
