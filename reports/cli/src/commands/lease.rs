//! `locklab lease`: measures the trade-off between pause tolerance and takeover time.

use crate::error::CliError;
use crate::ignored;
use crate::options::deployment::DeploymentOptions;
use crate::options::named::library::{LibraryOptions, is_library};
use crate::options::named::{self, product_notes};
use crate::options::overrides::{SystemOptions, fits_lease};
use crate::output::{self, Output, note, progress};
use crate::stop::end_on_ctrl_c;
use clap::{Args, value_parser};
use locklab_contract::text::parse_duration;
use locklab_formats::exit::Exit;
use locklab_formats::gaps;
use locklab_formats::html;
use locklab_formats::leases::LeaseReport;
use locklab_limits::advice::{LeaseRow, LeaseTime, LimitTable, TradeOff};
use locklab_limits::deployment::options;
use locklab_scenarios::deployment::Usage;
use locklab_scenarios::gap::Gap;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::{LEASE, Scenario};
use locklab_scenarios::story::span;
use locklab_text::terminal::Terminal;
use rayon::prelude::*;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

const SHORTEST: Duration = Duration::from_millis(100);

/// The leases, in seconds, of which [`ROWS`] consecutive ones are measured by default.
const LEASES: [u64; 18] = [
    2, 5, 10, 20, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 10_800, 21_600, 43_200, 86_400,
    172_800,
];
const ROWS: usize = 6;

/// Measures the trade-off between pause tolerance and takeover time for several lease durations.
/// Without `--hold`, a job takes up to an hour if its lease is renewed, and a second if not.
#[derive(Args, Debug)]
pub(crate) struct Lease {
    /// Locks to measure [default: ttl]
    #[arg(value_name = "LOCK")]
    protocols: Vec<String>,
    #[command(flatten)]
    library: LibraryOptions,
    /// Lease durations to compare [default: 2s,5s,10s,20s,30s,60s, or longer ones if --hold or --pause
    /// needs them; also that of --system]
    #[arg(long, value_name = "TIME", value_delimiter = ',', value_parser = parse_duration)]
    leases: Vec<Duration>,
    /// Longest pause that you expect; the output shows which leases tolerate it
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pause: Option<Duration>,
    /// Number of searches per lease, each with another seed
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
    deployment: DeploymentOptions,
    #[command(flatten)]
    numbers: SystemOptions,
}

