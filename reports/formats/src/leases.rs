//! The lease trade-off report, as text and as JSON (`locklab/leases/1`).

use crate::advice::wording::DELAYED_WRITES;
use locklab_limits::advice::{LeaseRow, LeaseTime};
use locklab_limits::wording::{duration, exact_duration, millis};
use locklab_scenarios::gap::Gap;
use locklab_text::terminal::{Terminal, TextStyle};
use serde::{Deserialize, Serialize};
use std::fmt::Write as _;
use std::time::Duration;

/// The name and the version of the format.
const SCHEMA: &str = "locklab/leases/1";

/// The maximum width of a bar, in columns.
const MAX_BAR_WIDTH: usize = 24;

/// The benefit and the cost of each lease with each lock.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LeaseReport {
    /// Always `locklab/leases/1`.
    pub schema: String,
    /// The version of the program.
    pub version: String,
    /// The number of seeds per pause and timing, starting at 1.
    pub seeds: u64,
    /// The overrides, as command-line options.
    pub numbers: String,
    /// The user's longest pause, in milliseconds.
    pub yours: Option<u64>,
    /// One for each lock and lease.
    pub rows: Vec<LeaseRow>,
    /// What was asked for and not done; omitted if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<Gap>,
}

impl LeaseReport {
    /// Creates a report without rows.
    pub fn new(seeds: u64, numbers: String, pause: Option<Duration>) -> Self {
        let version = env!("CARGO_PKG_VERSION").to_owned();
        let (schema, yours) = (SCHEMA.to_owned(), pause.map(millis));
        Self { schema, version, seeds, numbers, yours, rows: Vec::new(), gaps: Vec::new() }
    }

    /// Returns the report as JSON.
    pub fn to_json(&self) -> String {
        let mut text = serde_json::to_string_pretty(self).expect("a lease report is serializable");
        text.push('\n');
        text
    }

    /// Returns the rows, grouped by lock.
    pub(crate) fn locks(&self) -> impl Iterator<Item = &[LeaseRow]> {
        self.rows.chunk_by(|one, other| one.protocol == other.protocol)
    }

    /// Returns the longest time of all rows, which sets the scale of the bars.
    pub(crate) fn longest(&self) -> u64 {
        let times = self.rows.iter().flat_map(|row| [row.tolerates, row.wait]);
        times.filter_map(LeaseTime::millis).max().unwrap_or(1).max(1)
    }

    /// Returns the shortest lease that tolerates the user's pause, from the rows of one lock.
    fn shortest_fit<'a>(&self, rows: &'a [LeaseRow]) -> Option<&'a LeaseRow> {
        let yours = self.yours?;
        let fits = |row: &&LeaseRow| match row.tolerates {
            LeaseTime::Millis(tolerated) => tolerated >= yours.max(1),
            LeaseTime::ForEver => true,
            LeaseTime::NotTested => false,
        };
        rows.iter().filter(fits).min_by_key(|row| row.lease)
    }

    /// Returns the answer for the user's pause, from the rows of one lock.
    pub(crate) fn answer(&self, rows: &[LeaseRow]) -> Option<String> {
        let (yours, pause) = (self.yours?, exact_duration(self.yours?));
        let Some(row) = self.shortest_fit(rows) else {
            let is_partial = rows.iter().any(|row| row.tolerates == LeaseTime::NotTested);
            let tested = if is_partial { " that were tested" } else { "" };
            return Some(format!("None of these leases{tested} tolerates pauses of {pause}."));
        };
        let limit = row.tolerates.millis().map_or_else(String::new, |limit| {
            let margin = duration(limit - yours);
            format!(" while no pause exceeds {}, a margin of {margin}", duration(limit))
        });
        let cost = match row.wait {
            LeaseTime::Millis(wait) => {
                format!(" After a holder crashes, other clients wait about {}.", duration(wait))
            }
            LeaseTime::ForEver => " After a holder crashes, other clients wait forever.".to_owned(),
            LeaseTime::NotTested => String::new(),
        };
        Some(format!(
            "For pauses of {pause}, a lease of {} is enough{limit}.{cost}",
            exact_duration(row.lease)
        ))
    }

    /// Returns the replay command of the lease that fits, or else of the longest one.
    pub(crate) fn replay<'a>(&self, rows: &'a [LeaseRow]) -> Option<(String, &'a str)> {
        let row = self.shortest_fit(rows).or(rows.last())?;
        let caption = format!("Just beyond the limit of a {} lease:", exact_duration(row.lease));
        Some((caption, row.replay.as_deref()?))
    }

    /// Returns a lock's name with the job length that its rows cover.
    pub(crate) fn heading(rows: &[LeaseRow]) -> String {
        let job = rows.iter().find_map(|row| row.job).map(exact_duration);
        let jobs = job.map(|job| format!(", with jobs of up to {job} (--hold)"));
        rows[0].protocol.clone() + &jobs.unwrap_or_default()
    }

    /// Formats the report for a terminal, with one line per lease.
    pub fn to_text(&self, terminal: &Terminal) -> String {
        let width = (terminal.width.saturating_sub(36) / 2).clamp(6, MAX_BAR_WIDTH);
        let mut page = String::new();
        if !self.numbers.is_empty() {
            let _ = writeln!(page, "{}\n", terminal.wrap(&format!("With{}", self.numbers), 0));
        }
        for rows in self.locks() {
            let _ = writeln!(page, "{}", terminal.paint(TextStyle::Bold, &Self::heading(rows)));
            let (safe, wait) = ("tolerated pause", "wait after a crash");
            let _ = writeln!(page, "{:>9}  {safe:<1$}  {wait}", "lease", width + 11);
            for row in rows {
                let lease = exact_duration(row.lease);
                let bar = |time| bar(time, self.longest(), width);
                let (safe, wait) = (row.tolerates.words(), row.wait.words());
                let (held, waited) = (bar(row.tolerates), bar(row.wait));
                let line = format!("{lease:>9}  {safe:>10} {held}  {wait:>10} {waited}");
                let _ = writeln!(page, "{}", line.trim_end());
            }
            if let Some(answer) = self.answer(rows) {
                let _ = writeln!(page, "{}", terminal.wrap(&answer, 0).trim_end());
            }
            if let Some((caption, replay)) = self.replay(rows) {
                let _ = writeln!(page, "{caption}\n  {replay}");
            }
            page.push('\n');
        }
        page + &terminal.paint(TextStyle::Dim, &terminal.wrap(DELAYED_WRITES, 0)) + "\n"
    }
}

