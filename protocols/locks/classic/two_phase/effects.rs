//! The effects of a server in either role: its timers and its writes.

use super::ledger::LedgerChange;
use super::log::LogChange;
use super::message::{AttemptId, TwoPhaseMessage};
use locklab_contract::contract::EffectList;
use locklab_contract::id::LockId;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The effects of a server.
pub(super) type Fx = EffectList<TwoPhaseMessage, ServerTimer, ServerChange>;

/// A timer of a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ServerTimer {
    /// A timer of a coordinator.
    Coordinator(CoordinatorTimer),
    /// A timer of a participant.
    Participant(ParticipantTimer),
}

/// Shows only the inner timer, because a server has only one of the two roles.
impl fmt::Debug for ServerTimer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Coordinator(timer) => timer.fmt(f),
            Self::Participant(timer) => timer.fmt(f),
        }
    }
}

/// The timers of a coordinator.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum CoordinatorTimer {
    /// Not all votes came in time.
    Votes(AttemptId),
    /// Not all acknowledgements came in time.
    Acknowledgements(AttemptId),
}

/// The timers of a participant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ParticipantTimer {
    /// The attempt has waited for its locks for too long.
    Waiting(AttemptId),
    /// The participant has been in doubt for too long.
    Doubt(AttemptId),
    /// The lease of this number on a lock ends.
    Lease(LockId, u64),
}

/// A write of a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ServerChange {
    /// A write of a coordinator to its log.
    Coordinator(LogChange),
    /// A write of a participant to its ledger.
    Participant(LedgerChange),
}
