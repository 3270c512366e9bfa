//! Compares a simulated server with the real one.
//!
//! Verdicts on Redis locks are only as good as the simulated Redis. This module executes random
//! runs and records each simulated server's commands, clock readings, and restarts with their disk
//! contents. It replays them on a real Redis whose wall clock the host controls, and requires
//! identical responses.
//!
//! Servers with session-scoped locks are compared without time: see [`RealSessionServer`].

mod product;
mod recording;
mod replay;
mod resp;
mod sessions;

pub(crate) use product::ServerProduct;
pub(crate) use recording::ServerStep;
pub(crate) use replay::{RealRedis, ReplayResult};
pub(crate) use sessions::RealSessionServer;

use locklab_contract::contract::Protocol;
use locklab_contract::family::{Family, build};
use locklab_driver::RealError;
use locklab_locks_redis::common::Redis;
use locklab_locks_redis::common::message::RedisMessage;
use locklab_protocols::locks::{redlock, ttl};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::draw;
use locklab_sim::Recording;
use locklab_sim::fault::{FaultAction, FaultSpec, NodeFault};
use recording::RecordingLock;
use std::fmt;

/// So many things that a server went through are played, at the most.
const MOST: usize = 500;

/// The result of holding a model against the real server.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct ModelComparison {
    /// The number of runs that were played.
    pub runs: u64,
    /// The number of commands that the simulated servers were given in them.
    pub commands: u64,
    /// The number of leases that ended in them.
    pub expired: u64,
    /// The number of times that simulated servers started, each with what was left on its disk.
    pub starts: u64,
    /// The number of servers that were [late](ReplayResult::Late) to end a lease, and were followed until then.
    pub late: u64,
    /// The runs in which an answer was another one, each with the first such answer.
    pub differences: Vec<ModelMismatch>,
}

/// An answer of the real server that the simulated one did not give.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ModelMismatch {
    /// The lock.
    pub lock: &'static str,
    /// The number of the drawn run, which is also its seed.
    pub seed: u64,
    /// The number of the server in it.
    pub server: usize,
    /// The request, and both answers.
    pub what: String,
}

impl fmt::Display for ModelMismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { lock, seed, server, what } = self;
        write!(f, "{lock}, drawn run {seed}, server {server}: {what}")
    }
}

/// A drawn run, as its simulated servers went through it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct DrawnRun {
    /// The name of the lock.
    pub lock: &'static str,
    /// The steps of each server.
    pub servers: Vec<Vec<ServerStep>>,
    /// No fault set a clock, or changed its pace.
    pub clocks_go_on: bool,
}

/// The drawn run of this number. The locks on Redis-like servers take turns.
pub(crate) fn drawn_run(number: u64) -> DrawnRun {
    let locks = ttl::Locks::locks().len() as u64;
    match number % (locks + 1) {
        last if last == locks => of_family::<redlock::Locks>(0, number),
        which => of_family::<ttl::Locks>(usize::try_from(which).unwrap_or(0), number),
    }
}

fn of_family<F: Family>(which: usize, seed: u64) -> DrawnRun
where
    F::Protocol: Protocol<Server = Redis, Message = RedisMessage>,
{
    let family = Registry::empty().with_family::<F>();
    let entry = &family.entries()[which];
    let description = entry.description();
    let usual = F::locks().swap_remove(which).usual;
    let of_scenario = |scenario: &Scenario| {
        let mut values = scenario.lock.of(description);
        // Redis has neither: it counts leases by the time of day, and nothing keeps a free lock from anybody.
        values.remove("lock_delay");
        values.remove("expiry");
        // The replayed scripts do not count holds.
        values.remove("counts_holds");
        build::<F>(&usual, &values, scenario.servers).unwrap_or_else(|_| usual.clone())
    };
    let scenario = draw(entry, seed);
    let lock = RecordingLock::of(of_scenario(&scenario));
    locklab_sim::run(&lock, &scenario.plan(), seed, Recording::Nothing);
    let mut servers = lock.lived();
    if scenario.lock.of(description).contains_key("reply_timeout") {
        servers.iter_mut().for_each(discard_retransmissions);
    }
    // A busy lock has a hundred thousand commands, and the last are like the first.
    servers.iter_mut().for_each(|one| one.truncate(MOST));
    let clocks_go_on = !scenario.faults.iter().any(|fault| touches_clocks(&fault.kind));
    DrawnRun { lock: description.name, servers, clocks_go_on }
}

/// Removes repeated acquires, renewals and successful releases. With `reply_timeout` they stand for
/// TCP retransmissions, which the simulated server does not execute and a real one never receives.
fn discard_retransmissions(steps: &mut Vec<ServerStep>) {
    let mut executed = std::collections::BTreeSet::new();
    steps.retain(|step| match step {
        ServerStep::Command { request, answer, .. } if request.is_deduplicated(*answer) => {
            executed.insert(*request)
        }
        ServerStep::Started(_) => {
            executed.clear();
            true
        }
        _ => true,
    });
}

