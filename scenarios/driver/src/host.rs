//! The host of a library run: the applications, the storage that they guard, and the fault plan.
//!
//! Each adapter is driven by the same application as the built-in locks, and the two are paused
//! together. The host assigns all timestamps. A client holds a lock from when the host reads
//! `granted` until the host sends `release`, reads `lost`, or kills the client.
//!
//! The adapters and servers themselves run in an [`Environment`].
//!
//! # Design
//!
//! The host is single-threaded. It assigns the timestamps, which must not depend on a race between
//! threads, so it drains the output of every adapter before it processes any of it. Only the bytes
//! between clients and servers pass through another thread, in the proxy.

mod applications;
mod client;
mod deadlocks;
mod faults;
mod node_faults;
mod resource;
mod responses;
mod view;

pub use view::Fence;

use super::RealError;
use super::environment::{Environment, Notice};
use super::line_protocol::AdapterDescription;
use super::lock::RealLock;
use super::observable::explain_unobservable;
use super::possible_holds::{PossibleHolds, ReleaseRule};
use crate::declaration::Declaration;
use crate::seeded::mark_inconclusive;
use client::Client;
use deadlocks::Deadlocks;
use locklab_contract::contract::{
    Event, Guarantee, HostEvent, LockEvent, Observation, Promise, Semantics,
};
use locklab_contract::id::{ClientId, Incarnation, LockId, NodeId, ServerId};
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::Plan;
use locklab_sim::fault::{Fault, FaultDuration, NodeFaults};
use locklab_sim::fault_engine::{self, Engine, ScheduledAction};
use locklab_sim::links::Links;
use locklab_sim::observer::Roles;
use locklab_sim::outcome::{RunOutcome, TraceEntry};
use locklab_sim::rng::SimRng;
use resource::StorageDelivery;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use view::View;

/// What to run.
pub struct RunSpec<'a> {
    /// The name of the code under test, for errors.
    pub name: &'a str,
    /// The number of servers.
    pub servers: usize,
    /// The promises of a lock with this declaration.
    pub promises: Box<dyn Fn(Declaration) -> Vec<Promise> + 'a>,
    /// The workload and the faults.
    pub plan: Arc<Plan>,
    /// The seed of the host's random decisions.
    pub seed: u64,
    /// The lease that the clients are given.
    pub lease: Duration,
    /// The options of the adapter.
    pub options: Map<String, Value>,
    /// How closely the run follows the times of its plan.
    pub mode: RunMode,
    /// True if a trace is recorded.
    pub traces: bool,
    /// Set to end the run.
    pub stop: &'a AtomicBool,
}

/// How closely a run follows its plan.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RunMode {
    /// The run has the plan's duration and fencing.
    AsPlanned,
    /// For slow runs that cannot be repeated: the storage is checked both with and without
    /// fencing, and the run ends once every client has been granted a lock after the heal.
    Condensed,
}

/// The state of a run.
struct Host<'a> {
    spec: &'a RunSpec<'a>,
    environment: &'a mut dyn Environment,
    plan: Arc<Plan>,
    /// How long an acquire may wait for a lock.
    acquire_timeout: Duration,
    servers: Vec<Server>,
    clients: Vec<Client>,
    abilities: AdapterDescription,
    lock: RealLock,
    /// The storage, once for each fencing mode. Empty until the run starts.
    views: Vec<View>,
    /// The links to the storage. The environment has those between clients and servers.
    links: Links,
    rng: SimRng,
    in_flight: BTreeMap<(Time, u64), StorageDelivery>,
    storage_faults: NodeFaults,
    storage_life: Incarnation,
    engine: Engine,
    agenda: BTreeMap<(Time, u64), ScheduledAction>,
    /// Orders the entries of `agenda` and `in_flight` that are due at the same time.
    numbers: u64,
    roles: Roles,
    possible_holds: PossibleHolds,
    deadlocks: Deadlocks,
    /// The clients that were granted a lock after the heal.
    served: BTreeSet<ClientId>,
    healed: bool,
    steps: u64,
    /// The fault injections that have already reset their connections.
    resets: BTreeSet<u64>,
    /// The number of clock reads before a clock was changed, by fault and slot.
    clock_readings: BTreeMap<(usize, usize), u64>,
    /// The longest time by which the host missed a deadline.
    late: Duration,
    /// When each client was last granted each lock.
    granted_at: BTreeMap<(usize, LockId), Time>,
    /// Describes the first release that failed although nothing disturbed it.
    unexplained_failure: Option<String>,
    notes: BTreeSet<String>,
}

