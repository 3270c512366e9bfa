//! Searches random scenarios for violations of promised guarantees.
//!
//! The locks take turns running [generated](generate) scenarios. A violation in a scenario that
//! satisfies the promise's assumptions is a [`BrokenPromise`]; other violations are expected.
//! Findings are deduplicated by guarantee and cause, and the first of each is kept.
//!
//! A search also reports its coverage ([`SearchCoverage`]): the goals reached, the kinds of faults
//! that were generated and took effect, and how often each promise was exercised. A lock whose
//! promises were never exercised does not pass.
//!
//! Runs are numbered and distributed to threads in whole blocks, so the first N runs give the same
//! result on any number of threads. Every sixteenth scenario of a lock is a fault-free control.
//!
//! The search archives the abstract states that its runs visit, and aims faults at the rare ones. Half
//! of the runs return to a rare state of an earlier run, and continue from there with new faults.
//!
//! With a [`Corpus`], scenarios that reach new coverage are saved, and later mutated or continued.
//!
//! # Design
//!
//! The corpus is guided by behaviour, not by code coverage: the situation in which each fault was
//! injected, sequences of three events, and the ways in which the servers' states changed. These
//! are cheap to record, equal on every machine, and more informative for a distributed protocol.
//!
//! Findings are kept as artifacts and not in proptest's regression files. Those store the
//! generator's input, which yields a different scenario as soon as the generator changes.

mod attempt;
mod corpus;
mod coverage;
mod draw;
mod explorer;
mod first;
mod order;
pub mod standard;
mod sure;

pub use corpus::{Corpus, CorpusPlan, Feature};
pub use coverage::{FaultCoverage, SearchCoverage};
pub use draw::{PlanTree, Plans, draw, draw_anything, draw_directed, generate, mutate, plans};
pub use first::first_finding;
pub use sure::{chance_still_there, failure_rate_at_most};

use crate::promise::failures;
use crate::registry::{RegisteredLock, Registry};
use crate::scenario::Scenario;
use attempt::Attempt;
use explorer::Explorer;
use locklab_contract::contract::Guarantee;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::RunOutcome;
use locklab_sim::explore::Visits;
use order::{BLOCK, next_block, runs_to_make, turn};
use rayon::prelude::*;
use std::sync::atomic::{AtomicU64, Ordering};

/// A violated promise.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokenPromise {
    /// The lock.
    pub protocol: String,
    /// The violated guarantee.
    pub guarantee: Guarantee,
    /// The reason with its names and numbers removed, which identifies duplicates.
    pub shape: String,
    /// The reason in the first run that showed the violation.
    pub reason: String,
    /// The seed of that run. A continuation has the seed of the run that it continues.
    pub seed: u64,
    /// Its scenario.
    pub scenario: Scenario,
    /// The index of that run in the search, from 1.
    pub run: u64,
    /// The number of runs that showed it.
    pub times: u64,
    /// The scenarios and seeds of the first later runs that showed it, which may have other causes.
    pub repeats: Vec<(Scenario, u64)>,
}

/// The maximum number of [`repeats`](BrokenPromise::repeats) of a finding.
const MAX_REPEATS: usize = 1_000;

/// The results of a search.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SearchFindings {
    /// The number of runs.
    pub runs: u64,
    /// The number of earlier runs that were skipped.
    pub skipped: u64,
    /// The first finding of each kind, in the order of discovery.
    pub findings: Vec<BrokenPromise>,
    /// The coverage.
    pub coverage: SearchCoverage,
}

/// The locks and the limits of a search.
#[derive(Debug)]
pub struct SearchTask<'a> {
    /// The locks, which take turns.
    pub registry: &'a Registry,
    /// The number of each lock's first scenario.
    pub first_seed: u64,
    /// The number of initial runs to skip, because other shards execute them. Those whose states the
    /// later runs may continue are repeated, and not counted.
    pub skip: u64,
    /// The number of runs after which the search ends, including the skipped ones.
    pub runs: u64,
    /// The corpus, if any. Half of the scenarios are then derived from it.
    pub corpus: Option<Corpus>,
}

