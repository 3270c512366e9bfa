//! Breadth-first search for a shortest counterexample.
//!
//! stateright's breadth-first checker overwrites earlier discoveries with later ones and clones a
//! state's whole path for each successor. This search stops at the first violation, which is a
//! shortest one, and stores only a fingerprint, a parent and an action per state.

use crate::action::SystemAction;
use crate::cuts::Bound;
use crate::observer::GoalSet;
use crate::state::SystemState;
use crate::state_space::{StateSpace, Successor};
use crate::timing::Timing;
use hashbrown::HashTable;
use locklab_core::contract::{Guarantee, Protocol};
use locklab_core::spec::Goal;
use locklab_core::stable_hash::StableHasher;
use std::collections::VecDeque;

/// The number of new states between two reports.
const TELL_EVERY: usize = 50_000;

/// The progress of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SearchProgress {
    /// The number of states that were made.
    pub generated: usize,
    /// The number of different states among them.
    pub unique: usize,
    /// The number of actions in the longest run so far.
    pub depth: usize,
    /// The number of states that wait to be gone on from; a search depth first does not say.
    pub queue: Option<usize>,
}

/// A state that was seen, and how it was reached first.
#[derive(Clone, Copy, Debug)]
struct Seen {
    fingerprint: u64,
    parent: u32,
    action: Option<SystemAction>,
}

/// The result of a breadth-first search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SearchResult {
    /// The number of different states that it has seen.
    pub unique: usize,
    /// The number of states that it has made.
    pub generated: usize,
    /// The number of actions in the longest of the shortest ways.
    pub depth: usize,
    /// The guarantee that broke first, and a shortest way there.
    pub broken: Option<(Guarantee, Vec<SystemAction>)>,
    /// A shortest way to each goal that was reached.
    pub goals: Vec<(Goal, Vec<SystemAction>)>,
    /// A shortest way to each landmark that was found, by their places in the configuration.
    pub landmarks: Vec<(usize, Vec<SystemAction>)>,
    /// The number of moves that each bound forbade.
    pub cuts: Vec<(Bound, u64)>,
    /// Set, if it has seen all states; else it stopped at a break, or at so many states as it was
    /// allowed.
    pub exhausted: bool,
}

/// A breadth-first search.
struct Search<'a, P: Protocol, T: Timing<P>> {
    model: &'a StateSpace<P, T>,
    seen: Vec<Seen>,
    known: HashTable<u32>,
    queue: VecDeque<(u32, SystemState<T::Slot>, u32)>,
    reached: GoalSet,
    found: SearchResult,
}

/// Searches breadth first until something that is watched breaks, or all states are seen, or
/// `most` of them.
pub fn shortest<P: Protocol, T: Timing<P>>(model: &StateSpace<P, T>, most: usize) -> SearchResult {
    shortest_while(model, most, |_| true)
}

/// The same; `watch` hears from time to time how far the search has come, and says whether it shall
/// go on.
pub fn shortest_while<P: Protocol, T: Timing<P>>(
    model: &StateSpace<P, T>,
    most: usize,
    mut watch: impl FnMut(SearchProgress) -> bool,
) -> SearchResult {
    model.reset();
    let mut search = Search {
        model,
        seen: Vec::new(),
        known: HashTable::new(),
        queue: VecDeque::new(),
        reached: GoalSet::default(),
        found: SearchResult {
            unique: 0,
            generated: 0,
            depth: 0,
            broken: None,
            goals: Vec::new(),
            landmarks: Vec::new(),
            cuts: Vec::new(),
            exhausted: false,
        },
    };
    let first = model.begin();
    search.add(first, 0, None, 0);
    search.found.exhausted = search.run(most, &mut watch);
    search.found.unique = search.seen.len();
    search.found.cuts = model.cuts().reached();
    search.found
}

impl<P: Protocol, T: Timing<P>> Search<'_, P, T> {
    /// Says if it came to the end.
    fn run(&mut self, most: usize, watch: &mut impl FnMut(SearchProgress) -> bool) -> bool {
        let mut told = 0;
        let mut actions = Vec::new();
        while let Some((position, state, depth)) = self.queue.pop_front() {
            self.model.actions_of(&state, &mut actions);
            for action in actions.drain(..) {
                let Some(Successor { state: next, goals }) = self.model.successor(&state, action)
                else {
                    continue;
                };
                self.found.generated += 1;
                let fresh = self.add(next, position, Some(action), depth + 1);
                self.goals(goals, position, action);
                if !fresh {
                    continue;
                }
                if let Some(guarantee) = self.model.broken(&next).first().copied() {
                    self.found.broken = Some((guarantee, self.way(position, action)));
                    return false;
                }
            }
            if self.seen.len() >= most {
                return self.queue.is_empty();
            }
            if self.seen.len() >= told + TELL_EVERY {
                told = self.seen.len();
                let (generated, depth) = (self.found.generated, self.found.depth);
                let queue = Some(self.queue.len());
                if !watch(SearchProgress { generated, unique: told, depth, queue }) {
                    return false;
                }
            }
        }
        true
    }

    /// Adds a state, unless it is known.
    fn add(
        &mut self,
        state: SystemState<T::Slot>,
        parent: u32,
        action: Option<SystemAction>,
        depth: u32,
    ) -> bool {
        let fingerprint = StableHasher::hash_of(&state);
        let seen = &self.seen;
        let known =
            self.known.find(fingerprint, |place| seen[*place as usize].fingerprint == fingerprint);
        if known.is_some() {
            return false;
        }
        let place = u32::try_from(self.seen.len()).expect("fewer than 2^32 states");
        self.seen.push(Seen { fingerprint, parent, action });
        let seen = &self.seen;
        self.known.insert_unique(fingerprint, place, |place| seen[*place as usize].fingerprint);
        self.queue.push_back((place, state, depth));
        self.found.depth = depth as usize;
        true
    }

    fn goals(&mut self, goals: GoalSet, position: u32, action: SystemAction) {
        let news = GoalSet(goals.0 & !self.reached.0);
        if news.0 == 0 {
            return;
        }
        self.reached.0 |= news.0;
        let way = self.way(position, action);
        for goal in Goal::ALL.into_iter().filter(|goal| news.contains(*goal)) {
            self.found.goals.push((goal, way.clone()));
        }
        let landmarks = 0..self.model.configuration().landmarks.len();
        for place in landmarks.filter(|place| news.has_landmark(*place)) {
            self.found.landmarks.push((place, way.clone()));
        }
    }

    /// The actions from the beginning to this state, and one more.
    fn way(&self, mut position: u32, last: SystemAction) -> Vec<SystemAction> {
        let mut way = vec![last];
        while let Seen { parent, action: Some(action), .. } = self.seen[position as usize] {
            way.push(action);
            position = parent;
        }
        way.reverse();
        way
    }
}
