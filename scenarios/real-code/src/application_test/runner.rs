//! Runs cases on copies of the loaded application.

use super::application::Application;
use super::case::{Case, Fault};
use super::config::PROGRESS;
use super::driver::{Driver, History, Mode};
use super::outcome::Verdict;
use crate::RealError;
use crate::virtual_time::machines::FrozenMachines;
use crate::virtual_time::scripted::Conditions;
use locklab_protocols::time::Time;
use std::time::Duration;

/// How far beyond its old time a fault's message is looked for.
const AIM_MARGIN: Duration = Duration::from_secs(10);

/// A finished run.
#[derive(Clone)]
pub(super) struct Run {
    pub(super) case: Case,
    pub(super) history: History,
}

/// Belongs to one thread, because a snapshot does.
pub(super) struct Runner<'a> {
    pub(super) application: &'a Application,
    snapshot: Option<(FrozenMachines, History)>,
    /// A count of finished work at which a run without faults has also stayed.
    all_work: Option<f64>,
}

impl<'a> Runner<'a> {
    /// The programs are started on first use.
    pub(super) fn new(application: &'a Application) -> Self {
        Self { application, snapshot: None, all_work: None }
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
        let conditions =
            Conditions { clients, seed: case.seed, jitter: case.jitter, ..Conditions::default() };
        let mut driver = match &mut self.snapshot {
            Some((machines, history)) => {
                Driver::new(self.application, machines.fork(conditions)?, history.clone())
            }
            None => self.load(conditions)?,
        };
        driver.run(case, mode)?;
        Ok(driver.history)
    }

    pub(super) fn run(&mut self, case: Case, mode: Mode) -> Result<Run, RealError> {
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
        Ok(Run { case, history })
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
