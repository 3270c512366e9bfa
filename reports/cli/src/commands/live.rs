//! `locklab live`: runs built-in locks as local processes.

mod tables;

use crate::error::CliError;
use crate::ignored;
use crate::options::named;
use crate::output::{self, Output, note, story_line};
use crate::stop::on_ctrl_c;
use clap::{Args, value_parser};
use locklab_comparison::suite::Comparison;
use locklab_contract::text::parse_duration;
use locklab_formats::exit::Exit;
use locklab_formats::html;
use locklab_formats::report::{Report, ReportContext, ReportFailure, Seeds};
use locklab_formats::tables::{complaints, once, several};
use locklab_live as host;
use locklab_live::bench::{Cost, measure};
use locklab_live::compared::{Pair, Row, compare, pairs};
use locklab_live::mailbox::Transport;
use locklab_live::soak::soak;
use locklab_live::{LiveError, LiveRun, Options};
use locklab_scenarios::judge::Totals;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::story::{self, ALL_TIME, StoryLine};
use locklab_scenarios::{catalogue, program};
use locklab_text::terminal::{Terminal, TextStyle};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The record of a soak test must fit in memory.
const LONGEST_SOAK: Duration = Duration::from_secs(24 * 3600);

/// Runs a lock as local processes, in real time.
#[derive(Args, Debug)]
pub(crate) struct Live {
    /// Lock to run [default with --all or --bench: every lock]
    #[arg(value_name = "LOCK", required_unless_present_any = ["all", "bench"])]
    protocol: Option<String>,
    /// Built-in scenario name or path to a scenario file [default: `calm`; with --all, every
    /// built-in scenario]
    #[arg(long)]
    scenario: Option<String>,
    /// Number of servers, for locks with a configurable cluster size
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=15))]
    servers: Option<u16>,
    /// Number of clients
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=30))]
    clients: Option<u16>,
    /// How long to inject faults before healing them, overriding the scenario
    #[arg(long = "for", value_name = "TIME", value_parser = parse_duration)]
    lasts: Option<Duration>,
    /// Write a JSON report to FILE
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write an HTML page with the story and timeline of the run to FILE
    #[arg(long, value_name = "FILE", conflicts_with_all = ["all", "bench", "soak"])]
    html: Option<PathBuf>,
    /// Run the built-in scenarios and compare the results with the simulator's predictions
    #[arg(long, conflicts_with_all = ["bench", "json", "servers", "clients", "lasts"])]
    all: bool,
    /// Also write the results of --all to FILE as a Markdown table
    #[arg(long, value_name = "FILE", requires = "all")]
    markdown: Option<PathBuf>,
    /// Measure throughput and latency on this machine, next to the simulated costs
    #[arg(long, conflicts_with_all = ["all", "json", "scenario", "servers", "clients"])]
    bench: bool,
    /// Kill or pause servers every few seconds for the duration of --for
    #[arg(long, conflicts_with_all = ["all", "bench", "scenario"])]
    soak: bool,
    /// Use UDP instead of TCP
    #[arg(long)]
    udp: bool,
    /// Number of parallel runs with --all
    #[arg(long, value_name = "N", default_value_t = 8, requires = "all", value_parser = value_parser!(u16).range(1..=64))]
    jobs: u16,
    /// Print only the verdicts
    #[arg(long, short)]
    quiet: bool,
}

