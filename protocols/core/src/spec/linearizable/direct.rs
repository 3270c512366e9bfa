//! Checks a history without a search, in one sweep that assigns an instant to each operation.
//!
//! The sweep grants the lock at the acquire's return, frees it at the release's call (or when the
//! lease expiry starts), and ignores acquires of unknown outcome. This leaves the *core* of each
//! critical section, the shortest hold that the history allows. Overlapping cores prove that no
//! linearization exists, and disjoint cores are one (see the lemma in the parent module).
//!
//! This is exact if the effect of each operation is unambiguous. Otherwise the sweep leaves the
//! lock to the search, which happens when:
//!
//! - a release may depend on an acquire of unknown outcome, or a later hold may be ended by a
//!   release of unknown outcome that an earlier hold did not need;
//! - a lease expiry overlaps an acquire by its owner, or a release that it may have preceded;
//! - a release of unknown outcome is repeated, or belongs to a nested hold;
//! - an acquire returns at the instant of its owner's next call, or a grant whose token does not
//!   increase may be nested in a hold of unknown outcome;
//! - a failed acquire implies that the lock was held;
//! - a holder may acquire the lock in another mode, perhaps by an acquire of unknown outcome.
//!
//! Only the rule for which cores conflict depends on how the lock is shared ([`cores`]).

mod cores;

use super::explain::Cause;
use super::history::{Event, Layout, LockAction, LockOperation, OperationOutcome};
use super::mutex::MutexSemantics;
use cores::{Cores, OneCore, SharedCores};
use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::{Owner, Token};

/// The result of the sweep.
#[derive(Debug)]
pub(super) struct Swept {
    /// The position of the first event after which nothing fits, and the rule that it breaks.
    pub(super) broken: Option<(usize, Cause)>,
    /// The numbers of the locks that need the search, in ascending order.
    pub(super) handed_over: Vec<u32>,
}

/// The state of one process at one lock.
#[derive(Clone, Default)]
struct Standing {
    /// The number of releases that end its hold; 0 without a hold.
    depth: u32,
    /// Its operation between call and return; those of unknown outcome are not kept.
    open: Option<u32>,
    /// Set while a release is open that was called during a hold.
    closing: bool,
    /// Set after a release of unknown outcome during a hold, until its next grant or the end of its
    /// lease.
    maybe_released: bool,
    /// Set while a release of unknown outcome that no hold needed may still take effect.
    spare_release: bool,
    /// Set while an acquire of unknown outcome may still take effect.
    spare_acquire: bool,
    /// Set once the end of its lease has begun during its hold.
    lost: bool,
    /// The number of ends of its lease that have begun and not returned.
    ending: u32,
}

/// The state of one lock.
#[derive(Clone, Default)]
struct Lock<C> {
    cores: C,
    /// The largest token granted.
    newest: Option<Token>,
    handed_over: bool,
}

/// The reason why the sweep stops with a lock.
enum Stop {
    Broken(Cause),
    HandOver,
}

/// Sweeps over a history and stops at the first event after which nothing fits.
pub(super) fn sweep(
    operations: &[LockOperation],
    layout: &Layout,
    semantics: MutexSemantics,
) -> Swept {
    match semantics.sharing {
        Sharing::Alone => sweep_over::<OneCore>(operations, layout, semantics),
        // Tokens are judged only where one owner has the lock at once.
        Sharing::Modes | Sharing::Permits(_) => {
            let semantics = MutexSemantics { fenced: false, ..semantics };
            sweep_over::<SharedCores>(operations, layout, semantics)
        }
    }
}

fn sweep_over<C: Cores>(
    operations: &[LockOperation],
    layout: &Layout,
    semantics: MutexSemantics,
) -> Swept {
    let mut sweep = Sweep::<C> {
        operations,
        semantics,
        standings: vec![Standing::default(); layout.places],
        locks: vec![Lock::default(); layout.locks.len()],
    };
    let mut broken = None;
    for (position, event) in layout.events.iter().enumerate() {
        let index = event.operation as usize;
        let (lock, place) = (layout.lock[index] as usize, layout.place[index] as usize);
        if sweep.locks[lock].handed_over {
            continue;
        }
        match sweep.event(*event, lock, place) {
            Ok(()) => {}
            Err(Stop::HandOver) => sweep.locks[lock].handed_over = true,
            Err(Stop::Broken(cause)) => {
                broken = Some((position, cause));
                break;
            }
        }
    }
    let handed_over = (0..).zip(&sweep.locks).filter(|(_, lock)| lock.handed_over);
    Swept { broken, handed_over: handed_over.map(|(number, _)| number).collect() }
}

struct Sweep<'a, C> {
    operations: &'a [LockOperation],
    semantics: MutexSemantics,
    standings: Vec<Standing>,
    locks: Vec<Lock<C>>,
}

