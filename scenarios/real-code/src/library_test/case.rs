//! A test case: scripted sessions, and faults that are tied to their calls and messages.

use super::profile::Profile;
use crate::line_protocol::v2::Mode;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;

/// A duration in thousandths of the lease.
pub(super) type Ticks = u32;

/// One lease.
pub(super) const LEASE: Ticks = 1000;

/// The time that any correct lock may take to recover from a fault. Consul, for example, expires a
/// session after twice its TTL and then adds a lock delay.
pub(super) const RECOVERY: Ticks = 5 * LEASE;

/// A delay or pause up to this long is too short to trigger a library's timeouts.
pub(super) const BRIEF: Ticks = 20;

/// The latency of a slow network, in each direction.
pub(super) const SLOW_LATENCY: Ticks = 15;

/// The lock that is tested, and the one for warming up and for nesting.
pub(super) const LOCKS: [&str; 2] = ["L1", "L2"];

const MAX_SESSIONS: usize = 32;
const MAX_TICKS: Ticks = 20 * LEASE;

/// Everything that determines a run, apart from the programs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Case {
    pub(super) lease_ms: u64,
    pub(super) seed: u64,
    /// Whether latencies vary and threads are preempted often.
    pub(super) jitter: bool,
    /// Whether the holders in a process share one lock object.
    pub(super) shared: bool,
    /// A factor for all liveness bounds.
    pub(super) patience: u32,
    pub(super) sessions: Vec<Session>,
}

/// One attempt to acquire the lock, hold it and release it. It always checks a fresh grant.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Session {
    /// The client and its thread, both from 0. The sessions of one thread run in order.
    pub(super) client: usize,
    pub(super) holder: u32,
    pub(super) mode: Mode,
    pub(super) start: Ticks,
    /// `None` waits for longer than any correct lock can take.
    pub(super) wait: Option<Ticks>,
    pub(super) hold: Ticks,
    pub(super) check_every: Option<Ticks>,
    pub(super) extend_every: Option<Ticks>,
    /// Whether it releases without checking the lock first.
    pub(super) skips_last_check: bool,
    /// A lock that it acquires inside the critical section.
    pub(super) nested: Option<Nested>,
    pub(super) faults: Vec<Fault>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Nested {
    SameLock,
    OtherLock,
    /// The same reentrant lock, once it has been reported lost and before it is released.
    AfterLoss,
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
}

/// What happens to the session's client, or to a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Action {
    Crash,
    /// The message is lost, and the client's connections are reset.
    Reset,
    /// The pending call is cancelled.
    Cancel,
    /// The hold ends early, so that its release races with a renewal. This disturbs nothing.
    Release,
    Pause(Ticks),
    /// The message is delayed, and with it the rest of its connection. Others are unaffected.
    Delay(Ticks),
    /// Every message of the client takes [`SLOW_LATENCY`] longer.
    Slow(Ticks),
    /// The client is partitioned from all servers.
    Cut(Ticks),
    RestartServer(usize, Ticks),
    PauseServer(usize, Ticks),
}

impl Action {
    pub(super) fn duration(self) -> Ticks {
        match self {
            Self::Crash | Self::Reset | Self::Cancel | Self::Release => 0,
            Self::Pause(ticks)
            | Self::Delay(ticks)
            | Self::Slow(ticks)
            | Self::Cut(ticks)
            | Self::RestartServer(_, ticks)
            | Self::PauseServer(_, ticks) => ticks,
        }
    }

    pub(super) fn server(self) -> Option<usize> {
        match self {
            Self::RestartServer(server, _) | Self::PauseServer(server, _) => Some(server),
            _ => None,
        }
    }

    /// Faults of one kind tend to expose the same bugs.
    pub(super) fn kind(self) -> &'static str {
        match self {
            Self::Crash => "crash",
            Self::Reset => "reset",
            Self::Cancel => "cancel",
            Self::Release => "release",
            Self::Pause(_) | Self::Delay(_) | Self::Slow(_) | Self::Cut(_) => "delay",
            Self::RestartServer(..) | Self::PauseServer(..) => "server",
        }
    }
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
}

impl Case {
    pub(super) fn new(lease: Duration, sessions: Vec<Session>) -> Self {
        let lease_ms = lease.as_millis() as u64;
        Self { lease_ms, seed: 1, jitter: false, shared: false, patience: 1, sessions }
    }

    pub(super) fn lease(&self) -> Duration {
        Duration::from_millis(self.lease_ms)
    }

    pub(super) fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.sessions.iter().flat_map(|session| &session.faults)
    }

    pub(super) fn fault_kinds(&self) -> BTreeSet<&'static str> {
        self.faults().map(|fault| fault.action.kind()).collect()
    }

    /// Checks that a case from a file can run with this adapter.
    pub(super) fn validate(&self, profile: &Profile) -> Result<(), String> {
        let features = profile.features;
        let any = |test: &dyn Fn(&Session) -> bool| self.sessions.iter().any(test);
        let is_too_long = |it: &Session| {
            let faults = it.faults.iter().map(|fault| fault.action.duration());
            [it.start, it.hold].into_iter().chain(it.wait).chain(faults).any(|it| it > MAX_TICKS)
        };
        let is_too_frequent =
            |it: &Session| it.check_every.iter().chain(&it.extend_every).any(|it| *it < BRIEF);
        let servers = self.faults().filter_map(|fault| fault.action.server());
        let problems = [
            (self.sessions.len() > MAX_SESSIONS, "it has too many sessions"),
            (!(1..=10).contains(&self.patience), "`patience` must be from 1 to 10"),
            (any(&is_too_long) || any(&is_too_frequent), "a duration is out of range"),
            (any(&|it| it.client >= profile.contenders()), "it has too many clients"),
            (servers.max() >= Some(profile.servers), "it needs more servers"),
            (any(&|it| it.holder as usize >= MAX_SESSIONS), "it has too many holders"),
            (any(&|it| it.holder > 0) && !features.concurrent, "it needs `concurrent`"),
            (any(&|it| it.mode == Mode::Read) && !features.modes, "it needs `modes`"),
            (any(&|it| it.extend_every.is_some()) && !features.extends, "it needs `extends`"),
            (self.fault_kinds().contains("cancel") && !features.cancels, "it needs `cancels`"),
            (self.shared && !features.shared_objects, "it needs `shared_objects`"),
        ];
        problems.iter().find(|(found, _)| *found).map_or(Ok(()), |(_, why)| Err((*why).to_owned()))
    }
}
