//! The fault magnitude at which a guarantee starts to fail.

use super::{Measure, Probe, ProbeVerdict};
use std::collections::BTreeMap;

/// The number of intervals in the grid of magnitudes that are tried first.
const GRID: u64 = 8;

/// The threshold at which a guarantee or metric starts to fail.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct FaultBorder {
    /// The largest magnitude at which it held, with no failure at a smaller one.
    pub tolerates: Option<u64>,
    /// The smallest magnitude at which it failed.
    pub breaks_at: Option<u64>,
    /// The smallest seed with a violation at that magnitude, if single runs have one.
    pub first_broken_seed: Option<u64>,
    /// The number of runs with a violation at that magnitude.
    pub broken_runs: u64,
    /// Magnitudes beyond the threshold at which it held again.
    pub holds_again: Vec<u64>,
    /// True if clients wait forever even without the fault, which makes the result inconclusive.
    pub stuck: bool,
}

/// The parameters of a search for a threshold.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ToleranceSearch {
    /// The guarantee or metric.
    pub measure: Measure,
    /// The largest magnitude.
    pub most: u64,
    /// The precision of the threshold.
    pub step: u64,
    /// The promised limit, which is always probed.
    pub promised: Option<u64>,
}

/// Finds the threshold: probes a grid, then bisects below the first magnitude that fails.
///
/// `probe` may return cached results, and stops the search by returning `None`. The magnitudes that
/// are probed depend only on its results.
pub fn border(
    find: ToleranceSearch,
    probe: &mut dyn FnMut(u64) -> Option<Probe>,
) -> Option<FaultBorder> {
    let mut seen: BTreeMap<u64, Probe> = BTreeMap::new();
    let mut breaks = |amount: u64| {
        let probe = probe(amount)?;
        let breaks = matches!(probe.verdict(find.measure), ProbeVerdict::Breaks(_));
        seen.insert(amount, probe);
        Some(breaks)
    };
    let mut grid: Vec<u64> = (0..=GRID).map(|part| find.most * part / GRID).collect();
    grid.extend(find.promised);
    grid.sort_unstable();
    grid.dedup();
    let mut below = None;
    let mut above = None;
    for amount in grid {
        match (breaks(amount)?, above) {
            (true, None) => above = Some(amount),
            (false, None) => below = Some(amount),
            (_, Some(_)) => {}
        }
    }
    if let (Some(mut below), Some(mut above)) = (below, above) {
        while above - below > find.step {
            let middle = below + (above - below) / 2;
            if breaks(middle)? { above = middle } else { below = middle }
        }
    }
    // A lock that is stuck at the grid's first magnitude may still be exercised below it.
    let mut amount = find.most / GRID;
    while found(find.measure, &seen).tolerates == Some(0)
        && above.is_none()
        && amount > find.step
        && seen.get(&amount).is_some_and(|probe| probe.felt > 0 && probe.gets_stuck())
    {
        amount /= 2;
        seen.insert(amount, probe(amount)?);
    }
    Some(found(find.measure, &seen))
}

fn found(measure: Measure, seen: &BTreeMap<u64, Probe>) -> FaultBorder {
    let verdict = |probe: &Probe| probe.verdict(measure);
    let broken = seen.iter().find_map(|(amount, probe)| match verdict(probe) {
        ProbeVerdict::Breaks(seed) => Some((*amount, seed, probe)),
        ProbeVerdict::Holds | ProbeVerdict::Open => None,
    });
    let end = broken.map_or(u64::MAX, |(amount, ..)| amount);
    let holds = |from_here: &mut dyn Iterator<Item = (&u64, &Probe)>| -> Vec<u64> {
        from_here
            .filter(|(_, probe)| verdict(probe) == ProbeVerdict::Holds)
            .map(|(amount, _)| *amount)
            .collect()
    };
    let stuck = seen.get(&0).is_some_and(Probe::gets_stuck);
    FaultBorder {
        tolerates: holds(&mut seen.range(..end)).last().copied().filter(|_| !stuck),
        breaks_at: broken.map(|(amount, ..)| amount),
        first_broken_seed: broken.and_then(|(_, seed, _)| seed),
        broken_runs: broken.map_or(0, |(_, _, probe)| probe.broken_runs(measure)),
        holds_again: match broken {
            Some(_) if !stuck => holds(&mut seen.range(end..)),
            _ => Vec::new(),
        },
        stuck,
    }
}

