//! The results of real runs: a report, and a table that compares them with the simulator.

use super::Real;
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use locklab_driver::RealError;
use locklab_formats::exit::Exit;
use locklab_formats::report::{Report, ReportCell, ReportContext, ReportFailure, Seeds};
use locklab_formats::tables::{complaints, painted, progress};
use locklab_real::series::{MadeRun, RealTask, pooled, predicted, simulated_as};
use locklab_real::{FENCED, RealRun, UNFENCED, name_of};
use locklab_scenarios::gap::Gap;
use locklab_scenarios::judge::Cell;
use locklab_scenarios::promise;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::story::{self, ALL_TIME};
use locklab_sim::RunOutcome;
use locklab_text::terminal::{Terminal, TextStyle, percent};
use std::collections::{BTreeMap, BTreeSet};

/// The closest built-in lock, and its results if the scenario can be simulated.
type Prediction = (String, Option<Vec<Cell>>);

/// The maximum number of commands to print.
const SHOWN: usize = 5;

/// The guarantees whose violations clients can observe. Only these are compared with the simulator.
const SEEN_FROM_OUTSIDE: [&str; 3] = ["mutual-exclusion", "no-lost-update", "progress"];

/// The results of real runs.
pub(super) struct Results {
    pub(super) report: Report,
    /// The prediction of the simulator for each lock in each scenario.
    predicted: BTreeMap<(String, String), Prediction>,
    /// The versions of each lock and its servers, by its name.
    versions: BTreeMap<String, String>,
    notes: BTreeSet<String>,
    pub(super) failed: Vec<String>,
    /// True if an adapter ran on servers that its promises do not cover.
    is_elsewhere: bool,
    /// By lock, whether any client was granted it.
    was_granted: BTreeMap<String, bool>,
}

impl Results {
    /// Collects the finished `runs`. `tasks` also has those that were interrupted.
    pub(super) fn of(runs: &[MadeRun], tasks: &[RealTask], command: &Real) -> Self {
        let results = pooled(tasks, runs);
        let calls = ReplayCommands::default();
        let registry = results.registry();
        let count = tasks.iter().map(|task| task.number).max().unwrap_or(1);
        let seeds = Seeds::all(1, count);
        let scenarios = results.scenarios();
        let ran = ReportContext { registry: &registry, scenarios, seeds, calls: &calls };
        let mut report = Report::of(&results.comparison(), &ran).of_processes("");
        let mut all = Self {
            predicted: BTreeMap::new(),
            versions: BTreeMap::new(),
            notes: BTreeSet::new(),
            failed: Vec::new(),
            is_elsewhere: false,
            was_granted: BTreeMap::new(),
            report: report.clone(),
        };
        let mut told = BTreeSet::new();
        for (task, run) in runs {
            let name = name_of(&task.adapter, &task.recipe);
            let again = command.command(&task.adapter, &task.recipe, &task.scenario.name);
            if !task.adapter.about.promises.is_empty() && !task.adapter.is_for(&task.recipe) {
                all.is_elsewhere = true;
                all.notes.insert(format!(
                    "{name}: the adapter's written promises do not apply to these servers; add \
                     \"{}\" to `servers` in adapter.toml to apply them",
                    task.recipe.called
                ));
            }
            match run {
                Err(RealError::Stopped) => {}
                Err(error) => all.failed.push(format!("{name} in {}: {error}", task.scenario.name)),
                Ok(run) => {
                    all.record_run(name, task, run);
                    for (scenario, outcome) in &run.outcomes {
                        let pair = (name.to_owned(), scenario.name.clone());
                        all.predict(&pair, task, scenario);
                        let cells = report.cells.iter_mut();
                        for cell in cells.filter(|cell| is_of(cell, &pair)) {
                            cell.replay = cell.first_broken_seed.map(|_| again.clone());
                        }
                        all.notes.extend(violated_assumptions(run, scenario, outcome));
                        // A run is kept if it is the first to violate some guarantee.
                        let known = told.len();
                        told.extend(broken(outcome).map(|guarantee| (pair.clone(), guarantee)));
                        if told.len() > known {
                            let story = story::excerpt(outcome, ALL_TIME);
                            let failure = ReportFailure::of(
                                outcome,
                                &story,
                                name,
                                &scenario.name,
                                again.clone(),
                            );
                            all.notes.extend(stall(&failure));
                            report.failures.push(failure);
                        }
                    }
                }
            }
        }
        let idle = all.was_granted.iter().filter(|(_, was_granted)| !**was_granted);
        report.recorded_gaps.extend(idle.map(|(lock, _)| Gap::NoGrant { lock: lock.clone() }));
        all.report = report;
        all
    }

