//! `--adapter` from the command line, with the lock of `examples/small-lock.rs`.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod claims;
mod starts;

use crate::outcomes::cell;
use locklab::scenarios::questions::{Case, Question};
use locklab_formats::outcomes::SearchedReport;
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
    project.run("gate --baseline baseline.json --json whole.json --update", 0);
    assert_contains(&project.run("gate --baseline baseline.json", 2), &["--adapter PATH"]);
    project.run("gate --baseline baseline.json --adapter small", 0);
}

/// Compares `ttl` alone and beside the library, and returns the second report.
fn compare_beside_a_library(project: &Project, options: &str, code_alone: i32) -> SearchedReport {
    let report = |locks: &str, file: &str, code| {
        project.run(&format!("compare {locks} --json {file}{options}"), code);
        SearchedReport::from_json(&project.read(file)).unwrap()
    };
    let alone = report("ttl", "ttl.json", code_alone);
    let both = report("ttl --adapter small", "r.json", 1);
    let of_ttl = Vec::from_iter(both.report.measures.iter().filter(|row| row.protocol == "ttl"));
    assert_eq!(of_ttl.len(), alone.report.measures.len());
    assert!(alone.report.measures.iter().all(|row| of_ttl.contains(&row)));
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
#[ignore = "takes minutes; `.ci/release` runs it"]
fn a_column_has_its_own_seeds_beside_a_library_and_the_gate_repeats_both() {
    let project = Project::plain();
    let both = compare_beside_a_library(&project, "", 0);
    assert_eq!(cell(&both, "ttl", Question::HolderCrashes).unfenced.words(), "safe");
    let of_library = Vec::from_iter(
        both.report
            .measures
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
fn test_passes_a_correct_lock_and_lists_the_limits_of_its_design() {
    let project = Project::plain();
    let output = project.run("test small --runs 60 --time 10m --junit junit.xml", 0);
    assert_contains(&output, &["No bugs were found", "assumes that a holder finishes within"]);
    assert_contains(
        &output,
        &["standard cases take", "crash, reset and pause a client at each of the"],
    );
    assert!(!output.contains("not exercised"), "{output}");
    assert_contains(&project.read("junit.xml"), &["failures=\"0\"", "expected violation"]);
    assert_contains(&project.run("test small --runs 2", 3), &["is inconclusive"]);
    assert_contains(&project.run("test small --time 1ms", 3), &["is inconclusive", "`--time`"]);
}

#[test]
fn a_run_with_a_busy_loop_ends_once_it_has_shown_that() {
    let output = Project::plain().run("test small --option mistake=spins --first --jobs 1", 1);
    assert_contains(&output, &["BUG traffic-bounded", "was too costly to finish"]);
}

/// With five times the lease, the library's timeout would end this release.
#[test]
fn a_late_release_is_a_bug_with_a_shortest_fault_although_a_long_lease_hides_it() {
    let output = Project::plain()
        .run("test small --option mistake=checks-then-frees --first --jobs 1 --runs 44", 1);
    assert_contains(&output, &["Signature \"late release\"", "it takes only a pause of 2."]);
    assert!(!output.contains("not counted as a bug"), "{output}");
}

#[test]
fn a_finding_does_not_overwrite_another_with_its_name() {
    let project = Project::new("exec $0 adapter --mistake always-held");
    let (test, finding) = ("test small --first --jobs 1", "findings/small@one-loss-reported");
    project.run(test, 1);
    let report = format!("{finding}/report.txt");
    let other = project.read(&report).replace("Signature \"", "Signature \"another ");
    project.write(&report, &other);
    for _ in 0..2 {
        assert_contains(&project.run(test, 1), &[&format!("replay {finding}-2 ")]);
    }
    assert_eq!(project.read(&report), other);
}

#[test]
fn a_lock_may_refuse_grants_for_its_start_delay() {
    let case = r#"lease = "2s"
        [[session]]
        hold = "100ms"
        [[session.fault]]
        when = { during = "hold", after = "10ms" }
        crash = { target = "leader", for = "100ms" }"#;
    let project = Project::plain();
    project.write("case.toml", case);
    project.write(
        "servers.toml",
        &project.read("servers.toml").replace(r#""{port}""#, r#""{port}", "100""#),
    );
    let adapter = project.read("small/adapter.toml");
    for (delay, code, text) in
        [("100s", 0, "no bug"), ("1s", 1, "no-leak"), ("2days", 2, "start_delay")]
    {
        project.write("small/adapter.toml", &format!("start_delay = '{delay}'\n{adapter}"));
        assert_contains(&project.run("run case.toml --adapter small", code), &[text]);
    }
}

#[test]
fn test_names_the_guarantee_that_each_bug_violates() {
    for (mistake, guarantee) in [
        ("frees-for-others", "owner-isolation"),
        ("always-held", "loss-reported"),
        ("never-frees", "no-leak"),
        ("same-token", "token-order"),
        ("says-it-renews", "mutual-exclusion"),
    ] {
        let project = Project::new(&format!("exec $0 adapter --mistake {mistake}"));
        let output = project.run("test small --runs 30 --time 10m --jobs 1 --quiet", 1);
        assert_contains(&output, &[&format!("BUG {guarantee}")]);
    }
}

#[test]
fn a_lease_of_under_a_second_must_exclude_and_expire() {
    for (mistake, harm) in
        [("rounds-lease-down", "lost the lock"), ("zero-is-for-ever", "could not acquire")]
    {
        let project = Project::new(&format!("exec $0 adapter --mistake {mistake}"));
        let output = project.run("test small --first --runs 60 --time 10m --jobs 1 --quiet", 1);
        assert_contains(&output, &["BUG short-lease-works", "with a lease of 700ms", harm]);
    }
}

#[test]
fn scripted_sessions_take_the_network_and_clock_faults_of_scenarios() {
    let project = Project::plain();
    for (fault, effect) in [
        // The request is retransmitted only when the fault has ended.
        (r#"loss = { percent = 100, for = "300ms" }"#, "delayed until 0.400 s"),
        // The adapter waits for 400 ms of its own time.
        (r#"clock-rate = { percent = 50, for = "3s" }"#, "0.901 s c1 acquire returns"),
        (r#"clock-freeze = { for = "1s" }"#, "has its wall clock stopped for 1 s"),
        (r#"clock-strobe = { by = "5s", for = "1s" }"#, "jumps by 5 s and back for 1 s"),
        (r#"reorder = { for = "1s" }"#, "has its packets reordered for 1 s"),
        ("crash = { power_loss = true }", "c1 ! loses power"),
    ] {
        let file = format!(
            r#"lease = "2s"
            [[session]]
            client = 2
            hold = "1400ms"
            [[session]]
            client = 1
            start = "100ms"
            wait = "400ms"
            [[session.fault]]
            when = {{ during = "acquire", after = "0s" }}
            {fault}"#
        );
        project.write("case.toml", &file);
        assert_contains(&project.run("run case.toml --adapter small", 0), &[effect]);
    }
}

#[test]
fn an_operator_command_that_fails_is_reported_and_excuses_nothing() {
    let project = Project::plain();
    project
        .write("servers.toml", &(project.read("servers.toml") + "\nflush = { run = ['false'] }"));
    let file = r#"lease = "2s"
        [[session]]
        hold = "1s"
        [[session.fault]]
        when = { during = "hold", after = "10ms" }
        flush = { target = "leader" }"#;
    project.write("case.toml", file);
    assert_contains(&project.run("run case.toml --adapter small", 2), &["failed its `flush`"]);
}

#[test]
fn test_does_not_blame_the_library_for_a_faulty_adapter() {
    for (mistake, message) in [
        ("lease-in-seconds", "right unit"),
        ("lease-in-microseconds", "had not expired"),
        ("no-token", "disagree"),
        ("prints", "invalid line"),
    ] {
        let project = Project::new(&format!("exec $0 adapter --mistake {mistake}"));
        assert_contains(&project.run("test small", 2), &[message]);
    }
}

#[test]
fn a_test_finding_replays_until_the_library_is_fixed() {
    let project = Project::new("exec $0 adapter --mistake frees-for-others");
    let output =
        project.run("test small --first --runs 30 --time 10m --jobs 1 --html test.html", 1);
    let finding = "findings/small@one-owner-isolation";
    assert_contains(
        &output,
        &["-> s1 free L1 c2-1 2.801 s (^ decisive: this release", &format!("replay {finding}")],
    );
    assert_contains(&project.read("test.html"), &["-&gt; s1"]);
    project.run(&format!("shrink {finding}"), 0);
    let replay = project.run(&format!("replay {finding}"), 1);
    assert!(!replay.contains("differ"), "{replay}");

    let adapter = project.read("small/adapter.toml");
    project.write("small/adapter.toml", &adapter.replace(" --mistake frees-for-others", ""));
    assert_contains(
        &project.run(&format!("replay {finding}"), 0),
        &["now holds", "similar case 1 of"],
    );
    assert_contains(&project.run(&format!("replay {finding} --runs 2"), 3), &["only 2 of"]);

    let case = format!("{finding}/case.json");
    project.write(&case, &project.read(&case).replace("\"client\": 1", "\"client\": 99"));
    assert_contains(&project.run(&format!("replay {finding}"), 2), &["too many clients"]);
}

#[test]
fn one_bug_is_one_finding_that_can_be_filed_edited_and_accepted() {
    let project = Project::new("exec $0 adapter --mistake frees-for-others");
    let output = project.run("test small --runs 160 --time 10m --jobs 1 --out all", 1);
    assert_contains(&output, &["Found 1 bug in", "Variant", "owner-isolation VIOLATED"]);
    let test = "test small --runs 45 --time 10m --jobs 1 --quiet --first --junit junit.xml";
    // The run of the finding goes on to violate a second guarantee.
    assert_contains(
        &project.run(test, 1),
        &["loss-reported violated in a run that is not a finding"],
    );
    let finding = "findings/small@one-owner-isolation";
    let issue = project.read(&format!("{finding}/issue.md"));
    assert_contains(&issue, &["**Expected:**", "-> s1  free L1", "[[session]]", finding]);

    let scenario = project.read(&format!("{finding}/scenario.toml"));
    let run = |text: &str, code| {
        project.write("edited.toml", text);
        project.run("run edited.toml --adapter small", code)
    };
    assert_contains(&run(&scenario, 1), &["owner-isolation is violated"]);
    let (one_client, _) = scenario.rsplit_once("[[session]]").unwrap();
    assert_contains(&run(one_client, 0), &["no bug"]);
    let fault = "[[session.fault]]\nwhen = { during = \"release\", reply = 1 }\nreset = {}";
    assert_contains(&run(&format!("{one_client}{fault}"), 0), &["(lost)"]);
    let unreached = format!("{one_client}{}", fault.replace('1', "9"));
    assert_contains(&run(&unreached, 3), &["only 0 of 1 faults were injected"]);
    assert_contains(&run(&scenario.replace("hold", "hlod"), 2), &["session 1", "`hlod`"]);

    project.write("small/accepted.toml", "owner-isolation = \"\"");
    assert_contains(&project.run(test, 2), &["needs a reason"]);
    project.write("small/accepted.toml", "no-leak = \"another bug\"");
    assert_contains(&project.run(test, 1), &["did not occur"]);
    project.write("small/accepted.toml", "owner-isolation = \"its id\"");
    assert_contains(
        &project.run(test, 1),
        &["its signature instead", "Signature \"release after a loss"],
    );
    let late = "\"late release\" = \"only after a fault in the release\"";
    project.write("small/accepted.toml", late);
    project.run(test, 1);
    project.write(
        "small/accepted.toml",
        &format!("{late}\n\"release after a loss\" = \"fixed in version 2\""),
    );
    let output = project.run(&format!("{test} --seed 5"), 0);
    assert_contains(&output, &["violated (accepted)", "apart from 1 accepted bug"]);
    assert_contains(&project.read("junit.xml"), &["failures=\"0\"", "fixed in version 2"]);
    assert_contains(&project.run(&format!("replay {finding}"), 0), &["accepted: fixed in"]);
}

#[test]
fn the_shards_of_a_test_cover_the_suite_between_them() {
    let project = Project::plain();
    for shard in [1, 2] {
        let limits = "--runs 22 --time 10m --jobs 1";
        project.run(&format!("test small {limits} --shard {shard}/2 --json {shard}.json"), 0);
    }
    assert_contains(&project.run("merge 1.json -o all.json", 2), &["shard 2/2 is missing"]);
    project.run("merge 2.json 1.json -o all.json", 0);
    project.run("test small --runs 44 --jobs 1 --json whole.json", 0);
    let suite = |file| {
        serde_json::from_str::<serde_json::Value>(&project.read(file)).unwrap()["suite"].take()
    };
    assert_eq!(suite("all.json"), suite("whole.json"));
}

#[test]
fn a_story_does_not_attribute_an_inferred_expiry_to_the_server() {
    let story = Project::plain().run("run pause.toml --adapter small", 1);
    assert!(story.contains("Locklab cannot see inside") && !story.contains("received a grant"));
    assert_contains(&story, &["has lost L1 by now (inferred)"]);
    assert!(!story.contains("s1 expires"), "{story}");
}

#[test]
fn clients_deadlock_only_if_they_take_locks_in_different_orders() {
    let project = Project::plain();
    for (order, code, verdict) in [("own", 1, "holds L1 and waits for L2"), ("global", 0, "held")] {
        let scenario = format!(
            "name = 'two-locks'\nclients = 4\nheal_at = '2s'\nsettle = '2s'\nprogress_within = '1s'\n\
             require = ['deadlock-free']\n[lock]\nlease = '1s'\n[workload]\nlocks = 2\n\
             locks_at_once = 2\norder = '{order}'\nthink = '1ms'\nhold = '50ms'\n"
        );
        project.write("two.toml", &scenario);
        assert_contains(&project.run("run two.toml --adapter small --quiet", code), &[verdict]);
    }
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

#[test]
fn the_gate_compares_two_tests_and_a_requirement_overrides_the_design() {
    let project = Project::plain();
    let test = "test small --runs 45 --time 10m --jobs 1 --quiet";
    let required = "--require no-leak,mutual-exclusion --junit junit.xml";
    let output = project.run(&format!("{test} --json old.json {required}"), 1);
    assert_contains(&output, &["No bugs were found", "BREAKS mutual-exclusion required"]);
    assert_contains(&project.read("junit.xml"), &["<failure"]);
    project.run("gate --baseline old.json --report old.json --require no-leak", 0);
    project.run(&format!("{test} --json new.json --option mistake=frees-for-others"), 1);
    let output = project.run("gate --baseline old.json --report new.json", 1);
    assert_contains(&output, &["BREAKS owner-isolation"]);
}

#[test]
fn an_adapter_failure_reaches_every_report_with_its_cause() {
    let project = Project::new("exec $0 adapter --mistake prints");
    project.run("test small --junit new/test.xml", 2);
    project.run("real small --scenario calm --junit new/real.xml --markdown real.md", 2);
    for file in ["new/test.xml", "new/real.xml", "real.md"] {
        assert_contains(&project.read(file), &["invalid line"]);
    }
    let project = Project::new("exec $0 adapter --mistake no-token");
    assert_contains(&project.run("test small", 2), &["disagree", "-> s1 take L1"]);
    project.write("small/adapter.toml", "name\u{a0}= \"small\"");
    assert_contains(&project.run("test small", 2), &["no-break space"]);
}

#[test]
fn a_mistyped_name_leaves_the_last_report_alone() {
    let project = Project::plain();
    project.write("last.json", "kept");
    for names in ["smal", "./smal", "small --server rediss"] {
        project.run(&format!("test {names} --json last.json"), 2);
        assert_eq!(project.read("last.json"), "kept");
    }
}

#[test]
fn the_action_publishes_the_findings_of_a_test_and_the_errors_of_an_adapter() {
    let gate = concat!(env!("CARGO_MANIFEST_DIR"), "/ci/action/gate.sh");
    for (mistake, code, text) in
        [("always-held", 1, "**BUG** loss-reported"), ("says-nothing", 2, "acquire")]
    {
        let project = Project::new(&format!("exec $0 adapter --mistake {mistake}"));
        let mut action = Command::new(gate);
        action.args(["", "out", "small", "--first", "--time", "10m", "--jobs", "1"]);
        action.envs([("RUN", "test"), ("LOCKLAB", PROGRAM)]).current_dir(project.path("."));
        let output = action.env("XDG_CACHE_HOME", project.path("cache")).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        assert_contains(&project.read("out/comment.md"), &[text]);
        let kind = if code == 1 { "<failure" } else { "<error" };
        assert_contains(&project.read("out/junit.xml"), &[kind]);
        let issue = project.path("out/findings/small@one-loss-reported/issue.md");
        assert_eq!(issue.exists(), code == 1);
    }
}

#[test]
fn a_finding_replays_the_adapter_of_its_own_checkout() {
    let first = Project::new("exec $0 adapter --mistake frees-for-others");
    first.run("test small --first --time 10m --jobs 1", 1);
    let mut findings = fs::read_dir(first.path("findings")).unwrap().map(|it| it.unwrap().path());
    let finding = findings.find(|it| it.join("case.json").exists()).unwrap();
    let (second, replay) = (Project::plain(), format!("replay {} --quiet", finding.display()));
    second.run("test small --runs 1", 3);
    let adapter = second.path("small/adapter.toml").display().to_string();
    assert_contains(&second.run(&replay, 0), &[&adapter, "now holds"]);
}
