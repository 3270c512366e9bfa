//! The session rules that distinguish lock services on a replicated log.
//!
//! etcd, ZooKeeper and Consul all grant a lock to a session, record every decision in a replicated
//! log, and expire sessions on the leader's clock. That code is shared. They differ in when a
//! session expires, how long a holder relies on it, and which waiter is next. Each product defines
//! these rules in its own directory, with their sources.
//!
//! One simplification applies to all: a renewal is a log entry here, whereas the real services only
//! reset a timer on the leader, which is cheaper.

use crate::{consul, etcd, hazelcast, raft, zookeeper};
use locklab_contract::contract::{Clock, Sharing};
use locklab_contract::family::Family;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::time::Duration;

/// A lock service on the replicated log, identified by the rules that its directory defines.
#[derive(Clone, Copy)]
pub struct LockService(&'static SessionRules);

/// The rules of a lock service about sessions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SessionRules {
    /// The name of the lock.
    pub name: &'static str,
    /// The time for which a holder believes in its session.
    pub belief: Belief,
    /// The number of renewals in a lease.
    pub renewals: u32,
    /// True if a grant gives the session its full time again. Otherwise an owner begins with what its last renewal has left.
    pub grant_renews: bool,
    /// The time that the leader gives a session after each renewal, in leases.
    pub leases: u32,
    /// The leader's clock by which a session ends.
    pub expiry: Clock,
    /// The leader looks at its sessions at such intervals, and may end one that late.
    pub leader_late: Duration,
    /// A client looks at its deadline at such intervals, and may give up that late.
    pub client_late: Duration,
    /// True if a client may take a lock again that it has.
    pub reentrant: bool,
    /// True if a client that takes a lock again gets the token of its first grant, and not another one.
    pub same_token: bool,
    /// True if a client may ask for several locks at once.
    pub sets: bool,
    /// The owners that may have a lock at once.
    pub sharing: Sharing,
}

/// The time for which a holder believes in its session, by its own monotonic clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Belief {
    /// From when it *sent* the last renewal that was answered, for a lease without a margin for clocks.
    SinceSent,
    /// From when the last reply *arrived*, for this percentage of a lease. After a slow reply, the
    /// holder relies on the session for too long.
    SinceAnswer(u32),
    /// Until a server reports that the session has ended.
    UntilTold,
    /// Until the application next uses a lock. The client learns that its session has ended, but
    /// has no listener.
    UntilUsed,
}

impl LockService {
    /// The reference: [`raft`](super).
    pub(crate) const REFERENCE: Self = Self(&REFERENCE);

    /// Returns the service with these rules.
    pub(crate) const fn of(rules: &'static SessionRules) -> Self {
        Self(rules)
    }

    /// Returns the rules of this service.
    pub(crate) fn rules(self) -> &'static SessionRules {
        self.0
    }
}

// Two services with one name are one: it is the name of a lock.
impl PartialEq for LockService {
    fn eq(&self, other: &Self) -> bool {
        self.0.name == other.0.name
    }
}

impl Eq for LockService {}

impl PartialOrd for LockService {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for LockService {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.name.cmp(other.0.name)
    }
}

impl Hash for LockService {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.name.hash(state);
    }
}

impl fmt::Debug for LockService {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.name)
    }
}

impl Serialize for LockService {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.name.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for LockService {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        let families = [
            raft::Locks::locks,
            etcd::Locks::locks,
            zookeeper::Locks::locks,
            consul::Locks::locks,
            hazelcast::Locks::locks,
        ];
        let locks = families.into_iter().flat_map(|locks| locks());
        let mut services = locks.map(|lock| lock.usual.settings.service);
        let found = services.find(|service| service.0.name == name);
        found.ok_or_else(|| D::Error::custom(format!("no lock service is called `{name}`")))
    }
}

const REFERENCE: SessionRules = SessionRules {
    name: "raft",
    belief: Belief::SinceSent,
    renewals: 3,
    grant_renews: true,
    leases: 1,
    expiry: Clock::Monotonic,
    leader_late: Duration::ZERO,
    client_late: Duration::ZERO,
    reentrant: true,
    same_token: false,
    sets: true,
    sharing: Sharing::Alone,
};
