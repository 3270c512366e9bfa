//! A pass needs all of its evidence, and an excuse covers only its own cause.

use crate::program::{locklab_in, stderr, stdout};
use std::fs;
use std::path::Path;

/// Runs a command line that must end with this code, and returns its output on one line.
#[track_caller]
pub(crate) fn run(directory: &Path, code: i32, line: &str) -> String {
    let output = locklab_in(directory, &Vec::from_iter(line.split(' ')));
    let text = stdout(&output) + &stderr(&output);
    assert_eq!(output.status.code(), Some(code), "{line}: {text}");
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn with_file(name: &str, text: &str) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join(name), text).unwrap();
    directory
}

const LOSSY: &str = "name = \"lossy\"\n[lock]\npersist = \"never\"\n";

#[test]
fn an_ignored_setting_is_in_every_format_of_every_later_command() {
    let directory = with_file("lossy.toml", LOSSY);
    let directory = directory.path();
    let compare = "compare raft --scenario lossy.toml --seeds 2";
    run(directory, 3, &format!("{compare} --json whole.json"));
    for shard in [1, 2] {
        run(directory, 3, &format!("{compare} --shard {shard}/2 --json {shard}.json"));
    }
    let files = "--junit out.xml --markdown out.md";
    run(directory, 3, "gate --baseline base.json --report whole.json --update");
    for line in [
        format!("{compare} {files} --html out.html"),
        format!("report whole.json {files} --html out.html"),
        format!("merge 1.json 2.json -o merged.json {files}"),
        format!("gate --baseline base.json {files}"),
        format!("gate --baseline base.json --report whole.json {files}"),
    ] {
        let text = run(directory, 3, &line);
        assert!(text.contains("`persist` of lossy.toml was not applied to raft"), "{line}: {text}");
        for name in ["out.xml", "out.md", "out.html"].into_iter().filter(|it| line.contains(it)) {
            let page = fs::read_to_string(directory.join(name)).unwrap();
            assert!(page.contains("was not applied to raft"), "{line}: {page}");
            assert!(name != "out.xml" || page.contains("errors=\"1\""), "{line}: {page}");
            fs::remove_file(directory.join(name)).unwrap();
        }
    }
    let [whole, merged] = ["whole.json", "merged.json"].map(|it| fs::read(directory.join(it)));
    assert_eq!(whole.unwrap(), merged.unwrap());
    run(directory, 0, "compare ttl --scenario lossy.toml --seeds 2");
}

#[test]
fn a_system_file_that_is_not_applied_in_full_cannot_pass() {
    let directory = with_file("lossy.toml", LOSSY);
    let directory = directory.path();
    fs::write(directory.join("strict.toml"), "require = [\"no-lost-update\"]").unwrap();
    fs::write(directory.join("lease.toml"), "[lock]\nlease = \"4s\"").unwrap();
    for (line, key) in [
        ("run calm raft --system lossy.toml", "persist"),
        ("run calm ttl --system strict.toml", "require"),
        ("run calm ticket --system lease.toml", "lease"),
        ("load ticket --rate 2 --seeds 1 --system lossy.toml", "persist"),
        ("lease ttl --leases 2s --seeds 1 --system strict.toml", "require"),
    ] {
        run(directory, 3, &format!("{line} --json out.json"));
        let json = fs::read_to_string(directory.join("out.json")).unwrap();
        let json: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!(json["gaps"][0]["key"], key, "{line}");
    }
    run(directory, 0, "compare ttl ticket --scenario calm --seeds 1 --system lease.toml");
}

#[test]
fn load_passes_only_if_the_baseline_has_every_curve() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let load = "load ttl --rate 2 --seeds 1 --scenario calm";
    run(directory, 0, &format!("{load} --json base.json"));
    assert!(run(directory, 0, &format!("{load} --baseline base.json")).contains("No regressions"));
    let text = run(directory, 3, &format!("{load} ticket --baseline base.json"));
    assert!(text.contains("no measurement of ticket") && !text.contains("No regr"), "{text}");
    let whole = fs::read_to_string(directory.join("base.json")).unwrap();
    fs::write(directory.join("part.json"), whole.replacen('{', "{\"missing\":1,", 1)).unwrap();
    assert!(run(directory, 2, &format!("{load} --baseline part.json")).contains("interrupted"));
}

#[test]
fn a_lock_on_redis_batches_its_syncs_unless_a_file_says_otherwise() {
    let directory = with_file("serial.toml", "name = \"serial\"\ngroup_commit = false");
    fs::write(directory.path().join("plain.toml"), "name = \"plain\"").unwrap();
    let load = |rest| run(directory.path(), 0, &format!("load --rate 2 --seeds 1 {rest}"));
    assert!(load("ttl redlock").contains("Syncs are batched."));
    assert!(load("ttl etcd --scenario plain.toml").contains("Syncs are batched."));
    assert!(load("ttl etcd --scenario serial.toml").contains("Syncs are not batched."));
}

#[test]
fn an_expected_violation_must_go_away_without_its_fault() {
    let scenario = |hold| {
        format!(
            "name = \"paused\"\nfencing = \"none\"\n[workload]\nhold = \"{hold}\"\n\
             [[fault]]\nwhen = {{ event = \"checked\" }}\npause = {{ target = \"subject\", for = \"15s\" }}\n\
             [lock]\npersist = \"always\"\n[expect.ttl-naive]\nmutual-exclusion = \"broken\"\n"
        )
    };
    let directory = with_file("short.toml", &scenario("1s"));
    let directory = directory.path();
    fs::write(directory.join("long.toml"), scenario("12s")).unwrap();
    for command in ["run FILE ttl-naive", "compare ttl-naive --seeds 3 --scenario FILE"] {
        run(directory, 0, &command.replace("FILE", "short.toml"));
        let text = run(directory, 1, &command.replace("FILE", "long.toml"));
        assert!(
            text.contains("the faults do not explain the violation of mutual-exclusion"),
            "{text}"
        );
    }
}
