//! The search summary, `locklab/search/2`.
//!
//! Shards run independently: `--shard 3/8` executes the third eighth of the runs. A summary
//! consists of integer counts, so merged shards are byte-identical to an unsharded search.

mod merge;

pub use merge::{SummaryPart, merge};

use crate::exit::Exit;
use crate::gaps::{self, WithGaps};
use crate::merge::Shard;
use crate::read::{ReadError, check_schema};
use locklab_contract::goal::Goal;
use locklab_scenarios::gap::Gap;
use locklab_scenarios::search::{FaultCoverage, SearchFindings, failure_rate_at_most};
use locklab_sim::fault::{FaultKind, FaultSpec, RenewalLoss};
use locklab_text::terminal::{Terminal, many};
use serde::{Deserialize, Serialize};

/// The name and the version of the format.
pub(crate) const SCHEMA: &str = "locklab/search/2";

/// The results of a search.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Summary {
    /// Always [`SCHEMA`].
    pub schema: String,
    /// The version of Locklab that made it.
    pub version: String,
    /// The seed of the first generated scenario of each lock.
    pub first_seed: u64,
    /// Which shard this is; omitted for a full search.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<SearchShard>,
    /// The number of runs that were made.
    pub runs: u64,
    /// The number of fault-free control runs.
    pub controls: u64,
    /// The first violated promise of each kind, in run order.
    pub findings: Vec<FindingRow>,
    /// The findings of earlier searches that this one did not repeat.
    pub gone: Vec<GoneRow>,
    /// One for each lock.
    pub protocols: Vec<ProtocolRow>,
    /// One for each promise.
    pub promises: Vec<PromiseRow>,
    /// The number of runs that reached each goal.
    pub goals: Vec<GoalRow>,
    /// One for each kind of fault.
    pub faults: Vec<FaultRow>,
    /// The corpus, if there was one.
    pub corpus: Option<CorpusRow>,
    /// The gaps that do not follow from the other fields. The file has all [gaps](Self::gaps).
    #[serde(default, skip_serializing, rename = "gaps")]
    pub recorded_gaps: Vec<Gap>,
}

/// A shard of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SearchShard {
    /// The shard number, starting at 1.
    pub number: u64,
    /// The total number of shards.
    pub of: u64,
    /// The number of runs in the full search.
    pub whole: u64,
}

/// A violated promise.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FindingRow {
    /// The lock.
    pub protocol: String,
    /// The violated guarantee.
    pub guarantee: String,
    /// The reason for the violation, without run-specific names and numbers.
    pub shape: String,
    /// The seed of the first run that showed it.
    pub seed: u64,
    /// The index of that run in the full search, starting at 1.
    pub run: u64,
    /// The number of runs that showed it.
    pub times: u64,
    /// True if that run also violates the guarantee without faults.
    pub without_faults: bool,
    /// The reason for the violation in that run.
    pub reason: String,
}

impl FindingRow {
    /// Describes it as a finding of a search with this many runs.
    pub fn sentence(&self, runs: u64) -> String {
        let Self { protocol, guarantee, seed, run, times, reason, .. } = self;
        format!(
            "{protocol}: promised guarantee {guarantee} was violated in {times} of {runs} runs, \
             first in run {run} (seed {seed}): {reason}"
        )
    }
}

/// A finding of an earlier search that this one did not reproduce.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GoneRow {
    /// The directory of the finding.
    pub folder: String,
    /// The lock.
    pub protocol: String,
    /// The number of runs of the lock in this search.
    pub clean_runs: u64,
    /// The probability of that many clean runs if the bug were still present, in thousandths.
    pub chance_still_there_permille: u64,
}

/// The runs of a lock.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProtocolRow {
    /// The lock.
    pub protocol: String,
    /// The number of its runs.
    pub runs: u64,
    /// The 95 % upper confidence bound on runs that violate a promise, per million; `None` if any
    /// did.
    pub failure_rate_at_most_per_million: Option<u64>,
}

/// How often a promise was exercised.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PromiseRow {
    /// The lock.
    pub protocol: String,
    /// The guarantee.
    pub guarantee: String,
    /// The number of runs in which it was promised.
    pub promised: u64,
    /// The number of those in which it held or was violated.
    pub tested: u64,
    /// The number of those in which the check was inconclusive.
    pub unknown: u64,
    /// The reason in the first inconclusive run.
    pub first_unknown: Option<String>,
}

