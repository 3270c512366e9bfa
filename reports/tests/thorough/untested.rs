//! No command speaks well of what it has not put to the test.

use crate::program::{locklab_in, stderr, stdout};
use tempfile::TempDir;

/// A folder in which commands run one after the other.
struct Folder(TempDir);

impl Folder {
    fn with(files: &[(&str, &str)]) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        for (name, text) in files {
            std::fs::write(folder.path().join(name), text).expect("it can be written");
        }
        Self(folder)
    }

    /// Runs a command that must end with this code and say these words, however its lines are broken.
    #[track_caller]
    fn says(&self, line: &str, code: i32, words: &str) {
        let output = locklab_in(self.0.path(), &line.split(' ').collect::<Vec<_>>());
        let said = stdout(&output) + &stderr(&output);
        assert_eq!(output.status.code(), Some(code), "{said}");
        assert!(said.split_whitespace().collect::<Vec<_>>().join(" ").contains(words), "{said}");
    }
}

/// A keep-alive of etcd comes each third of a lease, so 40 s of 60 are all that an owner can count on.
#[test]
fn a_pause_may_fall_just_before_a_renewal() {
    let here = Folder::with(&[]);
    here.says(
        "run danger-pause etcd --lease 60s --pause 50s --seeds 10",
        0,
        "mutual-exclusion broken",
    );
    here.says(
        "run danger-pause etcd --lease 60s --pause 39s --seeds 10",
        0,
        "mutual-exclusion held",
    );
}

#[test]
fn a_long_job_outlasts_a_longer_lease_too() {
    let line = "run danger-partition zookeeper --lease 60s --seeds 5";
    Folder::with(&[]).says(line, 0, "mutual-exclusion broken");
}

#[test]
fn numbers_that_a_lock_cannot_use_are_refused() {
    let here = Folder::with(&[]);
    here.says("compare kubernetes-lease --lease 50ms", 2, "--lease 50ms");
    here.says("lease etcd --leases 10s --rtt 3s --seeds 1", 3, "not tested");
}

#[test]
fn a_history_without_an_answer_does_not_hold() {
    let line =
        r#"{"client":1,"lock":1,"action":"acquire","called":3,"returned":9,"outcome":"unknown"}"#;
    Folder::with(&[("h.jsonl", line)]).says("judge h.jsonl", 3, "not-exercised");
}

#[test]
fn a_guarantee_that_was_asked_for_must_be_judged() {
    Folder::with(&[]).says(
        "run calm ttl --seeds 2 --guarantee no-double-run",
        3,
        "not exercised or not decided",
    );
}

#[test]
fn runs_that_were_given_up_make_no_baseline_and_can_be_played_again() {
    let here = Folder::with(&[("cut.toml", "name = 'cut'\nmost_events = 300")]);
    let compare = "compare --protocol ttl --seeds 2 --json r.json --scenario";
    here.says(
        &format!("{compare} calm --first-seed 50 --max-events 500"),
        3,
        "--seed 50 --max-events 500",
    );
    here.says(&format!("{compare} cut.toml"), 3, "unknown");
    here.says("gate --baseline b.json --report r.json --update", 2, "the baseline would be empty");
    here.says("load etcd --scenario cut.toml --seeds 1", 3, "stopped early");
}

#[test]
fn a_part_is_not_the_whole() {
    let here = Folder::with(&[]);
    here.says("compare --protocol ttl --scenario calm --shard 1/4 --json r.json", 0, "shard 1/4");
    here.says("report r.json", 3, "only shard 1 of 4");
    here.says("gate --baseline b.json --report r.json --update", 2, "only shard 1/4");
}

#[test]
fn inner_grants_serve_no_arrival() {
    let deep = "name = 'deep'\nclients = 10\ngroup_commit = false\n[workload]\nlocks = 1000\nhold = '100ms'\ndepth = 3";
    let here = Folder::with(&[
        ("deep.toml", deep),
        ("few.toml", "name = 'few'\n[workload]\nsections = 5"),
    ]);
    here.says("load curator --scenario deep.toml --seeds 1 --rate 100", 0, "100 30 %");
    here.says("load curator --scenario few.toml", 2, "`sections`");
}

