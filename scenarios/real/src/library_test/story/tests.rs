use super::*;
use crate::library_test::case::{Case, Session};
use crate::library_test::history::{Call, CallKind, Outcome, Record};
use locklab_driver::environment::Transmission;
use std::time::Duration;

fn at(millis: u64) -> Time {
    Time::ZERO + Duration::from_millis(millis)
}

/// A run in which c1 calls acquire at time zero.
fn run() -> Run {
    let (lease, kind) = (Duration::from_secs(2), CallKind::Acquire);
    let call = Call { kind, asked: at(0), answered: None, outcome: Outcome::Pending, error: None };
    let records = vec![Record { name: "c1".to_owned(), calls: vec![call], ..Record::default() }];
    let history = History { lease, records, end: at(9000), ..History::default() };
    Run { case: Case::new(lease, vec![Session::default()]), history, verdict: Default::default() }
}

fn write(run: &mut Run, text: &str, sent: u64, arrived: Option<u64>) {
    let (is_request, text) = (text.starts_with('>'), text[1..].to_owned());
    let (sent, arrived) = (at(sent), arrived.map(at));
    run.history.traffic.push(Transmission {
        is_request,
        sent,
        arrived,
        text,
        ..Default::default()
    });
}

fn texts(run: &Run) -> Vec<String> {
    story(run, run.history.end).into_iter().map(|line| line.text).collect()
}

#[test]
fn lost_delayed_and_blocked_requests_are_shown() {
    let mut run = run();
    write(&mut run, ">UPDATE", 0, Some(1));
    write(&mut run, "<done", 3000, Some(3001));
    write(&mut run, ">DEL", 3001, Some(4000));
    write(&mut run, "<1", 4000, Some(4001));
    write(&mut run, ">PEXPIRE", 4001, None);
    let expected = [
        "-> s1  UPDATE  (blocked: no reply until 3.000 s)",
        "<- s1  done",
        "-> s1  DEL  (delayed until 4.000 s)",
        "-> s1  DEL  (sent at 3.001 s, arrives now)",
        "<- s1  1",
        "-> s1  PEXPIRE  (lost)",
    ];
    assert_eq!(texts(&run), expected);
}

#[test]
fn a_gap_is_marked_where_it_is_and_a_changed_reply_is_not_in_it() {
    let mut run = run();
    for poll in 0..10 {
        write(&mut run, &format!(">TTL owner{poll}"), poll * 100, Some(poll * 100 + 1));
        write(&mut run, if poll == 3 { "<0" } else { "<1" }, poll * 100 + 1, Some(poll * 100 + 2));
    }
    let expected = [
        "-> s1  TTL owner0",
        "<- s1  1",
        "(not shown: 2 similar requests of c1, until 0.200 s)",
        "-> s1  TTL owner3",
        "<- s1  0",
        "(not shown: 5 similar requests of c1, until 0.800 s)",
        "-> s1  TTL owner9",
        "<- s1  1",
    ];
    assert_eq!(texts(&run), expected);
}

#[test]
fn a_traceback_takes_one_line_with_the_frames_of_the_lock() {
    let mut run = run();
    let lines = [
        "Exception in thread Thread-1:",
        "Traceback (most recent call last):",
        "File \"/usr/lib/python3/threading.py\", line 9, in run",
        "self._target()",
        "File \"/srv/app/team/lock.py\", line 66, in _extend",
        "self.client.eval()",
        "^^^^^^",
        "ConnectionError: reset by peer",
    ];
    for time in [10, 500] {
        run.history.log.extend(lines.map(|it| (at(time), Entry::Stderr(0, it.to_owned()))));
    }
    let expected = "stderr: Exception in thread Thread-1: ConnectionError: reset by peer  \
                    [team/lock.py:66 in _extend]";
    assert_eq!(texts(&run), [expected]);
}

#[test]
fn threads_that_share_an_object_are_named() {
    let mut run = run();
    run.case.shared = true;
    let thread = |name: &str| Record { name: name.to_owned(), ..Record::default() };
    run.history.records = vec![thread("c1.1"), thread("c1.2")];
    assert_eq!(texts(&run), ["(c1.1 and c1.2 are threads that share one lock object)"]);
}

#[test]
fn a_rust_panic_keeps_its_message() {
    let mut run = run();
    let lines = [
        "thread 'worker' panicked at src/lib.rs:89:47:",
        "renewal failed",
        "note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace",
    ];
    run.history.log.extend(lines.map(|it| (at(10), Entry::Stderr(0, it.to_owned()))));
    assert_eq!(
        texts(&run),
        ["stderr: thread 'worker' panicked at src/lib.rs:89:47: renewal failed"]
    );
}

#[test]
fn a_long_story_shows_one_server_of_a_quorum_and_one_undecoded_exchange() {
    let mut run = run();
    for (round, name) in (0..8).zip('a'..) {
        let calls = [format!("calls acquire({name})"), format!("acquire returns: {name}")];
        run.history.log.extend(calls.map(|it| (at(round * 100), Entry::Call("c1".to_owned(), it))));
        for turn in 0..10 {
            let (server, sent) = (turn % 5, round * 100 + turn as u64 * 2);
            let undecoded = format!(">(9 bytes) {name}{}", "y".repeat(turn));
            write(&mut run, if turn < 5 { ">SET L1" } else { &undecoded }, sent, Some(sent + 1));
            run.history.traffic.last_mut().unwrap().server = server;
        }
    }
    let texts = texts(&run);
    let count = |part: &str| texts.iter().filter(|it| it.contains(part)).count();
    assert_eq!([count("SET L1"), count("(9 bytes)"), count("calls acquire")], [8; 3], "{texts:#?}");
    assert!(texts.len() <= MAX_LINES);
}

#[test]
fn a_session_that_repeats_is_shown_the_first_and_the_last_time() {
    let mut run = run();
    for token in 10..20 {
        let granted = format!("acquire returns: granted, token {token}");
        let session = ["calls acquire(L1)", &granted, "calls release(L1)", "release returns: done"];
        run.history
            .log
            .extend(session.map(|it| (at(token), Entry::Call("c1".to_owned(), it.to_owned()))));
    }
    let texts = texts(&run);
    assert_eq!(texts.len(), 9);
    assert_eq!(texts[4], "(not shown: 16 similar calls of c1, until 0.018 s)");
    assert!(texts[6].ends_with("token 19"));
}
