//! What the traffic shows without an invariant, and the faults that it leads to.

use super::{NO_RETRY, Project, WORK, is_installed};

const CHARGED_ONCE: (&str, &str) =
    (r#"command = ["bash", "once.sh"]"#, "at_most_once = { endpoint = 'payments', key = 'path' }");

/// Two copies of a script that can send commands to Redis with `r`.
fn workers(keys: &str, script: &str) -> Project {
    let project = Project::new(&[]);
    let description = format!(
        "servers = ['redis-synced']\nrecovery = '20s'\n{keys}
        [[endpoint]]\nname = 'payments'\n[[worker]]\ncommand = ['bash', 'work.sh']\ncount = 2"
    );
    project.write("shop/app.toml", &description);
    project.write("shop/work.sh", &format!("r() {{ redis-cli -h redis \"$@\"; }}\n{script}"));
    project
}

/// The leader charges each five-second period once. `release` runs when a worker is stopped.
fn scheduler(keys: &str, release: &str) -> Project {
    let script = format!(
        r#"trap '{release}; exit' TERM
        until [ "$(r SET leader $HOSTNAME NX EX 8)" = OK ]; do sleep 2 & wait; done
        while :; do
            r EXPIRE leader 8; period=$((EPOCHSECONDS / 5))
            [ "$(r GET charged)" = $period ] || {{ bash http.sh POST /$period; r SET charged $period; }}
            sleep 2 & wait
        done"#
    );
    workers(&format!("{keys}\nfaults = {{ crash = false, stop = true }}"), &script)
}

#[test]
fn a_lock_that_another_worker_releases_is_a_finding_without_any_invariant() {
    if is_installed("redis") {
        let test = "test shop --jobs 1 --first --faults stop --runs 14";
        let finding =
            ["BUG only-its-holder-changes-a-lock", "releases the lock `leader` while worker-"];
        let project = scheduler("", "r DEL leader");
        project.expect(test, 1, &finding);
        let directory = "findings/shop-only-its-holder-changes-a-lock";
        project.expect(&format!("replay {directory}"), 1, &["is still violated"]);
        project.expect(&format!("run {directory}/scenario.toml --adapter shop"), 1, &finding[1..]);

        let careful = r#"[ "$(r GET leader)" != $HOSTNAME ] || r DEL leader"#;
        let pass = ["followed the locks `leader`", "Never tried: a check of the data"];
        scheduler("", careful).expect(test, 0, &pass);
    }
}

#[test]
fn work_that_a_dead_holder_blocks_is_a_finding_without_any_invariant() {
    let project = |lease: &str| {
        let job = "bash http.sh POST /$EPOCHREALTIME; r DEL job";
        workers(
            "",
            &format!(
                r#"while sleep 5; do [ "$(r SET job 1 NX {lease})" = OK ] && {{ {job}; }}; done"#
            ),
        )
    };
    if is_installed("redis") {
        let test = "test shop --jobs 1 --first --faults crash --runs 10";
        project("").expect(test, 1, &["BUG recurring-work-goes-on", "the last request of worker-"]);
        project("EX 3").expect(test, 0, &["recurring work goes on held"]);
    }
}

#[test]
fn an_abandoned_job_is_a_warning_unless_delivery_is_at_least_once() {
    let project = |keys: &str| {
        let script = r#"while job=$(r RPOPLPUSH jobs active); [ -n "$job" ]; do
            bash http.sh POST /charge; r LREM active 0 $job; done; sleep 1d"#;
        workers(&format!("setup = 'redis-cli -h redis LPUSH jobs 11 12 13'\n{keys}"), script)
    };
    if is_installed("redis") {
        let test = "test shop --jobs 1 --first --faults crash --runs 12";
        project("").expect(test, 0, &["[a-job-is-abandoned-rpoplpush-jobs]", "Never tried"]);
        project("delivery = 'at-least-once'").expect(
            test,
            1,
            &["BUG abandoned-jobs-are-taken-over"],
        );
    }
}

#[test]
fn at_least_once_delivery_excuses_only_the_duplicate_of_a_crashed_worker() {
    let declared = ("\n", "delivery = 'at-least-once'\n");
    Project::new(&[CHARGED_ONCE]).test(
        "--first --faults crash",
        1,
        &["set `delivery = \"at-least-once\"`"],
    );
    Project::new(&[CHARGED_ONCE, declared]).test("--faults crash", 0, &["one charge held"]);
    let retries = (WORK, "'until bash http.sh POST /charge; do :; done'");
    let project = Project::new(&[CHARGED_ONCE, declared, retries]);
    project.test("", 1, &["got 2 requests with path = /charge, after a connection reset"]);
    let text = project.read("findings/shop-one-charge/report.txt");
    assert!(!text.contains("at-least-once"), "{text}");
}

#[test]
fn a_check_of_an_error_log_is_tested() {
    let project = |on_error: &str, keys: &str| {
        let work = format!("'bash http.sh POST /charge || {on_error}'");
        let endpoints = format!("{keys}\n[[endpoint]]\nname = 'errors'\n[[endpoint]]");
        let project = Project::new(&[NO_RETRY, (WORK, &work), ("[[endpoint]]", &endpoints)]);
        project.write("shop/log.sh", &super::HTTP.replace("payments", "errors"));
        project.write("shop/once.sh", "! bash log.sh GET /_requests | grep -o /failed");
        project
    };
    project("bash log.sh POST /failed", "").test("--first", 1, &["/failed, after a"]);
    project("true", "").test("", 3, &["only a log of errors"]);
    project("true", "duration = '1s'").test("", 0, &[]);
}

#[test]
fn a_late_reply_is_tried_at_every_step_of_a_worker_with_several_tasks() {
    // Each task owns a file from its grant until it sees the reply to its release.
    let task = r#"task() { while sleep $1; do
        [ "$(r SET job 1 NX EX 60)" = OK ] || continue
        touch /tmp/owned; r DEL job; rm /tmp/owned || bash http.sh POST /failed
    done; }"#;
    let invariant = "invariant = [{ name = 'no error', command = '! bash http.sh GET /_requests | grep -o /failed' }]";
    let project = |tasks: &str| {
        workers(&format!("duration = '5s'\n{invariant}"), &format!("{task}\n{tasks}"))
    };
    if is_installed("redis") {
        let test = "test shop --jobs 1 --first --faults delay --runs 24";
        project("task 3.1 & task 4.3").expect(
            test,
            1,
            &["has a reply from redis delayed", "DEL job"],
        );
    }
}
