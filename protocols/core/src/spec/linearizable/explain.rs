//! Explains why a history is not linearizable.

use super::history::{LockAction, OperationOutcome};
use super::mutex::MutexSemantics;
use locklab_contract::contract::Sharing;
use locklab_contract::id::{LockId, Owner, Token};
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// The rule that the return of an operation breaks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Cause {
    /// A grant while another owner held the lock.
    Held { by: Owner },
    /// A grant to the holder of a lock that is not reentrant.
    HeldItself,
    /// A grant to the holder of a reentrant lock, in a mode other than that of its hold.
    HeldInAnotherMode,
    /// A grant to the holder of a reentrant lock, beyond the greatest depth.
    HeldTooOften(u32),
    /// A grant whose token is not larger than those before it.
    Token,
    /// A release that took effect, by a process that did not hold the lock.
    NotHolder { holder: Option<Owner> },
    /// A release of a lock that nobody held.
    NotHeld,
    /// A grant while all permits were taken.
    NoneLeft(u32),
    /// A release that failed, by the holder.
    StillHeld,
    /// A refusal that asserts a holder, while there was none.
    NotBusy,
    /// Anything else.
    Other,
}

impl Cause {
    /// Returns the rule that a grant breaks if only the process's own hold is in its way.
    pub(super) fn own_hold(semantics: MutexSemantics) -> Self {
        match (semantics.reentrant, semantics.sharing) {
            (false, _) => Self::HeldItself,
            (true, Sharing::Modes) => Self::HeldInAnotherMode,
            (true, Sharing::Alone | Sharing::Permits(_)) => Self::Other,
        }
    }
}

/// The operation whose return breaks the history.
#[derive(Clone, Copy, Debug)]
pub(super) struct FailingOperation {
    pub(super) process: Owner,
    pub(super) lock: LockId,
    pub(super) called: u64,
    pub(super) returned: u64,
    pub(super) outcome: OperationOutcome,
}

/// The past of one lock, as far as an explanation may need it: bounded, and updated event by event.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Facts {
    trails: BTreeMap<Owner, ProcessHistory>,
    /// The largest token, the process that was granted it, and the time of the grant.
    newest: Option<(Token, Owner, u64)>,
}

/// The past of one process.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct ProcessHistory {
    /// The time at which the first grant of its last hold returned.
    granted: Option<u64>,
    /// The number of grants of that hold, less its releases.
    depth: u32,
    /// The time at which it last called a release since then.
    release_called: Option<u64>,
    /// The time at which a release by it last returned ok.
    released: Option<u64>,
    /// The time at which its lease last ended since then.
    lease_ended: Option<u64>,
}

impl Facts {
    /// Records a call.
    pub(super) fn called(&mut self, process: Owner, action: LockAction, at: u64) {
        let trail = self.trails.entry(process).or_default();
        match action {
            LockAction::Acquire | LockAction::AcquireIn(_) => {}
            LockAction::Release => trail.release_called = Some(at),
            LockAction::LeaseEnded => {
                trail.lease_ended = Some(at);
                trail.depth = 0;
            }
        }
    }

    /// Records a return.
    pub(super) fn returned(
        &mut self,
        process: Owner,
        action: LockAction,
        outcome: OperationOutcome,
        at: u64,
    ) {
        let OperationOutcome::Ok(token) = outcome else { return };
        let trail = self.trails.entry(process).or_default();
        match action {
            LockAction::Acquire | LockAction::AcquireIn(_) if trail.depth > 0 => trail.depth += 1,
            LockAction::Acquire | LockAction::AcquireIn(_) => {
                *trail =
                    ProcessHistory { granted: Some(at), depth: 1, ..ProcessHistory::default() };
            }
            LockAction::Release => {
                trail.depth = trail.depth.saturating_sub(1);
                trail.released = Some(at);
            }
            LockAction::LeaseEnded => {}
        }
        if let Some(token) = token.filter(|_| action.acquires())
            && self.newest.is_none_or(|(newest, ..)| newest < token)
        {
            self.newest = Some((token, process, at));
        }
    }

