//! The validity that clients rely on matches the documented margin.

use locklab_contract::margin::Margin;
use locklab_locks_redis::common as redis;
use locklab_protocols::locks::{raft, two_phase};
use std::time::Duration;

#[test]
fn clients_rely_on_their_leases_for_no_longer_than_is_documented() {
    for drift_percent in 0..100 {
        for lease in [7, 1_000, 9_999, 3_600_000].map(Duration::from_millis) {
            let redis =
                redis::RedisSettings { lease, drift_percent, ..redis::RedisSettings::default() };
            let raft = raft::RaftSettings { lease, drift_percent, ..raft::RaftSettings::default() };
            let two_phase = two_phase::TwoPhaseSettings {
                lease: Some(lease),
                drift_percent,
                ..two_phase::TwoPhaseSettings::default()
            };
            let rounding = Duration::from_millis(2);
            let documented = Margin::documented(lease, drift_percent, rounding).validity;
            assert_eq!(redis.validity(), documented);
            assert_eq!(two_phase.validity(), Some(documented));
            let documented = Margin::documented(lease, drift_percent, Duration::ZERO).validity;
            assert_eq!(raft.validity(), documented);
        }
    }
}
