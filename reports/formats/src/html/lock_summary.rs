//! Summarizes a lock in prose, using only the report's results.
//!
//! It distinguishes two uses of a lock (Kleppmann 2016). For *efficiency*, duplicate work only
//! needs to be rare. For *correctness*, it must never happen, or the data must be protected against
//! it.

mod correctness;

use super::summary_point::{Rating, SummaryPoint};
use crate::report::{
    Report, ReportCell, ReportFault, ReportProtocol, ReportScenario, ReportVerdict,
};
use locklab_scenarios::story::span;
use locklab_sim::fault::{FaultKind, Pause};
use locklab_text::terminal::many;
use std::collections::BTreeSet;
use std::time::Duration;

/// The summary of a lock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct LockSummary {
    /// In one sentence.
    pub headline: String,
    /// The reasons for the headline, and other findings.
    pub points: Vec<SummaryPoint>,
}

/// Makes the summary of one protocol of a report.
pub(crate) fn lock_summary(report: &Report, protocol: &ReportProtocol) -> LockSummary {
    let seen = Seen { report, protocol };
    let (efficiency, calm) = seen.efficiency();
    let (correctness, data) = seen.correctness();
    let mut points = vec![calm, data];
    points.extend(seen.double_runs());
    points.extend(seen.pauses());
    points.extend(seen.servers());
    points.extend(seen.service());
    points.extend(seen.unexercised());
    points.extend(super::models::point(report, &protocol.name));
    points.extend(seen.complaints());
    LockSummary { headline: format!("{efficiency} {correctness}"), points }
}

/// The lowest fault-free availability of a usable lock, in thousandths.
const MIN_AVAILABILITY: u64 = 500;

/// The headline of a lock whose losses without fencing have no fenced counterpart in the report.
const UNRATED: &str =
    "Without fencing, it loses updates. This report does not show whether fencing prevents that.";

struct Seen<'a> {
    report: &'a Report,
    protocol: &'a ReportProtocol,
}

impl<'a> Seen<'a> {
    /// The cells in which a guarantee was exercised, each with its scenario.
    fn cells(&self, guarantee: &str) -> Vec<(&'a ReportCell, &'a ReportScenario)> {
        let of_it = self.report.sampled().filter(|cell| {
            cell.protocol == self.protocol.name
                && cell.guarantee == guarantee
                && matches!(cell.verdict, ReportVerdict::Held | ReportVerdict::Broken)
        });
        let scenario = |cell: &ReportCell| {
            self.report.scenarios.iter().find(|known| known.name == cell.scenario)
        };
        of_it.filter_map(|cell| Some((cell, scenario(cell)?))).collect()
    }

    /// Rates the lock for avoiding duplicate work.
    fn efficiency(&self) -> (String, SummaryPoint) {
        let cells = self.cells("mutual-exclusion");
        let calm: Vec<_> =
            cells.iter().filter(|(_, scenario)| scenario.faults.is_empty()).copied().collect();
        let broken = names(calm.iter().filter(|(cell, _)| is_broken(cell)));
        if let Some((scenario, share)) =
            self.served().filter(|(_, share)| *share < MIN_AVAILABILITY)
        {
            let text = format!("Even without faults, availability was only {} %.", share / 10);
            let headline =
                "Unsuitable even for avoiding duplicate work, because clients starve.".to_owned();
            let scenarios = vec![scenario.to_owned()];
            return (headline, SummaryPoint { tone: Rating::Bad, text, scenarios });
        }
        // A job can run twice without ever having two holders at once.
        let ran_twice = self.cells("no-double-run").iter().any(|(cell, _)| is_broken(cell));
        let unless_twice = |headline: &str| match ran_twice {
            true => {
                "Did not always avoid duplicate work, because a scheduled job ran twice.".to_owned()
            }
            false => headline.to_owned(),
        };
        if calm.is_empty() {
            let text = "No fault-free scenario exercised mutual exclusion.".to_owned();
            let headline = unless_twice("Not assessed for avoiding duplicate work.");
            return (headline, SummaryPoint { tone: Rating::Dim, text, scenarios: Vec::new() });
        }
        if broken.is_empty() {
            let text = format!(
                "Without faults, it never had conflicting holders ({}).",
                many(calm.len(), "scenario")
            );
            let point = SummaryPoint { tone: Rating::Good, text, scenarios: Vec::new() };
            let headline = match self.skipped_a_double_run() {
                true => {
                    "Not assessed for avoiding duplicate work, because it did not run a scenario in which another lock ran a job twice."
                }
                false => "Suitable for avoiding duplicate work.",
            };
            (unless_twice(headline), point)
        } else {
            let text = "It had conflicting holders even without faults.".to_owned();
            let point = SummaryPoint { tone: Rating::Bad, text, scenarios: broken };
            (
                "Avoids some duplicate work, but two clients can hold it without any fault."
                    .to_owned(),
                point,
            )
        }
    }

