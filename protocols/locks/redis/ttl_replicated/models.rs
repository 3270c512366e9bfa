//! The models of the replicated lock: safe until a failover loses a grant.

use super::TtlReplicated;
use locklab_contract::contract::Guarantee;
use locklab_contract::model::{CrashingNodes, FENCING, ModelConfig, ModelSize};

/// Returns the configurations of this size. The lock always has a primary and one replica.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<TtlReplicated>> {
    if size.servers.is_some_and(|servers| servers != 2) {
        return Vec::new();
    }
    let default = TtlReplicated::default();
    let up_to = |lock, faults| ModelConfig::up_to_faults(lock, size.clients(), faults);
    let failover = up_to(default, 2).with_one_late_message().with_acquires(2, 2);
    let waiting = up_to(TtlReplicated { wait_for_replica: true, ..default }, 2).named("WAIT");
    let waiting = waiting.with_one_crash(CrashingNodes::All).with_acquires(2, 2);
    vec![
        up_to(default, 1),
        failover.violating(&FENCING).violating(&[Guarantee::LeaseKept]),
        // After a failover, the old primary still lists its owner.
        waiting.ignoring(&[Guarantee::GrantExclusion]),
        up_to(TtlReplicated { renews: true, ..default }, 1).named("renewals"),
    ]
}
