//! Finds violations in a history, and separates bugs from the limits of the lock's design.
//!
//! `holds` has the facts. `reference`, `servers` and `claims` decide whether a correct lock could
//! have done better. An excuse names its fault, so that the campaign can run the case without it.

mod calls;
mod claims;
mod freeing;
mod holds;
mod liveness;
mod ownership;
mod reference;
mod refusals;
mod safety;
mod servers;
mod stalls;
#[cfg(test)]
mod tests;
mod traffic;

pub(super) use freeing::{Freed, Freeing};
pub(super) use reference::{DRIFT_PERCENT, TRANSIENT, TRANSIENT_GAP, USABLE_LEASE};

use super::case::Ticks;
use super::history::{Disturbance, History, Origin, Record, Suspect};
use super::profile::Profile;
use holds::Hold;
use locklab_contract::time::Time;
use locklab_test_report::{DesignLimit, Harm, LimitKind, Rule};
use std::collections::{BTreeMap, BTreeSet};

/// The time that a library may take to react to something that it has observed.
const REACTION: Ticks = 250;

/// The trait of a violation that an allowance for clock drift would have prevented.
pub(super) const DRIFT: &str = "clock drift";

/// An assumption that a run violates, and the fault with which it does.
type Excuse = (Assumption, Option<Origin>);

/// Something that every lock of a class needs in order to keep a guarantee.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Assumption {
    WorkEndsWithinLease,
    ShortInterruptions,
    ConnectionStaysUp,
    ConnectionsClose,
    ClockSpeed,
    ServersKeepData,
    LeaderStaysUp,
    LeaderStaysReachable,
    ServerClocks,
    NoOperator,
    NoErrors,
    TimeToNotice,
    ReleaseSucceeds,
    LittleContention,
}

impl Assumption {
    fn broken_by<'a>(self, fault: impl Into<Option<&'a Disturbance>>) -> Excuse {
        (self, fault.into().map(|fault| fault.origin))
    }

    /// True if the choice of servers decides whether it is needed, and not that of the library.
    pub(super) fn concerns_deployment(self) -> bool {
        (Self::ServersKeepData..=Self::ServerClocks).contains(&self)
    }

    /// The limit that one run has reached, by violating this assumption and a guarantee.
    pub(super) fn limit(self, guarantee: Rule, example: String) -> DesignLimit {
        let kind = match self {
            Self::WorkEndsWithinLease | Self::ShortInterruptions
                if guarantee == Rule::MutualExclusion =>
            {
                LimitKind::Overrun
            }
            Self::ServersKeepData | Self::LeaderStaysUp | Self::LeaderStaysReachable => {
                LimitKind::Deployment
            }
            _ => LimitKind::Other,
        };
        DesignLimit { guarantee, assumption: self.describe().to_owned(), kind, runs: 1, example }
    }

    /// The first words name the limit in users' `accepted.toml`, so they must not change.
    pub(super) fn describe(self) -> &'static str {
        match self {
            Self::WorkEndsWithinLease => {
                "a holder finishes within 75% of its lease, including pauses and delays"
            }
            Self::ShortInterruptions => {
                "a holder's pauses, delays and errors are rare, and last up to 15% of the lease"
            }
            Self::ConnectionStaysUp => "the holder's connection is not reset",
            Self::ConnectionsClose => {
                "a client that dies closes its connection, and no power loss or long partition hides that"
            }
            Self::ClockSpeed => "a client's clock runs at the right speed",
            Self::ServersKeepData => "no server restarts, because this deployment then loses locks",
            Self::LeaderStaysUp => {
                "the leader does not crash, because a failover of this deployment loses locks"
            }
            Self::LeaderStaysReachable => {
                "the leader is not partitioned or stalled, because this deployment then has two"
            }
            Self::ServerClocks => "no server's wall clock jumps",
            Self::NoOperator => "no operator removes a lock",
            Self::NoErrors => "no errors occur (the library reports a loss when in doubt)",
            Self::TimeToNotice => "a client has had time to learn that it lost the lock",
            Self::ReleaseSucceeds => "the application retries a release that reports an error",
            Self::LittleContention => "contention is low (an unfair lock can starve a waiter)",
        }
    }
}

/// A run is reported for the bug with the first rank.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Rank {
    Cause,
    /// Another violation probably describes the same bug better.
    Symptom,
    /// A library may have it in most runs, where it would hide other bugs.
    Minor,
}

