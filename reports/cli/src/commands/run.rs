//! `locklab run`: one lock in one scenario, with its story.

mod cell;
mod printed_story;

#[cfg(unix)]
use super::test::scenario::ScriptedFile;
use crate::error::CliError;
use crate::ignored;
use crate::options::deployment::{self, DeploymentOptions};
use crate::options::jobs::Jobs;
use crate::options::named;
use crate::options::named::library::LibraryOptions;
use crate::options::overrides::{OverrideOptions, fits_locks};
use crate::options::require::Require;
use crate::options::run_budget::BudgetOptions;
use crate::output::{self, Output, heading, note};
use crate::runs::run_all;
use crate::stop::stop_runs_on_ctrl_c;
use clap::builder::PossibleValuesParser;
use clap::{Args, value_parser};
use locklab_comparison::suite::Comparison;
use locklab_contract::contract::{Fencing, Guarantee};
use locklab_contract::goal::Goal;
use locklab_contract::text::parse_duration;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_formats::exit::Exit;
use locklab_formats::html;
use locklab_formats::report::{Report, ReportContext, ReportFailure, ReportVerdict, Seeds};
use locklab_formats::tables::{complaints, once, progress, several};
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::judge::Totals;
use locklab_scenarios::promise::violated_assumption;
use locklab_scenarios::recorded_run::{RecordedRun, RepeatableRun};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::story::{self, ALL_TIME, StoryLine};
use locklab_scenarios::trace;
use locklab_sim::{Recording, RunOutcome};
use locklab_text::terminal::Terminal;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Runs one scenario with one lock.
#[derive(Args, Debug)]
pub(crate) struct Run {
    /// Built-in scenario name, path to a scenario file, or a row in the table of `compare`
    scenario: String,
    /// Lock to run, optionally with settings, as in `raft:servers=3,lease=30s`
    #[arg(value_name = "LOCK", required_unless_present_any = ["protocol", "adapter"], conflicts_with_all = ["protocol", "adapter"])]
    lock: Option<String>,
    /// Same as the LOCK argument
    #[arg(long, value_name = "LOCK", conflicts_with = "adapter")]
    protocol: Option<String>,
    #[command(flatten)]
    library: LibraryOptions,
    /// Random seed [default: 1]
    #[arg(long, value_name = "K", conflicts_with = "seeds")]
    seed: Option<u64>,
    /// Run seeds 1 to N and show the first run with a violation, preferring unexpected violations
    /// to expected ones
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..=1_000_000))]
    seeds: Option<u64>,
    /// Show the first run that violates this guarantee; requires --seeds
    #[arg(long, value_name = "GUARANTEE", requires = "seeds", value_parser = guarantees())]
    guarantee: Option<String>,
    #[command(flatten)]
    require: Require,
    /// If the linearizability check reaches its step limit, retry it with FACTOR times as many
    /// steps; 1 means no retry
    #[arg(long, value_name = "FACTOR", default_value_t = 1, value_parser = value_parser!(u32).range(1..=1000))]
    budget: u32,
    #[command(flatten)]
    run_budget: BudgetOptions,
    /// Write the full trace to FILE as JSON Lines
    #[arg(long, value_name = "FILE", conflicts_with = "seeds")]
    trace: Option<PathBuf>,
    /// Write a JSON report to FILE
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write an HTML page with the story and timeline of the run to FILE
    #[arg(long, value_name = "FILE", conflicts_with = "seeds")]
    html: Option<PathBuf>,
    /// Show every event, message and timer
    #[arg(long)]
    everything: bool,
    /// Omit events before this simulated time from the story, trace and HTML page
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    from: Option<Duration>,
    /// Omit events after this simulated time
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    to: Option<Duration>,
    #[command(flatten)]
    pub(super) jobs: Jobs,
    /// Print only the verdicts
    #[arg(long, short)]
    quiet: bool,
    #[command(flatten)]
    deployment: DeploymentOptions,
    #[command(flatten)]
    numbers: OverrideOptions,
}

fn guarantees() -> PossibleValuesParser {
    PossibleValuesParser::new(Guarantee::ALL.into_iter().map(Guarantee::name))
}

