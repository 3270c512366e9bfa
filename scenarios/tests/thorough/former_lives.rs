//! Messages for a client that died reach it in its next life, and do no harm there.

use locklab_comparison::suite::compare;
use locklab_scenarios::judge::Judgement;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use std::sync::atomic::AtomicBool;

/// A holder dies with its question to the storage on its way, and is back before the answer.
const DIES_WHILE_IT_ASKS: &str = r#"
name = "dies-while-it-asks"
clients = 2
heal_at = "20s"

[lock]
lease = "2s"
drift_percent = 10

[workload]
think = { least = "10ms", most = "30ms" }
hold = { least = "50ms", most = "100ms" }

[network]
delay = { uniform = { least = "100ms", most = "200ms" } }

[[fault]]
when = { event = "granted" }
delay = { from = "storage", to = "subject", by = "3500ms", for = "1s" }

[[fault]]
when = { event = "read" }
crash = { target = "holder", for = "10ms" }
"#;

#[test]
fn what_was_meant_for_a_former_life_breaks_no_promise() {
    let scenario = Scenario::from_toml("some.toml", DIES_WHILE_IT_ASKS).expect("a scenario");
    let stop = AtomicBool::new(false);
    let found =
        compare(&Registry::builtin(), &[scenario], 1..1 + crate::share_of(100), &|_| {}, &stop);
    let broken =
        found.cells.iter().filter(|cell| cell.promised && cell.verdict == Judgement::Broken);
    let told: Vec<String> = broken
        .map(|cell| format!("{}: {} broke: {}", cell.protocol, cell.guarantee, cell.reason))
        .collect();
    assert_eq!(told, Vec::<String>::new());
    assert!(found.cells.iter().any(|cell| cell.promised && cell.verdict == Judgement::Held));
}

/// A scenario for all locks is read for each of them, the one without leases too: it is played
/// again alone.
#[test]
fn a_file_for_all_locks_is_one_for_each() {
    use locklab_scenarios::scenario::KnownLocks;
    let builtin = Registry::builtin();
    for lock in builtin.names() {
        let known = KnownLocks::builtin().for_these(&[lock]);
        let read = Scenario::from_toml_for("some.toml", DIES_WHILE_IT_ASKS, &known);
        assert!(read.is_ok(), "{lock}: {}", read.expect_err("it is refused"));
    }
}
