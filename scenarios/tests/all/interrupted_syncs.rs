//! A server crashes between a write and its sync, restarts with that write, and may lose power later.

use locklab_contract::contract::Guarantee;
use locklab_core::spec::Verdict;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;

fn assert_holds(lock: &str, guarantee: Guarantee, text: &str) {
    let text = format!("name = \"interrupted\"\n{text}");
    let scenario = Scenario::from_toml("interrupted.toml", &text).expect("a valid scenario");
    let lock = Registry::builtin().build(lock, &scenario).expect("a built-in lock");
    assert_eq!(lock.run(&scenario, 1, Recording::Nothing).verdicts[&guarantee], Verdict::Held);
}

#[test]
fn a_semaphore_does_not_confirm_a_permit_that_it_can_lose() {
    let text = r#"
        clients = 2
        sync_time = "400ms"
        lock.semaphore.permits = 1
        workload = { think = "0s", hold = "4s" }
        fault = [
            { when = "100ms", crash = { target = "servers", for = "1ms", disk = "kept" } },
            { when = "1500ms", crash = { target = "servers", for = "1ms", disk = "unsynced-lost" } },
        ]"#;
    assert_holds("semaphore", Guarantee::MutualExclusion, text);
}

#[test]
fn a_promoted_standby_does_not_depose_the_primary_with_a_role_that_it_can_lose() {
    let text = r#"
        sync_time = "40ms"
        lock.sqlserver.standby = "managed"
        fault = [
            { when = "0s", cut = { from = "server 1", to = "server 2", for = "3020ms" } },
            { when = "3020ms", crash = { target = "server 2", for = "1ms", disk = "kept" } },
            { when = "3025ms", crash = { target = "server 2", for = "1s", disk = "unsynced-lost" } },
        ]"#;
    assert_holds("sqlserver", Guarantee::Progress, text);
}

#[test]
fn an_expiry_counts_although_its_server_crashed_before_reporting_it() {
    let text = r#"
        clients = 2
        sync_time = "400ms"
        workload = { think = "0s", hold = "4s" }
        fault = [
            { when = "2s", crash = { target = "holder", for = "1ms" } },
            { when = "2200ms", crash = { target = "servers", for = "1ms", disk = "kept" } },
        ]"#;
    assert_holds("ticket", Guarantee::Linearizable, text);
}
