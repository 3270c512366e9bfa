//! Skips the ticks of servers while no client exists, as between the starts of a scheduled job.
//!
//! The servers keep running for a while after the last client, and resume well before the next one.
//! Their clocks never stop, so whatever has expired in between has expired by then.

use super::Driver;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_virtual_time::NodeId;
use std::time::Duration;

/// How long the servers run after the last activity. They have written their data back by then.
const LINGER: Duration = Duration::from_secs(35);

/// How long they run before the next client starts.
const CATCH_UP: Duration = Duration::from_secs(10);

impl Driver<'_> {
    /// When the servers are next paused or resumed.
    pub(super) fn next_idle_change(&self) -> Option<Time> {
        let resume = Time(self.next_start()?.0.saturating_sub(CATCH_UP.as_nanos() as u64));
        if self.are_servers_idle {
            return Some(resume);
        }
        let last = self.history.log.last().map_or(self.history.start, |(at, _)| *at);
        let pause = (last.max(self.last_check) + LINGER).max(self.now());
        (pause + CATCH_UP < resume && self.may_servers_idle()).then_some(pause)
    }

    /// The members of a cluster would notice each other's silence.
    fn may_servers_idle(&self) -> bool {
        let application = self.application;
        self.case.takes_shortcuts
            && self.command.is_none()
            && self.history.workers.iter().all(|it| it.processes.is_empty())
            && self.injector.next_timer().is_none()
            && self.are_servers_running()
            && application.file.invariants.iter().all(|it| it.every.is_none())
            && (0..application.slot(0)).all(|slot| application.service_of(slot).len() == 1)
    }

    pub(super) fn update_idle_servers(&mut self) {
        if self.next_idle_change().is_some_and(|at| at <= self.now()) {
            self.set_servers_idle(!self.are_servers_idle);
        }
    }

    pub(super) fn set_servers_idle(&mut self, are_idle: bool) {
        if std::mem::replace(&mut self.are_servers_idle, are_idle) != are_idle {
            for node in (0..self.application.slot(0)).map(NodeId) {
                let world = self.machines.world();
                if are_idle { world.pause(node) } else { world.resume(node) }
            }
        }
    }

    /// Gives the servers time to catch up before a check, if they are paused.
    pub(super) fn wake_servers(&mut self) -> Result<(), RealError> {
        self.last_check = self.now();
        if self.are_servers_idle {
            self.set_servers_idle(false);
            self.advance(self.now() + CATCH_UP)?;
        }
        Ok(())
    }
}
