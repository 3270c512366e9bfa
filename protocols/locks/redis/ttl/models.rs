//! The models of locks with a lease on one server.

use crate::common::{RedisClientTimer, RedisSettings, SyncPolicy};
use crate::ttl::{Policy, Ttl};
use locklab_contract::contract::{Clock, Erased, Fencing, Guarantee, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::model::{
    ABOUT_TOKENS, BorderAxes, Bounds, CrashingNodes, FENCING, ModelConfig, ModelSize, TimedBorder,
};
use locklab_contract::system::SystemTimer;
use std::time::Duration;

/// Returns the configurations of the family that are checked in this size: `ttl`, `ttl-naive`,
/// then the renewing locks.
pub(crate) fn ttl_configs(size: ModelSize) -> Vec<ModelConfig<Ttl>> {
    if !size.has_one_server() {
        return Vec::new();
    }
    let clients = size.clients();
    let of = |fencing| match clients {
        0..=2 => ttl(clients, 1, fencing).with_symmetric_nodes(2).with_second_tries(),
        _ => ttl_crowded(clients, 2, fencing),
    };
    let fences = [Fencing::None, Fencing::Writes, Fencing::ReadsAndWrites];
    let mut configs: Vec<_> = fences.map(of).into();
    if size.clients.is_none() {
        configs.push(ttl_crowded(3, 2, Fencing::ReadsAndWrites));
    }
    configs.push(ttl_reborn(clients));
    configs.extend(with_faults(clients));
    if size == ModelSize::default() {
        configs.push(every_fault());
    }
    configs.push(ttl_naive(clients, 1).with_second_tries());
    configs.extend(renewing(clients));
    configs.into_iter().map(checking_steps).collect()
}

/// Also checks the server's steps, if its specification applies.
fn checking_steps(config: ModelConfig<Ttl>) -> ModelConfig<Ttl> {
    match config.setting.protocol.specification() {
        Some(_) => config.checking(Guarantee::Agreement),
        None => config,
    }
}

/// Returns the configurations of `ttl` with combinations of faults, and with its other settings.
fn with_faults(clients: usize) -> Vec<ModelConfig<Ttl>> {
    let default = Ttl::default().settings;
    let with = |settings, faults| {
        ModelConfig::up_to_faults(Ttl { settings, ..Ttl::default() }, clients, faults)
    };
    let forgetful = |persist, name| {
        let config = with(RedisSettings { persist, ..default }, 2).named(name);
        let config = config.with_one_crash(CrashingNodes::Servers);
        config.violating(&FENCING).violating(&[Guarantee::LeaseKept])
    };
    let lock_delay = RedisSettings { lock_delay: Duration::from_secs(2), ..default };
    let mut configs = Vec::from(ModelConfig::fault_suite(&Ttl::default(), clients));
    configs.extend([
        with(lock_delay, 3).named("a lock delay").with_one_late_message(),
        with(lock_delay, 3).named("a lock delay").with_one_crash(CrashingNodes::Servers),
        forgetful(SyncPolicy::EverySecond, "a sync every second"),
        forgetful(SyncPolicy::Never, "no persistence"),
    ]);
    configs
}

/// Returns the configuration in which the server loses its disk, and with it the latest token.
pub(super) fn lost_disk(clients: usize) -> ModelConfig<Erased> {
    let config = ModelConfig::up_to_faults(Ttl::default(), clients, 1).erased();
    config.with_a_lost_disk().violating(&[Guarantee::TokenOrder])
}

/// Returns the configurations of the locks that renew their leases.
fn renewing(clients: usize) -> Vec<ModelConfig<Ttl>> {
    let (watchdog, silent) = (Ttl::with(Policy::Watchdog), Ttl::with(Policy::WatchdogSilent));
    let nested = ModelConfig::up_to_faults(watchdog, clients, 2).with_nested_acquires();
    let mut configs = Vec::from(ModelConfig::fault_suite(&watchdog, clients));
    configs.push(nested.with_acquires(4, 6));
    configs.extend(ModelConfig::fault_suite(&silent, clients));
    configs
}

/// Returns the model of `ttl` in which one run can have two acquires by each of two clients, a
/// retry, a timeout, a lease expiry and a power failure of the server. Any message may be late.
pub fn every_fault() -> ModelConfig<Ttl> {
    let config = ModelConfig::new(Ttl::default(), 2, 2, Fencing::ReadsAndWrites);
    let config = config.with_symmetric_nodes(2).on_connections().with_second_tries();
    let mut config = config.ignoring(&[Guarantee::MutualExclusion]).checking(Guarantee::LeaseKept);
    let crashing = CrashingNodes::Servers;
    config.bounds =
        Bounds { expiries: 1, crashes: 1, power_failures: 1, crashing, ..config.bounds };
    config.goals.push(Goal::Refused);
    config
}

/// Returns settings with which leases end by the monotonic clock, and nothing is written to disk:
/// the kind of clock makes no difference in a model in which any timer may fire at any moment.
fn settings() -> RedisSettings {
    RedisSettings {
        expiry: Clock::Monotonic,
        persist: SyncPolicy::Never,
        ..RedisSettings::default()
    }
}

/// Returns the model of `ttl`, with this check of tokens at the storage.
pub fn ttl(clients: usize, sections: u8, fencing: Fencing) -> ModelConfig<Ttl> {
    let mut config = ModelConfig::new(
        Ttl { settings: settings(), ..Ttl::default() },
        clients,
        sections,
        fencing,
    );
    config.breaks = match fencing {
        Fencing::None => {
            vec![Guarantee::MutualExclusion, Guarantee::FencedWrites, Guarantee::NoLostUpdate]
        }
        Fencing::Writes => vec![Guarantee::MutualExclusion, Guarantee::NoLostUpdate],
        Fencing::ReadsAndWrites => vec![Guarantee::MutualExclusion],
    };
    config
}

/// Returns the model of `ttl` with three clients or more, on connections. One lease ends.
pub fn ttl_crowded(clients: usize, sections: u8, fencing: Fencing) -> ModelConfig<Ttl> {
    let mut config = ttl(clients, sections, fencing).with_symmetric_nodes(2).on_connections();
    config.bounds.expiries = 1;
    config
}

/// Returns the model of `ttl`, on connections, in which a client dies anywhere, comes back, and asks
/// for the lock again: what was meant for its former life still arrives. A pause alone breaks mutual
/// exclusion, so it is not watched: a run goes on.
pub fn ttl_reborn(clients: usize) -> ModelConfig<Ttl> {
    let mut config =
        ttl(clients, 1, Fencing::ReadsAndWrites).with_symmetric_nodes(2).on_connections();
    config.bounds = Bounds {
        acquires: 2,
        retries: 1,
        crashes: 1,
        crashing: CrashingNodes::Clients,
        ..config.bounds
    };
    config.watch.retain(|guarantee| *guarantee != Guarantee::MutualExclusion);
    config.breaks.clear();
    config.goals.push(Goal::HolderCrashed);
    config
}

/// Returns the model of `ttl-naive`, whose grants have no tokens.
pub fn ttl_naive(clients: usize, sections: u8) -> ModelConfig<Ttl> {
    let protocol = Ttl { policy: Policy::Naive, settings: settings() };
    let mut config = ModelConfig::new(protocol, clients, sections, Fencing::None);
    config.watch.retain(|guarantee| !ABOUT_TOKENS.contains(guarantee));
    config.breaks.push(Guarantee::NoLostUpdate);
    // Its holders never learn that their lease is over.
    config.goals.retain(|goal| *goal != Goal::LossTold);
    config
}

/// Returns the border of `ttl`, with messages that may take any time.
pub fn ttl_border() -> TimedBorder<Ttl> {
    TimedBorder {
        axes: BorderAxes {
            servers: 1,
            lease: 10,
            margins: vec![15, 25, 35],
            rates: vec![0, 5, 10],
            pauses: vec![0, 1, 2, 3, 4],
            delay: None,
            takes_time: false,
        },
        chooses_servers: false,
        lock: |lease, margin_percent, _| Ttl {
            settings: RedisSettings::of_ticks(lease, margin_percent),
            ..Ttl::default()
        },
        is_measured: |timer| match timer {
            SystemTimer::Server(timer) => timer.ends_lease(),
            SystemTimer::Client(timer) => matches!(timer, RedisClientTimer::Validity(..)),
            SystemTimer::Application(_) => false,
        },
        slack: |lock, rate_percent| lock.settings.slack(rate_percent),
        bounded: |search| search,
    }
}
