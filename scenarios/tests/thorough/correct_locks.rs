//! Scenarios in which correct locks were once found guilty: nothing may be wrong in them with any lock.

use locklab_comparison::suite::compare;
use locklab_scenarios::judge::{Assessment, Cell, Judgement};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use std::sync::atomic::AtomicBool;

/// The count of a client in its first life is beyond the one that the second one begins with.
const RESTARTS_AFTER_MUCH_WORK: &str = r#"
clients = 2
heal_at = "17s"

[workload]
hold = "1ms"
think = "20ms"

[[fault]]
when = "15s"
crash = { target = "client 1", for = "1s" }
"#;

/// A section syncs twice at a storage that fences reads: there is no time for everybody.
const SLOW_STORAGE: &str = r#"
clients = 5
heal_at = "5s"
storage_sync_time = "3782ms"

[workload]
think = "16s"
"#;

/// Some locks go by the clocks of clients, some by those of servers, and some by none.
const ALL_CLOCKS_JUMP_BACK: &str = r#"
[[fault]]
when = { event = "granted", nth = 3 }
clock-jump = { target = "all", by = "-4s" }
"#;

/// The heartbeats of the others are more than a member has time for.
const BURIED_BY_HEARTBEATS: &str = r#"
protocols = ["ilock"]
servers = 20
clients = 2
lock.lease = "200ms"
service_time = "3ms"
network.delay = "100us"
heal_at = "20s"
settle = "5s"
progress_within = "4s"
"#;

/// A write outlasts a lock that is not renewed, and whose holder is not told.
const WRITE_LONGER_THAN_THE_LEASE: &str = r#"
protocols = ["shedlock", "ttl-naive", "ttl-watchdog-silent"]
storage_sync_time = "11s"
"#;

/// A turn takes so many syncs of a log that the last in line gives up before it has had its own, each time.
const SLOW_LOG_AND_INNER_HOLDS: &str = r#"
protocols = ["curator", "hazelcast"]
clients = 6
sync_time = "200ms"
heal_at = "1s"
settle = "90s"

[workload]
depth = 2
think = { least = "300ms", most = "468ms" }
hold = { least = "26ms", most = "100ms" }
"#;

/// Copies of three renewals come faster than the server syncs them.
const BURIED_BY_RENEWALS: &str = r#"
protocols = ["ttl-watchdog", "ttl-watchdog-silent"]
clients = 1
sync_time = "388ms"
workload = { locks = 3, locks_at_once = 3, hold = "20s" }
network = { delay = "900ms" }
"#;

fn nothing_is_wrong(name: &str, text: &str) {
    let text = format!("name = \"{name}\"\n{text}");
    let scenario = Scenario::from_toml("some.toml", &text).expect("a scenario");
    let found = compare(&Registry::builtin(), &[scenario], 1..5, &|_| {}, &AtomicBool::new(false));
    let is_guilty = |one: &Assessment| matches!(one, Assessment::Regression(_));
    let wrong = found.cells.iter().filter(|cell| is_guilty(&cell.assessment));
    let told: Vec<String> = wrong
        .map(|cell| {
            format!("{}: {} {}: {}", cell.protocol, cell.guarantee, cell.verdict, cell.reason)
        })
        .collect();
    assert_eq!(told, Vec::<String>::new());
}

#[test]
fn a_client_that_restarts_after_much_work_is_served() {
    nothing_is_wrong("restarts-after-much-work", RESTARTS_AFTER_MUCH_WORK);
}

#[test]
fn a_slow_storage_is_no_fault_of_the_lock() {
    nothing_is_wrong("slow-storage", SLOW_STORAGE);
}

#[test]
fn clocks_of_clients_and_servers_may_jump_together() {
    nothing_is_wrong("all-clocks-jump-back", ALL_CLOCKS_JUMP_BACK);
}

#[test]
fn servers_without_time_for_each_other_promise_nothing() {
    nothing_is_wrong("buried-by-heartbeats", BURIED_BY_HEARTBEATS);
}

#[test]
fn a_write_that_outlasts_the_lease_is_no_fault_of_the_lock() {
    nothing_is_wrong("write-longer-than-the-lease", WRITE_LONGER_THAN_THE_LEASE);
}

#[test]
fn a_line_that_outlasts_patience_is_no_fault_of_the_lock() {
    nothing_is_wrong("slow-log-and-inner-holds", SLOW_LOG_AND_INNER_HOLDS);
}

#[test]
fn a_disk_that_cannot_keep_up_with_renewals_is_no_fault_of_the_lock() {
    nothing_is_wrong("buried-by-renewals", BURIED_BY_RENEWALS);
}

#[test]
fn statements_that_arrive_twice_are_no_fault_of_the_lock() {
    let copies =
        "network = { duplicate_percent = 100 }\nworkload = { hold = \"0s\", think = \"50ms\" }";
    nothing_is_wrong("copies", &format!("protocols = [\"shedlock\"]\nclients = 4\n{copies}"));
}

fn cells_of_ttl(text: &str) -> Vec<Cell> {
    let scenario = Scenario::from_toml("some.toml", &format!("name = \"some\"\n{text}"));
    let ttl = Registry::builtin().only(&["ttl"]).expect("it is built in");
    compare(&ttl, &[scenario.expect("a scenario")], 1..5, &|_| {}, &AtomicBool::new(false)).cells
}

#[test]
fn scheduled_jobs_feel_the_clocks_of_clients_whatever_their_lock_is() {
    let jump = r#"fault = [{ when = "2s", clock-jump = { target = "clients", by = "+1s" } }]"#;
    let cells = cells_of_ttl(&format!("workload.arrivals.scheduled = \"2s\"\n{jump}"));
    assert!(cells.iter().any(|cell| cell.verdict == Judgement::Held));
    assert!(cells.iter().all(|cell| cell.assessment == Assessment::AsExpected), "{cells:?}");
}

#[test]
fn nothing_holds_under_a_fault_of_which_a_part_was_left_out() {
    let holds = |second: &str| {
        let pause = format!(r#"{{ target = ["client 1", "{second}"], for = "3s" }}"#);
        let cells = cells_of_ttl(&format!(r#"fault = [{{ when = "2s", pause = {pause} }}]"#));
        cells.iter().any(|cell| cell.verdict == Judgement::Held)
    };
    assert!(holds("server 1") && !holds("server 7"));
}

/// This back-off draws a number. A client that overlooks the answer does not ask again before its patience ends.
#[test]
fn every_client_that_backs_off_asks_again() {
    for lock in Registry::builtin().descriptions() {
        if lock.settings.iter().any(|setting| setting.key == "backoff") {
            let name = lock.name;
            let settings = r#"{ backoff = "decorrelated-jitter", acquire_timeout = "60s" }"#;
            let text = format!("clients = 4\nprotocols = [\"{name}\"]\nlock.{name} = {settings}");
            nothing_is_wrong("backs-off", &text);
        }
    }
}
