//! Lines about real programs: their requests, replies and standard error.

use super::words::span;
use super::writer::StoryWriter;
use locklab_contract::id::{ClientId, NodeId};
use locklab_contract::time::Time;
use locklab_sim::trace::LATE;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of messages and standard error lines in a brief story, per client and phase of
/// its critical section.
const MAX_LINES: usize = 12;

/// The lines already shown for each client in the current phase of its critical section. A client
/// that polls repeats the same request and reply, and a brief story shows them once.
#[derive(Debug, Default)]
pub(super) struct ShownOutput(BTreeMap<ClientId, PhaseOutput>);

#[derive(Debug, Default)]
struct PhaseOutput {
    /// The critical section, and whether the client holds a lock.
    phase: (Option<usize>, bool),
    lines: BTreeSet<String>,
}

impl StoryWriter<'_> {
    pub(super) fn wire_message(
        &mut self,
        at: Time,
        from: NodeId,
        to: NodeId,
        message: &str,
        sent: Time,
    ) {
        let age = match at.since(sent) {
            delay if delay >= LATE => format!(", sent {} ago", span(delay)),
            _ => String::new(),
        };
        let text = format!("from {from}{age}: {message}");
        match (from, to) {
            (NodeId::Client(client), _) | (_, NodeId::Client(client)) => {
                self.client_output(at, to, client, text);
            }
            _ => self.minor_line(at, to, || text),
        }
    }

    pub(super) fn stderr(&mut self, at: Time, node: NodeId, line: &str) {
        match node {
            NodeId::Client(client) => self.client_output(at, node, client, line.to_owned()),
            NodeId::Server(_) | NodeId::Storage => self.minor_line(at, node, || line.to_owned()),
        }
    }

    /// Shows a line with the client's critical section, unless it is a repetition.
    fn client_output(&mut self, at: Time, node: NodeId, client: ClientId, text: String) {
        let state = self.state.client(client);
        let phase = (state.section, !state.beliefs.is_empty());
        let shown = self.shown_output.0.entry(client).or_default();
        if shown.phase != phase {
            *shown = PhaseOutput { phase, lines: BTreeSet::new() };
        }
        if shown.lines.len() < MAX_LINES && shown.lines.insert(format!("{node} {text}")) {
            self.routine(at, node, client, text);
        } else {
            self.minor_line(at, node, || text);
        }
    }
}
