//! Finds the combinations of drift, pause and margin for which a lock guarantees mutual exclusion.
//!
//! There is one search per combination. The lock declares the pause that it tolerates at each drift
//! ([`TimedBorder::slack`](locklab_core::model::TimedBorder::slack)), and the search checks that
//! claim from both sides: every tolerated combination must hold, and a pause one tick longer must
//! cause a violation.

use super::check::{TimedReport, check};
use crate::search::SearchProgress;
use locklab_core::contract::Protocol;
use locklab_core::family::{Description, of_families};
use locklab_core::model::{BorderAxes, Bounds, ErasedBorder, TICK};
use std::time::Duration;

/// A side of the border.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum BorderSide {
    /// Every run within the bounds excludes.
    Holds,
    /// Some run does not.
    Breaks,
    /// The search stopped before its end, or has not looked.
    Unknown,
}

/// One combination.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BorderCell {
    /// The margin, in percent of the lease.
    pub margin_percent: u32,
    /// The error of clock rates, in percent: clocks may run fast or slow by so much.
    pub rate_percent: u32,
    /// The longest pause of a client, in ticks.
    pub pause: u16,
    /// The longest pause that the settings cover at this rate; `None` if they do not cover the rate.
    pub slack: Option<Duration>,
    /// The result of the search.
    pub report: TimedReport,
}

impl BorderCell {
    /// Says if the settings cover it.
    pub fn is_covered(&self) -> bool {
        self.slack.is_some_and(|slack| TICK * u32::from(self.pause) <= slack)
    }

    /// The side of the border on which the search finds it.
    pub fn side(&self) -> BorderSide {
        match &self.report.broken {
            Some(_) => BorderSide::Breaks,
            None if self.report.holds() => BorderSide::Holds,
            None => BorderSide::Unknown,
        }
    }

    /// The side on which it should be.
    pub fn expected(&self) -> BorderSide {
        if self.is_covered() { BorderSide::Holds } else { BorderSide::Breaks }
    }
}

/// The border of a lock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeaseBorder {
    /// The lock.
    pub protocol: &'static str,
    /// The values that were combined.
    pub axes: BorderAxes,
    /// The number of clients.
    pub clients: usize,
    /// The limits on how often everything else may happen.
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

    /// The combinations that are not on the side on which they should be.
    pub fn wrong(&self) -> impl Iterator<Item = &BorderCell> {
        self.cells.iter().filter(|cell| cell.side() != cell.expected())
    }

    /// Says if all was searched and is as it should be.
    pub fn is_as_promised(&self) -> bool {
        self.cells.len() == self.axes.cells() && self.wrong().next().is_none()
    }
}

/// The borders of these locks that can be drawn, in the order of reports.
pub fn borders(locks: &[Description]) -> Vec<Box<dyn ErasedBorder>> {
    let mut all = of_families(locks, |lock| (lock.borders)());
    all.retain(|border| locks.iter().any(|lock| lock.name == border.protocol()));
    all
}

/// Draws the border of a lock. A search stops after `most` states. `watch` hears the number of the
/// combination that is being searched and the progress of that, and says whether to go on.
pub fn draw(
    lock: &dyn ErasedBorder,
    most: usize,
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
                let report = check(&config, most, &mut |progress| {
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
