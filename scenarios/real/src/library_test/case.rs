//! A test case: scripted sessions, and faults that are tied to their calls and messages.

pub(super) use crate::campaign::fault::{Action, BRIEF, Links, Server, Ticks};

use super::experiments::Control;
use super::profile::Profile;
use crate::campaign::workload;
use locklab_driver::line_protocol::v2::Mode;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;

/// One lease.
pub(super) const LEASE: Ticks = 1000;

/// The time that any correct lock may take to recover from a fault. Consul, for example, expires a
/// session after twice its TTL and then adds a lock delay.
pub(super) const RECOVERY: Ticks = 5 * LEASE;

/// The lock that is tested by default, and the one for warming up and for nesting.
pub(super) const LOCKS: [&str; 2] = ["L1", "L2"];

pub(super) const MAX_TICKS: Ticks = 100 * LEASE;
pub(super) const MAX_PATIENCE: u32 = 10;
const MAX_SESSIONS: usize = 1024;
const MAX_HOLDERS: u32 = 32;

/// Everything that determines a run, apart from the programs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Case {
    pub(super) lease_ms: u64,
    pub(super) seed: u64,
    /// Whether latencies vary and threads are preempted often.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) jitter: bool,
    /// Whether TCP resumes at its next retransmission after a partition, as Linux does, instead of
    /// at once.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) backoff: bool,
    /// Whether the holders in a process share one lock object.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) shared: bool,
    /// How the adapter calls the library, if not in the selected way.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) entry_point: Option<String>,
    /// A factor for all liveness bounds.
    pub(super) patience: u32,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) start: Start,
    /// How long all clients are idle before the audit.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) quiet: Ticks,
    pub(super) sessions: Vec<Session>,
    #[serde(skip)]
    pub(super) control: Control,
}

/// The state of the clients at the start of a case.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Start {
    /// Each has used another lock before a snapshot that all cases with this lease share: once, or
    /// many times if a JVM takes part.
    #[default]
    Snapshot,
    /// Each has used it once, without a snapshot, so that the case can have its own lease and lock names.
    Warm,
    /// Each is sent `init` when its first session is due. The servers are empty.
    Cold,
}

/// One attempt to acquire the lock, hold it and release it. It always checks a fresh grant.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Session {
    /// The client and its thread, both from 0. The sessions of one thread run in order.
    pub(super) client: usize,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) holder: u32,
    /// The name of the lock, if it is not the first of [`LOCKS`].
    #[serde(skip_serializing_if = "is_default")]
    pub(super) lock: Option<String>,
    /// The other locks that it acquires in the same call.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) also: Vec<String>,
    /// Whether it may begin while its thread holds other locks.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) inside: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) mode: Mode,
    pub(super) start: Ticks,
    /// `None` waits for longer than any correct lock can take.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) wait: Option<Ticks>,
    pub(super) hold: Ticks,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) check_every: Option<Ticks>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) extend_every: Option<Ticks>,
    /// How often it extends the lock at most.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) extensions: Option<usize>,
    /// Whether it keeps checking the lock from the moment that a rival is granted it.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) rechecks: bool,
    /// Whether its critical section ends with an error.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) raises: bool,
    /// Whether it releases without checking the lock first.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) skips_last_check: bool,
    /// A lock that it acquires inside the critical section.
    #[serde(skip_serializing_if = "is_default")]
    pub(super) nested: Option<Nested>,
    #[serde(skip_serializing_if = "is_default")]
    pub(super) faults: Vec<Fault>,
}

/// A fault. It is not injected if its phase ends before the trigger.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Fault {
    pub(super) phase: Phase,
    pub(super) trigger: Trigger,
    pub(super) action: Action,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Phase {
    Acquire,
    Hold,
    Release,
    /// The first start of the session's client, in a case that starts cold.
    Init,
}

/// A point in a phase. Messages are those of the session's client, counted from 1.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Trigger {
    After(Ticks),
    /// While this request is in flight.
    Request(u32),
    /// While this reply is in flight.
    Reply(u32),
    /// When another server has become the leader.
    Election,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Nested {
    SameLock,
    OtherLock,
    /// The same reentrant lock, once it has been reported lost and before it is released.
    AfterLoss,
    /// The same reentrant lock, at the end of the hold and before its last check.
    Late,
}

impl Session {
    /// A session that waits patiently.
    pub(super) fn new(client: usize, start: Ticks, hold: Ticks) -> Self {
        Self { client, start, hold, ..Self::default() }
    }

    pub(super) fn waiting(self, wait: Ticks) -> Self {
        Self { wait: Some(wait), ..self }
    }

    pub(super) fn with(mut self, phase: Phase, trigger: Trigger, action: Action) -> Self {
        self.faults.push(Fault { phase, trigger, action });
        self
    }

    pub(super) fn lock(&self) -> &str {
        self.lock.as_deref().unwrap_or(LOCKS[0])
    }
}

impl workload::Case for Case {
    fn actions(&mut self) -> Vec<&mut Action> {
        let faults = self.sessions.iter_mut().flat_map(|session| &mut session.faults);
        faults.map(|fault| &mut fault.action).collect()
    }

    fn tick(&self) -> Duration {
        self.lease() / LEASE
    }

    fn repeats(&self, known: &Self) -> bool {
        let place = |fault: &Fault| (fault.phase, fault.trigger, fault.action.kind());
        known.faults().all(|old| self.faults().any(|new| place(new) == place(old)))
    }
}

impl Case {
    pub(super) fn new(lease: Duration, sessions: Vec<Session>) -> Self {
        Self {
            lease_ms: lease.as_millis() as u64,
            seed: 1,
            jitter: false,
            backoff: false,
            shared: false,
            entry_point: None,
            patience: 1,
            start: Start::Snapshot,
            quiet: 0,
            sessions,
            control: Control::default(),
        }
    }

