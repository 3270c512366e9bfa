//! The lease trade-off report, as text and as JSON (`locklab/leases/1`).

use crate::terminal::{Terminal, TextStyle};
use locklab_scenarios::envelope::{LeaseCost, LeaseTradeOff};
use locklab_scenarios::story::span;
use serde::{Deserialize, Serialize};
use std::fmt::Write as _;
use std::time::Duration;

/// The name and the version of the format.
const SCHEMA: &str = "locklab/leases/1";

/// So many columns are left to a bar, at the most.
const WIDEST: usize = 24;

/// The benefit of each lease with each lock, and its cost.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LeaseReport {
    /// Always `locklab/leases/1`.
    pub schema: String,
    /// The version of the program.
    pub version: String,
    /// The number of seeds that each amount was run with, from 1 up.
    pub seeds: u64,
    /// Somebody's own numbers, as the options that say them.
    pub numbers: String,
    /// The pause that somebody has to reckon with, in milliseconds.
    pub yours: Option<u64>,
    /// One for each lock and lease.
    pub rows: Vec<LeaseRow>,
}

/// The benefit of a lease with a lock, and its cost; all times in milliseconds.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LeaseRow {
    /// The lock.
    pub protocol: String,
    /// The lease.
    pub lease: u64,
    /// The longest pause of an owner beside which nobody else worked, nothing shorter doing harm.
    pub tolerates: LeaseTime,
    /// The shortest pause after which two worked at once; none if no pause did that.
    pub breaks_at: Option<u64>,
    /// The longest wait for the next grant after the death of an owner.
    pub wait: LeaseTime,
}

/// A time that was looked for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LeaseTime {
    /// So many milliseconds.
    Millis(u64),
    /// It has no end.
    ForEver,
    /// No run put it to the test.
    NotTested,
}

impl LeaseTime {
    /// The time in milliseconds, if it has an end.
    pub fn millis(self) -> Option<u64> {
        match self {
            Self::Millis(time) => Some(time),
            Self::ForEver | Self::NotTested => None,
        }
    }

    /// The time as people read it.
    pub fn words(self) -> String {
        match self {
            Self::Millis(0) => "nothing".to_owned(),
            Self::Millis(millis) => time(millis),
            Self::ForEver => "forever".to_owned(),
            Self::NotTested => "not tested".to_owned(),
        }
    }
}

impl LeaseRow {
    /// The row of a lock.
    pub fn of(protocol: &str, found: &LeaseTradeOff) -> Self {
        let tolerates = match (found.pause.tolerates, found.pause.breaks_at) {
            _ if found.pause.stuck => LeaseTime::NotTested,
            // A pause of no length does no harm, and says nothing.
            (None | Some(0), None) => LeaseTime::NotTested,
            (held, _) => LeaseTime::Millis(held.unwrap_or_default()),
        };
        let wait = match found.wait {
            LeaseCost::AtWorst(wait) => LeaseTime::Millis(millis(wait)),
            LeaseCost::InVain => LeaseTime::ForEver,
            LeaseCost::NotTested => LeaseTime::NotTested,
        };
        let (protocol, breaks_at) = (protocol.to_owned(), found.pause.breaks_at);
        Self { protocol, lease: millis(found.lease), tolerates, breaks_at, wait }
    }
}

/// A time in whole milliseconds.
fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// A time as people read it.
pub fn time(millis: u64) -> String {
    span(Duration::from_millis(millis))
}

impl LeaseReport {
    /// A report without rows.
    pub fn new(seeds: u64, numbers: String, pause: Option<Duration>) -> Self {
        let version = env!("CARGO_PKG_VERSION").to_owned();
        let (schema, yours) = (SCHEMA.to_owned(), pause.map(millis));
        Self { schema, version, seeds, numbers, yours, rows: Vec::new() }
    }

    /// The text of the report.
    pub fn to_json(&self) -> String {
        let mut text = serde_json::to_string_pretty(self).expect("leases have a form in JSON");
        text.push('\n');
        text
    }

