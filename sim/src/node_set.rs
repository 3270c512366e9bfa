//! Sets of nodes, used for fault targets and link endpoints.

/// A set of nodes, by node index.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeSet(Vec<bool>);

impl NodeSet {
    /// Creates a set from one membership flag per node.
    pub fn new(members: impl Iterator<Item = bool>) -> Self {
        Self(members.collect())
    }

    /// Returns true if the node is a member.
    pub fn contains(&self, slot: usize) -> bool {
        self.0[slot]
    }

    /// Returns the indices of the members.
    pub fn slots(&self) -> impl Iterator<Item = usize> + '_ {
        self.0.iter().enumerate().filter(|(_, member)| **member).map(|(slot, _)| slot)
    }

    /// Returns true if the set has no members.
    pub(crate) fn is_empty(&self) -> bool {
        !self.0.contains(&true)
    }

    /// Adds the members of another set.
    pub(crate) fn add_all(&mut self, other: &Self) {
        self.0.resize(self.0.len().max(other.0.len()), false);
        other.slots().for_each(|slot| self.add(slot));
    }

    pub(crate) fn add(&mut self, slot: usize) {
        self.0[slot] = true;
    }

    /// Adds the chosen servers if `among` is true, and the other servers otherwise. Adds none if no
    /// server is chosen.
    pub(crate) fn add_servers(&mut self, chosen: &[bool], among: bool) {
        if chosen.contains(&true) {
            for (member, chosen) in self.0.iter_mut().zip(chosen) {
                *member |= *chosen == among;
            }
        }
    }
}
