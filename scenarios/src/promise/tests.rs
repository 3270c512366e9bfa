//! Tests each assumption just inside and just outside its limit.

use super::*;
use crate::scenario::KnownLocks;
use locklab_contract::contract::{Guarantee, Pace, Trigger};
use locklab_sim::fault::Target;

fn held_against(assumption: Assumption, rest: &str) -> Result<(), String> {
    let text = format!("name = \"some\"\n{rest}");
    let scenario =
        Scenario::from_toml_for("some.toml", &text, &KnownLocks::builtin().for_these(&["ttl"]));
    let scenario = scenario.unwrap_or_else(|error| panic!("{error}"));
    inside(&Promise::of(Guarantee::MutualExclusion, [assumption]), &scenario)
        .map_err(|it| it.to_string())
}

#[track_caller]
fn kept(assumption: Assumption, rest: &str) {
    assert_eq!(held_against(assumption, rest), Ok(()));
}

#[track_caller]
fn broken(assumption: Assumption, rest: &str, why: &str) {
    assert_eq!(held_against(assumption, rest), Err(why.to_owned()));
}

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn at(moment: &str, fault: &str) -> String {
    format!("[[fault]]\nwhen = \"{moment}\"\n{fault}\n")
}

fn on(event: &str, fault: &str) -> String {
    format!("[[fault]]\nwhen = {{ event = \"{event}\" }}\n{fault}\n")
}

#[test]
fn the_client_pause_limit_applies_only_to_clients() {
    let two = Assumption::ClientPauseAtMost(seconds(2));
    let pause = |target: &str, lasting: &str| {
        format!("pause = {{ target = \"{target}\", for = \"{lasting}\" }}")
    };
    kept(two, &at("1s", &pause("holder", "2s")));
    broken(
        two,
        &at("1s", &pause("holder", "2001ms")),
        "no client pauses for over 2s: a client may pause for 2s 1ms",
    );
    for target in ["next-waiter", "client 1", "clients", "all"] {
        assert!(held_against(two, &at("1s", &pause(target, "3s"))).is_err(), "{target}");
    }
    for target in ["servers", "server 1", "leader", "minority", "majority", "storage"] {
        kept(two, &at("1s", &pause(target, "3s")));
    }
    // Without a duration, the pause lasts until the heal at 30 s.
    kept(two, &at("28s", "pause = { target = \"holder\" }"));
    broken(
        two,
        &at("27s", "pause = { target = \"holder\" }"),
        "no client pauses for over 2s: a client may pause for 3s",
    );
    broken(
        two,
        &at("1s", "slow = { target = \"holder\", step = \"1ms\", for = \"3s\" }"),
        "no client pauses for over 2s: a client may pause for 3s",
    );
}

#[test]
fn pauses_that_may_adjoin_add_up() {
    let two = Assumption::ClientPauseAtMost(seconds(2));
    let pause = "pause = { target = \"holder\", for = \"1500ms\" }";
    kept(two, &(at("1s", pause) + &at("3s", pause)));
    broken(
        two,
        &(at("1s", pause) + &at("2s", pause)),
        "no client pauses for over 2s: a client may pause for 2s 500ms",
    );
    broken(
        two,
        &(at("1s", pause) + &on("granted", pause)),
        "no client pauses for over 2s: a client may pause for 3s",
    );
}

#[test]
fn the_subject_of_each_event_is_exactly_one_kind_of_node() {
    let pause = "pause = { target = \"subject\", for = \"3s\" }";
    for event in Trigger::ALL {
        let kind = |assumption| held_against(assumption, &on(event.name(), pause)).is_err();
        let client = kind(Assumption::ClientPauseAtMost(seconds(2)));
        let server = kind(Assumption::ServerPauseAtMost(seconds(2)));
        let storage = kind(Assumption::DelayAtMost(seconds(2)));
        assert_eq!(u32::from(client) + u32::from(server) + u32::from(storage), 1, "{event:?}");
    }
}

