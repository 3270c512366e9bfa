//! Configurations with three clients, derived from those of a lock with a queue.
//!
//! With two clients, a queue has one waiter. Many wake-ups are lost only if a waiter leaves while
//! another is behind it, or if that one waits for a different lock of a set.

use crate::state::MAX_NODES;
use locklab_contract::contract::{Erased, Guarantee, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::model::ModelConfig;

const CLIENTS: u8 = 3;

/// Derives configurations for each lock with a queue, from its first configuration that has the
/// default settings, limits the faults, and expects `progress` to hold.
pub(crate) fn derive(configs: &[ModelConfig<Erased>]) -> Vec<ModelConfig<Erased>> {
    let mut locks = Vec::new();
    let mut derived = Vec::new();
    for base in configs.iter().filter(|config| is_suitable(config)) {
        let lock = &base.setting.protocol;
        if locks.contains(&lock.name()) {
            continue;
        }
        locks.push(lock.name());
        let mut config = base.clone().with_timers_only().with_acquires(1, CLIENTS);
        (config.setting.clients, config.bounds.faults) = (CLIENTS.into(), 1);
        config.watch = vec![Guarantee::Progress];
        config.goals = vec![Goal::Granted, Goal::Contention];
        config.landmarks.clear();
        derived.push(config.clone());
        derived.extend(lock.takes_sets().then(|| config.with_overlapping_sets()));
    }
    derived
}

fn is_suitable(config: &ModelConfig<Erased>) -> bool {
    let lock = &config.setting.protocol;
    let has_queue = || {
        let assumptions = lock.promises().into_iter().flat_map(|promise| promise.assumes);
        // Peers queue at each other.
        lock.servers() == 0 || assumptions.filter_map(|it| it.pace()).any(|pace| pace.line)
    };
    config.bounds.faults < u8::MAX
        && config.setting.clients == 2
        && lock.servers() + usize::from(CLIENTS) < MAX_NODES
        && config.servers.is_none()
        && config.prelude.is_none()
        && config.watch.contains(&Guarantee::Progress)
        && config.breaks.is_empty()
        && has_queue()
}
