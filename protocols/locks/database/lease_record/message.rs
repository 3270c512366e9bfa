//! The messages between clients and the database.

use super::{LeaseRecord, RecordHolder};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// A write that takes effect only if its condition holds.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct ConditionalWrite {
    /// The version that the writer last saw.
    pub over: u64,
    /// The new holder, or none.
    pub holder: Option<RecordHolder>,
    /// What the write requires of the record.
    pub condition: WriteCondition,
    /// The writer's wall clock in whole seconds (`renewTime`). Only client-go sets it.
    pub renew_time: u64,
    /// The `leaseTransitions` that a leader restores if its Lease was deleted; otherwise zero.
    pub transitions: u64,
}

/// What a write requires of the record.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub enum WriteCondition {
    /// It has the version that the writer last saw.
    #[default]
    Version,
    /// It has that version and this holder.
    HeldBy(RecordHolder),
    /// It has no holder, whatever has happened since the writer read it.
    Absent,
    /// Nothing: Terraform's delete. The value identifies the request.
    Unconditional(RecordHolder),
}

/// The messages between clients and the database.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RecordMessage {
    /// Reads the record of a lock.
    Read(LockId),
    /// Writes the record of a lock.
    Write(LockId, ConditionalWrite),
    /// The current record. A reply to a write includes that write, and whether it succeeded.
    Record(LockId, LeaseRecord, Option<(ConditionalWrite, bool)>),
    /// An operator deletes the record of a lock, if it names the client that this is sent from.
    Delete(LockId),
    /// The database's process died, or the connection was reset.
    Reset,
    /// The attempt with this number to open a connection for a heartbeat.
    Connect(LockId, u64),
    /// That connection is open.
    Connected(LockId, u64),
    /// Terraform's unlock reads the lock ID, to compare it with this one.
    Verify(LockId, RecordHolder),
    /// Whether the record has that lock ID.
    Verified(LockId, RecordHolder, bool),
}
