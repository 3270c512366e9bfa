//! `locklab load`: measures throughput and acquire latency.

mod system;

use crate::error::CliError;
use crate::ignored;
use crate::input::read_text;
use crate::options::deployment::DeploymentOptions;
use crate::options::named;
use crate::options::overrides::OverrideOptions;
use crate::output::{self, Output, note, progress};
use crate::stop::stop_runs_on_ctrl_c;
use clap::{Args, value_parser};
use locklab_formats::exit::Exit;
use locklab_formats::load::{LoadReport, ReportCurve, SCHEMA, missing_from, table, upgrade, worse};
use locklab_formats::report::ScenarioHash;
use locklab_limits::load::{LoadCurve, LoadPoint, one_of_groups};
use locklab_scenarios::gap::Gap;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::Scenario;
use locklab_sim::network::{Topology, TopologyError};
use locklab_text::terminal::{Terminal, TextStyle};
use rayon::prelude::*;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The first rate in requests per second, without `--rate`.
const LIGHTEST: u32 = 10;

/// Measures the throughput and acquire latency of each lock.
#[derive(Args, Debug)]
#[command(mut_arg("pause", |arg| arg.hide(true)), mut_arg("clock_rate", |arg| arg.hide(true)))]
pub(crate) struct Load {
    /// Locks to measure [default: all]
    #[arg(value_name = "LOCK")]
    protocols: Vec<String>,
    /// Scenario (name or file) that defines the clients, keys, network and servers; its faults are
    /// ignored [default: 200 clients in one zone, 10,000 keys, and servers that take 0.1 ms to
    /// process a message and 1 ms to sync]
    #[arg(long, value_name = "SCENARIO")]
    scenario: Option<String>,
    /// Total lock requests per second (repeatable) [default: increase from 10 until the lock
    /// saturates]
    #[arg(long, value_name = "PER_SECOND", value_parser = value_parser!(u32).range(1..=1_000_000))]
    rate: Vec<u32>,
    /// Batch disk syncs, and let servers keep working during a sync [default: only for locks that run on
    /// real servers, such as Redis, unless a file says otherwise]
    #[arg(long)]
    group_commit: bool,
    /// Also show per-second results; requires --rate
    #[arg(long, requires = "rate")]
    over_time: bool,
    /// Shard the keys across N independent server groups (repeatable; one curve each). One group
    /// is simulated with its share of the clients and keys, and the result is scaled
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=4_096))]
    groups: Vec<u32>,
    /// Number of seeds per request rate
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(u64).range(1..=100_000))]
    seeds: u64,
    /// First seed
    #[arg(long, value_name = "K", default_value_t = 1, value_parser = value_parser!(u64).range(..=1 << 62))]
    first_seed: u64,
    /// Write a JSON report to FILE
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write HTML charts to FILE
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Compare with an earlier `--json` report, and exit with 1 if throughput or latency is worse
    #[arg(long, value_name = "REPORT")]
    baseline: Option<PathBuf>,
    /// Do not print notes
    #[arg(long, short)]
    quiet: bool,
    #[command(flatten)]
    deployment: DeploymentOptions,
    #[command(flatten)]
    numbers: OverrideOptions,
}

/// The parameters of one curve.
struct Situation<'a> {
    /// The region from `--clients-in`.
    place: Option<&'a str>,
    /// The number of groups of servers.
    groups: u32,
    /// The scenario for one of the groups.
    scenario: Scenario,
}

