//! Tests whether a metric differs from the baseline by more than its tolerance.
//!
//! A baseline records each metric with its confidence interval and its number of runs. For a mean,
//! these give the standard error. For a quantile, they give the number of runs beyond each bound.

use super::ComparedPair;
use super::change::{BaselineChange, ChangeReason};
use super::evidence::{Difference, Evidence, Rate, t_tail};
use super::gated_measure::{BaselineMeasure, GatedMeasure};
use locklab_comparison::estimate::{runs_beyond_median_bound, t_permille};

/// Returns the difference from the baseline's value of a metric, unless it is within the tolerance.
pub(super) fn difference(
    pair: &ComparedPair<'_>,
    metric: GatedMeasure,
    was: BaselineMeasure,
) -> Option<Difference> {
    let change =
        |why| BaselineChange::of(&pair.was.protocol, &pair.was.scenario, metric.name(), why);
    let runs = pair.runs();
    let Some(is) = metric.of(pair.is) else {
        // An older baseline has 0 for the disk writes that Locklab cannot see.
        if metric == GatedMeasure::DiskWrites
            && was.value == 0
            && pair.is.by_run.disk_writes.is_empty()
        {
            return None;
        }
        // The baseline had a value in one run at least, and in six if a quantile has an interval.
        let hits = if metric.is_quantile() && was.within.is_some() { runs.0.min(6) } else { 1 };
        let p_value = Rate { hits, runs: runs.0 }.p_value_above(Rate { hits: 0, runs: runs.1 });
        let change = change(ChangeReason::Unknown).between(metric.words(was.value), "unknown");
        let change = change.replayed(pair.replay(pair.baseline.seeds.first));
        return Some(Difference { change, evidence: Evidence::Rate(p_value), runs });
    };
    let has_risen = is.value > was.value;
    let is_worse = has_risen == metric.more_is_worse();
    // An improvement counts if undoing it would be a regression.
    let tolerated =
        metric.tolerated(if is_worse { was.value } else { is.value }, &pair.baseline.tolerances);
    let excess = was.value.abs_diff(is.value).checked_sub(tolerated).filter(|it| *it > 0)?;
    let samples = metric.sorted_samples(&pair.is.by_run);
    let p_value = match metric.is_quantile() {
        true if has_risen => {
            let bound = was.within.map_or(0, |it| it.1).max(is.value - excess);
            test_quantile(was, runs, samples.iter().filter(|(value, _)| *value > bound).count())
        }
        true => {
            let bound = was.within.map_or(u64::MAX, |it| it.0).min(is.value + excess);
            test_quantile(was, runs, samples.iter().filter(|(value, _)| *value < bound).count())
        }
        false => test_mean(was, is, runs, excess).unwrap_or(1.0),
    };
    let typical_run = samples.get(samples.len() / 2).and_then(|(_, seed)| pair.replay(*seed));
    let change = change(if is_worse { ChangeReason::Worse } else { ChangeReason::Better })
        .between(metric.words(was.value), metric.words(is.value))
        .replayed(typical_run);
    Some(Difference { change, evidence: Evidence::Cost(p_value), runs })
}

/// Tests whether more runs lie beyond the baseline's interval than before. This assumes no
/// distribution, because a high quantile jumps when one more wait falls into an outage.
fn test_quantile(was: BaselineMeasure, runs: (u64, u64), now_beyond: usize) -> f64 {
    let beyond = was.within.and(runs_beyond_median_bound(runs.0)).unwrap_or(runs.0.div_ceil(2));
    Rate { hits: now_beyond as u64, runs: runs.1 }
        .p_value_above(Rate { hits: beyond, runs: runs.0 })
}

/// A t-test of the excess over the tolerance; `None` without both intervals. It uses the larger of
/// the two variances for both samples, because a few runs can agree by chance.
fn test_mean(
    was: BaselineMeasure,
    is: BaselineMeasure,
    runs: (u64, u64),
    excess: u64,
) -> Option<f64> {
    let deviation = |BaselineMeasure { value, within }, runs: u64| {
        // One bound may have been clipped, at zero or at 100%.
        let (low, high): (u64, u64) = within?;
        let margin = low.abs_diff(value).max(high.abs_diff(value)).max(1);
        Some(margin as f64 * 1000.0 / t_permille(runs)? as f64 * (runs as f64).sqrt())
    };
    let deviation = deviation(was, runs.0)?.max(deviation(is, runs.1)?);
    let (old, new) = (runs.0 as f64, runs.1 as f64);
    Some(t_tail(excess as f64 / (deviation * (1.0 / old + 1.0 / new).sqrt()), old + new - 2.0))
}
