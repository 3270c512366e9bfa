//! Scenarios in which a cluster loses a server for good during an election.
//!
//! The other servers then have different terms and logs, and must elect a leader among themselves.
//! A server that returns would repair that, and so hide an election that never ends.

use super::super::{Draw, fallback, millis};
use super::assumptions::with_progress_bound;
use crate::promise::finite_work::promised;
use crate::registry::RegisteredLock;
use crate::scenario::{Scenario, at, crash};
use locklab_contract::contract::{Guarantee, Trigger};
use locklab_contract::id::ServerId;
use locklab_sim::fault::{Cut, FaultDuration, FaultSpec, StrikeTime, Target, Targets};
use locklab_sim::rng::SimRng;
use std::time::Duration;

/// The time by which a cluster has its first leader.
const STARTED: Duration = Duration::from_secs(5);

/// Returns the scenario with this number, or `None` if the lock promises no progress in it.
pub(in crate::search) fn draw_removal(entry: &RegisteredLock, number: u64) -> Option<Scenario> {
    let mut draw = Draw { rng: SimRng::new(number, &("removal", entry.name())) };
    // Of three servers, the remaining two need each other.
    let servers = entry.description().drawn_servers.contains(&3).then_some(3);
    let scenario = Scenario { servers, ..fallback(entry, number) };
    let lock = entry.build(&scenario);
    let deposed = STARTED + millis(draw.rng.below(1_000));
    let outage = millis(draw.one_of(&[4_000, 15_000]));
    let elected = StrikeTime::Event {
        event: Trigger::Leads,
        nth: 2,
        at: Targets::default(),
        after: millis(draw.one_of(&[0, 0, 0, 3])),
    };
    let any = Target::Server(ServerId::at(draw.rng.below(lock.servers().max(1) as u64) as usize));
    let mut death = crash(draw.one_of(&[Target::Subject, Target::Subject, any]), millis(1));
    *death.lasting_mut() = FaultDuration::ForEver;
    // Clients still reach the old leader, so its log grows. The new leader's first entries are lost.
    let scenario = scenario
        .fault(at(deposed), cut_from_servers(Target::Leader, outage))
        .fault(elected.clone(), cut_from_servers(Target::Subject, millis(1_000)))
        .fault(elected, death)
        .heal_at(deposed + outage + millis(1_000));
    let scenario = with_progress_bound(scenario, &*lock);
    let applies =
        scenario.is_for(&*lock) && promised(&*lock, &scenario).contains(&Guarantee::Progress);
    applies.then_some(scenario)
}

fn cut_from_servers(server: Target, length: Duration) -> FaultSpec {
    let (from, to, lasting) = (server.into(), Target::Servers.into(), FaultDuration::For(length));
    Cut { from, to, one_way: false, reset: None, lasting }.into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_core::spec::Verdict;
    use locklab_sim::Recording;

    #[test]
    fn only_a_lock_with_a_spare_server_loses_one_and_it_recovers() {
        let registry = crate::registry::Registry::builtin();
        let entry = |name| registry.entries().iter().find(|entry| entry.name() == name).unwrap();
        assert_eq!(draw_removal(entry("two-phase"), 1), None);
        for number in 1..=3 {
            let scenario = draw_removal(entry("raft"), number).unwrap();
            assert_eq!(scenario.servers, Some(3));
            let outcome = entry("raft").build(&scenario).run(&scenario, number, Recording::Nothing);
            assert!(outcome.hits.iter().all(|hit| hit.injected.is_some()), "{number}");
            assert_eq!(outcome.verdicts[&Guarantee::Progress], Verdict::Held, "{number}");
        }
    }
}
