//! Scenarios in which several faults hit a cluster just as it elects a leader.
//!
//! At that moment the votes are stored, but no entry depends on them yet. A bug in storing them
//! shows only if the voters restart while the new leader is silent, which independent faults rarely
//! achieve.

use super::{Draw, fallback, millis};
use crate::registry::RegisteredLock;
use crate::scenario::{Scenario, at, isolate, pause};
use locklab_contract::contract::Trigger;
use locklab_sim::fault::{
    Crash, Cut, DiskLoss, FaultDuration, FaultSpec, StrikeTime, Target, Targets,
};
use locklab_sim::rng::SimRng;
use std::time::Duration;

/// The time by which a cluster has its first leader.
const STARTED: Duration = Duration::from_secs(5);

pub(super) fn draw_election(entry: &RegisteredLock, number: u64) -> Scenario {
    let mut draw = Draw { rng: SimRng::new(number, &("election", entry.name())) };
    let deposed = STARTED + millis(draw.rng.below(1_000));
    let elected = StrikeTime::Event {
        event: Trigger::Leads,
        nth: draw.one_of(&[2, 2, 3]),
        at: Targets::default(),
        after: millis(draw.one_of(&[0, 0, 0, 3, 10])),
    };
    let restart = Crash {
        target: Target::Followers.into(),
        lasting: FaultDuration::For(millis(draw.one_of(&[1, 300, 1_000, 3_000]))),
        disk: draw.one_of(&[DiskLoss::Kept, DiskLoss::UnsyncedLost]),
        flush: false,
    };
    fallback(entry, number)
        .fault(at(deposed), draw.silence(Target::Leader, 5_000))
        .fault(elected.clone(), draw.silence(Target::Subject, 18_000))
        .fault(elected, restart.into())
        .settle(STARTED)
        .progress_within(millis(1))
}

impl Draw {
    /// Returns a fault that separates a server from the others, while it still considers itself the
    /// leader.
    fn silence(&mut self, server: Target, max_millis: u64) -> FaultSpec {
        let length = millis(self.rng.between(max_millis / 5, max_millis));
        let lasting = FaultDuration::For(length);
        match self.rng.below(3) {
            0 => pause(server, length),
            1 => isolate(server, length),
            _ => Cut {
                from: server.into(),
                to: Target::Servers.into(),
                one_way: false,
                reset: None,
                lasting,
            }
            .into(),
        }
    }
}
