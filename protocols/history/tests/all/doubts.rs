//! What a file leaves open is unknown. Each case has a twin that is still decided.

use crate::{assert_mentions, explanation, try_judge, verdicts};

const PATTERNS: &str = "event acquired=took {lock}; event released=dropped {lock}";

/// Writes `a 10:00:00.000 took x, ...` as a log of one day.
fn log(date: &str, lines: &str) -> String {
    let line = |line: &str| line.replacen(' ', &format!(" | {date} "), 1) + "\n";
    lines.split(", ").map(line).collect()
}

#[track_caller]
fn assert_verdicts(text: &str, options: &str, expected: &str) {
    let options = format!("{PATTERNS}; {options}");
    assert_eq!(verdicts(text, &options), expected, "{text}{}", explanation(text, &options));
}

#[test]
fn a_history_without_a_second_client_on_a_lock_is_not_held() {
    let text =
        log("2026-01-05", "a 10:00:00.1 took x, a 10:00:05.1 dropped x, b 10:00:09.1 took y");
    assert_verdicts(&text, "", "not-exercised");
    assert_verdicts(&text.replace("took y", "took x"), "", "held held");
    let calls = "client,op,start,end,ok,token\na,lock,1,2,t,1\na,unlock,3,4,t,\na,lock,5,6,t,2";
    assert_eq!(verdicts(calls, ""), "not-exercised not-exercised");
    assert_eq!(verdicts(&calls.replace("t,2", "t,1"), ""), "broken broken");
}

