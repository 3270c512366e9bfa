//! The test of one lock in one scenario.

use super::{SEED, command, test_name};
use crate::any_lock::AnyLock;
use crate::judge::{Cell, Expectations, Judgement, Totals, judge};
use crate::promise::violated_assumption;
use crate::recorded_run::{RecordedRun, RepeatableRun};
use crate::registry::RegisteredLock;
use crate::scenario::{Exceptions, ExpectedVerdict, KnownLocks, Scenario};
use crate::single_run::is_users;
use crate::story;
use libtest_mimic::{Completion, Failed, Trial};
use locklab_contract::contract::Guarantee;
use locklab_sim::Recording;
use std::env;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// The maximum number of runs in which to look for a rare expected violation.
const SEEDS_FOR_RARE_BREAKS: u64 = 20;

/// The number of runs of a scenario's fault-free control.
const CONTROL_SEEDS: u64 = 5;

/// The likely cause if a fault affects a lock whose declarations say that it cannot.
const UNDECLARED: &str = "help: if the lock uses a wall clock, add `Assumption::ClocksJumpAtMost` (for clients, \
    `ClientClocksJumpAtMost`) to the promises that depend on it; otherwise, check its `semantics`";

pub(super) fn trial(scenario: Arc<Scenario>, entry: RegisteredLock, seeds: u64) -> Trial {
    let name = format!("{}::{}", test_name(&scenario.name), test_name(entry.name()));
    let test = name.clone();
    Trial::ignorable_test(name, move || {
        let completion = match selected_seed()? {
            Some(seed) => test_one_seed(&scenario, &entry, seed),
            None => test_all_seeds(&scenario, &entry, seeds).map_err(|complaint| {
                let replay = format!("{SEED}={} {} --nocapture", complaint.seed, command(&test));
                let (story, _) = narrate(&scenario, &entry, complaint.seed, true);
                Failed::from(format!(
                    "{}\n\nseed {}:\n{story}{replay}",
                    complaint.text, complaint.seed
                ))
            }),
        }?;
        check_settings(&scenario, &entry).map(|()| completion)
    })
}

/// Fails if the lock ran without a setting of the user's scenario.
fn check_settings(scenario: &Scenario, entry: &RegisteredLock) -> Result<(), Failed> {
    let gaps = scenario.ignored_settings(&scenario.name, &[entry.description()]);
    match gaps.first().filter(|_| is_users(scenario)) {
        None => Ok(()),
        Some(gap) => Err(Failed::from(format!(
            "the test is inconclusive: {gap}\nhelp: move it to `[lock.NAME]` or \
             `[lock.where-possible]`, or restrict the scenario with `protocols`"
        ))),
    }
}

/// The value of [`SEED`], if it is set.
fn selected_seed() -> Result<Option<u64>, Failed> {
    let Ok(text) = env::var(SEED) else { return Ok(None) };
    let seed = text.parse().map_err(|_| format!("{SEED} is `{text}`, but must be an integer"))?;
    Ok(Some(seed))
}

/// Returns true if the test would end as ignored. One run usually shows that it would not.
pub(super) fn exercises_nothing(scenario: &Scenario, entry: &RegisteredLock, seeds: u64) -> bool {
    let is_ignored =
        |seeds| matches!(test_all_seeds(scenario, entry, seeds), Ok(Completion::Ignored { .. }));
    // A panic must fail the test when it runs, not the listing.
    KnownLocks::builtin().get(entry.name()).is_none()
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
    let run = RepeatableRun::for_story(|record| lock.run(scenario, seed, record));
    let totals = Totals::examined(lock.as_ref(), scenario, run.outcome().clone());
    let cells = judge(&Expectations::of(lock.as_ref(), scenario), &totals);
    let failed = cells
        .iter()
        .find(|it| is_short && it.verdict == Judgement::Broken && !it.assessment.is_fine());
    let mut text =
        failed.map_or_else(|| story::text(&run), |it| story::failure(&run, it.guarantee)) + "\n";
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
        || KnownLocks::builtin().get(entry.name()).is_some();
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
    let found = found.or_else(|| complaint_without_faults(scenario, entry));
    found.map_or_else(|| Ok(completion(scenario, entry, &judge(&expectations, &totals))), Err)
}

fn run_seeds(lock: &dyn AnyLock, scenario: &Scenario, seeds: Range<u64>) -> Totals {
    let runs = seeds.map(|seed| lock.run(scenario, seed, Recording::Nothing));
    runs.map(|run| Totals::examined(lock, scenario, run)).fold(Totals::default(), Totals::merge)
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

/// Runs the fault-free control of a scenario that expects violations. Those guarantees must be
/// exercised and hold in it, or else the faults are not the cause. No promise may be violated either.
fn complaint_without_faults(scenario: &Scenario, entry: &RegisteredLock) -> Option<Complaint> {
    let expected = Vec::from_iter(scenario.expect.get(entry.name()).map(Exceptions::breaks)?);
    if expected.is_empty() || scenario.faults.is_empty() {
        return None;
    }
    let control = scenario.without_faults();
    let lock = entry.build(&control);
    let totals = run_seeds(lock.as_ref(), &control, 0..CONTROL_SEEDS);
    let mut wrong = judge(&Expectations::of(lock.as_ref(), &control), &totals);
    wrong.retain(|cell| match cell.verdict {
        Judgement::Held => false,
        verdict => {
            expected.contains(&cell.guarantee) || cell.promised && verdict == Judgement::Broken
        }
    });
    let text = Vec::from_iter(wrong.iter().map(|Cell { guarantee, verdict, reason, .. }| {
        format!("{guarantee}: without the faults it should hold, but it is {verdict}: {reason}")
    }));
    let seed = wrong.iter().find_map(|cell| cell.first_broken_seed).unwrap_or_default();
    (!text.is_empty()).then(|| Complaint { text: text.join("\n"), seed })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue;
    use crate::registry::Registry;

    #[test]
    fn the_control_of_an_expected_violation_must_exercise_its_guarantee() {
        let locks = Registry::builtin();
        let lock = locks.entry("ttl").unwrap();
        let text = "name = 'alone'\nclients = CLIENTS\n\
                    [[fault]]\nwhen = { event = 'checked' }\npause = { target = 'subject', for = '25s' }\n\
                    [expect.ttl]\nmutual-exclusion = 'broken'";
        let control = |clients| {
            let text = text.replace("CLIENTS", clients);
            let scenario = Scenario::from_toml_for("alone", &text, &KnownLocks::builtin());
            complaint_without_faults(&scenario.unwrap(), lock).map(|it| it.text)
        };
        assert_eq!(control("2"), None);
        assert!(control("1").unwrap().contains("without the faults it should hold"));
    }

    #[test]
    fn one_seed_fails_for_the_same_violations_as_the_whole_test() {
        let locks = Registry::builtin();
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
