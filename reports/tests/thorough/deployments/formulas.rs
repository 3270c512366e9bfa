//! The amounts of the reference locks agree with formulas in any deployment. `LOCKLAB_DEPLOYMENTS`
//! sets the number that each lock draws.

use locklab::Registry;
use locklab_scenarios::deployment::{Deployment, Placement};
use locklab_scenarios::questions::Question::*;
use locklab_scenarios::questions::{Goals, Setup, Stall, Subject, Task};
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{Overrides, Scenario};
use locklab_sim::rng::SimRng;
use std::time::Duration;

const REGIONS: [&str; 3] = ["a", "b", "c"];

/// A random deployment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Drawn {
    pub(crate) lease_ms: u64,
    pub(crate) job_ms: u64,
    pub(crate) round_trip_ms: u64,
    pub(crate) regions: usize,
    pub(crate) servers: usize,
}

impl Drawn {
    /// Draws a lease from 1 s to 10 min, and a round trip of at most a fiftieth of it.
    pub(crate) fn from_seed(seed: u64) -> Self {
        let mut rng = SimRng::new(seed, &"deployment");
        let (regions, servers) = (rng.between(1, 3) as usize, 3 + 2 * rng.below(2) as usize);
        let mut between = |least: f64, most: f64| (least * (most / least).powf(rng.unit())).round();
        let lease = between(1_000.0, 600_000.0);
        let round_trip = between(4.0, (lease / 50.0).min(100.0));
        let job = between(lease / 20.0, lease * 3.0);
        Self {
            lease_ms: lease as u64,
            job_ms: job as u64,
            round_trip_ms: round_trip as u64,
            regions,
            servers,
        }
    }

    pub(crate) fn name(self, lock: &str) -> String {
        if lock == "ttl" { lock.to_owned() } else { format!("{lock}:servers={}", self.servers) }
    }

    pub(crate) fn options(self) -> String {
        let Self { lease_ms, job_ms, round_trip_ms, .. } = self;
        let regions = REGIONS[..self.regions].join(",");
        let placement = format!(" --servers-in {regions} --clients-in {regions}");
        let placement = if self.regions > 1 { &*placement } else { "" };
        format!("--lease {lease_ms}ms --hold {job_ms}ms --rtt {round_trip_ms}ms{placement}")
    }

    pub(crate) fn deploy(self, lock: &RegisteredLock) -> (RegisteredLock, Setup) {
        let [lease, hold, round_trip] = [self.lease_ms, self.job_ms, self.round_trip_ms]
            .map(|it| Some(Duration::from_millis(it)));
        let regions = REGIONS[..self.regions].iter().filter(|_| self.regions > 1);
        let regions = Vec::from_iter(regions.map(ToString::to_string));
        let placement = Placement { servers: regions.clone(), clients: regions };
        let numbers = Overrides { lease, hold, round_trip, ..Overrides::default() };
        let deployment = Deployment::new(None, numbers, placement).unwrap();
        let entry =
            Registry::builtin().entry(&self.name(lock.name())).unwrap().deployed(&deployment);
        let setup = Setup::of(&entry, Scenario::default());
        (entry, setup)
    }
}

/// A client trusts 80% of its lease. All but `ttl` renew it after a third.
fn misses(lock: &str, drawn: Drawn) -> Vec<String> {
    let (entry, setup) = drawn.deploy(Registry::builtin().entry(lock).unwrap());
    let subject = Subject::new(&entry, &setup);
    let search =
        |row, goals| subject.search(row, Task { seed: 1, effort: Task::EFFORT, goals }, &|| true);
    let limit = |row| search(row, Goals::Safety).unfenced.limit.map(|it| it.tolerated);
    let [lease, job, round_trip] =
        [drawn.lease_ms, drawn.job_ms, drawn.round_trip_ms].map(|it| it as f64);
    // The lease starts before the grant, and the holder reads and writes within it.
    let busy = job + 2.0 * round_trip;
    let trusted = 0.8 * lease;
    let oldest = if lock == "ttl" { trusted } else { lease / 3.0 };
    let takeover = match search(HolderCrashes, Goals::Waits).typical_stall {
        Some(Stall::Millis(wait)) => Some(wait),
        _ => None,
    };
    let mut amounts = vec![
        ("pause", limit(HolderPauses), lease - busy.min(oldest), 0.0),
        ("delayed write", limit(WriteDelayed), lease - busy.min(trusted), 0.0),
        // A waiter polls at least twice per second.
        ("takeover", takeover, lease, 500.0),
    ];
    if lock == "ttl" && busy > trusted {
        let longest = search(NoFault, Goals::All).survival.and_then(|it| it.up_to);
        amounts.push(("job", longest, trusted - 2.0 * round_trip, 0.0));
    }
    let miss = |(name, found, expected, later): (&str, Option<u64>, f64, f64)| {
        let tolerance = 0.02 * expected + 2.0 * round_trip;
        let range = expected - tolerance..=expected + tolerance + later;
        let is_near = found.is_some_and(|it| range.contains(&(it as f64)));
        (!is_near).then(|| format!("{lock}: {name} {found:?}, not {expected:.0}, in {drawn:?}"))
    };
    // These faults lose data however short the job is, perhaps together with another.
    let harmless = [ServerLosesDisk, ClocksDrift].into_iter().filter(|row| {
        !search(*row, Goals::Safety).unfenced.harm.is_some_and(|it| it.result.loses_data())
    });
    let harmless = harmless.map(|row| format!("{lock}: no loss in {row:?}, in {drawn:?}"));
    amounts.into_iter().filter_map(miss).chain(harmless).collect()
}

fn assert_formulas(lock: &str, count: u64) {
    let count = std::env::var("LOCKLAB_DEPLOYMENTS").map_or(count, |it| it.parse().unwrap());
    let all = Vec::from_iter((1..=count).flat_map(|seed| misses(lock, Drawn::from_seed(seed))));
    assert!(all.is_empty(), "{}", all.join("\n"));
}

#[test]
fn ttl() {
    assert_formulas("ttl", 20);
}

#[test]
fn two_phase() {
    assert_formulas("two-phase", 12);
}

#[test]
fn raft() {
    assert_formulas("raft", 6);
}