#[test]
fn a_short_overlap_between_hosts_is_unknown_and_a_longer_one_is_broken() {
    let events = |end| {
        let lines = format!(
            "a 10:00:00.100 took x, b 10:00:05.100 took x, a 10:00:{end} dropped x, b 10:00:09.100 dropped x"
        );
        log("2026-01-05", &lines)
    };
    let calls = |end| {
        format!(
            "client,op,start,end,ok\na,lock,1767607200.1,1767607200.1,t\nb,lock,1767607205.0,1767607205.1,t\n\
             a,unlock,17676072{end},17676072{end},t\nb,unlock,1767607209.1,1767607209.1,t"
        )
    };
    for history in [&events as &dyn Fn(&'static str) -> String, &calls] {
        for (end, options, expected) in [
            ("05.099", "", "held held"),
            ("05.103", "", "unknown unknown"),
            ("05.350", "", "unknown unknown"),
            ("05.351", "", "broken broken"),
            ("05.103", "skew 0s", "broken broken"),
        ] {
            assert_verdicts(&history(end), &format!("lease 1m; {options}"), expected);
        }
    }
    assert_verdicts(&calls("05.103"), "", "unknown unknown");
    assert_verdicts(&calls("05.351"), "", "broken broken");
    // A short overlap does not hide a long one after it.
    let later =
        log("2026-01-05", "a 10:01:00.1 took x, b 10:01:05.1 took x, a 10:01:09.1 dropped x");
    assert_verdicts(&(events("05.103") + &later), "lease 1m", "broken broken");
}

#[test]
fn shedlock_logs_its_release_late() {
    let text = |finished| {
        let locked = "Locked 'x', lock will be held at most until 2026-01-05T10:10:00Z";
        format!(
            "a | 2026-01-05T10:00:00.010Z {locked}\nb | 2026-01-05T10:00:02.050Z {locked}\n\
             a | 2026-01-05T10:00:{finished}Z Task finished, lock 'x' released\n\
             b | 2026-01-05T10:00:09.000Z Task finished, lock 'x' released\n"
        )
    };
    assert_eq!(verdicts(&text("02.051"), ""), "unknown unknown");
    assert_eq!(verdicts(&text("02.051"), "skew 0s"), "unknown unknown");
    assert_eq!(verdicts(&text("02.700"), ""), "unknown unknown");
    assert_eq!(verdicts(&text("03.000"), ""), "broken broken");
}

#[test]
fn whole_seconds_neither_invent_nor_hide_an_overlap() {
    for (lines, expected) in [
        (
            "a 10:00:00 took x, b 10:00:05 took x, a 10:00:06 dropped x, b 10:00:09 dropped x",
            "unknown unknown",
        ),
        (
            "a 10:00:00 took x, b 10:00:05 took x, a 10:00:07 dropped x, b 10:00:09 dropped x",
            "unknown broken",
        ),
        (
            "a 10:00:00 took x, a 10:00:05 dropped x, b 10:00:05 took x, b 10:00:09 dropped x",
            "held held",
        ),
        (
            "a 10:00:05 took x, b 10:00:05 took x, a 10:00:05 dropped x, b 10:00:05 dropped x",
            "unknown unknown",
        ),
        (
            "b 10:00:05 took x, b 10:00:09 dropped x, a 10:00:00 took x, a 10:00:05 dropped x",
            "held unknown",
        ),
        (
            "b 10:00:06 took x, b 10:00:09 dropped x, a 10:00:00 took x, a 10:00:05 dropped x",
            "held held",
        ),
    ] {
        assert_verdicts(&log("2026-01-05", lines), "", expected);
    }
}

#[test]
fn a_log_without_releases_shows_no_early_grant() {
    for (granted, releasing) in [
        ("Acquired Lock('lock:x').", "Releasing Lock('lock:x')."),
        ("Got lock for 'lock:x'.", "Releasing 'lock:x'."),
    ] {
        let info =
            log("2026-01-05", &format!("a 10:00:00,100 {granted}, b 10:00:05,100 {granted}"));
        assert_eq!(verdicts(&info, "lease 30s"), "unknown unknown");
        let debug = info + &log("2026-01-05", &format!("b 10:00:06,100 {releasing}"));
        assert_eq!(verdicts(&debug, "lease 30s"), "broken unknown");
    }
}

#[test]
fn a_second_grant_to_the_holder_may_be_a_restart_or_a_repeated_line() {
    let text = log(
        "2026-01-05",
        "a 10:00:00.1 took x, a 10:00:02.1 took x, a 10:00:05.1 dropped x, b 10:00:09.1 took x",
    );
    assert_verdicts(&text, "lease 30s", "unknown held");
    assert_verdicts(&text.replace("10:00:09", "10:00:03"), "lease 30s", "broken broken");
}

#[test]
fn the_hour_that_repeats_when_summer_time_ends_orders_nothing() {
    let stepped = "a H:30:00.1 took x, a H:35:00.1 dropped x, b H:50:00.1 took x, b H:55:00.1 dropped x, \
                   b H:30:01.1 took x, b H:34:00.1 dropped x";
    let overlap =
        "a H:30:00.1 took x, a H:35:00.1 dropped x, b H:31:00.1 took x, b H:34:00.1 dropped x";
    let apart = overlap.replace("H:31", "H:41").replace("H:34", "H:44");
    for (date, hour) in [("2026-10-25", "02"), ("2026-11-01", "01"), ("2026-04-05", "02")] {
        for (lines, decided) in
            [(stepped, "unknown broken"), (overlap, "unknown broken"), (&apart, "held held")]
        {
            let text = log(date, &lines.replace('H', hour));
            assert_verdicts(&text, "", "unknown unknown");
            assert_verdicts(&text, "utc-offset +00:00", decided);
            assert_verdicts(&text.replace(".1 ", ".1+01:00 "), "", decided);
            assert_verdicts(&text.replace(date, "2026-01-04"), "", decided);
            assert_verdicts(&log(date, &lines.replace('H', "10")), "", decided);
        }
    }
    assert_verdicts(&log("Oct 25", &stepped.replace('H', "02")), "", "unknown unknown");
    assert_verdicts(&log("Oct 25", &overlap.replace('H', "02")), "", "unknown broken");
    let text = log("2026-10-25", &stepped.replace('H', "02"));
    assert_mentions(&explanation(&text, PATTERNS), &["line 5", "summer time", "--utc-offset"]);
}

#[test]
fn a_date_without_a_year_may_or_may_not_follow_a_leap_day() {
    let text = |last, first| {
        format!(
            "[a] I{last} 23:59:50.000000 1 a.go:1] lock acquired\n\
             [a] I{last} 23:59:58.000000 1 a.go:1] lock renewed\n\
             [b] I{first} 00:00:02.000000 1 a.go:1] lock acquired\n"
        )
    };
    assert_eq!(verdicts(&text("0228", "0301"), "lease 15s"), "unknown unknown");
    assert_mentions(
        &explanation(&text("0228", "0301"), "lease 15s"),
        &["29 February", "03-01T00:00:02"],
    );
    for (last, first) in [("0228", "0229"), ("0229", "0301"), ("0331", "0401")] {
        assert_eq!(verdicts(&text(last, first), "lease 15s"), "broken unknown");
    }
    assert_eq!(verdicts(&text("0228", "0302"), "lease 15s"), "held unknown");
    assert_mentions(&explanation(&text("1231", "0101"), ""), &["no year", "--timestamps"]);
}

#[test]
fn a_date_is_never_a_part_of_the_clients_name() {
    let nightly = |date: &str| {
        let day = |day, lines| log(&date.replace("DD", day), lines);
        day("13", "a 02:00:00.1 took x, a 02:05:00.1 dropped x")
            + &day("14", "b 02:00:00.2 took x, b 02:04:00.1 dropped x")
    };
    for date in [
        "DD-Jan-2026",
        "DD Jan 2026",
        "Jan DD, 2026 @",
        "Tue, DD Jan 2026",
        "January DDth 2026,",
        "DD/Jan/2026",
        "2026 Jan DD",
        "DD-JAN-26",
        "DD Jan 26",
        "Jan DD",
        "DD.01.2026",
        "01/DD/2026",
        "01-DD",
        "202601DD",
        "[2026-01-DD]",
    ] {
        assert_verdicts(&nightly(date), "", "held held");
        assert_verdicts(&nightly(&date.replace("DD", "13")), "", "unknown broken");
    }
    for date in
        ["DD Okt 2026", "Okt DD", "2026年1月DD日", "2026-13-DD", "2026-01-DD INFO", "2026-0x-DD"]
    {
        assert_mentions(
            &explanation(&nightly(date), PATTERNS),
            &["line 1: the timestamp at column"],
        );
    }
}

#[test]
fn a_time_of_day_that_goes_back_is_from_another_day() {
    let lines = "a 10:00:00.1 took x, a 10:00:09.1 dropped x, b 10:00:20.1 took x, b 10:00:29.1 dropped x, \
                 b 10:00:01.1 took x, b 10:00:08.1 dropped x";
    assert_verdicts(&log("", lines), "", "unknown unknown");
    assert_verdicts(&log("2026-01-05", lines), "", "unknown broken");
}

#[test]
fn zones_without_a_known_offset_must_agree() {
    let text = |one, other| {
        let lines = format!(
            "a 10:00:00 {one} took x, a 10:00:20 {one} dropped x, b 09:00:05 {other} took x, b 09:00:10 {other} dropped x"
        );
        log("2026-01-05", &lines)
    };
    for (one, other) in [
        ("CST", "MST"),
        ("IST", "INFO"),
        ("SGT", "UTC"),
        ("[America/Chicago]", "[America/Denver]"),
        ("(CST)", "(MST)"),
    ] {
        assert_mentions(
            &explanation(&text(one, other), PATTERNS),
            &["line 3", "the time zone changes"],
        );
    }
    assert_verdicts(&text("CST", "CST"), "", "held held");
    assert_verdicts(&text("POST", "west"), "", "held held");
    assert_verdicts(&text("CET", "UTC"), "", "unknown broken");
}

#[test]
fn a_line_that_looks_like_an_event_and_is_not_read_prevents_a_pass() {
    let text = log(
        "2026-01-05",
        "a 10:00:00.1 took x, a 10:00:20.1 dropped x, b 10:00:30.1 took x, b 10:00:40.1 dropped x",
    );
    let with = |line: &str| format!("{text}{}\n", line.replace("TIME", "2026-01-05 10:00:10.1"));
    for line in [
        "c | TIME Acquired the lock for x",
        "c | TIME acquired x",
        "c | TIME lock acquired",
        "c | TIME Locked 'x', lock will be held at mo",
        "c | Locked 'x', lock will be held at most until TIME",
        "c | TIME c became the leader of all",
        r#"c | {"time":"TIME","msg":"successfully acq"#,
        r#"c | {"time":"TIME","msg":"lock acquired","lock":"x"} and more"#,
        r#"c | {"time":"TIME","text":"acquired","lock":"x"}"#,
        r#"red","lock":"x"}"#,
        "a | TIME shutting downc | TIME took x",
    ] {
        let found = try_judge(&with(line), PATTERNS);
        assert!(!found.is_ok_and(|(_, report)| report.is_held() || report.is_broken()), "{line}");
        assert_mentions(&explanation(&with(line), PATTERNS), &["line 5"]);
    }
    for line in [
        "c | TIME connection released to the pool",
        "c | TIME Not executing 'x'. It's locked.",
        "c | TIME Lock(x) is not acquired or it already expired.",
        "c | TIME attempting to acquire leader lease x...",
        "c | TIME heartbeat",
        "c | TIME new leader elected: a",
        "a | 2026-01-05 10:00:00.2 Acquired the lock for x",
        "a | 2026-01-05 10:00:20.2 leader election lost",
        r#"c | {"time":"TIME","msg":"request finished","body":"a very long"#,
        r#"c | {"time":"TIME","cpu":3}"#,
    ] {
        assert_verdicts(&with(line), "", "held held");
    }
    assert_verdicts(&with("c | TIME acquired x"), "event ignore=acquired x", "held held");
    // A violation stands, unless the line could be the release that precedes it.
    let overlap = |line| with(line).replace("10:00:30", "10:00:15");
    assert_verdicts(&overlap("c | TIME acquired x"), "lease 1m", "broken broken");
    assert_verdicts(&overlap("a | TIME released x"), "lease 1m", "unknown broken");
    let both = overlap("a | TIME released x\na | 2026-01-05 10:00:19.1 acquired x");
    assert_verdicts(&both, "lease 1m", "unknown unknown");
}

#[test]
fn rotated_files_are_one_client_and_workers_in_one_stream_are_several() {
    let clients = |text: &str| try_judge(text, PATTERNS).expect(text).0.counts().1;
    for older in ["a.log.1", "a.log-20260105.gz", "a.2026-01-05.0.log"] {
        let lines = format!(
            "{older} 10:00:00.1 took x, b.log 10:00:20.1 took x, a.log 10:00:31.1 dropped x"
        );
        assert_verdicts(&log("2026-01-05", &lines), "", "unknown broken");
    }
    let numbered =
        "a.log.1 10:00:00.1 took x, a.log.2 10:00:20.1 took x, a.log.2 10:00:31.1 dropped x";
    assert_eq!(clients(&log("2026-01-05", numbered)), 2);
    let line = |worker: &str, second, did| {
        format!("[pod/a] {{\"ts\":17676072{second}.5,\"msg\":\"{did} x\"{worker}}}\n")
    };
    let [one, other] = [r#","pid":7"#, r#","pid":8"#];
    let text = line(one, 10, "took") + &line(other, 20, "took") + &line(one, 30, "dropped");
    assert_verdicts(&text, "", "unknown broken");
    assert_eq!(clients(&(line(one, 10, "took") + &line("", 30, "dropped"))), 1);
    assert_eq!(clients(&text.replace("pid", "node")), 1, "a node may be a server");
}

#[test]
fn a_leader_of_client_go_that_falls_silent_may_have_released_its_lease() {
    let text = |lines: &[(&str, u32, &str)]| {
        let start = [("a", 0, "successfully acquired"), ("a", 2, "successfully renewed")];
        String::from_iter(start.iter().chain(lines).map(|(pod, second, what)| {
            format!("[{pod}] I0105 10:00:{second:02}.100000 1 a.go:1] {what} lease x\n")
        }))
    };
    let grant = |pod, second| (pod, second, "successfully acquired");
    for (lines, expected) in [
        (&[grant("b", 4)][..], "unknown unknown"),
        (&[grant("b", 4), grant("a", 6)], "unknown unknown"),
        (&[grant("b", 20)], "held unknown"),
        (&[grant("b", 4), ("a", 6, "successfully renewed")], "broken broken"),
        (&[grant("b", 4), ("a", 12, "failed to renew")], "broken broken"),
    ] {
        assert_eq!(verdicts(&text(lines), "lease 15s"), expected, "{lines:?}");
    }
    assert_mentions(&explanation(&text(&[grant("b", 4)]), "lease 15s"), &["logs no release"]);
}
