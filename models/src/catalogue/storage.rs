//! Configurations that check the storage without a lock.

use crate::storage_only::StorageOnlyProtocol;
use locklab_contract::contract::{Fencing, Guarantee};
use locklab_contract::goal::Goal;
use locklab_contract::model::{Bounds, ModelConfig, ModelSize};

/// Returns the storage-only configurations of this size, or none if the size specifies a number of
/// servers.
pub(crate) fn storage_configs(size: ModelSize) -> Vec<ModelConfig<StorageOnlyProtocol>> {
    if size.servers.is_some() {
        return Vec::new();
    }
    let fences = [Fencing::None, Fencing::Writes, Fencing::ReadsAndWrites];
    fences.map(|fencing| storage(size.clients(), 1, fencing)).into()
}

/// Returns a configuration that checks the storage against clients with arbitrary tokens, under
/// message duplication and power failures.
pub fn storage(clients: usize, sections: u8, fencing: Fencing) -> ModelConfig<StorageOnlyProtocol> {
    let many = u32::try_from(clients).expect("a few clients");
    let protocol = StorageOnlyProtocol { clients: many, tokens: 2 };
    let mut config = ModelConfig::new(protocol, clients, sections, fencing);
    config.bounds =
        Bounds { crashes: 1, power_failures: 1, duplicates: 1, retries: 1, ..config.bounds };
    config.watch = vec![Guarantee::FencedWrites];
    config.breaks.clear();
    config.goals = vec![Goal::Granted];
    if fencing != Fencing::None {
        config.goals.push(Goal::StaleWriteRejected);
    } else {
        config.breaks.push(Guarantee::FencedWrites);
    }
    config
}
