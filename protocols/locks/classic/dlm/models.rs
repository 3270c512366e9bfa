//! Model configurations: two nodes that request all six modes, one of which may crash and restart.

use super::Dlm;
use locklab_contract::application::Workload;
use locklab_contract::contract::Fencing;
use locklab_contract::goal::Goal;
use locklab_contract::model::{Bounds, CrashingNodes, ModelConfig, ModelSize};
use std::sync::Arc;
use std::time::Duration;

/// Returns the configurations that are checked in this size.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<Dlm>> {
    if size.servers.is_some() {
        return Vec::new();
    }
    let clients = size.clients();
    // With one lock there is no deadlock to look for.
    let usual = Dlm { deadlock_wait: Duration::ZERO, ..Dlm::default() };
    let unlocks = Dlm { keep_null: false, ..usual };
    let mut forgotten = contention(unlocks, clients);
    forgotten.servers = Some("nodes that keep no null lock".to_owned());
    let mut looked_up = contention(Dlm { directory: true, ..usual }, clients);
    looked_up.servers = Some("nodes with a directory".to_owned());
    let mut configs =
        vec![contention(usual, clients), forgotten, looked_up, reborn(usual, clients)];
    configs.extend(with_faults(clients));
    configs
}

/// Returns the configurations with combinations of faults, and with the other settings.
fn with_faults(clients: usize) -> Vec<ModelConfig<Dlm>> {
    let default = Dlm::default();
    let up_to = |lock, faults| ModelConfig::up_to_faults(lock, clients, faults);
    let soon = Duration::from_secs(2);
    let upgrading = up_to(Dlm { all_modes: false, ..default }, 1).with_readers().named("upgrades");
    vec![
        up_to(default, 3),
        up_to(default, 1).with_readers(),
        upgrading.with_workload(|workload| workload.upgrades = 50),
        up_to(Dlm { directory: true, keep_null: false, ..default }, 2).named("a directory"),
        up_to(Dlm { timeout: soon, ..default }, 2).named("a request timeout"),
        up_to(Dlm { noqueue: true, ..default }, 2).named("no queueing"),
        up_to(Dlm { dead_after: soon, ..default }, 2)
            .named("failure detection")
            .with_one_crash(CrashingNodes::Clients),
    ]
}

/// Nodes that ask twice, each time in any mode, so that the second time is a conversion.
fn contention(lock: Dlm, clients: usize) -> ModelConfig<Dlm> {
    let sections = if clients > 2 { 1 } else { 2 };
    let mut config = ModelConfig::new(lock, clients, sections, Fencing::ReadsAndWrites);
    config = config.on_connections().with_second_tries();
    let workload = Workload { reads: 50, ..(*config.setting.workload).clone() };
    config.setting.workload = Arc::new(workload);
    config.breaks.clear();
    config.goals = vec![Goal::Granted, Goal::Contention];
    config
}

/// A node dies anywhere, comes back, and asks again: what was meant for its former life still arrives.
fn reborn(lock: Dlm, clients: usize) -> ModelConfig<Dlm> {
    let mut config = contention(lock, clients);
    let workload = Workload { reads: 0, ..(*config.setting.workload).clone() };
    config.setting.workload = Arc::new(workload);
    config.bounds =
        Bounds { acquires: 2, crashes: 1, crashing: CrashingNodes::Clients, ..config.bounds };
    config.goals.push(Goal::HolderCrashed);
    config
}
