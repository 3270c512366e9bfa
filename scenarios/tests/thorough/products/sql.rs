//! Database locks: TCP connections, transactions and replication.
//!
//! Each test also changes the setting or the fault, to show what decides the verdict.

use super::violates;
use locklab_contract::contract::Guarantee::{
    FencedWrites, LeaseKept, Linearizable, MutualExclusion, NoLostUpdate, Progress, TokenOrder,
};

const DATABASES: [&str; 3] = ["postgres", "select-for-update", "mysql"];

/// Returns a scenario with these top-level keys, lock settings, workload and faults.
fn scenario(head: &str, settings: &str, workload: &str, faults: &[(&str, &str)]) -> String {
    let faults = faults.iter().map(|(when, what)| format!("[[fault]]\nwhen = {when}\n{what}\n"));
    let faults: String = faults.collect();
    format!("name = 'test'\n{head}\n[lock]\n{settings}\n[workload]\n{workload}\n{faults}")
}

/// Client 1 holds the lock from 1 s until 7 s. Client 2 is blocked from 2 s.
const HANDOVER: &str = "sections = 1\n\
                        [client.1]\nthink = '1s'\nhold = '6s'\n\
                        [client.2]\nthink = '2s'\nhold = '1s'";

/// Returns true if client 2 never gets the lock after these faults.
fn stalls(name: &str, settings: &str, faults: &[(&str, &str)]) -> bool {
    violates(&scenario("clients = 2", settings, HANDOVER, faults), name, Progress)
}

fn crash(target: &str, disk: &str) -> String {
    format!("crash = {{ target = '{target}', for = '1s', disk = '{disk}' }}")
}

#[test]
fn a_blocked_client_hangs_if_the_server_loses_power() {
    let (power_failure, process) = (crash("servers", "unsynced-lost"), crash("servers", "kept"));
    for name in DATABASES {
        assert!(stalls(name, "", &[("'3s'", &power_failure)]), "{name}");
        assert!(!stalls(name, "", &[("'3s'", &process)]), "{name}");
        assert!(!stalls(name, "client_keepalive = '10s'", &[("'3s'", &power_failure)]), "{name}");
    }
}

#[test]
fn a_blocked_client_does_not_follow_a_failover_without_a_timeout() {
    let faults = [("'3s'", "crash = { target = 'leader', for = 'ever', disk = 'unsynced-lost' }")];
    assert!(stalls("postgres-on-rds", "", &faults));
    assert!(!stalls("postgres-on-rds", "client_keepalive = '10s'", &faults));
}

#[test]
fn a_grant_is_retransmitted_after_a_partition() {
    let cut = "cut = { from = 'client 2', to = 'servers', for = '10s' }";
    for name in DATABASES {
        assert!(!stalls(name, "", &[("'5s'", cut)]), "{name}");
    }
}

#[test]
fn a_rebooted_waiter_resets_its_grant() {
    let reboot = crash("client 2", "unsynced-lost");
    assert!(!stalls("postgres", "", &[("'3s'", &reboot)]));
}

#[test]
fn a_short_partition_keeps_the_connection_to_a_primary() {
    let cut = [("{ event = 'granted' }", "cut = { from = 'subject', to = 'servers', for = '5s' }")];
    let text = scenario("clients = 2", "", "locks = 2\nlocks_at_once = 2\nhold = '8s'", &cut);
    for name in ["mysql-on-rds", "mysql-on-replica", "sqlserver-on-rds", "postgres-on-replica"] {
        assert!(!violates(&text, name, MutualExclusion), "{name}");
        assert!(!violates(&text, name, LeaseKept), "{name}");
    }
}

#[test]
fn sql_servers_driver_drops_a_server_that_is_suspended() {
    let overlaps = |name, pause: &str| {
        let pause = format!("pause = {{ target = 'servers', for = '{pause}' }}");
        let workload = HANDOVER.replace("'6s'", "'150s'");
        let head = "clients = 2\nheal_at = '100s'\nsettle = '200s'\nprogress_within = '190s'";
        violates(&scenario(head, "", &workload, &[("'3s'", &pause)]), name, MutualExclusion)
    };
    assert!(overlaps("sqlserver", "60s"));
    assert!(!overlaps("sqlserver", "20s"));
    assert!(!overlaps("postgres", "60s"));
}

#[test]
fn a_release_whose_connection_is_reset_has_an_unknown_outcome() {
    let reset = "cut = { from = 'clients', to = 'servers', for = '10ms', reset = 'both' }";
    let faults = [("{ event = 'written', after = '25ms' }", reset)];
    let text = scenario("clients = 2\n[network]\ndelay = '10ms'", "", "hold = '1s'", &faults);
    for name in DATABASES {
        assert!(!violates(&text, name, Linearizable), "{name}");
    }
}

