//! Single runs that establish a fact about a lock, which a search could miss.

use super::Question;
use super::case::{Case, Load};
use super::evidence::RunId;
use super::setup::SCALE_MS;
use super::step::{Action, Group, Moment, Shape, Step};
use super::subject::Subject;
use super::trial::Trial;
use crate::promise::violated_assumption;
use locklab_contract::contract::{Assumption, Guarantee, Promise, Trigger};
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The time at which the holder requests the lock. The servers have a leader by then.
const START_MS: u64 = 5_000;

/// What happens to a job without any fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum JobOutcome {
    /// It finishes.
    Finishes,
    /// Its client gives up the lock after this many milliseconds.
    Aborts(u64),
    /// Another client is granted the lock while it runs.
    Overlaps,
    /// Its client is never granted the lock.
    NeverStarts,
}

/// A run of the longest job without any fault.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JobTrial {
    /// The job that the user states. If it is `null`, the shortest possible job was run.
    pub stated_ms: Option<u64>,
    /// The job that was run. It is shorter than the stated one if that outlasts all timeouts.
    pub simulated_ms: u64,
    /// What happened to it.
    pub outcome: JobOutcome,
    /// The time from its end to the next grant; `null` if it did not finish.
    pub handover_ms: Option<u64>,
    /// The run.
    pub run: RunId,
}

impl JobOutcome {
    /// Returns true if the job is never written.
    pub fn is_futile(self) -> bool {
        matches!(self, Self::Aborts(_) | Self::NeverStarts)
    }
}

impl Subject<'_> {
    /// Runs the stated job while a rival waits; `None` if the run ends without a result.
    pub fn try_job(&self) -> Option<JobTrial> {
        let stated_ms = self.setup.stated_job().map(|_| self.setup.max_job_ms());
        let job_ms = if stated_ms.is_some() { self.max_job_ms } else { 1 };
        let trial = Trial::run(self, self.one_job(job_ms), 1);
        let outcome = trial.job_outcome()?;
        Some(JobTrial {
            stated_ms,
            simulated_ms: job_ms,
            outcome,
            handover_ms: trial.handover_ms(),
            run: trial.id(),
        })
    }

    /// Returns true if the lock passes on at once when a holder that gets no replies gives it up.
    pub(super) fn try_loss(&self) -> bool {
        // With several silent servers, the holder's last message may go to a follower.
        let silent: &[Group] =
            if self.has_leader { &[Group::Leader] } else { &[Group::Servers, Group::Rivals] };
        let size = self.lease_ms + SCALE_MS / 2;
        let shape = Shape::new(Action::Mute, silent, &[Group::Holder]);
        let steps = vec![Step { shape, moment: Moment::on(Trigger::Granted), size }];
        let case = Case {
            question: Question::HolderPartitioned,
            steps,
            watch_ms: 1,
            ..self.one_job(size)
        };
        self.setup.scenario(&case).is_for(&*self.lock)
            && Trial::run(self, case, 1).has_abrupt_handover()
    }

    /// Returns the requests that are unanswered at the end of a run, each with its client.
    pub fn pending_requests(&self, run: &RunId) -> BTreeMap<NodeId, Time> {
        let trial = Case::named(&run.scenario).map(|case| Trial::run(self, case, run.seed));
        trial.map(|trial| trial.requests(|_| true, |_, _| {})).unwrap_or_default()
    }

    /// Returns why the lock promises no progress on this network or these disks, if it does not.
    pub fn why_too_slow(&self) -> Option<String> {
        let on_speed = |promise: &Promise| {
            let mut promise = promise.clone();
            promise.assumes.retain(|it| {
                matches!(it, Assumption::UsualDelayAtMost(_) | Assumption::SyncAtMost(_))
            });
            promise
        };
        let promises = Vec::from_iter(self.promises.iter().map(on_speed));
        violated_assumption(&promises, Guarantee::Progress, &self.setup.base)
    }

    /// Returns the case of one job, for which rivals wait.
    fn one_job(&self, job_ms: u64) -> Case {
        let load = Load {
            jobs: 1,
            continues: false,
            idle_ms: START_MS,
            job_ms,
            rivals: self.min_rivals(),
            rival_idle_ms: START_MS + self.exchange_ms * 2,
            jitter_ms: 0,
            rival_job_ms: 1,
        };
        Case {
            question: Question::NoFault,
            load,
            steps: Vec::new(),
            watch_ms: SCALE_MS * 3,
            servers: self.servers,
            has_slow_writes: false,
            is_on_connections: false,
            is_fenced: false,
        }
    }
}
