//! The models of two-phase commit, with coordinators, participants and clients.

mod lost_disk;

pub(super) use lost_disk::lost_disk;

use crate::two_phase::participant::Record;
use crate::two_phase::{ConflictPolicy, Placement, TwoPhase, TwoPhaseSettings};
use locklab_contract::contract::{Fencing, Guarantee, Servers};
use locklab_contract::goal::Goal;
use locklab_contract::model::{Bounds, CrashingNodes, Landmark, ModelConfig, ModelSize};
use std::sync::Arc;

/// Returns the configurations of `two-phase` that are checked in this size.
pub(crate) fn two_phase_configs(size: ModelSize) -> Vec<ModelConfig<TwoPhase>> {
    if !size.has_several_servers() {
        return Vec::new();
    }
    let (clients, servers) = (size.clients(), size.several_servers());
    let contended = TwoPhaseSize { participants: servers - 1, clients, ..TwoPhaseSize::default() };
    let crashed = TwoPhaseSize { crashes: 1, ..contended };
    let mut configs = vec![two_phase(contended), two_phase_connected(crashed, 0)];
    if size == ModelSize::default() {
        // A participant in doubt asks one coordinator, while the other one serves the next client.
        let in_doubt =
            TwoPhaseSize { coordinators: 2, participants: 1, server_timers: 1, ..crashed };
        configs.push(two_phase_connected(in_doubt, 0));
    }
    configs.extend(with_faults(servers - 1, clients));
    if size == ModelSize::default() {
        configs.extend(with_inquiries());
        configs.push(every_fault().with_acquires(2, 3));
    }
    configs
}

/// Returns the configurations of the termination protocol, which needs two timeouts before a
/// participant asks its peers: with a power failure for each policy, and with a second attempt.
fn with_inquiries() -> Vec<ModelConfig<TwoPhase>> {
    use ConflictPolicy::{Refuse, Wait, WaitDie, WoundWait};
    let of = |policy, crashes| {
        let size = TwoPhaseSize { clients: 1, crashes, server_timers: 2, ..Default::default() };
        let mut config = two_phase(size).on_connections();
        let settings = TwoPhase::with(policy).settings;
        config.setting.protocol.settings =
            TwoPhaseSettings { participants: size.participants, lease: None, ..settings };
        config.landmarks.extend((policy != Wait).then(renounced));
        config.named("inquiries between participants")
    };
    let mut configs = Vec::from([Refuse, WaitDie, WoundWait, Wait].map(|policy| of(policy, 1)));
    configs.push(of(Refuse, 0).with_bounds(|bounds| (bounds.acquires, bounds.failures) = (2, 1)));
    configs
}

fn renounced() -> Landmark<TwoPhase> {
    let is_here = |servers: Servers<'_, TwoPhase>| {
        let participants = servers.live().filter_map(|(_, server)| server.as_participant());
        let mut records = participants.flat_map(|one| one.ledger().records());
        records.any(|(_, record)| *record == Record::Renounced)
    };
    Landmark { name: "a participant has renounced an attempt", is_here: Arc::new(is_here) }
}

/// Returns the configurations with combinations of faults, for every conflict policy.
fn with_faults(participants: usize, clients: usize) -> Vec<ModelConfig<TwoPhase>> {
    let up_to = |settings, faults| {
        let config = ModelConfig::up_to_faults(TwoPhase { settings }, clients, faults);
        config.checking(Guarantee::Agreement)
    };
    let with = |policy| TwoPhaseSettings { participants, ..TwoPhase::with(policy).settings };
    let sets = |policy| {
        up_to(TwoPhaseSettings { placement: Placement::Spread, ..with(policy) }, 1).with_lock_sets()
    };
    let default = with(ConflictPolicy::Refuse);
    let mut configs = vec![
        up_to(default, 1),
        up_to(default, 2).with_one_crash(CrashingNodes::All),
        up_to(default, 2).with_acquires(2, 2).with_bounds(|bounds| bounds.crashes = 0),
        sets(ConflictPolicy::Refuse),
    ];
    if participants > 1 {
        // With one participant, one expiry frees the lock, so three faults reach much further.
        let single = TwoPhaseSettings { participants: 1, ..default };
        let two = up_to(TwoPhaseSettings { coordinators: 2, ..single }, 3).with_acquires(2, 2);
        configs.extend([
            up_to(single, 3).with_one_late_message(),
            two.named("2 of them coordinators").with_one_crash(CrashingNodes::Servers),
        ]);
    }
    for policy in [ConflictPolicy::WaitDie, ConflictPolicy::WoundWait, ConflictPolicy::Wait] {
        let late = up_to(with(policy), 2).with_one_late_message();
        configs.extend([up_to(with(policy), 1), late, sets(policy)]);
    }
    configs.push(up_to(with(ConflictPolicy::Bare), 1).violating(&[Guarantee::Progress]));
    configs
}

