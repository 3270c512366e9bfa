//! `locklab search`: searches random scenarios for violations of promised guarantees.

mod page;

use crate::error::CliError;
use crate::options::adapter::lease;
use crate::options::jobs::Jobs;
use crate::options::named::library::{self, LibraryOptions};
use crate::options::overrides::fits_lease;
use crate::options::run_budget::BudgetOptions;
use crate::output::FindingDirectory;
use crate::output::{self, Output, note, progress};
use crate::stop::{runs_are_made, stop_runs_on_ctrl_c};
use clap::{Args, value_parser};
use indicatif::ProgressBar;
use locklab_formats::exit::Exit;
use locklab_formats::merge::Shard;
use locklab_formats::summary::{CorpusRow, GoneRow, Summary};
use locklab_scenarios::artifact::{Artifact, FailureRate, ReplayExpectation};
use locklab_scenarios::gap::Gap;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::KnownLocks;
use locklab_scenarios::search::{
    self, BrokenPromise, Corpus, CorpusPlan, SearchFindings, SearchTask, chance_still_there,
};
use locklab_scenarios::shrink::{self, RngSource, shrink};
use locklab_sim::Recording;
use locklab_text::terminal::{Terminal, many};
use locklab_text::visible::visible;
use std::ffi::OsStr;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The default duration of a search.
const DEFAULT_TIME: Duration = Duration::from_secs(60);

/// Searches random scenarios for violations of promised guarantees.
#[derive(Args, Debug)]
pub(crate) struct Search {
    /// Locks to test [default: all]
    #[arg(value_name = "LOCK")]
    locks: Vec<String>,
    /// Same as the LOCK argument (repeatable)
    #[arg(long, value_name = "LOCK")]
    protocol: Vec<String>,
    #[command(flatten)]
    library: LibraryOptions,
    /// How long to search, such as `60s` or `1h` [default: 60s]
    #[arg(long, value_name = "TIME", value_parser = locklab_contract::text::parse_duration, conflicts_with = "runs")]
    time: Option<Duration>,
    /// Total number of runs, across all locks
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..))]
    runs: Option<u64>,
    /// Lease duration [default: from 1s to 10s, different in each run]
    #[arg(long, value_name = "TIME", value_parser = lease, conflicts_with = "corpus")]
    lease: Option<Duration>,
    #[command(flatten)]
    pub(super) jobs: Jobs,
    /// Seed of the first generated scenario
    #[arg(long, value_name = "K", default_value_t = 1, value_parser = value_parser!(u64).range(..=1 << 62))]
    first_seed: u64,
    /// Save scenarios that reach new coverage in this directory, and mutate those already in it
    #[arg(long, value_name = "DIR")]
    corpus: Option<PathBuf>,
    /// Split the runs into N shards and run shard I, such as `3/8`;
    /// combine the summaries with `locklab merge`
    #[arg(long, value_name = "I/N", requires_all = ["runs", "json"], conflicts_with_all = ["corpus", "first"])]
    shard: Option<Shard>,
    /// Directory in which to save failures
    #[arg(long, value_name = "DIR", default_value = "findings")]
    out: PathBuf,
    /// Write a JSON summary to FILE
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write a self-contained HTML report to FILE
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// If the linearizability check reaches its step limit, retry it with FACTOR times as many
    /// steps; 1 means no retry
    #[arg(long, value_name = "FACTOR", default_value_t = 1, value_parser = value_parser!(u32).range(1..=1000))]
    budget: u32,
    #[command(flatten)]
    run_budget: BudgetOptions,
    /// Do not shrink failures
    #[arg(long)]
    no_shrink: bool,
    /// Stop at the first failure
    #[arg(long)]
    first: bool,
    /// Do not print progress or notes
    #[arg(long, short)]
    quiet: bool,
}

/// The results of a search, and where they were saved.
struct Searched {
    found: SearchFindings,
    /// One for each finding.
    saved: Vec<Saved>,
    /// The number of plans in the corpus, and the number of new ones among them.
    corpus: Option<(usize, usize)>,
    /// The findings of earlier searches that this one did not repeat.
    gone: Vec<Gone>,
}

/// The directory of a finding, and whether the violation also occurs without faults.
struct Saved {
    /// `None` if it could not be written.
    folder: Option<PathBuf>,
    without_faults: bool,
}

/// A finding of an earlier search that did not recur.
struct Gone {
    folder: PathBuf,
    protocol: String,
    rate: FailureRate,
    /// The number of runs of its lock this time.
    clean: u64,
}

