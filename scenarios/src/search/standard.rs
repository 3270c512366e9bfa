//! The searches that `cargo test` and the gate make on a user's lock.

use super::{SearchTask, search, search_until_first};
use crate::catalogue::cluster;
use crate::questions::{Case, Goals, Question, Setup, Subject, Task};
use crate::registry::{RegisteredLock, Registry};
use crate::scenario::Scenario;
use locklab_contract::contract::Guarantee;
use locklab_sim::{Recording, runs_are_stopped};
use std::collections::BTreeSet;

/// The seed of every search.
pub const SEED: u64 = 1;

/// By default, each row gets the runs of this many seeds of `compare`, and fewer on madsim.
const ROW_SEEDS: u64 = 10;

const RUNS: u64 = 500;

/// The scenarios that a search tries.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    /// The random scenarios of the `search` command.
    Random,
    /// The cases of one row of the `compare` table.
    Row(Question),
}

/// A run that violates a promise, or in which a node panics.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Failure {
    /// Its scenario.
    pub scenario: Scenario,
    /// Its seed.
    pub seed: u64,
    /// The violated guarantee.
    pub guarantee: Guarantee,
}

impl Failure {
    /// Returns true if the seed still violates the guarantee with only some kinds of fault.
    pub fn persists(&self, lock: &RegisteredLock, keeps: impl Fn(&str) -> bool) -> bool {
        let mut scenario = self.scenario.clone();
        scenario.faults.retain(|fault| keeps(fault.kind.name()));
        let outcome = lock.build(&scenario).run(&scenario, self.seed, Recording::Nothing);
        outcome.verdicts.get(&self.guarantee).is_some_and(|verdict| verdict.is_broken())
    }

    /// Returns kinds of fault, other than the `excluded` ones, that suffice for the violation. None
    /// of them can be left out.
    pub fn needed_faults(
        &self,
        lock: &RegisteredLock,
        excluded: &BTreeSet<String>,
    ) -> BTreeSet<String> {
        if self.persists(lock, |_| false) {
            return BTreeSet::new();
        }
        let all = self.scenario.faults.iter().map(|fault| fault.kind.name().to_owned());
        let mut needed = &all.collect::<BTreeSet<_>>() - excluded;
        for kind in needed.clone() {
            if self.persists(lock, |other| other != kind && needed.contains(other)) {
                needed.remove(&kind);
            }
        }
        needed
    }
}

/// The result of a search.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// It exercised the lock, and found nothing.
    Passed,
    /// It shows nothing about the lock, for this reason.
    Untested(&'static str),
    /// It found at least one failure.
    Failed(Vec<Failure>),
}

/// Returns the default number of random scenarios. The runs of an async lock are slower, and a
/// cluster has more ways to fail.
pub fn default_runs(lock: &RegisteredLock) -> u64 {
    if lock.build(&Scenario::default()).has_cancellable_calls() {
        RUNS / 5
    } else if cluster::is_own_cluster(lock) {
        RUNS * 3
    } else {
        RUNS
    }
}

impl Scope {
    /// All searches.
    pub fn all() -> impl Iterator<Item = Self> {
        [Self::Random].into_iter().chain(Question::ALL.map(Self::Row))
    }

    /// Returns its name in baselines.
    pub fn name(self) -> &'static str {
        match self {
            Self::Random => "random",
            Self::Row(row) => row.name(),
        }
    }

    /// Searches a lock. A row gets runs in proportion to this number of random scenarios.
    pub fn search(self, lock: &RegisteredLock, runs: u64) -> Outcome {
        self.search_beyond(lock, runs, &|_| false)
    }

    /// Like [`search`](Self::search), but a violation that is already known does not end it.
    pub fn search_beyond(
        self,
        lock: &RegisteredLock,
        runs: u64,
        is_known: &dyn Fn(Guarantee) -> bool,
    ) -> Outcome {
        match self {
            Self::Random => search_at_random(lock, runs, is_known),
            Self::Row(row) => search_row(
                lock,
                row,
                runs.saturating_mul(ROW_SEEDS).div_ceil(default_runs(lock).max(RUNS)),
            ),
        }
    }
}

fn search_at_random(
    lock: &RegisteredLock,
    runs: u64,
    is_known: &dyn Fn(Guarantee) -> bool,
) -> Outcome {
    let registry = &Registry::empty().with_entries(vec![lock.clone()]);
    let task = || SearchTask { registry, first_seed: SEED, skip: 0, runs, corpus: None };
    let mut found = search_until_first(task(), &|| !runs_are_stopped(), &mut |_, _| {});
    if !found.findings.is_empty() && found.findings.iter().all(|it| is_known(it.guarantee)) {
        found = search(task(), &|| !runs_are_stopped(), &mut |_, _| {});
    }
    let failures = found.findings.into_iter().flat_map(|it| {
        let runs = [(it.scenario, it.seed)].into_iter().chain(it.repeats);
        runs.map(move |(scenario, seed)| Failure { scenario, seed, guarantee: it.guarantee })
    });
    let untested =
        found.coverage.tested.is_empty().then_some("no run exercised any of the lock's promises");
    conclude(failures.collect(), untested)
}

fn search_row(lock: &RegisteredLock, row: Question, seeds: u64) -> Outcome {
    let setup = Setup::of(lock, Scenario::default());
    let subject = Subject::new(lock, &setup);
    let task = Task { seed: SEED, effort: seeds, goals: Goals::Promises };
    let evidence = subject.search(row, task, &|| !runs_are_stopped());
    let failures = evidence.broken_promises.iter().map(|broken| {
        let case = Case::named(&broken.run.scenario).expect("a case can be rebuilt from its name");
        Failure {
            scenario: setup.scenario(&case),
            seed: broken.run.seed,
            guarantee: broken.guarantee,
        }
    });
    let exercised = evidence.unfenced.exercised_runs
        + evidence.fenced.as_ref().map_or(0, |it| it.exercised_runs);
    let untested = match evidence.affected_runs {
        _ if !evidence.injectable => {
            Some("some or all of these faults cannot be injected into this lock")
        }
        0 => Some("the lock did not notice these faults"),
        _ if exercised == 0 => Some("no run had both competing clients and a finished job"),
        _ => None,
    };
    conclude(failures.collect(), untested)
}

fn conclude(failures: Vec<Failure>, untested: Option<&'static str>) -> Outcome {
    match failures.is_empty() {
        true => untested.map_or(Outcome::Passed, Outcome::Untested),
        false => Outcome::Failed(failures),
    }
}
