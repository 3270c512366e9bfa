//! Histories as others wrote them, with the verdict that each must get.

use locklab_contract::id::{ClientId, Incarnation, LockId, Owner, Token};
use locklab_core::spec::linearizable::{
    Budget, HistoryVerdict, LockAction, LockOperation, LockSemantics, MutexSemantics,
    OperationOutcome, check,
};
use locklab_history::{ReadOptions, RecordedHistory, read_edn};

/// A budget that only a search without many dead ends can keep to.
const SMALL: Budget = Budget { steps: 50_000 };

const STRICT: MutexSemantics = MutexSemantics { busy_means_held: true, ..MutexSemantics::FENCED };

fn edn(text: &str, semantics: &str) -> HistoryVerdict {
    let semantics: LockSemantics = semantics.parse().expect("a kind of lock");
    check(&read_edn(text).expect("a history"), semantics, SMALL)
}

#[track_caller]
fn breaks(verdict: HistoryVerdict) -> String {
    match verdict {
        HistoryVerdict::Broken { reason, .. } => reason,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_client_keeps_its_session_when_its_process_gets_a_new_number() {
    let text = include_str!("../histories/hazelcast-reused-session.edn");
    for kind in ["owner-aware-mutex", "fenced-mutex", "reentrant-fenced-mutex:2", "mutex"] {
        assert_eq!(edn(text, kind), HistoryVerdict::Fits, "{kind}");
    }
    let of_another = text.replace("\"hz.client_1\", :fence 0", "\"hz.client_2\", :fence 0");
    breaks(edn(&of_another, "owner-aware-mutex"));
    assert_eq!(edn(&of_another, "mutex"), HistoryVerdict::Fits);
}

#[test]
fn a_release_that_was_never_sent_says_nothing() {
    let text = include_str!("../histories/release-fail-unsent.edn");
    for kind in ["mutex", "owner-aware-mutex", "reentrant-mutex"] {
        assert_eq!(edn(text, kind), HistoryVerdict::Fits, "{kind}");
        breaks(edn(&text.replace(":type :fail", ":type :ok"), kind));
    }
}

#[test]
fn each_key_is_a_lock() {
    let text = include_str!("../histories/string-keys.edn");
    assert_eq!(edn(text, "owner-aware-mutex"), HistoryVerdict::Fits);
    breaks(edn(&text.replace("k2", "k1"), "owner-aware-mutex"));
    let keywords = text.replace("\"k1\"", ":k1").replace("\"k2\"", ":k2");
    assert_eq!(edn(&keywords, "owner-aware-mutex"), HistoryVerdict::Fits);
    breaks(edn(&keywords.replace(":k2", ":k1"), "owner-aware-mutex"));
}

#[test]
fn a_semaphore_is_no_broken_mutex() {
    let text = include_str!("../histories/semaphore.edn");
    assert_eq!(edn(text, "semaphore:2"), HistoryVerdict::Fits);
    let reason = breaks(edn(text, "semaphore:1"));
    assert!(reason.contains("although it was held"), "{reason}");
    for kind in ["mutex", "owner-aware-mutex"] {
        let HistoryVerdict::Unknown { reason } = edn(text, kind) else { panic!("{kind}") };
        assert!(reason.starts_with("the history may belong to a semaphore"), "{reason}");
    }
}

#[test]
fn other_words_and_metadata_are_read() {
    for text in
        [include_str!("../histories/lock-unlock-names.edn"), include_str!("../histories/meta.edn")]
    {
        assert_eq!(edn(text, "owner-aware-mutex"), HistoryVerdict::Fits);
        let again = text.replace(":process 0", ":process \"another\"").replace("^{:x 1}", "");
        breaks(edn(&format!("{text}{again}"), "owner-aware-mutex"));
    }
}

/// Each of these took seconds or more steps than there were.
#[test]
fn what_a_plain_search_decides_is_decided() {
    for (text, semantics) in [
        (include_str!("../histories/retry100.jsonl"), MutexSemantics::PLAIN),
        (include_str!("../histories/retry100.jsonl"), MutexSemantics::REENTRANT),
        (include_str!("../histories/trylock-10x20.jsonl"), STRICT),
        (include_str!("../histories/hard10.jsonl"), MutexSemantics::PLAIN),
    ] {
        let read =
            |text: &str| RecordedHistory::read(text, &ReadOptions::default()).expect("a history");
        let history = read(text).for_checker();
        assert_eq!(history.operations.len(), text.lines().count());
        assert_eq!(check(&history, semantics, SMALL), HistoryVerdict::Fits);
        // Two who get the lock at the end and keep it cannot both be right.
        let end = history.operations.iter().filter_map(|one| one.returned).max().expect("returns");
        let mut history = history;
        for client in [98, 99] {
            let at = end + u64::from(client);
            history.operations.push(LockOperation {
                process: Owner { client: ClientId(client), incarnation: Incarnation(1) },
                lock: LockId(1),
                action: LockAction::Acquire,
                called: at,
                returned: Some(at),
                outcome: OperationOutcome::Ok(Some(Token(at))),
            });
        }
        breaks(check(&history, semantics, Budget::default()));
    }
}
