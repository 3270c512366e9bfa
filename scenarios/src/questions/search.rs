//! The search of one lock in one row.
//!
//! It is sequential, and depends only on its lock, its row and its [`Task`]. Each result depends on
//! no other goal, so every command that asks for it gets the same amount.

use super::Question;
use super::aims::Aim;
use super::case::Case;
use super::evidence::{BrokenPromise, Evidence, SafetyEvidence};
use super::space::Space;
use super::subject::Subject;
use super::trial::{Trial, Until};

/// The events that each stage of a search may simulate per unit of effort. A stage then tries no
/// further aim. With a lease of 10 s, no stage of a reference lock needs as many.
const EVENTS_PER_EFFORT: u64 = 50_000;

/// The same for a stage of the random pass.
const RANDOM_EVENTS_PER_EFFORT: u64 = 5_000;

/// The number of aims of a stage if a run takes seconds, per five units of effort.
const SLOW_AIMS: u64 = 2;

/// The largest drift, in parts per million.
const MAX_DRIFT: u64 = 500_000;

/// The largest jump of a clock, unless the lock's timeouts are longer.
const MAX_JUMP_MS: u64 = 3_600_000;

/// The results that a search measures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Goals {
    /// All of them.
    All,
    /// The limits with and without fencing.
    Safety,
    /// The waits.
    Waits,
    /// None. It only looks for violations of the lock's promises.
    Promises,
}

/// What to search for, and how hard.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Task {
    /// The seed of the aimed runs and of the random pass.
    pub seed: u64,
    /// The number of seeds that the search stands for. The random pass grows in proportion.
    pub effort: u64,
    /// The results to measure.
    pub goals: Goals,
}

impl Task {
    /// The effort of one search by default.
    pub const EFFORT: u64 = 20;

    /// The effort by default if a run takes seconds.
    pub const SLOW_EFFORT: u64 = 5;
}

pub(super) struct Search<'a> {
    pub(super) space: Space<'a>,
    pub(super) task: Task,
    pub(super) evidence: Evidence,
    /// Aimed cases that came close to a harm, for the random pass to vary.
    pub(super) leads: Vec<Case>,
    go_on: &'a dyn Fn() -> bool,
    /// Whether the example without fencing, and that with it, shows that no update is lost.
    has_good_example: [bool; 2],
    /// The number of events that the current stage has simulated.
    events: u64,
}

impl Subject<'_> {
    /// Returns the evidence of a row before any run.
    pub fn untested(&self, question: Question) -> Evidence {
        let lock = &self.lock;
        Evidence {
            protocol: lock.name().to_owned(),
            row: question,
            injectable: Space::new(question, self).is_complete(),
            runs: 0,
            shortened: false,
            inconclusive_runs: 0,
            affected_runs: 0,
            unaffected: None,
            unfenced: SafetyEvidence::default(),
            fenced: lock.semantics().fenced.then(SafetyEvidence::default),
            reach: Some(self.in_row(question).reach(question)),
            survival: None,
            stall: None,
            typical_stall: None,
            starves: false,
            broken_promises: Vec::new(),
        }
    }

    /// Returns the largest size that is tried in a row.
    pub(super) fn reach(&self, question: Question) -> u64 {
        match question {
            _ if !question.has_size() => 0,
            Question::NoFault => self.stated_or_any_job_ms().min(self.horizon_ms),
            Question::ClockJumps => MAX_JUMP_MS.max(self.horizon_ms),
            Question::ClocksDrift => MAX_DRIFT.max(self.setup.drift_ppm().unwrap_or(0)),
            // After a long outage, a client can sleep through the restart.
            Question::ServerRestarts => self.horizon_ms * 3,
            // A replica may take over only long after a lease has expired.
            Question::ServersPartitioned if self.lock.servers() == 2 => {
                self.patience_ms.min(self.horizon_ms * 6)
            }
            _ => self.horizon_ms,
        }
    }

    /// Searches a row. `go_on` is called before each aim, and stops the search by returning false.
    pub fn search(&self, question: Question, task: Task, go_on: &dyn Fn() -> bool) -> Evidence {
        let mut search = Search { task, go_on, ..Search::unstarted(self, question) };
        if search.space.is_empty() {
            return search.evidence;
        }
        if task.goals != Goals::Waits {
            search.find_harms();
        }
        if task.goals == Goals::All {
            search.measure_survival();
        }
        if task.goals != Goals::Safety {
            search.measure_waits();
        }
        search.evidence
    }
}

