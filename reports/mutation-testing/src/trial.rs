//! One trial of one build: runs the catalogue, the search and the model checker, each until its
//! first catch.
//!
//! A catch is anything that would make the corresponding command fail: an unexpected violation in
//! the catalogue (or, with enough seeds, a missing expected violation), a violated promise in the
//! search, a violated guarantee in a model, or a panic.

use indicatif::ProgressBar;
use locklab_contract::model::ModelSize;
use locklab_contract::text::UsageError;
use locklab_models::defaults::{combined_models, walk_steps};
use locklab_models::{CheckOutcome, Limits, ModelCheck, model_checks};
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::judge::{Assessment, Cell, Expectations, Judgement, Totals, judge};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::first_finding;
use locklab_scenarios::{catalogue, program};
use locklab_sim::Recording;
use serde::{Deserialize, Serialize};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// So many seeds find every break that the catalogue expects; with fewer, one that is missing says
/// nothing.
pub const ALL_SEEDS: u64 = 20;

/// With so many times the seeds an expected break is looked for before it counts as gone.
const PATIENCE: u64 = 5;

/// The distance between the searches from one seed.
const APART: u64 = 1_000_000;

/// The largest number of steps in the walks of a trial.
const WALK_STEPS: usize = 400_000;

/// The subject and the limits of a trial.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TrialTask {
    /// The locks that meet the catalogue and are searched.
    pub protocols: Vec<String>,
    /// The configurations that are checked, by the names of their locks.
    pub models: Vec<String>,
    /// The scenarios that come first.
    pub known: Vec<String>,
    /// The number of seeds that each scenario is run with.
    pub seeds: u64,
    /// From how many seeds a search begins.
    pub searches: u64,
    /// The largest number of runs of a search.
    pub runs: u64,
    /// The number of states up to which a configuration is checked.
    pub states: usize,
    /// The longest time that it may take, in seconds.
    pub seconds: u64,
    /// The most memory that it may use, in MiB.
    pub mebibytes: u64,
}

/// The results.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Trial {
    /// Of the catalogue.
    pub catalogue: CatalogueTrial,
    /// Of the search.
    pub search: SearchTrial,
    /// Of the model checker; nothing if no configuration is of these locks.
    pub model: Option<ModelTrial>,
    /// The way in which it was cut off, if it was: the rest of it was not tried.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cut_off: Option<CutOff>,
}

/// The way in which a trial ended before it was done.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CutOff {
    /// It came to no end in its time.
    TimedOut,
    /// It aborted, for this reason: no memory left, say, or an overflow of its stack.
    Aborted(String),
}

/// The way in which something was caught.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Catch {
    /// The lock.
    pub protocol: String,
    /// The scenario, drawn or not; the configuration, for a model.
    pub scenario: String,
    /// The guarantee that broke.
    pub guarantee: String,
    /// With which seed.
    pub seed: u64,
    /// The reason that its monitor gave.
    pub reason: String,
}

/// The result of the catalogue.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CatalogueTrial {
    /// The number of runs, up to the catch or in all.
    pub runs: u64,
    /// The catch.
    pub catch: Option<Catch>,
    /// The time that it took.
    pub millis: u64,
}

/// The result of the search.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SearchTrial {
    /// For each seed the runs up to the first finding; nothing if there was none.
    pub found: Vec<Option<u64>>,
    /// The largest number of runs that each might have made.
    pub length: u64,
    /// The first finding of the first seed that had one.
    pub catch: Option<Catch>,
    /// The time that it took.
    pub millis: u64,
}

/// The result of the model checker.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ModelTrial {
    /// The number of different states, up to the catch or in all.
    pub states: u64,
    /// The number of moves of the run that breaks it.
    pub moves: u64,
    /// The catch.
    pub catch: Option<Catch>,
    /// The time that it took.
    pub millis: u64,
}

impl TrialTask {
    /// Runs the trial, and calls `on_progress` after each part, including the last.
    ///
    /// # Errors
    ///
    /// If a lock is not known.
    pub fn run(&self, mut on_progress: impl FnMut(&Trial)) -> Result<Trial, UsageError> {
        let builtin = program::locks();
        let registry = builtin.only(&self.protocols)?;
        let mut scenarios = catalogue::all();
        scenarios.sort_by_key(|scenario| !self.known.contains(&scenario.name));
        let catalogue = self.try_all(&registry, &scenarios);
        let mut trial = Trial { catalogue, ..Trial::default() };
        on_progress(&trial);
        trial.search = self.seek(&registry);
        on_progress(&trial);
        trial.model = self.check();
        on_progress(&trial);
        Ok(trial)
    }

