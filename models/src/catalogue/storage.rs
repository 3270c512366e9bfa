//! The storage alone.

use crate::storage_only::StorageOnlyProtocol;
use locklab_core::contract::{Fencing, Guarantee};
use locklab_core::model::{Bounds, ModelConfig, ModelSize};
use locklab_core::spec::Goal;

/// The configurations of the bare storage that are checked in this size.
pub fn storage_configs(size: ModelSize) -> Vec<ModelConfig<StorageOnlyProtocol>> {
    if size.servers.is_some() {
        return Vec::new();
    }
    let fences = [Fencing::None, Fencing::Writes, Fencing::ReadsAndWrites];
    fences.map(|fencing| storage(size.clients(), 1, fencing)).into()
}

/// The storage alone, against clients with any tokens, while messages are doubled and processes
/// lose power.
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
