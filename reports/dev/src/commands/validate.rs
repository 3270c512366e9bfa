//! `locklab-dev validate`: compares product profiles with the real libraries.

mod library;
mod limits;
mod page;
mod store;

use crate::validation::{Case, compare};
use clap::{Args, value_parser};
use locklab_cli::error::CliError;
use locklab_cli::input::read_toml;
use locklab_cli::options::adapter::option;
use locklab_cli::output::{self, note};
use locklab_cli::stop::stop_runs_on_ctrl_c;
use locklab_formats::exit::Exit;
use locklab_formats::merge::Shard;
use locklab_limits::validation::{Evidence, Pair};
use locklab_protocols::profiles;
use locklab_sim::names::unknown;
use locklab_sim::runs_are_stopped;
use locklab_text::terminal::Terminal;
use locklab_text::visible::{visible, visible_path};
use serde_json::Value;
use std::path::PathBuf;
use std::sync::Arc;
use store::Store;

/// Compares product profiles with the real libraries.
#[derive(Args, Debug)]
pub struct Validate {
    /// Products to validate [default: all that have an adapter]
    #[arg(value_name = "PRODUCT")]
    products: Vec<String>,
    /// Directory in which to save results.json and the recorded runs of each library. Existing runs
    /// are reused
    #[arg(long, value_name = "DIR", default_value = "validation")]
    dir: PathBuf,
    /// Number of random scenarios for each product, in addition to a fixed set of common faults
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = value_parser!(u32).range(..=10_000))]
    scenarios: u32,
    /// Index of the first random scenario
    #[arg(long, value_name = "K", default_value_t = 1)]
    first_scenario: u32,
    /// Number of runs of the library in each scenario
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(u64).range(1..=1000))]
    seeds: u64,
    /// Split the library runs into N shards and record shard I. To compare, copy all shards into one directory
    /// and run with --recorded
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,
    /// Use the recorded runs in --dir instead of running the libraries
    #[arg(long, conflicts_with_all = ["scenarios", "first_scenario", "seeds", "shard"])]
    recorded: bool,
    /// Override a setting of the profiles to try a change (repeatable); results.json is not written
    #[arg(long, value_name = "KEY=VALUE", value_parser = option, conflicts_with = "shard")]
    set: Vec<(String, Value)>,
    /// Read the pairs of profiles and adapters from FILE instead of using the built-in ones
    #[arg(long, value_name = "FILE")]
    pairs: Option<PathBuf>,
    /// Print the named scenario as TOML and exit; requires exactly one PRODUCT
    #[arg(long, value_name = "SCENARIO", requires = "products", conflicts_with_all = ["recorded", "shard", "set"])]
    print: Option<String>,
    /// Instead of comparing, measure each library's limits and save them in limits.json. Products
    /// that are already there are skipped, and the files of shards are merged
    #[arg(long, conflicts_with_all = ["scenarios", "first_scenario", "seeds", "recorded", "set", "print"])]
    limits: bool,
    /// Do not print progress
    #[arg(long, short)]
    quiet: bool,
}

