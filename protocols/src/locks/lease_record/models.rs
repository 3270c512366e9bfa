//! The configurations of these locks that a model checker searches.

use super::{LeaseRecipe, RecordLock};
use crate::contract::{Fencing, Guarantee};
use crate::id::LockId;
use crate::model::{ModelConfig, ModelSize, StateConstraint};
use std::sync::Arc;

/// A record can be written any number of times, so a search needs an end.
const WRITES: u64 = 4;

/// The guarantees that need a fencing token.
const ABOUT_WRITES: [Guarantee; 3] =
    [Guarantee::TokenOrder, Guarantee::FencedWrites, Guarantee::NoLostUpdate];

/// Returns the configurations: clients that contend, on connections. Without time any record may go stale at any
/// moment, so mutual exclusion breaks; only a number that grows saves the data, and Amazon's client has none.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<RecordLock>> {
    if !size.has_one_server() {
        return Vec::new();
    }
    let of = |recipe, counter| {
        let lock = RecordLock { counter, ..RecordLock::with(recipe) };
        let fencing = if counter { Fencing::ReadsAndWrites } else { Fencing::None };
        let mut config = ModelConfig::new(lock, size.clients(), 1, fencing);
        if !counter {
            // Without a token nothing is said of writes that mutual exclusion does not say already.
            config.watch.retain(|guarantee| !ABOUT_WRITES.contains(guarantee));
        }
        bounded(config.with_alike_nodes(2).on_connections().with_second_tries())
    };
    vec![
        of(LeaseRecipe::KubernetesLease, true),
        of(LeaseRecipe::DynamoDb, false),
        of(LeaseRecipe::DynamoDb, true),
    ]
}

fn bounded(mut config: ModelConfig<RecordLock>) -> ModelConfig<RecordLock> {
    config.constraint = Some(StateConstraint {
        about: format!("each record is written at most {WRITES} times"),
        within: Arc::new(|_, server| server.record(LockId(1)).version <= WRITES),
        fires: Arc::new(|_| true),
    });
    config
}
