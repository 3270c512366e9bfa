//! Races at the requests that no fault-free baseline has, such as those of a cleanup or a retry.

use super::aims::traffic;
use super::case::{Action, Case, Fault, LEASE, MAX_TICKS, Phase, Session, Ticks, Trigger};
use super::history::{History, Role, shape};
use super::runner::Run;
use super::suite::probe;
use crate::virtual_time::wire::CONTROL;
use std::collections::BTreeSet;

/// Random words can make every request seem new.
const MAX_NEW_KINDS: usize = 40;

/// A case with more faults would be hard to explain.
const MAX_FAULTS: usize = 3;

/// How long the request is delayed, and when in that time a rival arrives: to hold the lock after the
/// sender's lease has ended, or to use it in between. The first finds more bugs.
const RACES: [(Ticks, Ticks); 2] = [(1200, 900), (100, 1)];

/// The kinds of request that have had their races.
#[derive(Default)]
pub(super) struct Races {
    known: BTreeSet<(Phase, u64)>,
    new_kinds: usize,
}

/// A request of a session, with the position by which a fault is aimed at it.
struct Point {
    session: usize,
    phase: Phase,
    nth: u32,
    sent: Ticks,
    shape: u64,
}

fn points(history: &History) -> impl Iterator<Item = Point> {
    let sessions = history.records.iter().enumerate().filter(|it| it.1.role == Role::Scripted);
    let phases = sessions.flat_map(|(session, _)| {
        [Phase::Acquire, Phase::Hold, Phase::Release].map(|phase| (session, phase))
    });
    phases.flat_map(move |(session, phase)| {
        let requests = traffic(history, session, phase).into_iter().filter(|it| it.is_request);
        (1..).zip(requests).filter(|(_, it)| it.text != CONTROL).map(move |(nth, it)| Point {
            session,
            phase,
            nth,
            sent: history.in_ticks(it.sent).min(MAX_TICKS - 2 * LEASE),
            shape: shape(&it.text, true),
        })
    })
}

impl Races {
    /// The requests of the baselines get every fault as enumerated cases.
    pub(super) fn after<'a>(baselines: impl Iterator<Item = &'a History>) -> Self {
        let known = baselines.flat_map(points).map(|it| (it.phase, it.shape));
        Self { known: known.collect(), new_kinds: 0 }
    }

    /// The races at each kind of request that this run is the first to show, each with its rank.
    pub(super) fn cases(&mut self, Run { case, history, .. }: &Run) -> Vec<(u8, Case)> {
        let mut cases = Vec::new();
        if case.faults().count() >= MAX_FAULTS || case.sessions.iter().any(|it| it.lock.is_some()) {
            return cases;
        }
        for point in points(history) {
            if self.new_kinds < MAX_NEW_KINDS && self.known.insert((point.phase, point.shape)) {
                self.new_kinds += 1;
                cases
                    .extend((0..).zip(
                        RACES.map(|(delay, arrival)| with_race(case, &point, delay, arrival)),
                    ));
            }
        }
        cases
    }
}

/// The rivals arrive after the request was sent, so the run is the same until then.
fn with_race(case: &Case, point: &Point, delay: Ticks, arrival: Ticks) -> Case {
    let mut case = case.clone();
    let session = &mut case.sessions[point.session];
    let trigger = Trigger::Request(point.nth);
    session.faults.push(Fault { phase: point.phase, trigger, action: Action::Delay(delay) });
    let [rival, witness] = [1, 2].map(|offset| (session.client + offset) % 3);
    case.sessions.push(Session::new(rival, point.sent + arrival, 700));
    case.sessions.push(probe(witness, point.sent + delay + 100));
    case
}
