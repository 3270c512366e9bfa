//! The standard suite: situations that lock libraries often get wrong, cheapest first.
//!
//! Times are in thousandths of the lease.

use super::capacity;
use super::case::{Action, Case, LEASE, Nested, Phase, RECOVERY, Server, Session, Ticks, Trigger};
use super::profile::Profile;
use locklab_driver::declaration::LockClass;
use locklab_driver::line_protocol::v2::Mode;
use std::time::Duration;

pub(super) type Workload = Vec<Session>;

/// Long enough for any server to expire an unresponsive client's lease.
pub(super) const EXPIRY: Ticks = 2600;

/// The wait of a client that only tests whether the lock is taken.
pub(super) const PROBE: Ticks = 60;

/// The longest hold that is within a lock's promises, and long enough to need renewal.
pub(super) fn long_hold(profile: &Profile) -> Ticks {
    if profile.class() == LockClass::FixedLease { 700 } else { 2600 }
}

pub(super) fn cases(profile: &Profile, lease: Duration) -> Vec<Case> {
    let basic = [contention(), departures(profile), long_holds(profile)].concat();
    let mut workloads = basic.clone();
    workloads.extend(modes(profile));
    workloads.extend(cancellations(profile));
    workloads.extend(overstays(profile));
    workloads.extend(losses(profile));
    workloads.extend(slow_renewals(profile));
    let mut cases: Vec<Case> =
        workloads.iter().map(|it| case(profile, lease, it.clone())).collect();
    if profile.features.concurrent {
        let in_process =
            [contention(), long_holds(profile), overstays(profile), successions(profile)].concat();
        for workload in in_process {
            let threads = in_one_process(case(profile, lease, workload));
            cases.extend(
                profile.features.shared_objects.then(|| Case { shared: true, ..threads.clone() }),
            );
            cases.push(threads);
        }
        // Only another process shows what threads do to each other's lock on the servers.
        let outsiders = contention().into_iter().filter(|it| it.iter().any(|it| it.client == 2));
        let mixed = outsiders.map(|it| as_threads(case(profile, lease, it), 2));
        cases.extend(mixed.map(|it| Case { shared: profile.features.shared_objects, ..it }));
        cases.extend(long_timeouts(profile, lease));
    }
    if profile.features.shared_objects {
        let reused = basic.into_iter().map(|it| Case { shared: true, ..case(profile, lease, it) });
        cases.extend(reused);
    }
    cases.extend(server_restarts(profile).into_iter().map(|it| case(profile, lease, it)));
    cases.extend(capacity::cases(profile, lease));
    cases
}

/// Makes a case. In a semaphore, further clients take all permits but one alongside the first.
pub(super) fn case(profile: &Profile, lease: Duration, mut sessions: Workload) -> Case {
    let first = sessions.first().cloned().unwrap_or_default();
    let others = sessions.iter().skip(1).map(|it| it.start + it.hold).max().unwrap_or(0);
    let hold = first.hold.max(others).min(long_hold(profile) * 2);
    sessions.extend(profile.extra_holders().map(|client| Session {
        extend_every: first.extend_every,
        ..Session::new(client, 0, hold)
    }));
    Case { entry_point: profile.entry_point.clone(), ..Case::new(lease, sessions) }
}

/// Turns the clients into threads of the first.
pub(super) fn in_one_process(case: Case) -> Case {
    as_threads(case, usize::MAX)
}

/// Turns this many clients into threads of the first.
pub(super) fn as_threads(mut case: Case, clients: usize) -> Case {
    for session in case.sessions.iter_mut().filter(|it| it.client < clients) {
        (session.client, session.holder) = (0, session.holder.max(session.client as u32));
    }
    case
}

fn session(client: usize, start: Ticks, hold: Ticks) -> Session {
    Session::new(client, start, hold)
}

pub(super) fn probe(client: usize, start: Ticks) -> Session {
    session(client, start, 10).waiting(PROBE)
}

