//! The cases that came closest to an objective.

use super::case::Case;
use super::generate::pick;
use super::step::Step;
use locklab_sim::rng::SimRng;

const CAPACITY: usize = 40;

/// The best case of each kind, best first. Without that limit, the variations of one case would
/// fill the pool, and the search would stay at a local maximum.
#[derive(Default)]
pub(super) struct Pool(Vec<Candidate>);

/// A case with its seed, and how close it came.
pub(super) struct Candidate {
    pub(super) case: Case,
    pub(super) seed: u64,
    pub(super) score: u64,
}

impl Pool {
    /// Adds a candidate. It ranks above others with the same score, so that the search keeps
    /// exploring.
    pub(super) fn add(&mut self, candidate: Candidate) {
        let rank = self.0.partition_point(|known| known.score > candidate.score);
        match self.0.iter().position(|known| are_symmetric(&known.case, &candidate.case)) {
            Some(index) if index < rank => return,
            Some(index) => drop(self.0.remove(index)),
            None => {}
        }
        self.0.insert(rank, candidate);
        self.0.truncate(CAPACITY);
    }

    /// Picks a candidate, most often one of the best.
    pub(super) fn pick(&self, rng: &mut SimRng) -> Option<&Candidate> {
        let best = self.0.len().min(*pick(rng, &[2, CAPACITY / 4, CAPACITY]));
        (best > 0).then(|| pick(rng, &self.0[..best]))
    }
}

/// Returns true if two cases have the same faults at the same events.
fn are_symmetric(one: &Case, other: &Case) -> bool {
    let event = |step: &Step| step.moment.event.map(|(event, _)| event);
    let mut pairs = one.steps.iter().zip(&other.steps);
    one.steps.len() == other.steps.len()
        && pairs.all(|(one, other)| one.shape == other.shape && event(one) == event(other))
}
