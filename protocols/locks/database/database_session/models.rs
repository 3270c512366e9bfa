//! Model configurations of the database locks.

use super::{DatabaseLock, DatabaseLockKind, SessionTimer, Standby};
use locklab_contract::contract::{Fencing, Guarantee, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::model::{
    Bounds, CrashingNodes, FENCING, ModelConfig, ModelSize, StateConstraint,
};
use locklab_contract::system::SystemTimer;
use std::sync::Arc;
use std::time::Duration;

/// Returns the configurations: clients that contend, and a client or the database that dies.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<DatabaseLock>> {
    if !size.has_one_server() {
        return Vec::new();
    }
    let clients = size.clients();
    // The model has no keep-alive.
    let patient =
        |kind| DatabaseLock { keepalive: None, client_keepalive: None, ..DatabaseLock::with(kind) };
    let lock = |kind| DatabaseLock { counter: true, ..patient(kind) };
    let of = |kind| contention(lock(kind), clients);
    let mut configs = vec![
        of(DatabaseLockKind::Postgres),
        of(DatabaseLockKind::SelectForUpdate),
        of(DatabaseLockKind::MySql),
        of(DatabaseLockKind::SqlServer),
        client_dies(clients),
        server_dies(clients),
    ];
    for kind in KINDS {
        configs.extend(with_faults(patient(kind), clients));
    }
    configs.extend(with_other_settings(clients));
    configs
}

const KINDS: [DatabaseLockKind; 4] = [
    DatabaseLockKind::Postgres,
    DatabaseLockKind::SelectForUpdate,
    DatabaseLockKind::MySql,
    DatabaseLockKind::SqlServer,
];

/// Returns the configurations of one lock with combinations of faults.
fn with_faults(lock: DatabaseLock, clients: usize) -> Vec<ModelConfig<DatabaseLock>> {
    let up_to = |lock, faults| ModelConfig::up_to_faults(lock, clients, faults);
    let counting = DatabaseLock { counter: true, ..lock };
    let client_crash = up_to(lock, 2).with_bounds(|bounds| {
        (bounds.crashes, bounds.crashing) = (1, CrashingNodes::Clients);
        // A session whose connection is never closed keeps its lock forever.
        bounds.power_failures = 0;
    });
    let server_crash = up_to(counting, 2).with_bounds(|all| all.crashing = CrashingNodes::Servers);
    let mut configs = vec![
        up_to(counting, 4).with_timers_only().with_bounds(|bounds| bounds.delays = Some(2)),
        client_crash,
        // A blocked client hangs if the server loses power.
        server_crash.clone().violating(&[Guarantee::LeaseKept, Guarantee::Progress]),
        with_closes_delivered(server_crash).named("1 server that keeps its power"),
    ];
    if lock.semantics().reentrant {
        let nested = up_to(lock, 3).with_nested_acquires().with_acquires(4, 6);
        configs.push(nested.with_one_late_message());
    }
    configs
}

/// Allows only crashes of processes, whose machines close their connections. A blocked
/// client then learns of a crash, so progress holds.
fn with_closes_delivered(config: ModelConfig<DatabaseLock>) -> ModelConfig<DatabaseLock> {
    let config = config.ignoring(&[Guarantee::LeaseKept]);
    config.with_bounds(|bounds| bounds.power_failures = 0)
}

/// Returns configurations of PostgreSQL's lock for the settings that are off by default.
fn with_other_settings(clients: usize) -> Vec<ModelConfig<DatabaseLock>> {
    let default = DatabaseLock::with(DatabaseLockKind::Postgres);
    let late = |lock| ModelConfig::up_to_faults(lock, clients, 3).with_one_late_message();
    let sometime = Some(Duration::from_secs(5));
    let (watches_connection, client_timeout, idle_timeout) = (true, sometime, sometime);
    let timeouts = DatabaseLock { watches_connection, client_timeout, idle_timeout, ..default };
    let standby = |standby, faults| {
        let lock = DatabaseLock { standby, counter: true, ..default };
        let config = ModelConfig::up_to_faults(lock, clients, faults);
        config.with_one_crash(CrashingNodes::Servers).ignoring(&[Guarantee::LeaseKept])
    };
    // A client of a primary that loses power hangs, as a driver without a timeout does.
    let hanging = |kind, faults| standby(kind, faults).violating(&[Guarantee::Progress]);
    let asynchronous = hanging(Standby::Asynchronous, 3).with_acquires(2, 2);
    vec![
        late(DatabaseLock { shared: true, ..default }).with_readers(),
        late(DatabaseLock { until_commit: true, ..default }).named("locks held until commit"),
        late(timeouts).named("client and idle timeouts"),
        hanging(Standby::Synchronous, 2).named("a synchronous standby"),
        with_closes_delivered(standby(Standby::Synchronous, 2))
            .named("a synchronous standby, and servers that keep their power"),
        asynchronous.named("an asynchronous standby").violating(&FENCING),
        failover(DatabaseLock { standby: Standby::Synchronous, counter: true, ..default }),
    ]
}

/// Returns the configuration in which a restart, two late messages and a failover can coincide.
/// Only one client makes that affordable.
fn failover(lock: DatabaseLock) -> ModelConfig<DatabaseLock> {
    let config = ModelConfig::up_to_faults(lock, 1, 4).with_acquires(3, 3);
    let mut config = config.with_one_crash(CrashingNodes::Servers).named("a synchronous standby");
    config.bounds = Bounds { delays: Some(2), crashes_when_idle: true, ..config.bounds };
    (config.watch, config.goals) = (vec![Guarantee::TokenOrder], vec![Goal::Granted]);
    config.constraint = Some(StateConstraint {
        about: "1 failover, and no other timeouts or heartbeats".to_owned(),
        within: Arc::new(|_, server| server.pair.timeline.number <= 2),
        fires: Arc::new(|timer| {
            use SystemTimer::{Application, Server};
            matches!(timer, Application(_) | Server(SessionTimer::Silence(_)))
        }),
    });
    config
}

fn contention(lock: DatabaseLock, clients: usize) -> ModelConfig<DatabaseLock> {
    let mut config = ModelConfig::new(lock, clients, 1, Fencing::ReadsAndWrites);
    config = config.with_symmetric_nodes(2).on_connections().with_second_tries();
    config.breaks.clear();
    config.goals = vec![Goal::Granted, Goal::Contention];
    config
}

fn of_postgres(clients: usize) -> ModelConfig<DatabaseLock> {
    let usual = DatabaseLock::with(DatabaseLockKind::Postgres);
    contention(DatabaseLock { counter: true, ..usual }, clients)
}

/// A client dies anywhere, and its machine closes the connection.
fn client_dies(clients: usize) -> ModelConfig<DatabaseLock> {
    let mut config = of_postgres(clients);
    config.bounds = Bounds { crashes: 1, crashing: CrashingNodes::Clients, ..config.bounds };
    config.goals.push(Goal::HolderCrashed);
    config
}

/// The database dies and comes back without its locks: two clients believe in one, and the tokens save the data.
fn server_dies(clients: usize) -> ModelConfig<DatabaseLock> {
    let mut config = of_postgres(clients);
    config.bounds = Bounds { crashes: 1, crashing: CrashingNodes::Servers, ..config.bounds };
    config.breaks = vec![Guarantee::MutualExclusion];
    config
}
