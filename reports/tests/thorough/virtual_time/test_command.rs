//! `locklab test`: its verdicts, findings and reports.

use super::{PROGRAM, Project, assert_contains};
use std::fs;
use std::process::Command;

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
    assert_contains(
        &output,
        &["Signature \"late release, under pause\"", "it takes only a pause of 2."],
    );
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
    let ordinary = ["", ", under delay or partition or pause"]
        .map(|faults| format!("\"release after a loss{faults}\" = \"fixed in version 2\"\n"))
        .concat();
    let late = "\"late release, under delay or pause\" = \"only after a fault in the release\"";
    project.write("small/accepted.toml", late);
    project.run(test, 1);
    project.write("small/accepted.toml", &format!("{late}\n{ordinary}"));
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
