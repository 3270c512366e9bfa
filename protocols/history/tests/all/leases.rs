//! Renewals, events, leases and skew. Each allowance has a twin that is still caught.

use crate::{assert_mentions, check, explanation, try_judge, verdicts};

/// Writes `0 a acquired, 5 a released` as a table with times in seconds.
fn events(rows: &str) -> String {
    format!("time_s,client,event,token\n{}", rows.replace(", ", "\n").replace(' ', ","))
}

fn calls(rows: &str) -> String {
    let rows = rows.replace(", ", "\n").replace(' ', ",");
    format!("start_s,end_s,client,action,outcome,error\n{rows}")
}

#[track_caller]
fn assert_verdicts(table: fn(&str) -> String, cases: &[(&str, &str, &str)]) {
    for (rows, options, expected) in cases {
        let text = table(rows);
        assert_eq!(
            verdicts(&text, options),
            *expected,
            "{rows} ({options}): {}",
            explanation(&text, options)
        );
    }
}

#[test]
fn a_grant_is_legal_after_the_lease_and_its_renewals() {
    let table = |rows: &str| calls(&format!("0 1 a acquire ok, {rows}"));
    for (rows, options, expected) in [
        ("10 11 a renew ok, 15 16 a release ok, 40 41 b acquire ok", "", "held held"),
        ("40 41 b acquire ok", "lease 30s", "held unknown"),
        ("28 29 b acquire ok", "lease 30s", "broken unknown"),
        ("29 30.5 b acquire ok", "lease 30s", "held unknown"),
        ("20 21 a renew ok, 40 41 b acquire ok", "lease 30s", "broken unknown"),
        ("20 21 a renew timeout, 40 41 b acquire ok", "lease 30s", "held unknown"),
        ("20 21 a renew ok, 40 41 b acquire ok", "", "unknown unknown"),
        ("40 41 b acquire ok", "", "broken broken"),
        ("40 41 b acquire ok, 50 51 a release fail", "lease 30s", "held broken"),
        ("40 41 b acquire ok, 50 51 a renew fail", "lease 30s", "held broken"),
        ("40 41 b acquire ok, 50 51 a renew ok", "lease 30s", "broken broken"),
        ("35 36 a release fail, 40 41 b acquire ok", "lease 30s", "held held"),
        ("5 6 a release fail, 40 41 b acquire ok", "lease 30s", "broken held"),
        ("35 36 a renew fail, 40 41 b acquire ok", "lease 30s", "held held"),
        ("35 36 a renew fail refused, 40 41 b acquire ok", "lease 30s", "held unknown"),
        (
            "35 36 a renew fail, 40 41 b acquire ok, 50 51 a release fail",
            "lease 30s",
            "held broken",
        ),
        ("40 41 a acquire ok, 42 43 a release ok, 50 51 b acquire ok", "lease 30s", "held held"),
        ("10 11 a acquire ok", "lease 30s", "broken"),
        ("5 7 a release ok, 6 8 a renew ok, 9 10 b acquire ok", "", "held held"),
        ("5 6 a release ok, 7 8 a renew ok", "", "broken"),
        ("5 6 b renew ok, 7 8 a release ok", "", "broken broken"),
        ("30 30 a lease-ended ok, 40 41 b acquire ok", "", "held unknown"),
        ("30 30 a lease-ended ok, 40 41 b acquire ok, 50 51 a release fail", "", "held broken"),
    ] {
        assert_eq!(verdicts(&table(rows), options), expected, "{rows} ({options})");
    }
}