/// Returns the model in which one run can have two acquires by each of two clients, a retry, a
/// timeout, the expiry of a lease on both participants, and a power failure of any server. The
/// default checks allow only three acquires in total.
pub fn every_fault() -> ModelConfig<TwoPhase> {
    let settings = TwoPhaseSettings { participants: 2, ..TwoPhaseSettings::default() };
    let config = ModelConfig::up_to_faults(TwoPhase { settings }, 2, u8::MAX);
    let mut config = config.checking(Guarantee::Agreement).ignoring(&[Guarantee::Progress]);
    config.bounds = Bounds {
        retries: 1,
        failures: 1,
        expiries: 2,
        crashes: 1,
        power_failures: 1,
        crashing: CrashingNodes::Servers,
        crashes_when_idle: true,
        silent_timers: 0,
        delays: Some(0),
        prompt: true,
        ..Bounds::default()
    };
    config.goals.extend([Goal::Refused, Goal::LeaseExpiredUnderHolder]);
    config
}

/// The size of a system of two-phase commit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TwoPhaseSize {
    /// The number of coordinators.
    pub coordinators: usize,
    /// The number of participants, besides the coordinators.
    pub participants: usize,
    /// The number of clients.
    pub clients: usize,
    /// The number of crashes of servers, which lose all writes that they have not synced.
    pub crashes: u8,
    /// The number of times that a server's timer fires and only sends messages: a coordinator gives
    /// up waiting for votes, or a participant in doubt asks for the decision.
    pub server_timers: u8,
}

impl Default for TwoPhaseSize {
    fn default() -> Self {
        Self { coordinators: 1, participants: 2, clients: 2, crashes: 0, server_timers: 0 }
    }
}

/// Returns the model of two-phase commit in this size. No lease ends, so only the two phases decide
/// which client has the lock.
pub fn two_phase(size: TwoPhaseSize) -> ModelConfig<TwoPhase> {
    let TwoPhaseSize { coordinators, participants, clients, crashes, server_timers } = size;
    let usual = TwoPhaseSettings::default();
    let settings = TwoPhaseSettings { coordinators, participants, lease: None, ..usual };
    let mut config = ModelConfig::new(TwoPhase { settings }, clients, 1, Fencing::Writes);
    if coordinators > 1 {
        config.servers = Some(format!("{coordinators} of them coordinators"));
    }
    config.bounds = Bounds {
        crashes,
        server_timers,
        crashing: CrashingNodes::Servers,
        power_failures: crashes,
        in_order: true,
        ..config.bounds
    };
    config.watch = vec![Guarantee::Agreement];
    config.breaks.clear();
    config.goals = vec![Goal::Granted];
    // One client alone has nobody to exclude.
    if clients > 1 {
        config.watch.extend([
            Guarantee::GrantExclusion,
            Guarantee::MutualExclusion,
            Guarantee::TokenOrder,
            Guarantee::FencedWrites,
        ]);
        config.goals.push(Goal::Contention);
    }
    // A coordinator that dies has told the first participants, and not any.
    if crashes == 0 {
        config = with_symmetric_nodes(config, coordinators);
    }
    if usize::from(crashes) >= coordinators && server_timers == 0 {
        config.landmarks = vec![blocked(participants)];
    }
    config
}

fn with_symmetric_nodes(
    config: ModelConfig<TwoPhase>,
    coordinators: usize,
) -> ModelConfig<TwoPhase> {
    let mut config = config.with_symmetric_nodes(coordinators + 1);
    if coordinators > 1 {
        // Clients begin with different coordinators.
        config.symmetric_nodes.remove(0);
    }
    config
}

/// Returns the same on connections. Clients ask again this many times: the same coordinator, or
/// after a refusal the next one.
pub fn two_phase_connected(size: TwoPhaseSize, retries: u8) -> ModelConfig<TwoPhase> {
    // What is told may be lost there, so it makes no difference who is told first.
    let mut config = with_symmetric_nodes(two_phase(size), size.coordinators).on_connections();
    config.bounds.retries = retries;
    config
}

/// Returns the landmark at which the coordinator is gone and all participants of an attempt have
/// voted yes: whatever they tell each other, none of them can decide (Skeen 1981). A coordinator
/// that never times out has not sent an abort either.
fn blocked(participants: usize) -> Landmark<TwoPhase> {
    let is_here = move |servers: Servers<'_, TwoPhase>| {
        let in_doubt = servers.live().filter_map(|(_, server)| server.as_participant());
        let in_doubt = in_doubt.filter(|one| one.ledger().prepared().next().is_some());
        let mut up = servers.live();
        let gone = up.all(|(_, server)| server.as_coordinator().is_none());
        gone && in_doubt.count() == participants
    };
    let name = "all participants are in doubt, and the coordinator is down";
    Landmark { name, is_here: Arc::new(is_here) }
}
