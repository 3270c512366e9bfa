//! The configuration of a search.

use super::{Bounds, CrashingNodes, Landmark, Prelude, StateConstraint};
use crate::application::{LockOrder, Workload};
use crate::contract::{Fencing, Guarantee, Protocol, Reading};
use crate::goal::Goal;
use crate::id::{ClientId, NodeId, ServerId};
use crate::system::{SystemConfig, TimerOf};
use std::sync::Arc;
use std::time::Duration;

/// The guarantees that are checked by default. They cover the servers, the holders, the data and
/// the tokens.
pub(crate) const VIEWS: [Guarantee; 5] = [
    Guarantee::GrantExclusion,
    Guarantee::MutualExclusion,
    Guarantee::TokenOrder,
    Guarantee::FencedWrites,
    Guarantee::NoLostUpdate,
];

/// The guarantees that do not apply to a lock without tokens.
pub const ABOUT_TOKENS: [Guarantee; 2] = [Guarantee::TokenOrder, Guarantee::FencedWrites];

/// The guarantees that are checked at the storage.
const ABOUT_DATA: [Guarantee; 2] = [Guarantee::FencedWrites, Guarantee::NoLostUpdate];

/// The guarantees that a lock violates if its tokens can repeat.
pub const FENCING: [Guarantee; 3] =
    [Guarantee::TokenOrder, Guarantee::FencedWrites, Guarantee::NoLostUpdate];

/// The goals that contention over a lock with leases must reach.
pub(crate) const CONTENTION: [Goal; 5] = [
    Goal::Granted,
    Goal::Contention,
    Goal::LeaseExpired,
    Goal::LeaseExpiredUnderHolder,
    Goal::LossTold,
];

/// The configuration of a search: a system, its bounds, the guarantees to check and the goals to
/// reach.
#[derive(Clone, Debug)]
pub struct ModelConfig<P: Protocol> {
    /// The protocol, the clients, their workload and the fencing mode.
    pub setting: SystemConfig<P>,
    /// A description of the servers' roles, the settings or the workload, if they are not the
    /// default.
    pub servers: Option<String>,
    /// The limits of the search.
    pub bounds: Bounds,
    /// Whether a server that loses power also loses its whole disk.
    pub loses_disks: bool,
    /// Whether a server's periodic timer fires repeatedly within one step, until it has an effect.
    pub skips_idle_ticks: bool,
    /// Whether client `n` requests only the locks `n` and `n + 1`.
    pub chains_locks: bool,
    /// The number of states, at most, from which `progress` is also checked with each tolerated
    /// minority of the servers down for good.
    pub minority_starts: usize,
    /// Protocol-specific limits on server state, in addition to the bounds.
    pub constraint: Option<StateConstraint<P>>,
    /// The events before the search begins.
    pub prelude: Option<Prelude<P>>,
    /// Groups of symmetric nodes. Of the states that differ only by a permutation within a group,
    /// the search expands one.
    pub symmetric_nodes: Vec<Vec<NodeId>>,
    /// The values that a clock reading can return.
    pub readings: Vec<Reading>,
    /// The guarantees to check. A path ends at the first violation.
    ///
    /// Two of them have an untimed meaning here. [`Guarantee::LeaseKept`] is mutual exclusion among
    /// clients whose leases have not expired. [`Guarantee::Progress`] requires that every pending
    /// call completes once faults stop, and that no [work is left](Protocol::unfinished_work).
    pub watch: Vec<Guarantee>,
    /// The checked guarantees that are known to be violated in the untimed model with these faults.
    pub breaks: Vec<Guarantee>,
    /// The goals that some path must reach for the result to be meaningful.
    pub goals: Vec<Goal>,
    /// Protocol-specific goals: server states that the search must reach.
    pub landmarks: Vec<Landmark<P>>,
}

