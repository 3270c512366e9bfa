//! Keeps the datagrams that have one [ordering](locklab_contract::contract::Protocol::ordering) in order.

use crate::node_set::NodeSet;
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// The sender's slot, the receiver's slot, and the protocol's number for the ordering.
type Ordering = (usize, usize, u64);

/// The time at which the last message of each ordering arrives.
#[derive(Default)]
pub(super) struct Orderings {
    last_arrivals: BTreeMap<Ordering, Time>,
    /// The number of entries above which those of idle orderings are removed.
    limit: usize,
}

impl Orderings {
    /// Returns the arrival time of a message: `at`, or later if needed to keep its ordering in
    /// order.
    #[inline(never)]
    pub(super) fn arrival(&mut self, ordering: Ordering, at: Time, now: Time) -> Time {
        if self.last_arrivals.len() > self.limit {
            self.last_arrivals.retain(|_, last| *last > now);
            self.limit = 2 * self.last_arrivals.len() + 8;
        }
        let last = self.last_arrivals.entry(ordering).or_insert(at);
        *last = at.max(*last);
        *last
    }

    /// Forgets the messages that a cut has dropped, so that they delay no others.
    pub(super) fn cut(&mut self, senders: &NodeSet, receivers: &NodeSet) {
        self.last_arrivals
            .retain(|(from, to, _), _| !(senders.contains(*from) && receivers.contains(*to)));
    }
}
