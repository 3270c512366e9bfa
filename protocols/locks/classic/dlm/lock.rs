//! The distributed lock manager of VMS and Linux, in which every node is both a client and a
//! server.
//!
//! Each resource has a *master* node that grants locks on it in six modes. The master is derived
//! from the resource name or, with a [`directory`](Dlm::directory), is the first node to request
//! it. A node caches a lock after its application releases it, and converts it to a weaker mode
//! when the master reports that it blocks another request (a *blocking notification*). File systems
//! use lock managers this way (GFS2's glocks). `resource.rs` defines queueing, `modes.rs`
//! conversions, and `node.rs` deadlock detection and recovery.
//!
//! # Promises
//!
//! By default no clock is involved, so the guarantees hold under any message faults, pauses and
//! crashes. A node that is down keeps its locks until it returns. Meanwhile those locks, and the
//! locks that it masters, are unavailable.
//!
//! With [`dead_after`](Dlm::dead_after), the other nodes evict an unresponsive node and assume
//! after a timeout that it has stopped. A node that pauses for longer and then resumes violates
//! mutual exclusion, and only its stale token protects the data.
//!
//! A resource's value block counts its writers and provides their fencing token. Readers have none.
//!
//! An application may convert a lock from read to write mode while using it. If two conversions
//! would deadlock, one is denied and keeps its current mode, unless
//! [`demote_upgrades`](Dlm::demote_upgrades) takes that mode away without notice.

#[cfg(test)]
mod conformance;
mod models;
mod modes;
mod node;
mod resource;

pub use node::{DlmClaim, DlmNode, DlmTimer, LastView};

use locklab_contract::contract::{NoServer, Pace};
use locklab_contract::family::{
    CompiledFamily, Draw, DrawnValues, Family, InvalidSetting, ListedLock,
};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use locklab_contract::text::duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A distributed lock manager and the flags of its requests.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct Dlm {
    /// Whether applications use all six modes when some critical sections are read-only. Otherwise
    /// they read in PR and write in EX.
    pub all_modes: bool,
    /// Whether a released lock is retained in null mode and converted later, as in GFS2. Otherwise
    /// the node unlocks it and makes a new request.
    pub keep_null: bool,
    /// Whether the first node to request a resource becomes its master, as recorded in a directory.
    /// Otherwise the master is derived from the name (`nodir`).
    pub directory: bool,
    /// Whether an up-conversion queues behind earlier ones even if it could be granted (`QUECVT`).
    pub quecvt: bool,
    /// Whether the master resolves a conversion deadlock by demoting one lock to null mode
    /// (`CONVDEADLK`). Otherwise such deadlocks are not detected.
    pub convdeadlk: bool,
    /// Whether that demotion also applies to a reader that upgrades, and the application ignores
    /// `DLM_SBF_DEMOTED`. Otherwise such an upgrade is denied (`EDEADLK`).
    pub demote_upgrades: bool,
    /// Whether a request that cannot be granted immediately is rejected instead of queued
    /// (`NOQUEUE`).
    pub noqueue: bool,
    /// How long a node waits for a lock before failing the request; zero means no timeout.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days"))]
    pub timeout: Duration,
    /// How long a node waits before running deadlock detection (`DEADLOCK_WAIT` in VMS), at least
    /// 100ms; zero disables it.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days"))]
    pub deadlock_wait: Duration,
    /// Failure detection timeout, at least 100ms. After it, an unresponsive node is evicted, and a
    /// node that cannot reach a majority stops. With zero, all nodes wait for it to return.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days"))]
    pub dead_after: Duration,
    /// How long the other nodes wait for an evicted node to stop before recovering its locks
    /// (Pacemaker's `stonith-watchdog-timeout`).
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days"))]
    pub fence_delay: Duration,
    /// Whether a sole writer gets a fencing token that keeps increasing after node failures.
    pub token: bool,
}

impl Default for Dlm {
    fn default() -> Self {
        Self {
            all_modes: true,
            keep_null: true,
            directory: false,
            quecvt: true,
            convdeadlk: true,
            demote_upgrades: false,
            noqueue: false,
            timeout: Duration::ZERO,
            deadlock_wait: Duration::from_secs(1),
            dead_after: Duration::ZERO,
            fence_delay: Duration::from_secs(10),
            token: true,
        }
    }
}

/// A time in which no node restarts or is left out. The newer one has the larger number, or else the larger
/// founder.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct DlmView {
    /// Its number.
    pub number: u64,
    /// The node that began it; nobody began the first one.
    pub founder: Option<Owner>,
    /// The nodes that are not in it.
    pub absent: BTreeSet<ClientId>,
}

/// A message between nodes. It is heard in its own view only.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct DlmMessage {
    /// The view of the sender.
    pub view: DlmView,
    /// The content.
    pub body: DlmBody,
}

