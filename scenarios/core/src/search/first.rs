//! The number of runs until a search's first finding.

use super::{BrokenPromise, SearchFindings, generate, look, turn};
use crate::registry::Registry;

/// Searches until the first finding, one run after the other on this thread: the runs are those of
/// [`search`](super::search) from the same number on, and [`BrokenPromise::run`] says how many
/// there were.
///
/// `go_on` is asked before each run. `None` if nothing was found in so many runs.
pub fn first_finding(
    registry: &Registry,
    first_seed: u64,
    runs: u64,
    go_on: &mut dyn FnMut() -> bool,
) -> Option<BrokenPromise> {
    let entries = registry.entries();
    let mut found = SearchFindings::default();
    for run in 0..if entries.is_empty() { 0 } else { runs } {
        if !go_on() {
            break;
        }
        let (place, number) = turn(entries, run);
        let (entry, seed) = (&entries[place], first_seed + number);
        look(entry, seed, generate(entry, seed)).into_iter().for_each(|run| found.take(run));
        if !found.findings.is_empty() {
            return found.findings.into_iter().next();
        }
    }
    None
}
