//! The specific rules of `locklab test`, each of which belongs to a broader guarantee.

use serde::Serialize;
use std::fmt;

/// A rule that names a finding more exactly than its guarantee does.
///
/// The [`summary`](super::TestFinding::summary) of such a finding starts with the rule's name and a
/// colon.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
#[expect(missing_docs, reason = "`describe` documents the variants")]
pub enum Cause {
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

impl Cause {
    /// All causes.
    pub const ALL: &[Self] = &[
        Self::ReturnsInTime,
        Self::CallsSucceed,
        Self::ClientRecovers,
        Self::ProcessSurvives,
        Self::NamesIndependent,
        Self::StallBounded,
        Self::TrafficBounded,
        Self::RenewalStops,
        Self::ReentryReportsLoss,
        Self::NoticesIsolation,
        Self::ClockIndependent,
        Self::ServersKeepLocks,
        Self::Invariant,
        Self::ShortLeaseWorks,
        Self::WakesPromptly,
    ];

    /// What the rule requires.
    pub fn describe(self) -> &'static str {
        match self {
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
                "servers that promise it keep locks across a restart or failover"
            }
            Self::Invariant => "the application's invariant holds",
            Self::ShortLeaseWorks => "a lease of under a second is kept, rounded up or rejected",
            Self::WakesPromptly => {
                "a waiter does not sleep for a whole lease while the lock is free"
            }
        }
    }

    /// The summary of a finding with this cause.
    pub fn summary(self, text: &str) -> String {
        format!("{self}: {text}")
    }

    pub(super) fn of_summary(summary: &str) -> Option<Self> {
        let (name, _) = summary.split_once(": ")?;
        Self::ALL.iter().copied().find(|cause| cause.to_string() == name)
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
