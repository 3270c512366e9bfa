//! Holds back each worker with `start_after` until its conditions hold, and runs the health checks.
//!
//! The wait is part of a run, so faults hit it too. As in Compose, it precedes only the first start.

use super::starts::Start;
use super::watch::Watch;
use super::{Driver, Entry, append};
use crate::application_test::checking::outcome::{Outcome, Verdict};
use crate::application_test::description::application::failure;
use crate::application_test::description::config::{APP_FILE, RECOVERY};
use crate::application_test::description::start_order::{Condition, HealthCheck};
use crate::application_test::description::ticks::ticks;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_virtual_time::{ExitStatus, ProcessId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const DEFAULT_INTERVAL: Duration = Duration::from_secs(1);
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

/// A check that keeps failing backs off to this interval, because each attempt starts a program.
const MAX_BACKOFF: Duration = Duration::from_secs(30);

/// How long a condition may take to hold without a fault, unless `recovery` is longer.
const MIN_PATIENCE: Duration = Duration::from_secs(300);

const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Debug, Default)]
pub(crate) struct StartOrder {
    /// When the conditions of each `[[worker]]` first held, by its position in the file.
    released: BTreeMap<usize, Time>,
    /// By machine, from the start of a worker that another waits for.
    health: BTreeMap<usize, Health>,
}

#[derive(Clone, Debug)]
struct Health {
    since: Time,
    /// The next attempt, or the timeout of the running one.
    due: Time,
    running: Option<ProcessId>,
    /// Of the running attempt.
    outcome: Outcome,
    last_failure: Option<String>,
    has_passed: bool,
}

fn interval(check: &HealthCheck) -> Duration {
    check.interval.unwrap_or(DEFAULT_INTERVAL)
}

