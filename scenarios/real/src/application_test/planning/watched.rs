//! Finds the invariants that hold at every moment, so that even a failure which passes is damage.
//!
//! Two other kinds of invariant may fail for a while. One sees work in progress, as "every job is done"
//! does. The other fails whenever work is late, as "the queue is short" does. Both fail if workers merely
//! are halted, which can do no damage.

use super::survey::Survey;
use crate::application_test::running::{Case, Halt, Mode, Runner};
use locklab_driver::RealError;
use std::collections::BTreeSet;

/// The number of steps after which all workers are halted for long.
const LONG_HALTS: usize = 4;

/// The same for an invariant that asks a worker. A run cannot go on after that worker has served
/// it, so each step needs its own.
const SERVED_HALTS: usize = 16;

/// The names of the invariants that no halt of the workers violates.
pub(crate) fn watched(runner: &mut Runner<'_>, survey: &Survey) -> Result<Vec<String>, RealError> {
    let (file, history) = (&runner.application.file, &survey.history);
    let candidates = file.invariants.iter().filter(|it| it.may_be_watched());
    let (mut served, mut direct): (Vec<_>, Vec<_>) =
        candidates.map(|it| it.name.clone()).partition(|it| history.asks_worker.contains(it));
    let (trace, mut steps) = (survey.trace(history), BTreeSet::new());
    let writes = trace.iter().filter(|(it, step)| {
        it.at > history.start
            && !it.is_uncommitted
            && survey.focus.covers(it)
            && steps.insert(*step)
    });
    let long = Vec::from_iter(writes.take(SERVED_HALTS).map(|(it, _)| Halt::At(it.end())));
    let (first, later) = long.split_at(long.len().min(LONG_HALTS));
    let fallible = file.workers.iter().enumerate().filter(|it| !it.1.reliable);
    let absences = fallible.filter(|_| file.workers.len() > 1).map(|it| Halt::Worker(it.0));
    let mut has_held = BTreeSet::new();
    let mut try_halt = |halt, lists: &mut [&mut Vec<String>]| {
        let watched = Vec::from_iter(lists.iter().flat_map(|it| it.iter().cloned()));
        if !watched.is_empty() {
            let case = Case { watched, ..survey.base.clone() };
            let history = runner.run_in(case, Mode::Halt(halt))?.history;
            lists.iter_mut().for_each(|it| it.retain(|name| !history.lapses.contains_key(name)));
            has_held.extend(history.served_while_halted);
        }
        Ok::<_, RealError>(())
    };
    try_halt(Halt::AfterWrites(history.end), &mut [&mut direct])?;
    for halt in first.iter().copied().chain(absences) {
        try_halt(halt, &mut [&mut direct, &mut served])?;
    }
    later.iter().try_for_each(|halt| try_halt(*halt, &mut [&mut served]))?;
    // One that needs a change, as when it submits a job, is a part of the work.
    served.retain(|name| has_held.contains(name));
    Ok([direct, served].concat())
}