/// The titles of the two runs on an HTML page.
const UNFENCED: &str = "Without fencing";
const FENCED: &str = "With fencing: the storage rejects stale tokens";

struct Files {
    trace: Option<Output>,
    html: Option<Output>,
    json: Option<Output>,
}

impl Files {
    fn write_json(&self, report: &Report) {
        if let Some(json) = &self.json {
            let text = report.to_json();
            json.write(|file| file.write_all(text.as_bytes()));
        }
    }
}

/// The lock and the scenario of a run.
struct Pair<'a> {
    registry: &'a Registry,
    /// The name of the lock as the user gave it, which may be an alias.
    name: &'a str,
    lock: &'a dyn AnyLock,
    scenario: &'a Scenario,
    calls: &'a ReplayCommands,
    /// The period that the story covers.
    within: RangeInclusive<Time>,
}

impl Pair<'_> {
    fn report(&self, found: &Comparison, seeds: Seeds) -> Report {
        let scenarios = std::slice::from_ref(self.scenario);
        let registry = self.registry;
        let calls = self.calls;
        let report = Report::of(found, &ReportContext { registry, scenarios, seeds, calls });
        Report { recorded_gaps: ignored::gaps(), ..report }
    }
}

impl Run {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        #[cfg(not(unix))]
        let options = Default::default();
        #[cfg(unix)]
        let options = match (ScriptedFile::load(&self.scenario)?, self.unscripted_option()) {
            (Some(file), None) => return file.run(&self.library, self.quiet, terminal),
            (Some(ScriptedFile::Application(_)), Some(option)) => {
                return Err(CliError::Asked(format!(
                    "{option} does not apply to a file with `application`, which has its own seed \
                     and runs with `--adapter PATH`"
                )));
            }
            (Some(ScriptedFile::Library(artifact)), Some(_)) => artifact.options,
            (None, _) => Default::default(),
        };
        let mut calls = ReplayCommands::default();
        let named = self.lock.as_deref().or(self.protocol.as_deref());
        if let Some(lock) = &self.lock {
            named::check_order(&self.scenario, lock)?;
        }
        let registry = self.library.select_one(named, options)?;
        let registry = registry.with_budget(self.budget).within(self.run_budget.budget());
        let numbers = self.numbers.numbers();
        // A replay has the options of the comparison that printed it, which need not affect each run.
        let is_replay = self.seed.is_some() || self.row().is_some();
        if !is_replay {
            fits_locks(&numbers, &registry)?;
        }
        let registry = self.deployment.deploy_with_any_lease(registry, numbers, self.usage())?;
        let Some((scenario, seed)) = self.select_run(&registry, terminal)? else {
            return Ok(Exit::Fine);
        };
        let scenario = named::scenario(&scenario, &registry, &mut calls)?;
        let scenario = self.require.for_scenarios()?.apply(scenario);
        let scenario = match is_replay {
            true => deployment::put_into_replay(scenario, &registry, &mut calls)?,
            false => deployment::put_into(vec![scenario], &registry, &mut calls)?.remove(0),
        };
        self.run_budget.add_to(&mut calls);
        let name = named.unwrap_or(registry.entries()[0].name());
        let lock = registry.entries()[0].build(&scenario);
        named::meets(&scenario, lock.as_ref())?;
        let within = self.within()?;
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let trace = self.trace.as_deref().map(Output::at).transpose()?;
        let html = self.html.as_deref().map(Output::at).transpose()?;
        let files = Files { trace, html, json };
        let registry = &registry;
        let lock = lock.as_ref();
        let scenario = &scenario;
        let calls = &calls;
        let pair = Pair { registry, name, lock, scenario, calls, within };
        let exit = match self.seeds {
            None => self.once(&pair, seed, &files, terminal),
            Some(seeds) => self.several(&pair, seeds, &files, terminal),
        }?;
        for note in named::product_notes::notes(&registry.entries()[0], Some(scenario)) {
            output::print(&format!("{}\n", terminal.wrap(&note, 2)));
        }
        Ok(exit)
    }

    /// Returns true if the options select anything but the default seed.
    fn has_own_seeds(&self) -> bool {
        self.seed.is_some_and(|seed| seed != 1) || self.seeds.is_some()
    }

    /// An argument that was given, and that the short form of a scripted run cannot honour.
    #[cfg(unix)]
    fn unscripted_option(&self) -> Option<&'static str> {
        let given = [
            (self.lock.is_some() || self.protocol.is_some(), "a built-in lock"),
            (self.has_own_seeds(), "`--seed` or `--seeds`"),
            (self.trace.is_some() || self.json.is_some() || self.html.is_some(), "an output file"),
            (
                self.everything || self.from.or(self.to).is_some(),
                "`--everything`, `--from` or `--to`",
            ),
            (self.numbers.is_given() || self.deployment.is_given(), "a scenario override"),
            (!self.require.for_test().is_ok_and(<[_]>::is_empty), "`--require`"),
        ];
        given.into_iter().find_map(|(is_given, name)| is_given.then_some(name))
    }

    /// The period that the story covers.
    fn within(&self) -> Result<RangeInclusive<Time>, CliError> {
        let at = |time: Duration| Time::ZERO + time;
        let from = self.from.map_or(*ALL_TIME.start(), at);
        let to = self.to.map_or(*ALL_TIME.end(), at);
        if from > to {
            return Err(CliError::Asked(format!("--from ({from}) is later than --to ({to})")));
        }
        Ok(from..=to)
    }

    fn once(
        &self,
        pair: &Pair<'_>,
        seed: u64,
        files: &Files,
        terminal: &Terminal,
    ) -> Result<Exit, CliError> {
        let Pair { lock, scenario, calls, within, .. } = pair;
        let stop = Arc::new(AtomicBool::new(false));
        stop_runs_on_ctrl_c(&stop)?;
        let is_stopped = || stop.load(Ordering::Relaxed);
        let play = |record: Recording<'_>| lock.run(scenario, seed, record);
        let run = match () {
            () if files.trace.is_some() || files.html.is_some() => RepeatableRun::new(play),
            () if self.quiet => RepeatableRun::untraced(play),
            () if self.everything => RepeatableRun::new(play),
            () => RepeatableRun::for_story(play),
        };
        if let Some(trace) = files.trace.as_ref().filter(|_| !is_stopped()) {
            trace.write_unless(&is_stopped, |mut file| trace::write(&run, within, &mut file));
        }
        let story = self.story(&run, pair, files.html.is_some());
        if let Some(html) = files.html.as_ref().filter(|_| !is_stopped()) {
            let replay = calls.replay(&scenario.name, pair.name, seed);
            let told = ReportFailure::of(&run, &story, pair.name, &scenario.name, replay);
            let which = format!("seed {seed}");
            let other = Self::with_other_fence(pair, run.outcome());
            let beside = other.as_ref().map(|other| match scenario.fencing {
                Fencing::None => [(UNFENCED, &told), (FENCED, other)],
                Fencing::Writes | Fencing::ReadsAndWrites => [(FENCED, &told), (UNFENCED, other)],
            });
            let text = html::run(&told, &which, &[&scenario.about, &scenario.source], beside);
            html.write_unless(&is_stopped, |file| file.write_all(text.as_bytes()));
        }
        let outcome = run.outcome();
        let totals = Totals::examined(*lock, scenario, outcome.clone());
        let found = Comparison::of_one_run(*lock, scenario, &totals);
        let report = pair.report(&found, Seeds::all(seed, 1));
        files.write_json(&report);
        if is_stopped() {
            note(false, "interrupted; the story and any remaining output files were not written");
        } else {
            self.print_story(&run, &story, pair, terminal);
        }
        let mut verdicts = once(outcome, &report, terminal, !self.quiet);
        if named::library::is_library(pair.name) {
            let broken = outcome.verdicts.iter().filter(|(_, verdict)| verdict.is_broken());
            for (&guarantee, _) in broken {
                if let Some(why) = violated_assumption(&lock.promises(), guarantee, scenario) {
                    verdicts += &format!("note: {guarantee} assumes that {why}\n");
                }
            }
        }
        verdicts += &complaints(&report, terminal);
        let exit = Exit::of_one_run(&report);
        if exit == Exit::Undecided
            && report.recorded_gaps.is_empty()
            && outcome.hits.iter().all(|effect| effect.count > 0)
        {
            verdicts += "This run is inconclusive (exit code 3). Another seed may give a clear result; try `--seeds 20`.\n";
        }
        output::print(&verdicts);
        Ok(if is_stopped() { Exit::Stopped } else { exit })
    }

    /// Repeats the run with fencing switched on or off; `None` if that could change nothing.
    fn with_other_fence(pair: &Pair<'_>, outcome: &RunOutcome) -> Option<ReportFailure> {
        let (protocol, name) = (pair.name, pair.scenario.name.as_str());
        let fencing = match pair.scenario.fencing {
            Fencing::None => Fencing::ReadsAndWrites,
            Fencing::Writes | Fencing::ReadsAndWrites => Fencing::None,
        };
        let other = pair.scenario.clone().fencing(fencing);
        let may_differ = outcome.goals.contains(&Goal::StaleRejected)
            || outcome.verdicts.values().any(Verdict::is_broken);
        (may_differ && pair.lock.semantics().fenced && pair.scenario.script.is_none()).then(|| {
            let run = RepeatableRun::new(|record| pair.lock.run(&other, outcome.seed, record));
            let story = story::excerpt(&run, pair.within.clone());
            ReportFailure::of(&run, &story, protocol, name, String::new())
        })
    }

    fn several(
        &self,
        pair: &Pair<'_>,
        count: u64,
        files: &Files,
        terminal: &Terminal,
    ) -> Result<Exit, CliError> {
        let Pair { registry, lock, scenario, calls, .. } = pair;
        let found =
            run_all(registry, std::slice::from_ref(scenario), Seeds::all(1, count), self.quiet)?;
        let report = pair.report(&found, Seeds::all(1, count));
        files.write_json(&report);
        let seeds = if count == 1 { "seed 1".to_owned() } else { format!("seeds 1 to {count}") };
        let title = format!("{} in {}, {seeds}", pair.name, scenario.name);
        let mut page = heading(terminal, &title);
        if let Some(partial) = report.partial {
            page += &format!("{}\n\n", terminal.wrap(&progress(partial, &report), 0));
        }
        page += &several(&report, terminal);
        page += &complaints(&report, terminal);
        output::print(&page);
        let held = |name| {
            report
                .sampled()
                .any(|cell| cell.guarantee == name && cell.verdict == ReportVerdict::Held)
        };
        match self.first_broken(&report) {
            Some(seed) => {
                let run = RepeatableRun::new(|record| lock.run(scenario, seed, record));
                output::print("\n");
                self.print_story(&run, &self.story(&run, pair, false), pair, terminal);
                let replay = calls.replay(&scenario.name, pair.name, seed);
                output::print(&format!("{replay}\n"));
            }
            None if self.guarantee.as_deref().is_some_and(|asked| !held(asked))
                && report.partial.is_none() =>
            {
                note(
                    false,
                    "the guarantee given to `--guarantee` was not exercised or not decided in \
                     these runs",
                );
                return Ok(Exit::of(&report).max(Exit::Undecided));
            }
            None => {
                let what = self
                    .guarantee
                    .as_deref()
                    .map_or("no guarantee was violated".to_owned(), |name| {
                        format!("{name} was not violated in these runs")
                    });
                note(self.quiet, &format!("{what}, so there is no failing run to show"));
            }
        }
        Ok(if report.partial.is_some() { Exit::Stopped } else { Exit::of(&report) })
    }

    /// Returns the first seed that violates `--guarantee`, or any guarantee without it. Unexpected
    /// violations come first.
    fn first_broken(&self, report: &Report) -> Option<u64> {
        let asked = |name: &str| self.guarantee.as_ref().is_none_or(|asked| asked == name);
        let cells = report.sampled().filter(|cell| asked(&cell.guarantee));
        let broken = cells.filter_map(|cell| Some((!cell.is_alarm(), cell.first_broken_seed?)));
        broken.min().map(|(_, seed)| seed)
    }

    /// Returns the short story of a run, or nothing if no output needs it.
    fn story(&self, run: &dyn RecordedRun, pair: &Pair<'_>, is_wanted: bool) -> Vec<StoryLine> {
        if !is_wanted && (self.quiet || self.everything) {
            return Vec::new();
        }
        story::excerpt(run, pair.within.clone())
    }
}
