//! A state: interned components, messages in flight, and usage counts for the bounds.

use locklab_contract::model::MAX_IN_FLIGHT;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};

/// The maximum number of nodes in a state.
pub const MAX_NODES: usize = 8;

/// A number of half ticks that represents an unbounded time.
pub(crate) const NEVER: u16 = u16::MAX;

/// Like [`NEVER`], but marks a message that was sent in the current half tick.
pub(crate) const NEVER_YET: u16 = NEVER - 1;

/// Subtracts half a tick from a remaining time. An unbounded time stays unbounded.
pub(crate) fn sooner(left: u16) -> u16 {
    if left >= NEVER_YET { NEVER } else { left.saturating_sub(1) }
}

/// A message in flight, and its maximum remaining delay in half ticks. Message 0 means none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct InFlightMessage {
    pub(crate) message: u16,
    pub(crate) left: u16,
}

/// The representation of a message in flight.
pub trait MessageSlot: Copy + Ord + Hash + Default + Debug + Send + Sync + 'static {
    /// Converts a message to its stored form.
    fn pack(flight: InFlightMessage) -> Self;

    /// Converts the stored form back to a message.
    fn unpack(self) -> InFlightMessage;
}

/// In an untimed model, a message has no deadline.
impl MessageSlot for u16 {
    fn pack(flight: InFlightMessage) -> Self {
        flight.message
    }

    fn unpack(self) -> InFlightMessage {
        InFlightMessage { message: self, left: NEVER }
    }
}

impl MessageSlot for InFlightMessage {
    fn pack(flight: InFlightMessage) -> Self {
        flight
    }

    fn unpack(self) -> InFlightMessage {
        self
    }
}

/// A state of the whole system. It is a few words long and holds no pointers, because the model
/// interns its components. In a timed model, it holds only relative times.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SystemState<S = u16> {
    /// The states of all nodes, by position.
    pub(crate) nodes: [u32; MAX_NODES],
    /// The state of the observer.
    pub(crate) observer: u32,
    /// The multiset of messages in flight, in the model's order. On ordered links, messages are in
    /// the order of sending.
    pub(crate) flights: [S; MAX_IN_FLIGHT],
    /// The number of late messages at the front of `flights`, if delays are bounded.
    pub(crate) late: u8,
    /// The number of bounded events so far.
    pub(crate) used: Used,
}

/// The number of events that a run has counted against each bound.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct Used {
    pub(crate) retries: u8,
    pub(crate) failures: u8,
    /// Counted only if expiries are bounded.
    pub(crate) expiries: u8,
    pub(crate) server_timers: u8,
    pub(crate) duplicates: u8,
    pub(crate) drops: u8,
    pub(crate) crashes: u8,
    pub(crate) power_failures: u8,
    pub(crate) delays: u8,
    pub(crate) faults: u8,
    pub(crate) silent_timers: u8,
}

impl Used {
    fn counts(self) -> [u8; 11] {
        let Self {
            retries,
            failures,
            expiries,
            server_timers,
            duplicates,
            drops,
            crashes,
            power_failures,
            delays,
            faults,
            silent_timers,
        } = self;
        [
            retries,
            failures,
            expiries,
            server_timers,
            duplicates,
            drops,
            crashes,
            power_failures,
            delays,
            faults,
            silent_timers,
        ]
    }

    /// Returns true if no count exceeds the corresponding count of `other`.
    pub(crate) fn is_within(self, other: Self) -> bool {
        self.counts().into_iter().zip(other.counts()).all(|(mine, theirs)| mine <= theirs)
    }
}

impl Hash for Used {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write(&self.counts());
    }
}

impl<S: MessageSlot> SystemState<S> {
    /// Creates a state without nodes or messages.
    pub(crate) fn empty(observer: u32) -> Self {
        Self {
            nodes: [0; MAX_NODES],
            observer,
            flights: [S::default(); MAX_IN_FLIGHT],
            late: 0,
            used: Used::default(),
        }
    }

    /// Returns the messages in flight, in order.
    pub(crate) fn in_flight(&self) -> &[S] {
        let used = self.flights.iter().position(|slot| *slot == S::default());
        &self.flights[..used.unwrap_or(self.flights.len())]
    }

    /// Adds a message behind those for which `before` is true. Returns false if there is no room.
    pub(crate) fn send(&mut self, slot: S, before: impl Fn(S) -> bool) -> bool {
        self.insert(self.in_flight().partition_point(|other| before(*other)), slot)
    }

    /// Adds a message at a position. Returns false if there is no room.
    pub(crate) fn insert(&mut self, position: usize, slot: S) -> bool {
        let length = self.in_flight().len();
        if length == self.flights.len() {
            return false;
        }
        self.flights.copy_within(position..length, position + 1);
        self.flights[position] = slot;
        true
    }

