//! Relates the position of a message, by which a fault is aimed, to the request that it belongs to.

use super::case::{Case, Phase, Trigger};
use super::history::{CallKind, History, shape};
use super::runner::Run;
use locklab_driver::environment::Transmission;

/// What a session's client sent and was sent in a phase. A trigger also counts messages that are lost.
pub(super) fn traffic(history: &History, session: usize, phase: Phase) -> Vec<&Transmission> {
    let record = &history.records[session];
    let Some((asked, ended)) = record.period(history.end) else { return Vec::new() };
    let released = record.calls_of(CallKind::Release).next().map(|call| call.asked);
    let (from, to) = match phase {
        Phase::Init => (None, None),
        Phase::Acquire => (Some(asked), record.granted()),
        Phase::Hold => (record.granted(), released),
        Phase::Release => (released, None),
    };
    let period = from.unwrap_or(ended)..to.unwrap_or(ended);
    let own = history.traffic.iter().filter(|it| it.client == record.client);
    own.filter(|it| period.contains(&it.sent)).collect()
}

/// For each request of a phase its shape, or for each reply the shape of the request before it.
fn targets(history: &History, session: usize, phase: Phase, is_request: bool) -> Vec<u64> {
    let mut last = 0;
    let target = |message: &Transmission| {
        if message.is_request {
            last = shape(&message.text, true);
        }
        (message.is_request == is_request).then_some(last)
    };
    traffic(history, session, phase).into_iter().filter_map(target).collect()
}

/// The position in `new` of the same occurrence of the same target, or else of its last one.
fn same_target(old: &[u64], nth: u32, new: &[u64]) -> Option<u32> {
    let (target, earlier) = old.get(..nth as usize)?.split_last()?;
    let occurrence = earlier.iter().filter(|it| *it == target).count();
    let positions = (1..).zip(new).filter(|(_, it)| *it == target);
    positions.take(occurrence + 1).last().map(|(position, _)| position)
}

/// The case of a run that lacks a fault of the original, with its other faults aimed at the requests
/// that they hit there. A fault adds retries and logins, so removing it moves the later messages.
/// Returns `None` if none has moved.
pub(super) fn aimed_like(smaller: &Run, original: &Run) -> Option<Case> {
    let has_fewer = smaller.case.faults().count() < original.case.faults().count();
    (has_fewer && smaller.case.sessions.len() == original.case.sessions.len()).then_some(())?;
    let mut case = smaller.case.clone();
    for (index, session) in case.sessions.iter_mut().enumerate() {
        for fault in &mut session.faults {
            let is_request = matches!(fault.trigger, Trigger::Request(_));
            let [old, new] = [original, smaller]
                .map(|run| targets(&run.history, index, fault.phase, is_request));
            if let Trigger::Request(nth) | Trigger::Reply(nth) = &mut fault.trigger {
                *nth = same_target(&old, *nth, &new).unwrap_or(*nth);
            }
        }
    }
    (case != smaller.case).then_some(case)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::library_test::case::{Action, Session};
    use crate::library_test::checker::Verdict;
    use crate::library_test::history::{Call, Outcome, Record};
    use locklab_contract::time::Time;
    use std::time::Duration;

    /// A run in which one acquire sends these requests, and each gets a reply.
    fn run(session: Session, requests: &[&str]) -> Run {
        let exchange = |(at, text): (u64, &&str)| {
            [(true, *text), (false, "OK")].map(|(is_request, text)| Transmission {
                is_request,
                sent: Time(at),
                text: text.to_owned(),
                ..Transmission::default()
            })
        };
        let call = Call {
            kind: CallKind::Acquire,
            asked: Time::ZERO,
            answered: None,
            outcome: Outcome::Pending,
            error: None,
        };
        let history = History {
            records: vec![Record { calls: vec![call], ..Record::default() }],
            traffic: (1..).zip(requests).flat_map(exchange).collect(),
            end: Time(100),
            ..History::default()
        };
        let case = Case::new(Duration::from_secs(2), vec![session]);
        Run { case, history, verdict: Verdict::default() }
    }

    #[test]
    fn a_fault_follows_its_request_when_an_earlier_fault_is_removed() {
        let crashes = |at| Session::new(0, 0, 10).with(Phase::Acquire, at, Action::Crash);
        for trigger in [Trigger::Request, Trigger::Reply] {
            let both = crashes(trigger(4)).with(Phase::Acquire, Trigger::Reply(1), Action::Reset);
            let original = run(both, &["SETNX L1", "HELLO", "SETNX L1", "EXPIRE L1"]);
            let smaller = run(crashes(trigger(4)), &["SETNX L1", "EXPIRE L1"]);
            let aimed = aimed_like(&smaller, &original).unwrap();
            assert_eq!(aimed.sessions, [crashes(trigger(2))]);
            assert_eq!(aimed_like(&Run { case: aimed, ..smaller.clone() }, &smaller), None);
        }
    }

    #[test]
    fn a_repeated_request_keeps_its_occurrence() {
        assert_eq!(same_target(&[7, 1, 7, 7], 3, &[7, 7, 7]), Some(2));
        assert_eq!(same_target(&[7, 1, 7], 3, &[7]), Some(1));
        assert_eq!(same_target(&[7, 1, 7], 2, &[7, 7]), None);
    }
}
