//! What real clients do after a timeout, a reset or a late reply, as observed in their libraries.

use super::{on_datagrams, violates};
use locklab_contract::contract::Guarantee::{self, MutualExclusion, NoDoubleRun, Progress};

/// Returns a scenario in which two clients, each given as its arrival and job length, run one job.
fn two_jobs(settings: &str, clients: [(&str, &str); 2], faults: &[(&str, &str)]) -> String {
    let mut text = format!(
        "name = 'test'\nclients = 2\nfencing = 'none'\nheal_at = '80s'\nsettle = '40s'\n\
         progress_within = '20s'\n[lock]\n{settings}\n[workload]\nsections = 1\n"
    );
    for (number, (think, hold)) in (1..).zip(clients) {
        text += &format!("[client.{number}]\nthink = '{think}'\nhold = '{hold}'\n");
    }
    for (when, what) in faults {
        text += &format!("[[fault]]\nwhen = '{when}'\n{what}\n");
    }
    text
}

#[test]
fn an_extension_after_the_clock_was_set_back_shortens_shedlocks_lease() {
    let jump = [("2s", "clock-jump = { target = 'client 1', by = '-60s' }")];
    let text = |database_time| {
        let settings = format!("lease = '30s'\nkeep_alive = true\ndatabase_time = {database_time}");
        two_jobs(&settings, [("100ms", "25s"), ("18s", "1s")], &jump)
    };
    for name in ["shedlock", "cron"] {
        assert!(violates(&text(false), name, MutualExclusion), "{name}");
        assert!(!violates(&text(true), name, MutualExclusion), "{name}");
    }
}

#[test]
fn shedlock_does_not_repeat_an_unlock_that_failed() {
    let text = |outage| {
        let crash = format!("crash = {{ target = 'servers', for = '{outage}' }}");
        two_jobs("lease = '10m'", [("1s", "5s"), ("60s", "1s")], &[("2s", &crash)])
    };
    assert!(violates(&text("50s"), "cron", Progress));
    assert!(!violates(&text("20s"), "cron", Progress));
}

#[test]
fn a_statement_that_waited_for_a_connection_locks_the_row_with_an_expired_lease() {
    // Client 1 has run its job by the time client 2 connects, and runs the next during client 2's.
    let cut = [("0s", "cut = { from = 'client 2', to = 'servers', for = '15s' }")];
    let text = |settings| {
        two_jobs(settings, [("10s", "1s"), ("1s", "9s")], &cut)
            .replace("[client.1]", "[client.1]\nsections = 2")
    };
    assert!(violates(&text(""), "cron", MutualExclusion));
    assert!(!violates(&text("connection_timeout = '300ms'"), "cron", MutualExclusion));
}

#[test]
fn shedlock_skips_a_job_if_a_restart_outlasts_the_pools_timeout() {
    // The application retries at 31 s, and that statement has enough of its lease left.
    let restart = [("0s", "crash = { target = 'servers', for = '32s' }")];
    let text = |settings| two_jobs(settings, [("38s", "1s"), ("1s", "10s")], &restart);
    assert!(!violates(&text("lease = '20s'"), "cron", MutualExclusion));
    assert!(violates(&text("lease = '20s'\nconnection_timeout = '1m'"), "cron", MutualExclusion));
}

#[test]
fn a_late_grant_reaches_an_instance_whose_own_packets_are_held_up() {
    let faults = [
        ("1000100us", "cut = { from = 'servers', to = 'client 1', one_way = true, for = '8s' }"),
        ("2s", "delay = { from = 'client 1', to = 'servers', by = '20s', for = '20s' }"),
    ];
    let text = two_jobs("", [("1s", "4s"), ("3s", "4s")], &faults);
    assert!(violates(&text, "cron", MutualExclusion));
}

#[test]
fn a_retransmitted_lock_statement_that_was_denied_does_not_run_the_job() {
    // Client 2's statement arrives second, and is retransmitted until the row is free again.
    let text = "name = 'test'\nclients = 2\nheal_at = '14s'\nsettle = '2s'\nprogress_within = '1s'\n\
                [lock]\nlock_at_least = '500ms'\ndatabase_time = true\nretransmit_every = '200ms'\n\
                [workload]\narrivals = { scheduled = '10s' }\nhold = '5ms'\n\
                [[fault]]\nwhen = '9s'\n\
                delay = { from = 'client 2', to = 'servers', by = '50ms', for = '4s' }\n\
                [[fault]]\nwhen = '10001ms'\n\
                cut = { from = 'servers', to = 'client 2', one_way = true, for = '1s' }";
    assert!(!violates(text, "shedlock", NoDoubleRun));
}