    /// Records the versions and notes of a run, and whether it granted the lock.
    fn record_run(&mut self, name: &str, task: &RealTask, run: &RealRun) {
        self.versions.insert(name.to_owned(), versions(run));
        self.notes.extend(run.notes.iter().map(|note| format!("{name}: {note}")));
        let served = |(_, outcome): &(Scenario, RunOutcome)| outcome.goals.contains(&Goal::Granted);
        let is_served = run.outcomes.iter().any(served);
        *self.was_granted.entry(name.to_owned()).or_default() |= is_served;
        if !run.interrupted && !is_served {
            self.notes.insert(format!(
                "{name}: no client acquired the lock in {}; check that the adapter \
                             supports these servers",
                task.scenario.name
            ));
        }
    }

    fn predict(&mut self, pair: &(String, String), task: &RealTask, scenario: &Scenario) {
        // The table has no prediction for the variant with the other fencing mode.
        if let Some(simulated) = simulated_as(task)
            && scenario.name == task.scenario.name
            && !self.predicted.contains_key(pair)
        {
            let cells = predicted(task, scenario.fencing);
            self.predicted.insert(pair.clone(), (simulated.to_owned(), cells));
        }
    }

    pub(super) fn page(&self, terminal: &Terminal, quiet: bool) -> String {
        let mut page = String::new();
        if let ([failure, ..], false) = (&self.report.failures[..], quiet)
            && self.report.measures.len() == 1
        {
            page += &failure_in_short(failure, terminal);
        }
        for lock in &self.report.protocols {
            let version = self.versions.get(&lock.name).map_or("", String::as_str);
            page += &format!("{}  {version}\n\n", terminal.paint(TextStyle::Bold, &lock.name));
            page += &self.table(&lock.name, terminal);
            page.push('\n');
        }
        if let Some(partial) = self.report.partial {
            page += &format!("{}\n", terminal.wrap(&progress(partial, &self.report), 0));
        }
        let is_whole = self.report.partial.is_none() && self.failed.is_empty();
        if self.report.asks_nothing() && is_whole && !self.is_elsewhere {
            page += "note: these scenarios are outside the lock's promises, so violations do not \
                 fail this command\n";
        }
        for note in &self.notes {
            page += &format!("note: {note}\n");
        }
        for failed in &self.failed {
            page += &format!("{}: {failed}\n", terminal.paint(TextStyle::Bad, "FAILED"));
        }
        let again: BTreeSet<&String> =
            self.report.cells.iter().filter_map(|cell| cell.replay.as_ref()).collect();
        if !again.is_empty() && !quiet {
            page +=
                "\nRuns on real servers are not deterministic. To measure the violation rate:\n";
            let more = again.len().saturating_sub(SHOWN);
            again.into_iter().take(SHOWN).for_each(|command| page += &format!("  {command}\n"));
            if more > 0 {
                page += &format!("  and {more} more in the --json and --html reports\n");
            }
        }
        page + &complaints(&self.report, terminal)
    }

    /// A row for each scenario of a lock.
    fn table(&self, lock: &str, terminal: &Terminal) -> String {
        let of_lock = self.report.measures.iter().filter(|row| row.protocol == lock);
        let names: Vec<&str> = of_lock.map(|row| row.scenario.as_str()).collect();
        // A lock with tokens runs each scenario twice: with and without fencing.
        let twin = |name: &str, ending: &str| {
            names.iter().copied().find(|other| other.strip_suffix(ending) == Some(name))
        };
        let is_twin = |name: &str| {
            let of = |ending: &str| name.strip_suffix(ending).is_some_and(|it| names.contains(&it));
            of(UNFENCED) || of(FENCED)
        };
        let found = |name: &str| found(&self.cells(lock, name));
        let has_tokens = names.iter().any(|name| is_twin(name));
        let rows = names.iter().copied().filter(|name| !is_twin(name)).map(|name| {
            let (plain, fenced) = match (twin(name, UNFENCED), twin(name, FENCED)) {
                (Some(unfenced), _) => (unfenced, name),
                (None, Some(fenced)) => (name, fenced),
                (None, None) => (name, name),
            };
            let mut row = vec![(TextStyle::Plain, name.to_owned()), found(plain)];
            row.extend(has_tokens.then(|| found(fenced)));
            row.extend(self.prediction(lock, name));
            row
        });
        let rows: Vec<_> = rows.collect();
        let mut heads = vec!["scenario".to_owned(), "broke".to_owned()];
        heads.extend(has_tokens.then(|| "with fencing".to_owned()));
        let simulated = self.predicted.iter().find(|((name, _), _)| name == lock);
        heads.extend(
            simulated.map(|(_, (name, _))| format!("compared with `{name}` in the simulator")),
        );
        painted(terminal, heads, rows)
    }

    fn cells(&self, lock: &str, scenario: &str) -> Vec<&ReportCell> {
        let cells = self.report.cells.iter();
        cells.filter(|cell| cell.protocol == lock && cell.scenario == scenario).collect()
    }

