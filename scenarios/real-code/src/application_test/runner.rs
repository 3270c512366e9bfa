//! Runs cases on copies of the loaded application.

use super::application::Application;
use super::artifact::ApplicationArtifact;
use super::case::{Case, Fault, MAX_EXTRA_ATTEMPTS};
use super::config::PROGRESS;
use super::driver::{Driver, History, Mode};
use super::outcome::Verdict;
use super::story::finding;
use crate::RealError;
use crate::campaign::findings::Cause;
use crate::campaign::workload::{self, Summary, Witness};
use crate::virtual_time::machines::FrozenMachines;
use crate::virtual_time::scripted::Conditions;
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::TestFinding;
use std::mem::discriminant;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// How far beyond its old time a fault's message is looked for.
const AIM_MARGIN: Duration = Duration::from_secs(10);

/// The number of other messages at which a shorter fault is tried.
const MAX_ALTERNATIVES: usize = 10;

/// The name of an invariant or assertion. All its violations are one finding.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Check(pub(super) String);

impl Cause for Check {}

/// A finished run.
#[derive(Clone)]
pub(super) struct Run {
    pub(super) case: Case,
    pub(super) history: History,
    mode: Mode,
}

/// Belongs to one thread, because a snapshot does.
pub(super) struct Runner<'a> {
    pub(super) application: &'a Application,
    snapshot: Option<(FrozenMachines, History)>,
    /// A count of finished work at which a run without faults has also stayed.
    all_work: Option<f64>,
    /// The standard cases, at whose messages a shorter fault may be enough.
    pub(super) standard: Vec<Case>,
}

impl<'a> Runner<'a> {
    /// The programs are started on first use.
    pub(super) fn new(application: &'a Application) -> Self {
        Self { application, snapshot: None, all_work: None, standard: Vec::new() }
    }

    fn load(&self, conditions: Conditions) -> Result<Driver<'a>, RealError> {
        let machines = self.application.start_servers(conditions)?;
        let mut driver = Driver::new(self.application, machines, History::default());
        driver.load()?;
        Ok(driver)
    }

    /// Takes the snapshot, unless there is one or the programs cannot be forked.
    pub(super) fn prepare(&mut self) -> Result<(), RealError> {
        if self.snapshot.is_none() && self.application.slowness.get().is_none() {
            let Driver { machines, history, .. } = self.load(Conditions::default())?;
            let _only_the_first = self.application.files.set(machines.files_read());
            self.snapshot = machines.freeze()?.map(|machines| (machines, history));
        }
        if self.snapshot.is_none() {
            let why = "the programs cannot be forked, so every run starts them again";
            self.application.slowness.get_or_init(|| why);
        }
        Ok(())
    }

    fn simulate(&mut self, case: &Case, mode: Mode) -> Result<History, RealError> {
        self.prepare()?;
        let clients = self.application.workers.len();
        let conditions = Conditions { clients, seed: case.seed, jitter: case.jitter };
        let mut driver = match &mut self.snapshot {
            Some((machines, history)) => {
                Driver::new(self.application, machines.fork(conditions)?, history.clone())
            }
            None => self.load(conditions)?,
        };
        driver.run(case, mode)?;
        Ok(driver.history)
    }

    pub(super) fn run_in(&mut self, case: Case, mode: Mode) -> Result<Run, RealError> {
        let mut history = self.simulate(&case, mode)?;
        // The work may simply be finished. It is stuck only if more is done without the faults.
        if let (Some(_), Some(count)) = (history.violation(PROGRESS), history.progress)
            && !case.faults.is_empty()
        {
            let usual = match self.all_work.filter(|all| *all == count) {
                None => {
                    self.simulate(&case.with_faults(Vec::new()), Mode::Count(history.end))?.progress
                }
                known => known,
            };
            if usual.is_some_and(|usual| usual <= count) {
                self.all_work = usual;
                history.verdicts.insert(PROGRESS.to_owned(), (history.end, Verdict::Held));
            }
        }
        self.application.has_flickered.fetch_or(history.has_flickered, Relaxed);
        Ok(Run { case, history, mode })
    }

    /// Repeats a violating run with more attempts, if an invariant sometimes fails without faults.
    pub(super) fn recheck(&mut self, run: Run) -> Result<Run, RealError> {
        let Application { file, has_flickered, is_sampled, .. } = self.application;
        if run.case.extra_attempts > 0
            || file.invariants.iter().all(|it| run.history.violation(&it.name).is_none())
        {
            return Ok(run);
        }
        if !is_sampled.load(Relaxed) {
            self.run_in(run.case.with_faults(Vec::new()), Mode::Sample)?;
            is_sampled.store(true, Relaxed);
        }
        match has_flickered.load(Relaxed) {
            true => {
                self.run_in(Case { extra_attempts: MAX_EXTRA_ATTEMPTS, ..run.case }, Mode::Full)
            }
            false => Ok(run),
        }
    }

    /// Moves each fault from `first` on to the nearest message of its shape, because the faults
    /// before it or the programs have changed.
    pub(super) fn aim(&mut self, mut case: Case, first: usize) -> Result<Case, RealError> {
        for index in first..case.faults.len() {
            let (earlier, old) =
                (case.with_faults(case.faults[..index].to_vec()), &case.faults[index]);
            let after = earlier.faults.last().map_or(0, |fault| fault.sent_ns);
            let survey = self.simulate(&earlier, Mode::Survey(Time(old.sent_ns) + AIM_MARGIN))?;
            let candidates = survey.messages().filter(|it| {
                it.sent.0 > after
                    && it.is_request == old.is_request
                    && it.peer == old.peer
                    && !self.application.spec(it.worker).reliable
            });
            let nearest = candidates.min_by_key(|it| {
                (it.shape != old.message, it.worker != old.worker, it.sent.0.abs_diff(old.sent_ns))
            });
            if let Some(message) = nearest {
                case.faults[index] = Fault::at(message, old.action, old.backoff);
            }
        }
        case.faults.sort_by_key(|fault| fault.sent_ns);
        Ok(case)
    }
}