impl<C: Cores> Sweep<'_, C> {
    fn event(&mut self, event: Event, lock: usize, place: usize) -> Result<(), Stop> {
        let operation = &self.operations[event.operation as usize];
        let unknown = operation.outcome == OperationOutcome::Unknown;
        match (operation.action, event.returns) {
            (LockAction::LeaseEnded, _) if unknown => Err(Stop::HandOver),
            (LockAction::LeaseEnded, false) => self.lease_ends(operation, lock, place),
            (LockAction::LeaseEnded, true) => {
                let standing = &mut self.standings[place];
                standing.ending -= 1;
                if standing.lost && !standing.closing {
                    standing.lost = false;
                    standing.depth = 0;
                }
                Ok(())
            }
            (_, true) if self.standings[place].open != Some(event.operation) => Ok(()),
            (_, true) => self.returned(operation, lock, place),
            (_, false) => {
                self.close_what_touches(lock, place)?;
                match operation.action {
                    action if action.acquires() => self.acquire_called(operation, place)?,
                    _ => self.release_called(operation, lock, place)?,
                }
                self.standings[place].open = (!unknown).then_some(event.operation);
                Ok(())
            }
        }
    }

    /// Ends the open operation of a process that calls its next one: both happen at one moment, and
    /// the return comes first, although the order of events has it later.
    fn close_what_touches(&mut self, lock: usize, place: usize) -> Result<(), Stop> {
        let Some(open) = self.standings[place].open else {
            return Ok(());
        };
        let operation = &self.operations[open as usize];
        let granted = matches!(operation.outcome, OperationOutcome::Ok(_));
        if operation.action.acquires() && granted {
            return Err(Stop::HandOver);
        }
        // A violation belongs to the return, which is still to come.
        self.returned(operation, lock, place).map_err(|_| Stop::HandOver)
    }

    fn acquire_called(&mut self, operation: &LockOperation, place: usize) -> Result<(), Stop> {
        let standing = &mut self.standings[place];
        if self.semantics.converts && (standing.depth > 0 || standing.spare_acquire) {
            return Err(Stop::HandOver);
        }
        match operation.outcome {
            OperationOutcome::Unknown => standing.spare_acquire = true,
            OperationOutcome::Fail if self.semantics.busy_means_held => return Err(Stop::HandOver),
            OperationOutcome::Fail => {}
            OperationOutcome::Ok(_) => {
                let unclear = standing.maybe_released && self.semantics.reentrant;
                if standing.ending > 0 || standing.spare_release || unclear {
                    return Err(Stop::HandOver);
                }
            }
        }
        Ok(())
    }

    fn release_called(
        &mut self,
        operation: &LockOperation,
        lock: usize,
        place: usize,
    ) -> Result<(), Stop> {
        let standing = &mut self.standings[place];
        let unknown = operation.outcome == OperationOutcome::Unknown;
        if standing.maybe_released || standing.lost {
            return Err(Stop::HandOver);
        }
        match standing.depth {
            0 if unknown => standing.spare_release = true,
            0 => {}
            depth => {
                if unknown && depth > 1 {
                    return Err(Stop::HandOver);
                }
                standing.maybe_released = unknown;
                standing.closing = !unknown;
                self.locks[lock].cores.release(operation.process, depth);
            }
        }
        Ok(())
    }

    fn returned(
        &mut self,
        operation: &LockOperation,
        lock: usize,
        place: usize,
    ) -> Result<(), Stop> {
        let standing = &mut self.standings[place];
        standing.open = None;
        match (operation.action, operation.outcome) {
            (action, OperationOutcome::Ok(token)) if action.acquires() => {
                self.granted(operation.process, action.mode(), token, lock, place)
            }
            (LockAction::Release, OperationOutcome::Ok(_)) if standing.closing => {
                standing.closing = false;
                standing.depth -= 1;
                if standing.lost && (standing.ending == 0 || standing.depth == 0) {
                    standing.lost = false;
                    standing.depth = 0;
                }
                Ok(())
            }
            (LockAction::Release, OperationOutcome::Ok(_)) if standing.spare_acquire => {
                Err(Stop::HandOver)
            }
            (LockAction::Release, OperationOutcome::Ok(_)) => {
                Err(Stop::Broken(Cause::NotHolder { holder: self.locks[lock].cores.holder() }))
            }
            (LockAction::Release, OperationOutcome::Fail) if standing.closing && standing.lost => {
                Err(Stop::HandOver)
            }
            (LockAction::Release, OperationOutcome::Fail) if standing.closing => {
                Err(Stop::Broken(Cause::StillHeld))
            }
            _ => Ok(()),
        }
    }

    fn granted(
        &mut self,
        process: Owner,
        mode: Mode,
        token: Option<Token>,
        lock: usize,
        place: usize,
    ) -> Result<(), Stop> {
        let standing = &mut self.standings[place];
        let lock = &mut self.locks[lock];
        if standing.maybe_released {
            standing.maybe_released = false;
            standing.depth = 0;
        }
        if let Some(cause) = lock.cores.in_the_way(self.semantics, process, mode, standing.depth) {
            return Err(Stop::Broken(cause));
        }
        if let (true, Some(token)) = (self.semantics.fenced, token) {
            let nested = standing.depth > 0;
            let grows = |newest| newest < token || (nested && newest == token);
            if !lock.newest.is_none_or(grows) {
                let nestable = self.semantics.reentrant && standing.spare_acquire;
                return Err(if nestable { Stop::HandOver } else { Stop::Broken(Cause::Token) });
            }
            lock.newest = Some(token);
        }
        standing.depth += 1;
        lock.cores.grant(process, mode);
        Ok(())
    }

    fn lease_ends(
        &mut self,
        operation: &LockOperation,
        lock: usize,
        place: usize,
    ) -> Result<(), Stop> {
        let standing = &mut self.standings[place];
        let open = standing.open.map(|open| self.operations[open as usize].action);
        if open.is_some_and(LockAction::acquires) {
            return Err(Stop::HandOver);
        }
        standing.ending += 1;
        if standing.depth == 0 {
            return Ok(());
        }
        // Either of the two may have ended the hold, so the release may still take effect later.
        standing.spare_release |= standing.maybe_released;
        standing.maybe_released = false;
        standing.lost = true;
        self.locks[lock].cores.end(operation.process);
        Ok(())
    }
}

#[cfg(test)]
mod tests;
