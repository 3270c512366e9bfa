//! The invariants that need no script, and assertions.

use super::{CHECK, NO_RETRY, Project, WORK, with_lock_file};

const COMMAND: &str = r#"command = ["bash", "once.sh"]"#;

/// A line for the shell that prints an `always` assertion.
fn assertion(condition: bool) -> String {
    format!(
        r#"echo '{{"antithesis_assert":{{"assert_type":"always","message":"paid","condition":{condition}}}}}' > $ANTITHESIS_SDK_LOCAL_OUTPUT"#
    )
}

#[test]
fn an_endpoint_gets_each_request_at_most_once() {
    let rule = |keys| format!("at_most_once = {{ endpoint = 'payments', {keys} }}");
    let by_path = rule("key = 'path'");
    Project::new(&[(COMMAND, &rule("key = 'path', path = '/ch'"))]).test(
        "",
        1,
        &["payments got 2 requests with path = /charge", "requests whose path begins with `/ch`"],
    );
    Project::new(&[(COMMAND, &by_path), NO_RETRY]).test("", 0, &[]);
    Project::new(&[(COMMAND, &rule("key = 'body.id'"))]).test("", 3, &["has no `body.id`"]);
    Project::new(&[(COMMAND, &rule("key = 'path', path = '/pay'"))]).test(
        "",
        3,
        &["got no such request"],
    );
    Project::new(&[(COMMAND, &rule("key = 'id'"))]).test("", 2, &["app.toml:11: a key is `path`"]);
}

#[test]
fn an_endpoint_gets_each_request_at_least_once() {
    let work = (WORK, r#""bash http.sh POST /a?id=1 && bash http.sh POST /a?id=2""#);
    for values in ["[1, 2]", "'seq 2'"] {
        let rule = format!(
            "at_least_once = {{ endpoint = 'payments', key = 'query.id', for = {values} }}"
        );
        // The worker takes any reply for a success.
        Project::new(&[(COMMAND, &rule), work, ("\n", "faults.error = false\n")]).test("", 0, &[]);
        Project::new(&[(COMMAND, &rule), work, NO_RETRY]).test(
            "",
            1,
            &["no request with query.id = 2"],
        );
    }
}

#[test]
fn work_that_only_a_check_starts_is_not_passed_untested() {
    let test = |keys: &str, code, phrases: &[&str]| {
        let work = "while sleep 4; do bash http.sh PUT /heartbeat; \
                    rm $SHARED_DIR/job 2> /dev/null && bash http.sh POST /charge; done";
        let check =
            "command = 'touch $SHARED_DIR/job; sleep 5; bash http.sh GET /_requests > /dev/null'";
        let rest = format!("{check}\n{keys}");
        let edits = [(WORK, &*format!("{work:?}")), (COMMAND, &rest), ("\n", "duration = '5s'\n")];
        Project::new(&edits).expect("test shop --jobs 1 --runs 5 --faults crash", code, phrases);
    };
    let client =
        "[[worker]]\nname = 'client'\ncommand = 'while sleep 9; do touch $SHARED_DIR/job; done'";
    for interval in ["", "every = '5s'"] {
        test(interval, 3, &["only an invariant makes the workers send `POST", "reliable = true"]);
        test(&format!("{interval}\n{client}\nreliable = true"), 0, &[]);
    }
}

#[test]
fn a_url_must_answer() {
    let serve = r#"exec perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(LocalPort => 80, Listen => 9, ReuseAddr => 1);
        while ($c = $s->accept) { <$c>; print $c "HTTP/1.0 200 OK\r\n\r\n"; close $c }'"#;
    let project = |if_locked, url| {
        Project::new(&[
            (WORK, &with_lock_file(if_locked, serve)),
            (COMMAND, &format!("url = '{url}'")),
        ])
    };
    project("sleep 1d", "http://worker/up").test(
        "",
        1,
        &["http://worker:80/up does not answer, after a crash"],
    );
    project("true", "http://worker/up").test("", 0, &[]);
    project("true", "http://worker:81").test("", 3, &["check the address"]);
    project("true", "http://example.com").test("", 2, &["unknown worker `example.com`"]);
}

#[test]
fn a_later_process_cannot_overwrite_a_failed_assertion() {
    let work = format!(
        "{:?}",
        format!("bash http.sh POST /charge; {}; {}", assertion(false), assertion(true))
    );
    Project::new(&[(WORK, &work), NO_RETRY]).test("--first", 1, &["BUG paid"]);
}

#[test]
fn an_assertion_in_an_invariant_counts() {
    let check = format!("{:?}", format!("bash once.sh || {}", assertion(false)));
    Project::new(&[(CHECK, &check)]).test("", 1, &["paid: the assertion failed, after a crash"]);
}

#[test]
fn an_assertion_that_is_never_executed_is_inconclusive() {
    let project = Project::new(&[NO_RETRY]);
    project.write(
        "shop/refund.py",
        "from antithesis.assertions import always\nalways(ok, 'refunded', {})",
    );
    project.test("", 3, &[r#""refunded" was never reached"#]);
}
