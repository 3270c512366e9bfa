//! A scenario file and the value built in Rust are the same, and whatever is wrong with a file is
//! said in one line with its place.

use super::single_nodes::{first_server, second_client};
use locklab_protocols::application::{Arrivals, LockDistribution, LockOrder, Purpose, Workload};
use locklab_protocols::contract::{Fencing, Guarantee, Trigger};
use locklab_protocols::id::{ClientId, ServerId};
use locklab_protocols::spec::Goal;
use locklab_scenarios::scenario::{
    ExpectedVerdict, KnownLocks, LockSettings, RunBudget, Scenario, ScenarioError, at, crash, pause,
};
use locklab_sim::AfterPause;
use locklab_sim::fault::{FaultDuration, FaultSpec, Loss, StrikeTime, Target, Targets};
use locklab_sim::network::{Delay, Link, Network, RoundTrips, Topology};
use std::collections::BTreeMap;
use std::time::Duration;

/// The locks that the files of these tests may name.
pub(crate) fn known() -> KnownLocks<'static> {
    KnownLocks::shelf().only(&["ttl", "redlock"])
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
most_events = 1000000
most_memory = 300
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
hold = { least = "1s", most = "2s" }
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
think = { least = "100ms", most = "300ms" }
hold = "1s"
retry = "50ms"
storage_timeout = "400ms"
works_on = "3s"
asks_owner = true
skips_locked = true
aged = true
sections = 7

[network]
delay = { log-normal = { median = "2ms", sigma_percent = 40, most = "80ms" } }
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
        delay: Delay::LogNormal { median: millis(2), sigma_percent: 40, most: millis(80) },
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
        .most_events(1_000_000)
        .most_memory(300)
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
fn an_unknown_key_names_the_one_that_was_meant() {
    let complaints = [
        ("clinets = 2", "some.toml:2: unknown key `clinets`; did you mean `clients`?"),
        (
            "clients = 2\n\n[workload]\nthikn = \"1s\"",
            "some.toml:5: unknown key `thikn`; did you mean `think`?",
        ),
        ("[lock]\nleese = \"1s\"", "some.toml:3: unknown key `leese`; did you mean `lease`?"),
        (
            "[network]\nlos_percent = 1",
            "some.toml:3: unknown key `los_percent`; did you mean `loss_percent`?",
        ),
        (
            "[[fault]]\nwhen = \"1s\"\npuase = { target = \"holder\" }",
            "some.toml:4: unknown key `puase`; did you mean `pause`?",
        ),
        (
            "[[fault]]\nwhen = \"1s\"\npause = { targte = \"holder\" }",
            "some.toml:4: unknown key `targte`; did you mean `target`?",
        ),
    ];
    for (rest, expected) in complaints {
        assert_eq!(complaint(rest), expected);
    }
}

#[test]
fn a_name_is_asked_for_and_must_be_one() {
    let missing = read("clients = 2").expect_err("no name").to_string();
    assert_eq!(missing, "some.toml:1: missing key `name`");
    let bad = read("name = \"GC pause\"").expect_err("a bad name").to_string();
    assert_eq!(bad, "some.toml:1: `GC pause` is not a valid scenario name");
}

#[test]
fn durations_are_durations() {
    let complaints = [
        (
            "heal_at = \"-3s\"",
            "some.toml:2: the duration `-3s` is negative; use a value such as `15s`",
        ),
        (
            "[workload]\nhold = \"-3s\"",
            "some.toml:3: the duration `-3s` is negative; use a value such as `15s`",
        ),
        (
            "[[fault]]\nwhen = \"1s\"\npause = { target = \"holder\", for = 15 }",
            "some.toml:4: `for` needs a unit and quotes, such as \"15s\"",
        ),
        (
            "[[fault]]\nat = \"45s\"\npause = { target = \"holder\" }",
            "some.toml:3: `at` does not set the time of a fault; write `when = \"45s\"`",
        ),
        (
            "[[fault]]\nwhen = { at = \"45s\" }\npause = { target = \"holder\" }",
            "some.toml:3: `at` does not set the time of a fault; write `when = \"45s\"`",
        ),
        (
            "[[fault]]\nwhen = \"1s\"\npause = { target = \"s0\" }",
            "some.toml:4: `s0` is not a node; numbers start at 1",
        ),
        (
            "settle = \"soon\"",
            "some.toml:2: `soon` is not a duration; use a value such as \
             `250ms`, `15s` or `1m 30s`",
        ),
        (
            "[workload]\nhold = { least = \"2s\", most = \"1s\" }",
            "some.toml:3: `min` is greater than `max`",
        ),
        (
            "[workload]\nhold = 3",
            "some.toml:3: `hold` must be a duration such as \"200ms\" \
             or { min = \"100ms\", max = \"500ms\" }",
        ),
    ];
    for (rest, expected) in complaints {
        assert_eq!(complaint(rest), expected);
    }
}

