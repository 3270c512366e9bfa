//! Collects what programs print and send, for error messages and traces.

use super::rejections::{Rejections, as_seen_by_client, sender};
use super::wire::{Decoder, Edit, Effects, Scripts, brief, line, single_line};
use crate::adapter_process::last_lines;
use crate::site::cache_directory;
use crate::supervision::folder::create_private;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_driver::environment::Transmission;
use locklab_sim::outcome::TraceEvent;
use locklab_sim::trace::{STDERR_PREFIX, wire_message};
use locklab_virtual_time::{ConnectionId, Delivery};
use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

/// The number of bytes that are kept from the end of a log.
const TAIL_SIZE: usize = 2_000;

/// Maximum number of log lines and wire messages in one trace.
const MAX_TRACED: usize = 200_000;

const BATCH: usize = 1000;

/// A kit writes this to standard error, followed by the lines of the library that are about to send.
const SOURCE_PREFIX: &str = "locklab-source: ";

/// Those lines account for the client's writes within this time, which is below any round trip.
const SOURCE_WINDOW: Duration = Duration::from_micros(150);

/// The number of bytes that are kept from its start.
const HEAD_SIZE: usize = 64 * 1024;

/// What marks a line as an error, in lower case. The last two are MongoDB's.
const ERROR_MARKS: [&str; 7] =
    ["error", "fatal", "panic", "exception", "failed", r#""s":"e""#, r#""s":"f""#];

/// The start and the end of a program's log.
#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    head: Vec<u8>,
    end: Vec<u8>,
    length: usize,
    /// What the program has asked for, and virtual time does not have.
    missing: Vec<String>,
}

impl Log {
    /// Appends output, and returns the lines that it completes.
    pub(super) fn append(&mut self, bytes: &[u8]) -> Vec<u8> {
        let line_start =
            |log: &[u8]| log.iter().rposition(|it| *it == b'\n').map_or(0, |at| at + 1);
        self.head.extend_from_slice(&bytes[..bytes.len().min(HEAD_SIZE - self.head.len())]);
        self.length += bytes.len();
        let start = line_start(&self.end);
        self.end.extend_from_slice(bytes);
        let completed = self.end[start..line_start(&self.end)].to_vec();
        crate::secrets::cut(&mut self.end, TAIL_SIZE);
        completed
    }

    pub(super) fn note_missing(&mut self, missing: &[String]) {
        if self.missing != missing {
            self.missing = missing.to_vec();
        }
    }

    /// The last lines, after the first error if that is earlier, and then what was missing.
    pub(super) fn tail(&self) -> Vec<String> {
        let (head, last) = (String::from_utf8_lossy(&self.head), last_lines(&self.end));
        let head = crate::secrets::mask(&head);
        let is_error = |line: &&str| ERROR_MARKS.iter().any(|it| line.to_lowercase().contains(it));
        let first = head.lines().find(is_error).filter(|line| last.iter().all(|it| it != line));
        let first = first.map(|line| format!("first error: {}", line.trim()));
        let missing = Some(self.missing.join(", ")).filter(|list| !list.is_empty());
        let missing = missing.map(|list| format!("not available in virtual time: {list}"));
        first.into_iter().chain(last).chain(missing).collect()
    }

    /// Writes the log to the user's cache directory, unless it is empty or that fails.
    pub(super) fn save(&self, name: &str) -> Option<PathBuf> {
        let directory = cache_directory().filter(|_| self.length > 0)?.join("logs");
        let path = directory.join(format!("{}.log", name.replace('/', "-")));
        let rest = self.length - self.head.len();
        let gap: &[u8] = if rest > self.end.len() { b"\n[...]\n" } else { b"" };
        // Half of a secret would not be masked.
        let lines = self.head.iter().rposition(|it| *it == b'\n').filter(|_| !gap.is_empty());
        let text = [
            &self.head[..lines.unwrap_or(self.head.len())],
            gap,
            &self.end[self.end.len().saturating_sub(rest)..],
        ]
        .concat();
        let text = crate::secrets::mask(&String::from_utf8_lossy(&text)).into_owned();
        create_private(&directory).and_then(|()| fs::write(&path, text)).ok().map(|()| path)
    }
}

/// What is known about the connections of a world. A fork needs it to go on decoding them.
#[derive(Clone, Debug, Default)]
pub(super) struct Connections {
    decoders: BTreeMap<ConnectionId, (Decoder, Effects)>,
    scripts: Scripts,
    /// The writes that have not arrived, by connection and by whether they go to the server.
    in_flight: BTreeMap<(ConnectionId, bool), VecDeque<InFlight>>,
}

#[derive(Clone, Debug)]
struct InFlight {
    sent: Time,
    text: String,
    /// Its position in the recorded traffic.
    position: Option<usize>,
    edit: Option<Edit>,
}

