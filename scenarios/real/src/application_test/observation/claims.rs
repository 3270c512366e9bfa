//! Follows the *claims* in a run's traffic: the locks and the jobs that workers take.
//!
//! A *sign* is something that happens to a claim, and that the run without faults does not show. It needs
//! no invariant. Correct programs show some signs too, so a sign says whether it proves a bug.

mod jobs;
mod keys;
mod routines;
mod sessions;
#[cfg(test)]
mod tests;
mod writes;

pub(crate) use sessions::signs as session_signs;

use super::focus::Focus;
use super::operation::Operation;
use super::vocabulary::Vocabulary;
use crate::virtual_time::wire::frame::Effect;
use crate::virtual_time::wire::request::KeyUse;
use locklab_contract::time::Time;
use std::collections::BTreeSet;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Kind {
    /// A session's lock is granted to another worker, and the first goes on with the work.
    TwoHolders,
    /// The holder's release of such a lock is refused, as when a pool gives it to another session.
    Leak,
    /// A worker releases, renews or overwrites the key that a healthy worker holds.
    Intrusion,
    /// A job is handed out again while its healthy worker is still at it.
    Redelivery,
    /// A worker has died with a job, and no other has touched that job since.
    Orphan,
    /// A live worker has stopped a request that all its copies repeat without faults.
    Silence,
    /// No worker does some work that recurs without faults.
    Stall,
    /// A write has a value that an earlier one had, although each has a new one without faults.
    Repetition,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Sign {
    pub(crate) kind: Kind,
    /// The lock without its numbers, or the name of the step. It is the same in every run.
    pub(crate) subject: String,
    /// The worker that has the claim, or that has stopped.
    pub(crate) worker: usize,
    /// The positions of the operation that has made the claim, and of the one that shows the sign.
    pub(crate) claim: Option<usize>,
    pub(crate) evidence: Option<usize>,
    /// The key, the job or the value that it concerns.
    pub(crate) object: String,
    pub(crate) strength: Strength,
    /// What an intruder has done to the key. A release and a renewal are different bugs.
    pub(crate) key_use: Option<KeyUse>,
}

/// What all signs of one bug have in common, whichever claims they concern.
pub(crate) type Symptom = (Kind, Option<KeyUse>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Strength {
    /// It is worth a further fault, but not a warning.
    Hint,
    /// Some correct programs show it too.
    Doubt,
    /// No correct program shows it, if it lasts.
    Proof,
}

/// The end of one of a worker's processes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Exit {
    /// How often its worker had been started, as in its operations.
    pub(crate) starts: u32,
    pub(crate) at: Time,
    /// False if it has finished by itself, and reported success.
    pub(crate) is_crash: bool,
}

/// What only the host knows about a worker.
#[derive(Clone, Debug, Default)]
pub(crate) struct Health {
    pub(crate) exits: Vec<Exit>,
    /// When its present process has started, if it has one.
    pub(crate) running_since: Option<Time>,
    /// When a fault has first made it slow, cut it off, or changed its servers or any clock.
    pub(crate) disturbed_from: Option<Time>,
}

/// The traffic of a run so far, and the facts that it does not show.
pub(crate) struct Scene<'a> {
    pub(crate) operations: &'a [Operation],
    pub(crate) workers: Vec<Health>,
    /// When the faults had ended.
    pub(crate) healed: Time,
    pub(crate) now: Time,
    /// Whether the user expects the job of a crashed worker to be done again.
    pub(crate) is_at_least_once: bool,
}

/// How an application uses its claims without faults.
#[derive(Debug, Default)]
pub(crate) struct Norm {
    vocabulary: Vocabulary,
    focus: Focus,
    sessions: BTreeSet<String>,
    keys: keys::Keys,
    queues: jobs::Queues,
    routines: routines::Routines,
    writes: writes::Writes,
}