impl Lease {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let registry = self.locks()?;
        let mut pairs = Vec::new();
        for lock in registry.entries() {
            pairs.extend(self.leases(lock)?.into_iter().map(|lease| (lock, lease)));
        }
        for text in registry.entries().iter().filter_map(LimitTable::version_note) {
            note(self.quiet, &text);
        }
        for warning in
            pairs.iter().filter_map(|(lock, lease)| TradeOff::lease_warning(lock, *lease))
        {
            output::tell(&format!("warning: {warning}"));
        }
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let page = self.html.as_deref().map(Output::at).transpose()?;
        end_on_ctrl_c()?;
        let bar = progress::bar(self.quiet, "leases");
        bar.set_length(pairs.len() as u64);
        let rows = pairs.par_iter().map(|(lock, lease)| self.row(lock, *lease));
        let rows: Vec<LeaseRow> = rows.inspect(|_| bar.inc(1)).collect();
        bar.finish_and_clear();
        let open = rows
            .iter()
            .zip(&pairs)
            .filter(|(row, _)| [row.tolerates, row.wait].contains(&LeaseTime::NotTested));
        let open = open.map(|(_, (lock, lease))| Gap::NotMeasured {
            subject: format!("{} with a lease of {}", lock.name(), span(*lease)),
        });
        let report = LeaseReport {
            gaps: ignored::gaps().into_iter().chain(open).collect(),
            rows,
            ..LeaseReport::new(self.seeds, options(registry.deployment()), self.pause)
        };
        if let Some(json) = json {
            json.write(|file| file.write_all(report.to_json().as_bytes()));
        }
        if let Some(page) = page {
            page.write(|file| file.write_all(html::leases(&report).as_bytes()));
        }
        output::print(&(report.to_text(terminal) + &gaps::text(&report.gaps, terminal)));
        Ok(Exit::Fine.unless(&report.gaps))
    }

    fn locks(&self) -> Result<Registry, CliError> {
        let mut names = self.protocols.clone();
        if names.is_empty() && !self.library.is_given() {
            names.push("ttl".to_owned());
        }
        // Settings in a name may suit only the leases that are asked for, and not the default.
        let with_leases = |name: String| match named::lock(&name) {
            Err(_) if name.contains(':') && !self.leases.is_empty() => self
                .leases
                .iter()
                .map(|it| format!("{name},{LEASE}={}ms", it.as_millis()))
                .collect(),
            _ => vec![name],
        };
        let names = Vec::from_iter(names.into_iter().flat_map(with_leases));
        let registry = self.library.select_in(&names, Some(&product_notes::own_timeouts()))?;
        self.deployment.deploy(registry, self.numbers.with_lease(None), Usage::Limits)
    }

    /// Returns a row with the worst evidence for the lock.
    fn row(&self, lock: &RegisteredLock, lease: Duration) -> LeaseRow {
        let note = |text: &str| {
            note(self.quiet, &format!("{}, lease {}: {text}", lock.name(), span(lease)))
        };
        match TradeOff::measure(lock, lease, 1..self.seeds + 1) {
            Ok(TradeOff { row, beyond, is_simulated }) => {
                if let Some(run) = beyond.filter(|_| !is_simulated) {
                    note(&format!("the limit is not simulated: {}", run.description));
                }
                row
            }
            Err(why) => {
                note(&why);
                let lease = u64::try_from(lease.as_millis()).unwrap_or(u64::MAX);
                LeaseRow { protocol: lock.name().to_owned(), lease, ..LeaseRow::default() }
            }
        }
    }

    /// Returns the leases to measure, in order.
    fn leases(&self, lock: &RegisteredLock) -> Result<BTreeSet<Duration>, CliError> {
        let name = lock.name();
        let never_expires = || lock.build(&Scenario::default()).semantics().keeps_until_released;
        if !lock.has_lease() || is_library(name) && never_expires() {
            return Err(CliError::Asked(format!(
                "`{name}` has no lease: see `locklab about {name}`"
            )));
        }
        let leases = match (lock.preset_lease(), &self.leases[..]) {
            (Some(lease), []) => BTreeSet::from([lease]),
            (Some(lease), leases) if leases.contains(&lease) => BTreeSet::from([lease]),
            (Some(_), _) => {
                return Err(CliError::Asked(format!(
                    "both `{name}` and `--leases` set the lease; remove one of them"
                )));
            }
            (None, []) => self.default_leases(lock),
            (None, leases) => leases.iter().copied().collect(),
        };
        for lease in &leases {
            if !(SHORTEST..=TradeOff::LONGEST).contains(lease) {
                let [lease, least, most] = [*lease, SHORTEST, TradeOff::LONGEST].map(span);
                return Err(CliError::Asked(format!(
                    "the lease {lease} is out of range: it must be between {least} and {most}"
                )));
            }
            fits_lease(*lease, &Registry::empty().with_entries(vec![lock.clone()]))?;
        }
        Ok(leases)
    }

    /// Returns leases up to twice what the job and the pause use up, and that of the deployment.
    fn default_leases(&self, lock: &RegisteredLock) -> BTreeSet<Duration> {
        let renews = lock.build(&Scenario::default()).semantics().renews;
        let job = lock.deployment().job().filter(|_| !renews).unwrap_or_default();
        let ample = job.saturating_add(self.pause.unwrap_or_default()).saturating_mul(2);
        let all = LEASES.map(Duration::from_secs);
        let end = (all.partition_point(|lease| *lease < ample) + 1).clamp(ROWS, all.len());
        let accepted =
            all[end - ROWS..end].iter().filter(|it| Some(**it) >= TradeOff::shortest_lease(lock));
        accepted.copied().chain(lock.stated_lease()).collect()
    }
}