/// The number of times that a goal was reached.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GoalRow {
    /// The goal.
    pub goal: String,
    /// The number of runs that reached it.
    pub runs: u64,
}

/// After this many runs, every kind of fault that can affect the locks has taken effect.
const ENOUGH_RUNS: u64 = 200;

/// The goals that only locks of some kinds reach: those that have leases, ask over a network, or give tokens.
const OF_SOME_LOCKS: [Goal; 7] = [
    Goal::LeaseExpired,
    Goal::LeaseExpiredUnderHolder,
    Goal::LossTold,
    Goal::Refused,
    Goal::UnknownOutcome,
    Goal::StaleRejected,
    Goal::StaleWriteRejected,
];

/// The replies that a lock need never give. One that gives them does so in many runs.
const OPTIONAL_REPLIES: [Goal; 3] = [Goal::Refused, Goal::UnknownOutcome, Goal::LossTold];

/// After this many runs, a goal that was never reached is assumed unreachable for these locks.
const ENOUGH_RUNS_FOR_GOALS: u64 = 2_000;

/// The number of runs in which one kind of fault was planned and took effect.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultRow {
    /// The kind.
    pub kind: String,
    /// Runs whose plan included it.
    pub drawn: u64,
    /// Runs in which it took effect.
    pub bit: u64,
    /// Runs in which it took effect while a client held a lock.
    pub while_held: u64,
    /// Runs in which it took effect while a client waited for a lock.
    pub while_awaited: u64,
}

/// The corpus: plans that are kept because they reached new coverage.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CorpusRow {
    /// The number of plans.
    pub plans: usize,
    /// The number of plans that this search added.
    pub new: usize,
}

impl Summary {
    /// Summarizes a search, noting for each finding whether it also occurs without faults.
    pub fn of(found: &SearchFindings, first_seed: u64, without_faults: &[bool]) -> Self {
        let findings = found.findings.iter().zip(without_faults);
        let findings = findings.map(|(finding, without_faults)| FindingRow {
            protocol: finding.protocol.clone(),
            guarantee: finding.guarantee.name().to_owned(),
            shape: finding.shape.clone(),
            seed: finding.seed,
            run: finding.run,
            times: finding.times,
            without_faults: *without_faults,
            reason: finding.reason.clone(),
        });
        let coverage = &found.coverage;
        let protocols = coverage.runs.iter().map(|(protocol, runs)| ProtocolRow {
            protocol: protocol.clone(),
            runs: *runs,
            failure_rate_at_most_per_million: None,
        });
        let promises = coverage.promised.iter().map(|(key, promised)| {
            let (protocol, guarantee) = key;
            let unknown = coverage.unknown.get(key);
            PromiseRow {
                protocol: protocol.clone(),
                guarantee: guarantee.name().to_owned(),
                promised: *promised,
                tested: coverage.tested.get(key).copied().unwrap_or(0),
                unknown: unknown.map_or(0, |(runs, _)| *runs),
                first_unknown: unknown.map(|(_, reason)| reason.clone()),
            }
        });
        let goals = Goal::ALL.into_iter().map(|goal| GoalRow {
            goal: goal.name().to_owned(),
            runs: coverage.goals.get(&goal).copied().unwrap_or(0),
        });
        let faults = FaultSpec::NAMES.into_iter().map(|kind| {
            let reach = coverage.faults.get(kind).copied().unwrap_or_default();
            let FaultCoverage { drawn, bit, while_held, while_awaited } = reach;
            FaultRow { kind: kind.to_owned(), drawn, bit, while_held, while_awaited }
        });
        let summary = Self {
            schema: SCHEMA.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            first_seed,
            shard: None,
            runs: found.runs,
            controls: coverage.controls,
            findings: findings.collect(),
            gone: Vec::new(),
            protocols: protocols.collect(),
            promises: promises.collect(),
            goals: goals.collect(),
            faults: faults.collect(),
            corpus: None,
            recorded_gaps: Vec::new(),
        };
        summary.with_bounds()
    }

