//! Sends the calls of sessions, and handles the adapters' responses.

use super::start::{RESPONSE_TIMEOUT, with_stderr};
use super::{Client, Driver, seconds};
use crate::library_test::case::{LEASE, LOCKS, Nested, Phase, Session, Ticks};
use crate::library_test::history::{Call, CallKind, Entry, Failure, Outcome};
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::line_protocol::v2::{Details, Features, Line, Mode, Operation, Request};
use locklab_driver::line_protocol::{
    AdapterAnswer, AdapterEvent, AdapterLine, AdapterMessage, AdapterOperation, AdapterResult,
    ReleaseOutcome,
};
use std::collections::VecDeque;
use std::time::Duration;

/// How long a nested acquire may wait.
const NESTED_WAIT: Ticks = 100;

/// How long after a loss a lock is acquired again, so that the fault's effects have ended.
const REACQUIRE_DELAY: Ticks = LEASE + 100;

/// How long it is then held. Without renewal, it expires.
const REACQUIRED_HOLD: Ticks = 2600;

/// Builds a request with the version 2 fields that the adapter has declared.
pub(super) fn request(
    id: u64,
    kind: CallKind,
    lock: &str,
    wait: Duration,
    session: &Session,
    shared: bool,
    features: Features,
) -> Request {
    let lock = lock.to_owned();
    let operation = match kind {
        CallKind::Acquire | CallKind::NestedAcquire => {
            Operation::Base(AdapterOperation::Acquire { lock, wait_ms: wait.as_millis() as u64 })
        }
        CallKind::Check | CallKind::NestedCheck => {
            Operation::Base(AdapterOperation::Check { lock })
        }
        CallKind::Extend => Operation::Extend { lock },
        CallKind::Release | CallKind::NestedRelease => {
            Operation::Base(AdapterOperation::Release { lock })
        }
    };
    Request {
        id,
        operation,
        holder: features.concurrent.then_some(session.holder + 1),
        mode: features.modes.then_some(session.mode),
        shared: features.shared_objects.then_some(shared),
    }
}

