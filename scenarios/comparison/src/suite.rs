//! Suites: run every lock in every scenario on the same seeds.
//!
//! All locks get the same workload, faults and seeds (common random numbers), so differences are
//! due to the locks and not to sampling. Runs are independent and use all cores, and results do not
//! depend on the number of cores.
//!
//! Most verdicts are clear after a few runs, so a suite can spend the remaining seeds only on
//! [uncertain](Suite::while_in_doubt) cases. Each pair then uses a prefix of the seeds, whose
//! length depends only on its results.

use crate::measures::MeasureRow;
use locklab_contract::contract::Guarantee;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::judge::{Cell, Expectations, Judgement, Totals, WITNESS_SEEDS, judge};
use locklab_scenarios::questions;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::{Recording, runs_are_stopped};
use rayon::prelude::*;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The number of scenarios in which a guarantee that holds without a promise gets all seeds.
const LOOKS: usize = 5;

/// The results of a suite, ordered by scenario and then by lock.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Comparison {
    /// One for each guarantee of each protocol in each scenario.
    pub cells: Vec<Cell>,
    /// One for each protocol in each scenario.
    pub measures: Vec<MeasureRow>,
}

impl Comparison {
    /// Builds the results of a single run from any host.
    pub fn of_one_run(lock: &dyn AnyLock, scenario: &Scenario, totals: &Totals) -> Self {
        let expectations = Expectations::of(lock, scenario);
        let cells = judge(&expectations, totals);
        Self { cells, measures: vec![MeasureRow::of(&expectations, totals)] }
    }
}

/// The progress of a suite.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SuiteProgress<'a> {
    /// The number of runs that are done.
    pub done: u64,
    /// The number of all runs.
    pub total: u64,
    /// The protocol of the run that was done last.
    pub protocol: &'a str,
    /// The scenario of the run that was done last.
    pub scenario: &'a str,
}

/// The runs of a suite.
#[derive(Clone, Debug)]
pub struct Suite<'a> {
    registry: &'a Registry,
    scenarios: &'a [Scenario],
    seeds: Range<u64>,
    at_least: Option<u64>,
    fixed_seeds: fn(&str) -> Option<u64>,
    shard: (usize, usize),
    witnesses: bool,
    selected: Option<&'a BTreeSet<(String, String)>>,
}

