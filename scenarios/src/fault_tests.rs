//! Runs scenarios as tests, with one named test per scenario and lock.
//!
//! A test runs a scenario on several seeds, and checks the results against the lock's promises and
//! the file's expectations. An expected violation must be found; this is also how a file declares a
//! known violation of a promise. A failing test prints the story of the first run that shows the
//! failure, and the command that replays it. A test that exercises no guarantee, because a fault has
//! no effect on the lock, is reported as ignored. One whose scenario has a setting that the lock
//! ignores cannot pass.
//!
//! The tests support the libtest command line, so `cargo test` and compatible runners can use
//! names, filters, `--list`, `--exact` and `--test-threads`. With [`SEED`] set, a test executes
//! only that run and prints its story.

mod arguments;
mod scenario;
mod search;

use crate::catalogue::{cluster, guests};
use crate::promise::violated_assumption;
use crate::registry::{RegisteredLock, Registry};
use crate::scenario::{KnownLocks, LEASE, Scenario};
use crate::search::standard::Scope;
use arguments::Selection;
use libtest_mimic::{Arguments, Completion, Failed, Trial};
use locklab_contract::contract::Guarantee;
use scenario::{exercises_nothing, trial};
use search::Search;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs};

/// The environment variable that selects one seed. Only that run is executed, and its story is
/// printed.
pub(crate) const SEED: &str = "LOCKLAB_SEED";

/// The default number of runs per scenario.
const SEEDS: u64 = 8;

/// The longest recovery that a search waits for.
const MAX_PROGRESS_BOUND: Duration = Duration::from_secs(300);

/// A test suite for some locks.
#[derive(Clone, Debug)]
pub struct FaultTests {
    locks: Registry,
    scenarios: Vec<Source>,
    has_catalogue: bool,
    seeds: u64,
    search: Option<Search>,
}

/// A scenario, or a file that could not be loaded.
type Source = Result<Scenario, (String, String)>;

impl FaultTests {
    /// Creates an empty suite for these locks.
    pub fn of(locks: Registry) -> Self {
        Self { locks, scenarios: Vec::new(), has_catalogue: false, seeds: SEEDS, search: None }
    }

    /// Adds the scenario files (`*.toml`) in this directory. An unreadable file, or a directory
    /// without any, becomes a failing test.
    #[must_use]
    pub fn folder(mut self, folder: impl AsRef<Path>) -> Self {
        let folder = folder.as_ref();
        let wrong = |why: String| vec![Err((name_of(folder), why))];
        let known = KnownLocks::of_program();
        let scenarios = match files(folder) {
            Err(error) => wrong(format!("cannot read `{}`: {error}", folder.display())),
            Ok(files) if files.is_empty() => {
                wrong(format!("`{}` has no scenario file (*.toml)", folder.display()))
            }
            Ok(files) => {
                let locks = self.locks.entries().iter().map(RegisteredLock::description);
                let locks: Vec<_> = locks.collect();
                let read = |file: PathBuf| {
                    let scenario = Scenario::load(&file, &known)
                        .map_err(|error| (name_of(&file), error.to_string()))?;
                    for warning in scenario.setting_warnings(&file, &locks) {
                        eprintln!("warning: {warning}");
                    }
                    Ok(scenario)
                };
                files.into_iter().map(read).collect()
            }
        };
        self.scenarios.extend(scenarios);
        self
    }

    /// Adds these scenarios.
    #[must_use]
    pub fn scenarios(mut self, scenarios: impl IntoIterator<Item = Scenario>) -> Self {
        self.scenarios.extend(scenarios.into_iter().map(Ok));
        self
    }

    /// Adds the built-in scenarios that the locks can run, unless one of yours has the same name. The
    /// others are ignored tests, with the reason. A [search](Self::search) then also covers each row
    /// of the table of `compare`.
    #[must_use]
    pub fn catalogue(self) -> Self {
        Self { has_catalogue: true, ..self }
    }

