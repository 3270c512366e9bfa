//! Starts and restarts the workers, as a supervisor or cron would.

use super::output::Log;
use super::starts::Start;
use super::{Driver, Entry};
use crate::application_test::checking::assertions::AssertionFiles;
use crate::application_test::checking::outcome::{Outcome, Verdict};
use crate::application_test::description::config::Words;
use crate::application_test::description::worker::Restart;
use crate::application_test::observation::claims::Exit;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_virtual_time::{Command, ExitStatus, ProcessId};
use std::time::Duration;

/// The bounds of the delay before a restart. It grows while a worker keeps exiting.
const MIN_RESTART_DELAY: Duration = Duration::from_millis(250);
const MAX_RESTART_DELAY: Duration = Duration::from_secs(30);

/// A process that has run for this long is restarted after the shortest delay.
const STABLE: Duration = Duration::from_secs(10);

/// systemd's defaults: `RestartSec`, and at most `StartLimitBurst` starts in `StartLimitIntervalSec`.
const SYSTEMD_DELAY: Duration = Duration::from_millis(100);
const SYSTEMD_LIMIT: (usize, Duration) = (5, Duration::from_secs(10));

/// A scheduled start is skipped while the machine has this many processes. Cron has no such limit,
/// but memory does.
const MAX_OVERLAP: usize = 32;

#[derive(Clone, Debug)]
pub(super) struct Process {
    pub(super) id: ProcessId,
    /// Whether it has been asked to end.
    pub(super) is_stopping: bool,
    /// Whether its machine has sent a request since its start, apart from those that set up a connection.
    pub(super) has_begun: bool,
    /// Whether it has then ended with success.
    pub(super) has_drained: bool,
    started: Time,
    /// How often its worker had been started, with this start.
    starts: u32,
    pub(super) output: Vec<u8>,
    assertions: AssertionFiles,
}

/// One machine.
#[derive(Clone, Debug, Default)]
pub(crate) struct Worker {
    pub(super) processes: Vec<Process>,
    /// True before a rolling deploy adds it, and once one has removed it.
    pub(crate) is_absent: bool,
    /// Whether it has been seen to have shutdown code.
    pub(crate) handles_sigterm: bool,
    /// Whether its supervisor has given up on it.
    pub(super) is_abandoned: bool,
    recent_starts: Vec<Time>,
    pub(super) restart_at: Option<Time>,
    restart_delay: Duration,
    /// The next scheduled start.
    pub(super) due: Time,
    pub(crate) starts: u32,
    pub(super) exits: Vec<Exit>,
    pub(crate) successes: u32,
    pub(crate) failures: u32,
    /// The start and the end of each process that has failed since the last success.
    failed: Vec<(Time, Time)>,
    /// The end of the output of the last process that failed.
    pub(crate) last_failure: String,
    pub(crate) log: Log,
}

impl Worker {
    pub(crate) fn is_running(&self) -> bool {
        !self.processes.is_empty()
    }

    pub(super) fn running_since(&self) -> Option<Time> {
        self.processes.first().map(|it| it.started)
    }
}

