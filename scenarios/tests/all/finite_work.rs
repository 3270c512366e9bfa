//! Finite work ends starvation, but not a deadlock.

use locklab_contract::contract::Guarantee::Progress;
use locklab_scenarios::promise::{finite_work, promised};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use locklab_sim::Recording;

/// Returns whether the search requires progress of `dlm` with readers and this setting, and
/// whether any of ten runs violates it.
fn required_and_violated(setting: &str) -> (bool, bool) {
    let text = format!(
        r#"
        name = "finite"
        clients = 3
        heal_at = "1s"
        progress_within = "30s"
        settle = "35s"
        lock.dlm = {{ all_modes = false, {setting} }}

        [workload]
        reads = 50
        sections = 20
        think = {{ least = "0s", most = "10ms" }}
        hold = {{ least = "1ms", most = "100ms" }}
        "#
    );
    let known = KnownLocks::builtin().for_these(&["dlm"]);
    let scenario = Scenario::from_toml_for("finite.toml", &text, &known);
    let scenario = scenario.unwrap_or_else(|error| panic!("{error}"));
    let lock = Registry::builtin().entry("dlm").expect("a built-in lock").build(&scenario);
    assert!(!promised(lock.as_ref(), &scenario).contains(&Progress));
    let hangs =
        |seed| lock.run(&scenario, seed, Recording::Nothing).verdicts[&Progress].is_broken();
    (finite_work::promised(lock.as_ref(), &scenario).contains(&Progress), (1..=10).any(hangs))
}

#[test]
fn progress_is_required_if_readers_can_only_starve_a_writer() {
    assert_eq!(required_and_violated("quecvt = false"), (true, false));
}

#[test]
fn progress_is_not_required_if_readers_can_deadlock() {
    assert_eq!(required_and_violated("convdeadlk = false"), (false, true));
}
