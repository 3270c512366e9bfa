//! Upgrades the reports that earlier releases wrote.

use super::{Amount, CellSource, Report};
use crate::checks::upgrade::{self, current_wording};
use crate::read::ReadError;

/// Rejects version 1, which cannot be upgraded.
pub(super) fn reject_version_1(schema: &str) -> Result<(), ReadError> {
    if schema != "locklab/report/1" {
        return Ok(());
    }
    Err(ReadError::Invalid(format!(
        "its schema is `{schema}`, from an older Locklab; run the comparison again with this version"
    )))
}

/// Gives the model checks of a report that was just read their current descriptions.
pub(super) fn model_checks(report: &mut Report) {
    report.checks.iter_mut().for_each(upgrade::check);
    for cell in report.cells.iter_mut().filter(|cell| cell.source == CellSource::Model) {
        cell.scenario = current_wording(&cell.scenario);
    }
}

/// Gives the run limits in replay commands their current flags. Version 0.1.0 wrote `--most-*`.
pub(super) fn replay_commands(report: &mut Report) {
    let of_cells = report.cells.iter_mut().filter_map(|cell| cell.replay.as_mut());
    let of_failures = report.failures.iter_mut().map(|failure| &mut failure.replay);
    let of_scenarios = report.scenarios.iter_mut().map(|scenario| &mut scenario.options);
    for command in of_cells.chain(of_failures).chain(of_scenarios) {
        *command = command
            .replace(" --most-events ", " --max-events ")
            .replace(" --most-memory ", " --max-memory ");
    }
}

/// Marks the violations that are panics. Earlier releases showed that only in the reason, as in
/// `at 1.000 s: a panic in s1`.
pub(super) fn panics(report: &mut Report) {
    for first in report.cells.iter_mut().filter_map(|cell| cell.first_broken.as_mut()) {
        let reason = first.reason.split_once(": ").map(|(_time, reason)| reason);
        first.panic |= reason.is_some_and(|reason| reason.starts_with("a panic in "));
    }
}

/// Narrows the `computed` interval of lost updates to the `stored` one, if that lies within it.
/// Earlier releases computed a narrower interval from the same runs.
pub(super) fn accept_narrower_interval(computed: &mut Amount, stored: Amount) {
    if let (Some((min, max)), Some((low, high))) = (computed.within, stored.within)
        && [min, low, computed.value, high, max].is_sorted()
    {
        computed.within = stored.within;
    }
}

#[cfg(test)]
mod tests {
    use crate::checks::{CheckedConfiguration, ModelReport, sample};
    use crate::report::Report;
    use crate::report::tests::compared;

    #[test]
    fn a_panic_is_recognised_by_its_reason() {
        let has_panic = |reason: &str| {
            let mut report = compared(1, 8).1;
            let first = report.cells.iter_mut().find_map(|cell| cell.first_broken.as_mut());
            first.expect("a run violates a guarantee").reason = reason.to_owned();
            let read = Report::from_json(&report.to_json()).expect("it is a report");
            read.cells.iter().filter_map(|cell| cell.first_broken.as_ref()).any(|it| it.panic)
        };
        assert!(has_panic("at 1.000 s: a panic in s1 at src/lib.rs:7: no"));
        assert!(!has_panic("at 1.000 s: c1 and c2 both hold L1"));
    }

    #[test]
    fn a_model_check_gets_its_current_description_in_both_formats() {
        let checks = |about: &str| {
            sample::report([CheckedConfiguration {
                about: about.to_owned(),
                ..sample::check("ttl")
            }])
        };
        let (old, new) = (checks("1 server, on connections"), checks("1 server, ordered links"));
        assert_eq!(ModelReport::from_json(&old.to_json()).as_ref(), Ok(&new));
        let [old, new] = [old, new].map(|checks| {
            let mut report = compared(1, 1).1;
            report.join(checks).expect("it has the lock");
            report
        });
        assert_eq!(Report::from_json(&old.to_json()), Ok(new));
    }
}
