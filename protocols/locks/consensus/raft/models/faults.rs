//! Configurations that start from empty servers, and limit faults instead of log entries.
//!
//! They reach sessions, second acquires and leader changes in one run, because only a few messages
//! may be late. The first server campaigns at once, so its election is not counted as a fault.

use super::led;
use crate::raft::lock_table::Operation;
use crate::raft::log::{Index, Proposal};
use crate::raft::{Raft, RaftClientTimer, RaftServer, RaftSettings, RaftTimer, State};
use locklab_contract::contract::{Guarantee, Sharing};
use locklab_contract::goal::Goal;
use locklab_contract::id::{Incarnation, ServerId};
use locklab_contract::model::{Bounds, CrashingNodes, ModelConfig, ModelSize, StateConstraint};
use locklab_contract::system::{SystemTimer, TimerOf};
use std::sync::Arc;
use std::time::Duration;

/// An interval that enables a periodic task.
const PERIODICALLY: Option<Duration> = Some(Duration::from_secs(1));

/// An interval between changes of the leader that leaves a session enough time to expire.
const RARELY: Option<Duration> = Some(Duration::from_secs(60));

const SECOND_LEADER: &str = "a second leader has committed an entry of its own term";

fn up_to(faults: u8, settings: RaftSettings, size: ModelSize) -> ModelConfig<Raft> {
    let settings = RaftSettings { first_leader: 1, ..settings };
    let protocol = Raft { servers: size.several_servers(), settings };
    ModelConfig::up_to_faults(protocol, size.clients(), faults).checking(Guarantee::Agreement)
}

/// Returns the same configuration, in which some timers never fire.
fn without_timers(
    mut config: ModelConfig<Raft>,
    about: &str,
    never: fn(&TimerOf<Raft>) -> bool,
) -> ModelConfig<Raft> {
    let (about, fires) = (about.to_owned(), Arc::new(move |timer: &_| !never(timer)));
    config.constraint = Some(StateConstraint { about, within: Arc::new(|_, _| true), fires });
    config
}

/// Spends all faults on sessions and clients.
fn with_one_leader(config: ModelConfig<Raft>) -> ModelConfig<Raft> {
    without_timers(config, "no elections, heartbeats or quorum checks", |timer| {
        use RaftTimer::{CheckQuorum, Election, Heartbeat};
        matches!(timer, SystemTimer::Server(CheckQuorum | Election | Heartbeat))
    })
}

/// Spends faults only on elections, expiries, retries and timeouts.
fn with_leader_change(mut config: ModelConfig<Raft>) -> ModelConfig<Raft> {
    config.landmarks.push(led(2, SECOND_LEADER));
    without_timers(config, "no heartbeats, quorum checks, renewals or polling", |timer| {
        use RaftClientTimer::{Query, Renew, Validity};
        matches!(
            timer,
            SystemTimer::Server(RaftTimer::CheckQuorum | RaftTimer::Heartbeat)
                | SystemTimer::Client(Query | Renew | Validity(_))
        )
    })
}

/// Returns the configurations of the reference lock, which also cover the code that the services
/// share: elections, replication, snapshots and membership.
pub(super) fn reference(size: ModelSize) -> Vec<ModelConfig<Raft>> {
    let default = RaftSettings::default();
    let short = |faults, settings| up_to(faults, settings, size).with_acquires(2, 2);
    let snapshots = RaftSettings { snapshot_every: 1, snapshot_chunk: 1, ..default };
    let transfers = RaftSettings { transfer_every: RARELY, ..default };
    let changes = RaftSettings { reconfigure_every: RARELY, ..default };
    let stale = RaftSettings { stale_reads: true, ..default };
    let checks = |config: ModelConfig<Raft>| config.with_workload(|work| work.asks_owner = true);
    let mut configs = vec![
        up_to(1, default, size),
        short(2, default).with_one_late_message(),
        short(1, snapshots).named("snapshots"),
        short(2, transfers).named("leadership transfer").with_timers_only(),
        short(2, changes).named("membership changes").with_timers_only(),
        checks(short(2, default).named("ownership checks").with_timers_only()),
        checks(short(1, stale).named("stale ownership checks").with_one_late_message()),
        up_to(1, default, size).with_lock_sets().with_bounds(|bounds| bounds.crashes = 0),
    ];
    if size.several_servers() == 3 {
        configs.push(with_leader_change(short(4, default).with_timers_only()));
    }
    configs.extend(sessions(default, size));
    if size == ModelSize::default() {
        configs.extend([every_fault().with_acquires(2, 3), interrupted_elections()]);
    }
    configs
}

