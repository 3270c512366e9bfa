//! What a campaign needs from the thing that it tests, and what it tells its caller.

use super::fault::Action;
use super::findings::Cause;
use super::schedule::Job;
use super::shrink::Shrunk;
use super::tally::Tally;
use locklab_driver::RealError;
use locklab_test_report::{TestFinding, TestReport};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A run that records more entries than this is ended.
pub(crate) const MAX_ENTRIES: usize = 190_000;

pub(crate) fn too_costly() -> RealError {
    let why = format!("it exceeded {MAX_ENTRIES} messages and lines of output");
    RealError::Io("continue the run", std::io::Error::other(why))
}

/// Everything that determines a run, apart from the programs.
pub(crate) trait Case: Clone + PartialEq + Send {
    fn actions(&mut self) -> Vec<&mut Action>;

    /// The real duration of one of its [`Ticks`](super::fault::Ticks).
    fn tick(&self) -> Duration;

    /// True if it has every fault of a shrunk case, in the same place.
    fn repeats(&self, known: &Self) -> bool;
}

/// What a campaign reads from any run.
pub(crate) struct Summary<'a, C> {
    pub(crate) case: &'a C,
    pub(crate) hash: u64,
    /// A deterministic measure of its cost.
    pub(crate) steps: u64,
    /// How many of the case's faults had an effect.
    pub(crate) effective_faults: usize,
}

/// A violation, and the run that shows it.
pub(crate) struct Witness<R: Runner> {
    pub(crate) run: R::Run,
    pub(crate) violation: R::Violation,
}

/// Runs and checks cases. It belongs to one thread, because a snapshot does.
pub(crate) trait Runner: Sized {
    type Case: Case;
    type Run: Clone;
    type Violation: Clone;
    type Cause: Cause;
    type Artifact: Clone + Send;

    fn run(&mut self, case: Self::Case) -> Result<Self::Run, RealError>;

    /// The part of the last run that has taken place, if that run has ended early and is worth saving.
    fn unfinished(&mut self) -> Option<Witness<Self>> {
        None
    }

    fn summary(run: &Self::Run) -> Summary<'_, Self::Case>;

    /// Returns `None` if the violation is an effect of how the case was run.
    fn confirm(&mut self, witness: Witness<Self>) -> Result<Option<Witness<Self>>, RealError>;

    /// A further test of a confirmed violation, which is too costly for anything but a new finding.
    fn confirm_as_new(&mut self, bug: Witness<Self>) -> Result<Option<Witness<Self>>, RealError> {
        Ok(Some(bug))
    }

    /// Runs a changed case, and returns it if it has the same violation. It needs confirming.
    fn reproduce(&mut self, case: Self::Case, like: &Witness<Self>) -> Option<Witness<Self>>;

    /// The cases that are one step simpler, with the largest steps first.
    fn simpler(&self, case: &Self::Case) -> Vec<Self::Case>;

    /// Cases with the one fault of this case in other places, where a shorter one may be enough.
    fn elsewhere(&self, _case: &Self::Case) -> Vec<Self::Case> {
        Vec::new()
    }

    fn cause(witness: &Witness<Self>) -> Self::Cause;

    /// Converts a violation to a finding, and the artifact that replays it.
    fn describe(&self, witness: &Witness<Self>) -> (TestFinding, Self::Artifact);

    /// Like [`describe`](Self::describe), for the final form of a bug.
    fn explain(&mut self, shrunk: &Shrunk<Self>) -> (TestFinding, Self::Artifact) {
        self.describe(&shrunk.shortest)
    }

    /// Makes an artifact replay a further case with the same cause.
    fn add_variant(_artifact: &mut Self::Artifact, _variant: Self::Artifact) {}

    /// False in wall-clock time, where nothing can be shrunk or replayed.
    fn is_deterministic(&self) -> bool {
        true
    }
}

/// What a run has shown.
pub(crate) struct Observation<R: Runner, P> {
    pub(crate) bugs: Vec<R::Violation>,
    /// The other violations that are worth saving, each with the runs that shrinking it may take.
    pub(crate) notes: Vec<(R::Violation, u64)>,
    pub(crate) follow_ups: Vec<Job<R::Case, P>>,
}

/// Chooses cases, and keeps what they have shown. One thread at a time calls it.
pub(crate) trait Workload<R: Runner>: Send {
    /// Why a case is run.
    type Purpose: Copy + Default + Send;

    /// Whether the standard cases rest on a guess about which steps matter.
    const GUESSES: bool = false;

    /// The next case of the search, if there is a search.
    fn random(&mut self) -> Option<(Self::Purpose, R::Case)>;

    /// A job has entered the queue of this shard.
    fn queued(&mut self, _purpose: Self::Purpose) {}

    /// Takes the lines about its progress that the user has not seen yet.
    fn news(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// Adapts a case to what has been learnt since it was planned.
    fn adapt(&self, _case: &mut R::Case) {}

    fn observe(
        &mut self,
        purpose: Self::Purpose,
        run: &R::Run,
        tally: &mut Tally,
    ) -> Observation<R, Self::Purpose>;

    /// Records a run that ended early. Returns true if that is a valid result of such a case.
    fn ended_early(&mut self, _purpose: Self::Purpose) -> bool {
        false
    }

    /// Records a violation that was not confirmed. Returns true if it is worth saving.
    fn dismiss(&mut self, _: Self::Purpose, _: &R::Violation, _: &mut Tally) -> bool {
        false
    }

    /// Reports a violation that is not a bug. `see` ends a sentence with its replay command.
    fn report_note(&self, witness: &Witness<R>, see: &str, tally: &mut Tally);

    /// True if no further finding is possible.
    fn is_exhausted(&self, _report: &TestReport) -> bool {
        false
    }

    /// Reports what limits the result.
    fn finish(self, _report: &mut TestReport);
}

/// Follows a test, and saves its artifacts. Its methods are called from several threads.
pub trait Observer<Artifact>: Sync {
    /// A case has been run.
    fn ran(&self, report: &TestReport);

    /// A line about the progress of the test.
    fn tell(&self, _line: &str) {}

    /// Saves a bug before it is announced, so that it is not lost if the test is killed. Returns where.
    fn save_unshrunk(&self, _: &TestReport, _: &TestFinding, _: &Artifact) -> Option<PathBuf> {
        None
    }

    /// That bug has been saved in its final form.
    fn remove_unshrunk(&self, _directory: &Path) {}

    /// A new bug has been confirmed, and is about to be shrunk.
    fn confirmed(&self, _finding: &TestFinding) {}

    /// Saves the finding at this position, and returns the command that replays it. It is saved again
    /// when it gains a variant.
    fn save(&self, report: &TestReport, position: usize, artifact: &Artifact) -> String;

    /// Saves a violation that is not a bug, and returns the command that replays it.
    fn save_note(
        &self,
        report: &TestReport,
        finding: &TestFinding,
        artifact: &Artifact,
    ) -> Option<String>;

    /// Whether a finding is a known one, at which the test does not stop.
    fn is_accepted(&self, finding: &TestFinding) -> bool;
}

impl<R: Runner> Witness<R> {
    pub(crate) fn case(&self) -> &R::Case {
        R::summary(&self.run).case
    }
}

impl<R: Runner> Clone for Witness<R> {
    fn clone(&self) -> Self {
        Self { run: self.run.clone(), violation: self.violation.clone() }
    }
}

impl<R: Runner, P> Default for Observation<R, P> {
    fn default() -> Self {
        Self { bugs: Vec::new(), notes: Vec::new(), follow_ups: Vec::new() }
    }
}
