//! Shrinks a failing run to a minimal scenario that violates the same guarantee.
//!
//! Shrinking is greedy and deterministic. Each pass proposes smaller scenarios, most aggressive
//! first: half of the faults, two clients, one lock, shorter faults, earlier triggers, times in
//! whole seconds. A candidate is accepted if it still violates the guarantee and any promise still
//! applies, so that a bug does not shrink into an expected violation. Each candidate is tried with
//! default decisions, then with the original seed, then with a few other seeds.
//!
//! Finally the [schedule](Schedule) is shrunk to the random decisions that matter, so the result
//! does not depend on a seed. A schedule also holds the delays and losses that faults caused, so a
//! trial counts only if its scenario can still cause them.
//!
//! Liveness violations are an exception: without randomness, clients that poll in lockstep can
//! starve. These runs keep their full schedule.
//!
//! The number of runs is limited, and the best result so far is returned at the limit. A long run
//! counts as several. Trials of a long safety violation end soon after it is due, because nothing
//! later can undo it.

use locklab_contract::text::UsageError;
mod edits;
mod faults;
mod passes;
mod reduction;
mod schedule;

pub(crate) use reduction::{Reduction, valid_for};

use crate::promise::finite_work::promised;
use crate::registry::RegisteredLock;
use crate::scenario::Scenario;
use locklab_contract::contract::Guarantee;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::explore::Exploration;
use locklab_sim::schedule::Schedule;
use locklab_sim::{Recording, RunOutcome};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::time::Duration;

/// The default run limit; more runs rarely help.
pub const DEFAULT_RUNS: u64 = 4_000;

/// The number of seeds that are tried in addition to the failure's own.
const OTHER_SEEDS: u64 = 3;

/// How often a schedule is tried, each time without the decisions that the scenario cannot make.
const TRIALS_PER_SOURCE: u32 = 3;

/// A run counts against the limit once for every this many steps.
const STEPS_PER_RUN: u64 = 2_000;

/// A trial that ends early lasts twice as long as the last violation took, and this much longer.
const GRACE: Duration = Duration::from_secs(10);

/// The source of a run's random decisions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RngSource {
    /// A seed.
    Seed(u64),
    /// A schedule.
    Schedule(Schedule),
}

/// A minimized failing run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShrinkResult {
    /// The scenario.
    pub scenario: Scenario,
    /// The random decisions with which it fails.
    pub schedule: Schedule,
    /// The outcome of the minimized run, without a trace.
    pub outcome: RunOutcome,
    /// The size of the original failure.
    pub before: FailureSize,
    /// The size of the minimized failure.
    pub after: FailureSize,
    /// The number of runs that it took.
    pub runs: u64,
}

/// The size of a failing run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct FailureSize {
    /// The number of faults.
    pub faults: usize,
    /// The number of clients.
    pub clients: usize,
    /// The number of servers.
    pub servers: usize,
    /// The number of locks.
    pub locks: u32,
    /// The number of steps that the nodes take.
    pub steps: u64,
    /// The number of random decisions that it needs.
    pub decisions: usize,
}

/// The progress of shrinking.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ShrinkProgress {
    /// The number of runs that were made.
    pub runs: u64,
    /// The size of the smallest failing run so far.
    pub size: FailureSize,
}

