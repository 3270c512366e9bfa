//! A scenario file and the value built in Rust are the same.

mod errors;

use super::single_nodes::{first_server, second_client};
use locklab_contract::application::{Arrivals, LockDistribution, LockOrder, Purpose, Workload};
use locklab_contract::contract::{Fencing, Guarantee, Trigger};
use locklab_contract::goal::Goal;
use locklab_contract::id::{ClientId, ServerId};
use locklab_scenarios::scenario::{
    ExpectedVerdict, KnownLocks, LockSettings, Scenario, ScenarioError, at, crash, pause,
};
use locklab_sim::AfterPause;
use locklab_sim::fault::{FaultDuration, FaultSpec, Loss, StrikeTime, Target, Targets};
use locklab_sim::network::{Delay, Link, Network, RoundTrips, Topology};
use std::collections::BTreeMap;
use std::time::Duration;

/// The locks that the files of these tests may name.
pub(crate) fn known() -> KnownLocks<'static> {
    KnownLocks::builtin().only(&["ttl", "redlock"])
}

pub(crate) const WHOLE: &str = r#"
name = "everything-at-once"
about = "Every key of a scenario file."
source = "none"
clients = 4
fencing = "writes"
sync_time = "2ms"
storage_sync_time = "3ms"
service_time = "100us"
group_commit = true
after_pause = "messages-first"
heal_at = "40s"
settle = "1m"
progress_within = "25s"
max_events = 1000000
max_memory = 300
protocols = ["ttl", "redlock"]

[lock]
lease = "8s"
acquire_timeout = "3s"
drift_percent = 5
lock_delay = "12s"
expiry = "monotonic"

[lock.ttl]
persist = "every-second"

[lock.redlock]
servers = 5
restart_delay = "9s"

[client.2]
think = "1s"
hold = { min = "1s", max = "2s" }
retry = "20ms"
works_on = "4s"
reads = 10
sections = 3

[client.2.lock]
lease = "5s"

[server.1.lock.ttl]
expiry = "monotonic"

[workload]
locks = 3
choice = "zipf"
locks_at_once = 2
order = "own"
depth = 1
reads = 30
upgrades = 20
downgrades = true
purpose = "payment"
arrivals = { fixed = "4s" }
think = { min = "100ms", max = "300ms" }
hold = "1s"
retry = "50ms"
storage_timeout = "400ms"
works_on = "3s"
asks_owner = true
skips_locked = true
aged = true
sections = 7

[network]
transport = "connections"
delay = { log-normal = { median = "2ms", sigma_percent = 40, max = "80ms" } }
loss_percent = 1
duplicate_percent = 2

[network.topology]
round_trips = { here = { here = "1ms", there = "80ms" }, there = { there = "2ms" } }
servers = ["here"]
clients = ["here", "there"]
storage = "there"

[[network.link]]
from = "client 1"
to = ["storage", "servers"]
delay = "30ms"

[[fault]]
when = { event = "checked", nth = 2, at = "client 1", after = "5ms" }
pause = { target = "subject", for = "15s" }

[[fault]]
when = "3s"
loss = { to = "storage", percent = 50 }

[[fault]]
when = "5s"
crash = { target = "server 1", for = "1s" }

[[fault]]
when = { time = "6s", waits = true }
pause = { target = "holder", for = "1s" }

[expect.ttl]
mutual-exclusion = "broken"
fenced-writes = "held"

[expect.redlock]
token-order = "not-exercised"

[sometimes]
holder-paused = true

[sometimes.ttl]
stale-write-rejected = true
"#;

fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn workload() -> Workload {
    Workload {
        locks: 3,
        choice: LockDistribution::Zipf,
        locks_at_once: 2,
        order: LockOrder::Own,
        depth: 1,
        reads: 30,
        upgrades: 20,
        downgrades: true,
        purpose: Some(Purpose::Payment),
        arrivals: Arrivals::Fixed(seconds(4)),
        think: (millis(100)..=millis(300)).into(),
        hold: seconds(1).into(),
        retry: millis(50).into(),
        storage_timeout: millis(400),
        works_on: millis(3000),
        asks_owner: true,
        skips_locked: true,
        sections: Some(7),
        aged: true,
        own: BTreeMap::new(),
    }
}

fn topology() -> Topology {
    let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let times = |times: &[(&str, u64)]| {
        times.iter().map(|(to, time)| ((*to).to_owned(), millis(*time))).collect()
    };
    let here = ("here".to_owned(), times(&[("here", 1), ("there", 80)]));
    let there = ("there".to_owned(), times(&[("there", 2)]));
    Topology {
        round_trips: RoundTrips::Own([here, there].into()),
        servers: names(&["here"]),
        clients: names(&["here", "there"]),
        storage: "there".to_owned(),
    }
}

fn network() -> Network {
    Network {
        transport: locklab_sim::network::Transport::Connections,
        delay: Delay::LogNormal { median: millis(2), sigma_percent: 40, max: millis(80) },
        loss_percent: 1,
        duplicate_percent: 2,
        topology: Some(topology()),
        links: vec![Link {
            from: Target::Client(ClientId(1)).into(),
            to: Targets(vec![Target::Storage, Target::Servers]),
            delay: Delay::Constant(millis(30)),
            loss_percent: 0,
            duplicate_percent: 0,
        }],
    }
}

