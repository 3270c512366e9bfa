//! The gaps and the exit code that follow from the cells of a report.

use crate::exit::Exit;
use crate::report::{CellAssessment, Report, ReportCell, ReportMeasures, ReportVerdict};
use crate::tables::is_idle;
use locklab_scenarios::catalogue;
use locklab_scenarios::gap::Gap;
use locklab_scenarios::judge::exercise::is_a_stranger;
use locklab_scenarios::scenario::OVERRIDES_SUFFIX;

impl Report {
    /// Returns what was asked for and not done.
    ///
    /// A guarantee that is not exercised, and of which nothing is expected, is no gap: a scenario with
    /// one lock says nothing about deadlocks.
    pub fn gaps(&self) -> Vec<Gap> {
        let mut gaps = self.recorded_gaps.clone();
        gaps.extend(self.partial.map(|it| Gap::MissingRuns { runs: it.runs, of_runs: it.of_runs }));
        gaps.extend(self.shard.map(|it| Gap::Shard { number: it.number, of: it.of }));
        gaps.extend(self.unmet().into_iter().map(|name| Gap::NotRun { name: name.to_owned() }));
        // The missing runs may yet decide the rest.
        if self.partial.is_none() && self.shard.is_none() {
            gaps.extend(undecided(&Vec::from_iter(self.sampled())));
            let is_explained = |lock: &str| {
                gaps.iter().any(|gap| matches!(gap, Gap::Undecided { lock: it, .. } if it == lock))
            };
            let untested = untested_locks(self).filter(|lock| !is_explained(lock));
            let untested =
                Vec::from_iter(untested.map(|lock| Gap::Untested { lock: lock.to_owned() }));
            gaps.extend(untested);
        }
        for check in self.checks.iter().filter(|check| check.exit() == Exit::Undecided) {
            let open = self.cells_of(check).filter(|it| it.standing != CellAssessment::AsExpected);
            gaps.push(Gap::Undecided {
                lock: check.protocol.clone(),
                scenario: format!("the model with {}", check.about),
                guarantees: open.map(|cell| cell.guarantee.clone()).collect(),
            });
        }
        gaps
    }
}

/// Returns a gap for each lock and scenario whose verdicts are inconclusive.
fn undecided(cells: &[&ReportCell]) -> Vec<Gap> {
    let same =
        |a: &&ReportCell, b: &&ReportCell| a.protocol == b.protocol && a.scenario == b.scenario;
    let of_pair = |cells: &[&ReportCell]| {
        let is_idle = is_idle(cells)
            && !cells.iter().any(|cell| is_a_stranger(&cell.protocol, &cell.scenario))
            && !cells.iter().all(|cell| has_nothing_to_show(cell))
            && cells.iter().all(|cell| cell.expected != Some(ReportVerdict::NotExercised));
        let open = cells.iter().filter(|cell| !is_idle && Exit::of_cell(cell) == Exit::Undecided);
        let guarantees = Vec::from_iter(open.map(|cell| cell.guarantee.clone()));
        let (lock, scenario) = (cells[0].protocol.clone(), cells[0].scenario.clone());
        (is_idle || !guarantees.is_empty()).then_some(Gap::Undecided { lock, scenario, guarantees })
    };
    cells.chunk_by(same).filter_map(of_pair).collect()
}

impl Exit {
    /// Returns the exit code of a comparison: the worst of its cells, and of its gaps.
    pub fn of(report: &Report) -> Self {
        Self::of_cells(report.sampled()).unless(&report.gaps())
    }

    /// Returns the exit code of one run. If it lacks a violation that is expected on some seeds, the
    /// result is undecided.
    pub fn of_one_run(report: &Report) -> Self {
        Self::of_cells_of_one_run(report.sampled()).unless(&report.gaps())
    }

    fn of_cells_of_one_run<'a>(cells: impl Iterator<Item = &'a ReportCell>) -> Self {
        let of_cell = |cell: &ReportCell| match cell.standing {
            CellAssessment::Blind => Self::Undecided,
            _ => Self::of_cell(cell),
        };
        cells.map(of_cell).max().unwrap_or(Self::Fine)
    }

    fn of_cells<'a>(cells: impl Iterator<Item = &'a ReportCell>) -> Self {
        cells.map(Self::of_cell).max().unwrap_or(Self::Fine)
    }

    fn of_cell(cell: &ReportCell) -> Self {
        match (cell.standing, cell.verdict) {
            (CellAssessment::Blind, ReportVerdict::NotExercised | ReportVerdict::Held)
                if cell.expected != Some(ReportVerdict::Broken) =>
            {
                Self::Undecided
            }
            (CellAssessment::Regression | CellAssessment::Blind, _) => Self::Broken,
            (CellAssessment::Undecided, _) => Self::Undecided,
            (CellAssessment::AsExpected, ReportVerdict::Unknown)
                if cell.expected != Some(ReportVerdict::Unknown) =>
            {
                Self::Undecided
            }
            (CellAssessment::AsExpected, _) => Self::Fine,
        }
    }
}

