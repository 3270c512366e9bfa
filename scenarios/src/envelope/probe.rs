//! Runs one fault magnitude on many seeds.

use crate::registry::RegisteredLock;
use crate::scenario::Scenario;
use locklab_protocols::contract::Guarantee;
use locklab_protocols::spec::Verdict;
use locklab_sim::{Recording, RunOutcome, runs_are_stopped};
use rayon::prelude::*;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

/// The result of running one amount of a fault on many seeds.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Probe {
    /// The number of runs.
    pub runs: u64,
    /// The verdicts on each guarantee that any run speaks of.
    pub guarantees: BTreeMap<Guarantee, GuaranteeCount>,
    /// The waiting time that ended with a grant within the bound, in
    /// microseconds over all runs.
    pub served: u64,
    /// The time in which some client waited, in microseconds over all runs.
    pub waited: u64,
    /// In how many runs every fault was felt.
    pub felt: u64,
}

/// The verdict of runs on a guarantee.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct GuaranteeCount {
    /// So many put it to the test without a break.
    pub held: u64,
    /// So many broke it.
    pub broken: u64,
    /// So many could not decide.
    pub unknown: u64,
    /// The smallest seed that broke it.
    pub first_broken: Option<u64>,
}

/// Something of which an envelope has a border.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Measure {
    /// A guarantee: until it breaks in some run.
    Guarantee(Guarantee),
    /// Of the time in which some client waits, the share in which it is granted within the bound:
    /// until it is below so many thousandths.
    Availability(u32),
}

/// The verdict at an amount.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ProbeVerdict {
    /// It was put to the test and did not break.
    Holds,
    /// It breaks, first with this seed if it is one run that breaks it.
    Breaks(Option<u64>),
    /// It was not put to the test, or could not be decided.
    Open,
}

impl Probe {
    /// Plays the scenario of an amount on these seeds; `None` if `stop` was set meanwhile.
    pub fn of(
        entry: &RegisteredLock,
        scenario: &Scenario,
        seeds: Range<u64>,
        stop: &AtomicBool,
    ) -> Option<Self> {
        let lock = entry.build(scenario);
        let run = |seed| {
            let go_on = !stop.load(Ordering::Relaxed);
            let run = go_on.then(|| Self::of_run(&lock.run(scenario, seed, Recording::Nothing)));
            run.filter(|_| !runs_are_stopped())
        };
        let both = |one: Option<Self>, other: Option<Self>| Some(one?.merged(other?));
        seeds.into_par_iter().map(run).reduce(|| Some(Self::default()), both)
    }

    fn of_run(outcome: &RunOutcome) -> Self {
        let micros =
            |time: std::time::Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        // A lock that serves nobody breaks nothing, and proves nothing by that.
        let serves = outcome.measures.recovery.is_some();
        // What the heal ended early was less than it should have been.
        let is_whole = outcome.bites.iter().all(|bites| bites.cut_short.is_none());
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
            felt: u64::from(outcome.bites.iter().all(|bites| bites.count > 0)),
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

    /// The verdict on a measure here.
    pub fn verdict(&self, measure: Measure) -> ProbeVerdict {
        match measure {
            Measure::Guarantee(guarantee) => match self.guarantees.get(&guarantee) {
                Some(count) if count.broken > 0 => ProbeVerdict::Breaks(count.first_broken),
                // Who is stuck breaks nothing, and proves nothing by that.
                _ if self.gets_stuck() => ProbeVerdict::Open,
                Some(count) if count.unknown == 0 && count.held > 0 => ProbeVerdict::Holds,
                _ => ProbeVerdict::Open,
            },
            Measure::Availability(least) => match self.availability_permille() {
                None => ProbeVerdict::Open,
                // Many short waits do not make up for a client that waits for ever.
                Some(share) if share < least || self.gets_stuck() => {
                    let progress = self.guarantees.get(&Guarantee::Progress);
                    ProbeVerdict::Breaks(progress.and_then(|progress| progress.first_broken))
                }
                Some(_) if self.felt == 0 => ProbeVerdict::Open,
                Some(_) => ProbeVerdict::Holds,
            },
        }
    }

    /// In how many runs a measure broke. Availability is one of all runs together; its runs are
    /// those in which a client was never served.
    pub(super) fn broken_runs(&self, measure: Measure) -> u64 {
        let guarantee = match measure {
            Measure::Guarantee(guarantee) => guarantee,
            Measure::Availability(_) => Guarantee::Progress,
        };
        self.guarantees.get(&guarantee).map_or(0, |count| count.broken)
    }

    /// Returns true if some client waited in vain for ever.
    pub(super) fn gets_stuck(&self) -> bool {
        self.broken_runs(Measure::Guarantee(Guarantee::Progress)) > 0
    }

    /// Of the time in which some client waited, the share in which it was granted within the bound,
    /// in thousandths; `None` if nobody waited.
    pub fn availability_permille(&self) -> Option<u32> {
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