/// The content of a message.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum DlmBody {
    /// To the master: the sender asks for a lock.
    Request(LockId, DlmRequest),
    /// To the node that has this name in its part of the directory: who is the master?
    Lookup(LockId),
    /// From that node: this one is the master.
    Master(LockId, ClientId),
    /// From the master: the request of this number is granted.
    Granted {
        /// The lock.
        lock: LockId,
        /// The number of the request.
        number: u64,
        /// The value block, if it comes with this grant.
        value: Option<u64>,
    },
    /// From the master: the request of this number would have to wait, and may not.
    Refused {
        /// The lock.
        lock: LockId,
        /// The number of the request.
        number: u64,
    },
    /// From the master: the lock that was granted for this number is in somebody's way.
    Blocking {
        /// The lock.
        lock: LockId,
        /// The number of the request.
        number: u64,
        /// The mode that somebody wants.
        mode: Mode,
    },
    /// The locks that the sender has at the receiver, in a new view.
    Report {
        /// The life of the sender.
        life: Incarnation,
        /// Its locks on resources of the receiver.
        locks: Vec<ReportedLock>,
        /// True if the sender lacks the report of the receiver.
        asks: bool,
    },
    /// To the master of the lock that the last of these waits for: who is in its way?
    Search(Vec<DlmWait>),
    /// From that master to a node that is in its way.
    InTheWay(Vec<DlmWait>),
    /// To a node that is to end a deadlock: it gives up this request.
    Victim(DlmWait),
    /// The sender is alive, and asks if the receiver is.
    Beat(u64),
    /// The answer to the beat of this number.
    Alive(u64),
}

/// A request that is not granted yet.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct DlmWait {
    /// The node that waits.
    pub node: ClientId,
    /// The lock that it waits for.
    pub lock: LockId,
    /// The number of its request.
    pub number: u64,
}

/// A request for a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct DlmRequest {
    /// Its number, larger than that of all earlier ones of its node.
    pub number: u64,
    /// The mode to which the lock is to be converted; `None` for an unlock.
    pub mode: Option<Mode>,
    /// The value block of the node.
    pub value: u64,
    /// True if its application relies on the mode that it has until it is granted the other one.
    pub in_use: bool,
}

/// A lock that a node has or waits for, as it tells a new master.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ReportedLock {
    /// The lock.
    pub lock: LockId,
    /// The number of its newest request.
    pub number: u64,
    /// The mode that it is granted.
    pub granted: Option<Mode>,
    /// The mode that it waits for.
    pub wants: Option<Mode>,
    /// The value block, as the node last saw it.
    pub value: u64,
}

/// The shortest time after which nodes look for the dead, or for deadlocks: they would do little else.
const SHORTEST: Duration = Duration::from_millis(100);

/// The family: one lock.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("dlm");

#[cfg(test)]
locklab_conformance::suite!(Locks, "dlm");

impl Family for Locks {
    type Protocol = Dlm;

    fn locks() -> Vec<ListedLock<Dlm>> {
        let about = "distributed lock manager: per-resource masters, six modes, conversions";
        vec![ListedLock { about, usual: Dlm::default() }]
    }

    fn also_called() -> &'static [(&'static str, &'static str)] {
        &[("lock-manager", "dlm")]
    }

    fn settled(protocol: Dlm) -> Result<Dlm, InvalidSetting> {
        for (key, span) in
            [("dead_after", protocol.dead_after), ("deadlock_wait", protocol.deadlock_wait)]
        {
            if !span.is_zero() && span < SHORTEST {
                let why = format!("is {span:?}, but must be zero or at least {SHORTEST:?}");
                return Err(InvalidSetting::new(key, why));
            }
        }
        if protocol.demote_upgrades && !protocol.convdeadlk {
            return Err(InvalidSetting::new("demote_upgrades", "requires `convdeadlk = true`"));
        }
        Ok(protocol)
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Dlm>> {
        models::all(size)
    }

    fn draws() -> Vec<Draw> {
        let drawn = |key, percent, from| Draw { key, percent, from: DrawnValues::OneOf(from) };
        vec![
            drawn("keep_null", 40, &["false"]),
            drawn("directory", 40, &["true"]),
            drawn("quecvt", 20, &["false"]),
            drawn("convdeadlk", 10, &["false"]),
            drawn("noqueue", 10, &["true"]),
            drawn("timeout", 15, &["300ms", "2s", "10s"]),
            drawn("dead_after", 40, &["2s", "4s", "8s"]),
            drawn("fence_delay", 30, &["16s", "20s"]),
        ]
    }
}

impl Protocol for Dlm {
    type Message = DlmMessage;
    type Server = NoServer<DlmMessage>;
    type Client = DlmNode;

