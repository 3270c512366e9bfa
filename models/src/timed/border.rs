//! Finds the combinations of drift, pause and margin for which a lock guarantees mutual exclusion.
//!
//! There is one search per combination. The lock declares the pause that it tolerates at each drift
//! ([`TimedBorder::slack`](locklab_contract::model::TimedBorder::slack)), and the search checks that
//! claim from both sides: every tolerated combination must hold, and a pause one tick longer must
//! cause a violation.

use super::check::{TimedReport, check};
use crate::search::SearchProgress;
use locklab_contract::contract::Protocol;
use locklab_contract::family::{Description, of_families};
use locklab_contract::model::{BorderAxes, Bounds, ErasedBorder, TICK};
use std::time::Duration;

/// The result for one combination.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum BorderSide {
    /// Mutual exclusion holds in every run within the bounds.
    Holds,
    /// Some run violates it.
    Breaks,
    /// The search stopped early, or did not exercise the guarantee.
    Unknown,
}

/// One combination.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BorderCell {
    /// The margin, in percent of the lease.
    pub margin_percent: u32,
    /// The clock drift, in percent: clocks may run fast or slow by this much.
    pub rate_percent: u32,
    /// The longest pause of a client, in ticks.
    pub pause: u16,
    /// The longest pause that the settings cover at this rate; `None` if they do not cover the rate.
    pub slack: Option<Duration>,
    /// The result of the search.
    pub report: TimedReport,
}

impl BorderCell {
    /// Returns true if the lock's settings cover this combination.
    pub fn is_covered(&self) -> bool {
        self.slack.is_some_and(|slack| TICK * u32::from(self.pause) <= slack)
    }

    /// Returns the result that the search found.
    pub fn side(&self) -> BorderSide {
        match &self.report.broken {
            Some(_) => BorderSide::Breaks,
            None if self.report.holds() => BorderSide::Holds,
            None => BorderSide::Unknown,
        }
    }

    /// Returns the expected result.
    pub(crate) fn expected(&self) -> BorderSide {
        if self.is_covered() { BorderSide::Holds } else { BorderSide::Breaks }
    }
}

/// The safety boundary of a lease-based lock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeaseBorder {
    /// The lock.
    pub protocol: &'static str,
    /// The values that were combined.
    pub axes: BorderAxes,
    /// The number of clients.
    pub clients: usize,
    /// The other bounds of the search.
    pub bounds: Bounds,
    /// One for each combination that was searched: margins, then rates, then pauses.
    pub cells: Vec<BorderCell>,
}

impl LeaseBorder {
    /// The combination, if it was searched.
    pub fn cell(&self, margin_percent: u32, rate_percent: u32, pause: u16) -> Option<&BorderCell> {
        self.cells.iter().find(|cell| {
            (cell.margin_percent, cell.rate_percent, cell.pause)
                == (margin_percent, rate_percent, pause)
        })
    }

    /// Returns the combinations with an unexpected result.
    pub fn wrong(&self) -> impl Iterator<Item = &BorderCell> {
        self.cells.iter().filter(|cell| cell.side() != cell.expected())
    }

    /// Returns true if every combination was searched and had the expected result.
    pub fn is_as_promised(&self) -> bool {
        self.cells.len() == self.axes.cells() && self.wrong().next().is_none()
    }
}

/// Returns the timed search configurations of these locks, in report order.
pub fn borders(locks: &[Description]) -> Vec<Box<dyn ErasedBorder>> {
    let mut all = of_families(locks, |lock| (lock.borders)());
    all.retain(|border| locks.iter().any(|lock| lock.name == border.protocol()));
    all
}

/// Finds the safety boundary of a lock. Each search stops after `max` states. `watch` receives the
/// number of the current combination and its progress, and returns whether to continue.
pub fn draw(
    lock: &dyn ErasedBorder,
    max: usize,
    watch: &mut dyn FnMut(usize, SearchProgress) -> bool,
) -> LeaseBorder {
    let axes = lock.axes();
    let any = lock.erased_config(0, 0, 0).untimed;
    let mut border = LeaseBorder {
        protocol: any.setting.protocol.name(),
        axes: axes.clone(),
        clients: any.setting.clients,
        bounds: any.bounds,
        cells: Vec::new(),
    };
    for margin_percent in axes.margins.iter().copied() {
        for rate_percent in axes.rates.iter().copied() {
            for pause in axes.pauses.iter().copied() {
                let config = lock.erased_config(margin_percent, rate_percent, pause);
                let place = border.cells.len();
                let mut goes_on = true;
                let report = check(&config, max, &mut |progress| {
                    goes_on = watch(place, progress);
                    goes_on
                });
                if !goes_on {
                    return border;
                }
                let slack = lock.covered(margin_percent, rate_percent);
                border.cells.push(BorderCell {
                    margin_percent,
                    rate_percent,
                    pause,
                    slack,
                    report,
                });
            }
        }
    }
    border
}
