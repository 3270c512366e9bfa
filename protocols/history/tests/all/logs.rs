//! The log lines of lock libraries.
//!
//! The files of ShedLock 6.9.2 and python-redis-lock 4.0.1 were recorded with a lease of 2 s. That
//! of client-go follows the format strings of version 0.34.3.

use crate::{assert_mentions, explanation, file, try_judge, verdicts};
use locklab_history::EventPattern;

#[test]
fn recorded_logs_get_their_verdicts() {
    assert_eq!(verdicts(&file("python-redis-lock-renewed.log"), "lease 2s"), "held held");
    let expired = file("python-redis-lock-expired.log");
    assert_eq!(verdicts(&expired, "lease 2s"), "held broken");
    assert_mentions(
        &explanation(&expired, ""),
        &["a.log and b.log both held lock:billing for 1.000 s"],
    );
    // ShedLock's lines state the lease.
    assert_eq!(verdicts(&file("shedlock.log"), ""), "held broken");
    assert_mentions(
        &explanation(&file("shedlock.log"), ""),
        &["app-1 and app-2 both held billing"],
    );
}

#[test]
fn client_go_in_its_plain_and_structured_forms() {
    let plain = file("client-go.log");
    let structured = plain
        .replace(
            "successfully acquired lease default/billing",
            r#""Successfully acquired lease" lock="default/billing""#,
        )
        .replace(
            "failed to renew lease default/billing:",
            r#""Failed to renew lease" lock="default/billing" err="#,
        );
    for log in [plain, structured] {
        assert_eq!(verdicts(&log, "lease 15s; skew 1s"), "held held");
        let paused = log.replace("10:00:30", "10:00:50");
        assert_eq!(verdicts(&paused, "lease 15s; skew 1s"), "held broken");
        assert_mentions(
            &explanation(&paused, ""),
            &["pod/ctl-a/manager and pod/ctl-b/manager both held default/billing"],
        );
        let killed = log.replace("ailed to renew", "");
        assert_eq!(verdicts(&killed, "lease 15s"), "held unknown");
    }
}

#[test]
fn the_client_and_the_time_are_found_in_common_layouts() {
    let messages = "event acquired=took {lock}; event released=dropped {lock}";
    let with_client = "event acquired={client} took {lock}; event released={client} dropped {lock}";
    for (template, options) in [
        ("WHO  | 2026-01-05 10:00:0N,120 INFO DID x", messages),
        ("WHO.log:[INFO] [2026/01/05 10:00:0N +0100] DID 'x'.", messages),
        ("Jan  5 10:00:0N WHO app[7]: DID x", messages),
        ("2026-01-05T10:00:0NZ INFO WHO DID x", with_client),
        (r#"WHO | time="2026-01-05T10:00:0NZ" level=info msg="DID x""#, messages),
        ("10:00:0N INFO event=DID pod=WHO lock=x", "event acquired=took; event released=dropped"),
        (
            r#"{"@timestamp":"2026-01-05T10:00:0NZ","k8s":{"pod":"WHO"},"message":"DID x"}"#,
            messages,
        ),
    ] {
        let log = |times: [&str; 3]| {
            let rows = [("a", "took"), ("a", "dropped"), ("b", "took")].into_iter().zip(times);
            let line = |((who, did), time)| {
                template.replace("0N", time).replace("WHO", who).replace("DID", did) + "\n"
            };
            rows.map(line).collect::<String>()
        };
        assert_eq!(verdicts(&log(["01", "03", "05"]), options), "held held", "{template}");
        assert_eq!(verdicts(&log(["01", "05", "03"]), options), "unknown broken", "{template}");
    }
}

#[test]
fn the_name_of_a_lock_ends_with_its_quotation_or_with_its_message() {
    let locks = |one: &str, other: &str| {
        let log = format!("a 10:00:01 {one}\nb 10:00:05 {other}");
        try_judge(&log, "event acquired=took {lock}").expect(&log).0.counts().2
    };
    assert_eq!(locks(r#"took "job one""#, "took 'job two'"), 2);
    assert_eq!(locks(r#"took Lock("a")"#, r#"took Lock("b")"#), 2);
    assert_eq!(locks(r#"out: "{\"msg\":\"took x\",\"n\":1}""#, r#"out: "took x",2"#), 1);
}

#[test]
fn a_log_that_could_hide_an_overlap_is_rejected_or_noted() {
    let log = file("client-go.log");
    let unnamed = log.replace("[pod/ctl-a/manager] ", "");
    assert_mentions(&explanation(&unnamed, ""), &["line 2", "names no client", "--prefix"]);
    assert_mentions(&explanation(&log.replace("ctl-b", "ctl-a"), ""), &["no lock has two clients"]);
    assert_mentions(
        &explanation(&log.replace("I0105 10:00:36.000000", ""), ""),
        &["line 6", "no timestamp"],
    );
    assert_mentions(
        &explanation(&log, "event lost=gave up"),
        &["skipped: 3; line 1", "`--event lost=gave up` matched no line"],
    );
    for (pattern, problem) in [
        ("took", "expected MEANING=TEXT"),
        ("stolen=took", "is not a meaning"),
        ("acquired=took {key}", "is not one of"),
        ("acquired=took {lock", "not closed"),
        ("acquired={lock}", "add the words"),
    ] {
        assert_mentions(
            &pattern.parse::<EventPattern>().expect_err(pattern).to_string(),
            &[problem],
        );
    }
}
