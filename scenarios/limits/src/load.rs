//! Measures throughput, and acquire latency as a function of load.
//!
//! A curve consists of fault-free runs with increasing rates of random [arrivals](Arrivals). Below
//! saturation, a lock serves all requests with nearly the latency of a single client. Above it,
//! server queues grow and latency jumps from milliseconds to the clients' timeout. The highest rate
//! before that is the *knee* of the curve.

mod over_time;
mod steady_state;

pub use over_time::SecondUnderLoad;

use locklab_contract::application::{Arrivals, Workload};
use locklab_contract::time::Time;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::load::ServerLoad;
use locklab_sim::network::{Delay, Network};
use locklab_sim::{Recording, RunOutcome, runs_are_stopped};
use rayon::prelude::*;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// The results for one request rate. Times are simulated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LoadPoint {
    /// The number of critical sections that arrive per second, over all clients.
    pub offered: u32,
    /// The number of grants per second, in thousandths.
    pub served_milli: u64,
    /// The share of arrivals that were granted the lock before the run ended, in thousandths.
    pub served_permille: u64,
    /// The time from an arrival to its grant, excluding the
    /// [start of the run](locklab_sim::measures::Measures::settled_latencies). A request that is
    /// still waiting at the end counts with its wait so far. `None` if nothing arrived.
    pub latency: Option<LoadLatency>,
    /// The time from a release to its reply; `None` if no reply arrived.
    pub release: Option<LoadLatency>,
    /// True if a run ended early because it reached its event or memory limit.
    pub is_cut: bool,
    /// The utilisation of the busiest server, in thousandths.
    pub busy_permille: u64,
    /// The results for each complete second after the cluster's startup.
    pub seconds: Vec<SecondUnderLoad>,
}

/// Latency quantiles, with a relative precision of 1/32.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LoadLatency {
    /// The median.
    pub p50: Duration,
    /// The 99th percentile.
    pub p99: Duration,
    /// The 99.9th percentile.
    pub p999: Duration,
}

/// The results of a lock at a series of request rates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LoadCurve {
    /// The results, in order of increasing rate.
    pub points: Vec<LoadPoint>,
    /// The highest rate that the lock sustained; `None` if it sustained none.
    pub knee: Option<u32>,
}

/// A rate is sustained only if its p99 latency is at most this multiple of the p99 latency at the
/// lowest rate.
const TIMES_AS_LONG: u32 = 10;

/// A rate is sustained only if this share of arrivals is served, in thousandths. It is below 1000
/// because some requests arrive just before the run ends.
const MIN_SERVED: u64 = 950;

/// A run is long enough for each client to expect at least this many critical sections.
const SECTIONS: u32 = 5;

/// The highest rate that is tried.
const MOST: u32 = 1 << 17;

/// Returns the default load scenario. It has many clients in one zone and far more locks, so
/// contention is rare. Servers take 0.1 ms per message and 1 ms per sync. The storage takes no
/// time, because it is not being measured.
pub fn default_scenario() -> Scenario {
    let at_once = Duration::ZERO.into();
    let workload = Workload { locks: 10_000, hold: at_once, ..Workload::default() };
    let way = Duration::from_micros(45);
    Scenario::new("load")
        .about("Many clients in one zone, each with a lock of its own most of the time.")
        .clients(200)
        .workload(workload)
        .network(Network { delay: Delay::Constant(way), ..Network::default() })
        .service_time(Delay::Constant(Duration::from_micros(100)))
        .storage_sync_time(Some(Duration::ZERO))
        .heal_at(Duration::from_secs(10))
        .settle(Duration::from_secs(2))
        .progress_within(Duration::from_secs(1))
}

/// A scenario has fewer locks than there are groups of servers.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("`{scenario}` has {locks} locks, which cannot be divided among {groups} groups")]
pub struct TooFewLocks {
    scenario: String,
    locks: u32,
    groups: u32,
}

/// Returns the scenario for one of `groups` independent server groups, with its share of the
/// clients and locks. A client that uses all groups is modelled as one client per group, each with
/// a lower rate.
///
/// # Errors
///
/// Fails if there are fewer locks than groups, because a lock cannot be split.
pub fn one_of_groups(scenario: &Scenario, groups: u32) -> Result<Scenario, TooFewLocks> {
    if scenario.workload.locks < groups {
        let (scenario, locks) = (scenario.name.clone(), scenario.workload.locks);
        return Err(TooFewLocks { scenario, locks, groups });
    }
    let clients = scenario.clients.div_ceil(groups as usize);
    let locks = scenario.workload.locks.div_ceil(groups);
    let workload = Workload { locks, ..scenario.workload.clone() };
    Ok(Scenario { clients, workload, ..scenario.clone() })
}

