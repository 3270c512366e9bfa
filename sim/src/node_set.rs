//! Sets of nodes, used for fault targets and link endpoints.

/// A set of nodes, by their positions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeSet(Vec<bool>);

impl NodeSet {
    /// The nodes at whose positions `members` says so.
    pub fn new(members: impl Iterator<Item = bool>) -> Self {
        Self(members.collect())
    }

    /// Says whether a node is in it.
    pub fn contains(&self, slot: usize) -> bool {
        self.0[slot]
    }

    /// The positions of its members.
    pub fn slots(&self) -> impl Iterator<Item = usize> + '_ {
        self.0.iter().enumerate().filter(|(_, member)| **member).map(|(slot, _)| slot)
    }

    /// Says whether no node is in it.
    pub fn is_empty(&self) -> bool {
        !self.0.contains(&true)
    }

    /// Adds the members of another set.
    pub fn add_all(&mut self, other: &Self) {
        self.0.resize(self.0.len().max(other.0.len()), false);
        other.slots().for_each(|slot| self.add(slot));
    }

    pub(crate) fn add(&mut self, slot: usize) {
        self.0[slot] = true;
    }

    /// Adds the servers that are among the chosen, or those that are not; nobody if nobody was
    /// chosen.
    pub(crate) fn add_servers(&mut self, chosen: &[bool], among: bool) {
        if chosen.contains(&true) {
            for (member, chosen) in self.0.iter_mut().zip(chosen) {
                *member |= *chosen == among;
            }
        }
    }
}
