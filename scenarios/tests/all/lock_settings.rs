//! The settings of locks in a scenario file: which lock has which, and what goes before what.

use super::scenario_files::{complaint, known, read};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{KnownLocks, Scenario};

#[test]
fn a_setting_that_a_lock_does_not_have_is_an_error() {
    let complaints = [
        (
            "[lock]\nrestart_delay = \"1s\"",
            "some.toml:3: `ttl` has no setting `restart_delay`; locks that have it: redlock",
        ),
        (
            "[lock.ttl]\nlease = \"1s\"\nrestart_delay = \"1s\"",
            "some.toml:4: `ttl` has no setting `restart_delay`; locks that have it: redlock",
        ),
        (
            "[lock.ttl]\nretry = \"1s\"",
            "some.toml:3: unknown key `retry`; did you mean `retry_every`?",
        ),
        ("[lock.raft]\nlease = \"1s\"", "some.toml:2: unknown lock `raft`; expected one of:"),
        ("[lock.redlock]\nservers = 65", "some.toml:3: `servers` is 65, but must be an integer"),
        (
            "servers = 3",
            "some.toml:2: `ttl` has a fixed number of servers; locks that accept `servers`: redlock",
        ),
        (
            "servers = 65\nprotocols = [\"redlock\"]",
            "some.toml:2: `servers` of `redlock` must be between 1 and 64",
        ),
        (
            "protocols = [\"redlock\"]\n[lock.ttl]\nlease = \"1s\"",
            "some.toml:3: this scenario does not apply to `ttl`",
        ),
    ];
    for (rest, expected) in complaints {
        let complaint = complaint(rest);
        assert!(complaint.starts_with(expected), "{complaint}");
    }
}

#[test]
fn a_setting_is_good_if_each_lock_has_it_that_the_scenario_is_read_for() {
    let text = "name = \"some\"\nservers = 3\n[lock]\nrestart_delay = \"1s\"";
    assert!(read(text).is_err());
    assert!(Scenario::from_toml_for("some.toml", text, &known().for_these(&["redlock"])).is_ok());
    assert!(read(&text.replace("[lock]", "protocols = [\"redlock\"]\n[lock]")).is_ok());
    let common = "name = \"some\"\n[lock]\nlease = \"1s\"\n[lock.redlock]\nlease = \"2s\"";
    let scenario = read(common).expect("all have a lease");
    let lease = |lock| scenario.lock.of(known().get(lock).expect("it is known"))["lease"].clone();
    assert_eq!((lease("ttl"), lease("redlock")), ("1s".into(), "2s".into()));
}

/// The complaint of a file that may name any lock on the shelf.
fn complaint_on_the_shelf(rest: &str) -> String {
    let text = format!("name = \"some\"\n{rest}");
    Scenario::from_toml("some.toml", &text).expect_err("something is wrong with it").to_string()
}

#[test]
fn what_is_said_of_fewer_locks_goes_before() {
    let text = "name = \"some\"\n[lock]\nlease = \"1s\"\n[lock.ttl-family]\nlease = \"2s\"\n\
                [lock.ttl]\nlease = \"3s\"\n[lock.two-phase]\nwithout_lease = true";
    let scenario = Scenario::from_toml("some.toml", text).expect("it is well formed");
    let builtin = KnownLocks::builtin();
    let lease = |lock| {
        let settings = scenario.lock.of(builtin.get(lock).expect("it is built in"));
        settings.get("lease").and_then(|lease| Some(lease.as_str()?.to_owned()))
    };
    assert_eq!(lease("raft").as_deref(), Some("1s"));
    assert_eq!(lease("ttl-watchdog").as_deref(), Some("2s"));
    assert_eq!(lease("ttl").as_deref(), Some("3s"));
    assert_eq!(lease("two-phase"), None, "the lease of all locks is none for one without");
    let unknown = complaint_on_the_shelf("[lock.tll-family]\nlease = \"1s\"");
    let meant = "some.toml:2: unknown lock `tll-family`; did you mean `ttl-family`?";
    assert_eq!(unknown, meant);
}

#[test]
fn a_number_of_servers_of_a_lock_goes_before_that_of_all() {
    for (lock, own, servers) in [
        ("redlock", "[lock.redlock]\nservers = 7", 7),
        ("raft", "[lock.raft-family]\nservers = 5", 5),
        ("two-phase", "[lock.two-phase]\nparticipants = 4", 5),
    ] {
        let text = format!("name = \"some\"\nservers = 3\nprotocols = [\"{lock}\"]\n{own}");
        let scenario = Scenario::from_toml("some.toml", &text).expect("it is well formed");
        let built = Registry::builtin().build(lock, &scenario).expect("it is built in");
        assert_eq!(built.servers(), servers, "{own}");
    }
    let twice = "servers = 3\nprotocols = [\"redlock\"]\n[lock]\nservers = 7";
    assert_eq!(
        complaint_on_the_shelf(twice),
        "some.toml:5: the number of servers is set twice: by `servers` for all locks, and by \
         `servers`"
    );
}

