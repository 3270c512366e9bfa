//! The number of runs until a search's first finding.

use super::explorer::Explorer;
use super::{BrokenPromise, SearchFindings, turn};
use crate::registry::Registry;

/// Searches sequentially on this thread until the first finding. The runs are the same as in a
/// [`search`](super::search) with the same first seed, and [`BrokenPromise::run`] is their count.
///
/// `go_on` is called before each run, and stops the search by returning false. Returns `None` if
/// nothing was found within `runs` runs.
pub fn first_finding(
    registry: &Registry,
    first_seed: u64,
    runs: u64,
    go_on: &mut dyn FnMut() -> bool,
) -> Option<BrokenPromise> {
    let entries = registry.entries();
    let mut found = SearchFindings::default();
    let mut explorers = Vec::from_iter(entries.iter().map(|_| Explorer::default()));
    for run in 0..if entries.is_empty() { 0 } else { runs } {
        if !go_on() {
            break;
        }
        let (place, number) = turn(entries, run);
        let explorer = &mut explorers[place];
        explorer.prepare(number);
        if let Some(mut run) = explorer.run(registry, &entries[place], first_seed + number, None) {
            explorer.record(&mut run);
            found.take(run);
        }
        if !found.findings.is_empty() {
            return found.findings.into_iter().next();
        }
    }
    None
}
