//! Shows the progress of a test, and saves each finding as soon as it is made.

use super::Test;
use super::accepted::Accepted;
use crate::output::FindingDirectory;
use crate::output::{self, note};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use locklab_real::campaign::Observer;
use locklab_scenarios::program;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_test_report::{Coverage, TestFinding, TestReport};
use locklab_text::terminal::{is_watched, many};
use locklab_text::test_report::observation;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Without a terminal, progress is logged at this interval.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// The number of standard cases from which the time of the others is estimated.
const SAMPLE: u64 = 5;

/// A library or an application.
pub(super) trait Subject: Sync {
    type Artifact;

    /// Writes the directory of a bug, and returns true if that succeeded.
    fn save(
        &self,
        directory: &FindingDirectory,
        artifact: &Self::Artifact,
        finding: &TestFinding,
    ) -> bool;

    /// Ends the name of the directory of the Nth violation that is not a bug.
    fn note_name(artifact: &Self::Artifact, finding: &TestFinding, number: usize) -> String;

    /// Writes the directory of a violation that is not a bug.
    fn save_note(
        &self,
        directory: &FindingDirectory,
        artifact: &Self::Artifact,
        finding: &TestFinding,
    ) -> bool;
}

/// Such as `locklab replay DIR`.
pub(super) fn command(name: &str, directory: &Path) -> String {
    let path = ReplayCommands::quote(&directory.display().to_string());
    format!("{} {name} {path}", program::call())
}

/// Saves a finding, and returns it with its replay command if that succeeded.
pub(super) fn save<S: Subject>(
    subject: &S,
    directory: &FindingDirectory,
    artifact: &S::Artifact,
    finding: &TestFinding,
) -> TestFinding {
    let mut finding =
        TestFinding { replay: command("replay", directory.path()), ..finding.clone() };
    if !subject.save(directory, artifact, &finding) {
        finding.replay.clear();
    }
    finding
}

/// A line of progress on a terminal, and otherwise an occasional line in the log.
pub(super) struct Status {
    bar: ProgressBar,
    quiet: bool,
    next_log: Mutex<Duration>,
}

impl Status {
    pub(super) fn new(quiet: bool, first: &'static str) -> Self {
        let bar = ProgressBar::hidden().with_message(first);
        if !quiet && is_watched() {
            bar.set_style(
                ProgressStyle::with_template("{elapsed_precise}  {msg}")
                    .expect("the template is valid"),
            );
            bar.set_draw_target(ProgressDrawTarget::stderr());
            bar.enable_steady_tick(Duration::from_secs(1));
        }
        Self { bar, quiet, next_log: Mutex::default() }
    }

    pub(super) fn set(&self, status: String) {
        let elapsed = self.bar.elapsed();
        let mut next_log = lock(&self.next_log);
        if !is_watched() && elapsed >= *next_log {
            *next_log = elapsed + LOG_INTERVAL;
            self.tell(&format!("{} s: {status}", elapsed.as_secs()));
        }
        self.bar.set_message(status);
    }

    fn tell(&self, line: &str) {
        self.bar.suspend(|| note(self.quiet, line));
    }
}

impl Drop for Status {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) struct Reporter<'a, S> {
    /// `None` in wall-clock time, where nothing can be replayed.
    subject: Option<&'a S>,
    accepted: &'a Accepted,
    out: &'a Path,
    status: Status,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// When the first case ended, and how many had been run by then.
    first_run: Option<(Duration, u64)>,
    is_estimated: bool,
    /// The directory of each finding.
    directories: BTreeMap<usize, PathBuf>,
    notes: usize,
}

impl<'a, S> Reporter<'a, S> {
    pub(super) fn new(test: &'a Test, accepted: &'a Accepted, subject: Option<&'a S>) -> Self {
        let status = Status::new(test.quiet, "preparing the cases");
        Self { subject, accepted, out: &test.out, status, state: Mutex::default() }
    }

