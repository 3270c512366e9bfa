//! A single run for use in tests: execute it, inspect it, or assert that the lock's promises hold.

mod grants;
mod settings;

pub use grants::Grant;

use crate::any_lock::AnyLock;
use crate::judge::{Assessment, Expectations, Judgement, Totals, judge};
use crate::promise::{failures, promised};
use crate::recorded_run::{RecordedRun, RepeatableRun};
use crate::registry::Registry;
use crate::scenario::Scenario;
use crate::{catalogue, determinism, story};
use locklab_contract::contract::Guarantee;
use locklab_contract::family::Family;
use locklab_core::spec::Verdict;
use locklab_sim::{Recording, RunOutcome};
use std::fmt;
use std::ops::Deref;
use std::sync::OnceLock;

/// The number of seeds of which one must inject each fault of a scenario.
const CONTROL_SEEDS: u64 = 20;

/// The result of running one lock in one scenario.
///
/// It dereferences to a [`RunOutcome`]. That has the trace, unless it exceeds
/// [`MAX_KEPT`](crate::recorded_run::MAX_KEPT).
pub struct SingleRun<'a> {
    lock: Lock<'a>,
    scenario: &'a Scenario,
    outcome: RunOutcome,
    /// Recording is slow, so the run is repeated for it on demand.
    traced: OnceLock<RunOutcome>,
}

enum Lock<'a> {
    Given(&'a dyn AnyLock),
    Built(Box<dyn AnyLock>),
}

impl Lock<'_> {
    fn get(&self) -> &dyn AnyLock {
        match self {
            Self::Given(lock) => *lock,
            Self::Built(lock) => &**lock,
        }
    }
}

/// Executes one run of a lock that is already built. The same lock, scenario and seed always give
/// the same result.
///
/// A scenario's lock settings apply to a built-in lock with its defaults. To apply them to your own
/// lock, use [`Scenario::run`].
///
/// # Panics
///
/// Panics if your scenario cannot apply to the lock, sets another lease than the lock has, or has
/// any other lock setting that cannot be applied.
#[track_caller]
pub fn run<'a>(lock: &'a dyn AnyLock, scenario: &'a Scenario, seed: u64) -> SingleRun<'a> {
    let built = settings::rebuilt(lock, scenario);
    SingleRun::new(built.map_or(Lock::Given(lock), Lock::Built), scenario, seed)
}

impl Scenario {
    /// Validates the scenario, builds the first lock of a family with its settings, and executes one run.
    ///
    /// # Panics
    ///
    /// Panics if the scenario is invalid, or cannot apply to the lock.
    #[track_caller]
    pub fn run<F: Family>(&self, seed: u64) -> SingleRun<'_> {
        let locks = Registry::empty().with_family::<F>();
        let entry = locks.entries().first().expect("a family has a lock");
        match settings::built(entry, self) {
            Ok(lock) => SingleRun::new(Lock::Built(lock), self, seed),
            Err(why) => panic!("{} cannot run {}: {why}", entry.name(), self.name),
        }
    }
}

fn is_built_in(scenario: &Scenario) -> bool {
    catalogue::contains(&scenario.name)
        || catalogue::cluster::contains(&scenario.name)
        || catalogue::orders::contains(&scenario.name)
}

/// Returns true if a scenario is the user's, and so is meant to apply to the lock in full.
pub(crate) fn is_users(scenario: &Scenario) -> bool {
    !scenario.is_generated() && !is_built_in(scenario)
}

impl<'a> SingleRun<'a> {
    #[track_caller]
    fn new(lock: Lock<'a>, scenario: &'a Scenario, seed: u64) -> Self {
        let subject = lock.get();
        if let Err(why) = settings::check(subject, scenario) {
            assert!(!is_users(scenario), "{} cannot run {}: {why}", subject.name(), scenario.name);
            eprintln!(
                "warning: {} does not fully apply to {}: {why}",
                scenario.name,
                subject.name()
            );
        }
        let run = |record: Recording<'_>| subject.run(scenario, seed, record);
        let mut outcome = run(Recording::Nothing);
        if subject.is_plain_value() {
            determinism::mark_unless_repeatable(&mut outcome, || promised(subject, scenario), &run);
        }
        Self { lock, scenario, outcome, traced: OnceLock::new() }
    }

