//! Tracks the leader among the servers, from rounds of the recipe's `leads` checks.
//!
//! A check may start a program such as `psql`, which is expensive. Rounds are therefore frequent
//! after a fault, and back off while nothing changes.

use locklab_protocols::time::Time;
use std::time::Duration;

const MIN_INTERVAL: Duration = Duration::from_millis(50);
const MAX_INTERVAL: Duration = Duration::from_secs(8);

/// What is known about the leader.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaderWatch {
    /// The slots of the last known leaders. Clients are sent to the first.
    leaders: Vec<usize>,
    next_round: Option<Time>,
    interval: Duration,
    /// The number of checks that the current round is waiting for.
    pending: usize,
    /// The leaders that the current round has found.
    found: Vec<usize>,
    leaderless_since: Option<Time>,
}

/// The result of a round.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Round {
    Leader(usize),
    /// There has been no leader for this long.
    Leaderless(Duration),
}

impl LeaderWatch {
    pub(super) fn leaders(&self) -> &[usize] {
        &self.leaders
    }

    pub(super) fn next_round(&self) -> Option<Time> {
        self.next_round
    }

    /// Checks frequently again, because the leader may be about to change.
    pub(super) fn hurry(&mut self, now: Time) {
        self.interval = MIN_INTERVAL;
        if self.pending == 0 {
            let soon = now + MIN_INTERVAL;
            self.next_round = Some(self.next_round.map_or(soon, |at| at.min(soon)));
        }
    }

    pub(super) fn begin_round(&mut self, checks: usize) {
        (self.pending, self.next_round) = (checks, None);
    }

    /// Records the result of one check. Returns the result of the round if it was the last.
    pub(super) fn record(&mut self, now: Time, slot: usize, leads: bool) -> Option<Round> {
        self.found.extend(leads.then_some(slot));
        self.pending -= 1;
        if self.pending > 0 {
            return None;
        }
        self.next_round = Some(now + self.interval);
        self.interval = (self.interval * 3 / 2).min(MAX_INTERVAL);
        if self.found.is_empty() {
            return Some(Round::Leaderless(now.since(*self.leaderless_since.get_or_insert(now))));
        }
        // A former leader that comes back may still claim to lead, so the current one stays first.
        let current = self.leaders.first().copied();
        self.leaders = std::mem::take(&mut self.found);
        self.leaders.sort_by_key(|slot| (Some(*slot) != current, *slot));
        self.leaderless_since = None;
        Some(Round::Leader(self.leaders[0]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round(watch: &mut LeaderWatch, seconds: u64, leads: [bool; 2]) -> Round {
        let now = Time::ZERO + Duration::from_secs(seconds);
        watch.begin_round(2);
        assert_eq!(watch.record(now, 0, leads[0]), None);
        watch.record(now, 1, leads[1]).unwrap()
    }

    #[test]
    fn a_returning_leader_does_not_displace_its_successor() {
        let mut watch = LeaderWatch::default();
        assert_eq!(round(&mut watch, 0, [true, false]), Round::Leader(0));
        assert_eq!(round(&mut watch, 1, [false, false]), Round::Leaderless(Duration::ZERO));
        assert_eq!(round(&mut watch, 3, [false, false]), Round::Leaderless(Duration::from_secs(2)));
        assert_eq!(round(&mut watch, 4, [false, true]), Round::Leader(1));
        assert_eq!(round(&mut watch, 5, [true, true]), Round::Leader(1));
        assert_eq!(watch.leaders(), [1, 0]);
    }
}
