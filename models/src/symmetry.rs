//! Symmetry reduction.
//!
//! Two identical clients or participants are interchangeable: any behaviour from one state is also
//! possible, with the nodes swapped, from the swapped state. Of all states that differ only by such
//! a permutation, only the smallest (*canonical*) one is expanded. States are canonicalized when
//! they are created, so this works for breadth-first search, depth-first search and the explorer.
//! (stateright's own symmetry support applies only to its depth-first checker.)
//!
//! # Computing the permutation
//!
//! State components are interned, so a permutation is a table from numbers to numbers. It is built
//! by executing everything twice: whenever a node takes a step, its counterpart takes the
//! corresponding step, and the results are mapped to each other. Each new step is checked for
//! consistency: a component reached in two ways must have the same image, corresponding steps must
//! have the same number of outcomes, messages must go to corresponding nodes, bounds must be
//! consumed equally, and observers must see the same goals and violations. The tables are then an
//! automorphism of the explored graph, which makes the reduction sound. If a check fails, for
//! example because a protocol always contacts the first server first, the search restarts without
//! symmetry.

use crate::interner::NumberMap;
use crate::state::{InFlightMessage, MAX_NODES, MessageSlot, SystemState};
use locklab_contract::id::NodeId;
use std::sync::OnceLock;

/// The new position of each node, indexed by its old position.
pub(crate) type Permutation = [u8; MAX_NODES];

/// The images of state components under permutations of symmetric nodes.
#[derive(Debug)]
pub(crate) struct Symmetry {
    /// All permutations; the first is the identity.
    permutations: Vec<Permutation>,
    /// The composition of two permutations: `after[second][first]`.
    after: Vec<Vec<usize>>,
    pub(crate) locals: Images,
    pub(crate) messages: Images,
    pub(crate) timers: Images,
    pub(crate) transitions: Images,
    pub(crate) observers: Images,
    contradiction: OnceLock<String>,
}

/// The images of numbers, for each permutation.
#[derive(Debug)]
pub(crate) struct Images(Vec<NumberMap>);

impl Images {
    fn new(permutations: usize) -> Self {
        Self(std::iter::repeat_with(NumberMap::default).take(permutations).collect())
    }

    /// Returns the image of a number, if it is known.
    pub(crate) fn get(&self, permutation: usize, number: u32) -> Option<u32> {
        if permutation == 0 { Some(number) } else { self.0[permutation].get(number) }
    }
}

