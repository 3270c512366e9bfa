//! Runs, simplifies and describes the cases of a campaign.

use super::cause::Violation;
use crate::application_test::description::application::Application;
use crate::application_test::description::config::RECOVERY;
use crate::application_test::planning::{RareWork, Survey, look_ahead};
use crate::application_test::reporting::artifact::ApplicationArtifact;
use crate::application_test::reporting::story::{finding, outline};
use crate::application_test::running::{Case, Fault, History, Mode, Patience, Run, Runner};
use crate::campaign::fault::Action;
use crate::campaign::shrink::Shrunk;
use crate::campaign::workload::{self, Summary, Witness};
use locklab_driver::RealError;
use locklab_test_report::TestFinding;
use std::collections::BTreeSet;
use std::mem::discriminant;
use std::sync::Arc;

/// The number of other messages at which a shorter fault is tried.
const MAX_ALTERNATIVES: usize = 10;

/// What the threads of a test share.
pub(super) struct Knowledge {
    pub(super) survey: Survey,
    /// The standard cases, at whose messages a shorter fault may be enough.
    pub(super) standard: Vec<Case>,
}

/// A run, or what the search for rare jobs has found instead.
#[derive(Clone)]
pub(super) struct Trial {
    pub(super) run: Run,
    pub(super) rare: RareWork,
}

pub(super) struct Tester<'a> {
    pub(super) runner: Runner<'a>,
    /// It is `None` before the survey.
    pub(super) knowledge: Option<Arc<Knowledge>>,
    /// The checks with a violation that has outlasted a continued run. Their further violations are
    /// continued only if they may be new bugs.
    lasting: BTreeSet<String>,
}

impl From<Run> for Trial {
    fn from(run: Run) -> Self {
        Self { run, rare: RareWork::default() }
    }
}

/// The violation of a check, if the run has one.
pub(super) fn witness<'a>(run: Run, check: &str) -> Option<Witness<Tester<'a>>> {
    run.history.violation(check)?;
    Some(Witness { run: run.into(), violation: check.to_owned() })
}

impl<'a> Tester<'a> {
    pub(super) fn new(application: &'a Application, knowledge: Option<Arc<Knowledge>>) -> Self {
        let mut runner = Runner::new(application);
        runner.norm = knowledge.as_ref().map(|it| Arc::clone(&it.survey.norm));
        Self { runner, knowledge, lasting: BTreeSet::new() }
    }

    /// Finds out whether the violations of a run last, apart from those of checks with a known bug.
    pub(super) fn outlast_new(&mut self, mut run: Run) -> Result<Run, RealError> {
        let mut open = Vec::from_iter(run.history.retries.keys().cloned());
        open.retain(|it| !self.lasting.contains(it));
        for check in open {
            run = self.runner.outlast(run, &check, Patience::WaitAndJump)?;
            self.lasting.extend(run.history.violation(&check).map(|_| check.clone()));
        }
        Ok(run)
    }

    fn standard(&self) -> impl Iterator<Item = &Case> {
        self.knowledge.iter().flat_map(|it| &it.standard)
    }

    /// The cases in which a more ordinary fault takes the place of this one: a late start for any
    /// other delay, a crash for a power loss, or a pause for a partition. A race is as ordinary as any.
    fn more_ordinary(&self, case: &Case, fault: &Fault) -> Vec<Case> {
        let is_delay = ["pause", "delay", "partition", "clock", "server"]
            .contains(&fault.action.kind())
            && !fault.action.stops_server()
            && !fault.is_race;
        let faults =
            self.standard().filter(|it| it.warm_up() == case.warm_up()).flat_map(|it| &it.faults);
        let late = faults.filter(|it| is_delay && matches!(it.action, Action::Late(_)));
        // The cause stays the same, so the site does too.
        let late = late.map(|it| Fault { site: fault.site.clone(), ..it.clone() });
        let same_place = match fault.action {
            Action::PowerOff => Some(Action::Crash),
            Action::RestartServer(..) => Some(Action::Reset),
            Action::Deploy(_) => Some(Action::Stop),
            Action::Cut(size) | Action::CutReplies(size) => Some(Action::Pause(size)),
            Action::PowerOffServer(server, size) => Some(Action::RestartServer(server, size)),
            _ => None,
        };
        let same_place = same_place.map(|action| Fault { action, backoff: false, ..fault.clone() });
        let cases = late.chain(same_place).map(|fault| case.with_faults(vec![fault]));
        cases.filter(|case| case.is_tolerated(self.runner.application)).collect()
    }

    /// Describes a run in which a worker has failed to start, or that has ended early.
    pub(super) fn describe_failure(&self, run: &Run) -> (TestFinding, ApplicationArtifact) {
        let application = self.runner.application;
        (
            outline(application, run, RECOVERY),
            ApplicationArtifact::of_worker_failure(application, run),
        )
    }
}

