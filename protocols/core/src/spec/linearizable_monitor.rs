//! `linearizable`, checked during a run: observations become the operations of a history.
//!
//! A process is one incarnation of a client. It calls an operation when its application acquires or
//! releases a lock, and the operation returns when the client reports the result. A lease expiry is
//! an operation of the servers. A client's report of a lost lock is only a belief, not an
//! operation. If the client then releases the lock without a command from its application, the
//! servers' release counts as the lease expiry. If the client acquires the lock again and the
//! servers merely renew its lease, as with a Kubernetes `Lease`, its hold continues.
//!
//! The monitor also checks server-side ownership for changes that no process requested: a server
//! that renews an expired lease, or that grants a non-reentrant lock to its current owner again.
//!
//! An application may request a lock again while an abandoned request is still outstanding. The
//! outcome of the older operation is then unknown, and the second response is ignored. The outcome
//! of a release is also unknown if it ended a hold that a [late copy](late_copies) of the acquire
//! created.
//!
//! # Design
//!
//! The history is checked incrementally, because operations with unknown outcomes would otherwise
//! accumulate for the whole run.
//!
//! An expiry takes effect when another client is granted the lock or when the owner's release
//! fails, not when a server reports it: another server may be down with the lock still on its disk,
//! or the expiry may not be synced yet.
//!
//! A server that extends a lease after expiring it violates this guarantee even if no client
//! notices, because the new hold is an operation that no client called.

mod late_copies;
mod leaders;
mod lost_lease;
#[cfg(test)]
mod tests;

use self::late_copies::LateCopies;
use self::leaders::Leaders;
use self::lost_lease::LostLease;
use super::linearizable::{self, Budget, HistoryVerdict, LockAction, OperationOutcome, Recorder};
use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::RunState;
use super::table::Table;
use super::verdict::Verdict;
use locklab_contract::contract::{
    Completion, Event, HostEvent, LeaseEvent, LockEvent, Mode, Observation, Role, Semantics,
    ServerView, Sharing, WorkEvent,
};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner, ServerId};
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};

/// The first id in the order of nodes, where a range over all nodes starts.
const FIRST: NodeId = NodeId::Server(ServerId(0));

/// Watches `linearizable`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Linearizable {
    recorder: Recorder,
    reentrant: bool,
    /// The owner whose lease each server last changed for each lock, with true if the lease began
    /// and false if it ended. An end is forgotten once its owner asks again.
    leases: BTreeMap<(LockId, NodeId), (Owner, bool)>,
    leaders: Leaders,
    /// The first change of a server's account that no process called for.
    unasked: FirstViolation,
    /// The first owner that was granted each lock.
    first: Table<Option<Owner>>,
    /// Set once some lock was granted to two owners, or again to an owner that had lost it.
    contended: bool,
    /// Processes that were told that a lock is lost and have not got it since.
    lost: BTreeMap<(Owner, LockId), LostLease>,
    /// The open operation of each process on each lock.
    open: BTreeMap<(Owner, LockId), LockAction>,
    /// Processes that are owed an answer for which their application no longer waits.
    owed: BTreeSet<(Owner, LockId)>,
    late_copies: LateCopies,
}

impl Linearizable {
    /// Creates a monitor for a lock of these semantics.
    pub(super) fn of(semantics: Semantics) -> Self {
        Self::within(semantics, Budget::OF_A_RUN)
    }

    /// Creates a monitor that may search within this budget.
    pub(super) fn within(semantics: Semantics, budget: Budget) -> Self {
        let reentrant = semantics.reentrant;
        let semantics = linearizable::MutexSemantics {
            reentrant,
            // Who shares a lock may have no token: readers of a lock manager have none.
            fenced: semantics.fenced && semantics.sharing == Sharing::Alone,
            busy_means_held: false,
            sharing: semantics.sharing,
            converts: semantics.converts,
        };
        Self {
            recorder: Recorder::new(semantics, budget),
            reentrant,
            leases: BTreeMap::new(),
            leaders: Leaders::default(),
            unasked: FirstViolation::default(),
            first: Table::default(),
            contended: false,
            lost: BTreeMap::new(),
            open: BTreeMap::new(),
            owed: BTreeSet::new(),
            late_copies: LateCopies::default(),
        }
    }

