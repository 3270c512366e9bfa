//! Model configurations of `redlock`: a quorum of servers, each with its own lease.

use crate::common::{RedisSettings, RedisTimer, SyncPolicy};
use crate::redlock::{Redlock, RedlockTimer};
use locklab_contract::contract::{Clock, Fencing, Guarantee};
use locklab_contract::goal::Goal;
use locklab_contract::model::{
    ABOUT_TOKENS, BorderAxes, Bounds, CrashingNodes, ModelConfig, ModelSize, StateConstraint,
    TimedBorder,
};
use locklab_contract::system::SystemTimer;
use std::sync::Arc;

/// Returns the configurations of `redlock` that are checked in this size.
pub(crate) fn redlock_configs(size: ModelSize) -> Vec<ModelConfig<Redlock>> {
    if !size.has_several_servers() {
        return Vec::new();
    }
    let (servers, clients) = (size.several_servers(), size.clients());
    let connected = |crashes, expiries| redlock_connected(servers, clients, crashes, expiries);
    let mut configs = vec![
        redlock(servers, clients, 0),
        redlock(servers, clients, 1),
        connected(0, 0),
        connected(0, 1),
        connected(1, 0),
    ];
    configs.extend(with_faults(servers, clients));
    configs
}

/// Returns the configurations with combinations of faults, on servers that sync every write.
fn with_faults(servers: usize, clients: usize) -> Vec<ModelConfig<Redlock>> {
    let lock = Redlock { servers, ..Redlock::default() };
    let up_to = |lock, faults| ModelConfig::up_to_faults(lock, clients, faults);
    vec![
        up_to(lock, 1),
        up_to(lock, 2).with_one_crash(CrashingNodes::All),
        up_to(lock, 3).with_one_late_message().with_acquires(2, 2),
        up_to(Redlock { renews: true, ..lock }, 2).named("renewals").with_one_late_message(),
        with_restart_delay(lock, clients),
    ]
}

/// Returns the configuration in which a restart delay replaces persistence. The delay must outlast
/// every lease, which without time means that it never ends.
fn with_restart_delay(lock: Redlock, clients: usize) -> ModelConfig<Redlock> {
    let settings = RedisSettings { persist: SyncPolicy::Never, ..lock.settings };
    let lock = Redlock { settings, restart_delay: settings.lease * 2, ..lock };
    let mut config = ModelConfig::up_to_faults(lock, clients, 2).with_acquires(2, 2);
    config.constraint = Some(StateConstraint {
        about: "the restart delay outlasts the run".to_owned(),
        within: Arc::new(|_, _| true),
        fires: Arc::new(|timer| *timer != SystemTimer::Server(RedisTimer::Return)),
    });
    config.named("a restart delay and no persistence").ignoring(&[Guarantee::Progress])
}

/// Returns the model of `redlock` on so many servers, with so many clients, on connections, where
/// this many servers crash, and this many leases end at a server. Then holders may share the lock, as
/// is known, and what is asked is how many owners it has by the servers' account. If nothing of this
/// happens, clients ask again instead, and holders are asked too.
pub fn redlock_connected(
    servers: usize,
    clients: usize,
    crashes: u8,
    expiries: u8,
) -> ModelConfig<Redlock> {
    let mut config = redlock(servers, clients, crashes).on_connections();
    let is_calm = crashes == 0 && expiries == 0;
    config.bounds = Bounds { expiries, retries: u8::from(is_calm), ..config.bounds };
    config.watch = vec![Guarantee::GrantExclusion];
    if is_calm {
        config.watch.push(Guarantee::MutualExclusion);
    }
    config.breaks.clear();
    config
}

/// Returns the model of `redlock` on this many servers, which keep nothing on disk, and of which
/// this many crash. No lease ends, so a guarantee that breaks is broken by a crash.
pub fn redlock(servers: usize, clients: usize, crashes: u8) -> ModelConfig<Redlock> {
    let request_timeout = Redlock::default().settings.request_timeout;
    let settings = RedisSettings {
        expiry: Clock::Monotonic,
        persist: SyncPolicy::Never,
        request_timeout,
        ..RedisSettings::default()
    };
    let protocol = Redlock { settings, servers, ..Redlock::default() };
    let config = ModelConfig::new(protocol, clients, 1, Fencing::None);
    let mut config = config.with_symmetric_nodes(1);
    config.bounds =
        Bounds { crashes, crashing: CrashingNodes::Servers, expiries: 0, ..config.bounds };
    config.watch.retain(|guarantee| !ABOUT_TOKENS.contains(guarantee));
    config.goals = vec![Goal::Granted, Goal::Contention];
    if crashes > 0 {
        // That is asked on connections, where the search comes to its end.
        config.watch.retain(|guarantee| *guarantee != Guarantee::GrantExclusion);
    }
    config.breaks = match crashes {
        0 => Vec::new(),
        _ => vec![Guarantee::MutualExclusion, Guarantee::NoLostUpdate],
    };
    config
}

/// Returns the border of `redlock`. With several servers, messages that may take any time have too
/// many orders to search, so here they arrive within the tick.
pub fn redlock_border() -> TimedBorder<Redlock> {
    TimedBorder {
        axes: BorderAxes {
            servers: 3,
            lease: 5,
            margins: vec![10, 30, 50],
            rates: vec![0, 10],
            pauses: vec![0, 1, 2, 3],
            delay: Some(0),
            takes_time: false,
        },
        chooses_servers: true,
        lock: |lease, margin_percent, servers| {
            let settings = RedisSettings::of_ticks(lease, margin_percent);
            Redlock { settings, servers, ..Redlock::default() }
        },
        is_measured: |timer| match timer {
            SystemTimer::Server(timer) => timer.ends_lease(),
            SystemTimer::Client(timer) => matches!(timer, RedlockTimer::Validity(..)),
            SystemTimer::Application(_) => false,
        },
        slack: |lock, rate_percent| lock.settings.slack(rate_percent),
        bounded: |search| search,
    }
}
