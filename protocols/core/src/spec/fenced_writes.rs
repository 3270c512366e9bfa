//! `fenced-writes`: the storage never applies an operation whose token is smaller than one that it
//! has already applied, and never accepts the same token from two owners.
//!
//! The monitor checks the tokens of all applied operations, including across storage restarts. For
//! unfenced storage it uses the tokens that were sent with the writes.

use super::at::At;
use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::RunState;
use super::table::Table;
use super::verdict::Verdict;
use locklab_contract::contract::{Event, Observation, StorageEvent};
use locklab_contract::id::{LockId, Owner, Token};
use locklab_contract::time::Time;
use std::cmp::Ordering;

/// Watches `fenced-writes`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct FencedWrites {
    broken: FirstViolation,
    /// The largest token applied to each resource, its owner, and the time of its first operation.
    newest: Table<Option<(Token, Owner, Time)>>,
    /// Set once operations with tokens from two owners were applied to one resource.
    contended: bool,
    /// Set once an operation with a token was applied.
    tokens: bool,
    /// Set once a write without a token was applied.
    bare_writes: bool,
}

impl FencedWrites {
    fn applied(&mut self, at: Time, lock: LockId, owner: Owner, token: Token) {
        self.tokens = true;
        let newest = self.newest.at(lock.index());
        let Some((known, by, since)) = *newest else {
            *newest = Some((token, owner, at));
            return;
        };
        self.contended |= owner != by;
        match token.cmp(&known) {
            Ordering::Greater => *newest = Some((token, owner, at)),
            Ordering::Equal if owner == by => {}
            Ordering::Equal if !self.broken.is_set() => self.broken.set(
                at,
                format!(
                    "the storage accepted {owner}'s token {token} for {lock}, although it had already \
                     accepted the same token from {by}{since}",
                    since = At(at).earlier(since)
                ),
            ),
            Ordering::Less if !self.broken.is_set() => self.broken.set(
                at,
                format!(
                    "the storage accepted {owner}'s token {token} for {lock}, although it had already \
                     accepted {by}'s token {known}{since}",
                    since = At(at).earlier(since)
                ),
            ),
            _ => {}
        }
    }
}

impl Watches for FencedWrites {
    fn new(_: MonitorSettings) -> Self {
        Self::default()
    }
}

impl Monitor for FencedWrites {
    fn observe(&mut self, at: Time, seen: &Observation, _: &RunState) {
        let Event::Storage(event) = &seen.event else {
            return;
        };
        match *event {
            StorageEvent::Read { lock, owner, token: Some(token), .. }
            | StorageEvent::Written { lock, owner, token: Some(token), .. } => {
                self.applied(at, lock, owner, token)
            }
            StorageEvent::Written { token: None, .. } => self.bare_writes = true,
            StorageEvent::Read { token: None, .. } | StorageEvent::Rejected { .. } => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.broken.is_set()
    }

    fn verdict(&self, _: Time, _: &RunState) -> Verdict {
        let idle = match (self.contended, self.tokens, self.bare_writes) {
            (true, ..) => None,
            (_, true, _) => Some("fewer than two owners used tokens on the same resource"),
            (_, _, true) => Some("this lock issues no fencing tokens"),
            _ => Some("the storage applied no operation with a token"),
        };
        self.broken.verdict_unless(idle)
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{History, is_idle};
    use super::*;

    #[test]
    fn an_older_token_after_a_newer_one_breaks_it() {
        let history =
            History::new().at(11_000).writes(2, 1, 34, 0, 1).at(16_000).writes(1, 1, 33, 0, 2);
        assert_eq!(
            history.violation_of(FencedWrites::default()),
            "16.000 s: the storage accepted c1's token 33 for L1, although it had already accepted \
             c2's token 34 at 11.000 s"
        );
    }

    #[test]
    fn a_read_raises_the_fence_too() {
        let history = History::new().reads(2, 1, 34).writes(1, 1, 33, 0, 1);
        assert!(history.judge(FencedWrites::default()).is_broken());
        let history = History::new().writes(2, 1, 34, 0, 1).reads(1, 1, 33);
        assert!(history.judge(FencedWrites::default()).is_broken());
    }

    #[test]
    fn one_token_from_two_owners_breaks_it() {
        let history = History::new().writes(1, 1, 34, 0, 1).at(5).writes(2, 1, 34, 1, 2);
        assert_eq!(
            history.violation_of(FencedWrites::default()),
            "0.005 s: the storage accepted c2's token 34 for L1, although it had already \
             accepted the same token from c1 at 0.000 s"
        );
    }

    #[test]
    fn growing_tokens_and_repeated_ones_of_one_owner_are_fine() {
        let history = History::new()
            .reads(1, 1, 33)
            .writes(1, 1, 33, 0, 1)
            .reads(2, 1, 34)
            .writes(2, 1, 34, 1, 2)
            .writes(1, 2, 7, 0, 1);
        assert_eq!(history.judge(FencedWrites::default()), Verdict::Held);
    }

    #[test]
    fn without_tokens_or_without_two_owners_nothing_is_proved() {
        let reason = |history: History| match history.judge(FencedWrites::default()) {
            Verdict::NotExercised { reason } => reason,
            other => panic!("{other:?}"),
        };
        let bare =
            History::new().reads(1, 1, None).writes(1, 1, None, 0, 1).writes(2, 1, None, 1, 2);
        assert_eq!(reason(bare), "this lock issues no fencing tokens");
        let reads = History::new().reads(1, 1, None);
        assert_eq!(reason(reads), "the storage applied no operation with a token");
        let alone =
            History::new().writes(1, 1, 1, 0, 1).writes(1, 1, 2, 1, 2).writes(2, 2, 1, 0, 1);
        assert!(is_idle(&alone.judge(FencedWrites::default())));
    }
}