#[test]
fn a_release_returns_after_all_servers_were_wiped() {
    let text = include_str!("../../../catalogue/server-wiped.toml");
    for name in ["kazoo", "curator", "zookeeper", "interprocessmutex"] {
        assert!(!violates(text, name, Progress), "{name}");
    }
}

/// Checks that a violation occurs, but not with the setting `unset`.
#[track_caller]
fn assert_caused_by(text: &str, name: &str, guarantee: Guarantee, unset: &str) {
    assert!(violates(text, name, guarantee), "{name}");
    assert!(!violates(&with(text, unset), name, guarantee), "{name} with {unset}");
}

fn with(text: &str, setting: &str) -> String {
    text.replace("[lock]\n", &format!("[lock]\n{setting}\n"))
}

const PRODUCT_TIMEOUTS: &str = "timeouts = 'product'";

#[test]
fn an_acquire_that_timed_out_leaves_redisson_a_hold_that_is_never_released() {
    let late = [("0s", "delay = { from = 'servers', to = 'client 1', by = '4s', for = '5s' }")];
    let text = two_jobs("lease = '120s'", [("1s", "1s"), ("20s", "1s")], &late);
    for name in ["redisson", "rfencedlock", "rreadwritelock"] {
        assert_caused_by(&text, name, Progress, "counts_holds = false");
    }
}

#[test]
fn each_surplus_hold_adds_a_lease_to_redissons_write_lock() {
    // The attempts that timed out arrive after the release.
    let late = [("0s", "delay = { from = 'client 1', to = 'servers', by = '30s', for = '20s' }")];
    let text = two_jobs(PRODUCT_TIMEOUTS, [("1s", "1s"), ("40s", "1s")], &late);
    assert!(violates(&text, "rreadwritelock", Progress));
    assert!(!violates(&text, "redisson", Progress));
}

#[test]
fn a_redis_that_resumes_can_serve_a_later_client_first() {
    // Client 2 asks last. Its attempts keep the lock for a lease each only if they are served first.
    let faults = [
        ("0s", "pause = { target = 'servers', for = '32s' }"),
        ("0s", "delay = { from = 'client 2', to = 'servers', by = '28s', for = '30s' }"),
    ];
    let text = two_jobs(PRODUCT_TIMEOUTS, [("1s", "1s"), ("2s", "1s")], &faults);
    assert_caused_by(&text, "rreadwritelock", Progress, "reorders_clients = false");
}

#[test]
fn delayed_replies_keep_a_dynamodb_heartbeat_from_connecting() {
    let late = [("2s", "delay = { from = 'servers', to = 'client 1', by = '4s', for = '25s' }")];
    let text = two_jobs(PRODUCT_TIMEOUTS, [("1s", "40s"), ("3s", "1s")], &late);
    assert_caused_by(&text, "dynamodb", MutualExclusion, "connect_timeout = '5s'");
}

#[test]
fn a_curator_waiter_can_get_the_lock_just_before_its_abandoned_session_expires() {
    let cut = [("9s", "cut = { from = 'servers', to = 'client 2', one_way = true, for = '58s' }")];
    let text = two_jobs(PRODUCT_TIMEOUTS, [("1s", "20s"), ("5s", "10s")], &cut)
        .replace("clients = 2", "clients = 3")
        + "[client.3]\nthink = '6s'\nhold = '1s'\n";
    for unset in ["keeps_waiting = false", "read_timeout_percent = 0"] {
        assert_caused_by(&on_datagrams(&text), "interprocessmutex", MutualExclusion, unset);
    }
}

#[test]
fn a_restart_ends_curators_pings_before_the_read_timeout() {
    let faults = [
        ("16s", "crash = { target = 'servers', for = '16s' }"),
        ("22s", "delay = { from = 'servers', to = 'client 1', by = '58s', for = '58s' }"),
    ];
    let text = two_jobs(PRODUCT_TIMEOUTS, [("1s", "79s"), ("5s", "1s")], &faults);
    assert!(violates(&text, "interprocessmutex", MutualExclusion));
}

#[test]
fn a_pause_in_the_first_round_trip_of_a_zookeeper_acquire_precedes_the_grant() {
    let pause = "[[fault]]\nwhen = { event = 'acquires', at = 'client 1', nth = 2, after = '8ms' }\n\
                 pause = { target = 'subject', for = '15s' }\n[network]\ndelay = '5ms'";
    let text = two_jobs("", [("1s", "1s"), ("10s", "15s")], &[])
        .replace("[client.1]", "[client.1]\nsections = 2")
        + pause;
    for name in ["kazoo", "interprocessmutex"] {
        assert!(!violates(&text, name, MutualExclusion), "{name}");
        let unchecked = with(&text, "rechecks_every_grant = false");
        assert!(violates(&unchecked, name, MutualExclusion), "{name}");
    }
}
