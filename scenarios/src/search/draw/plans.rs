//! Generated scenarios as a proptest strategy, with the [shrinker](mod@crate::shrink) as its value tree.

use super::draw;
use super::faults::FaultDraw;
use crate::registry::RegisteredLock;
use crate::scenario::Scenario;
use crate::shrink::{Reduction, valid_for};
use locklab_contract::contract::Trigger;
use locklab_sim::fault::{Fault, FaultDuration, FaultSpec};
use locklab_sim::names::unknown;
use locklab_sim::rng::SimRng;
use proptest::arbitrary::any;
use proptest::strategy::{NewTree, Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use std::ops::RangeInclusive;
use std::time::Duration;

/// The number of base scenarios that are tried until one can meet the restrictions.
const MAX_SCENARIOS: u64 = 32;

/// The number of faults that are generated for each one that is needed.
const MAX_DRAWS_PER_FAULT: usize = 16;

/// The number of faults in a restricted scenario, unless [`Plans::faults`] sets it.
const DEFAULT_FAULTS: RangeInclusive<usize> = 1..=4;

/// Returns a proptest strategy for the scenarios of a lock.
///
/// Without restrictions, they are the scenarios of a search. A failing one shrinks to fewer and
/// shorter faults, fewer clients and a shorter run.
///
/// ```
/// # mod locklab {
/// #     pub use locklab_scenarios::{registry::Registry, search::plans, single_run::run};
/// #     pub use proptest;
/// # }
/// use locklab::proptest::{proptest, test_runner::Config};
/// use locklab::{Registry, plans, run};
/// use std::time::Duration;
///
/// let locks = Registry::builtin();
/// let lock = locks.entry("ticket")?;
/// let scenarios = plans(lock)
///     .fault_kinds(["pause", "cut"])
///     .faults(1..=3)
///     .max_fault_duration(Duration::from_secs(2));
/// proptest!(Config::with_cases(4), |(scenario in scenarios, seed: u64)| {
///     run(lock.build(&scenario).as_ref(), &scenario, seed).assert_promises();
/// });
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn plans(entry: &RegisteredLock) -> Plans {
    Plans { entry: entry.clone(), restrictions: Restrictions::default() }
}

/// The strategy that [`plans`] returns.
///
/// The lower bounds of its ranges apply only to generated scenarios: shrinking may go below them.
#[derive(Clone, Debug)]
#[must_use = "strategies do nothing unless used"]
pub struct Plans {
    entry: RegisteredLock,
    restrictions: Restrictions,
}

#[derive(Clone, PartialEq, Debug, Default)]
struct Restrictions {
    kinds: Option<Vec<&'static str>>,
    faults: Option<RangeInclusive<usize>>,
    clients: Option<RangeInclusive<usize>>,
    max_duration: Option<Duration>,
}

impl Plans {
    /// Generates only these kinds of faults, named as in scenario files.
    ///
    /// # Panics
    ///
    /// If a name is unknown, or there is none.
    #[track_caller]
    pub fn fault_kinds<'a>(mut self, names: impl IntoIterator<Item = &'a str>) -> Self {
        let mut kinds = Vec::new();
        for name in names {
            let Some(kind) = FaultSpec::named(name) else {
                panic!("{}", unknown("fault kind", name, FaultSpec::NAMES))
            };
            kinds.push(kind.name);
        }
        assert!(!kinds.is_empty(), "no fault kinds were given; for no faults, use `faults(0..=0)`");
        self.restrictions.kinds = Some(kinds);
        self
    }

    /// Sets the number of faults in a scenario. With any other restriction, the default is 1 to 4.
    ///
    /// # Panics
    ///
    /// If the range is empty.
    #[track_caller]
    pub fn faults(mut self, count: RangeInclusive<usize>) -> Self {
        assert!(!count.is_empty(), "the range of fault counts {count:?} is empty");
        self.restrictions.faults = Some(count);
        self
    }

    /// Sets the number of clients.
    ///
    /// # Panics
    ///
    /// If the range is empty or includes 0.
    #[track_caller]
    pub fn clients(mut self, count: RangeInclusive<usize>) -> Self {
        assert!(!count.is_empty(), "the range of client counts {count:?} is empty");
        assert!(*count.start() > 0, "a scenario needs at least one client");
        self.restrictions.clients = Some(count);
        self
    }

    /// Limits how long each fault lasts.
    pub fn max_fault_duration(mut self, duration: Duration) -> Self {
        self.restrictions.max_duration = Some(duration);
        self
    }

    /// Replaces the clients and faults of the scenario with this number.
    fn restricted(&self, number: u64) -> Option<Scenario> {
        let Restrictions { faults, clients, .. } = &self.restrictions;
        let mut rng = SimRng::new(number, &"restricted");
        let mut pick = |range: &RangeInclusive<usize>| {
            rng.between(*range.start() as u64, *range.end() as u64) as usize
        };
        let mut scenario = Scenario { faults: Vec::new(), ..draw(&self.entry, number) };
        scenario.clients = clients.as_ref().map_or(scenario.clients, &mut pick);
        let count = pick(faults.as_ref().unwrap_or(&DEFAULT_FAULTS));
        let mut scenario = valid_for(&self.entry, scenario)?;
        let lock = self.entry.build(&scenario);
        let mut source = FaultDraw::new(&mut rng, &scenario, lock.as_ref(), 100)
            .of_kinds(|kind| self.restrictions.allows(kind.name), Trigger::REPORTED);
        for _ in 0..count * MAX_DRAWS_PER_FAULT {
            if scenario.faults.len() == count {
                break;
            }
            let mut larger = scenario.clone();
            let fault = source.draw(&scenario.faults);
            larger.faults.extend(fault.and_then(|fault| self.restrictions.fit(fault)));
            scenario = valid_for(&self.entry, larger).unwrap_or(scenario);
        }
        (scenario.faults.len() == count).then_some(scenario)
    }
}

