//! The envelope report, `locklab/envelope/1`, and its resumable state file,
//! `locklab/envelope-state/1`.
//!
//! All values are integers and are independent of the machine, the clock and the number of threads.
//! The state holds the result for each magnitude, which alone determines the next probe, so a
//! resumed run gives the same result as an uninterrupted one.

mod chart;
mod lease;
mod state;

pub use chart::chart;
pub use lease::LeaseReport;
pub use state::{EnvelopeState, ProbeKey};

use locklab_contract::contract::{Guarantee, Span};
use locklab_limits::envelope::{AmountUnit, FaultBorder, Measure, PromiseExtent, ScalableFault};
use locklab_limits::limits::SHORT_JOB;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::story::span;
use serde::{Deserialize, Serialize};

/// The name and the version of the format.
pub const SCHEMA: &str = "locklab/envelope/1";

/// The guarantees that depend on fencing.
const FENCE_DECIDES: [Guarantee; 2] = [Guarantee::FencedWrites, Guarantee::NoLostUpdate];

/// The magnitude of each fault that each lock tolerates.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EnvelopeReport {
    /// Always [`SCHEMA`].
    pub schema: String,
    /// The version of the program.
    pub version: String,
    /// The first of the seeds.
    pub first_seed: u64,
    /// The number of seeds per magnitude.
    pub seeds: u64,
    /// The overrides, as command-line options; omitted if there are none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub numbers: String,
    /// The number of rows that are missing because of an interruption; omitted if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing: Option<usize>,
    /// One for each kind of fault, measure and protocol.
    pub rows: Vec<EnvelopeRow>,
}

/// The magnitude of a fault that a lock tolerates before a guarantee or metric fails.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EnvelopeRow {
    /// The kind of fault.
    pub over: String,
    /// What fails: a guarantee, or `availability`.
    pub measure: String,
    /// The protocol.
    pub protocol: String,
    /// The unit of magnitudes: `ms` or `percent`.
    pub unit: String,
    /// The largest magnitude that was tried.
    pub most: u64,
    /// The largest magnitude at which it held, with no failure at a smaller one; null if it was
    /// never exercised or always failed.
    pub tolerates: Option<u64>,
    /// The smallest magnitude at which it failed.
    pub breaks_at: Option<u64>,
    /// The number of sampled runs that failed there; 0 if the worst-timing search found it.
    pub broken_runs: u64,
    /// Larger magnitudes at which it held again.
    pub holds_again: Vec<u64>,
    /// True if clients wait forever even without the fault.
    #[serde(default)]
    pub stuck: bool,
    /// The promised limit; null if it is not promised even without the fault.
    pub promised: Option<u64>,
    /// The result at the user's own magnitude; omitted if none was given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub yours: Option<OverrideAmount>,
    /// The command that replays the first violation.
    pub replay: Option<String>,
}

/// The result at the magnitude that the user expects.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OverrideAmount {
    /// The magnitude.
    pub amount: u64,
    /// Whether the lock tolerated it; null if it was not exercised.
    pub held: Option<bool>,
}

impl EnvelopeRow {
    /// Returns the row for a threshold and its promise. `most` is the largest magnitude tried.
    pub fn of(
        over: ScalableFault,
        measure: Measure,
        protocol: &str,
        border: &FaultBorder,
        most: u64,
        promised: &PromiseExtent,
        calls: &ReplayCommands,
    ) -> Self {
        let scenario = |amount: u64| over.scenario(amount).name;
        let replay = border.breaks_at.zip(border.first_broken_seed);
        let replayed = |(amount, seed)| calls.replay(&scenario(amount), protocol, seed);
        Self {
            over: over.name().to_owned(),
            measure: measure.name().to_owned(),
            protocol: protocol.to_owned(),
            unit: match over.unit() {
                AmountUnit::Millis => "ms".to_owned(),
                AmountUnit::Percent => "percent".to_owned(),
                AmountUnit::PerSecond => "per-second".to_owned(),
            },
            most,
            tolerates: border.tolerates,
            breaks_at: border.breaks_at,
            broken_runs: border.broken_runs,
            holds_again: border.holds_again.clone(),
            stuck: border.stuck,
            promised: match promised {
                PromiseExtent::UpTo(amount) => Some(*amount),
                PromiseExtent::Not(_) => None,
            },
            yours: None,
            replay: replay.map(replayed),
        }
    }

    /// Returns true if it fails within its promised limit.
    pub fn breaks_its_promise(&self) -> bool {
        self.breaks_at.zip(self.promised).is_some_and(|(breaks, promised)| breaks <= promised)
    }