impl Validate {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let pairs = self.selected_pairs()?;
        if let Some(name) = &self.print {
            return print_scenario(&pairs, name);
        }
        stop_runs_on_ctrl_c(&Arc::default())?;
        if self.limits {
            return limits::measure(&pairs, &self.dir, self.shard, self.quiet);
        }
        let mut store = Store::open(&self.dir, self.shard, !self.recorded)?;
        let mut exit = if self.recorded { Exit::Fine } else { self.record(&pairs, &mut store)? };
        let mut results = Vec::new();
        for pair in pairs.iter().filter(|_| self.shard.is_none()) {
            let evidence = compare(pair, store.records()).map_err(CliError::asked)?;
            if runs_are_stopped() {
                break;
            }
            if evidence.is_none() {
                let directory = visible_path(&self.dir);
                output::tell(&format!(
                    "not compared: `{directory}` has no runs for {}",
                    pair.product
                ));
            }
            if evidence.as_ref().is_none_or(|it| !it.missing.is_empty()) {
                exit = Exit::Undecided;
            }
            results.extend(evidence);
        }
        if runs_are_stopped() {
            output::tell("interrupted; the same command continues from here");
            return Ok(Exit::Stopped);
        }
        if !results.is_empty() {
            output::print(&page::page(&results, terminal));
            if self.set.is_empty() {
                store.save_results(&results)?;
            }
        }
        Ok(if results.iter().any(Evidence::fails) { Exit::Broken } else { exit })
    }

    fn selected_pairs(&self) -> Result<Vec<Pair>, CliError> {
        let mut pairs = match &self.pairs {
            Some(path) => Pair::parse_all(&visible_path(path), &read_toml(path)?)?,
            None => Pair::built_in(),
        };
        let mut selected = Vec::new();
        for typed in &self.products {
            let name = profiles::find(typed).map_or(&**typed, |product| product.name());
            let known = || pairs.iter().map(|pair| &*pair.product);
            if !known().any(|product| product == name) {
                return Err(CliError::Asked(match profiles::find(typed) {
                    Some(_) => format!(
                        "`{name}` cannot be compared, because it has no adapter; these products can: {}",
                        known().collect::<Vec<_>>().join(", ")
                    ),
                    None => unknown("product", name, known()),
                }));
            }
            selected.push(name);
        }
        pairs.retain(|pair| selected.is_empty() || selected.contains(&&*pair.product));
        pairs.iter_mut().for_each(|pair| pair.settings.extend(self.set.iter().cloned()));
        Ok(pairs)
    }

    /// Makes those runs of this shard that the store lacks. A library that cannot run is skipped.
    fn record(&self, pairs: &[Pair], store: &mut Store) -> Result<Exit, CliError> {
        let first = u64::from(self.first_scenario);
        let mut exit = Exit::Fine;
        for pair in pairs {
            let random = (first..first + u64::from(self.scenarios)).map(|n| Case::random(pair, n));
            let cases: Vec<Case> = Case::standard(pair).into_iter().chain(random).collect();
            // Every shard gets a part of each library, because their costs differ widely.
            let count = cases.len() as u64;
            let (skipped, count) = self.shard.map_or((0, count), |shard| shard.share(0, count));
            let cases = cases.iter().skip(skipped as usize).take(count as usize);
            // With an odd seed, a library's connections back off, as those of a profile do.
            let seeds = || (1..).step_by(2).take(self.seeds as usize);
            let runs = cases.flat_map(|case| seeds().map(move |seed| (case, seed)));
            let runs: Vec<_> = runs.filter(|(it, seed)| !store.has(&it.key(pair), *seed)).collect();
            if runs.is_empty() || runs_are_stopped() {
                continue;
            }
            let library = match library::Library::open(pair) {
                Ok(library) => library,
                Err(why) => {
                    output::tell(&format!("skipped: {}: {why}", pair.product));
                    exit = Exit::Undecided;
                    continue;
                }
            };
            for (number, (case, seed)) in (1..).zip(&runs) {
                let product = &pair.product;
                let total = runs.len();
                note(self.quiet, &format!("{product}: {number} of {total}: {}", case.name));
                let record = library.run(pair, case, *seed);
                if runs_are_stopped() {
                    break;
                }
                store.append(pair, record)?;
            }
        }
        Ok(exit)
    }
}

fn print_scenario(pairs: &[Pair], name: &str) -> Result<Exit, CliError> {
    let [pair] = pairs else { return Err(CliError::asked("`--print` needs exactly one product")) };
    let case = Case::named(pair, name).ok_or_else(|| {
        let standard: Vec<String> = Case::standard(pair).into_iter().map(|it| it.name).collect();
        let name = visible(name);
        let standard = standard.join(", ");
        CliError::Asked(format!("unknown scenario `{name}`; use random-N or one of {standard}"))
    })?;
    output::print(&case.to_toml(pair));
    Ok(Exit::Fine)
}