impl Live {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let stop = Arc::new(AtomicBool::new(false));
        on_ctrl_c(&stop)?;
        let program = std::env::current_exe().map_err(|error| {
            CliError::Asked(format!("cannot locate the current executable: {error}"))
        })?;
        let transport = if self.udp { Transport::Udp } else { Transport::Tcp };
        let options = Options {
            program,
            seed: 1,
            traces: true,
            transport,
            direct: false,
            pools_bites: self.soak,
            stop,
        };
        if self.all {
            self.against_the_simulator(&options, terminal)
        } else if self.bench {
            self.measured(&options, terminal)
        } else {
            self.once(&options, terminal)
        }
    }

    fn once(&self, options: &Options, terminal: &Terminal) -> Result<Exit, CliError> {
        let mut calls = ReplayCommands::default();
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let builtin = named::only(protocol)?;
        let scenario = if self.soak {
            if self.lasts.is_some_and(|lasts| lasts > LONGEST_SOAK) {
                return Err(CliError::Asked("a soak test can last at most one day".to_owned()));
            }
            let plain = named::checked(self.set(Scenario::default()), &builtin)?;
            let servers = builtin.build(protocol, &plain).map_err(CliError::asked)?.servers();
            self.set(soak(servers, self.lasts.unwrap_or(Duration::from_secs(600)), options.seed))
        } else {
            let mut scenario = named::scenario(self.called(), &builtin, &mut calls)?;
            if let (Some(_), [lock]) = (calls.path(&scenario.name), builtin.entries()) {
                scenario = scenario.effective_for(lock.description());
            }
            // `--servers` also overrides the scenario's settings for a single lock.
            for lock in builtin.entries().iter().filter(|_| self.servers.is_some()) {
                scenario.lock.unset_everywhere(lock.description().servers_key);
            }
            self.set(scenario)
        };
        let scenario = named::checked(scenario, &builtin)?;
        let lock = builtin.build(protocol, &scenario).map_err(CliError::asked)?;
        let erased = builtin.erased(protocol, &scenario).map_err(CliError::asked)?;
        named::meets(&scenario, lock.as_ref())?;
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let page_file = self.html.as_deref().map(Output::at).transpose()?;
        let heal = story::span(scenario.heal_at);
        let settle = story::span(scenario.settle);
        let said = format!("this run takes {heal}, plus up to {settle} for recovery");
        note(self.quiet, &said);
        let options = Options { traces: !self.soak, ..options.clone() };
        let run = host::run(&erased, &scenario, &options).map_err(cli_error)?;
        let scenario = run.as_it_was(&scenario);
        let story = story::excerpt(&run.outcome, ALL_TIME);
        if let Some(page) = page_file {
            let told = ReportFailure::of(
                &run.outcome,
                &story,
                protocol,
                &scenario.name,
                self.command(&calls),
            );
            let text = html::run(&told, "live", &[&scenario.about, &scenario.source], None);
            page.write(|file| file.write_all(text.as_bytes()));
        }
        let found =
            Comparison::of_one_run(lock.as_ref(), &scenario, &Totals::of(run.outcome.clone()));
        let registry = &builtin;
        let scenarios = std::slice::from_ref(&scenario);
        let seeds = Seeds::all(options.seed, 1);
        let ran = ReportContext { registry, scenarios, seeds, calls: &calls };
        let mut report = Report::of(&found, &ran).of_processes(&self.command(&calls));
        report.recorded_gaps = ignored::gaps();
        output::print(&self.page(&run, &story, &scenario, &report, terminal));
        if let Some(json) = json {
            json.write(|file| file.write_all(report.to_json().as_bytes()));
        }
        Ok(if run.interrupted { Exit::Stopped } else { Exit::of_one_run(&report) })
    }

    /// The name of the scenario on the command line.
    fn called(&self) -> &str {
        self.scenario.as_deref().unwrap_or("calm")
    }

    /// The command that repeats this run.
    fn command(&self, calls: &ReplayCommands) -> String {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let mut command = if self.soak {
            format!("{} live {protocol} --soak", program::call())
        } else {
            calls.live(self.called(), protocol)
        };
        for (option, number) in [("--servers", self.servers), ("--clients", self.clients)] {
            if let Some(number) = number {
                command += &format!(" {option} {number}");
            }
        }
        if self.udp {
            command += " --udp";
        }
        if let Some(lasts) = self.lasts {
            command += &format!(" --for {}ms", lasts.as_millis());
        }
        command
    }

    /// Applies `--servers`, `--clients` and `--for`.
    fn set(&self, mut scenario: Scenario) -> Scenario {
        if let Some(servers) = self.servers {
            scenario.servers = Some(usize::from(servers));
        }
        if let Some(clients) = self.clients {
            scenario.clients = usize::from(clients);
        }
        if let Some(lasts) = self.lasts {
            scenario.heal_at = lasts;
        }
        scenario
    }

    fn page(
        &self,
        run: &LiveRun,
        story: &[StoryLine],
        scenario: &Scenario,
        report: &Report,
        terminal: &Terminal,
    ) -> String {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let title = format!("{protocol} in {}, live", scenario.name);
        let mut page = format!("{}\n\n", terminal.paint(TextStyle::Bold, &title));
        if !self.quiet && !self.soak {
            for line in story {
                page += &story_line(line, terminal);
            }
            page.push('\n');
        }
        if self.soak {
            page += &several(report, terminal);
            page += &format!("\n{}", tables::injected(&run.strikes));
        } else {
            page += &once(&run.outcome, report, terminal, !self.quiet);
        }
        page.extend(report.measures.iter().map(tables::costs));
        for emulated in &run.emulated {
            page += &format!("emulated faults: {emulated}\n");
        }
        for said in &run.notes {
            page += &format!("note: {said}\n");
        }
        page + &complaints(report, terminal)
    }

    fn against_the_simulator(
        &self,
        options: &Options,
        terminal: &Terminal,
    ) -> Result<Exit, CliError> {
        let locks = named::protocols(self.protocol.as_slice())?;
        let mut calls = ReplayCommands::default();
        let scenarios = match &self.scenario {
            None => catalogue::all(),
            Some(one) => vec![named::scenario(one, &locks, &mut calls)?],
        };
        let markdown = self.markdown.as_deref().map(Output::at).transpose()?;
        // The user may have typed an alias.
        let protocol = self.protocol.as_ref().and(locks.names().first().copied());
        let pairs: Vec<Pair> = pairs(&scenarios, protocol);
        let options = Options { traces: false, ..options.clone() };
        let total = pairs.len();
        let told = |done: usize, pair: &Pair| {
            note(
                self.quiet,
                &format!("{done} of {total}: {} in {}", pair.protocol, pair.scenario.name),
            );
        };
        let rows: Vec<Row> = compare(&pairs, usize::from(self.jobs), &options, &told);
        if let Some(markdown) = markdown {
            let text = tables::compared_in_markdown(&rows);
            markdown.write(|file| file.write_all(text.as_bytes()));
        }
        output::print(&tables::compared(&rows, terminal));
        let differs = rows.iter().any(|row| !row.differences().is_empty() || row.failed.is_some());
        Ok(if options.stop.load(Ordering::Relaxed) {
            Exit::Stopped
        } else if differs {
            Exit::Broken
        } else {
            Exit::Fine
        })
    }

    fn measured(&self, options: &Options, terminal: &Terminal) -> Result<Exit, CliError> {
        let names: Vec<String> = self.protocol.iter().cloned().collect();
        let chosen = named::protocols(&names)?;
        let lasts = self.lasts.unwrap_or(Duration::from_secs(5));
        let mut costs: Vec<Cost> = Vec::new();
        for name in chosen.names() {
            note(self.quiet, name);
            for clients in [1, 4] {
                costs.push(measure(name, clients, lasts, options).map_err(cli_error)?);
            }
            if options.stop.load(Ordering::Relaxed) {
                return Ok(Exit::Stopped);
            }
        }
        output::print(&tables::measured(&costs, terminal));
        Ok(Exit::Fine)
    }
}

fn cli_error(error: LiveError) -> CliError {
    CliError::Asked(error.to_string())
}