impl Run {
    /// The violation of a check, if the run has one.
    pub(super) fn witness<'a>(self, check: &Check) -> Option<Witness<Runner<'a>>> {
        self.history.violation(&check.0)?;
        Some(Witness { run: self, violation: check.clone() })
    }
}

impl workload::Runner for Runner<'_> {
    type Case = Case;
    type Run = Run;
    type Violation = Check;
    type Cause = Check;
    type Artifact = ApplicationArtifact;

    fn run(&mut self, case: Case) -> Result<Run, RealError> {
        self.run_in(case, Mode::Full).and_then(|run| self.recheck(run))
    }

    fn summary(Run { case, history, .. }: &Run) -> Summary<'_, Case> {
        let History { hash, steps, effective_faults, .. } = *history;
        Summary { case, hash, steps, effective_faults }
    }

    /// A quick run takes work in progress for a violation.
    fn confirm(&mut self, witness: Witness<Self>) -> Result<Option<Witness<Self>>, RealError> {
        match witness.run.mode {
            Mode::Full => Ok(Some(witness)),
            _ => Ok(self.run(witness.run.case)?.witness(&witness.violation)),
        }
    }

    fn reproduce(&mut self, case: Case, like: &Witness<Self>) -> Option<Witness<Self>> {
        // The faults after a changed or removed one may have lost their messages.
        let old = &like.case().faults;
        let unchanged = case.faults.iter().zip(old).take_while(|(new, old)| new == old).count();
        let first = unchanged + usize::from(case.faults.len() == old.len());
        let case = self.aim(case, first).ok()?;
        self.run_in(case, Mode::Quick).ok()?.witness(&like.violation)
    }

    fn simpler(&self, case: &Case) -> Vec<Case> {
        let without = |index| {
            let mut case = case.clone();
            case.faults.remove(index);
            case
        };
        (0..case.faults.len()).rev().map(without).filter(|it| !it.faults.is_empty()).collect()
    }

    fn elsewhere(&self, case: &Case) -> Vec<Case> {
        let [only] = &case.faults[..] else { return Vec::new() };
        let is_alike = |fault: &Fault| {
            discriminant(&fault.action) == discriminant(&only.action)
                && fault.message != only.message
        };
        let others = self.standard.iter().filter(|other| other.faults.iter().any(is_alike));
        let extra_attempts = case.extra_attempts;
        others
            .take(MAX_ALTERNATIVES)
            .map(|other| Case { extra_attempts, ..other.clone() })
            .collect()
    }

    fn cause(witness: &Witness<Self>) -> Check {
        witness.violation.clone()
    }

    fn describe(&self, witness: &Witness<Self>) -> (TestFinding, ApplicationArtifact) {
        let Witness { run, violation: Check(name) } = witness;
        (finding(self.application, run, name), ApplicationArtifact::new(run, name))
    }
}
