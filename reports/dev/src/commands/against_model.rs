//! `against-model`: sends the same commands to a real server and its model.

use crate::against_model::{ModelComparison, RealRedis, RealSessionServer, ServerProduct};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use locklab_cli::error::CliError;
use locklab_cli::output::{self, note};
use locklab_cli::stop::on_ctrl_c;
use locklab_formats::exit::Exit;
use locklab_real::Site;
use locklab_text::terminal::many;
use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The number of runs between two progress notes.
const RUNS_PER_NOTE: u64 = 1000;

/// The maximum number of differences to print.
const SHOWN: usize = 10;

/// Compares a real server with its model.
#[derive(Args, Debug)]
pub struct AgainstModel {
    /// Server to compare. To compare a whole library with its profile, use `validate`
    #[arg(value_parser = products())]
    server: ServerProduct,
    /// Number of random runs
    #[arg(long, value_name = "N", default_value_t = 1000)]
    runs: u64,
    /// Index of the first random run
    #[arg(long, value_name = "K", default_value_t = 1)]
    first_run: u64,
    /// Do not print progress
    #[arg(long, short)]
    quiet: bool,
}

/// Parses the name of a server configuration.
fn products() -> impl TypedValueParser<Value = ServerProduct> {
    PossibleValuesParser::new(ServerProduct::ALL.map(ServerProduct::recipe))
        .map(|name| ServerProduct::of_recipe(&name).expect("it is a possible value"))
}

impl AgainstModel {
    pub(super) fn run(&self) -> Result<Exit, CliError> {
        let program = std::env::current_exe().map_err(CliError::asked)?;
        let site = Site::new(&program).map_err(CliError::asked)?;
        let stop = Arc::new(AtomicBool::new(false));
        on_ctrl_c(&stop)?;
        let numbers = self.first_run..self.first_run.saturating_add(self.runs);
        let numbers = numbers.take_while(|_| !stop.load(Ordering::Relaxed));
        let exit = match self.server {
            ServerProduct::Redis => self.redis(&site, numbers)?,
            _ => self.sessions(&site, numbers)?,
        };
        Ok(if stop.load(Ordering::Relaxed) { Exit::Stopped } else { exit })
    }

    fn note_progress(&self, made: u64) {
        if made.is_multiple_of(RUNS_PER_NOTE) {
            note(self.quiet, &format!("{made} of {} runs", self.runs));
        }
    }

    /// Sends the same random session operations to a real server and to its model.
    fn sessions(&self, site: &Site, numbers: impl Iterator<Item = u64>) -> Result<Exit, CliError> {
        let mut server = RealSessionServer::start(site, self.server).map_err(CliError::asked)?;
        let mut made = 0_u64;
        let mut differences = Vec::new();
        for number in numbers {
            let difference = server.play(number).map_err(CliError::asked)?;
            differences.extend(difference.map(|what| format!("run {number}, {what}")));
            made += 1;
            self.note_progress(made);
        }
        let product = server.product;
        let steps = server.steps;
        server.end();
        let page = format!("{made} random runs with five sessions: {steps} steps\n");
        Ok(print_summary(product, page, &differences))
    }

    /// Sends a real Redis the commands that simulated servers received in random runs.
    fn redis(&self, site: &Site, numbers: impl Iterator<Item = u64>) -> Result<Exit, CliError> {
        let mut redis = RealRedis::start(site).map_err(CliError::asked)?;
        let mut found = ModelComparison::default();
        for number in numbers {
            found.take(&mut redis, number).map_err(CliError::asked)?;
            self.note_progress(found.runs);
        }
        redis.end();
        let ModelComparison { runs, commands, expired, starts, late, differences } = &found;
        let mut page = format!(
            "{runs} random runs: {commands} commands, {expired} expired leases, {starts} server \
         starts\n"
        );
        if *late > 0 {
            let what = many(*late, "simulated server");
            let why = "expired a lease only after the next command because of a pause, whereas Redis \
             checks its clock first; responses were compared up to that point";
            page += &format!("{what} {why}\n");
        }
        Ok(print_summary("Redis", page, differences))
    }
}

/// Prints the summary, and each response that differs from the model's.
fn print_summary(product: &str, mut page: String, differences: &[impl Display]) -> Exit {
    match differences.len() {
        0 => page += &format!("All responses from {product} matched the model.\n"),
        count => page += &format!("{} with a different response:\n", many(count, "run")),
    }
    for difference in differences.iter().take(SHOWN) {
        page += &format!("  {difference}\n");
    }
    output::print(&page);
    if differences.is_empty() { Exit::Fine } else { Exit::Broken }
}