#[cfg(test)]
mod tests {
    use super::super::GuaranteeCount;
    use super::*;
    use locklab_contract::contract::Guarantee;

    const MEASURE: Measure = Measure::Guarantee(Guarantee::MutualExclusion);

    /// Searches a lock that fails where `breaks` is true, and is not exercised below 100.
    fn search(breaks: impl Fn(u64) -> bool, promised: Option<u64>) -> (FaultBorder, Vec<u64>) {
        let find = ToleranceSearch { measure: MEASURE, most: 40_000, step: 50, promised };
        let mut asked = Vec::new();
        let mut probe = |amount: u64| {
            asked.push(amount);
            let count = match (breaks(amount), amount < 100) {
                (true, _) => {
                    GuaranteeCount { broken: 3, first_broken: Some(7), ..GuaranteeCount::default() }
                }
                (false, true) => GuaranteeCount::default(),
                (false, false) => GuaranteeCount { held: 20, ..GuaranteeCount::default() },
            };
            let guarantees = BTreeMap::from([(Guarantee::MutualExclusion, count)]);
            Some(Probe { runs: 20, guarantees, felt: 20, ..Probe::default() })
        };
        let found = border(find, &mut probe).expect("it was not interrupted");
        (found, asked)
    }

    #[test]
    fn the_threshold_is_bracketed_within_one_step() {
        for true_border in [1, 99, 100, 777, 5_000, 5_001, 9_713, 39_999, 40_000] {
            let (found, asked) = search(|amount| amount >= true_border, None);
            let breaks_at = found.breaks_at.expect("it breaks");
            assert!((true_border..true_border + 50).contains(&breaks_at), "{found:?}");
            let below = asked.iter().filter(|amount| **amount < breaks_at).max();
            assert!(breaks_at - below.expect("it looked below") <= 50, "{found:?}");
            assert_eq!((found.first_broken_seed, found.broken_runs), (Some(7), 3));
            assert!(found.holds_again.is_empty());
            assert!(asked.len() < 20, "{asked:?}");
        }
    }

    #[test]
    fn a_lock_can_hold_or_fail_at_every_magnitude() {
        let (never, _) = search(|_| false, None);
        assert_eq!((never.tolerates, never.breaks_at), (Some(40_000), None));
        let (always, _) = search(|_| true, None);
        assert_eq!((always.tolerates, always.breaks_at), (None, Some(0)));
    }

    #[test]
    fn an_unexercised_magnitude_is_not_tolerated() {
        let (found, _) = search(|amount| amount >= 80, None);
        assert_eq!(found.tolerates, None);
        assert!(found.breaks_at.is_some_and(|amount| (80..130).contains(&amount)), "{found:?}");
    }

    #[test]
    fn magnitudes_that_hold_beyond_the_threshold_are_reported() {
        let (found, _) = search(|amount| (9_000..22_000).contains(&amount), None);
        assert!(found.breaks_at.is_some_and(|amount| (9_000..9_050).contains(&amount)));
        assert_eq!(found.holds_again, [25_000, 30_000, 35_000, 40_000]);
    }

    #[test]
    fn the_promised_limit_is_probed() {
        let (found, asked) = search(|amount| amount == 1_803, Some(1_803));
        assert!(asked.contains(&1_803));
        assert_eq!(found.breaks_at, Some(1_803));
        assert_eq!(found.holds_again[0], 5_000);
    }

    #[test]
    fn a_lock_that_is_stuck_on_the_whole_grid_is_probed_below_it() {
        let find = ToleranceSearch { measure: MEASURE, most: 40_000, step: 50, promised: None };
        let mut probe = |amount: u64| {
            let held = GuaranteeCount { held: 20, ..GuaranteeCount::default() };
            let progress = GuaranteeCount { broken: u64::from(amount > 1_000), ..held };
            let guarantees = BTreeMap::from([
                (Guarantee::MutualExclusion, held),
                (Guarantee::Progress, progress),
            ]);
            Some(Probe { runs: 20, guarantees, felt: 20, ..Probe::default() })
        };
        let found = border(find, &mut probe).expect("it was not interrupted");
        assert_eq!((found.tolerates, found.breaks_at), (Some(625), None));
    }

    #[test]
    fn the_probe_can_stop_the_search() {
        let find = ToleranceSearch { measure: MEASURE, most: 40_000, step: 50, promised: None };
        assert_eq!(border(find, &mut |_| None), None);
    }
}
