//! Stored findings replay, and stored applications and scripted scenarios run, in virtual time.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use crate::{
    FIFTH, FOURTH, Outcome, SECOND, SEVENTH, SIXTH, THIRD, copy, entries, fixture, json, locklab,
    read, scratch,
};
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// The interpreter itself. Starting it through a version manager's script would cost more than
/// the rest of a test.
fn python() -> String {
    let script = "import sys; print(sys.executable, end='')";
    let output = Command::new("python3").args(["-c", script]).output().expect("Python runs");
    String::from_utf8(output.stdout).expect("UTF-8")
}

fn project() -> TempDir {
    let directory = scratch(FOURTH, &["toy-lock", "toy-app", "findings", "scripted"]);
    let adapter = fixture(THIRD, "adapters/toy-lock/adapter.py");
    copy(&adapter, &directory.path().join("toy-lock/adapter.py"));
    let python = python();
    for name in ["toy-app/app", "toy-lock/adapter", "toy-lock/servers", "toy-lock/three"] {
        let file = directory.path().join(name).with_extension("toml");
        std::fs::write(&file, read(&file).replace("python3", &python)).expect("writable");
    }
    directory
}

#[track_caller]
fn assert_verdict(directory: &TempDir, command: &str, code: i32, verdict: &str) {
    let outcome = locklab(directory, &format!("{command} --quiet"));
    assert!(outcome.code == code && outcome.stdout.contains(verdict), "{command}: {outcome:?}");
}

