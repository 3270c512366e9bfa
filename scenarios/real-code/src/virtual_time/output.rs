//! Collects what programs print and send, for error messages and traces.

use super::wire::{Sender, WireProtocol, single_line};
use crate::adapter_process::last_lines;
use locklab_protocols::id::NodeId;
use locklab_protocols::time::Time;
use locklab_sim::outcome::TraceEvent;
use locklab_sim::trace::{STDERR_PREFIX, wire_message};
use locklab_virtual_time::{ConnectionId, Delivery};
use std::collections::BTreeMap;

/// The number of bytes that are kept from the end of a log.
const TAIL_SIZE: usize = 2_000;

/// Maximum number of log lines and wire messages in one trace.
const MAX_TRACED: usize = 200_000;

/// The end of a program's log.
#[derive(Clone, Debug, Default)]
pub(super) struct Log(Vec<u8>);

impl Log {
    /// Appends output, and returns the lines that it completes.
    pub(super) fn append(&mut self, bytes: &[u8]) -> Vec<u8> {
        let line_start =
            |log: &[u8]| log.iter().rposition(|it| *it == b'\n').map_or(0, |at| at + 1);
        let start = line_start(&self.0);
        self.0.extend_from_slice(bytes);
        let completed = self.0[start..line_start(&self.0)].to_vec();
        self.0.drain(..self.0.len().saturating_sub(TAIL_SIZE));
        completed
    }

    pub(super) fn tail(&self) -> Vec<String> {
        last_lines(&self.0)
    }
}

/// Turns logs and traffic into trace events.
#[derive(Debug)]
pub(super) struct Tracer {
    /// The nodes, by slot. Traffic of the operator, which follows them, is not traced.
    nodes: Vec<NodeId>,
    protocols: BTreeMap<ConnectionId, WireProtocol>,
    is_enabled: bool,
    /// True if the logs of servers, and the traffic between them, are omitted.
    pub(super) only_clients: bool,
    /// The events since the last [`take`](Self::take), with the world's time.
    events: Vec<(Time, TraceEvent)>,
    traced: usize,
}

impl Tracer {
    pub(super) fn new(nodes: Vec<NodeId>, is_enabled: bool) -> Self {
        Self {
            nodes,
            protocols: BTreeMap::new(),
            is_enabled,
            only_clients: false,
            events: Vec::new(),
            traced: 0,
        }
    }

    pub(super) fn log_lines(&mut self, now: Time, slot: usize, lines: &[u8]) {
        if !self.is_enabled || self.omits(&[self.nodes[slot]]) {
            return;
        }
        let text = String::from_utf8_lossy(lines);
        for line in text.lines().map(single_line).filter(|line| !line.is_empty()) {
            let timer = format!("{STDERR_PREFIX}{line}");
            self.push(now, TraceEvent::Fired { node: self.nodes[slot], timer });
        }
    }

    /// Traces a delivery. `sent` is when it was sent, in the time of the run.
    pub(super) fn delivery(&mut self, now: Time, delivery: &Delivery, sent: Time) {
        let ends = (self.nodes.get(delivery.from.0), self.nodes.get(delivery.to.0));
        let (Some(&from), Some(&to)) = ends else { return };
        if from == to || self.omits(&[from, to]) {
            return;
        }
        let detect = || WireProtocol::detect(&delivery.bytes);
        let protocol = *self.protocols.entry(delivery.connection).or_insert_with(detect);
        let sender = if delivery.to_server { Sender::Client } else { Sender::Server };
        let message = wire_message(&protocol.render(sender, &delivery.bytes));
        self.push(now, TraceEvent::Delivered { from, to, message, sent });
    }

    fn omits(&self, nodes: &[NodeId]) -> bool {
        self.only_clients && !nodes.iter().any(|node| matches!(node, NodeId::Client(_)))
    }

    pub(super) fn take(&mut self) -> Vec<(Time, TraceEvent)> {
        std::mem::take(&mut self.events)
    }

    fn push(&mut self, now: Time, event: TraceEvent) {
        self.traced += 1;
        if self.traced <= MAX_TRACED {
            self.events.push((now, event));
        } else if self.traced == MAX_TRACED + 1 {
            let timer = format!("{STDERR_PREFIX}(further output and messages are not traced)");
            self.events.push((now, TraceEvent::Fired { node: self.nodes[0], timer }));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_returns_each_line_once_and_stays_small() {
        let mut log = Log::default();
        assert_eq!(log.append(b"one\ntw"), b"one\n");
        assert_eq!(log.append(b"o"), b"");
        assert_eq!(log.append(b"\nthree"), b"two\n");
        assert_eq!(log.tail(), ["one", "two", "three"]);
        log.append(&[b'x'; 3 * TAIL_SIZE]);
        assert_eq!(log.0.len(), TAIL_SIZE);
    }
}
