//! A run that is written down and played from what was written is the same run, and a schedule
//! that says nothing is played without any seed.

use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::catalogue;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::schedule::Schedule;
use locklab_sim::{Recording, RunOutcome};

/// Chance in every place: the network's own, that of each fault of links, timers, choices.
const SCENARIOS: [&str; 7] = [
    "calm",
    "loss",
    "duplicate",
    "reorder",
    "gc-pause-past-lease",
    "server-power-failure-unsynced",
    "two-locks-own-order",
];

/// The part of an outcome that must not depend on where chance came from.
fn compared(outcome: &RunOutcome) -> (u64, u64, usize) {
    (outcome.hash, outcome.steps, outcome.trace.len())
}

/// Writes a run down, and plays it from what was written and read again.
fn plays_again(lock: &dyn AnyLock, scenario: &Scenario, seed: u64) {
    let place = format!("{} in {}, seed {seed}", lock.name(), scenario.name);
    let plain = lock.run(scenario, seed, Recording::Nothing);
    let (written, schedule) = lock.record_schedule(scenario, seed, Recording::Everything);
    assert_eq!(plain.hash, written.hash, "to write it down changes nothing: {place}");
    // Those who deadlock soon draw little.
    assert!(schedule.len() > 10, "{place}: {} draws", schedule.len());
    let text = serde_json::to_string(&schedule).expect("it has a form in JSON");
    let read: Schedule = serde_json::from_str(&text).expect("what was written is read");
    assert_eq!(read, schedule);
    let played = lock.replay(scenario, &read, Recording::Everything);
    assert_eq!(compared(&played), compared(&written), "{place}");
    assert_eq!(played.unplanned, [], "{place}");
    let differs = played.trace.iter().zip(&written.trace).find(|(one, two)| one != two);
    assert_eq!(differs, None, "{place}");
    let broken = |outcome: &RunOutcome| {
        let verdicts = outcome.verdicts.clone().into_iter();
        verdicts.filter(|(_, verdict)| verdict.is_broken()).collect::<Vec<_>>()
    };
    assert_eq!(broken(&played), broken(&written), "{place}");
}

#[test]
fn a_schedule_plays_the_run_that_it_was_written_from() {
    for (seed, name) in (1..).zip(SCENARIOS) {
        let scenario = catalogue::find(name).expect("it is in the catalogue");
        for entry in Registry::builtin().entries() {
            plays_again(entry.build(&scenario).as_ref(), &scenario, seed);
        }
    }
}

/// Candidates part company and clients come to be granted although nobody draws anything.
#[test]
fn a_run_without_chance_makes_progress() {
    let scenario = catalogue::find("calm").expect("it is in the catalogue");
    let builtin = Registry::builtin();
    for protocol in builtin.names() {
        let lock = builtin.build(protocol, &scenario).expect("it is built in");
        let outcome = lock.replay(&scenario, &Schedule::default(), Recording::Nothing);
        assert!(outcome.measures.acquire_latencies.count() > 20, "{protocol}: {outcome:?}");
    }
}

#[test]
fn what_a_schedule_says_is_taken_and_the_rest_is_plain() {
    let scenario = catalogue::find("calm").expect("it is in the catalogue");
    let lock = Registry::builtin().build("ttl", &scenario).expect("it is built in");
    let nothing = lock.replay(&scenario, &Schedule::default(), Recording::Everything);
    let (_, written) = lock.record_schedule(&scenario, 1, Recording::Nothing);
    let (key, _) = written.messages.iter().next().expect("messages were sent");
    let mut schedule = Schedule::default();
    schedule.messages.insert(*key, Vec::new());
    let one_lost = lock.replay(&scenario, &schedule, Recording::Everything);
    assert_ne!(nothing.hash, one_lost.hash);
    assert_eq!(one_lost.hash, lock.replay(&scenario, &schedule, Recording::Nothing).hash);
}

#[test]
fn a_schedule_that_says_a_thing_twice_is_refused() {
    let twice = r#"{ "messages": [], "timers": [], "draws": [
        { "node": { "client": 1 }, "nth": 1, "drawn": 0 },
        { "node": { "client": 1 }, "nth": 1, "drawn": 1 } ] }"#;
    let error = serde_json::from_str::<Schedule>(twice).expect_err("twice");
    assert!(error.to_string().contains("random choice 1 of c1 is listed twice"), "{error}");
}