    /// Marks the summary as a shard of a search with `whole` runs.
    #[must_use]
    pub fn part(self, shard: Shard, whole: u64) -> Self {
        let Shard { number, of } = shard;
        Self { shard: Some(SearchShard { number, of, whole }), ..self }
    }

    /// The bound on the failure rate of each lock, from its runs. One that could not be decided is
    /// none.
    fn with_bounds(mut self) -> Self {
        for row in &mut self.protocols {
            let broke = self.findings.iter().any(|finding| finding.protocol == row.protocol);
            let of_it = self.promises.iter().filter(|promise| promise.protocol == row.protocol);
            let undecided = of_it.map(|promise| promise.unknown).fold(0, u64::saturating_add);
            let decided = row.runs.saturating_sub(undecided);
            let bound = || (failure_rate_at_most(decided) * 1e6).ceil() as u64;
            row.failure_rate_at_most_per_million = (!broke).then(bound);
        }
        self
    }

    /// Returns what was asked for and not done.
    pub fn gaps(&self) -> Vec<Gap> {
        let subjects = self.never();
        let uncovered = (!subjects.is_empty()).then_some(Gap::NotCovered { subjects });
        self.recorded_gaps.iter().cloned().chain(uncovered).collect()
    }

    /// Lists the locks, goals, faults and promises that the search should have covered but did not.
    fn never(&self) -> Vec<String> {
        let mut never = Vec::new();
        if self.runs == 0 {
            never.push("any run".to_owned());
        } else if self.controls == 0 {
            never.push("a fault-free run".to_owned());
        }
        let can_be_reached = |row: &&GoalRow| {
            let is_in = |goals: &[Goal]| goals.iter().any(|goal| goal.name() == row.goal);
            let enough = if is_in(&OPTIONAL_REPLIES) { ENOUGH_RUNS } else { ENOUGH_RUNS_FOR_GOALS };
            self.runs < enough || !is_in(&OF_SOME_LOCKS)
        };
        let idle = self.protocols.iter().filter(|row| row.runs == 0 && self.runs > 0);
        never.extend(idle.map(|row| row.protocol.clone()));
        let goals = self.goals.iter().filter(|row| row.runs == 0).filter(can_be_reached);
        never.extend(goals.map(|row| row.goal.clone()));
        // A search generates no fault that cannot affect its locks. If a clock fault had no effect
        // in this many runs, the locks use no wall clock. If no renewal was lost, they mark none.
        let can_be_felt = |row: &&FaultRow| {
            let of_clocks = FaultSpec::named(&row.kind).is_some_and(|kind| kind.needs_wall_clock);
            self.runs < ENOUGH_RUNS || row.drawn > 0 && !of_clocks && row.kind != RenewalLoss::NAME
        };
        let faults = self.faults.iter().filter(|row| row.bit == 0).filter(can_be_felt);
        never.extend(faults.map(|row| row.kind.clone()));
        let promises = self.promises.iter().filter(|row| row.tested == 0);
        never.extend(promises.map(|row| format!("{} of {}", row.guarantee, row.protocol)));
        never
    }

    /// Returns the last lines of a search's output: coverage gaps, inconclusive runs, and the
    /// numbers of runs and findings.
    pub fn conclusion(&self, terminal: &Terminal) -> String {
        let mut lines = Vec::new();
        for row in self.promises.iter().filter(|row| row.unknown > 0) {
            let PromiseRow { protocol, guarantee, promised, unknown, .. } = row;
            let why = row.first_unknown.as_deref().unwrap_or_default();
            // The reason names the limit that was reached.
            lines.push(format!(
                "Inconclusive: {guarantee} of {protocol} in {unknown} of {promised} runs, which \
                 do not count as held: {why}."
            ));
        }
        let runs = many(self.runs, "run");
        lines.push(format!("{runs}, {}.", many(self.findings.len(), "finding")));
        let lines = lines.iter().map(|line| format!("{}\n", terminal.wrap(line, 2)));
        gaps::text(&self.gaps(), terminal) + &lines.collect::<String>()
    }

    /// Returns the exit status: 1 for a finding, and 3 for a gap.
    /// Individual inconclusive runs are reported but do not affect it.
    pub fn exit(&self) -> Exit {
        let exit = if self.findings.is_empty() { Exit::Fine } else { Exit::Broken };
        exit.unless(&self.gaps())
    }

