//! Clients that work otherwise than the others, and nodes whose locks are set up otherwise.

use super::scenario_files::{complaint, known, read};
use locklab_contract::contract::{Assumption, Guarantee, Promise};
use locklab_contract::id::ClientId;
use locklab_scenarios::promise;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{
    ClientSettings, KnownLocks, LockSettings, Scenario, ServerSettings,
};
use locklab_sim::Recording;
use std::time::Duration;

const SLOW: Duration = Duration::from_secs(20);

/// The second client of the file with every key.
pub(crate) fn second_client() -> ClientSettings {
    let mut lock = LockSettings::default();
    lock.set("lease", "5s");
    ClientSettings {
        think: Some(Duration::from_secs(1).into()),
        hold: Some((Duration::from_secs(1)..=Duration::from_secs(2)).into()),
        retry: Some(Duration::from_millis(20).into()),
        works_on: Some(Duration::from_secs(4)),
        reads: Some(10),
        sections: Some(3),
        lock,
    }
}

/// The first server of that file.
pub(crate) fn first_server() -> ServerSettings {
    let mut lock = LockSettings::default();
    lock.set_of("ttl", "expiry", "monotonic");
    ServerSettings { lock }
}

fn with_a_slow_client() -> Scenario {
    let slow = ClientSettings { hold: Some(SLOW.into()), ..ClientSettings::default() };
    Scenario::new("one-is-slow").clients(2).client(ClientId(2), slow)
}

#[test]
fn what_is_wrong_with_one_node_is_said_with_its_place() {
    let complaints = [
        ("[client.4]\nhold = \"1s\"", "some.toml:2: client 4 does not exist: the scenario has 3"),
        ("[client.first]\nhold = \"1s\"", "some.toml:2: `first` is not a valid client number"),
        ("[client.01]\nhold = \"1s\"", "some.toml:2: `01` is not a valid client number"),
        ("[server.0.lock]\nlease = \"1s\"", "some.toml:2: `0` is not a valid server number"),
        ("[client.1]\nlocks = 3", "some.toml:3: unknown key `locks`"),
        ("[client.1]\nreads = 101", "some.toml:3: `reads` is 101"),
        ("[client.1.lock]\nlease = \"soon\"", "some.toml:3: `lease` `soon` is not a duration"),
        ("[client.1.lock]\nleese = \"1s\"", "some.toml:3: unknown key `leese`"),
        (
            "[client.1.lock.ttl]\npersist = \"never\"",
            "some.toml:3: `persist` would have no effect here: only servers of `ttl` read it",
        ),
        (
            "[server.1.lock.ttl]\ndrift_percent = 1",
            "some.toml:3: `drift_percent` would have no effect here: only clients of `ttl` read it",
        ),
        (
            "[client.1.lock.redlock]\nservers = 3",
            "some.toml:3: `servers` cannot be set per node; set it in `[lock]`",
        ),
    ];
    for (rest, expected) in complaints {
        let complaint = complaint(rest);
        assert!(complaint.starts_with(expected), "{complaint}");
    }
    let scenario = read("name = \"some\"\n[server.9.lock]\nlease = \"1s\"").expect("a lock may");
    let ttl = Registry::builtin().build("ttl", &scenario).expect("it is known");
    let why = scenario.why_not_for(ttl.as_ref()).expect("it has one server");
    assert!(why.contains("a server that the lock does not have"), "{why}");
}

#[test]
fn one_client_works_as_it_is_told_and_the_others_as_all() {
    let scenario = with_a_slow_client().checked(&known()).expect("it is well made");
    assert_eq!(scenario, with_a_slow_client());
    let workload = scenario.plan().workload;
    assert_eq!(workload.own[&ClientId(2)].hold, SLOW.into());
    assert_eq!(workload.hold, Scenario::default().workload.hold);
    let grants = |scenario: &Scenario| {
        let ttl = Registry::builtin().build("ttl", scenario).expect("it is known");
        ttl.run(scenario, 1, Recording::Nothing).measures.acquire_latencies.count()
    };
    let (slow, even) = (grants(&scenario), grants(&Scenario::new("even").clients(2)));
    assert!(slow * 2 < even, "{slow} grants, and {even} where nobody is slow");
}

