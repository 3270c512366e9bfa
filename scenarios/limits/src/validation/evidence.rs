//! The result of comparing a profile with a library, and the criteria for passing.

use locklab_contract::contract::Guarantee;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The share of verdicts that must agree for a profile to be validated, in percent.
const MIN_AGREEMENT: u64 = 95;

/// The number of random scenarios in which a profile must agree to be validated.
const MIN_RANDOM_SCENARIOS: u64 = 100;

/// The result of comparing a product's profile with the real product.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Evidence {
    /// The canonical name of the product.
    pub product: String,
    /// The library and its version.
    pub library: String,
    /// The server and its version.
    pub server: String,
    /// The adapter and the server recipe, as `ADAPTER@RECIPE`.
    pub adapter: String,
    /// The number of conclusive runs of the library.
    pub library_runs: u64,
    /// The `runs_hash` of the recorded runs that were compared.
    #[serde(default)]
    pub runs_hash: String,
    /// The agreement in the standard scenarios.
    pub standard: Agreement,
    /// The agreement in the random scenarios.
    pub random: Agreement,
    /// The pause limit, if it was measured.
    pub pause_limit: Option<Measured>,
    /// The takeover time, if it was measured.
    pub takeover_time: Option<Measured>,
    /// The standard scenarios without a conclusive run of the library.
    pub missing: Vec<String>,
    /// What the comparison does not cover.
    pub not_covered: Vec<String>,
    /// Where the two sides differ.
    pub differences: Vec<Difference>,
}

/// How many verdicts agree. A verdict is whether any seed violates one guarantee in one scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Agreement {
    /// The number of scenarios.
    pub scenarios: u64,
    /// The number of verdicts that the library exercised or the profile violated.
    pub verdicts: u64,
    /// The number of verdicts that are the same on both sides.
    pub agreed: u64,
}

/// A limit on both sides.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Measured {
    /// Its range over the library's seeds.
    pub library: TimeRange,
    /// Its range over the profile's seeds.
    pub profile: TimeRange,
}

/// The range of a time over several seeds. `None` means that no other client was granted the lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TimeRange {
    /// The shortest time, in milliseconds.
    pub min_ms: Option<u64>,
    /// The longest time, in milliseconds.
    pub max_ms: Option<u64>,
}

/// A guarantee or a limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(untagged, expecting = "a guarantee, `pause-limit` or `takeover-time`")]
pub enum Subject {
    /// A guarantee.
    Guarantee(Guarantee),
    /// A limit.
    Limit(Limit),
}

/// One difference between a profile and its library.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Difference {
    /// Its direction.
    pub kind: DifferenceKind,
    /// The scenario.
    pub scenario: String,
    /// What differs.
    pub subject: Subject,
    /// The library's result: a count of violations with its 95% interval, or a time.
    pub library: String,
    /// The profile's result, in the same form.
    pub profile: String,
    /// The recorded cause.
    pub cause: Option<String>,
}

/// The direction of a difference.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DifferenceKind {
    /// Only the library violates the guarantee, or its limit is worse.
    Optimistic,
    /// Only the profile violates the guarantee, or its limit is worse.
    Pessimistic,
    /// Only the profile violates the guarantee, but so rarely that the library's runs may miss it.
    Unconfirmed,
    /// Both violate the guarantee, at rates whose intervals do not overlap.
    Rate,
}

/// A time that is measured on both sides, from a fault on the holder until the next grant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Limit {
    /// The shortest such time after a pause, over several points in the lease.
    PauseLimit,
    /// The time after a crash at the start of the lease.
    TakeoverTime,
}

impl Evidence {
    /// Returns true if the profile looks better than the library in some respect.
    pub fn is_optimistic(&self) -> bool {
        self.differences.iter().any(|difference| difference.kind == DifferenceKind::Optimistic)
    }

    /// Returns true if a difference is optimistic, or is pessimistic and has no recorded cause.
    pub fn fails(&self) -> bool {
        let is_unexplained =
            |it: &Difference| it.kind == DifferenceKind::Pessimistic && it.cause.is_none();
        self.is_optimistic() || self.differences.iter().any(is_unexplained)
    }

    /// Returns true if the profile [agrees](Self::agrees) in at least 100 random scenarios.
    pub fn validates(&self) -> bool {
        self.agrees() && self.random.scenarios >= MIN_RANDOM_SCENARIOS
    }

    /// Returns true if the profile does not [fail](Self::fails), all standard scenarios and some
    /// random ones were run, and both limits agree. So must 95% of the verdicts, both in the random
    /// scenarios and overall.
    pub(crate) fn agrees(&self) -> bool {
        let is_enough = |it: Agreement| it.agreed * 100 >= it.verdicts * MIN_AGREEMENT;
        !self.fails()
            && self.missing.is_empty()
            && self.random.scenarios > 0
            && self.differences.iter().all(|it| matches!(it.subject, Subject::Guarantee(_)))
            && is_enough(self.random)
            && is_enough(self.standard + self.random)
    }
}

impl std::ops::Add for Agreement {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            scenarios: self.scenarios + other.scenarios,
            verdicts: self.verdicts + other.verdicts,
            agreed: self.agreed + other.agreed,
        }
    }
}

impl fmt::Display for Agreement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.agreed, self.verdicts)
    }
}

impl fmt::Display for TimeRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [min, max] = [self.min_ms, self.max_ms].map(|time| match time {
            Some(millis) => format!("{:.1} s", millis as f64 / 1000.0),
            None => "unbounded".to_owned(),
        });
        if min == max { f.write_str(&min) } else { write!(f, "{min} to {max}") }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Guarantee(guarantee) => guarantee.name(),
            Self::Limit(Limit::PauseLimit) => "pause-limit",
            Self::Limit(Limit::TakeoverTime) => "takeover-time",
        })
    }
}

impl fmt::Display for DifferenceKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Optimistic => "optimistic",
            Self::Pessimistic => "pessimistic",
            Self::Unconfirmed => "unconfirmed",
            Self::Rate => "rate",
        })
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, scenario, subject, library, profile, cause } = self;
        write!(f, "{kind}: {subject} in {scenario}: library {library}, profile {profile}.")?;
        cause.iter().try_for_each(|cause| write!(f, " {cause}"))
    }
}
