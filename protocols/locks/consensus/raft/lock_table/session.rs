//! A client's session in the lock table.

use super::command::{Answer, Sequence};
use locklab_contract::contract::LockSet;
use locklab_contract::id::{LockId, Owner};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

/// A session of a client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Session {
    /// The client incarnation that opened it.
    pub owner: Owner,
    /// The number of renewals so far. A proposal to end the session names the version that it is
    /// about.
    pub version: u64,
    /// The answers to commands that the client may repeat.
    pub answers: BTreeMap<Sequence, Answer>,
    /// The number below which the client has received the answers to all commands.
    pub answered_below: Sequence,
    /// The requests that wait, with their locks.
    pub waits: BTreeMap<Sequence, LockSet>,
    /// The locks that it holds.
    pub holds: BTreeSet<LockId>,
}

/// A session that a table shares with its snapshots until it changes, because an entry changes few
/// of them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SharedSession(Arc<Session>);

impl Deref for SharedSession {
    type Target = Session;

    fn deref(&self) -> &Session {
        &self.0
    }
}

impl DerefMut for SharedSession {
    fn deref_mut(&mut self) -> &mut Session {
        Arc::make_mut(&mut self.0)
    }
}

impl fmt::Debug for SharedSession {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl SharedSession {
    /// Returns a new session.
    pub(super) fn of(owner: Owner) -> Self {
        Self(Arc::new(Session {
            owner,
            version: 0,
            answers: BTreeMap::new(),
            answered_below: Sequence::default(),
            waits: BTreeMap::new(),
            holds: BTreeSet::new(),
        }))
    }
}

impl Session {
    /// Forgets the answers that the client has received. Returns true if it may still ask for
    /// `sequence`.
    pub(super) fn forget_below(&mut self, answered: Sequence, sequence: Sequence) -> bool {
        if self.answered_below < answered {
            self.answered_below = answered;
            self.answers = self.answers.split_off(&answered);
        }
        sequence >= self.answered_below
    }
}
