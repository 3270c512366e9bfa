//! Model configurations for type-erased protocols.

use super::{
    CrashingNodes, Landmark, ModelConfig, Prelude, PreludeStep, StateConstraint, TimedConfig,
};
use crate::contract::{Erased, Guarantee, Node, Portable, Servers, TypedServers, Value};
use crate::system::{SystemConfig, SystemTimer, TimerOf};
use std::sync::Arc;

impl<P: Portable> ModelConfig<P> {
    /// Returns the type-erased configuration. A search of it is slower but finds the same states.
    pub fn erased(&self) -> ModelConfig<Erased> {
        let Self { setting, servers, bounds, constraint, prelude, alike, readings, .. } = self;
        let SystemConfig { protocol, clients, workload, fencing } = setting;
        let protocol = Erased::new(protocol.clone());
        let checks_steps = self.watch.contains(&Guarantee::Agreement);
        let setting = SystemConfig {
            protocol: if checks_steps { protocol.checking_steps() } else { protocol },
            clients: *clients,
            workload: workload.clone(),
            fencing: *fencing,
        };
        ModelConfig {
            setting,
            servers: servers.clone(),
            bounds: *bounds,
            constraint: constraint.as_ref().map(StateConstraint::erased),
            prelude: prelude.as_ref().map(Prelude::erased),
            alike: alike.clone(),
            readings: readings.clone(),
            watch: self.watch.clone(),
            breaks: self.breaks.clone(),
            goals: self.goals.clone(),
            landmarks: self.landmarks.iter().map(Landmark::erased).collect(),
        }
    }
}

impl ModelConfig<Erased> {
    /// Allows one crash, in which a server can lose its whole disk, and checks only `token-order`.
    #[must_use]
    pub fn with_a_lost_disk(mut self) -> Self {
        self.setting.protocol = self.setting.protocol.losing_disks();
        self.bounds.crashes = 1;
        self.bounds.power_failures = 1;
        self.bounds.crashing = CrashingNodes::Servers;
        self.watch = vec![Guarantee::TokenOrder];
        self.breaks.clear();
        self.named("the loss of one server's disk")
    }
}

impl<P: Portable> TimedConfig<P> {
    /// Returns the type-erased configuration.
    pub fn erased(&self) -> TimedConfig<Erased> {
        let is_measured = self.is_measured.clone();
        TimedConfig {
            untimed: self.untimed.erased(),
            times: self.times,
            is_measured: Arc::new(move |timer| is_measured(&typed_timer::<P>(timer))),
        }
    }
}

impl<P: Portable> StateConstraint<P> {
    fn erased(&self) -> StateConstraint<Erased> {
        let Self { about, within, fires } = self.clone();
        StateConstraint {
            about,
            within: Arc::new(move |id, server| within(id, server.typed())),
            fires: Arc::new(move |timer| fires(&typed_timer::<P>(timer))),
        }
    }
}

impl<P: Portable> Prelude<P> {
    fn erased(&self) -> Prelude<Erased> {
        let step = |step: &PreludeStep<P>| match step {
            PreludeStep::Fire(node, timer) => PreludeStep::Fire(*node, erased_timer::<P>(timer)),
            PreludeStep::Deliver { from, to } => PreludeStep::Deliver { from: *from, to: *to },
            PreludeStep::Finds { node, whom } => PreludeStep::Finds { node: *node, whom: *whom },
            PreludeStep::Restart(node) => PreludeStep::Restart(*node),
        };
        Prelude { about: self.about.clone(), steps: self.steps.iter().map(step).collect() }
    }
}

impl<P: Portable> Landmark<P> {
    fn erased(&self) -> Landmark<Erased> {
        let is_here = self.is_here.clone();
        Landmark {
            name: self.name,
            is_here: Arc::new(move |servers: Servers<'_, Erased>| {
                is_here(Servers::of_states(&TypedServers(servers)))
            }),
        }
    }
}

fn erased_timer<P: Portable>(timer: &TimerOf<P>) -> TimerOf<Erased> {
    match timer.clone() {
        SystemTimer::Server(timer) => SystemTimer::Server(Value::new(timer)),
        SystemTimer::Client(timer) => SystemTimer::Client(Value::new(timer)),
        SystemTimer::Application(timer) => SystemTimer::Application(timer),
    }
}

fn typed_timer<P: Portable>(timer: &TimerOf<Erased>) -> TimerOf<P> {
    match timer {
        SystemTimer::Server(timer) => {
            SystemTimer::Server(timer.typed::<<P::Server as Node>::Timer>())
        }
        SystemTimer::Client(timer) => {
            SystemTimer::Client(timer.typed::<<P::Client as Node>::Timer>())
        }
        SystemTimer::Application(timer) => SystemTimer::Application(*timer),
    }
}
