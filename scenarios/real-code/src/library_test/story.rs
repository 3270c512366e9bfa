//! Turns a history into the story of a finding.

use super::case::BRIEF;
use super::history::{Entry, History, Message};
use super::runner::Run;
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::{StoryLine, StoryLineKind};
use std::collections::BTreeSet;

/// The limit on ordinary messages between two calls or faults.
const MAX_MESSAGES: usize = 16;

/// How many entries before a result or a fault are taken to have led to it.
const LEAD_UP: usize = 2;

struct Writer<'a> {
    history: &'a History,
    lines: Vec<StoryLine>,
    /// The kinds of message that each client has exchanged since its last call or fault.
    shown: BTreeSet<(usize, bool, u64)>,
    /// The clients and servers whose last request was shown, so that its reply is shown too.
    awaited: BTreeSet<(usize, usize)>,
    messages: usize,
    /// When the first omitted message since the last line arrived, and how many there are.
    omitted: (Time, usize),
}

/// The events up to `until`. A client's polls and heartbeats are shown once after each of its calls
/// and faults, and again just before the next result. Slow messages are always shown.
pub(super) fn story(Run { case, history, .. }: &Run, until: Time) -> Vec<StoryLine> {
    let log = &history.log[..history.log.partition_point(|(at, _)| *at <= until)];
    let (shown, awaited) = (BTreeSet::new(), BTreeSet::new());
    let mut writer = Writer {
        history,
        lines: Vec::new(),
        shown,
        awaited,
        messages: 0,
        omitted: (Time::ZERO, 0),
    };
    if case.shared {
        let text = "(the threads and successive holds of a client share one lock object)";
        writer.push(Time::ZERO, String::new(), StoryLineKind::Detail, text.to_owned());
    }
    let is_involved = |client: usize, at: Time| {
        let mut records = history.records.iter().filter(|record| record.client == client);
        records.any(|record| record.acquire().is_some_and(|call| call.asked <= at))
            || history.failed_starts.iter().any(|start| start.client == client)
    };
    for (index, &(at, ref entry)) in log.iter().enumerate() {
        match entry {
            Entry::Call(node, text) => writer.event(at, node, StoryLineKind::Call, text),
            Entry::Fault(node, text) => writer.event(at, node, StoryLineKind::Fault, text),
            Entry::Stderr(client, line) if is_involved(*client, at) && !is_frame(line) => {
                writer.log_line(at, *client, line);
            }
            Entry::Message(message) if is_involved(message.client, at) => {
                writer.message(at, message, &history.log[index + 1..]);
            }
            Entry::Stderr(..) | Entry::Message(_) => {}
        }
    }
    writer.mark_gap();
    writer.lines
}

impl Writer<'_> {
    fn push(&mut self, at: Time, node: String, kind: StoryLineKind, text: String) {
        self.mark_gap();
        self.lines.push(StoryLine { at: at.0, node, kind, text });
    }

    fn mark_gap(&mut self) {
        let (at, count @ 1..) = std::mem::take(&mut self.omitted) else { return };
        let text = format!("({count} message{} not shown)", if count == 1 { "" } else { "s" });
        self.lines.push(StoryLine {
            at: at.0,
            node: String::new(),
            kind: StoryLineKind::Detail,
            text,
        });
    }

    fn event(&mut self, at: Time, node: &str, kind: StoryLineKind, text: &str) {
        self.shown.retain(|(client, ..)| !is_of(node, *client));
        self.messages = 0;
        self.push(at, node.to_owned(), kind, text.to_owned());
    }

    /// Of a burst on standard error, only the first and the last line are kept.
    fn log_line(&mut self, at: Time, client: usize, line: &str) {
        let node = client_name(client);
        let is_burst = |it: &&StoryLine| it.node == node && it.text.starts_with("stderr: ");
        if self.lines.iter().rev().take_while(is_burst).count() > 1 {
            self.lines.pop();
        }
        self.lines.push(StoryLine {
            at: at.0,
            node,
            kind: StoryLineKind::Detail,
            text: format!("stderr: {line}"),
        });
    }

    /// `rest` is the log after this message.
    fn message(&mut self, at: Time, message: &Message, rest: &[(Time, Entry)]) {
        let Message { client, server, is_request, sent, ref text } = *message;
        let is_slow = |from: Time, to: Time| to.since(from) > self.history.ticks(2 * BRIEF);
        let reply = rest.iter().find_map(|(at, entry)| match entry {
            Entry::Message(it)
                if (it.client, it.server, it.is_request) == (client, server, false) =>
            {
                Some(*at)
            }
            _ => None,
        });
        let note = match (is_slow(sent, at), reply) {
            (true, _) => format!("  (sent at {sent})"),
            (false, Some(reply)) if is_request && is_slow(at, reply) => {
                format!("  (no reply until {reply})")
            }
            (false, _) => String::new(),
        };
        let is_new = self.shown.insert((client, is_request, message.shape()));
        let is_awaited = !is_request && self.awaited.remove(&(client, server));
        let is_ordinary = (is_new || !note.is_empty()) && self.messages < MAX_MESSAGES;
        if !is_ordinary && !is_awaited && !is_slow(sent, at) && !precedes_event(rest, client) {
            self.omitted =
                (if self.omitted.1 == 0 { at } else { self.omitted.0 }, self.omitted.1 + 1);
            return;
        }
        self.messages += 1;
        self.awaited.extend(is_request.then_some((client, server)));
        let arrow = if is_request { "->" } else { "<-" };
        let text = format!("{arrow} s{}  {text}{note}", server + 1);
        self.push(at, client_name(client), StoryLineKind::Detail, text);
    }
}

/// True for a frame of a stack trace, or for the version line that ends one in Node.js.
fn is_frame(line: &str) -> bool {
    ["at ", "File \"", "^", "Node.js v"].iter().any(|start| line.starts_with(start))
}

fn client_name(client: usize) -> String {
    format!("c{}", client + 1)
}

/// True if the node is this client or one of its threads.
fn is_of(node: &str, client: usize) -> bool {
    node.split('.').next() == Some(&client_name(client))
}

/// True if one of the client's next entries is a result or a fault.
fn precedes_event(rest: &[(Time, Entry)], client: usize) -> bool {
    let own = rest.iter().filter_map(|(_, entry)| match entry {
        Entry::Call(node, text) => is_of(node, client).then(|| !text.starts_with("calls")),
        Entry::Fault(node, _) => is_of(node, client).then_some(true),
        Entry::Message(message) => (message.client == client).then_some(false),
        Entry::Stderr(..) => None,
    });
    own.take(LEAD_UP).any(|is_event| is_event)
}
