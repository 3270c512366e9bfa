//! Scripted scenarios in `compare` and `gate`, and with the outputs of `run`.

use super::{Project, assert_contains};
use locklab_formats::report::Report;

/// The first holder pauses past its lease, and then releases the lock during the second one's hold.
const LATE_RELEASE: &str = r#"lease = "2s"
[[session]]
client = 1
hold = "100ms"
[[session.fault]]
when = { during = "hold", after = "10ms" }
pause = { for = "2500ms" }
[[session]]
client = 2
start = "200ms"
hold = "1s"
check_every = "100ms"
"#;

const BUGGY: &str = "--option mistake=frees-for-others";

fn project() -> Project {
    let project = Project::plain();
    std::fs::create_dir(project.path("Late release")).unwrap();
    project.write("Late release/scenario.toml", LATE_RELEASE);
    project.write("late.toml", LATE_RELEASE);
    project
}

#[test]
fn a_script_has_every_output_of_run_and_the_same_exit_code_in_each() {
    let project = project();
    let run = "run late.toml --adapter small";
    let outputs = "--everything --trace trace.jsonl --html run.html";
    let limit = ["This is a limit of the design", "s1 from c2: `take L1"];
    project.run(run, 0);
    assert_contains(&project.run(&format!("{run} {outputs}"), 0), &limit);
    assert_contains(&project.read("trace.jsonl"), &["fault 1 at c1: a pause of 2.5 s", "Granted"]);
    assert_contains(&project.read("run.html"), &["script-late", "was granted the lock at"]);
    project.run(&format!("{run} --require mutual-exclusion"), 1);

    project.run(&format!("{run} {BUGGY}"), 1);
    let bug = project.run(&format!("{run} {BUGGY} {outputs}"), 1);
    assert_contains(&bug, &["lease-kept broken!", "(owner-isolation)"]);
    project.write("own.toml", &format!("options.mistake = 'frees-for-others'\n{LATE_RELEASE}"));
    project.run("run own.toml --adapter small --everything", 1);

    project.write("idle.toml", &LATE_RELEASE.replace("10ms", "5s"));
    let idle = project.run("run idle.toml --adapter small --everything", 3);
    assert_contains(&idle, &["only 0 of 1 faults were injected"]);
    let named = project.run_in("Late release", "run scenario.toml --adapter ../small --to 1s", 0);
    assert_contains(&named, &["in script-late-release, seed 1"]);
}

#[test]
fn a_script_is_compared_and_gated() {
    let project = project();
    let compare = "compare --adapter small --scenario late.toml --seeds 2 --jobs 1";
    project.run(&format!("{compare} --json report.json"), 0);
    project.run(&format!("{compare} {BUGGY}"), 1);
    project.run("gate --baseline baseline.json --report report.json --update", 0);
    let gate = "gate --baseline baseline.json --adapter small --jobs 1";
    project.write("late.toml", &format!("# A comment changes nothing.\n{LATE_RELEASE}"));
    assert_contains(&project.run(gate, 0), &["0 other changes: the gate is green"]);
    assert_contains(&project.run(&format!("{gate} {BUGGY}"), 1), &["lease-kept"]);
}

#[test]
fn disk_writes_that_locklab_cannot_see_are_not_zero_and_an_older_zero_is_no_regression() {
    let project = Project::plain();
    let compare = "compare ttl --adapter small --scenario calm --seeds 1 --json report.json";
    project.run(compare, 0);
    let report = Report::from_json(&project.read("report.json")).unwrap();
    let is_known = report.measures.iter().map(|it| it.disk_writes_per_grant_permille.is_some());
    assert_eq!(Vec::from_iter(is_known), [true, false]);

    project.run("gate --baseline baseline.json --report report.json --update", 0);
    let mut old: serde_json::Value = serde_json::from_str(&project.read("baseline.json")).unwrap();
    old["pairs"][1]["measures"]["disk-writes"] = serde_json::json!({ "value": 0 });
    project.write("baseline.json", &old.to_string());
    let gate = project.run("gate --baseline baseline.json --report report.json --all", 0);
    assert!(!gate.contains("unknown"), "{gate}");
}

#[test]
fn a_script_that_cannot_run_as_written_is_rejected_with_the_reason() {
    let project = project();
    project.write("own.toml", &format!("options.mistake = 'spins'\n{LATE_RELEASE}"));
    project.write("group.toml", &LATE_RELEASE.replace("{ for", "{ target = 'followers', for"));
    project.write("typo.toml", &LATE_RELEASE.replace("start", "strat"));
    for (command, reason) in [
        ("run late.toml ttl", "only the library of `--adapter` runs scripts"),
        ("run late.toml --adapter small --lease 3s", "no option can change it"),
        ("real small --scenario late.toml", "runs only in virtual time"),
        ("compare --adapter small --scenario own.toml", "add `--option mistake=VALUE`"),
        ("compare --adapter small --scenario group.toml", "fault 1: `followers` selects none"),
        ("compare --adapter small --scenario typo.toml", "session 2: unknown field `strat`"),
    ] {
        assert_contains(&project.run(command, 2), &[reason]);
    }
}
