//! Model configurations: contending clients, one of which may crash and restart.

use super::RicartAgrawala;
use locklab_contract::contract::Fencing;
use locklab_contract::goal::Goal;
use locklab_contract::model::{Bounds, CrashingNodes, ModelConfig, ModelSize};

/// Returns the configurations that are checked in this size.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<RicartAgrawala>> {
    if size.servers.is_some() {
        return Vec::new();
    }
    let clients = size.clients();
    let mut configs = vec![contention(clients), reborn(clients)];
    configs.extend(ModelConfig::fault_suite(&RicartAgrawala::default(), clients));
    if size.clients.is_none() {
        let three = ModelConfig::up_to_faults(RicartAgrawala::default(), 3, 2);
        configs.push(three.with_acquires(1, 3));
    }
    configs
}

/// Clients that ask twice.
fn contention(clients: usize) -> ModelConfig<RicartAgrawala> {
    let sections = if clients > 2 { 1 } else { 2 };
    let lock = RicartAgrawala::default();
    let mut config = ModelConfig::new(lock, clients, sections, Fencing::ReadsAndWrites);
    config = config.on_connections().with_second_tries();
    config.breaks.clear();
    config.goals = vec![Goal::Granted, Goal::Contention];
    config
}

/// A client dies anywhere, comes back, and asks again.
fn reborn(clients: usize) -> ModelConfig<RicartAgrawala> {
    let mut config = contention(clients);
    config.bounds =
        Bounds { acquires: 2, crashes: 1, crashing: CrashingNodes::Clients, ..config.bounds };
    config.goals.push(Goal::HolderCrashed);
    config
}
