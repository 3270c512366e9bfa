//! Compares a load report with a baseline, to detect throughput and latency regressions.
//!
//! Runs are simulated, so any difference is caused by a change to the code. Small differences are
//! tolerated.

use super::{LoadReport, ReportCurve, ReportPoint};
use locklab_scenarios::gap::Gap;
use locklab_scenarios::story::span;
use locklab_text::terminal::many;
use std::fmt;
use std::time::Duration;

/// So many hundredths less than before a lock may serve, and so many more it may take. The knee is found to an eighth.
const TOLERANCE: (u64, u64) = (13, 10);

/// Something that a lock does worse under load than it did.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LoadChange {
    /// It was measured, and is not any more.
    Gone(String),
    /// It keeps up with fewer locks a second.
    Knee {
        /// The curve.
        curve: String,
        /// The most that it kept up with.
        before: u32,
        /// The most that it keeps up with now.
        now: u32,
    },
    /// The 99th percentile from arrival to grant is longer, at a load that it kept up with.
    Latency {
        /// The curve.
        curve: String,
        /// The load, in locks a second.
        offered: u32,
        /// The time that it took.
        before: Duration,
        /// The time that it takes now.
        now: Duration,
    },
}

impl fmt::Display for LoadChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Gone(curve) => write!(f, "{curve} is in the baseline but was not measured"),
            Self::Knee { curve, before, now } => {
                write!(f, "{curve} sustains {now} locks per second, down from {before}")
            }
            Self::Latency { curve, offered, before, now } => {
                let (before, now) = (span(*before), span(*now));
                write!(
                    f,
                    "{curve} has a p99 latency of {now} at {offered} locks per second, up from \
                     {before}"
                )
            }
        }
    }
}

/// The reason why a load report cannot be compared with its baseline.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum LoadMismatch {
    /// The scenario's name, the seeds or the rates differ.
    #[error("it {before}, but this run {now}")]
    Setting {
        /// What the baseline uses, as a predicate.
        before: String,
        /// What the report uses.
        now: String,
    },
    /// The baseline lacks some of its curves.
    #[error("the command that wrote it was interrupted; record it again")]
    Interrupted,
    /// The scenario of this name has another hash.
    #[error(
        "the scenario `{0}` has changed, or was run with different `--servers-in` or \
         `--group-commit` options"
    )]
    Scenario(String),
}

impl LoadReport {
    /// Checks that this report has the scenario, the seeds and the rates of an earlier one.
    ///
    /// # Errors
    ///
    /// Says what is different.
    pub fn is_comparable(&self, before: &Self) -> Result<(), LoadMismatch> {
        if before.missing.is_some() {
            return Err(LoadMismatch::Interrupted);
        }
        let rates = |load: &Self| match &load.rates[..] {
            [] => "searches for the saturation point".to_owned(),
            rates => format!("uses the rates {rates:?}"),
        };
        let seeds = |load: &Self| {
            format!("uses {} starting at {}", many(load.seeds, "seed"), load.first_seed)
        };
        let scenario = |load: &Self| format!("uses the scenario `{}`", load.scenario);
        for of in [scenario, seeds, rates] as [fn(&Self) -> String; 3] {
            if of(before) != of(self) {
                return Err(LoadMismatch::Setting { before: of(before), now: of(self) });
            }
        }
        match before.hash == self.hash {
            true => Ok(()),
            false => Err(LoadMismatch::Scenario(self.scenario.clone())),
        }
    }
}

/// Returns what got worse since an earlier report, with which this one [can be compared](LoadReport::is_comparable).
pub fn worse(before: &LoadReport, now: &LoadReport) -> Vec<LoadChange> {
    let changes = before.curves.iter().flat_map(|before| {
        let title = before.title();
        match now.curves.iter().find(|now| now.title() == title) {
            None => vec![LoadChange::Gone(title)],
            Some(now) => of_curve(title, before, now),
        }
    });
    changes.collect()
}

/// Returns a gap for each curve with which an earlier report has nothing to compare.
pub fn missing_from(before: &LoadReport, now: &LoadReport) -> Vec<Gap> {
    let known =
        Vec::from_iter(before.curves.iter().filter(|it| it.is_measured()).map(ReportCurve::title));
    let titles = now.curves.iter().map(ReportCurve::title).filter(|it| !known.contains(it));
    titles.map(|subject| Gap::NotInBaseline { subject }).collect()
}