    /// Sets the number of seeds per scenario. More are used if these miss an expected violation.
    #[must_use]
    pub fn seeds(self, seeds: u64) -> Self {
        Self { seeds: seeds.max(1), ..self }
    }

    /// Adds a test that searches random scenarios for each lock, with a fixed seed. It shrinks a
    /// failure and saves it under `saved`, and replays the failures there before it searches.
    ///
    /// By default it makes 500 runs, or 100 for an async lock. With zero, the test is ignored.
    #[must_use]
    pub fn search(self, runs: Option<u64>, saved: impl Into<PathBuf>) -> Self {
        Self { search: Some(Search { runs, saved: saved.into() }), ..self }
    }

    /// Runs the tests that the command line selects.
    pub fn main(self) -> ExitCode {
        let selection = Selection::parse(env::args_os()).unwrap_or_else(|error| error.exit());
        let trials = selection.filter(self.trials(selection.arguments.list));
        libtest_mimic::run(&selection.arguments, trials).exit_code()
    }

    /// Runs all tests, for a test binary that already has a harness.
    ///
    /// # Panics
    ///
    /// Panics if a test fails.
    pub fn run_all(self) {
        let arguments = Arguments { test_threads: None, ..Arguments::default() };
        let failed = libtest_mimic::run(&arguments, self.trials(false)).num_failed;
        assert_eq!(failed, 0, "tests failed; set `harness = false` to run them one by one");
    }

    fn trials(self, is_listing: bool) -> Vec<Trial> {
        if let Err(error) = self.locks.check_build() {
            return vec![Trial::test("build_flags", move || Err(Failed::from(error)))];
        }
        let (mut trials, mut names) = (Vec::new(), BTreeSet::new());
        for source in self.scenarios.iter().cloned() {
            let scenario = match source {
                Ok(scenario) if !names.insert(scenario.name.clone()) => {
                    let why = format!("there are two scenarios with the name `{}`", scenario.name);
                    let name = format!("{}_again", test_name(&scenario.name));
                    trials.push(Trial::test(name, move || Err(Failed::from(why))));
                    continue;
                }
                Ok(scenario) => Arc::new(scenario),
                Err((name, why)) => {
                    trials.push(Trial::test(name, move || Err(Failed::from(why))));
                    continue;
                }
            };
            let before = trials.len();
            trials.extend(self.trials_of(&scenario, is_listing));
            if trials.len() == before {
                let why = why_for_none(&scenario, &self.locks);
                trials.push(Trial::test(test_name(&scenario.name), move || Err(Failed::from(why))));
            }
        }
        if self.has_catalogue {
            trials.extend(self.catalogue_trials(&names, is_listing));
        }
        for lock in self.locks.entries() {
            let has_rows = self.has_catalogue && lock.is_own();
            let scopes = Scope::all().filter(|scope| has_rows || *scope == Scope::Random);
            trials.extend(
                scopes.filter_map(|scope| Some(self.search.as_ref()?.trial(lock.clone(), scope))),
            );
        }
        trials
    }

    /// Returns a test for each lock that runs a scenario.
    fn trials_of(&self, scenario: &Arc<Scenario>, is_listing: bool) -> Vec<Trial> {
        let locks = self.locks.entries().iter().filter(|lock| is_for(scenario, lock));
        let trials = locks.map(|lock| {
            let share = if lock.is_own() { cluster::seed_share(&scenario.name) } else { 1 };
            let seeds = self.seeds.div_ceil(share);
            // nextest reports a test as passed unless the listing already marks it as ignored.
            let is_ignored = is_listing && exercises_nothing(scenario, lock, seeds);
            trial(Arc::clone(scenario), lock.clone(), seeds).with_ignored_flag(is_ignored)
        });
        trials.collect()
    }

