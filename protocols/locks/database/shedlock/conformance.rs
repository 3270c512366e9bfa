//! Transcript text for nodes and messages, and the settings that the conformance suite tests.

use super::{JobClient, JobMessage, JobRow, JobRun, JobStage, JobTableServer, ShedLock};
use locklab_conformance::{Conformance, or_nothing};
use locklab_contract::contract::Reading;
use std::fmt;
use std::time::Duration;

impl Conformance for ShedLock {
    fn show_server(server: &JobTableServer) -> String {
        or_nothing(server.rows().map(|(lock, row)| format!("{lock} is {row}")).collect())
    }

    fn show_client(client: &JobClient) -> String {
        let jobs = client.jobs().map(|(lock, stage)| match stage {
            JobStage::Locks => format!("wants to run {lock}"),
            JobStage::Runs => format!("runs {lock}"),
            JobStage::Unlocks => format!("is done with {lock}"),
        });
        or_nothing(jobs.collect())
    }

    fn variants(&self) -> Vec<(String, Self)> {
        let lock_at_least = Duration::from_secs(3);
        vec![
            (String::new(), *self),
            (", by the time of the database".to_owned(), Self { database_time: true, ..*self }),
            (", lock_at_least = 3s".to_owned(), Self { lock_at_least, ..*self }),
        ]
    }

    fn in_a_small_world(&self) -> Self {
        Self { lease: Duration::from_secs(2), ..*self }
    }
}

fn at(now: Option<Reading>) -> String {
    now.map_or_else(|| "now".to_owned(), |now| format!("at {}", time(now)))
}

fn time(reading: Reading) -> String {
    format!("{:?}", Duration::from_nanos(reading.0))
}

impl fmt::Display for JobRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "run {} of {}", self.number, self.owner)
    }
}

impl fmt::Display for super::JobStatementId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "statement {} on {} for {}", self.sequence, self.lock, self.run)
    }
}

impl fmt::Display for JobRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.run {
            Some(run) => write!(f, "locked for {run} until {}", time(self.until)),
            None => write!(f, "free from {} on", time(self.until)),
        }
    }
}

impl fmt::Display for JobMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lock(lock, run, now) => write!(f, "lock {lock} for {run} {}", at(*now)),
            Self::Locked(lock, run, true) => write!(f, "locked {lock} for {run}"),
            Self::Locked(lock, run, false) => write!(f, "did not lock {lock} for {run}"),
            Self::Unlock(lock, run, now) => write!(f, "unlock {lock} for {run} {}", at(*now)),
            Self::Unlocked(lock, run, true) => write!(f, "unlocked {lock} for {run}"),
            Self::Unlocked(lock, run, false) => write!(f, "{lock} was not locked for {run}"),
            Self::Extend(lock, run, now) => write!(f, "extend {lock} for {run} {}", at(*now)),
            Self::Extended(lock, run, true) => write!(f, "extended {lock} for {run}"),
            Self::Extended(lock, run, false) => write!(f, "did not extend {lock} for {run}"),
            Self::Request(id, statement) => write!(f, "{id}: {statement:?}"),
            Self::Response(id, done) => write!(f, "{id}: {done}"),
            Self::Delete(lock) => write!(f, "delete {lock}"),
        }
    }
}
