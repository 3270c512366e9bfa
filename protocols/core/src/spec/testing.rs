//! Helpers that build histories for monitor tests.

use super::monitor::Monitor;
use super::run_state::RunState;
use super::verdict::Verdict;
use locklab_contract::contract::{
    Completion, Event, HostEvent, LeaseEvent, LockEvent, Mode, Observation, Sharing, StorageEvent,
    WorkEvent,
};
use locklab_contract::id::{
    ClientId, Incarnation, LockId, NodeId, Owner, ServerId, Token, Version,
};
use locklab_contract::time::Time;
use std::collections::BTreeMap;
use std::time::Duration;

/// A builder of histories. Clients 1 to 3 and server 1 start at time zero. Ids are plain numbers;
/// an owner is the present life of the client with that number.
#[derive(Debug)]
pub(super) struct History {
    now: Time,
    lives: [u32; 4],
    /// The state of the run before the first event.
    start: RunState,
    seen: Vec<(Time, Observation)>,
    /// The inputs of server 1, by the index of the observation that follows them.
    inputs: BTreeMap<usize, (Time, (NodeId, Time))>,
}

/// Returns the time at this many milliseconds.
pub(super) fn millis(millis: u64) -> Time {
    Time(millis * 1_000_000)
}

impl History {
    pub(super) fn new() -> Self {
        let start = RunState::new(Sharing::Alone);
        let mut history = Self {
            now: Time::ZERO,
            lives: [0; 4],
            start,
            seen: Vec::new(),
            inputs: BTreeMap::new(),
        };
        history = history.host(ServerId(1), HostEvent::Started(Incarnation(1)));
        (1..=3).fold(history, Self::starts)
    }

    /// A history of locks that are shared so.
    pub(super) fn shared(sharing: Sharing) -> Self {
        Self { start: RunState::new(sharing), ..Self::new() }
    }

    /// A history of locks with these semantics.
    pub(super) fn of(semantics: locklab_contract::contract::Semantics) -> Self {
        Self { start: RunState::of(semantics), ..Self::new() }
    }

    /// A history of a leader election.
    pub(super) fn election() -> Self {
        let mut history = Self::new();
        history.start.elects_leaders = true;
        history
    }

    /// A history with a partition that never heals.
    pub(super) fn partitioned() -> Self {
        let mut history = Self::new();
        history.start.stays_partitioned = true;
        history
    }

    /// Says in which mode a client asks for a lock from now on.
    pub(super) fn chooses(self, client: u32, lock: u32, mode: Mode) -> Self {
        let lock = LockId(lock);
        self.see(ClientId(client), WorkEvent::Chooses { lock, mode })
    }

    /// Moves time to this many milliseconds; later events happen then.
    pub(super) fn at(mut self, at: u64) -> Self {
        self.now = millis(at);
        self
    }

    pub(super) fn see(mut self, node: impl Into<NodeId>, event: impl Into<Event>) -> Self {
        let (node, event) = (node.into(), event.into());
        self.seen.push((self.now, Observation { node, event }));
        self
    }

    /// Server 1 begins to handle a request that a client sent at this many milliseconds.
    pub(super) fn handles(mut self, client: u32, sent: u64) -> Self {
        self.inputs.insert(self.seen.len(), (self.now, (ClientId(client).into(), millis(sent))));
        self
    }

    pub(super) fn owner(&self, client: u32) -> Owner {
        Owner { client: ClientId(client), incarnation: Incarnation(self.lives[client as usize]) }
    }

    pub(super) fn acquires(self, client: u32, lock: u32) -> Self {
        let lock = LockId(lock);
        self.see(ClientId(client), WorkEvent::Acquires { lock })
    }

    pub(super) fn granted(self, client: u32, lock: u32, token: impl Into<Option<u64>>) -> Self {
        let (lock, token) = (LockId(lock), token.into().map(Token));
        self.see(ClientId(client), LockEvent::Granted { lock, token })
    }

    /// Acquires a lock that is granted at once.
    pub(super) fn takes(self, client: u32, lock: u32, token: impl Into<Option<u64>>) -> Self {
        self.acquires(client, lock).granted(client, lock, token)
    }

    pub(super) fn refused(self, client: u32, lock: u32) -> Self {
        let (lock, definite) = (LockId(lock), true);
        self.see(ClientId(client), LockEvent::Refused { lock, definite })
    }

    pub(super) fn lost(self, client: u32, lock: u32) -> Self {
        let lock = LockId(lock);
        self.see(ClientId(client), LockEvent::Lost { lock })
    }

    pub(super) fn releases(self, client: u32, lock: u32) -> Self {
        let lock = LockId(lock);
        self.see(ClientId(client), WorkEvent::Releases { lock })
    }

    pub(super) fn released(self, client: u32, lock: u32, outcome: Completion) -> Self {
        let lock = LockId(lock);
        self.see(ClientId(client), LockEvent::Released { lock, outcome })
    }

    /// Changes the servers' account of a lock to these clients.
    pub(super) fn owners<const N: usize>(self, lock: u32, clients: [u32; N]) -> Self {
        let owners = clients.map(|client| self.owner(client)).to_vec();
        let lock = LockId(lock);
        self.see(ServerId(1), Event::Owners { lock, owners })
    }

    /// Grants a lock at server 1, for this many milliseconds or without end.
    pub(super) fn leased(self, lock: u32, client: u32, lease: impl Into<Option<u64>>) -> Self {
        let (lock, owner) = (LockId(lock), self.owner(client));
        let lease = lease.into().map(Duration::from_millis);
        self.see(ServerId(1), LeaseEvent::Granted { lock, owner, lease })
    }