#[test]
fn the_server_pause_limit_includes_disk_stalls_and_syncs() {
    let one = Assumption::ServerPauseAtMost(seconds(1));
    kept(one, &at("1s", "pause = { target = \"servers\", for = \"1s\" }"));
    kept(one, &at("1s", "pause = { target = \"clients\", for = \"2s\" }"));
    let why = "no server pauses for over 1s: a server may pause for 2s";
    broken(one, &at("1s", "pause = { target = \"minority\", for = \"2s\" }"), why);
    broken(one, &at("1s", "disk-stall = { target = \"server 1\", for = \"2s\" }"), why);
    broken(one, "sync_time = \"2s\"", why);
}

#[test]
fn the_typical_delay_limit_ignores_faults() {
    let most = Assumption::UsualDelayAtMost(Duration::from_millis(110));
    kept(most, &at("1s", "delay = { by = \"2s\" }"));
    kept(most, "network = { delay = \"110ms\" }");
    let why = "the typical message delay is at most 110ms: a message typically takes up to 111ms";
    broken(most, "network = { delay = \"111ms\" }", why);
}

#[test]
fn the_base_loss_limit_ignores_faults() {
    let most = Assumption::UsualLossAtMostPercent(5);
    kept(most, &at("1s", "loss = { percent = 50 }"));
    kept(most, "network = { loss_percent = 5 }");
    let why = "the base loss rate of each link is at most 5 %: 6 % of the messages are lost";
    broken(most, "network = { loss_percent = 6 }", why);
    kept(most, "network = { loss_percent = 4.5 }");
    broken(most, "network = { loss_percent = 5.5 }", &why.replace("6 %", "5.5 %"));
}

#[test]
fn the_maximum_delay_includes_links_faults_and_storage_stalls() {
    let most = Assumption::DelayAtMost(Duration::from_millis(110));
    let slow = |by: &str| at("1s", &format!("delay = {{ by = \"{by}\" }}"));
    kept(most, &slow("100ms"));
    broken(most, &slow("101ms"), "no message takes over 110ms: a message may take 111ms");
    broken(
        most,
        &(slow("100ms") + &slow("100ms")),
        "no message takes over 110ms: a message may take 210ms",
    );
    broken(
        most,
        &at("1s", "reorder = { percent = 1, by = \"1s\" }"),
        "no message takes over 110ms: a message may take 1s 10ms",
    );
    broken(
        most,
        "[[network.link]]\nto = \"storage\"\ndelay = \"200ms\"",
        "no message takes over 110ms: a message may take 200ms",
    );
    broken(
        most,
        &at("1s", "disk-stall = { target = \"storage\", for = \"1s\" }"),
        "no message takes over 110ms: a message may take 1s 10ms",
    );
}

#[test]
fn the_clock_drift_limit_applies_in_both_directions() {
    let ten = Assumption::ClockRateWithinPercent(10);
    let rate = |percent: u32| {
        at("1s", &format!("clock-rate = {{ target = \"all\", percent = {percent} }}"))
    };
    kept(ten, &rate(90));
    kept(ten, &rate(110));
    let why = "clock drift is within 10 %: the scenario has this fault: ";
    for percent in [89, 111] {
        let error = held_against(ten, &rate(percent)).expect_err("too wrong");
        assert!(error.starts_with(why), "{error}");
    }
}

