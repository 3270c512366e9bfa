//! Runs cases on copies of the loaded application.

use super::case::{Case, MAX_EXTRA_ATTEMPTS};
use super::driver::{Driver, Halt, Mode};
use super::history::History;
use super::patience::Jump;
use crate::application_test::checking::claims::{describe, kind_of};
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::application::Application;
use crate::application_test::description::config::PROGRESS;
use crate::application_test::observation::claims::{Kind, Norm};
use crate::virtual_time::machines::FrozenMachines;
use crate::virtual_time::scripted::Conditions;
use locklab_driver::RealError;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

#[derive(Clone)]
pub(crate) struct Run {
    pub(crate) case: Case,
    pub(crate) history: History,
    /// Whether its invariants were checked only once, so that a failure may be work in progress.
    pub(crate) is_quick: bool,
}

/// Belongs to one thread, because a snapshot does.
pub(crate) struct Runner<'a> {
    pub(crate) application: &'a Application,
    /// Without it, no claim is followed.
    pub(crate) norm: Option<Arc<Norm>>,
    /// By the length of the warm-up. The error is why the programs cannot be forked then.
    snapshots: BTreeMap<Duration, Result<(FrozenMachines, History), locklab_virtual_time::Error>>,
    /// A count of finished work at which a run without faults has also stayed.
    all_work: Option<f64>,
    /// By the name of the check.
    pub(super) jumps: BTreeMap<String, Jump>,
    /// What had happened in the last run when it ended with an error.
    pub(crate) unfinished: Option<Run>,
}

impl<'a> Runner<'a> {
    /// The programs are started on first use.
    pub(crate) fn new(application: &'a Application) -> Self {
        Self {
            application,
            norm: None,
            snapshots: BTreeMap::new(),
            all_work: None,
            jumps: BTreeMap::new(),
            unfinished: None,
        }
    }

