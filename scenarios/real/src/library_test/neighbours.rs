//! Uses a second lock beside the one under test. The two must not affect each other, on the servers
//! or in the state that the threads of a process share.

use super::boundaries::{Baseline, undisturbed};
use super::case::{Action, BRIEF, Case, LEASE, LOCKS, Phase, Session, Ticks, Trigger};
use super::history::History;
use super::profile::Profile;
use super::suite::{self, long_hold, probe};
use locklab_driver::declaration::LockClass;
use std::time::Duration;

/// How long a renewal is held up, which every lock must tolerate.
const SLOW_RENEWAL: Ticks = 100;

pub(super) fn cases(
    profile: &Profile,
    lease: Duration,
    baselines: &[(Baseline, History)],
) -> Vec<Case> {
    let mut cases = vec![suite::case(profile, lease, with_longer_name()).without_snapshot()];
    let has_watchdog = profile.features.concurrent && profile.class() == LockClass::RenewedLease;
    let baseline = undisturbed(baselines, Phase::Hold).filter(|_| has_watchdog);
    let Some((nth, at)) = baseline.and_then(first_renewal) else { return cases };
    let holder = Session::new(0, 0, long_hold(profile));
    let delayed =
        holder.clone().with(Phase::Hold, Trigger::Request(nth), Action::Delay(SLOW_RENEWAL));
    // The other thread's earlier requests would shift the number of the renewal.
    let cut = holder.with(Phase::Hold, Trigger::After(at - BRIEF), Action::Cut(SLOW_RENEWAL));
    for (holder, start, hold) in [(delayed, at + BRIEF, LEASE / 2), (cut, BRIEF, at)] {
        let thread = named(LOCKS[1], Session { holder: 1, ..Session::new(0, start, hold) });
        let sessions = vec![holder, thread, probe(1, long_hold(profile) - 200)];
        cases.push(suite::case(profile, lease, sessions));
    }
    cases
}

fn named(name: &str, session: Session) -> Session {
    Session { lock: Some(name.to_owned()), ..session }
}

/// The name of one lock is a prefix of the other's.
fn with_longer_name() -> Vec<Session> {
    let longer = format!("{}0", LOCKS[0]);
    let (holder, rival) = (Session::new(1, 50, 650), Session::new(2, 700, 10));
    vec![Session::new(0, 0, 600), named(&longer, holder.waiting(200)), named(&longer, rival)]
}

/// The position of the first renewal among the requests of a hold, and its time.
fn first_renewal(history: &History) -> Option<(u32, Ticks)> {
    let record = &history.records[0];
    let granted = record.granted()?;
    let mut requests = (1..).zip(history.requests(record.client, granted, history.end));
    let (nth, (at, _)) =
        requests.find(|(_, (at, _))| at.since(granted) > history.ticks(2 * BRIEF))?;
    let ticks = at.since(granted).div_duration_f64(history.lease) * f64::from(LEASE);
    Some((nth, ticks as Ticks))
}