impl Search {
    fn named_locks(&self) -> Vec<String> {
        [&self.locks[..], &self.protocol].concat()
    }

    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let registry = self
            .library
            .select(&self.named_locks())?
            .with_budget(self.budget)
            .searched_with_lease(self.lease)
            .within(self.run_budget.budget());
        self.lease.map_or(Ok(()), |lease| fits_lease(lease, &registry))?;
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let html = self.html.as_deref().map(Output::at).transpose()?;
        output::folder_at(&self.out)?;
        self.corpus.as_deref().map_or(Ok(()), output::folder_at)?;
        let corpus = self.corpus.as_deref().map(|folder| opened(folder, &registry));
        let corpus = corpus.transpose()?;
        let stop = Arc::new(AtomicBool::new(false));
        stop_runs_on_ctrl_c(&stop)?;
        let (found, corpus) = self.searched(&registry, corpus, &stop)?;
        runs_are_made();
        let saved = self.saved(&registry, &found, &stop)?;
        // Another shard may have found what this one did not.
        let gone = match self.shard {
            Some(_) => Vec::new(),
            None => gone(&self.out, &found, &saved),
        };
        let searched = Searched { found, saved, corpus, gone };
        let mut summary = self.summary(&searched);
        let stopped = stop.load(Ordering::Relaxed);
        summary
            .recorded_gaps
            .extend(stopped.then_some(Gap::InterruptedSearch { runs: summary.runs }));
        if let Some(json) = json {
            let text = summary.to_json();
            json.write(|file| file.write_all(text.as_bytes()));
        }
        if let Some(html) = html {
            let text = locklab_formats::html::search(&summary);
            html.write(|file| file.write_all(text.as_bytes()));
        }
        output::print(&page::page(&searched, &summary, terminal));
        Ok(match summary.exit() {
            Exit::Broken => Exit::Broken,
            _ if stopped => Exit::Stopped,
            exit => exit,
        })
    }

    /// Runs the search. Also returns the final size of the corpus, and the number of new plans.
    fn searched(
        &self,
        registry: &Registry,
        corpus: Option<Corpus>,
        stop: &AtomicBool,
    ) -> Result<(SearchFindings, Option<(usize, usize)>), CliError> {
        let enough = Arc::new(AtomicBool::new(false));
        if let Some(time) = self.time.or(self.runs.is_none().then_some(DEFAULT_TIME)) {
            let enough = Arc::clone(&enough);
            std::thread::spawn(move || {
                std::thread::sleep(time);
                enough.store(true, Ordering::Relaxed);
            });
        }
        let go_on = || !stop.load(Ordering::Relaxed) && !enough.load(Ordering::Relaxed);
        let bar = self.bar();
        let before = corpus.as_ref().map(|corpus| corpus.plans().count());
        let mut added = 0;
        let mut on_block = |found: &SearchFindings, kept: &[CorpusPlan]| {
            added += kept.len();
            if let Some(folder) = &self.corpus
                && let Err(error) = kept.iter().try_for_each(|kept| kept.save(folder))
            {
                output::lost(&CliError::unwritable(folder, &error));
            }
            if self.first && !found.findings.is_empty() {
                enough.store(true, Ordering::Relaxed);
            }
            bar.set_position(found.runs);
            let plans = before.map(|before| format!(", {} plans saved", before + added));
            let plans = plans.unwrap_or_default();
            bar.set_message(format!("{} findings{plans}", found.findings.len()));
        };
        let (skip, runs) = self.share();
        let first_seed = self.first_seed;
        let runs = skip.saturating_add(runs);
        let task = SearchTask { registry, first_seed, skip, runs, corpus };
        let search = if self.first { search::search_until_first } else { search::search };
        let found = search(task, &go_on, &mut on_block);
        bar.finish_and_clear();
        Ok((found, before.map(|before| (before + added, added))))
    }

    /// Returns the number of runs in earlier shards, and the number in this one.
    fn share(&self) -> (u64, u64) {
        let runs = self.runs.unwrap_or(u64::MAX);
        self.shard.map_or((0, runs), |shard| shard.share(0, runs))
    }

    fn summary(&self, searched: &Searched) -> Summary {
        let Searched { found, saved, corpus, gone } = searched;
        let without_faults: Vec<bool> = saved.iter().map(|saved| saved.without_faults).collect();
        let mut summary = Summary::of(found, self.first_seed, &without_faults);
        summary.gone = gone.iter().map(Gone::row).collect();
        summary.corpus = corpus.map(|(plans, new)| CorpusRow { plans, new });
        match (self.shard, self.runs) {
            (Some(shard), Some(runs)) => summary.part(shard, runs),
            _ => summary,
        }
    }

    fn bar(&self) -> ProgressBar {
        let template = "{spinner} {pos} runs in {elapsed}, {per_sec}  {msg}";
        progress::styled_bar(self.quiet, "runs", template)
    }

    /// Shrinks and saves each finding. After Ctrl-C, they are saved without further shrinking.
    fn saved(
        &self,
        registry: &Registry,
        found: &SearchFindings,
        stop: &AtomicBool,
    ) -> Result<Vec<Saved>, CliError> {
        let mut all: Vec<Saved> = Vec::new();
        for finding in &found.findings {
            let first = self.out.join(format!("{}-{}", finding.protocol, finding.guarantee));
            let taken = Vec::from_iter(all.iter().filter_map(|saved| saved.folder.clone()));
            let directory = FindingDirectory::choose(&first, vec![finding.shape.clone()], &taken);
            let runs = found.coverage.runs.get(&finding.protocol).copied().unwrap_or_default();
            let saved = self.save(registry, finding, runs, &directory, stop)?;
            if saved.folder.is_some() && !self.no_shrink && !stop.load(Ordering::Relaxed) {
                note(self.quiet, &format!("shrunk {}", directory.path().display()));
            }
            all.push(saved);
        }
        Ok(all)
    }

    /// Saves a finding. `runs` counts its lock's runs.
    fn save(
        &self,
        registry: &Registry,
        finding: &BrokenPromise,
        runs: u64,
        directory: &FindingDirectory,
        stop: &AtomicBool,
    ) -> Result<Saved, CliError> {
        let entry = registry.entry(&finding.protocol).map_err(CliError::asked)?;
        let scenario = &finding.scenario;
        let guarantee = finding.guarantee;
        let source = RngSource::Seed(finding.seed);
        let as_found = self.no_shrink || stop.load(Ordering::Relaxed);
        let (scenario, schedule, outcome) = if as_found {
            let lock = entry.build(scenario);
            let (outcome, schedule) =
                lock.record_schedule(scenario, finding.seed, Recording::Nothing);
            (scenario.clone(), schedule, outcome)
        } else {
            let bar = self.bar();
            let mut on_progress = |progress: shrink::ShrinkProgress| {
                bar.set_position(progress.runs);
                let shrink::FailureSize { faults, clients, .. } = progress.size;
                let name = directory.path().display().to_string();
                let name = visible(&name);
                bar.set_message(format!(
                    "{name}: {}, {}",
                    many(faults, "fault"),
                    many(clients, "client")
                ));
                match stop.load(Ordering::Relaxed) {
                    true => ControlFlow::Break(()),
                    false => ControlFlow::Continue(()),
                }
            };
            let max_runs = library::shrink_runs(entry.name());
            let shrunk = shrink(entry, scenario, &source, guarantee, max_runs, &mut on_progress)
                .map_err(CliError::asked)?;
            bar.finish_and_clear();
            (shrunk.scenario, shrunk.schedule, shrunk.outcome)
        };
        let mut artifact = Artifact::new(entry, scenario, schedule, guarantee, &outcome);
        artifact.finding.found = Some(FailureRate { times: finding.times, runs });
        let is_saved = library::save_artifact(directory, &artifact, entry, &self.library.options());
        let control = finding.scenario.without_faults();
        let control = shrink::run(entry, &control, &source, Recording::Nothing);
        Ok(Saved {
            folder: is_saved.then(|| directory.path().to_owned()),
            without_faults: shrink::breaks(&control, guarantee),
        })
    }
}