impl<'a> Search<'a> {
    /// Returns a search that only plans its aims.
    pub(super) fn unstarted(subject: &'a Subject<'a>, question: Question) -> Self {
        let subject = subject.in_row(question);
        let task = Task { seed: 1, effort: Task::EFFORT, goals: Goals::Promises };
        let (space, evidence) = (Space::new(question, subject), subject.untested(question));
        Self {
            space,
            task,
            evidence,
            leads: Vec::new(),
            go_on: &|| true,
            has_good_example: [false; 2],
            events: 0,
        }
    }

    /// Makes a run, counts it, and checks it against the promises.
    pub(super) fn run(&mut self, case: Case, seed: u64, until: Until) -> Trial {
        let trial = Trial::run(self.space.subject, case, seed, until);
        self.events += trial.steps();
        let evidence = &mut self.evidence;
        evidence.runs += 1;
        evidence.inconclusive_runs += u64::from(trial.is_inconclusive());
        evidence.affected_runs += u64::from(trial.is_affected());
        for guarantee in trial.broken_promises(self.space.subject) {
            evidence.add_broken_promise(BrokenPromise { guarantee, run: trial.id() });
        }
        if !trial.could_show_harm() || trial.is_inconclusive() {
            return trial;
        }
        if !trial.is_affected() {
            evidence.unaffected.get_or_insert_with(|| trial.id());
            return trial;
        }
        let has_good_example = &mut self.has_good_example[usize::from(trial.case.is_fenced)];
        let is_better = trial.is_good_example() && !std::mem::replace(has_good_example, true);
        if let Some(safety) = self.safety(trial.case.is_fenced) {
            safety.exercised_runs += 1;
            if safety.example.is_none() || is_better {
                safety.example = Some(trial.id());
            }
        }
        trial
    }

    pub(super) fn safety(&mut self, is_fenced: bool) -> Option<&mut SafetyEvidence> {
        if is_fenced { self.evidence.fenced.as_mut() } else { Some(&mut self.evidence.unfenced) }
    }

    /// Begins a stage, and returns as many of its aims as the lock's host can afford.
    pub(super) fn begin<'b>(&mut self, aims: &'b [Aim]) -> &'b [Aim] {
        self.events = 0;
        let most = (self.task.effort * SLOW_AIMS).div_ceil(Task::SLOW_EFFORT) as usize;
        if self.space.subject.lock.host().is_slow() { &aims[..most.min(aims.len())] } else { aims }
    }

    /// Returns true if the stage may try one more aim.
    pub(super) fn can_afford(&mut self) -> bool {
        let is_spent = self.events > EVENTS_PER_EFFORT * self.task.effort.max(Task::EFFORT)
            && self.space.subject.lock.host().sees_servers();
        self.evidence.shortened |= is_spent;
        !is_spent && (self.go_on)()
    }

    /// Returns true if the stage may try one more random case.
    pub(super) fn can_afford_random(&mut self) -> bool {
        let is_only_stage = self.task.goals == Goals::Promises;
        (is_only_stage || self.events <= RANDOM_EVENTS_PER_EFFORT * self.task.effort)
            && self.can_afford()
    }

    /// Narrows down the size at which `fails` begins to return a run, starting from one that did.
    /// Returns the largest size without one, the smallest with one, and its run.
    pub(super) fn bisect<T>(
        &mut self,
        (mut broken, mut found): (u64, T),
        mut fails: impl FnMut(&mut Self, u64) -> Option<T>,
    ) -> (u64, u64, T) {
        let is_coarse = self.space.subject.lock.host().is_slow();
        let parts = match self.space.question {
            Question::HolderPauses if is_coarse => 100,
            _ if is_coarse => 12,
            Question::HolderPauses => 1_000,
            _ => 200,
        };
        let mut held = 0;
        // Many faults do harm at any size.
        let mut size = 1;
        while broken - held > (broken / parts).max(10) && (self.go_on)() {
            match fails(self, size) {
                Some(run) => (broken, found) = (size, run),
                None => held = size,
            }
            size = held.midpoint(broken);
        }
        (held, broken, found)
    }

    /// Lowers a size by what other delays of the network could take from it.
    pub(super) fn less_margin(&self, size: u64) -> u64 {
        let subject = self.space.subject;
        let margin_ms = subject.margin_ms();
        let is_drift = self.space.question == Question::ClocksDrift;
        size.saturating_sub(if is_drift {
            500_000 * margin_ms / subject.lease_ms
        } else {
            margin_ms
        })
    }
}
