//! Attacks the advice with a random search that shares no code with the limit search.
//!
//! Each case draws answers to `choose`. Every recommendation and every reported limit is then run
//! in random scenarios within its stated conditions, and no run may have a violation.
//! `LOCKLAB_ADVICE_CASES=2000` runs more cases, and `LOCKLAB_ADVICE_CASES=7..8` only case 7.

use super::random::Random;
use locklab_contract::contract::Guarantee;
use locklab_limits::advice::{
    Candidate, Choice, Counterexample, FaultOutcome, LockLimits, Requirements, Safety, TokenKind,
    WorkloadKind, compared_locks,
};
use locklab_scenarios::program;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{Overrides, Scenario};
use locklab_sim::Recording;
use rayon::prelude::*;
use std::time::Duration;

const DEFAULT_CASES: u64 = 36;

/// The number of random runs against a pause limit. Other faults get a third as many.
const RUNS: usize = 6;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Fault {
    None,
    Pause(u64),
    Restart,
    Failover,
    Partition,
}

/// A lock in a system for which some fault was called safe. Times are in milliseconds.
#[derive(Clone, Debug)]
struct Target {
    lock: String,
    lease: Option<u64>,
    job: u64,
    round_trip: Option<Duration>,
    fenced: bool,
}

impl Target {
    fn unfenced(lock: &str, lease: Option<u64>, job: u64) -> Self {
        Self { lock: lock.to_owned(), lease, job, round_trip: None, fenced: false }
    }

    /// Returns the first random scenario in which the fault causes a violation.
    fn attack(&self, fault: Fault, runs: usize, random: &mut Random) -> Option<String> {
        let entry = program::locks().entry(&self.lock).expect("a known lock");
        let servers = entry.build(&Scenario::default()).servers();
        (0..runs).find_map(|_| {
            let (text, seed) = (self.scenario(fault, servers, random), random.below(1 << 32));
            let scenario = Scenario::from_toml("attack.toml", &text)
                .unwrap_or_else(|why| panic!("{why}\n{text}"));
            let run = entry.build(&scenario).run(&scenario, seed, Recording::Nothing);
            let exclusion = (!self.fenced).then_some(Guarantee::MutualExclusion);
            let mut watched = [Guarantee::NoLostUpdate].into_iter().chain(exclusion);
            let violated = watched.find(|one| run.verdicts[one].is_broken())?;
            Some(format!("{} violates {violated} under {fault:?}, seed {seed}:\n{text}", self.lock))
        })
    }

    fn scenario(&self, fault: Fault, servers: usize, random: &mut Random) -> String {
        let lease = self.lease.unwrap_or(10_000);
        // Long jobs are expensive, so only some runs have them at full length.
        let longest =
            if random.one_in(25) { self.job.min(3_600_000) } else { self.job.min(lease * 3) };
        let job = if random.one_in(4) { random.log_uniform(1, longest) } else { longest };
        let think = if random.one_in(2) { 200 } else { lease / 2 };
        let nth = if job < lease / 4 { 1 + random.below(5) } else { 1 };
        // Renewals are due at simple fractions of the lease.
        let phase = lease / random.pick(&[2, 3, 3, 4, 12]) * random.pick(&[1, 1, 2]);
        let after = match random.one_in(2) {
            true => phase.saturating_sub(random.below(80)).min(job),
            false => random.below(job),
        };
        let (when, begins) = match random.below(6) {
            0 | 1 => (format!("{{ event = 'checked', nth = {nth} }}"), job),
            2 => (
                format!("{{ event = 'acquires', nth = {nth}, after = '{}ms' }}", random.below(30)),
                0,
            ),
            _ => (format!("{{ event = 'granted', nth = {nth}, after = '{after}ms' }}"), after),
        };
        let size = match fault {
            Fault::Pause(limit) if !random.one_in(5) => limit,
            Fault::Pause(limit) => random.below(limit),
            _ if random.one_in(2) => random.log_uniform(1, lease * 4),
            _ => random.below(lease * 3) + 1,
        };
        let mut faults = vec![(when, Self::fault(fault, size, servers, random))];
        if self.fenced && !matches!(fault, Fault::Pause(_)) {
            let pause = format!("pause = {{ target = 'subject', for = '{}ms' }}", size + lease * 2);
            faults.push((format!("{{ event = 'checked', nth = {nth} }}"), pause));
        }
        let faults = faults.iter().filter(|(_, kind)| !kind.is_empty());
        let faults: String =
            faults.map(|(when, kind)| format!("[[fault]]\nwhen = {when}\n{kind}\n")).collect();
        let recovery = if self.fenced { lease * 2 } else { job.min(lease * 2) };
        let heal =
            4_000 + (think + job + 500) * (nth - 1) + think + (begins + size + recovery).max(job);
        let network =
            self.round_trip.map(|rtt| format!("network.delay = '{}us'\n", rtt.as_micros() / 2));
        let lease = self.lease.map(|lease| format!("lock.lease = '{lease}ms'\n"));
        format!(
            "name = 'attack'\nclients = {}\nfencing = '{}'\nheal_at = '{heal}ms'\nsettle = '2s'\n\
             progress_within = '1s'\nprotocols = ['{}']\nlock.where-possible.timeouts = 'product'\n{}{}\
             workload = {{ hold = '{job}ms', think = {{ min = '1ms', max = '{think}ms' }}, retry = '{}ms' }}\n{faults}",
            2 + random.below(2),
            if self.fenced { "reads-and-writes" } else { "none" },
            self.lock,
            lease.unwrap_or_default(),
            network.unwrap_or_default(),
            (heal / 1_000).max(10) + random.below(100),
        )
    }

