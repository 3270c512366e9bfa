//! The host of a real run: applications, the resource that they guard, and the faults.
//!
//! Each adapter has an application here, the same that uses the reference locks, and the two stand still
//! together. So what happens to a real holder is exact: it checks, it stops, it goes on and writes. The host
//! alone stamps time. A client believes in its lock from when the host has read `granted` until it sends
//! `release`, reads `lost`, or the client dies.
//!
//! Before anything is taken in, the output of every adapter is read to its end, and what was lost goes before
//! what was granted: the slowness of the host must not look like two holders.

mod applications;
mod client;
mod faults;
mod hearing;
mod node_faults;
mod resource;
mod view;

pub(super) use client::Client;

use super::adapter::Adapter;
use super::line_protocol::AdapterDescription;
use super::lock::RealLock;
use super::possible_holds::{PossibleHolds, ReleaseRule};
use super::proxy::Proxy;
use super::recipe::Recipe;
use super::servers::{RunFolders, Servers};
use super::{RealError, RealOptions};
use crate::hosts::supervision::clocks::Epoch;
use crate::scenario::Scenario;
use locklab_protocols::contract::Guarantee;
use locklab_protocols::contract::{Event, HostEvent, LockEvent, Semantics};
use locklab_protocols::id::{ClientId, Incarnation, NodeId, ServerId};
use locklab_protocols::spec::Verdict;
use locklab_protocols::time::Time;
use locklab_sim::Plan;
use locklab_sim::chance::Chance;
use locklab_sim::fault::{Fault, FaultDuration, NodeFaults};
use locklab_sim::fault_engine::{self, Engine, ScheduledAction};
use locklab_sim::links::Links;
use locklab_sim::observer::Roles;
use locklab_sim::outcome::RunOutcome;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use resource::StorageDelivery;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use view::View;

/// The time for which the host sleeps, at the most.
const GLANCE: Duration = Duration::from_millis(20);

/// For how long at least a run goes on after the heal, as a share of its lease.
const LEASES_AFTER_HEAL: u32 = 1;

/// The host of a run.
pub(super) struct Host<'a> {
    adapter: &'a Adapter,
    options: &'a RealOptions,
    folders: &'a RunFolders,
    plan: Arc<Plan>,
    lease: Duration,
    /// How long a client waits for a lock that another one has.
    waits: Duration,
    epoch: Epoch,
    seed: u64,
    proxy: Arc<Proxy>,
    servers: Servers,
    clients: Vec<Client>,
    abilities: AdapterDescription,
    lock: RealLock,
    /// The resource as it comes out without a fence, and with one.
    views: Vec<View>,
    links: Links,
    chance: Chance,
    in_flight: BTreeMap<(Time, u64), StorageDelivery>,
    /// The faults that are upon the storage, and the number of its life.
    storage_faults: NodeFaults,
    storage_life: Incarnation,
    engine: Engine,
    agenda: BTreeMap<(Time, u64), ScheduledAction>,
    /// Things that are due or on their way are counted, so that no two are the same.
    numbers: u64,
    roles: Roles,
    possible_holds: PossibleHolds,
    served: BTreeSet<ClientId>,
    healed: bool,
    steps: u64,
    /// The strikes that have reset connections.
    resets: BTreeSet<u64>,
    /// The readings of a wrong clock when it was set, by fault and node.
    clock_readings: BTreeMap<(usize, usize), u64>,
    /// By how much the host was late, at the most: the machine had no time for it.
    late: Duration,
    notes: BTreeSet<String>,
}

/// A run that is over.
pub(super) struct PlayedRun {
    pub(super) lock: RealLock,
    /// The outcomes, each with whether tokens were checked in it.
    pub(super) outcomes: Vec<(view::Fence, RunOutcome)>,
    pub(super) abilities: AdapterDescription,
    pub(super) versions: Vec<String>,
    pub(super) late: Duration,
    pub(super) notes: BTreeSet<String>,
    pub(super) interrupted: bool,
}

pub(super) use view::Fence;

