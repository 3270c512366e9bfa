//! `--adapter` from the command line, with the lock of `examples/small-lock.rs`.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod claims;
mod scripts;
mod starts;
mod test_command;

use crate::outcomes::cell;
use locklab_formats::report::Report;
use locklab_scenarios::questions::{Case, Question};
use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

const PROGRAM: &str = env!("CARGO_BIN_EXE_locklab");

/// A short scenario in which the holder pauses for longer than its lease.
const PAUSE: &str = r#"
name = "pause"
fencing = "none"
heal_at = "4s"
settle = "3s"
progress_within = "2s"
[lock]
lease = "1s"
[[fault]]
when = { event = "checked" }
pause = { target = "subject", for = "2500ms" }
"#;

/// A directory with an adapter in `small/`, its server recipe, and `pause.toml`.
struct Project(tempfile::TempDir);

impl Project {
    /// `script` is a shell command that runs the adapter, with the small lock's program as `$0`.
    /// The adapter promises mutual exclusion during pauses of any length, which is wrong.
    fn new(script: &str) -> Self {
        let project = Self(tempfile::tempdir().unwrap());
        let program = crate::small_lock::small_lock();
        for directory in ["small", "tmp"] {
            fs::create_dir(project.path(directory)).unwrap();
        }
        let adapter = format!(
            r#"name = "small"
            command = ["sh", "-c", {script:?}, {program:?}]
            servers = [{:?}]
            [[promise]]
            guarantee = "mutual-exclusion"
            assumes = {{ hold-at-most = "60% of the lease", delay-at-most = "10% of the lease" }}"#,
            project.path("servers.toml")
        );
        let servers = format!(
            r#"name = "one"
            [[process]]
            name = "small"
            version = ["true"]
            start = [{program:?}, "server", "{{port}}"]
            ready = {{ ask = "owner x\n", hears = "-" }}"#
        );
        project.write("small/adapter.toml", &adapter);
        project.write("servers.toml", &servers);
        project.write("pause.toml", PAUSE);
        project
    }