fn orders(nodes: &[usize]) -> Vec<Vec<usize>> {
    if nodes.is_empty() {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for place in 0..nodes.len() {
        let mut rest = nodes.to_vec();
        let first = rest.remove(place);
        for mut tail in orders(&rest) {
            tail.insert(0, first);
            all.push(tail);
        }
    }
    all
}

impl Symmetry {
    /// Returns the symmetry of these nodes, given the groups of symmetric ones; `None` if no two
    /// are symmetric.
    pub(crate) fn new(nodes: &[NodeId], symmetric_nodes: &[Vec<NodeId>]) -> Option<Self> {
        let identity: Permutation = std::array::from_fn(|place| place as u8);
        let mut permutations = vec![identity];
        for group in symmetric_nodes {
            let place = |node| nodes.iter().position(|other| other == node);
            let group: Vec<usize> = group.iter().filter_map(place).collect();
            let mut more = Vec::new();
            for before in &permutations {
                for order in orders(&group) {
                    let mut places = *before;
                    for (from, to) in group.iter().zip(order) {
                        places[*from] = to as u8;
                    }
                    more.push(places);
                }
            }
            permutations = more;
        }
        if permutations.len() == 1 {
            return None;
        }
        let one_after_another = |second: &Permutation| {
            let number = |first: &Permutation| {
                let both = first.map(|place| second[usize::from(place)]);
                permutations.iter().position(|other| *other == both).expect("they form a group")
            };
            permutations.iter().map(number).collect()
        };
        let count = permutations.len();
        let after = permutations.iter().map(one_after_another).collect();
        Some(Self {
            after,
            locals: Images::new(count),
            messages: Images::new(count),
            timers: Images::new(count),
            transitions: Images::new(count),
            observers: Images::new(count),
            contradiction: OnceLock::new(),
            permutations,
        })
    }

    /// Returns all permutations; the first is the identity.
    pub(crate) fn permutations(&self) -> &[Permutation] {
        &self.permutations
    }

    /// Returns the inverse of a permutation.
    pub(crate) fn back(&self, permutation: usize) -> usize {
        let back = |other: &usize| self.after[*other][permutation] == 0;
        (0..self.permutations.len()).find(back).expect("they form a group")
    }

    /// Returns the permutation that applies `first` and then `second`.
    pub(crate) fn both(&self, first: usize, second: usize) -> usize {
        self.after[second][first]
    }

    /// Returns why the nodes are not symmetric, once that is known.
    pub(crate) fn contradiction(&self) -> Option<&str> {
        self.contradiction.get().map(String::as_str)
    }

    /// Records that the nodes are not symmetric.
    pub(crate) fn contradict(&self, why: impl FnOnce() -> String) {
        self.contradiction.get_or_init(why);
    }

    /// Records the image of the first number under each permutation, which also determines the
    /// images of the others. Returns true if they were already known.
    pub(crate) fn state(&self, images: &Images, what: &'static str, orbit: &[u32]) -> bool {
        let known = |(permutation, number): (usize, &u32)| {
            images.get(permutation, orbit[0]).is_some_and(|known| known == *number)
        };
        if orbit.iter().enumerate().all(known) {
            return true;
        }
        for (first, number) in orbit.iter().enumerate() {
            for second in 1..orbit.len() {
                let becomes = orbit[self.both(first, second)];
                if !images.0[second].set(*number, becomes) {
                    self.contradict(|| format!("{what} {number} has two counterparts"));
                }
            }
        }
        false
    }

    /// The image of the nodes and the observer of a state.
    fn nodes<S: MessageSlot>(
        &self,
        state: &SystemState<S>,
        permutation: usize,
    ) -> Option<([u32; MAX_NODES], u32)> {
        let mut nodes = state.nodes;
        for (place, to) in self.permutations[permutation].iter().enumerate() {
            // Unused positions stay unchanged.
            if usize::from(*to) != place || state.nodes[place] != 0 {
                nodes[usize::from(*to)] = self.locals.get(permutation, state.nodes[place])?;
            }
        }
        Some((nodes, self.observers.get(permutation, state.observer)?))
    }

    /// Returns the image of a state. `arrange` sorts its messages.
    pub(crate) fn permuted<S: MessageSlot>(
        &self,
        state: &SystemState<S>,
        permutation: usize,
        arrange: impl Fn(&mut [S]),
    ) -> Option<SystemState<S>> {
        let (nodes, observer) = self.nodes(state, permutation)?;
        let mut permuted = SystemState { nodes, observer, ..*state };
        let length = state.in_flight().len();
        for slot in &mut permuted.flights[..length] {
            let flight = slot.unpack();
            let image = self.messages.get(permutation, u32::from(flight.message) - 1)?;
            *slot = S::pack(InFlightMessage { message: image as u16 + 1, ..flight });
        }
        arrange(&mut permuted.flights[..length]);
        Some(permuted)
    }

    /// Returns the smallest image of a state, and the permutation that yields it.
    pub(crate) fn canonical<S: MessageSlot>(
        &self,
        state: SystemState<S>,
        arrange: impl Fn(&mut [S]),
    ) -> (SystemState<S>, usize) {
        let mut smallest = (state, 0);
        if self.contradiction().is_some() {
            return smallest;
        }
        for permutation in 1..self.permutations.len() {
            let Some((nodes, observer)) = self.nodes(&state, permutation) else {
                self.contradict(|| "a part has no counterpart".to_owned());
                return (state, 0);
            };
            if (nodes, observer) > (smallest.0.nodes, smallest.0.observer) {
                continue;
            }
            match self.permuted(&state, permutation, &arrange) {
                Some(other) if other < smallest.0 => smallest = (other, permutation),
                Some(_) => {}
                None => self.contradict(|| "a message has no counterpart".to_owned()),
            }
        }
        smallest
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::id::{ClientId, ServerId};

    fn two_and_two() -> Symmetry {
        let servers = [1, 2].map(|id| NodeId::Server(ServerId(id)));
        let clients = [1, 2].map(|id| NodeId::Client(ClientId(id)));
        let nodes = [servers, clients].concat();
        Symmetry::new(&nodes, &[servers.to_vec(), clients.to_vec()]).expect("some are alike")
    }

    #[test]
    fn permutations_form_a_group() {
        let symmetry = two_and_two();
        assert_eq!(symmetry.permutations().len(), 4);
        for permutation in 0..4 {
            assert_eq!(symmetry.both(permutation, symmetry.back(permutation)), 0);
            assert_eq!(symmetry.both(0, permutation), permutation);
        }
        assert!(Symmetry::new(&[NodeId::Storage], &[vec![NodeId::Storage]]).is_none());
    }

    #[test]
    fn recording_one_orbit_defines_the_images_of_all_its_members() {
        let symmetry = two_and_two();
        assert!(!symmetry.state(&symmetry.locals, "node", &[10, 11, 12, 13]));
        assert!(symmetry.state(&symmetry.locals, "node", &[10, 11, 12, 13]));
        assert_eq!(symmetry.locals.get(1, 11), Some(10));
        assert_eq!(symmetry.locals.get(2, 11), Some(13));
        assert_eq!(symmetry.locals.get(2, 14), None);
        assert_eq!(symmetry.contradiction(), None);
    }

    #[test]
    fn two_images_of_one_value_refute_the_symmetry() {
        let symmetry = two_and_two();
        symmetry.state(&symmetry.messages, "message", &[1, 2, 3, 4]);
        symmetry.state(&symmetry.messages, "message", &[1, 2, 5, 6]);
        assert!(symmetry.contradiction().is_some_and(|why| why.contains("two counterparts")));
    }
}
