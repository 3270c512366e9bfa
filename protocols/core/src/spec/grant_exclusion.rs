//! `grant-exclusion`: the servers never record conflicting clients as simultaneous owners of a
//! lock.
//!
//! This is the servers' viewpoint and ignores what clients believe. If it holds while
//! `mutual-exclusion` is violated, the servers were right and a holder was wrong.
//!
//! Any two clients conflict on a plain lock. On a lock with modes, they conflict if their modes are
//! incompatible; on a semaphore, if no permit is left.

use super::at::At;
use super::modes::keeps_out;
use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::RunState;
use super::table::Table;
use super::verdict::Verdict;
use locklab_contract::contract::{Event, Mode, Observation, Sharing};
use locklab_contract::id::{LockId, Owner};
use locklab_contract::time::Time;

/// Watches `grant-exclusion`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct GrantExclusion {
    broken: FirstViolation,
    /// The first owner of each lock.
    first: Table<Option<Owner>>,
    /// Set once some lock had two owners, one after the other or at once.
    contended: bool,
}

impl GrantExclusion {
    /// Records the owners of a lock, which have it in these modes.
    fn owned(
        &mut self,
        at: Time,
        lock: LockId,
        owners: impl ExactSizeIterator<Item = (Owner, Mode)> + DoubleEndedIterator + Clone,
        sharing: Sharing,
    ) {
        if !self.contended
            && let Some((owner, mode)) = owners.clone().next_back()
        {
            let first = self.first.at(lock.index());
            if keeps_out(sharing, mode, owners.len()) {
                first.get_or_insert(owner);
            }
            self.contended = first.is_some_and(|first| first != owner);
        }
        let too_many = |(position, (_, mode)): (usize, (Owner, Mode))| {
            !sharing.admits(mode, owners.clone().take(position).map(|(_, before)| before))
        };
        if owners.len() > 1 && !self.broken.is_set() && owners.clone().enumerate().any(too_many) {
            let name = |(owner, mode): (Owner, Mode)| match sharing {
                Sharing::Modes => format!("{owner} ({mode})"),
                Sharing::Alone | Sharing::Permits(_) => owner.to_string(),
            };
            let mut names: Vec<_> = owners.map(name).collect();
            let last = names.pop().unwrap_or_default();
            let names = format!("{} and {last}", names.join(", "));
            let reason = format!(
                "the servers record {names} as simultaneous owners of {lock}{at}",
                at = At(at)
            );
            self.broken.set(at, reason);
        }
    }
}

impl Watches for GrantExclusion {
    fn new(_: MonitorSettings) -> Self {
        Self::default()
    }
}

impl Monitor for GrantExclusion {
    fn observe(&mut self, at: Time, seen: &Observation, run: &RunState) {
        match &seen.event {
            Event::Owners { lock, owners } if run.modes.sharing != Sharing::Modes => {
                let owners = owners.iter().map(|owner| (*owner, Mode::Exclusive));
                self.owned(at, *lock, owners, run.modes.sharing);
            }
            Event::Modes { lock, owners } => {
                self.owned(at, *lock, owners.iter().copied(), run.modes.sharing);
            }
            _ => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.broken.is_set()
    }

    fn verdict(&self, _: Time, run: &RunState) -> Verdict {
        let has_owner = || self.first.iter().any(|(_, first)| first.is_some());
        let exercised = self.contended || run.keeps_standby_out() && has_owner();
        let idle = (!exercised).then_some("no change of owner was recorded");
        self.broken.verdict_unless(idle)
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{History, is_idle};
    use super::*;

    #[test]
    fn two_owners_at_once_break_it() {
        let history = History::new().owners(1, [1]).at(12).owners(1, [1, 2]);
        assert_eq!(
            history.violation_of(GrantExclusion::default()),
            "0.012 s: the servers record c1 and c2 as simultaneous owners of L1 at 0.012 s"
        );
    }

    #[test]
    fn two_lives_of_one_client_are_two_owners() {
        let dead = History::new().owner(1);
        let history = History::new().owners(1, [1]).crashes(1).starts(1);
        let owners = vec![dead, history.owner(1)];
        let lock = locklab_contract::id::LockId(1);
        let history =
            history.see(locklab_contract::id::ServerId(1), Event::Owners { lock, owners });
        let reason = history.violation_of(GrantExclusion::default());
        assert!(reason.contains("c1 and c1'2"), "{reason}");
    }

    #[test]
    fn owners_one_after_the_other_are_fine_whatever_holders_believe() {
        let history = History::new()
            .takes(1, 1, None)
            .takes(2, 1, None)
            .owners(1, [1])
            .owners(1, [])
            .owners(1, [2]);
        assert_eq!(history.judge(GrantExclusion::default()), Verdict::Held);
    }

    #[test]
    fn one_owner_alone_proves_nothing() {
        let history = History::new().owners(1, [1]).owners(1, []).owners(1, [1]).owners(2, [2]);
        assert!(is_idle(&history.judge(GrantExclusion::default())));
    }

    #[test]
    fn owners_whose_modes_go_together_are_fine() {
        let owned = |clients: &[(u32, Mode)]| {
            let history = History::shared(Sharing::Modes);
            let owner = |(client, mode): &(u32, Mode)| (history.owner(*client), *mode);
            let owners = clients.iter().map(owner).collect();
            let event = Event::Modes { lock: LockId(1), owners };
            history.see(locklab_contract::id::ServerId(1), event).judge(GrantExclusion::default())
        };
        let (read, write) = (Mode::READ, Mode::Exclusive);
        assert!(is_idle(&owned(&[(1, read), (2, read)])));
        let Verdict::Broken { reason, .. } = owned(&[(1, read), (2, write)]) else {
            panic!("a writer beside a reader is a break")
        };
        assert!(reason.contains("record c1 (protected-read) and c2 (exclusive) as"), "{reason}");
    }

    #[test]
    fn a_semaphore_has_as_many_owners_as_permits() {
        let history = || History::shared(Sharing::Permits(2)).owners(1, [1, 2]);
        assert_eq!(history().owners(1, [2, 3]).judge(GrantExclusion::default()), Verdict::Held);
        assert!(history().owners(1, [1, 2, 3]).judge(GrantExclusion::default()).is_broken());
    }
}
