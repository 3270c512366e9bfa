//! Writes a full trace as JSON Lines.

use crate::recorded_run::RecordedRun;
use locklab_contract::contract::Event;
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::time::Time;
use locklab_sim::outcome::{Fate, TraceEntry, TraceEvent};
use locklab_sim::trace::STDERR_PREFIX;
use serde::Serialize;
use std::io::{self, Write};
use std::ops::RangeInclusive;

/// One line of a trace.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(crate) struct TraceLine {
    /// The time of the event, in simulated nanoseconds.
    pub at: u64,
    /// The name of its node; `None` if it concerns several nodes or none.
    pub node: Option<String>,
    /// The kind of event.
    pub kind: &'static str,
    /// A description of the event, usually its debug representation.
    pub text: String,
}

/// Writes the events of a run that fall within this period.
///
/// # Errors
///
/// Fails if the writer fails.
pub fn write(
    run: &dyn RecordedRun,
    within: &RangeInclusive<Time>,
    to: &mut impl Write,
) -> io::Result<()> {
    let mut written = Ok(());
    run.for_each_event_thinned(vec![within.clone()], &mut |event| {
        if written.is_ok() && within.contains(&event.at) {
            written = write_line(event, to);
        }
    });
    written
}

fn write_line(event: &TraceEntry, to: &mut impl Write) -> io::Result<()> {
    serde_json::to_writer(&mut *to, &TraceLine::from(event))?;
    to.write_all(b"\n")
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
