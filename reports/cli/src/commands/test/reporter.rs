//! Shows the progress of a test, and saves each finding as soon as it is made.

use super::Test;
use super::accepted::Accepted;
use crate::input::read_text;
use crate::output::{self, note};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use locklab_formats::ReplayCommands;
use locklab_formats::terminal::{is_watched, many};
use locklab_scenarios::program;
use locklab_scenarios::real::campaign::Observer;
use locklab_scenarios::test_report::{Coverage, TestFinding, TestReport};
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

    /// Writes the directory of a bug.
    fn save(&self, directory: &Path, artifact: &Self::Artifact, finding: &TestFinding);

    /// Writes the directory of a violation that is not a bug.
    fn save_note(&self, directory: &Path, artifact: &Self::Artifact, finding: &TestFinding);
}

/// Such as `locklab replay DIR`.
pub(super) fn command(name: &str, directory: &Path) -> String {
    let path = ReplayCommands::quote(&directory.display().to_string());
    format!("{} {name} {path}", program::call())
}

/// Saves a finding, and returns it with its replay command.
pub(super) fn save<S: Subject>(
    subject: &S,
    directory: &Path,
    artifact: &S::Artifact,
    finding: &TestFinding,
) -> TestFinding {
    let finding = TestFinding { replay: command("replay", directory), ..finding.clone() };
    subject.save(directory, artifact, &finding);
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
    directories: Vec<PathBuf>,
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

/// True if a directory holds a bug with other signatures, from an earlier test or another shard.
fn holds_another(directory: &Path, finding: &TestFinding) -> bool {
    let text = read_text(&directory.join("report.txt")).unwrap_or_default();
    let saved = Vec::from_iter(
        text.lines().filter_map(|it| it.strip_prefix("  Signature \"")?.strip_suffix('"')),
    );
    !saved.is_empty() && finding.accepted_by(&saved).is_none()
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
        save(self.subject?, &directory, artifact, finding);
        Some(directory)
    }

    fn remove_unshrunk(&self, directory: &Path) {
        output::remove_superseded(directory);
    }

    fn confirmed(&self, finding: &TestFinding) {
        let (name, observed) = match finding.invariant() {
            Some((name, observed)) => (format!("{name:?}"), observed),
            None => (finding.guarantee.to_string(), &*finding.summary),
        };
        self.status.tell(&format!("found a violation of {name}: {observed}"));
    }

    fn save(&self, report: &TestReport, position: usize, artifact: &S::Artifact) -> String {
        let Some(subject) = self.subject else { return String::new() };
        let finding = &report.findings[position];
        let directories = &mut lock(&self.state).directories;
        if position == directories.len() {
            let first = format!("{}-{}", name(report), finding.id());
            let names =
                [first.clone()].into_iter().chain((2_u64..).map(|it| format!("{first}-{it}")));
            let is_free = |it: &PathBuf| !directories.contains(it) && !holds_another(it, finding);
            let free = names.map(|name| self.out.join(name)).find(is_free);
            directories.extend(free);
        }
        save(subject, &directories[position], artifact, finding).replay
    }

    fn save_note(
        &self,
        report: &TestReport,
        finding: &TestFinding,
        artifact: &S::Artifact,
    ) -> Option<String> {
        let notes = &mut lock(&self.state).notes;
        *notes += 1;
        let what = match report.is_of_application() {
            true if finding.faults.iter().any(|it| it == TestFinding::WORKER_FAILURE) => {
                TestFinding::WORKER_FAILURE.to_owned()
            }
            true => "check-did-not-run".to_owned(),
            false => format!("{notes}-{}", finding.guarantee),
        };
        let directory = self.out.join("not-bugs").join(format!("{}-{what}", name(report)));
        self.subject?.save_note(&directory, artifact, finding);
        Some(command("replay", &directory))
    }

    fn is_accepted(&self, finding: &TestFinding) -> bool {
        self.accepted.reason_for(finding).is_some()
    }
}
