//! Repeats one failure on one client. A library that leaks a connection, a thread or a count at
//! each error works until its pool is empty.

use super::boundaries::Baseline;
use super::case::{Action, Case, LEASE, Phase, Session, Ticks, Trigger};
use super::history::History;
use super::profile::Profile;
use super::replies::replies;
use super::suite::{self, Workload, probe};
use std::time::Duration;

/// More than the default size of common connection pools, which is from 8 to 15.
const REPETITIONS: Ticks = 16;

/// Long enough for a lease that a failure has left behind to expire.
const PERIOD: Ticks = LEASE + 400;

pub(super) fn cases(
    profile: &Profile,
    lease: Duration,
    baselines: &[(Baseline, History)],
) -> Vec<Case> {
    let reply = Trigger::Reply(replies(baselines, Phase::Acquire).first().copied().unwrap_or(1));
    let with = |phase, trigger, action| probe(0, 0).with(phase, trigger, action);
    let mut failures = vec![
        with(Phase::Acquire, reply, Action::Reset),
        with(Phase::Release, Trigger::Request(1), Action::Reset),
        with(Phase::Acquire, reply, Action::Delay(LEASE + 200)),
        with(Phase::Hold, Trigger::After(5), Action::Reset),
        Session { raises: true, ..probe(0, 0) },
    ];
    failures.splice(
        1..1,
        profile.features.cancels.then(|| with(Phase::Acquire, reply, Action::Cancel)),
    );
    let mut workloads = Vec::from_iter(failures.iter().map(repeated));
    workloads.insert(1, timeouts());
    let queue = profile.features.fair.then(|| Case::new(lease, standing_queue(profile)));
    queue
        .into_iter()
        .chain(workloads.into_iter().map(|it| suite::case(profile, lease, it)))
        .collect()
}

/// All clients queue again as soon as they have released the lock, so that the order of two waiters
/// is tested at every value of a counter.
fn standing_queue(profile: &Profile) -> Workload {
    const SPACING: Ticks = 70;
    let (clients, hold) = (profile.contenders(), (SPACING * profile.permits() as Ticks).min(600));
    let turn = |number: usize| {
        let client = number % clients;
        Session::new(client, SPACING / 2 * client as Ticks, hold + SPACING)
    };
    (0..REPETITIONS as usize + clients).map(turn).collect()
}

/// An ordinary session follows each failure, so that the next fault does not hit a reconnection.
fn repeated(failure: &Session) -> Workload {
    let round = |number| {
        let start = number * PERIOD;
        [Session { start, ..failure.clone() }, probe(0, start + PERIOD - 100)]
    };
    (0..REPETITIONS).flat_map(round).collect()
}

/// Every wait times out behind a holder, and then the client must still get the lock.
fn timeouts() -> Workload {
    let waits = (0..REPETITIONS).map(|_| Session::new(0, 30, 10).waiting(10));
    [Session::new(1, 0, 700)].into_iter().chain(waits).chain([Session::new(0, 800, 10)]).collect()
}
