//! Model configurations for type-erased protocols.

use super::{Landmark, ModelConfig, Prelude, PreludeStage, StateConstraint, TimedConfig};
use crate::contract::{Erased, Guarantee, Node, Portable, Servers, TypedServers, Value};
use crate::system::{SystemConfig, SystemTimer, TimerOf};
use std::sync::Arc;

impl<P: Portable> ModelConfig<P> {
    /// Returns the type-erased configuration. A search of it is slower but finds the same states.
    pub fn erased(&self) -> ModelConfig<Erased> {
        let Self {
            setting, servers, bounds, constraint, prelude, symmetric_nodes, readings, ..
        } = self;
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
            symmetric_nodes: symmetric_nodes.clone(),
            readings: readings.clone(),
            watch: self.watch.clone(),
            breaks: self.breaks.clone(),
            loses_disks: self.loses_disks,
            skips_idle_ticks: self.skips_idle_ticks,
            chains_locks: self.chains_locks,
            minority_starts: self.minority_starts,
            goals: self.goals.clone(),
            landmarks: self.landmarks.iter().map(Landmark::erased).collect(),
        }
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
        let stage = |PreludeStage { timer, links, until }: &PreludeStage<P>| PreludeStage {
            timer: timer.as_ref().map(|(node, timer)| (*node, erased_timer::<P>(timer))),
            links: links.clone(),
            until: until.as_ref().map(Landmark::erased),
        };
        Prelude { about: self.about.clone(), stages: self.stages.iter().map(stage).collect() }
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
