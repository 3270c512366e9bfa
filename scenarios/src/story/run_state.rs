//! The state of a run, as tracked by the story writer.

use locklab_contract::contract::{Milestone, Mode};
use locklab_contract::id::{
    ClientId, Incarnation, LockId, NodeId, Owner, ServerId, Token, Version,
};
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The state of a run so far.
#[derive(Debug, Default)]
pub(super) struct RunState {
    pub(super) clients: BTreeMap<ClientId, ClientState>,
    pub(super) locks: BTreeMap<LockId, LockState>,
    /// Paused nodes, and since when.
    pub(super) paused: BTreeMap<NodeId, Time>,
    /// When each node last resumed after a pause.
    pub(super) resumed: BTreeMap<NodeId, Time>,
    /// The time, sender and label of the latest late message.
    pub(super) last_late: Option<(Time, NodeId, String)>,
    /// Nodes that are down, and since when.
    pub(super) down: BTreeMap<NodeId, Time>,
    /// When each node last started.
    pub(super) started: BTreeMap<NodeId, Time>,
    /// The servers that consider themselves leaders.
    pub(super) leaders: Vec<ServerId>,
    /// The server that most recently became leader.
    pub(super) last_leader: Option<ServerId>,
    /// True once a server has reported an owner. The servers of a real library never do.
    pub(super) sees_servers: bool,
    /// The most clients that have held a lock together without modes and without a violation. A trace
    /// does not state a semaphore's permits, but all are in use before it exceeds them.
    pub(super) permits: usize,
    /// When all faults were healed, or zero before that.
    pub(super) healed: Time,
    /// When each fault was last injected.
    pub(super) injected: BTreeMap<usize, Time>,
    /// The nodes of each clock fault that is active.
    pub(super) faulty_clocks: BTreeMap<usize, Vec<NodeId>>,
    pub(super) commit: CommitState,
}

/// The progress of two-phase commit.
#[derive(Debug, Default)]
pub(super) struct CommitState {
    /// The servers that have acted as coordinators.
    pub(super) coordinators: BTreeSet<NodeId>,
    /// The servers that have voted since a coordinator last requested votes.
    pub(super) voters: BTreeSet<NodeId>,
    /// The latest step, unless the story has shown it.
    pub(super) last_step: Option<(Time, NodeId, Milestone)>,
}

/// The state of a client.
#[derive(Debug, Default)]
pub(super) struct ClientState {
    pub(super) incarnation: Incarnation,
    /// Its current or most recent critical section.
    pub(super) section: Option<usize>,
    pub(super) phase: Phase,
    /// The locks that it is waiting for, each with the start of the wait.
    pub(super) waits: BTreeMap<LockId, Time>,
    /// The mode in which it requests each lock that has modes.
    pub(super) modes: BTreeMap<LockId, Mode>,
    pub(super) beliefs: BTreeMap<LockId, Holding>,
    /// The start time of each release that has not returned.
    pub(super) releases: BTreeMap<LockId, Time>,
    /// The number of attempts in its current wait that ended with an unknown outcome.
    pub(super) unknown_attempts: u32,
    /// True while it continues work whose lock it considers lost.
    pub(super) works_after_loss: bool,
    /// True if an operator has deleted its locks or ended its session since its last grant.
    pub(super) is_evicted: bool,
}

/// The phase of a client in its critical section.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Phase {
    /// It is not in a critical section.
    #[default]
    Outside,
    /// It waits for a lock.
    Waiting,
    /// It has its lock and reads or works.
    Working,
    /// It has checked and is about to write.
    Checked,
    /// Its write is done.
    Written,
}

/// A lock that a client believes it holds.
#[derive(Debug)]
pub(super) struct Holding {
    pub(super) depth: u32,
    pub(super) since: Time,
    pub(super) token: Option<Token>,
    /// The mode that it requested, if any.
    pub(super) mode: Option<Mode>,
}

