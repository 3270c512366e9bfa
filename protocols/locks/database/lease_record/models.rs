//! Model configurations of the lease records.

use super::{LeaseRecipe, RecordLock, RecordTimer};
use locklab_contract::contract::{Fencing, Guarantee};
use locklab_contract::goal::Goal;
use locklab_contract::id::LockId;
use locklab_contract::model::{ModelConfig, ModelSize, StateConstraint};
use locklab_contract::system::SystemTimer;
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
    let of = |lock: RecordLock, sections| {
        let fencing = if lock.counter { Fencing::ReadsAndWrites } else { Fencing::None };
        let mut config = ModelConfig::new(lock, size.clients(), sections, fencing);
        if !lock.counter {
            // Without a token nothing is said of writes that mutual exclusion does not say already.
            config.watch.retain(|guarantee| !ABOUT_WRITES.contains(guarantee));
        }
        if !lock.reports_loss {
            config.goals.retain(|goal| *goal != Goal::LossTold);
        }
        bounded(config.with_symmetric_nodes(2).on_connections().with_second_tries())
    };
    let [kubernetes, dynamodb] =
        [LeaseRecipe::KubernetesLease, LeaseRecipe::DynamoDb].map(RecordLock::with);
    // `leaseTransitions` stays as it is when a leader leads again, which takes a second acquire: with one it would
    // pass for a token.
    // Both use client-go's default. With `release_on_cancel`, a loss takes more timeouts than the bounds allow.
    let kubernetes = RecordLock { release_on_cancel: false, ..kubernetes };
    let mut once = of(kubernetes, 1);
    once.watch.retain(|guarantee| *guarantee != Guarantee::TokenOrder);
    let mut again = of(kubernetes, 2);
    (again.watch, again.breaks) = (vec![Guarantee::TokenOrder], vec![Guarantee::TokenOrder]);
    again.goals = vec![Goal::Granted];
    again.setting.fencing = Fencing::None;
    if let Some(constraint) = &mut again.constraint {
        constraint.about += ", and no leader reaches its renew deadline";
        constraint.fires =
            Arc::new(|timer| !matches!(timer, SystemTimer::Client(RecordTimer::Over(..))));
    }
    let counting = RecordLock { counter: true, ..dynamodb };
    let mut configs = vec![once, again, of(dynamodb, 1), of(counting, 1)];
    configs.extend(with_faults(size.clients()));
    configs
}

/// Returns the configurations with combinations of faults.
fn with_faults(clients: usize) -> Vec<ModelConfig<RecordLock>> {
    let [kubernetes, dynamodb] =
        [LeaseRecipe::KubernetesLease, LeaseRecipe::DynamoDb].map(RecordLock::with);
    let up_to = |lock, faults| ModelConfig::up_to_faults(lock, clients, faults);
    let keeping = RecordLock { counter: false, release_on_cancel: false, ..kubernetes };
    let counting = RecordLock { counter: true, reports_loss: true, ..dynamodb };
    let checking = RecordLock { release_checks_holder: true, ..kubernetes };
    let [any, late, crash] = ModelConfig::fault_suite(&checking, clients);
    // A leader whose release is lost leads again with the same `leaseTransitions`.
    let any = any.violating(&[Guarantee::TokenOrder]);
    let crash = crash.ignoring(&ABOUT_WRITES).violating(&[Guarantee::TokenOrder]);
    let mut configs = vec![any, late, crash];
    let clearing = up_to(kubernetes, 2).named("a release that clears the successor");
    configs.push(clearing.ignoring(&[Guarantee::TokenOrder]).violating(&[Guarantee::LeaseKept]));
    configs.push(up_to(keeping, 4).named("no ReleaseOnCancel").with_one_late_message());
    configs.extend(ModelConfig::fault_suite(&dynamodb, clients));
    configs.push(up_to(counting, 2).named("loss notifications"));
    configs
}

fn bounded(mut config: ModelConfig<RecordLock>) -> ModelConfig<RecordLock> {
    config.constraint = Some(StateConstraint {
        about: format!("each record is written at most {WRITES} times"),
        within: Arc::new(|_, server| server.record(LockId(1)).version <= WRITES),
        fires: Arc::new(|_| true),
    });
    config
}
