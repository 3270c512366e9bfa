//! Runs the searches behind the table of `compare`.
//!
//! Each block of 20 seeds is one independent search of every cell. A shard runs the blocks that
//! begin within its seeds, so the merged result does not depend on the number of shards.

use crate::error::CliError;
use crate::options::{deployment, named};
use crate::output::progress;
use locklab_comparison::suite::Comparison;
use locklab_contract::contract::Guarantee;
use locklab_formats::outcomes::{Searches, Violation, Witness};
use locklab_formats::report::{Report, ReportContext, ReportFailure, ReportScenario, Seeds};
use locklab_limits::advice::Column;
use locklab_limits::deployment::describe;
use locklab_limits::limits::Trial;
use locklab_scenarios::judge::Totals;
use locklab_scenarios::promise::promised;
use locklab_scenarios::questions::{BrokenPromise, Evidence, Question, RunId, Setup, Subject};
use locklab_scenarios::recorded_run::{RecordedRun, RepeatableRun};
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::story::{self, ALL_TIME};
use locklab_sim::Recording;
use rayon::prelude::*;
use std::sync::atomic::{AtomicBool, Ordering};

/// The seed of the search for limits.
const LIMIT_SEED: u64 = 1;

/// The searches that complete a report.
pub(crate) struct Plan<'a> {
    /// The results of the scenarios, which also give the seeds and the limits.
    pub(crate) report: &'a Report,
    pub(crate) registry: &'a Registry,
    pub(crate) rows: &'a [Question],
    pub(crate) required: &'a [Guarantee],
    pub(crate) quiet: bool,
}

