//! Cases that a run suggests: to settle a doubt about its verdict, or to find its bug again.

use super::case::{Action, BRIEF, Case, LEASE, Phase, Session, Trigger};
use super::checker::{TRANSIENT, USABLE_LEASE, Violation};
use super::history::{CallKind, History, Origin, Role};
use super::profile::Profile;
use super::runner::Run;
use super::suite::{self, PROBE};
use crate::virtual_time::scripted::sibling_seed;
use locklab_driver::declaration::LockClass;
use locklab_test_report::Rule;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Enough names for a collision among 16-bit keys to be likely.
const MANY_NAMES: usize = 600;

/// Rounding to the nearest second makes it longer.
const SHORT_LEASE: Duration = Duration::from_millis(700);

/// How far past twice its position a message may have moved.
const MAX_SHIFT: u32 = 8;

/// The number of other schedules that are tried.
const SCHEDULES: u64 = 8;

/// The case without each fault that excused a violation. If one remains, that fault was not its cause.
pub(super) fn without_excuses(Run { case, verdict, .. }: &Run) -> Vec<Case> {
    let origins = BTreeSet::from_iter(verdict.violations.iter().filter_map(|it| it.excusing_fault));
    let without = |origin| {
        let Origin::Case(session, fault) = origin else { return None };
        let mut case = case.clone();
        case.sessions[session].faults.remove(fault);
        Some(case)
    };
    origins.into_iter().filter_map(without).collect()
}

/// Versions of a case whose faults are small enough for every lock to tolerate.
pub(super) fn within_tolerances(case: &Case) -> Vec<Case> {
    let mut all = Vec::new();
    let mut tolerated = case.clone();
    for fault in tolerated.sessions.iter_mut().flat_map(|session| &mut session.faults) {
        if let Some(server) = fault.action.server() {
            fault.action = Action::PauseServer(server, fault.action.duration().max(BRIEF));
        }
        fault.action.duration_mut().into_iter().for_each(|it| *it = TRANSIENT.min(*it));
    }
    all.push(tolerated.clone());
    tolerated.sessions.iter_mut().for_each(|it| it.hold = it.hold.min(USABLE_LEASE - TRANSIENT));
    all.push(tolerated);
    all.retain(|it| it != case);
    all.dedup();
    all
}

/// Versions of a case whose faults hit other messages, nearest first, and with other schedules. A
/// fault is tied to the number of a message, which any change to the library or the lease can move.
pub(super) fn nearby(case: &Case) -> Vec<Case> {
    let number = |trigger| match trigger {
        Trigger::Request(nth) | Trigger::Reply(nth) => Some(nth),
        Trigger::After(_) | Trigger::Election => None,
    };
    let positions = case.sessions.iter().enumerate().flat_map(|(index, session)| {
        let faults = session.faults.iter().enumerate();
        faults.filter(|(_, it)| number(it.trigger).is_some()).map(move |(fault, _)| (index, fault))
    });
    // Each fault moves alone, and all move together.
    let mut groups: Vec<Vec<_>> = positions.clone().map(|position| vec![position]).collect();
    groups.extend((groups.len() > 1).then(|| positions.collect()));
    let shifted = |group: &[(usize, usize)], by: i32| {
        let mut case = case.clone();
        for &(index, fault) in group {
            if let Trigger::Request(nth) | Trigger::Reply(nth) =
                &mut case.sessions[index].faults[fault].trigger
            {
                *nth = nth.checked_add_signed(by).filter(|it| *it > 0)?;
            }
        }
        Some(case)
    };
    let reach = case.faults().filter_map(|it| number(it.trigger)).max().unwrap_or(0) + MAX_SHIFT;
    let mut all = Vec::new();
    for distance in 1..=reach.min(LEASE) as i32 {
        for by in [distance, -distance] {
            all.extend(groups.iter().filter_map(|group| shifted(group, by)));
        }
        let seed = Some(distance as u64).filter(|it| *it <= SCHEDULES);
        all.extend(seed.map(|it| Case {
            seed: sibling_seed(case.seed, it),
            jitter: true,
            ..case.clone()
        }));
    }
    all
}

