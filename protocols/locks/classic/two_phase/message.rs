//! The messages between clients, coordinators and participants.

#[cfg(test)]
mod tests;

use locklab_contract::id::{Incarnation, LockId, Owner, ServerId, Token};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// A request of a client for a set of locks. Each retry is a new request; a copy keeps its number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct TwoPhaseRequest {
    /// The requesting client and its incarnation.
    pub owner: Owner,
    /// The number of the request, counted from 1 by its owner.
    pub number: u32,
}

/// The id of an attempt to commit one request (the transaction id of the papers). It is unique,
/// because a coordinator never reuses an incarnation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AttemptId {
    /// The coordinator, which decides it.
    pub coordinator: ServerId,
    /// The coordinator's incarnation in which it began.
    pub life: Incarnation,
    /// Its number, counted from 1 in that incarnation.
    pub number: u32,
}

/// The age of a claim: a Lamport timestamp of the client's first request for it, made unique by the
/// owner. A smaller one is older. An attempt that dies or is wounded is retried with the same age,
/// and so becomes the oldest in the end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Age {
    /// The Lamport timestamp.
    pub count: u64,
    /// The owner that asked.
    pub owner: Owner,
}

/// A token for each of some locks.
pub type Tokens = BTreeMap<LockId, Token>;

/// The promise that a coordinator asks of a participant.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Preparation {
    /// The attempt to vote on.
    pub attempt: AttemptId,
    /// The request that it is to commit.
    pub request: TwoPhaseRequest,
    /// The age of the claim.
    pub age: Age,
    /// All locks of the attempt, including those of other participants. They determine who else
    /// takes part.
    pub locks: Vec<LockId>,
    /// The oldest attempt of this coordinator that may not be over. All before it are aborted, or
    /// committed and acknowledged by all participants.
    pub floor: AttemptId,
}

/// A participant's vote.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ParticipantVote {
    /// It has prepared, and proposes a token for each of its locks.
    Yes(Tokens),
    /// It will not take part.
    No,
}

/// A decision about an attempt.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Decision {
    /// The locks belong to the owner, with these tokens.
    Commit(Tokens),
    /// The attempt takes no effect.
    Abort,
}

/// The messages of two-phase commit, and those about committed locks.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum TwoPhaseMessage {
    /// A client asks the coordinator for a set of locks.
    Acquire {
        /// The request that this is a copy of.
        request: TwoPhaseRequest,
        /// The age of the claim.
        age: Age,
        /// The locks, all of which the client wants at once.
        locks: Vec<LockId>,
        /// The number of this copy of the request, counted from 1.
        copy: u32,
    },
    /// A client does not want the answer to this request any more.
    Cancel(TwoPhaseRequest),
    /// The coordinator's reply that a request is committed.
    Granted {
        /// The request that is committed.
        request: TwoPhaseRequest,
        /// The locks, each with its token.
        tokens: Tokens,
        /// The newest copy of the request that the coordinator had when it decided: no lease began
        /// before that copy was sent. If a previous incarnation decided, it is the first copy.
        copy: u32,
        /// The newest age that the coordinator has received.
        newest: u64,
    },
    /// The coordinator's reply that a request is aborted.
    Refused {
        /// The request that is aborted.
        request: TwoPhaseRequest,
        /// The newest age that the coordinator has received.
        newest: u64,
    },
    /// First phase: the coordinator asks for a vote.
    Prepare(Preparation),
    /// First phase: a participant votes.
    Vote(AttemptId, ParticipantVote),
    /// A participant asks the coordinator to abort this attempt, because an older one waits for it.
    Wound(AttemptId),
    /// Second phase, or the answer to an inquiry: the decision about the attempt.
    Decide(AttemptId, Decision),
    /// Second phase: a participant has committed.
    Acknowledge(AttemptId),
    /// A participant in doubt asks the coordinator, or another participant, for the decision.
    Inquire(AttemptId),
    /// The owner prolongs the lease on a lock.
    Renew {
        /// The request that the lock was granted to.
        request: TwoPhaseRequest,
        /// The lock whose lease is prolonged.
        lock: LockId,
        /// The number of the renewal.
        renewal: u32,
    },
    /// A participant answers a renewal.
    Renewed {
        /// The request, as in the renewal.
        request: TwoPhaseRequest,
        /// The lock, as in the renewal.
        lock: LockId,
        /// The number of the renewal.
        renewal: u32,
        /// True if the owner still had the lock, so that its lease is prolonged.
        kept: bool,
    },
    /// The owner releases a lock.
    Release {
        /// The request that the lock was granted to, or may have been.
        request: TwoPhaseRequest,
        /// The lock to free.
        lock: LockId,
    },
    /// A participant answers a release.
    Released {
        /// The request, as in the release.
        request: TwoPhaseRequest,
        /// The lock, as in the release.
        lock: LockId,
        /// True if the owner still had the lock, so that it is free now.
        freed: bool,
    },
}