    pub(super) fn lease(&self) -> Duration {
        Duration::from_millis(self.lease_ms)
    }

    /// The same case with another lease, for which there is no snapshot.
    pub(super) fn with_lease(self, lease: Duration) -> Self {
        Self { lease_ms: lease.as_millis() as u64, ..self.without_snapshot() }
    }

    /// True if it has a lease of under a second, and the liveness bounds of a longer one.
    pub(super) fn has_short_lease(&self) -> bool {
        self.lease() < Duration::from_secs(1) && self.patience > 1
    }

    pub(super) fn without_snapshot(self) -> Self {
        Self { start: if self.start == Start::Cold { Start::Cold } else { Start::Warm }, ..self }
    }

    pub(super) fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.sessions.iter().flat_map(|session| &session.faults)
    }

    /// Its faults in words, such as "a pause of 2 s and a crash (2 times)".
    pub(super) fn describe_faults(&self) -> String {
        let tick = workload::Case::tick(self);
        let names = Vec::from_iter(self.faults().map(|it| it.action.name(tick)));
        let counted = names.chunk_by(|one, other| one == other).map(|same| match same {
            [name] => name.clone(),
            _ => format!("{} ({} times)", same[0], same.len()),
        });
        if names.is_empty() { "no fault".to_owned() } else { Vec::from_iter(counted).join(" and ") }
    }

    pub(super) fn has_fault(&self, kind: &str) -> bool {
        self.faults().any(|fault| fault.action.kind() == kind)
    }

    /// The locks that the sessions acquire, apart from nested ones.
    pub(super) fn contended_locks(&self) -> BTreeSet<&str> {
        let others = self.sessions.iter().flat_map(|session| &session.also).map(String::as_str);
        self.sessions.iter().map(Session::lock).chain(others).collect()
    }

    /// The names that the adapters are given in `init`.
    pub(super) fn locks(&self) -> Vec<String> {
        let others = self.contended_locks().into_iter().filter(|name| !LOCKS.contains(name));
        LOCKS.into_iter().chain(others).map(str::to_owned).collect()
    }

    /// Why a case from a file cannot run with this adapter, if that is so.
    pub(super) fn why_unfit(&self, profile: &Profile) -> Option<&'static str> {
        let profile = profile.of(self.entry_point.as_deref());
        let features = profile.features;
        let any = |test: &dyn Fn(&Session) -> bool| self.sessions.iter().any(test);
        let is_too_long = |it: &Session| {
            let faults = it.faults.iter().map(|fault| fault.action.duration());
            let all = [it.start, it.hold, self.quiet].into_iter().chain(it.wait).chain(faults);
            all.max() > Some(MAX_TICKS)
        };
        let is_too_frequent =
            |it: &Session| it.check_every.iter().chain(&it.extend_every).any(|it| *it < BRIEF);
        let lacks_server = |fault: &Fault| match fault.action.server() {
            Some(Server::At(index) | Server::AfterLeader(index)) => index >= profile.servers,
            Some(Server::Follower) => profile.servers == 1,
            Some(Server::Leader) | None => false,
        };
        let has_wrong_percent = |fault: &Fault| !fault.action.has_valid_percentage();
        let lacks_request =
            |it: &Fault| it.action == Action::Reject && !matches!(it.trigger, Trigger::Request(_));
        let is_misplaced = |fault: &Fault| {
            let is_possible = fault.trigger == Trigger::After(0) && fault.action.server().is_some();
            fault.phase == Phase::Init && !is_possible
        };
        let has_own_names = self.locks().len() > LOCKS.len();
        let problems = [
            (
                self.faults().any(|it| it.action.needs_supervisor()),
                "only a worker can be stopped, deployed or late",
            ),
            (self.faults().any(lacks_request), "an `error` needs `request` in its `when`"),
            (self.sessions.len() > MAX_SESSIONS, "it has too many sessions"),
            (!(1..=MAX_PATIENCE).contains(&self.patience), "`patience` must be from 1 to 10"),
            (
                any(&is_too_long),
                "`start`, `wait`, `hold`, `quiet` and `for` may be 100 leases at most",
            ),
            (
                any(&is_too_frequent),
                "`check_every` and `extend_every` must be at least 2% of the lease",
            ),
            (self.faults().any(has_wrong_percent), "a `percent` is out of range"),
            (any(&|it| it.client >= profile.contenders()), "it has too many clients"),
            (self.faults().any(lacks_server), "it needs more servers"),
            (
                self.faults().any(is_misplaced),
                "a fault during `init` must affect a server, and needs `after = \"0s\"`",
            ),
            (any(&|it| it.holder >= MAX_HOLDERS), "it has too many holders"),
            (has_own_names && self.start == Start::Snapshot, "`lock` needs `\"start\": \"warm\"`"),
            (any(&|it| it.holder > 0) && !features.concurrent, "it needs `concurrent`"),
            (any(&|it| it.mode == Mode::Read) && !features.modes, "it needs `modes`"),
            (any(&|it| it.extend_every.is_some()) && !features.extends, "it needs `extends`"),
            (any(&|it| !it.also.is_empty()) && !profile.several_names, "it needs `several_names`"),
            (
                any(&|it| it.also.iter().any(|name| name == it.lock())),
                "`also` repeats the session's lock",
            ),
            (self.has_fault("cancel") && !features.cancels, "it needs `cancels`"),
            (self.shared && !features.shared_objects, "it needs `shared_objects`"),
        ];
        problems.iter().find(|(found, _)| *found).map(|(_, why)| *why)
    }
}
