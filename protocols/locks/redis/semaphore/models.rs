//! The models of the semaphore.
//!
//! A client's clock returns one of two readings that are a lease apart. That covers both outcomes
//! of each comparison of timestamps, and clocks that disagree or go backwards.

use super::Semaphore;
use locklab_contract::contract::{Guarantee, Reading};
use locklab_contract::model::{ModelConfig, ModelSize};

/// Returns the configurations of this size, with one permit fewer than there are clients. A request
/// with an early timestamp gets a permit too many, but every client can still get one.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<Semaphore>> {
    if !size.has_one_server() {
        return Vec::new();
    }
    let of = |clients: usize, faults| {
        let semaphore = Semaphore { permits: clients as u32 - 1, ..Semaphore::default() };
        let mut config = ModelConfig::up_to_faults(semaphore, clients, faults);
        config.readings.push(Reading::default() + semaphore.settings.lease);
        config.violating(&[Guarantee::GrantExclusion, Guarantee::LeaseKept])
    };
    let mut configs = vec![of(size.clients(), 2)];
    if size.clients.is_none() {
        configs.push(of(3, 1).with_acquires(1, 3));
    }
    configs
}
