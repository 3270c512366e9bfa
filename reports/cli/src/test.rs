//! `locklab test`: finds bugs in a lock library.

mod accepted;
mod application;
pub(super) mod artifact;
pub(super) mod endpoint;
mod failure;
pub(super) mod merge;
mod requirements;
pub(super) mod scenario;

use super::adapter_options::{AdapterOptions, lease};
use super::error::CliError;
use super::jobs::Jobs;
use super::named::library::{find_library, new_site, open_library};
use super::note;
use super::output::{self, Output};
use super::require::Require;
use super::stop::stop_runs_on_ctrl_c;
use accepted::Accepted;
use clap::{Args, value_parser};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use locklab_formats::exit::Exit;
use locklab_formats::merge::Shard;
use locklab_formats::terminal::{Terminal, is_watched, many};
use locklab_formats::{html, test_report};
use locklab_scenarios::real::library_test::{self, Progress, TestArtifact, TestOptions};
use locklab_scenarios::real::{VirtualLibrary, WallClockLibrary};
use locklab_scenarios::sim::text::parse_duration;
use locklab_scenarios::test_report::{TestFinding, TestReport};
use requirements::Unmet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Without a terminal, progress is logged at this interval.
const LOG_INTERVAL_SECONDS: u64 = 30;

/// Finds bugs in a lock library.
#[derive(Args, Debug)]
pub(super) struct Test {
    /// A shipped adapter (see `locklab real --list`), or the path of an adapter directory or
    /// executable, or a directory with an app.toml
    adapter: String,
    /// Create an example application in that directory, instead of testing
    #[arg(long)]
    new: bool,
    /// Server configuration: a built-in name (see `locklab real --list`) or a path, optionally with
    /// @VERSION [default: the first that the adapter lists]
    #[arg(long, value_name = "CONFIG")]
    server: Option<String>,
    /// How long to test, such as `60s` or `5m`
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    time: Duration,
    /// Stop after N runs, even if time remains
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..))]
    runs: Option<u64>,
    /// Stop at the first bug
    #[arg(long)]
    first: bool,
    /// Lease duration [default: the adapter's lease or 2s, whichever is longer]
    #[arg(long, value_name = "TIME", value_parser = short_lease)]
    lease: Option<Duration>,
    #[command(flatten)]
    options: AdapterOptions,
    /// Seed of the search
    #[arg(long, value_name = "K", default_value_t = 1)]
    seed: u64,
    #[command(flatten)]
    pub(super) jobs: Jobs,
    #[command(flatten)]
    require: Require,
    /// Do not fail on the findings that FILE lists as `NAME = "REASON"` [default: accepted.toml in
    /// the adapter's directory, if it exists]
    #[arg(long, value_name = "FILE")]
    accept: Option<PathBuf>,
    /// Split the runs into N shards and run shard I, such as `3/8`;
    /// combine the JSON reports with `locklab merge`
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,
    /// Save findings in this directory
    #[arg(long, value_name = "DIR", default_value = "findings")]
    out: PathBuf,
    /// Write a JSON report to FILE
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write a JUnit XML report to FILE
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write a self-contained HTML report to FILE
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Run only the standard cases, in wall-clock time [default where virtual time is unavailable]
    #[arg(long)]
    wall_clock: bool,
    /// Do not print progress or stories
    #[arg(long, short)]
    quiet: bool,
}

fn short_lease(text: &str) -> Result<Duration, String> {
    let lease = lease(text)?;
    (lease.as_secs() < 3600).then_some(lease).ok_or("the lease must be under one hour".to_owned())
}

fn json(report: &TestReport) -> String {
    serde_json::to_string_pretty(report).expect("a report can be written as JSON") + "\n"
}

