//! A mistake in a scenario file is reported in one line, with its place.

use super::{complaint, known, read};
use locklab_scenarios::scenario::{RunBudget, Scenario};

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
        let budget = RunBudget { max_events: None, max_memory: Some(most) };
        Scenario::from_toml_for("some.toml", &file(8 * 1024 + 1), &known().within(budget))
    };
    assert_eq!(within(9).expect("there is room").max_memory, 9);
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