impl<P: Protocol> ModelConfig<P> {
    /// Creates a configuration with the given number of clients and of critical sections per
    /// client. It checks all the [`VIEWS`], expects mutual exclusion to be violated, and requires
    /// the [`CONTENTION`] goals.
    pub fn new(protocol: P, clients: usize, sections: u8, fencing: Fencing) -> Self {
        let workload = Workload { sections: Some(sections.into()), ..Workload::default() };
        Self {
            setting: SystemConfig { protocol, clients, workload: Arc::new(workload), fencing },
            servers: None,
            bounds: Bounds { acquires: sections, ..Bounds::default() },
            loses_disks: false,
            skips_idle_ticks: false,
            chains_locks: false,
            minority_starts: 300,
            constraint: None,
            prelude: None,
            symmetric_nodes: Vec::new(),
            readings: vec![Reading::default()],
            watch: VIEWS.to_vec(),
            breaks: vec![Guarantee::MutualExclusion],
            goals: CONTENTION.to_vec(),
            landmarks: Vec::new(),
        }
    }

    /// Creates a configuration that tries every combination of up to `faults` faults of all kinds
    /// (see [`Bounds::faults`]), with two acquires per client and three in total.
    ///
    /// It checks `grant-exclusion`, `lease-kept` and `progress`. If the lock issues tokens, it also
    /// checks their order, and the data behind a full fence. No violation is expected.
    pub fn up_to_faults(protocol: P, clients: usize, faults: u8) -> Self {
        let fenced = protocol.semantics().fenced;
        let fencing = if fenced { Fencing::ReadsAndWrites } else { Fencing::None };
        let mut config = Self::new(protocol, clients, 2, fencing);
        let any = u8::MAX;
        let of_datagrams = if config.setting.protocol.needs_connections() { 0 } else { any };
        config.bounds = Bounds {
            retries: any,
            failures: any,
            server_timers: any,
            duplicates: of_datagrams,
            drops: of_datagrams,
            crashes: any,
            power_failures: any,
            prompt: true,
            delays: Some(any),
            faults,
            total_acquires: 3,
            ..config.bounds
        };
        config.watch = vec![Guarantee::GrantExclusion, Guarantee::LeaseKept, Guarantee::Progress];
        if fenced {
            config.watch.extend(FENCING);
        }
        config.breaks.clear();
        config.goals = vec![Goal::Granted, Goal::Contention];
        config
    }

    /// Creates three configurations [with faults](Self::up_to_faults) that suit a lock with one
    /// server: any two faults, three with a late message, and three with a crash.
    pub fn fault_suite(protocol: &P, clients: usize) -> [Self; 3] {
        let up_to = |faults| Self::up_to_faults(protocol.clone(), clients, faults);
        [up_to(2), up_to(3).with_one_late_message(), up_to(3).with_one_crash(CrashingNodes::All)]
    }

    /// Allows no faults but timers: no crashes, and no late, lost or duplicated messages.
    #[must_use]
    pub fn with_timers_only(mut self) -> Self {
        let (crashes, duplicates, drops, delays) = (0, 0, 0, Some(0));
        self.bounds = Bounds { crashes, duplicates, drops, delays, ..self.bounds };
        self
    }

    /// Allows no faults but timers and one late message.
    #[must_use]
    pub fn with_one_late_message(self) -> Self {
        self.with_timers_only().with_bounds(|bounds| bounds.delays = Some(1))
    }

    /// Allows no faults but timers and one crash of one of these nodes.
    #[must_use]
    pub fn with_one_crash(self, of: CrashingNodes) -> Self {
        self.with_timers_only().with_bounds(|bounds| (bounds.crashes, bounds.crashing) = (1, of))
    }

    /// Allows one crash, in which a server can lose its whole disk, and checks only `token-order`.
    #[must_use]
    pub fn with_a_lost_disk(mut self) -> Self {
        self.loses_disks = true;
        self.bounds.crashes = 1;
        self.bounds.power_failures = 1;
        self.bounds.crashing = CrashingNodes::Servers;
        self.watch = vec![Guarantee::TokenOrder];
        self.breaks.clear();
        self.named("the loss of one server's disk")
    }

    /// Limits the acquires of each client, and of all clients together.
    #[must_use]
    pub fn with_acquires(self, each: u8, total: u8) -> Self {
        self.with_bounds(|bounds| (bounds.acquires, bounds.total_acquires) = (each, total))
    }

    /// Makes each critical section acquire its reentrant lock twice. The data is then not checked,
    /// which keeps the storage out of the search.
    #[must_use]
    pub fn with_nested_acquires(self) -> Self {
        let nested = self.named("nested acquires").with_workload(|workload| workload.depth = 2);
        nested.ignoring(&ABOUT_DATA)
    }

