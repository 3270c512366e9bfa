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

/// The names of the invariants that no halt of the workers violates.
pub(crate) fn watched(runner: &mut Runner<'_>, survey: &Survey) -> Result<Vec<String>, RealError> {
    let (file, history) = (&runner.application.file, &survey.history);
    let candidates = file.invariants.iter().filter(|it| it.may_be_watched());
    let names = candidates.filter(|it| !history.asks_worker.contains(&it.name));
    let mut case =
        Case { watched: names.map(|it| it.name.clone()).collect(), ..survey.base.clone() };
    let (trace, mut steps) = (survey.trace(history), BTreeSet::new());
    let writes = trace.iter().filter(|(it, step)| {
        it.at > history.start
            && !it.is_uncommitted
            && survey.focus.covers(it)
            && steps.insert(*step)
    });
    let long = writes.take(LONG_HALTS).map(|(it, _)| Halt::At(it.end()));
    let fallible = file.workers.iter().enumerate().filter(|it| !it.1.reliable);
    let absences = fallible.filter(|_| file.workers.len() > 1).map(|it| Halt::Worker(it.0));
    for halt in [Halt::AfterWrites(history.end)].into_iter().chain(long).chain(absences) {
        if !case.watched.is_empty() {
            let lapses = runner.run_in(case.clone(), Mode::Halt(halt))?.history.lapses;
            case.watched.retain(|name| !lapses.contains_key(name));
        }
    }
    Ok(case.watched)
}
