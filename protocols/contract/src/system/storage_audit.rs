//! Keeps the monitors from trusting the storage, which is itself under test.
//!
//! A storage event repeats parts of the request: the lock, the sender, the token, and the
//! version that a write is based on.
//! A storage that garbles them, for example by truncating tokens, would report the garbled values and
//! so excuse its own decision. The monitors therefore see these fields as the client sent them.

use crate::contract::{Effect, Event, Fencing, Never, StorageEvent};
use crate::storage::{Request, StorageChange, StorageMessage, StorageOperation};

/// Replaces what the storage's events claim about a request with the request itself.
pub(super) fn restore_request(
    effects: &mut [Effect<StorageMessage, Never, StorageChange>],
    request: &Request,
    fencing: Fencing,
) {
    for effect in effects {
        let Effect::Notify(Event::Storage(event)) = effect else { continue };
        let (StorageEvent::Read { lock, owner, .. }
        | StorageEvent::Written { lock, owner, .. }
        | StorageEvent::Rejected { lock, owner, .. }) = event;
        (*lock, *owner) = (request.lock, request.owner);
        match event {
            StorageEvent::Read { token, .. } => {
                *token = request.token.filter(|_| fencing == Fencing::ReadsAndWrites);
            }
            StorageEvent::Written { token, based_on, .. } => {
                *token = request.token;
                if let StorageOperation::Write { based_on: sent } = request.operation {
                    *based_on = sent;
                }
            }
            StorageEvent::Rejected { token, .. } => *token = request.token.unwrap_or(*token),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::{ClientId, LockId, Owner, Token, Version};

    #[test]
    fn monitors_see_the_request_as_it_was_sent() {
        let (lock, owner) = (LockId(1), Owner::first(ClientId(1)));
        let (sent, truncated) = (Token((1 << 32) + 3), Token(3));
        let operation = StorageOperation::Write { based_on: Version(4) };
        let request = Request { owner, number: 1, lock, token: Some(sent), operation };
        let events = |token, read_token, based_on| {
            let (newest, version) = (Token(9), Version(6));
            let events = [
                StorageEvent::Rejected { lock, owner, token, newest, write: true },
                StorageEvent::Written { lock, owner, token: Some(token), based_on, version },
                StorageEvent::Read { lock, owner, token: read_token, version },
            ];
            events.map(|event| Effect::Notify(event.into()))
        };
        for (fencing, read_token) in
            [(Fencing::ReadsAndWrites, Some(sent)), (Fencing::Writes, None)]
        {
            let mut reported = events(truncated, None, Version(5));
            restore_request(&mut reported, &request, fencing);
            assert_eq!(reported, events(sent, read_token, Version(4)));
        }
    }
}