    pub(super) fn renewed(self, lock: u32, client: u32, lease: u64) -> Self {
        let (lock, owner) = (LockId(lock), self.owner(client));
        let lease = Some(Duration::from_millis(lease));
        self.see(ServerId(1), LeaseEvent::Renewed { lock, owner, lease })
    }

    pub(super) fn expired(self, lock: u32, client: u32) -> Self {
        let (lock, owner) = (LockId(lock), self.owner(client));
        self.see(ServerId(1), LeaseEvent::Expired { lock, owner })
    }

    pub(super) fn reads(self, client: u32, lock: u32, token: impl Into<Option<u64>>) -> Self {
        let event = StorageEvent::Read {
            lock: LockId(lock),
            owner: self.owner(client),
            token: token.into().map(Token),
            version: Version(0),
        };
        self.see(NodeId::Storage, event)
    }

    /// Writes a resource with a token, from one version to another.
    pub(super) fn writes(
        self,
        client: u32,
        lock: u32,
        token: impl Into<Option<u64>>,
        based_on: u64,
        version: u64,
    ) -> Self {
        let event = StorageEvent::Written {
            lock: LockId(lock),
            owner: self.owner(client),
            token: token.into().map(Token),
            based_on: Version(based_on),
            version: Version(version),
        };
        self.see(NodeId::Storage, event)
    }

    /// Refuses a write with a token at the storage, which has seen the newer one.
    pub(super) fn rejects(self, client: u32, lock: u32, token: u64, newest: u64) -> Self {
        let (lock, owner) = (LockId(lock), self.owner(client));
        let (token, newest) = (Token(token), Token(newest));
        self.see(
            NodeId::Storage,
            StorageEvent::Rejected { lock, owner, token, newest, write: true },
        )
    }

    pub(super) fn acknowledged(self, client: u32, lock: u32, version: u64) -> Self {
        let (lock, version) = (LockId(lock), Version(version));
        self.see(ClientId(client), WorkEvent::Acknowledged { lock, version })
    }

    /// Says that the job of lock 1 with this number is due at a client.
    pub(super) fn due(self, client: u32, number: u64) -> Self {
        self.see(ClientId(client), WorkEvent::Due { lock: LockId(1), number })
    }

    /// Lets a client run the job of lock 1 with this number.
    pub(super) fn runs(self, client: u32, number: u64) -> Self {
        self.see(ClientId(client), WorkEvent::Runs { lock: LockId(1), number })
    }

    pub(super) fn host(self, node: impl Into<NodeId>, event: HostEvent) -> Self {
        self.see(node, event)
    }

    /// Starts the next life of a client.
    pub(super) fn starts(mut self, client: u32) -> Self {
        self.lives[client as usize] += 1;
        let incarnation = self.owner(client).incarnation;
        self.host(ClientId(client), HostEvent::Started(incarnation))
    }

    pub(super) fn crashes(self, client: u32) -> Self {
        self.host(ClientId(client), HostEvent::Crashed)
    }

    pub(super) fn pauses(self, client: u32) -> Self {
        self.host(ClientId(client), HostEvent::Paused)
    }

    pub(super) fn resumes(self, client: u32) -> Self {
        self.host(ClientId(client), HostEvent::Resumed)
    }

    pub(super) fn healed(self) -> Self {
        self.host(NodeId::Storage, HostEvent::Healed)
    }

    /// Returns all observations with their times.
    pub(super) fn seen(&self) -> &[(Time, Observation)] {
        &self.seen
    }

    /// Returns the verdict of a monitor if the run ends now, at the last event or the time of `at`.
    pub(super) fn judge(&self, mut monitor: impl Monitor) -> Verdict {
        let run = self.show(&mut monitor);
        let verdict = monitor.verdict(self.now, &run);
        assert!(!monitor.is_broken() || verdict.is_broken(), "what broke stays broken");
        verdict
    }

    /// Returns true if a monitor reports a break during the run, and not only at its end.
    pub(super) fn breaks_on_the_way(&self, mut monitor: impl Monitor) -> bool {
        self.show(&mut monitor);
        monitor.is_broken()
    }

    /// Returns a monitor that has seen all observations.
    pub(super) fn watched_by<M: Monitor>(&self, mut monitor: M) -> M {
        self.show(&mut monitor);
        monitor
    }

    /// Feeds a monitor with all observations and returns the run at the end.
    fn show(&self, monitor: &mut impl Monitor) -> RunState {
        let mut run = self.start.clone();
        for (index, (at, seen)) in self.seen.iter().enumerate() {
            if let Some((began, message)) = self.inputs.get(&index) {
                run.inputs.begin(*began, ServerId(1), Some(*message));
            }
            if !run.is_nested_read(seen) {
                monitor.observe(*at, seen, &run);
            }
            run.observe(*at, seen);
            monitor.settle(*at, seen, &run);
        }
        run
    }

    /// Returns the reason of a break, preceded by its time.
    ///
    /// # Panics
    ///
    /// If it is not broken.
    pub(super) fn violation_of(&self, monitor: impl Monitor) -> String {
        match self.judge(monitor) {
            Verdict::Broken { at, reason, .. } => format!("{at}: {reason}"),
            other => panic!("it should be broken, and is {other:?}"),
        }
    }
}

/// Returns true if the run never put the guarantee to the test.
pub(super) fn is_idle(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::NotExercised { .. })
}