/// Cases with a lease that is zero in whole seconds: the lock must still exclude, and still expire.
/// They allow as much time as those with the test's `lease`, so that it may be rounded up.
pub(super) fn short_leases(profile: &Profile, lease: Duration) -> Vec<Case> {
    let patience = lease.div_duration_f64(SHORT_LEASE).ceil() as u32;
    let holder = Session::new(0, 0, 100);
    let crashes = holder.clone().with(Phase::Hold, Trigger::After(50), Action::Crash);
    let workloads = [vec![holder, Session::new(1, 30, 10).waiting(BRIEF)], vec![crashes]];
    let case = |sessions| Case { patience, ..suite::case(profile, SHORT_LEASE, sessions) };
    // An adapter that asks for a long lease says that its library has a minimum.
    let applies = profile.class() != LockClass::Connection && (2..=3).contains(&patience);
    workloads.into_iter().filter(|_| applies).map(|it| case(it).without_snapshot()).collect()
}

/// True if such a lease had no effect, or no end. A library may reject it, and its fixed delays may be
/// too long for anything else to work.
pub(super) fn breaks_short_lease(Run { history, verdict, .. }: &Run) -> bool {
    use Rule::{MutualExclusion, NoLeak, UsableGrant};
    let mut calls = history.records.iter().flat_map(|record| &record.calls);
    let is_rejected = history.records[0].granted().is_none()
        || !history.exits.is_empty()
        || calls.any(|call| call.error.is_some() && call.kind != CallKind::Acquire);
    let rule = verdict.bug().map(Violation::rule);
    !is_rejected && matches!(rule, Some((MutualExclusion | UsableGrant | NoLeak, None)))
}

fn sweep(lease: Duration, names: impl Iterator<Item = usize>) -> Case {
    let session = |number| Session { lock: Some(format!("L{number}")), ..Session::new(0, 0, 0) };
    Case::new(lease, names.map(session).collect()).without_snapshot()
}

/// A case that shows how a library sends the name of a lock.
pub(super) fn name_probe(lease: Duration) -> Case {
    sweep(lease, [3, 4, 3, 4].into_iter())
}

/// The requests of each acquire, with the name of its lock.
fn acquires(history: &History) -> impl Iterator<Item = (&str, Vec<&str>)> {
    history.records.iter().filter(|record| record.role == Role::Scripted).filter_map(|record| {
        let requests = history.requests(record.client, record.acquire()?.asked, record.granted()?);
        Some((record.lock.as_str(), requests.map(|(_, it)| it.text.as_str()).collect()))
    })
}

/// Looks for names that a library maps to one key. If the probe shows that it sends a function of
/// the name instead of the name, one client uses many names. If two of them cause the same
/// requests, two clients try to hold them together.
pub(super) fn name_collisions(Run { case, history, .. }: &Run) -> Vec<Case> {
    let mut names: BTreeMap<Vec<&str>, &str> = BTreeMap::new();
    let mut is_repeatable = false;
    for (name, requests) in acquires(history) {
        match names.insert(requests, name) {
            Some(other) if other != name => {
                let named =
                    |name: &str, session| Session { lock: Some(name.to_owned()), ..session };
                let probe = Session::new(1, 30, 10).waiting(10 * PROBE);
                let sessions = vec![named(other, Session::new(0, 0, 700)), named(name, probe)];
                return vec![Case::new(case.lease(), sessions).without_snapshot()];
            }
            known => is_repeatable |= known.is_some(),
        }
    }
    let is_hidden = history.messages().all(|(_, message)| !message.names("L3"));
    let sweeps = is_repeatable && is_hidden && case.sessions.len() < MANY_NAMES;
    Vec::from_iter(sweeps.then(|| sweep(case.lease(), 3..MANY_NAMES + 3)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::library_test::case::Server;

    fn case(trigger: Trigger, action: Action) -> Case {
        let session = Session::new(0, 0, 3000).with(Phase::Acquire, trigger, action);
        Case::new(Duration::from_secs(2), vec![session])
    }

    #[test]
    fn the_nearest_messages_are_tried_first() {
        let all = nearby(&case(Trigger::Reply(2), Action::Crash));
        let moved = all.iter().filter(|it| !it.jitter).map(|it| it.sessions[0].faults[0].trigger);
        assert_eq!(moved.take(4).collect::<Vec<_>>(), [3, 1, 4, 5].map(Trigger::Reply));
        assert_eq!(nearby(&case(Trigger::After(5), Action::Crash)).len(), SCHEDULES as usize);
    }

    #[test]
    fn an_excusing_fault_is_made_tolerable() {
        let all =
            within_tolerances(&case(Trigger::After(0), Action::RestartServer(Server::Leader, 900)));
        let summary = |it: &Case| (it.sessions[0].hold, it.faults().next().map(|it| it.action));
        let pause = Some(Action::PauseServer(Server::Leader, TRANSIENT));
        assert_eq!(all.iter().map(summary).collect::<Vec<_>>(), [(3000, pause), (600, pause)]);
    }
}
