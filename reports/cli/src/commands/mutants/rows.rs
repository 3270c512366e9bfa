//! Saves each trial result as soon as it is available, so that an interruption loses nothing.

use super::Job;
use crate::output::{Output, note};
use indicatif::ProgressBar;
use locklab_mutation_testing::attempt::{TrialError, attempt};
use locklab_mutation_testing::patch::Mutant;
use locklab_mutation_testing::score::{ControlTrial, MutantRow, Score};
use locklab_mutation_testing::trial::Trial;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

/// The results of the finished trials.
pub(super) struct Rows<'a> {
    chosen: &'a [&'a Mutant],
    file: Option<&'a Output>,
    quiet: bool,
    score: Mutex<Score>,
    /// The reason why no more trials can be made.
    impossible: Mutex<Option<String>>,
}

impl<'a> Rows<'a> {
    /// Starts from the saved results in `score`, and keeps them in the order of `chosen`.
    pub(super) fn new(
        mut score: Score,
        chosen: &'a [&'a Mutant],
        file: Option<&'a Output>,
        quiet: bool,
    ) -> Self {
        sort(&mut score, chosen);
        Self { chosen, file, quiet, score: Mutex::new(score), impossible: Mutex::default() }
    }

    /// Runs the trials in parallel, each with the program of its batch.
    pub(super) fn make(
        &self,
        jobs: &[Job<'_>],
        threads: usize,
        programs: &BTreeMap<usize, PathBuf>,
        bar: &ProgressBar,
        stop: &AtomicBool,
    ) {
        let next = Mutex::new(jobs.iter());
        let busy = Mutex::new(BTreeSet::new());
        let say = |name: &str, begins: bool| {
            let mut busy = busy.lock().expect("no thread has panicked");
            if begins {
                busy.insert(name.to_owned())
            } else {
                busy.remove(name)
            };
            bar.set_message(busy.iter().cloned().collect::<Vec<_>>().join(", "));
        };
        let work = || {
            loop {
                let job = next.lock().expect("no thread has panicked").next();
                let Some(job) = job.filter(|_| !stop.load(Ordering::Relaxed)) else { break };
                // A trial whose batch did not build is reported as missing.
                let Some(program) = programs.get(&job.batch) else { continue };
                say(&job.name, true);
                let planted = job.mutant.map(|mutant| mutant.id.as_str());
                match attempt(program, planted, &job.task, stop) {
                    Ok(trial) => self.add(job, program, trial),
                    Err(TrialError::Stopped) => {}
                    Err(TrialError::Killed(why)) => bar.suspend(|| note(self.quiet, &why)),
                    Err(TrialError::Impossible(why)) => {
                        self.impossible.lock().expect("no thread has panicked").get_or_insert(why);
                        stop.store(true, Ordering::Relaxed);
                    }
                }
                say(&job.name, false);
                bar.inc(1);
            }
        };
        std::thread::scope(|scope| {
            for _ in 0..threads.clamp(1, jobs.len().max(1)) {
                scope.spawn(work);
            }
        });
    }

    fn add(&self, job: &Job<'_>, program: &Path, trial: Trial) {
        let mut score = self.score.lock().expect("no thread has panicked");
        let key = job.key.clone();
        score.missing -= 1;
        match job.mutant {
            Some(mutant) => {
                let program = program.display().to_string();
                score.mutants.push(MutantRow::of(mutant, trial, program, key));
            }
            None => score.unplanted.push(ControlTrial { name: job.name.clone(), trial, key }),
        }
        sort(&mut score, self.chosen);
        if let Some(file) = self.file {
            let text = score.to_json();
            file.write(|file| file.write_all(text.as_bytes()));
        }
    }

    /// Returns the score, and the error that prevented the remaining trials, if any.
    pub(super) fn finish(self) -> (Score, Option<String>) {
        let score = self.score.into_inner().expect("no thread has panicked");
        (score, self.impossible.into_inner().expect("no thread has panicked"))
    }
}

fn sort(score: &mut Score, chosen: &[&Mutant]) {
    score.mutants.sort_by_key(|row| chosen.iter().position(|mutant| mutant.id == row.id));
    score.discount();
    score.unplanted.sort_by(|one, other| one.name.cmp(&other.name));
}
