//! Per-second results for one request rate, over all its runs.

use super::LoadLatency;
use locklab_sim::RunOutcome;
use locklab_sim::load::SecondLoad;
use locklab_sim::measures::second_of;
use std::collections::BTreeMap;

/// The results for one second, over all runs at one rate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SecondUnderLoad {
    /// The mean number of grants per run in this second, in thousandths.
    pub served_milli: u64,
    /// The time from arrival to grant for these grants; `None` if there were none.
    pub latency: Option<LoadLatency>,
    /// The latency of the releases that completed in this second.
    pub release: Option<LoadLatency>,
    /// The utilisation of the busiest server in this second, in thousandths.
    pub busy_permille: u64,
}

/// Returns the results for each second that all runs completed, starting at `first`.
pub(super) fn seconds(outcomes: &[RunOutcome], first: u64) -> Vec<SecondUnderLoad> {
    let whole = outcomes.iter().map(|outcome| second_of(outcome.end)).min().unwrap_or_default();
    let runs = outcomes.len() as u64;
    let second = |number: usize| {
        let all = || outcomes.iter().filter_map(move |outcome| outcome.measures.load.0.get(number));
        let pooled = |of: fn(&SecondLoad) -> &BTreeMap<u64, u64>| {
            let mut pooled: BTreeMap<u64, u64> = BTreeMap::new();
            for (latency, count) in all().flat_map(of) {
                *pooled.entry(*latency).or_default() += count;
            }
            pooled
        };
        let acquires = pooled(|second| &second.acquires);
        SecondUnderLoad {
            served_milli: acquires.values().sum::<u64>() * 1_000 / runs,
            latency: LoadLatency::of(&acquires),
            release: LoadLatency::of(&pooled(|second| &second.releases)),
            busy_permille: all().map(|second| second.busy.as_millis() as u64).sum::<u64>() / runs,
        }
    };
    (first as usize..whole as usize).map(second).collect()
}