fn after(session: Session, phase: Phase, ticks: Ticks, action: Action) -> Session {
    session.with(phase, Trigger::After(ticks), action)
}

/// Handovers, queues, timeouts and repeated use, without faults.
fn contention() -> Vec<Workload> {
    let queue = |first: usize| {
        (0..3).map(|place| session((first + place) % 3, place as Ticks * 50, 200)).collect()
    };
    let turns = (0..6).map(|turn| session(turn % 2, turn as Ticks * 60, 100));
    vec![
        vec![session(0, 0, 100), session(1, 30, 50)],
        // A wait times out. The holder must be unaffected, and the waiter able to try again.
        vec![
            session(0, 0, 700),
            session(1, 30, 50).waiting(150),
            probe(2, 550),
            session(1, 650, 50),
        ],
        queue(0),
        queue(1),
        queue(2),
        // The last waiter waits for longer than a lease.
        vec![session(0, 0, 700), session(1, 30, 700), session(2, 60, 700)],
        vec![session(0, 0, 20), session(0, 0, 20), session(0, 0, 300), probe(1, 200)],
        vec![session(0, 0, 30), session(1, 0, 30), session(2, 0, 30)],
        turns.chain([session(2, 30, 10).waiting(500)]).collect(),
    ]
}

/// A client leaves from each position in the queue.
fn departures(profile: &Profile) -> Vec<Workload> {
    let queue = |hold| vec![session(0, 0, hold), session(1, 50, 50), session(2, 100, 50)];
    let mut workloads = Vec::new();
    for position in [1, 2] {
        let mut timeout = queue(700);
        timeout[position].wait = Some(200);
        let mut crash = queue(long_hold(profile));
        crash[position] = after(crash[position].clone(), Phase::Acquire, 150, Action::Crash);
        workloads.extend([timeout, crash]);
    }
    let mut holder_crashes = queue(300);
    holder_crashes[0] = after(holder_crashes[0].clone(), Phase::Hold, 200, Action::Crash);
    // The crashed client comes back, and must not mistake its old lock for a new grant.
    let returns = vec![holder_crashes[0].clone(), session(0, 300, 600), session(1, 350, 600)];
    workloads.extend([holder_crashes, returns]);
    workloads
}

/// A session that keeps its lock for several leases, or for as long as it can.
pub(super) fn long_holder(profile: &Profile, client: usize, start: Ticks) -> Session {
    let is_fixed = profile.class() == LockClass::FixedLease;
    let extend_every = (is_fixed && profile.features.extends).then_some(400);
    let hold = if is_fixed && extend_every.is_none() { 700 } else { 3200 };
    Session { extend_every, ..session(client, start, hold) }
}

/// Holds that need renewal or extension, and locks that are taken inside a critical section.
fn long_holds(profile: &Profile) -> Vec<Workload> {
    let holder = |client, start| long_holder(profile, client, start);
    let hold = holder(0, 0).hold;
    let mut workloads = Vec::new();
    if hold > LEASE {
        workloads.extend([
            vec![holder(0, 0), probe(1, 1300), probe(2, 3000)],
            // Renewal must also work the second time, after a timeout, and after a long wait.
            vec![session(0, 0, 50), holder(0, 0), probe(1, 2900)],
            vec![session(1, 0, 400), probe(0, 30), holder(0, 500), probe(2, 3400)],
            vec![holder(0, 0), holder(1, 50), probe(2, 6100)],
        ]);
    }
    let nested = [(profile.description.reentrant, Nested::SameLock), (true, Nested::OtherLock)];
    for (_, nested) in nested.into_iter().filter(|(is_supported, _)| *is_supported) {
        let outer = Session { nested: Some(nested), ..holder(0, 0) };
        workloads.push(vec![outer, probe(1, 150), probe(2, hold - 150)]);
    }
    workloads
}

