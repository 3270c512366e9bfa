//! The exceptions that are written down of locks in scenarios: only what their promises do not say.

use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use locklab_core::spec::Verdict;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::catalogue;
use locklab_scenarios::judge::exercise::{self, Demand, demand};
use locklab_scenarios::judge::{Assessment, Expectation, Expectations, Totals, judge};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{
    Exceptions, ExpectedVerdict, KnownLocks, Scenario, add_exceptions,
};
use locklab_sim::Recording;
use std::collections::{BTreeMap, BTreeSet};

fn lock(name: &str, scenario: &Scenario) -> Box<dyn AnyLock> {
    Registry::builtin().build(name, scenario).expect("it is built in")
}

fn scenario(text: &str) -> Scenario {
    Scenario::from_toml("mine.toml", text).expect("a scenario")
}

#[test]
fn what_is_written_down_is_no_promise() {
    for scenario in catalogue::all() {
        let plain = Scenario { expect: BTreeMap::new(), ..scenario.clone() };
        for (name, known) in &scenario.expect {
            let lock = lock(name, &scenario);
            let place = format!("{name} in {}", scenario.name);
            assert!(scenario.is_for(lock.as_ref()), "{place}: it is not for this lock");
            let rule = Expectations::of(lock.as_ref(), &plain).guarantees;
            let demanded = |guarantee: &Guarantee| rule[guarantee].expected.is_some();
            for (guarantee, expected) in &known.guarantees {
                let fits = match expected {
                    ExpectedVerdict::NotExercised => demanded(guarantee),
                    ExpectedVerdict::Held | ExpectedVerdict::Broken | ExpectedVerdict::Unknown => {
                        !rule[guarantee].promised
                    }
                };
                assert!(fits, "{place}: the promise says of {guarantee} what {expected} says");
            }
            let left = Guarantee::ALL.iter().filter(|one| !known.guarantees.contains_key(one));
            let of_all = known.promised.is_none() || left.filter(|one| demanded(one)).count() > 0;
            assert!(of_all, "{place}: nothing of what it promises must be put to the test");
        }
    }
}

/// Some test of the catalogue must find a break of each guarantee, or nobody would notice that its
/// monitor has gone blind.
#[test]
fn every_guarantee_is_known_to_break_somewhere() {
    let scenarios = catalogue::all();
    let known = scenarios.iter().flat_map(|scenario| scenario.expect.values());
    let breaks: BTreeSet<Guarantee> = known.flat_map(Exceptions::breaks).collect();
    assert_eq!(breaks, BTreeSet::from(Guarantee::ALL));
}

/// Each monitor in turn sees no break any more: the test of a scenario that is known to break its
/// guarantee fails.
#[test]
fn a_blind_monitor_is_noticed() {
    for guarantee in Guarantee::ALL {
        let scenarios = catalogue::all();
        let mut known = scenarios.iter().flat_map(|scenario| {
            let breaks = |known: &Exceptions| known.breaks().any(|one| one == guarantee);
            let locks = scenario.expect.iter().filter(move |(_, known)| breaks(known));
            locks.map(move |(name, _)| (scenario, name))
        });
        let (scenario, name) = known.next().expect("it is known to break somewhere");
        let lock = lock(name, scenario);
        let assessed = |blind: bool| {
            let runs = (1..=20).map(|seed| {
                let mut outcome = lock.run(scenario, seed, Recording::Nothing);
                if blind && outcome.verdicts[&guarantee].is_broken() {
                    outcome.verdicts.insert(guarantee, Verdict::Held);
                }
                Totals::of(outcome)
            });
            let totals = runs.reduce(Totals::merge).expect("some runs");
            let cells = judge(&Expectations::of(lock.as_ref(), scenario), &totals);
            let cell = cells.into_iter().find(|cell| cell.guarantee == guarantee);
            cell.expect("it is judged").assessment
        };
        let place = format!("{guarantee} of {name} in {}", scenario.name);
        assert_eq!(assessed(false), Assessment::AsExpected, "{place}");
        assert!(matches!(assessed(true), Assessment::Blind(_)), "{place}");
    }
}

