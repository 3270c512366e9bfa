//! `locklab lease`: measures the trade-off between pause tolerance and takeover time.

use super::error::CliError;
use super::named;
use super::named::library::{LibraryOptions, is_library};
use super::output::{self, Output};
use super::own_numbers::{SystemOptions, fits_envelopes, options};
use super::stop::end_on_ctrl_c;
use clap::{Args, value_parser};
use locklab_formats::advice::LimitTable;
use locklab_formats::envelope::{LeaseReport, LeaseRow, LeaseTime};
use locklab_formats::exit::Exit;
use locklab_formats::html;
use locklab_formats::terminal::Terminal;
use locklab_protocols::profiles::TIMEOUTS;
use locklab_scenarios::envelope::{LeaseTradeOff, MeasuredLease, ScalableFault};
use locklab_scenarios::limits::Hazard;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::sim::text::parse_duration;
use locklab_scenarios::story::span;
use rayon::prelude::*;
use std::path::PathBuf;
use std::time::Duration;

/// Measures the trade-off between pause tolerance and takeover time for several lease durations.
/// Without `--hold`, a job takes up to an hour if its lease is renewed, and a second if not.
#[derive(Args, Debug)]
pub(super) struct Lease {
    /// Locks to measure [default: ttl]
    #[arg(value_name = "LOCK")]
    protocols: Vec<String>,
    #[command(flatten)]
    library: LibraryOptions,
    /// Lease durations to compare
    #[arg(long, value_name = "TIME", value_delimiter = ',', value_parser = parse_duration, default_value = "2s,5s,10s,20s,30s,60s")]
    leases: Vec<Duration>,
    /// Longest pause that you expect; the output shows which leases tolerate it
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pause: Option<Duration>,
    /// Number of seeds per pause length and start time
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u64).range(1..=100_000))]
    seeds: u64,
    /// Write a JSON report to FILE
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write an HTML chart to FILE
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Do not print notes
    #[arg(long, short)]
    quiet: bool,
    #[command(flatten)]
    system: SystemOptions,
}

impl Lease {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let mut settings = Scenario::default();
        settings.lock.set_of("where-possible", TIMEOUTS, "product");
        let (libraries, mut locks): (Vec<String>, Vec<String>) =
            self.protocols.iter().cloned().partition(|name| is_library(name));
        if self.protocols.is_empty() && !self.library.is_given() {
            locks.push("ttl".to_owned());
        }
        let registry = match locks.is_empty() {
            true => Registry::empty(),
            false => named::protocols_in(&locks, Some(&settings))?,
        };
        let registry = self.library.add_to(registry, &libraries)?;
        self.check(registry.entries())?;
        for text in registry.entries().iter().filter_map(LimitTable::version_note) {
            super::note(self.quiet, &text);
        }
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let page = self.html.as_deref().map(Output::at).transpose()?;
        end_on_ctrl_c()?;
        let numbers = self.system.with_lease(None);
        let mut leases = self.leases.clone();
        leases.sort_unstable();
        leases.dedup();
        for lease in &leases {
            fits_envelopes(
                &self.system.with_lease(Some(*lease)),
                &[ScalableFault::Pause],
                &registry,
            )?;
        }
        let pairs: Vec<(&RegisteredLock, Duration)> = registry
            .entries()
            .iter()
            .flat_map(|entry| leases.iter().map(move |lease| (entry, *lease)))
            .collect();
        let measure = |(entry, lease): &(&RegisteredLock, Duration)| {
            let measured = MeasuredLease::of(entry, *lease, &numbers, 1..self.seeds + 1);
            measured.map(|found| self.row(entry.name(), &found)).unwrap_or_else(|why| {
                let (protocol, name) = (entry.name().to_owned(), span(*lease));
                super::note(self.quiet, &format!("{protocol}, lease {name}: {why}"));
                let lease = u64::try_from(lease.as_millis()).unwrap_or(u64::MAX);
                LeaseRow { protocol, lease, ..LeaseRow::default() }
            })
        };
        let rows = pairs.par_iter().map(measure).collect();
        let report =
            LeaseReport { rows, ..LeaseReport::new(self.seeds, options(&numbers), self.pause) };
        if let Some(json) = json {
            json.write(|file| file.write_all(report.to_json().as_bytes()));
        }
        if let Some(page) = page {
            page.write(|file| file.write_all(html::leases(&report).as_bytes()));
        }
        output::print(&report.to_text(terminal));
        let is_open = |row: &LeaseRow| [row.tolerates, row.wait].contains(&LeaseTime::NotTested);
        Ok(if report.rows.iter().any(is_open) { Exit::Undecided } else { Exit::Fine })
    }

    /// Returns a row with the worst evidence for the lock.
    fn row(&self, lock: &str, found: &MeasuredLease) -> LeaseRow {
        let row = LeaseRow::with_evidence(lock, found);
        let numbers = self.system.with_lease(Some(found.trade_off.lease));
        match LimitTable::known_limit(lock, Hazard::Pause, &numbers) {
            Some((limit, run)) if row.tolerates.millis().is_some_and(|own| limit < own) => {
                let (lease, why) = (span(found.trade_off.lease), run.description);
                let source = format!("{lock}, lease {lease}: the limit is not simulated: {why}");
                super::note(self.quiet, &source);
                LeaseRow { tolerates: LeaseTime::Millis(limit), replay: Some(run.replay), ..row }
            }
            _ => row,
        }
    }

    /// Rejects locks without a lease, and leases that are out of range.
    fn check(&self, locks: &[RegisteredLock]) -> Result<(), CliError> {
        for lock in locks {
            let is_library = is_library(lock.name());
            let never_expires =
                || lock.build(&Scenario::default()).semantics().keeps_until_released;
            if !lock.has_lease() || is_library && never_expires() {
                let name = lock.name();
                return Err(CliError::Asked(format!(
                    "`{name}` has no lease: see `locklab about {name}`"
                )));
            }
        }
        let (least, most) = (Duration::from_millis(100), LeaseTradeOff::LONGEST);
        match self.leases.iter().find(|lease| !(least..=most).contains(lease)) {
            Some(lease) => {
                let (lease, least, most) = (span(*lease), span(least), span(most));
                Err(CliError::Asked(format!(
                    "the lease {lease} is out of range: it must be between {least} and {most}"
                )))
            }
            None => Ok(()),
        }
    }
}