#[test]
fn events_show_who_acted_as_the_holder() {
    assert_verdicts(
        events,
        &[
            ("0 a acquired, 5 a released, 5 b acquired", "", "held held"),
            ("0 a acquired, 31 b acquired, 42 a released", "", "unknown broken"),
            ("0 a acquired, 31 b acquired, 42 a released", "lease 30s", "held broken"),
            ("0 a acquired, 31 b acquired, 42 a lost", "lease 30s", "held broken"),
            ("0 a acquired, 31 b acquired, 42 a holding", "lease 30s", "held broken"),
            ("0 a acquired, 31 b acquired, 42 a lost", "", "unknown broken"),
            ("0 a acquired, 31 b acquired, 42 a released", "lease 1m", "broken broken"),
            ("0 a acquired, 0 b acquired", "", "unknown unknown"),
            ("0 a acquired, 30 a lost, 31 b acquired", "", "held held"),
            ("0 a acquired, 30 a lost, 30 a released, 31 b acquired", "", "held held"),
            ("0 a acquired, 30 a lost, 31 b acquired, 42 a released", "", "held unknown"),
            ("0 a acquired, 30 a lost, 31 b acquired, 42 a holding", "", "held broken"),
            ("0 a acquired, 5 a released, 6 b acquired, 7 a holding", "", "held unknown"),
            ("0 a acquired, 31 b acquired", "", "unknown unknown"),
            // An event is logged a little after the lease starts.
            ("0 a acquired, 29.5 b acquired", "lease 30s", "held unknown"),
            ("0 a acquired, 28.5 b acquired", "lease 30s", "broken unknown"),
            // A client restarts under its old name.
            (
                "0 a acquired, 40 b acquired, 41 b released, 50 a acquired, 51 a released",
                "lease 30s",
                "held unknown",
            ),
            (
                "0 a acquired, 40 a acquired, 41 a released, 42 a released, 50 b acquired",
                "lease 30s",
                "held unknown",
            ),
            // The log starts during a hold.
            ("1 a renewed, 2 a released, 3 b acquired", "", "held held"),
            ("1 a renewed, 2 b acquired, 3 a released", "", "unknown broken"),
            ("2 a released, 3 b acquired", "", "held held"),
            ("1 b acquired, 2 a released, 3 b released", "", "held unknown"),
            // A request and its result are separate events.
            (
                "0 a acquire, 1 a acquired, 2 b acquire, 3 a release, 4 b acquired, 5 a released",
                "",
                "held held",
            ),
            (
                "0 a acquire, 1 a acquired, 2 b acquire, 3 b acquired, 4 a release, 5 a released",
                "",
                "unknown broken",
            ),
            ("0 a acquire, 2 b acquire, 3 a release", "", "unknown broken"),
            (
                "0 a LockAcquired, 1 b acquire_failed, 1 b busy, 2 a lease.extended, 3 a unlocked, 4 b became_leader",
                "",
                "held held",
            ),
            // Newest first.
            ("9 b acquired, 1 a released, 1 a acquired", "lease 30s", "held held"),
        ],
    );
    let text = events(
        "0 a acquired, 31 b acquired, 42 a released, 44 b released, 50 c acquired, 99 a acquired",
    );
    let parts = [
        "a and b both held the lock for 11.000 s",
        "31.000 s (line 3)",
        "42.000 s (line 4)",
        "1 certain, 1 possible",
    ];
    assert_mentions(&explanation(&text, "lease 30s"), &parts);
    assert_mentions(
        &explanation(&events("0 a stolen"), ""),
        &["line 2", "--event 'MEANING=stolen'"],
    );
    assert_eq!(
        verdicts(&events("0 a acquired, 1 a stolen, 2 b acquired"), "event lost=stolen"),
        "held held"
    );
}

#[test]
fn the_status_may_name_the_event() {
    for (header, noun) in [("status", ""), ("type,status", "lock,")] {
        for (released, expected) in [(2, "held held"), (4, "unknown broken")] {
            let text = format!(
                "time,client,{header}\n1,a,{noun}acquired\n{released},a,{noun}released\n3,b,{noun}acquired"
            );
            assert_eq!(verdicts(&text, ""), expected, "{text}");
        }
    }
}

#[test]
fn every_model_keeps_its_rule_under_a_lease() {
    let three =
        "0 a acquired, 40 b acquired, 41 c acquired, 42 c released, 43 b released, 44 a released";
    let nested = "0 a acquired, 1 a acquired, 2 a released";
    assert_verdicts(
        events,
        &[
            (three, "lease 30s; as semaphore:3", "held held"),
            (three, "lease 30s; as semaphore:2", "held broken"),
            (three, "lease 30s; as mutex", "broken broken"),
            (&three.replace("acquired", "rlock"), "lease 30s", "held held"),
            ("0 a rlock, 40 b lock, 44 a unlock", "lease 30s", "held broken"),
            (
                &format!("{nested}, 3 a released, 4 b acquired"),
                "lease 30s; as reentrant-mutex",
                "held held",
            ),
            (
                &format!("{nested}, 40 b acquired, 41 a released"),
                "lease 30s; as reentrant-mutex",
                "held broken",
            ),
            (&format!("{nested}, 40 b acquired"), "lease 30s; as reentrant-mutex", "held unknown"),
        ],
    );
}

