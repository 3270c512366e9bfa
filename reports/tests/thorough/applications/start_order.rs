//! Workers that wait for others: `start_after`, and Compose's `depends_on`.

use super::projects::{add_invariant, project};
use super::{NO_RETRY, Project, is_installed};

/// The shop, whose worker waits for `web`. `keys` are those of `web`.
fn shop(condition: &str, keys: &str, edits: &[(&str, &str)]) -> Project {
    let workers =
        format!("[[worker]]\nname = 'web'\n{keys}\n[[worker]]\nstart_after.web = '{condition}'");
    Project::new(&[edits, &[("[[worker]]", workers.as_str())]].concat())
}

#[test]
fn an_imported_worker_waits_for_the_migration_unless_its_condition_is_weaker() {
    let compose = r#"services:
      redis: { image: "redis:7", command: redis-server --appendonly yes --appendfsync always }
      web:
        image: redis:7
        command: [sh, -c, "sleep 3; until redis-cli -h redis set schema 1; do sleep 1; done; exec sleep 1d"]
        healthcheck: { test: "redis-cli -h redis get schema | grep 1", interval: 2s }
      worker:
        image: redis:7
        command: [sh, -c, "while :; do it=$$(redis-cli -h redis get schema) && redis-cli -h redis rpush done v$$it; sleep 10; done"]
        depends_on: { web: { condition: service_healthy } }"#;
    for (condition, code) in [("service_healthy", 0), ("service_started", 1)] {
        let project = project(&[("compose.yaml", &compose.replace("service_healthy", condition))]);
        project.expect("test shop --new", 0, &[]);
        add_invariant(&project, "command = '! redis-cli -h redis lrange done 0 -1 | grep -x v'");
        if is_installed("redis") {
            project.test("--faults crash --first", code, &[]);
        }
    }
}

#[test]
fn a_bug_is_found_and_replayed_in_a_worker_that_starts_after_the_usual_survey() {
    let project = shop("completed", "command = 'sleep 200'\nrestart = 'never'", &[]);
    project.test("--faults crash --first", 1, &["2 charges, after a crash"]);
    project.expect("replay findings/shop-one-charge", 1, &["is still violated"]);
}

#[test]
fn a_condition_that_never_holds_is_an_error() {
    let check = |keys| format!("command = 'sleep 1d'\nhealth_check = {{ {keys} }}");
    for (condition, keys, why) in [
        ("healthy", &*check("command = 'echo no schema; false'"), "1: no schema"),
        ("healthy", &check("command = 'sleep 9', timeout = '2s'"), "it does not end"),
        ("completed", "command = 'echo oops; false'\nrestart = 'never'", "oops"),
        ("completed", "command = 'sleep 1d'", "it is still running"),
    ] {
        shop(condition, keys, &[]).test("", 2, &["worker-1 never starts, because web-1", why]);
    }
}

#[test]
fn a_migration_that_a_crash_blocks_forever_is_a_failure_to_recover() {
    let web = |lock: &str| {
        format!(
            "command = '{lock} && bash http.sh POST /migrate && sleep 1 && touch /tmp/ready; sleep 1d'\n\
             health_check.command = 'test -e /tmp/ready'"
        )
    };
    let broken = shop("healthy", &web("mkdir $SHARED_DIR/lock"), &[NO_RETRY]);
    broken.test("--faults crash", 1, &["workers recover", "web-1 has not become healthy"]);
    shop("healthy", &web("true"), &[NO_RETRY]).test("--faults crash", 0, &[]);
}

#[test]
fn an_impossible_condition_is_rejected_with_its_fix() {
    for (condition, keys, why) in [
        ("healthy", "", "give it `health_check"),
        ("ready", "", "one of: started, healthy, completed"),
        ("started", "start_after.wbe = 'started'", "unknown worker `wbe`"),
        ("started", "start_after.worker = 'started'", "has a cycle"),
        ("healthy", "health_check = { command = 'true', interval = '0s' }", "`interval` must be"),
    ] {
        shop(condition, &format!("command = 'true'\n{keys}"), &[]).test("", 2, &["app.toml:", why]);
    }
}