/// Minimizes a failing run. It stops after about `most_runs` runs, or fewer if they are long, or when
/// `on_progress` breaks.
///
/// # Errors
///
/// Fails if the run does not violate the guarantee.
pub fn shrink(
    entry: &RegisteredLock,
    scenario: &Scenario,
    source: &RngSource,
    guarantee: Guarantee,
    most_runs: u64,
    on_progress: &mut dyn FnMut(ShrinkProgress) -> ControlFlow<()>,
) -> Result<ShrinkResult, UsageError> {
    // Expectations, goals and the list of other locks do not carry over to a smaller scenario.
    let scenario = &Scenario {
        protocols: [entry.description().name.to_owned()].into(),
        expect: BTreeMap::new(),
        sometimes: BTreeSet::new(),
        sometimes_of: BTreeMap::new(),
        ..scenario.clone()
    };
    let lock = entry.build(scenario);
    let first = run(entry, scenario, source, Recording::Nothing);
    if let Some(Verdict::Unknown { reason }) = first.verdicts.get(&guarantee) {
        return Err(format!("the verdict for {guarantee} is unknown in this run: {reason}").into());
    }
    if !breaks(&first, guarantee) {
        return Err(format!(
            "{guarantee} is not violated in this run, so there is nothing to shrink"
        )
        .into());
    }
    let decisions = match source {
        RngSource::Seed(seed) => lock.record_schedule(scenario, *seed, Recording::Nothing).1.len(),
        RngSource::Schedule(schedule) => schedule.len(),
    };
    let before = FailureSize { decisions, ..size(entry, scenario, &first) };
    let must_be_promised = promised(lock.as_ref(), scenario).contains(&guarantee);
    let is_safety = !guarantee.is_liveness() && guarantee != Guarantee::DeadlockFree;
    let mut due =
        violated_at(&first, guarantee).filter(|_| is_safety && first.steps > STEPS_PER_RUN);
    loop {
        let mut shrinker = Shrinker {
            entry,
            guarantee,
            must_be_promised,
            must_be_planned: first.unplanned.is_empty(),
            scenario: scenario.clone(),
            source: source.clone(),
            origin: source.clone(),
            size: before,
            due,
            runs: 2,
            spent: 2,
            most_runs,
            on_progress: &mut *on_progress,
        };
        shrinker.pass_until_nothing_helps();
        let schedule = shrinker.least_schedule();
        let Shrinker { scenario, runs, .. } = shrinker;
        let source = RngSource::Schedule(schedule.clone());
        let outcome = run(entry, &scenario, &source, Recording::Nothing);
        // If the violation depends on where a trial ends, shrink again with complete runs.
        if breaks(&outcome, guarantee) || due.take().is_none() {
            let after =
                FailureSize { decisions: schedule.len(), ..size(entry, &scenario, &outcome) };
            return Ok(ShrinkResult { scenario, schedule, outcome, before, after, runs: runs + 1 });
        }
    }
}

/// Runs a scenario with these random decisions.
pub fn run(
    entry: &RegisteredLock,
    scenario: &Scenario,
    source: &RngSource,
    record: Recording<'_>,
) -> RunOutcome {
    let lock = entry.build(scenario);
    match source {
        RngSource::Seed(seed) => lock.run(scenario, *seed, record),
        RngSource::Schedule(schedule) => lock.replay(scenario, schedule, record),
    }
}

/// Returns true if a run violated a guarantee.
pub fn breaks(outcome: &RunOutcome, guarantee: Guarantee) -> bool {
    outcome.verdicts.get(&guarantee).is_some_and(Verdict::is_broken)
}

fn violated_at(outcome: &RunOutcome, guarantee: Guarantee) -> Option<Time> {
    match outcome.verdicts.get(&guarantee)? {
        Verdict::Broken { at, .. } => Some(*at),
        _ => None,
    }
}

fn size(entry: &RegisteredLock, scenario: &Scenario, outcome: &RunOutcome) -> FailureSize {
    FailureSize {
        faults: scenario.faults.len(),
        clients: scenario.clients,
        servers: entry.build(scenario).servers(),
        locks: scenario.workload.locks,
        steps: outcome.steps,
        decisions: 0,
    }
}

/// The result of one trial.
#[derive(PartialEq)]
enum Trial {
    Held,
    Violated,
    /// The guarantee is violated, but the schedule did to these messages what the scenario cannot.
    Unplanned(Vec<(NodeId, NodeId, u32)>),
}

/// The state of shrinking one failure.
struct Shrinker<'a> {
    entry: &'a RegisteredLock,
    guarantee: Guarantee,
    must_be_promised: bool,
    /// False if the original schedule itself causes the failure, as that of a model's trace does.
    must_be_planned: bool,
    /// The smallest failing scenario so far, and the random decisions with which it fails.
    scenario: Scenario,
    source: RngSource,
    /// The random decisions of the original failure.
    origin: RngSource,
    size: FailureSize,
    /// The time of the last violation, if trials end early.
    due: Option<Time>,
    runs: u64,
    /// The runs so far, weighted by their length.
    spent: u64,
    most_runs: u64,
    on_progress: &'a mut dyn FnMut(ShrinkProgress) -> ControlFlow<()>,
}

