//! `locklab-dev validate --limits`: measures the limits of real libraries, and stores them.

use super::library::Library;
use locklab_cli::error::CliError;
use locklab_cli::input::read_text;
use locklab_cli::output::{self, Output, note};
use locklab_formats::exit::Exit;
use locklab_formats::merge::Shard;
use locklab_limits::limits::measured::{Measurement, arguments, setups};
use locklab_limits::validation::Pair;
use locklab_sim::runs_are_stopped;
use locklab_text::visible::visible;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The measurements by product and arguments.
type Measurements = BTreeMap<(String, String), Measurement>;

/// Measures this shard's products that the directory lacks, and saves after each one.
pub(super) fn measure(
    pairs: &[Pair],
    directory: &Path,
    shard: Option<Shard>,
    quiet: bool,
) -> Result<Exit, CliError> {
    let mut all = load(directory)?;
    for pair in pairs {
        let current: Vec<String> = setups(pair).iter().map(arguments).collect();
        all.retain(|(product, arguments), _| {
            *product != pair.product || current.contains(arguments)
        });
    }
    let suffix = shard.map(|Shard { number, of }| format!(".{number}-of-{of}"));
    let path = directory.join(format!("limits{}.json", suffix.unwrap_or_default()));
    let output = Output::updating(&path)?;
    let (skipped, step) = shard.map_or((0, 1), |shard| (shard.number - 1, shard.of));
    let mut exit = Exit::Fine;
    for pair in pairs.iter().skip(skipped as usize).step_by(step as usize).flat_map(setups) {
        let pair = &pair;
        let product = &pair.product;
        let key = (product.clone(), arguments(pair));
        if all.get(&key).is_none_or(|known| u128::from(known.lease_ms) != pair.lease.as_millis()) {
            let progress = |step: &str| note(quiet, &format!("{product}: {}", visible(step)));
            progress("starting");
            let library = Library::open(pair).map_err(|why| why.to_string());
            match library.and_then(|library| library.measure(pair, progress).map_err(|why| why.0)) {
                _ if runs_are_stopped() => {
                    output::tell("interrupted; the same command continues with this product");
                    return Ok(Exit::Stopped);
                }
                Ok(measurement) => all.insert(key.clone(), measurement),
                Err(why) => {
                    output::tell(&format!("skipped: {product}: {why}"));
                    exit = Exit::Undecided;
                    continue;
                }
            };
        }
        let list: Vec<&Measurement> = all.values().collect();
        output.write(|file| writeln!(file, "{}", serde_json::to_string_pretty(&list)?));
        output::print(&summary(&all[&key]));
    }
    Ok(exit)
}

/// Reads `limits.json` and the files of shards. A shard's measurement takes precedence.
fn load(directory: &Path) -> Result<Measurements, CliError> {
    let files: io::Result<BTreeSet<PathBuf>> = fs::create_dir_all(directory)
        .and_then(|()| fs::read_dir(directory)?.map(|file| Ok(file?.path())).collect());
    let mut all = Measurements::new();
    for path in files.map_err(|error| CliError::unwritable(directory, &error))?.iter().rev() {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.starts_with("limits.") && name.ends_with(".json") {
            let list: Vec<Measurement> = serde_json::from_str(&read_text(path)?)
                .map_err(|error| CliError::unfit("a file of measured limits", path, &error))?;
            all.extend(
                list.into_iter().map(|one| ((one.product.clone(), one.arguments.clone()), one)),
            );
        }
    }
    Ok(all)
}

fn summary(
    Measurement { product, library, server, servers, runs, faults, .. }: &Measurement,
) -> String {
    let count = if *servers > 1 { format!(" ({servers} servers)") } else { String::new() };
    let mut lines = vec![format!("{product}: {library} on {server}{count}, {runs} runs")];
    lines.extend(faults.iter().map(|(name, fault)| {
        let witness = fault.witness.as_ref();
        format!("  {name}: {}", witness.map_or("no violation found", |run| &run.description))
    }));
    lines.iter().map(|line| format!("{}\n", visible(line))).collect()
}