    /// Serializes the summary.
    pub fn to_json(&self) -> String {
        let mut text = serde_json::to_string_pretty(&WithGaps { result: self, gaps: self.gaps() })
            .expect("a summary has a form in JSON");
        text.push('\n');
        text
    }

    /// Reads a summary.
    ///
    /// # Errors
    ///
    /// Fails if the text is truncated, is not a summary, or has another version.
    pub fn from_json(text: &str) -> Result<Self, ReadError> {
        let mut summary: Self = serde_json::from_str(text)?;
        summary.recorded_gaps.retain(Gap::is_recorded);
        check_schema(&summary.schema, SCHEMA)?;
        Ok(summary)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A search of one lock in which everything was looked at, and so many of its runs could not be
    /// decided.
    fn searched(unknown: u64) -> Summary {
        let first_unknown = (unknown > 0).then(|| "it took too long".to_owned());
        let (protocol, guarantee) = ("ttl".to_owned(), "linearizable".to_owned());
        let (promised, tested) = (150, 150 - unknown);
        let failure_rate_at_most_per_million = None;
        let fault =
            FaultRow { kind: "loss".into(), drawn: 9, bit: 9, while_held: 9, while_awaited: 9 };
        let summary = Summary {
            schema: SCHEMA.to_owned(),
            version: "0.1.0".to_owned(),
            first_seed: 1,
            shard: None,
            runs: 150,
            controls: 10,
            findings: Vec::new(),
            gone: Vec::new(),
            protocols: vec![ProtocolRow {
                protocol: protocol.clone(),
                runs: 150,
                failure_rate_at_most_per_million,
            }],
            promises: vec![PromiseRow {
                protocol,
                guarantee,
                promised,
                tested,
                unknown,
                first_unknown,
            }],
            goals: vec![GoalRow { goal: "granted".to_owned(), runs: 150 }],
            faults: vec![fault],
            corpus: None,
            recorded_gaps: Vec::new(),
        };
        summary.with_bounds()
    }

    #[test]
    fn a_run_that_could_not_be_decided_is_told_and_does_not_count() {
        let (sure, open) = (searched(0), searched(2));
        assert_eq!((sure.exit(), open.exit()), (Exit::Fine, Exit::Fine));
        let bound = |summary: &Summary| summary.protocols[0].failure_rate_at_most_per_million;
        assert!(bound(&open) > bound(&sure));
        assert_eq!(sure.conclusion(&Terminal::plain(100)), "150 runs, 0 findings.\n");
        let said = open.conclusion(&Terminal::plain(400));
        assert!(said.contains("linearizable of ttl in 2 of 150 runs"), "{said}");
        assert!(said.ends_with("held: it took too long.\n150 runs, 0 findings.\n"), "{said}");
    }

    #[test]
    fn what_was_never_looked_at_or_decided_is_named() {
        let undecided = searched(150);
        assert_eq!(undecided.exit(), Exit::Undecided);
        assert_eq!(undecided.never(), ["linearizable of ttl"]);
        let mut blind = searched(0);
        blind.faults[0].bit = 0;
        assert_eq!(blind.exit(), Exit::Undecided);
        assert!(blind.conclusion(&Terminal::plain(100)).contains("the search did not cover loss."));
        blind.runs = ENOUGH_RUNS;
        assert_eq!(blind.never(), ["loss"]);
        let mut silent = blind.clone();
        silent.faults[0].kind = RenewalLoss::NAME.to_owned();
        silent.goals.push(GoalRow { goal: Goal::Refused.name().to_owned(), runs: 0 });
        assert!(silent.never().is_empty(), "a lock need not refuse, or mark its renewals");
        blind.faults[0].drawn = 0;
        assert!(blind.never().is_empty(), "no lock of the search can feel it");
        let goals = [Goal::Contention, Goal::LeaseExpired];
        blind.goals = goals.map(|goal| GoalRow { goal: goal.name().to_owned(), runs: 0 }).to_vec();
        assert_eq!(blind.never(), ["contention", "lease-expired"]);
        blind.runs = ENOUGH_RUNS_FOR_GOALS;
        assert_eq!(blind.never(), ["contention"], "a lock need not have leases");
    }
}