#[test]
fn skew_separates_certain_overlaps_from_possible_ones() {
    let overlap = "0 a acquired, 9 b acquired, 10 a released, 20 b released";
    let gap = "0 a acquired, 10 a released, 11 b acquired";
    let brief = "0 a acquired, 5 b acquired, 5.1 b released, 10 a released";
    let tokens = "0 a acquired 2, 0.1 a released, 5 b acquired 1, 5.1 b released";
    assert_verdicts(
        events,
        &[
            (overlap, "skew 900ms", "unknown broken"),
            (overlap, "lease 1m; skew 900ms", "broken broken"),
            (overlap, "skew 1s", "unknown unknown"),
            (gap, "skew 1s", "held held"),
            (gap, "skew 1100ms", "held unknown"),
            (brief, "skew 4s", "unknown broken"),
            (brief, "lease 1m; skew 4s", "broken broken"),
            (brief, "skew 6s", "unknown unknown"),
            (
                "0 a acquired, 1 a released, 1 a acquired, 2 a released, 9 b acquired",
                "skew 5s",
                "held held",
            ),
            ("0 a acquired, 25 b acquired", "lease 30s; skew 1s", "broken unknown"),
            ("0 a acquired, 25 b acquired", "lease 30s; skew 5s", "unknown unknown"),
            (tokens, "skew 1s", "broken held broken"),
            (tokens, "skew 6s", "unknown unknown unknown"),
            (&tokens.replace("acquired 2", "acquired 1"), "skew 6s", "broken unknown broken"),
        ],
    );
    assert_mentions(
        &explanation(&events(gap), "skew 2s"),
        &["the skew between their clocks decides"],
    );
}

#[test]
fn a_lease_is_read_from_a_column_in_any_notation() {
    for (column, cell) in [
        ("ttl", "30s"),
        ("lease_ms", "30000"),
        ("leaseDurationSeconds", "30"),
        ("lockAtMostFor", "PT30S"),
        ("expires_in", "00:00:30"),
        ("expires_at", "2026-01-05T11:00:30+01:00"),
    ] {
        for (second, expected) in [(31, "held unknown"), (20, "broken unknown")] {
            let text = format!(
                "at,client,event,{column}\n2026-01-05T10:00:00Z,a,acquired,{cell}\n\
                 2026-01-05T10:00:{second}Z,b,acquired,"
            );
            assert_eq!(verdicts(&text, ""), expected, "{text}");
            assert_eq!(verdicts(&text, "lease 1h"), expected, "{text}");
        }
    }
}

#[test]
fn a_lease_without_a_unit_is_not_guessed() {
    let text = "at,client,event,ttl\n1767607200,a,acquired,30\n1767607220,b,acquired,30";
    assert_eq!(verdicts(text, ""), "unknown unknown");
    assert_mentions(&explanation(text, ""), &["the lease on line 2", "`ttl_ms`"]);
    assert_eq!(verdicts(text, "lease 30s"), "broken unknown");
    assert_mentions(
        &explanation(&text.replace(",30", ",soon"), ""),
        &["line 2", "`lease` is `soon`"],
    );
    let unitless = "at,client,event\n0,a,acquired\n20,b,acquired";
    assert_mentions(&explanation(unitless, "skew 1s"), &["`--skew` needs the unit"]);
    assert_eq!(verdicts(unitless, "lease 30s; time-unit s"), "broken unknown");
    assert_mentions(
        &explanation("0 :invoke :lock\n0 :ok :lock", "lease 1s"),
        &["needs a time for every event"],
    );
}

#[test]
fn a_restart_ends_the_hold_of_the_earlier_incarnation() {
    let text = |restart| {
        format!(
            "time_s,client,life,event\n0,a,1,acquired\n{restart},a,2,acquire_failed\n40,b,1,acquired"
        )
    };
    assert_eq!(verdicts(&text(5), "lease 30s"), "held held");
    assert_eq!(verdicts(&text(45), "lease 30s"), "held unknown");
}

#[test]
fn the_failing_prefix_has_the_expiries() {
    let text = events("0 a acquired, 40 b acquired, 50 c acquired");
    let (history, report) = try_judge(&text, "lease 30s").expect("a history");
    let prefix = history.prefix_as_json_lines(report.failing_prefix.expect("a violation"));
    assert_mentions(crate::reason(&check(&prefix)), &["c's acquire", "although b"]);
}
