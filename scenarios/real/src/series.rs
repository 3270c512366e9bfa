//! Repeats real runs of locks in scenarios, several in parallel.

use super::results::RealResults;
use super::scenario_run::run;
use super::{Adapter, RealError, RealOptions, RealRun, Recipe, Site, name_of};
use locklab_contract::contract::{Fencing, Guarantee, Promise};
use locklab_scenarios::judge::{Cell, Expectations, Totals, judge};
use locklab_scenarios::program;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use locklab_sim::fault::{Crash, DeleteLock, Fault, FaultDuration, FaultSpec, Target};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// On how many seeds the simulator is asked for a prediction.
const SEEDS: u64 = 20;

/// A run that is to be made.
#[derive(Clone, Debug)]
pub struct RealTask {
    /// The adapter.
    pub adapter: Arc<Adapter>,
    /// Its servers.
    pub recipe: Arc<Recipe>,
    /// The scenario.
    pub scenario: Arc<Scenario>,
    /// The same at the pace of the adapter: see [`scaled`](super::scaled).
    pub scaled: Arc<Scenario>,
    /// The number of the run among those of this adapter in this scenario, from 1: the seed of everything that
    /// chance decides in the host.
    pub number: u64,
}

/// A run that was made, or why it came to nothing.
pub type MadeRun = (RealTask, Result<RealRun, RealError>);

/// Makes these runs, so many at the same time. `told` hears of each one that is done, from many threads. Once
/// the options say stop, the rest is left out.
pub fn run_all(
    site: &Site,
    tasks: &[RealTask],
    jobs: usize,
    options: &RealOptions,
    told: &(dyn Fn(usize, &MadeRun) + Sync),
) -> Vec<MadeRun> {
    let (next, done) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let results: Mutex<Vec<(usize, MadeRun)>> = Mutex::default();
    let work = || {
        loop {
            let position = next.fetch_add(1, Ordering::Relaxed);
            let Some(task) = tasks.get(position) else { return };
            if options.stop.load(Ordering::Relaxed) {
                return;
            }
            let RealTask { adapter, recipe, scaled, number, .. } = task;
            let result = run(site, adapter, recipe, scaled, *number, options);
            let made = (task.clone(), result);
            told(done.fetch_add(1, Ordering::Relaxed) + 1, &made);
            let mut all = results.lock().unwrap_or_else(PoisonError::into_inner);
            all.push((position, made));
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..jobs.clamp(1, tasks.len().max(1)) {
            scope.spawn(work);
        }
    });
    let mut results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
    results.sort_by_key(|(position, _)| *position);
    results.into_iter().map(|(_, made)| made).collect()
}

/// The results of the runs that came to something, and how many of those that were asked for did not.
pub fn pooled(tasks: &[RealTask], runs: &[MadeRun]) -> RealResults {
    let pair = |task: &RealTask| (name_of(&task.adapter, &task.recipe), task.scenario.name.clone());
    let mut missing: BTreeMap<(&str, String), u64> = BTreeMap::new();
    for task in tasks {
        *missing.entry(pair(task)).or_default() += 1;
    }
    let mut results = RealResults::default();
    for (task, run) in runs {
        if let Ok(run) = run
            && !run.interrupted
        {
            results.take(run, &task.adapter.about.about);
            *missing.entry(pair(task)).or_default() -= 1;
        }
    }
    for ((lock, scenario), runs) in missing.into_iter().filter(|(_, runs)| *runs > 0) {
        results.miss(lock, &scenario, runs);
    }
    results
}

/// The lock of the simulator that is nearest to an adapter on its servers.
pub fn simulated_as(task: &RealTask) -> Option<&str> {
    let of_adapter = task.adapter.about.simulated_as.as_deref()?;
    Some(task.recipe.simulated_as.as_deref().unwrap_or(of_adapter))
}

/// Simulates the lock that is nearest to an adapter, in a scenario at its own pace and with this
/// fence; `None` if there is no such lock, or what happens cannot be simulated: where another server takes over from
/// a real one, none does from a simulated one that is alone.
pub fn predicted(task: &RealTask, fencing: Fencing) -> Option<Vec<Cell>> {
    let name = simulated_as(task)?;
    let mut scenario = Scenario { fencing, ..Scenario::clone(&task.scenario) };
    if !scenario.lists(name) {
        scenario.protocols.clear();
    }
    for (key, value) in &task.recipe.simulated_with {
        scenario.lock.set_of(name, key, value.clone());
    }
    let lock = program::locks().build(name, &scenario).ok()?;
    let agrees = |promise: &Promise| promise.guarantee == Guarantee::Agreement;
    if lock.promises().iter().any(agrees) {
        scenario.faults.iter_mut().for_each(flush_by_the_log);
    }
    // Nobody takes the place of a simulated server that is alone.
    let is_gone = |fault: &Fault| fault.kind.lasting() == FaultDuration::ForEver;
    let fails_over = task.recipe.processes.iter().map(|process| process.count).sum::<usize>() > 1;
    if lock.servers() == 1 && fails_over && scenario.faults.iter().any(is_gone) {
        return None;
    }
    let one = |seed| Totals::of(lock.run(&scenario, seed, Recording::Nothing));
    let totals = (1..=SEEDS).map(one).fold(Totals::default(), Totals::merge);
    Some(judge(&Expectations::of(lock.as_ref(), &scenario), &totals))
}

/// Turns a flush into what it is for servers that agree on a log: an entry that deletes the locks, and no loss of disks.
fn flush_by_the_log(fault: &mut Fault) {
    if let FaultSpec::Crash(Crash { flush: true, lasting, .. }) = fault.kind {
        fault.kind = FaultSpec::DeleteLock(DeleteLock { target: Target::Holder.into(), lasting });
    }
}