    fn name(&self) -> &'static str {
        "dlm"
    }

    fn servers(&self) -> usize {
        0
    }

    fn server(&self, _: ServerId, (): &()) -> NoServer<DlmMessage> {
        NoServer::default()
    }

    fn client(&self, id: ClientId, disk: &LastView) -> DlmNode {
        self.peer(id, 1, disk)
    }

    fn peer(&self, id: ClientId, clients: usize, disk: &LastView) -> DlmNode {
        DlmNode::new(*self, id, clients, disk)
    }

    fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        Vec::new()
    }

    fn promises(&self) -> Vec<Promise> {
        let disks = Assumption::ClientDisksKeepSyncedWrites;
        let data = Assumption::StorageKeepsWrites;
        let fenced = |min| [Assumption::FencingAtLeast(min), disks, data];
        let mut promises = vec![
            Promise::of(Guarantee::GrantExclusion, [disks]),
            Promise::of(Guarantee::FencedWrites, fenced(Fencing::Writes)),
            Promise::of(Guarantee::OwnerServed, fenced(Fencing::Writes)),
            Promise::of(Guarantee::NoLostUpdate, fenced(Fencing::ReadsAndWrites)),
        ];
        if self.dead_after.is_zero() {
            // Who is part of a deadlock may lose what it has.
            let kept = [disks, Assumption::OneLockAtATime];
            promises.push(Promise::of(Guarantee::LeaseKept, kept));
        }
        if let Some(stops) = self.stops() {
            let guarantees =
                [Guarantee::MutualExclusion, Guarantee::TokenOrder, Guarantee::Linearizable];
            let all = |guarantee| Promise { guarantee, assumes: [&[disks], &stops[..]].concat() };
            promises.extend(guarantees.map(all));
        }
        promises.extend(self.progress());
        if self.demote_upgrades {
            // A demoted reader continues while another node writes.
            promises.iter_mut().for_each(|it| it.assumes.push(Assumption::ReadsAtMostPercent(0)));
        }
        if !self.token {
            let is_fence = |one: &Assumption| matches!(one, Assumption::FencingAtLeast(_));
            promises.retain(|promise| {
                promise.guarantee != Guarantee::TokenOrder && !promise.assumes.iter().any(is_fence)
            });
        }
        // Readers that both convert can block a lock that neither uses.
        let without_readers = (!self.convdeadlk).then_some(Assumption::ReadsAtMostPercent(0));
        promises.and_never_wasted(without_readers.as_slice())
    }

    fn is_call_timeout(&self, timer: &DlmTimer) -> bool {
        matches!(timer, DlmTimer::Timeout(..))
    }

    fn semantics(&self) -> Semantics {
        Semantics {
            fenced: self.token,
            sharing: Sharing::Modes,
            all_modes: self.all_modes,
            converts: true,
            conversions_deadlock: !self.convdeadlk,
            keeps_until_released: self.dead_after.is_zero(),
            asks_until_answered: true,
            ..Semantics::default()
        }
    }
}

impl Dlm {
    /// Returns what must be true so that a node has stopped when the others recover its locks; `None` if it
    /// may not have.
    fn stops(&self) -> Option<Vec<Assumption>> {
        const RATE: u32 = 10;
        if self.dead_after.is_zero() {
            return Some(Vec::new());
        }
        // The clock of the node may be slow, and those of the others fast.
        let stops = self.dead_after * 100 / (100 - RATE);
        let slack = (self.fence_delay * 100 / (100 + RATE)).checked_sub(stops)?;
        Some(vec![Assumption::ClientPauseAtMost(slack), Assumption::ClockRateWithinPercent(RATE)])
    }

    /// Returns the promise of progress, if there is one with these flags.
    fn progress(&self) -> Option<Promise> {
        if self.noqueue || !self.timeout.is_zero() {
            // Who does not wait has no turn.
            return None;
        }
        // A node that was left out by mistake costs as much as one that died.
        let death =
            (self.dead_after * 2 + self.fence_delay) * u32::from(!self.dead_after.is_zero());
        // Notification, conversion and grant; and what comes back is reported to all.
        let pace = Pace {
            recovery: node::REPEAT * 4 + death * 2,
            messages: if self.directory { 6 } else { 4 },
            repeat: node::REPEAT,
            patience: Duration::MAX,
            line: true,
            poll: None,
        };
        let mut assumes = vec![
            Assumption::ClientsComeBack,
            Assumption::HoldAtMost(Duration::from_secs(60)),
            Assumption::StorageComesBack,
            Assumption::ClientDisksKeepSyncedWrites,
        ];
        if !self.dead_after.is_zero() {
            assumes.push(Assumption::UsualLossAtMostPercent(5));
            assumes.push(Assumption::UsualDelayAtMost(self.dead_after / 16));
        }
        if !(self.keep_null && self.quecvt && self.convdeadlk) {
            // Conversions overtake waiting requests or each other, or they deadlock.
            assumes.push(Assumption::ReadsAtMostPercent(0));
        }
        Some(Promise::progress(pace, &[&assumes]))
    }
}
