//! Finds the leader in the traffic between servers: it is the one that the others answer to.
//!
//! A message is a *call* unless it closely follows one in the other direction. Followers make a
//! few calls too, for votes and to forward requests, so the leader is the server that made most of
//! the latest calls that were answered.

use locklab_contract::time::Time;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// An answer follows its call within this time. Computation takes none, and heartbeats are rarer.
const ANSWER_TIME: Duration = Duration::from_millis(5);

/// The number of answered calls that decide, for each peer of a leader.
const CALLS_PER_PEER: usize = 3;

/// Who has answered whom. Servers are identified by slot.
#[derive(Clone, Debug)]
pub(super) struct Callers {
    servers: usize,
    /// By sender and receiver: when the last message arrived, and whether it is a call without an answer.
    heard: BTreeMap<(usize, usize), (Time, bool)>,
    /// The callers of the latest answered calls.
    answered: VecDeque<usize>,
    leader: Option<usize>,
}

impl Callers {
    pub(super) fn new(servers: usize) -> Self {
        Self { servers, heard: BTreeMap::new(), answered: VecDeque::new(), leader: None }
    }

    pub(super) fn leader(&self) -> Option<usize> {
        self.leader
    }

    /// Records a delivery. Returns true if it shows a new leader.
    pub(super) fn observe(&mut self, (from, to): (usize, usize), sent: Time, now: Time) -> bool {
        if from == to || from.max(to) >= self.servers {
            return false;
        }
        let call = self.heard.get_mut(&(to, from)).filter(|(at, _)| sent <= *at + ANSWER_TIME);
        let is_call = call.is_none();
        let answers = call.is_some_and(|(_, is_open)| std::mem::take(is_open));
        self.heard.insert((from, to), (now, is_call));
        if !answers {
            return false;
        }
        let deciding = CALLS_PER_PEER * (self.servers - 1);
        self.answered.push_back(to);
        self.answered.drain(..self.answered.len().saturating_sub(deciding));
        let has_most = self.answered.iter().filter(|it| **it == to).count() * 2 > deciding;
        has_most && self.leader.replace(to) != Some(to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One server calls some others, and they answer.
    type Round = (usize, &'static [usize]);

    /// Returns the leader after each round.
    fn leaders(rounds: &[Round]) -> Vec<Option<usize>> {
        let mut callers = Callers::new(3);
        let round = |(number, (caller, peers)): (u64, &Round)| {
            let at = |millis| Time::ZERO + Duration::from_millis(100 * number + millis);
            for peer in *peers {
                callers.observe((*caller, *peer), at(0), at(1));
                callers.observe((*peer, *caller), at(1), at(2));
            }
            callers.leader()
        };
        (0..).zip(rounds).map(round).collect()
    }

    #[test]
    fn the_leader_changes_once_another_server_gets_most_answers() {
        let (old, new): (Round, Round) = ((0, &[1, 2]), (2, &[1]));
        let expected = [None, Some(0), Some(0), Some(0), Some(0), Some(2)];
        assert_eq!(leaders(&[old, old, new, new, new, new]), expected);
    }

    #[test]
    fn a_refused_candidate_and_a_forwarded_request_change_nothing() {
        let (beat, vote): (Round, Round) = ((0, &[1, 2]), (1, &[0, 2]));
        let all = leaders(&[beat, beat, vote, beat, (1, &[0]), beat, (1, &[3]), (1, &[3])]);
        assert_eq!(all[1..], [Some(0); 7]);
    }
}
