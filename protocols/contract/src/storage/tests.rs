//! Tests of the storage's replies, durability and at-most-once execution.

use super::*;
use crate::contract::{Effect, Event};
use crate::id::{ClientId, NodeId};

const LOCK: LockId = LockId(1);

type Done = Effect<StorageMessage, Never, StorageChange>;

/// Sends a request and returns the effects of the step.
fn ask(storage: &mut Storage, request: Request) -> Vec<Done> {
    let mut effects = Effects::<Storage>::default();
    let from = NodeId::Client(request.owner.client);
    let input = Input::Message { from, body: StorageMessage::Request(request) };
    storage.step(input, &mut effects);
    effects.drain().collect()
}

fn request(client: u32, number: u64, token: u64, operation: StorageOperation) -> Request {
    let owner = Owner::first(ClientId(client));
    Request { owner, number, lock: LOCK, token: Some(Token(token)), operation }
}

const READ: StorageOperation = StorageOperation::Read;
const WRITE: StorageOperation = StorageOperation::Write { based_on: Version(0) };

/// Returns the reply among these effects, if there is one.
fn reply(done: &[Done]) -> Option<StorageReply> {
    done.iter().find_map(|effect| match effect {
        Effect::Send { body: StorageMessage::Reply { reply, .. }, .. } => Some(*reply),
        _ => None,
    })
}

fn answers(storage: &mut Storage, request: Request) -> Option<StorageReply> {
    reply(&ask(storage, request))
}

fn storage(fencing: Fencing) -> Storage {
    Storage::new(fencing, &StorageDisk::default())
}

#[test]
fn each_fencing_mode_rejects_the_stale_operations_that_it_covers() {
    let late = |fencing, operation| {
        let mut storage = storage(fencing);
        assert_eq!(
            answers(&mut storage, request(1, 1, 2, WRITE)),
            Some(StorageReply::Written(Version(1)))
        );
        answers(&mut storage, request(2, 1, 1, operation))
    };
    let stale = Some(StorageReply::Stale(Token(2)));
    assert_eq!(late(Fencing::None, WRITE), Some(StorageReply::Written(Version(2))));
    assert_eq!(late(Fencing::None, READ), Some(StorageReply::Value(Version(1))));
    assert_eq!(late(Fencing::Writes, WRITE), stale);
    assert_eq!(late(Fencing::Writes, READ), Some(StorageReply::Value(Version(1))));
    assert_eq!(late(Fencing::ReadsAndWrites, WRITE), stale);
    assert_eq!(late(Fencing::ReadsAndWrites, READ), stale);
}

#[test]
fn a_fenced_read_raises_the_highest_token() {
    let after_a_read = |fencing| {
        let mut storage = storage(fencing);
        answers(&mut storage, request(2, 1, 5, READ));
        (storage.resource(LOCK).newest, answers(&mut storage, request(1, 1, 4, WRITE)))
    };
    assert_eq!(
        after_a_read(Fencing::ReadsAndWrites),
        (Token(5), Some(StorageReply::Stale(Token(5))))
    );
    assert_eq!(after_a_read(Fencing::Writes), (Token(0), Some(StorageReply::Written(Version(1)))));
}

#[test]
fn the_highest_token_is_accepted_repeatedly() {
    let mut storage = storage(Fencing::ReadsAndWrites);
    assert_eq!(
        answers(&mut storage, request(1, 1, 3, READ)),
        Some(StorageReply::Value(Version(0)))
    );
    assert_eq!(
        answers(&mut storage, request(1, 2, 3, WRITE)),
        Some(StorageReply::Written(Version(1)))
    );
    let without = Request { token: None, ..request(2, 1, 0, WRITE) };
    assert_eq!(
        answers(&mut storage, without),
        Some(StorageReply::Written(Version(2))),
        "no token, no check"
    );
    assert_eq!(storage.resource(LOCK), Resource { version: Version(2), newest: Token(3) });
}