    fn catalogue_trials(&self, taken: &BTreeSet<String>, is_listing: bool) -> Vec<Trial> {
        let own = self.locks.entries().iter().filter(|lock| lock.is_own());
        let own = self.locks.with_entries(own.cloned().collect());
        let skipped = |name: &str, lock: &RegisteredLock, why: String| {
            let test = move || Ok(Completion::ignored_with(format!("not tested: {why}")));
            Trial::ignorable_test(test_name(&format!("{name}::{}", lock.name())), test)
                .with_ignored_flag(is_listing)
        };
        let mut trials = Vec::new();
        for lock in own.entries() {
            trials.push(determinism_trial(lock.clone()));
            trials.extend(why_no_progress(lock).map(|why| skipped("progress", lock, why)));
        }
        let all = guests::catalogue_for(&own).into_iter().chain(self.locks.async_scenarios());
        for scenario in all.filter(|scenario| !taken.contains(&scenario.name)) {
            for lock in own.entries().iter().filter(|lock| !is_for(&scenario, lock)) {
                trials.extend(
                    guests::why_skipped(&scenario, lock)
                        .map(|why| skipped(&scenario.name, lock, why)),
                );
            }
            trials.extend(self.trials_of(&Arc::new(scenario), is_listing));
        }
        trials
    }
}

fn determinism_trial(lock: RegisteredLock) -> Trial {
    Trial::test(format!("runs_repeat::{}", test_name(lock.name())), move || {
        lock.divergence().map_or(Ok(()), |divergence| Err(divergence.into()))
    })
}

/// Returns why no test would notice that the lock stops granting, if none would.
fn why_no_progress(lock: &RegisteredLock) -> Option<String> {
    let scenario = Scenario::default().progress_within(MAX_PROGRESS_BOUND);
    // A search shortens the lease if it can.
    let short = scenario.clone().set(LEASE, "4s");
    let scenario = if lock.settings(&short).is_ok() { short } else { scenario };
    let mut promises = lock.build(&scenario).promises();
    promises.retain(|promise| promise.guarantee == Guarantee::Progress);
    if promises.is_empty() {
        return Some("the lock does not promise it".to_owned());
    }
    let is_default = promises.iter().all(|promise| promise.has_assumed_pace());
    let assumption =
        violated_assumption(&promises, Guarantee::Progress, &scenario).filter(|_| is_default)?;
    let remedy = if lock.has_lease() {
        "state its pace with `Promise::progress`"
    } else {
        "add a setting named `lease`"
    };
    Some(format!("its default promise assumes that {assumption}; {remedy}"))
}

/// Returns the scenario files in a directory, sorted by name.
fn files(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    let paths = fs::read_dir(folder)?.map(|entry| Ok(entry?.path()));
    let mut paths: Vec<PathBuf> = paths.collect::<std::io::Result<_>>()?;
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "toml"));
    paths.sort();
    Ok(paths)
}

fn name_of(path: &Path) -> String {
    test_name(&path.file_stem().unwrap_or_default().to_string_lossy())
}

/// Converts a name to a test name, such as `gc_pause_past_lease`.
fn test_name(name: &str) -> String {
    name.replace('-', "_")
}

fn is_for(scenario: &Scenario, lock: &RegisteredLock) -> bool {
    scenario.is_for(lock.build(scenario).as_ref())
}

fn why_for_none(scenario: &Scenario, locks: &Registry) -> String {
    let reasons = locks.entries().iter().filter_map(|lock| {
        let reason = scenario.why_not_for(lock.build(scenario).as_ref())?;
        Some(format!("\n  {}: {reason}", lock.name()))
    });
    format!("it is for none of these locks{}", reasons.collect::<String>())
}

/// The command that runs one test.
fn command(test: &str) -> String {
    let program = env::args().next().unwrap_or_default();
    let stem = Path::new(&program).file_stem().unwrap_or_default().to_string_lossy().into_owned();
    // Cargo appends a hash to the name of a test binary.
    let target = stem.rsplit_once('-').map_or(stem.as_str(), |(name, _)| name);
    format!("cargo test --test {target} -- --exact {test}")
}