/// Runs every lock in every scenario on these seeds.
///
/// `on_progress` is called after every run, from several threads. Once `stop` is set, runs in
/// progress finish (unless [all runs are interrupted](locklab_sim::stop_all_runs)) and the rest
/// count as missing.
pub fn compare(
    registry: &Registry,
    scenarios: &[Scenario],
    seeds: Range<u64>,
    on_progress: &(dyn Fn(SuiteProgress<'_>) + Sync),
    stop: &AtomicBool,
) -> Comparison {
    Suite::new(registry, scenarios, seeds).run(on_progress, stop)
}

impl<'a> Suite<'a> {
    /// Creates a suite of every lock in every scenario, on these seeds.
    pub fn new(registry: &'a Registry, scenarios: &'a [Scenario], seeds: Range<u64>) -> Self {
        let (at_least, shard, witnesses) = (None, (0, 1), false);
        Self {
            registry,
            scenarios,
            seeds,
            at_least,
            fixed_seeds: |_| None,
            shard,
            witnesses,
            selected: None,
        }
    }

    /// Restricts the suite to these locks, each with a scenario.
    #[must_use]
    pub fn only_pairs(mut self, pairs: &'a BTreeSet<(String, String)>) -> Self {
        self.selected = Some(pairs);
        self
    }

    /// Looks for a [witness](locklab_scenarios::judge::Witness) of each expected violation that the seeds miss.
    #[must_use]
    pub fn with_witnesses(mut self) -> Self {
        self.witnesses = true;
        self
    }

    /// Runs each pair on the given number of seeds first, and on the rest only if a verdict is not
    /// yet [clear](Cell::is_clear). An unpromised guarantee that a lock has never violated also
    /// gets all seeds in the few scenarios where most other locks violate it.
    #[must_use]
    pub fn while_in_doubt(mut self, at_least: Option<u64>) -> Self {
        self.at_least = at_least;
        self
    }

    /// Exempts locks, by name, from [`while_in_doubt`](Self::while_in_doubt). Each gets the given
    /// number of seeds, whatever its results are.
    #[must_use]
    pub fn with_fixed_seeds(mut self, count: fn(&str) -> Option<u64>) -> Self {
        self.fixed_seeds = count;
        self
    }

    /// Restricts the suite to one shard, numbered from 1. Pairs of scenario and lock are assigned
    /// to shards round-robin.
    ///
    /// # Panics
    ///
    /// Panics if the shard does not exist.
    #[must_use]
    pub fn shard(mut self, number: usize, of: usize) -> Self {
        assert!((1..=of).contains(&number), "shard {number} of {of} does not exist");
        self.shard = (number - 1, of);
        self
    }

    /// Runs the suite.
    pub fn run(
        &self,
        on_progress: &(dyn Fn(SuiteProgress<'_>) + Sync),
        stop: &AtomicBool,
    ) -> Comparison {
        let pairs = self.pairs();
        let Range { start, end } = self.seeds.clone();
        let first = |count: u64| start.saturating_add(count).min(end);
        let begin = self.at_least.map_or(end, first);
        let runner = Runner {
            done: AtomicU64::new(0),
            total: AtomicU64::new(pairs.len() as u64 * begin.saturating_sub(start)),
            on_progress,
            stop,
        };
        let go_on = |pair: &mut PlayedPair<'_>, until: u64| {
            let seeds = pair.next..until.min(pair.end).max(pair.next);
            runner.total.fetch_add(seeds.end - seeds.start, Ordering::Relaxed);
            pair.next = seeds.end;
            pair.add(runner.play(pair.lock.as_ref(), pair.scenario, seeds));
        };
        let meet = |(scenario, lock): (&'a Scenario, Box<dyn AnyLock>)| {
            let totals = runner.play(lock.as_ref(), scenario, start..begin);
            let fixed = self.at_least.and((self.fixed_seeds)(lock.name())).map(first);
            let mut pair = PlayedPair::of(scenario, lock, totals, begin..fixed.unwrap_or(end));
            if begin < end && (fixed.is_some() || !pair.is_clear()) {
                go_on(&mut pair, end);
            }
            pair
        };
        let mut met: Vec<PlayedPair<'_>> = pairs.into_par_iter().map(meet).collect();
        // The searches of the table look for these violations, without regard to the other locks.
        let looks =
            if self.scenarios.iter().any(|it| questions::contains(&it.name)) { 0 } else { LOOKS };
        for _ in 0..looks {
            let likeliest = likeliest_to_break(&met);
            if begin >= end || likeliest.is_empty() {
                break;
            }
            let all = met.par_iter_mut().enumerate();
            let chosen = all.filter(|(place, _)| likeliest.contains(place));
            chosen.for_each(|(_, pair)| go_on(pair, end));
        }
        if self.witnesses {
            met.par_iter_mut().for_each(|pair| pair.find_witnesses(&runner));
        }
        let mut comparison = Comparison::default();
        for PlayedPair { expectations, totals, cells, .. } in met {
            comparison.cells.extend(cells);
            comparison.measures.push(MeasureRow::of(&expectations, &totals));
        }
        comparison
    }

    /// The pairs of this shard, in order.
    fn pairs(&self) -> Vec<(&'a Scenario, Box<dyn AnyLock>)> {
        let all = self.scenarios.iter().flat_map(|scenario| {
            let entries = self.registry.entries().iter().filter(|entry| {
                let pair = (entry.name().to_owned(), scenario.name.clone());
                self.selected.is_none_or(|pairs| pairs.contains(&pair))
            });
            entries.map(move |entry| (scenario, entry.build(scenario)))
        });
        let meets = all.filter(|(scenario, lock)| scenario.is_for(lock.as_ref()));
        let (part, parts) = self.shard;
        meets.skip(part).step_by(parts).collect()
    }
}

/// Executes runs and reports progress.
struct Runner<'a> {
    done: AtomicU64,
    total: AtomicU64,
    on_progress: &'a (dyn Fn(SuiteProgress<'_>) + Sync),
    stop: &'a AtomicBool,
}