#[test]
fn there_is_somebody_and_something_to_do() {
    let complaints = [
        ("clients = 0", "some.toml:2: `clients` is 0, but must be at least 1"),
        ("servers = 0", "some.toml:2: `servers` is 0, but must be at least 1"),
        ("clients = -1", "some.toml:2: `clients` is -1, but must be an integer from 1 to 10000"),
        ("[workload]\nlocks = 0", "some.toml:3: `locks` is 0, but must be at least 1"),
        ("[workload]\nlocks_at_once = 2", "some.toml:3: `locks_at_once` (2) exceeds `locks` (1)"),
        (
            "[workload]\nstorage_timeout = \"0s\"",
            "some.toml:3: `storage_timeout` is zero, so requests would be retried endlessly",
        ),
        (
            "[lock]\nlease = \"0s\"",
            "some.toml:3: `lease` is \"0s\", but must be a duration from 1ms to 365days",
        ),
        (
            "[lock]\ndrift_percent = 100",
            "some.toml:3: `drift_percent` is 100, but must be an integer from 0 to 99",
        ),
    ];
    for (rest, expected) in complaints {
        assert_eq!(complaint(rest), expected);
    }
}

#[test]
fn a_scenario_that_has_no_room_in_its_memory_is_refused() {
    let file = |clients: u64| format!("name = \"some\"\nmost_memory = 8\nclients = {clients}\n");
    assert!(read(&file(8 * 1024)).is_ok());
    let refused = read(&file(8 * 1024 + 1)).expect_err("too many");
    let expected =
        "some.toml:3: `clients` is 8193, which needs at least 9 MiB of memory, but the limit is 8";
    assert_eq!(refused.to_string(), expected);
    let help = miette::Diagnostic::help(&refused).expect("it can be helped").to_string();
    assert_eq!(help, "raise `max_memory` in the file or `--max-memory` on the command line");
    // Whoever runs it has the last word.
    let within = |most| {
        let budget = RunBudget { most_events: None, most_memory: Some(most) };
        Scenario::from_toml_for("some.toml", &file(8 * 1024 + 1), &known().within(budget))
    };
    assert_eq!(within(9).expect("there is room").most_memory, 9);
    assert!(within(7).is_err());
    // As many clients as there may be have room in the usual memory.
    assert!(read("name = \"some\"\nclients = 10000\n").is_ok());
}

#[test]
fn values_come_from_their_list() {
    let complaints = [
        (
            "fencing = \"write\"",
            "some.toml:2: unknown value `write` for `fencing`; did you mean `writes`?",
        ),
        (
            "[lock]\nexpiry = \"sundial\"",
            "some.toml:3: `expiry` is \"sundial\", but must be \"monotonic\" or \"wall\"",
        ),
        (
            "fencing = true",
            r#"some.toml:2: `fencing` must be "none", "writes" or "reads-and-writes""#,
        ),
        ("[workload]\nchoice = true", "some.toml:3: expected a name in quotes for `choice`"),
        (
            "[workload]\nchoice = \"zip\"",
            "some.toml:3: unknown value `zip` for `choice`; did you mean `zipf`?",
        ),
    ];
    for (rest, expected) in complaints {
        assert_eq!(complaint(rest), expected);
    }
}

#[test]
fn names_are_known() {
    let complaints = [
        ("protocols = [\"redlok\"]", "some.toml:2: unknown lock `redlok`; did you mean `redlock`?"),
        (
            "[expect.raft]\nprogress = \"held\"",
            "some.toml:2: unknown lock `raft`; expected one of: ttl, redlock",
        ),
        (
            "[expect.ttl]\nmutual-exclusoin = \"held\"",
            "some.toml:3: unknown guarantee `mutual-exclusoin`; did you mean `mutual-exclusion`?",
        ),
        (
            "[expect.ttl]\nmutual-exclusion = \"hold\"",
            "some.toml:3: unknown verdict `hold`; did you mean `held`?",
        ),
        (
            "[sometimes]\nstale-write-rejectd = true",
            "some.toml:3: unknown goal `stale-write-rejectd`; \
             did you mean `stale-write-rejected`?",
        ),
        (
            "[sometimes.ttl]\ncontentoin = true",
            "some.toml:3: unknown goal `contentoin`; did you mean `contention`?",
        ),
        (
            "[sometimes.raft]\ncontention = true",
            "some.toml:2: unknown lock `raft`; expected one of: ttl, redlock",
        ),
        (
            "[sometimes]\ncontention = false",
            "some.toml:3: the goal `contention` can only be `true`; omit the key to disable it",
        ),
        (
            "[sometimes]\ncontention = \"yes\"",
            "some.toml:3: `contention` must be `true` for a goal, or a table of goals for a lock",
        ),
    ];
    for (rest, expected) in complaints {
        assert_eq!(complaint(rest), expected);
    }
}