/// Runs a search.
///
/// It ends when all runs are done or `go_on` returns false. Runs in progress finish and count,
/// unless [all runs are interrupted](locklab_sim::stop_all_runs). After each block of runs,
/// `on_block` receives the findings so far and the scenarios that the block added to the corpus.
/// The scenarios of the corpus run first.
///
/// The findings depend only on the task, not on the number of threads.
pub fn search(
    task: SearchTask<'_>,
    go_on: &(dyn Fn() -> bool + Sync),
    on_block: &mut dyn FnMut(&SearchFindings, &[CorpusPlan]),
) -> SearchFindings {
    search_blocks(task, false, go_on, on_block)
}

/// Like [`search`], but ends with the first run that violates a promise. Later runs that other threads
/// have made by then are discarded.
pub fn search_until_first(
    task: SearchTask<'_>,
    go_on: &(dyn Fn() -> bool + Sync),
    on_block: &mut dyn FnMut(&SearchFindings, &[CorpusPlan]),
) -> SearchFindings {
    search_blocks(task, true, go_on, on_block)
}

fn search_blocks(
    task: SearchTask<'_>,
    stops_at_first: bool,
    go_on: &(dyn Fn() -> bool + Sync),
    on_block: &mut dyn FnMut(&SearchFindings, &[CorpusPlan]),
) -> SearchFindings {
    let SearchTask { registry, first_seed, skip, runs, mut corpus } = task;
    let entries = registry.entries();
    let mut found = SearchFindings { skipped: skip, ..SearchFindings::default() };
    if let Some(corpus) = &mut corpus {
        replay(corpus, registry, &mut found, go_on, on_block);
    }
    let mut explorers = Vec::from_iter(entries.iter().map(|_| Explorer::default()));
    let mut order = runs_to_make(entries, skip..runs).peekable();
    let is_done = |found: &SearchFindings| stops_at_first && !found.findings.is_empty();
    let last_needed = AtomicU64::new(u64::MAX);
    while order.peek().is_some() && go_on() && !is_done(&found) {
        let block = next_block(&mut order, entries, &mut explorers);
        let one = |run: u64| {
            let (place, number) = turn(entries, run);
            let entry = &entries[place];
            let is_needed = go_on() && run <= last_needed.load(Ordering::Relaxed);
            let make =
                || explorers[place].run(registry, entry, first_seed + number, corpus.as_ref());
            let result = is_needed.then(make)??;
            if stops_at_first && run >= skip && result.violates_promise() {
                last_needed.fetch_min(run, Ordering::Relaxed);
            }
            Some(match &corpus {
                Some(corpus) => (run, corpus.as_replayed(result, entry)?.surveyed(entry)),
                None => (run, result),
            })
        };
        // Runs differ widely in cost, so an idle thread must be able to take any one of them.
        let block: Vec<_> = block.into_par_iter().with_max_len(1).map(one).collect();
        let mut added = Vec::new();
        for (run, mut look) in block.into_iter().flatten() {
            explorers[turn(entries, run).0].record(&mut look);
            if run < skip {
                continue;
            }
            let kept = corpus.as_mut().and_then(|corpus| corpus.consider(&look));
            added.extend(kept);
            found.take(look);
            if is_done(&found) {
                break;
            }
        }
        on_block(&found, &added);
    }
    if found.runs > 0 {
        // Report zero runs for a lock that never got a turn.
        for entry in entries {
            found.coverage.runs.entry(entry.name().to_owned()).or_default();
        }
    }
    found
}

