//! The test that searches random scenarios, and first replays the failures that it has saved.

use super::{SEED, command, test_name};
use crate::artifact::Artifact;
use crate::promise::promised;
use crate::recorded_run::RecordedRun;
use crate::registry::{RegisteredLock, Registry};
use crate::scenario::Scenario;
use crate::search::{BrokenPromise, SearchTask, search_until_first};
use crate::shrink::{ChanceSource, breaks, shrink};
use crate::story::failure;
use libtest_mimic::{Failed, Trial};
use std::io::ErrorKind;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

/// The default number of runs for a state machine, and for an async lock, whose runs are slower.
const RUNS: (u64, u64) = (500, 100);

const SHRINK_RUNS: u64 = 500;

/// How a suite searches.
#[derive(Clone, Debug)]
pub(super) struct Search {
    pub(super) runs: Option<u64>,
    /// The directory of saved failures, with a subdirectory for each lock.
    pub(super) saved: PathBuf,
}

impl Search {
    /// Returns the test of the only lock in this registry.
    pub(super) fn trial(&self, registry: Registry) -> Trial {
        let lock = &registry.entries()[0];
        let (name, directory) =
            (format!("random_scenarios::{}", test_name(lock.name())), self.saved.join(lock.name()));
        let default = lock.build(&Scenario::default());
        let runs =
            self.runs.unwrap_or(if default.has_cancellable_calls() { RUNS.1 } else { RUNS.0 });
        let repeat = command(&name);
        let test = move || {
            run(&registry, runs, &directory).map_err(|why| Failed::from(format!("{why}\n{repeat}")))
        };
        let is_one_run = std::env::var_os(SEED).is_some();
        Trial::test(name, test)
            .with_ignored_flag(runs == 0 || is_one_run || default.promises().is_empty())
    }
}

fn run(registry: &Registry, runs: u64, directory: &Path) -> Result<(), String> {
    let lock = &registry.entries()[0];
    for path in saved_failures(directory)? {
        let artifact = Artifact::load(&path, &registry.known()).map_err(|error| {
            format!("{error}\nFix this saved failure, or delete its directory.")
        })?;
        if let Some(text) = replay(&artifact, lock) {
            return Err(format!("{text}\nThis is the saved failure in {}.", path.display()));
        }
    }
    let task = SearchTask { registry, first_seed: 1, skip: 0, runs, corpus: None };
    let found = search_until_first(task, &|| true, &mut |_, _| {});
    if let Some(finding) = found.findings.first() {
        return Err(shrink_and_save(finding, lock, directory));
    }
    match found.coverage.tested.is_empty() {
        true => Err(format!(
            "{runs} runs exercised none of the lock's promises. Does it ever pass from one client to another?"
        )),
        false => Ok(()),
    }
}

fn saved_failures(directory: &Path) -> Result<Vec<PathBuf>, String> {
    let entries = match std::fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        other => other.and_then(Iterator::collect::<Result<Vec<_>, _>>),
    };
    let entries =
        entries.map_err(|error| format!("cannot read `{}`: {error}", directory.display()))?;
    // `finding.json` is written last, so a directory without it is left from an interrupted test.
    let mut paths = Vec::from_iter(
        entries.iter().map(|it| it.path()).filter(|it| it.join("finding.json").exists()),
    );
    paths.sort();
    Ok(paths)
}

/// Returns the story of an artifact if it violates a promise.
fn replay(artifact: &Artifact, lock: &RegisteredLock) -> Option<String> {
    let (run, scenario) = (artifact.recorded(lock), &artifact.scenario);
    let violated = promised(&*lock.build(scenario), scenario)
        .into_iter()
        .filter(|it| breaks(run.outcome(), *it));
    let guarantee = violated.min_by_key(|it| *it != artifact.finding.guarantee)?;
    Some(format!("{guarantee} is promised here but was violated:\n\n{}", failure(&run, guarantee)))
}

fn shrink_and_save(finding: &BrokenPromise, lock: &RegisteredLock, directory: &Path) -> String {
    let BrokenPromise { scenario, seed, guarantee, run, reason, .. } = finding;
    let summary = format!("{guarantee} was violated {reason}");
    let source = ChanceSource::Seed(*seed);
    let small = match shrink(lock, scenario, &source, *guarantee, SHRINK_RUNS, &mut |_| {
        ControlFlow::Continue(())
    }) {
        Ok(small) => small,
        Err(error) => return format!("{summary}\nThe run could not be repeated: {error}"),
    };
    let artifact = Artifact::new(lock, small.scenario, small.schedule, *guarantee, &small.outcome);
    let path = directory.join(format!("{guarantee}-{}", artifact.finding.hash));
    let saved = match artifact.save(&path, lock) {
        Ok(()) => format!("It is saved in {}, and will run first from now on", path.display()),
        Err(error) => format!("It could not be saved in {}: {error}", path.display()),
    };
    format!(
        "{}\nRun {run} of the search found this. {saved}.",
        replay(&artifact, lock).unwrap_or(summary)
    )
}
