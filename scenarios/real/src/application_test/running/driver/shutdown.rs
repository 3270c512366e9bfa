//! Graceful stops and rolling deploys.

use super::{Driver, Entry};
use crate::application_test::description::application::failure;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_virtual_time::{NodeId, ProcessId};
use std::time::Duration;

/// The default of Kubernetes and Heroku.
const DEFAULT_GRACE: Duration = Duration::from_secs(30);

const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(super) struct Timer {
    pub(super) due: Time,
    task: Task,
}

enum Task {
    Retire {
        worker: usize,
        successor: usize,
    },
    /// A shell ends before the program that it has started, so its own end says nothing.
    AwaitEnd {
        process: ProcessId,
        deadline: Time,
    },
}

impl Driver<'_> {
    pub(super) fn note_handlers(&mut self, index: usize) {
        let spec = self.application.spec(index);
        let (worker, world) = (&mut self.history.workers[index], self.machines.world());
        worker.handles_sigterm = worker.handles_sigterm
            || worker
                .processes
                .iter()
                .any(|it| world.survives(it.id, spec.stop_signal() as i32, spec.recipients()));
    }

    pub(super) fn stop_worker(&mut self, index: usize) {
        let spec = self.application.spec(index);
        let (due, grace) = (self.now(), spec.grace.unwrap_or(DEFAULT_GRACE));
        for process in self.history.workers[index].processes.iter_mut().filter(|it| !it.is_stopping)
        {
            process.is_stopping = true;
            self.machines.world().stop(process.id, spec.stop_signal() as i32, spec.recipients());
            self.shutdowns.push(Timer {
                due,
                task: Task::AwaitEnd { process: process.id, deadline: due + grace },
            });
        }
    }

    /// The unused machine that can take over from a worker.
    pub(super) fn successor(&self, worker: usize) -> Option<usize> {
        let workers = &self.application.workers;
        (self.application.initial_workers..workers.len())
            .find(|it| workers[*it].1 == workers[worker].1 && self.history.workers[*it].starts == 0)
    }

    pub(super) fn deploy(&mut self, worker: usize, overlap: Duration) {
        let Some(successor) = self.successor(worker) else { return };
        let start = self.aligned(self.now());
        let new = &mut self.history.workers[successor];
        (new.is_absent, new.due) = (false, start);
        self.shutdowns
            .push(Timer { due: start + overlap, task: Task::Retire { worker, successor } });
    }

    pub(super) fn continue_shutdowns(&mut self) -> Result<(), RealError> {
        while let Some(position) = self.shutdowns.iter().position(|it| it.due <= self.now()) {
            match self.shutdowns.remove(position).task {
                Task::Retire { worker, successor } => self.retire(worker, successor)?,
                Task::AwaitEnd { process, deadline } => self.await_end(process, deadline),
            }
        }
        Ok(())
    }

    fn retire(&mut self, worker: usize, successor: usize) -> Result<(), RealError> {
        let [old, new] = [worker, successor].map(|it| self.application.slot(it));
        self.history.workers[worker].is_absent = true;
        self.record(Entry::Fault(
            old,
            format!(
                "gets {}, and {} replaces it",
                self.application.spec(worker).stop_signal(),
                self.application.node_name(new)
            ),
        ));
        self.stop_worker(worker);
        let moved = self.machines.world().move_names(NodeId(old), NodeId(new));
        moved.map_err(|why| failure("replace a worker", why.to_string()))
    }

    fn await_end(&mut self, process: ProcessId, deadline: Time) {
        let Some((index, position)) = self.find(process) else { return };
        let slot = self.application.slot(index);
        let entry = match self.machines.world().is_running(process) {
            true if self.now() < deadline => {
                let due = deadline.min(self.now() + POLL_INTERVAL);
                return self
                    .shutdowns
                    .push(Timer { due, task: Task::AwaitEnd { process, deadline } });
            }
            true => Entry::Fault(slot, "gets SIGKILL at the end of its grace period".to_owned()),
            false => Entry::Event(
                slot,
                format!("ends after its {}", self.application.spec(index).stop_signal()),
            ),
        };
        self.end_process(index, position, false);
        self.record(entry);
    }
}
