//! Runs cases on copies of the loaded application.

use super::application::Application;
use super::artifact::ApplicationArtifact;
use super::case::{Case, Fault, MAX_EXTRA_ATTEMPTS, duration};
use super::config::PROGRESS;
use super::driver::{Driver, History, Mode};
use super::outcome::Verdict;
use super::rare::{RareWork, look_ahead};
use super::story::{finding, outline};
use crate::RealError;
use crate::campaign::fault::{Action, Ticks};
use crate::campaign::findings::Cause;
use crate::campaign::shrink::Shrunk;
use crate::campaign::workload::{self, Summary, Witness};
use crate::virtual_time::machines::FrozenMachines;
use crate::virtual_time::scripted::Conditions;
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::TestFinding;
use std::collections::BTreeMap;
use std::mem::discriminant;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// How far beyond its old time a fault's message is looked for.
const AIM_MARGIN: Duration = Duration::from_secs(10);

/// The number of other messages at which a shorter fault is tried.
const MAX_ALTERNATIVES: usize = 10;

/// All violations of an invariant or assertion are one finding, apart from those that follow the loss
/// of a server's data.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Check {
    name: String,
    follows_data_loss: bool,
}

impl Cause for Check {}

/// A finished run.
#[derive(Clone)]
pub(super) struct Run {
    pub(super) case: Case,
    pub(super) history: History,
    pub(super) rare: RareWork,
    mode: Mode,
}

/// Belongs to one thread, because a snapshot does.
pub(super) struct Runner<'a> {
    pub(super) application: &'a Application,
    /// By the length of the warm-up.
    snapshots: BTreeMap<Ticks, (FrozenMachines, History)>,
    /// A count of finished work at which a run without faults has also stayed.
    all_work: Option<f64>,
    /// The standard cases, at whose messages a shorter fault may be enough.
    pub(super) standard: Vec<Case>,
}

impl<'a> Runner<'a> {
    /// The programs are started on first use.
    pub(super) fn new(application: &'a Application) -> Self {
        Self { application, snapshots: BTreeMap::new(), all_work: None, standard: Vec::new() }
    }

    fn load(&self, conditions: Conditions, warm_up: Ticks) -> Result<Driver<'a>, RealError> {
        let machines = self.application.start_servers(conditions)?;
        let mut driver = Driver::new(self.application, machines, History::default());
        driver.load(duration(warm_up))?;
        Ok(driver)
    }

    /// Takes the snapshot, unless there is one or the programs cannot be forked.
    fn prepare(&mut self, warm_up: Ticks) -> Result<(), RealError> {
        if !self.snapshots.contains_key(&warm_up) && self.application.slowness.get().is_none() {
            let Driver { machines, history, .. } = self.load(Conditions::default(), warm_up)?;
            let _only_the_first = self.application.files.set(machines.files_read());
            match machines.freeze()? {
                Ok(machines) => _ = self.snapshots.insert(warm_up, (machines, history)),
                Err(why) => {
                    _ = self
                        .application
                        .slowness
                        .set(format!("every run starts the programs again: {why}"))
                }
            }
        }
        Ok(())
    }

    fn simulate(&mut self, case: &Case, mode: Mode) -> Result<History, RealError> {
        self.prepare(case.warm_up_ms)?;
        let clients = self.application.workers.len();
        let conditions = Conditions { clients, seed: case.seed, jitter: case.jitter };
        let mut driver = match self.snapshots.get_mut(&case.warm_up_ms) {
            Some((machines, history)) => {
                Driver::new(self.application, machines.fork(conditions)?, history.clone())
            }
            None => self.load(conditions, case.warm_up_ms)?,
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
        self.application.has_flickered.fetch_or(history.has_flickered, Relaxed);
        Ok(Run { case, history, rare: RareWork::default(), mode })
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

    /// The cases in which a more ordinary fault takes the place of this one: a late start for any
    /// other delay, a crash for a power loss, or a pause for a partition.
    fn more_ordinary(&self, case: &Case, fault: &Fault) -> Vec<Case> {
        let is_delay = ["pause", "delay", "partition", "clock", "server"]
            .contains(&fault.action.kind())
            && !fault.action.stops_server();
        let faults = self
            .standard
            .iter()
            .filter(|it| it.warm_up_ms == case.warm_up_ms)
            .flat_map(|it| &it.faults);
        let late = faults.filter(|it| is_delay && matches!(it.action, Action::Late(_)));
        let same_place = match fault.action {
            Action::PowerOff => Some(Action::Crash),
            Action::RestartServer(..) => Some(Action::Reset),
            Action::Deploy(_) => Some(Action::Stop),
            Action::Cut(size) | Action::CutReplies(size) => Some(Action::Pause(size)),
            Action::PowerOffServer(server, size) => Some(Action::RestartServer(server, size)),
            _ => None,
        };
        let same_place = same_place.map(|action| Fault { action, backoff: false, ..fault.clone() });
        let cases = late.cloned().chain(same_place).map(|fault| case.with_faults(vec![fault]));
        cases.filter(|case| case.is_tolerated(self.application)).collect()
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
                case.faults[index] = old.moved_to(message);
            }
        }
        case.faults.sort_by_key(|fault| fault.sent_ns);
        Ok(case)
    }
}

impl Run {
    /// The violation of a check, if the run has one.
    pub(super) fn witness<'a>(self, check: &str) -> Option<Witness<Runner<'a>>> {
        self.history.violation(check)?;
        Some(Witness { run: self, violation: check.to_owned() })
    }
}

impl workload::Runner for Runner<'_> {
    type Case = Case;
    type Run = Run;
    /// The name of the check.
    type Violation = String;
    type Cause = Check;
    type Artifact = ApplicationArtifact;

    fn run(&mut self, case: Case) -> Result<Run, RealError> {
        if case.looks_ahead {
            let rare = look_ahead(self, case.seed)?;
            return Ok(Run { case, history: History::default(), rare, mode: Mode::Probe });
        }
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
        let case = self.aim(case, first).ok().filter(|it| it.is_tolerated(self.application))?;
        self.run_in(case, Mode::Quick).ok()?.witness(&like.violation)
    }

    fn simpler(&self, case: &Case) -> Vec<Case> {
        if let [only] = &case.faults[..] {
            return self.more_ordinary(case, only);
        }
        let without = |index| {
            let mut case = case.clone();
            case.faults.remove(index);
            case
        };
        (0..case.faults.len()).rev().map(without).collect()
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
        Check {
            name: witness.violation.clone(),
            follows_data_loss: witness.run.history.erased_server.is_some(),
        }
    }

    fn describe(&self, witness: &Witness<Self>) -> (TestFinding, ApplicationArtifact) {
        let Witness { run, violation: name } = witness;
        (
            outline(self.application, run, name),
            ApplicationArtifact::new(self.application, run, name),
        )
    }

    fn explain(&mut self, shrunk: &Shrunk<Self>) -> (TestFinding, ApplicationArtifact) {
        let Witness { run, violation: name } = &shrunk.shortest;
        (finding(self, run, name), ApplicationArtifact::new(self.application, run, name))
    }
}
