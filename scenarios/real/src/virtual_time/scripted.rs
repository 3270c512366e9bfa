//! Environments for the scripted cases of `locklab test`, which report every message of a client.

use super::VirtualLibrary;
use super::callers::Callers;
use super::debugger::Breakpoint;
use super::environment::VirtualEnvironment;
use super::rejections::{RejectionTrap, RequestKey};
use super::workers::{COUNTED_SEEDS, RECURRING_STARTS, start_seed};
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::environment::Environment;
use locklab_sim::Plan;
use locklab_sim::network::{Delay, Network};
use locklab_virtual_time::{Config, DiskActivity, NodeId};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const LATENCY: Duration = Duration::from_micros(250);
const MAX_JITTERED_LATENCY: Duration = Duration::from_millis(2);

/// The time in which a cluster must elect a leader and exchange a few heartbeats.
const LEADER_TIMEOUT: Duration = Duration::from_secs(15);

/// The percentage of system calls after which threads switch in a run with jitter.
const JITTER_PREEMPTION: u32 = 30;

/// The limit on the packets of one run.
const MAX_EVENTS: u64 = 1_000_000;

/// Even a client in a JVM takes only a few thousand.
const MAX_CLIENT_STEPS_PER_SECOND: u64 = 20_000;

/// The runs that a search makes before it pays for one more start of all programs.
const RUNS_PER_START: u64 = 100;

/// A seed that `draw` selects among those with this start.
fn seed_with_start(draw: u64, start: u64) -> u64 {
    (draw % (1 << 30) + COUNTED_SEEDS) * RECURRING_STARTS + start % RECURRING_STARTS
}

/// The seed of a search's next run, after it has made `runs` runs.
pub(crate) fn search_seed(draw: u64, runs: u64) -> u64 {
    seed_with_start(draw / RECURRING_STARTS, draw % (runs / RUNS_PER_START + 1))
}

/// The `nth` other seed with the same start, whose runs need no new snapshot.
pub(crate) fn sibling_seed(seed: u64, nth: u64) -> u64 {
    seed_with_start((seed / RECURRING_STARTS).wrapping_add(nth), start_seed(seed))
}

/// How a run is simulated.
#[derive(Clone, Copy, Default)]
pub(crate) struct Conditions {
    pub(crate) clients: usize,
    pub(crate) seed: u64,
    /// Whether latencies vary and threads are preempted often.
    pub(crate) jitter: bool,
}

impl Conditions {
    /// The seed of the snapshot from which the run starts.
    pub(crate) fn start(self) -> u64 {
        start_seed(self.seed) % RECURRING_STARTS
    }

    pub(super) fn plan(self) -> Plan {
        let delay = match self.jitter {
            true => Delay::Uniform(LATENCY, MAX_JITTERED_LATENCY),
            false => Delay::Constant(LATENCY),
        };
        let network = Network { delay, ..Network::default() };
        Plan { clients: self.clients, network, max_events: MAX_EVENTS, ..Plan::default() }
    }

    pub(super) fn config(self) -> Config {
        let default = Config::default();
        let preempt_percent = if self.jitter { JITTER_PREEMPTION } else { default.preempt_percent };
        Config { seed: self.seed, report_traffic: true, preempt_percent, ..default }
    }
}

/// Something that happened to a server's disk.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DiskEvent {
    pub(crate) at: Time,
    pub(crate) server: usize,
    pub(crate) kind: DiskEventKind,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DiskEventKind {
    Sync,
    /// A file is replaced, removed or shortened.
    Rewrite,
    /// A power loss takes back this many writes.
    Loss(u64),
}

/// An environment for scripted cases. Only virtual time can have a request rejected.
pub(crate) trait ScriptedEnvironment: Environment {
    /// Replaces the traps whose ids begin with this number.
    fn set_rejections(&mut self, _session: usize, _traps: Vec<RejectionTrap>) {}

    /// The requests so far that their servers could have rejected.
    fn rejectable_requests(&self) -> BTreeSet<RequestKey> {
        BTreeSet::new()
    }

    /// The connections that the node in one slot has ended without the other's knowledge, and when.
    /// They have the numbers of [`Transmission`](locklab_driver::environment::Transmission).
    fn abandoned_connections(&self, _slot: usize, _peer: usize) -> Vec<(u64, Time)> {
        Vec::new()
    }

    /// Lets the servers run idle until their traffic shows which one leads, if nothing else does.
    fn await_leader(&mut self) -> Result<(), RealError> {
        Ok(())
    }

    /// The number of files that the servers have replaced, removed or shortened.
    fn rewrites(&self) -> u64 {
        0
    }

