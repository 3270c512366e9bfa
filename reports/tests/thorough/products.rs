//! Product profiles on the command line.

#[cfg(unix)]
mod commands;

use crate::program::{locklab_in, stderr, stdout};

/// Runs a command in a directory with `file.toml`. Returns its exit code and its output as one line.
fn run_with(file: &str, line: &str) -> (i32, String) {
    let directory = tempfile::tempdir().expect("a directory");
    std::fs::write(directory.path().join("file.toml"), file).expect("it is writable");
    let output = locklab_in(directory.path(), &line.split(' ').collect::<Vec<_>>());
    let text = stdout(&output) + &stderr(&output);
    (output.status.code().expect("it exits"), text.split_whitespace().collect::<Vec<_>>().join(" "))
}

#[track_caller]
fn assert_prints(line: &str, code: i32, phrases: &[&str]) -> String {
    let (found, text) = run_with("", line);
    assert_eq!(found, code, "{text}");
    for phrase in phrases {
        assert!(text.contains(phrase), "no `{phrase}` in: {text}");
    }
    text
}

#[test]
fn about_shows_the_profile() {
    let phrases = [
        "Library: Redisson 4",
        "lease = \"30s\" (`Config.java`",
        "Fencing token: None.",
        "Known bugs",
        "Known differences",
        "redisson-on-elasticache",
    ];
    assert_prints("about Redisson --details", 0, &phrases);
    assert_prints(
        "about etcd --details",
        0,
        &["all of 3.4; fixed in 3.5.0", "Mutant E1", "Do not use it when"],
    );
    assert_prints("about chubby", 2, &["not modelled; the closest profile is `consul`"]);
    assert_prints("list products", 0, &["redis-py", "also: elasticache"]);
}

#[test]
fn about_shows_the_differences_that_the_simulator_causes_for_this_product() {
    let heading = "Differences that the simulator causes";
    let sql = assert_prints(
        "about flyway --details",
        0,
        &[heading, "Resource limits:", "Keep-alive probes:"],
    );
    assert!(!sql.contains("Forwarding to the leader:"), "{sql}");
    let raft = assert_prints(
        "about etcd --details",
        0,
        &["Resource limits:", "Forwarding to the leader:"],
    );
    assert!(!raft.contains("Keep-alive probes:"), "{raft}");
}

#[test]
fn results_disclose_what_a_profile_omits() {
    let gap = "Only Quartz's row lock is simulated";
    assert_prints("run calm quartz --quiet", 0, &[gap]);
    assert_prints("compare --protocol quartz --scenario calm --seeds 1 --quiet", 0, &[gap]);
    assert_prints("choose --impact waste --have quartz --seeds 1", 0, &[gap]);
    assert_prints("run calm redisson --quiet", 0, &["the product's default of 30 s"]);
}

#[test]
fn junit_discloses_what_a_profile_omits() {
    let directory = tempfile::tempdir().expect("a directory");
    let line = "compare --protocol quartz --protocol ttl --scenario calm --seeds 1 --junit out.xml";
    locklab_in(directory.path(), &line.split(' ').collect::<Vec<_>>());
    let xml = std::fs::read_to_string(directory.path().join("out.xml")).expect("it was written");
    assert_eq!(xml.matches("<property name=\"caveats\" value=\"Only Quartz").count(), 1, "{xml}");
    assert_eq!(xml.matches("<system-out>Only Quartz").count(), 1, "{xml}");
}

#[test]
fn an_expected_stall_needs_no_second_owner_unless_one_is_required() {
    let file = "name = 'stall'\nheal_at = '30s'\n[lock]\nlease = '1day'\n\
                [[fault]]\nwhen = { event = 'granted' }\ncrash = { target = 'holder', for = '1s' }\n\
                [expect.dynamodb]\nprogress = 'broken'\n";
    let (code, text) = run_with(file, "run file.toml dynamodb --seeds 2");
    assert_eq!(code, 0, "{text}");
    let required = format!("{file}grant-exclusion = 'held'");
    let (code, text) = run_with(&required, "run file.toml dynamodb --seeds 2");
    assert_eq!(code, 3, "{text}");
}

#[test]
fn an_expectation_for_a_product_is_checked() {
    let file = "name = 'billing'\nfencing = 'none'\nheal_at = '90s'\nprotocols = ['redisson']\n\
                [lock]\nlease = '30s'\n\
                [[fault]]\nwhen = { event = 'checked', nth = 2 }\n\
                pause = { target = 'holder', for = '40s' }\n\
                [expect.redisson]\nno-lost-update = 'held'";
    for line in ["run file.toml rlock --seeds 2", "compare --scenario file.toml --seeds 2"] {
        let (code, text) = run_with(file, line);
        assert_eq!(code, 1, "{text}");
        assert!(text.contains("redisson") && !text.contains("ttl-watchdog-silent"), "{text}");
    }
}
