//! The abstract states of one run.

use super::{Archive, Opening, VIEWS};
use crate::rng::SimRng;
use hashbrown::HashTable;
use locklab_contract::stable_hash::StableHasher;
use std::sync::Arc;

/// The probability 1, in the fixed-point numbers of this module.
const CERTAIN: u64 = 1 << 24;

/// The steps of a run in one abstract state.
#[derive(Clone, Copy, Debug)]
pub(super) struct Visit {
    pub(super) view: usize,
    pub(super) state: u64,
    pub(super) count: u64,
    /// One of the steps, chosen uniformly.
    pub(super) opening: Opening,
    /// The number of steps before that one.
    pub(super) steps_before: u64,
    /// The number of such steps in the archive.
    archived: u64,
}

/// The abstract states that a run has visited.
#[derive(Debug, Default)]
pub struct Visits {
    pub(super) all: Vec<Visit>,
    /// The number of steps of the whole run.
    pub(super) steps: u64,
}

impl Visits {
    /// Returns true if no state was recorded.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }
}

/// What is remembered of a node between its steps.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeMemory {
    pub(crate) last_kind: u64,
    /// For each timer handle, the arming that was last classified and its class.
    pub(crate) timers: Vec<(u64, u64)>,
}

/// Collects the visits of a run.
pub(crate) struct VisitLog {
    pub(crate) nodes: Vec<NodeMemory>,
    visits: Vec<Visit>,
    positions: HashTable<usize>,
    archive: Arc<Archive>,
    /// For each view, the probability of a fault in a state that has been seen once.
    odds: [u64; VIEWS],
    rng: SimRng,
}

impl VisitLog {
    pub(crate) fn new(nodes: usize, archive: Arc<Archive>, eagerness: u64, rng: SimRng) -> Self {
        let odds = archive.sizes().map(|states| {
            CERTAIN * eagerness * (archive.runs() + 1) / (VIEWS as u64 * states.max(100))
        });
        let nodes = vec![NodeMemory::default(); nodes];
        Self { nodes, visits: Vec::new(), positions: HashTable::new(), archive, odds, rng }
    }

    /// Records a step of this kind, with its circumstances in each view. Returns true if the step is
    /// chosen for a fault.
    pub(crate) fn add(
        &mut self,
        kind: u64,
        circumstances: [u64; VIEWS],
        opening: Opening,
        steps_before: u64,
    ) -> bool {
        let mut odds = 0;
        for (view, circumstances) in circumstances.into_iter().enumerate() {
            let state = StableHasher::hash_of(&(view, kind, circumstances));
            let visits = &mut self.visits;
            let position = *self
                .positions
                .entry(state, |at| visits[*at].state == state, |at| visits[*at].state)
                .or_insert(visits.len())
                .get();
            if position == visits.len() {
                let archived = self.archive.steps_in(view, state);
                visits.push(Visit { view, state, count: 0, opening, steps_before, archived });
            }
            let visit = &mut visits[position];
            visit.count += 1;
            if self.rng.below(visit.count) == 0 {
                (visit.opening, visit.steps_before) = (opening, steps_before);
            }
            odds += self.odds[view] / (visit.archived + visit.count);
        }
        // The limit keeps the first of several rare steps from taking all faults.
        self.rng.below(CERTAIN) < (odds * opening.importance()).min(CERTAIN / 3)
    }

    pub(crate) fn finish(self, steps: u64) -> Visits {
        Visits { all: self.visits, steps }
    }
}
