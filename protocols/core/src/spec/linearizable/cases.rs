//! Histories as text, for the tests of this module: one operation a line, times in milliseconds.
//!
//! ```text
//! c1 acquire 0..3 ok 7
//! c2 acquire 1.. unknown
//! ```
//!
//! `read` is an acquire in the mode of a reader.

use super::history::{History, LockAction, LockOperation, OperationOutcome};
use super::{Budget, HistoryVerdict, MutexSemantics, check, check_by_search};
use locklab_contract::contract::Mode;
use locklab_contract::id::{ClientId, Incarnation, LockId, Owner, Token};

/// Returns the first life of a client.
pub(super) fn owner(client: u32) -> Owner {
    Owner { client: ClientId(client), incarnation: Incarnation(1) }
}

/// Parses a history.
pub(super) fn history(text: &str) -> History {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    History::new(lines.map(operation).collect())
}

fn operation(line: &str) -> LockOperation {
    let words: Vec<&str> = line.split_whitespace().collect();
    let (called, returned) = words[2].split_once("..").expect("a span of time");
    let millis = |number: &str| number.parse::<u64>().ok().map(|millis| millis * 1_000_000);
    let token = words.get(4).map(|token| Token(token.parse().expect("a token")));
    LockOperation {
        process: owner(words[0].trim_start_matches('c').parse().expect("a client")),
        lock: LockId(1),
        action: match words[1] {
            "acquire" => LockAction::Acquire,
            "read" => LockAction::AcquireIn(Mode::READ),
            "release" => LockAction::Release,
            "lease-ended" => LockAction::LeaseEnded,
            other => panic!("{other} is no action"),
        },
        called: millis(called).expect("a time"),
        returned: millis(returned),
        outcome: match words[3] {
            "ok" => OperationOutcome::Ok(token),
            "fail" => OperationOutcome::Fail,
            "unknown" => OperationOutcome::Unknown,
            other => panic!("{other} is no outcome"),
        },
    }
}

/// Returns the verdict of both ways of checking, which must be the same.
pub(super) fn answer(text: &str, semantics: MutexSemantics) -> HistoryVerdict {
    let history = history(text);
    let answer = check(&history, semantics, Budget::default());
    assert_eq!(answer, check_by_search(&history, semantics, Budget::default()), "{text}");
    answer
}

/// Asserts that the history fits.
pub(super) fn fits(text: &str, semantics: MutexSemantics) {
    assert_eq!(answer(text, semantics), HistoryVerdict::Fits, "{text}");
}

/// Returns the length of the shortest prefix that does not fit, and the reason.
pub(super) fn broken(text: &str, semantics: MutexSemantics) -> (usize, String) {
    match answer(text, semantics) {
        HistoryVerdict::Broken { prefix, reason, .. } => (prefix, reason),
        other => panic!("{other:?}\n{text}"),
    }
}