/// Draws a bar on a scale where `longest` fills the width.
fn bar(time: LeaseTime, longest: u64, width: usize) -> String {
    let columns =
        u128::from(time.millis().unwrap_or_default()) * width as u128 / u128::from(longest);
    let columns = usize::try_from(columns).unwrap_or(width).min(width);
    format!("{:width$}", "█".repeat(columns))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(lease: u64, held: u64, wait: LeaseTime) -> LeaseRow {
        let (protocol, breaks_at) = ("ttl".to_owned(), Some(held + 50));
        let tolerates = LeaseTime::Millis(held);
        LeaseRow { protocol, lease, tolerates, breaks_at, wait, ..LeaseRow::default() }
    }

    #[test]
    fn the_shortest_lease_that_tolerates_the_pauses_is_the_answer() {
        let rows = vec![
            row(5_000, 4_000, LeaseTime::Millis(5_500)),
            row(10_000, 9_000, LeaseTime::Millis(10_500)),
            row(20_000, 19_000, LeaseTime::ForEver),
        ];
        let pauses = |seconds, rows: &[LeaseRow]| {
            let report = LeaseReport::new(20, String::new(), Some(Duration::from_secs(seconds)));
            report.answer(rows).expect("a pause was given")
        };
        let with = "For pauses of 6 s, a lease of 10 s is enough while no pause exceeds 9 s, a \
             margin of 3 s. After a holder crashes, other clients wait about 10.5 s";
        assert!(pauses(6, &rows).starts_with(with), "{}", pauses(6, &rows));
        assert!(pauses(19, &rows).contains("other clients wait forever"), "{}", pauses(19, &rows));
        assert_eq!(pauses(20, &rows), "None of these leases tolerates pauses of 20 s.");
        let untested = LeaseRow { tolerates: LeaseTime::NotTested, ..rows[0].clone() };
        assert!(pauses(1, &[untested]).starts_with("None of these leases that were tested"));
    }

    #[test]
    fn a_bar_is_as_long_as_its_time() {
        let untested =
            LeaseRow { tolerates: LeaseTime::NotTested, ..row(20_000, 0, LeaseTime::ForEver) };
        let rows = vec![row(10_000, 9_000, LeaseTime::Millis(18_000)), untested];
        let report = LeaseReport { rows, ..LeaseReport::new(20, " --hold 1s".to_owned(), None) };
        for width in [60, 80] {
            let text = report.to_text(&Terminal::plain(width));
            let bars: Vec<usize> = text.lines().map(|line| line.matches('█').count()).collect();
            let drawn: Vec<_> = bars.into_iter().enumerate().filter(|(_, bar)| *bar > 0).collect();
            assert_eq!(drawn, [(4, (width - 36) / 4 * 3)], "{text}");
            assert!(text.contains("not tested") && text.contains("forever"), "{text}");
            assert!(text.lines().all(|line| line.chars().count() <= width), "{text}");
        }
    }
}