/// Returns each lock that, in all of its scenarios, either exercised no guarantee, or missed a goal
/// without violating any. Neither the origin of the scenarios nor their expectations excuse that.
fn untested_locks(report: &Report) -> impl Iterator<Item = &str> {
    let tests_lock = |row: &ReportMeasures| {
        // Overrides can keep a fault from happening, and then a violation is not about that fault.
        let scenario = report.scenarios.iter().find(|scenario| scenario.name == row.scenario);
        let is_changed = row.scenario.ends_with(OVERRIDES_SUFFIX) || row.protocol.contains(':');
        let has_faults = scenario.is_some_and(|scenario| !scenario.faults.is_empty());
        if is_changed && has_faults && row.hits.values().all(|count| *count == 0) {
            return false;
        }
        let cells = report.sampled();
        let cells =
            cells.filter(|cell| cell.protocol == row.protocol && cell.scenario == row.scenario);
        let verdicts: Vec<ReportVerdict> = cells.map(|cell| cell.verdict).collect();
        let reached_goals = row.goals.iter().all(|goal| row.reached.contains(goal));
        verdicts.contains(&ReportVerdict::Broken)
            || reached_goals && verdicts.iter().any(|one| *one != ReportVerdict::NotExercised)
    };
    report.protocols.iter().map(|protocol| protocol.name.as_str()).filter(move |lock| {
        let mut rows = report.measures.iter().filter(|row| row.protocol == *lock).peekable();
        rows.peek().is_some() && !rows.any(tests_lock)
    })
}

/// Returns true if a lock promises nothing in a scenario of the catalogue: its faults may be none to such a lock.
fn has_nothing_to_show(cell: &ReportCell) -> bool {
    !cell.promised && catalogue::contains(&cell.scenario)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::{CellSource, ShareRange};

    fn cell(
        verdict: ReportVerdict,
        expected: Option<ReportVerdict>,
        standing: CellAssessment,
    ) -> ReportCell {
        ReportCell {
            protocol: "ttl".to_owned(),
            scenario: "calm".to_owned(),
            guarantee: "progress".to_owned(),
            source: CellSource::Simulation,
            verdict,
            expected,
            promised: false,
            standing,
            why: String::new(),
            runs: 1,
            held_runs: 0,
            broken_runs: 0,
            unknown_runs: 0,
            not_exercised_runs: 0,
            missing_runs: 0,
            break_rate: ShareRange { least: 0, most: 0 },
            reason: String::new(),
            first_broken_seed: None,
            first_broken: None,
            broken_without: std::collections::BTreeMap::new(),
            first_unknown: None,
            first_not_exercised: None,
            replay: None,
        }
    }

    fn held() -> ReportCell {
        cell(ReportVerdict::Held, None, CellAssessment::AsExpected)
    }

    fn exit(cells: &[ReportCell]) -> Exit {
        Exit::of_cells(cells.iter()).unless(&undecided(&Vec::from_iter(cells)))
    }

    #[test]
    fn the_worst_cell_decides() {
        let broken = cell(ReportVerdict::Broken, None, CellAssessment::Regression);
        let unknown = cell(ReportVerdict::Unknown, None, CellAssessment::AsExpected);
        assert_eq!(exit(&[held()]), Exit::Fine);
        assert_eq!(exit(&[held(), unknown.clone()]), Exit::Undecided);
        assert_eq!(exit(&[unknown, broken, held()]), Exit::Broken);
    }

    #[test]
    fn an_expected_break_is_fine_and_a_missed_one_is_not() {
        let expected = Some(ReportVerdict::Broken);
        let found = cell(ReportVerdict::Broken, expected, CellAssessment::AsExpected);
        let missed = cell(ReportVerdict::Held, expected, CellAssessment::Blind);
        assert_eq!(exit(&[found]), Exit::Fine);
        let both = [held(), missed];
        assert_eq!(exit(&both), Exit::Broken);
        assert_eq!(Exit::of_cells_of_one_run(both.iter()), Exit::Undecided);
    }

    #[test]
    fn not_put_to_the_test_counts_where_something_was_expected_or_nothing_was_tested() {
        let idle = cell(ReportVerdict::NotExercised, None, CellAssessment::AsExpected);
        assert_eq!(exit(&[held(), idle.clone()]), Exit::Fine);
        // In a scenario of the catalogue that is so of a lock that promises nothing there.
        assert_eq!(exit(std::slice::from_ref(&idle)), Exit::Fine);
        let promised = ReportCell { promised: true, ..idle.clone() };
        assert_eq!(exit(&[promised]), Exit::Undecided);
        let elsewhere = ReportCell { scenario: "mine".to_owned(), ..idle };
        assert_eq!(exit(&[elsewhere]), Exit::Undecided);
        let expected = Some(ReportVerdict::Held);
        let wanted = cell(ReportVerdict::NotExercised, expected, CellAssessment::Blind);
        assert_eq!(exit(&[held(), wanted]), Exit::Undecided);
    }
}