impl Driver<'_> {
    /// When a worker's next process starts. A paused machine starts none.
    fn start_of(&self, index: usize) -> Option<Time> {
        let worker = &self.history.workers[index];
        let is_scheduled = worker.starts == 0 || self.application.spec(index).every.is_some();
        let start = worker.restart_at.into_iter().chain(is_scheduled.then_some(worker.due)).min();
        start
            .filter(|_| !self.is_waiting(index))
            .filter(|_| !worker.is_absent && self.injector.is_running(self.application.slot(index)))
    }

    pub(super) fn next_start(&self) -> Option<Time> {
        (0..self.history.workers.len()).filter_map(|index| self.start_of(index)).min()
    }

    /// How many of a worker's starts since a time have failed in a row. That is none if it will not
    /// start again, or if a process has now run for much longer than the last one that failed.
    pub(super) fn failures_since(&self, index: usize, since: Time) -> usize {
        let Worker { processes, failed, .. } = &self.history.workers[index];
        let Some((started, ended)) = failed.last() else { return 0 };
        let is_stable =
            |it: &Process| self.now().since(it.started) > STABLE + ended.since(*started) * 2;
        match self.has_ended(index) || processes.iter().any(is_stable) {
            true => 0,
            false => failed.iter().filter(|(started, _)| *started >= since).count(),
        }
    }

    /// Whether a worker has failed since this time, and will not start again.
    pub(super) fn has_failed_for_good(&self, index: usize, since: Time) -> bool {
        self.history.workers[index].failed.last().is_some_and(|(_, ended)| *ended >= since)
            && self.has_ended(index)
    }

    /// Whether a worker has exited, and will not start again.
    pub(super) fn has_ended(&self, index: usize) -> bool {
        !self.history.workers[index].is_running() && self.start_of(index).is_none()
    }

    /// Whether every worker has exited for good.
    pub(super) fn are_workers_done(&self) -> bool {
        self.next_start().is_none() && self.history.workers.iter().all(|it| it.processes.is_empty())
    }

    pub(super) fn start_workers(&mut self) -> Result<(), RealError> {
        let now = self.now();
        for index in 0..self.history.workers.len() {
            if self.start_of(index).is_none_or(|at| at > now) {
                continue;
            }
            let (spec, worker) = (self.application.spec(index), &mut self.history.workers[index]);
            worker.restart_at = None;
            while let Some(every) = spec.every.filter(|_| worker.due <= now) {
                worker.due = worker.due + every;
            }
            if worker.processes.len() < MAX_OVERLAP {
                self.start_process(index)?;
            }
        }
        Ok(())
    }

    /// A command with the directory, the user and the variables of a worker.
    pub(super) fn worker_command(&self, index: usize, words: &Words) -> Command {
        let mut command = self.application.command(words, self.application.spec(index).context());
        for key in ["HOSTNAME", "WORKER_NAME"] {
            command.env.entry(key.to_owned()).or_insert(self.application.workers[index].0.clone());
        }
        command
    }

    fn start_process(&mut self, index: usize) -> Result<(), RealError> {
        let (spec, slot) = (self.application.spec(index), self.application.slot(index));
        let starts = self.history.workers[index].starts;
        let mut command = self.worker_command(index, &spec.command);
        let assertions = AssertionFiles::new(&format!("{index}-{starts}"));
        self.create_directory(&assertions.directory)?;
        assertions.announce(&mut command);
        let start = if spec.restart() == Restart::Systemd { Start::AtOnce } else { Start::Aligned };
        let (id, started) = (self.spawn(slot, &command, start)?, self.now());
        let worker = &mut self.history.workers[index];
        worker.processes.push(Process {
            id,
            is_stopping: false,
            has_begun: false,
            has_drained: false,
            started,
            starts: starts + 1,
            output: Vec::new(),
            assertions,
        });
        worker.starts += 1;
        worker.recent_starts.push(started);
        self.record(Entry::Event(slot, "starts".to_owned()));
        Ok(())
    }

    /// The worker of a process, and the position of the process.
    pub(super) fn find(&self, id: ProcessId) -> Option<(usize, usize)> {
        let mut workers = self.history.workers.iter().enumerate();
        workers
            .find_map(|(index, it)| Some((index, it.processes.iter().position(|it| it.id == id)?)))
    }

    pub(super) fn worker_exited(&mut self, id: ProcessId, status: ExitStatus) {
        let Some((index, position)) = self.find(id) else {
            return self.end_health_check(id, Some(status));
        };
        if self.history.workers[index].processes[position].is_stopping {
            self.history.workers[index].processes[position].has_drained = status.success();
            // A container ends with its first process.
            if self.application.spec(index).supervisor.is_some() {
                self.machines.world().kill(id);
            }
            return;
        }
        let life = (self.history.workers[index].processes[position].started, self.now());
        let output = self.end_process(index, position, status.success());
        let worker = &mut self.history.workers[index];
        let mut text = format!("ends with {status}");
        if status.success() {
            worker.successes += 1;
            worker.failed.clear();
        } else {
            worker.failed.push(life);
            let outcome = Outcome { status: Some(status), output, ..Outcome::default() };
            text += &match outcome.last_words() {
                Some(words) => format!(", after printing: {words}"),
                None => ", and has printed nothing".to_owned(),
            };
            (worker.failures, worker.last_failure) = (worker.failures + 1, outcome.describe());
            if self
                .application
                .spec(index)
                .max_restarts
                .is_some_and(|it| worker.failures > it.get())
            {
                (worker.is_abandoned, worker.restart_at) = (true, None);
            }
        }
        self.record(Entry::Event(self.application.slot(index), text));
    }

    pub(super) fn crash_worker(&mut self, index: usize) {
        while !self.history.workers[index].processes.is_empty() {
            self.end_process(index, 0, false);
        }
    }

    /// Returns the end of its output.
    pub(super) fn end_process(
        &mut self,
        index: usize,
        position: usize,
        has_succeeded: bool,
    ) -> Vec<u8> {
        self.read_assertions(index);
        self.end_loop(index);
        let (now, worker) = (self.now(), &mut self.history.workers[index]);
        let process = worker.processes.remove(position);
        let is_crash = !has_succeeded && !process.has_drained;
        worker.exits.push(Exit { starts: process.starts, at: now, is_crash });
        self.machines.end(process.id);
        let restart = self.application.spec(index).restart();
        worker.recent_starts.retain(|start| now.since(*start) < SYSTEMD_LIMIT.1);
        if restart == Restart::Systemd {
            worker.is_abandoned = worker.recent_starts.len() >= SYSTEMD_LIMIT.0;
            worker.restart_at = (!worker.is_abandoned).then_some(now + SYSTEMD_DELAY);
        } else if restart == Restart::Always || restart == Restart::OnFailure && !has_succeeded {
            let delay = if now.since(process.started) < STABLE {
                worker.restart_delay * 4
            } else {
                Duration::ZERO
            };
            worker.restart_delay = delay.clamp(MIN_RESTART_DELAY, MAX_RESTART_DELAY);
            let due = now + worker.restart_delay;
            self.history.workers[index].restart_at = Some(self.aligned(due));
        }
        process.output
    }

    pub(super) fn read_assertions(&mut self, index: usize) {
        let files = self.history.workers[index].processes.iter_mut().map(|it| &mut it.assertions);
        let read = files.flat_map(|files| files.read(&self.machines)).collect();
        self.record_assertions(self.application.slot(index), read);
    }

    pub(super) fn record_assertions(&mut self, slot: usize, read: Vec<(String, Verdict)>) {
        for (name, verdict) in read {
            let known = self.history.verdicts.get(&name).map(|(_, verdict)| verdict);
            if matches!(
                (known, &verdict),
                (Some(Verdict::Violated(_)), _)
                    | (Some(Verdict::Failed(_)), Verdict::Held)
                    | (Some(_), Verdict::Unreached)
            ) {
                continue;
            }
            self.conclude(slot, &name, verdict);
        }
    }
}
