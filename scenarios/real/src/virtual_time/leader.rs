//! Tracks which servers claim to lead, from the recipe's `leads` checks.
//!
//! A check may start a program such as `psql`, which is expensive. Checks are therefore frequent
//! after a fault, and back off while nothing changes. Each server has its own schedule, so one that
//! hangs does not delay the others.

use locklab_contract::time::Time;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

const MIN_INTERVAL: Duration = Duration::from_millis(50);
const MAX_INTERVAL: Duration = Duration::from_secs(8);

/// The longest interval while some server has no leader, so that an election is to be expected.
const MAX_ELECTION_INTERVAL: Duration = Duration::from_secs(1);

/// How much longer than at start-up a command may take before its server counts as unresponsive.
pub(super) const LEADS_TIMEOUT: Duration = Duration::from_secs(1);

/// What a check shows about a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    Leader,
    Follower,
    /// It is down or does not answer.
    Unknown,
}

/// A server that has a `leads` check.
#[derive(Clone, Debug, Default)]
struct Candidate {
    leads: bool,
    /// Whether it has been seen to follow since it last led.
    has_followed: bool,
    /// When it last turned from a follower into a leader. A former leader that merely comes back
    /// keeps its time, and so does not displace its successor.
    promoted: Time,
    next_check: Option<Time>,
    checking_since: Option<Time>,
    interval: Duration,
    /// How long its first check took.
    usual_duration: Option<Duration>,
}

/// What is known about the leaders. Servers are identified by slot.
#[derive(Clone, Debug)]
pub(super) struct LeaderWatch {
    candidates: BTreeMap<usize, Candidate>,
    last_known: Vec<usize>,
}

impl LeaderWatch {
    pub(super) fn new(slots: impl IntoIterator<Item = usize>) -> Self {
        let candidates = slots.into_iter().map(|slot| (slot, Candidate::default())).collect();
        Self { candidates, last_known: Vec::new() }
    }

    pub(super) fn candidates(&self) -> impl Iterator<Item = usize> {
        self.candidates.keys().copied()
    }

    /// The servers that claim to lead, the most recently promoted first.
    pub(super) fn leaders(&self) -> Vec<usize> {
        let mut slots: Vec<_> = self.candidates().filter(|it| self.candidates[it].leads).collect();
        slots.sort_by_key(|slot| Reverse(self.candidates[slot].promoted));
        slots
    }

    /// The leaders when there last were any.
    pub(super) fn last_known(&self) -> &[usize] {
        &self.last_known
    }

    pub(super) fn has_checked_all(&self) -> bool {
        self.candidates.values().all(|it| it.usual_duration.is_some())
    }

    pub(super) fn next_check(&self) -> Option<Time> {
        self.candidates.values().filter_map(|it| it.next_check).min()
    }

    /// Checks frequently again, because the leader may be about to change.
    pub(super) fn hurry(&mut self, now: Time) {
        let soon = now + MIN_INTERVAL;
        for candidate in self.candidates.values_mut() {
            candidate.interval = MIN_INTERVAL;
            if candidate.checking_since.is_none() {
                candidate.next_check = Some(candidate.next_check.map_or(soon, |at| at.min(soon)));
            }
        }
    }

    /// Takes a server whose check is due, with the timeout of a command. The first check has none.
    pub(super) fn pop_due(&mut self, now: Time) -> Option<(usize, Option<Duration>)> {
        let is_due = |it: &Candidate| it.next_check.is_some_and(|at| at <= now);
        let (&slot, candidate) = self.candidates.iter_mut().find(|(_, it)| is_due(it))?;
        (candidate.next_check, candidate.checking_since) = (None, Some(now));
        Some((slot, candidate.usual_duration.map(|usual| usual + LEADS_TIMEOUT)))
    }

    /// Records the result of a check, and schedules the next.
    pub(super) fn record(&mut self, now: Time, slot: usize, role: Role, expects_election: bool) {
        let Some(it) = self.candidates.get_mut(&slot) else { return };
        let since = it.checking_since.take().unwrap_or(now);
        it.usual_duration.get_or_insert(now.since(since));
        let longest = if expects_election { MAX_ELECTION_INTERVAL } else { MAX_INTERVAL };
        it.next_check = Some(now + it.interval.min(longest));
        it.interval = (it.interval * 3 / 2).min(longest);
        let leads = role == Role::Leader;
        if leads && std::mem::take(&mut it.has_followed) {
            it.promoted = now;
        }
        it.has_followed |= role == Role::Follower;
        if std::mem::replace(&mut it.leads, leads) == leads {
            return;
        }
        let leaders = self.leaders();
        if !leaders.is_empty() {
            self.last_known = leaders;
        }
        self.hurry(now);
    }
}

#[cfg(test)]
mod tests {
    use super::Role::{Follower, Leader, Unknown};
    use super::*;

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    fn round(watch: &mut LeaderWatch, seconds: u64, roles: [Role; 2]) -> Vec<usize> {
        for (slot, role) in roles.into_iter().enumerate() {
            watch.record(at(seconds), slot, role, false);
        }
        watch.leaders()
    }

    #[test]
    fn a_returning_leader_does_not_displace_its_successor() {
        let mut watch = LeaderWatch::new([0, 1]);
        assert_eq!(round(&mut watch, 0, [Leader, Follower]), [0]);
        assert!(round(&mut watch, 1, [Unknown, Follower]).is_empty());
        assert_eq!(watch.last_known(), [0]);
        assert_eq!(round(&mut watch, 4, [Unknown, Leader]), [1]);
        assert_eq!(round(&mut watch, 5, [Leader, Leader]), [1, 0]);
    }

    #[test]
    fn a_promoted_follower_displaces_a_leader_that_has_not_noticed() {
        let mut watch = LeaderWatch::new([0, 1]);
        assert_eq!(round(&mut watch, 0, [Leader, Follower]), [0]);
        assert_eq!(round(&mut watch, 1, [Leader, Leader]), [1, 0]);
        assert_eq!(round(&mut watch, 2, [Follower, Leader]), [1]);
        assert_eq!(round(&mut watch, 3, [Leader, Leader]), [0, 1]);
    }

    #[test]
    fn checks_stay_frequent_while_an_election_is_expected() {
        for (expects_election, interval) in [(false, 8), (true, 1)] {
            let mut watch = LeaderWatch::new([0]);
            watch.hurry(at(0));
            (0..20).for_each(|_| watch.record(at(0), 0, Follower, expects_election));
            assert_eq!(watch.next_check(), Some(at(interval)));
        }
    }
}
