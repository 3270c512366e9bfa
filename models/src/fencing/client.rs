//! A client of the abstract lock: the real application, and what its host keeps for it.

use locklab_contract::application::{AppInput, AppOutput, AppTimer, Application};
use locklab_contract::contract::{Command, Completion, Effect, Input, LockEvent};
use locklab_contract::id::{ClientId, Incarnation, LockId, NodeId, Owner, Token};
use locklab_contract::storage::{Request, StorageMessage};
use std::sync::Arc;

/// The only lock.
pub(super) const LOCK: LockId = LockId(1);

/// A client.
#[derive(Clone, Debug)]
pub(super) struct Client {
    application: Application,
    pub(super) owner: Owner,
    /// The index of the grant that its critical section runs under.
    pub(super) grant: Option<usize>,
    /// The request that it retransmits until it receives a reply.
    pub(super) request: Option<Request>,
    /// The timer that leads from its read to its write.
    pub(super) timer: Option<AppTimer>,
}

impl Client {
    pub(super) fn start(client: ClientId, incarnation: Incarnation) -> Self {
        let application = Application::new(client, Arc::default(), false);
        let owner = Owner { client, incarnation };
        let mut started = Self { application, owner, grant: None, request: None, timer: None };
        started.step(Input::Started(incarnation));
        started
    }

    pub(super) fn restart(&mut self) {
        *self = Self::start(self.owner.client, Incarnation(self.owner.incarnation.0 + 1));
    }

    /// Requests the lock and receives it.
    pub(super) fn acquire(&mut self, grant: usize, token: Token) {
        self.step(Input::Fired(AppTimer::Begin));
        self.grant = Some(grant);
        self.notify(LockEvent::Granted { lock: LOCK, token: Some(token) });
    }

    pub(super) fn fire(&mut self) {
        if let Some(timer) = self.timer.take() {
            self.step(Input::Fired(timer));
        }
    }

    pub(super) fn receive(&mut self, body: StorageMessage) {
        self.step(Input::Message { from: NodeId::Storage, body });
    }

    pub(super) fn notify(&mut self, event: LockEvent) {
        let mut output = AppOutput::default();
        self.application.on_lock_event(event, &mut output);
        self.apply(output);
    }

    fn step(&mut self, input: AppInput) {
        let mut output = AppOutput::default();
        self.application.step(input, &mut output);
        self.apply(output);
    }

    fn apply(&mut self, mut output: AppOutput) {
        for effect in output.effects.drain() {
            match effect {
                Effect::Send { body: StorageMessage::Request(request), .. } => {
                    self.request = Some(request);
                }
                Effect::Disarm(AppTimer::Repeat) => self.request = None,
                Effect::Arm { timer: AppTimer::Begin, .. } => self.grant = None,
                Effect::Arm { timer: timer @ (AppTimer::Worked | AppTimer::Write), .. } => {
                    self.timer = Some(timer);
                }
                Effect::Disarm(timer) if self.timer == Some(timer) => self.timer = None,
                _ => {}
            }
        }
        for command in output.commands {
            if let Command::Release { lock } = command {
                self.notify(LockEvent::Released { lock, outcome: Completion::Done });
            }
        }
    }
}