fn built() -> Scenario {
    let client = Target::Client(ClientId(1));
    let checked =
        StrikeTime::Event { event: Trigger::Checked, nth: 2, at: client.into(), after: millis(5) };
    let lossy = Loss {
        from: Targets::default(),
        to: Target::Storage.into(),
        percent: 50,
        lasting: FaultDuration::UntilHeal,
    };
    let mut lock = LockSettings::default();
    lock.set("lease", "8s");
    lock.set("acquire_timeout", "3s");
    lock.set("drift_percent", 5);
    lock.set("lock_delay", "12s");
    lock.set("expiry", "monotonic");
    lock.set_of("ttl", "persist", "every-second");
    lock.set_of("redlock", "servers", 5);
    lock.set_of("redlock", "restart_delay", "9s");
    Scenario::new("everything-at-once")
        .about("Every key of a scenario file.")
        .source("none")
        .clients(4)
        .fencing(Fencing::Writes)
        .sync_time(millis(2))
        .storage_sync_time(Some(millis(3)))
        .service_time(Delay::Constant(Duration::from_micros(100)))
        .group_commit(true)
        .after_pause(AfterPause::MessagesFirst)
        .max_events(1_000_000)
        .max_memory(300)
        .heal_at(seconds(40))
        .settle(seconds(60))
        .progress_within(seconds(25))
        .only_for("ttl")
        .only_for("redlock")
        .lock(lock)
        .client(ClientId(2), second_client())
        .server(ServerId(1), first_server())
        .workload(workload())
        .network(network())
        .fault(checked, pause(Target::Subject, seconds(15)))
        .fault(at(seconds(3)), FaultSpec::Loss(lossy))
        .fault(at(seconds(5)), crash(Target::Server(ServerId(1)), seconds(1)))
        .fault(StrikeTime::WhenPossible(at(seconds(6)).into()), pause(Target::Holder, seconds(1)))
        .expect("ttl", Guarantee::MutualExclusion, ExpectedVerdict::Broken)
        .expect("ttl", Guarantee::FencedWrites, ExpectedVerdict::Held)
        .expect("redlock", Guarantee::TokenOrder, ExpectedVerdict::NotExercised)
        .sometimes(Goal::HolderPaused)
        .sometimes_of("ttl", Goal::StaleWriteRejected)
}

/// Reads a scenario file.
pub(crate) fn read(text: &str) -> Result<Scenario, ScenarioError> {
    Scenario::from_toml_for("some.toml", text, &known())
}

#[test]
fn a_file_and_the_value_built_in_rust_are_the_same() {
    assert_eq!(read(WHOLE).expect("it is well written"), built());
}

#[test]
fn a_file_with_a_name_alone_is_a_calm_scenario() {
    assert_eq!(read("name = \"calm\"").expect("a name is enough"), Scenario::new("calm"));
}

#[test]
fn what_is_written_down_reads_back_the_same() {
    for scenario in [built(), Scenario::new("calm")] {
        let again = scenario.clone().checked(&known()).expect("it was well written");
        assert_eq!(again, scenario);
    }
}

#[test]
fn a_schedule_is_written_down_and_has_an_interval() {
    let workload = |every| format!("[workload]\narrivals = {{ scheduled = \"{every}\" }}");
    let scheduled = read(&format!("name = \"some\"\n{}", workload("10s"))).expect("it is right");
    assert_eq!(scheduled.workload.arrivals, Arrivals::Scheduled(seconds(10)));
    assert_eq!(scheduled.clone().checked(&known()).expect("it was right"), scheduled);
    let without_end = "some.toml:3: the period of scheduled `arrivals` must be greater than zero";
    assert_eq!(complaint(&workload("0s")), without_end);
}

#[test]
fn what_is_built_in_rust_keeps_the_same_rules() {
    let error = Scenario::new("lonely").clients(0).checked(&known()).expect_err("nobody");
    assert!(error.to_string().starts_with("scenario lonely:"), "{error}");
    assert_eq!(error.message(), "`clients` is 0, but must be at least 1");
}

#[test]
fn targets_accept_the_node_names_that_stories_print() {
    let with = |from: &str, to: &str| {
        let cut = format!("cut = {{ from = '{from}', to = '{to}' }}");
        read(&format!("name = 'some'\n[[fault]]\nwhen = '1s'\n{cut}")).expect("valid").faults
    };
    assert_eq!(with("c2", "s1"), with("client 2", "server 1"));
}

/// The complaint about a file that begins with a good name.
pub(crate) fn complaint(rest: &str) -> String {
    let text = format!("name = \"some\"\n{rest}");
    read(&text).expect_err("something is wrong with it").to_string()
}

#[test]
fn min_and_max_keys_are_aliases_of_the_original_spellings() {
    let file = "name = 'some'\nmax_events = 70\nmax_memory = 9\n\
                service_time = { exponential = { mean = '1ms', max = '4ms' } }\n\
                [workload]\nhold = { min = '1s', max = '2s' }\n\
                [network]\ndelay = { uniform = { min = '1ms', max = '9ms' } }\n";
    let read = |text: &str| Scenario::from_toml("some.toml", text).expect("it is valid");
    let scenario = read(file);
    assert_eq!((scenario.max_events, scenario.max_memory), (70, 9));
    assert_eq!(scenario.workload.hold.longest, Duration::from_secs(2));
    assert_eq!(scenario, read(&file.replace("min", "least").replace("max", "most")));
}
