//! The input that each server is handling.
//!
//! A report does not say what caused it. It can also come long after its cause, because a pause or a
//! slow disk delays the effects of a step. The host knows both, and tells the monitors.

use super::table::Table;
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::time::Time;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Input {
    began: Time,
    /// The sender and the time of sending, if the input is a message.
    message: Option<(NodeId, Time)>,
}

/// The latest input of each server, if the host has reported one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct ServerInputs(Table<Option<Input>>);

impl ServerInputs {
    #[inline]
    pub(super) fn begin(&mut self, at: Time, server: ServerId, message: Option<(NodeId, Time)>) {
        *self.0.at(server.index()) = Some(Input { began: at, message });
    }

    /// Returns the time at which a server began to handle its current input.
    pub(super) fn began(&self, server: NodeId) -> Option<Time> {
        Some(self.of(server)?.began)
    }

    /// Returns the sender of the message that a server is handling, and when it was sent.
    pub(super) fn message(&self, server: NodeId) -> Option<(NodeId, Time)> {
        self.of(server)?.message
    }

    fn of(&self, node: NodeId) -> Option<Input> {
        let NodeId::Server(server) = node else { return None };
        *self.0.get(server.index())?
    }
}
