//! `mutual-exclusion`: two clients that conflict never act as holders of the same lock at once.
//! Paused clients count, and crashed ones do not.
//!
//! This is the holders' viewpoint. A client acts as a holder while it believes it holds the lock: a
//! paused client still does, however long ago its lease expired. It also acts as one while it keeps
//! working after it was notified of the loss (`works_on`).
//!
//! Any two clients conflict on a plain lock. On a lock with modes, they conflict if their modes are
//! incompatible; on a semaphore, if no permit is left.

use super::at::At;
use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::{Fate, Holder, RunState};
use super::table::Table;
use super::verdict::Verdict;
use locklab_contract::contract::{Event, HostEvent, LockEvent, Observation, Sharing, WorkEvent};
use locklab_contract::id::{ClientId, LockId, NodeId};
use locklab_contract::time::Time;

/// Watches `mutual-exclusion`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct MutualExclusion {
    broken: FirstViolation,
    /// The first client that was granted each lock.
    first: Table<Option<ClientId>>,
    /// Set once some lock was granted to two clients, one after the other or at once.
    contended: bool,
    /// The clients that keep working without their locks, with the time of each loss.
    still_working: Vec<(ClientId, LockId, Time)>,
}

impl MutualExclusion {
    fn granted(&mut self, at: Time, client: ClientId, lock: LockId, run: &RunState) {
        if !self.contended {
            let first = self.first.at(lock.index());
            if run.keeps_out(client, lock) {
                first.get_or_insert(client);
            }
            self.contended = first.is_some_and(|first| first != client);
        }
        if let Some(holder) = run.in_the_way(client, lock)
            && !self.broken.is_set()
        {
            let Holder { client: holder, since, .. } = holder;
            let still = match run.client(*holder).map(|client| client.fate) {
                Some(Fate::Paused(paused)) => format!(", paused since {paused}"),
                _ => String::new(),
            };
            let permits = match run.modes.sharing {
                Sharing::Permits(2) => "; both permits were in use".to_owned(),
                Sharing::Permits(permits @ 3..) => format!("; all {permits} permits were in use"),
                _ => String::new(),
            };
            self.broken.set(
                at,
                format!(
                    "{client} was granted {lock}{at} while {holder} still believed it held the \
                     lock{times}{permits}",
                    times = At(at).details(format!(" (granted at {since}{still})")),
                    at = At(at)
                ),
            );
        }
        if let Some((worker, lost)) = self.overlapping_work(client, lock, run) {
            let reason = format!(
                "{client} was granted {lock}{at} while {worker}, which had given it up as lost{lost}, was \
                 still working",
                at = At(at),
                lost = At(at).earlier(lost)
            );
            self.broken.set(at, reason);
        }
    }

    /// Returns a former holder whose work conflicts with a grant to `client`, and when it lost the lock.
    fn overlapping_work(
        &self,
        client: ClientId,
        lock: LockId,
        run: &RunState,
    ) -> Option<(ClientId, Time)> {
        let workers = self.still_working.iter().filter(|(_, lost, _)| *lost == lock);
        let (worker, _, since) = workers.clone().find(|(worker, ..)| *worker != client)?;
        let holders = run.holders(lock).iter().map(|holder| holder.client);
        let others = holders.chain(workers.map(|(worker, ..)| *worker));
        let modes =
            others.filter(|other| *other != client).map(|other| run.modes.held(other, lock));
        let is_admitted = run.modes.sharing.admits(run.modes.asked(client, lock), modes);
        (!is_admitted).then_some((*worker, *since))
    }
}

impl Watches for MutualExclusion {
    fn new(_: MonitorSettings) -> Self {
        Self::default()
    }
}

