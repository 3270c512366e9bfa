//! `locklab real --against-model`: sends the same commands to a real server and its model.

use crate::error::CliError;
use crate::output::{self, note};
use crate::stop::on_ctrl_c;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use locklab_formats::exit::Exit;
use locklab_formats::terminal::many;
use locklab_scenarios::real::Site;
use locklab_scenarios::real::against_model::{
    ModelComparison, RealRedis, RealSessionServer, ServerProduct,
};
use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The number of runs between two progress notes.
const TOLD_EVERY: u64 = 1000;

/// The maximum number of differences to print.
const SHOWN: usize = 10;

/// Parses the name of a server configuration.
pub(super) fn products() -> impl TypedValueParser<Value = ServerProduct> {
    PossibleValuesParser::new(ServerProduct::ALL.map(ServerProduct::recipe))
        .map(|name| ServerProduct::of_recipe(&name).expect("it is a possible value"))
}

/// Sends the same random session operations to a real server and to its model.
pub(super) fn sessions(
    site: &Site,
    product: ServerProduct,
    (first, runs): (u64, u64),
    quiet: bool,
) -> Result<Exit, CliError> {
    let stop = Arc::new(AtomicBool::new(false));
    on_ctrl_c(&stop)?;
    let mut server = RealSessionServer::start(site, product).map_err(CliError::asked)?;
    let mut made = 0_u64;
    let mut differences = Vec::new();
    for number in first..first.saturating_add(runs) {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let difference = server.play(number).map_err(CliError::asked)?;
        differences.extend(difference.map(|what| format!("run {number}, {what}")));
        made += 1;
        if made.is_multiple_of(TOLD_EVERY) {
            note(quiet, &format!("{made} of {runs} runs"));
        }
    }
    let product = server.product;
    let steps = server.steps;
    server.end();
    let page = format!("{made} random runs with five sessions: {steps} steps\n");
    Ok(tell(product, page, &differences, stop.load(Ordering::Relaxed)))
}

/// Sends a real Redis the commands that simulated servers received in random runs.
pub(super) fn redis(site: &Site, (first, runs): (u64, u64), quiet: bool) -> Result<Exit, CliError> {
    let stop = Arc::new(AtomicBool::new(false));
    on_ctrl_c(&stop)?;
    let mut redis = RealRedis::start(site).map_err(CliError::asked)?;
    let mut found = ModelComparison::default();
    for number in first..first.saturating_add(runs) {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        found.take(&mut redis, number).map_err(CliError::asked)?;
        if found.runs.is_multiple_of(TOLD_EVERY) {
            note(quiet, &format!("{} of {runs} runs", found.runs));
        }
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
    Ok(tell("Redis", page, differences, stop.load(Ordering::Relaxed)))
}

/// Prints the summary, and each response that differs from the model's.
fn tell(product: &str, mut page: String, differences: &[impl Display], is_stopped: bool) -> Exit {
    match differences.len() {
        0 => page += &format!("All responses from {product} matched the model.\n"),
        count => page += &format!("{} with a different response:\n", many(count, "run")),
    }
    for difference in differences.iter().take(SHOWN) {
        page += &format!("  {difference}\n");
    }
    output::print(&page);
    match (is_stopped, differences.is_empty()) {
        (true, _) => Exit::Stopped,
        (false, true) => Exit::Fine,
        (false, false) => Exit::Broken,
    }
}