#[test]
fn a_fault_says_when_and_whom() {
    let complaints = [
        (
            "[[fault]]\nwhen = \"1s\"\npause = { target = \"holdre\" }",
            "some.toml:4: unknown target `holdre`; did you mean `holder`?",
        ),
        (
            "[[fault]]\nwhen = { time = \"1s\", nth = 2 }\npause = { target = \"holder\" }",
            "some.toml:3: `nth`, `at` and `after` require `event` and cannot be used with `time`",
        ),
        (
            "[[fault]]\nwhen = { waits = true }\npause = { target = \"holder\" }",
            "some.toml:3: `when` needs exactly one of `time` and `event`",
        ),
        (
            "[[fault]]\nwhen = { event = \"grantd\" }\npause = { target = \"holder\" }",
            "some.toml:3: unknown event `grantd`; did you mean `granted`?",
        ),
        (
            "[[fault]]\npause = { target = \"holder\" }",
            "some.toml:2: missing key `when`; for example, `when = \"2s\"`",
        ),
        (
            "clients = 2\n[[fault]]\nwhen = \"1s\"\npause = { target = \"client 3\" }",
            "some.toml:3: `client 3` does not exist: the scenario has 2 clients",
        ),
        (
            "[[fault]]\nwhen = \"1s\"\npause = { target = \"subject\" }",
            "some.toml:2: `subject` refers to the node of a trigger event, but this fault has no \
             trigger event",
        ),
        (
            "[[network.link]]\nfrom = \"holder\"\ndelay = \"1s\"",
            "some.toml:2: `holder` cannot be a link endpoint because it changes during the run",
        ),
        (
            "[network]\nloss_percent = 101",
            "some.toml:3: `loss_percent` is 101, but must be a percentage from 0 to 100",
        ),
    ];
    for (rest, expected) in complaints {
        assert_eq!(complaint(rest), expected);
    }
}

#[test]
fn a_fault_heals() {
    let complaints = [
        (
            "[[fault]]\nwhen = \"30s\"\npause = { target = \"holder\", for = \"1s\" }",
            "some.toml:2: the pause would start at 30s, but all faults are healed at 30s",
        ),
        (
            "[[fault]]\nwhen = \"20s\"\npause = { target = \"holder\", for = \"15s\" }",
            "some.toml:2: the pause would last until 35s, but all faults are healed at 30s",
        ),
        (
            "[[fault]]\nwhen = \"20s\"\npause = { target = \"holder\", for = \"ever\" }",
            "some.toml:2: a pause cannot have `for = \"ever\"`; only these faults can be \
             permanent: crash, cut, partition",
        ),
        ("heal_at = \"0s\"", "some.toml:2: `heal_at` is zero, so no fault can be injected"),
        (
            "settle = \"20s\"",
            "some.toml:2: `progress_within` is 30s, but the run ends 20s after faults are healed",
        ),
    ];
    for (rest, expected) in complaints {
        assert_eq!(complaint(rest), expected);
    }
}

#[test]
fn a_text_that_is_no_toml_says_where() {
    let complaints = [
        ("clients = \n", "some.toml:2: the value is missing"),
        ("clients = 2\nclients = 3", "some.toml:3: duplicate key `clients`"),
    ];
    for (rest, expected) in complaints {
        assert_eq!(complaint(rest), expected);
    }
}

#[test]
fn a_file_that_cannot_be_read_says_so() {
    let missing = std::path::Path::new("no/such/scenario.toml");
    let error = Scenario::load(missing, &known()).expect_err("there is none");
    assert_eq!(
        error.to_string(),
        "no/such/scenario.toml: cannot be read: No such file or directory (os error 2)"
    );
    let directory = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    assert!(Scenario::load(directory, &known()).is_err());
}

#[test]
fn an_error_shows_its_place() {
    let error = read("name = \"some\"\nclients = 0\n").expect_err("nobody is there");
    let mut shown = String::new();
    miette::NarratableReportHandler::new().render_report(&mut shown, &error).expect("it is text");
    let expected = "some.toml:2: `clients` is 0, but must be at least 1
    Diagnostic severity: error
Begin snippet for some.toml starting at line 1, column 1

snippet line 1: name = \"some\"
snippet line 2: clients = 0
    label at line 2, column 11: here
diagnostic help: a scenario needs at least one client
";
    assert_eq!(shown, expected);
}

#[test]
fn min_and_max_keys_are_aliases_of_the_original_spellings() {
    let file = "name = 'some'\nmax_events = 70\nmax_memory = 9\n\
                service_time = { exponential = { mean = '1ms', max = '4ms' } }\n\
                [workload]\nhold = { min = '1s', max = '2s' }\n\
                [network]\ndelay = { uniform = { min = '1ms', max = '9ms' } }\n";
    let read = |text: &str| Scenario::from_toml("some.toml", text).expect("it is valid");
    let scenario = read(file);
    assert_eq!((scenario.most_events, scenario.most_memory), (70, 9));
    assert_eq!(scenario.workload.hold.longest, Duration::from_secs(2));
    assert_eq!(scenario, read(&file.replace("min", "least").replace("max", "most")));
}