#[test]
fn jumps_strobes_and_freezes_count_against_the_clock_jump_limit() {
    let never = Assumption::ClocksJumpAtMost(Duration::ZERO);
    let jump =
        |target: &str| at("1s", &format!("clock-jump = {{ target = \"{target}\", by = \"+1s\" }}"));
    for target in ["servers", "clients", "holder", "leader", "all"] {
        assert!(held_against(never, &jump(target)).is_err(), "{target}");
    }
    kept(never, &jump("storage"));
    let of_servers = Assumption::ServerClocksJumpAtMost(Duration::ZERO);
    kept(of_servers, &jump("holder"));
    assert!(held_against(of_servers, &jump("leader")).is_err());
    let rate = at("1s", "clock-rate = { target = \"all\", percent = 500 }");
    kept(never, &rate);
    let strobe = "clock-strobe = { target = \"server 1\", by = \"+1s\", every = \"1s\" }";
    assert!(held_against(never, &at("1s", strobe)).is_err());
    let freeze = "clock-freeze = { target = \"server 1\" }";
    assert!(held_against(never, &at("1s", freeze)).is_err());
    let seconds = |most| Assumption::ClocksJumpAtMost(Duration::from_secs(most));
    kept(seconds(1), &jump("servers"));
    let twice = format!("{}{}", jump("server 1"), jump("servers"));
    assert!(held_against(seconds(1), &twice).is_err(), "jumps add up");
    kept(seconds(2), &twice);
    assert!(held_against(seconds(60), &at("1s", freeze)).is_err(), "it lasts until the heal");
    let moment = "clock-freeze = { target = \"server 1\", for = \"2s\" }";
    kept(seconds(2), &at("1s", moment));
}

#[test]
fn server_data_loss_violates_the_disk_assumptions() {
    let crash = |target: &str, disk: &str| {
        let crash = format!("{{ target = \"{target}\", for = \"1s\", disk = \"{disk}\" }}");
        at("1s", &format!("crash = {crash}"))
    };
    let lie = at("1s", "disk-lie = { target = \"servers\" }");
    let (synced, all) = (Assumption::DisksKeepSyncedWrites, Assumption::DisksKeepUnsyncedWrites);
    kept(synced, &crash("servers", "unsynced-lost"));
    kept(synced, &lie);
    kept(all, &crash("servers", "kept"));
    kept(all, &crash("clients", "wiped"));
    for (assumption, rest) in [
        (synced, crash("server 2", "wiped")),
        (synced, lie + &crash("servers", "unsynced-lost")),
        (all, crash("leader", "unsynced-lost")),
        (all, crash("servers", "wiped")),
    ] {
        assert!(held_against(assumption, &rest).is_err(), "{rest}");
    }
}

#[test]
fn storage_data_loss_violates_the_storage_assumption() {
    let crash = |target: &str, disk: &str| {
        let crash = format!("{{ target = \"{target}\", for = \"1s\", disk = \"{disk}\" }}");
        at("1s", &format!("crash = {crash}"))
    };
    let lie = |target: &str| at("1s", &format!("disk-lie = {{ target = \"{target}\" }}"));
    let keeps = Assumption::StorageKeepsWrites;
    kept(keeps, &crash("servers", "wiped"));
    kept(keeps, &crash("storage", "unsynced-lost"));
    kept(keeps, &(lie("servers") + &crash("storage", "unsynced-lost")));
    broken(
        keeps,
        &crash("storage", "wiped"),
        "the storage loses no write: the scenario has this fault: crash of the storage for 1 s, disk \
         wiped",
    );
    let found_out = lie("storage") + &crash("storage", "unsynced-lost");
    assert!(held_against(keeps, &found_out).is_err());
    kept(Assumption::DisksKeepSyncedWrites, &crash("storage", "wiped"));
}

#[test]
fn permanent_crashes_count_against_the_limit_on_lost_nodes() {
    let gone =
        |target: &str| at("1s", &format!("crash = {{ target = \"{target}\", for = \"ever\" }}"));
    let [none, one, two] = [0, 1, 2].map(Assumption::ServersGoneAtMost);
    kept(none, &at("1s", "crash = { target = \"servers\", for = \"1s\" }"));
    kept(none, &gone("holder"));
    broken(
        none,
        &gone("server 1"),
        "no server stays down permanently: the scenario has this fault: permanent crash of s1",
    );
    kept(one, &gone("leader"));
    assert!(held_against(one, &(gone("leader") + &gone("server 1"))).is_err());
    kept(two, &(gone("leader") + &gone("server 1")));
    kept(two, &gone("minority"));
    assert!(held_against(none, &gone("minority")).is_err());
    for many in ["majority", "servers", "followers", "all"] {
        assert!(held_against(two, &gone(many)).is_err(), "{many}");
    }
    kept(Assumption::StorageComesBack, &gone("servers"));
    assert!(held_against(Assumption::StorageComesBack, &gone("storage")).is_err());
}