/// The state of a lock and the data that it guards.
#[derive(Debug, Default)]
pub(super) struct LockState {
    /// The owners that the servers record.
    pub(super) owners: Vec<Owner>,
    /// When each client last became an owner.
    pub(super) owner_since: BTreeMap<Owner, Time>,
    /// The latest grant that reached its client before any server reported it.
    pub(super) unreported_grant: Option<(Owner, Time)>,
    pub(super) leases: BTreeMap<Owner, LeaseState>,
    pub(super) newest_grant: Option<(Token, ClientId)>,
    pub(super) last_granted: Option<Time>,
    /// The clients whose last release failed.
    pub(super) failed_releases: BTreeSet<Owner>,
    /// True if servers record its owners. Each peer of a peer-to-peer lock records only itself.
    pub(super) is_kept_by_servers: bool,
    /// The highest token that the storage has seen, and the client that first sent it.
    pub(super) newest_use: Option<(Token, ClientId)>,
    /// The position of each job among those that have run, by its number.
    pub(super) jobs: BTreeMap<u64, usize>,
    pub(super) writes: BTreeMap<Version, KnownWrite>,
    /// The owner that has lost the lock since the last grant, other than by releasing it.
    pub(super) lost_by: Option<Owner>,
}

/// A write that the storage accepted.
#[derive(Clone, Copy, Debug)]
pub(super) struct KnownWrite {
    pub(super) owner: Owner,
    pub(super) at: Time,
    /// The critical section that made it.
    pub(super) section: Option<usize>,
}

/// The lease that the servers gave an owner.
#[derive(Debug, Default)]
pub(super) struct LeaseState {
    pub(super) length: Option<Duration>,
    /// When a server last granted it, unless it has been renewed since.
    pub(super) granted: Option<Time>,
    /// When a server last granted it, regardless of renewals.
    pub(super) began: Time,
    pub(super) end: Option<(Time, LeaseEnd)>,
}

/// How a grant ended on the servers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum LeaseEnd {
    /// The lease expired by the servers' clocks.
    Expired,
    /// The lock was released.
    Released,
    /// The servers no longer have a record of the grant.
    Forgotten,
}

impl RunState {
    pub(super) fn client(&mut self, client: ClientId) -> &mut ClientState {
        self.clients.entry(client).or_default()
    }

    pub(super) fn lock(&mut self, lock: LockId) -> &mut LockState {
        self.locks.entry(lock).or_default()
    }

    pub(super) fn lease(&mut self, lock: LockId, owner: Owner) -> &mut LeaseState {
        self.lock(lock).leases.entry(owner).or_default()
    }

    /// Returns the current incarnation of a client.
    pub(super) fn life(&self, client: ClientId) -> Owner {
        match self.clients.get(&client).map(|client| client.incarnation) {
            Some(incarnation) if incarnation.0 > 0 => Owner { client, incarnation },
            _ => Owner::first(client),
        }
    }

    pub(super) fn belief(&self, client: ClientId, lock: LockId) -> Option<&Holding> {
        self.clients.get(&client)?.beliefs.get(&lock)
    }

    /// Returns true if this incarnation of a client believes that it holds the lock.
    pub(super) fn believes(&self, owner: Owner, lock: LockId) -> bool {
        self.life(owner.client) == owner && self.belief(owner.client, lock).is_some()
    }

    /// Returns true if this incarnation of a client is waiting for the lock.
    pub(super) fn waits_for(&self, owner: Owner, lock: LockId) -> bool {
        let state = self.clients.get(&owner.client);
        self.life(owner.client) == owner && state.is_some_and(|it| it.waits.contains_key(&lock))
    }

    /// The other clients that believe they hold the lock.
    pub(super) fn others(&self, client: ClientId, lock: LockId) -> Vec<ClientId> {
        let holds = |(other, state): (&ClientId, &ClientState)| {
            (*other != client && state.beliefs.contains_key(&lock)).then_some(*other)
        };
        self.clients.iter().filter_map(holds).collect()
    }

    /// Returns a client's current or most recent critical section.
    pub(super) fn section(&self, client: ClientId) -> Option<usize> {
        self.clients.get(&client)?.section
    }

    /// Returns the other owners that the servers record for a lock.
    pub(super) fn other_owners(&self, owner: Owner, lock: LockId) -> Vec<Owner> {
        let owners = self.locks.get(&lock).map_or(&[][..], |lock| &lock.owners);
        owners.iter().copied().filter(|other| *other != owner).collect()
    }
}

impl LockState {
    /// Records that the storage has served an operation with this token.
    pub(super) fn use_token(&mut self, token: Option<Token>, client: ClientId) {
        if token > self.newest_use.map(|(newest, _)| newest) {
            self.newest_use = token.map(|token| (token, client));
        }
    }
}