impl Driver<'_> {
    /// Makes a session's next call if it is due.
    pub(super) fn advance(&mut self, index: usize) -> Result<(), RealError> {
        let (now, actor) = (self.now(), &self.actors[index]);
        let Some(&(due, kind)) = actor.script.front() else { return Ok(()) };
        if due > now || actor.pending.is_some() || self.is_queued(index) {
            return Ok(());
        }
        let client = actor.session.client;
        if self.omit_call(index) {
            return Ok(());
        }
        match self.clients[client] {
            Client::Running => self.call(index, kind),
            Client::Down => {
                self.inject_before_start(index);
                self.start(client)?;
            }
            Client::Paused | Client::Starting(_) => {}
        }
        Ok(())
    }

    fn start(&mut self, client: usize) -> Result<(), RealError> {
        self.lives[client] += 1;
        let init = self.setup.start(self.environment, client, self.lives[client])?;
        self.environment.send(client, &init);
        self.clients[client] = Client::Starting(self.now() + RESPONSE_TIMEOUT);
        let name = format!("c{}", client + 1);
        self.log(match self.lives[client] {
            1 => Entry::Call(name, "calls init".to_owned()),
            _ => Entry::Fault(name, "restarts".to_owned()),
        });
        Ok(())
    }

    /// Skips the remaining sessions of a client that cannot start, as during a server outage.
    pub(super) fn abandon(&mut self, client: usize, why: &str) {
        let text = with_stderr(self.environment, client, why);
        self.history.failed_starts.push(Failure { client, at: self.now(), text });
        let error = why.lines().next().unwrap_or_default();
        self.log(Entry::Call(format!("c{}", client + 1), format!("init fails ({error})")));
        self.environment.kill(self.slot(client));
        self.clients[client] = Client::Down;
        let actors = self.actors.iter_mut().filter(|actor| actor.session.client == client);
        actors.for_each(|actor| actor.script.clear());
    }

    fn call(&mut self, index: usize, kind: CallKind) {
        let (now, session) = (self.now(), &self.actors[index].session);
        let is_nested = matches!(kind, CallKind::NestedAcquire | CallKind::NestedRelease);
        let is_other = is_nested && session.nested == Some(Nested::OtherLock);
        let lock = if is_other { LOCKS[1] } else { session.lock() };
        let wait = match kind {
            CallKind::Acquire => self.history.records[index].wait,
            CallKind::NestedAcquire => self.history.ticks(NESTED_WAIT),
            _ => Duration::ZERO,
        };
        self.last_id += 1;
        let (id, features) = (self.last_id, self.profile.features);
        let request = request(id, kind, lock, wait, session, self.case.shared, features);
        let also = if is_other { Vec::new() } else { session.also.clone() };
        let names = also.iter().fold(lock.to_owned(), |all, name| format!("{all}, {name}"));
        let raises = session.raises && kind == CallKind::Release;
        self.environment.send_with(session.client, &request, &Details::new(also, raises));

        let mut text = format!("calls {}({names})", kind.name());
        if raises {
            text += " by raising an error in its critical section";
        }
        if matches!(kind, CallKind::Acquire | CallKind::NestedAcquire) {
            let mode = match (features.modes, session.mode) {
                (false, _) => "",
                (true, Mode::Read) => " for reading",
                (true, Mode::Write) => " for writing",
            };
            text += &format!("{mode}, waiting up to {}", seconds(wait));
        }
        self.log(Entry::Call(self.history.records[index].name.clone(), text));
        let call =
            Call { kind, asked: now, answered: None, outcome: Outcome::Pending, error: None };
        self.history.records[index].calls.push(call);
        let faults = self.history.disturbances.iter().map(|it| self.history.recovered(it));
        let overdue = faults.fold(now + wait * 3 / 2 + self.history.recovery(), Time::max);
        let actor = &mut self.actors[index];
        actor.script.pop_front();
        actor.pending = Some((id, overdue + self.history.lease));
        match kind {
            CallKind::Acquire => self.enter(index, Some(Phase::Acquire)),
            CallKind::Release => self.enter(index, Some(Phase::Release)),
            _ => {}
        }
    }

    pub(super) fn receive(&mut self, client: usize, line: Line) -> Result<(), RealError> {
        let AdapterAnswer { id, result } = match line.base {
            AdapterLine::Answer(answer) => answer,
            AdapterLine::Notice(notice) => {
                self.notify(client, &notice, line.holder);
                return Ok(());
            }
        };
        if matches!(self.clients[client], Client::Starting(_)) {
            match result {
                AdapterResult::Ready(_) => self.clients[client] = Client::Running,
                AdapterResult::Failed { why } => self.abandon(client, &why),
                _ => return Err(self.error(client, "it did not answer `init` with `ready`")),
            }
            return Ok(());
        }
        let index = self.actors.iter().position(|actor| {
            actor.session.client == client && actor.pending.is_some_and(|(it, _)| it == id)
        });
        let now = self.now();
        let call = index.and_then(|index| self.history.records[index].calls.last_mut());
        let (Some(index), Some(call)) = (index, call) else {
            let what = format!("it answered request {id}, which is not pending");
            return Err(self.error(client, &what));
        };
        let (outcome, error) = match line.is_cancelled {
            true => (Outcome::Cancelled, None),
            false => match outcome(call.kind, result) {
                Ok(outcome) => outcome,
                Err(problem) => return Err(self.error(client, &problem)),
            },
        };
        let text = describe(call.kind, outcome, error.as_deref());
        (call.answered, call.outcome, call.error) = (Some(now), outcome, error);
        let kind = call.kind;
        self.log(Entry::Call(self.history.records[index].name.clone(), text));
        self.actors[index].pending = None;
        self.proceed(index, kind, outcome);
        Ok(())
    }

    /// Decides what a session does after a call.
    fn proceed(&mut self, index: usize, kind: CallKind, outcome: Outcome) {
        match (kind, outcome) {
            (CallKind::Acquire, Outcome::Granted { .. }) => {
                self.actors[index].script = self.critical_section(&self.actors[index].session);
                self.enter(index, Some(Phase::Hold));
                (self.first_live..self.actors.len()).for_each(|it| self.schedule_recheck(it));
            }
            (CallKind::Release, Outcome::Cancelled) => {
                let now = self.now();
                let releases = self.history.records[index].calls_of(CallKind::Release).count();
                match releases <= self.actors[index].session.faults.len() {
                    true => self.actors[index].script.push_back((now, CallKind::Release)),
                    false => self.enter(index, None),
                }
            }
            (CallKind::Release, _) => match self.next_release(index) {
                Some(at) => self.actors[index].script.push_back((at, CallKind::Release)),
                None => self.enter(index, None),
            },
            (CallKind::Acquire, _) => self.enter(index, None),
            (CallKind::NestedAcquire, Outcome::Granted { .. }) => {
                let mut calls = vec![(Time::ZERO, CallKind::NestedRelease)];
                if self.actors[index].session.nested == Some(Nested::AfterLoss) {
                    let times = [self.after(REACQUIRED_HOLD), Time::ZERO];
                    calls.extend(times.map(|at| (at, CallKind::NestedCheck)));
                }
                if self.actors[index].session.nested == Some(Nested::Late) {
                    calls.push((Time::ZERO, CallKind::Check));
                }
                calls.into_iter().for_each(|call| self.actors[index].script.push_front(call));
            }
            (CallKind::Check | CallKind::Extend, Outcome::Held) => self.schedule_recheck(index),
            (CallKind::NestedAcquire | CallKind::NestedCheck | CallKind::NestedRelease, _) => {}
            (CallKind::Check | CallKind::Extend, Outcome::Lost) => self.react_to_loss(index),
            (CallKind::Check | CallKind::Extend, _) => self.release_now(index),
        }
    }

    /// The calls from a grant to its release.
    fn critical_section(&self, session: &Session) -> VecDeque<(Time, CallKind)> {
        let mut calls = vec![(0, CallKind::Check)];
        let nests = matches!(session.nested, Some(Nested::SameLock | Nested::OtherLock));
        calls.extend(nests.then_some((0, CallKind::NestedAcquire)));
        for (interval, most, kind) in [
            (session.extend_every, session.extensions, CallKind::Extend),
            (session.check_every, None, CallKind::Check),
        ] {
            let Some(interval) = interval else { continue };
            let times = (interval..session.hold).step_by(interval as usize);
            calls.extend(times.take(most.unwrap_or(usize::MAX)).map(|at| (at, kind)));
        }
        let last = match session.nested {
            Some(Nested::Late) => Some(CallKind::NestedAcquire),
            _ => (!session.skips_last_check).then_some(CallKind::Check),
        };
        calls.extend(last.map(|kind| (session.hold, kind)));
        calls.push((session.hold, CallKind::Release));
        calls.sort_by_key(|(at, _)| *at);
        calls.into_iter().map(|(at, kind)| (self.after(at), kind)).collect()
    }

    pub(super) fn release_now(&mut self, index: usize) {
        let script = &mut self.actors[index].script;
        script.retain(|(_, kind)| matches!(kind, CallKind::NestedRelease | CallKind::Release));
        script.iter_mut().for_each(|(at, _)| *at = Time::ZERO);
    }

    fn react_to_loss(&mut self, index: usize) {
        self.release_now(index);
        let mut nested = self.history.records[index].calls_of(CallKind::NestedAcquire);
        if self.actors[index].session.nested == Some(Nested::AfterLoss) && nested.next().is_none() {
            let at = self.after(REACQUIRE_DELAY);
            self.actors[index].script.push_front((at, CallKind::NestedAcquire));
        }
    }

    /// True if a session has begun its release, and is the only one that its client has started.
    fn has_just_released(&self, index: usize) -> bool {
        let (records, record) = (&self.history.records, &self.history.records[index]);
        let started =
            records.iter().filter(|it| it.client == record.client && !it.calls.is_empty());
        record.calls_of(CallKind::Release).next().is_some() && started.count() == 1
    }

    fn notify(&mut self, client: usize, notice: &AdapterMessage, holder: Option<u32>) {
        for index in 0..self.actors.len() {
            let (session, phase) = (&self.actors[index].session, self.actors[index].phase);
            let is_addressed = session.client == client
                && self.history.records[index].locks().any(|lock| lock == notice.lock)
                && holder.is_none_or(|holder| holder == session.holder + 1);
            let is_holding = phase == Some(Phase::Hold);
            if !is_addressed || !is_holding && !self.has_just_released(index) {
                continue;
            }
            let now = self.now();
            let text = match notice.event {
                AdapterEvent::Suspect => "is notified that the lock is in doubt",
                AdapterEvent::Lost => "is notified that the lock is lost",
            };
            let record = &mut self.history.records[index];
            match (notice.event, is_holding) {
                (AdapterEvent::Suspect, _) => _ = record.doubted.get_or_insert(now),
                (AdapterEvent::Lost, false) => _ = record.notified_after_release.get_or_insert(now),
                (AdapterEvent::Lost, true) => {
                    record.notified.get_or_insert(now);
                    self.react_to_loss(index);
                }
            }
            self.log(Entry::Call(self.history.records[index].name.clone(), text.to_owned()));
        }
    }
}

