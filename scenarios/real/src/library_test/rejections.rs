//! The cases in which a server rejects one request of an acquire, a hold or a release.

use super::boundaries::{Baseline, boundaries};
use super::case::{Action, Case, Phase, Trigger};
use super::history::{Entry, History, MessageKind};
use std::collections::BTreeSet;

/// A case for each kind of request, of a holder and of a waiter.
pub(super) fn standard(baselines: &[(Baseline, History)]) -> impl Iterator<Item = Case> {
    let mut seen = BTreeSet::new();
    all(baselines).into_iter().filter(move |(kind, _)| seen.insert(*kind)).map(|(_, case)| case)
}

/// A case for each request of each workload.
pub(super) fn enumerated(baselines: &[(Baseline, History)]) -> Vec<Case> {
    all(baselines).into_iter().map(|(_, case)| case).collect()
}

/// Each case has the position of its session, and the kind of its request.
fn all(baselines: &[(Baseline, History)]) -> Vec<((usize, MessageKind), Case)> {
    let mut all = Vec::new();
    for (Baseline { case, targets }, history) in baselines {
        for &(index, phase) in targets {
            let rejectable = rejectable(history, index, phase);
            let requests = boundaries(&history.records[index].messages, phase, true);
            for (nth, kind) in requests.into_iter().filter(|(nth, _)| rejectable.contains(nth)) {
                let (mut case, session) = (case.clone(), case.sessions[index].clone());
                case.sessions[index] = session.with(phase, Trigger::Request(nth), Action::Reject);
                all.push(((index, kind), case));
            }
        }
    }
    all
}

/// The 1-based positions of the writes in a phase that begin a request which its server could reject.
fn rejectable(history: &History, session: usize, phase: Phase) -> Vec<u32> {
    let (record, mut left) = (&history.records[session], history.rejectable.clone());
    let logged = record.messages.iter().zip(&record.logged_at);
    let requests = logged.filter(|(kind, _)| kind.phase == phase && kind.is_request);
    let positions = (1..).zip(requests).filter_map(|(nth, (_, at))| match &history.log[*at].1 {
        Entry::Message(it) => left.remove(&(it.client, it.server, it.sent)).then_some(nth),
        _ => None,
    });
    positions.collect()
}
