//! Ages the servers' history during a hold, with many uses of another lock.
//!
//! A waiter that watches from the holder's version fails if the servers have discarded the events
//! since then. A waiter that polls has no such state, so its library is spared this expensive case.

use super::boundaries::Baseline;
use super::case::{Case, LOCKS, Phase, Session};
use super::history::{History, Record};
use super::profile::Profile;
use super::suite;
use std::time::Duration;

/// Each use writes at least twice, and etcd keeps 1000 events in version 2 of its API.
const USES: usize = 520;

/// All uses fit into half of this lease.
const LEASE: Duration = Duration::from_secs(30);

/// A waiter that polls repeats a request more often than this.
const MAX_REPEATS: usize = 4;

pub(super) fn case(profile: &Profile, baselines: &[(Baseline, History)]) -> Option<Case> {
    let is_lease_fixed = profile.is_lease_chosen || profile.lacks_lease_setting;
    let lease =
        Some(profile.lease.max(LEASE)).filter(|it| !is_lease_fixed || *it == profile.lease)?;
    let waiters = baselines.iter().filter_map(|(_, history)| history.records.get(1));
    let scripted = waiters.filter(|it| it.client == 1);
    let longest = scripted
        .max_by_key(|it| it.granted().zip(it.acquire()).map(|(at, call)| at.since(call.asked)))?;
    (!polls(longest)).then_some(())?;
    let mut case =
        suite::case(profile, lease, vec![Session::new(0, 0, 700), Session::new(1, 650, 10)]);
    let lock = Some(LOCKS[1].to_owned());
    let other = Session { lock, skips_last_check: true, ..Session::new(2, 10, 0) };
    case.sessions.extend(std::iter::repeat_n(other, USES));
    Some(case.without_snapshot())
}

fn polls(waiter: &Record) -> bool {
    let requests = waiter.messages.iter().filter(|it| it.is_request && it.phase == Phase::Acquire);
    requests.clone().any(|kind| requests.clone().filter(|it| *it == kind).count() > MAX_REPEATS)
}
