//! Breadth-first search for a shortest counterexample.
//!
//! stateright's breadth-first checker overwrites earlier discoveries with later ones and clones a
//! state's whole path for each successor. This search stops at the first violation, which is a
//! shortest one, and stores only a fingerprint, the used bounds, a parent and an action per state.
//! It also applies the reductions that depend on the order of the search, and checks liveness.

mod liveness;

use crate::action::SystemAction;
use crate::cuts::Bound;
use crate::observer::GoalSet;
use crate::state::{SystemState, Used};
use crate::state_space::{StateSpace, Successor};
use crate::timing::Timing;
use hashbrown::HashTable;
use liveness::{Graph, Liveness};
use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::stable_hash::StableHasher;
use std::collections::VecDeque;

/// The number of new states between two progress reports.
const REPORT_EVERY: usize = 1_000;

/// The progress of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SearchProgress {
    /// The number of generated states.
    pub generated: usize,
    /// The number of distinct states among them.
    pub unique: usize,
    /// The number of actions on the longest path so far.
    pub depth: usize,
    /// The number of states that are not expanded yet; `None` for a depth-first search.
    pub queue: Option<usize>,
}

/// A visited state, and how it was first reached.
#[derive(Clone, Copy, Debug)]
struct Visited {
    /// The fingerprint of everything except `used`.
    fingerprint: u64,
    used: Used,
    parent: u32,
    action: Option<SystemAction>,
}

/// A state that is not expanded yet.
struct Queued<S> {
    state: SystemState<S>,
    index: u32,
    depth: u32,
    /// The position of the client whose postponable step led here; see `reduction::partial_order`.
    postponed: Option<u8>,
}

/// The result of a breadth-first search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SearchResult {
    /// The number of distinct states that it stored.
    pub unique: usize,
    /// The number of states that it generated.
    pub generated: usize,
    /// The number of actions on the longest of the shortest paths.
    pub depth: usize,
    /// The first guarantee that was violated, and a shortest path to the violation.
    pub broken: Option<(Guarantee, Vec<SystemAction>)>,
    /// A shortest path to each goal that was reached.
    pub goals: Vec<(Goal, Vec<SystemAction>)>,
    /// A shortest path to each landmark that was reached, with its index in the configuration.
    pub landmarks: Vec<(usize, Vec<SystemAction>)>,
    /// The number of steps that each bound pruned.
    pub cuts: Vec<(Bound, u64)>,
    /// True if it covered all states; false if it stopped at a violation or a limit.
    pub exhausted: bool,
}

/// A breadth-first search.
struct Search<'a, P: Protocol, T: Timing<P>> {
    model: &'a StateSpace<P, T>,
    visited: Vec<Visited>,
    /// Indexes into `visited`, by fingerprint.
    stored: HashTable<u32>,
    queue: VecDeque<Queued<T::Slot>>,
    /// Present if liveness is checked.
    graph: Option<Graph<'a, P, T>>,
    reached: GoalSet,
    found: SearchResult,
}

/// Searches breadth-first until a checked guarantee is violated, all states are covered, or `max`
/// states are stored.
pub fn shortest<P: Protocol, T: Timing<P>>(model: &StateSpace<P, T>, max: usize) -> SearchResult {
    shortest_while(model, max, |_| true)
}