    /// Returns true if another lock ran a job twice in a scenario that did not test this one for it.
    fn skipped_a_double_run(&self) -> bool {
        let own = self.cells("no-double-run");
        let mut all =
            self.report.sampled().filter(|it| it.guarantee == "no-double-run" && is_broken(it));
        all.any(|cell| own.iter().all(|(_, scenario)| scenario.name != cell.scenario))
    }

    /// Reports the scenarios in which a scheduled job ran twice.
    fn double_runs(&self) -> Option<SummaryPoint> {
        let cells = self.cells("no-double-run");
        let scenarios = names(cells.iter().filter(|(cell, _)| is_broken(cell)));
        let (count, total) = (scenarios.len(), many(cells.len(), "scenario"));
        let text = format!("A scheduled job ran twice in {count} of {total} with such jobs.");
        (count > 0).then_some(SummaryPoint { tone: Rating::Bad, text, scenarios })
    }

    /// The availability in the first fault-free scenario, in thousandths.
    fn served(&self) -> Option<(&'a str, u64)> {
        let calm = self.report.scenarios.iter().find(|scenario| scenario.faults.is_empty())?;
        let mut measures = self.report.measures.iter();
        let row =
            measures.find(|row| row.protocol == self.protocol.name && row.scenario == calm.name)?;
        Some((&calm.name, row.availability_permille?.value))
    }

    /// Describes the client pauses that the lock tolerated.
    fn pauses(&self) -> Option<SummaryPoint> {
        let pauses: Vec<(bool, u64, &str)> = self
            .cells("mutual-exclusion")
            .into_iter()
            .filter_map(|(cell, scenario)| {
                Some((is_broken(cell), client_pause(scenario)?, &*cell.scenario))
            })
            .collect();
        let survived =
            pauses.iter().filter(|(broken, ..)| !broken).max_by_key(|(_, long, _)| *long);
        let fatal = pauses.iter().filter(|(broken, ..)| *broken).min_by_key(|(_, long, _)| *long);
        let said = |nanos: u64| span(Duration::from_nanos(nanos));
        let is_limited = self.limit("mutual-exclusion", "client-pause-at-most").is_some();
        let hint = if is_limited { " `locklab lease` finds the longest safe pause." } else { "" };
        let (tone, text, scenarios) = match (survived, fatal) {
            (None, None) => return None,
            (Some((_, long, at)), None) => {
                let text = format!(
                    "A holder pause of {} caused no violation in these runs.{hint}",
                    said(*long)
                );
                (Rating::Good, text, vec![(*at).to_owned()])
            }
            (survived, Some((_, long, at))) => {
                let good = survived.filter(|(_, survived, _)| survived < long);
                let good = good.map_or_else(String::new, |(_, long, _)| {
                    format!("A holder pause of {} caused no violation in these runs. ", said(*long))
                });
                let text = format!(
                    "{good}After a pause of {}, the paused client resumes and still acts as a \
                     holder, although another client now has the lock.{hint}",
                    said(*long)
                );
                (Rating::Notable, text, vec![(*at).to_owned()])
            }
        };
        Some(SummaryPoint { tone, text, scenarios })
    }

    /// The limit of an assumption of a promise.
    fn limit(&self, guarantee: &str, assumption: &str) -> Option<u64> {
        let promises = self.protocol.promises.iter().filter(|one| one.guarantee == guarantee);
        promises.flat_map(|one| &one.assumes).find(|one| one.name == assumption)?.limit
    }

    /// Reports whether the servers ever recorded two owners at once.
    fn servers(&self) -> Option<SummaryPoint> {
        let cells = self.cells("grant-exclusion");
        let broken = names(cells.iter().filter(|(cell, _)| is_broken(cell)));
        let kept = self.cells("lease-kept");
        let revoked = names(kept.iter().filter(|(cell, _)| is_broken(cell)));
        let (tone, text) = match (cells.len(), broken.len()) {
            (0, _) => return None,
            (_, 0) if !revoked.is_empty() => {
                let text = format!(
                    "Its servers never recorded conflicting owners, but they forgot or revoked a \
                     grant early in {}.",
                    many(revoked.len(), "scenario")
                );
                return Some(SummaryPoint { tone: Rating::Notable, text, scenarios: revoked });
            }
            (total, 0) => {
                let total = many(total, "scenario");
                (Rating::Good, format!("Its servers never recorded conflicting owners ({total})."))
            }
            (total, count) => {
                let text = format!(
                    "Its servers recorded conflicting owners in {count} of {}.",
                    many(total, "scenario")
                );
                (Rating::Bad, text)
            }
        };
        Some(SummaryPoint { tone, text, scenarios: broken })
    }

    /// Reports whether waiting clients were served once the faults were healed.
    fn service(&self) -> Option<SummaryPoint> {
        let cells = self.cells("progress");
        let broken = names(cells.iter().filter(|(cell, _)| is_broken(cell)));
        let (tone, text) = match (cells.len(), broken.len()) {
            (0, _) => return None,
            (total, 0) => {
                let text = format!(
                    "Once any faults were healed, waiting clients got the lock in time ({}).",
                    many(total, "scenario")
                );
                (Rating::Good, text)
            }
            (total, count) => {
                let text = format!(
                    "In {count} of {}, a client waited past the time limit, although no temporary \
                     fault was active.",
                    many(total, "scenario")
                );
                (Rating::Notable, text)
            }
        };
        Some(SummaryPoint { tone, text, scenarios: broken })
    }