fn of_curve(curve: String, before: &ReportCurve, now: &ReportCurve) -> Vec<LoadChange> {
    let mut changes = Vec::new();
    if let Some(knee) = before.knee {
        let found = now.knee.unwrap_or_default();
        if u64::from(found) * 100 < u64::from(knee) * (100 - TOLERANCE.0) {
            changes.push(LoadChange::Knee { curve: curve.clone(), before: knee, now: found });
        }
    }
    let kept_up = |offered: u32| before.knee.is_none_or(|knee| offered <= knee);
    for earlier in before.points.iter().filter(|point| kept_up(point.offered)) {
        let later = now.points.iter().find(|point| point.offered == earlier.offered);
        let is_measured = |point: &ReportPoint| !point.is_cut && point.p99.is_some();
        if is_measured(earlier) && later.is_some_and(|later| !is_measured(later)) {
            changes
                .push(LoadChange::Gone(format!("{curve} at {} locks per second", earlier.offered)));
            continue;
        }
        let Some((now, before)) = later.and_then(|later| Some((later.p99?, earlier.p99?))) else {
            continue;
        };
        if u128::from(now) * 100 > u128::from(before) * u128::from(100 + TOLERANCE.1) {
            let [before, now] = [before, now].map(Duration::from_nanos);
            let offered = earlier.offered;
            changes.push(LoadChange::Latency { curve: curve.clone(), offered, before, now });
        }
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::{ReportPoint, SCHEMA};

    fn load(knee: u32, micros: u64) -> LoadReport {
        let point = ReportPoint {
            offered: 100,
            served_milli: 100_000,
            served_permille: 1_000,
            p50: Some(micros * 500),
            p99: Some(micros * 1_000),
            p999: None,
            release_p99: None,
            busy_permille: 1,
            ..ReportPoint::default()
        };
        let curve = ReportCurve {
            protocol: "ttl".to_owned(),
            clients_in: None,
            groups: None,
            knee: Some(knee),
            points: vec![point],
        };
        LoadReport {
            schema: SCHEMA.to_owned(),
            version: "0.1.0".to_owned(),
            scenario: "load".to_owned(),
            hash: Default::default(),
            rates: Vec::new(),
            first_seed: 1,
            seeds: 3,
            missing: None,
            gaps: Vec::new(),
            curves: vec![curve],
        }
    }

    fn said(before: &LoadReport, now: &LoadReport) -> Vec<String> {
        now.is_comparable(before).expect("they are of the same");
        worse(before, now).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn what_is_the_same_or_better_or_hardly_worse_is_no_change() {
        let before = load(1_000, 500);
        for now in [load(1_000, 500), load(2_000, 100), load(880, 545)] {
            assert_eq!(said(&before, &now), Vec::<String>::new());
        }
    }

    #[test]
    fn a_lower_knee_and_a_longer_wait_are_told() {
        let lower = said(&load(1_000, 500), &load(800, 500));
        assert_eq!(lower, ["ttl sustains 800 locks per second, down from 1000"]);
        let longer = said(&load(1_000, 500), &load(1_000, 600));
        assert_eq!(
            longer,
            ["ttl has a p99 latency of 600 µs at 100 locks per second, up from 500 µs"]
        );
        let gone = LoadReport { curves: Vec::new(), ..load(1, 1) };
        assert_eq!(said(&load(1, 1), &gone), ["ttl is in the baseline but was not measured"]);
    }

    #[test]
    fn what_is_of_another_situation_cannot_be_compared() {
        let now = load(1, 1);
        for (other, words) in [
            (
                LoadReport { seeds: 4, ..load(1, 1) },
                "it uses 4 seeds starting at 1, but this run uses 3",
            ),
            (
                LoadReport { rates: vec![10], ..load(1, 1) },
                "it uses the rates [10], but this run searches",
            ),
            (LoadReport { scenario: "far".to_owned(), ..load(1, 1) }, "it uses the scenario `far`"),
            (
                LoadReport { hash: crate::report::ScenarioHash("1".to_owned()), ..load(1, 1) },
                "`load` has changed",
            ),
        ] {
            let why = now.is_comparable(&other).expect_err("they differ").to_string();
            assert!(why.contains(words), "{why}");
        }
    }
}
