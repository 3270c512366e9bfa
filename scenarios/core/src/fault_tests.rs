//! Runs scenarios as tests, with one named test per scenario and lock.
//!
//! A test runs a scenario on several seeds, and checks the results against the lock's promises and
//! the file's expectations. An expected violation must be found; this is also how a file declares a
//! known violation of a promise. A failing test prints the story of the first run that shows the
//! failure, and the command that replays it. A test that exercises no guarantee, because a fault has
//! no effect on the lock, is reported as ignored.
//!
//! The tests support the libtest command line, so `cargo test` and compatible runners can use
//! names, filters, `--list`, `--exact` and `--test-threads`. With [`SEED`] set, a test executes
//! only that run and prints its story.

mod search;

use crate::any_lock::AnyLock;
use crate::judge::{Cell, Expectations, Judgement, Totals, judge};
use crate::promise::violated_assumption;
use crate::recorded_run::{RecordedRun, RepeatableRun};
use crate::registry::{RegisteredLock, Registry};
use crate::scenario::{Exceptions, ExpectedVerdict, KnownLocks, Scenario};
use crate::{artifact, catalogue, story};
use libtest_mimic::{Arguments, Completion, Failed, Trial};
use locklab_protocols::contract::Guarantee;
use locklab_sim::Recording;
use search::Search;
use std::collections::BTreeSet;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::{env, fs};

/// The environment variable that selects one seed. Only that run is executed, and its story is
/// printed.
pub const SEED: &str = "LOCKLAB_SEED";

/// The default number of runs per scenario.
const SEEDS: u64 = 8;

/// The maximum number of runs in which to look for a rare expected violation.
const SEEDS_FOR_RARE_BREAKS: u64 = 20;

/// The number of runs of a scenario's fault-free control.
const CALM_SEEDS: u64 = 5;

/// The likely cause if a fault affects a lock whose declarations say that it cannot.
const UNDECLARED: &str = "help: if the lock uses a wall clock, add `Assumption::ClocksJumpAtMost` (for clients, \
    `ClientClocksJumpAtMost`) to the promises that depend on it; otherwise, check its `semantics`";

/// A test suite for some locks.
#[derive(Clone, Debug)]
pub struct FaultTests {
    locks: Registry,
    scenarios: Vec<Source>,
    seeds: u64,
    search: Option<Search>,
}

/// A scenario, or a file that could not be loaded.
type Source = Result<Scenario, (String, String)>;

