//! `locklab check --out`: saves counterexamples as artifacts that the simulator can replay.

use crate::output;
use crate::output::FindingDirectory;
use locklab_contract::contract::Guarantee;
use locklab_contract::text::UsageError;
use locklab_formats::staging::{self, ClockRates, StagedRun};
use locklab_models::{CheckOutcome, CheckReport, Limits, ModelCheck};
use locklab_scenarios::artifact::Artifact;
use locklab_scenarios::program;
use locklab_sim::fault::DiskLoss;
use std::cell::LazyCell;
use std::path::Path;

/// The limits of the second search, for a counterexample that the simulator can replay.
const SECOND_SEARCH: Limits = Limits { threads: 1, breadth: 1_000_000, states: 1_000_000 };

/// Writes a directory for each counterexample that the simulator can replay, and names the others.
pub(super) fn write(folder: &Path, subject: &dyn ModelCheck, report: &CheckReport) {
    let locks = program::locks();
    let second = LazyCell::new(|| staging::search_for_staging(subject, SECOND_SEARCH));
    for (guarantee, _) in &report.outcomes {
        let Some(mut staged) = stage(subject, report, *guarantee) else { continue };
        if staged.is_err() && subject.reductions().partial_order {
            staged = stage(subject, &second, *guarantee).unwrap_or(staged);
        }
        let text = match locks.entry(subject.protocol()).and_then(|entry| Ok((entry, staged?))) {
            Ok((entry, artifact)) => {
                let directory = FindingDirectory::choose(
                    &folder.join(&artifact.scenario.name),
                    Vec::new(),
                    &[],
                );
                if !directory.write(|directory| artifact.save(directory, entry)) {
                    continue;
                }
                format!(
                    "{guarantee} is also violated in the simulator: {}\n",
                    directory.path().display()
                )
            }
            Err(why) => format!(
                "the {guarantee} counterexample cannot be replayed in the simulator: {why}\n"
            ),
        };
        output::print(&text);
    }
}

/// Replays a report's counterexample to a guarantee, or returns `None` if it has none.
fn stage(
    subject: &dyn ModelCheck,
    report: &CheckReport,
    guarantee: Guarantee,
) -> Option<Result<Artifact, UsageError>> {
    let (_, outcome) = report.outcomes.iter().find(|(checked, _)| *checked == guarantee)?;
    let CheckOutcome::Broken { story, route, .. } = outcome else { return None };
    let stage = staging::scenery(subject, guarantee, story);
    let protocol = subject.protocol();
    let run = StagedRun { protocol, guarantee, route, stage, rates: ClockRates::default() };
    let loss = if subject.system().loses_disks { DiskLoss::Wiped } else { DiskLoss::UnsyncedLost };
    Some(staging::stage(&run, loss).map(|(artifact, _)| artifact))
}
