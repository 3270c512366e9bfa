//! Artifacts: recorded failures that can be inspected and replayed.
//!
//! An artifact is a directory:
//!
//! | File | Contents |
//! | --- | --- |
//! | `finding.json` | the lock, guarantee, verdict and reason ([`FailureRecord`]) |
//! | `scenario.toml` | the [scenario](crate::scenario), with every setting explicit |
//! | `schedule.json` | the run's [random decisions](locklab_sim::schedule) |
//! | `trace.jsonl` | the full trace, as JSON Lines |
//! | `story.txt` | the story of the run |
//! | `programs.json` | only for a real library: the [`Programs`] that ran |
//!
//! Replay reads the first three. It uses no scenario generator and no seed, so an artifact stays
//! valid when fault kinds are added or sampling changes. The trace and the story are derived output
//! and are regenerated with the artifact.

use crate::any_lock::Programs;
use crate::input::read_text;
use crate::recorded_run::{RecordedRun, RepeatableRun};
use crate::registry::RegisteredLock;
use crate::scenario::{KnownLocks, Scenario};
use crate::story::{self, ALL_TIME, StoryDetail};
use crate::trace;
use locklab_contract::contract::Guarantee;
use locklab_contract::text::UsageError;
use locklab_core::spec::Verdict;
use locklab_sim::schedule::Schedule;
use locklab_sim::{Recording, RunOutcome};
use serde::{Deserialize, Serialize};
use std::io::{self, Write};
use std::path::Path;

/// The file that holds the [`Programs`] of an artifact.
const PROGRAMS: &str = "programs.json";

/// The schema of an artifact.
const SCHEMA: &str = "locklab/artifact/1";

/// The description of a failure.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailureRecord {
    /// The schema of the file.
    pub schema: String,
    /// The version of Locklab that wrote it.
    pub version: String,
    /// The lock.
    pub protocol: String,
    /// The violated guarantee.
    pub guarantee: Guarantee,
    /// The expected result of a replay: `broken`, or `held` once the bug is fixed.
    pub verdict: ReplayExpectation,
    /// True if the lock promises the guarantee in this scenario.
    pub promised: bool,
    /// A description of the violation.
    pub reason: String,
    /// The hash of the run.
    pub hash: String,
    /// How often a search hit the failure, if a search found it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub found: Option<FailureRate>,
}

/// How many runs showed a failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailureRate {
    /// The number of failing runs.
    pub times: u64,
    /// The total number of runs.
    pub runs: u64,
}

/// The expected result of replaying an artifact.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReplayExpectation {
    /// The guarantee is violated.
    Broken,
    /// The guarantee is no longer violated.
    Held,
}

/// A failure, with everything that is needed to replay it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Artifact {
    /// The description of the failure.
    pub finding: FailureRecord,
    /// The scenario.
    pub scenario: Scenario,
    /// The run's random decisions.
    pub schedule: Schedule,
}

impl Artifact {
    /// Creates the artifact of a run that violated a guarantee.
    pub fn new(
        entry: &RegisteredLock,
        scenario: Scenario,
        schedule: Schedule,
        guarantee: Guarantee,
        outcome: &RunOutcome,
    ) -> Self {
        let reason = match outcome.verdicts.get(&guarantee) {
            Some(Verdict::Broken { at, reason, .. }) => format!("at {at}: {reason}"),
            _ => String::new(),
        };
        let lock = entry.build(&scenario);
        let promised = crate::promise::promised(lock.as_ref(), &scenario).contains(&guarantee)
            || outcome.verdicts.get(&guarantee).is_some_and(|it| it.is_panic());
        let finding = FailureRecord {
            schema: SCHEMA.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            protocol: entry.name().to_owned(),
            guarantee,
            verdict: ReplayExpectation::Broken,
            promised,
            reason,
            hash: format!("{:016x}", outcome.hash),
            found: None,
        };
        Self { finding, scenario, schedule }
    }

    /// Replays the run.
    pub fn replay(&self, entry: &RegisteredLock, record: Recording<'_>) -> RunOutcome {
        entry.build(&self.scenario).replay(&self.scenario, &self.schedule, record)
    }

