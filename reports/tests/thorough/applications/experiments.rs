//! The further runs with which a test checks a claim before it makes it.

use super::{NO_RETRY, Project, WORK, is_installed};

const DELIVERED: (&str, &str) = (
    r#"command = ["bash", "once.sh"]"#,
    "at_least_once = { endpoint = 'payments', key = 'path', for = ['/charge'] }",
);

/// A worker that claims a job and then charges. After a crash in between, it runs `recover` first.
fn queue(recover: &str, keys: &str) -> Project {
    let project = Project::new(&[(WORK, "'bash work.sh'"), DELIVERED, ("\n", keys)]);
    let script = format!(
        "post() {{ bash http.sh POST /$1; }}
        if mkdir $SHARED_DIR/claimed; then post claim; sleep 1; else {recover}; fi; post charge"
    );
    project.write("shop/work.sh", &script);
    project
}

const CRASHES: &str = "test shop --jobs 1 --first --faults crash --runs 8";

#[test]
fn a_slow_recovery_is_a_bug_only_beyond_the_limit_of_the_user() {
    queue("sleep 600", "\n").expect(CRASHES, 0, &["a recovery is slow", "held only 6"]);
    queue("sleep 3600", "\n").expect(CRASHES, 0, &["a recovery is slow", "held only 36"]);
    queue("sleep 600", "recovery = '5m'\n").expect(
        CRASHES,
        1,
        &["when the `recovery` time had ended"],
    );
    queue("sleep 1d", "\n").expect(CRASHES, 1, &["still failed after 90", "moved 2 h ahead"]);
}

#[test]
fn a_timeout_of_hours_in_the_traffic_is_no_proof_that_a_job_is_lost() {
    let project = |state: &str| {
        let take = format!(
            "UPDATE jobs SET state = 'taken', at = now() WHERE state = 'new' OR \
             state = '{state}' AND at < now() - interval '4 hours' RETURNING 1"
        );
        let keys = r#"servers = ['postgres']
            setup = ["psql", "-c", "CREATE TABLE jobs AS SELECT 'new' AS state, now() AS at"]
            "#;
        let project = queue("", keys);
        let script = format!(
            "until [ \"$(psql -Atqc \"{take}\")\" ]; do sleep 1200; done; bash http.sh POST /charge"
        );
        project.write("shop/work.sh", &script);
        project
    };
    if is_installed("postgres") {
        let test = "test shop --jobs 1 --first --faults crash --runs 3";
        project("taken").expect(test, 3, &["holds if all clocks are then moved ahead"]);
        project("misspelt").expect(test, 1, &["moved 6 h ahead"]);
    }
}

#[test]
fn a_recovery_that_counts_its_attempts_is_waited_for() {
    let attempts = |count| queue(&format!("for _ in $(seq {count}); do sleep 10; done"), "\n");
    attempts(50).expect(CRASHES, 0, &["a recovery is slow"]);
    attempts(5000).expect(CRASHES, 1, &["moved 2 h ahead"]);
}

#[test]
fn a_recovery_that_only_a_jump_of_the_clocks_provokes_does_not_count() {
    let until_jump =
        "while last=$EPOCHSECONDS; sleep 20; ((EPOCHSECONDS - last < 100)); do :; done";
    queue(until_jump, "\n").expect(CRASHES, 1, &["still failed after 750"]);
}

#[test]
fn the_other_invariants_are_checked_after_a_slow_recovery() {
    let once = "[[invariant]]\nname = 'one claim'\nat_most_once = { endpoint = 'payments', key = 'path', path = '/claim' }\n";
    let project = queue("sleep 600; post claim", "\n");
    project.write("shop/app.toml", &(project.read("shop/app.toml") + once));
    project.expect(CRASHES, 1, &["BUG one-claim"]);
}

#[test]
fn a_fault_that_only_moves_another_is_shrunk_away() {
    // Every poll looks the same, but only the first has a job.
    let script = "for job in 1 '' '' '' ''; do
        [ -z $job ] || mkdir $SHARED_DIR/taken || job=
        bash http.sh POST /poll; bash http.sh POST /commit; [ -z $job ] || bash http.sh POST /charge; sleep 2
    done";
    let project = Project::new(&[(WORK, "'bash work.sh'"), DELIVERED]);
    project.write("shop/work.sh", script);
    project.expect(CRASHES, 1, &["after a crash"]);
    let file = "findings/shop-one-charge/application-case.json";
    let mut finding: serde_json::Value = serde_json::from_str(&project.read(file)).unwrap();
    let mut delay = finding["case"]["faults"][0].clone();
    delay["action"] = serde_json::json!({ "delay": 5000 });
    let mut crash = finding["case"]["faults"][0].clone();
    crash["sent_ns"] = (delay["sent_ns"].as_u64().unwrap() + 5_000_100_000).into();
    crash["message"] = delay["message"].as_str().unwrap().replace("poll", "commit").into();
    finding["case"]["faults"] = serde_json::json!([delay, crash]);
    project.write(file, &finding.to_string());
    project.expect("replay findings/shop-one-charge", 1, &["after a delay of 5 s and a crash"]);
    let shrunk = project.output(&mut project.command("shrink findings/shop-one-charge"), 0, &[]);
    assert!(shrunk.contains("after a crash") && !shrunk.contains("and a crash"), "{shrunk}");
}

#[test]
fn a_healthy_copy_does_not_hide_what_a_fault_does_to_a_booting_one() {
    let test = |on_error: &str, code, phrases: &[&str]| {
        let work = format!(
            "'until bash http.sh POST /hello; do {on_error}; done; bash http.sh POST /charge'\ncount = 2"
        );
        let project = Project::new(&[(WORK, &work), DELIVERED]);
        project.expect("test shop --jobs 1 --first --faults reset --runs 6", code, phrases);
    };
    test("exit 0", 1, &["after a connection reset and a connection reset"]);
    test("sleep 1", 0, &[]);
}

#[test]
fn a_long_log_keeps_its_newest_lines_and_ends_no_run() {
    let work = r#""bash http.sh POST /charge || { yes | head -n 300000; echo the last words; bash http.sh POST /charge; }""#;
    let project = Project::new(&[NO_RETRY, (WORK, work)]);
    project.expect("test shop --jobs 1 --first --faults reset --runs 2", 1, &["2 charges"]);
    assert!(project.read("findings/shop-one-charge/trace.txt").contains("the last words"));
}