/// Turns logs and traffic into trace events.
#[derive(Debug)]
pub(super) struct Tracer {
    /// The nodes, by slot. Traffic of the operator, which follows them, is not traced.
    nodes: Vec<NodeId>,
    pub(super) connections: Connections,
    /// The writes between clients and servers, if `only_clients` is set, with the world's times.
    pub(super) traffic: Vec<Transmission>,
    pub(super) rejections: Rejections,
    /// The last source lines that each node announced, and when.
    sources: BTreeMap<usize, (Time, String)>,
    is_enabled: bool,
    /// True if the logs of servers, and the traffic between them, are omitted.
    pub(super) only_clients: bool,
    /// True if they are traced all the same, for a story.
    pub(super) shows_servers: bool,
    /// The events since the last [`take`](Self::take), with the world's time.
    events: Vec<(Time, TraceEvent)>,
    traced: usize,
}

impl Tracer {
    pub(super) fn new(nodes: Vec<NodeId>, is_enabled: bool) -> Self {
        Self {
            nodes,
            connections: Connections::default(),
            traffic: Vec::new(),
            rejections: Rejections::default(),
            sources: BTreeMap::new(),
            is_enabled,
            only_clients: false,
            shows_servers: false,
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
            if let Some(source) = line.strip_prefix(SOURCE_PREFIX) {
                self.sources.insert(slot, (now, source.to_owned()));
                continue;
            }
            let timer = format!("{STDERR_PREFIX}{line}");
            self.push(now, TraceEvent::Fired { node: self.nodes[slot], timer });
        }
    }

    /// True if the driver of a case should see the events so far, so that it can end a busy loop.
    pub(super) fn is_batch_full(&self) -> bool {
        self.only_clients && self.events.len() >= BATCH
    }

    /// The sender and the receiver, if their traffic is traced.
    fn ends(&self, write: &Delivery) -> Option<(NodeId, NodeId)> {
        let (from, to) = (*self.nodes.get(write.from.0)?, *self.nodes.get(write.to.0)?);
        (from != to && !self.omits(&[from, to]) && self.traced <= MAX_TRACED).then_some((from, to))
    }

    /// Decodes a write. It is traced if it arrives.
    pub(super) fn write(&mut self, write: &Delivery) {
        let Some(ends) = self.ends(write) else { return };
        let (Connections { decoders, scripts, in_flight }, sent) =
            (&mut self.connections, write.sent);
        let (decoder, effects) = decoders.entry(write.connection).or_default();
        let edit = self.rejections.edit(decoder, write);
        let pieces =
            decoder.decode(sender(write), as_seen_by_client(write, edit.as_ref()), scripts);
        let text = line(pieces.iter().map(|it| &*it.text));
        let parties = match ends {
            (NodeId::Client(client), NodeId::Server(server)) => Some((client, server, true)),
            (NodeId::Server(server), NodeId::Client(client)) => Some((client, server, false)),
            _ => None,
        };
        let parties = parties.filter(|_| self.only_clients);
        let position = parties.map(|_| self.traffic.len());
        let queue = in_flight.entry((write.connection, write.to_server)).or_default();
        queue.push_back(InFlight { sent, text: brief(&text), position, edit });
        let source = self.sources.get(&write.from.0).filter(|it| sent <= it.0 + SOURCE_WINDOW);
        self.traffic.extend(parties.map(|(client, server, is_request)| Transmission {
            connection: write.connection.0,
            client: client.index(),
            server: server.index(),
            is_request,
            sent,
            arrived: None,
            text,
            effect: effects.of(sender(write), pieces),
            is_error: effects.is_error,
            source: source.map(|(_, lines)| lines.clone()),
        }));
        let rejectable = parties.filter(|_| effects.can_be_rejected);
        let key = rejectable.map(|(client, server, _)| (client.index(), server.index(), sent));
        self.rejections.candidates.extend(key);
    }

    /// Traces a delivery, and returns the edit that it needs. `sent` is in the time of the run.
    pub(super) fn delivery(&mut self, now: Time, delivery: &Delivery, sent: Time) -> Option<Edit> {
        let (from, to) = self.ends(delivery)?;
        let Connections { scripts, in_flight, .. } = &mut self.connections;
        let queue = in_flight.get_mut(&(delivery.connection, delivery.to_server));
        let (text, edit) =
            match queue.and_then(|queue| queue.pop_front_if(|it| it.sent == delivery.sent)) {
                Some(InFlight { text, position, edit, .. }) => {
                    let recorded = position.and_then(|it| self.traffic.get_mut(it));
                    recorded.into_iter().for_each(|it| it.arrived = Some(now));
                    (text, edit)
                }
                // It was written before tracing began.
                None => (
                    brief(&Decoder::default().render(sender(delivery), &delivery.bytes, scripts)),
                    None,
                ),
            };
        self.push(now, TraceEvent::Delivered { from, to, message: wire_message(&text), sent });
        edit
    }

    pub(super) fn into_connections(mut self) -> Connections {
        self.connections.in_flight.values_mut().flatten().for_each(|it| it.position = None);
        self.connections
    }

    fn omits(&self, nodes: &[NodeId]) -> bool {
        self.only_clients
            && !self.shows_servers
            && !nodes.iter().any(|node| matches!(node, NodeId::Client(_)))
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
        assert_eq!(log.end.len(), TAIL_SIZE);
    }
}
