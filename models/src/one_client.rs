//! Configurations with one client, derived from a lock's own.
//!
//! Most states of a search come from the interleavings of two clients, which leaves room for only a
//! few faults. Some bugs need no contention but a longer history: a reply from three rounds ago, or
//! a request that takes effect after its cancellation. One client makes these affordable.

use locklab_contract::contract::{Erased, Guarantee, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::model::ModelConfig;

/// The number of additional faults in a run with one acquire and no crashes.
const EXTRA_FAULTS: u8 = 3;

/// With more servers than this, their own messages make even one client expensive.
const FEW_SERVERS: usize = 2;

/// The number of acquires in a run with one additional fault.
const ACQUIRES: u8 = 3;

/// Derives configurations for each lock with servers, from its first configuration that has the
/// default settings, a limited number of faults and no expected violation.
pub(crate) fn derive(configs: &[ModelConfig<Erased>]) -> Vec<ModelConfig<Erased>> {
    let mut locks = Vec::new();
    let mut derived = Vec::new();
    for base in configs.iter().filter(|config| is_suitable(config)) {
        let name = base.setting.protocol.name();
        if locks.contains(&name) {
            continue;
        }
        locks.push(name);
        // More faults could reach a violation that another configuration already expects.
        let siblings = configs.iter().filter(|other| other.setting.protocol.name() == name);
        let siblings = siblings.filter(|other| other.servers.is_none());
        let expected: Vec<Guarantee> = siblings.flat_map(|other| other.breaks.clone()).collect();
        let base = base.clone().ignoring(&expected);
        if base.setting.protocol.servers() <= FEW_SERVERS {
            derived.extend([more_faults(&base), more_acquires(&base)]);
        } else {
            derived.push(more_acquires(&base).with_bounds(|bounds| bounds.crashes = 0));
        }
    }
    derived.retain(|config| !config.watch.is_empty());
    derived
}

fn is_suitable(config: &ModelConfig<Erased>) -> bool {
    config.bounds.faults < u8::MAX - EXTRA_FAULTS
        && config.setting.protocol.servers() > 0
        && config.setting.clients > 1
        && config.servers.is_none()
        && config.prelude.is_none()
        && config.breaks.is_empty()
}

fn more_faults(base: &ModelConfig<Erased>) -> ModelConfig<Erased> {
    let config = alone(base, &[Guarantee::Agreement, Guarantee::Progress]).with_acquires(1, 1);
    config.with_bounds(|bounds| (bounds.faults, bounds.crashes) = (bounds.faults + EXTRA_FAULTS, 0))
}

fn more_acquires(base: &ModelConfig<Erased>) -> ModelConfig<Erased> {
    let config = alone(base, &[Guarantee::Agreement, Guarantee::Progress, Guarantee::TokenOrder]);
    config.with_acquires(ACQUIRES, ACQUIRES).with_bounds(|bounds| bounds.faults += 1)
}

/// Returns the configuration with one client, checking at most these guarantees.
fn alone(base: &ModelConfig<Erased>, guarantees: &[Guarantee]) -> ModelConfig<Erased> {
    let mut config = base.clone();
    config.setting.clients = 1;
    config.watch.retain(|guarantee| guarantees.contains(guarantee));
    config.goals = vec![Goal::Granted];
    config.landmarks.clear();
    config.symmetric_nodes.clear();
    config
}
