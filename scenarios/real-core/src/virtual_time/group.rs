//! The servers of one recipe. A library has one such group, and an application may have several.

use super::layout::LEADER_ADDRESS;
use crate::deployment::Deployment;
use crate::placeholder::{Placeholder, Resolve, fill};
use crate::{RealError, Recipe};
use std::net::SocketAddrV4;
use std::ops::Range;

#[derive(Debug)]
pub(super) struct Group {
    pub(super) recipe: Recipe,
    pub(super) deployment: Deployment,
    pub(super) slots: Range<usize>,
    /// The address that is forwarded to each client's leader.
    pub(super) leader_address: SocketAddrV4,
}

impl Group {
    /// The servers of a recipe, from the slot `first`.
    pub(super) fn new(recipe: Recipe, first: usize) -> Result<Self, RealError> {
        let (deployment, slots) = (Deployment::of(&recipe)?, first..first + recipe.each().count());
        Ok(Self { recipe, deployment, slots, leader_address: LEADER_ADDRESS })
    }

    /// The texts with placeholders that belong to no single server.
    pub(super) fn templates(&self) -> impl Iterator<Item = &String> {
        let failover = self.recipe.fail_over.iter().flat_map(|failover| &failover.run);
        failover.chain(self.deployment.setup.iter().flatten())
    }

    /// Fills in a text of the server in `slot`. The numbers in the text count within the recipe.
    pub(super) fn fill(
        &self,
        text: &str,
        slot: usize,
        resolve: &mut Resolve<'_>,
    ) -> Result<String, String> {
        let first = self.slots.start;
        fill(text, (slot - first, self.slots.len()), &mut |placeholder| {
            resolve(match placeholder {
                Placeholder::Port(slot, name) => Placeholder::Port(first + slot, name),
                Placeholder::Host(slot) => Placeholder::Host(first + slot),
                Placeholder::Directory(slot) => Placeholder::Directory(first + slot),
                Placeholder::Link(from, to) => Placeholder::Link(first + from, first + to),
            })
        })
    }
}