impl Runner<'_> {
    fn play(&self, lock: &dyn AnyLock, scenario: &Scenario, seeds: Range<u64>) -> Totals {
        let one = |seed: u64| {
            if self.stop.load(Ordering::Relaxed) {
                return Totals::of_missing();
            }
            let totals =
                Totals::examined(lock, scenario, lock.run(scenario, seed, Recording::Nothing));
            if runs_are_stopped() {
                return Totals::of_missing();
            }
            let done = self.done.fetch_add(1, Ordering::Relaxed) + 1;
            let total = self.total.load(Ordering::Relaxed);
            let (protocol, scenario) = (lock.name(), scenario.name.as_str());
            (self.on_progress)(SuiteProgress { done, total, protocol, scenario });
            totals
        };
        if self.stop.load(Ordering::Relaxed) {
            let missing = seeds.end.saturating_sub(seeds.start);
            return Totals { missing, ..Totals::default() };
        }
        seeds.into_par_iter().map(one).reduce(Totals::default, Totals::merge)
    }
}

/// The runs of one lock in one scenario so far.
struct PlayedPair<'a> {
    scenario: &'a Scenario,
    lock: Box<dyn AnyLock>,
    expectations: Expectations,
    totals: Totals,
    cells: Vec<Cell>,
    /// The next seed to run.
    next: u64,
    /// The seed after the last one that it may get.
    end: u64,
}

impl<'a> PlayedPair<'a> {
    fn of(
        scenario: &'a Scenario,
        lock: Box<dyn AnyLock>,
        totals: Totals,
        left: Range<u64>,
    ) -> Self {
        let expectations = Expectations::of(lock.as_ref(), scenario);
        let cells = judge(&expectations, &totals);
        Self { scenario, lock, expectations, totals, cells, next: left.start, end: left.end }
    }

    fn add(&mut self, more: Totals) {
        self.totals = std::mem::take(&mut self.totals).merge(more);
        self.cells = judge(&self.expectations, &self.totals);
    }

    fn find_witnesses(&mut self, runner: &Runner<'_>) {
        for seed in WITNESS_SEEDS {
            if !self.cells.iter().any(Cell::needs_witness) {
                break;
            }
            if self.totals.measures.runs.contains_key(&seed) {
                continue;
            }
            runner.total.fetch_add(1, Ordering::Relaxed);
            let run = runner.play(self.lock.as_ref(), self.scenario, seed..seed + 1);
            let wanted = self.cells.iter().filter(|cell| cell.needs_witness());
            for witness in wanted.filter_map(|cell| run.witness(cell.guarantee)) {
                self.totals.add_witness(witness);
            }
            self.cells = judge(&self.expectations, &self.totals);
        }
    }

    fn is_clear(&self) -> bool {
        self.totals.missing() == 0 && self.cells.iter().all(Cell::is_clear)
    }
}

/// Returns true if a guarantee held although the lock does not promise it.
fn is_open(cell: &Cell) -> bool {
    cell.verdict == Judgement::Held && !cell.promised
}

/// Returns the indexes of the pairs that should get more seeds. A few runs cannot show that an
/// unpromised guarantee holds. For each lock and each such guarantee that it has never violated,
/// this picks the scenario with seeds left in which the most other locks violated it.
fn likeliest_to_break(pairs: &[PlayedPair<'_>]) -> BTreeSet<usize> {
    let all = || {
        pairs.iter().enumerate().flat_map(|(at, pair)| pair.cells.iter().map(move |one| (at, one)))
    };
    let mut broke = BTreeSet::new();
    let mut breakers: BTreeMap<(&str, Guarantee), usize> = BTreeMap::new();
    for (_, cell) in all().filter(|(_, cell)| cell.verdict == Judgement::Broken) {
        broke.insert((&*cell.protocol, cell.guarantee));
        *breakers.entry((&*cell.scenario, cell.guarantee)).or_default() += 1;
    }
    let mut likeliest: BTreeMap<(&str, Guarantee), (usize, Reverse<usize>)> = BTreeMap::new();
    for (at, cell) in all() {
        let lock = (&*cell.protocol, cell.guarantee);
        if is_open(cell) && pairs[at].next < pairs[at].end && !broke.contains(&lock) {
            let count = breakers.get(&(&*cell.scenario, cell.guarantee)).copied().unwrap_or(0);
            let this = (count, Reverse(at));
            let best = likeliest.entry(lock).or_insert(this);
            *best = this.max(*best);
        }
    }
    likeliest.into_values().map(|(_, Reverse(at))| at).collect()
}
