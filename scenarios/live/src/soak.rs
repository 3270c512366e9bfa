//! A soak test: a long run in which servers are repeatedly killed and paused.

use locklab_contract::id::ServerId;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::fault::{Crash, DiskLoss, FaultDuration, FaultSpec, Pause, StrikeTime, Target};
use locklab_sim::rng::SimRng;
use std::time::Duration;

/// The time from a strike to the next one.
const EVERY: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(5));

/// The time for which a server is down or stands still.
const FOR: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(4));

/// Every few seconds a server is killed (and loses what it had not synced, every other time) or
/// stopped, or the leader is, for so long. Strikes may overlap, so now and then a majority is gone.
pub fn soak(servers: usize, lasts: Duration, seed: u64) -> Scenario {
    let mut rng = SimRng::new(seed, &"soak");
    let mut scenario = Scenario::new("soak")
        .about("Servers are killed or paused every few seconds.")
        .servers(servers)
        .heal_at(lasts);
    let mut at = rng.duration(EVERY.0, EVERY.1);
    while at + EVERY.0 < lasts {
        let target = match rng.below(3) {
            0 => Target::Leader,
            _ => Target::Server(ServerId::at(
                usize::try_from(rng.below(servers as u64)).unwrap_or(0),
            )),
        };
        // No fault lasts longer than the soak.
        let lasting = FaultDuration::For(rng.duration(FOR.0, FOR.1).min(lasts - at));
        let target = target.into();
        let kind = match rng.below(4) {
            0 => FaultSpec::Crash(Crash { target, lasting, disk: DiskLoss::Kept, flush: false }),
            1 => FaultSpec::Crash(Crash {
                target,
                lasting,
                disk: DiskLoss::UnsyncedLost,
                flush: false,
            }),
            _ => FaultSpec::Pause(Pause { target, lasting }),
        };
        scenario = scenario.fault(StrikeTime::At(at), kind);
        at += rng.duration(EVERY.0, EVERY.1);
    }
    scenario
}
