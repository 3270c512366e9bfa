//! The JSON form of an event.

use super::STDERR_PREFIX;
use crate::outcome::{Fate, TraceEntry, TraceEvent};
use locklab_contract::contract::Event;
use locklab_contract::id::{NodeId, ServerId};
use serde::Serialize;
use std::io::{self, Write};

/// One line of a trace.
#[derive(Serialize)]
struct TraceLine {
    /// The time of the event, in simulated nanoseconds.
    at: u64,
    /// The name of its node; `None` if it concerns several nodes or none.
    node: Option<String>,
    /// The kind of event.
    kind: &'static str,
    /// A description of the event, usually its debug representation.
    text: String,
}

impl TraceEntry {
    /// Writes it as a line of a trace file.
    ///
    /// # Errors
    ///
    /// Fails if the writer fails.
    pub fn write_line(&self, to: &mut dyn Write) -> io::Result<()> {
        let mut line = serde_json::to_vec(&TraceLine::from(self))?;
        line.push(b'\n');
        to.write_all(&line)
    }
}

impl From<&TraceEntry> for TraceLine {
    fn from(traced: &TraceEntry) -> Self {
        let at = traced.at.0;
        let line = |node: NodeId, kind, text| Self { at, node: Some(node.to_string()), kind, text };
        match &traced.what {
            TraceEvent::Seen(seen) => {
                line(seen.node, kind(&seen.event), format!("{:?}", seen.event))
            }
            TraceEvent::Sent { from, to, message, fate } => {
                let fate = match fate {
                    Fate::Arrives(when) => format!("arrives at {}", when.0),
                    Fate::Lost => "lost".to_owned(),
                    Fate::Cut => "cut".to_owned(),
                    Fate::Held => "held".to_owned(),
                };
                line(*from, "sent", format!("to {to}, {fate}: {message}"))
            }
            TraceEvent::Delivered { from, to, message, sent } => {
                line(*to, "delivered", format!("from {from}, sent at {}: {message}", sent.0))
            }
            TraceEvent::Fired { node, timer } => match timer.strip_prefix(STDERR_PREFIX) {
                Some(text) => line(*node, "stderr", text.to_owned()),
                None => line(*node, "fired", timer.clone()),
            },
            TraceEvent::Lead { leaders } => {
                let names: Vec<String> = leaders.iter().map(ServerId::to_string).collect();
                Self { at, node: None, kind: "lead", text: names.join(", ") }
            }
            TraceEvent::FaultBegins { fault, nodes, what, .. } => {
                let names: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
                let text = format!("fault {} at {}: {what}", fault + 1, names.join(", "));
                Self { at, node: None, kind: "fault-begins", text }
            }
            TraceEvent::FaultEnds { fault } => {
                Self { at, node: None, kind: "fault-ends", text: format!("fault {}", fault + 1) }
            }
        }
    }
}

fn kind(event: &Event) -> &'static str {
    match event {
        Event::Lock(_) => "lock",
        Event::Lease(_) => "lease",
        Event::Milestone(_) => "milestone",
        Event::Queue(_) => "queue",
        Event::Doubts(_) => "doubts",
        Event::Storage(_) => "storage",
        Event::Work(_) => "work",
        Event::Host(_) => "host",
        Event::Owners { .. } => "owners",
        Event::LeaseEnded { .. } => "lease-ended",
        Event::Modes { .. } => "modes",
        Event::Slot(_) => "slot",
        Event::Session(_) => "session",
    }
}
