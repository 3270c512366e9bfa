//! `locklab mutants`: seeds known bugs into the locks and checks that they are caught.

mod rows;

use crate::error::CliError;
use crate::output::{self, Output, note, progress};
use crate::stop::on_ctrl_c;
use clap::{Args, value_parser};
use locklab_contract::model::ModelSize;
use locklab_contract::text::parse_duration;
use locklab_formats::exit::Exit;
use locklab_models::model_checks;
use locklab_mutation_testing::build_directory::BuildDirectory;
use locklab_mutation_testing::patch::{self, Mutant};
use locklab_mutation_testing::record::{self, Bug};
use locklab_mutation_testing::score::Score;
use locklab_mutation_testing::trial::{ALL_SEEDS, TrialTask};
use locklab_mutation_testing::{kept, tree};
use locklab_scenarios::program;
use locklab_text::terminal::Terminal;
use rows::Rows;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Seeds known bugs into the locks and checks that they are caught.
#[derive(Args, Debug)]
pub(crate) struct Mutants {
    /// Test only this mutant (repeatable) [default: all]
    #[arg(long, value_name = "ID")]
    only: Vec<String>,
    /// List the mutants without testing them
    #[arg(long, conflicts_with_all = ["json", "record"])]
    list: bool,
    /// Number of seeds per built-in scenario
    #[arg(long, value_name = "N", default_value_t = ALL_SEEDS, value_parser = value_parser!(u64).range(1..=1000))]
    seeds: u64,
    /// Number of searches, each with a different first seed
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = value_parser!(u64).range(1..=1000))]
    searches: u64,
    /// Maximum number of runs per search [default: a few seconds' worth, depending on the lock]
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..=100_000))]
    runs: Option<u64>,
    /// The model checker's state limit per configuration, in thousands
    #[arg(long, value_name = "N", default_value_t = 400, value_parser = value_parser!(u32).range(1..=3000))]
    thousand_states: u32,
    /// Number of parallel trials; a trial tests one mutant [default: one per core]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    /// Timeout per trial; a mutant that exceeds it counts as caught
    #[arg(long, value_name = "TIME", default_value = "15m", value_parser = parse_duration)]
    time_limit: Duration,
    /// Memory limit per trial, in MiB; a mutant that exceeds it counts as caught
    #[arg(long, value_name = "MIB", default_value_t = 4096, value_parser = value_parser!(u64).range(64..=1 << 24))]
    memory_limit: u64,
    /// Source tree to mutate
    #[arg(long, value_name = "DIR", default_value = ".")]
    tree: PathBuf,
    /// Write JSON results to FILE after each trial, and resume from it if the source tree is
    /// unchanged
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write Markdown results to FILE, keeping the rows of mutants that are not tested
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Do not print progress or notes
    #[arg(long, short)]
    quiet: bool,
}

/// One trial: of a mutant, or of the unchanged code of one lock or model.
struct Job<'a> {
    mutant: Option<&'a Mutant>,
    name: String,
    task: TrialTask,
    /// The [key](kept::key) of its trial.
    key: String,
    /// The index of the batch that builds it.
    batch: usize,
}