    fn works(&mut self, at: Time, process: Owner, event: WorkEvent, run: &RunState) {
        let (lock, action) = match event {
            WorkEvent::Acquires { lock } => {
                (lock, LockAction::acquire_in(run.modes.asked(process.client, lock)))
            }
            WorkEvent::Releases { lock } => (lock, LockAction::Release),
            WorkEvent::Checked { .. }
            | WorkEvent::Acknowledged { .. }
            | WorkEvent::Chooses { .. }
            | WorkEvent::Arrived { .. }
            | WorkEvent::Begins
            | WorkEvent::Due { .. }
            | WorkEvent::Runs { .. }
            | WorkEvent::Skips { .. }
            | WorkEvent::ContinuesAfterLoss { .. }
            | WorkEvent::StopsAfterLoss { .. } => return,
        };
        // A client that has lost a lock and asks for it again may still have a release of its own
        // in flight, which ends its old hold at the servers.
        if action == LockAction::Release {
            self.take_lost(process, lock);
        } else {
            self.forget(lock, process, false);
            self.late_copies.forget(process, lock);
        }
        if self.open.insert((process, lock), action).is_some() {
            self.owed.insert((process, lock));
            self.recorder.returned(process, lock, OperationOutcome::Unknown, at.0);
        }
        self.recorder.called(process, lock, action, at.0);
    }

    /// Takes the state of a lost lease whose owner is granted the lock or releases it. That concerns
    /// only one level of a reentrant hold, and the client may still release the others on its own.
    fn take_lost(&mut self, process: Owner, lock: LockId) -> Option<LostLease> {
        let lost = self.lost.remove(&(process, lock))?;
        if self.reentrant && lost != LostLease::Gone {
            self.lost.insert((process, lock), LostLease::Nested);
        }
        Some(lost).filter(|lost| *lost != LostLease::Nested)
    }

    /// Forgets the servers that have ended a lease of this owner on this lock, or those that have not. Only
    /// this lock is searched: clients ask all the time, and there may be many locks.
    fn forget(&mut self, lock: LockId, process: Owner, that_owns: bool) {
        let of_lock = self.leases.range((lock, FIRST)..);
        let of_lock = of_lock.take_while(|((of, _), _)| *of == lock);
        let meant = of_lock.filter(|(_, known)| **known == (process, that_owns));
        let meant: Vec<(LockId, NodeId)> = meant.map(|(of, _)| *of).collect();
        for of in meant {
            self.leases.remove(&of);
        }
    }

    /// Forgets the grants to owners that have a lock no more by the account of all servers: one that freed it may have been
    /// another server than the one that gave it, and led after that one.
    fn disowned(&mut self, lock: LockId, owners: &[Owner]) {
        let of_lock = self.leases.range((lock, FIRST)..).take_while(|((of, _), _)| *of == lock);
        let gone = of_lock.filter(|(_, (owner, owns))| *owns && !owners.contains(owner));
        let gone: Vec<(LockId, NodeId)> = gone.map(|(of, _)| *of).collect();
        for of in gone {
            self.leases.remove(&of);
        }
    }

    /// Records the end of a lease of which its owner has no more use.
    fn ended(&mut self, at: Time, owner: Owner, lock: LockId) {
        self.lost.entry((owner, lock)).and_modify(|lease| *lease = LostLease::Gone);
        self.recorder.lease_ended(owner, lock, at.0);
    }