    fn plain() -> Self {
        Self::new("exec $0 adapter")
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    /// Runs Locklab in a subdirectory, checks its exit code and that it cleans up, and returns its
    /// output with single spaces.
    fn run_in(&self, directory: &str, arguments: &str, code: i32) -> String {
        let mut command = Command::new(PROGRAM);
        command.args(arguments.split(' ')).current_dir(self.path(directory)).stdin(Stdio::null());
        command.env("TMPDIR", self.path("tmp")).env("XDG_CACHE_HOME", self.path("cache"));
        let output = command.output().unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert_eq!(output.status.code(), Some(code), "{arguments}:\n{text}");
        assert_eq!(fs::read_dir(self.path("tmp")).unwrap().count(), 0, "files were left behind");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    fn run(&self, arguments: &str, code: i32) -> String {
        self.run_in(".", arguments, code)
    }
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in: {text}");
    }
}

#[test]
fn the_story_shows_the_lost_update_with_requests_and_stderr() {
    let project =
        Project::new(r#"while read -r it; do echo busy >&2; echo "$it"; done | $0 adapter"#);
    let story = project.run("run pause.toml --adapter small", 1);
    assert_contains(&story, &["take L1 c1-1 1000", "stderr: busy", "overwriting version"]);
}

#[test]
fn a_seed_gives_the_same_trace_from_any_directory() {
    let project = Project::plain();
    project.run("run pause.toml --adapter small --seed 7 --trace one", 1);
    project.run_in("small", "run ../pause.toml --adapter . --seed 7 --trace ../two", 1);
    project.run("run pause.toml --adapter small --seed 8 --trace other", 1);
    assert!(project.read("one") == project.read("two"));
    assert!(project.read("one") != project.read("other"));
}

#[test]
fn a_failure_that_does_not_repeat_is_reported_with_the_first_different_call() {
    // After `init`, the adapter depends on a file, which outlives the run only on request.
    let project =
        Project::new(r#"read -r it; echo x >> runs; cat runs >&2; (echo "$it"; cat) | $0 adapter"#);
    let output = project.run("run pause.toml --adapter small --quiet", 1);
    assert!(!output.contains("not reproducible") && !project.path("small/runs").exists());

    project.write(
        "servers.toml",
        &format!("real_paths = ['small']\n{}", project.read("servers.toml")),
    );
    let output = project.run("run pause.toml --adapter small --quiet", 1);
    assert_contains(&output, &["the run is not deterministic: ", "(not reproducible"]);
}

#[test]
fn a_server_that_fails_to_start_shows_its_first_error_and_its_log() {
    let project = Project::plain();
    let start = "start = ['sh', '-c', 'echo ERROR: no licence; seq 100; exec cat /sys/absent']\n#";
    project.write("servers.toml", &project.read("servers.toml").replace("start =", start));
    let log = "cache/locklab/logs/small-1.log";
    let parts = ["first error: ERROR: no licence", "in virtual time: /sys/absent", log];
    assert_contains(&project.run("run pause.toml --adapter small", 2), &parts);
    assert_contains(&project.read(log), &["licence\n1\n2\n", "\n100\n"]);
}

#[test]
fn the_setup_of_the_servers_precedes_the_clients_in_both_modes() {
    let project = Project::plain();
    let servers = project.read("servers.toml");
    let setup = |end: &str| {
        let take =
            "exec 3<> /dev/tcp/127.0.0.1/{port}; echo take L1 setup 999999 >&3; head -n1 <&3";
        let text = format!("setup = [['bash', '-c', '{take}; {end}']]\n{servers}");
        project.write("servers.toml", &text);
    };
    project.write(
        "calm.toml",
        "name = 'quiet'\nheal_at = '1s'\nsettle = '2s'\nprogress_within = '1s'",
    );
    for (command, code, message) in [
        ("run calm.toml --adapter small", 3, "no lock was granted"),
        ("real small --scenario calm.toml", 3, "no client acquired the lock"),
    ] {
        setup("true");
        assert_contains(&project.run(command, code), &[message]);
        setup("echo no schema >&2; false");
        assert_contains(&project.run(command, 2), &["setup", "no schema"]);
    }
}

#[test]
fn a_run_without_a_grant_is_not_a_pass() {
    let project = Project::new("exec $0 adapter --mistake says-nothing");
    project.write("calm.toml", "name = \"quiet\"\nheal_at = \"1s\"\n");
    let output = project.run("run calm.toml --adapter small", 3);
    assert_contains(&output, &["no lock was granted"]);
}

#[test]
fn a_release_that_fails_without_a_fault_is_not_a_pass() {
    let project = Project::new("exec $0 adapter --mistake release-raises");
    project.write("calm.toml", "name = \"quiet\"\nheal_at = \"1s\"\n");
    for (arguments, code) in [("run calm.toml --adapter small", 3), ("test small --runs 30", 2)] {
        assert_contains(&project.run(arguments, code), &["release", "NameError: oops"]);
    }
}

#[test]
fn an_adapter_that_exits_or_floods_is_named() {
    for (mistake, message) in [("exits", "exited unexpectedly"), ("floods", "floods its")] {
        let project = Project::new(&format!("exec $0 adapter --mistake {mistake}"));
        let code = if mistake == "exits" { 3 } else { 2 };
        let output = project.run("run pause.toml --adapter small", code);
        assert_contains(&output, &["adapter `small`", message]);
    }
}

#[test]
fn a_missing_package_comes_with_its_fix() {
    let project = Project::new("echo \"Error: Cannot find module 'redlock'\" >&2; exit 1");
    for (arguments, code) in [("test small", 2), ("adapter check small", 1)] {
        assert_contains(
            &project.run(arguments, code),
            &["'redlock' install the package", "NODE_PATH"],
        );
    }
}

#[test]
fn both_modes_reject_an_unsupported_fault_by_name() {
    let project = Project::plain();
    let fault = "[[fault]]\nwhen = \"1s\"\ndisk-lie = { target = \"servers\", for = \"1s\" }";
    project.write("stall.toml", &format!("name = \"stall\"\n{fault}"));
    for arguments in ["run stall.toml --adapter small", "real small --scenario stall.toml"] {
        assert_contains(&project.run(arguments, 2), &["`disk-lie` cannot be injected"]);
    }
}

#[test]
fn shards_merge_into_the_whole_and_the_gate_repeats_it() {
    let project = Project::plain();
    let compare = "compare --adapter small --scenario pause.toml --seeds 2 --json";
    project.run(&format!("{compare} whole.json"), 1);
    project.run(&format!("{compare} 1.json --shard 1/2"), 0);
    project.run(&format!("{compare} 2.json --shard 2/2"), 0);
    project.run("merge 1.json 2.json -o merged.json", 1);
    assert!(project.read("merged.json") == project.read("whole.json"));
    assert_contains(&project.read("whole.json"), &["run pause.toml --adapter small --seed 1"]);
    project.run("gate --baseline baseline.json --report whole.json --update", 0);
    assert_contains(&project.run("gate --baseline baseline.json", 2), &["--adapter PATH"]);
    project.run("gate --baseline baseline.json --adapter small", 0);
}

/// Compares `ttl` alone and beside the library, and returns the second report.
fn compare_beside_a_library(project: &Project, options: &str, code_alone: i32) -> Report {
    let report = |locks: &str, file: &str, code| {
        project.run(&format!("compare {locks} --json {file}{options}"), code);
        Report::from_json(&project.read(file)).unwrap()
    };
    let alone = report("ttl", "ttl.json", code_alone);
    let both = report("ttl --adapter small", "r.json", 1);
    let of_ttl = Vec::from_iter(both.measures.iter().filter(|row| row.protocol == "ttl"));
    assert_eq!(of_ttl.len(), alone.measures.len());
    assert!(alone.measures.iter().all(|row| of_ttl.contains(&row)));
    let costs = &both.searches.as_ref().unwrap().costs;
    assert!(
        costs.iter().all(|(lock, it)| it.syncs_per_grant_permille.is_some() == (lock == "ttl"))
    );
    for question in Question::ALL {
        assert_eq!(cell(&both, "ttl", question), cell(&alone, "ttl", question));
    }
    both
}

#[test]
fn a_simulated_lock_runs_its_own_scenarios_beside_a_library() {
    // One seed leaves some expected violations undecided.
    compare_beside_a_library(&Project::plain(), " --seeds 1", 3);
}

#[test]
fn a_standard_fault_without_effect_fails_a_comparison_only_if_nothing_else_ran() {
    let project = Project::new("exec $0 adapter --mistake connects-per-call");
    let compare = "compare --adapter small --seeds 1";
    project.run(&format!("{compare} --scenario connection-reset"), 3);
    project.run(&format!("{compare} --scenario connection-reset --scenario calm"), 0);
}

#[test]
#[ignore = "takes minutes; `.ci/release` runs it"]
fn the_table_names_the_standard_faults_that_were_not_tested() {
    let project = Project::new("exec $0 adapter --mistake connects-per-call");
    // The adapter's promise about pauses is wrong.
    let table = project.run("compare --adapter small --seeds 1", 1);
    assert_contains(&table, &["Not tested for small@one", "no effect: ", "connection-reset"]);
    assert!(!table.contains("INCOMPLETE"), "{table}");
}

#[test]
#[ignore = "takes minutes; `.ci/release` runs it"]
fn a_column_has_its_own_seeds_beside_a_library_and_the_gate_repeats_both() {
    let project = Project::plain();
    let both = compare_beside_a_library(&project, "", 0);
    assert_eq!(cell(&both, "ttl", Question::HolderCrashes).fenced.words(), "safe");
    let of_library = Vec::from_iter(
        both.measures
            .iter()
            .filter(|row| row.protocol != "ttl" && Case::named(&row.scenario).is_none()),
    );
    assert!(of_library.len() < 40 && of_library.iter().all(|row| row.runs == 5));

    project.run("gate --baseline baseline.json --report r.json --update", 0);
    let page = project.run("gate --baseline baseline.json --adapter small", 0);
    assert_contains(&page, &["0 regressions, 0 other changes"]);
}

#[test]
fn a_finding_shrinks_and_replays_exactly() {
    let project = Project::plain();
    let search = project.run("search --adapter small --runs 10 --jobs 1 --first --no-shrink", 1);
    assert!(!search.contains("10 runs"), "{search}");
    let finding = "findings/small@one-mutual-exclusion";
    project.run(&format!("shrink {finding} --runs 20"), 0);
    assert!(project.read(&format!("{finding}/scenario.toml")).matches("[[fault]]").count() <= 3);
    let replay = project.run_in("small", &format!("replay ../{finding}"), 1);
    assert!(!replay.contains("differ"), "{replay}");

    project.write("servers.toml", &(project.read("servers.toml") + "\n# edited"));
    let replay = project.run(&format!("replay {finding} --quiet"), 1);
    assert_contains(&replay, &["the programs differ", "servers.toml"]);

    // An artifact from someone else must not choose the program that runs.
    fs::remove_dir_all(project.path("cache")).unwrap();
    assert_contains(&project.run(&format!("replay {finding}"), 2), &["if you trust it"]);
}

#[test]
fn an_option_reaches_the_adapter_and_every_replay() {
    let project = Project::plain();
    let option = "--option mistake=same-token";
    project.write("calm.toml", "name = \"quiet\"\nheal_at = \"1s\"\n");
    let compare = "compare --adapter small --scenario calm.toml --seeds 1 --jobs 1";
    project.run(compare, 0);
    assert_contains(&project.run(&format!("{compare} {option}"), 1), &[&format!("small {option}")]);

    let search = "search --adapter small --lease 3s --runs 10 --jobs 1 --first --no-shrink";
    project.run(&format!("{search} {option}"), 1);
    let finding = "findings/small@one-token-order";
    assert_contains(&project.read(&format!("{finding}/scenario.toml")), &["lease = \"3s\""]);
    project.run(&format!("shrink {finding} --runs 4"), 0);
    let replay = project.run(&format!("replay {finding} --quiet"), 1);
    assert!(!replay.contains("differ"), "{replay}");
    project.run(&format!("replay {finding} --option mistake=none"), 0);
}
