//! Runs the monitors that need only what clients observe, one period of the history at a time.

use crate::recorded::{NANOS_PER_RANK, RecordedHistory};
use crate::source::SourceOperation;
use crate::store::sorted;
use locklab_contract::contract::Guarantee;
use locklab_contract::time::Time;
use locklab_core::spec::linearizable::{History, LockSemantics, Replay};
use locklab_core::spec::{MonitorSettings, Monitors, Verdict};
use std::ops::Range;
use std::time::Duration;

/// The number of calls after which a period ends.
const PERIOD: usize = 1024;

impl RecordedHistory {
    /// Returns the verdicts on token order and, with `has_owners`, on mutual exclusion, unless they
    /// are not exercised.
    pub(crate) fn monitor(
        &self,
        semantics: LockSemantics,
        has_owners: bool,
    ) -> Vec<(Guarantee, Verdict)> {
        let exclusion = has_owners.then_some(Guarantee::MutualExclusion);
        let guarantees = Vec::from_iter(exclusion.into_iter().chain([Guarantee::TokenOrder]));
        let semantics = semantics.for_monitors();
        let settings = MonitorSettings { semantics, progress_bound: Duration::ZERO };
        let mut monitors = Monitors::new(settings).watching_only(&guarantees);
        let (mut replay, mut end) = (Replay::new(semantics.sharing), Time::ZERO);
        self.for_each_period(|history, period| {
            replay.advance(history, period, &mut |at, observation| {
                monitors.observe(at, &observation);
                end = at;
            });
        });
        let verdicts = guarantees.into_iter().map(|it| (it, monitors.verdict(it, end)));
        verdicts.filter(|(_, verdict)| !matches!(verdict, Verdict::NotExercised { .. })).collect()
    }

    /// Visits each range of ranks, with the operations that are called or return in it. Their other
    /// times are only known to be outside of it.
    fn for_each_period(&self, mut visit: impl FnMut(&History, Range<u64>)) {
        let operations = &self.source.operations;
        let calls = operations.iter().zip(0..).map(|(it, index)| [it.call.time, index]);
        let mut calls = sorted(calls).peekable();
        let (mut rows, mut first_rank) = (Vec::<(usize, SourceOperation)>::new(), 0);
        while let Some(&[start, _]) = calls.peek() {
            // So that operations that stay open take a bounded share of the work.
            let (enough, mut last) = (rows.len() + PERIOD.max(rows.len()), start);
            while let Some([time, index]) = calls.next_if(|it| rows.len() < enough || it[0] == last)
            {
                rows.push((index as usize, operations.get(index as usize)));
                last = time;
            }
            rows.sort_by_key(|(index, _)| *index);
            let period = start..calls.peek().map_or(i128::MAX, |[time, _]| *time);
            let events = rows.iter().flat_map(|(_, it)| it.events()).map(|event| event.time);
            let mut times = Vec::from_iter(events.filter(|time| period.contains(time)));
            times.sort();
            times.dedup();
            let nanos = |position: usize| (first_rank + position as u64) * NANOS_PER_RANK;
            let rank = |time| match time < start {
                true => 0,
                false => nanos(times.partition_point(|earlier| *earlier < time)),
            };
            let seen = rows.iter().filter_map(|(index, _)| self.as_seen(*index));
            let history = History::new(seen.map(|it| it.for_checker(rank)).collect());
            visit(&history, nanos(0)..nanos(times.len()));
            first_rank += times.len() as u64;
            rows.retain(|(_, it)| it.end.is_some_and(|end| end.time >= period.end));
        }
    }
}