/// Plays a scenario with an adapter on real servers.
pub(super) fn play(
    (adapter, recipe): (&Adapter, &Recipe),
    (scenario, seed): (&Scenario, u64),
    folders: &RunFolders,
    options: &RealOptions,
) -> Result<PlayedRun, RealError> {
    let plan = Arc::new(scenario.plan());
    let servers = recipe.each().count();
    let nodes: Vec<NodeId> = (0..servers)
        .map(|slot| ServerId::at(slot).into())
        .chain((0..plan.clients).map(|index| ClientId::at(index).into()))
        .chain([NodeId::Storage])
        .collect();
    let proxy =
        Proxy::start(&nodes, plan.faults.len(), seed).map_err(RealError::io("start a proxy"))?;
    let proxy = Arc::new(proxy);
    let running = Servers::start(recipe, folders, &proxy)?;
    let lease = scenario.lock.lease().unwrap_or(adapter.about.lease);
    let clients = (0..plan.clients).map(|index| Client::new(index, &plan, seed, folders));
    let clients = clients.collect::<Result<_, _>>().map_err(RealError::io("make a clock"))?;
    let nothing = Semantics::default();
    let lock = RealLock {
        name: "",
        servers,
        semantics: nothing,
        promises: adapter.promises(recipe, lease),
    };
    let mut host = Host {
        adapter,
        options,
        folders,
        lease,
        waits: lease * 2,
        epoch: Epoch::now(),
        seed,
        proxy,
        servers: running,
        clients,
        abilities: AdapterDescription::default(),
        lock,
        views: Vec::new(),
        links: Links::new(&plan.network, &nodes),
        chance: Chance::new(seed, &"storage"),
        in_flight: BTreeMap::new(),
        storage_faults: NodeFaults::default(),
        storage_life: Incarnation(1),
        engine: Engine::new(plan.clone(), nodes.len(), seed),
        agenda: BTreeMap::new(),
        numbers: 0,
        roles: Roles::default(),
        possible_holds: PossibleHolds::new(ReleaseRule::AfterLease(lease)),
        served: BTreeSet::new(),
        healed: false,
        steps: 0,
        resets: BTreeSet::new(),
        clock_readings: BTreeMap::new(),
        late: Duration::ZERO,
        notes: BTreeSet::new(),
        plan,
    };
    let ended = host.start_adapters().and_then(|()| host.run());
    host.finish(ended)
}

