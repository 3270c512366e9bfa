//! Runs one fault magnitude on many seeds.

use locklab_contract::contract::Guarantee;
use locklab_core::spec::Verdict;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::{Recording, RunOutcome, runs_are_stopped};
use rayon::prelude::*;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

/// The result of running one magnitude of a fault on many seeds.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Probe {
    /// The number of runs.
    pub runs: u64,
    /// The verdicts on each guarantee that any run checked.
    pub guarantees: BTreeMap<Guarantee, GuaranteeCount>,
    /// The waiting time that ended with a grant within the bound, in
    /// microseconds over all runs.
    pub served: u64,
    /// The time in which some client waited, in microseconds over all runs.
    pub waited: u64,
    /// The number of runs in which every fault took effect.
    pub felt: u64,
}

/// The number of runs with each verdict on a guarantee.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct GuaranteeCount {
    /// Runs that exercised it without a violation.
    pub held: u64,
    /// Runs that violated it.
    pub broken: u64,
    /// Runs that were inconclusive.
    pub unknown: u64,
    /// The smallest seed that violated it.
    pub first_broken: Option<u64>,
}

/// A guarantee or metric whose threshold an envelope finds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Measure {
    /// A guarantee, which fails if any run violates it.
    Guarantee(Guarantee),
    /// The share of waiting time that ends in a grant within the progress bound. It fails below
    /// this many thousandths.
    Availability(u32),
}

/// The verdict at one magnitude.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ProbeVerdict {
    /// It was exercised and held.
    Holds,
    /// It failed, with the first violating seed if single runs have one.
    Breaks(Option<u64>),
    /// It was not exercised, or was inconclusive.
    Open,
}

impl Probe {
    /// Runs a scenario on these seeds. Returns `None` if `stop` was set meanwhile.
    pub fn of(
        entry: &RegisteredLock,
        scenario: &Scenario,
        seeds: Range<u64>,
        stop: &AtomicBool,
    ) -> Option<Self> {
        let lock = entry.build(scenario);
        let run = |seed| {
            let proceed = !stop.load(Ordering::Relaxed);
            let run = proceed.then(|| Self::of_run(&lock.run(scenario, seed, Recording::Nothing)));
            run.filter(|_| !runs_are_stopped())
        };
        let both = |one: Option<Self>, other: Option<Self>| Some(one?.merged(other?));
        seeds.into_par_iter().map(run).reduce(|| Some(Self::default()), both)
    }

    fn of_run(outcome: &RunOutcome) -> Self {
        let micros =
            |time: std::time::Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        // A lock that is never granted trivially violates nothing.
        let serves = outcome.measures.recovery.is_some();
        // A fault that was healed early did not have its full magnitude.
        let is_whole = outcome.hits.iter().all(|hits| hits.cut_short.is_none());
        let counts = outcome.verdicts.iter().map(|(guarantee, verdict)| {
            let mut count = GuaranteeCount::default();
            match verdict {
                Verdict::Held if !serves || !is_whole => {}
                Verdict::Held => count.held = 1,
                Verdict::Broken { .. } => {
                    (count.broken, count.first_broken) = (1, Some(outcome.seed));
                }
                Verdict::Unknown { .. } => count.unknown = 1,
                Verdict::NotExercised { .. } => {}
            }
            (*guarantee, count)
        });
        Self {
            runs: 1,
            guarantees: counts.collect(),
            served: micros(outcome.measures.served),
            waited: micros(outcome.measures.waited),
            felt: u64::from(outcome.hits.iter().all(|hits| hits.count > 0)),
        }
    }

    fn merged(mut self, other: Self) -> Self {
        self.runs += other.runs;
        self.served += other.served;
        self.waited += other.waited;
        self.felt += other.felt;
        for (guarantee, count) in other.guarantees {
            let mine = self.guarantees.entry(guarantee).or_default();
            mine.held += count.held;
            mine.broken += count.broken;
            mine.unknown += count.unknown;
            mine.first_broken = match (mine.first_broken, count.first_broken) {
                (Some(one), Some(other)) => Some(one.min(other)),
                (one, other) => one.or(other),
            };
        }
        self
    }

    /// Returns the verdict on a guarantee or metric.
    pub fn verdict(&self, measure: Measure) -> ProbeVerdict {
        match measure {
            Measure::Guarantee(guarantee) => match self.guarantees.get(&guarantee) {
                Some(count) if count.broken > 0 => ProbeVerdict::Breaks(count.first_broken),
                // A lock that is stuck trivially violates nothing.
                _ if self.gets_stuck() => ProbeVerdict::Open,
                Some(count) if count.unknown == 0 && count.held > 0 => ProbeVerdict::Holds,
                _ => ProbeVerdict::Open,
            },
            Measure::Availability(least) => match self.availability_permille() {
                None => ProbeVerdict::Open,
                // Many short waits do not make up for a client that waits forever.
                Some(share) if share < least || self.gets_stuck() => {
                    let progress = self.guarantees.get(&Guarantee::Progress);
                    ProbeVerdict::Breaks(progress.and_then(|progress| progress.first_broken))
                }
                Some(_) if self.felt == 0 => ProbeVerdict::Open,
                Some(_) => ProbeVerdict::Holds,
            },
        }
    }

    /// Returns the number of runs with a violation. Availability is pooled over all runs, so for it
    /// these are the runs that violated progress.
    pub(super) fn broken_runs(&self, measure: Measure) -> u64 {
        let guarantee = match measure {
            Measure::Guarantee(guarantee) => guarantee,
            Measure::Availability(_) => Guarantee::Progress,
        };
        self.guarantees.get(&guarantee).map_or(0, |count| count.broken)
    }

    /// Returns true if some client was never granted the lock.
    pub(super) fn gets_stuck(&self) -> bool {
        self.broken_runs(Measure::Guarantee(Guarantee::Progress)) > 0
    }

    /// Returns the share of waiting time that ended in a grant within the progress bound, in
    /// thousandths, or `None` if no client waited.
    pub(crate) fn availability_permille(&self) -> Option<u32> {
        let share = (u128::from(self.served) * 1000).checked_div(u128::from(self.waited))?;
        Some(u32::try_from(share.min(1000)).unwrap_or(1000))
    }
}

impl Measure {
    /// Its name in tables and reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Guarantee(guarantee) => guarantee.name(),
            Self::Availability(_) => "availability",
        }
    }
}

impl fmt::Display for Measure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