    fn try_all(&self, registry: &Registry, scenarios: &[Scenario]) -> CatalogueTrial {
        let watch = ProgressBar::hidden();
        let mut tried = CatalogueTrial::default();
        'all: for scenario in scenarios {
            for entry in registry.entries() {
                let lock = entry.build(scenario);
                if scenario.is_for(lock.as_ref()) {
                    tried.catch = self.meet(lock.as_ref(), scenario, &mut tried.runs);
                }
                if tried.catch.is_some() {
                    break 'all;
                }
            }
        }
        tried.millis = millis(&watch);
        tried
    }

    /// One lock in one scenario, seed by seed, until something is wrong.
    fn meet(&self, lock: &dyn AnyLock, scenario: &Scenario, runs: &mut u64) -> Option<Catch> {
        let expectations = Expectations::of(lock, scenario);
        let mut totals = Totals::default();
        let catch = |guarantee: String, seed, reason: &str| Catch {
            protocol: lock.name().to_owned(),
            scenario: scenario.name.clone(),
            guarantee,
            seed,
            reason: reason.to_owned(),
        };
        let mut last = self.seeds;
        for seed in 1.. {
            if seed > last {
                break;
            }
            *runs += 1;
            let run =
                || Totals::examined(&*lock, scenario, lock.run(scenario, seed, Recording::Nothing));
            let run = match catch_unwind(AssertUnwindSafe(run)) {
                Ok(run) => run,
                Err(panic) => return Some(catch("panic".to_owned(), seed, &said(&*panic))),
            };
            totals = totals.merge(run);
            let cells = judge(&expectations, &totals);
            let missed = seed == self.seeds && self.seeds >= ALL_SEEDS;
            if missed && cells.iter().any(|cell| is_wrong(cell, true)) {
                // Chance that was shifted is not blindness: a break that is gone is gone for longer.
                last = self.seeds * PATIENCE;
            }
            let whole = seed == last && self.seeds >= ALL_SEEDS;
            if let Some(cell) = cells.iter().find(|cell| is_wrong(cell, whole)) {
                let seed = cell.first_broken_seed.unwrap_or(seed);
                return Some(catch(cell.guarantee.to_string(), seed, cell.assessment.why()));
            }
        }
        None
    }

    fn seek(&self, registry: &Registry) -> SearchTrial {
        let watch = ProgressBar::hidden();
        let mut sought = SearchTrial { length: self.runs, ..SearchTrial::default() };
        if registry.entries().is_empty() {
            return sought;
        }
        for search in 1..=self.searches {
            let first_seed = search * APART;
            let mut begun = 0;
            let mut go_on = || {
                begun += 1;
                true
            };
            let seek = || first_finding(registry, first_seed, self.runs, &mut go_on);
            let found = catch_unwind(AssertUnwindSafe(seek));
            let (runs, catch) = match found {
                Ok(None) => (None, None),
                Ok(Some(finding)) => {
                    let catch = Catch {
                        protocol: finding.protocol,
                        scenario: finding.scenario.name,
                        guarantee: finding.guarantee.to_string(),
                        seed: finding.seed,
                        reason: finding.reason,
                    };
                    (Some(finding.run), Some(catch))
                }
                Err(panic) => {
                    let catch = Catch {
                        protocol: self.protocols.join(", "),
                        scenario: "a generated scenario".to_owned(),
                        guarantee: "panic".to_owned(),
                        seed: first_seed,
                        reason: said(&*panic),
                    };
                    (Some(begun), Some(catch))
                }
            };
            sought.found.push(runs);
            sought.catch = sought.catch.or(catch);
        }
        sought.millis = millis(&watch);
        sought
    }

    fn check(&self) -> Option<ModelTrial> {
        let watch = ProgressBar::hidden();
        let checks = model_checks(&program::locks().descriptions(), ModelSize::default());
        let is_meant =
            |subject: &dyn ModelCheck| self.models.iter().any(|model| model == subject.protocol());
        let limits = Limits { threads: 1, breadth: self.states, states: 1 };
        let mut modelled: Option<ModelTrial> = None;
        for subject in checks.iter().filter(|subject| is_meant(subject.as_ref())) {
            let one = modelled.get_or_insert_default();
            let catch = |guarantee: String, reason: String| Catch {
                protocol: subject.protocol().to_owned(),
                scenario: subject.about(),
                guarantee,
                seed: 0,
                reason,
            };
            match catch_unwind(AssertUnwindSafe(|| subject.check(limits, &mut |_| true))) {
                Ok(report) => {
                    one.states += report.unique as u64;
                    let broken = report.outcomes.into_iter().find_map(|(guarantee, finding)| {
                        let known = subject.breaks().contains(&guarantee);
                        match finding {
                            CheckOutcome::Broken { reason, story, .. } if !known => {
                                Some((guarantee, reason, story.len() as u64))
                            }
                            _ => None,
                        }
                    });
                    if let Some((guarantee, reason, moves)) = broken {
                        one.moves = moves;
                        one.catch = Some(catch(guarantee.to_string(), reason));
                    }
                }
                Err(panic) => one.catch = Some(catch("panic".to_owned(), said(&*panic))),
            }
            if one.catch.is_some() {
                break;
            }
        }
        if let Some(one) = &mut modelled {
            one.catch = one.catch.take().or_else(|| self.walk());
            one.millis = millis(&watch);
        }
        modelled
    }

    /// Walks in the combinations of each lock's settings, for as many steps as a model has states.
    fn walk(&self) -> Option<Catch> {
        let locks = program::locks().descriptions();
        let locks = locks.iter().filter(|lock| self.models.iter().any(|it| it == lock.name));
        let models = Vec::from_iter(locks.flat_map(|it| combined_models(it, ModelSize::default())));
        let steps = self.states.min(WALK_STEPS).checked_div(models.len())? as u64;
        models.iter().find_map(|model| {
            let violation = walk_steps(model, steps, &mut |_| true).broken?;
            Some(Catch {
                protocol: model.protocol().to_owned(),
                scenario: format!("random walks with {}", model.about()),
                guarantee: violation.guarantee.to_string(),
                seed: 0,
                reason: violation.reason,
            })
        })
    }
}