    /// Reports the scenarios that ran without exercising any guarantee.
    fn unexercised(&self) -> Option<SummaryPoint> {
        let is_unexercised = |scenario: &&ReportScenario| {
            let cells = self.report.sampled();
            let cells = cells
                .filter(|it| it.protocol == self.protocol.name && it.scenario == scenario.name);
            let mut cells = cells.peekable();
            cells.peek().is_some() && cells.all(|it| it.verdict == ReportVerdict::NotExercised)
        };
        let scenarios = self.report.scenarios.iter().filter(is_unexercised);
        let scenarios = Vec::from_iter(scenarios.map(|scenario| scenario.name.clone()));
        let text = format!(
            "{} exercised no guarantee, for example because a fault had no effect. This summary \
             does not count such scenarios.",
            many(scenarios.len(), "scenario")
        );
        (!scenarios.is_empty()).then_some(SummaryPoint { tone: Rating::Dim, text, scenarios })
    }

    /// The cells that are not as promised and expected.
    fn complaints(&self) -> Option<SummaryPoint> {
        let wrong = self
            .report
            .sampled()
            .filter(|cell| cell.protocol == self.protocol.name && cell.is_complaint());
        let mut scenarios: Vec<String> = wrong.map(|cell| cell.scenario.clone()).collect();
        scenarios.dedup();
        if scenarios.is_empty() {
            return None;
        }
        let text = format!("Unexpected results in {}.", many(scenarios.len(), "scenario"));
        Some(SummaryPoint { tone: Rating::Bad, text, scenarios })
    }
}

fn is_broken(cell: &ReportCell) -> bool {
    cell.verdict == ReportVerdict::Broken
}

fn names<'a>(cells: impl Iterator<Item = &'a (&'a ReportCell, &'a ReportScenario)>) -> Vec<String> {
    cells.map(|(cell, _)| cell.scenario.clone()).collect()
}

/// Returns the kinds of fault that lost updates without full fencing, and that no scenario of the
/// report injects for at least as long with it.
fn untested_with_fencing<'a>(cells: &[(&ReportCell, &'a ReportScenario)]) -> BTreeSet<&'a str> {
    let (fenced, unfenced): (Vec<_>, Vec<_>) =
        cells.iter().copied().partition(|(_, it)| is_fenced(it));
    let length = |fault: &ReportFault| fault.lasts.unwrap_or(u64::MAX);
    let is_covered = |fault: &ReportFault| {
        let mut tested = fenced.iter().flat_map(|(_, scenario)| &scenario.faults);
        tested.any(|it| {
            it.kind == fault.kind && it.strikes == fault.strikes && length(it) >= length(fault)
        })
    };
    let lossy = unfenced.into_iter().filter(|(cell, _)| is_broken(cell));
    let faults = lossy.flat_map(|(_, scenario)| &scenario.faults);
    faults.filter(|fault| !is_covered(fault)).map(|fault| fault.kind.as_str()).collect()
}

fn is_fenced(scenario: &ReportScenario) -> bool {
    scenario.fencing == "reads-and-writes"
}

/// Returns the headline and the explanation for a lock that lost updates only without full fencing.
fn fencing_result(
    cells: &[(&ReportCell, &ReportScenario)],
    lost_with_fenced_writes: bool,
) -> (&'static str, String) {
    let untested = untested_with_fencing(cells);
    let (headline, lost) = match lost_with_fenced_writes {
        true => (
            "Suitable for protecting data only if both reads and writes are fenced.",
            "Updates were lost when only writes were fenced, because a stale holder can write \
             between the next holder's read and write.",
        ),
        false => (
            "Suitable for protecting data only with fencing.",
            "Updates were lost without fencing.",
        ),
    };
    if untested.is_empty() && cells.iter().any(|(_, scenario)| is_fenced(scenario)) {
        return (headline, format!("{lost} None were lost with fenced reads and writes."));
    }
    let faults = match untested.is_empty() {
        true => "this workload".to_owned(),
        false => format!("the same faults ({})", Vec::from_iter(untested).join(", ")),
    };
    (UNRATED, format!("{lost} This report did not test {faults} with fenced reads and writes."))
}

/// Returns the longest client pause of a scenario that has no other faults.
fn client_pause(scenario: &ReportScenario) -> Option<u64> {
    let is_pause = |fault: &ReportFault| {
        fault.kind == Pause::NAME && fault.strikes.iter().all(|part| part == "clients")
    };
    let faults = &scenario.faults;
    if faults.is_empty() || !faults.iter().all(is_pause) {
        return None;
    }
    faults.iter().map(|fault| fault.lasts).collect::<Option<Vec<u64>>>()?.into_iter().max()
}

#[cfg(test)]
mod tests;
