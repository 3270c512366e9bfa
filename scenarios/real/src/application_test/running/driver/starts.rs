//! Chooses the times at which commands start, so that runs can share the cost of starting them.
//!
//! The engine reuses a start only at exactly the same time. Real starts take a moment, so waiting for
//! the next point on a grid changes nothing that an application may rely on.
//!
//! A start is reused only at the same virtual time. A process that was frozen earlier has read the
//! clock, and a check that remembers an old reading can pass wrongly. The engine's cache is keyed by
//! everything that a start can observe, so a run has the same hash with and without it.

use super::Driver;
use crate::application_test::description::application::failure;
use crate::application_test::description::config::APP_FILE;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_virtual_time::{Command, ProcessId};
use std::time::Duration;

/// The finest and the coarsest grid, in nanoseconds. Neither is a multiple of a usual period.
const FINE: u64 = 1 << 28;
const COARSE: u64 = 1 << 32;

/// Whether a command may wait for the grid.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Start {
    Aligned,
    AtOnce,
}

impl Driver<'_> {
    /// The first time from `time` at which a command may start.
    pub(super) fn aligned(&self, time: Time) -> Time {
        Time(time.0.next_multiple_of(if self.case.takes_shortcuts { FINE } else { 1 }))
    }

    /// Like [`aligned`](Self::aligned), but may make the run up to a quarter longer.
    pub(super) fn rounded(&self, time: Time) -> Time {
        let part = (time.since(self.history.start) / 4).min(Duration::from_nanos(COARSE));
        let grid = 1 << (part.as_nanos() as u64).max(FINE).ilog2();
        Time(time.0.next_multiple_of(if self.case.takes_shortcuts { grid } else { 1 }))
    }

    pub(super) fn spawn(
        &mut self,
        slot: usize,
        command: &Command,
        start: Start,
    ) -> Result<ProcessId, RealError> {
        let is_cached = self.case.takes_shortcuts && start == Start::Aligned;
        self.machines.spawn(slot, command, is_cached).map_err(|error| match error {
            RealError::Stopped => error,
            _ => explain(&error.to_string(), command),
        })
    }
}

/// The engine has other names for the machines.
fn explain(error: &str, command: &Command) -> RealError {
    let program = command.program.display();
    let why = match error.split_once("` on ").and_then(|(_, rest)| rest.split_once(": ")) {
        Some((_, why)) => format!("install `{program}`, or correct {APP_FILE}: {why}"),
        None => error.to_owned(),
    };
    failure("start a command", why)
}