    /// From now on, also traces the servers' logs and their messages to each other, and follows their disks.
    fn show_servers(&mut self) {}

    /// Takes what has happened to their disks since then.
    fn take_disk_events(&mut self) -> Vec<DiskEvent> {
        Vec::new()
    }
}

impl VirtualEnvironment {
    fn disk_activities(&self) -> impl Iterator<Item = DiskActivity> {
        (0..self.layout.servers.len()).map(|slot| self.world.disk_activity(NodeId(slot)))
    }
}

impl ScriptedEnvironment for VirtualEnvironment {
    fn await_leader(&mut self) -> Result<(), RealError> {
        if !self.layout.recipe.elects_silently() || self.cluster.has_awaited_leader {
            return Ok(());
        }
        self.cluster.has_awaited_leader = true;
        // Candidates call too, and under load every message looks like an answer.
        self.cluster.callers = Callers::new(self.layout.servers.len());
        let deadline = self.world.now() + LEADER_TIMEOUT;
        while self.cluster.callers.leader().is_none() && self.world.now() < deadline {
            self.step(deadline, &mut Vec::new())?;
        }
        self.tracer.take();
        Ok(())
    }

    fn rewrites(&self) -> u64 {
        self.disk_activities().map(|it| it.rewrites).sum()
    }

    fn show_servers(&mut self) {
        self.disks = self.disk_activities().collect();
        self.tracer.shows_servers = true;
        self.breakpoint = Breakpoint::requested(&self.layout).ok().flatten();
    }

    fn take_disk_events(&mut self) -> Vec<DiskEvent> {
        self.breakpoint.take().into_iter().for_each(Breakpoint::miss);
        std::mem::take(&mut self.disk_events)
    }

    fn set_rejections(&mut self, session: usize, traps: Vec<RejectionTrap>) {
        self.tracer.rejections.traps.retain(|it| it.id.0 != session);
        self.tracer.rejections.traps.extend(traps);
    }

    fn rejectable_requests(&self) -> BTreeSet<RequestKey> {
        let candidates = self.tracer.rejections.candidates.iter();
        candidates.map(|&(client, server, sent)| (client, server, self.run_time(sent))).collect()
    }

    fn abandoned_connections(&self, slot: usize, peer: usize) -> Vec<(u64, Time)> {
        let abandoned = self.world.abandoned_connections(NodeId(slot), NodeId(peer));
        abandoned.into_iter().map(|(connection, at)| (connection.0, self.run_time(at))).collect()
    }
}

impl VirtualLibrary {
    /// Calls `run` with empty servers, and with adapters that have not received `init`.
    pub(crate) fn run_fresh<T: Send + 'static>(
        &self,
        conditions: Conditions,
        run: impl FnOnce(&mut dyn ScriptedEnvironment) -> Result<T, RealError> + Send + 'static,
    ) -> Result<T, RealError> {
        let (plan, config) = (Arc::new(conditions.plan()), conditions.config());
        let result = self.workers.run_with_size(conditions.clients, plan, config, |environment| {
            run(&mut with_adapters(environment?))
        });
        self.warn_if_slow();
        result
    }
}

/// Like [`scripted`], and ends a run whose library keeps its own threads busy.
pub(super) fn with_adapters(mut environment: VirtualEnvironment) -> VirtualEnvironment {
    environment.limit_client_steps(MAX_CLIENT_STEPS_PER_SECOND);
    scripted(environment)
}

pub(super) fn scripted(mut environment: VirtualEnvironment) -> VirtualEnvironment {
    environment.tracer.only_clients = true;
    environment
}

#[cfg(test)]
mod tests {
    use super::*;

    fn start(seed: u64) -> u64 {
        Conditions { seed, ..Conditions::default() }.start()
    }

    #[test]
    fn a_search_adds_starts_as_it_goes_on() {
        let starts = |runs| BTreeSet::from_iter((0..50).map(|draw| start(search_seed(draw, runs))));
        assert_eq!([0, 99, 100, 5000].map(|runs| starts(runs).len()), [1, 1, 2, 3]);
        assert_eq!(starts(0), [start(1)].into());
    }

    #[test]
    fn siblings_differ_but_share_a_snapshot() {
        for seed in [1, 2, 7, 1 << 31, u64::MAX] {
            let siblings = BTreeSet::from_iter((1..9).map(|nth| sibling_seed(seed, nth)));
            assert_eq!(siblings.len(), 8);
            assert!(siblings.iter().all(|it| *it != seed && start(*it) == start(seed)));
        }
    }
}