    fn load(&mut self, conditions: Conditions, case: &Case) -> Result<Driver<'a>, RealError> {
        let machines = self.application.start_servers(conditions)?;
        let mut driver = Driver::new(self.application, machines, History::default());
        match driver.load(case.warm_up()) {
            Ok(()) => Ok(driver),
            Err(error) => Err(self.keep(case, driver.history, error)),
        }
    }

    /// Keeps what the workers had done before an error.
    fn keep(&mut self, case: &Case, history: History, error: RealError) -> RealError {
        let is_broken = case.faults.is_empty() && history.why_broken(self.application).is_some();
        let is_of_use =
            !history.workers.is_empty() && (is_broken || !matches!(error, RealError::Stopped));
        self.unfinished = is_of_use.then(|| Run { case: case.clone(), history, is_quick: false });
        error
    }

    /// Takes the snapshot of a case, unless there is one. Returns false if the programs cannot be forked.
    pub(crate) fn prepare(&mut self, case: &Case) -> Result<bool, RealError> {
        if !self.snapshots.contains_key(&case.warm_up())
            && self.application.slowness.get().is_none()
        {
            let Driver { machines, history, .. } = self.load(Conditions::default(), case)?;
            let _only_the_first = self.application.files.set(machines.files_read());
            self.snapshots.insert(case.warm_up(), machines.freeze()?.map(|it| (it, history)));
        }
        Ok(self.snapshots.get(&case.warm_up()).is_some_and(Result::is_ok))
    }

    /// Ends the processes of a case's snapshot.
    pub(crate) fn discard(&mut self, case: &Case) {
        self.snapshots.remove(&case.warm_up());
    }

    pub(super) fn simulate(&mut self, case: &Case, mode: Mode<'_>) -> Result<History, RealError> {
        self.unfinished = None;
        self.prepare(case)?;
        let (application, clients) = (self.application, self.application.workers.len());
        let conditions = Conditions { clients, seed: case.seed, jitter: case.jitter };
        let mut driver = match self.snapshots.get_mut(&case.warm_up()) {
            Some(Ok((machines, history))) => {
                Driver::new(application, machines.fork(conditions)?, history.clone())
            }
            Some(Err(why)) => {
                application
                    .slowness
                    .get_or_init(|| format!("every run starts the programs again: {why}"));
                self.load(conditions, case)?
            }
            None => self.load(conditions, case)?,
        };
        driver.norm.clone_from(&self.norm);
        match driver.run(case, mode) {
            Ok(()) => Ok(driver.history),
            Err(error) => Err(self.keep(case, driver.history, error)),
        }
    }

    /// Runs a case with all its checks.
    pub(crate) fn run(&mut self, mut case: Case) -> Result<Run, RealError> {
        if let Some(first) = case.aims_from.take() {
            case = self.aim(case, first, None)?;
        }
        self.run_in(case, Mode::Full).and_then(|run| self.recheck(run))
    }

    pub(crate) fn run_in(&mut self, case: Case, mode: Mode<'_>) -> Result<Run, RealError> {
        let mut history = self.simulate(&case, mode)?;
        // The work may simply be finished. It is stuck only if more is done without the faults.
        if let (Some(_), Some(count)) = (history.violation(PROGRESS), history.progress)
            && !case.faults.is_empty()
        {
            let usual = match self.all_work.filter(|all| *all == count) {
                None => {
                    self.simulate(&case.with_faults(Vec::new()), Mode::Count(history.end, count))?
                        .progress
                }
                known => known,
            };
            if usual.is_some_and(|usual| usual <= count) {
                self.all_work = usual;
                history.verdicts.insert(PROGRESS.to_owned(), (history.end, Verdict::Held));
            }
        }
        if matches!(mode, Mode::Full | Mode::Quick) {
            self.judge_lapses(&case, &mut history)?;
            self.judge_stall(&case, &mut history)?;
        }
        self.application.has_flickered.fetch_or(history.has_flickered, Relaxed);
        Ok(Run { case, history, is_quick: matches!(mode, Mode::Quick) })
    }

    /// Withdraws the violation of recurring work that has also ended without the faults.
    fn judge_stall(&mut self, case: &Case, history: &mut History) -> Result<(), RealError> {
        let is_stall = |name: &&String| {
            kind_of(self.application, name) == Some(Kind::Stall)
                && history.violation(name).is_some()
        };
        let Some(name) = history.verdicts.keys().find(is_stall).cloned() else { return Ok(()) };
        let mode = Mode::Seek(history.end, history.end, &|_| false);
        let usual = self.simulate(&case.with_faults(Vec::new()), mode)?;
        // A run ends early, and so without a sign, if all its workers have exited.
        let has_ended = |subject| {
            !usual.has_work_left
                || usual.signs.iter().any(|it| it.kind == Kind::Stall && it.subject == subject)
        };
        history.signs.retain(|it| it.kind != Kind::Stall || !has_ended(it.subject.clone()));
        let verdict = match history.signs.iter().find(|it| it.kind == Kind::Stall) {
            Some(sign) => Verdict::Violated(describe(
                self.application,
                history.operations(),
                sign,
                history.end,
            )),
            None => Verdict::Held,
        };
        history.verdicts.insert(name, (history.end, verdict));
        Ok(())
    }

    /// Turns a lapse into a violation, unless its first fault has only exposed work in progress. The
    /// history keeps the lapses that have become violations.
    fn judge_lapses(&mut self, case: &Case, history: &mut History) -> Result<(), RealError> {
        let mut lapses = std::mem::take(&mut history.lapses);
        lapses.retain(|name, _| history.violation(name).is_none());
        let Some(first) = case.faults.first().filter(|_| !lapses.is_empty()) else { return Ok(()) };
        let usual =
            self.simulate(&case.with_faults(Vec::new()), Mode::Halt(Halt::At(first.start())))?;
        lapses.retain(|name, _| !usual.lapses.contains_key(name));
        let is_unknown = |name: &String, _: &mut _| {
            usual.asks_worker.contains(name) && !usual.served_while_halted.contains(name)
        };
        for (name, (at, why)) in lapses.extract_if(.., is_unknown) {
            let why = format!(
                "it failed for a while ({why}), and no halted worker answers it, so that may be damage or \
                 work in progress; set `always` to true or false"
            );
            history.verdicts.insert(name, (at, Verdict::Failed(why)));
        }
        for (name, (at, why)) in &lapses {
            history.verdicts.insert(name.clone(), (*at, Verdict::Violated(why.clone())));
        }
        history.lapses = lapses;
        Ok(())
    }

    /// Repeats a violating run with more attempts, if an invariant sometimes fails without faults.
    pub(crate) fn recheck(&mut self, run: Run) -> Result<Run, RealError> {
        let Application { file, has_flickered, is_sampled, .. } = self.application;
        if run.case.extra_attempts > 0
            || file
                .invariants
                .iter()
                .all(|it| !it.can_heal() || run.history.violation(&it.name).is_none())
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
}
