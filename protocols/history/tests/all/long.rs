//! A long history is checked in parts, and must get the verdict of the whole.

use super::{assert_mentions, explanation, read, reason, try_judge, verdicts};
use locklab_core::spec::Verdict;
use locklab_core::spec::linearizable::{Budget, HistoryVerdict, check};

const HEADER: &str = "client,lock,action,called,returned,outcome,token\n";

/// Critical sections of two clients on lock `L`, from time 100 to 10 times their number plus 100.
fn sections(count: usize, has_tokens: bool) -> String {
    let section = |at: usize| {
        let (client, time) = (["a", "b"][at % 2], 100 + 10 * at);
        let token = if has_tokens { (at + 10).to_string() } else { String::new() };
        format!(
            "{client},L,acquire,{time},{},ok,{token}\n{client},L,release,{},{},ok,\n",
            time + 1,
            time + 2,
            time + 3
        )
    };
    (0..count).map(section).collect()
}

/// Returns the verdict on linearizability, after comparing it with one check of all operations.
#[track_caller]
fn linearizable(text: &str) -> Verdict {
    let history = read(text);
    let report = history.check(None, Budget::default());
    let verdict = report.verdicts[0].1.clone();
    match (check(&history.for_checker(), report.model.semantics, Budget::default()), &verdict) {
        (HistoryVerdict::Broken { prefix, at, .. }, Verdict::Broken { at: found, .. }) => {
            assert_eq!((report.failing_prefix, found.0), (Some(prefix), at));
        }
        (HistoryVerdict::Fits, Verdict::Held)
        | (HistoryVerdict::Unknown { .. }, Verdict::Unknown { .. }) => {}
        (whole, _) => panic!("{verdict:?}, but the whole history gives {whole:?}"),
    }
    verdict
}

#[test]
fn a_violation_is_found_wherever_a_part_ends() {
    for count in 508..516 {
        let (time, past) = (100 + 10 * count, sections(count, true));
        let stale = format!("c,L,acquire,{time},{time},ok,{}\n", count + 9);
        assert!(linearizable(&format!("{HEADER}{past}{stale}")).is_broken(), "after {count}");
        let late = format!("c,L,acquire,{time},{time},ok,9998\nd,L,acquire,9000,9001,ok,9999\n");
        let text = format!("{HEADER}{past}{late}");
        assert!(linearizable(&text).is_broken(), "after {count}");
        assert_eq!(verdicts(&text, ""), "broken broken held", "after {count}");
    }
}

#[test]
fn an_operation_that_is_open_spans_the_parts() {
    let past = sections(2000, false);
    for (first, last, is_broken) in [
        ("c,L,acquire,1,2,unknown,", "c,L,release,90000,90001,ok,", false),
        ("c,L,acquire,1,2,fail,", "c,L,release,90000,90001,ok,", true),
        ("c,L,acquire,1,90000,ok,", "c,L,release,90001,90002,ok,", false),
        ("c,L,acquire,1,90000,ok,", "d,L,acquire,80000,80001,ok,", true),
        ("c,M,acquire,1,2,ok,", "d,M,acquire,90000,90001,ok,", true),
    ] {
        let text = format!("{HEADER}{first}\n{past}{last}\n");
        assert_eq!(linearizable(&text).is_broken(), is_broken, "{first} and {last}");
    }
}

#[test]
fn a_hold_spans_the_parts() {
    let refusals = (0..3000).map(|at| format!("b,L,acquire,{0},{0},fail,\n", at + 10));
    let text = format!("{HEADER}a,L,acquire,1,2,ok,\n{}", String::from_iter(refusals));
    assert!(linearizable(&format!("{text}b,L,acquire,5000,5001,ok,\n")).is_broken());
    assert_eq!(linearizable(&format!("{text}a,L,release,5000,5001,ok,\n")), Verdict::Held);
}

#[test]
fn a_reason_quotes_events_from_earlier_parts() {
    let first = "c,L,acquire,1,2,ok,\nc,L,release,3,4,ok,\n";
    let text = format!("{HEADER}{first}{}c,L,release,90000,90001,ok,\n", sections(2000, false));
    let (_, report) = try_judge(&text, "").expect("a history");
    assert_mentions(reason(&report), &["(line 4004)", "already released it at time 4 (line 3)"]);
}

#[test]
fn the_earliest_violation_is_reported_unless_any_part_is_malformed() {
    let twice = |lock, time| format!("c,{lock},acquire,1,2,ok,\nd,{lock},acquire,3,{time},ok,\n");
    let text = format!("{HEADER}{}{}{}", twice("M", 9), twice("N", 8), sections(2000, false));
    assert!(
        matches!(linearizable(&text), Verdict::Broken { reason, .. } if reason.contains("of N"))
    );
    let text = text + "e,L,acquire,90000,90005,fail,\ne,L,acquire,90001,90002,fail,\n";
    assert!(
        matches!(linearizable(&text), Verdict::Unknown { reason } if reason.contains("line 4007"))
    );
}

#[test]
fn overlaps_are_counted_across_a_long_log() {
    let section = |at: usize| {
        let (time, client) = (10 * at, at % 3);
        let end = time + if at % 1000 == 500 { 13 } else { 5 };
        format!("{time},{client},acquired\n{end},{client},released\n")
    };
    let text = format!("time,client,event\n{}", String::from_iter((0..14_000).map(section)));
    assert_mentions(&explanation(&text, ""), &["time 5010 (line 1004)", "14 certain, 0 possible"]);
}
