//! The control cases that show whether a bug needs several lock names.

use super::case::{Case, Fault, LEASE, MAX_TICKS, Phase, Session, Ticks, Trigger};
use super::history::{CallKind, Disturbance, History, Origin, Record};
use locklab_contract::time::Time;

/// The same sessions on one lock. None is inside another, where it would wait for its own lock.
pub(super) fn with_one_name(mut case: Case) -> Case {
    for session in &mut case.sessions {
        (session.lock, session.also, session.inside) = (None, Vec::new(), false);
    }
    case
}

/// The cases with one name that resemble a run with several: all of its sessions on one lock, and
/// then the sessions of each lock alone. A run with one name has none.
pub(super) fn controls(case: &Case, history: &History) -> Vec<Case> {
    let names = case.contended_locks();
    if names.len() < 2 {
        return Vec::new();
    }
    let mut all = vec![with_one_name(case.clone())];
    for control in names.iter().map(|name| sessions_of(name, case, history)) {
        if !control.sessions.is_empty() && !all.contains(&control) {
            all.push(control);
        }
    }
    all
}

/// The sessions of one lock, with every fault at its original time. A fault of a server or a client
/// affects all locks, whichever session triggers it.
fn sessions_of(name: &str, case: &Case, history: &History) -> Case {
    // What takes the place of each session.
    let mut places: Vec<Vec<Session>> = (case.sessions.iter())
        .map(|session| Vec::from_iter((session.lock() == name).then(|| session.clone())))
        .collect();
    let is_kept = |index: usize| case.sessions[index].lock() == name;
    for fault in &history.disturbances {
        let Origin::Case(origin, _) = fault.origin else { continue };
        if is_kept(origin) {
            continue;
        }
        let mut kept = history.records.iter().zip(0..places.len()).filter(|it| is_kept(it.1));
        match kept.find_map(|(it, index)| Some((index, moment_in(it, fault, history)?))) {
            Some((index, (phase, after))) => {
                let trigger = Trigger::After(after);
                places[index][0].faults.push(Fault { phase, trigger, action: fault.action });
            }
            None => places[origin].push(try_once(&case.sessions[origin], fault, history)),
        }
    }
    with_one_name(Case { sessions: places.concat(), ..case.clone() })
}

/// How far a session had come when a fault began. Returns `None` unless the session was in progress
/// and the fault affected its client.
fn moment_in(record: &Record, fault: &Disturbance, history: &History) -> Option<(Phase, Ticks)> {
    let (start, end) = record.period(history.end)?;
    let is_affected = fault.client().is_none_or(|client| client == record.client);
    (is_affected && fault.from < end).then_some(())?;
    let released = record.calls_of(CallKind::Release).next().map(|call| call.asked);
    let phases = [
        (Phase::Release, released),
        (Phase::Hold, record.granted()),
        (Phase::Acquire, Some(start)),
    ];
    phases.into_iter().find_map(|(phase, entered)| {
        let entered = entered.filter(|at| *at <= fault.from)?;
        Some((phase, ticks_until(fault, entered, history)))
    })
}

/// A session that triggers a fault in place of another, and uses the lock as little as it can.
fn try_once(replaced: &Session, fault: &Disturbance, history: &History) -> Session {
    let session = Session::new(replaced.client, ticks_until(fault, Time::ZERO, history), 0);
    let session = Session { holder: replaced.holder, ..session }.waiting(0);
    session.with(Phase::Acquire, Trigger::After(0), fault.action)
}

fn ticks_until(fault: &Disturbance, from: Time, history: &History) -> Ticks {
    ((fault.from.since(from) * LEASE).div_duration_f64(history.lease) as Ticks).min(MAX_TICKS)
}
