//! Keeps the messages of a [connection](locklab_contract::contract::Protocol::connection) in order.

use crate::node_set::NodeSet;
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// The sender's slot, the receiver's slot, and the protocol's number for the connection.
type Connection = (usize, usize, u64);

/// The time at which the last message on each connection arrives.
#[derive(Default)]
pub(super) struct Connections {
    last_arrivals: BTreeMap<Connection, Time>,
    /// The number of entries above which those of idle connections are removed.
    limit: usize,
}

impl Connections {
    /// Returns the arrival time of a message: `at`, or later if needed to keep its connection in
    /// order.
    #[inline(never)]
    pub(super) fn arrival(&mut self, connection: Connection, at: Time, now: Time) -> Time {
        if self.last_arrivals.len() > self.limit {
            self.last_arrivals.retain(|_, last| *last > now);
            self.limit = 2 * self.last_arrivals.len() + 8;
        }
        let last = self.last_arrivals.entry(connection).or_insert(at);
        *last = at.max(*last);
        *last
    }

    /// Forgets the messages that a cut has dropped, so that they delay no others.
    pub(super) fn cut(&mut self, senders: &NodeSet, receivers: &NodeSet) {
        self.last_arrivals
            .retain(|(from, to, _), _| !(senders.contains(*from) && receivers.contains(*to)));
    }
}