#[test]
fn a_change_is_synced_before_it_is_acknowledged() {
    let mut storage = storage(Fencing::ReadsAndWrites);
    let write = ask(&mut storage, request(1, 1, 1, WRITE));
    let [
        Effect::Write(change),
        Effect::Sync,
        Effect::Notify(Event::Storage(event)),
        Effect::Send { to, .. },
    ] = &write[..]
    else {
        panic!("{write:?}");
    };
    assert_eq!(*to, NodeId::Client(ClientId(1)));
    assert!(matches!(event, StorageEvent::Written { version: Version(1), .. }), "{event:?}");
    let read = ask(&mut storage, request(1, 2, 1, READ));
    assert!(
        matches!(&read[..], [Effect::Notify(_), Effect::Send { .. }]),
        "nothing changes: {read:?}"
    );
    let mut disk = StorageDisk::default();
    disk.apply(*change);
    let mut restarted = Storage::new(Fencing::ReadsAndWrites, &disk);
    assert_eq!(restarted.resource(LOCK), Resource { version: Version(1), newest: Token(1) });
    let again = ask(&mut restarted, request(1, 1, 1, WRITE));
    assert!(matches!(&again[..], [Effect::Send { .. }]), "it was done before the crash: {again:?}");
    assert_eq!(reply(&again), Some(StorageReply::Written(Version(1))));
}

/// The replies to a request and to its retransmission both name the requester.
#[test]
fn a_reply_names_the_incarnation_of_its_requester() {
    let mut storage = storage(Fencing::None);
    let owner = Owner { client: ClientId(1), incarnation: crate::id::Incarnation(3) };
    let asked = Request { owner, ..request(1, 1, 1, READ) };
    for _ in 0..2 {
        let done = ask(&mut storage, asked);
        let Some(Effect::Send { to, body: StorageMessage::Reply { owner: to_life, number, .. } }) =
            done.last()
        else {
            panic!("{done:?}");
        };
        assert_eq!((*to, *to_life, *number), (NodeId::Client(ClientId(1)), owner, 1));
    }
}

#[test]
fn reordered_requests_are_executed_once_each() {
    let mut storage = storage(Fencing::None);
    let first = |version| Some(StorageReply::Written(Version(version)));
    assert_eq!(answers(&mut storage, request(1, 3, 1, WRITE)), first(1));
    assert_eq!(answers(&mut storage, request(1, 3, 1, WRITE)), first(1), "the same answer again");
    assert_eq!(answers(&mut storage, request(1, 1, 1, WRITE)), first(2), "it was on its way");
    assert_eq!(
        answers(&mut storage, request(1, 1, 1, WRITE)),
        None,
        "it is older than the last one"
    );
    assert_eq!(answers(&mut storage, request(1, 2, 1, WRITE)), first(3));
    assert_eq!(answers(&mut storage, request(1, 2, 1, WRITE)), None);
    assert_eq!(answers(&mut storage, request(1, 3, 1, WRITE)), first(1), "the last is remembered");
    assert_eq!(answers(&mut storage, request(1, 4, 1, WRITE)), first(4));
    assert_eq!(answers(&mut storage, request(1, 3, 1, WRITE)), None);
    assert_eq!(answers(&mut storage, request(2, 1, 1, WRITE)), first(5), "owners count apart");
    assert_eq!(storage.resource(LOCK).version, Version(5));
}

#[test]
fn a_large_gap_in_request_numbers_uses_bounded_memory() {
    let mut storage = storage(Fencing::None);
    assert!(answers(&mut storage, request(1, 1_000_000, 1, READ)).is_some());
    let session = &storage.kept.sessions[&Owner::first(ClientId(1))];
    assert_eq!(session.unseen.len() as u64, MAX_UNSEEN);
    assert!(answers(&mut storage, request(1, 999_999, 1, READ)).is_some(), "it may be in flight");
    assert_eq!(answers(&mut storage, request(1, 1, 1, READ)), None);
}

#[test]
fn restarted_storage_syncs_what_its_previous_process_wrote() {
    for (incarnation, expected) in [(1, &[][..]), (2, &[Effect::Sync])] {
        let mut effects = Effects::<Storage>::default();
        storage(Fencing::Writes).step(Input::Started(Incarnation(incarnation)), &mut effects);
        assert_eq!(effects.as_slice(), expected);
    }
}
