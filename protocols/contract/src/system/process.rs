//! A client process: the lock protocol's client and the application that uses it.
//!
//! Client events and application commands are exchanged within one step, as in a single thread. The
//! application ends its step wherever a pause matters, such as between its check and its write.

#[cfg(test)]
mod tests;

use super::{Packet, PacketOf};
use crate::application::{AppInput, AppOutput, AppTimer, Application, Workload};
use crate::contract::{
    Effect, Effects, Event, Input, InputOf, LockEvent, Node, OperatorAct, Protocol, Semantics,
};
use crate::id::{ClientId, NodeId};
use std::collections::VecDeque;
use std::sync::Arc;

/// A timer in a client's process.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ClientTimer<T> {
    /// A timer of the client.
    Client(T),
    /// A timer of the application.
    Application(AppTimer),
}

/// A client with its application.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ClientProcess<P: Protocol> {
    client: P::Client,
    application: Application,
    /// The requester of each pending clock reading or random value. Results arrive in request
    /// order.
    questions: VecDeque<Asker>,
}

/// The part of the process that asked for a random number or a clock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Asker {
    Client,
    Application,
}

/// Buffers for one step.
#[derive(Debug)]
pub(super) struct Scratch<P: Protocol> {
    client: Effects<P::Client>,
    application: AppOutput,
    heard: Vec<LockEvent>,
}

impl<P: Protocol> Default for Scratch<P> {
    fn default() -> Self {
        Self {
            client: Effects::<P::Client>::default(),
            application: AppOutput::default(),
            heard: Vec::new(),
        }
    }
}

impl<P: Protocol> ClientProcess<P> {
    /// Creates a client process with its application. `protocol` determines how the application may
    /// request locks.
    pub fn new(id: ClientId, client: P::Client, workload: Arc<Workload>, protocol: &P) -> Self {
        let application = Application::new(id, workload, protocol.takes_sets());
        let semantics @ Semantics { sharing, all_modes, converts, .. } = protocol.semantics();
        let application = application.sharing(sharing).in_all_modes(all_modes);
        let application = application.converting(converts).downgrading(semantics);
        let application = application.with_scheduler(protocol.scheduler());
        Self { client, application, questions: VecDeque::new() }
    }

    pub(super) fn client(&self) -> &P::Client {
        &self.client
    }

    /// Takes one step, using the caller's buffers.
    pub(super) fn step_with(
        &mut self,
        input: InputOf<Self>,
        scratch: &mut Scratch<P>,
        fx: &mut impl ProcessSink<P>,
    ) {
        match input {
            Input::Started(incarnation) => {
                self.client.step(Input::Started(incarnation), &mut scratch.client);
                self.drain_client(scratch, fx);
                self.application(Input::Started(incarnation), scratch, fx);
            }
            Input::Message { from, body: Packet::Lock(body) } => {
                self.client.step(Input::Message { from, body }, &mut scratch.client);
            }
            Input::Message { from, body: Packet::Storage(body) } => {
                self.application(Input::Message { from, body }, scratch, fx);
            }
            Input::Message { body: Packet::Disconnected(end), .. } => {
                self.client.disconnected(end, &mut scratch.client);
            }
            Input::Fired(ClientTimer::Client(timer)) => {
                self.client.step(Input::Fired(timer), &mut scratch.client);
            }
            Input::Fired(ClientTimer::Application(timer)) => {
                self.application(Input::Fired(timer), scratch, fx);
            }
            Input::Command(command) => {
                self.client.step(Input::Command(command), &mut scratch.client);
            }
            Input::Clock(clock, reading) => match self.questions.pop_front() {
                Some(Asker::Application) => {
                    self.application(Input::Clock(clock, reading), scratch, fx);
                }
                Some(Asker::Client) | None => {
                    self.client.step(Input::Clock(clock, reading), &mut scratch.client);
                }
            },
            Input::Drawn(draw) => match self.questions.pop_front() {
                Some(Asker::Client) => self.client.step(Input::Drawn(draw), &mut scratch.client),
                Some(Asker::Application) => self.application(Input::Drawn(draw), scratch, fx),
                None => {}
            },
        }
        self.settle(scratch, fx);
    }

