//! The servers of one recipe. A library has one such group, and an application may have several.

use super::layout::LEADER_ADDRESS;
use crate::Recipe;
use crate::placeholder::{Placeholder, Resolve, UnknownPlaceholder, fill};
use std::net::SocketAddrV4;
use std::ops::Range;

#[derive(Debug)]
pub(super) struct Group {
    pub(super) recipe: Recipe,

    pub(super) slots: Range<usize>,
    /// The address that is forwarded to each client's leader.
    pub(super) leader_address: SocketAddrV4,
}

impl Group {
    /// The servers of a recipe, from the slot `first`.
    pub(super) fn new(recipe: Recipe, first: usize) -> Self {
        let slots = first..first + recipe.each().count();
        Self { recipe, slots, leader_address: LEADER_ADDRESS }
    }

    /// The texts with placeholders that belong to no single server.
    pub(super) fn templates(&self) -> impl Iterator<Item = &String> {
        let failover = self.recipe.fail_over.iter().flat_map(|failover| &failover.run);
        failover.chain(self.recipe.setup.iter().flatten())
    }

    /// Fills in a text of the server in `slot`. The numbers in the text count within the recipe.
    pub(super) fn fill(
        &self,
        text: &str,
        slot: usize,
        resolve: &mut Resolve<'_>,
    ) -> Result<String, UnknownPlaceholder> {
        let first = self.slots.start;
        fill(text, slot - first, self.slots.len(), &mut |placeholder| {
            resolve(match placeholder {
                Placeholder::Port(slot, name) => Placeholder::Port(first + slot, name),
                Placeholder::Host(slot) => Placeholder::Host(first + slot),
                Placeholder::Directory(slot) => Placeholder::Directory(first + slot),
                Placeholder::Link(from, to) => Placeholder::Link(first + from, first + to),
            })
        })
    }
}
