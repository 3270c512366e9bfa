//! The models of ShedLock.
//!
//! A clock returns any of a few readings up to a lease apart. That covers both outcomes of each
//! comparison with `lock_until`, and clocks that disagree or go backwards.

use super::ShedLock;
use locklab_contract::contract::{Guarantee, Reading};
use locklab_contract::goal::Goal;
use locklab_contract::model::{ModelConfig, ModelSize};
use std::time::Duration;

/// Returns the configurations of this size. A job that overruns its lease overlaps the next one,
/// but nothing else lets two instances run it at once.
pub(super) fn all(size: ModelSize) -> Vec<ModelConfig<ShedLock>> {
    if !size.has_one_server() {
        return Vec::new();
    }
    let default = ShedLock::default();
    let up_to = |lock: ShedLock, faults| {
        let mut config = ModelConfig::up_to_faults(lock, size.clients(), faults);
        config.readings.push(Reading::default() + lock.lease);
        config.goals.push(Goal::LeaseExpired);
        config
    };
    let mut extended = up_to(ShedLock { keep_alive: true, ..default }, 2).named("keep-alive");
    extended.readings.push(Reading::default() + default.lease / 2);
    let at_least = ShedLock { lock_at_least: Duration::from_secs(3), ..default };
    vec![
        up_to(default, 2).with_acquires(2, 2).violating(&[Guarantee::MutualExclusion]),
        up_to(default, 3).with_one_late_message(),
        up_to(ShedLock { database_time: true, ..default }, 2).named("database time"),
        up_to(at_least, 1).named("a minimum hold time"),
        extended.with_one_late_message().with_acquires(2, 2),
    ]
}
