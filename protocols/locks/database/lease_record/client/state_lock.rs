//! Terraform's state lock: a record that is created if absent, and never expires.
//!
//! A failed attempt is retried with exponential backoff, as with `-lock-timeout`. An unlock takes
//! two requests: it reads the lock ID, and then deletes whatever record exists.

use super::{RecordClient, RecordStage, RecordTimer};
use crate::lease_record::{
    ConditionalWrite, LeaseRecord, RecordHolder, RecordMessage, WriteCondition,
};
use locklab_contract::prelude::*;

/// The wait after the first attempt that finds the state locked (`LockWithContext`).
const FIRST_POLL: Duration = Duration::from_secs(1);

const LONGEST_POLL: Duration = Duration::from_secs(16);

/// How often the SDK sends a request if the connection is refused (`max_retries`).
const SDK_ATTEMPTS: u32 = 5;

/// The state that only this lock needs.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct StateLocks {
    /// The locks whose unlock is still reading the lock ID.
    verifying: BTreeSet<LockId>,
    /// The wait before the latest attempt to take each lock. The first attempt has none.
    polls: BTreeMap<LockId, Duration>,
    /// How often the current request of each unlock was sent since the connection was reset.
    attempts: BTreeMap<LockId, u32>,
    /// The locks whose record this client may have left behind.
    pub(super) stranded: BTreeSet<LockId>,
}

impl RecordClient {
    pub(super) fn step_state_lock(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.lock(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.unlock(lock, fx),
            Input::Message {
                body: RecordMessage::Record(lock, record, Some((write, is_done))),
                ..
            } => {
                self.is_reset = false;
                self.written(lock, record, write, is_done, fx);
            }
            Input::Message { body: RecordMessage::Verified(lock, holder, matches), .. } => {
                self.is_reset = false;
                self.verified(lock, holder, matches, fx);
            }
            Input::Message { body: RecordMessage::Reset, .. } => self.is_reset = true,
            Input::Fired(RecordTimer::Next(lock)) => match self.locks.get(&lock) {
                Some(RecordStage::Watches { .. }) => self.attempt(lock, fx),
                _ => self.send_request(lock, fx),
            },
            Input::Fired(RecordTimer::ReleaseTimeout(lock)) => {
                if let Some(RecordStage::Returns(..)) = self.locks.get(&lock) {
                    self.abandon_unlock(lock, fx);
                }
            }
            _ => {}
        }
    }

    fn lock(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.locks.contains_key(&lock) {
            return fx.notify(LockEvent::Refused { lock, definite: true });
        }
        self.attempt(lock, fx);
    }

    fn attempt(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.change_identity(lock);
        self.locks.insert(lock, RecordStage::Takes(0));
        self.send_request(lock, fx);
    }

    fn unlock(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(RecordStage::Holds { version, .. }) = self.locks.get(&lock).copied() else {
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
        };
        self.locks.insert(lock, RecordStage::Returns(version, false));
        self.state_locks.verifying.insert(lock);
        if let Some(timeout) = self.settings.release_timeout {
            fx.arm(RecordTimer::ReleaseTimeout(lock), Clock::Monotonic, timeout);
        }
        self.send_request(lock, fx);
    }

    /// Returns the request that awaits a reply, if any.
    fn pending_request(&self, lock: LockId) -> Option<RecordMessage> {
        let me = self.holder(lock);
        let (holder, condition) = match self.locks.get(&lock)? {
            RecordStage::Watches { .. } | RecordStage::Holds { .. } => return None,
            RecordStage::Takes(_) => (Some(me), WriteCondition::Absent),
            RecordStage::Returns(..) if self.state_locks.verifying.contains(&lock) => {
                return Some(RecordMessage::Verify(lock, me));
            }
            RecordStage::Returns(..) => (None, WriteCondition::Unconditional(me)),
        };
        let write = ConditionalWrite { holder, condition, ..ConditionalWrite::default() };
        Some(RecordMessage::Write(lock, write))
    }

    /// Sends the pending request. After a reset, an unlock has only the SDK's attempts, with a random
    /// wait of up to 2ⁿ s after the nth.
    fn send_request(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(request) = self.pending_request(lock) else { return };
        let mut wait = Span::from(self.settings.repeat());
        if self.is_reset && matches!(self.locks.get(&lock), Some(RecordStage::Returns(..))) {
            let attempts = self.state_locks.attempts.entry(lock).or_default();
            *attempts += 1;
            match *attempts {
                ..SDK_ATTEMPTS => {
                    wait = (Duration::ZERO..=Duration::from_secs(1 << *attempts)).into()
                }
                SDK_ATTEMPTS => {}
                _ => return self.abandon_unlock(lock, fx),
            }
        }
        fx.send(ServerId(1), request);
        fx.arm(RecordTimer::Next(lock), Clock::Monotonic, wait);
    }

    fn written(
        &mut self,
        lock: LockId,
        LeaseRecord { version, holder, .. }: LeaseRecord,
        write: ConditionalWrite,
        is_done: bool,
        fx: &mut Effects<Self>,
    ) {
        if self.pending_request(lock) != Some(RecordMessage::Write(lock, write)) {
            return;
        }
        self.state_locks.stranded.remove(&lock);
        if write.holder.is_none() {
            self.end_unlock(lock, Completion::Done, fx);
        } else if is_done {
            self.state_locks.polls.remove(&lock);
            self.locks
                .insert(lock, RecordStage::Holds { version, rests_on: version, renews: false });
            fx.disarm(RecordTimer::Next(lock));
            fx.notify(LockEvent::Granted { lock, token: None });
        } else {
            if holder.is_some_and(|holder| holder.owner.client == self.me.client) {
                self.state_locks.stranded.insert(lock);
            }
            self.locks.insert(lock, RecordStage::Watches { seen: None, stale: false });
            let poll = self.state_locks.polls.entry(lock).or_default();
            *poll = (*poll * 2).clamp(FIRST_POLL, LONGEST_POLL);
            fx.arm(RecordTimer::Next(lock), Clock::Monotonic, *poll);
        }
    }

    fn verified(
        &mut self,
        lock: LockId,
        holder: RecordHolder,
        matches: bool,
        fx: &mut Effects<Self>,
    ) {
        if self.pending_request(lock) != Some(RecordMessage::Verify(lock, holder)) {
            return;
        }
        self.state_locks.verifying.remove(&lock);
        self.state_locks.attempts.remove(&lock);
        match matches {
            true => self.send_request(lock, fx),
            false => self.end_unlock(lock, Completion::Failed, fx),
        }
    }

    fn abandon_unlock(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.state_locks.stranded.insert(lock);
        self.end_unlock(lock, Completion::Unknown, fx);
    }

    fn end_unlock(&mut self, lock: LockId, outcome: Completion, fx: &mut Effects<Self>) {
        self.locks.remove(&lock);
        self.state_locks.verifying.remove(&lock);
        self.state_locks.attempts.remove(&lock);
        fx.disarm(RecordTimer::Next(lock));
        fx.disarm(RecordTimer::ReleaseTimeout(lock));
        fx.notify(LockEvent::Released { lock, outcome });
    }
}
