//! Stored baselines pass with the same results, and detect a regression.

use crate::{FIFTH, FIRST, SECOND, SIXTH, THIRD, fixture, locklab, read, releases_with, scratch};
use locklab_formats::gate::{Baseline, ChangeReason, changes};
use locklab_formats::report::{Report, ReportVerdict};

fn report(release: &str) -> Report {
    Report::from_json(&read(fixture(release, "report.json"))).expect("a report")
}

fn baseline(release: &str) -> Baseline {
    Baseline::from_json(&read(fixture(release, "baseline.json"))).expect("a baseline")
}

/// Version 1 stored the grants of all runs, and version 2 stores thousandths per run.
#[test]
fn a_baseline_matches_the_report_that_it_was_made_from() {
    let own = releases_with("baseline.json").into_iter().map(|release| (release, release));
    // These two releases wrote the same baseline as the second.
    for (baseline, report) in own.chain([(SECOND, THIRD), (SECOND, FIFTH)]) {
        let command = format!("gate --baseline baseline.json --report ../{report}/report.json");
        let outcome = locklab(fixture(baseline, ""), &command).succeeded();
        assert!(outcome.stdout.contains("0 regressions, 0 other changes"), "{report}: {outcome:?}");
    }
}

#[test]
fn gate_passes_with_a_released_baseline_and_detects_a_regression() {
    for release in releases_with("baseline.json") {
        let directory = scratch(release, &["baseline.json", "scenarios"]);
        let outcome = locklab(&directory, "gate --baseline baseline.json");
        assert_eq!(outcome.code, 0, "{outcome:?}");
        let file = directory.path().join("scenarios/mine.toml");
        std::fs::write(&file, format!("fencing = \"none\"\n{}", read(&file))).expect("writable");
        let outcome = locklab(&directory, "gate --baseline baseline.json");
        assert_eq!(outcome.code, 1, "{outcome:?}");
        assert!(outcome.stdout.contains("no-lost-update    held 3/3 -> broken 3/3"), "{outcome:?}");
    }
}

#[test]
fn a_guarantee_that_a_baseline_predates_is_no_regression_unless_promised() {
    let reason = |release, standing| {
        let mut report = report(SECOND);
        let broken = report.cells.iter().find(|cell| cell.verdict == ReportVerdict::Broken);
        let mut cell = broken.expect("a violation").clone();
        (cell.guarantee, cell.standing) = ("no-double-run".to_owned(), standing);
        report.cells.retain(|other| other.guarantee != cell.guarantee);
        report.cells.push(cell);
        let changes = changes(&baseline(release), &report).expect("comparable");
        changes
            .iter()
            .find(|change| change.what.as_deref() == Some("no-double-run"))
            .map(|change| change.why)
    };
    use locklab_formats::report::CellAssessment::{AsExpected, Regression};
    assert_eq!(reason(FIRST, AsExpected), Some(ChangeReason::New));
    assert_eq!(reason(FIRST, Regression), Some(ChangeReason::Breaks));
    // Three runs on each side leave it undecided. The command then runs more seeds.
    assert_eq!(reason(SECOND, AsExpected), Some(ChangeReason::Moved));
}

#[test]
fn a_baseline_of_the_comparison_passes_with_its_report_and_with_new_runs() {
    for source in ["--report comparison.json", ""] {
        let command = format!("gate --baseline comparison-baseline.json {source}");
        let outcome = locklab(fixture(SIXTH, ""), &command);
        assert_eq!(outcome.code, 0, "{command}: {outcome:?}");
    }
}
