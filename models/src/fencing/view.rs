//! The finite view by which states are compared.
//!
//! The storage and the application only copy and compare tokens and versions, and create a version
//! larger than all others. Their behaviour therefore depends only on the order of these numbers, so
//! the view replaces each by its rank. Request numbers and incarnations matter only through the
//! storage's deduplication, so the view replaces them by how the storage would treat each request
//! in flight. Clients are sorted, because they are interchangeable.
//!
//! The view is only a key. The search continues from real states, so every counterexample is a real
//! run. It would miss a bug that depends on the size of a number, such as a truncated token; the
//! simulator's aged disks cover those.

use super::client::LOCK;
use super::state::{FencingState, Sent};
use locklab_contract::application::AppTimer;
use locklab_contract::contract::{Effect, Effects, Input, Node};
use locklab_contract::id::NodeId;
use locklab_contract::storage::{Storage, StorageMessage, StorageOperation, StorageReply};

/// How the storage would treat a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Status {
    /// It would execute the request, and finish its disk operations after this many effects.
    New {
        disk_effects: u8,
    },
    /// It would reject the request.
    Stale,
    /// It would repeat the reply to a read of this version.
    Read(u64),
    /// It would repeat the acknowledgement of a write.
    Written,
    Ignored,
}

impl Status {
    /// Finds the status by stepping a copy of the storage.
    pub(super) fn of(storage: &Storage, body: StorageMessage) -> Self {
        let StorageMessage::Request(request) = body else { return Self::Ignored };
        let mut effects = Effects::<Storage>::default();
        let from = NodeId::Client(request.owner.client);
        storage.clone().step(Input::Message { from, body }, &mut effects);
        let effects = effects.as_slice();
        let reply = effects.iter().find_map(|effect| match effect {
            Effect::Send { body: StorageMessage::Reply { reply, .. }, .. } => Some(*reply),
            _ => None,
        });
        match (reply, effects.len()) {
            (_, 0) => Self::Ignored,
            (Some(StorageReply::Stale(_)), _) => Self::Stale,
            (Some(StorageReply::Value(version)), 1) => Self::Read(version.0),
            (Some(StorageReply::Written(_)), 1) => Self::Written,
            _ => {
                let uses_disk = |effect: &_| matches!(effect, &Effect::Write(_) | &Effect::Sync);
                let last = effects.iter().rposition(uses_disk);
                Self::New { disk_effects: last.map_or(0, |last| last as u8 + 1) }
            }
        }
    }

    fn describe(self) -> (u8, Option<u64>) {
        match self {
            Self::New { .. } => (1, None),
            Self::Stale => (2, None),
            Self::Read(version) => (3, Some(version)),
            Self::Written => (4, None),
            Self::Ignored => (5, None),
        }
    }
}

/// A part of a state, before its numbers are replaced by ranks.
#[derive(Clone, Copy, Default)]
struct Part {
    kinds: [u8; 3],
    tokens: [Option<u64>; 2],
    versions: [Option<u64>; 3],
}

impl Part {
    fn of_message(sent: &Sent) -> Self {
        let (kind, token, version) = match sent.message {
            StorageMessage::Request(request) => match request.operation {
                StorageOperation::Read => (1, request.token, None),
                StorageOperation::Write { based_on } => (2, request.token, Some(based_on.0)),
            },
            StorageMessage::Reply { reply, .. } => match reply {
                StorageReply::Value(version) => (3, None, Some(version.0)),
                StorageReply::Written(_) => (4, None, None),
                StorageReply::Stale(_) => (5, None, None),
            },
        };
        let [(now, read), (later, read_later)] = sent.status.map(Status::describe);
        Self {
            kinds: [kind, now, later],
            tokens: [token.map(|token| token.0), None],
            versions: [version, read, read_later],
        }
    }