    /// Replays the run, and records it for a story or a trace.
    pub fn recorded<'a>(&'a self, entry: &'a RegisteredLock) -> RepeatableRun<'a> {
        RepeatableRun::new(|record| self.replay(entry, record))
    }

    /// Reads an artifact whose lock is one of these.
    ///
    /// # Errors
    ///
    /// Returns a message that names the invalid file and the problem.
    pub fn load(folder: &Path, locks: &KnownLocks<'_>) -> Result<Self, UsageError> {
        if folder.is_file() {
            return Err(format!("`{}` is a file; {PASS_A_DIRECTORY}", folder.display()).into());
        }
        let finding: FailureRecord = read_json(folder, "finding.json")?;
        if finding.schema != SCHEMA {
            let (path, schema) = (folder.display(), &finding.schema);
            return Err(format!(
                "`{path}/finding.json` has schema `{schema}`; this version reads `{SCHEMA}`"
            )
            .into());
        }
        let file = folder.join("scenario.toml");
        let scenario = Scenario::load(&file, locks).map_err(|error| error.to_string())?;
        let schedule = read_json(folder, "schedule.json")?;
        Ok(Self { finding, scenario, schedule })
    }

    /// Writes the artifact to a directory, which is created if necessary. The run is replayed with
    /// this lock to produce its trace and story.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn save(&self, folder: &Path, entry: &RegisteredLock) -> io::Result<()> {
        let run = self.recorded(entry);
        std::fs::create_dir_all(folder)?;
        write(folder, "scenario.toml", |to| to.write_all(self.scenario.to_toml().as_bytes()))?;
        write(folder, "schedule.json", |to| pretty(to, &self.schedule))?;
        write(folder, "trace.jsonl", |mut to| trace::write(&run, &ALL_TIME, &mut to))?;
        write(folder, "story.txt", |to| write_story(&run, to))?;
        if let Some(programs) = entry.build(&self.scenario).programs() {
            write(folder, PROGRAMS, |to| pretty(to, &programs))?;
        }
        // This file is written last, so its presence shows that the artifact is complete.
        write(folder, "finding.json", |to| pretty(to, &self.finding))
    }
}

fn write_story(run: &dyn RecordedRun, to: &mut dyn Write) -> io::Result<()> {
    let mut written = Ok(());
    story::write_each_line(run, StoryDetail::Brief, ALL_TIME, &mut |line| {
        if written.is_ok() {
            written = writeln!(to, "{line}");
        }
    });
    written
}

fn pretty(to: &mut dyn Write, value: &impl Serialize) -> io::Result<()> {
    serde_json::to_writer_pretty(&mut *to, value)?;
    to.write_all(b"\n")
}

const PASS_A_DIRECTORY: &str =
    "pass the directory of a failure that `search`, `test` or `check` saved";

fn read_json<T: serde::de::DeserializeOwned>(folder: &Path, name: &str) -> Result<T, UsageError> {
    let file = folder.join(name);
    let path = file.display();
    let text = read_text(&file)
        .map_err(|error| format!("cannot read `{path}`: {error}; {PASS_A_DIRECTORY}"))?;
    serde_json::from_str(&text).map_err(|error| format!("`{path}`: {error}").into())
}

/// Writes a file atomically.
fn write(
    folder: &Path,
    name: &str,
    fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<()> {
    let mut builder = tempfile::Builder::new();
    builder.prefix(".locklab-");
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        builder.permissions(std::fs::Permissions::from_mode(0o666));
    }
    let mut beside = builder.tempfile_in(folder)?;
    {
        let mut buffered = io::BufWriter::new(beside.as_file_mut());
        fill(&mut buffered)?;
        buffered.flush()?;
    }
    beside.persist(folder.join(name)).map_err(|error| error.error)?;
    Ok(())
}

impl Programs {
    /// Reads the programs of the artifact in this directory. Artifacts of built-in locks have none.
    ///
    /// # Errors
    ///
    /// If the file exists and is invalid.
    pub fn load(directory: &Path) -> Result<Option<Self>, UsageError> {
        let exists = directory.join(PROGRAMS).exists();
        exists.then(|| read_json(directory, PROGRAMS)).transpose()
    }
}