/// Three clients each retry once per second, and a server must handle all three requests within
/// half a second.
#[test]
fn a_server_must_keep_up_with_client_retries() {
    let pace = Pace {
        recovery: seconds(2),
        messages: 2,
        repeat: seconds(1),
        patience: Duration::MAX,
        line: true,
        poll: None,
    };
    let served_in = |millis: u64| {
        format!(
            "clients = 3\nservice_time = \"{millis}ms\"\nprogress_within = \"500s\"\nsettle = \"9m\"\n"
        )
    };
    kept(Assumption::TimeFor(pace), &served_in(166));
    let late = held_against(Assumption::TimeFor(pace), &served_in(167));
    let why = late.expect_err("501 ms are more than half a second");
    assert!(why.contains("a server needs 501ms to handle one request per client"), "{why}");
}

/// Each message takes 10 ms, and a turn takes 300 ms plus ten messages.
#[test]
fn the_progress_bound_must_cover_the_turns_of_all_clients() {
    let pace = Pace {
        recovery: seconds(2),
        messages: 6,
        repeat: seconds(1),
        patience: seconds(5),
        line: true,
        poll: Some(Duration::ZERO),
    };
    let within = |millis: u64, rest: &str| {
        format!(
            "clients = 3\nsync_time = \"0s\"\nprogress_within = \"{millis}ms\"\n\
             settle = \"9m\"\nnetwork = {{ delay = \"10ms\" }}\n[workload]\nhold = \"300ms\"\n{rest}"
        )
    };
    let border = |pace: Pace, millis: u64, rest: &str| {
        kept(Assumption::TimeFor(pace), &within(millis, rest));
        let beyond = held_against(Assumption::TimeFor(pace), &within(millis - 1, rest));
        let why = beyond.expect_err("a millisecond is missing");
        assert!(why.contains(": a grant may take "), "{why}");
    };
    // Recovery, a storage timeout, a client's retry delay, and one turn for each of three clients.
    border(pace, 2_000 + 500 + 150 + 3 * 400, "");
    border(pace, 2_000 + 500 + 150 + 3 * 460, "depth = 2");
    // A waiter that times out within two turns leaves the queue, so the next owner is random.
    let hasty = Pace { patience: Duration::from_millis(799), ..pace };
    border(hasty, 2_500 + 10 * 3 * 400, "retry = \"0s\"");
    border(hasty, 2_500 + 799 + 10 * 3 * 800, "retry = \"799ms\"");
    // A client that polls every 600 ms needs the lock to stay free for 200 ms.
    let polls = Pace { line: false, poll: Some(Duration::from_millis(600)), ..pace };
    border(polls, 2_500 + 10 * 3 * 500, "retry = \"0s\"\nthink = \"200ms\"");
    let unfair = held_against(
        Assumption::TimeFor(Pace { poll: None, ..hasty }),
        &within(500_000, "think = \"200ms\""),
    );
    assert!(unfair.expect_err("one starves").contains("waiters time out after 799ms"));
    let greedy = held_against(Assumption::TimeFor(polls), &within(500_000, "think = \"199ms\""));
    assert!(greedy.expect_err("others starve").contains("may retry after 199ms"));
    let deaf = within(500_000, "").replace("delay = \"10ms\"", "loss_percent = 100");
    assert!(held_against(Assumption::TimeFor(pace), &deaf).is_err());
}

