//! Handles the responses and notifications of adapters.

use super::Host;
use super::client::{Ask, Next};
use crate::RealError;
use crate::environment::{AdapterFailure, AdapterOutput};
use crate::line_protocol::{
    AdapterAnswer, AdapterDescription, AdapterEvent, AdapterLine, AdapterMessage, AdapterResult,
    ReleaseOutcome,
};
use locklab_contract::contract::{Completion, Event, Input, LockEvent};
use locklab_contract::id::{LockId, NodeId, Token, Version};
use locklab_contract::storage::{Request, StorageMessage, StorageOperation, StorageReply};
use locklab_contract::time::Time;
use std::time::Duration;

/// The time that adapters may take to get ready.
const INIT_TIMEOUT: Duration = Duration::from_secs(60);

/// The delay before a restarted adapter whose `init` failed is started again.
const RESTART_DELAY: Duration = Duration::from_secs(1);

impl Host<'_> {
    /// Waits until every adapter is ready.
    pub(super) fn wait_until_ready(&mut self) -> Result<(), RealError> {
        let deadline = self.time() + INIT_TIMEOUT;
        // An adapter that was loaded in advance may have failed already.
        self.drain_adapter_output()?;
        while let Some(client) = self.clients.iter().position(|client| client.asked.is_some()) {
            if self.time() >= deadline {
                return Err(self.adapter_error(client, "it did not answer `init` within a minute"));
            }
            self.wait(deadline)?;
            self.drain_adapter_output()?;
        }
        Ok(())
    }

    /// Handles all pending adapter output. Losses are handled before the grants of other clients, so
    /// that a slow host does not observe two holders.
    pub(super) fn drain_adapter_output(&mut self) -> Result<(), RealError> {
        let mut answers = Vec::new();
        let (mut notices, mut later) = (Vec::new(), Vec::new());
        for (client, one) in self.clients.iter().enumerate() {
            if !one.is_up || one.is_paused() {
                continue;
            }
            let AdapterOutput { lines, failure } = self.environment.receive(client);
            if let Some(AdapterFailure::Exited(how) | AdapterFailure::ViolatedProtocol(how)) =
                failure
            {
                return Err(self.adapter_error(client, &how));
            }
            let mut is_granted = false;
            for line in lines {
                match line.base {
                    AdapterLine::Notice(notice) if is_granted => later.push((client, notice)),
                    AdapterLine::Notice(notice) => notices.push((client, notice)),
                    AdapterLine::Answer(answer) => {
                        is_granted = matches!(answer.result, AdapterResult::Granted { .. });
                        answers.push((client, answer));
                    }
                }
            }
        }
        for (client, notice) in notices {
            self.notice(client, &notice)?;
        }
        // A grant that is over already came before those that are not.
        answers.sort_by_key(|(client, _)| later.iter().all(|(other, _)| other != client));
        for (client, answer) in answers {
            // An earlier response may have triggered a crash of this client.
            if !self.clients[client].is_up {
                continue;
            }
            self.answer(client, answer)?;
            for (_, notice) in later.extract_if(.., |(other, _)| *other == client) {
                self.notice(client, &notice)?;
            }
        }
        Ok(())
    }

    /// Names the adapters that owe an answer for a lease longer than an acquire may wait.
    pub(super) fn hanging_adapters(&self) -> Vec<String> {
        let (now, patience) = (self.time(), self.acquire_timeout + self.spec.lease);
        let running = self.clients.iter().filter(|one| one.is_up && !one.is_paused());
        running
            .filter(|one| one.asked.is_some_and(|(_, _, at)| now.since(at) > patience))
            .map(|one| self.environment.describe_hang(one.id))
            .collect()
    }

    /// An error that names the client, with the end of its adapter's standard error.
    pub(super) fn adapter_error(&self, client: usize, how: &str) -> RealError {
        let tail = self.environment.stderr_tail(client);
        let last: String = tail.iter().map(|line| format!("\n  {line}")).collect();
        let name = self.spec.name.to_owned();
        let id = self.clients[client].id;
        RealError::Adapter { name, how: format!("as {id}, {how}{last}") }
    }

    fn notice(&mut self, client: usize, notice: &AdapterMessage) -> Result<(), RealError> {
        let Some(lock) = self.known(&notice.lock) else {
            let said = format!("it sent an event for the unknown lock `{}`", notice.lock);
            return Err(self.adapter_error(client, &said));
        };
        match notice.event {
            AdapterEvent::Lost => self.lost(client, lock),
            AdapterEvent::Suspect => {
                let id = self.clients[client].id;
                self.notes
                    .insert(format!("{id} was notified that {lock} is in doubt, and continued"));
                Ok(())
            }
        }
    }

    fn known(&self, name: &str) -> Option<LockId> {
        let locks = (0..self.plan.workload.locks as usize).map(LockId::at);
        locks.into_iter().find(|lock| lock.to_string() == name)
    }

    /// A client was told that its lock is gone.
    fn lost(&mut self, client: usize, lock: LockId) -> Result<(), RealError> {
        let one = &mut self.clients[client];
        if !one.held.remove(&lock) {
            return Ok(());
        }
        let event = LockEvent::Lost { lock };
        one.checks = None;
        one.asks.push_back(Ask::LetGo(lock));
        one.inputs.push_back(Next::Hear(event));
        self.possible_holds.let_go(lock, one.owner());
        self.see(self.slot_of(client), event)?;
        self.ask_next(client)
    }

    fn answer(&mut self, client: usize, answer: AdapterAnswer) -> Result<(), RealError> {
        let one = &mut self.clients[client];
        let Some((_, ask, at)) = one.asked.filter(|(id, ..)| *id == answer.id) else {
            let said = format!("it answered request {}, which is not open", answer.id);
            return Err(self.adapter_error(client, &said));
        };
        one.asked = None;
        self.take(client, ask, at, answer.result)?;
        self.ask_next(client)
    }

    fn take(
        &mut self,
        client: usize,
        ask: Ask,
        asked_at: Time,
        result: AdapterResult,
    ) -> Result<(), RealError> {
        match (ask, result) {
            (Ask::Init, AdapterResult::Ready(abilities)) => self.ready(client, abilities),
            (Ask::Acquire(lock), AdapterResult::Granted { token, .. }) => {
                if token.is_some() != self.abilities.tokens {
                    let said = "`init` and `acquire` do not agree on whether grants carry tokens";
                    return Err(self.adapter_error(client, said));
                }
                self.granted(client, lock, token.map(Token), asked_at)
            }
            (Ask::Acquire(lock), AdapterResult::Refused { definite, why }) => {
                if let Some(why) = why.filter(|_| !definite) {
                    self.notes.insert(format!("an acquire failed: {}", in_short(&why)));
                }
                self.tell(client, LockEvent::Refused { lock, definite })
            }
            (Ask::Check(_), AdapterResult::Held) => {
                let one = &mut self.clients[client];
                one.checks = one.checks.map(|left| left.saturating_sub(1));
                if one.checks == Some(0) {
                    one.checks = None;
                    self.checked(client);
                }
                Ok(())
            }
            (Ask::Check(lock), AdapterResult::Lost | AdapterResult::Unknown { .. }) => {
                self.lost(client, lock)
            }
            (Ask::Release(lock), AdapterResult::Released { outcome, why }) => {
                if let Some(error) = why.filter(|_| outcome == ReleaseOutcome::Unknown) {
                    self.release_failed(client, lock, &error);
                }
                let outcome = match outcome {
                    ReleaseOutcome::Done => Completion::Done,
                    ReleaseOutcome::Failed => Completion::Failed,
                    ReleaseOutcome::Unknown => Completion::Unknown,
                };
                self.lease_may_have_ended(client, lock, outcome != Completion::Failed)?;
                self.tell(client, LockEvent::Released { lock, outcome })
            }
            (Ask::LetGo(lock), AdapterResult::Released { outcome, .. }) => {
                // Nobody gave it back, but it is free from here on, if it was not before.
                let (now, owner) = (self.time(), self.clients[client].owner());
                let held = outcome != ReleaseOutcome::Failed;
                if self.possible_holds.released(lock, owner, held, now) || held {
                    self.see(0, Event::LeaseEnded { lock, owner })?;
                }
                Ok(())
            }
            (Ask::Resource(request), AdapterResult::Value { version }) => {
                self.resource(client, request, StorageReply::Value(Version(version)))
            }
            (Ask::Resource(request), AdapterResult::Written { version }) => {
                self.resource(client, request, StorageReply::Written(Version(version)))
            }
            (Ask::Resource(request), AdapterResult::Unknown { .. }) => {
                self.in_doubt(client, request)
            }
            (Ask::Resource(request), AdapterResult::Rejected) => {
                self.resource(client, request, StorageReply::Stale(Token::default()))
            }
            (Ask::Init, AdapterResult::Failed { why }) if self.clients[client].life > 1 => {
                self.retry_start(client, &why);
                Ok(())
            }
            (_, AdapterResult::Failed { why }) => Err(self.adapter_error(client, &why)),
            (ask, result) => {
                let result = serde_json::to_string(&result).unwrap_or_default();
                Err(self
                    .adapter_error(client, &format!("{result} is not a valid response to {ask:?}")))
            }
        }
    }

    /// An adapter is ready: at first, or in the middle of a run in a new life.
    fn ready(&mut self, client: usize, abilities: AdapterDescription) -> Result<(), RealError> {
        self.abilities = abilities;
        // Before the run begins nobody watches.
        if self.views.is_empty() { Ok(()) } else { self.begin_application(client) }
    }

    /// A restarted adapter may fail to connect because of another fault. Like a process supervisor,
    /// the host starts it again later.
    fn retry_start(&mut self, client: usize, why: &str) {
        self.environment.kill(self.slot_of(client));
        self.clients[client].forget();
        self.clients[client].restart_at = Some(self.time() + RESTART_DELAY);
        self.notes.insert(format!("`init` failed after a restart: {}", in_short(why)));
    }

    /// Records the error of a release. If neither a fault, packet loss nor an expired lease explains
    /// it, the lock does not work, and the run must not pass.
    fn release_failed(&mut self, client: usize, lock: LockId, error: &str) {
        self.notes.insert(format!("a release failed: {}", in_short(error)));
        let (now, lease, id) = (self.time(), self.spec.lease, self.clients[client].id);
        let is_fresh = |granted: &Time| now.since(*granted) < lease / 2;
        let is_undisturbed = self.granted_at.get(&(client, lock)).is_some_and(is_fresh)
            && self.engine.hits().iter().all(|fault| fault.injected.is_none())
            && self.plan.network.loss_percent == 0
            && self.plan.network.links.iter().all(|link| link.loss_percent == 0)
            && self.late <= lease / 10;
        if is_undisturbed {
            let error = error.lines().next().unwrap_or_default();
            let failure =
                format!("{id} failed to release {lock} at {now}, without any fault: {error}");
            self.unexplained_failure.get_or_insert(failure);
        }
    }

    /// A release is over. If the server did not know the owner any more, its lease ended before, unseen.
    fn lease_may_have_ended(
        &mut self,
        client: usize,
        lock: LockId,
        held: bool,
    ) -> Result<(), RealError> {
        let (now, owner) = (self.time(), self.clients[client].owner());
        match self.possible_holds.released(lock, owner, held, now) {
            true => self.see(0, Event::LeaseEnded { lock, owner }),
            false => Ok(()),
        }
    }

    fn granted(
        &mut self,
        client: usize,
        lock: LockId,
        token: Option<Token>,
        asked_at: Time,
    ) -> Result<(), RealError> {
        let (now, owner) = (self.time(), self.clients[client].owner());
        for owner in self.possible_holds.granted(lock, owner, asked_at, now) {
            // No server tells of it, but it must have ended one.
            self.see(0, Event::LeaseEnded { lock, owner })?;
        }
        self.clients[client].held.insert(lock);
        self.granted_at.insert((client, lock), now);
        self.tell(client, LockEvent::Granted { lock, token })
    }

    /// A lock client reports to its application.
    fn tell(&mut self, client: usize, event: LockEvent) -> Result<(), RealError> {
        let life = self.clients[client].life;
        self.see(self.slot_of(client), event)?;
        let one = &mut self.clients[client];
        // A fault may have struck at this very event.
        if one.life == life && one.is_up {
            one.inputs.push_back(Next::Hear(event));
        }
        Ok(())
    }

    /// Nobody knows what became of a request to an adapter's own resource. The application asks again for a read; a write
    /// may have been done, and is not repeated.
    fn in_doubt(&mut self, client: usize, request: Request) -> Result<(), RealError> {
        match request.operation {
            StorageOperation::Read => Ok(()),
            StorageOperation::Write { .. } => {
                self.views.iter_mut().for_each(|view| view.in_doubt(request));
                self.resource(client, request, StorageReply::Stale(Token::default()))
            }
        }
    }

    /// An adapter's own resource answers.
    fn resource(
        &mut self,
        client: usize,
        request: Request,
        reply: StorageReply,
    ) -> Result<(), RealError> {
        self.own_resource(request, reply)?;
        let Request { owner, number, .. } = request;
        let body = StorageMessage::Reply { owner, number, reply };
        let from = NodeId::Storage;
        self.clients[client].inputs.push_back(Next::Input(Input::Message { from, body }));
        Ok(())
    }
}

/// Shortens a library's words on a failure to one line without the numbers of this run.
fn in_short(why: &str) -> String {
    let line = why.lines().next().unwrap_or_default();
    let line: String = line.chars().take(100).collect();
    line.split(|sign: char| sign.is_ascii_digit())
        .filter(|part| !part.is_empty())
        .collect::<Vec<_>>()
        .join("#")
}
