//! Enumerates short sequences of calls: each outcome of a session, followed by each next step.
//!
//! Many bugs are state that one call leaves behind. The first client is the one under test.

use super::case::{Action, Case, LEASE, LOCKS, Phase, Server, Session, Ticks, Trigger};
use super::profile::Profile;
use super::suite::{self, EXPIRY, Workload, long_holder, probe};
use locklab_driver::declaration::LockClass;
use std::time::Duration;

/// Long enough for a lease that was left behind to expire.
const SETTLING: Ticks = LEASE + 300;

/// Larger than any bound on progress.
pub(super) const CLOCK_STEP: i32 = 20 * LEASE as i32;

#[derive(Clone, Copy)]
enum Next {
    /// It does nothing more, so the audit finds what it has left behind.
    Idles,
    /// It acquires the lock again at once, while a rival waits.
    Retries,
    /// It holds the lock later, twice, and rivals probe it.
    Returns,
    /// It asks for the lock while a rival holds it.
    Queues,
    /// It holds a second lock on the same thread throughout.
    KeepsSecondLock,
    /// It acquires two locks on the same thread, and releases the first early.
    TakesTwoLocks,
    /// It crashes while it holds the lock.
    Crashes,
}

/// The sequences without faults, and those with.
pub(super) fn cases(profile: &Profile, lease: Duration) -> (Vec<Case>, Vec<Case>) {
    use Next::*;
    let steps = [Idles, Returns, Retries, KeepsSecondLock, Crashes, Queues, TakesTwoLocks];
    let follow = |outcomes: Vec<Workload>| {
        let pairs = steps.iter().flat_map(|next| outcomes.iter().map(move |first| (first, *next)));
        Vec::from_iter(pairs.map(|(first, next)| sequence(profile, lease, first, next)))
    };
    let mut plain = follow(plain_outcomes(profile));
    let contests = contests(profile).into_iter().map(|it| suite::case(profile, lease, it));
    plain.splice(0..0, contests);
    // Entry points differ most in how they give up, clean up and renew.
    for entry_point in &profile.other_entry_points {
        let own = profile.of(Some(entry_point));
        let cases = plain_outcomes(&own).into_iter().map(|it| sequence(&own, lease, &it, Idles));
        let holder = long_holder(&own, 0, 0);
        let late_probe = probe(1, holder.hold - 200);
        let cases = cases.chain([suite::case(&own, lease, vec![holder, late_probe])]);
        plain.splice(0..0, cases.map(|it| Case { entry_point: Some(entry_point.clone()), ..it }));
    }
    let (mut faulty, to_case) =
        (follow(faulty_outcomes(profile)), |it| suite::case(profile, lease, it));
    faulty.splice(0..0, queues_with_wrong_clocks(profile).map(to_case));
    plain.extend(long_waits(profile).map(to_case));
    (plain, faulty)
}

/// Waits of several leases, in which a backoff without a limit outgrows the lease. The lengths
/// differ, so that one of them ends early in a sleep.
fn long_waits(profile: &Profile) -> impl Iterator<Item = Workload> {
    let holder = long_holder(profile, 0, 0);
    let can_hold = holder.hold > LEASE && profile.permits() == 1;
    let holds = [4400, 5400, 6600, 7900].into_iter().filter(move |_| can_hold);
    holds.map(move |hold| vec![Session { hold, ..holder.clone() }, Session::new(1, 50, 50)])
}

/// The clocks of two waiters of a fair lock disagree about which came first.
fn queues_with_wrong_clocks(profile: &Profile) -> impl Iterator<Item = Workload> {
    let waiter = |client, by| {
        Session::new(client, 100 * client as Ticks, 50).with(
            Phase::Acquire,
            Trigger::After(0),
            Action::JumpClock(by),
        )
    };
    let queue = vec![Session::new(0, 0, 600), waiter(1, 150), waiter(2, -150)];
    profile.features.fair.then_some(queue).into_iter()
}

fn second_lock(session: Session) -> Session {
    Session { lock: Some(LOCKS[1].to_owned()), ..session }
}

/// Makes a session acquire both locks in one call.
fn both_locks(session: Session) -> Session {
    let other = LOCKS.into_iter().filter(|name| *name != session.lock());
    Session { also: other.map(str::to_owned).collect(), ..session }
}