    /// Names the differences from the nearest lock in the simulator. Only what can be seen from
    /// outside counts.
    fn prediction(&self, lock: &str, scenario: &str) -> Option<(TextStyle, String)> {
        let (_, cells) = self.predicted.get(&(lock.to_owned(), scenario.to_owned()))?;
        let Some(cells) = cells else {
            return Some((TextStyle::Dim, "cannot be simulated".to_owned()));
        };
        let seen = self.cells(lock, scenario);
        if seen.iter().all(|cell| cell.held_runs + cell.broken_runs == 0) {
            return Some((TextStyle::Dim, "inconclusive".to_owned()));
        }
        let real =
            |name: &str| seen.iter().any(|cell| cell.guarantee == name && cell.broken_runs > 0);
        let simulated = |name: &str| {
            cells.iter().any(|cell| cell.guarantee.name() == name && cell.broken_runs > 0)
        };
        let differs = |name: &&&str| real(name) != simulated(name);
        let other: Vec<String> = SEEN_FROM_OUTSIDE
            .iter()
            .filter(differs)
            .map(|name| format!("{name} {}", if simulated(name) { "breaks" } else { "holds" }))
            .collect();
        Some(match other.is_empty() {
            true => (TextStyle::Dim, "same".to_owned()),
            false => (TextStyle::Notable, other.join(", ")),
        })
    }

    pub(super) fn exit(&self) -> Exit {
        let failed = match (self.failed.is_empty(), self.report.runs()) {
            (true, _) => Exit::Fine,
            // No run finished, so the adapter or its servers do not work.
            (false, 0) => Exit::BadInput,
            (false, _) => Exit::Undecided,
        };
        Exit::of(&self.report).max(failed)
    }
}

fn broken(outcome: &RunOutcome) -> impl Iterator<Item = Guarantee> {
    outcome.verdicts.iter().filter(|(_, verdict)| verdict.is_broken()).map(|(it, _)| *it)
}

/// For each violation outside the lock's promises, the assumption that the scenario breaks.
fn violated_assumptions(run: &RealRun, scenario: &Scenario, outcome: &RunOutcome) -> Vec<String> {
    let note = |guarantee| {
        let why = promise::violated_assumption(&run.lock.promises, guarantee, scenario)?;
        Some(format!("{} in {}: {guarantee} assumes that {why}", run.lock.name, scenario.name))
    };
    broken(outcome).filter_map(note).collect()
}

/// The cause of a `progress` violation, from its story.
fn stall(failure: &ReportFailure) -> Option<String> {
    let mut violations = failure.story.iter().filter(|line| line.mark == "break");
    let (_, cause) = violations.find_map(|line| line.text.rsplit_once("; cause: "))?;
    Some(format!("{} in {}: progress was violated by {cause}", failure.protocol, failure.scenario))
}

fn is_of(cell: &ReportCell, (protocol, scenario): &(String, String)) -> bool {
    cell.protocol == *protocol && cell.scenario == *scenario
}

/// Describes the violations. For several runs, it adds their count and a confidence interval.
fn found(cells: &[&ReportCell]) -> (TextStyle, String) {
    let broken = cells.iter().filter(|cell| cell.broken_runs > 0);
    let broken: Vec<String> = broken
        .map(|cell| match cell.runs {
            1 => cell.guarantee.clone(),
            runs => format!("{} {}/{runs} ({})", cell.guarantee, cell.broken_runs, rate(cell)),
        })
        .collect();
    if !broken.is_empty() {
        return (TextStyle::Notable, broken.join(", "));
    }
    match cells.iter().find(|cell| cell.guarantee == "mutual-exclusion") {
        Some(cell) if cell.held_runs == 0 => {
            (TextStyle::Dim, format!("not exercised: {}", cell.reason))
        }
        Some(cell) if cell.runs > 1 => (
            TextStyle::Good,
            format!("no violations in {} of {} ({})", cell.held_runs, cell.runs, rate(cell)),
        ),
        _ => (TextStyle::Good, "nothing".to_owned()),
    }
}

/// The confidence interval of the violation rate.
fn rate(cell: &ReportCell) -> String {
    let share = |millionths: u32| f64::from(millionths) / 1e6;
    let least = percent(share(cell.break_rate.least), 0);
    format!("{} to {}", least.trim_end_matches(" %"), percent(share(cell.break_rate.most), 0))
}

fn versions(run: &RealRun) -> String {
    let library = &run.abilities.name;
    let version = &run.abilities.version;
    format!("{library} {version} on {}", run.versions.join(", "))
}

/// The story of one failure.
fn failure_in_short(failure: &ReportFailure, terminal: &Terminal) -> String {
    let title = format!("{} in {}, on real servers", failure.protocol, failure.scenario);
    let mut page = format!("{}\n\n", terminal.paint(TextStyle::Bold, &title));
    for line in &failure.story {
        let at = locklab_contract::time::Time(line.at);
        let node = line.node.as_deref().unwrap_or_default();
        let paint = match line.mark.as_str() {
            "break" => TextStyle::Bad,
            "fault" => TextStyle::Fault,
            "fold" | "consequence" => TextStyle::Dim,
            _ => TextStyle::Plain,
        };
        page += &format!("{at:>10}  {node:<7} {}\n", terminal.paint(paint, &line.text));
    }
    page + "\n"
}
