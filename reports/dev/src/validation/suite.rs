//! The standard and the random cases.

use super::Case;
use super::case::{Stage, TimedFault};
use locklab_limits::validation::FaultClass::{
    Failover, HolderClockJump, HolderCrash, HolderCut, HolderPause, ReplyCut, ReplyDelay,
    RequestDelay, Reset, ServerClockJump, ServerClockRate, ServerPause, ServerRestart,
    WaiterClockJump, WaiterCut, WaiterPause, WaiterReplyDelay,
};
use locklab_limits::validation::{FaultClass, Limit, Pair};
use locklab_sim::rng::SimRng;
use std::ops::RangeInclusive;

/// The prefix of a random case's name, which ends with its number.
const RANDOM: &str = "random-";

const FAULTS: [FaultClass; 17] = [
    HolderPause,
    HolderCrash,
    HolderCut,
    ReplyCut,
    RequestDelay,
    ReplyDelay,
    Reset,
    HolderClockJump,
    WaiterPause,
    WaiterCut,
    WaiterReplyDelay,
    WaiterClockJump,
    ServerPause,
    ServerRestart,
    ServerClockJump,
    ServerClockRate,
    Failover,
];

/// The faults that can make a request or a grant late, or lose it.
const ACQUIRE_FAULTS: [FaultClass; 9] = [
    HolderPause,
    HolderCut,
    ReplyCut,
    RequestDelay,
    ReplyDelay,
    Reset,
    ServerPause,
    ServerRestart,
    Failover,
];

impl Case {
    /// Returns the cases that every pair runs: one for each question that a profile answers.
    pub fn standard(pair: &Pair) -> Vec<Self> {
        let case = Self::new;
        // The pauses start just before a renewal at a third, a half and two thirds of the lease.
        let pause = |at: u32, fenced| {
            let start = at / u32::from(pair.leases_to_expire);
            let paused =
                case(&format!("pause-at-{at}"), 70, &[TimedFault(HolderPause, start, 150)]);
            Self { limit: Some(Limit::PauseLimit), fenced, ..paused }
        };
        let crash = case("holder-crash", 70, &[TimedFault(HolderCrash, 3, 0)]);
        let mut cases = vec![
            case("long-job", 150, &[]),
            pause(30, false),
            pause(47, true),
            pause(63, false),
            Self { limit: Some(Limit::TakeoverTime), ..crash },
            case("short-cut", 180, &[TimedFault(HolderCut, 25, 50)]),
            case("long-cut", 180, &[TimedFault(HolderCut, 25, 170)]),
            // The cut heals soon after the takeover, while the former holder is still releasing.
            Self {
                clients: 3,
                other_jobs: 40,
                ..case("cut-until-takeover", 210, &[TimedFault(HolderCut, 6, 124)])
            },
            case("connection-reset", 80, &[TimedFault(Reset, 25, 0)]),
            case("server-restart", 85, &[TimedFault(ServerRestart, 22, 5)]),
            case("server-outage", 300, &[TimedFault(ServerRestart, 22, 130)]),
            case("server-clock-jump", 80, &[TimedFault(ServerClockJump, 22, 120)]),
            case("failover", 85, &[TimedFault(Failover, 22, 0)]),
        ];
        cases.retain(|case| case.faults.iter().all(|fault| pair.covers(fault.0)));
        cases
    }

    /// Returns the random case with this number: one or two faults of random timing and size. In a
    /// third of the cases, the first fault interrupts an acquire.
    pub fn random(pair: &Pair, number: u64) -> Self {
        // Each library gets other cases, so that the suite as a whole covers more.
        let mut rng = SimRng::new(number, &("validation case", &pair.adapter, &pair.server));
        let rng = &mut rng;
        let mut case = if between(rng, 1, 3) == 1 {
            Self::during_acquire(pair, rng)
        } else {
            Self::during_job(pair, rng)
        };
        if between(rng, 0, 1) == 1 {
            let at = between(rng, 1, case.job.min(100));
            case.faults.extend(random_fault(pair, &FAULTS, at, 5..=160, rng));
        }
        Self {
            name: format!("{RANDOM}{number}"),
            clients: if between(rng, 1, 4) == 1 { 3 } else { 2 },
            fenced: between(rng, 0, 1) == 1,
            ..case
        }
    }

    fn during_job(pair: &Pair, rng: &mut SimRng) -> Self {
        let job = between(rng, 25, 220);
        let at = between(rng, 1, job.min(100));
        let fault = random_fault(pair, &FAULTS, at, 5..=160, rng);
        Self { other_jobs: between(rng, 5, 30), ..Self::new("", job, fault.as_slice()) }
    }

    /// The other clients have longer jobs here, so that a late grant is likely to overlap with one.
    fn during_acquire(pair: &Pair, rng: &mut SimRng) -> Self {
        let fault = random_fault(pair, &ACQUIRE_FAULTS, 0, 20..=180, rng);
        // A link fault affects the messages that are sent after it, so it has to come first.
        let stage = match fault {
            Some(TimedFault(HolderCut | ReplyCut | RequestDelay | ReplyDelay, ..)) => Stage::Start,
            _ if between(rng, 0, 1) == 0 => Stage::RequestInFlight,
            _ => Stage::ReplyInFlight,
        };
        let case = Self::new("", between(rng, 10, 40), fault.as_slice());
        Self { acquire: Some(stage), other_jobs: between(rng, 20, 45), ..case }
    }

    /// Returns the standard or random case with this name.
    pub(crate) fn named(pair: &Pair, name: &str) -> Option<Self> {
        match random_number(name) {
            Some(number) => Some(Self::random(pair, number)),
            None => Self::standard(pair).into_iter().find(|case| case.name == name),
        }
    }
}

/// Returns a fault of one of these classes, unless the pair omits them all.
fn random_fault(
    pair: &Pair,
    classes: &[FaultClass],
    at: u32,
    lasting: RangeInclusive<u32>,
    rng: &mut SimRng,
) -> Option<TimedFault> {
    let classes: Vec<FaultClass> = classes.iter().copied().filter(|it| pair.covers(*it)).collect();
    let class = classes[between(rng, 0, classes.len().checked_sub(1)? as u32) as usize];
    let lasting = between(rng, *lasting.start(), *lasting.end());
    let is_instant = matches!(class, HolderCrash | Reset | Failover);
    Some(TimedFault(class, at, if is_instant { 0 } else { lasting }))
}

fn between(rng: &mut SimRng, min: u32, max: u32) -> u32 {
    rng.between(min.into(), max.into()) as u32
}

/// Returns the number in the name of a random case.
pub(super) fn random_number(name: &str) -> Option<u64> {
    name.strip_prefix(RANDOM)?.parse().ok()
}
