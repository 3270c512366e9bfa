//! The host of a live run: starts the nodes, reads their journals and injects faults.

mod hearing;
mod managed_nodes;
mod unplanned;

pub(super) use managed_nodes::ManagedNode;
pub(super) use unplanned::{UNPLANNED, Unplanned};

use super::journal::JournalEntry;
use super::relay::Relay;
use super::replay::{Outside, Replay, Sink};
use super::{LiveError, Options, fresh_number};
use locklab_contract::contract::{Erased, Event, LockEvent, Protocol, ServerView, Trigger};
use locklab_contract::id::{ClientId, NodeId, ServerId};
use locklab_contract::system::{PacketOf, System, SystemConfig, TimerOf};
use locklab_contract::time::Time;
use locklab_real::supervision::clocks::Epoch;
use locklab_real::supervision::folder::Folder;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Plan;
use locklab_sim::fault::FaultDuration;
use locklab_sim::fault_engine::{self, Engine, ScheduledAction};
use locklab_sim::observer::Roles;
use locklab_sim::sessions::ServerTracker;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::mpsc;

/// The time that nodes may take to start.
const PATIENCE: Duration = Duration::from_secs(60);

/// The time for which the host sleeps, at the most.
const GLANCE: Duration = Duration::from_millis(50);

/// So many words of nodes wait for the host, at the most.
const UNHEARD: usize = 1 << 16;

/// For how long at least a run goes on after the heal.
const AFTER_HEAL: Duration = Duration::from_secs(3);

/// Something that happened in a run, to be put in the order of true time.
#[derive(Debug)]
pub(super) enum ClusterEvent {
    /// An entry of the journal of a node.
    Entry(usize, Vec<u8>),
    /// Something happened to a node from outside.
    Outside(usize, Outside),
    /// A fault of the plan strikes these nodes.
    FaultBegins(usize, Vec<NodeId>, String),
    /// A fault of the plan ends.
    FaultEnds(usize),
}

/// A run that is over, for whoever judges it.
pub(super) struct Played {
    pub(super) setting: SystemConfig<Erased>,
    pub(super) plan: Arc<Plan>,
    pub(super) seed: u64,
    pub(super) halts: BTreeSet<Trigger>,
    /// The things that happened, and when; entries of one node are in order.
    pub(super) happened: Vec<(Time, ClusterEvent)>,
    pub(super) end: Time,
    pub(super) faults: Engine,
    /// The faults that the plan does not have.
    pub(super) unplanned: Vec<Unplanned>,
    pub(super) notes: Vec<String>,
    pub(super) ended: Ended,
}

/// The reason why a run ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ended {
    /// Its time was over, or there was nothing left to see.
    Whole,
    /// Somebody stopped it.
    Interrupted,
    /// Its nodes had taken as many steps as its scenario allows.
    Spent,
}

/// A word from the thread that hears a node: the node, its life, and what it said.
type Heard = (usize, u32, Option<Vec<u8>>);

/// A live run.
pub(super) struct Cluster {
    name: String,
    scenario: String,
    pub(super) plan: Arc<Plan>,
    options: Options,
    folder: Folder,
    run: u64,
    seed: u64,
    pub(super) epoch: Epoch,
    pub(super) managed: Vec<ManagedNode>,
    pub(super) relay: Relay,
    ports: Vec<(NodeId, SocketAddr)>,
    pub(super) replay: Replay,
    pub(super) online: Online,
    pub(super) happened: Vec<(Time, ClusterEvent)>,
    /// The things that are due, by the moment at which they are and the order in which they came
    /// up.
    pub(super) agenda: BTreeMap<(Time, u64), ScheduledAction>,
    pub(super) dues: u64,
    pub(super) faults: Engine,
    halts: BTreeSet<Trigger>,
    notes: Vec<String>,
    refused: BTreeMap<usize, (u64, String)>,
    unplanned: Vec<Unplanned>,
    /// Interference with nodes from outside, in words, and how often.
    struck_by_others: BTreeMap<(usize, String), u64>,
    /// The moment at which the host last looked after its nodes.
    looked: Time,
    hears: mpsc::Receiver<Heard>,
    speaks: mpsc::Sender<Heard>,
}

/// The state that the host has to know while the run goes on.
#[derive(Debug, Default)]
pub(super) struct Online {
    pub(super) roles: Roles,
    healed: bool,
    /// The clients that were granted a lock since the heal.
    served: BTreeSet<ClientId>,
    /// Some fault waits for what the states of the servers show.
    looks: bool,
    watch: ServerTracker,
    /// The triggers that they showed, and that the host has not taken in yet.
    seen: Vec<(Trigger, NodeId)>,
}

