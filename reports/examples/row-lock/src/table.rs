//! The table: versioned rows with conditional writes.

use crate::RowMessage;
use locklab::prelude::*;
use locklab::serde::{Deserialize, Serialize};

/// An owner's claim on a lock. Each acquisition has a new number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(crate = "locklab::serde")]
pub struct Claim {
    /// The owner.
    pub owner: Owner,
    /// The number.
    pub number: u64,
}

/// The row of a lock.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(crate = "locklab::serde")]
pub struct Row {
    /// Increases with each write. The version of the write that took the lock is its fencing token.
    pub version: u64,
    /// The claim of the owner, if it has one.
    pub claim: Option<Claim>,
}

/// All rows: the disk of the table.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(crate = "locklab::serde")]
pub struct Table(BTreeMap<LockId, Row>);

impl Disk for Table {
    type Change = (LockId, Row);

    fn apply(&mut self, (lock, row): (LockId, Row)) {
        self.0.insert(lock, row);
    }
}

/// The server of the table.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct TableServer {
    table: Table,
    /// The server does not enforce the lease, but reports its duration to the monitors.
    lease: Option<Duration>,
}

impl TableServer {
    pub(crate) fn new(lease: Duration, disk: &Table) -> Self {
        Self { table: disk.clone(), lease: Some(lease) }
    }

    /// Returns the row of a lock.
    pub fn row(&self, lock: LockId) -> Row {
        self.table.0.get(&lock).copied().unwrap_or_default()
    }

    fn write(&mut self, lock: LockId, expected: u64, claim: Option<Claim>, fx: &mut Effects<Self>) {
        let before = self.row(lock);
        if before.version != expected {
            return;
        }
        let row = Row { version: expected + 1, claim };
        self.table.apply((lock, row));
        fx.write((lock, row));
        fx.sync();
        let lease = self.lease;
        if let Some(Claim { owner, .. }) = claim.filter(|_| claim == before.claim) {
            return fx.notify(LeaseEvent::Renewed { lock, owner, lease });
        }
        if let Some(Claim { owner, .. }) = before.claim {
            fx.notify(match claim {
                None => LeaseEvent::Released { lock, owner, by: owner },
                Some(_) => LeaseEvent::Expired { lock, owner },
            });
        }
        if let Some(Claim { owner, .. }) = claim {
            fx.notify(LeaseEvent::Granted { lock, owner, lease });
        }
    }
}

impl Node for TableServer {
    type Message = RowMessage;
    type Timer = Never;
    type Disk = Table;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let (from, body) = match input {
            Input::Message { from, body } => (from, body),
            // A crash between a write and its sync leaves a row that a power loss could still undo.
            Input::Started(_) => return fx.sync(),
            _ => return,
        };
        let lock = match body {
            RowMessage::Read(lock) => lock,
            RowMessage::Write(lock, expected, claim) => {
                self.write(lock, expected, claim, fx);
                lock
            }
            RowMessage::Row(..) => return,
        };
        fx.send(from, RowMessage::Row(lock, self.row(lock)));
    }
}
