//! `owner-served`: the storage never rejects an operation from the current owner of the lock.
//!
//! Fencing can fail in two ways. It can admit a stale holder, which `fenced-writes` detects. It can
//! also reject the legitimate owner, so that no work is ever written although no other guarantee is
//! violated. A client is the legitimate owner if the servers record it as the sole owner, it has
//! been granted the lock since then, and it uses that grant's token.

use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::RunState;
use super::verdict::Verdict;
use locklab_contract::contract::{Event, Observation, StorageEvent};
use locklab_contract::id::{LockId, Owner, Token};
use locklab_contract::time::Time;

/// Watches `owner-served`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct OwnerServed {
    broken: FirstViolation,
    /// Set once the storage applied an operation of an owner that came with a token.
    served: bool,
}

/// Returns true if this owner has the lock, by the servers' account and by its own, with this token.
fn is_rightful(run: &RunState, owner: Owner, lock: LockId, token: Token) -> bool {
    let [(only, since)] = run.owners(lock) else {
        return false;
    };
    let holds = run.holder(owner.client, lock);
    *only == owner
        && run.lives(owner)
        && holds.is_some_and(|holds| holds.token == Some(token) && holds.since >= *since)
}

impl Watches for OwnerServed {
    fn new(_: MonitorSettings) -> Self {
        Self::default()
    }
}

impl Monitor for OwnerServed {
    fn observe(&mut self, at: Time, seen: &Observation, run: &RunState) {
        let Event::Storage(event) = &seen.event else {
            return;
        };
        match *event {
            StorageEvent::Read { lock, owner, token: Some(token), .. }
            | StorageEvent::Written { lock, owner, token: Some(token), .. } => {
                self.served |= is_rightful(run, owner, lock, token);
            }
            StorageEvent::Rejected { lock, owner, token, newest, .. } => {
                if is_rightful(run, owner, lock, token) && !self.broken.is_set() {
                    self.broken.set(
                        at,
                        format!(
                            "the storage rejected an operation by {owner}, the owner of {lock}, \
                             with token {token}, because it had already seen token {newest}"
                        ),
                    );
                }
            }
            StorageEvent::Read { token: None, .. } | StorageEvent::Written { token: None, .. } => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.broken.is_set()
    }

    fn verdict(&self, _: Time, _: &RunState) -> Verdict {
        let idle =
            "no client that the servers report as the owner accessed the storage with a token";
        self.broken.verdict_unless((!self.served).then_some(idle))
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{History, is_idle};
    use super::*;

    fn owned(client: u32, token: u64) -> History {
        History::new().owners(1, [client]).at(5).takes(client, 1, token)
    }

    #[test]
    fn a_refusal_of_the_owner_breaks_it() {
        // One fence for all locks together: the token of another lock keeps the owner of this one out.
        let history = owned(2, 33).at(7).rejects(2, 1, 33, 34);
        assert_eq!(
            history.violation_of(OwnerServed::default()),
            "0.007 s: the storage rejected an operation by c2, the owner of L1, with token 33, \
             because it had already seen token 34"
        );
    }

    #[test]
    fn whoever_does_not_own_the_lock_is_refused_rightly() {
        let held = |history: History| is_idle(&history.judge(OwnerServed::default()));
        assert!(held(owned(1, 33).owners(1, [2]).rejects(1, 1, 33, 34)), "it owned it once");
        assert!(held(owned(1, 33).owners(1, [1, 2]).rejects(1, 1, 33, 34)), "another owns it too");
        assert!(held(owned(1, 33).rejects(1, 1, 32, 33)), "the token is of an earlier grant");
        let again = owned(1, 33).owners(1, []).at(6).owners(1, [1]).rejects(1, 1, 33, 34);
        assert!(held(again), "it has not heard of its new grant");
        assert!(held(owned(1, 33).crashes(1).starts(1).rejects(1, 1, 33, 34)), "it died");
    }

    #[test]
    fn it_is_put_to_the_test_by_an_owner_with_a_token() {
        assert!(is_idle(&owned(1, 1).judge(OwnerServed::default())));
        assert!(is_idle(&owned(1, 1).writes(1, 1, None, 0, 1).judge(OwnerServed::default())));
        let served = owned(1, 1).writes(1, 1, 1, 0, 1);
        assert_eq!(served.judge(OwnerServed::default()), Verdict::Held);
    }
}