    fn application(
        &mut self,
        input: AppInput,
        scratch: &mut Scratch<P>,
        fx: &mut impl ProcessSink<P>,
    ) {
        self.application.step(input, &mut scratch.application);
        self.drain_application(scratch, fx);
    }

    /// Passes events and commands between client and application until there are no more.
    fn settle(&mut self, scratch: &mut Scratch<P>, fx: &mut impl ProcessSink<P>) {
        loop {
            self.drain_client(scratch, fx);
            if !scratch.heard.is_empty() {
                let event = scratch.heard.remove(0);
                self.application.on_lock_event(event, &mut scratch.application);
                self.drain_application(scratch, fx);
            } else if !scratch.application.commands.is_empty() {
                let command = scratch.application.commands.remove(0);
                self.client.step(Input::Command(command), &mut scratch.client);
            } else if let Some(lock) = scratch.application.asks.take() {
                self.client.ask_owner(lock, &mut scratch.client);
            } else {
                return;
            }
        }
    }

    #[inline]
    fn drain_client(&mut self, scratch: &mut Scratch<P>, fx: &mut impl ProcessSink<P>) {
        if scratch.client.as_slice().is_empty() {
            return;
        }
        for effect in scratch.client.as_slice() {
            match effect {
                Effect::Notify(Event::Lock(event)) => scratch.heard.push(*event),
                Effect::Draw(_) | Effect::ReadClock(_) => self.questions.push_back(Asker::Client),
                _ => {}
            }
        }
        fx.take_of_client(&mut scratch.client);
    }

    fn drain_application(&mut self, scratch: &mut Scratch<P>, fx: &mut impl ProcessSink<P>) {
        if scratch.application.effects.as_slice().is_empty() {
            return;
        }
        for effect in scratch.application.effects.as_slice() {
            if matches!(effect, Effect::Draw(_) | Effect::ReadClock(_)) {
                self.questions.push_back(Asker::Application);
            }
        }
        fx.take_of_application(&mut scratch.application);
    }
}

/// A sink for the effects of a client process. It receives the client's and the application's
/// effects in their original types, so that each is converted only once.
pub(super) trait ProcessSink<P: Protocol> {
    /// Takes all effects out of the client's list.
    fn take_of_client(&mut self, effects: &mut Effects<P::Client>);

    /// Takes all effects out of the application's output.
    fn take_of_application(&mut self, output: &mut AppOutput);
}

/// A sink that collects the effects of a process that runs as a standalone node.
struct OfProcess<'a, P: Protocol>(&'a mut Effects<ClientProcess<P>>);

impl<P: Protocol> ProcessSink<P> for OfProcess<'_, P> {
    fn take_of_client(&mut self, effects: &mut Effects<P::Client>) {
        for effect in effects.drain() {
            self.0.push(effect.lift(Packet::Lock, ClientTimer::Client, |change| change));
        }
    }

    fn take_of_application(&mut self, output: &mut AppOutput) {
        for effect in output.effects.drain() {
            self.0.push(effect.lift(
                Packet::Storage,
                ClientTimer::Application,
                |never| match never {},
            ));
        }
    }
}

impl<P: Protocol> Node for ClientProcess<P> {
    type Message = PacketOf<P>;
    type Timer = ClientTimer<<P::Client as Node>::Timer>;
    type Disk = <P::Client as Node>::Disk;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        self.step_with(input, &mut Scratch::default(), &mut OfProcess(fx));
    }

    fn closed_connections(&self) -> Vec<(NodeId, PacketOf<P>)> {
        let closed = self.client.closed_connections().into_iter();
        closed.map(|(to, body)| (to, Packet::Lock(body))).collect()
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, PacketOf<P>)> {
        let done = self.client.operated(act).into_iter();
        done.map(|(to, body)| (to, Packet::Lock(body))).collect()
    }
}