    fn on_lock_event(&mut self, at: Time, process: Owner, event: LockEvent, run: &RunState) {
        let (lock, outcome) = match event {
            LockEvent::Granted { lock, token } => {
                self.late_copies.granted(at, process.client);
                let lost = self.take_lost(process, lock);
                let first = self.first.at(lock.index());
                if run.keeps_out(process.client, lock) {
                    first.get_or_insert(process);
                }
                self.contended |= lost.is_some() || first.is_some_and(|first| first != process);
                // The earlier hold never ended, so this acquire leaves the lock as it is.
                let resumes = lost == Some(LostLease::Resumed) && run.owns(process, lock);
                (lock, if resumes { OperationOutcome::Fail } else { OperationOutcome::Ok(token) })
            }
            LockEvent::Refused { lock, definite } if definite => (lock, OperationOutcome::Fail),
            LockEvent::Refused { lock, .. } => (lock, OperationOutcome::Unknown),
            LockEvent::Released { lock, outcome } => match outcome {
                Completion::Done if self.late_copies.explain_release(process, lock) => {
                    (lock, OperationOutcome::Unknown)
                }
                Completion::Done => (lock, OperationOutcome::Ok(None)),
                Completion::Failed => (lock, OperationOutcome::Fail),
                Completion::Unknown => (lock, OperationOutcome::Unknown),
            },
            LockEvent::Lost { lock } => {
                // The account can lag behind the server that has made the grant.
                let mut of_lock =
                    self.leases.range((lock, FIRST)..).take_while(|it| it.0.0 == lock);
                let is_reported = of_lock.any(|it| *it.1 == (process, true));
                let is_kept = is_reported || run.owns(process, lock) || run.a_server_is_down();
                let lease = match is_kept {
                    true if run.nests_read(process.client, lock) => LostLease::Downgrading,
                    true => LostLease::Kept,
                    false => LostLease::Gone,
                };
                self.lost.insert((process, lock), lease);
                self.recorder.lease_is_over(process, lock, at.0);
                return;
            }
            // To ask who has a lock is no operation on it.
            LockEvent::Confirmed { .. } => return,
        };
        if self.open.remove(&(process, lock)).is_none() && self.owed.remove(&(process, lock)) {
            return;
        }
        self.recorder.returned(process, lock, outcome, at.0);
        if let LockEvent::Released { .. } = event {
            self.recorder.lease_is_over(process, lock, at.0);
        }
    }

    fn crashed(&mut self, at: Time, client: ClientId, run: &RunState) {
        // A release that the client sent on its own may still be in flight.
        self.lost.retain(|(owner, _), lease| {
            owner.client != client || !matches!(lease, LostLease::Expired | LostLease::Gone)
        });
        self.owed.retain(|(owner, _)| owner.client != client);
        self.late_copies.crashed(client);
        self.open.retain(|(owner, _), _| owner.client != client);
        self.recorder.crashed(run.life(client), at.0);
    }

    /// Tracks what the servers do with a lease that its owner considers lost.
    fn follow_lost_lease(&mut self, event: LeaseEvent, run: &RunState) {
        let (key, next) = match event {
            LeaseEvent::Expired { lock, owner } => ((owner, lock), LostLease::Expired),
            LeaseEvent::Granted { lock, owner, .. } => ((owner, lock), LostLease::Regranted),
            LeaseEvent::Renewed { lock, owner, .. }
                if !self.reentrant
                    && run.owns(owner, lock)
                    && self.open.get(&(owner, lock)).is_some_and(|open| open.acquires()) =>
            {
                ((owner, lock), LostLease::Resumed)
            }
            _ => return,
        };
        match self.lost.get_mut(&key) {
            Some(LostLease::Regranted) if next == LostLease::Resumed => {}
            Some(LostLease::Expired | LostLease::Nested | LostLease::Gone) | None => {}
            Some(LostLease::Downgrading) if next != LostLease::Expired => {}
            Some(lease) => *lease = next,
        }
    }

    /// Judges a change of a server's account: a server must not grant a lock again to the owner
    /// that has it, nor renew a lease that it has ended. This counts only if the same server made
    /// the last change, and the account of all servers still agrees with that.
    fn leased(&mut self, at: Time, server: NodeId, event: LeaseEvent, run: &RunState) {
        let lock = event.lock();
        let before = self.leases.get(&(lock, server)).copied();
        self.follow_lost_lease(event, run);
        self.late_copies.observe(server, event, run);
        self.leaders.reported(server);
        let (owner, owns) = match event {
            LeaseEvent::Granted { owner, .. } => {
                let has = before == Some((owner, true)) && run.owns(owner, lock);
                if has && !self.reentrant {
                    let reason =
                        format!("{server} granted {lock} to {owner}, which already owned it");
                    self.unasked.set(at, reason);
                }
                // One step may end a lease and give the lock to the same owner anew: then the account shows no change.
                // Any other grant ends nothing: such an end could be ordered after the acquire, and make room for another.
                let asks = self.open.get(&(owner, lock)).is_some_and(|open| open.acquires());
                let has_expired = self.lost.get(&(owner, lock)) == Some(&LostLease::Expired);
                if has_expired && asks && run.owns(owner, lock) {
                    self.ended(at, owner, lock);
                }
                (owner, true)
            }
            // A deposed leader that is far behind still reports renewals of a lease that another one has ended.
            LeaseEvent::Renewed { owner, .. } if before.is_none() && !run.owns(owner, lock) => {
                return;
            }
            LeaseEvent::Renewed { owner, .. } => {
                if before == Some((owner, false)) && !run.owns(owner, lock) {
                    let reason =
                        format!("{server} renewed {owner}'s lease on {lock} after it had expired");
                    self.unasked.set(at, reason);
                }
                (owner, true)
            }
            LeaseEvent::Released { owner, .. } | LeaseEvent::Expired { owner, .. }
                if !self.open.get(&(owner, lock)).is_some_and(|open| open.acquires()) =>
            {
                (owner, false)
            }
            _ => {
                self.leases.remove(&(lock, server));
                return;
            }
        };
        self.leases.insert((lock, server), (owner, owns));
    }
}

