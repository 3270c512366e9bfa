//! The rules that `locklab test` checks.

use serde::{Deserialize, Serialize};
use std::fmt;

/// Something that a library or an application must do.
///
/// The variants up to [`Fairness`](Self::Fairness) are guarantees, which have a row in a report. The
/// others are more specific, and name a finding more exactly than its guarantee does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "`describe` documents the variants")]
pub enum Rule {
    MutualExclusion,
    UsableGrant,
    HolderKeepsLock,
    RenewalSurvivesErrors,
    LossReported,
    OwnerIsolation,
    TokenOrder,
    NoLeak,
    NoLostWakeup,
    NoDeadlock,
    Fairness,
    ReturnsInTime,
    CallsSucceed,
    ClientRecovers,
    ProcessSurvives,
    NamesIndependent,
    StallBounded,
    TrafficBounded,
    RenewalStops,
    ReentryReportsLoss,
    NoticesIsolation,
    ClockIndependent,
    ServersKeepLocks,
    Invariant,
    ShortLeaseWorks,
    WakesPromptly,
}

impl Rule {
    /// What the rule requires.
    pub fn describe(self) -> &'static str {
        match self {
            Self::MutualExclusion => "conflicting clients never hold the lock at the same time",
            Self::UsableGrant => "a fresh grant is held, and most of its lease is left",
            Self::HolderKeepsLock => "an undisturbed holder keeps its lock",
            Self::RenewalSurvivesErrors => "renewal survives one transient fault",
            Self::LossReported => "a former holder is not told that it holds the lock",
            Self::OwnerIsolation => "release and extend never affect another owner's lock",
            Self::TokenOrder => "fencing tokens increase",
            Self::NoLeak => "a lock that no client holds becomes available",
            Self::NoLostWakeup => "a free lock does not stay free while a client waits",
            Self::NoDeadlock => "waiters do not block each other",
            Self::Fairness => "waiters are served in order",
            Self::ReturnsInTime => "a call returns near its deadline",
            Self::CallsSucceed => "a call does not fail unless a fault explains it",
            Self::ClientRecovers => "a client works again after its faults have ended",
            Self::ProcessSurvives => "the library does not end its process",
            Self::NamesIndependent => "locks with different names do not affect each other",
            Self::StallBounded => "a stalled client does not block others beyond its lease",
            Self::TrafficBounded => "a client does not send requests in a busy loop",
            Self::RenewalStops => "background requests for a lock stop after its release",
            Self::ReentryReportsLoss => "reentry does not conceal that the lock was lost",
            Self::NoticesIsolation => "a holder that cannot reach the servers gives up its lease",
            Self::ClockIndependent => "safety does not depend on a client's wall clock",
            Self::ServersKeepLocks => {
                "servers that promise it keep locks across a restart, a failover or a clock jump"
            }
            Self::Invariant => "the application's invariant holds",
            Self::ShortLeaseWorks => "a lease of under a second is kept, rounded up or rejected",
            Self::WakesPromptly => {
                "a waiter does not sleep for a whole lease while the lock is free"
            }
        }
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
