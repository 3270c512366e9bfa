//! Chooses the request of a library's client that its server rejects, and applies the edits of a rejection.

use super::wire::{Decoder, Edit, Sender};
use locklab_contract::time::Time;
use locklab_virtual_time::{Delivery, World};

/// Identifies the writes of a request by their client, their server and their time.
pub(crate) type RequestKey = (usize, usize, Time);

/// Waits for the Nth write of a client, and has the first request from there on rejected that can be.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RejectionTrap {
    /// Identifies it in a [`Notice::Caught`](locklab_driver::environment::Notice::Caught).
    pub(crate) id: (usize, usize),
    pub(crate) slot: usize,
    pub(crate) remaining: u32,
}

#[derive(Debug, Default)]
pub(super) struct Rejections {
    pub(super) traps: Vec<RejectionTrap>,
    /// The id of the trap that the last write has sprung.
    pub(super) sprung: Option<(usize, usize)>,
    /// The requests that their servers could have rejected, with the world's times.
    pub(super) candidates: Vec<RequestKey>,
}

impl Rejections {
    /// What becomes of a write that the decoder has not seen yet.
    pub(super) fn edit(&mut self, decoder: &mut Decoder, write: &Delivery) -> Option<Edit> {
        let is_own = |trap: &RejectionTrap| write.to_server && trap.slot == write.from.0;
        for trap in self.traps.iter_mut().filter(|it| is_own(it)) {
            trap.remaining = trap.remaining.saturating_sub(1);
        }
        if let Some(due) = self.traps.iter().position(|it| is_own(it) && it.remaining == 0)
            && let Some(edit) = decoder.reject(&write.bytes)
        {
            self.sprung = Some(self.traps.remove(due).id);
            return Some(edit);
        }
        decoder.continue_rejection(sender(write), &write.bytes)
    }
}

pub(crate) fn sender(write: &Delivery) -> Sender {
    if write.to_server { Sender::Client } else { Sender::Server }
}

/// The bytes that the client has sent, or gets.
pub(crate) fn as_seen_by_client<'a>(write: &'a Delivery, edit: Option<&'a Edit>) -> &'a [u8] {
    edit.filter(|_| !write.to_server).map_or(&write.bytes, |it| &it.bytes)
}

/// Edits the write that the world has just delivered.
pub(crate) fn apply(world: &mut World, delivery: &Delivery, edit: &Edit) {
    world.replace_delivery(delivery, &edit.bytes);
    if let Some((reply, closes)) = &edit.reply {
        world.send_as_server(delivery.connection, reply.as_bytes(), *closes);
    }
}