impl Sink for Online {
    fn seen(&mut self, at: Time, node: NodeId, event: Event) {
        if let NodeId::Client(client) = node {
            self.roles.observe(at, client, &event);
            if self.healed && matches!(event, Event::Lock(LockEvent::Granted { .. })) {
                self.served.insert(client);
            }
        }
    }
    fn look(&mut self, _: Time, servers: &dyn ServerView, _: ServerId) {
        if self.looks {
            self.seen.extend(self.watch.look(servers));
        }
    }
    fn sent(&mut self, _: Time, _: NodeId, _: NodeId, _: &PacketOf<Erased>) {}
    fn delivered(&mut self, _: Time, _: Time, _: NodeId, _: NodeId, _: &PacketOf<Erased>) {}
    fn wrote(&mut self, _: NodeId) {}

    fn synced(&mut self, _: NodeId) {}
    fn fired(&mut self, _: Time, _: NodeId, _: &TimerOf<Erased>) {}
    fn record_hit(&mut self, _: usize, _: u64) {}
}

/// Runs a scenario with real processes.
pub(super) async fn play(
    protocol: &Erased,
    scenario: &Scenario,
    options: &Options,
) -> Result<Played, LiveError> {
    let mut cluster = Cluster::new(protocol.clone(), scenario, options)?;
    let played = cluster.play().await;
    let end = cluster.epoch.time();
    cluster.end_all().await;
    let notes = cluster.notes();
    let Cluster {
        folder,
        managed,
        replay,
        plan,
        seed,
        halts,
        happened,
        mut faults,
        unplanned,
        relay,
        ..
    } = cluster;
    drop(managed);
    folder.remove();
    for (fault, felt) in relay.hits().into_iter().enumerate() {
        faults.record_hits(fault, felt);
    }
    let setting = replay.setting().clone();
    played.map(|ended| Played {
        setting,
        plan,
        seed,
        halts,
        happened,
        end,
        faults,
        unplanned,
        notes,
        ended,
    })
}

impl Cluster {
    fn new(protocol: Erased, scenario: &Scenario, options: &Options) -> Result<Self, LiveError> {
        let plan = Arc::new(scenario.plan());
        let setting = SystemConfig {
            protocol,
            clients: plan.clients,
            workload: plan.workload.clone(),
            fencing: plan.fencing,
        };
        let name = setting.protocol.name().to_owned();
        let waited_for =
            plan.faults.iter().filter_map(|fault| fault.when.event().map(|(event, _)| event));
        let halts: BTreeSet<Trigger> = waited_for.collect();
        let looks = halts.iter().any(|trigger| trigger.is_seen_in_states());
        let folder = Folder::new(&options.program).map_err(LiveError::io("create a directory"))?;
        let replay = Replay::new(setting.clone(), halts.clone());
        let nodes: Vec<NodeId> = System::new(&setting).nodes().collect();
        let (run, seed) = (fresh_number(), options.seed);
        let epoch = Epoch::now();
        let (network, faults) = (&plan.network, plan.faults.len());
        let protocol = &setting.protocol;
        let relay = Relay::new(protocol, &nodes, network, faults, run, seed, options.transport);
        let managed = |id: &NodeId| ManagedNode::new(*id, folder.path().join(id.to_string()));
        let managed = nodes.iter().map(managed).collect();
        let (speaks, hears) = mpsc::channel(UNHEARD);
        Ok(Self {
            name,
            scenario: scenario.to_toml(),
            faults: Engine::new(plan.clone(), nodes.len(), seed),
            plan,
            options: options.clone(),
            folder,
            run,
            seed,
            epoch,
            managed,
            relay,
            ports: Vec::new(),
            replay,
            online: Online { looks, ..Online::default() },
            happened: Vec::new(),
            agenda: BTreeMap::new(),
            dues: 0,
            halts,
            notes: Vec::new(),
            refused: BTreeMap::new(),
            unplanned: Vec::new(),
            struck_by_others: BTreeMap::new(),
            looked: Time::ZERO,
            hears,
            speaks,
        })
    }

    /// Plays the run; says why it ended.
    async fn play(&mut self) -> Result<Ended, LiveError> {
        self.start_all().await?;
        loop {
            let now = self.epoch.time();
            while let Some(entry) = self.agenda.first_entry().filter(|entry| entry.key().0 <= now) {
                let due = entry.remove();
                fault_engine::come_due(self, due)?;
                if due == ScheduledAction::Heal {
                    self.online.healed = true;
                    self.end_unplanned();
                }
            }
            if now.since(self.looked) >= GLANCE {
                self.looked = now;
                self.look_after_nodes();
            }
            if self.options.stop.load(Ordering::Relaxed) {
                return Ok(Ended::Interrupted);
            }
            if self.replay.steps() > self.plan.max_events {
                return Ok(Ended::Spent);
            }
            if self.is_settled(now) {
                return Ok(Ended::Whole);
            }
            let next = self.agenda.first_key_value().map_or(GLANCE, |((at, _), _)| at.since(now));
            tokio::select! {
                biased;
                heard = self.hears.recv() => {
                    let Some(heard) = heard else { return Ok(Ended::Interrupted) };
                    self.hear(heard)?;
                    // Much may have come at once.
                    for _ in 0..256 {
                        let Ok(heard) = self.hears.try_recv() else { break };
                        self.hear(heard)?;
                    }
                    // The relay gets its turn.
                    tokio::task::yield_now().await;
                }
                () = tokio::time::sleep(next.min(GLANCE)) => {}
            }
        }
    }