impl Driver<'_> {
    /// Whether a worker's first start still waits for its conditions.
    pub(super) fn is_waiting(&self, index: usize) -> bool {
        let position = self.application.workers[index].1;
        !self.application.spec(index).start_after.is_empty()
            && !self.history.start_order.released.contains_key(&position)
    }

    /// During `setup`, the history has no workers yet.
    fn waiting(&self) -> impl Iterator<Item = usize> {
        let workers = &self.history.workers;
        (0..workers.len()).filter(|index| !workers[*index].is_absent && self.is_waiting(*index))
    }

    /// The machines that a worker waits for, each with the state that it has not reached.
    fn unmet(&self, index: usize) -> impl Iterator<Item = (usize, Condition)> {
        let conditions = &self.application.spec(index).start_after;
        self.copies(None).filter_map(move |other| {
            let condition = *conditions.get(&self.application.spec(other).name)?;
            let health = self.history.start_order.health.get(&other);
            let holds = match condition {
                Condition::Started => self.history.workers[other].starts > 0,
                Condition::Healthy => health.is_some_and(|it| it.has_passed),
                Condition::Completed => self.history.workers[other].successes > 0,
            };
            (!holds).then_some((other, condition))
        })
    }

    /// The machines whose health is awaited, and can be checked now.
    fn checkable(&self) -> BTreeSet<usize> {
        let unmet = self.waiting().flat_map(|index| self.unmet(index));
        let awaited = unmet.filter(|it| it.1 == Condition::Healthy).map(|it| it.0);
        let is_up = |index: &usize| {
            self.history.workers[*index].is_running()
                && self.injector.is_running(self.application.slot(*index))
        };
        awaited.filter(is_up).collect()
    }

    pub(super) fn next_health_check(&self) -> Option<Time> {
        let health = &self.history.start_order.health;
        self.checkable().iter().filter_map(|index| Some(health.get(index)?.due)).min()
    }

    /// Schedules the workers whose conditions now hold, and runs the health checks that are due.
    pub(super) fn advance_start_order(&mut self) -> Result<(), RealError> {
        let now = self.now();
        for index in Vec::from_iter(self.waiting().filter(|it| self.unmet(*it).next().is_none())) {
            self.history.start_order.released.insert(self.application.workers[index].1, now);
            self.history.workers[index].due = self.aligned(now);
        }
        self.checkable().into_iter().try_for_each(|index| self.check_health(index))
    }

    fn check_health(&mut self, index: usize) -> Result<(), RealError> {
        let spec = self.application.spec(index);
        let Some(check) = &spec.health_check else { return Ok(()) };
        let now = self.now();
        let first = self.aligned(now + interval(check));
        let health = self.history.start_order.health.entry(index).or_insert_with(|| Health {
            since: now,
            due: first,
            running: None,
            outcome: Outcome::default(),
            last_failure: None,
            has_passed: false,
        });
        if health.due > now {
            return Ok(());
        }
        if let Some(process) = health.running {
            self.end_health_check(process, None);
            return Ok(());
        }
        let command = self.worker_command(index, &check.command);
        let process = self.spawn(self.application.slot(index), &command, Start::Aligned)?;
        self.history.start_order.health.entry(index).and_modify(|health| {
            health.running = Some(process);
            health.due = now + check.timeout.unwrap_or(DEFAULT_TIMEOUT);
        });
        Ok(())
    }

    pub(super) fn health_check_output(&mut self, process: ProcessId, bytes: &[u8]) {
        let mut all = self.history.start_order.health.values_mut();
        if let Some(health) = all.find(|it| it.running == Some(process)) {
            append(&mut health.outcome.output, bytes);
        }
    }

    /// `status` is `None` after a timeout.
    pub(super) fn end_health_check(&mut self, process: ProcessId, status: Option<ExitStatus>) {
        let mut all = self.history.start_order.health.iter();
        let Some((&index, health)) = all.find(|it| it.1.running == Some(process)) else { return };
        let backoff = (self.now().since(health.since) / 8).min(MAX_BACKOFF);
        let stated = self.application.spec(index).health_check.as_ref().map(interval);
        let due = self.aligned(self.now() + backoff.max(stated.unwrap_or_default()));
        let outcome = Outcome { status, ..health.outcome.clone() };
        let has_passed = outcome.is_success();
        let health = Health {
            since: health.since,
            due,
            running: None,
            outcome: Outcome::default(),
            last_failure: Some(outcome.describe()),
            has_passed,
        };
        self.history.start_order.health.insert(index, health);
        self.machines.end(process);
        if has_passed {
            self.record(Entry::Event(self.application.slot(index), "becomes healthy".to_owned()));
        }
    }

    /// In a run without faults, waits until every worker may start. Returns how late the last one is.
    pub(super) fn await_first_starts(&mut self) -> Result<Duration, RealError> {
        if !self.case.faults.is_empty() {
            return Ok(Duration::ZERO);
        }
        self.await_start_conditions(&mut Watch::default())?;
        let last = self.history.start_order.released.values().max();
        Ok(last.map_or(Duration::ZERO, |at| at.since(Time::ZERO)))
    }

    /// Waits until every worker may start, and makes the run longer by that time. A condition that
    /// never holds is an error without faults, and a failure to recover after them.
    pub(super) fn await_start_conditions(
        &mut self,
        watch: &mut Watch<'_>,
    ) -> Result<(), RealError> {
        let start = self.now();
        let file = &self.application.file;
        let intervals = file.workers.iter().filter_map(|it| it.health_check.as_ref()).map(interval);
        let slowest = intervals.max().unwrap_or_default().max(file.longest_schedule());
        let patience = MIN_PATIENCE.max(file.recovery.unwrap_or_default()) + slowest;
        while self.waiting().any(|index| !self.is_stranded(index)) {
            let last = self.history.start_order.released.values().copied().fold(start, Time::max);
            if self.now() >= last + patience {
                break;
            }
            self.advance_with_checks(watch, self.now() + POLL_INTERVAL)?;
        }
        let waited = ticks(self.now().since(start));
        self.case.length_ms = self.case.length_ms.saturating_add(waited);
        for index in Vec::from_iter(self.waiting()) {
            // The cause is at the start of a chain.
            let Some((other, condition)) = self.unmet(index).find(|it| !self.is_waiting(it.0))
            else {
                continue;
            };
            let why = self.explain_wait(index, other, condition);
            if self.case.faults.is_empty() {
                let fix = format!("correct `start_after` or `health_check` in {APP_FILE}");
                let why = format!("{why}; {fix}, or set a longer `recovery` to wait longer");
                return Err(failure("start a worker", why));
            }
            // A worker that is not restarted by design has not failed to recover.
            if !self.has_ended(other) {
                self.conclude(self.operator(), RECOVERY, Verdict::Violated(why));
            }
        }
        Ok(())
    }

    /// Whether a worker waits for one that will never run again.
    fn is_stranded(&self, index: usize) -> bool {
        self.unmet(index).any(|(other, _)| match self.is_waiting(other) {
            true => self.is_stranded(other),
            false => self.has_ended(other),
        })
    }

    fn explain_wait(&self, index: usize, other: usize, condition: Condition) -> String {
        let worker = &self.history.workers[other];
        let state = match condition {
            Condition::Started => "started",
            Condition::Healthy => "become healthy",
            Condition::Completed => "completed",
        };
        let health = self.history.start_order.health.get(&other);
        let detail = match health.and_then(|it| it.last_failure.as_ref()) {
            _ if worker.failures > 0 => format!("it fails with {}", worker.last_failure),
            _ if self.has_ended(other) => "it has exited".to_owned(),
            Some(why) => format!("its health check fails: {why}"),
            None => "it is still running".to_owned(),
        };
        let [name, other] = [index, other].map(|it| &self.application.workers[it].0);
        format!("{name} never starts, because {other} has not {state} ({detail})")
    }
}
