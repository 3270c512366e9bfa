//! Compares one live run with the simulator's prediction for the same lock and scenario.
//!
//! The simulator runs many seeds. The live run matches if it violates nothing that the simulator
//! never violates, and nothing holds that the simulator always violates. Guarantees that the live
//! run did not exercise are ignored.

use super::{LiveRun, Options};
use locklab_contract::contract::Guarantee;
use locklab_scenarios::judge::{Cell, Expectations, Judgement, Totals, judge};
use locklab_scenarios::program;
use locklab_scenarios::scenario::{ExpectedVerdict, Scenario};
use locklab_sim::Recording;
use locklab_sim::network::Transport;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

/// On how many seeds the simulator is asked.
pub(crate) const SEEDS: u64 = 20;

/// A lock in a scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Pair {
    /// The scenario.
    pub scenario: Scenario,
    /// The name of the lock.
    pub protocol: String,
}

/// The results of one pair.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Row {
    /// The scenario.
    pub scenario: String,
    /// The lock.
    pub protocol: String,
    /// The results of the simulator.
    pub simulated: Vec<Cell>,
    /// The results of the live run.
    pub live: Vec<Cell>,
    /// The reason that the live run came to nothing, if it did.
    pub failed: Option<String>,
}

/// One lock for each of these scenarios, or this lock in those that are for it: the first of which
/// a break is known there, else the first that it is known to put to the test, else the first it
/// is for.
pub fn pairs(scenarios: &[Scenario], protocol: Option<&str>) -> Vec<Pair> {
    let builtin = program::locks();
    let pair = |scenario: &Scenario| {
        let entries = builtin.entries().iter();
        let wanted = entries.filter(|entry| protocol.is_none_or(|wanted| wanted == entry.name()));
        let locks = wanted.map(|entry| entry.build(scenario));
        let locks = locks.filter(|lock| scenario.is_for(lock.as_ref()));
        let all: Vec<Expectations> =
            locks.map(|lock| Expectations::of(lock.as_ref(), scenario)).collect();
        let first = |what: fn(&ExpectedVerdict) -> bool| {
            all.iter().find(|one| {
                one.guarantees.values().filter_map(|it| it.expected).any(|it| what(&it))
            })
        };
        let breaks = first(|expected| *expected == ExpectedVerdict::Broken);
        let tested = || first(|expected| *expected != ExpectedVerdict::NotExercised);
        let found = breaks.or_else(tested).or(all.first())?;
        Some(Pair { scenario: scenario.clone(), protocol: found.protocol.clone() })
    };
    scenarios.iter().filter_map(pair).collect()
}

/// Runs these pairs live, so many at the same time, and asks the simulator too. `told` hears of
/// each one that is done. Once the options say stop, the rest is left out.
pub fn compare(
    pairs: &[Pair],
    jobs: usize,
    options: &Options,
    told: &(dyn Fn(usize, &Pair) + Sync),
) -> Vec<Row> {
    let (next, done) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let rows: Mutex<Vec<(usize, Row)>> = Mutex::default();
    let work = || {
        loop {
            let position = next.fetch_add(1, Ordering::Relaxed);
            let Some(pair) = pairs.get(position) else { return };
            if options.stop.load(Ordering::Relaxed) {
                return;
            }
            let row = Row::of(pair, options);
            told(done.fetch_add(1, Ordering::Relaxed) + 1, pair);
            rows.lock().expect("nobody panics with it").push((position, row));
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..jobs.clamp(1, pairs.len().max(1)) {
            scope.spawn(work);
        }
    });
    let mut rows = rows.into_inner().expect("nobody panics with it");
    rows.sort_by_key(|(position, _)| *position);
    rows.into_iter().map(|(_, row)| row).collect()
}

impl Row {
    fn of(pair: &Pair, options: &Options) -> Self {
        let Pair { scenario, protocol } = pair;
        let mut row = Self {
            scenario: scenario.name.clone(),
            protocol: protocol.clone(),
            simulated: Vec::new(),
            live: Vec::new(),
            failed: None,
        };
        let builtin = program::locks();
        let built = (builtin.build(protocol, scenario), builtin.erased(protocol, scenario));
        let (lock, erased) = match built {
            (Ok(lock), Ok(erased)) => (lock, erased),
            (Err(why), _) | (_, Err(why)) => return Self { failed: Some(why.into()), ..row },
        };
        let expectations = Expectations::of(lock.as_ref(), scenario);
        match super::run(&erased, scenario, options) {
            Ok(LiveRun { interrupted: true, .. }) => row.failed = Some("interrupted".to_owned()),
            // The simulator played without these faults.
            Ok(run) if !run.unplanned.is_empty() => row.failed = Some(run.notes.join("; ")),
            Ok(run) => row.live = judge(&expectations, &Totals::of(run.outcome)),
            Err(error) => row.failed = Some(error.to_string()),
        }
        // The relay drops messages, as a network of datagrams does.
        let mut scenario = scenario.clone();
        scenario.network.transport = Transport::Datagrams;
        let one = |seed| Totals::of(lock.run(&scenario, seed, Recording::Nothing));
        let totals = (1..=SEEDS).map(one).fold(Totals::default(), Totals::merge);
        row.simulated = judge(&expectations, &totals);
        row
    }

    fn simulated(&self, guarantee: Guarantee) -> Option<&Cell> {
        self.simulated.iter().find(|cell| cell.guarantee == guarantee)
    }

    /// Returns true if the live run put nothing to the test, as no run of the simulator does.
    pub fn is_idle_as_predicted(&self) -> bool {
        let idle = |cell: &Cell| cell.verdict == Judgement::NotExercised;
        self.is_idle() && self.simulated.iter().all(idle)
    }

    /// Returns true if the live run put nothing to the test.
    pub fn is_idle(&self) -> bool {
        self.failed.is_none()
            && self.live.iter().all(|cell| cell.verdict == Judgement::NotExercised)
    }

    /// The reason that the live run put nothing to the test.
    pub fn why_idle(&self) -> String {
        self.live.first().map(|cell| cell.reason.clone()).unwrap_or_default()
    }

    /// The guarantees that break in simulation, and in how many runs.
    pub fn predicted(&self) -> String {
        let breaks = self.simulated.iter().filter(|cell| cell.broken_runs > 0);
        let said = breaks.map(|cell| {
            if cell.broken_runs == cell.runs {
                cell.guarantee.to_string()
            } else {
                format!("{} {}/{}", cell.guarantee, cell.broken_runs, cell.runs)
            }
        });
        listed(said)
    }

    /// The guarantees that broke live.
    pub fn broke(&self) -> String {
        let broken = self.live.iter().filter(|cell| cell.verdict == Judgement::Broken);
        listed(broken.map(|cell| cell.guarantee.to_string()))
    }

    /// The points in which the live run contradicts the simulator.
    pub fn differences(&self) -> Vec<String> {
        let differs = |live: &Cell| {
            let simulated = self.simulated(live.guarantee)?;
            let always = simulated.broken_runs == simulated.runs;
            match live.verdict {
                Judgement::Broken if simulated.broken_runs == 0 => {
                    Some(format!("{} violated live: {}", live.guarantee, live.reason))
                }
                Judgement::Held if always && simulated.runs > 0 => {
                    Some(format!("{} held live", live.guarantee))
                }
                _ => None,
            }
        };
        self.live.iter().filter_map(differs).collect()
    }
}

fn listed(names: impl Iterator<Item = String>) -> String {
    let names: Vec<String> = names.collect();
    if names.is_empty() { "nothing".to_owned() } else { names.join(", ") }
}
