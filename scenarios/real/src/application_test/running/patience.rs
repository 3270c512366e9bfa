//! Tests the claim that an application never recovers, by continuing its run far longer.
//!
//! Waiting for hours is costly, so the clocks are moved ahead first. If the check still fails, no timer
//! of that length repairs it. If it holds, that is only a hint, because a jump also makes live workers
//! seem dead. A violation is therefore withdrawn only after a run has really waited for its end.
//!
//! A jump does not bring forward a recovery that counts attempts, so each finding also needs one
//! violation that has lasted for a quarter of an hour. Its shrunk forms and variants get only the jump.

use super::case::Case;
use super::driver::{Continuation, Mode};
use super::history::Retries;
use super::runner::{Run, Runner};
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::ticks::ticks;
use locklab_driver::RealError;
use std::time::Duration;

/// This covers the longest usual timeout of a job queue, which is an hour, twice.
const HORIZON: Duration = Duration::from_secs(7500);

const BRIEF: Continuation =
    Continuation { wait: Duration::from_secs(900), steps: 60_000, starts: 6, jump: HORIZON };

const THOROUGH: Continuation =
    Continuation { wait: HORIZON, steps: 1_500_000, starts: 130, jump: Duration::ZERO };

/// How often the recovery time of one case is raised.
const MAX_EXTENSIONS: usize = 3;

/// How far a run is continued before its violation counts as lasting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Patience {
    Jump,
    WaitAndJump,
}

/// What a long wait has shown about a check that holds after a jump of the clocks.
#[derive(Clone, Copy)]
pub(super) enum Jump {
    /// The jump itself repairs it, and not the time that it skips.
    Misleads,
    /// It did not hold after the longest affordable wait, which is this.
    IsUnverified(Duration),
}

enum Outlook {
    Lasts(Retries),
    EndsAfter(Duration),
    UnknownAfter(Duration),
}

impl Runner<'_> {
    /// Returns the run with the evidence that its violation of a check lasts. If the violation ends, it
    /// returns a run that is long enough for that. A `recovery` time that the user has set is final.
    pub(crate) fn outlast(
        &mut self,
        mut run: Run,
        check: &str,
        patience: Patience,
    ) -> Result<Run, RealError> {
        for _ in 0..MAX_EXTENSIONS {
            let is_open = run.history.violation(check).is_some()
                && run.history.retries.get(check).is_some_and(|it| it.continued < Some(patience));
            if !is_open || self.application.file.recovery.is_some() {
                break;
            }
            match self.outlook(&run.case, check, patience)? {
                Outlook::Lasts(retries) => {
                    let retries = Retries { continued: Some(patience), ..retries };
                    run.history.retries.insert(check.to_owned(), retries);
                }
                Outlook::EndsAfter(time) => {
                    let recovery_ms = ticks(time + time / 4).max(run.case.recovery_ms);
                    let mut slow = run.history.slow_recoveries;
                    slow.insert(check.to_owned(), time);
                    run = self.run(Case { recovery_ms, ..run.case })?;
                    run.history.slow_recoveries = slow;
                }
                Outlook::UnknownAfter(time) => {
                    let why = format!(
                        "it fails for {} s, and holds if all clocks are then moved ahead, but waiting for that \
                         is too costly; set `recovery` to the time that you accept, or shorten the timeouts",
                        time.as_secs()
                    );
                    run.history
                        .verdicts
                        .insert(check.to_owned(), (run.history.end, Verdict::Failed(why)));
                }
            }
        }
        Ok(run)
    }

    fn outlook(
        &mut self,
        case: &Case,
        check: &str,
        patience: Patience,
    ) -> Result<Outlook, RealError> {
        let known = self.jumps.get(check).copied();
        let jump = if matches!(known, Some(Jump::Misleads)) { Duration::ZERO } else { HORIZON };
        if patience == Patience::Jump && !jump.is_zero() {
            let only_jump = Continuation { jump, ..Continuation::default() };
            let retries = self.continued(case, check, only_jump)?;
            if !retries.has_held {
                return Ok(Outlook::Lasts(retries));
            }
        }
        let brief = self.continued(case, check, Continuation { jump, ..BRIEF })?;
        if !brief.has_held {
            return Ok(Outlook::Lasts(brief));
        } else if brief.jump.is_zero() {
            return Ok(Outlook::EndsAfter(brief.waited));
        } else if brief.jump > HORIZON {
            // No run can wait for a timeout of that length.
            return Ok(Outlook::UnknownAfter(brief.waited));
        } else if let Some(Jump::IsUnverified(waited)) = known {
            return Ok(Outlook::UnknownAfter(waited));
        }
        let long = self.continued(case, check, THOROUGH)?;
        if long.has_held {
            return Ok(Outlook::EndsAfter(long.waited));
        }
        // The wait has shown that this much time repairs nothing, so only a reaction to the jump can.
        let control = Continuation { jump: long.waited * 3 / 4, ..Continuation::default() };
        if long.waited >= HORIZON || self.continued(case, check, control)?.has_held {
            self.jumps.insert(check.to_owned(), Jump::Misleads);
            return Ok(Outlook::Lasts(long));
        }
        self.jumps.insert(check.to_owned(), Jump::IsUnverified(long.waited));
        Ok(Outlook::UnknownAfter(long.waited))
    }

    fn continued(
        &mut self,
        case: &Case,
        check: &str,
        how: Continuation,
    ) -> Result<Retries, RealError> {
        let history = self.simulate(case, Mode::Continue(check, how))?;
        Ok(history.retries.get(check).cloned().unwrap_or_default())
    }
}