#[test]
fn a_setting_that_a_lock_has_no_use_for_is_an_error() {
    let complaints = [
        (
            "protocols = [\"two-phase-bare\"]\n[lock]\nlease = \"1s\"",
            "some.toml:4: `two-phase-bare` has no setting `lease`; locks that have it: ttl-naive, ",
        ),
        (
            "[lock.two-phase-bare]\nacquire_timeout = \"1s\"",
            "some.toml:3: `two-phase-bare` has no setting `acquire_timeout`; locks that have it: ",
        ),
        (
            "[lock.ttl-naive]\ndrift_percent = 5",
            "some.toml:3: `ttl-naive` has no setting `drift_percent`; locks that have it: ttl, ",
        ),
        (
            "protocols = [\"two-phase\"]\n[lock]\nlease = \"1s\"\nwithout_lease = true",
            "some.toml:4: `lease` of `two-phase` has no effect when `without_lease` is true",
        ),
        (
            "[lock.two-phase]\nwithout_lease = true\ndrift_percent = 5",
            "some.toml:4: `drift_percent` of `two-phase` has no effect when `without_lease` is",
        ),
    ];
    for (rest, expected) in complaints {
        let complaint = complaint_on_the_shelf(rest);
        assert!(complaint.starts_with(expected), "{complaint}");
    }
}

#[test]
fn an_unknown_key_is_told_beside_those_of_the_locks_that_are_meant() {
    let builtin = KnownLocks::builtin();
    let keys = |lock| {
        let settings = &builtin.get(lock).expect("it is built in").settings;
        let mut keys: Vec<&str> = settings.iter().map(|setting| setting.key.as_str()).collect();
        keys.sort_unstable();
        keys.join(", ")
    };
    for (rest, line, lock) in [
        ("[lock.ttl]\nxyzzy = 1", 3, "ttl"),
        ("[client.1.lock.redlock]\nxyzzy = 1", 3, "redlock"),
        ("protocols = [\"raft\"]\n[lock]\nxyzzy = 1", 4, "raft"),
    ] {
        let expected =
            format!("some.toml:{line}: unknown key `xyzzy`; expected one of: {}", keys(lock));
        assert_eq!(complaint_on_the_shelf(rest), expected);
    }
}

#[test]
fn a_common_setting_that_a_lock_runs_without_is_known() {
    let builtin = KnownLocks::builtin();
    let lacked = |rest: &str, lock| {
        let scenario = Scenario::from_toml("some.toml", &format!("name = \"some\"\n{rest}"));
        let lock = builtin.get(lock).expect("it is built in");
        Vec::from_iter(scenario.expect("it is well formed").settings_lacked_by(lock)).join(", ")
    };
    assert_eq!(lacked("[lock]\nlease = \"4s\"", "ticket"), "lease");
    assert_eq!(lacked("[lock]\nlease = \"4s\"", "ttl"), "");
    assert_eq!(lacked("[lock.ttl]\nlease = \"4s\"", "ticket"), "");
    assert_eq!(lacked("protocols = [\"ttl\"]\n[lock]\nlease = \"4s\"", "ticket"), "");
    assert_eq!(lacked("[lock.ttl-family]\ndrift_percent = 5", "ttl-naive"), "drift_percent");
    let of_one_node = "protocols = [\"ttl\", \"ticket\"]\n[client.1.lock]\nlease = \"4s\"";
    assert_eq!(lacked(of_one_node, "ticket"), "lease");
    let loses = "[lock.ttl]\nlease = \"4s\"\n[client.1.lock.ttl-family]\nlease = \"30s\"";
    assert_eq!((lacked(loses, "ttl").as_str(), lacked(loses, "ttl-naive").as_str()), ("lease", ""));
    let voided = "[lock]\nlease = \"4s\"\n[lock.two-phase]\nwithout_lease = true";
    assert_eq!(lacked(voided, "two-phase"), "lease");
    assert_eq!(lacked("[lock.where-possible]\nlease = \"4s\"", "ticket"), "");
}

#[test]
fn a_value_is_checked_though_no_lock_at_hand_has_its_key() {
    let builtin = KnownLocks::builtin().for_these(&["ticket"]);
    for table in ["lock", "lock.where-possible"] {
        let text = format!("name = \"some\"\n[{table}]\nlease = \"banana\"");
        let wrong = Scenario::from_toml_for("some.toml", &text, &builtin).expect_err("no duration");
        assert!(wrong.to_string().starts_with("some.toml:3: `lease` `banana` is not"), "{wrong}");
    }
}

#[test]
fn what_is_set_where_possible_reaches_each_lock_that_takes_it() {
    let text = "name = \"some\"\n[lock.where-possible]\npersist = \"never\"\nservers = 2\n\
                [lock.ttl]\npersist = \"always\"";
    let scenario = Scenario::from_toml("some.toml", text).expect("it is well formed");
    let builtin = KnownLocks::builtin();
    let value = |lock, key| scenario.lock.of(builtin.get(lock).expect("known")).get(key).cloned();
    assert_eq!(value("redlock", "persist"), Some("never".into()));
    assert_eq!(value("ttl", "persist"), Some("always".into()));
    assert_eq!(value("raft", "persist"), None, "it has no such setting");
    assert_eq!(value("sharded", "servers"), Some(2.into()));
    assert_eq!(value("raft", "servers"), None, "it takes no such number");
    assert_eq!(scenario.clone().checked(&builtin).expect("it can be read back"), scenario);
    let typo = complaint_on_the_shelf("[lock.where-possible]\npersistt = \"never\"");
    assert_eq!(typo, "some.toml:3: unknown key `persistt`; did you mean `persist`?");
}
