//! Determines since when a client and the servers have been able to exchange messages promptly.
//!
//! The end of a fault is not enough. A connection retransmits with a timeout that doubles, and so do
//! many clients, so a message can be late by as much again as the outage lasted. An outage that
//! begins within that time can stop the retransmission, and so continues the earlier one.
//!
//! A client that is only paused has no outage: its kernel acknowledges what it receives. A paused
//! server has one, because its clients back off and its requests pile up.

use super::super::table::Table;
use super::WasteAllowance;
use locklab_contract::contract::HostEvent;
use locklab_contract::id::{ClientId, NodeId};
use locklab_contract::time::Time;
use std::time::Duration;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Connections {
    allowance: WasteAllowance,
    clients: Table<Faults>,
    /// All servers together.
    servers: Faults,
}

/// The faults of a client, or of the servers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Faults {
    active: u32,
    /// Whether one of them is the pause of a client.
    paused: bool,
    /// The start of the current outage.
    outage: Option<Time>,
    /// The start of the outages that the last backoff has grown with.
    backoff_since: Time,
    /// The time by which the last backoff has ended.
    backoff_until: Time,
    /// The time from which the faults that have ended have no effect.
    settled: Time,
}

impl Faults {
    fn observe(&mut self, at: Time, event: HostEvent, recovery: Duration) {
        match event {
            HostEvent::FaultStarted => self.active += 1,
            HostEvent::FaultEnded => {
                self.active = self.active.saturating_sub(1);
                self.settled = self.settled.max(at + recovery);
            }
            HostEvent::Paused => self.paused = true,
            HostEvent::Resumed | HostEvent::Crashed => self.paused = false,
            HostEvent::Started(_) | HostEvent::Healed => {}
        }
        if self.active > u32::from(self.paused) {
            self.outage.get_or_insert(at);
        } else if let Some(began) = self.outage.take().filter(|began| *began < at) {
            if began > self.backoff_until {
                self.backoff_since = began;
            }
            self.backoff_until = at + at.since(self.backoff_since);
            self.settled = self.settled.max(self.backoff_until + recovery);
        }
    }

    fn settled(&self) -> Option<Time> {
        (self.active == 0 && !self.paused).then_some(self.settled)
    }
}

impl Connections {
    pub(super) fn new(allowance: WasteAllowance) -> Self {
        Self { allowance, clients: Table::default(), servers: Faults::default() }
    }

    pub(super) fn observe(&mut self, at: Time, node: NodeId, event: HostEvent) {
        let WasteAllowance { recovery, fault_delay, among_peers, .. } = self.allowance;
        match (node, event) {
            (NodeId::Storage, _) => {}
            (NodeId::Client(client), _) if !among_peers => {
                self.clients.at(client.index()).observe(at, event, fault_delay);
            }
            (_, HostEvent::FaultStarted | HostEvent::FaultEnded) => {
                self.servers.observe(at, event, recovery.saturating_add(fault_delay));
            }
            _ => {}
        }
    }

    /// Returns the time, which may be in the future, from which no fault keeps this client from the
    /// servers. `None` during a fault.
    pub(super) fn connected_since(&self, client: ClientId) -> Option<Time> {
        let client = self.clients.get(client.index()).map_or(Some(Time::ZERO), Faults::settled);
        Some(client?.max(self.servers.settled()?))
    }
}
