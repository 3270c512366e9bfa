//! The corpus: scenarios that reached new coverage, kept for mutation.
//!
//! A run's coverage is a set of [features](Feature), such as the situation in which a fault was
//! injected, a goal, or a short event sequence. A scenario is kept if its run has a feature that is
//! new for its lock, so a later search can continue from where the last one stopped. This resembles
//! coverage-guided fuzzing, with behavioural coverage instead of code coverage.
//!
//! A scenario is also kept if a server's state changed in a new way, according to a
//! [survey](locklab_sim::survey). Half of the scenarios that derive from the corpus continue a kept
//! run from one of its states, and the others are mutations.
//!
//! Each entry is stored as a scenario file whose name ends with the seed of its run.

use super::attempt::Attempt;
use super::draw::can_be_explored;
use super::explorer::Explorer;
use super::{SearchedRun, mutate, replayed};
use crate::input::free_path;
use crate::registry::RegisteredLock;
use crate::scenario::{KnownLocks, Scenario};
use locklab_contract::contract::Trigger;
use locklab_contract::goal::Goal;
use locklab_contract::text::UsageError;
use locklab_sim::outcome::Situation;
use locklab_sim::rng::SimRng;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::Path;

/// A coverage feature of a run. The first field is the name of the lock.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Feature {
    /// It reached a goal.
    Goal(String, Goal),
    /// A fault of this kind was injected in this situation.
    Struck(String, &'static str, Situation),
    /// These three events occurred consecutively.
    Sequence(String, [Trigger; 3]),
}

impl Feature {
    /// Returns the features of a run.
    pub(super) fn of(look: &SearchedRun) -> BTreeSet<Self> {
        let name = || look.protocol.clone();
        let coverage = &look.outcome.coverage;
        let goals = look.outcome.goals.iter().map(|goal| Self::Goal(name(), *goal));
        let injected = coverage.injected.iter();
        let injected = injected.map(|(kind, standing)| Self::Struck(name(), kind, *standing));
        let sequences = coverage.sequences.iter();
        let sequences = sequences.map(|sequence| Self::Sequence(name(), *sequence));
        goals.chain(injected).chain(sequences).collect()
    }
}

/// An entry of the corpus.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CorpusPlan {
    /// The lock.
    pub protocol: String,
    /// The seed of its run.
    pub seed: u64,
    /// The scenario.
    pub scenario: Scenario,
}

/// The scenarios that reached new coverage, and the coverage so far.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Corpus {
    plans: Vec<CorpusPlan>,
    reached: BTreeSet<Feature>,
    /// The kinds of steps that the servers of each lock have taken.
    server_steps: BTreeMap<String, BTreeSet<u64>>,
    /// The first warning about each lock and setting in the files that were loaded.
    warnings: BTreeMap<(String, String), String>,
}

impl CorpusPlan {
    /// Returns an attempt that continues its run from a random state.
    fn continued(&self, entry: &RegisteredLock, number: u64) -> Option<Attempt> {
        if !can_be_explored(entry) {
            return None;
        }
        let attempt = Attempt::recorded(self.scenario.clone(), self.seed);
        let mut explorer = Explorer::default();
        explorer.record(&mut attempt.explore(entry, Default::default()));
        explorer.end_wave();
        explorer.continued(entry, number)
    }

    /// Writes it atomically into a directory.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn save(&self, folder: &Path) -> io::Result<()> {
        let mut beside = tempfile::Builder::new().prefix(".locklab-").tempfile_in(folder)?;
        beside.write_all(self.scenario.to_toml().as_bytes())?;
        // An earlier search with the same seeds has plans of the same names.
        let first = folder.join(format!("{}-{}", self.protocol, self.scenario.name));
        let free = free_path(&first, |it| !it.with_added_extension("toml").exists());
        beside.persist(free.with_added_extension("toml")).map_err(|error| error.error)?;
        Ok(())
    }
}