impl workload::Runner for Tester<'_> {
    type Case = Case;
    type Run = Trial;
    /// The name of the check, or of a sign's warning. It is empty for a run that has ended early.
    type Violation = String;
    type Cause = Violation;
    type Artifact = ApplicationArtifact;

    fn run(&mut self, case: Case) -> Result<Trial, RealError> {
        let Some(knowledge) = self.knowledge.as_ref().filter(|_| case.looks_ahead) else {
            let run = self.runner.run(case)?;
            return self.outlast_new(run).map(Trial::from);
        };
        let rare = look_ahead(&mut self.runner, &knowledge.survey, case.seed);
        // No case repeats a probe.
        self.runner.unfinished = None;
        Ok(Trial { run: Run { case, history: History::default(), is_quick: false }, rare: rare? })
    }

    fn unfinished(&mut self) -> Option<Witness<Self>> {
        Some(Witness { run: self.runner.unfinished.take()?.into(), violation: String::new() })
    }

    fn summary(Trial { run, .. }: &Trial) -> Summary<'_, Case> {
        let History { hash, steps, effective_faults, .. } = run.history;
        Summary { case: &run.case, hash, steps, effective_faults }
    }

    fn confirm(&mut self, known: Witness<Self>) -> Result<Option<Witness<Self>>, RealError> {
        let Witness { run: Trial { mut run, .. }, violation: check } = known;
        if run.is_quick {
            run = self.runner.run(run.case)?;
        }
        run = self.outlast_new(run)?;
        Ok(witness(self.runner.outlast(run, &check, Patience::Jump)?, &check))
    }

    fn confirm_as_new(&mut self, bug: Witness<Self>) -> Result<Option<Witness<Self>>, RealError> {
        let run = self.runner.outlast(bug.run.run, &bug.violation, Patience::WaitAndJump)?;
        Ok(witness(run, &bug.violation))
    }

    fn reproduce(&mut self, case: Case, like: &Witness<Self>) -> Option<Witness<Self>> {
        // The faults after a changed or removed one may have lost their messages.
        let (old, application) = (&like.case().faults, self.runner.application);
        let unchanged = case.faults.iter().zip(old).take_while(|(new, old)| new == old).count();
        let first = unchanged + usize::from(case.faults.len() == old.len());
        // A job keeps its place in the program, and a timer keeps its time.
        let aims = [Some(&like.run.run.history), None].into_iter();
        let mut tried = None;
        let mut cases = aims.filter_map(|original| {
            let aimed = self.runner.aim(case.clone(), first, original).ok()?;
            let is_new = tried.replace(aimed.clone()).is_none_or(|it| it != aimed);
            let aimed = Some(aimed).filter(|it| is_new && it.is_tolerated(application))?;
            self.runner.run_in(aimed, Mode::Quick).ok()
        });
        let sign = |run: &Run| run.symptom(&like.violation);
        let wanted = sign(&like.run.run);
        cases
            .find(|run| {
                run.history.violation(&like.violation).is_some()
                    && (wanted.is_none() || sign(run) == wanted)
            })
            .and_then(|run| witness(run, &like.violation))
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
        // The plan has already chosen the occurrence of a race that needs the shortest delay.
        let is_alike = |fault: &Fault| {
            discriminant(&fault.action) == discriminant(&only.action)
                && fault.message != only.message
                && !fault.is_race
                && !only.is_race
        };
        let others = self.standard().filter(|other| other.faults.iter().any(is_alike));
        let Case { extra_attempts, checks_claims, .. } = *case;
        others
            .take(MAX_ALTERNATIVES)
            .map(|other| Case {
                extra_attempts,
                checks_claims,
                watched: case.watched.clone(),
                ..other.clone()
            })
            .collect()
    }

    fn cause(witness: &Witness<Self>) -> Violation {
        Violation::new(&witness.violation, &witness.run.run)
    }

    fn describe(&self, witness: &Witness<Self>) -> (TestFinding, ApplicationArtifact) {
        let (run, name, application) =
            (&witness.run.run, &witness.violation, self.runner.application);
        let artifact = match name {
            _ if name.is_empty() => return self.describe_failure(run),
            _ if run.history.verdicts.contains_key(name) => ApplicationArtifact::new,
            _ => ApplicationArtifact::of_warning,
        };
        (outline(application, run, name), artifact(application, run, name))
    }

    fn explain(&mut self, shrunk: &Shrunk<Self>) -> (TestFinding, ApplicationArtifact) {
        let (run, name) = (&shrunk.shortest.run.run, &shrunk.shortest.violation);
        let mut artifact = ApplicationArtifact::new(self.runner.application, run, name);
        // A shorter fault may be at another step than the signature.
        artifact.step = shrunk.simplest.case().step().map(str::to_owned);
        (finding(&mut self.runner, run, name), artifact)
    }
}