impl Shrinker<'_> {
    fn is_over(&self) -> bool {
        self.spent >= self.most_runs
    }

    /// Returns the scenario without the part that comes long after the violation is due.
    fn trial_of(&self, scenario: &Scenario) -> Scenario {
        let end = self.due.map_or(Duration::MAX, |due| due.since(Time::ZERO) * 2 + GRACE);
        let settle = scenario.settle.min(end.saturating_sub(scenario.heal_at));
        Scenario { settle, ..scenario.clone() }
    }

    /// Runs a trial of a scenario.
    fn attempt(&mut self, scenario: &Scenario, source: &RngSource) -> Trial {
        let trial = self.trial_of(scenario);
        let outcome = match source {
            // A stalled run has many unknown outcomes, so the check of its history can take seconds.
            RngSource::Seed(seed) if self.guarantee.is_liveness() => {
                let unchecked = Exploration { history: None, ..Exploration::default() };
                self.entry.build(&trial).explore(&trial, *seed, unchecked).outcome
            }
            _ => run(self.entry, &trial, source, Recording::Nothing),
        };
        self.runs += 1;
        self.spent += (outcome.steps / STEPS_PER_RUN).max(1);
        let result = match violated_at(&outcome, self.guarantee) {
            None => Trial::Held,
            Some(_) if self.must_be_planned && !outcome.unplanned.is_empty() => {
                Trial::Unplanned(outcome.unplanned)
            }
            violated => {
                self.size = size(self.entry, scenario, &outcome);
                self.due = self.due.and(violated);
                Trial::Violated
            }
        };
        if (self.on_progress)(ShrinkProgress { runs: self.runs, size: self.size }).is_break() {
            self.most_runs = 0;
        }
        result
    }

    fn pass_until_nothing_helps(&mut self) {
        // First try the scenario unchanged: if it fails with default decisions, it needs no
        // schedule.
        if let Some(scenario) = valid_for(self.entry, self.scenario.clone()) {
            self.take(scenario);
        }
        let mut reduction =
            Reduction::new(self.entry, self.scenario.clone(), !self.may_lack_chance());
        while !self.is_over()
            && let Some(candidate) = reduction.propose()
        {
            if self.take(candidate.clone()) {
                reduction.accept(candidate);
            }
        }
    }

    /// Continues with a valid scenario if it violates the guarantee.
    fn take(&mut self, scenario: Scenario) -> bool {
        if self.is_over() {
            return false;
        }
        let lock = self.entry.build(&scenario);
        if self.must_be_promised && !promised(lock.as_ref(), &scenario).contains(&self.guarantee) {
            return false;
        }
        for mut source in self.sources() {
            for _ in 0..TRIALS_PER_SOURCE {
                match (self.attempt(&scenario, &source), &mut source) {
                    (Trial::Violated, _) => {
                        (self.scenario, self.source) = (scenario, source);
                        return true;
                    }
                    (Trial::Unplanned(messages), RngSource::Schedule(schedule)) => {
                        messages.iter().for_each(|it| drop(schedule.messages.remove(it)));
                    }
                    _ => break,
                }
            }
        }
        false
    }

    /// Returns true if the scenario may run with default decisions instead of random ones. That is
    /// not so for progress: without randomness, clients that poll in lockstep can starve forever,
    /// which is not a bug in the lock.
    fn may_lack_chance(&self) -> bool {
        self.guarantee != Guarantee::Progress
    }

    /// Returns the sources to try, in order: default decisions, the source of the last failure, the
    /// original source, and other seeds. Once a scenario fails with default decisions, only those
    /// are tried.
    fn sources(&self) -> Vec<RngSource> {
        let plain = RngSource::Schedule(Schedule::default());
        let mut sources = Vec::new();
        if self.may_lack_chance() {
            sources.push(plain.clone());
        }
        if self.source != plain {
            let others = (1..=OTHER_SEEDS).map(RngSource::Seed);
            sources.extend([self.source.clone(), self.origin.clone()].into_iter().chain(others));
            sources.dedup();
        }
        sources
    }
}