/// Returns the configurations of a service. `unused` lists the settings that it does not have.
pub(crate) fn service_with_faults(
    service: &Raft,
    unused: &[&str],
    size: ModelSize,
) -> Vec<ModelConfig<Raft>> {
    if !size.has_several_servers() {
        return Vec::new();
    }
    let default = service.settings;
    let short = |settings| with_one_leader(up_to(2, settings, size).with_acquires(2, 2));
    let mut configs = vec![
        with_one_leader(up_to(1, default, size).with_bounds(|bounds| bounds.crashes = 0)),
        short(default).with_one_late_message(),
    ];
    configs.extend(sessions(default, size));
    let counting = RaftSettings { counter: true, ..default };
    let checkpoints = RaftSettings { checkpoint_every: PERIODICALLY, ..default };
    let reaped = RaftSettings { reap_every: PERIODICALLY, ..counting };
    let deleted = RaftSettings { deletes_key: true, ..counting };
    // Each variant has its setting, its name, and whether its tokens can repeat.
    let variants = [
        ("checkpoint_every", "lease checkpoints", checkpoints, false),
        ("counter", "a counter as the token", counting, false),
        ("reap_every", "a counter that is reaped", reaped, true),
        ("deletes_key", "a counter that is deleted with its key", deleted, true),
    ];
    for (_, name, settings, repeats) in variants.into_iter().filter(|one| !unused.contains(&one.0))
    {
        let mut config = short(settings).named(name).with_timers_only();
        if repeats {
            config.watch.clear();
            config = config.violating(&[Guarantee::TokenOrder]);
        }
        configs.push(config);
    }
    configs
        .extend((size == ModelSize::default()).then(|| with_failover(default).with_acquires(1, 2)));
    configs
}

/// Returns a configuration in which crashes interrupt elections, and leave the servers with different
/// terms and logs. From each of its states, any two of them must elect a leader and serve a client.
fn interrupted_elections() -> ModelConfig<Raft> {
    let config = up_to(3, RaftSettings::default(), ModelSize { servers: None, clients: Some(1) });
    let mut config = config.with_one_crash(CrashingNodes::Servers).with_acquires(1, 1);
    config.bounds.crashes = 2;
    config.watch = vec![Guarantee::Agreement, Guarantee::Progress];
    config.goals = vec![Goal::Granted];
    config.minority_starts = usize::MAX;
    without_timers(config.named("interrupted elections"), "no timers but election timeouts", |it| {
        !matches!(it, SystemTimer::Application(_) | SystemTimer::Server(RaftTimer::Election))
    })
}

/// Returns the configurations for a lock's session rules: a crashed holder, nested acquires and
/// readers.
fn sessions(settings: RaftSettings, size: ModelSize) -> Vec<ModelConfig<Raft>> {
    let rules = settings.service.rules();
    let of = |faults| with_one_leader(up_to(faults, settings, size));
    let mut configs = vec![of(2).with_one_crash(CrashingNodes::Clients).with_acquires(2, 2)];
    if rules.reentrant {
        configs.push(of(1).with_nested_acquires().with_one_late_message().with_acquires(2, 4));
    }
    if rules.sharing == Sharing::Modes {
        configs.push(of(2).with_readers().with_timers_only().with_acquires(2, 2));
    }
    configs
}

/// Returns the model in which one run can have two acquires by each of two clients, a retry, a
/// timeout, a session expiry, a power failure of the leader, and the election of another leader.
/// It needs almost 4 GB, so the default checks allow only three acquires in total.
///
/// `agreement` is left to the other configurations, because its monitor would take most of the memory.
pub fn every_fault() -> ModelConfig<Raft> {
    let mut config = with_failover(RaftSettings::default());
    config.goals.push(Goal::Refused);
    config
}

/// Returns the configuration of [`every_fault`] for a lock with these settings.
fn with_failover(settings: RaftSettings) -> ModelConfig<Raft> {
    let config = up_to(u8::MAX, settings, ModelSize::default());
    let mut config =
        with_leader_change(config).ignoring(&[Guarantee::Agreement, Guarantee::Progress]);
    config.bounds = Bounds {
        // A timeout sends a cancellation, which counts as a retry.
        retries: 2,
        failures: 1,
        expiries: 1,
        server_timers: 1,
        silent_timers: 1,
        crashes: 1,
        power_failures: 1,
        crashing: CrashingNodes::Servers,
        crashes_when_idle: true,
        delays: Some(0),
        prompt: true,
        ..Bounds::default()
    };
    config.goals.push(Goal::LeaseExpiredUnderHolder);
    if let Some(StateConstraint { about, within, .. }) = &mut config.constraint {
        *about += ", 1 session expiry, only s1 restarts, s3 has no election timeout";
        *within = Arc::new(has_one_failover);
    }
    config
}

fn has_one_failover(id: ServerId, server: &RaftServer) -> bool {
    let log = server.log();
    let entries = (1..=log.last().index.0).filter_map(|index| log.entry(Index(index)));
    let expiries = entries
        .filter(|entry| matches!(entry.proposal, Proposal::Table(Operation::ExpireSession { .. })));
    let has_timed_out = *server.state() == State::Follower { leader: None }
        && server.current_term().0 == 1
        && log.last().index > Index::default();
    expiries.count() <= 1
        && (id == ServerId(1) || server.incarnation == Incarnation(1))
        && (id != ServerId(3) || !has_timed_out)
}