fn touches_clocks(fault: &FaultSpec) -> bool {
    use NodeFault::{ClockFrozen, ClockRate, ClockSet, ClockStrobes};
    matches!(
        fault.does(),
        FaultAction::ToNodes(_, ClockSet(_) | ClockStrobes { .. } | ClockRate(_) | ClockFrozen)
    )
}

impl ModelComparison {
    /// Gives a real Redis what the servers of a drawn run were given, and takes in what came of it.
    ///
    /// # Errors
    ///
    /// If Redis does not answer.
    pub(crate) fn take(&mut self, redis: &mut RealRedis, seed: u64) -> Result<(), RealError> {
        let DrawnRun { lock, servers, clocks_go_on } = drawn_run(seed);
        for (server, lived) in servers.iter().enumerate() {
            for one in lived {
                match one {
                    ServerStep::Command { .. } => self.commands += 1,
                    ServerStep::Expired { .. } => self.expired += 1,
                    ServerStep::Started(_) => self.starts += 1,
                }
            }
            match redis.play(lived, clocks_go_on)? {
                ReplayResult::Alike => {}
                ReplayResult::Late => self.late += 1,
                ReplayResult::Different(what) => {
                    self.differences.push(ModelMismatch { lock, seed, server: server + 1, what });
                }
            }
        }
        self.runs += 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_locks_redis::common::message::RedisAnswer;
    use locklab_real::Site;
    use std::path::Path;

    /// Starts a real Redis.
    fn redis() -> (Site, RealRedis) {
        let recipe = locklab_real::recipe("redis").expect("it is built in");
        assert_eq!(recipe.why_not(), None);
        // Nobody kills this program: the janitor has nothing to do.
        let site = Site::new(Path::new("true")).expect("a site");
        let redis = RealRedis::start(&site).expect("it starts");
        (site, redis)
    }

    /// A model that frees a lock one grant too late.
    fn frees_late(lived: &mut [ServerStep]) -> bool {
        let first_grant = lived.iter_mut().find_map(|step| match step {
            ServerStep::Command { answer: answer @ RedisAnswer::Taken { .. }, .. } => Some(answer),
            _ => None,
        });
        first_grant.is_some_and(|answer| std::mem::replace(answer, RedisAnswer::Held) != *answer)
    }

    /// A model that ends a lease long before its time: when the next command comes, its clock shows no more than
    /// when somebody last asked for that lock.
    fn ends_early(lived: &mut [ServerStep]) -> bool {
        let ended = lived.iter().enumerate().find_map(|(place, step)| match step {
            ServerStep::Expired { lock } => Some((place, *lock)),
            _ => None,
        });
        let Some((place, ended)) = ended else { return false };
        let (before, after) = lived.split_at_mut(place);
        let earlier = before.iter().rev().find_map(|step| match step {
            ServerStep::Command { request, now, .. } if request.lock == ended => *now,
            _ => None,
        });
        let next = after.iter_mut().find_map(|step| match step {
            ServerStep::Command { now: now @ Some(_), .. } => Some(now),
            _ => None,
        });
        let (Some(earlier), Some(next)) = (earlier, next) else { return false };
        *next = Some(earlier);
        true
    }

    #[test]
    #[ignore = "needs Redis"]
    fn a_real_redis_answers_as_its_model_and_not_as_a_wrong_one() {
        let (_site, mut redis) = redis();
        let (mut alike, mut late, mut early) = (0, (0, 0), (0, 0));
        for number in 1..60 {
            let run = drawn_run(number);
            for lived in run.servers {
                let played = redis.play(&lived, run.clocks_go_on).expect("it answers");
                assert!(!matches!(played, ReplayResult::Different(_)), "{number}: {played:?}");
                if played == ReplayResult::Late {
                    continue;
                }
                alike += 1;
                let mut sees = |mistake: fn(&mut [ServerStep]) -> bool, count: &mut (u64, u64)| {
                    let mut wrong = lived.clone();
                    if mistake(&mut wrong) {
                        let played = redis.play(&wrong, run.clocks_go_on).expect("it answers");
                        count.0 += 1;
                        count.1 += u64::from(played != ReplayResult::Alike);
                    }
                };
                sees(frees_late, &mut late);
                if run.clocks_go_on {
                    sees(ends_early, &mut early);
                }
            }
        }
        redis.end();
        assert!(alike > 50, "only {alike} were alike");
        assert!(late.0 > 20 && late.0 == late.1, "{late:?}");
        assert!(early.0 > 5 && early.0 == early.1, "{early:?}");
    }
}
