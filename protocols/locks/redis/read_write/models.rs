//! Model configurations: contending readers and writers, one of which may crash and restart.

use super::ReadWrite;
use crate::common::RedisSettings;
use locklab_contract::contract::{Clock, Fencing, Guarantee};
use locklab_contract::goal::Goal;
use locklab_contract::model::{ABOUT_TOKENS, Bounds, CrashingNodes, ModelConfig, ModelSize};

/// Returns the configurations that are checked in this size.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<ReadWrite>> {
    if !size.has_one_server() {
        return Vec::new();
    }
    let clients = size.clients();
    let up_to = |faults| ModelConfig::up_to_faults(ReadWrite::default(), clients, faults);
    vec![
        contention(clients),
        reborn(clients),
        up_to(2).with_readers().with_acquires(2, 2),
        up_to(2).with_readers().with_one_late_message(),
        up_to(3).with_one_late_message(),
        up_to(3).with_one_crash(CrashingNodes::All),
        up_to(2).with_nested_acquires().with_one_late_message().with_acquires(4, 6),
    ]
}

/// Clients each of which reads or writes; one lease ends.
fn contention(clients: usize) -> ModelConfig<ReadWrite> {
    // In a model any timer may fire at any moment, so the kind of clock makes no difference.
    let settings = RedisSettings { expiry: Clock::Monotonic, ..RedisSettings::default() };
    let lock = ReadWrite { settings, ..ReadWrite::default() };
    let mut config = ModelConfig::new(lock, clients, 1, Fencing::None);
    // Clients are not alike: the server goes through the holders of a lock in the order of their names.
    config = config.on_connections();
    config.setting.workload = std::sync::Arc::new(locklab_contract::application::Workload {
        reads: 50,
        ..(*config.setting.workload).clone()
    });
    config.watch.retain(|guarantee| !ABOUT_TOKENS.contains(guarantee));
    config.bounds.expiries = 1;
    // A holder that stands still believes in a lease that has ended.
    config.breaks = vec![Guarantee::MutualExclusion, Guarantee::NoLostUpdate];
    config
}

/// A client dies anywhere, comes back, and asks again: what was meant for its former life still arrives.
fn reborn(clients: usize) -> ModelConfig<ReadWrite> {
    let mut config = contention(clients);
    config.bounds =
        Bounds { acquires: 2, crashes: 1, crashing: CrashingNodes::Clients, ..config.bounds };
    config.watch = vec![Guarantee::GrantExclusion];
    config.breaks.clear();
    config.goals = vec![Goal::Granted, Goal::Contention, Goal::HolderCrashed];
    config
}
