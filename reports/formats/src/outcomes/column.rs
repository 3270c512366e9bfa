//! What a table knows about a lock besides its rows, and the sentences that report it.

use super::OutcomeTable;
use crate::tables::is_idle;
use locklab_limits::advice::{Column, JobOutcome};
use locklab_limits::wording::{duration, exact_duration, list};
use locklab_scenarios::catalogue::FOR_LIBRARIES;
use locklab_scenarios::judge::exercise::is_a_stranger;

/// The time from a release to the next grant that deserves a warning.
const SLOW_HANDOVER_MS: u64 = 5_000;

/// Says what is wrong even without a fault, if anything is.
fn misfit(column: &Column, lock: &str) -> Option<String> {
    let trial = column.job.as_ref()?;
    let consequence = match trial.outcome {
        JobOutcome::Finishes => {
            let wait =
                duration(trial.handover_ms.filter(|wait| *wait >= SLOW_HANDOVER_MS)? / 1000 * 1000);
            return Some(format!(
                "Even without a fault, {lock} can take {wait} or more to pass on a released lock."
            ));
        }
        JobOutcome::NeverStarts => {
            return Some(format!(
                "Even without a fault, a client of {lock} is never granted the lock. Its \
                 timeouts may be too short for this system."
            ));
        }
        JobOutcome::Aborts(after) => {
            format!(
                "the client gives up the lock after {}, and the job never finishes",
                duration(after)
            )
        }
        JobOutcome::Overlaps => "a second client is granted the lock during the job".to_owned(),
    };
    let job = trial.stated_ms.map_or("Even the shortest job".to_owned(), |job| {
        format!("A job of {}", exact_duration(job))
    });
    Some(format!("{job} does not fit the lease of {lock}. Without any fault, {consequence}."))
}

impl OutcomeTable<'_> {
    pub(crate) fn column(&self, lock: &str) -> Option<&Column> {
        self.searches?.columns.get(lock)
    }

    fn columns(&self) -> impl Iterator<Item = (&str, &Column)> {
        self.locks().iter().filter_map(|it| Some((it.name.as_str(), self.column(&it.name)?)))
    }

    /// Returns the sentences that a reader needs before the table.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let misfits = self.columns().filter_map(|(lock, column)| misfit(column, lock));
        misfits.chain(self.columns().flat_map(|(_, column)| column.warnings.clone())).collect()
    }

    /// Names the common faults of production that had no effect on a user's lock.
    fn idle_scenarios(&self, lock: &str) -> Option<String> {
        let was_idle = |scenario: &&str| {
            let cells = self.report.sampled();
            let cells = cells.filter(|it| it.protocol == lock && it.scenario == *scenario);
            is_a_stranger(lock, scenario) && is_idle(&Vec::from_iter(cells))
        };
        let idle = Vec::from_iter(FOR_LIBRARIES.into_iter().filter(was_idle));
        (!idle.is_empty()).then(|| {
            format!("Not tested for {lock}, on which the fault had no effect: {}.", list(idle))
        })
    }

    /// Says what was not tested, or was left out or shortened to save time.
    pub(crate) fn shortcuts(&self) -> Vec<String> {
        let Some(searches) = self.searches else { return Vec::new() };
        let mut notes = searches.shortcuts.clone();
        notes.extend(self.locks().iter().filter_map(|lock| self.idle_scenarios(&lock.name)));
        for (lock, column) in self.columns() {
            notes.extend(column.shortened_job_ms.map(|job| {
                format!(
                    "The faults of {lock} meet jobs of up to {}; pass yours with `--hold`.",
                    duration(job)
                )
            }));
            let cells = searches.evidence.iter().filter(|it| it.protocol == lock && it.shortened);
            let rows = match Vec::from_iter(cells.map(|it| it.row.name())) {
                rows if rows.is_empty() => continue,
                rows if rows.len() > 3 => format!("{} rows", rows.len()),
                rows => list(rows),
            };
            notes.push(format!(
                "The search of {lock} left out some timings in {rows}, because its runs are long."
            ));
        }
        notes
    }
}