impl Monitor for MutualExclusion {
    fn observe(&mut self, at: Time, seen: &Observation, run: &RunState) {
        let NodeId::Client(client) = seen.node else { return };
        match seen.event {
            Event::Lock(LockEvent::Granted { lock, .. }) => self.granted(at, client, lock, run),
            Event::Work(WorkEvent::ContinuesAfterLoss { lock }) => {
                self.still_working.push((client, lock, at));
            }
            Event::Work(WorkEvent::StopsAfterLoss { .. }) | Event::Host(HostEvent::Crashed) => {
                self.still_working.retain(|(worker, ..)| *worker != client);
            }
            _ => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.broken.is_set()
    }

    fn verdict(&self, _: Time, run: &RunState) -> Verdict {
        let exercised = self.contended || run.keeps_standby_out();
        let idle = (!exercised).then_some("no exclusive lock passed from one client to another");
        self.broken.verdict_unless(idle)
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{History, is_idle};
    use super::*;
    use locklab_contract::contract::{Completion, Mode, Sharing};

    #[test]
    fn two_clients_that_believe_at_once_break_it() {
        let history =
            History::new().at(3).takes(1, 1, None).at(1000).pauses(1).at(11_034).takes(2, 1, None);
        assert_eq!(
            history.violation_of(MutualExclusion::default()),
            "11.034 s: c2 was granted L1 at 11.034 s while c1 still believed it held the lock \
             (granted at 0.003 s, paused since 1.000 s)"
        );
    }

    #[test]
    fn work_that_continues_after_a_loss_excludes_the_next_holder() {
        let lock = LockId(1);
        let continues = |history: History| {
            let lost = history.takes(1, 1, None).at(10).lost(1, 1);
            lost.see(ClientId(1), WorkEvent::ContinuesAfterLoss { lock }).at(15)
        };
        let next = |history: History| history.takes(2, 1, None).judge(MutualExclusion::default());
        assert_eq!(
            continues(History::new()).takes(2, 1, None).violation_of(MutualExclusion::default()),
            "0.015 s: c2 was granted L1 at 0.015 s while c1, which had given it up as lost at 0.010 s, was \
             still working"
        );
        let stopped =
            continues(History::new()).see(ClientId(1), WorkEvent::StopsAfterLoss { lock });
        assert_eq!(next(stopped), Verdict::Held);
        assert_eq!(next(continues(History::new()).crashes(1)), Verdict::Held);
        let reader = || continues(History::shared(Sharing::Modes).chooses(1, 1, Mode::READ));
        assert!(!next(reader().chooses(2, 1, Mode::READ)).is_broken());
        assert!(next(reader()).is_broken());
        let semaphore = || continues(History::shared(Sharing::Permits(2)));
        assert!(!next(semaphore()).is_broken());
        assert!(next(semaphore().takes(3, 1, None)).is_broken());
    }

    #[test]
    fn a_standby_behind_a_leader_exercises_it() {
        let leader = || History::election().takes(1, 1, None);
        assert!(is_idle(&leader().judge(MutualExclusion::default())));
        assert_eq!(leader().acquires(2, 1).judge(MutualExclusion::default()), Verdict::Held);
    }

    #[test]
    fn the_first_break_is_kept() {
        let history =
            History::new().at(1).takes(1, 1, None).at(2).takes(2, 1, None).at(3).takes(3, 1, None);
        let reason = history.violation_of(MutualExclusion::default());
        assert!(reason.starts_with("0.002 s: c2"), "{reason}");
    }

    #[test]
    fn a_lock_taken_twice_and_given_back_once_is_still_held() {
        let history = History::new()
            .takes(1, 1, None)
            .takes(1, 1, None)
            .releases(1, 1)
            .released(1, 1, Completion::Done)
            .takes(2, 1, None);
        assert!(history.judge(MutualExclusion::default()).is_broken());
    }

    #[test]
    fn a_client_that_releases_loses_or_dies_believes_no_more() {
        let history = History::new()
            .takes(1, 1, None)
            .takes(1, 1, None)
            .releases(1, 1)
            .releases(1, 1)
            .takes(2, 1, None)
            .takes(2, 1, None)
            .lost(2, 1)
            .takes(3, 1, None)
            .crashes(3)
            .takes(1, 1, None);
        assert_eq!(history.judge(MutualExclusion::default()), Verdict::Held);
    }

    #[test]
    fn different_locks_do_not_exclude_each_other() {
        let history = History::new().takes(1, 1, None).takes(2, 2, None);
        assert!(is_idle(&history.judge(MutualExclusion::default())));
    }

    #[test]
    fn one_client_alone_proves_nothing() {
        let history = History::new().takes(1, 1, None).releases(1, 1).takes(1, 1, None);
        assert!(is_idle(&history.judge(MutualExclusion::default())));
    }

    #[test]
    fn readers_hold_a_lock_together_and_no_writer_beside_them() {
        let read = |history: History, client| {
            history.chooses(client, 1, Mode::READ).takes(client, 1, None)
        };
        let two = || read(read(History::shared(Sharing::Modes), 1), 2);
        assert!(is_idle(&two().judge(MutualExclusion::default())), "nobody wrote");
        let writes = || two().chooses(3, 1, Mode::Exclusive);
        let reason = writes().at(9).takes(3, 1, None).violation_of(MutualExclusion::default());
        assert!(reason.contains("c3 was granted L1 at 0.009 s while c1 still"), "{reason}");
        let free = writes().releases(1, 1).releases(2, 1).takes(3, 1, None).releases(3, 1);
        assert_eq!(read(free, 1).judge(MutualExclusion::default()), Verdict::Held);
        let beside = writes().releases(1, 1).releases(2, 1).takes(3, 1, None);
        assert!(read(beside, 1).judge(MutualExclusion::default()).is_broken());
    }

    #[test]
    fn a_semaphore_has_as_many_holders_as_permits() {
        let two = || History::shared(Sharing::Permits(2)).takes(1, 1, None).takes(2, 1, None);
        assert!(two().takes(3, 1, None).judge(MutualExclusion::default()).is_broken());
        let next = two().releases(1, 1).takes(3, 1, None);
        assert_eq!(next.judge(MutualExclusion::default()), Verdict::Held);
        let one = History::shared(Sharing::Permits(2)).takes(1, 1, None).releases(1, 1);
        assert!(is_idle(&one.takes(2, 1, None).judge(MutualExclusion::default())), "one is left");
    }
}