#[test]
fn mysql_stops_waiting_for_a_semisynchronous_replica() {
    let faults = [
        ("'2s'", "cut = { from = 'server 1', to = 'server 2', for = '35s' }"),
        ("'30s'", "crash = { target = 'server 1', for = '10s' }"),
    ];
    let text = scenario("heal_at = '60s'", "standby = 'synchronous'\ncounter = true", "", &faults);
    assert!(violates(&text, "mysql", TokenOrder));
    assert!(violates(&text, "innodb", TokenOrder));
    assert!(!violates(&text, "postgres", TokenOrder));
}

#[test]
fn a_commit_keeps_its_locks_while_a_synchronous_standby_is_down() {
    let gone = [("'3s'", "crash = { target = 'server 2', for = 'ever' }")];
    for name in ["quartz", "flyway", "pg-advisory-xact-lock"] {
        assert!(stalls(name, "standby = 'synchronous'", &gone), "{name}");
        assert!(!stalls(name, "standby = 'asynchronous'", &gone), "{name}");
    }
    assert!(!stalls("postgres", "standby = 'synchronous'", &gone));
}

#[test]
fn quartz_silently_loses_its_first_lock_when_the_second_times_out() {
    let workload = "locks = 3\nlocks_at_once = 2\nhold = '3s'";
    let overlaps =
        |name, settings| violates(&scenario("", settings, workload, &[]), name, MutualExclusion);
    assert!(overlaps("quartz", "acquire_timeout = '2s'"));
    assert!(!overlaps("quartz", ""));
    assert!(!overlaps("select-for-update", "acquire_timeout = '2s'"));
}

#[test]
fn a_row_locks_token_repeats_only_if_a_finished_transaction_was_lost() {
    let text = |hold: &str| {
        let faults = [
            ("'0s'", "disk-lie = { target = 'servers', for = '6s' }"),
            ("'5s'", &*crash("servers", "unsynced-lost")),
        ];
        let settings = "client_keepalive = '2s'";
        scenario("clients = 2", settings, &format!("hold = '{hold}'"), &faults)
    };
    for name in ["nowait", "select-for-update", "innodb"] {
        for guarantee in [TokenOrder, FencedWrites, NoLostUpdate] {
            assert!(!violates(&text("10s"), name, guarantee), "{name}: {guarantee:?}");
        }
        assert!(violates(&text("500ms"), name, TokenOrder), "{name}");
    }
}

#[test]
fn one_client_behind_pgbouncer_always_gets_the_same_session() {
    let text = scenario("clients = 1\n[network]\ndelay = '100us'", "", "hold = '0s'", &[]);
    assert!(!violates(&text, "pgbouncer", Progress));
    assert!(!violates(&text, "pgbouncer", Linearizable));
}

#[test]
fn a_waiter_behind_pgbouncer_does_not_retry_its_way_to_a_stranded_lock() {
    let stalls = |settings: &str| {
        let settings = format!("transaction_pooler = 'round-robin'\n{settings}");
        violates(&scenario("clients = 2", &settings, "", &[]), "pgbouncer", Progress)
    };
    assert!(stalls(""));
    assert!(!stalls("acquire_timeout = '1s'"));
}

#[test]
fn a_crashed_writer_keeps_its_place_in_the_queue() {
    let text = include_str!("../../product_cases/dead-writer.toml");
    assert!(violates(text, "postgres", Progress));
}

#[test]
fn rds_for_postgresql_frees_a_lock_in_a_partition_of_minutes() {
    let cut = [("'3s'", "cut = { from = 'client 1', to = 'servers', for = '400s' }")];
    let workload = HANDOVER.replace("'6s'", "'450s'");
    let head = "clients = 2\nheal_at = '460s'";
    let text = scenario(head, "timeouts = 'product'", &workload, &cut);
    assert!(violates(&text, "postgres-on-rds", MutualExclusion));
    assert!(!violates(&text, "postgres-on-replica", MutualExclusion));
}

#[test]
fn simultaneous_requests_share_a_session_of_pgbouncer() {
    let head = "clients = 3\nnetwork.delay = { uniform = { min = '100us', max = '500us' } }";
    let text = scenario(head, "", "arrivals = { scheduled = '10s' }\nhold = '1s'", &[]);
    assert!(violates(&text, "pgbouncer", MutualExclusion));
    assert!(!violates(&text, "postgres", MutualExclusion));
}

#[test]
fn shedlock_sends_no_unlock_after_a_refused_extension() {
    let head = "clients = 2\nheal_at = '200s'\nsettle = '400s'\nprogress_within = '150s'";
    let settings = "timeouts = 'product'\nlease = '30s'\nkeep_alive = true\ndatabase_time = true";
    let jump = "clock-jump = { target = 'servers', by = '+1h', for = '30s' }";
    let faults = [("{ event = 'granted', after = '5s' }", jump)];
    let text = scenario(head, settings, "arrivals = { scheduled = '100s' }\nhold = '20s'", &faults);
    assert!(!violates(&text, "shedlock", Progress));
    // By the holder's own clock, the lock has expired and is not extended. The unlock stores that time.
    let own_clock = text.replace("database_time = true", "").replace("'servers'", "'holder'");
    assert!(violates(&own_clock, "shedlock", Progress));
}