    /// Removes the first copy of a message. Returns false if there is none.
    pub(crate) fn take(&mut self, slot: S) -> bool {
        let position = self.in_flight().iter().position(|other| *other == slot);
        position.map(|position| self.take_at(position)).is_some()
    }

    /// Removes the message at a position.
    pub(crate) fn take_at(&mut self, position: usize) {
        self.flights.copy_within(position + 1.., position);
        self.flights[MAX_IN_FLIGHT - 1] = S::default();
        self.late -= u8::from(position < self.late.into());
    }

    /// Marks the first queued message as late.
    pub(crate) fn make_late(&mut self) {
        self.late += 1;
        self.flights[..self.late.into()].sort_unstable();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::stable_hash::StableHasher;

    const EMPTY: SystemState = SystemState {
        nodes: [0; MAX_NODES],
        observer: 0,
        flights: [0; MAX_IN_FLIGHT],
        late: 0,
        used: Used {
            retries: 0,
            failures: 0,
            expiries: 0,
            server_timers: 0,
            duplicates: 0,
            drops: 0,
            crashes: 0,
            power_failures: 0,
            delays: 0,
            faults: 0,
            silent_timers: 0,
        },
    };

    #[test]
    fn messages_stay_sorted_across_insertions_and_removals() {
        let mut state = EMPTY;
        for message in [5, 3, 9, 3, 1] {
            assert!(state.send(message, |other| other <= message));
        }
        assert_eq!(state.in_flight(), [1, 3, 3, 5, 9]);
        assert!(state.take(3));
        assert!(!state.take(4));
        assert_eq!(state.in_flight(), [1, 3, 5, 9]);
        for message in [9, 5, 3, 1] {
            assert!(state.take(message));
        }
        assert_eq!(state, EMPTY);
    }

    #[test]
    fn a_full_network_rejects_another_message() {
        let mut state = EMPTY;
        assert!((0..MAX_IN_FLIGHT).all(|_| state.send(7, |_| true)));
        assert!(!state.send(7, |_| true));
    }

    /// Adding a field to `SystemState` breaks the pattern below, so that this test must cover it.
    #[test]
    fn every_field_is_in_the_fingerprint() {
        let SystemState { nodes, observer, flights, late, used } = EMPTY;
        let Used { retries, failures, expiries, server_timers, .. } = used;
        let Used { duplicates, drops, crashes, power_failures, .. } = used;
        let mut changed = vec![SystemState { observer: observer + 1, ..EMPTY }];
        changed.push(SystemState { late: late + 1, ..EMPTY });
        for place in 0..MAX_NODES {
            let mut nodes = nodes;
            nodes[place] += 1;
            changed.push(SystemState { nodes, ..EMPTY });
        }
        for place in 0..MAX_IN_FLIGHT {
            let mut flights = flights;
            flights[place] += 1;
            changed.push(SystemState { flights, ..EMPTY });
        }
        let all_used = [
            Used { retries: retries + 1, ..used },
            Used { failures: failures + 1, ..used },
            Used { expiries: expiries + 1, ..used },
            Used { server_timers: server_timers + 1, ..used },
            Used { duplicates: duplicates + 1, ..used },
            Used { drops: drops + 1, ..used },
            Used { crashes: crashes + 1, ..used },
            Used { power_failures: power_failures + 1, ..used },
            Used { delays: used.delays + 1, ..used },
            Used { silent_timers: used.silent_timers + 1, ..used },
            Used { faults: used.faults + 1, ..used },
        ];
        changed.extend(all_used.map(|used| SystemState { used, ..EMPTY }));
        changed.push(EMPTY);
        let mut fingerprints: Vec<u64> = changed.iter().map(StableHasher::hash_of).collect();
        fingerprints.sort_unstable();
        fingerprints.dedup();
        assert_eq!(fingerprints.len(), changed.len());
    }

    #[test]
    fn states_differ_if_a_message_deadline_differs() {
        let mut state = SystemState::<InFlightMessage>::empty(0);
        let flight = |(message, left)| InFlightMessage { message, left };
        for pair in [(5, 1), (3, 2), (9, 0), (3, 1)] {
            assert!(state.send(flight(pair), |other| other <= flight(pair)));
        }
        assert_eq!(state.in_flight(), [(3, 1), (3, 2), (5, 1), (9, 0)].map(flight));
        assert!(!state.take(flight((5, 2))));
        let mut later = state;
        assert!(later.take(flight((3, 1))) && later.send(flight((3, 0)), |_| false));
        assert_ne!(StableHasher::hash_of(&later), StableHasher::hash_of(&state));
    }

    #[test]
    fn a_tick_shortens_only_finite_deadlines() {
        assert_eq!([2, 1, 0, NEVER_YET, NEVER].map(sooner), [1, 0, 0, NEVER, NEVER]);
    }
}