impl Exit {
    /// That of the process which has sent an operation, if it has ended.
    pub(crate) fn of(exits: &[Self], operation: &Operation) -> Option<Self> {
        exits.iter().copied().find(|it| it.starts == operation.starts)
    }
}

impl Sign {
    fn between(kind: Kind, operations: &[Operation], [claim, evidence]: [usize; 2]) -> Self {
        Self {
            claim: Some(claim),
            evidence: Some(evidence),
            ..Self::of(kind, operations[claim].route.worker)
        }
    }

    fn of(kind: Kind, worker: usize) -> Self {
        let (subject, object, claim, evidence, key_use) = Default::default();
        Self { kind, subject, worker, claim, evidence, object, strength: Strength::Doubt, key_use }
    }

    /// Whether it says that something has not happened yet, so that a longer run may end it.
    pub(crate) fn may_end(&self) -> bool {
        matches!(self.kind, Kind::Orphan | Kind::Silence | Kind::Stall)
    }

    pub(crate) fn symptom(&self) -> Symptom {
        (self.kind, self.key_use)
    }
}

impl Scene<'_> {
    fn exit(&self, operation: &Operation) -> Option<Exit> {
        Exit::of(&self.workers.get(operation.route.worker)?.exits, operation)
    }

    /// Whether the process that has sent an operation is still running at this time, and has had no fault.
    fn is_healthy(&self, operation: &Operation, at: Time) -> bool {
        let disturbed = self.workers.get(operation.route.worker).and_then(|it| it.disturbed_from);
        self.exit(operation).is_none_or(|it| it.at > at) && disturbed.is_none_or(|from| from > at)
    }
}

fn is_same_process(a: &Operation, b: &Operation) -> bool {
    (a.route.worker, a.starts) == (b.route.worker, b.starts)
}

fn is_committed(operations: &[Operation], position: usize) -> bool {
    let own = &operations[position];
    let mut rest = operations[position..].iter().filter(|it| it.route == own.route);
    rest.find(|it| !it.is_uncommitted).is_some_and(|it| it.effect == Effect::Change)
}

impl Norm {
    /// Learns from a run without faults that ends at `end`. `roles` has the command of each worker.
    pub(crate) fn learn(
        operations: &[Operation],
        end: Time,
        roles: &[usize],
        vocabulary: &Vocabulary,
        focus: &Focus,
    ) -> Self {
        let norm = Self {
            vocabulary: vocabulary.clone(),
            focus: focus.clone(),
            sessions: sessions::names(operations),
            keys: keys::Keys::learn(operations),
            queues: jobs::Queues::learn(operations, vocabulary),
            routines: routines::Routines::default(),
            writes: writes::Writes::learn(operations, vocabulary),
        };
        Self { routines: routines::Routines::learn(operations, end, roles, &norm), ..norm }
    }

    /// Work that has kept its pace until all workers exited does not recur.
    pub(crate) fn forget_recurring_work(&mut self) {
        self.routines.forget_work();
    }

    pub(crate) fn signs(&self, scene: &Scene<'_>) -> Vec<Sign> {
        let mut all = sessions::signs(scene.operations, |it| self.focus.covers(it));
        all.extend(self.keys.signs(scene));
        all.extend(self.queues.signs(scene, &self.vocabulary));
        all.extend(self.routines.signs(scene, self));
        all.extend(self.writes.signs(scene, &self.vocabulary));
        all
    }

    /// The locks or the steps in which a kind of sign would be noticed.
    pub(crate) fn subjects(&self, kind: Kind) -> Vec<&str> {
        match kind {
            Kind::TwoHolders | Kind::Leak => self.sessions.iter().map(String::as_str).collect(),
            Kind::Intrusion => self.keys.locks().collect(),
            Kind::Redelivery | Kind::Orphan => self.queues.names().collect(),
            Kind::Silence => self.routines.polls().collect(),
            Kind::Stall => self.routines.work().collect(),
            Kind::Repetition => self.writes.names().collect(),
        }
    }
}
