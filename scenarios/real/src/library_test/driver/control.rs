//! Makes the changes of a control run. They are not faults, so they excuse nothing.

use super::{Driver, RECOVERY_PAUSES};
use crate::campaign::workload::{MAX_ENTRIES, too_costly};
use crate::library_test::case::Session;
use crate::library_test::experiments::Omission;
use crate::library_test::history::{Aftermath, CallKind, Outcome, Role};
use crate::library_test::suite::PROBE;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::environment::OPERATOR_FAULT;
use locklab_driver::line_protocol::ReleaseOutcome;
use locklab_sim::fault::LinkFault;
use locklab_sim::links::LinkRule;
use locklab_sim::rng::SimRng;
use std::time::Duration;

/// The id of the rules that drop omitted requests.
const OMISSION: usize = OPERATOR_FAULT - 1;

/// Retries end after this time or this many leases, whichever is longer. That exceeds the common
/// fixed timeouts of five and ten minutes.
const HORIZON: Duration = Duration::from_secs(20 * 60);
const HORIZON_LEASES: u32 = 100;

/// They also end after this much work, because some servers are busy even without clients.
const MAX_RETRY_STEPS: u64 = 150_000;

impl Driver<'_> {
    /// Ends a session whose next call is omitted. Returns true if it has done so.
    pub(super) fn omit_call(&mut self, session: usize) -> bool {
        let call = self.history.records[session].calls.len();
        let is_omitted = self.case.control.omissions.contains(&Omission::Call { session, call });
        if is_omitted {
            self.actors[session].script.clear();
            self.enter(session, None);
        }
        is_omitted
    }

    /// When a session repeats the release that has just returned, if it does. It waits for the faults
    /// to end, and gives up if a repetition finds that the lock is not held.
    pub(super) fn next_release(&self, session: usize) -> Option<Time> {
        let (history, record) = (&self.history, &self.history.records[session]);
        let repetitions = record.calls_of(CallKind::Release).count() - 1;
        let is_gone = repetitions > 0
            && record.calls.last()?.outcome == Outcome::Released(ReleaseOutcome::Failed);
        (history.repeats_releases && record.owes_release() && !is_gone).then_some(())?;
        let is_last = repetitions + 1 == RECOVERY_PAUSES.len();
        let faults = history.faults_of(record.client, self.now());
        let ends =
            faults.map(|it| if is_last { history.recovered(it) } else { history.settled(it) });
        Some(ends.fold(self.after(*RECOVERY_PAUSES.get(repetitions)?), Time::max))
    }

    /// Makes the changes that are due, and returns the earlier of the next one and a deadline.
    pub(super) fn control_until(&mut self, deadline: Time) -> Result<Time, RealError> {
        let now = self.now();
        let control = &self.case.control;
        if control.ends.is_some_and(|end| end <= now) {
            self.history.is_cut_short = true;
            return Err(too_costly());
        }
        let mut next = control.ends.map_or(deadline, |end| end.min(deadline));
        for omission in &control.omissions {
            let Omission::Requests { client, from } = *omission else { continue };
            if from > now {
                next = next.min(from);
            } else if self.silenced.insert(client) {
                let slot = self.slot(client);
                self.environment.put_rule(LinkRule {
                    strike: OMISSION as u64,
                    fault: OMISSION,
                    from: self.injector.nodes(|node| node == slot),
                    to: self.injector.nodes(|node| node != slot),
                    policy: LinkFault::Cut,
                    rng: SimRng::new(self.case.seed, &"omission"),
                });
            }
        }
        Ok(next)
    }

    /// Repeats a failed session at growing intervals, until it succeeds.
    pub(super) fn retry(&mut self, failed: usize) -> Result<(), RealError> {
        let Some(record) = self.history.records.get(failed).cloned() else { return Ok(()) };
        let horizon = self.now() + HORIZON.max(self.history.lease * HORIZON_LEASES);
        let max_steps = self.environment.steps() + MAX_RETRY_STEPS;
        self.next_checkpoint = MAX_ENTRIES;
        let mut aftermath = Aftermath { failed: self.now(), succeeded: None };
        while aftermath.succeeded.is_none() && self.now() < horizon {
            self.history.aftermath = Some(aftermath);
            let start = horizon.min(self.now() + self.now().since(Time::ZERO) / 2);
            while self.now() < start {
                if self.environment.steps() > max_steps {
                    return Ok(());
                }
                self.wait(start.min(self.now() + self.history.lease))?;
            }
            let wait = Some(4 * PROBE);
            let has_succeeded = if record.role == Role::Audit {
                self.send_auditors(&record.lock, start, wait)?;
                self.is_whole()
            } else {
                let session = Session { wait, ..Session::new(record.client, 0, 0) };
                self.add_session(session, record.role, start);
                self.finish_sessions()?;
                self.history.records.last().is_some_and(|it| it.granted().is_some())
            };
            match has_succeeded {
                true => aftermath.succeeded = Some(start),
                false => aftermath.failed = start,
            }
        }
        self.history.aftermath = Some(aftermath);
        Ok(())
    }
}