    fn estimate(&self, Coverage { done, planned }: Coverage) {
        let mut state = lock(&self.state);
        let now = self.status.bar.elapsed();
        let (since, before) = *state.first_run.get_or_insert((now, done));
        if done - before >= SAMPLE && !std::mem::replace(&mut state.is_estimated, true) {
            let rest = (now - since).mul_f64((planned - done) as f64 / (done - before) as f64);
            let seconds = (now + rest).as_secs() + 1;
            self.status.tell(&format!(
                "at this pace, the first {planned} standard cases take {seconds} s; long faults are slower"
            ));
        }
    }
}

fn name(report: &TestReport) -> &str {
    if report.is_of_application() { &report.library } else { &report.lock }
}

fn signatures(finding: &TestFinding) -> Vec<String> {
    finding.accepting_names()
}

impl<S: Subject> Observer<S::Artifact> for Reporter<'_, S> {
    fn ran(&self, report: &TestReport) {
        self.estimate(report.suite);
        let runs = match report.suite {
            Coverage { done, planned } if done < planned => {
                format!("{done} of {planned} standard cases")
            }
            _ => many(report.runs(), "run"),
        };
        self.status.set(format!("{runs}, {}", many(report.findings.len(), "bug")));
    }

    fn tell(&self, line: &str) {
        self.status.tell(line);
    }

    fn save_unshrunk(
        &self,
        report: &TestReport,
        finding: &TestFinding,
        artifact: &S::Artifact,
    ) -> Option<PathBuf> {
        // Shards may share the directory.
        let shard = report.shards.first().copied().unwrap_or(1);
        let numbers = (shard..).step_by(report.shard_count.max(1) as usize);
        let names = numbers.map(|it| format!("{}-{}-unshrunk-{it}", name(report), finding.id()));
        let directory = names.map(|name| self.out.join(name)).find(|it| !it.exists())?;
        let directory = FindingDirectory::choose(&directory, signatures(finding), &[]);
        let is_saved = !save(self.subject?, &directory, artifact, finding).replay.is_empty();
        is_saved.then(|| directory.path().to_owned())
    }

    fn remove_unshrunk(&self, directory: &Path) {
        output::remove_superseded(directory);
    }

    fn confirmed(&self, finding: &TestFinding) {
        let name = finding
            .invariant
            .as_ref()
            .map_or(finding.guarantee.to_string(), |it| format!("{it:?}"));
        self.status.tell(&format!("found a violation of {name}: {}", observation(finding)));
    }

    fn save(&self, report: &TestReport, position: usize, artifact: &S::Artifact) -> String {
        let Some(subject) = self.subject else { return String::new() };
        let finding = &report.findings[position];
        let directories = &mut lock(&self.state).directories;
        // A finding is saved again when it gains a case, and the user may have edited it by then.
        let own = directories.remove(&position);
        let first = self.out.join(format!("{}-{}", name(report), finding.id()));
        let taken = Vec::from_iter(directories.values().cloned());
        let directory = match own {
            Some(own) => FindingDirectory::replacing(&own).of_bug(signatures(finding)),
            None => FindingDirectory::choose(&first, signatures(finding), &taken),
        };
        directories.insert(position, directory.path().to_owned());
        save(subject, &directory, artifact, finding).replay
    }

    fn save_note(
        &self,
        report: &TestReport,
        finding: &TestFinding,
        artifact: &S::Artifact,
    ) -> Option<String> {
        let notes = &mut lock(&self.state).notes;
        *notes += 1;
        let what = S::note_name(artifact, finding, *notes);
        let directory = self.out.join("not-bugs").join(format!("{}-{what}", name(report)));
        let directory = FindingDirectory::choose(&directory, Vec::new(), &[]);
        let is_saved = self.subject?.save_note(&directory, artifact, finding);
        is_saved.then(|| command("replay", directory.path()))
    }

    fn is_accepted(&self, finding: &TestFinding) -> bool {
        self.accepted.reason_for(finding).is_some()
    }
}