    /// Returns the reason why this return does not fit; must be called before the return is
    /// recorded.
    pub(super) fn reason(&self, culprit: &FailingOperation, cause: Cause) -> String {
        let FailingOperation { process, lock, called, .. } = *culprit;
        let at = Time(culprit.returned);
        let held_itself = |how: &str| {
            let since = self.since(process);
            format!(
                "{process}'s acquire of {lock} returned at {at} although it had held the lock \
                 itself{since}{how}"
            )
        };
        match cause {
            Cause::Held { by } => {
                let hold = self.hold_of(by);
                format!("{process}'s acquire of {lock} returned at {at} although {hold}")
            }
            Cause::HeldItself => held_itself(", and the lock is not reentrant"),
            Cause::HeldInAnotherMode => held_itself(" in another mode"),
            Cause::HeldTooOften(max) => {
                held_itself(&format!(", and had reached the reentrancy limit of {max}"))
            }
            Cause::Token => self.token_reason(culprit),
            Cause::NotHolder { holder } => {
                let why = self.not_holding(process);
                let other = holder.map(|holder| format!("; {holder} held it"));
                format!(
                    "{process}'s release of {lock} succeeded at {at} although {why}{}",
                    other.unwrap_or_default(),
                )
            }
            Cause::NotHeld => {
                format!("{process}'s release of {lock} succeeded at {at} although it was free")
            }
            Cause::NoneLeft(permits) => {
                let held = match permits {
                    1 => "it was held".to_owned(),
                    2 => "both its permits were taken".to_owned(),
                    permits => format!("all its {permits} permits were taken"),
                };
                format!(
                    "{process}'s acquire of {lock} returned at {at} although {held} in every \
                     possible order of the earlier operations"
                )
            }
            Cause::StillHeld => format!(
                "{process}'s release of {lock} failed at {at} although it had been the holder{}, \
                 and no lease had expired",
                self.since(process),
            ),
            Cause::NotBusy => format!(
                "{process}'s acquire of {lock}, called at {}, was refused at {at} although no \
                 other process held it at any moment between",
                Time(called),
            ),
            Cause::Other => format!(
                "no order of the operations on {lock} explains the return of {process}'s \
                 operation at {at}"
            ),
        }
    }

    /// Returns ` since 0.003 s`, if the time of the grant is known.
    fn since(&self, process: Owner) -> String {
        match self.trails.get(&process).and_then(|trail| trail.granted) {
            Some(at) => format!(" since {}", Time(at)),
            None => String::new(),
        }
    }

    /// Describes the hold of a process, with its evidence if there is any.
    fn hold_of(&self, by: Owner) -> String {
        match self.trails.get(&by) {
            Some(ProcessHistory {
                granted: Some(at),
                release_called: None,
                lease_ended: None,
                ..
            }) => {
                format!(
                    "{by}, which acquired it at {}, had not released it, and no lease had expired",
                    Time(*at),
                )
            }
            Some(ProcessHistory { granted: Some(at), depth: 1.., lease_ended: None, .. }) => {
                format!(
                    "{by}, which acquired it at {}, had not released it as often as it had acquired it",
                    Time(*at),
                )
            }
            _ => format!(
                "it was held in every possible order of the earlier operations (in one, by {by})"
            ),
        }
    }

    /// Describes why a process did not hold the lock, as far as it is known.
    fn not_holding(&self, process: Owner) -> String {
        match self.trails.get(&process) {
            Some(ProcessHistory { lease_ended: Some(at), .. }) => {
                format!("it had lost the lock at {}", Time(*at))
            }
            Some(ProcessHistory { released: Some(at), depth: 0, .. }) => {
                format!("it had already released it at {}", Time(*at))
            }
            Some(ProcessHistory { granted: None, .. }) | None => {
                "it had never been granted it".to_owned()
            }
            Some(_) => "it did not hold it".to_owned(),
        }
    }

    fn token_reason(&self, culprit: &FailingOperation) -> String {
        let FailingOperation { process, lock, .. } = *culprit;
        let at = Time(culprit.returned);
        let token = match culprit.outcome {
            OperationOutcome::Ok(Some(token)) => format!("token {token}"),
            _ => "its token".to_owned(),
        };
        match (self.newest, culprit.outcome) {
            (Some((newest, owner, granted)), OperationOutcome::Ok(Some(token)))
                if newest >= token =>
            {
                format!(
                    "{process}'s acquire of {lock} returned at {at} with token {token}, which is \
                     not larger than token {newest}, granted to {owner} at {}",
                    Time(granted),
                )
            }
            _ => format!(
                "{process}'s acquire of {lock} returned at {at} with {token}, which does not lie \
                 between the tokens of the grants before and after it"
            ),
        }
    }
}

#[cfg(test)]
mod tests;