/// Replays the scenarios of a corpus, to measure their current coverage.
fn replay(
    corpus: &mut Corpus,
    registry: &Registry,
    found: &mut SearchFindings,
    go_on: &(dyn Fn() -> bool + Sync),
    on_block: &mut dyn FnMut(&SearchFindings, &[CorpusPlan]),
) {
    let plans: Vec<CorpusPlan> = corpus.plans().cloned().collect();
    for block in plans.chunks(BLOCK) {
        let one = |kept: &CorpusPlan| {
            let entry = registry.entry(&kept.protocol).ok().filter(|_| go_on())?;
            Some(replayed(entry, kept.scenario.clone(), kept.seed)?.surveyed(entry))
        };
        let block: Vec<Option<SearchedRun>> = block.par_iter().with_max_len(1).map(one).collect();
        for look in block.into_iter().flatten() {
            corpus.learn(&look);
            found.take(look);
        }
        on_block(found, &[]);
    }
}

/// Runs a scenario as it is; `None` if the run was interrupted.
fn replayed(entry: &RegisteredLock, scenario: Scenario, seed: u64) -> Option<SearchedRun> {
    Attempt { from: None, ..Attempt::recorded(scenario, seed) }.run(entry, Default::default())
}

/// One run.
struct SearchedRun {
    protocol: String,
    seed: u64,
    scenario: Scenario,
    outcome: RunOutcome,
    promised: Vec<Guarantee>,
    /// The kinds of steps that servers took while writing to disk, if the run was surveyed.
    server_steps: Vec<u64>,
    /// The states that it visited, if they were recorded.
    visits: Visits,
}

impl SearchedRun {
    fn violates_promise(&self) -> bool {
        !failures(&self.outcome, &self.promised).is_empty()
    }

    fn surveyed(self, entry: &RegisteredLock) -> Self {
        let period = Time::ZERO..Time::ZERO + self.scenario.heal_at;
        let survey = entry.build(&self.scenario).survey(&self.scenario, self.seed, period);
        let mut survey = survey.unwrap_or_default();
        survey
            .retain(|_, kind| kind.sample.writes && matches!(kind.sample.node, NodeId::Server(_)));
        Self { server_steps: survey.into_keys().collect(), ..self }
    }
}

impl SearchFindings {
    fn take(&mut self, look: SearchedRun) {
        self.runs += 1;
        self.coverage.take(&look);
        let SearchedRun { protocol, seed, scenario, outcome, promised, .. } = look;
        let failed = failures(&outcome, &promised);
        for (guarantee, verdict) in outcome.verdicts {
            let Verdict::Broken { at, reason, .. } = verdict else { continue };
            if !failed.contains(&guarantee) {
                continue;
            }
            let shape = shape(&reason);
            let same = |known: &&mut BrokenPromise| {
                known.protocol == protocol && known.guarantee == guarantee && known.shape == shape
            };
            match self.findings.iter_mut().find(same) {
                Some(known) => {
                    known.times += 1;
                    if known.repeats.len() < MAX_REPEATS {
                        known.repeats.push((scenario.clone(), seed));
                    }
                }
                None => self.findings.push(BrokenPromise {
                    protocol: protocol.clone(),
                    guarantee,
                    shape,
                    reason: format!("at {at}: {reason}"),
                    seed,
                    scenario: scenario.clone(),
                    run: self.skipped + self.runs,
                    times: 1,
                    repeats: Vec::new(),
                }),
            }
        }
    }
}

/// Returns the start of a reason with every number replaced by `#`, which identifies duplicate
/// findings.
pub fn shape(reason: &str) -> String {
    const LONGEST: usize = 60;
    let mut shape = String::new();
    let mut in_number = false;
    for letter in reason.chars() {
        let digit = letter.is_ascii_digit() || (in_number && letter == '.');
        if !digit {
            shape.push(letter);
        } else if !in_number {
            shape.push('#');
        }
        in_number = digit;
        if shape.chars().count() >= LONGEST {
            break;
        }
    }
    shape
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shape_replaces_numbers_with_placeholders() {
        let one = shape("c1 was granted L1 at 10.826 s while c2 still believed");
        assert_eq!(one, "c# was granted L# at # s while c# still believed");
        assert_eq!(one, shape("c3 was granted L2 at 7 s while c12 still believed"));
    }
}
