//! Looks for a saved bug in similar cases, once its own case has passed.

use super::budget::within;
use super::workload::Runner;
use locklab_driver::RealError;
use locklab_test_report::TestFinding;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The budget of a replay.
pub struct ReplayLimits<'a> {
    time: Duration,
    runs: usize,
    progress: &'a dyn Fn(usize, usize),
    pub(crate) is_accepted: &'a dyn Fn(&TestFinding) -> bool,
}

/// The result of running the similar cases.
pub(crate) enum Outcome<T> {
    Fails(T),
    /// This many cases have passed.
    Passes(usize),
    /// The budget ended first. The text says how far the replay came.
    Unfinished(String),
}

impl<'a> ReplayLimits<'a> {
    /// `runs` limits the similar cases. `progress` gets how many have passed, and their total.
    pub fn new(
        time: Option<Duration>,
        runs: Option<usize>,
        progress: &'a dyn Fn(usize, usize),
    ) -> Self {
        let (time, runs) = (time.unwrap_or(Duration::MAX), runs.unwrap_or(usize::MAX));
        Self { time, runs, progress, is_accepted: &|_| false }
    }

    /// Makes the replay look past the findings that a team has accepted.
    pub fn accepting(self, is_accepted: &'a dyn Fn(&TestFinding) -> bool) -> Self {
        Self { is_accepted, ..self }
    }

    /// Calls `replay`, and interrupts its runs with `stop` once the time is over.
    pub(crate) fn enforce<T>(
        &self,
        stop: &AtomicBool,
        startup: Duration,
        replay: impl FnOnce() -> T,
    ) -> T {
        within(self.time.saturating_sub(startup), stop, replay)
    }

    /// Runs the cases until `failure`, which gets each run and its position, returns something.
    pub(crate) fn search<R: Runner, T>(
        &self,
        runner: &mut R,
        cases: Vec<R::Case>,
        mut failure: impl FnMut(&mut R, R::Run, usize) -> Result<Option<T>, RealError>,
    ) -> Result<Outcome<T>, RealError> {
        let (total, mut passed) = (cases.len(), 0);
        for case in cases.into_iter().take(self.runs) {
            (self.progress)(passed, total);
            match runner.run(case).and_then(|run| failure(runner, run, passed)) {
                Ok(Some(found)) => return Ok(Outcome::Fails(found)),
                Ok(None) => passed += 1,
                Err(RealError::Stopped) => break,
                Err(error) => return Err(error),
            }
        }
        Ok(match passed == total {
            true => Outcome::Passes(total),
            false => Outcome::Unfinished(format!(
                "only {passed} of {total} similar cases were run within `--runs` and `--time`"
            )),
        })
    }
}
