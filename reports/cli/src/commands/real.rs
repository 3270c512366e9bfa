//! `locklab real`: tests third-party lock libraries.

mod list;
mod results;

use crate::error::CliError;
use crate::options::adapter::{self, AdapterOptions, lease};
use crate::options::named;
use crate::options::require::Require;
use crate::output::report_files::OutputFiles;
use crate::output::{self, Output, note};
use crate::stop::on_ctrl_c;
use clap::{Args, value_parser};
use locklab_contract::text::parse_duration;
use locklab_formats::exit::Exit;
use locklab_real as host;
use locklab_real::series::{MadeRun, RealTask, run_all};
use locklab_real::{Adapter, RealOptions, Recipe, Site, scaled};
use locklab_scenarios::catalogue::FOR_LIBRARIES;
use locklab_scenarios::program;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::{LEASE, Scenario, place_of_setting};
use locklab_text::terminal::Terminal;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The scenarios for an adapter's other servers.
const OTHER_SERVER_SCENARIOS: [&str; 3] = ["calm", "leader-gone", "leader-gone-unreplicated"];

/// Tests a lock library on real servers under injected faults.
#[derive(Args, Debug)]
pub(crate) struct Real {
    /// A shipped adapter (see `--list`), or the path to an adapter directory or executable
    #[arg(required_unless_present_any = ["all", "list"])]
    adapter: Option<String>,
    /// Server configuration: a built-in name (see `--list`) or a path [default: the
    /// first that the adapter lists]
    #[arg(long, value_name = "CONFIG")]
    server: Option<String>,
    /// Built-in scenario name or path to a scenario file (repeatable) [default: faults that are
    /// common in production]
    #[arg(long = "scenario", value_name = "SCENARIO")]
    scenarios: Vec<String>,
    /// How long to inject faults before healing them, overriding the scenario
    #[arg(long = "for", value_name = "TIME", value_parser = parse_duration)]
    lasts: Option<Duration>,
    /// Lease duration; the scenario's other durations are scaled in proportion, but --for is not
    #[arg(long, value_name = "TIME", value_parser = lease)]
    lease: Option<Duration>,
    /// Number of runs per scenario. Runs on real servers are not deterministic, so results are
    /// reported as counts
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u64).range(1..=100_000))]
    repeat: u64,
    #[command(flatten)]
    options: AdapterOptions,
    #[command(flatten)]
    require: Require,
    /// Test every installed adapter on each of its servers
    #[arg(long, conflicts_with_all = ["adapter", "server"])]
    all: bool,
    /// List adapters and servers, and show which are installed
    #[arg(long, conflicts_with_all = ["adapter", "server", "all"])]
    list: bool,
    /// Number of parallel runs
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = value_parser!(u16).range(1..=64))]
    jobs: u16,
    /// Write a JSON report to FILE
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    #[command(flatten)]
    outputs: OutputFiles,
    /// Print only the verdicts
    #[arg(long, short)]
    quiet: bool,
}