impl Load {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let registry = self.locks()?;
        let scenario = self.base_scenario(&registry)?;
        let situations = self.situations(&scenario, &registry)?;
        let mut load = LoadReport {
            schema: SCHEMA.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            hash: ScenarioHash::of(&scenario),
            scenario: scenario.name.clone(),
            rates: self.rate.clone(),
            first_seed: self.first_seed,
            seeds: self.seeds,
            missing: None,
            curves: Vec::new(),
            gaps: Vec::new(),
        };
        let baseline =
            self.baseline.as_deref().map(|path| baseline(path, &load, &scenario)).transpose()?;
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let html = self.html.as_deref().map(Output::at).transpose()?;
        let stop = Arc::new(AtomicBool::new(false));
        stop_runs_on_ctrl_c(&stop)?;
        let (curves, missing) = self.curves(&registry, &situations, &stop)?;
        if missing > 0 {
            note(self.quiet, "stopped");
        }
        load.missing = (missing > 0).then_some(missing);
        load.curves = curves;
        load.gaps = self.gaps(&load, &registry);
        load.gaps.extend(
            baseline.iter().flat_map(|earlier| missing_from(earlier, &load)).collect::<Vec<_>>(),
        );
        if let Some(json) = json {
            json.write(|file| file.write_all(load.to_json().as_bytes()));
        }
        let assumptions = self.assumptions(&scenario, &registry);
        if let Some(html) = html {
            let page = locklab_formats::html::load(&load, &assumptions);
            html.write(|file| file.write_all(page.as_bytes()));
        }
        let mut page = format!("{}\n{}\n", table(&load, terminal), terminal.wrap(&assumptions, 0));
        let mut exit = if missing > 0 { Exit::Stopped } else { Exit::Fine };
        if let (Some(earlier), 0) = (baseline, missing) {
            let changes = worse(&earlier, &load);
            for change in &changes {
                page += &terminal.paint(TextStyle::Bad, &format!("\nWORSE: {change}"));
            }
            page += if changes.is_empty() && load.gaps.is_empty() {
                "\nNo regressions compared with the baseline.\n"
            } else {
                "\n"
            };
            exit = exit.max(if changes.is_empty() { Exit::Fine } else { Exit::Broken });
        }
        output::print(&page);
        Ok(exit.unless(&load.gaps))
    }

    /// Returns what was asked for, and is not among the curves.
    fn gaps(&self, load: &LoadReport, registry: &Registry) -> Vec<Gap> {
        let mut gaps = ignored::gaps();
        gaps.extend(load.missing.map(|curves| Gap::MissingCurves { curves }));
        let open = load.curves.iter().filter(|curve| !curve.is_measured());
        gaps.extend(open.map(|curve| Gap::NotMeasured { subject: curve.title() }));
        if load.missing.is_none() && !self.protocols.is_empty() {
            let names = registry.names().into_iter();
            let idle = names.filter(|name| load.curves.iter().all(|it| it.protocol != *name));
            gaps.extend(idle.map(|name| Gap::NotRun { name: name.to_owned() }));
        }
        gaps
    }

    /// Returns each combination of `--clients-in` and `--groups`.
    fn situations(
        &self,
        scenario: &Scenario,
        registry: &Registry,
    ) -> Result<Vec<Situation<'_>>, CliError> {
        let places = self.places(scenario, registry)?;
        let numbers = if self.groups.is_empty() { &[1][..] } else { &self.groups };
        for (groups, rate) in
            numbers.iter().flat_map(|one| self.rate.iter().map(move |rate| (one, rate)))
        {
            if rate % groups != 0 {
                let why = format!("`--rate {rate}` cannot be divided among {groups} groups");
                return Err(CliError::Asked(why));
            }
        }
        let situations = places.iter().flat_map(|(place, scenario)| {
            numbers.iter().map(|groups| {
                let scenario = one_of_groups(scenario, *groups).map_err(CliError::asked)?;
                Ok(Situation { place: *place, groups: *groups, scenario })
            })
        });
        situations.collect()
    }

    fn places(
        &self,
        scenario: &Scenario,
        registry: &Registry,
    ) -> Result<Vec<(Option<&str>, Scenario)>, CliError> {
        if self.deployment.clients_in.is_empty() {
            return Ok(vec![(None, scenario.clone())]);
        }
        let there = self.deployment.clients_in.iter().map(|place| {
            let topology = topology(scenario, place).and_then(|all| all.with_clients_in(place));
            let mut there = scenario.clone();
            let mut topology = topology.map_err(CliError::asked)?;
            if self.scenario.is_none() && self.deployment.system.is_none() {
                // Keep the storage next to the clients, so that only the lock's latency is
                // measured.
                topology.storage.clone_from(place);
            }
            there.network.topology = Some(topology);
            Ok((Some(place.as_str()), named::checked_leniently(&there, registry)?))
        });
        there.collect()
    }

    /// Returns the curves in the order of the locks, and how many are missing after an
    /// interruption.
    fn curves(
        &self,
        registry: &Registry,
        situations: &[Situation<'_>],
        stop: &AtomicBool,
    ) -> Result<(Vec<ReportCurve>, usize), CliError> {
        let pairs = registry
            .entries()
            .iter()
            .flat_map(|entry| situations.iter().map(move |situation| (entry, situation)));
        let meets = |entry: &RegisteredLock, scenario: &Scenario| {
            named::meets(scenario, entry.build(scenario).as_ref())
        };
        let mut wrong = Ok(());
        let mut left_out = BTreeSet::new();
        let pairs: Vec<(&RegisteredLock, &Situation<'_>)> = pairs
            .filter(|(entry, situation)| match meets(entry, &situation.scenario) {
                Ok(()) => true,
                Err(why) => {
                    left_out.insert(entry.name());
                    wrong = Err(why);
                    false
                }
            })
            .collect();
        if pairs.is_empty() {
            wrong?;
        }
        if !left_out.is_empty() {
            let names: Vec<&str> = left_out.into_iter().collect();
            note(
                self.quiet,
                &format!("skipped because the scenario does not apply: {}", names.join(", ")),
            );
        }
        let bar = progress::bar(self.quiet, "curves");
        bar.set_length(pairs.len() as u64);
        let found = pairs.par_iter().map(|(entry, situation)| {
            let Situation { place, groups, .. } = **situation;
            let mut curve = self.curve(entry, situation, stop)?.times(groups);
            if !self.over_time {
                curve.points.iter_mut().for_each(|point| point.seconds.clear());
            }
            Some(ReportCurve::of(entry.name(), place, groups, &curve))
        });
        let found: Vec<Option<ReportCurve>> = found.inspect(|_| bar.inc(1)).collect();
        bar.finish_and_clear();
        let missing = found.iter().filter(|curve| curve.is_none()).count();
        Ok((found.into_iter().flatten().collect(), missing))
    }

    fn curve(
        &self,
        entry: &RegisteredLock,
        situation: &Situation<'_>,
        stop: &AtomicBool,
    ) -> Option<LoadCurve> {
        let seeds = self.first_seed..self.first_seed + self.seeds;
        let group_commit = self.batches_syncs(entry, &situation.scenario);
        let scenario = Scenario { group_commit, ..situation.scenario.clone() };
        let point = |offered: u32| {
            let go_on = !stop.load(Ordering::Relaxed);
            go_on.then(|| LoadPoint::of(entry, &scenario, offered, seeds.clone())).flatten()
        };
        if self.rate.is_empty() {
            return LoadCurve::find(LIGHTEST, point);
        }
        let points = self.rate.iter().map(|offered| point(offered / situation.groups));
        Some(LoadCurve { points: points.collect::<Option<_>>()?, knee: None })
    }
}

/// Returns the topology of a scenario, or else the known one that has this place.
fn topology(scenario: &Scenario, place: &str) -> Result<Topology, TopologyError> {
    scenario.network.topology.clone().map_or_else(|| Topology::with_place(place), Ok)
}

/// Reads an earlier report, and checks that it is comparable with `now`, a run of `scenario`.
fn baseline(path: &Path, now: &LoadReport, scenario: &Scenario) -> Result<LoadReport, CliError> {
    let unfit = |why| CliError::unfit("a load report", path, &why);
    let mut earlier = LoadReport::from_json(&read_text(path)?).map_err(unfit)?;
    if let Some(warning) = upgrade::adopt_hash(&mut earlier, scenario) {
        output::tell(&warning);
    }
    let other = |why| CliError::unfit("a comparable baseline", path, &why);
    now.is_comparable(&earlier).map_err(other)?;
    Ok(earlier)
}