#[test]
fn a_crash_violates_only_the_assumption_for_its_kind_of_node() {
    let crash = |target: &str| at("1s", &format!("crash = {{ target = \"{target}\" }}"));
    kept(Assumption::ServersStayUp, &crash("holder"));
    kept(Assumption::ClientsStayUp, &crash("servers"));
    broken(
        Assumption::ServersStayUp,
        &crash("minority"),
        "no server crashes: the scenario has this fault: crash of a minority of servers until faults are \
         healed, disk kept",
    );
    assert!(held_against(Assumption::ClientsStayUp, &crash("all")).is_err());
}

#[test]
fn partitions_loss_and_duplication_violate_the_network_assumptions() {
    let (cut, loss, double) =
        (Assumption::NoPartition, Assumption::NoLoss, Assumption::NoDuplication);
    let calm = at("1s", "delay = { by = \"1s\" }");
    for assumption in [cut, loss, double] {
        kept(assumption, &calm);
    }
    for (assumption, rest) in [
        (cut, at("1s", "cut = { from = \"holder\", to = \"servers\", one_way = true }")),
        (cut, at("1s", "partition = { shape = \"halves\" }")),
        (loss, at("1s", "loss = { percent = 1 }")),
        (loss, at("1s", "crash = { target = \"storage\", for = \"1s\" }")),
        (loss, "[network]\nloss_percent = 1".to_owned()),
        (double, at("1s", "duplicate = { percent = 1 }")),
        (double, "[[network.link]]\nduplicate_percent = 1\ndelay = \"1ms\"".to_owned()),
    ] {
        assert!(held_against(assumption, &rest).is_err(), "{rest}");
    }
    broken(loss, "[network]\nloss_percent = 3", "no message is lost: 3 % of the messages are lost");
}

#[test]
fn fencing_must_be_at_least_as_strong_as_assumed() {
    let writes = Assumption::FencingAtLeast(Fencing::Writes);
    let both = Assumption::FencingAtLeast(Fencing::ReadsAndWrites);
    kept(writes, "fencing = \"writes\"");
    kept(writes, "fencing = \"reads-and-writes\"");
    kept(both, "fencing = \"reads-and-writes\"");
    kept(Assumption::FencingAtLeast(Fencing::None), "fencing = \"none\"");
    broken(writes, "fencing = \"none\"", "the storage fences writes: it does not");
    broken(
        both,
        "fencing = \"writes\"",
        "the storage fences reads and writes: it fences only writes",
    );
}

#[test]
fn hold_time_and_client_count_must_be_within_their_limits() {
    let one = Assumption::HoldAtMost(seconds(1));
    kept(one, "[workload]\nhold = \"1s\"");
    broken(
        one,
        "[workload]\nhold = { least = \"0s\", most = \"2s\" }",
        "no lock is held for over 1s: a critical section may take 2s",
    );
    assert!(held_against(one, "[workload]\nlocks = 2\nlocks_at_once = 2").is_err());
    let three = Assumption::ClientsAtMost(3);
    kept(three, "clients = 3");
    broken(three, "clients = 4", "at most 3 clients contend: there are 4");
}

#[test]
fn a_promise_applies_only_if_all_its_assumptions_hold() {
    let promise = Promise::of(
        Guarantee::MutualExclusion,
        [Assumption::NoLoss, Assumption::ClientPauseAtMost(seconds(1))],
    );
    let calm = Scenario::new("calm");
    assert_eq!(inside(&promise, &calm), Ok(()));
    let target = Target::Holder;
    let pause = crate::scenario::pause(target, seconds(2));
    let paused = calm.fault(crate::scenario::granted(), pause);
    assert!(inside(&promise, &paused).is_err());
}

#[test]
fn lost_packets_add_to_the_typical_delay_only_on_connections() {
    let network = |transport: &str, lost: u32| {
        format!("[network]\ndelay = '5ms'\ntransport = '{transport}'\nloss_percent = {lost}")
    };
    let limit = Assumption::UsualDelayAtMost(Duration::from_millis(30));
    kept(limit, &network("connections", 10));
    kept(limit, &network("datagrams", 50));
    for lost in [11, 50, 100] {
        assert!(held_against(limit, &network("connections", lost)).is_err(), "{lost}");
    }
}
