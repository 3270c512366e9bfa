//! Adds runs on further seeds to a report.

use super::{Report, ReportCell, ReportMeasures, ReportRuns};
use crate::read::ReadError;
use locklab_comparison::measures::MeasureRow;
use locklab_scenarios::judge::{Expectations, judge};
use std::collections::BTreeMap;

impl Report {
    /// Replaces the runs of each pair of lock and scenario by those in `longer`, and keeps its
    /// expectations. Returns the number of pairs that were replaced.
    ///
    /// A pair is replaced only if `longer` begins with the same runs, since this report may come
    /// from another build.
    pub fn extend_with(&mut self, longer: &Self) -> Result<usize, ReadError> {
        let (calls, old_cells, new_cells) = (self.calls(), self.by_pair(), longer.by_pair());
        let new_rows = BTreeMap::from_iter(longer.measures.iter().map(|row| (key(row), row)));
        let (mut cells, mut measures, mut replaced) = (Vec::new(), Vec::new(), 0);
        for row in &self.measures {
            let (lock, scenario) = key(row);
            let [old, new] = [&old_cells, &new_cells].map(|all| {
                all.get(lock).and_then(|it| it.get(scenario)).into_iter().flatten().copied()
            });
            let Some(more) = new_rows.get(&key(row)).filter(|it| repeats(&it.by_run, &row.by_run))
            else {
                cells.extend(old.cloned());
                measures.push(row.clone());
                continue;
            };
            let totals = more.totals(new.clone())?;
            let expectations = Expectations {
                protocol: lock.to_owned(),
                scenario: scenario.to_owned(),
                goals: row.wanted_goals()?,
                guarantees: new
                    .chain(old)
                    .map(ReportCell::expectation)
                    .collect::<Result<_, _>>()?,
            };
            cells.extend(judge(&expectations, &totals).iter().map(|it| ReportCell::of(it, &calls)));
            measures.push(ReportMeasures::from(&MeasureRow::of(&expectations, &totals)));
            replaced += 1;
        }
        cells.extend(self.checks.iter().flat_map(|check| self.cells_of(check)).cloned());
        (self.cells, self.measures) = (cells, measures);
        Ok(replaced)
    }
}

fn key(row: &ReportMeasures) -> (&str, &str) {
    (&row.protocol, &row.scenario)
}

fn repeats(longer: &ReportRuns, runs: &ReportRuns) -> bool {
    longer.seed.starts_with(&runs.seed)
        && longer.waited.starts_with(&runs.waited)
        && longer.messages.starts_with(&runs.messages)
        && longer.disk_writes.iter().zip(&runs.disk_writes).all(|(new, old)| new == old)
        && longer.broken.starts_with(&runs.broken)
}