/// A stored entry names no kind of fault. It must fail, and print the lines that accept the finding.
#[track_caller]
fn upgrade_accepted(directory: &TempDir, command: &str, subject: &str) {
    let outcome = locklab(directory, &format!("{command} --quiet"));
    let lines = outcome.stderr.lines().filter(|it| it.ends_with(r#"" = "REASON""#));
    let lines = String::from_iter(lines.map(|it| format!("{it}\n")));
    assert!(outcome.code == 1 && !lines.is_empty(), "{command}: {outcome:?}");
    let file = directory.path().join(subject).join("accepted.toml");
    std::fs::write(&file, read(&file) + &lines).expect("the file is writable");
}

#[test]
#[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
fn an_application_runs_with_every_key() {
    let directory = project();
    let file = |name| directory.path().join(name);
    copy(&fixture(FOURTH, "accepted.toml"), &file("toy-app/accepted.toml"));
    let outcome = locklab(&directory, "test toy-app --runs 1 --jobs 1 --time 10m --json new.json");
    assert_eq!(outcome.code, 3, "one run finds nothing, and is inconclusive: {outcome:?}");
    // `gate` needs the same name and the same checks as in the baseline.
    let (baseline, report) =
        (json(fixture(FOURTH, "application-baseline.json")), json(file("new.json")));
    assert_eq!(baseline["lock"], report["lock"]);
    let text = Vec::from_iter(outcome.stdout.split_whitespace()).join(" ");
    for check in baseline["declares"].as_array().expect("the checks") {
        let row = format!("{} held in 1 run", check.as_str().expect("a name"));
        assert!(text.contains(&row), "{check}: {text}");
    }
    assert!(text.contains("a warning"), "the reason in accepted.toml is shown: {text}");
    // This needs the server's `ports`, `setup` and `real_paths`.
    assert_eq!(read(file("toy-lock/setup.txt")).split(' ').next(), Some("7123"));
}

#[test]
#[ignore = "needs Redis; .ci/steps/compatibility.sh runs it"]
fn an_application_with_the_further_keys_keeps_its_verdicts_and_its_finding() {
    let directory = scratch(FIFTH, &["shop", "findings", "application-baseline.json"]);
    let (finding, twice) = ("findings/shop-paid-at-most-once", "got 2 requests");
    assert_verdict(&directory, &format!("replay {finding} --adapter shop"), 1, twice);
    assert_verdict(&directory, &format!("run {finding}/scenario.toml --adapter shop"), 1, twice);
    let test =
        "test shop --env TO=/charge --faults stop --jobs 1 --runs 8 --time 10m --json new.json";
    assert_verdict(&directory, test, 1, "Found 1 bug");
    let gate = locklab(&directory, "gate --baseline application-baseline.json --report new.json");
    assert_eq!(gate.code, 0, "{gate:?}");
}

#[test]
#[ignore = "needs virtual time; .ci/steps/compatibility.sh runs it"]
fn an_application_with_secrets_and_mounts_keeps_its_finding_and_its_signature() {
    let directory = scratch(SIXTH, &["container", "findings", "application-baseline.json"]);
    let (finding, twice) = ("findings/container-paid-at-most-once", "got 2 requests");
    let secret = "--env API_TOKEN=dummy-in-flag";
    let replay = format!("replay {finding} --adapter container {secret}");
    assert_verdict(&directory, &replay, 1, twice);
    let run = Command::new(env!("CARGO_BIN_EXE_locklab"))
        .args(["run", &format!("{finding}/scenario.toml"), "--adapter", "container"])
        .env("LOCKLAB_SECRET_API_TOKEN", "dummy-in-flag")
        .current_dir(&directory)
        .output()
        .expect("the binary runs");
    assert!(String::from_utf8_lossy(&run.stdout).contains(twice), "{run:?}");

    let options = "--faults error --jobs 1 --runs 8 --time 10m --json new.json";
    let test = format!("test container {secret} {options}");
    assert_verdict(&directory, &test, 1, twice);
    let gate = locklab(&directory, "gate --baseline application-baseline.json --report new.json");
    assert_eq!(gate.code, 0, "{gate:?}");

    copy(&fixture(SIXTH, "accepted.toml"), &directory.path().join("container/accepted.toml"));
    upgrade_accepted(&directory, &test, "container");
    assert_verdict(&directory, &test, 0, "accepted");
    // The test has kept the stored finding, and saved its own beside it.
    let replay = format!("replay {finding}-2 --adapter container {secret}");
    assert_verdict(&directory, &replay, 0, "which is accepted");
}

#[test]
#[ignore = "needs PostgreSQL; .ci/steps/compatibility.sh runs it"]
fn an_sql_invariant_uses_the_account_of_its_server() {
    let command = "replay findings/accounts-one-payment --adapter accounts";
    assert_verdict(&scratch(FIFTH, &["accounts", "findings"]), command, 1, "`shop@orders`");
}

#[test]
#[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
fn a_finding_of_an_application_replays() {
    let verdict = r#""no invoice is paid twice" is still violated: an invoice was paid twice"#;
    assert_verdict(&project(), "replay findings/application --adapter toy-app", 1, verdict);
}

#[test]
#[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
fn findings_of_a_library_replay_with_their_accepted_signatures() {
    let directory = project();
    copy(&fixture(FOURTH, "accepted.toml"), &directory.path().join("toy-lock/accepted.toml"));
    for (finding, guarantee) in [
        ("findings/maintain", "mutual-exclusion"),
        ("findings/power-off", "no-leak"),
        ("findings/power-off-server", "mutual-exclusion"),
    ] {
        let verdict = format!("{guarantee} is still violated, which is accepted");
        let replay = format!("replay {finding} --adapter toy-lock");
        upgrade_accepted(&directory, &replay, "toy-lock");
        assert_verdict(&directory, &replay, 0, &verdict);
    }
}

#[test]
#[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
fn a_limit_of_the_design_replays() {
    let command = "replay findings/design-limit --adapter toy-lock";
    assert_verdict(&project(), command, 0, "assumes that a holder finishes within");
}

#[test]
#[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
fn a_finding_of_search_replays_with_its_options() {
    let command = "replay findings/search --adapter toy-lock";
    assert_verdict(&project(), command, 1, "mutual-exclusion is still violated");
}

#[test]
#[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
fn scripted_scenarios_run() {
    let directory = project();
    let run = |name| format!("run {name}/scenario.toml --adapter toy-lock");
    // The exit code would be 3 if a fault were not injected.
    let command = run("scripted/every-fault") + " --server toy-lock/three.toml";
    assert_verdict(&directory, &command, 0, "no bug");
    assert_verdict(&directory, &run("findings/maintain"), 1, "mutual-exclusion is violated");
}

/// The findings of `locklab test`, each with its guarantee.
fn findings() -> Vec<(PathBuf, String)> {
    let mut directories = entries(fixture(THIRD, "findings"));
    directories.retain(|directory| directory.join("case.json").exists());
    assert_eq!(directories.len(), 6);
    let with_guarantee = |directory: PathBuf| {
        let case = json(directory.join("case.json"));
        (directory, case["guarantee"].as_str().expect("a name").to_owned())
    };
    directories.into_iter().map(with_guarantee).collect()
}

/// Runs a command where the toy lock's relative paths resolve, with a copy of a finding.
fn with_toy_lock(finding: &Path, arguments: &str) -> (Outcome, TempDir) {
    let directory = tempfile::tempdir().expect("a temporary directory");
    copy(&fixture(THIRD, "adapters/toy-lock"), &directory.path().join("toy-lock"));
    copy(finding, &directory.path().join("finding"));
    (locklab(&directory, arguments), directory)
}

#[test]
#[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
fn findings_of_test_replay_until_the_bug_is_fixed() {
    let replay = "replay finding --adapter toy-lock --quiet";
    for (finding, guarantee) in findings() {
        let (outcome, directory) = with_toy_lock(&finding, replay);
        let verdict = format!("{guarantee} is still violated");
        assert!(outcome.stdout.contains(&verdict), "{}: {outcome:?}", finding.display());
        assert_eq!(outcome.code, 1);

        let adapter = directory.path().join("toy-lock/adapter.py");
        let fixed = read(&adapter).replace(r#".get("bug")"#, r#".get("none")"#);
        std::fs::write(adapter, fixed).expect("writable");
        let outcome = locklab(&directory, replay);
        assert!([0, 3].contains(&outcome.code), "{}: {outcome:?}", finding.display());
    }
}

#[test]
#[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
fn a_finding_of_search_replays() {
    let finding = fixture(THIRD, "findings/search-mutual-exclusion");
    let (outcome, _) = with_toy_lock(&finding, "replay finding --adapter toy-lock/unsafe.toml -q");
    assert!(outcome.stdout.contains("mutual-exclusion is still violated"), "{outcome:?}");
}

#[test]
#[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
fn a_version_2_adapter_is_tested() {
    let directory = scratch(THIRD, &["adapters/toy-lock"]);
    let directory = directory.path().join("adapters");
    let test = "test toy-lock --time 10m --jobs 1 --quiet --json test.json";
    for options in ["--runs 40", "--runs 10 --option permits=2"] {
        let outcome = locklab(&directory, &format!("{test} {options}"));
        assert!([0, 3].contains(&outcome.code), "{outcome:?}");
        assert!(outcome.stdout.contains("held in"), "{outcome:?}");
    }
    let outcome = locklab(&directory, &format!("{test} --runs 60 --option bug=writers-share"));
    assert_eq!(outcome.code, 1, "{outcome:?}");
}

#[test]
#[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
fn findings_with_variants_and_design_limits_replay() {
    let directory = project();
    copy(&fixture(SEVENTH, "findings"), &directory.path().join("later"));
    copy(&fixture(SEVENTH, "accepted.toml"), &directory.path().join("toy-lock/accepted.toml"));
    upgrade_accepted(&directory, "replay later/servers-keep-locks --adapter toy-lock", "toy-lock");
    for (finding, code, verdict) in [
        ("variants", 1, "holder-keeps-lock is still violated"),
        ("servers-keep-locks", 0, "mutual-exclusion is still violated, which is accepted"),
        // The run goes on to show the seeded bug.
        ("design-limit", 1, "limit of the design: mutual-exclusion assumes that a holder finishes"),
    ] {
        assert_verdict(
            &directory,
            &format!("replay later/{finding} --adapter toy-lock"),
            code,
            verdict,
        );
    }
}

#[test]
#[ignore = "needs Redis; .ci/steps/compatibility.sh runs it"]
fn findings_of_an_application_with_ordered_starts_replay() {
    let directory = scratch(SEVENTH, &["ledger", "findings"]);
    for (finding, order) in [("ledger-after-data-loss", "charge"), ("ledger-cause-2", "refund")] {
        let verdict = format!("query.order = {order}");
        for command in
            [format!("replay findings/{finding}"), format!("run findings/{finding}/scenario.toml")]
        {
            assert_verdict(&directory, &format!("{command} --adapter ledger"), 1, &verdict);
        }
    }
}

#[test]
#[ignore = "needs Redis and redis-py; .ci/steps/compatibility.sh runs it"]
fn a_version_1_adapter_runs_with_its_stored_descriptions() {
    let directory = scratch(SECOND, &["adapters/redis-py", "servers/redis.toml"]);
    let command = "real adapters/redis-py --server servers/redis.toml --scenario calm --quiet";
    locklab(&directory, command).succeeded();
}