/// An error in the critical section, a refused try, a timeout and an expiry.
fn plain_outcomes(profile: &Profile) -> Vec<Workload> {
    let (rival, own) = (Session::new(1, 0, 400), Session::new(0, 50, 50));
    let mut all = vec![
        vec![Session { raises: true, ..own.clone() }],
        vec![rival.clone(), own.clone().waiting(0)],
        vec![rival.clone(), own.clone().waiting(150)],
    ];
    if profile.class() == LockClass::FixedLease {
        all.push(vec![Session::new(0, 50, SETTLING)]);
    }
    if profile.several_names {
        all.push(vec![second_lock(rival), both_locks(own).waiting(150)]);
    }
    all
}

/// Acquires of several names: each name must exclude, and opposite orders must not deadlock.
fn contests(profile: &Profile) -> Vec<Workload> {
    let (holder, brief) =
        (long_holder(profile, 0, 0), |client, start| Session::new(client, start, 200));
    let end = holder.hold - 200;
    let workloads = [
        vec![both_locks(holder), probe(1, end), second_lock(probe(2, end))],
        vec![both_locks(brief(0, 0)), both_locks(second_lock(brief(1, 0)))],
        vec![brief(2, 0), both_locks(brief(0, 30)), both_locks(second_lock(brief(1, 60)))],
    ];
    workloads.into_iter().filter(|_| profile.several_names).collect()
}

/// A failed release, a failed acquire, a loss, and changes that a client may not notice.
fn faulty_outcomes(profile: &Profile) -> Vec<Workload> {
    let own = |phase, trigger, action| Session::new(0, 50, 100).with(phase, trigger, action);
    let holding = |action| own(Phase::Hold, Trigger::After(50), action);
    let mut all = vec![
        holding(Action::Reset),
        own(Phase::Release, Trigger::Request(1), Action::Reset),
        own(Phase::Release, Trigger::Request(1), Action::Delay(SETTLING)),
        own(Phase::Acquire, Trigger::Reply(1), Action::Reset).waiting(0),
        holding(Action::Pause(EXPIRY)),
        holding(Action::RestartServer(Server::Leader, 100)),
        holding(Action::JumpClock(CLOCK_STEP)),
        holding(Action::JumpClock(-CLOCK_STEP)),
        holding(Action::JumpServerClock(Server::Leader, 2 * LEASE as i32)),
    ];
    all.extend(profile.can_maintain.then(|| holding(Action::Maintain(Server::Leader))));
    all.extend(
        profile.features.cancels.then(|| own(Phase::Acquire, Trigger::Reply(1), Action::Cancel)),
    );
    all.into_iter().map(|session| vec![session]).collect()
}

fn sequence(profile: &Profile, lease: Duration, first: &Workload, next: Next) -> Case {
    let mut case = suite::case(profile, lease, first.clone());
    let end = first.iter().map(|session| session.start + session.hold).max().unwrap_or(0);
    let healed = end + case.faults().map(|fault| fault.action.duration()).sum::<Ticks>();
    let settled = healed + if case.faults().count() > 0 { SETTLING } else { 100 };
    let holder = Session { rechecks: true, ..long_holder(profile, 0, 0) };
    let late_probe = probe(2, holder.hold - 200);
    let parts: Vec<(Ticks, Workload)> = match next {
        Next::Idles => return Case { quiet: 4 * LEASE, ..case },
        Next::Retries => vec![(end, vec![holder, Session::new(2, healed - end + 100, 50)])],
        Next::Returns => {
            let starts = [settled, settled + holder.hold + 100];
            starts.map(|at| (at, vec![holder.clone(), probe(1, 200), late_probe.clone()])).into()
        }
        Next::Queues => {
            let rival = Session::new(1, 0, 600);
            vec![(settled, vec![rival, probe(0, 100), Session::new(0, 300, 50)])]
        }
        Next::KeepsSecondLock => {
            case.sessions.iter_mut().for_each(|session| session.inside = session.client == 0);
            case.sessions.insert(0, second_lock(holder));
            case.sessions.push(second_lock(late_probe));
            return case;
        }
        Next::TakesTwoLocks => {
            let inner = Session { inside: true, ..second_lock(holder) };
            let outer = Session::new(0, 0, 400);
            vec![(settled, vec![outer, inner, probe(1, 200), second_lock(late_probe)])]
        }
        Next::Crashes => {
            vec![(settled, vec![holder.with(Phase::Hold, Trigger::After(600), Action::Crash)])]
        }
    };
    for (offset, part) in parts {
        let sessions = suite::case(profile, lease, part).sessions.into_iter();
        case.sessions.extend(sessions.map(|it| Session { start: it.start + offset, ..it }));
    }
    case
}
