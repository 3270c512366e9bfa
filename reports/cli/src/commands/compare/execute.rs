//! Makes the runs of a comparison.

use super::plan::{Plan, Scope};
use crate::error::CliError;
use crate::runs::{self, questions};
use locklab_contract::application::Purpose;
use locklab_formats::outcomes::{Election, Searches};
use locklab_formats::report::{Report, ReportContext};
use locklab_limits::advice::LimitTable;
use locklab_limits::leadership::longest_gap;
use locklab_scenarios::questions::Setup;
use locklab_scenarios::scenario::Scenario;
use rayon::prelude::*;
use std::sync::atomic::{AtomicBool, Ordering};

impl Plan {
    /// Measures the limits. Only the first shard does, and `merge` takes them from there.
    pub(super) fn limits(&self) -> Option<LimitTable> {
        match self.scope {
            _ if self.shard.is_some_and(|shard| shard.number > 1) => None,
            Scope::Scenarios | Scope::Table => None,
            Scope::ManyLocks => questions::limits(&self.registry),
            Scope::AllLocks => Some(LimitTable::of_all(self.registry.deployment())),
        }
    }

    /// Runs the scenarios and the searches. If `stop` is set, the results are incomplete.
    pub(super) fn execute(
        &self,
        limits: Option<LimitTable>,
        wants_stories: bool,
        stop: &AtomicBool,
    ) -> Result<Report, CliError> {
        let Self { registry, scenarios, calls, .. } = self;
        let mut suite = runs::suite(registry, scenarios, self.seeds);
        if let Some(pairs) = &self.pairs {
            suite = suite.only_pairs(pairs);
        }
        let found = runs::run_suite(stop, suite, self.quiet);
        let context = ReportContext { registry, scenarios, seeds: self.seeds, calls };
        let mut report = Report { limits, shard: self.shard, ..Report::of(&found, &context) };
        if self.scope == Scope::Table {
            questions::state_configurations(&mut report, registry);
        }
        if wants_stories {
            report = report.with_failures(&context);
        }
        let searches = match self.scope {
            _ if report.partial.is_some() => None,
            Scope::Table => Some(self.search(&report, wants_stories, stop)?),
            Scope::Scenarios => self.measure_elections(stop),
            Scope::ManyLocks | Scope::AllLocks => None,
        };
        Ok(report.with_searches(searches))
    }

    fn search(
        &self,
        report: &Report,
        wants_stories: bool,
        stop: &AtomicBool,
    ) -> Result<Searches, CliError> {
        let registry = &self.registry;
        let rows = &Setup::new(Scenario::default(), registry.entries()[0].deployment()).rows();
        let plan = questions::Plan {
            seeds: report.seeds,
            shard: report.shard,
            calls: report.calls(),
            registry,
            rows,
            required: &self.required.0,
            quiet: self.quiet,
        };
        let shortcuts = self.shortcuts.clone();
        Ok(Searches { sweep: self.sweep.clone(), shortcuts, ..plan.run(wants_stories, stop)? })
    }

    /// Repeats the runs that elect a leader with a trace; `None` if there are none.
    fn measure_elections(&self, stop: &AtomicBool) -> Option<Searches> {
        let mut elections = Vec::new();
        for scenario in
            self.scenarios.iter().filter(|it| it.workload.purpose == Some(Purpose::Leader))
        {
            let locks = self.registry.entries().iter().map(|entry| entry.build(scenario));
            for lock in locks.filter(|lock| scenario.is_for(&**lock)) {
                let seeds = (self.seeds.first..self.seeds.first + self.seeds.count).into_par_iter();
                let seeds = seeds.filter(|_| !stop.load(Ordering::Relaxed));
                let gaps = seeds.map(|seed| longest_gap(&*lock, scenario, seed).as_millis() as u64);
                elections.push(Election {
                    protocol: lock.name().to_owned(),
                    scenario: scenario.name.clone(),
                    longest_gaps_ms: gaps.collect(),
                });
            }
        }
        (!elections.is_empty()).then(|| Searches { elections, ..Searches::default() })
    }
}