impl Host<'_> {
    pub(super) fn time(&self) -> Time {
        self.epoch.time()
    }

    fn number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    /// The position of a client among all nodes.
    fn slot_of(&self, client: usize) -> usize {
        self.servers.all.len() + client
    }

    fn storage(&self) -> usize {
        self.slot_of(self.clients.len())
    }

    /// Starts all adapters, and learns what they can.
    fn start_adapters(&mut self) -> Result<(), RealError> {
        for client in 0..self.clients.len() {
            self.start_adapter(client)?;
        }
        self.all_ready()?;
        let AdapterDescription { leases, tokens, renews, reentrant, .. } = self.abilities;
        self.lock.semantics = Semantics {
            reentrant,
            fenced: tokens,
            renews,
            keeps_until_released: !leases,
            ..Semantics::default()
        };
        self.possible_holds = PossibleHolds::new(match (leases, renews) {
            (true, false) => ReleaseRule::AfterLease(self.lease),
            (true, true) => ReleaseRule::AfterSilence(self.lease),
            (false, _) => ReleaseRule::WithConnection,
        });
        self.views = View::all(&self.lock, &self.plan, self.options.traces);
        self.epoch = Epoch::now();
        Ok(())
    }

    /// Plays the run; returns true if somebody stopped it.
    fn run(&mut self) -> Result<bool, RealError> {
        fault_engine::begin(self);
        for slot in 0..self.servers.all.len() {
            let life = Incarnation(self.servers.all[slot].life);
            self.see(slot, HostEvent::Started(life))?;
        }
        for client in 0..self.clients.len() {
            self.begin_application(client)?;
        }
        while !self.is_settled() {
            if self.options.stop.load(Ordering::Relaxed) {
                return Ok(true);
            }
            self.turn()?;
            self.sleep();
            self.hear_all()?;
            self.look_after_servers()?;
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

    /// Waits until an adapter says something, or something is due.
    fn sleep(&mut self) {
        let now = self.time();
        let timers = self.clients.iter().filter_map(Client::next_due);
        let agenda = self.agenda.first_key_value().map(|((at, _), _)| *at);
        let in_flight = self.in_flight.first_key_value().map(|((at, _), _)| *at);
        let next = timers.chain(agenda).chain(in_flight).min();
        let time = next.map_or(GLANCE, |at| at.since(now)).min(GLANCE);
        if time.is_zero() {
            return;
        }
        let speaking = self.clients.iter().filter(|client| !client.stands());
        let outputs = speaking.filter_map(|client| client.adapter.as_ref());
        let mut outputs: Vec<PollFd<'_>> =
            outputs.map(|adapter| PollFd::new(adapter.output(), PollFlags::POLLIN)).collect();
        // A whole millisecond at least: the system counts in these.
        let millis = u16::try_from(time.as_micros().div_ceil(1000)).unwrap_or(1);
        let _woken = poll(&mut outputs, PollTimeout::from(millis));
        drop(outputs);
        if let Some(next) = next {
            self.late = self.late.max(self.time().since(next.max(now)));
        }
    }

    /// Servers that were started again may be ready now; those that ended by themselves are named.
    fn look_after_servers(&mut self) -> Result<(), RealError> {
        for slot in 0..self.servers.all.len() {
            let server = &mut self.servers.all[slot];
            server.lives()?;
            if server.starts && server.faults.paused.is_empty() && server.is_ready() {
                server.has_started();
                let life = Incarnation(server.life);
                self.see(slot, HostEvent::Started(life))?;
            }
        }
        Ok(())
    }

    /// Returns true if the run may end: the time is over, or everybody has been served after the heal.
    fn is_settled(&self) -> bool {
        let (now, heal) = (self.time(), Time::ZERO + self.plan.heal_at);
        if now < heal + (self.lease * LEASES_AFTER_HEAL).min(self.plan.settle) {
            return false;
        }
        let for_ever = |fault: &Fault| fault.kind.lasting() == FaultDuration::ForEver;
        let all_served = || {
            let clients = self.clients.iter().filter(|client| client.faults.down.is_empty());
            clients.into_iter().all(|client| self.served.contains(&client.id))
        };
        now > heal + self.plan.settle || (!self.plan.faults.iter().any(for_ever) && all_served())
    }

    /// The node at a position.
    fn node(&self, slot: usize) -> NodeId {
        match slot.checked_sub(self.servers.all.len()) {
            None => ServerId::at(slot).into(),
            Some(client) if client < self.clients.len() => ClientId::at(client).into(),
            Some(_) => NodeId::Storage,
        }
    }

    /// Takes in what was seen at a node, and lets the faults strike that waited for it.
    fn see(&mut self, slot: usize, event: impl Into<Event>) -> Result<(), RealError> {
        let (at, node, event) = (self.time(), self.node(slot), event.into());
        for view in &mut self.views {
            view.observe(at, node, &event);
        }
        if let NodeId::Client(client) = node {
            self.roles.observe(at, client, &event);
            let held = self.roles.holder().is_some();
            self.engine.things_stand(held, self.roles.next_waiter().is_some());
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

    /// Ends all processes, and judges what happened if nothing went wrong.
    fn finish(mut self, ended: Result<bool, RealError>) -> Result<PlayedRun, RealError> {
        let end = self.time();
        let hanging = if matches!(ended, Ok(false)) { self.who_hangs() } else { Vec::new() };
        self.count_clock_readings();
        for (fault, felt) in self.proxy.bites().into_iter().enumerate() {
            self.engine.bite_often(fault, felt);
        }
        let versions = if ended.is_ok() { self.servers.versions() } else { Vec::new() };
        self.end_adapters();
        self.servers.end();
        let interrupted = ended?;
        let bites = self.engine.bites();
        let (seed, steps) = (self.seed, self.steps);
        self.notes.extend(hanging.iter().cloned());
        let outcomes = self.views.into_iter().map(|view| {
            let (fence, mut outcome) = view.finish(seed, steps, end, bites.clone());
            // Notes are in no report, and whoever reads one must not take this for a flaw of the lock.
            if let Some(Verdict::Broken { reason, .. }) =
                outcome.verdicts.get_mut(&Guarantee::Progress)
            {
                hanging.iter().for_each(|hangs| *reason += &format!("; {hangs}"));
            }
            (fence, outcome)
        });
        Ok(PlayedRun {
            lock: self.lock,
            outcomes: outcomes.collect(),
            abilities: self.abilities,
            versions,
            late: self.late,
            notes: self.notes,
            interrupted,
        })
    }
}