impl Real {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let program = std::env::current_exe().map_err(|error| {
            CliError::Asked(format!("cannot locate the current executable: {error}"))
        })?;
        let site = Site::new(&program).map_err(CliError::asked)?;
        if self.list {
            output::print(&list::listed(&site, terminal));
            return Ok(Exit::Fine);
        }
        let stop = Arc::new(AtomicBool::new(false));
        let options = RealOptions { traces: true, options: self.options.to_map(), stop };
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let outputs = self.outputs.open()?;
        let (tasks, skipped) = self.tasks(&site)?;
        skipped.iter().for_each(|one| note(self.quiet, one));
        if tasks.is_empty() {
            return Err(CliError::Asked(
                "no adapter is installed together with its servers".to_owned(),
            ));
        }
        on_ctrl_c(&options.stop)?;
        let total = tasks.len();
        let told = |done: usize, (task, result): &MadeRun| {
            let name = host::name_of(&task.adapter, &task.recipe);
            let failed = result.as_ref().err().map_or("", |_| ": failed");
            note(
                self.quiet,
                &format!("{done} of {total}: {name} in {}{failed}", task.scenario.name),
            );
        };
        let runs = run_all(&site, &tasks, usize::from(self.jobs), &options, &told);
        let missing = total - runs.len();
        if missing > 0 {
            note(false, &format!("interrupted with {missing} of {total} runs remaining"));
        }
        let results = results::Results::of(&runs, &tasks, self);
        if let Some(json) = json {
            json.write(|file| file.write_all(results.report.to_json().as_bytes()));
        }
        if outputs.wants().0 {
            outputs.write(&results.report, &results.failed);
        }
        output::print(&results.page(terminal, self.quiet));
        let exit = if options.stop.load(Ordering::Relaxed) { Exit::Stopped } else { Exit::Fine };
        Ok(exit.max(results.exit()))
    }

    /// The runs, and a note for each adapter or server that is skipped because it is not installed.
    fn tasks(&self, site: &Site) -> Result<(Vec<RealTask>, Vec<String>), CliError> {
        let mut skipped = Vec::new();
        let mut tasks = Vec::new();
        let required = self.require.for_scenarios()?;
        let asked = self.scenarios.iter().map(|name| Self::asked_for(name));
        let asked = asked.collect::<Result<Vec<_>, _>>()?;
        let adapters = match &self.adapter {
            Some(name) => vec![host::adapter(name).map_err(CliError::asked)?],
            None => host::adapters(),
        };
        // Report a misspelled server even if the adapter is not installed.
        self.server.as_deref().map(host::recipe).transpose().map_err(CliError::asked)?;
        for adapter in adapters {
            if let Some(why) = site.why_not(&adapter) {
                skipped.push(format!("skipped: {} ({why})", adapter.about.name));
                continue;
            }
            let adapter = Arc::new(adapter);
            for (recipe, scenarios) in self.servers(&adapter, &asked)? {
                if let Some(why) = recipe.why_not() {
                    skipped.push(format!(
                        "skipped: {} on {} ({why})",
                        adapter.about.name, recipe.name
                    ));
                    continue;
                }
                for name in
                    [&adapter.about.simulated_as, &recipe.simulated_as].into_iter().flatten()
                {
                    program::locks().entry(name).map_err(CliError::asked)?;
                }
                let recipe = Arc::new(recipe);
                for scenario in scenarios.into_iter().map(|one| required.apply(one)) {
                    let scaled = Arc::new(self.scaled_to_lease(&scenario, &adapter)?);
                    let scenario = Arc::new(scenario);
                    let adapter = &adapter;
                    let recipe = &recipe;
                    tasks.extend((1..=self.repeat).map(|number| RealTask {
                        adapter: adapter.clone(),
                        recipe: recipe.clone(),
                        scenario: scenario.clone(),
                        scaled: scaled.clone(),
                        number,
                    }));
                }
            }
        }
        if let (true, Some(why)) = (tasks.is_empty() && self.adapter.is_some(), skipped.first()) {
            return Err(CliError::Asked(format!("nothing to run; {why}")));
        }
        Ok((tasks, skipped))
    }

    /// Returns the servers of an adapter, each with the `asked` scenarios or else the default ones.
    fn servers(
        &self,
        adapter: &Adapter,
        asked: &[Scenario],
    ) -> Result<Vec<(Recipe, Vec<Scenario>)>, CliError> {
        let usual = adapter.about.servers.iter().map(String::as_str);
        let names: Vec<&str> = match &self.server {
            Some(name) => vec![name],
            None if self.all => usual.collect(),
            None => usual.take(1).collect(),
        };
        let mut all = Vec::new();
        for (position, name) in names.into_iter().enumerate() {
            let recipe = host::recipe(name).map_err(CliError::asked)?;
            if let Some(warning) = adapter.server_warning(&recipe) {
                output::tell(&format!("warning: {warning}"));
            }
            for scenario in asked {
                let mut faults = scenario.faults.iter();
                if let Some(why) = faults.find_map(|fault| host::unsupported_fault(fault, &recipe))
                {
                    return Err(CliError::Asked(format!("scenario `{}`: {why}", scenario.name)));
                }
            }
            let usual: &[&str] =
                if position == 0 { &FOR_LIBRARIES } else { &OTHER_SERVER_SCENARIOS };
            let is_known_to = |name: &&str| match *name {
                "leader-gone" => recipe.fails_over(),
                "leader-gone-unreplicated" => recipe.fails_over() && recipe.has_links(),
                "operator-flush" => recipe.can_be_flushed(),
                _ => true,
            };
            let usual = usual.iter().copied().filter(is_known_to).map(|name| self.scenario(name));
            let scenarios =
                if asked.is_empty() { usual.collect::<Result<_, _>>()? } else { asked.to_vec() };
            all.push((recipe, scenarios));
        }
        Ok(all)
    }

    fn scenario(&self, name: &str) -> Result<Scenario, CliError> {
        match host::scenario(name) {
            Some(found) => Ok(found),
            None => named::scenario_for_real_locks(name, &mut ReplayCommands::default()),
        }
    }

    /// Reads a scenario from `--scenario`. The only setting of a real lock is its lease, so any
    /// other is an error in a file's `[lock]` table, and gets a warning elsewhere.
    fn asked_for(name: &str) -> Result<Scenario, CliError> {
        let mut calls = ReplayCommands::default();
        let scenario = host::scenario(name)
            .map_or_else(|| named::scenario_for_real_locks(name, &mut calls), Ok)?;
        if scenario.workload.reads > 0 {
            return Err(CliError::Asked(format!(
                "scenario `{}` has readers, but `real` takes only exclusive locks\nhelp: `{} test` \
                 exercises the modes of an adapter that declares them",
                scenario.name,
                program::call()
            )));
        }
        let is_file = calls.path(&scenario.name).is_some();
        let place = |key, tables: &[&str]| match is_file {
            true => place_of_setting(Path::new(name), key, &|table| tables.contains(&table)),
            false => name.to_owned(),
        };
        let for_all = scenario.lock.keys_for_all().filter(|key| *key != LEASE);
        for key in scenario.servers.map(|_| "servers").into_iter().chain(for_all) {
            let why =
                format!("{}: `{key}` has no effect on a real lock", place(key, &["", "lock"]));
            if is_file {
                let help = "remove it; use `--server` to select the servers and `--option` to configure \
                     the adapter";
                return Err(CliError::Asked(format!("{why}\nhelp: {help}")));
            }
            output::tell(&format!("warning: {why}"));
        }
        for (table, key) in scenario.lock.keys_for_some() {
            let place = place(key, &[table]);
            output::tell(&format!(
                "warning: {place}: `{key}` of `[lock.{table}]` has no effect on a real lock"
            ));
        }
        Ok(scenario)
    }

    fn scaled_to_lease(
        &self,
        scenario: &Scenario,
        adapter: &Adapter,
    ) -> Result<Scenario, CliError> {
        let lease = self.lease.unwrap_or(adapter.about.lease);
        let mut scenario = scaled(scenario, lease).map_err(CliError::asked)?;
        if let Some(lasts) = self.lasts {
            scenario.heal_at = lasts;
        }
        Ok(scenario)
    }

    /// The command that runs a lock in a scenario again.
    fn command(&self, adapter: &Adapter, recipe: &Recipe, scenario: &str) -> String {
        let name = self.adapter.as_deref().unwrap_or(&adapter.about.name);
        let mut command = format!("{} real {name}", program::call());
        if adapter.about.servers.first() != Some(&recipe.name) {
            command += &format!(" --server {}", self.server.as_deref().unwrap_or(&recipe.name));
        }
        // A scenario file is named by its path.
        let is_it = |called: &&String| self.scenario(called).is_ok_and(|one| one.name == scenario);
        let called = self.scenarios.iter().find(is_it).map_or(scenario, String::as_str);
        command += &format!(" --scenario {called}");
        command += &adapter::arguments(&self.options.to_map());
        for (option, time) in [("lease", self.lease), ("for", self.lasts)] {
            if let Some(time) = time {
                command += &format!(" --{option} {}ms", time.as_millis());
            }
        }
        format!("{command} --repeat {}", self.repeat.max(10))
    }
}