#[derive(Clone, Debug)]
pub(super) struct Violation {
    pub(super) property: Rule,
    /// The specific rule, if it is narrower than the guarantee.
    pub(super) cause: Option<Rule>,
    /// Further parts of its signature.
    pub(super) traits: Vec<&'static str>,
    pub(super) rank: Rank,
    /// What it does to the application, unless that is a lesser fault.
    pub(super) harm: Option<Harm>,
    /// When it began. Of several violations in a run, the earliest is taken as the cause.
    pub(super) at: Time,
    /// When it had become certain. The story ends there.
    pub(super) evident_at: Time,
    pub(super) summary: String,
    /// The assumption that the run violates. Without one, the violation is a bug.
    pub(super) excuse: Option<Assumption>,
    pub(super) excusing_fault: Option<Origin>,
    /// True if a library's fixed delays could explain it when the lease is short.
    pub(super) depends_on_timing: bool,
    /// The call or the requests that its summary blames.
    pub(super) suspect: Option<Suspect>,
    /// For a stall, the event that freed the lock.
    pub(super) freeing: Option<Freeing>,
    /// For a holder that has lost the lock, when an extension succeeded although its lease had ended.
    pub(super) late_extension: Option<Time>,
}

/// The result of checking one history.
#[derive(Clone, Debug, Default)]
pub(super) struct Verdict {
    pub(super) violations: Vec<Violation>,
    /// The guarantees that the run could have violated.
    pub(super) exercised: BTreeSet<Rule>,
}

impl Verdict {
    /// The earliest bug. Later ones may be its consequences.
    pub(super) fn bug(&self) -> Option<&Violation> {
        self.violations.iter().filter(|it| it.excuse.is_none()).min_by_key(|it| (it.rank, it.at))
    }

    fn add(&mut self, violations: impl IntoIterator<Item = Option<Violation>>) {
        self.violations.extend(violations.into_iter().flatten());
    }

    fn exercise(&mut self, property: Rule, is_exercised: bool) {
        self.exercised.extend(is_exercised.then_some(property));
    }
}

impl Violation {
    pub(super) fn new(property: Rule, at: Time, summary: String) -> Self {
        Self {
            property,
            cause: None,
            at,
            evident_at: at,
            summary,
            excuse: None,
            excusing_fault: None,
            traits: Vec::new(),
            rank: Rank::Cause,
            harm: None,
            depends_on_timing: true,
            suspect: None,
            freeing: None,
            late_extension: None,
        }
    }

    fn because(self, cause: Rule) -> Self {
        Self { cause: Some(cause), ..self }
    }

    /// What makes two violations the same kind.
    pub(super) fn rule(&self) -> (Rule, Option<Rule>) {
        (self.property, self.cause)
    }

    /// For a lost wake-up, the event that the waiter missed.
    pub(super) fn missed(&self) -> Option<&Freeing> {
        self.freeing.as_ref().filter(|_| self.property == Rule::NoLostWakeup)
    }

    fn blaming(self, suspect: Suspect) -> Self {
        Self { suspect: Some(suspect), ..self }
    }

    fn ranked(self, rank: Rank) -> Self {
        Self { rank, ..self }
    }

    fn excused_by(self, excuse: Option<Excuse>) -> Self {
        let (excuse, fault) = excuse.unzip();
        Self { excuse, excusing_fault: fault.flatten(), ..self }
    }
}

/// Checks the sessions of one lock, or of all if a session acquires several at once.
struct Checker<'a> {
    records: Vec<&'a Record>,
    history: &'a History,
    profile: &'a Profile,
    /// The sessions that were granted the lock, in the order of their grants.
    holds: Vec<Hold<'a>>,
}

pub(super) fn check(history: &History, profile: &Profile) -> Verdict {
    let mut by_lock: BTreeMap<&str, Vec<&Record>> = BTreeMap::new();
    let are_joined = history.records.iter().any(|record| !record.also.is_empty());
    for record in &history.records {
        by_lock.entry(if are_joined { "" } else { &record.lock }).or_default().push(record);
    }
    let mut verdict = Verdict::default();
    for records in by_lock.into_values() {
        let mut holds: Vec<_> = records.iter().filter_map(|it| Hold::of(it, history.end)).collect();
        holds.sort_by_key(|hold| hold.granted);
        let checker = Checker { records, history, profile, holds };
        checker.check_safety(&mut verdict);
        checker.check_ownership(&mut verdict);
        checker.check_liveness(&mut verdict);
        checker.check_calls(&mut verdict);
        checker.check_refusals(&mut verdict);
        checker.check_traffic(&mut verdict);
    }
    calls::check_processes(history, &mut verdict);
    verdict.violations.extend(traffic::busy_loop(history));
    for violation in verdict.violations.iter_mut().filter(|_| history.stays_taken) {
        let is_leak = violation.property == Rule::NoLeak
            && matches!(violation.cause, None | Some(Rule::RenewalStops));
        violation.harm = violation.harm.or(is_leak.then_some(Harm::StaysTaken));
    }
    verdict
}