impl Gone {
    fn row(&self) -> GoneRow {
        let rate = self.rate.times as f64 / self.rate.runs as f64;
        GoneRow {
            folder: self.folder.display().to_string(),
            protocol: self.protocol.clone(),
            clean_runs: self.clean,
            chance_still_there_permille: (chance_still_there(rate, self.clean) * 1e3).round()
                as u64,
        }
    }
}

/// Loads a corpus, and creates its directory if necessary.
fn opened(folder: &Path, registry: &Registry) -> Result<Corpus, CliError> {
    std::fs::create_dir_all(folder).map_err(|error| CliError::unwritable(folder, &error))?;
    let corpus = Corpus::load(folder, &registry.names()).map_err(CliError::asked)?;
    corpus.warnings().for_each(|warning| output::tell(&format!("warning: {warning}")));
    Ok(corpus)
}

/// Returns the findings in `out` that did not recur, although their locks were searched again.
fn gone(out: &Path, found: &SearchFindings, saved: &[Saved]) -> Vec<Gone> {
    let Ok(entries) = std::fs::read_dir(out) else { return Vec::new() };
    // A hidden directory is the remnant of an interrupted write.
    let is_hidden = |name: &OsStr| name.as_encoded_bytes().starts_with(b".");
    let seen = entries.flatten().filter(|entry| !is_hidden(&entry.file_name()));
    let mut folders: Vec<PathBuf> = seen.map(|entry| entry.path()).collect();
    folders.sort();
    let known = KnownLocks::of_program();
    let gone = folders.into_iter().filter_map(|folder| {
        let artifact = Artifact::load(&folder, &known).ok()?.finding;
        let again = saved.iter().any(|saved| saved.folder.as_ref() == Some(&folder))
            || found.findings.iter().any(|finding| {
                finding.protocol == artifact.protocol && finding.guarantee == artifact.guarantee
            });
        let rate = artifact.found?;
        let clean = *found.coverage.runs.get(&artifact.protocol)?;
        let counts = !again && artifact.verdict == ReplayExpectation::Broken && rate.runs > 0;
        counts.then_some(Gone { folder, protocol: artifact.protocol, rate, clean })
    });
    gone.collect()
}
