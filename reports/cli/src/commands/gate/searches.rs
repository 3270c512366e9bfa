//! The gate's searches of the user's own locks, which are those of `cargo test`.

use crate::output::{note, progress};
use locklab_contract::contract::Guarantee;
use locklab_formats::gate::{Finding, GateVerdict};
use locklab_formats::report::Report;
use locklab_scenarios::program;
use locklab_scenarios::questions::COST;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::standard::{Failure, Outcome, SEED, Scope, default_runs};
use rayon::prelude::*;
use std::collections::BTreeSet;

/// The searches of one gate.
pub(super) struct Searches<'a> {
    /// The findings of the baseline.
    pub(super) accepted: Option<&'a BTreeSet<Finding>>,
    pub(super) required: &'a [Guarantee],
    /// Whether the results become the new baseline.
    pub(super) is_update: bool,
    pub(super) quiet: bool,
}

impl Searches<'_> {
    /// Searches each such lock whose report has all built-in scenarios. Adds the changes to the
    /// verdict, and returns the findings for a new baseline; `None` if nothing was searched.
    pub(super) fn run(
        &self,
        report: &Report,
        verdict: &mut GateVerdict<'_>,
    ) -> Option<BTreeSet<Finding>> {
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

        let mut findings: Option<BTreeSet<Finding>> = None;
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
                Outcome::Failed(mut failures) => {
                    failures.sort_by_key(|failure| failure.guarantee);
                    for same in failures.chunk_by(|one, other| one.guarantee == other.guarantee) {
                        let finding = Finding::new(lock.name(), scope.name(), same[0].guarantee);
                        let excuse = finding.excuse(self.accepted, lock, same);
                        verdict.add_finding(
                            &finding,
                            excuse,
                            self.required,
                            replay(lock, scope, &same[0]),
                        );
                        found.extend(self.is_update.then(|| finding.with_cause(lock, same)));
                    }
                }
            }
            findings.get_or_insert_default().extend(found);
        }
        findings
    }

    fn search(&self, lock: &RegisteredLock, scope: Scope) -> Outcome {
        let is_known = |guarantee| {
            let finding = Finding::new(lock.name(), scope.name(), guarantee);
            self.is_update || self.accepted.is_none_or(|all| finding.among(all).is_some())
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
