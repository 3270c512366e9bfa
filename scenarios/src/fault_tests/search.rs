//! The tests that search for failures. The random search first replays those that were saved.

use super::{SEED, command, test_name};
use crate::artifact::Artifact;
use crate::input::free_path;
use crate::promise::failures;
use crate::promise::finite_work::promised;
use crate::recorded_run::RecordedRun;
use crate::registry::RegisteredLock;
use crate::scenario::{KnownLocks, Scenario};
use crate::search::standard::{Failure, Outcome, Scope, default_runs};
use crate::shrink::{RngSource, shrink};
use crate::story::failure;
use libtest_mimic::{Completion, Failed, Trial};
use std::io::ErrorKind;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

const SHRINK_RUNS: u64 = 500;

/// How a suite searches.
#[derive(Clone, Debug)]
pub(super) struct Search {
    pub(super) runs: Option<u64>,
    /// The directory of saved failures, with a subdirectory for each lock.
    pub(super) saved: PathBuf,
}

impl Search {
    /// Returns the test of one search.
    pub(super) fn trial(&self, lock: RegisteredLock, scope: Scope) -> Trial {
        let name = test_name(&match scope {
            Scope::Random => format!("random_scenarios::{}", lock.name()),
            Scope::Row(row) => format!("random_scenarios::{}::{}", row.name(), lock.name()),
        });
        let directory = self.saved.join(lock.name());
        let runs = self.runs.unwrap_or_else(|| default_runs(&lock));
        let is_ignored = runs == 0
            || std::env::var_os(SEED).is_some()
            || lock.build(&Scenario::default()).promises().is_empty();
        let repeat = command(&name);
        let test = move || {
            run(&lock, scope, runs, &directory)
                .map_err(|why| Failed::from(format!("{why}\n{repeat}")))
        };
        Trial::ignorable_test(name, test).with_ignored_flag(is_ignored)
    }
}

fn run(
    lock: &RegisteredLock,
    scope: Scope,
    runs: u64,
    directory: &Path,
) -> Result<Completion, String> {
    if scope == Scope::Random {
        replay_saved(lock, directory)?;
    }
    match scope.search(lock, runs) {
        Outcome::Passed => Ok(Completion::Completed),
        Outcome::Failed(failures) => Err(shrink_and_save(&failures[0], lock, directory)),
        Outcome::Untested(why) if scope == Scope::Random => {
            Err(format!("{why}. Does it ever pass from one client to another?"))
        }
        Outcome::Untested(why) => Ok(Completion::ignored_with(why)),
    }
}

fn replay_saved(lock: &RegisteredLock, directory: &Path) -> Result<(), String> {
    let known = KnownLocks::of(vec![lock.description().clone()]);
    for path in saved_failures(directory)? {
        let artifact = Artifact::load(&path, &known).map_err(|error| {
            format!("{error}\nFix this saved failure, or delete its directory.")
        })?;
        if let Some(text) = replay(&artifact, lock) {
            return Err(format!("{text}\nThis is the saved failure in {}.", path.display()));
        }
    }
    Ok(())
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
    let violated = failures(run.outcome(), &promised(&*lock.build(scenario), scenario));
    let guarantee = violated.into_iter().min_by_key(|it| *it != artifact.finding.guarantee)?;
    let headline = match run.outcome().verdicts[&guarantee].is_panic() {
        true => "a node panicked".to_owned(),
        false => format!("{guarantee} is promised here but was violated"),
    };
    Some(format!("{headline}:\n\n{}", failure(&run, guarantee)))
}

fn shrink_and_save(found: &Failure, lock: &RegisteredLock, directory: &Path) -> String {
    let Failure { scenario, seed, guarantee } = found;
    let summary = format!("{guarantee} was violated in {}, seed {seed}", scenario.name);
    if let Some(divergence) = lock.divergence() {
        return format!("{summary}\nThe run is {divergence}.");
    }
    let source = RngSource::Seed(*seed);
    let small = match shrink(lock, scenario, &source, *guarantee, SHRINK_RUNS, &mut |_| {
        ControlFlow::Continue(())
    }) {
        Ok(small) => small,
        Err(error) => return format!("{summary}\nThe run could not be repeated: {error}"),
    };
    let artifact = Artifact::new(lock, small.scenario, small.schedule, *guarantee, &small.outcome);
    let first = directory.join(format!("{guarantee}-{}", artifact.finding.hash));
    // Another test may have saved the same failure, and the user may have edited it since.
    let known = KnownLocks::of(vec![lock.description().clone()]);
    let path = free_path(&first, |it| {
        !it.exists() || Artifact::load(it, &known).is_ok_and(|saved| saved == artifact)
    });
    let saved = match if path.exists() { Ok(()) } else { artifact.save(&path, lock) } {
        Ok(()) => format!(
            "It is saved in {}, with every message in `trace.jsonl`, and will run first from now on",
            path.display()
        ),
        Err(error) => format!("It could not be saved in {}: {error}", path.display()),
    };
    format!("{}\nThe search found this. {saved}.", replay(&artifact, lock).unwrap_or(summary))
}