/// A server as the host sees it.
struct Server {
    incarnation: Incarnation,
    faults: NodeFaults,
}

/// A finished run.
pub struct PlayedRun {
    /// The lock, with its semantics and promises.
    pub lock: RealLock,
    /// One outcome for each fencing mode, up to where the run ended. Empty if it never started.
    pub outcomes: Vec<(Fence, RunOutcome)>,
    /// The adapter's description of itself.
    pub abilities: AdapterDescription,
    /// The longest time by which the host fell behind its schedule.
    pub late: Duration,
    /// Notes for the user.
    pub notes: BTreeSet<String>,
    /// Whether the run was interrupted, or the error that ended it.
    pub interrupted: Result<bool, RealError>,
}

/// The nodes of a run, in slot order.
pub fn node_ids(servers: usize, clients: usize) -> Vec<NodeId> {
    let servers = (0..servers).map(|slot| ServerId::at(slot).into());
    let clients = (0..clients).map(|index| ClientId::at(index).into());
    servers.chain(clients).chain([NodeId::Storage]).collect()
}

/// Starts the adapters and runs the plan.
pub fn play(spec: &RunSpec<'_>, environment: &mut dyn Environment) -> PlayedRun {
    let mut host = Host::new(spec, environment);
    let interrupted = host.start_adapters().and_then(|()| {
        if host.environment.features(0).permits > 1 {
            return Err(host.adapter_error(0, "it declares `permits`, which only `test` supports"));
        }
        host.run()
    });
    host.finish(interrupted)
}

/// Starts the adapters without running anything, and returns the lock that they describe.
pub fn describe(
    spec: &RunSpec<'_>,
    environment: &mut dyn Environment,
) -> Result<(RealLock, AdapterDescription), RealError> {
    let mut host = Host::new(spec, environment);
    host.start_adapters()?;
    Ok((host.lock, host.abilities))
}

impl<'a> Host<'a> {
    fn new(spec: &'a RunSpec<'a>, environment: &'a mut dyn Environment) -> Self {
        let RunSpec { ref plan, seed, lease, .. } = *spec;
        let server = |_| Server { incarnation: Incarnation(1), faults: NodeFaults::default() };
        let servers: Vec<Server> = (0..spec.servers).map(server).collect();
        let nodes = node_ids(servers.len(), plan.clients);
        let (semantics, promises) = (Semantics::default(), Vec::new());
        Self {
            spec,
            environment,
            plan: plan.clone(),
            acquire_timeout: lease * 2,
            lock: RealLock { name: "", servers: servers.len(), semantics, promises },
            servers,
            clients: (0..plan.clients).map(|index| Client::new(index, plan, seed)).collect(),
            abilities: AdapterDescription::default(),
            views: Vec::new(),
            links: Links::new(&plan.network, &nodes),
            rng: SimRng::new(seed, &"storage"),
            in_flight: BTreeMap::new(),
            storage_faults: NodeFaults::default(),
            storage_life: Incarnation(1),
            engine: Engine::new(plan.clone(), nodes.len(), seed),
            agenda: BTreeMap::new(),
            numbers: 0,
            roles: Roles::default(),
            possible_holds: PossibleHolds::new(ReleaseRule::AfterLease(lease)),
            deadlocks: Deadlocks::new(semantics),
            served: BTreeSet::new(),
            healed: false,
            steps: 0,
            resets: BTreeSet::new(),
            clock_readings: BTreeMap::new(),
            late: Duration::ZERO,
            granted_at: BTreeMap::new(),
            unexplained_failure: None,
            notes: BTreeSet::new(),
        }
    }

