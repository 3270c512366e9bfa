//! Runs the searches behind the table of `compare`.
//!
//! Each block of 20 seeds is one independent search of every cell. A shard runs the blocks that
//! begin within its seeds, so the merged result does not depend on the number of shards.

use crate::error::CliError;
use crate::options::{deployment, named};
use crate::output::progress;
use locklab_comparison::costs::Costs;
use locklab_comparison::suite::Comparison;
use locklab_contract::contract::Guarantee;
use locklab_formats::outcomes::{Searches, Violation, Witness};
use locklab_formats::report::{
    Report, ReportContext, ReportFailure, ReportScenario, ReportShard, Seeds,
};
use locklab_limits::advice::Column;
use locklab_limits::deployment::describe;
use locklab_scenarios::judge::Totals;
use locklab_scenarios::questions::{Evidence, Goals, Question, RunId, Setup, Subject, Task};
use locklab_scenarios::recorded_run::{RecordedRun, RepeatableRun};
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::story::{self, ALL_TIME};
use rayon::prelude::*;
use std::sync::atomic::{AtomicBool, Ordering};

/// The searches that complete a report.
pub(crate) struct Plan<'a> {
    pub(crate) seeds: Seeds,
    pub(crate) shard: Option<ReportShard>,
    pub(crate) calls: ReplayCommands,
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
    pub(crate) fn search_rows(&self, stop: &AtomicBool) -> Searches {
        let locks = self.registry.entries();
        let setups = Vec::from_iter(locks.iter().map(|lock| self.setup(lock)));
        let pairs = locks.par_iter().zip(&setups);
        let subjects: Vec<_> = pairs.map(|(lock, it)| Subject::new(lock, it)).collect();
        let evidence = self.search(&subjects, stop);
        let rows = evidence.chunks(self.rows.len());
        let column = |((lock, subject), rows): ((&RegisteredLock, _), _)| {
            (lock.name().to_owned(), Column::of(lock, subject, rows))
        };
        let is_table = self.rows.len() >= Question::ALL.len();
        let costs = subjects.par_iter().filter(|_| is_table);
        let deployment = self.registry.deployment();
        Searches {
            costs: costs.map(|it| (it.lock().name().to_owned(), Costs::of(it))).collect(),
            columns: locks.iter().zip(&subjects).zip(rows).map(column).collect(),
            deployment: (!deployment.is_empty()).then(|| describe(deployment)),
            stated_pause_ms: setups[0].stated_pause_ms(),
            evidence,
            ..Searches::default()
        }
    }

    /// Searches every cell, and repeats the runs that a report shows.
    pub(crate) fn run(&self, wants_stories: bool, stop: &AtomicBool) -> Result<Searches, CliError> {
        let mut searches = self.search_rows(stop);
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
                let task = Task { seed: block.first, effort: block.count, goals: Goals::All };
                let evidence = subject.search(row, task, &go_on);
                bar.inc(1);
                evidence
            };
            let blocks = self.blocks(subject).into_par_iter().filter(|_| go_on());
            let found = blocks.map(search_block).reduce_with(Evidence::and);
            found.into_iter().fold(subject.untested(row), Evidence::and)
        };
        let evidence = cells.into_par_iter().with_max_len(1).map(search_cell).collect();
        bar.finish_and_clear();
        evidence
    }

    /// Returns the seeds of each search of a lock's cell.
    fn blocks(&self, subject: &Subject<'_>) -> Vec<Seeds> {
        let own = self.seeds;
        if own.at_least.is_some() && subject.lock().host().is_slow() {
            return vec![Seeds::all(own.first, named::library::DEFAULT_SEEDS)];
        }
        let whole = self.shard.map_or(own, |shard| shard.whole);
        let end = whole.first + whole.count;
        let starts = (whole.first..own.first + own.count).step_by(Seeds::USUAL as usize);
        let starts = starts.filter(|start| *start >= own.first);
        starts.map(|start| Seeds::all(start, Seeds::USUAL.min(end - start))).collect()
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
        let mut calls = self.calls.clone();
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
