//! The configurations of these locks that a model checker searches.

use super::{DatabaseLock, DatabaseLockKind};
use locklab_core::contract::{Fencing, Guarantee};
use locklab_core::model::{Bounds, CrashingNodes, ModelConfig, ModelSize};
use locklab_core::spec::Goal;

/// Returns the configurations: clients that contend, and a client or the database that dies.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<DatabaseLock>> {
    if !size.has_one_server() {
        return Vec::new();
    }
    let clients = size.clients();
    // In an untimed model, keep-alive could end any session at any moment.
    let lock = |kind| DatabaseLock { counter: true, keepalive: None, ..DatabaseLock::with(kind) };
    let of = |kind| contention(lock(kind), clients);
    vec![
        of(DatabaseLockKind::Postgres),
        of(DatabaseLockKind::SelectForUpdate),
        of(DatabaseLockKind::MySql),
        of(DatabaseLockKind::SqlServer),
        client_dies(clients),
        server_dies(clients),
    ]
}

fn contention(lock: DatabaseLock, clients: usize) -> ModelConfig<DatabaseLock> {
    let mut config = ModelConfig::new(lock, clients, 1, Fencing::ReadsAndWrites);
    config = config.with_alike_nodes(2).on_connections().with_second_tries();
    config.breaks.clear();
    config.watch.push(Guarantee::Linearizable);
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