/// The outcome of a call and the library's error, or how the response violates the protocol.
fn outcome(kind: CallKind, result: AdapterResult) -> Result<(Outcome, Option<String>), String> {
    use CallKind::{Acquire, Check, Extend, NestedAcquire, NestedCheck, NestedRelease, Release};
    Ok(match (kind, result) {
        (Acquire | NestedAcquire, AdapterResult::Granted { token, valid_ms }) => {
            // The cap keeps sums of times in range.
            let valid = valid_ms.map(|it| Duration::from_millis(it.min(u32::MAX.into())));
            (Outcome::Granted { token, valid }, None)
        }
        (Acquire | NestedAcquire, AdapterResult::Refused { definite, why }) => {
            (Outcome::Refused { definite }, why)
        }
        (Check | NestedCheck | Extend, AdapterResult::Held) => (Outcome::Held, None),
        (Check | NestedCheck | Extend, AdapterResult::Lost) => (Outcome::Lost, None),
        (Check | NestedCheck | Extend, AdapterResult::Unknown { why }) => (Outcome::Unknown, why),
        (Release | NestedRelease, AdapterResult::Released { outcome, why }) => {
            (Outcome::Released(outcome), why)
        }
        (_, AdapterResult::Failed { why }) => {
            return Err(format!("`{}` failed: {why}", kind.name()));
        }
        (_, result) => {
            let result = serde_json::to_string(&result).unwrap_or_default();
            return Err(format!("{result} is not a valid response to `{}`", kind.name()));
        }
    })
}

fn describe(kind: CallKind, outcome: Outcome, error: Option<&str>) -> String {
    let result = match outcome {
        Outcome::Granted { token, valid } => {
            let token = token.map(|token| format!(", token {token}"));
            let valid = valid.map(|valid| format!(", valid for {}", seconds(valid)));
            &format!("granted{}{}", token.unwrap_or_default(), valid.unwrap_or_default())
        }
        Outcome::Refused { definite: true } => "refused",
        Outcome::Refused { definite: false } => "failed",
        Outcome::Held => "held",
        Outcome::Lost => "lost",
        Outcome::Released(ReleaseOutcome::Done) => "done",
        Outcome::Released(ReleaseOutcome::Failed) => "the lock was not held",
        Outcome::Unknown | Outcome::Released(ReleaseOutcome::Unknown) | Outcome::Pending => {
            "unknown"
        }
        Outcome::Cancelled => "cancelled",
    };
    let error = error.and_then(|error| error.lines().next()).map(|error| format!(" ({error})"));
    format!("{} returns: {result}{}", kind.name(), error.unwrap_or_default())
}