/// Like [`shortest`]. `watch` is called periodically with the progress, and returns whether to
/// continue.
pub(crate) fn shortest_while<P: Protocol, T: Timing<P>>(
    model: &StateSpace<P, T>,
    max: usize,
    mut watch: impl FnMut(SearchProgress) -> bool,
) -> SearchResult {
    model.reset();
    let checks_liveness = !T::PASSES && model.configuration().watch.contains(&Guarantee::Progress);
    let mut search = Search {
        model,
        visited: Vec::new(),
        stored: HashTable::new(),
        queue: VecDeque::new(),
        graph: checks_liveness.then(|| Graph::new(model)),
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
    search.visit(model.begin(), 0, None, 0, None);
    // The first steps of the nodes, or the prelude, may already have violated a guarantee.
    search.found.broken = model.broken(&model.begin()).first().map(|it| (*it, Vec::new()));
    search.found.exhausted = search.found.broken.is_none()
        && model.prelude_failure().is_none()
        && search.run(max, &mut watch)
        && search.is_live(&mut watch);
    search.found.unique = search.stored.len();
    search.found.cuts = model.cuts().reached();
    search.found
}

impl<P: Protocol, T: Timing<P>> Search<'_, P, T> {
    /// Returns true if it covered all states.
    fn run(&mut self, max: usize, watch: &mut dyn FnMut(SearchProgress) -> bool) -> bool {
        let mut reported = 0;
        let mut actions = Vec::new();
        while let Some(from) = self.queue.pop_front() {
            self.model.actions_of(&from.state, &mut actions);
            if let Some(client) = from.postponed {
                actions.retain(|action| self.model.depends_on(*action, client));
            }
            for action in actions.drain(..) {
                self.follow(&from, action);
                if self.found.broken.is_some() {
                    return false;
                }
            }
            if self.stored.len() >= max || self.model.expander().is_nearly_full() {
                return self.queue.is_empty();
            }
            if self.stored.len() >= reported + REPORT_EVERY {
                reported = self.stored.len();
                if !watch(self.progress()) {
                    return false;
                }
            }
        }
        true
    }

    fn progress(&self) -> SearchProgress {
        let SearchResult { generated, depth, .. } = self.found;
        SearchProgress {
            generated,
            unique: self.stored.len(),
            depth,
            queue: Some(self.queue.len()),
        }
    }

    fn follow(&mut self, from: &Queued<T::Slot>, action: SystemAction) {
        let model = self.model;
        let Some(Successor { state, goals, stepped }) = model.successor(&from.state, action) else {
            return;
        };
        self.found.generated += 1;
        // Every second state is stored, so that a cycle of postponable steps ends.
        let postpones = model.reductions().partial_order
            && from.postponed.is_none()
            && model.is_postponable(action);
        let index = self.visit(
            state,
            from.index,
            Some(action),
            from.depth + 1,
            postpones.then_some(stepped),
        );
        if let Some(graph) = &mut self.graph {
            graph.add_edge(from.index, action, index);
        }
        self.record_goals(goals, from.index, action);
        if let Some(guarantee) = model.broken(&state).first().copied() {
            self.found.broken = Some((guarantee, self.path_through(from.index, action)));
        }
    }

    /// Queues a state unless a stored one covers it, and returns the index of either.
    fn visit(
        &mut self,
        state: SystemState<T::Slot>,
        parent: u32,
        action: Option<SystemAction>,
        depth: u32,
        postponed: Option<u8>,
    ) -> u32 {
        let used = state.used;
        let compares_budgets = self.model.reductions().budgets;
        let hashed = if compares_budgets { Used::default() } else { used };
        let fingerprint = StableHasher::hash_of(&SystemState { used: hashed, ..state });
        let covers = |index: &u32| {
            let known = &self.visited[*index as usize];
            known.fingerprint == fingerprint && known.used.is_within(used)
        };
        if let Some(index) = self.stored.find(fingerprint, covers) {
            return *index;
        }
        let index = u32::try_from(self.visited.len()).expect("fewer than 2^32 states");
        self.visited.push(Visited { fingerprint, used, parent, action });
        if postponed.is_none() {
            let rehash = |index: &u32| self.visited[*index as usize].fingerprint;
            self.stored.insert_unique(fingerprint, index, rehash);
        }
        if let Some(graph) = &mut self.graph {
            graph.add_state(state);
        }
        self.queue.push_back(Queued { state, index, depth, postponed });
        self.found.depth = depth as usize;
        index
    }

    /// Checks liveness if it is wanted. A counterexample ends at the first stuck state on its path.
    fn is_live(&mut self, watch: &mut dyn FnMut(SearchProgress) -> bool) -> bool {
        let Some(mut graph) = self.graph.take() else { return true };
        let progress = self.progress();
        let path = match graph.check(|| watch(progress)) {
            Liveness::Live => return true,
            Liveness::Cancelled => return false,
            Liveness::Unfinished(path) => path,
            Liveness::Stuck(stuck, gone) => {
                let parent = |at: &u32| (*at > 0).then(|| self.visited[*at as usize].parent);
                let ancestors: Vec<u32> = std::iter::successors(Some(stuck), parent).collect();
                let first = ancestors.into_iter().rev().find(|at| !graph.recovers(*at, gone));
                self.path(first.unwrap_or(stuck))
            }
        };
        self.found.broken = Some((Guarantee::Progress, path));
        false
    }

    fn record_goals(&mut self, goals: GoalSet, from: u32, action: SystemAction) {
        let new = GoalSet(goals.0 & !self.reached.0);
        if new.0 == 0 {
            return;
        }
        self.reached.0 |= new.0;
        let path = self.path_through(from, action);
        for goal in Goal::ALL.into_iter().filter(|goal| new.contains(*goal)) {
            self.found.goals.push((goal, path.clone()));
        }
        let landmarks = 0..self.model.configuration().landmarks.len();
        for index in landmarks.filter(|index| new.has_landmark(*index)) {
            self.found.landmarks.push((index, path.clone()));
        }
    }

    /// Returns the actions from the initial state to a visited one.
    fn path(&self, mut index: u32) -> Vec<SystemAction> {
        let mut path = Vec::new();
        while let Visited { parent, action: Some(action), .. } = self.visited[index as usize] {
            path.push(action);
            index = parent;
        }
        path.reverse();
        path
    }

    fn path_through(&self, index: u32, last: SystemAction) -> Vec<SystemAction> {
        let mut path = self.path(index);
        path.push(last);
        path
    }
}