    fn fault(fault: Fault, size: u64, servers: usize, random: &mut Random) -> String {
        let lasting = format!("for = '{size}ms'");
        let server = format!("server {}", 1 + random.below(servers as u64));
        match fault {
            Fault::None => String::new(),
            Fault::Pause(_) => format!("pause = {{ target = 'subject', {lasting} }}"),
            Fault::Restart => {
                let target = random.pick(&["servers", "leader", &server]);
                format!("crash = {{ target = '{target}', {lasting} }}")
            }
            Fault::Failover if servers == 2 && random.one_in(2) => {
                format!("cut = {{ from = 'leader', to = 'followers', {lasting} }}")
            }
            Fault::Failover => {
                format!(
                    "crash = {{ target = '{}', for = 'ever' }}",
                    random.pick(&["leader", &server])
                )
            }
            Fault::Partition if servers > 2 && random.one_in(2) => {
                format!(
                    "cut = {{ from = ['subject', 'leader-minority'], to = 'other-majority', {lasting} }}"
                )
            }
            Fault::Partition => format!("cut = {{ from = 'subject', to = 'servers', {lasting} }}"),
        }
    }
}

fn draw_case(random: &mut Random) -> (Requirements, &'static RegisteredLock) {
    let millis = Duration::from_millis;
    let kinds =
        [WorkloadKind::Short, WorkloadKind::Long, WorkloadKind::Scheduled, WorkloadKind::Leader];
    let system = Overrides {
        hold: Some(millis(random.log_uniform(10, 3_600_000))),
        lease: random.one_in(2).then(|| millis(random.log_uniform(2_000, 120_000))),
        // Above about 150 ms, clients time out and retry without any fault.
        round_trip: match random.below(6) {
            0 => Some(millis(random.log_uniform(1, 100))),
            1 | 2 => Some(millis(100 + random.below(400))),
            _ => None,
        },
        ..Overrides::default()
    };
    let needs = Requirements {
        correctness: !random.one_in(4),
        workload: Some(random.pick(&kinds)),
        pause: millis(random.log_uniform(100, 300_000)),
        replicas: random.pick(&[None, Some(true), Some(false)]),
        survives: None,
        same_database: random.one_in(3),
        checks_tokens: random.one_in(3),
        system,
    };
    let is_stock =
        |lock: &&RegisteredLock| lock.product().is_some_and(|one| one.deployment().is_none());
    let on_stock_server = !random.one_in(3);
    let locks: Vec<_> = compared_locks().filter(|lock| is_stock(lock) == on_stock_server).collect();
    (needs, random.pick(&locks))
}

/// Returns the faults that the advice calls safe for a lock.
fn claims(candidate: &Candidate, needs: &Requirements) -> Vec<Fault> {
    let LockLimits { restart, failover, partition, fault_free, .. } = &candidate.limits;
    // A recommendation must hold whatever its table says.
    let is_trusted = candidate.recommended && needs.correctness;
    let pause = needs.pause.as_millis() as u64;
    let limit = match candidate.limits.pause {
        Safety::SafeUpTo { pause_ms, .. } => Some(pause_ms),
        Safety::Safe { .. } => Some(pause.max(200_000)),
        Safety::Unsafe { .. } | Safety::NotTested { .. } => None,
    };
    let outcomes =
        [(Fault::Restart, restart), (Fault::Partition, partition), (Fault::Failover, failover)];
    // The recommendation of a row lock states what a failover loses.
    let is_excepted =
        |fault| fault == Fault::Failover && candidate.limits.token == TokenKind::Transaction;
    let safe = outcomes.into_iter().filter(|(fault, outcome)| {
        is_trusted && !is_excepted(*fault) || **outcome == FaultOutcome::Safe
    });
    let calm = candidate.recommended || *fault_free == FaultOutcome::Safe;
    let pause = limit.max(is_trusted.then_some(pause)).map(Fault::Pause);
    safe.map(|(fault, _)| fault).chain(pause).chain(calm.then_some(Fault::None)).collect()
}