    fn time(&self) -> Time {
        self.environment.now()
    }

    fn number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    fn slot_of(&self, client: usize) -> usize {
        self.servers.len() + client
    }

    /// The slot of the storage.
    fn storage(&self) -> usize {
        self.slot_of(self.clients.len())
    }

    /// Starts all adapters, and takes the lock's semantics from their responses to `init`.
    fn start_adapters(&mut self) -> Result<(), RealError> {
        for client in 0..self.clients.len() {
            self.start_adapter(client)?;
        }
        self.wait_until_ready()?;
        let AdapterDescription { leases, renews, .. } = self.abilities;
        self.lock.semantics = self.abilities.semantics();
        let declaration = self.environment.features(0).declaration(&self.abilities);
        self.lock.promises = (self.spec.promises)(declaration);
        self.possible_holds = PossibleHolds::new(match (leases, renews) {
            (true, false) => ReleaseRule::AfterLease(self.spec.lease),
            (true, true) => ReleaseRule::AfterSilence(self.spec.lease),
            (false, _) => ReleaseRule::WithConnection,
        });
        self.deadlocks = Deadlocks::new(self.lock.semantics);
        self.views = View::all(&self.lock, self.spec);
        self.environment.start_run();
        Ok(())
    }

    /// Runs the plan. Returns true if it was interrupted.
    fn run(&mut self) -> Result<bool, RealError> {
        fault_engine::begin(self);
        for slot in 0..self.servers.len() {
            self.see(slot, HostEvent::Started(self.servers[slot].incarnation))?;
        }
        for client in 0..self.clients.len() {
            self.begin_application(client)?;
        }
        while !self.is_finished() {
            if self.spec.stop.load(Ordering::Relaxed) {
                return Ok(true);
            }
            self.turn()?;
            let (now, deadline) = (self.time(), self.next_deadline());
            self.wait(deadline)?;
            self.late = self.late.max(self.time().since(deadline.max(now)));
            self.drain_adapter_output()?;
        }
        Ok(false)
    }

    /// Does everything that is due.
    fn turn(&mut self) -> Result<(), RealError> {
        loop {
            let now = self.time();
            if let Some(entry) = self.agenda.first_entry().filter(|entry| entry.key().0 <= now) {
                self.late = self.late.max(now.since(entry.key().0));
                let due = entry.remove();
                fault_engine::come_due(self, due)?;
                self.healed |= due == ScheduledAction::Heal;
                continue;
            }
            if let Some(entry) = self.in_flight.first_entry().filter(|entry| entry.key().0 <= now) {
                let message = entry.remove();
                self.deliver(message)?;
                continue;
            }
            let mut any = false;
            for client in 0..self.clients.len() {
                any |= self.advance(client)?;
            }
            if !any {
                return Ok(());
            }
        }
    }

    fn planned_end(&self) -> Time {
        Time::ZERO + self.plan.heal_at + self.plan.settle
    }

    /// The next time at which the host has something to do.
    fn next_deadline(&self) -> Time {
        let timers = self.clients.iter().filter_map(Client::next_due);
        let agenda = self.agenda.first_key_value().map(|((at, _), _)| *at);
        let in_flight = self.in_flight.first_key_value().map(|((at, _), _)| *at);
        timers.chain(agenda).chain(in_flight).fold(self.planned_end(), Time::min)
    }