impl Watches for Linearizable {
    const KEEPS_HISTORY: bool = true;

    fn new(settings: MonitorSettings) -> Self {
        Self::of(settings.semantics)
    }

    fn look(&mut self, _: Time, servers: &dyn ServerView, stepped: ServerId) {
        if self.leaders.takes_office(stepped, || servers.in_role(Role::Leader).contains(&stepped)) {
            self.leases.retain(|(_, at), _| *at != NodeId::Server(stepped));
        }
    }
}

impl Monitor for Linearizable {
    fn observe(&mut self, at: Time, seen: &Observation, run: &RunState) {
        if let Event::Lease(event) = &seen.event {
            self.leased(at, seen.node, *event, run);
        }
        match (&seen.event, seen.node) {
            (Event::Work(event), NodeId::Client(client)) => {
                self.works(at, run.life(client), *event, run);
            }
            (Event::Lock(event), NodeId::Client(client)) => {
                self.on_lock_event(at, run.life(client), *event, run);
            }
            (Event::Host(HostEvent::Crashed), NodeId::Client(client)) => {
                self.crashed(at, client, run);
            }
            // From now on, what is left on its disk counts.
            (Event::Host(HostEvent::Crashed), server) => {
                self.leases.retain(|(_, at), _| *at != server);
            }
            (Event::LeaseEnded { lock, owner }, _) => {
                // A server that has not led since has not said so, and may grant the lock to that owner again.
                self.forget(*lock, *owner, true);
                // Only an owner that knows nothing of it may still give the lock back.
                let holds = run.believes(*owner, *lock);
                if holds || self.open.get(&(*owner, *lock)) == Some(&LockAction::Release) {
                    self.recorder.lease_ran_out(*owner, *lock, at.0);
                    self.late_copies.expired(*owner, *lock);
                } else {
                    self.ended(at, *owner, *lock);
                }
            }
            (Event::Owners { lock, owners }, _) => self.disowned(*lock, owners),
            (Event::Modes { lock, owners }, _) => {
                for (owner, _) in owners.iter().filter(|(_, mode)| *mode == Mode::READ) {
                    if self.lost.get(&(*owner, *lock)) == Some(&LostLease::Downgrading) {
                        self.ended(at, *owner, *lock);
                    }
                }
            }
            (Event::Lease(LeaseEvent::Released { lock, owner, by }), _)
                if owner == by
                    && self.lost.contains_key(&(*owner, *lock))
                    && !run.believes(*owner, *lock) =>
            {
                self.ended(at, *owner, *lock);
            }
            _ => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.unasked.is_set() || matches!(self.recorder.answer(), HistoryVerdict::Broken { .. })
    }

    fn verdict(&self, end: Time, _: &RunState) -> Verdict {
        if self.unasked.is_set() {
            return self.unasked.verdict_unless(None);
        }
        match self.recorder.clone().finish(end.0) {
            HistoryVerdict::Broken { at, reason, .. } => Verdict::broken(Time(at), reason),
            HistoryVerdict::Unknown { reason } => Verdict::Unknown { reason },
            HistoryVerdict::Fits if self.contended => Verdict::Held,
            HistoryVerdict::Fits => {
                Verdict::not_exercised("no exclusive lock passed from one client to another")
            }
        }
    }
}