/// The assessment accepts a kept promise even if it was expected to be `not-exercised`. This test
/// therefore checks that no run counts as exercised where its fault or goal does not apply.
#[test]
fn a_fault_that_does_not_apply_exercises_no_promise() {
    let registry = Registry::builtin();
    let mut checked = 0;
    for scenario in catalogue::all() {
        let locks =
            registry.names().into_iter().filter_map(|it| registry.build(it, &scenario).ok());
        for lock in locks.filter(|lock| scenario.is_for(lock.as_ref())) {
            let mut expectations = Expectations::of(lock.as_ref(), &scenario);
            expectations.guarantees.retain(|guarantee, expectation| {
                std::mem::take(&mut expectation.promised)
                    && expectation.expected == Some(ExpectedVerdict::NotExercised)
                    && demand(*guarantee, lock.as_ref(), &scenario) == Demand::NotFelt
            });
            if expectations.guarantees.is_empty() {
                continue;
            }
            let totals = Totals::of(lock.run(&scenario, 1, Recording::Nothing));
            for cell in judge(&expectations, &totals) {
                let place = format!("{} of {} in {}", cell.guarantee, lock.name(), scenario.name);
                assert_eq!(cell.assessment, Assessment::AsExpected, "{place}");
            }
            checked += 1;
        }
    }
    assert!(checked > 0, "some scenarios have a fault that does not apply to a lock");
}

#[test]
fn a_promise_that_a_scenario_cannot_try_is_not_asked_for() {
    let demanded = |name: &str, text: &str, guarantee| {
        let scenario = scenario(text);
        let demand = demand(guarantee, lock(name, &scenario).as_ref(), &scenario);
        assert_ne!(demand, Demand::NotFelt, "there is no fault");
        demand == Demand::Exercised
    };
    let calm = "name = \"mine\"";
    let alone = "name = \"mine\"\nclients = 1";
    assert!(demanded("ttl", calm, Guarantee::MutualExclusion));
    assert!(!demanded("ttl", alone, Guarantee::MutualExclusion));
    assert!(demanded("ttl", alone, Guarantee::LeaseKept));
    assert!(demanded("ttl", calm, Guarantee::TokenOrder));
    assert!(!demanded("redlock", calm, Guarantee::TokenOrder));
    assert!(demanded("raft", calm, Guarantee::Agreement));
    assert!(!demanded("ttl", calm, Guarantee::Agreement));
    let two = "name = \"mine\"\n[workload]\nlocks = 2\nlocks_at_once = 2";
    assert!(demanded("ttl", two, Guarantee::DeadlockFree));
    assert!(!demanded("ttl", calm, Guarantee::DeadlockFree));
    let few = "name = \"mine\"\n[workload]\nsections = 3";
    assert!(demanded("ttl", calm, Guarantee::Progress));
    assert!(!demanded("ttl", few, Guarantee::Progress));
}

#[test]
fn a_fault_that_cannot_be_felt_is_expected_to_leave_all_untried() {
    let expected = |name: &str, fault: &str| {
        let scenario = scenario(&format!("name = \"mine\"\n[[fault]]\nwhen = \"1s\"\n{fault}"));
        let lock = lock(name, &scenario);
        let demand = demand(Guarantee::GrantExclusion, lock.as_ref(), &scenario);
        let expectations = Expectations::of(lock.as_ref(), &scenario);
        (demand, expectations.guarantees[&Guarantee::GrantExclusion].expected)
    };
    let tried = (Demand::Exercised, Some(ExpectedVerdict::Held));
    let untried = (Demand::NotFelt, Some(ExpectedVerdict::NotExercised));
    let parted = "partition = { shape = \"halves\", for = \"3s\" }";
    assert_eq!(expected("ttl", parted), untried);
    assert_eq!(expected("raft", parted), tried);
    let jump = "clock-jump = { target = \"servers\", by = \"+11s\" }";
    assert_eq!(expected("ttl", jump), tried);
    assert_eq!(expected("raft", jump), untried);
    assert_eq!(expected("raft", "pause = { target = \"servers\", for = \"1s\" }"), tried);
}

