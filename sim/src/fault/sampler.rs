//! Generates the parts of a fault: targets, link endpoints and durations.

use crate::rng::SimRng;
use crate::target::{Target, Targets};
use locklab_contract::id::{ClientId, ServerId};
use locklab_contract::text::SignedDuration;
use std::time::Duration;

/// Generates the parts of a random fault.
#[derive(Debug)]
pub struct Sampler<'a> {
    /// The random number stream.
    pub rng: &'a mut SimRng,
    /// The number of clients.
    pub clients: usize,
    /// The number of servers.
    pub servers: usize,
    /// The time at which all faults are healed, in milliseconds.
    pub heal_at: u64,
    /// The lease of the lock, in milliseconds.
    pub lease: u64,
}

impl Sampler<'_> {
    /// Returns a number below `bound`.
    pub fn below(&mut self, bound: usize) -> usize {
        self.rng.below(bound as u64) as usize
    }

    /// Returns one of these values.
    pub fn one_of<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }

    /// Returns a duration in this inclusive range of milliseconds.
    pub(crate) fn millis(&mut self, min: u64, max: u64) -> Duration {
        Duration::from_millis(self.rng.between(min, max))
    }

    /// Returns one of these durations, given in milliseconds.
    pub(crate) fn one_of_millis(&mut self, all: &[u64]) -> Duration {
        Duration::from_millis(self.one_of(all))
    }

    /// Returns a target among the servers.
    pub fn server(&mut self) -> Target {
        match self.below(6) {
            0 | 1 => Target::Leader,
            2 => Target::Minority,
            3 => Target::Majority,
            4 => Target::Servers,
            _ => Target::Server(ServerId::at(self.below(self.servers))),
        }
    }

    /// Returns a target among the clients, most often the holder.
    pub(crate) fn client(&mut self) -> Target {
        match self.below(6) {
            0..3 => Target::Holder,
            3 => Target::NextWaiter,
            4 => Target::Clients,
            _ => Target::Client(ClientId::at(self.below(self.clients))),
        }
    }

    /// Returns a target among the servers, or occasionally the storage.
    pub(crate) fn server_or_storage(&mut self) -> Targets {
        if self.rng.percent(80) { self.server().into() } else { Target::Storage.into() }
    }

    /// Returns any target. If an event triggers the fault, this may be the event's node.
    pub(crate) fn nodes(&mut self, by_event: bool) -> Targets {
        match self.below(10) {
            0..3 if by_event => Target::Subject.into(),
            0..5 => self.server().into(),
            5..9 => self.client().into(),
            _ => Target::Storage.into(),
        }
    }

    /// Returns a link endpoint: all nodes, or a subset.
    pub(crate) fn end(&mut self, by_event: bool) -> Targets {
        if self.rng.percent(40) { Targets::default() } else { self.nodes(by_event) }
    }

    /// Returns a percentage of messages, and their senders and receivers.
    pub(crate) fn share(&mut self, by_event: bool) -> (u32, Targets, Targets) {
        let percent = self.one_of(&[5, 20, 50, 100]);
        (percent, self.end(by_event), self.end(by_event))
    }

    /// Returns a wall clock offset of up to two leases in either direction.
    pub(crate) fn shift(&mut self) -> SignedDuration {
        let by = self.millis(1, self.lease * 2);
        SignedDuration { back: self.rng.percent(50), by }
    }
}