/// A holder needs renewal after another has used the lock. As threads of one process, the two
/// share the library's record of what to renew.
fn successions(profile: &Profile) -> Vec<Workload> {
    if profile.class() != LockClass::RenewedLease {
        return Vec::new();
    }
    let reentry = profile.description.reentrant.then_some(Some(Nested::SameLock));
    let after = |nested| {
        let first = Session { nested, ..session(0, 0, 50) };
        vec![first, session(1, 100, long_hold(profile)), probe(2, long_hold(profile))]
    };
    [None].into_iter().chain(reentry).map(after).collect()
}

/// Threads of one process wait behind each other. The time that a thread spends in that queue must
/// count towards its timeout.
fn long_timeouts(profile: &Profile, lease: Duration) -> Option<Case> {
    const WAIT: Ticks = 4 * LEASE;
    let holder = Some(long_holder(profile, 1, 0)).filter(|it| it.hold > LEASE)?;
    let clients = [1].into_iter().chain(profile.extra_holders());
    let holders = clients.map(|client| Session { client, hold: 2 * WAIT + 500, ..holder.clone() });
    let thread = |holder| Session { holder, ..session(0, 50 + 100 * holder, 10).waiting(WAIT) };
    Some(Case::new(lease, holders.chain((0..2).map(thread)).collect()))
}

/// Every order of readers and writers, and readers that come and go at different times.
fn modes(profile: &Profile) -> Vec<Workload> {
    if !profile.features.modes {
        return Vec::new();
    }
    let read = |session| Session { mode: Mode::Read, ..session };
    let order = |readers: usize| {
        let place = |place: usize| {
            let session = session(place, place as Ticks * 50, 200);
            if readers >> place & 1 == 1 { read(session) } else { session }
        };
        (0..3).map(place).collect()
    };
    let mut workloads: Vec<Workload> = (1..8).map(order).collect();
    let hold = long_hold(profile);
    workloads.extend([
        vec![read(session(0, 0, hold)), read(session(1, 50, 50)), probe(2, hold - 150)],
        vec![read(session(0, 0, 100)), read(session(1, 50, hold)), probe(2, hold - 100)],
        vec![read(session(0, 0, 700)), read(session(1, 600, 700)), probe(2, 1150)],
        vec![read(session(0, 0, 600)), session(1, 50, 50).waiting(200), read(session(2, 100, 50))],
        vec![
            after(read(session(0, 0, 300)), Phase::Hold, 100, Action::Crash),
            read(session(1, 50, hold)),
            session(2, 200, 50),
        ],
    ]);
    workloads
}

fn cancellations(profile: &Profile) -> Vec<Workload> {
    if !profile.features.cancels {
        return Vec::new();
    }
    let cancel = |session, phase, ticks| after(session, phase, ticks, Action::Cancel);
    let holder = || session(0, 0, 500);
    // A call that has to reconnect first is cancelled before it has sent anything.
    let disconnected = Session {
        skips_last_check: true,
        ..after(session(0, 0, 50), Phase::Hold, 40, Action::Reset)
    };
    let reconnecting =
        |trigger| vec![disconnected.clone().with(Phase::Release, trigger, Action::Cancel)];
    vec![
        vec![cancel(session(0, 0, 50), Phase::Release, 0)],
        reconnecting(Trigger::After(0)),
        reconnecting(Trigger::After(2)),
        reconnecting(Trigger::Request(1)),
        vec![cancel(session(0, 0, 50), Phase::Acquire, 0), session(0, 100, 50)],
        vec![holder(), cancel(session(1, 50, 50), Phase::Acquire, 150), session(2, 100, 50)],
        vec![holder(), session(1, 50, 50), cancel(session(2, 100, 50), Phase::Acquire, 150)],
    ]
}