    /// The kind of fault, if this program knows it.
    pub fn fault(&self) -> Option<ScalableFault> {
        ScalableFault::ALL.into_iter().find(|over| over.name() == self.over)
    }

    /// Returns the promised limit, if the guarantee was exercised at all.
    pub(crate) fn promise_in_sight(&self) -> Option<u64> {
        self.promised.filter(|_| self.tolerates.is_some() || self.breaks_at.is_some())
    }

    /// Describes the result, given the number of seeds per magnitude.
    pub(crate) fn told(&self, seeds: u64) -> String {
        let amount = |amount: u64| match self.fault() {
            Some(over) => over.amount(amount),
            None => format!("{amount} {}", self.unit),
        };
        let found = match (self.tolerates, self.breaks_at) {
            (None, None) if self.stuck => {
                "inconclusive: makes no progress even without the fault".to_owned()
            }
            (None, None) => "not exercised".to_owned(),
            (Some(0), None) => "the fault has no effect".to_owned(),
            (Some(held), None) if held >= self.most => {
                format!("holds throughout, up to {}", amount(held))
            }
            (Some(held), None) => format!("holds up to {}, not exercised beyond", amount(held)),
            (_, Some(0)) => "violated without the fault".to_owned(),
            (held, Some(breaks)) => {
                let held = held.map_or("-".to_owned(), amount);
                let share = match self.broken_runs {
                    0 => String::new(),
                    broken => format!(" ({broken}/{seeds})"),
                };
                format!("holds at {held}, fails at {}{share}", amount(breaks))
            }
        };
        let again = match self.holds_again.first() {
            Some(first) => format!("; holds again at {}", amount(*first)),
            None => String::new(),
        };
        let promise = match self.promised {
            _ if self.breaks_its_promise() => "; PROMISE VIOLATED".to_owned(),
            Some(promised) if promised >= self.most => "; promised".to_owned(),
            Some(promised) => format!("; promised up to {}", amount(promised)),
            None => String::new(),
        };
        let yours = self.yours.map(|yours| match (amount(yours.amount), yours.held) {
            (own, Some(true)) => format!("; held at your {own}"),
            (own, Some(false)) => format!("; VIOLATED at your {own}"),
            (own, None) => format!("; not exercised at your {own}"),
        });
        let yours = yours.unwrap_or_default();
        format!("{found}{again}{promise}{yours}")
    }

    /// Returns true if it is promised but was never exercised. A lock that is stuck without the
    /// fault does not count, because more runs would not decide it.
    pub fn is_undecided(&self) -> bool {
        let tested = self.tolerates.is_some() || self.breaks_at.is_some();
        self.promised.is_some() && !tested && !self.stuck
    }
}

impl EnvelopeReport {
    /// Returns the rows, grouped by fault and by guarantee or metric.
    pub(crate) fn charts(&self) -> impl Iterator<Item = &[EnvelopeRow]> {
        self.rows.chunk_by(|one, other| (&one.over, &one.measure) == (&other.over, &other.measure))
    }

    /// States the defaults that a chart assumes: the length of jobs, and fencing.
    pub(crate) fn conditions(&self, row: &EnvelopeRow) -> Option<String> {
        let fault = row.fault()?;
        let Span { shortest, longest } = fault.scenario(0).workload.hold;
        let hold = if fault == ScalableFault::Pause {
            let job = span(SHORT_JOB);
            format!(
                "Jobs take up to {job} under a lease that is not renewed, and longer otherwise (--hold)."
            )
        } else if self.numbers.contains("--lease") && fault.outlasts_leases() {
            "Some critical sections last longer than the lease (--hold).".to_owned()
        } else {
            format!("Critical sections last {} to {} (--hold).", span(shortest), span(longest))
        };
        let hold = (!self.numbers.contains("--hold")).then_some(hold);
        let fence = Guarantee::named(&row.measure).filter(|one| FENCE_DECIDES.contains(one));
        let fence = fence.map(|_| "With fencing: the storage rejects stale tokens.".to_owned());
        let said: Vec<String> = fence.into_iter().chain(hold).collect();
        (!said.is_empty()).then(|| said.join(" "))
    }

    /// States how much is missing after an interruption.
    pub(crate) fn progress(&self) -> Option<String> {
        let (missing, found) = (self.missing?, self.rows.len());
        Some(format!("PARTIAL: interrupted after {found} of {} thresholds.", found + missing))
    }

    /// Returns the report as JSON.
    pub fn to_json(&self) -> String {
        let mut text = serde_json::to_string_pretty(self).expect("an envelope is serializable");
        text.push('\n');
        text
    }
}