/// Returns the scenario without faults and with `offered` arrivals per second over all clients. It
/// is extended if necessary, so that each client runs several critical sections.
pub(crate) fn with_load(scenario: &Scenario, offered: u32) -> Scenario {
    let clients = u32::try_from(scenario.clients).unwrap_or(u32::MAX);
    let interval = Duration::from_secs(clients.into()) / offered.max(1);
    let workload = Workload { arrivals: Arrivals::Poisson(interval), ..scenario.workload.clone() };
    let heal_at = scenario.heal_at.max(interval.saturating_mul(SECTIONS));
    Scenario { faults: Vec::new(), workload, heal_at, ..scenario.clone() }
}

impl LoadPoint {
    /// Measures a lock at one rate, on these seeds. Returns `None` if runs were stopped meanwhile.
    pub fn of(
        entry: &RegisteredLock,
        scenario: &Scenario,
        offered: u32,
        seeds: Range<u64>,
    ) -> Option<Self> {
        let scenario = with_load(scenario, offered);
        let lock = entry.build(&scenario);
        let startup = steady_state::startup(&*lock, &scenario, seeds.clone());
        let scenario = steady_state::after_startup(scenario, startup);
        let run = |seed| lock.run(&scenario, seed, Recording::Nothing);
        let outcomes: Vec<RunOutcome> = seeds.into_par_iter().map(run).collect();
        let whole = scenario.heal_at + scenario.settle;
        let is_cut = outcomes.iter().any(|outcome| outcome.end < Time::ZERO + whole);
        (!runs_are_stopped()).then(|| Self { is_cut, ..Self::of_runs(offered, &outcomes, startup) })
    }

    fn times(mut self, groups: u32) -> Self {
        self.seconds.iter_mut().for_each(|second| second.served_milli *= u64::from(groups));
        Self {
            offered: self.offered.saturating_mul(groups),
            served_milli: self.served_milli.saturating_mul(groups.into()),
            ..self
        }
    }

    fn of_runs(offered: u32, outcomes: &[RunOutcome], startup: Duration) -> Self {
        let mut latencies: BTreeMap<u64, u64> = BTreeMap::new();
        let mut releases: BTreeMap<u64, u64> = BTreeMap::new();
        let mut grants = 0;
        for outcome in outcomes {
            let (served, unserved) =
                (&outcome.measures.settled_latencies, &outcome.measures.unserved);
            grants += outcome.measures.served_arrivals;
            // Include requests that were never served, or else the worst lock would appear fast.
            for (latency, count) in served.by_length().into_iter().chain(unserved.by_length()) {
                *latencies.entry(latency).or_default() += count;
            }
            for (latency, count) in outcome.measures.release_latencies.by_length() {
                *releases.entry(latency).or_default() += count;
            }
        }
        let time: u128 = outcomes
            .iter()
            .map(|outcome| u128::from(outcome.end.0).saturating_sub(startup.as_nanos()))
            .sum();
        let of_time = |amount: u128| u64::try_from(amount / time.max(1)).unwrap_or(u64::MAX);
        let busiest = |outcome: &RunOutcome| {
            let busy = outcome.measures.servers.iter().map(|server: &ServerLoad| server.busy);
            busy.max().unwrap_or_default().as_nanos()
        };
        let arrivals: u64 = outcomes.iter().map(|outcome| outcome.measures.arrivals).sum();
        Self {
            offered,
            served_milli: of_time(u128::from(grants) * 1_000_000_000_000),
            served_permille: grants * 1_000 / arrivals.max(1),
            latency: LoadLatency::of(&latencies),
            release: LoadLatency::of(&releases),
            is_cut: false,
            busy_permille: of_time(outcomes.iter().map(busiest).sum::<u128>() * 1_000).min(1_000),
            seconds: over_time::seconds(outcomes, startup.as_secs()),
        }
    }

    /// Returns true if the lock serves nearly all requests, with a latency comparable to its
    /// latency at the lowest rate.
    fn keeps_up(&self, lightest: &Self) -> bool {
        let serves = self.served_permille >= MIN_SERVED;
        let is_quick = self
            .latency
            .zip(lightest.latency)
            .is_some_and(|(latency, lightest)| latency.p99 <= lightest.p99 * TIMES_AS_LONG);
        serves && is_quick && !self.is_cut
    }
}

impl LoadLatency {
    /// Returns the quantiles of a histogram keyed by nanoseconds, or `None` if it is empty.
    fn of(counted: &BTreeMap<u64, u64>) -> Option<Self> {
        let at = |permille: u64| quantile(counted, permille);
        Some(Self { p50: at(500)?, p99: at(990)?, p999: at(999)? })
    }
}