impl Plan<'_> {
    fn setup(&self, lock: &RegisteredLock) -> Setup {
        Setup::of(lock, self.require(self.registry.budget().given_to(Scenario::default())))
    }

    /// Returns a registry of one lock, in that lock's deployment.
    fn alone(&self, name: &str) -> Registry {
        let registry = self.registry.only(&[name]).expect("a lock of the table");
        registry.clone().deployed(registry.entries()[0].deployment())
    }

    fn require(&self, scenario: Scenario) -> Scenario {
        self.required.iter().copied().fold(scenario, Scenario::require)
    }

    /// Searches every cell. If `stop` is set, the results are incomplete.
    pub(crate) fn run(&self, wants_stories: bool, stop: &AtomicBool) -> Result<Searches, CliError> {
        let locks = self.registry.entries();
        let setups = Vec::from_iter(locks.iter().map(|lock| self.setup(lock)));
        let pairs = locks.par_iter().zip(&setups);
        let subjects: Vec<_> = pairs.clone().map(|(lock, it)| Subject::new(lock, it)).collect();
        let costs = subjects
            .par_iter()
            .map(|it| (it.lock().name().to_owned(), locklab_comparison::costs::Costs::of(it)));
        let columns = pairs.zip(&subjects).map(|((lock, setup), subject)| {
            (lock.name().to_owned(), Column::measure(lock, setup, subject))
        });
        let (columns, evidence) =
            rayon::join(|| columns.collect(), || self.search(&subjects, stop));
        let deployment = self.registry.deployment();
        let mut searches = Searches {
            bounds: self.rows.iter().map(|row| (*row, common_bound(&setups, *row))).collect(),
            costs: costs.collect(),
            columns,
            deployment: (!deployment.is_empty()).then(|| describe(deployment)),
            evidence,
            ..Searches::default()
        };
        let violating = searches.violating_runs().into_par_iter();
        searches.violations =
            violating.map(|(lock, run)| self.replay(lock, run)).collect::<Result<_, _>>()?;
        if wants_stories && !stop.load(Ordering::Relaxed) {
            let runs = searches.witness_runs().into_par_iter();
            let witnesses = runs.map(|(lock, run)| self.replay(lock, run).map(|it| it.witness));
            searches.witnesses = witnesses.collect::<Result<_, _>>()?;
        }
        Ok(searches)
    }

    fn search(&self, subjects: &[Subject<'_>], stop: &AtomicBool) -> Vec<Evidence> {
        let cells = subjects.iter().flat_map(|it| self.rows.iter().map(move |row| (it, *row)));
        let cells = Vec::from_iter(cells);
        let bar = progress::bar(self.quiet, "searches");
        bar.set_length(cells.iter().map(|(subject, _)| self.blocks(subject).len() as u64).sum());
        let go_on = || !stop.load(Ordering::Relaxed);
        let search_cell = |(subject, row): (&Subject<'_>, Question)| {
            let search_block = |block: Seeds| {
                bar.set_message(format!("{} in {}", subject.lock().name(), row.name()));
                let runs = block.count * subject.runs_per_seed(row);
                let evidence = subject.search(row, block.first, runs, &go_on);
                bar.inc(1);
                evidence
            };
            let blocks = self.blocks(subject).into_par_iter().filter(|_| go_on());
            let found = blocks.map(search_block).reduce_with(Evidence::and);
            let mut evidence = subject.untested(row);
            evidence.broken_promises = self.broken_by_limits(&evidence.protocol, row);
            found.into_iter().fold(evidence, Evidence::and)
        };
        let evidence = cells.into_par_iter().with_max_len(1).map(search_cell).collect();
        bar.finish_and_clear();
        evidence
    }

    /// Returns the seeds of each search of a lock's cell.
    fn blocks(&self, subject: &Subject<'_>) -> Vec<Seeds> {
        let own = self.report.seeds;
        if own.at_least.is_some() && subject.lock().host().is_slow() {
            return vec![Seeds::all(own.first, named::library::DEFAULT_SEEDS)];
        }
        let whole = self.report.shard.map_or(own, |shard| shard.whole);
        let end = whole.first + whole.count;
        let starts = (whole.first..own.first + own.count).step_by(Seeds::USUAL as usize);
        let starts = starts.filter(|start| *start >= own.first);
        starts.map(|start| Seeds::all(start, Seeds::USUAL.min(end - start))).collect()
    }

    /// Checks the counterexamples of the search for limits against the lock's promises.
    fn broken_by_limits(&self, lock: &str, row: Question) -> Vec<BrokenPromise> {
        let limits = self.report.limits.iter().flat_map(|table| &table.products);
        let runs = limits.filter(|it| it.lock == lock).flat_map(|it| it.counterexamples());
        let trials = runs.filter_map(|(_, run)| Trial::find(&run.scenario));
        let mut broken = Vec::new();
        for trial in trials.filter(|it| it.question().unwrap_or(Question::NoFault) == row) {
            // A trial of another deployment, such as one with a replica, does not apply.
            let Ok(scenario) =
                self.scenario(&trial.name(), &self.alone(lock), &mut ReplayCommands::default())
            else {
                continue;
            };
            let lock = self.registry.build(lock, &scenario).ok();
            let Some(lock) = lock.filter(|lock| scenario.is_for(&**lock)) else { continue };
            let verdicts = lock.run(&scenario, LIMIT_SEED, Recording::Nothing).verdicts;
            let expected = promised(&*lock, &scenario).into_iter().chain(scenario.required());
            let violated = expected.filter(|it| verdicts.get(it).is_some_and(|it| it.is_broken()));
            let run = RunId { scenario: trial.name(), seed: LIMIT_SEED };
            broken.extend(violated.map(|guarantee| BrokenPromise { guarantee, run: run.clone() }));
        }
        broken
    }

    /// Builds a scenario as its replay command does.
    fn scenario(
        &self,
        name: &str,
        lock: &Registry,
        calls: &mut ReplayCommands,
    ) -> Result<Scenario, CliError> {
        let scenario = self.require(named::find_scenario(name, lock, calls)?);
        deployment::apply(scenario, lock, calls)
    }

    /// Repeats a run with all monitors, and tells its story.
    fn replay(&self, name: &str, id: &RunId) -> Result<Violation, CliError> {
        let mut calls = self.report.calls();
        let registry = &self.alone(name);
        let scenario = self.scenario(&id.scenario, registry, &mut calls)?;
        let lock = registry.entries()[0].build(&scenario);
        let run = RepeatableRun::new(|record| lock.run(&scenario, id.seed, record));
        let story = story::excerpt(&run, ALL_TIME);
        let command = calls.replay(&scenario.name, name, id.seed);
        let witness = Witness {
            scenario: ReportScenario::of(&scenario, &calls),
            run: ReportFailure::of(&run, &story, name, &scenario.name, command),
        };
        let totals = Totals::examined(&*lock, &scenario, run.outcome().clone());
        let found = Comparison::of_one_run(&*lock, &scenario, &totals);
        let scenarios = std::slice::from_ref(&scenario);
        let context =
            ReportContext { registry, scenarios, seeds: Seeds::all(id.seed, 1), calls: &calls };
        let Report { cells, measures, .. } = Report::of(&found, &context);
        Ok(Violation { witness, cells, measures })
    }
}

/// Describes the bound of a row, which can differ between the columns of a sweep.
fn common_bound(setups: &[Setup], row: Question) -> String {
    let mut bounds = setups.iter().map(|setup| setup.bound(row));
    let common = bounds.next().filter(|first| bounds.all(|bound| bound == *first));
    common.unwrap_or_else(|| {
        if row == Question::NoFault { "jobs of varied size" } else { "of varied size" }.to_owned()
    })
}