    fn of_client(state: &FencingState, index: usize) -> Self {
        let client = &state.clients[index];
        if let Some(sent) = &state.requests[index] {
            return Self::of_message(sent);
        }
        let Some(grant) = client.grant.map(|grant| state.grants[grant]) else {
            return Self::default();
        };
        let kind = if client.timer == Some(AppTimer::Worked) { 6 } else { 7 };
        let read = grant.served.checked_ilog2().map(u64::from);
        Self {
            kinds: [kind, 0, 0],
            tokens: [Some(grant.token), None],
            versions: [read, None, None],
        }
    }

    /// Packs the part into one number, given the sorted tokens and versions of the whole state.
    fn pack(&self, tokens: &[u64], versions: &[u64]) -> u64 {
        let rank = |all: &[u64], number: &Option<u64>| {
            number.map_or(0, |number| all.partition_point(|other| *other <= number) as u8)
        };
        let ranks = self.tokens.iter().map(|token| rank(tokens, token));
        let ranks = ranks.chain(self.versions.iter().map(|version| rank(versions, version)));
        self.kinds.into_iter().chain(ranks).fold(0, |packed, byte| packed << 8 | u64::from(byte))
    }
}

/// Returns a straggler's part, and the index of its client if that has not restarted since.
fn straggler(state: &FencingState, sent: &Sent) -> (Part, Option<usize>) {
    let mut part = Part::of_message(sent);
    let (owner, number) = match sent.message {
        StorageMessage::Request(request) => (request.owner, request.number),
        StorageMessage::Reply { owner, number, .. } => (owner, number),
    };
    let client = &state.clients[owner.client.index()];
    let is_reply = matches!(sent.message, StorageMessage::Reply { .. });
    if is_reply && client.request.is_some_and(|request| request.number == number) {
        // An application could mistake it for the reply that it awaits, even after a restart.
        part.kinds[1] = if client.owner == owner { 6 } else { 7 };
    }
    (part, (client.owner == owner).then_some(owner.client.index()))
}

/// Returns the view of a state.
pub(super) fn view(state: &FencingState) -> Vec<u64> {
    let (now, durable) = (state.resource(), state.durable.resource(LOCK));
    // A revealed version matters only while a power failure could lose it.
    let at_risk = state.revealed.max(durable.version);
    let shared = [
        Part {
            kinds: [state.violation.is_some().into(), 0, 0],
            tokens: [Some(now.newest.0), Some(durable.newest.0)],
            versions: [now.version, durable.version, at_risk].map(|version| Some(version.0)),
        },
        Part { tokens: [Some(state.issued()), Some(state.accepted.0)], ..Part::default() },
    ];
    let clients =
        (0..state.clients.len()).map(|index| (Part::of_client(state, index), Some(index)));
    let stragglers = state.stragglers.iter().map(|sent| straggler(state, sent));
    let owned: Vec<(Part, Option<usize>)> = clients.chain(stragglers).collect();
    let parts = || shared.iter().chain(owned.iter().map(|(part, _)| part));
    let tokens = sorted(parts().flat_map(|part| part.tokens));
    let versions = sorted(parts().flat_map(|part| part.versions));
    let pack = |part: &Part| part.pack(&tokens, &versions);

    // Each client is followed by its stragglers; those of crashed clients form the last group.
    let (clients, stragglers) = owned.split_at(state.clients.len());
    let group = |first: u64, owner: Option<usize>| {
        let own = stragglers.iter().filter(|(_, of)| *of == owner);
        let mut group: Vec<u64> = own.map(|(part, _)| pack(part)).collect();
        group.sort_unstable();
        (first, group)
    };
    let mut groups: Vec<_> = clients.iter().map(|(part, own)| group(pack(part), *own)).collect();
    groups.sort_unstable();
    groups.push(group(0, None));
    let mut view: Vec<u64> = shared.iter().map(pack).collect();
    for (first, rest) in groups {
        view.extend([first, rest.len() as u64]);
        view.extend(rest);
    }
    view
}

fn sorted(numbers: impl Iterator<Item = Option<u64>>) -> Vec<u64> {
    let mut numbers: Vec<u64> = numbers.flatten().collect();
    numbers.sort_unstable();
    numbers.dedup();
    numbers
}
