//! Records what the workers print. Of a very long output, it keeps the start and the newest part.

use super::{Driver, Entry, append};
use crate::application_test::checking::outcome::last_lines;
use crate::application_test::description::application::failure;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_virtual_time::{NodeId, ProcessId};
use std::collections::VecDeque;

/// The bytes that are kept from the start of a worker's log, and at least from its end.
const LOG_START: usize = 64 << 10;
const LOG_END: usize = 1 << 20;

/// A history has this many lines from the start of its run, and those in this many bytes from the end.
const FIRST_LINES: usize = 20_000;
const NEWEST_BYTES: usize = 256 << 10;

/// A worker that prints more than this in one run is taken never to stop. The engine would end the run at
/// 64 MiB, without saving the worker's log.
const MAX_MEGABYTES: usize = 60;
const MAX_MILLION_WRITES: usize = 2;

/// A worker is in a busy loop if it repeats its last few writes this often, and has no traffic meanwhile.
const BUSY_REPEATS: usize = 2_000;
const LOOP_WRITES: usize = 8;

/// The output of all processes of one worker.
#[derive(Clone, Debug, Default)]
pub(crate) struct Log {
    start: Vec<u8>,
    end: Vec<u8>,
    bytes: usize,
    writes: usize,
    /// The last different writes, and how many since have been one of them.
    recent: VecDeque<Vec<u8>>,
    repeats: usize,
}

/// The lines of a run.
#[derive(Default)]
pub(super) struct Lines {
    /// How many are in the history.
    pub(super) recorded: usize,
    /// The newest writes beyond those, with their workers, and their total length.
    backlog: VecDeque<(Time, usize, String)>,
    bytes: usize,
}

impl Log {
    fn push(&mut self, bytes: &[u8]) {
        // Times and counters change in a loop.
        let shape = Vec::from_iter(bytes.iter().copied().filter(|it| !it.is_ascii_digit()));
        if self.recent.contains(&shape) {
            self.repeats += 1;
        } else {
            self.recent.truncate(LOOP_WRITES - 1);
            self.recent.push_front(shape);
            self.repeats = 0;
        }
        self.end.extend_from_slice(bytes);
        self.bytes += bytes.len();
        self.writes += 1;
        if self.end.len() <= 2 * LOG_END {
            return;
        }
        if self.start.is_empty() {
            // Secrets are masked line by line, so no line is split.
            let last = self.end[..LOG_START].iter().rposition(|it| *it == b'\n');
            self.start = [&self.end[..last.map_or(0, |at| at + 1)], b"[...]\n"].concat();
        }
        crate::secrets::cut(&mut self.end, LOG_END);
    }

    fn is_endless(&self) -> bool {
        self.bytes > MAX_MEGABYTES * 1_000_000 || self.writes > MAX_MILLION_WRITES * 1_000_000
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&[&self.start[..], &self.end].concat()).into_owned()
    }
}

impl Driver<'_> {
    pub(super) fn worker_output(&mut self, id: ProcessId, bytes: &[u8]) -> Result<(), RealError> {
        let Some((index, position)) = self.find(id) else {
            self.health_check_output(id, bytes);
            return Ok(());
        };
        let worker = &mut self.history.workers[index];
        worker.log.push(bytes);
        if worker.log.is_endless() {
            let name = &self.application.workers[index].0;
            let why = format!(
                "{name}'s lines of output exceeded {MAX_MEGABYTES} MB or {MAX_MILLION_WRITES} million writes; reduce its logging"
            );
            return Err(failure("continue the run", why));
        }
        let is_busy = worker.log.repeats >= BUSY_REPEATS;
        let output = &mut worker.processes[position].output;
        let line_start = output.iter().rposition(|it| *it == b'\n').map_or(0, |at| at + 1);
        let text = String::from_utf8_lossy(&[&output[line_start..], bytes].concat()).into_owned();
        append(output, bytes);
        let now = self.now();
        self.throttle(
            index,
            is_busy && self.case.faults.first().is_some_and(|it| it.start() <= now),
        );
        if self.lines.recorded < FIRST_LINES {
            self.record_lines(now, index, &text);
            return Ok(());
        }
        let lines = &mut self.lines;
        lines.bytes += text.len();
        lines.backlog.push_back((now, index, text));
        while lines.bytes > NEWEST_BYTES && lines.backlog.len() > 1 {
            lines.bytes -= lines.backlog.pop_front().map_or(0, |it| it.2.len());
        }
        Ok(())
    }

    /// A loop that a fault has started would otherwise cost more than all other runs.
    fn throttle(&mut self, worker: usize, is_busy: bool) {
        self.machines.world().throttle(NodeId(self.application.slot(worker)), is_busy);
    }

    /// A worker has shown that it does more than print, or its process has ended.
    pub(super) fn end_loop(&mut self, worker: usize) {
        self.history.workers[worker].log.repeats = 0;
        self.throttle(worker, false);
    }

    fn record_lines(&mut self, at: Time, worker: usize, text: &str) {
        // Indented lines are usually the frames of a stack trace.
        let is_kept = |it: &&str| it.ends_with('\n') && !it.starts_with(char::is_whitespace);
        for line in text.split_inclusive('\n').filter(is_kept) {
            self.history.log.push((at, Entry::Output(worker, last_lines(line))));
            self.lines.recorded += 1;
        }
    }

    /// Adds the newest lines to the history, at the end of a run.
    pub(super) fn record_backlog(&mut self) {
        if self.lines.backlog.is_empty() {
            return;
        }
        self.lines.bytes = 0;
        for (at, worker, text) in std::mem::take(&mut self.lines.backlog) {
            self.record_lines(at, worker, &text);
        }
        self.history.log.sort_by_key(|(at, _)| *at);
    }
}
