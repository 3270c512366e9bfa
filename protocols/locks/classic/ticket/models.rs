//! Model configurations: clients queue and retry their requests while the server crashes.

use super::TicketLock;
use locklab_contract::contract::Fencing;
use locklab_contract::goal::Goal;
use locklab_contract::model::{Bounds, CrashingNodes, ModelConfig, ModelSize};

/// Returns the configurations that are checked in this size.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<TicketLock>> {
    if !size.has_one_server() {
        return Vec::new();
    }
    let mut configs = vec![in_line(size.clients()), dying(size.clients())];
    configs.extend(ModelConfig::fault_suite(&TicketLock::default(), size.clients()));
    configs
}

/// Each client takes the lock once, and may repeat a request that is not answered yet.
fn in_line(clients: usize) -> ModelConfig<TicketLock> {
    let config = ModelConfig::new(TicketLock::default(), clients, 1, Fencing::ReadsAndWrites);
    let mut config = config.with_second_tries();
    config.breaks.clear();
    config.goals = vec![Goal::Granted, Goal::Contention];
    config
}

/// The server dies anywhere, with what it has not synced.
fn dying(clients: usize) -> ModelConfig<TicketLock> {
    let mut config = in_line(clients).on_connections();
    let crashing = CrashingNodes::Servers;
    config.bounds = Bounds { crashes: 1, power_failures: 1, crashing, ..config.bounds };
    config
}