impl Restrictions {
    fn allows(&self, kind: &str) -> bool {
        self.kinds.as_ref().is_none_or(|kinds| kinds.contains(&kind))
    }

    /// Shortens a fault to the limit, or returns `None` if its kind is excluded.
    fn fit(&self, fault: Fault) -> Option<Fault> {
        let fault = match (self.max_duration, fault.kind.lasting()) {
            (Some(limit), FaultDuration::For(duration)) => fault.lasting(duration.min(limit)),
            (Some(limit), FaultDuration::UntilHeal | FaultDuration::ForEver) => {
                fault.lasting(limit)
            }
            (None, _) => fault,
        };
        self.allows(fault.kind.name()).then_some(fault)
    }
}

impl Strategy for Plans {
    type Tree = PlanTree;
    type Value = Scenario;

    fn new_tree(&self, runner: &mut TestRunner) -> NewTree<Self> {
        let number = any::<u64>().new_tree(runner)?.current();
        let scenario = if self.restrictions == Restrictions::default() {
            draw(&self.entry, number)
        } else {
            let mut numbers = (0..MAX_SCENARIOS).map(|offset| number.wrapping_add(offset));
            numbers.find_map(|number| self.restricted(number)).ok_or_else(|| {
                let (lock, restrictions) = (self.entry.name(), &self.restrictions);
                format!(
                    "no scenario for `{lock}` meets {restrictions:?}; check that these kinds of \
                     faults apply to the lock"
                )
            })?
        };
        // The property chooses its own seeds, so there is no schedule that could replace randomness.
        Ok(PlanTree { reduction: Reduction::new(&self.entry, scenario, true), candidate: None })
    }
}

/// The value tree of [`Plans`].
#[derive(Clone, Debug)]
pub struct PlanTree {
    reduction: Reduction,
    /// The scenario under test, unless that is the smallest one known to fail.
    candidate: Option<Scenario>,
}

impl ValueTree for PlanTree {
    type Value = Scenario;

    fn current(&self) -> Scenario {
        self.candidate.as_ref().unwrap_or(self.reduction.smallest()).clone()
    }

    /// proptest calls this when the current scenario fails.
    fn simplify(&mut self) -> bool {
        if let Some(failing) = self.candidate.take() {
            self.reduction.accept(failing);
        }
        self.candidate = self.reduction.propose();
        self.candidate.is_some()
    }

    /// proptest calls this when the current scenario passes. After the last candidate, the current
    /// scenario is the smallest failing one again.
    fn complicate(&mut self) -> bool {
        if self.candidate.is_none() {
            return false;
        }
        self.candidate = self.reduction.propose();
        true
    }
}