    /// Lets the programs run, at most until `deadline`, and records what happened to them.
    fn wait(&mut self, deadline: Time) -> Result<(), RealError> {
        let mut notices = Vec::new();
        let waited = self.environment.wait(deadline, &mut notices);
        for notice in notices {
            match notice {
                Notice::ServerReady(slot) => {
                    self.see(slot, HostEvent::Started(self.servers[slot].incarnation))?;
                }
                Notice::Hits { fault, count } => self.engine.record_hits(fault, count),
                Notice::Caught(_) => {}
                Notice::Trace(TraceEntry { at, what }) => {
                    self.views
                        .iter_mut()
                        .for_each(|view| view.observer().record(at, || what.clone()));
                }
            }
        }
        waited
    }

    fn is_finished(&self) -> bool {
        let is_permanent = |fault: &Fault| fault.kind.lasting() == FaultDuration::ForEver;
        let is_served =
            |client: &Client| !client.faults.down.is_empty() || self.served.contains(&client.id);
        let may_end_early = self.spec.mode == RunMode::Condensed
            && self.time() >= Time::ZERO + self.plan.heal_at + self.spec.lease
            && !self.plan.faults.iter().any(is_permanent)
            && self.clients.iter().all(is_served);
        may_end_early || self.time() >= self.planned_end()
    }

    /// The node in a slot.
    fn node(&self, slot: usize) -> NodeId {
        match slot.checked_sub(self.servers.len()) {
            None => ServerId::at(slot).into(),
            Some(client) if client < self.clients.len() => ClientId::at(client).into(),
            Some(_) => NodeId::Storage,
        }
    }

    /// Records an event at a node, and injects the faults that it triggers.
    fn see(&mut self, slot: usize, event: impl Into<Event>) -> Result<(), RealError> {
        let (at, node, event) = (self.time(), self.node(slot), event.into());
        for view in &mut self.views {
            view.observe(at, node, &event);
        }
        if let NodeId::Client(client) = node {
            let seen = Observation { node, event: event.clone() };
            self.deadlocks.observe(at, &seen, &self.possible_holds, self.links.disturbed());
            self.roles.observe(at, client, &event);
            let held = self.roles.holder().is_some();
            self.engine.set_lock_state(held, self.roles.next_waiter().is_some());
            if self.healed && matches!(event, Event::Lock(LockEvent::Granted { .. })) {
                self.served.insert(client);
            }
        }
        self.triggers(slot, &event)
    }

    fn triggers(&mut self, slot: usize, event: &Event) -> Result<(), RealError> {
        match event.trigger() {
            Some(trigger) if self.engine.waits_for_events() => {
                fault_engine::happened(self, trigger, slot)
            }
            _ => Ok(()),
        }
    }

    /// Evaluates what was observed.
    fn finish(mut self, interrupted: Result<bool, RealError>) -> PlayedRun {
        let end = self.time();
        let hanging =
            if matches!(interrupted, Ok(false)) { self.hanging_adapters() } else { Vec::new() };
        self.count_clock_readings();
        let hits = self.engine.hits();
        let (seed, steps) = (self.spec.seed, self.steps);
        self.notes.extend(hanging.iter().cloned());
        let outcomes = self.views.into_iter().map(|view| {
            let (fence, mut outcome) = view.finish(seed, steps, end, hits.clone());
            self.deadlocks.amend(&mut outcome);
            explain_unobservable(&mut outcome);
            // Reports omit notes, and a hanging adapter must not be mistaken for a bug in the lock.
            if let Some(Verdict::Broken { reason, .. }) =
                outcome.verdicts.get_mut(&Guarantee::Progress)
            {
                hanging.iter().for_each(|hangs| *reason += &format!("; {hangs}"));
            }
            if let Some(failure) = &self.unexplained_failure {
                mark_inconclusive(&mut outcome, failure);
            }
            (fence, outcome)
        });
        PlayedRun {
            lock: self.lock,
            outcomes: outcomes.collect(),
            abilities: self.abilities,
            late: self.late,
            notes: self.notes,
            interrupted,
        }
    }
}