    /// Lets each critical section either read or write. The data is then not checked.
    #[must_use]
    pub fn with_readers(self) -> Self {
        self.named("readers").with_workload(|workload| workload.reads = 50).ignoring(&ABOUT_DATA)
    }

    /// Makes each client acquire two locks as one set, once.
    #[must_use]
    pub fn with_lock_sets(self) -> Self {
        self.named("sets of two locks").with_acquires(2, u8::MAX).with_workload(|workload| {
            (workload.locks, workload.locks_at_once) = (2, 2);
            (workload.order, workload.sections) = (LockOrder::Set, Some(1));
        })
    }

    /// Makes each client acquire a set of two locks once, of which it shares one with each neighbour.
    /// The third client can then wait for the second alone, while the second waits for the first.
    #[must_use]
    pub fn with_overlapping_sets(self) -> Self {
        let locks = self.setting.clients as u32 + 1;
        let sets = Self { chains_locks: true, ..self.with_lock_sets() };
        sets.named("overlapping sets of locks").with_workload(|workload| workload.locks = locks)
    }

    /// Names the settings or the workload that distinguish this configuration from the default.
    #[must_use]
    pub fn named(mut self, variant: &str) -> Self {
        self.servers = Some(variant.to_owned());
        self
    }

    /// Changes the bounds.
    #[must_use]
    pub fn with_bounds(mut self, change: impl FnOnce(&mut Bounds)) -> Self {
        change(&mut self.bounds);
        self
    }

    /// Changes the workload.
    #[must_use]
    pub fn with_workload(mut self, change: impl FnOnce(&mut Workload)) -> Self {
        change(Arc::make_mut(&mut self.setting.workload));
        self
    }

    /// Also checks this guarantee.
    #[must_use]
    pub fn checking(mut self, guarantee: Guarantee) -> Self {
        if !self.watch.contains(&guarantee) {
            self.watch.push(guarantee);
        }
        self
    }

    /// Does not check these guarantees.
    #[must_use]
    pub fn ignoring(mut self, guarantees: &[Guarantee]) -> Self {
        self.watch.retain(|guarantee| !guarantees.contains(guarantee));
        self.breaks.retain(|guarantee| !guarantees.contains(guarantee));
        self
    }

    /// Checks these guarantees, and expects them to be violated.
    #[must_use]
    pub fn violating(mut self, guarantees: &[Guarantee]) -> Self {
        self.breaks.extend(guarantees);
        guarantees.iter().copied().fold(self, Self::checking)
    }

    /// Declares all clients symmetric, and also the servers from this number on.
    #[must_use]
    pub fn with_symmetric_nodes(mut self, servers_from: usize) -> Self {
        let SystemConfig { protocol, clients, .. } = &self.setting;
        let clients = (0..*clients).map(|index| NodeId::Client(ClientId::at(index)));
        let servers = servers_from.saturating_sub(1)..protocol.servers();
        let servers = servers.map(|index| NodeId::Server(ServerId::at(index)));
        self.symmetric_nodes = vec![clients.collect(), servers.collect()];
        self
    }

    /// Models links as connections: messages arrive in order, a new message replaces a stalled one,
    /// and zero-length timers fire immediately. This excludes paths on which messages are reordered
    /// or accumulate, which allows more clients and crashes.
    #[must_use]
    pub fn on_connections(mut self) -> Self {
        self.bounds = Bounds { in_order: true, link_room: 1, prompt: true, ..self.bounds };
        self.with_instant_work()
    }

    /// Allows one retry and one failure on each path.
    #[must_use]
    pub fn with_second_tries(mut self) -> Self {
        self.bounds = Bounds { retries: 1, failures: 1, ..self.bounds };
        self
    }

    /// Makes the work between read and write instantaneous, so that only the network is slow.
    #[must_use]
    pub fn with_instant_work(mut self) -> Self {
        let workload = Workload { hold: Duration::ZERO.into(), ..(*self.setting.workload).clone() };
        self.setting.workload = Arc::new(workload);
        self
    }

    /// Returns true if this timer can fire in this search.
    pub fn fires(&self, timer: &TimerOf<P>) -> bool {
        self.constraint.as_ref().is_none_or(|constraint| (constraint.fires)(timer))
    }
}