#[test]
fn a_promise_looks_at_the_slowest_client() {
    let promise =
        Promise::of(Guarantee::Progress, [Assumption::HoldAtMost(Duration::from_secs(10))]);
    assert!(promise::inside(&promise, &Scenario::new("even")).is_ok());
    let why = promise::inside(&promise, &with_a_slow_client()).expect_err("one is slow");
    assert!(why.to_string().contains("20s"), "{why}");
}

#[test]
fn a_lock_whose_nodes_are_set_up_apart_runs_and_promises_nothing() {
    let builtin = Registry::builtin();
    let build = |text: &str| {
        let scenario = read(&format!("name = \"some\"\n{text}")).expect("it is well written");
        (builtin.build("ttl", &scenario).expect("it is known"), scenario)
    };
    let (alike, all) = build("[lock]\nlease = \"3s\"");
    let (apart, one) = build("[lock]\nlease = \"3s\"\n[client.1.lock]\nlease = \"30s\"");
    assert!(!alike.promises().is_empty() && apart.promises().is_empty());
    let hash = |lock: &dyn locklab_scenarios::any_lock::AnyLock, scenario: &Scenario| {
        lock.run(scenario, 1, Recording::Nothing).hash
    };
    assert_ne!(hash(alike.as_ref(), &all), hash(apart.as_ref(), &one));
    // One that is set up apart, but to the same, makes no difference.
    let (same, said) = build("[lock]\nlease = \"3s\"\n[client.1.lock]\nlease = \"3s\"");
    assert_eq!(hash(alike.as_ref(), &all), hash(same.as_ref(), &said));
}

#[test]
fn a_setting_that_its_node_does_not_read_is_a_warning_with_line_and_fix() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let file = directory.path().join("some.toml");
    let warnings = |name: &str, tables: &str| {
        let text = format!("name = 'some'\n[lock]\nlease = '5s'\n{tables}");
        std::fs::write(&file, &text).expect("it is writable");
        let locks = Registry::builtin();
        let lock = locks.entry(name).expect("a known lock").description();
        let known = KnownLocks::builtin().for_these(&[lock.name]);
        let scenario = Scenario::from_toml_for("some.toml", &text, &known).expect("it is valid");
        let effective = scenario.clone().effective_for(lock);
        assert_eq!(effective.setting_warnings(&file, &[lock]), [""; 0]);
        let prefix = format!("{}:", file.display());
        scenario.setting_warnings(&file, &[lock]).join("\n").replace(&prefix, "")
    };
    assert_eq!(
        warnings("ttl", "[client.1.lock]\nlease = '4s'\n[server.1.lock]\nlease = '3s'"),
        "7: `lease` has no effect on server 1: only clients of `ttl` read it\n\
         help: set it in `[client.N.lock]`, or for all nodes in `[lock]`"
    );
    assert_eq!(
        warnings("redisson", "[client.2.lock.redisson]\nreentrant = false"),
        "5: `reentrant` has no effect on client 2: all nodes of `redisson` share one value\n\
         help: set it in `[lock]`"
    );
    for (name, node, setting, is_ignored) in [
        ("etcd", "server", "lease = '4s'", true),
        ("zookeeper", "server", "lease = '4s'", true),
        ("consul", "server", "lease = '20s'", true),
        ("dynamodb", "server", "lease = '4s'", true),
        ("postgres", "server", "client_keepalive = '4s'", true),
        ("postgres", "client", "acquire_timeout = '4s'", true),
        ("etcd", "client", "lease = '4s'", false),
        ("raft", "server", "lease = '4s'", false),
        ("postgres", "server", "acquire_timeout = '4s'", false),
    ] {
        let text = warnings(name, &format!("[{node}.1.lock]\n{setting}"));
        assert_eq!(text.contains(&format!("no effect on {node} 1")), is_ignored, "{name}: {text}");
    }
    let two_tables = "[server.1.lock.ttl]\nlease = '3s'\n[server.1.lock.shedlock]\nlease = '3s'";
    assert!(warnings("cron", two_tables).starts_with("7: `lease`"));
    let timeouts = |side| warnings("shedlock", &format!("[{side}.1.lock]\ntimeouts = 'product'"));
    assert!(timeouts("server").starts_with("5: `timeouts` has no effect on server 1"));
    assert_eq!(timeouts("client"), "");
}