    /// Returns the violated promises whose assumptions the scenario satisfies. A node's panic counts
    /// as a violation of [`Guarantee::Agreement`].
    pub fn broken_promises(&self) -> Vec<Guarantee> {
        failures(&self.outcome, &promised(self.lock.get(), self.scenario))
    }

    /// Returns true if the guarantee was violated, whether or not it is promised.
    pub fn is_broken(&self, guarantee: Guarantee) -> bool {
        self.outcome.verdicts.get(&guarantee).is_some_and(Verdict::is_broken)
    }

    /// Returns the grants that clients received, in order. This executes the run again.
    pub fn grants(&self) -> Vec<Grant> {
        grants::of(&self.recorded())
    }

    /// Returns the story of the run as text. This executes the run again.
    pub fn story(&self) -> String {
        story::text(&self.recorded())
    }

    fn recorded(&self) -> RepeatableRun<'_> {
        RepeatableRun::new(|record| self.lock.get().run(self.scenario, self.outcome.seed, record))
    }

    /// Asserts the promises, and the scenario's requirements.
    ///
    /// # Panics
    ///
    /// Panics with the story of the run if a promised or required guarantee was violated, or if a node
    /// panicked. In a scenario of your own, it also panics if such a guarantee is undecided, or if a
    /// fault is injected neither with this seed nor with others.
    #[track_caller]
    pub fn assert_promises(&self) {
        if let Some(report) = self.report(is_users(self.scenario)) {
            panic!("{report}");
        }
    }

    /// Returns the report of a violated promise, or of a run that did not test the lock.
    pub fn failure_report(&self) -> Option<String> {
        self.report(true)
    }

    fn report(&self, must_be_tested: bool) -> Option<String> {
        let (what, reasons) = self.failure(must_be_tested)?;
        let (name, story) = (self.lock.get().name(), self.story());
        let place = format!("{}, seed {}", self.scenario.name, self.outcome.seed);
        Some(format!("{name} {what} in {place}\n{reasons}\n\n{story}"))
    }

    fn failure(&self, must_be_tested: bool) -> Option<(&'static str, String)> {
        let lock = self.lock.get();
        let totals = Totals::examined(lock, self.scenario, self.outcome.clone());
        let mut cells = judge(&Expectations::of(lock, self.scenario), &totals);
        cells.retain(|cell| !cell.assessment.is_fine());
        let reasons = |verdict| {
            let all = Vec::from_iter(
                cells.iter().filter(|it| it.verdict == verdict).map(|it| it.assessment.why()),
            );
            (!all.is_empty()).then(|| all.join("\n"))
        };
        if let Some(reasons) = reasons(Judgement::Broken) {
            return Some(("violated a promised guarantee", reasons));
        }
        if !must_be_tested {
            return None;
        }
        // A fault that waits for an event or a role may be injected with only some seeds.
        let is_injected = |fault: usize, seed| {
            lock.run(self.scenario, seed, Recording::Nothing).hits[fault].injected.is_some()
        };
        let is_blind = cells.iter().any(|cell| matches!(cell.assessment, Assessment::Blind(_)));
        let mut missed = self
            .outcome
            .hits
            .iter()
            .enumerate()
            .filter(|(_, it)| is_blind && it.injected.is_none());
        let never =
            missed.find(|(fault, _)| !(0..CONTROL_SEEDS).any(|seed| is_injected(*fault, seed)));
        let never = never
            .map(|(fault, it)| format!("fault {} ({}) was never injected", fault + 1, it.kind));
        Some(("was not tested", reasons(Judgement::Unknown).or(never)?))
    }
}

impl Deref for SingleRun<'_> {
    type Target = RunOutcome;

    fn deref(&self) -> &RunOutcome {
        self.traced.get_or_init(|| {
            let mut outcome = self.outcome.clone();
            let run = self.recorded();
            if run.is_kept() {
                run.for_each_event(&mut |event| outcome.trace.push(event.clone()));
            }
            outcome
        })
    }
}

impl fmt::Debug for SingleRun<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut run = f.debug_struct("SingleRun");
        run.field("lock", &self.lock.get().name()).field("scenario", &self.scenario.name);
        run.field("seed", &self.outcome.seed).field("verdicts", &self.outcome.verdicts).finish()
    }
}