    /// The rows that belong side by side: those of one lock.
    pub fn locks(&self) -> impl Iterator<Item = &[LeaseRow]> {
        self.rows.chunk_by(|one, other| one.protocol == other.protocol)
    }

    /// The longest time of all rows, to which bars are drawn.
    pub fn longest(&self) -> u64 {
        let times = self.rows.iter().flat_map(|row| [row.tolerates, row.wait]);
        times.filter_map(LeaseTime::millis).max().unwrap_or(1).max(1)
    }

    /// Returns the answer for somebody with such pauses, from the rows of one lock.
    pub fn answer(&self, rows: &[LeaseRow]) -> Option<String> {
        let yours = self.yours?;
        let held = |row: &LeaseRow| row.tolerates.millis();
        let fits = |row: &&LeaseRow| held(row).is_some_and(|held| held >= yours);
        let yours = time(yours);
        let Some(row) = rows.iter().filter(fits).min_by_key(|row| row.lease) else {
            let untested = match rows.iter().any(|row| held(row).is_none()) {
                true => " that were tested",
                false => "",
            };
            return Some(format!("None of these leases{untested} tolerates pauses of {yours}."));
        };
        let price = match row.wait {
            LeaseTime::Millis(wait) => {
                format!(" After a holder crashes, other clients wait up to {}.", time(wait))
            }
            LeaseTime::ForEver => " After a holder crashes, other clients wait forever.".to_owned(),
            LeaseTime::NotTested => String::new(),
        };
        let (lease, held) = (time(row.lease), row.tolerates.words());
        Some(format!(
            "For pauses of {yours}, a lease of {lease} was enough: it tolerated {held}.{price}"
        ))
    }

    /// The report on a terminal: a line for each lease.
    pub fn to_text(&self, terminal: &Terminal) -> String {
        let width = (terminal.width.saturating_sub(36) / 2).clamp(6, WIDEST);
        let mut page = String::new();
        if !self.numbers.is_empty() {
            let _ = writeln!(page, "{}\n", terminal.wrap(&format!("With{}", self.numbers), 0));
        }
        for rows in self.locks() {
            let _ = writeln!(page, "{}", terminal.paint(TextStyle::Bold, &rows[0].protocol));
            let (safe, wait) = ("tolerated pause", "wait after a crash");
            let _ = writeln!(page, "{:>9}  {safe:<1$}  {wait}", "lease", width + 11);
            for row in rows {
                let lease = time(row.lease);
                let bar = |time| bar(time, self.longest(), width);
                let (safe, wait) = (row.tolerates.words(), row.wait.words());
                let (held, waited) = (bar(row.tolerates), bar(row.wait));
                let line = format!("{lease:>9}  {safe:>10} {held}  {wait:>10} {waited}");
                let _ = writeln!(page, "{}", line.trim_end());
            }
            if let Some(answer) = self.answer(rows) {
                let _ = writeln!(page, "{}", terminal.wrap(&answer, 0).trim_end());
            }
            page.push('\n');
        }
        page
    }
}

/// A bar of so many columns for the longest time.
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
        LeaseRow { protocol, lease, tolerates: LeaseTime::Millis(held), breaks_at, wait }
    }

    #[test]
    fn the_shortest_lease_that_bears_the_pauses_is_the_answer() {
        let rows = vec![
            row(5_000, 4_000, LeaseTime::Millis(5_500)),
            row(10_000, 9_000, LeaseTime::Millis(10_500)),
            row(20_000, 19_000, LeaseTime::ForEver),
        ];
        let pauses = |seconds, rows: &[LeaseRow]| {
            let report = LeaseReport::new(20, String::new(), Some(Duration::from_secs(seconds)));
            report.answer(rows).expect("a pause was said")
        };
        let with = "For pauses of 6 s, a lease of 10 s was enough: it tolerated 9 s. After a holder \
             crashes, other clients wait up to 10.5 s";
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
            assert_eq!(bars, [0, 0, 0, 0, (width - 36) / 4 * 3, 0, 0], "{text}");
            assert!(text.contains("not tested") && text.contains("forever"), "{text}");
            assert!(text.lines().all(|line| line.chars().count() <= width), "{text}");
        }
    }
}
