//! `locklab test`: finds bugs in a lock library.

mod accepted;
mod application;
mod application_finding;
pub(super) mod artifact;
pub(super) mod endpoint;
mod failure;
mod import;
mod reporter;
mod requirements;
pub(super) mod scenario;

use crate::error::CliError;
use crate::options::adapter::{AdapterOptions, Variables, lease};
use crate::options::jobs::Jobs;
use crate::options::named::library::{Use, find_library, new_site, open_library};
use crate::options::require::Require;
use crate::output::{self, Output};
use crate::stop::stop_runs_on_ctrl_c;
use accepted::Accepted;
use clap::{Args, value_parser};
use locklab_contract::text::parse_duration;
use locklab_formats::exit::Exit;
use locklab_formats::html;
use locklab_formats::merge::Shard;
use locklab_real::campaign::{Settings, TestOptions};
use locklab_real::{VirtualLibrary, WallClockLibrary, library_test, secrets};
use locklab_test_report::TestReport;
use locklab_text::terminal::Terminal;
use locklab_text::test_report;
use reporter::Reporter;
use requirements::Unmet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// Finds bugs in a lock library.
#[derive(Args, Debug)]
pub(crate) struct Test {
    /// A shipped adapter (see `locklab real --list`), or the path of an adapter directory or
    /// executable, or a directory with an app.toml
    adapter: String,
    /// Instead of testing, write an app.toml from the directory's Compose file, Procfile and .env, or
    /// create an example in a new directory
    #[arg(long, conflicts_with_all = ["env", "faults"])]
    new: bool,
    #[command(flatten)]
    variables: Variables,
    /// Inject only these kinds of fault into an application, such as `crash,pause`
    #[arg(long, value_name = "KINDS", value_delimiter = ',')]
    faults: Vec<String>,
    /// Server configuration: a built-in name (see `locklab real --list`) or a path, optionally with
    /// @VERSION [default: the first that the adapter lists]
    #[arg(long, value_name = "CONFIG")]
    server: Option<String>,
    /// How long to test, such as `60s` or `5m` [default: a minute, or up to ten for the standard
    /// cases or --runs]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    time: Option<Duration>,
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

impl Test {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        if self.new {
            return application::create(Path::new(&self.adapter));
        }
        // A mistyped argument must not replace the reports of an earlier test.
        if application::directory(&self.adapter).is_none() {
            application::reject_flags(self)?;
            failure::check_names(&self.adapter, self.server.as_deref())?;
        }
        let open = |path: &Option<PathBuf>| path.as_deref().map(Output::at).transpose();
        let files = [open(&self.json)?, open(&self.junit)?, open(&self.html)?];
        let required = self.require.for_test()?;
        let accepted = accepted::load(self.accept.as_deref(), &self.adapter)?;
        output::folder_at(&self.out)?;
        stop_runs_on_ctrl_c(&Arc::default())?;
        let (mut report, error) = match self.find_bugs(&accepted) {
            Err(_) if locklab_sim::runs_are_stopped() => return Ok(Exit::Stopped),
            Err(error) => (failure::report(&self.adapter, &error), Some(error)),
            Ok(report) => (report, None),
        };
        // These quote errors, which can quote anything.
        let problems = report.adapter_checks.iter_mut().filter_map(|it| it.problem.as_mut());
        let remarks = [&mut report.coverage, &mut report.inconclusive_reasons];
        problems
            .chain(report.warnings.0.iter_mut().map(|it| &mut it.text))
            .chain(remarks.into_iter().flatten())
            .for_each(|it| *it = secrets::mask_report(it).into_owned());
        accepted.apply(&mut report).iter().for_each(|note| output::tell(note));
        let unmet = Unmet::of(&report, required);
        let junit = unmet
            .as_ref()
            .map_or_else(|| locklab_formats::test_report::junit(&report), Unmet::junit);
        for (file, text) in files.iter().zip([report.to_json(), junit, html::test_report(&report)])
        {
            if let Some(file) = file {
                file.write(|out| out.write_all(text.as_bytes()));
            }
        }
        error.map_or(Ok(()), Err)?;
        output::print(&test_report::text(&report, !self.quiet, terminal));
        Ok(unmet.map_or_else(
            || locklab_formats::test_report::exit(&report),
            |unmet| unmet.print(terminal),
        ))
    }

    fn find_bugs(&self, accepted: &Accepted) -> Result<TestReport, CliError> {
        if let Some(directory) = application::directory(&self.adapter) {
            return application::test(self, directory, accepted);
        }
        application::reject_undescribed(&self.adapter)?;
        let options = self.options.to_map();
        let server = self.server.as_deref();
        let unavailable = VirtualLibrary::check_platform().err();
        unavailable.iter().for_each(|why| output::tell(&format!("warning: {why}")));
        let report = if self.wall_clock || unavailable.is_some() {
            let (adapter, recipe) = find_library(&self.adapter, server, options)?;
            let library = WallClockLibrary::open(new_site()?, adapter, recipe);
            let library = library.map_err(CliError::asked)?;
            let reporter = Reporter::new(self, accepted, None::<&VirtualLibrary>);
            library_test::test_in_wall_clock_time(&library, &self.settings(), &reporter)
        } else {
            let library = open_library(&self.adapter, server, options, Use::Cases(self.lease))?;
            let reporter = Reporter::new(self, accepted, Some(&library));
            library_test::test_in_virtual_time(&library, &self.settings(), &reporter)
        };
        report.map_err(CliError::asked)
    }

    fn settings(&self) -> Settings {
        let options = TestOptions {
            time: self.time.unwrap_or(TestOptions::default().time),
            max_runs: self.runs,
            lease: self.lease,
            jobs: rayon::current_num_threads(),
            seed: self.seed,
            shard: self.shard.map_or((1, 1), |shard| (shard.number, shard.of)),
            stops_at_first: self.first,
        };
        if self.time.is_some() { Settings::timed(options) } else { Settings::untimed(options) }
    }
}