    /// Returns true if the run may end: the time is over, or everybody has been served after the
    /// heal.
    fn is_settled(&self, now: Time) -> bool {
        let heal = Time::ZERO + self.plan.heal_at;
        if now < heal + AFTER_HEAL.min(self.plan.settle) {
            return false;
        }
        // A dead owner's lock must come free; that takes the time that it takes.
        let for_ever =
            |fault: &locklab_sim::fault::Fault| fault.kind.lasting() == FaultDuration::ForEver;
        let all_served = || {
            let servers = self.managed.len() - 1 - self.plan.clients;
            let lives = |slot: &usize| self.managed[*slot].faults.down.is_empty();
            let clients = (servers..self.managed.len() - 1).filter(lives);
            clients
                .into_iter()
                .all(|slot| self.online.served.contains(&ClientId::at(slot - servers)))
        };
        now > heal + self.plan.settle || (!self.plan.faults.iter().any(for_ever) && all_served())
    }

    async fn start_all(&mut self) -> Result<(), LiveError> {
        self.ports = self.relay.open().await.map_err(LiveError::io("open a port"))?;
        for slot in 0..self.managed.len() {
            self.spawn(slot)?;
        }
        let started = tokio::time::timeout(PATIENCE, self.all_listen()).await;
        let addresses = started.map_err(|_| LiveError::Slow(PATIENCE))??;
        self.epoch = Epoch::now();
        self.relay.begin(self.epoch);
        for (slot, address) in addresses {
            self.relay.reach(slot, address);
            if self.options.direct {
                self.ports[slot].1 = address;
            }
        }
        fault_engine::begin(self);
        let servers = self.replay.setting().protocol.servers();
        let storage = self.managed.len() - 1;
        for slot in (0..servers).chain([storage]).chain(servers..storage) {
            self.begin(slot);
        }
        Ok(())
    }

    /// Waits until every node can be reached, and says where.
    async fn all_listen(&mut self) -> Result<BTreeMap<usize, SocketAddr>, LiveError> {
        let mut addresses = BTreeMap::new();
        while addresses.len() < self.managed.len() {
            let Ok(heard) = tokio::time::timeout(GLANCE, self.hears.recv()).await else {
                self.look_after_nodes();
                continue;
            };
            let Some((slot, life, said)) = heard else { break };
            if self.managed[slot].life != life {
                continue;
            }
            let Some(said) = said else {
                // It is started again, and will listen elsewhere.
                addresses.remove(&slot);
                self.ended(slot)?;
                if self.managed[slot].process.is_none() {
                    return Err(LiveError::Killed(self.managed[slot].id));
                }
                continue;
            };
            match self.read(slot, &said)? {
                JournalEntry::Listening(address) => drop(addresses.insert(slot, address)),
                entry => self.take(slot, entry, said)?,
            }
        }
        Ok(addresses)
    }

    /// Something happens to a node from outside, now.
    pub(super) fn record(&mut self, slot: usize, what: Outside) {
        let at = self.epoch.time();
        self.replay.outside(at, slot, &what, &mut self.online);
        self.happened.push((at, ClusterEvent::Outside(slot, what)));
    }

    /// The notes for persons about the run.
    fn notes(&self) -> Vec<String> {
        let mut notes = self.notes.clone();
        for ((slot, how), times) in &self.struck_by_others {
            let node = self.managed[*slot].id;
            let often = if *times == 1 { String::new() } else { format!(" {times} times") };
            notes.push(format!("{node} {how}{often} from outside this run"));
        }
        for (slot, (times, why)) in &self.refused {
            let node = self.managed[*slot].id;
            notes.push(format!("{node} rejected at least {times} frames; last reason: {why}"));
        }
        if self.relay.lost() > 0 {
            let lost = self.relay.lost();
            notes.push(format!("{lost} messages were dropped because too many were in flight"));
        }
        if let Some((times, why)) = self.relay.refused() {
            notes.push(format!("the relay rejected {times} frames; last reason: {why}"));
        }
        notes
    }
}