/// A holder outlasts its fixed lease, and then releases, checks or extends.
fn overstays(profile: &Profile) -> Vec<Workload> {
    if profile.class() != LockClass::FixedLease {
        return Vec::new();
    }
    let late = |hold| Session { skips_last_check: true, ..session(0, 0, hold) };
    let successor = |hold| session(1, 950, hold);
    let mut workloads = vec![
        vec![late(1400), successor(700), probe(2, 1500)],
        vec![session(0, 0, 1600), successor(700)],
        vec![session(0, 0, 2000), successor(50)],
        vec![late(1400), session(0, 0, 600), probe(1, 1800)],
    ];
    if profile.features.extends {
        let extends = || Session { extend_every: Some(1500), ..session(0, 0, 1600) };
        workloads.extend([vec![extends(), successor(700)], vec![extends(), successor(50)]]);
    }
    workloads
}

/// A holder or waiter is away for longer than its lease.
fn losses(profile: &Profile) -> Vec<Workload> {
    let hold = long_hold(profile);
    let mut faults = vec![Action::Pause(EXPIRY), Action::Cut(EXPIRY)];
    match profile.class() {
        LockClass::FixedLease => faults.truncate(1),
        LockClass::RenewedLease => {}
        LockClass::Connection => faults = vec![Action::Reset],
    }
    let mut workloads = Vec::new();
    for fault in faults {
        let back = 100 + fault.duration();
        let away = |hold| after(session(0, 0, hold), Phase::Hold, 100, fault);
        let successor = |hold| session(1, back.saturating_sub(300).max(150), hold);
        let waiter = |hold| after(session(1, 50, hold), Phase::Acquire, 100, fault);
        let late = Session { skips_last_check: true, ..away(back + 100) };
        workloads.extend([
            // It releases while its successor holds the lock.
            vec![late, successor(700), probe(2, back + 200)],
            // It works on, while its successor holds the lock or after that.
            vec![away(back + 2200), successor(hold)],
            vec![away(back + 2200), successor(50), probe(2, back + 1500)],
            // It acquires the lock again, and has to keep it.
            vec![away(back + 50), session(0, back + 1200, hold), probe(1, back + 1050 + hold)],
        ]);
        if profile.class() == LockClass::RenewedLease {
            let crashes = after(successor(2000), Phase::Hold, 1200, Action::Crash);
            let holder = || session(0, 0, back + 1500);
            workloads.extend([
                // It must not keep its successor's lock alive.
                vec![away(back + RECOVERY + 4 * LEASE), crashes, session(2, back + 1000, 10)],
                // A waiter whose session has expired must not be granted the lock.
                vec![holder(), waiter(700), session(2, 100, 700)],
                vec![holder(), waiter(700), session(2, back + 1600, 700)],
            ]);
            // Only a reentrant lock may be acquired again without a release in between.
            let reenters = Session { nested: Some(Nested::AfterLoss), ..away(back + 500) };
            workloads.extend(profile.description.reentrant.then(|| vec![reenters]));
        }
    }
    workloads
}

/// A renewal schedule that ignores the time of its requests falls behind a little on every round.
fn slow_renewals(profile: &Profile) -> Option<Workload> {
    const HOLD: Ticks = 15 * LEASE;
    let holder = Session { check_every: Some(LEASE), ..session(0, 0, HOLD) };
    let holder = after(holder, Phase::Hold, 50, Action::Slow(HOLD - 200));
    let is_alone = profile.class() == LockClass::RenewedLease && profile.permits() == 1;
    is_alone.then(|| vec![holder, probe(1, HOLD - 400)])
}

/// Clients must get the lock again after a server has restarted.
fn server_restarts(profile: &Profile) -> Vec<Workload> {
    let restart = |hold| {
        after(session(0, 0, hold), Phase::Hold, 200, Action::RestartServer(Server::At(0), 100))
    };
    vec![
        vec![restart(600), session(1, 50, 50)],
        vec![restart(long_hold(profile) + 1500), session(1, 500, 50)],
    ]
}