impl Corpus {
    /// Reads the entries for these locks from a directory, in the order of their file names. A
    /// missing directory gives an empty corpus.
    ///
    /// # Errors
    ///
    /// Returns a message that names the invalid file and the problem.
    pub fn load(folder: &Path, protocols: &[&str]) -> Result<Self, UsageError> {
        let unread = |error: io::Error| format!("cannot read `{}`: {error}", folder.display());
        let entries = match std::fs::read_dir(folder) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Self::default()),
            Err(error) => return Err(unread(error).into()),
        };
        let files: Result<Vec<_>, _> =
            entries.map(|entry| entry.map(|entry| entry.path())).collect();
        let mut files = files.map_err(unread)?;
        files.retain(|file| file.extension().is_some_and(|extension| extension == "toml"));
        files.sort();
        let known = KnownLocks::of_program();
        let mut corpus = Self::default();
        for file in files {
            let scenario = Scenario::load(&file, &known).map_err(|error| error.to_string())?;
            let wrong = |what| format!("`{}` is not a valid corpus entry: {what}", file.display());
            let mut names = scenario.protocols.iter();
            let (Some(protocol), None) = (names.next().cloned(), names.next()) else {
                return Err(wrong("it must name exactly one lock").into());
            };
            let Some(seed) = scenario.name.rsplit('-').next().and_then(|last| last.parse().ok())
            else {
                return Err(wrong("its name does not end with a seed").into());
            };
            if let Some(lock) = known.get(&protocol).filter(|lock| protocols.contains(&lock.name)) {
                for (key, warning) in scenario.warnings_by_key(&file, &[lock]) {
                    corpus.warnings.entry((protocol.clone(), key.to_owned())).or_insert(warning);
                }
                let scenario = scenario.effective_for(lock);
                corpus.plans.push(CorpusPlan { protocol, seed, scenario });
            }
        }
        Ok(corpus)
    }

    /// Warnings about settings in the loaded files that their lock ignores or adjusts, one for
    /// each lock and setting.
    pub fn warnings(&self) -> impl Iterator<Item = &str> {
        self.warnings.values().map(String::as_str)
    }

    /// Returns the entries.
    pub fn plans(&self) -> impl Iterator<Item = &CorpusPlan> {
        self.plans.iter()
    }

    /// Records the coverage of a run, and returns true if some of it is new.
    pub(super) fn learn(&mut self, look: &SearchedRun) -> bool {
        let steps = self.server_steps.entry(look.protocol.clone()).or_default();
        let before = self.reached.len() + steps.len();
        self.reached.extend(Feature::of(look));
        steps.extend(&look.server_steps);
        self.reached.len() + steps.len() > before
    }

    /// Returns a run with the coverage that its stored scenario would have, if some of it looks new.
    /// That scenario lacks the added faults that had no effect. `None` if interrupted.
    pub(super) fn as_replayed(
        &self,
        mut run: SearchedRun,
        entry: &RegisteredLock,
    ) -> Option<SearchedRun> {
        if !run.visits.is_empty() && !Feature::of(&run).is_subset(&self.reached) {
            let outcome = replayed(entry, run.scenario.clone(), run.seed)?.outcome;
            (run.outcome.coverage, run.outcome.goals) = (outcome.coverage, outcome.goals);
        }
        Some(run)
    }

    /// Adds a run's scenario to the corpus if it reached new coverage, and returns the new entry.
    pub(super) fn consider(&mut self, look: &SearchedRun) -> Option<CorpusPlan> {
        if !self.learn(look) {
            return None;
        }
        let SearchedRun { protocol, seed, scenario, .. } = look;
        let kept =
            CorpusPlan { protocol: protocol.clone(), seed: *seed, scenario: scenario.clone() };
        self.plans.push(kept.clone());
        Some(kept)
    }

    /// Returns an attempt derived from the corpus, for half of the seeds.
    pub(super) fn mutation(&self, entry: &RegisteredLock, seed: u64) -> Option<Attempt> {
        let of_it: Vec<&CorpusPlan> =
            self.plans.iter().filter(|kept| kept.protocol == entry.name()).collect();
        let mut rng = SimRng::new(seed, &("mutation", entry.name()));
        if of_it.is_empty() || rng.percent(50) {
            return None;
        }
        let mut pick = || of_it[rng.below(of_it.len() as u64) as usize];
        let (parent, other) = (pick(), pick());
        if rng.percent(50)
            && let Some(attempt) = parent.continued(entry, seed)
        {
            return Some(attempt);
        }
        Some(Attempt::recorded(mutate(entry, &parent.scenario, &other.scenario, seed), seed))
    }
}
