//! Aims a rival at the end of the time for which a library claims its lock.
//!
//! The servers may expire a lease earlier than the library thinks, for example because they store
//! whole seconds. A waiter that polls can miss that gap, and its size depends on the wall clock.

use super::case::{Action, BRIEF, Case, LEASE, Phase, Session, Ticks, Trigger};
use super::history::{History, Outcome};
use super::profile::Profile;
use super::runner::Runner;
use super::suite::{self, EXPIRY, probe};
use crate::campaign::workload::Runner as _;
use locklab_driver::RealError;
use locklab_driver::declaration::LockClass;
use std::time::Duration;

/// How long before the deadline the rival arrives. Its acquire must fit into this time.
const LEAD: Ticks = 8;

/// The delays of the holder, which spread its start over a second of the wall clock.
const PHASES_MS: [u64; 4] = [0, 500, 250, 750];

/// Measures the deadline after a grant and after a renewal, and returns the cases for both.
pub(super) fn cases(runner: &mut Runner<'_>, lease: Duration) -> Result<Vec<Case>, RealError> {
    let (profile, mut aims) = (runner.profile.clone(), Vec::new());
    for holder in holders(&profile) {
        // A check would prompt a library that owes its holder an event.
        let check_every = (!profile.features.notifies && !profile.lacks_check).then_some(BRIEF);
        let measured = Case::new(lease, vec![Session { check_every, ..holder.clone() }]);
        match runner.run(measured) {
            Err(RealError::Stopped) => return Err(RealError::Stopped),
            Err(_) => {}
            Ok(run) => aims.extend(deadline(&run.history, &profile).map(|at| (holder, at))),
        }
    }
    let aimed = |phase: u64| {
        let start = (u128::from(phase) * u128::from(LEASE) / lease.as_millis()) as Ticks;
        aims.iter().map(move |(holder, at)| {
            vec![Session { start, rechecks: true, ..holder.clone() }, rival(start + at - LEAD)]
        })
    };
    let workloads = PHASES_MS.into_iter().flat_map(aimed);
    Ok(workloads.map(|it| with_full_semaphore(&profile, lease, it)).collect())
}

fn rival(start: Ticks) -> Session {
    Session { hold: 100, ..probe(1, start) }
}

/// The other holders of a semaphore arrive late, so that their leases outlast the deadline.
fn with_full_semaphore(profile: &Profile, lease: Duration, sessions: Vec<Session>) -> Case {
    let (own, start) = (sessions.len(), sessions[1].start - 300);
    let mut case = suite::case(profile, lease, sessions);
    case.sessions[own..].iter_mut().for_each(|it| (it.start, it.hold) = (start, 500));
    case
}

/// Holders whose leases run out: one that is never renewed, and one that is renewed once or twice.
fn holders(profile: &Profile) -> Vec<Session> {
    let holder = Session::new(0, 0, 2 * LEASE);
    let cut = |at| holder.clone().with(Phase::Hold, Trigger::After(at), Action::Cut(EXPIRY));
    let extended = Session { extend_every: Some(400), extensions: Some(1), ..holder.clone() };
    match profile.class() {
        LockClass::Connection => Vec::new(),
        LockClass::RenewedLease => vec![cut(10), cut(700)],
        LockClass::FixedLease if profile.features.extends => vec![holder, extended],
        LockClass::FixedLease => vec![holder],
    }
}

/// The last moment at which the first session was told that it held the lock, if its lease ran out.
fn deadline(history: &History, profile: &Profile) -> Option<Ticks> {
    let record = &history.records[0];
    let (acquire, granted) = (record.acquire()?, record.granted()?);
    let Outcome::Granted { valid, .. } = acquire.outcome else { return None };
    let confirmed = record.calls.iter().rfind(|it| it.outcome == Outcome::Held).map(|it| it.asked);
    let claims = [
        valid.map(|valid| granted + valid),
        record.doubted.or(record.notified),
        confirmed.filter(|_| !profile.lacks_check && !profile.features.notifies),
    ];
    let last = claims.into_iter().flatten().max()?.since(acquire.asked);
    let ticks = (last.div_duration_f64(history.lease) * f64::from(LEASE)) as Ticks;
    (LEASE / 2..2 * LEASE - BRIEF).contains(&ticks).then_some(ticks)
}