impl Test {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        if self.new {
            return application::create(Path::new(&self.adapter));
        }
        // A mistyped argument must not replace the reports of an earlier test.
        if application::directory(&self.adapter).is_none() {
            failure::check_names(&self.adapter, self.server.as_deref())?;
        }
        let open = |path: &Option<PathBuf>| path.as_deref().map(Output::at).transpose();
        let files = [open(&self.json)?, open(&self.junit)?, open(&self.html)?];
        let required = self.require.for_test()?;
        let accepted = Accepted::load(self.accept.as_deref(), &self.adapter)?;
        output::folder_at(&self.out)?;
        stop_runs_on_ctrl_c(&Arc::default())?;
        let (mut report, error) = match self.find_bugs(&accepted) {
            Err(_) if locklab_scenarios::sim::runs_are_stopped() => return Ok(Exit::Stopped),
            Err(error) => (failure::report(&self.adapter, &error), Some(error)),
            Ok(report) => (report, None),
        };
        accepted.apply(&mut report);
        let unmet = Unmet::of(&report, required);
        let junit = unmet.as_ref().map_or_else(|| test_report::junit(&report), Unmet::junit);
        for (file, text) in files.iter().zip([json(&report), junit, html::test_report(&report)]) {
            file.iter().for_each(|file| file.write(|out| out.write_all(text.as_bytes())));
        }
        error.map_or(Ok(()), Err)?;
        output::print(&test_report::text(&report, !self.quiet, terminal));
        Ok(unmet.map_or_else(|| test_report::exit(&report), |unmet| unmet.print(terminal)))
    }

    fn find_bugs(&self, accepted: &Accepted) -> Result<TestReport, CliError> {
        if let Some(directory) = application::directory(&self.adapter) {
            return application::test(self, directory, accepted);
        }
        application::reject_undescribed(&self.adapter)?;
        let (options, server) = (self.options.to_map(), self.server.as_deref());
        let unavailable = VirtualLibrary::check_platform().err();
        unavailable.iter().for_each(|why| output::tell(&format!("warning: {why}")));
        let report = if self.wall_clock || unavailable.is_some() {
            let library =
                WallClockLibrary::open(new_site()?, find_library(&self.adapter, server, options)?);
            let (library, reporter) =
                (library.map_err(CliError::asked)?, Reporter::new(self, accepted, None));
            library_test::test_in_wall_clock_time(&library, &self.test_options(), &reporter)
        } else {
            let library = open_library(&self.adapter, server, options)?;
            library_test::test(
                &library,
                &self.test_options(),
                &Reporter::new(self, accepted, Some(&library)),
            )
        };
        report.map_err(CliError::asked)
    }

    fn test_options(&self) -> TestOptions {
        TestOptions {
            time: self.time,
            max_runs: self.runs,
            lease: self.lease,
            jobs: rayon::current_num_threads(),
            seed: self.seed,
            shard: self.shard.map_or((1, 1), |shard| (shard.number, shard.of)),
            stops_at_first: self.first,
        }
    }
}

/// Shows progress, and saves each finding as soon as it is made.
struct Reporter<'a> {
    /// `None` in wall-clock time, where nothing can be replayed.
    library: Option<&'a VirtualLibrary>,
    accepted: &'a Accepted,
    out: &'a Path,
    quiet: bool,
    bar: ProgressBar,
    logged_intervals: AtomicU64,
}

impl<'a> Reporter<'a> {
    fn new(command: &'a Test, accepted: &'a Accepted, library: Option<&'a VirtualLibrary>) -> Self {
        let bar = ProgressBar::with_draw_target(
            Some(command.time.as_secs()),
            ProgressDrawTarget::hidden(),
        );
        if !command.quiet && is_watched() {
            bar.set_draw_target(ProgressDrawTarget::stderr());
            let style = ProgressStyle::with_template("{bar:30} {pos} of {len} s  {msg}");
            bar.set_style(style.expect("the template is valid"));
            bar.set_message("checking the adapter");
        }
        Self {
            library,
            accepted,
            out: &command.out,
            quiet: command.quiet,
            bar,
            logged_intervals: AtomicU64::new(0),
        }
    }

    /// Returns the command that replays the finding.
    fn save(&self, report: &TestReport, finding: &TestFinding, artifact: &TestArtifact) -> String {
        let directory = self.out.join(format!("{}-{}", report.lock, finding.id()));
        let save = |library| artifact::save(&directory, library, artifact, finding);
        self.library.map(save).unwrap_or_default()
    }
}

impl Drop for Reporter<'_> {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

impl Progress for Reporter<'_> {
    fn ran(&self, report: &TestReport) {
        let seconds = self.bar.elapsed().as_secs();
        let status =
            format!("{}, {}", many(report.runs(), "run"), many(report.findings.len(), "bug"));
        let intervals = seconds / LOG_INTERVAL_SECONDS;
        if !is_watched()
            && self.logged_intervals.fetch_max(intervals, Ordering::Relaxed) < intervals
        {
            note(self.quiet, &format!("{seconds} s: {status}"));
        }
        self.bar.set_position(seconds);
        self.bar.set_message(status);
    }

    fn found(&self, report: &TestReport, finding: &TestFinding, artifact: &TestArtifact) -> String {
        let replay = self.save(report, finding, artifact);
        self.bar
            .suspend(|| note(self.quiet, &format!("found {}: {}", finding.id(), finding.summary)));
        replay
    }

    fn extended(&self, report: &TestReport, finding: &TestFinding, artifact: &TestArtifact) {
        self.save(report, finding, artifact);
    }

    fn is_accepted(&self, finding: &TestFinding) -> bool {
        self.accepted.reason_for(finding).is_some()
    }

    fn noted(
        &self,
        report: &TestReport,
        finding: &TestFinding,
        artifact: &TestArtifact,
    ) -> Option<String> {
        let number = report.design_limits.len() + report.warnings.len();
        let name = format!("{}-{number}-{}", report.lock, finding.guarantee);
        Some(artifact::save_note(
            &self.out.join("not-bugs").join(name),
            self.library?,
            artifact,
            finding,
        ))
    }
}
