//! The gate's searches of the user's own locks, which are those of `cargo test`.

use crate::output::{note, progress};
use locklab_formats::ReplayCommands;
use locklab_formats::gate::{Finding, Findings, GateVerdict};
use locklab_formats::report::Report;
use locklab_protocols::contract::Guarantee;
use locklab_scenarios::program;
use locklab_scenarios::questions::COST;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::standard::{Failure, Outcome, SEED, Scope, default_runs};
use rayon::prelude::*;

/// The searches of one gate.
pub(super) struct Searches<'a> {
    /// The findings of the baseline.
    pub(super) accepted: &'a Findings,
    pub(super) required: &'a [Guarantee],
    /// Whether the results become the new baseline.
    pub(super) is_update: bool,
    pub(super) quiet: bool,
}

impl Searches<'_> {
    /// Searches each such lock whose report has all built-in scenarios. Adds the changes to the
    /// verdict, and returns all findings.
    pub(super) fn run(&self, report: &Report, verdict: &mut GateVerdict<'_>) -> Findings {
        let locks = report.protocols.iter().filter_map(|it| program::locks().entry(&it.name).ok());
        let locks = locks.filter(|lock| lock.is_own() && has_default_scenarios(report, lock));
        let locks = locks.filter(|lock| !lock.build(&Scenario::default()).promises().is_empty());
        let searches =
            Vec::from_iter(locks.flat_map(|lock| Scope::all().map(move |it| (lock, it))));
        let bar = progress::bar(self.quiet || searches.is_empty(), "searches");
        bar.set_length(searches.len() as u64);
        let outcomes = searches.par_iter().map(|(lock, scope)| self.search(lock, *scope));
        let outcomes: Vec<_> = outcomes.inspect(|_| bar.inc(1)).collect();
        bar.finish_and_clear();

        let mut findings = Findings::default();
        for ((lock, scope), outcome) in searches.into_iter().zip(outcomes) {
            let mut found = Vec::new();
            match outcome {
                Outcome::Passed => {}
                Outcome::Untested(why) if scope == Scope::Random => {
                    verdict.add_untested(lock.name(), why)
                }
                Outcome::Untested(why) => {
                    note(
                        self.quiet,
                        &format!("{} is not tested in `{}`: {why}", lock.name(), scope.name()),
                    );
                }
                Outcome::Failed(failures) => {
                    for failure in failures {
                        let finding = Finding::new(lock.name(), scope.name(), failure.guarantee);
                        if !found.contains(&finding) {
                            let replay = replay(lock, scope, &failure);
                            verdict.add_finding(&finding, self.accepted, self.required, replay);
                            found.push(finding);
                        }
                    }
                }
            }
            findings.record(found);
        }
        findings
    }

    fn search(&self, lock: &RegisteredLock, scope: Scope) -> Outcome {
        let is_known = |guarantee| {
            self.is_update
                || !self.accepted.are_recorded()
                || self.accepted.contains(&Finding::new(lock.name(), scope.name(), guarantee))
        };
        scope.search_beyond(lock, default_runs(lock), &is_known)
    }
}

fn replay(lock: &RegisteredLock, scope: Scope, failure: &Failure) -> String {
    match scope {
        Scope::Row(_) => {
            ReplayCommands::default().replay(&failure.scenario.name, lock.name(), failure.seed)
        }
        Scope::Random => format!(
            "{} search --protocol {} --first-seed {SEED} --runs {}",
            program::call(),
            lock.name(),
            default_runs(lock)
        ),
    }
}

/// Returns false if the user chose the scenarios. A comparison of many locks measures no costs.
fn has_default_scenarios(report: &Report, lock: &RegisteredLock) -> bool {
    report.seeds.at_least.is_some()
        || report.measures.iter().any(|row| row.protocol == lock.name() && row.scenario == COST)
}