#[test]
fn a_lock_with_which_no_work_gets_done_is_named() {
    let line = "choose --impact damage --have ttl --pause 4s --hold 60s --seeds 1";
    Folder::with(&[]).says(line, 3, "ttl: Not tested: no work gets done");
}

#[test]
fn a_harmless_fault_does_not_excuse_a_lock_that_is_taken_away() {
    let scenario = r#"
        name = "taken"
        clients = 2
        workload = { hold = "9s" }
        [[fault]]
        when = "500ms"
        duplicate = { percent = 20, for = "20s" }
        [[fault]]
        when = { event = "granted", after = "200ms" }
        end-session = { target = "holder" }
    "#;
    let here = Folder::with(&[("taken.toml", scenario)]);
    for lock in ["etcd", "consul", "hazelcast"] {
        here.says(&format!("run taken.toml {lock}"), 0, "lease-kept broken");
    }
}

#[test]
fn a_search_can_be_given_another_budget() {
    let search = "search --protocol ttl --runs 4 --quiet --max-events 50";
    Folder::with(&[]).says(search, 3, "the limit of 50 events");
}

#[test]
fn who_says_that_it_is_a_mutex_is_not_told_that_it_may_be_a_semaphore() {
    let holds = |process| {
        let head = format!(":f :acquire :process {process} :value 1");
        format!("{{:type :invoke {head}}} {{:type :ok {head}}}\n")
    };
    let here = Folder::with(&[("two.edn", &(holds(0) + &holds(1)))]);
    here.says("judge two.edn", 3, "may belong to a semaphore");
    here.says("judge two.edn --as mutex", 1, "linearizable broken");
}

#[test]
fn an_untested_lock_has_the_same_exit_code_in_built_in_and_user_scenarios() {
    let jump =
        "name = 'jump'\n[[fault]]\nwhen = '1s'\nclock-jump = { target = 'servers', by = '+11s' }";
    let goal = "name = 'goal'\n[sometimes]\nlease-expired-under-holder = true";
    let here = Folder::with(&[("jump.toml", jump), ("goal.toml", goal)]);
    for scenario in ["clock-jump-forward", "jump.toml"] {
        here.says(&format!("run {scenario} ticket -q"), 3, "mutual-exclusion not-exercised");
    }
    for scenario in ["gc-pause-past-lease", "goal.toml"] {
        here.says(&format!("run {scenario} ticket --seeds 2 -q"), 3, "mutual-exclusion held");
    }
}

#[test]
fn the_summary_of_an_untested_lock_agrees_with_the_exit_code() {
    let compare = "compare --scenario clock-freeze --protocol raft --seeds 3";
    Folder::with(&[]).says(compare, 3, "was not tested by any scenario");
}

#[test]
fn a_fault_that_cannot_apply_is_rejected() {
    let deleted = "name = 'deleted'\n[[fault]]\nwhen = '1s'\ndelete-lock = { target = 'holder' }";
    let here = Folder::with(&[("deleted.toml", deleted)]);
    here.says("run deleted.toml ticket", 2, "fault 1 (delete-lock) cannot apply");
    here.says("compare --protocol ttl --scenario partition-halves", 2, "needs 3 servers");
}

#[test]
fn a_witness_confirms_an_expected_violation_that_few_seeds_miss() {
    let here = Folder::with(&[]);
    here.says("run clock-rate-minority redlock --seeds 2 -q", 0, "needs another seed");
    let compare = "compare --protocol redlock --scenario clock-rate-minority --seeds 2 --quiet";
    for (options, file) in [("", "whole"), (" --shard 1/2", "one"), (" --shard 2/2", "two")] {
        here.says(&format!("{compare}{options} --json {file}.json"), 0, "seeds");
    }
    here.says("merge one.json two.json --output merged.json", 0, "");
    here.says("report merged.json --html merged.html", 0, "");
    let read = |name| std::fs::read_to_string(here.0.path().join(name)).expect("it was written");
    assert_eq!(read("merged.json"), read("whole.json"));
}