/// Shown as `c1#3`, the third request of client 1.
impl fmt::Display for TwoPhaseRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.owner, self.number)
    }
}

/// Shown as `T4`, or as `T2.4` in the coordinator's second incarnation; attempts of any coordinator
/// but the first one name it, as in `T4@s2`.
impl fmt::Display for AttemptId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.life.0 {
            0 | 1 => write!(f, "T{}", self.number)?,
            life => write!(f, "T{life}.{}", self.number)?,
        }
        match self.coordinator {
            ServerId(1) => Ok(()),
            other => write!(f, "@{other}"),
        }
    }
}

/// Shown like [`Display`](fmt::Display), because people read traces.
impl fmt::Debug for AttemptId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Writes a list, separated by commas.
fn listed<T: fmt::Display>(
    f: &mut fmt::Formatter<'_>,
    items: impl Iterator<Item = T>,
) -> fmt::Result {
    for (position, item) in items.enumerate() {
        let before = if position == 0 { " " } else { ", " };
        write!(f, "{before}{item}")?;
    }
    Ok(())
}

fn with_tokens(f: &mut fmt::Formatter<'_>, tokens: &Tokens) -> fmt::Result {
    listed(f, tokens.iter().map(|(lock, token)| format!("{lock} with token {token}")))
}

impl fmt::Display for TwoPhaseMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Acquire { request, locks, copy, .. } => {
                write!(f, "Acquire {request}")?;
                if *copy > 1 {
                    write!(f, ", copy {copy}")?;
                }
                f.write_str(":")?;
                listed(f, locks.iter())
            }
            Self::Cancel(request) => write!(f, "Cancel {request}"),
            Self::Granted { request, tokens, copy, .. } => {
                write!(f, "Granted {request}")?;
                if *copy > 1 {
                    write!(f, ", copy {copy}")?;
                }
                f.write_str(":")?;
                with_tokens(f, tokens)
            }
            Self::Refused { request, .. } => write!(f, "Refused {request}"),
            Self::Prepare(Preparation { attempt, request, locks, .. }) => {
                write!(f, "Prepare {attempt} for {request}:")?;
                listed(f, locks.iter())
            }
            Self::Vote(attempt, ParticipantVote::Yes(tokens)) => {
                write!(f, "Vote yes on {attempt}:")?;
                with_tokens(f, tokens)
            }
            Self::Vote(attempt, ParticipantVote::No) => write!(f, "Vote no on {attempt}"),
            Self::Wound(attempt) => write!(f, "Wound {attempt}"),
            Self::Decide(attempt, Decision::Commit(tokens)) => {
                write!(f, "Commit {attempt}:")?;
                with_tokens(f, tokens)
            }
            Self::Decide(attempt, Decision::Abort) => write!(f, "Abort {attempt}"),
            Self::Acknowledge(attempt) => write!(f, "Acknowledge {attempt}"),
            Self::Inquire(attempt) => write!(f, "Inquire {attempt}"),
            Self::Renew { request, lock, renewal } => {
                write!(f, "Renew {lock} of {request}, renewal {renewal}")
            }
            Self::Renewed { request, lock, renewal, kept } => {
                let kept = if *kept { "done" } else { "not yours" };
                write!(f, "Renewal {renewal} of {lock} of {request}: {kept}")
            }
            Self::Release { request, lock } => write!(f, "Release {lock} of {request}"),
            Self::Released { request, lock, freed } => {
                let freed = if *freed { "done" } else { "not yours" };
                write!(f, "Release of {lock} of {request}: {freed}")
            }
        }
    }
}
