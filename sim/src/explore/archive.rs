//! The archive: how often runs reached each abstract state, and a path back to it.
//!
//! # Design
//!
//! This is Go-Explore (Ecoffet et al., Nature 2021). The path back is a run and a time, and not a
//! snapshot: a fault changes nothing before it, so the same seed leads to the same state. Returning
//! costs a replay of a few simulated seconds. In exchange, an entry takes a few words, the monitors
//! see the whole history, and every run is an ordinary scenario.

use super::visits::{Visit, Visits};
use super::{Opening, VIEWS};
use crate::rng::SimRng;
use hashbrown::HashTable;

/// The cost of setting up a run, in steps.
const BASE_COST: u64 = 1_000;

/// A path back to a state.
#[derive(Clone, Copy, Debug)]
struct Path {
    /// The index of the run, in the order in which runs were added.
    run: usize,
    opening: Opening,
    /// The expected number of steps of a run that takes this path and continues.
    cost: u64,
    /// A random rank; a path with a lower one replaces this one.
    rank: u64,
}

/// One abstract state.
#[derive(Clone, Debug)]
struct Entry {
    state: u64,
    /// The number of runs that visited it, and of their steps in it.
    runs: u64,
    steps: u64,
    path: Path,
}

/// The states of one view.
#[derive(Clone, Debug, Default)]
struct View {
    entries: Vec<Entry>,
    positions: HashTable<usize>,
}

/// The states that the runs of one lock have visited.
#[derive(Clone, Debug, Default)]
pub struct Archive {
    views: [View; VIEWS],
    runs: usize,
}

impl Archive {
    /// Adds the states of the next run. Among the paths to a state, it favours short ones and those
    /// in runs of a high `value`, which must not be zero.
    pub fn add(&mut self, visits: &Visits, value: u64) {
        let mut rng = SimRng::new(visits.steps, &("archive", self.runs));
        for &Visit { view, state, count, opening, steps_before, .. } in &visits.all {
            let cost = BASE_COST + steps_before + visits.steps / 2;
            let rank = (rng.number() >> 44) * cost / value;
            let path = Path { run: self.runs, opening, cost, rank };
            let View { entries, positions } = &mut self.views[view];
            let position = *positions
                .entry(state, |at| entries[*at].state == state, |at| entries[*at].state)
                .or_insert(entries.len())
                .get();
            if position == entries.len() {
                entries.push(Entry { state, runs: 0, steps: 0, path });
            }
            let entry = &mut entries[position];
            entry.runs += 1;
            entry.steps += count;
            if rank < entry.path.rank {
                entry.path = path;
            }
        }
        self.runs += 1;
    }

    /// Chooses a view, and in it a state to return to. Returns the index of a run and one of its steps.
    ///
    /// Rare and cheap states are favoured. A return counts as a visit, so a state becomes less
    /// attractive as it is explored.
    pub fn choose(&self, rng: &mut SimRng) -> Option<(usize, Opening)> {
        let entries = &self.views[rng.below(VIEWS as u64) as usize].entries;
        let weight = |Entry { runs, path, .. }: &Entry| {
            ((1 << 52) / (runs * path.cost)).isqrt() * path.opening.importance()
        };
        let mut left = rng.below(entries.iter().map(weight).sum());
        let is_chosen =
            |entry: &&Entry| left.checked_sub(weight(entry)).map(|it| left = it).is_none();
        entries.iter().find(is_chosen).map(|entry| (entry.path.run, entry.path.opening))
    }

    pub(super) fn runs(&self) -> u64 {
        self.runs as u64
    }

    /// Returns the number of states in each view.
    pub(super) fn sizes(&self) -> [u64; VIEWS] {
        self.views.each_ref().map(|view| view.entries.len() as u64)
    }

    /// Returns the number of steps that runs have taken in a state.
    pub(super) fn steps_in(&self, view: usize, state: u64) -> u64 {
        let View { entries, positions } = &self.views[view];
        positions.find(state, |at| entries[*at].state == state).map_or(0, |at| entries[*at].steps)
    }
}

#[cfg(test)]
mod tests {
    use super::super::VisitLog;
    use super::*;
    use crate::survey::Step;
    use locklab_contract::id::NodeId;
    use locklab_contract::time::Time;
    use std::sync::Arc;

    const COMMON: u64 = 1;
    const RARE: u64 = 2;

    /// Records steps of these kinds. Returns their visits, and how many were chosen for a fault.
    fn run(archive: &Archive, seed: u64, kinds: &[u64]) -> (Visits, usize) {
        let mut log = VisitLog::new(0, Arc::new(archive.clone()), 10, SimRng::new(seed, &"test"));
        let step = |at| Step { at, node: NodeId::Storage, from: None, to: None, writes: false };
        let opening =
            |step| Opening { step, is_silent: true, is_exposed: false, has_leader: false };
        let is_chosen = |kind: &&u64| log.add(**kind, [0; VIEWS], opening(step(Time(**kind))), 0);
        let chosen = kinds.iter().filter(is_chosen).count();
        (log.finish(100), chosen)
    }

    /// Returns an archive of 100 runs with 20 common steps each. The last run also has a rare step.
    fn archive() -> Archive {
        let mut archive = Archive::default();
        for seed in 0..100 {
            let kinds = [&[COMMON; 20][..], &[RARE][..usize::from(seed == 99)]].concat();
            archive.add(&run(&archive, seed, &kinds).0, 1);
        }
        archive
    }

    #[test]
    fn a_rare_state_is_revisited_most_often() {
        let (archive, mut rng) = (archive(), SimRng::new(1, &"test"));
        assert_eq!(Archive::default().choose(&mut rng), None);
        let ways = (0..1_000).filter_map(|_| archive.choose(&mut rng));
        let rare = ways.filter(|(run, it)| (*run, it.step.at) == (99, Time(RARE))).count();
        assert!((850..970).contains(&rare), "{rare}");
    }

    #[test]
    fn a_step_in_a_rare_state_is_more_likely_to_get_a_fault() {
        let archive = archive();
        let chosen = |kind| (0..600).map(|seed| run(&archive, seed, &[kind]).1).sum::<usize>();
        assert!(chosen(COMMON) < 15 && chosen(RARE) > 150);
    }
}