impl FaultTests {
    /// Creates an empty suite for these locks.
    pub fn of(locks: Registry) -> Self {
        Self { locks, scenarios: Vec::new(), seeds: SEEDS, search: None }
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

    /// Adds the built-in scenarios that apply to any of the locks.
    #[must_use]
    pub fn catalogue(self) -> Self {
        let locks = self.locks.clone();
        let is_for_any =
            |scenario: &Scenario| locks.entries().iter().any(|lock| is_for(scenario, lock));
        let all = catalogue::all().into_iter().chain(locks.async_scenarios());
        self.scenarios(all.filter(is_for_any))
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
        let arguments = Arguments::from_args();
        libtest_mimic::run(&arguments, self.trials(arguments.list)).exit_code()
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
        for source in self.scenarios {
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
            let locks = self.locks.entries().iter().filter(|lock| is_for(&scenario, lock));
            let before = trials.len();
            trials.extend(locks.map(|lock| {
                // nextest takes a test for passed unless the list already says that it is ignored.
                let is_ignored = is_listing && exercises_nothing(&scenario, lock, self.seeds);
                trial(Arc::clone(&scenario), lock.clone(), self.seeds).with_ignored_flag(is_ignored)
            }));
            if trials.len() == before {
                let why = why_for_none(&scenario, &self.locks);
                trials.push(Trial::test(test_name(&scenario.name), move || Err(Failed::from(why))));
            }
        }
        let alone = self.locks.names().into_iter().filter_map(|name| self.locks.only(&[name]).ok());
        trials.extend(alone.filter_map(|lock| Some(self.search.as_ref()?.trial(lock))));
        trials
    }
}

/// The scenario files of a folder, by name.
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

/// A name as that of a test: `gc_pause_past_lease`.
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

fn trial(scenario: Arc<Scenario>, entry: RegisteredLock, seeds: u64) -> Trial {
    let name = format!("{}::{}", test_name(&scenario.name), test_name(entry.name()));
    let test = name.clone();
    Trial::ignorable_test(name, move || match selected_seed()? {
        Some(seed) => test_one_seed(&scenario, &entry, seed),
        None => test_all_seeds(&scenario, &entry, seeds).map_err(|complaint| {
            let replay = format!("{SEED}={} {} --nocapture", complaint.seed, command(&test));
            let (story, _) = narrate(&scenario, &entry, complaint.seed, true);
            Failed::from(format!("{}\n\nseed {}:\n{story}{replay}", complaint.text, complaint.seed))
        }),
    })
}

/// The value of [`SEED`], if it is set.
fn selected_seed() -> Result<Option<u64>, Failed> {
    let Ok(text) = env::var(SEED) else { return Ok(None) };
    let seed = text.parse().map_err(|_| format!("{SEED} is `{text}`, but must be an integer"))?;
    Ok(Some(seed))
}

/// Returns true if the test would end as ignored. One run usually shows that it would not.
fn exercises_nothing(scenario: &Scenario, entry: &RegisteredLock, seeds: u64) -> bool {
    let is_ignored =
        |seeds| matches!(test_all_seeds(scenario, entry, seeds), Ok(Completion::Ignored { .. }));
    // A panic belongs to the test, and must not fail the list.
    KnownLocks::shelf().get(entry.name()).is_none()
        && catch_unwind(AssertUnwindSafe(|| is_ignored(1) && is_ignored(seeds))).unwrap_or(false)
}

/// Returns the story and the verdicts of one run. A short story ends at an unexpected violation.
fn narrate(
    scenario: &Scenario,
    entry: &RegisteredLock,
    seed: u64,
    is_short: bool,
) -> (String, Vec<Cell>) {
    let lock = entry.build(scenario);
    let run = RepeatableRun::new(|record| lock.run(scenario, seed, record));
    let totals = Totals::of(run.outcome().clone());
    let cells = judge(&Expectations::of(lock.as_ref(), scenario), &totals);
    let failed = cells
        .iter()
        .find(|it| is_short && it.verdict == Judgement::Broken && !it.assessment.is_fine());
    let mut text = failed
        .map_or_else(|| artifact::story(&run), |it| story::failure(&run, it.guarantee))
        + "\n";
    for cell in cells.iter().filter(|it| it.verdict == Judgement::Broken && it.assessment.is_fine())
    {
        let guarantee = cell.guarantee;
        let why = match violated_assumption(&lock.promises(), guarantee, scenario) {
            _ if cell.expected.is_some() => "the scenario expects that".to_owned(),
            Some(assumption) => format!("its promise assumes that {assumption}"),
            None => "the lock does not promise it here".to_owned(),
        };
        text += &format!("{guarantee} was violated, which does not fail the test, because {why}\n");
    }
    (text, cells)
}

/// Runs one seed and prints its story. A violation is an error if it also fails [`test_all_seeds`].
fn test_one_seed(
    scenario: &Scenario,
    entry: &RegisteredLock,
    seed: u64,
) -> Result<Completion, Failed> {
    let (story, cells) = narrate(scenario, entry, seed, false);
    print!("{} in {}, seed {seed}\n\n{story}", entry.name(), scenario.name);
    let mut violations = Vec::new();
    for cell in &cells {
        match (cell.verdict, cell.assessment.why()) {
            (Judgement::Unknown, _) => {
                println!("{} is inconclusive: {}", cell.guarantee, cell.reason);
            }
            (_, "") => {}
            (Judgement::Broken, why) => violations.push(why),
            (_, why) => println!("the whole test fails if this is true of all its runs: {why}"),
        }
    }
    match violations.is_empty() {
        true => Ok(completion(scenario, entry, &cells)),
        false => Err(Failed::from(violations.join("\n"))),
    }
}

/// A test that exercised nothing is ignored, unless that is its expected result: the scenario has
/// expectations for this lock, or the lock is built in.
fn completion(scenario: &Scenario, entry: &RegisteredLock, cells: &[Cell]) -> Completion {
    let is_expected = scenario.expect.contains_key(entry.name())
        || KnownLocks::shelf().get(entry.name()).is_some();
    let any_held = cells.iter().any(|cell| cell.verdict == Judgement::Held);
    let unexercised = cells.iter().filter(|cell| cell.verdict == Judgement::NotExercised);
    // Some guarantees are never exercised for this lock; a promised one names the ineffective fault.
    match unexercised
        .min_by_key(|cell| (!cell.promised, cell.guarantee != Guarantee::MutualExclusion))
    {
        Some(cell) if !any_held && !is_expected => {
            Completion::ignored_with(format!("{}: {}", cell.verdict, cell.reason))
        }
        _ => Completion::Completed,
    }
}

/// The command that runs one test.
fn command(test: &str) -> String {
    let program = env::args().next().unwrap_or_default();
    let stem = Path::new(&program).file_stem().unwrap_or_default().to_string_lossy().into_owned();
    // Cargo puts a hash behind the name.
    let target = stem.rsplit_once('-').map_or(stem.as_str(), |(name, _)| name);
    format!("cargo test --test {target} -- --exact {test}")
}

/// The reason why a test fails, and the seed of a run that shows it.
struct Complaint {
    text: String,
    seed: u64,
}

fn test_all_seeds(
    scenario: &Scenario,
    entry: &RegisteredLock,
    seeds: u64,
) -> Result<Completion, Complaint> {
    let lock = entry.build(scenario);
    let expectations = Expectations::of(lock.as_ref(), scenario);
    let (mut totals, mut made, mut wanted) = (Totals::default(), 0, seeds);
    let mut found;
    loop {
        totals = totals.merge(run_seeds(lock.as_ref(), scenario, made..wanted));
        found = complaint(&judge(&expectations, &totals));
        if found.is_none() || wanted >= SEEDS_FOR_RARE_BREAKS {
            break;
        }
        (made, wanted) = (wanted, (wanted * 3).min(SEEDS_FOR_RARE_BREAKS));
    }
    let named = scenario.expect.get(entry.name());
    let breaks: Vec<Guarantee> = named.into_iter().flat_map(Exceptions::breaks).collect();
    if found.is_none() && !breaks.is_empty() && !scenario.faults.is_empty() {
        let calm = scenario.without_faults();
        let lock = entry.build(&calm);
        let totals = run_seeds(lock.as_ref(), &calm, 0..CALM_SEEDS);
        let cells = judge(&Expectations::of(lock.as_ref(), &calm), &totals);
        found = complaint_without_faults(&cells, &breaks);
    }
    found.map_or_else(|| Ok(completion(scenario, entry, &judge(&expectations, &totals))), Err)
}

fn run_seeds(lock: &dyn AnyLock, scenario: &Scenario, seeds: Range<u64>) -> Totals {
    let runs = seeds.map(|seed| lock.run(scenario, seed, Recording::Nothing));
    runs.map(Totals::of).fold(Totals::default(), Totals::merge)
}

fn complaint(cells: &[Cell]) -> Option<Complaint> {
    let mut wrong: Vec<&Cell> = cells.iter().filter(|cell| !cell.assessment.is_fine()).collect();
    let seed = wrong.iter().find_map(|cell| cell.first_broken_seed);
    // A violation that ends a run, such as a panic, leaves the other guarantees inconclusive.
    if seed.is_some() {
        wrong.retain(|cell| cell.verdict != Judgement::Unknown);
    }
    let text = |cell: &&Cell| {
        let Cell { guarantee, runs, broken_runs, .. } = cell;
        let why = cell.assessment.why();
        match broken_runs {
            0 if cell.verdict == Judgement::Held
                && cell.expected == Some(ExpectedVerdict::NotExercised) =>
            {
                format!("{why}\n  {UNDECLARED}")
            }
            0 if why.contains(guarantee.name()) => why.to_owned(),
            0 => format!("{guarantee}: {why}"),
            _ => format!("{why}\n  violated in {broken_runs} of {runs} runs"),
        }
    };
    let text: Vec<String> = wrong.iter().map(text).collect();
    (!text.is_empty()).then(|| Complaint { text: text.join("\n"), seed: seed.unwrap_or_default() })
}

/// Complains if a guarantee that the faults break does not hold without them: then they did not break it.
fn complaint_without_faults(cells: &[Cell], breaks: &[Guarantee]) -> Option<Complaint> {
    let wrong = cells.iter().filter(|cell| {
        let by_story = breaks.contains(&cell.guarantee) && cell.verdict != Judgement::Held;
        by_story || (cell.promised && cell.verdict == Judgement::Broken)
    });
    let text = |cell: &Cell| {
        let Cell { guarantee, verdict, reason, .. } = cell;
        format!("{guarantee}: without the faults it should hold, but it is {verdict}: {reason}")
    };
    let text: Vec<String> = wrong.map(text).collect();
    (!text.is_empty()).then(|| Complaint { text: text.join("\n"), seed: 0 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_seed_fails_for_the_same_violations_as_the_whole_test() {
        let locks = Registry::shelf();
        let lock = locks.entry("ttl").unwrap();
        let mut scenario = catalogue::find("gc-pause-past-lease-unfenced").unwrap();
        scenario.expect.clear();
        assert!(test_all_seeds(&scenario, lock, 1).is_ok());
        assert!(test_one_seed(&scenario, lock, 0).is_ok());

        let scenario = scenario.require(Guarantee::NoLostUpdate);
        let complaint = test_all_seeds(&scenario, lock, 1).err().unwrap();
        let failure = test_one_seed(&scenario, lock, complaint.seed).err().unwrap();
        assert!(failure.message().unwrap().starts_with("no-lost-update"), "{failure:?}");
    }
}
