//! Consumers of a step's effects.

use super::process::ProcessSink;
use super::{ChangeOf, Packet, PacketOf, SystemChange, SystemEffect, SystemTimer, TimerOf};
use crate::application::AppOutput;
use crate::contract::{EffectList, Effects, Protocol};

/// A receiver of the effects of a step.
pub(super) trait EffectSink<P: Protocol> {
    /// Drains a node's effects. The functions convert messages, timers and disk changes to the
    /// system's types, so a sink that stores these separately need not build a [`SystemEffect`]
    /// first.
    fn take<M, T, C>(
        &mut self,
        effects: &mut EffectList<M, T, C>,
        packet: impl Fn(M) -> PacketOf<P>,
        timer: impl Fn(T) -> TimerOf<P>,
        change: impl Fn(C) -> ChangeOf<P>,
    );
}

/// A sink that appends system effects to a collection.
pub(super) struct Lifted<'a, E>(pub(super) &'a mut E);

impl<P: Protocol, E: Extend<SystemEffect<P>>> EffectSink<P> for Lifted<'_, E> {
    fn take<M, T, C>(
        &mut self,
        effects: &mut EffectList<M, T, C>,
        packet: impl Fn(M) -> PacketOf<P>,
        timer: impl Fn(T) -> TimerOf<P>,
        change: impl Fn(C) -> ChangeOf<P>,
    ) {
        self.0.extend(effects.drain().map(|effect| effect.lift(&packet, &timer, &change)));
    }
}

/// Adapts an `EffectSink` for use by a client process.
pub(super) struct OfClient<'a, S>(pub(super) &'a mut S);

impl<P: Protocol, S: EffectSink<P>> ProcessSink<P> for OfClient<'_, S> {
    fn take_of_client(&mut self, effects: &mut Effects<P::Client>) {
        self.0.take(effects, Packet::Lock, SystemTimer::Client, SystemChange::Client);
    }

    fn take_of_application(&mut self, output: &mut AppOutput) {
        let effects = &mut output.effects;
        self.0.take(effects, Packet::Storage, SystemTimer::Application, |never| match never {});
    }
}
