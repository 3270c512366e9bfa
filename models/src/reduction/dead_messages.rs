//! Dead messages: discards messages that can no longer matter.
//!
//! A reply to a request that a client has given up stays in flight forever, and multiplies all
//! later states. If a running client would ignore a message now, the search assumes that it always
//! will, and discards the message.
//!
//! # Soundness
//!
//! The assumption is false for exactly the bugs that matter, such as a client that mistakes an old
//! reply for a new one, so it is verified after the search. Each discarded message is offered to
//! every state of its receiver that the explored steps reach from where it was discarded, through
//! crashes and restarts too. If one of them reacts, the message is kept and the search is repeated.
//!
//! Suppose that the verification succeeds, and that some path delivers a discarded message with an
//! effect. Up to the first such delivery, the reduced search follows that path, so the receiver's
//! state is one of those that were found to ignore the message: a contradiction.

use crate::expander::Expander;
use crate::interner::{Cache, NumberMap};
use crate::state::{MessageSlot, SystemState};
use crate::timing::Timing;
use locklab_contract::contract::Protocol;
use locklab_contract::id::NodeId;
use std::collections::{BTreeMap, BTreeSet};

/// The assumptions of a search about ignored messages.
#[derive(Debug, Default)]
pub(crate) struct DeadMessages {
    /// Whether a running client in some state ignores a message.
    ignored: Cache<(u32, u16), bool>,
    /// The messages for which the assumption was found to be false.
    needed: NumberMap,
}

impl DeadMessages {
    fn is_needed(&self, message: u16) -> bool {
        self.needed.get(message.into()).is_some()
    }

    /// Removes the messages that are assumed to be dead.
    pub(crate) fn discard<P: Protocol, T: Timing<P>>(
        &self,
        expander: &Expander<P, T>,
        state: &mut SystemState<T::Slot>,
    ) {
        let is_timely = expander.config.bounds.delays.is_some();
        let candidates = if is_timely { usize::from(state.late) } else { state.in_flight().len() };
        for position in (0..candidates).rev() {
            let message = state.flights[position].unpack().message;
            let slot = expander.receiver(message);
            if !matches!(expander.nodes[slot], NodeId::Client(_)) || self.is_needed(message) {
                continue;
            }
            let local = state.nodes[slot];
            let ignores = || expander.locals.get(local).is_up() && expander.ignores(local, message);
            if self.ignored.get_or_compute((local, message), ignores) {
                state.take_at(position);
            }
        }
    }

    /// Verifies that every discarded message was dead. Those that were not are kept from now on.
    pub(crate) fn verify<P: Protocol, T: Timing<P>>(&self, expander: &Expander<P, T>) -> bool {
        let successors = expander.local_successors();
        let mut confirmed = true;
        for (message, mut reached) in self.discarded(expander) {
            let slot = expander.receiver(message);
            let mut open: Vec<u32> = reached.iter().copied().collect();
            while let Some(local) = open.pop() {
                if !expander.ignores(local, message) {
                    self.needed.set(message.into(), 1);
                    confirmed = false;
                    break;
                }
                let next = successors.get(&(slot, local)).into_iter().flatten();
                open.extend(next.filter(|next| reached.insert(**next)));
            }
        }
        confirmed
    }

    /// Returns each discarded message with the states of its receiver in which it was discarded,
    /// and their images under symmetry.
    fn discarded<P: Protocol, T: Timing<P>>(
        &self,
        expander: &Expander<P, T>,
    ) -> BTreeMap<u16, BTreeSet<u32>> {
        let mut discarded: BTreeMap<u16, BTreeSet<u32>> = BTreeMap::new();
        for ((local, message), ignored) in self.ignored.entries() {
            if !ignored || self.is_needed(message) {
                continue;
            }
            discarded.entry(message).or_default().insert(local);
            let Some(symmetry) = &expander.symmetry else { continue };
            for permutation in 1..symmetry.permutations().len() {
                let image = symmetry.messages.get(permutation, u32::from(message) - 1);
                match image.zip(symmetry.locals.get(permutation, local)) {
                    Some((image, local)) => {
                        discarded.entry(image as u16 + 1).or_default().insert(local);
                    }
                    None => symmetry.contradict(|| "a dead message has no counterpart".to_owned()),
                }
            }
        }
        discarded
    }
}