/// Returns true if a cell is not as it should be. A break is wrong with any number of seeds; that
/// something is missing is known when all are there.
fn is_wrong(cell: &Cell, whole: bool) -> bool {
    match cell.assessment {
        Assessment::Regression(_) => whole || cell.verdict == Judgement::Broken,
        Assessment::Blind(_) => whole,
        Assessment::AsExpected | Assessment::Undecided(_) => false,
    }
}

fn millis(watch: &ProgressBar) -> u64 {
    u64::try_from(watch.elapsed().as_millis()).unwrap_or(u64::MAX)
}

/// The message of a panic.
fn said(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
    format!("it panicked: {}", text.unwrap_or("no message"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn task(protocol: &str, models: &[&str]) -> TrialTask {
        TrialTask {
            protocols: vec![protocol.to_owned()],
            models: models.iter().map(|&name| name.to_owned()).collect(),
            known: vec!["calm".to_owned()],
            seeds: 1,
            searches: 2,
            runs: 3,
            states: 20_000,
            seconds: 900,
            mebibytes: 4096,
        }
    }

    #[test]
    fn the_locks_as_they_are_pass() {
        let mut told = Vec::new();
        let trial = task("ttl", &["storage"]).run(|part| told.push(part.clone()));
        let trial = trial.expect("it is known");
        assert_eq!((told.len(), told.last()), (3, Some(&trial)), "each part is told");
        assert_eq!(trial.catalogue.catch, None);
        assert!(trial.catalogue.runs > 30, "the whole catalogue was met");
        assert_eq!((trial.search.found, trial.search.length), (vec![None, None], 3));
        let model = trial.model.expect("the storage has a model");
        assert!(model.catch.is_none() && model.states > 1_000);
    }

    #[test]
    fn a_lock_without_a_model_has_nothing_to_check() {
        let trial = task("ttl-watchdog", &[]).run(|_| {}).expect("it is known");
        assert_eq!(trial.model, None);
        assert!(task("tll", &[]).run(|_| {}).is_err());
    }
}