impl Mutants {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let all = patch::load(&self.tree).map_err(CliError::asked)?;
        let chosen = self.chosen(&all)?;
        if self.list {
            let lines = chosen.iter().map(|mutant| {
                terminal.wrap(&format!("{:10}  {}", mutant.id, mutant.what), 12) + "\n"
            });
            output::print(&lines.collect::<String>());
            return Ok(Exit::Fine);
        }
        let json = self.json.as_deref().map(Output::updating).transpose()?;
        let file = self.record.as_deref().map(Output::updating).transpose()?;
        let bugs: Vec<Bug> = match file {
            Some(_) => record::bugs(&self.tree).map_err(CliError::asked)?,
            None => Vec::new(),
        };
        let stop = Arc::new(AtomicBool::new(false));
        on_ctrl_c(&stop)?;
        let (score, impossible) = self.score(&all, &chosen, json.as_ref(), &stop)?;
        // Print first, in case a file can no longer be written.
        output::print(&score.page(terminal));
        if let Some(json) = json {
            let text = score.to_json();
            json.write(|file| file.write_all(text.as_bytes()));
        }
        if let Some(file) = file {
            // The file does not exist on the first run.
            let before = self.record.as_deref().and_then(|path| fs::read_to_string(path).ok());
            let text = record::track_record(&all, &score, &bugs, &before.unwrap_or_default());
            file.write(|file| file.write_all(text.as_bytes()));
        }
        if score.missing > 0 && self.json.is_some() {
            note(self.quiet, "run the same command to resume");
        }
        match (impossible, score.exit()) {
            (Some(why), _) => Err(CliError::Asked(why)),
            // Trials were killed, although the user did not interrupt the command.
            (None, Exit::Stopped) if !stop.load(Ordering::Relaxed) => Ok(Exit::Undecided),
            (None, exit) => Ok(exit),
        }
    }

    fn chosen<'a>(&self, all: &'a [Mutant]) -> Result<Vec<&'a Mutant>, CliError> {
        for id in &self.only {
            if !all.iter().any(|mutant| mutant.id == *id) {
                let known: Vec<&str> = all.iter().map(|mutant| mutant.id.as_str()).collect();
                let message =
                    format!("unknown mutant `{id}`; expected one of: {}", known.join(", "));
                return Err(CliError::Asked(message));
            }
        }
        let wanted = |mutant: &&Mutant| self.only.is_empty() || self.only.contains(&mutant.id);
        Ok(all.iter().filter(wanted).collect())
    }

    /// Returns the score, and the error that prevented some trials, if any.
    fn score(
        &self,
        all: &[Mutant],
        chosen: &[&Mutant],
        json: Option<&Output>,
        stop: &AtomicBool,
    ) -> Result<(Score, Option<String>), CliError> {
        let build_directory = BuildDirectory::of(&self.tree).map_err(CliError::asked)?;
        // Build all mutants, so that a later command with another selection reuses the programs.
        let all: Vec<&Mutant> = all.iter().collect();
        let mut batches = tree::batches(build_directory.tree(), &all).map_err(CliError::asked)?;
        let is_chosen = |id: &String| chosen.iter().any(|mutant| mutant.id == *id);
        batches.retain(|batch| batch.ids.iter().any(is_chosen));
        let written: Vec<&Path> =
            [&self.json, &self.record].into_iter().flatten().map(PathBuf::as_path).collect();
        let source =
            tree::source_hash(build_directory.tree(), &written).map_err(CliError::asked)?;
        let mut jobs = self.jobs_of(chosen, &batches, source);
        let mut score = Score::of(Vec::new(), Vec::new(), jobs.len());
        let file = self.json.as_deref().filter(|path| kept::can_be_kept(path));
        if let Some(earlier) = file.and_then(kept::read) {
            jobs.retain(|job| !score.take_over(&earlier, &job.key));
        }
        let known = score.mutants.len() + score.unplanted.len();
        if known > 0 {
            note(self.quiet, &format!("resuming with {known} saved trials"));
        }
        let rows = Rows::new(score, chosen, json.filter(|_| file.is_some()), self.quiet);
        let needed = |place: &usize| jobs.iter().any(|job| job.batch == *place);
        let needed: Vec<usize> = (0..batches.len()).filter(needed).collect();
        let template = "{bar:30} {pos}/{len} in {elapsed}  {wide_msg}";
        let bar = progress::styled_bar(self.quiet, "builds and trials", template);
        bar.set_length((jobs.len() + needed.len()) as u64);
        let mut programs = BTreeMap::new();
        let mut unbuilt = None;
        for (built, place) in needed.iter().enumerate() {
            bar.set_message(format!("building {} of {}", built + 1, needed.len()));
            match build_directory.build(&batches[*place]) {
                Ok(program) => drop(programs.insert(*place, program)),
                Err(_) if stop.load(Ordering::Relaxed) => break,
                // The other batches can still be tested.
                Err(wrong) => {
                    unbuilt.get_or_insert(wrong.to_string());
                }
            }
            bar.inc(1);
        }
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let threads = self.jobs.map_or(cores, usize::from);
        rows.make(&jobs, threads, &programs, &bar, stop);
        bar.finish_and_clear();
        let (score, impossible) = rows.finish();
        Ok((score, unbuilt.or(impossible)))
    }

    /// Returns the trials, the longest first, so that all cores finish together.
    fn jobs_of<'a>(
        &self,
        chosen: &[&'a Mutant],
        batches: &[tree::Batch],
        source: u64,
    ) -> Vec<Job<'a>> {
        let modelled: BTreeSet<&str> =
            model_checks(&program::locks().descriptions(), ModelSize::default())
                .iter()
                .map(|subject| subject.protocol())
                .collect();
        let mut locks = BTreeSet::new();
        let mut models = BTreeSet::new();
        let mut jobs = Vec::new();
        for mutant in chosen {
            let mut of_it = mutant.models.clone().unwrap_or_else(|| mutant.protocols.clone());
            of_it.retain(|name| modelled.contains(name.as_str()));
            locks.extend(mutant.protocols.iter().cloned());
            models.extend(of_it.iter().cloned());
            let holds = |batch: &tree::Batch| batch.ids.contains(&mutant.id);
            let batch = batches.iter().position(holds).unwrap_or_default();
            let task = self.task(&mutant.protocols, of_it, &mutant.known);
            let key = kept::key(source, Some(&mutant.id), &task);
            jobs.push(Job { mutant: Some(mutant), name: mutant.id.clone(), task, key, batch });
        }
        for name in locks.union(&models) {
            let of = |names: &BTreeSet<String>| names.get(name).cloned().into_iter().collect();
            let lock: Vec<String> = of(&locks);
            let model: Vec<String> = of(&models);
            let task = self.task(&lock, model, &[]);
            let key = kept::key(source, None, &task);
            jobs.push(Job { mutant: None, name: name.clone(), task, key, batch: 0 });
        }
        jobs.sort_by_key(|job| (job.task.runs, job.mutant.is_some()));
        jobs
    }

    fn task(&self, protocols: &[String], models: Vec<String>, known: &[String]) -> TrialTask {
        TrialTask {
            protocols: protocols.to_vec(),
            models,
            known: known.to_vec(),
            seeds: self.seeds,
            searches: self.searches,
            runs: self.runs.unwrap_or_else(|| default_runs(protocols)),
            states: self.thousand_states as usize * 1000,
            seconds: self.time_limit.as_secs().max(1),
            mebibytes: self.memory_limit,
        }
    }
}

/// Multiplied by a lock's `turns`, this many runs take a few seconds.
const RUNS_A_TURN: u64 = 75;

/// Returns the number of runs that take a few seconds with the slowest of these locks.
fn default_runs(protocols: &[String]) -> u64 {
    let builtin = program::locks();
    let turns =
        protocols.iter().filter_map(|name| Some(builtin.entry(name).ok()?.description().turns));
    turns.min().unwrap_or(1) as u64 * RUNS_A_TURN
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slower_locks_get_fewer_search_runs() {
        for entry in program::locks().entries() {
            let runs = default_runs(&[entry.name().to_owned()]);
            assert_eq!(runs, entry.description().turns as u64 * RUNS_A_TURN, "{}", entry.name());
        }
        let both = ["ttl", "raft"].map(str::to_owned);
        assert_eq!(default_runs(&both), default_runs(&both[1..]), "the slower one decides");
    }
}