/// Runs one case. Returns whether its lock was recommended, and the number of claims attacked.
fn run_case(case: u64) -> Result<(bool, usize), String> {
    let random = &mut Random::new(case);
    let (needs, lock) = draw_case(random);
    let choice = Choice::of(&needs, &[lock], 1..2);
    let candidate @ Candidate { limits, .. } = &choice.candidates[0];
    let context = |what: String| {
        format!("case {case}: {}\n{}\n{what}", choice.requirements, candidate.reason)
    };
    assert!(!limits.fenced || needs.checks_tokens || needs.same_database, "case {case}");
    let target = Target {
        lock: limits.lock.clone(),
        lease: limits.timeouts_ms.get("lease").copied(),
        job: needs.job().expect("it was drawn").as_millis() as u64,
        round_trip: needs.system.round_trip,
        fenced: limits.fenced,
    };
    let claims = claims(candidate, &needs);
    for &fault in &claims {
        let mut target = target.clone();
        if fault == Fault::Failover && limits.servers == 1 {
            target.lock += "-on-replica";
            if needs.replicas == Some(false) || program::locks().entry(&target.lock).is_err() {
                continue;
            }
        }
        let runs = match fault {
            Fault::None => 1,
            Fault::Pause(_) if limits.tolerated_pause_ms() < Some(u64::MAX) => RUNS,
            _ => RUNS / 3,
        };
        target.attack(fault, runs, random).map(context).map_or(Ok(()), Err)?;
    }
    let is_simulated = |run: &&Counterexample| run.replay.contains(" --protocol ");
    if let Some(run) = limits.pause.counterexample().filter(is_simulated) {
        let command = run.replay.split_once(" -- ").map_or(&*run.replay, |(_, command)| command);
        let words = Vec::from_iter(command.split(' ').skip_while(|word| *word != "run"));
        let story = crate::program::stdout(&crate::program::locklab(&words));
        if !["mutual-exclusion violated", "no-lost-update violated"]
            .iter()
            .any(|it| story.contains(it))
        {
            return Err(context(format!("{} has no violation", run.replay)));
        }
    }
    Ok((candidate.recommended, claims.len()))
}

#[test]
fn random_search_refutes_no_advice() {
    let cases = std::env::var("LOCKLAB_ADVICE_CASES").unwrap_or(DEFAULT_CASES.to_string());
    let (first, end) = cases.split_once("..").unwrap_or(("0", &cases));
    let [first, end] = [first, end].map(|number| number.parse::<u64>().expect("a number of cases"));
    let results: Vec<_> = (first..end).into_par_iter().map(run_case).collect();
    let refuted: Vec<&str> =
        results.iter().filter_map(|one| one.as_ref().err()).map(String::as_str).collect();
    assert!(refuted.is_empty(), "{} cases were refuted:\n\n{}", refuted.len(), refuted.join("\n"));
    let recommended = results.iter().flatten().filter(|(recommended, _)| *recommended).count();
    let claims: usize = results.iter().flatten().map(|(_, claims)| claims).sum();
    println!("{} cases, {recommended} recommendations, {claims} claims attacked", results.len());
    assert!(results.len() < 20 || recommended * 5 >= results.len(), "the advice is nearly empty");
}

/// On a slow network, these clients connect before they acquire or renew, which shortens the pause
/// that they tolerate.
#[test]
fn pause_limits_leave_room_for_connection_setup() {
    for case in [404, 1298, 1850] {
        run_case(case).unwrap_or_else(|refutation| panic!("{refutation}"));
    }
}

/// With a short lease, client-go renews several times within one second of `renewTime`.
#[test]
fn pause_limits_leave_room_for_whole_second_timestamps() {
    for case in [120, 397, 1786] {
        run_case(case).unwrap_or_else(|refutation| panic!("{refutation}"));
    }
}

/// Short jobs end before their lease has aged, so fixed timings pass a 45 s pause under a 60 s lease.
#[test]
fn random_search_refutes_a_pause_that_fixed_timings_pass() {
    let lock = "redisson-on-aof";
    let target = Target::unfenced(lock, Some(60_000), 120_000);
    assert!(target.attack(Fault::Pause(45_000), RUNS, &mut Random::new(1)).is_some());
}

#[test]
fn random_search_refutes_a_session_lock_for_long_jobs() {
    let target = Target::unfenced("postgres", None, 1_200_000);
    assert!(target.attack(Fault::Restart, RUNS, &mut Random::new(1)).is_some());
}

/// The attack is sharp enough to notice a limit that is 2 % too high.
#[test]
fn random_search_refutes_a_slightly_overstated_limit() {
    let target = Target::unfenced("redisson", Some(60_000), 120_000);
    assert!(target.attack(Fault::Pause(40_800), RUNS * 3, &mut Random::new(1)).is_some());
}

/// A waiter can be granted the lock on a session that it stopped renewing during a restart, and a
/// failed election round can outlast a short lease.
#[test]
fn restarts_and_failovers_are_tested_with_a_queue_and_a_slow_election() {
    for case in [1150, 1262] {
        run_case(case).unwrap_or_else(|refutation| panic!("{refutation}"));
    }
}
