//! The course of a run, and its checks.
//!
//! The workers keep running during a check, because stopping them would be a fault. A check may
//! therefore see work in progress, and counts as violated only if it goes on failing, or must always hold.
//! The runner decides what the lapse of a watched invariant means.

use super::continuation::Continuation;
use super::halts::Halt;
use super::watch::Watch;
use super::{Driver, Entry};
use crate::application_test::checking::outcome::{CountError, Verdict};
use crate::application_test::description::config::PROGRESS;
use crate::application_test::description::invariant::Invariant;
use crate::application_test::description::ticks::duration;
use crate::application_test::observation::Operation;
use crate::application_test::running::{Case, Fault};
use crate::campaign::fault::seconds;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use std::collections::BTreeSet;
use std::time::Duration;

/// The delay before the second attempt of a check, which is no multiple of a usual period.
const RETRY_DELAY: Duration = Duration::from_millis(371);

/// The time before each of the two early checks.
const EARLY_INTERVAL: Duration = Duration::from_secs(1);

/// How often [`Mode::Sample`] runs each invariant.
const SAMPLES: u32 = 8;

#[derive(Clone, Copy)]
pub(crate) enum Mode<'a> {
    Full,
    /// The first failure of an invariant counts. This is cheaper, but may be a false alarm.
    Quick,
    /// Like [`Full`](Self::Full), but then goes on retrying one check.
    Continue(&'a str, Continuation),
    /// Runs the invariants once, before any worker has done anything.
    BeforeWork,
    /// Runs the invariants several times, to see whether they fail on work in progress.
    Sample,
    /// Runs until this time, or until the progress command prints more than this count.
    Count(Time, f64),
    /// Runs until this time or a limit on the work, without final checks.
    Survey(Time),
    /// Like [`Survey`](Self::Survey), but then records what the checks read.
    Learn(Time),
    /// Runs until shortly after the first such operation between these times.
    Seek(Time, Time, &'a dyn Fn(&Operation) -> bool),
    /// Moves all clocks ahead several times, and records what the workers then do.
    Probe,
    /// Runs the watched invariants while workers are halted.
    Halt(Halt),
}

/// Times within `length`, in order. Multiples of the golden ratio follow no period.
fn spread(count: u32, length: Duration) -> Vec<Duration> {
    let time = |index: u32| length * (index * 618 % 1000) / 1000;
    let mut times = Vec::from_iter((1..=count).map(time));
    times.sort();
    times
}

impl Driver<'_> {
    pub(crate) fn run(&mut self, case: &Case, mode: Mode<'_>) -> Result<(), RealError> {
        self.case = case.clone();
        self.history.start = self.now();
        self.arm_faults();
        self.history.load_steps = self.machines.control().steps();
        // Checks shift the timing slightly, so they start only when the run leaves its survey.
        let first = case.faults.first().map(|it| it.start());
        let is_checked = matches!(mode, Mode::Full | Mode::Quick | Mode::Continue(..));
        let first = first.or(is_checked.then(|| self.now()));
        let mut watch = self.watch(first);
        match mode {
            Mode::Full | Mode::Quick => self.run_and_check(&mut watch, mode)?,
            Mode::Continue(check, how) => {
                self.run_and_check(&mut watch, mode)?;
                self.continue_run(check, how)?;
            }
            Mode::BeforeWork => {
                let slots =
                    self.application.slot(0)..self.application.slot(self.history.workers.len());
                slots.for_each(|slot| self.machines.control().pause(slot));
                self.check_invariants(&[Duration::ZERO])?;
                let _kept_in_the_history = self.count()?;
            }
            Mode::Sample => self.sample()?,
            Mode::Count(end, count) => self.count_beyond(end, count)?,
            Mode::Survey(end) | Mode::Learn(end) => self.survey(&mut watch, end)?,
            Mode::Seek(from, end, is_enough) => self.seek(from, end, is_enough)?,
            Mode::Probe => self.probe()?,
            Mode::Halt(how) => self.halt(how)?,
        }
        (0..self.history.workers.len()).for_each(|worker| self.read_assertions(worker));
        self.record_backlog();
        if matches!(mode, Mode::Seek(..)) && case.checks_claims {
            self.history.signs = self.signs();
        }
        (self.history.has_work_left, self.history.has_leaders) =
            (!self.are_workers_done(), !self.leaders.is_empty());
        (self.history.end, self.history.hash) = (self.now(), self.machines.control().trace_hash());
        self.history.steps = self.machines.control().steps() - self.history.load_steps;
        self.history.effective_faults = self.injector.effective();
        if let Mode::Learn(_) = mode { self.learn_focus() } else { Ok(()) }
    }

    fn run_and_check(&mut self, watch: &mut Watch<'_>, mode: Mode<'_>) -> Result<(), RealError> {
        let start = self.now();
        self.advance_with_checks(watch, self.end_of_faults())?;
        self.history.fault_steps = self.machines.control().steps() - self.steps_before_faults;
        while self.next_change().is_some() {
            self.advance_with_checks(watch, self.now() + Duration::from_millis(100))?;
        }
        self.await_start_conditions(watch)?;
        self.await_restarts()?;
        let healed = self.now();
        self.history.healed = healed;
        if self.application.file.progress.is_some() {
            self.advance_with_checks(watch, self.rounded(healed))?;
        }
        let (counted, before) = (self.now(), self.count()?);
        if self.case.checks_early && self.now() > start + duration(self.case.length_ms) {
            self.check_early(watch)?;
        }
        let lost: Duration = self.case.faults.iter().map(Fault::outage).sum();
        let settled = if self.case.takes_shortcuts { counted } else { healed };
        let end = (settled + duration(self.case.settle_ms))
            .max(start + duration(self.case.length_ms) + lost);
        self.advance_with_checks(watch, self.rounded(end))?;
        self.history.checked_from = Some(self.now());
        let recovery = self.recovery_time();
        let mut times = vec![Duration::ZERO, RETRY_DELAY, RETRY_DELAY + recovery / 8, recovery];
        times.extend(spread(self.case.extra_attempts, recovery));
        times.sort();
        times.truncate(if matches!(mode, Mode::Quick) { 1 } else { times.len() });
        let first_check = self.now();
        self.check_invariants(&times)?;
        before.map_or(Ok(()), |before| self.check_progress(healed, before, recovery))?;
        self.check_recovery(healed)?;
        // The work that has made one check hold late, such as a redelivery, can violate another.
        let is_late = |(at, verdict): &(Time, Verdict)| {
            *verdict == Verdict::Held && at.since(first_check) > recovery / 8
        };
        let has_held_late = self.case.checks_by_kind && self.history.verdicts.values().any(is_late);
        let mut invariants = self.application.file.invariants.iter();
        let any_holds =
            invariants.any(|invariant| self.history.violation(&invariant.name).is_none());
        if any_holds
            && !self.case.faults.is_empty()
            && (self.await_recurring_work()? || has_held_late)
        {
            self.check_invariants(&times)?;
        }
        self.check_claims()?;
        self.record_retries();
        Ok(())
    }

    /// Records the checks of data that fail twice in a row. That is no violation yet.
    fn check_early(&mut self, watch: &mut Watch<'_>) -> Result<(), RealError> {
        let mut failing =
            Vec::from_iter(self.application.file.invariants.iter().filter(|it| it.may_forgive()));
        for _ in 0..2 {
            self.advance_with_checks(watch, self.now() + EARLY_INTERVAL)?;
            for invariant in std::mem::take(&mut failing) {
                failing.extend(
                    matches!(self.check(invariant)?, Verdict::Violated(_)).then_some(invariant),
                );
            }
        }
        self.history
            .forgiven
            .extend(failing.into_iter().map(|it| (it.name.clone(), EARLY_INTERVAL)));
        Ok(())
    }

    fn sample(&mut self) -> Result<(), RealError> {
        let settle = duration(self.case.settle_ms);
        let start = self.now() + settle.max(duration(self.case.length_ms));
        let mut seen = BTreeSet::new();
        for time in spread(SAMPLES, settle) {
            self.advance(start + time)?;
            for invariant in &self.application.file.invariants {
                let holds = self.check(invariant)? == Verdict::Held;
                seen.insert((&invariant.name, holds));
                self.history.has_flickered |= seen.contains(&(&invariant.name, !holds));
            }
        }
        Ok(())
    }

    /// Runs each invariant at each of these times from now, until it holds.
    fn check_invariants(&mut self, times: &[Duration]) -> Result<(), RealError> {
        let invariants = self.application.file.invariants.iter();
        let open = invariants.filter(|it| self.history.violation(&it.name).is_none());
        let mut open = Vec::from_iter(open.map(|it| (it, self.now(), Verdict::Unreached)));
        let start = self.now();
        let checks_by_kind = self.case.checks_by_kind;
        let is_settled = |invariant: &Invariant, verdict: &Verdict| {
            let is_final = invariant.must_always_hold() || checks_by_kind && !invariant.can_heal();
            *verdict == Verdict::Held || is_final && matches!(verdict, Verdict::Violated(_))
        };
        let (mut previous, mut unserved) = (Duration::ZERO, BTreeSet::new());
        for time in times {
            if open.iter().all(|(invariant, _, verdict)| is_settled(invariant, verdict)) {
                break;
            }
            self.advance(start + *time)?;
            for (invariant, at, verdict) in open.iter_mut().filter(|it| !is_settled(it.0, &it.2)) {
                let new = self.check(invariant)?;
                unserved.extend(self.silent_worker.map(|_| &invariant.name));
                if let (Verdict::Violated(why), Verdict::Held) = (&*verdict, &new) {
                    self.history.has_flickered |= *time == RETRY_DELAY;
                    let is_long = invariant.may_forgive() && !previous.is_zero();
                    self.history
                        .forgiven
                        .extend(is_long.then(|| (invariant.name.clone(), previous)));
                    let is_watched = self.case.watched.contains(&invariant.name);
                    if is_long && is_watched && !unserved.contains(&invariant.name) {
                        self.history
                            .lapses
                            .entry(invariant.name.clone())
                            .or_insert((*at, why.clone()));
                    }
                }
                if std::mem::discriminant(&new) != std::mem::discriminant(verdict) {
                    (*at, *verdict) = (self.now(), new);
                }
            }
            previous = *time;
        }
        for (invariant, at, verdict) in open {
            self.history.held_at = self.history.held_at.max(at);
            self.history.verdicts.insert(invariant.name.clone(), (at, verdict));
        }
        Ok(())
    }

    fn check_progress(
        &mut self,
        healed: Time,
        before: Result<f64, CountError>,
        recovery: Duration,
    ) -> Result<(), RealError> {
        let (mut before, mut verdict) = (before.ok(), Verdict::Unreached);
        for wait in [Duration::ZERO, recovery / 8, recovery - recovery / 8] {
            self.advance(self.now() + wait)?;
            let since = seconds(self.now().since(healed));
            verdict = match (self.count()?, before) {
                (Some(Ok(count)), Some(before)) if count > before => Verdict::Held,
                (Some(Ok(count)), Some(_)) => Verdict::Violated(format!(
                    "the count of finished work stays at {count} for {since}"
                )),
                (Some(Err(why)), _) => Verdict::Failed(why.to_string()),
                _ => Verdict::Unreached,
            };
            before = before.or(self.history.progress);
            if verdict == Verdict::Held {
                break;
            }
        }
        self.conclude(self.operator(), PROGRESS, verdict);
        Ok(())
    }

    /// Counts at growing intervals, because work that goes on is usually seen long before `end`.
    fn count_beyond(&mut self, end: Time, count: f64) -> Result<(), RealError> {
        loop {
            let interval = self.now().since(self.history.start).max(duration(self.case.settle_ms));
            self.advance(end.min(self.rounded(self.now() + interval)))?;
            let is_last = self.now() >= end;
            if matches!(self.count()?, Some(Ok(it)) if it > count) || is_last {
                return Ok(());
            }
        }
    }

    /// Runs the progress command, if there is one.
    pub(super) fn count(&mut self) -> Result<Option<Result<f64, CountError>>, RealError> {
        let Some(words) = &self.application.file.progress else { return Ok(None) };
        let count = self.execute(words)?.number();
        self.history.progress = count.clone().ok();
        Ok(Some(count))
    }

    pub(super) fn conclude(&mut self, slot: usize, name: &str, verdict: Verdict) {
        if matches!(verdict, Verdict::Violated(_)) && slot != self.operator() {
            self.record(Entry::Event(slot, format!("fails the assertion {name:?}")));
        }
        self.history.verdicts.insert(name.to_owned(), (self.now(), verdict));
    }
}
