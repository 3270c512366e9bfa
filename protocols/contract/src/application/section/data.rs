//! The work of a critical section on the storage: read, check the locks, write.

use super::{AppOutput, AppTimer, Application, Choice, Held, Phase};
use crate::application::purpose::Purpose;
use crate::contract::{Clock, WorkEvent};
use crate::id::NodeId;
use crate::storage::{Request, StorageMessage, StorageOperation, StorageReply};
use std::time::Duration;

impl Application {
    /// Checks the ownership of the held lock at this position, and decides to write once all locks
    /// are confirmed. A lock that was reported as lost is not checked.
    pub(super) fn ask_owner(&mut self, position: usize, out: &mut AppOutput) {
        match self.held.get(position) {
            Some(held) if held.believed => {
                self.phase = Phase::Asking(position);
                out.asks = Some(held.lock);
            }
            Some(_) => self.stop(out),
            None => self.check(out),
        }
    }

    /// Checks that it holds its locks and decides to write. The loss of a lock would have ended the
    /// section before this point, unless the workload ignores losses.
    pub(super) fn check(&mut self, out: &mut AppOutput) {
        for held in &self.held {
            let Held { lock, read, believed, .. } = *held;
            if believed {
                out.effects.notify(WorkEvent::Checked { lock });
            }
            // A client that ignores a loss still takes the payment.
            if self.workload.purpose == Some(Purpose::Payment) {
                out.effects.notify(WorkEvent::Runs { lock, number: read.0 });
            }
        }
        self.phase = Phase::Committed;
        out.effects.arm(AppTimer::Write, Clock::Monotonic, Duration::ZERO);
    }

    pub(super) fn ask_storage(&mut self, phase: Phase, out: &mut AppOutput) {
        self.phase = phase;
        let (Phase::Reading(position) | Phase::Writing(position)) = phase else {
            return;
        };
        let held = self.held[position];
        let operation = match phase {
            Phase::Writing(_) => StorageOperation::Write { based_on: held.read },
            _ => StorageOperation::Read,
        };
        self.requests += 1;
        let (owner, number) = (self.me, self.requests);
        let request = Request { owner, number, lock: held.lock, token: held.token, operation };
        self.request = Some(request);
        self.repeat(out);
    }

    pub(super) fn repeat(&mut self, out: &mut AppOutput) {
        let Some(request) = self.request else { return };
        out.effects.send(NodeId::Storage, StorageMessage::Request(request));
        out.effects.arm(AppTimer::Repeat, Clock::Monotonic, self.workload.storage_timeout);
    }

    pub(super) fn answered(&mut self, reply: StorageReply, out: &mut AppOutput) {
        self.request = None;
        out.effects.disarm(AppTimer::Repeat);
        let last = self.held.len().saturating_sub(1);
        match (self.phase, reply) {
            (Phase::Reading(position), StorageReply::Value(version)) => {
                self.held[position].read = version;
                if position < last {
                    self.ask_storage(Phase::Reading(position + 1), out);
                } else {
                    self.phase = Phase::Working;
                    let has_worked =
                        self.reads == Some(false) && self.upgrades == Choice::Made(true);
                    let hold = if has_worked { Duration::ZERO.into() } else { self.workload.hold };
                    out.effects.arm(AppTimer::Worked, Clock::Monotonic, hold);
                }
            }
            (Phase::Writing(position), StorageReply::Written(version)) => {
                let lock = self.held[position].lock;
                out.effects.notify(WorkEvent::Acknowledged { lock, version });
                if position < last {
                    self.ask_storage(Phase::Writing(position + 1), out);
                } else if self.downgrades_now() {
                    self.request_read_mode(lock, out);
                } else {
                    self.stop(out);
                }
            }
            // A stale token: another client has the lock by now.
            _ => self.stop(out),
        }
    }
}