/// Returns a quantile, given in thousandths, of a histogram keyed by nanoseconds.
fn quantile(counted: &BTreeMap<u64, u64>, permille: u64) -> Option<Duration> {
    let total: u64 = counted.values().sum();
    let rank = (u128::from(total) * u128::from(permille)).div_ceil(1000);
    let mut seen = 0_u128;
    let found = counted.iter().find(|(_, count)| {
        seen += u128::from(**count);
        seen >= rank
    });
    found.map(|(nanos, _)| Duration::from_nanos(*nanos))
}

impl LoadCurve {
    /// Scales the curve of one server group to `groups` identical groups.
    #[must_use]
    pub fn times(self, groups: u32) -> Self {
        Self {
            points: self.points.into_iter().map(|point| point.times(groups)).collect(),
            knee: self.knee.map(|knee| knee.saturating_mul(groups)),
        }
    }

    /// Doubles the rate, starting at `lightest`, until the lock cannot sustain it, and then bisects
    /// the last two rates to find the knee. `point` measures one rate, and cancels the search by
    /// returning `None`.
    pub fn find(lightest: u32, mut point: impl FnMut(u32) -> Option<LoadPoint>) -> Option<Self> {
        let first = point(lightest)?;
        let mut points = vec![first.clone()];
        let (mut kept, mut lost) = (0, None);
        let mut offered = lightest;
        let mut last = first.clone();
        while last.keeps_up(&first) && offered < MOST {
            kept = offered;
            offered = offered.saturating_mul(2).min(MOST);
            last = point(offered)?;
            points.push(last.clone());
        }
        match last.keeps_up(&first) {
            true => kept = offered,
            false => lost = Some(offered),
        }
        while let Some(beyond) = lost
            && kept > 0
            && beyond - kept > (kept / 8).max(1)
        {
            let between = kept + (beyond - kept) / 2;
            let found = point(between)?;
            match found.keeps_up(&first) {
                true => kept = between,
                false => lost = Some(between),
            }
            points.push(found);
        }
        points.sort_by_key(|point| point.offered);
        Some(Self { points, knee: (kept > 0).then_some(kept) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A fake lock whose latency is 1 ms up to `capacity` requests per second, and one minute above
    /// it.
    fn up_to(capacity: u32) -> impl Fn(u32) -> Option<LoadPoint> {
        move |offered| {
            let time = Duration::from_millis(if offered > capacity { 60_000 } else { 1 });
            Some(LoadPoint {
                offered,
                served_milli: u64::from(offered.min(capacity)) * 1_000,
                served_permille: u64::from(offered.min(capacity)) * 1_000 / u64::from(offered),
                latency: Some(LoadLatency { p50: time, p99: time, p999: time }),
                release: None,
                is_cut: false,
                busy_permille: 0,
                seconds: Vec::new(),
            })
        }
    }

    #[test]
    fn the_knee_is_within_an_eighth_of_the_capacity() {
        let curve = LoadCurve::find(10, up_to(1_000)).expect("nothing stops it");
        let knee = curve.knee.expect("it serves some");
        assert!((888..=1_000).contains(&knee), "{knee}");
        assert!(curve.points.is_sorted_by_key(|point| point.offered));
        assert!(curve.points.last().is_some_and(|last| last.offered > 1_000));
    }

    #[test]
    fn zero_capacity_has_no_knee_and_unlimited_capacity_reaches_the_highest_rate() {
        assert_eq!(LoadCurve::find(10, up_to(0)).and_then(|curve| curve.knee), None);
        let curve = LoadCurve::find(10, up_to(u32::MAX)).expect("nothing stops it");
        assert_eq!(curve.knee, Some(MOST));
        assert_eq!(LoadCurve::find(10, |_| None), None);
    }

    #[test]
    fn clients_and_locks_are_divided_among_groups() {
        let whole = default_scenario();
        let group = one_of_groups(&whole, 16).expect("there are more locks");
        assert_eq!((group.clients, group.workload.locks), (13, 625));
        assert_eq!(one_of_groups(&whole, 1), Ok(whole));
        let why =
            one_of_groups(&Scenario::new("one"), 2).expect_err("there is one lock").to_string();
        assert!(why.contains("`one` has 1 locks"), "{why}");
    }

    #[test]
    fn the_arrival_interval_is_per_client() {
        let loaded = with_load(&Scenario::default().clients(50), 100);
        assert_eq!(loaded.workload.arrivals, Arrivals::Poisson(Duration::from_millis(500)));
    }
}