#[test]
fn a_goal_is_asked_of_the_locks_that_can_reach_it() {
    let text = "name = \"mine\"\n[sometimes]\nstale-write-rejected = true\ncontention = true\n\
                [sometimes.redlock]\nloss-told = true";
    let scenario = scenario(text);
    let goals = |name: &str| {
        let goals = exercise::goals(lock(name, &scenario).as_ref(), &scenario);
        goals.into_iter().collect::<Vec<Goal>>()
    };
    assert_eq!(goals("ttl"), [Goal::Contention, Goal::StaleWriteRejected]);
    assert_eq!(goals("redlock"), [Goal::Contention, Goal::LossTold]);
}

/// The expectations that a file of exceptions adds to a calm scenario.
fn added(text: &str) -> Result<Scenario, String> {
    let mut scenarios = [scenario("name = \"calm\"\n[expect.ttl]\nprogress = \"broken\"")];
    let added =
        add_exceptions(&mut scenarios, "exceptions.toml", text, &KnownLocks::builtin().names());
    let [scenario] = scenarios;
    added.map(|()| scenario).map_err(|error| error.to_string())
}

#[test]
fn a_file_of_exceptions_is_about_its_locks_and_about_one_of_them() {
    let text = "locks = [\"redlock\", \"raft\"]\n[calm]\nlease-kept = \"broken\"\n\
                [calm.raft]\npromised = \"not-exercised\"\nloss-told = true";
    let calm = added(text).expect("it is one");
    let broken = BTreeMap::from([(Guarantee::LeaseKept, ExpectedVerdict::Broken)]);
    let idle = Some(ExpectedVerdict::NotExercised);
    let known = |guarantees: &BTreeMap<_, _>, promised| {
        let guarantees = guarantees.clone();
        Exceptions { guarantees, promised }
    };
    assert_eq!(calm.expect["redlock"], known(&broken, None));
    assert_eq!(calm.expect["raft"], known(&broken, idle));
    assert_eq!(calm.sometimes_of["raft"].iter().copied().collect::<Vec<_>>(), [Goal::LossTold]);
    assert_eq!(calm.exception("raft", Guarantee::Progress, true), idle);
    assert_eq!(calm.exception("raft", Guarantee::Progress, false), None);
    assert_eq!(calm.exception("raft", Guarantee::LeaseKept, true), Some(ExpectedVerdict::Broken));
    assert!(calm.expect["ttl"].breaks().eq([Guarantee::Progress]));
}

#[test]
fn what_is_wrong_with_a_file_of_exceptions_is_said_with_its_line() {
    let said = |text: &str| added(text).expect_err("it is none");
    assert_eq!(
        said("locks = [\"redlok\"]"),
        "exceptions.toml:1: unknown lock `redlok`; did you mean `redlock`?"
    );
    assert_eq!(
        said("\n[clam.raft]\nprogress = \"broken\""),
        "exceptions.toml:2: unknown scenario `clam`; did you mean `calm`?"
    );
    assert_eq!(
        said("[calm.ttl]\nprogress = \"broken\""),
        "exceptions.toml:1: `progress` is listed twice for `ttl` in `calm`"
    );
    assert!(said("[calm.ttl]\nprogress = 1").ends_with(":2: expected a string such as \"broken\""));
    assert!(said("[calm.ttl]\nprogres = \"broken\"").contains(":2: unknown guarantee `progres`"));
    assert!(said("[calm.ttl]\npromised = \"broken\"").contains(":2: a promised guarantee "));
    assert!(said("calm = 1").contains(":1: expected a table named after a scenario or a lock"));
}

/// A lock of one's own may have a promise that is known not to be kept. Those that come with Locklab
/// have none, and a file that says so would hide a broken one.
#[test]
fn no_file_of_the_catalogue_excuses_a_broken_promise() {
    let builtin = Registry::builtin();
    for scenario in catalogue::all() {
        for entry in builtin.entries() {
            let expectations = Expectations::of(entry.build(&scenario).as_ref(), &scenario);
            for (guarantee, Expectation { expected, promised }) in expectations.guarantees {
                let excused = promised && expected == Some(ExpectedVerdict::Broken);
                assert!(!excused, "{} in {}: {guarantee}", entry.name(), scenario.name);
            }
        }
    }
}
