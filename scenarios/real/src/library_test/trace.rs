//! Translates a history into the trace of a scenario, from which timelines and trace files are made.

use super::history::{CallKind, Entry, History, Outcome, Record, ServerSide, Victim};
use super::runner::Run;
use crate::campaign::workload::Case as _;
use locklab_contract::contract::{
    Completion, Event, HostEvent, LockEvent, Mode, Observation, WorkEvent,
};
use locklab_contract::id::{ClientId, Incarnation, LockId, NodeId, ServerId, Token};
use locklab_contract::time::Time;
use locklab_driver::line_protocol::{ReleaseOutcome, v2};
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_sim::trace::{STDERR_PREFIX, wire_message};

fn client(index: usize) -> NodeId {
    ClientId::at(index).into()
}

fn server(index: usize) -> NodeId {
    ServerId::at(index).into()
}

fn seen(node: NodeId, event: impl Into<Event>) -> TraceEvent {
    TraceEvent::Seen(Observation { node, event: event.into() })
}

/// The events of a run in order. Locks are numbered, and the threads of a client are one node.
pub(super) fn trace(Run { case, history, .. }: &Run, servers: &ServerSide) -> Vec<TraceEntry> {
    let mut events = output(history, servers);
    events.extend(restarts(history));
    let locks = case.locks();
    for record in &history.records {
        let own = locks.iter().enumerate().filter(|(_, name)| record.locks().any(|it| it == *name));
        let own = own.flat_map(|(index, _)| calls(record, LockId::at(index)));
        events.extend(own.map(|(at, event)| (at, seen(client(record.client), event))));
    }
    for (fault, it) in history.disturbances.iter().enumerate() {
        let node = match it.victim {
            Victim::Client(index) => client(index),
            Victim::Server { index, .. } => server(index),
        };
        let (nodes, what) = (vec![node], it.action.name(case.tick()));
        events.push((it.from, TraceEvent::FaultBegins { fault, nodes, what, is_panic: false }));
        events.extend(it.action.stops_client().then(|| (it.from, seen(node, HostEvent::Crashed))));
        events.push((it.to.min(history.end), TraceEvent::FaultEnds { fault }));
    }
    let leads = |(at, leader): &(Time, _)| (*at, TraceEvent::Lead { leaders: vec![*leader] });
    events.extend(history.leaders.iter().map(leads));
    events.sort_by_key(|(at, _)| *at);
    events.into_iter().map(|(at, what)| TraceEntry { at, what }).collect()
}

/// The messages and the log lines of all nodes.
fn output(history: &History, servers: &ServerSide) -> Vec<(Time, TraceEvent)> {
    let line = |node, text| TraceEvent::Fired { node, timer: format!("{STDERR_PREFIX}{text}") };
    let message = |[from, to]: [NodeId; 2], text: &str, sent| TraceEvent::Delivered {
        from,
        to,
        message: wire_message(text),
        sent,
    };
    let of_clients = history.log.iter().filter_map(|(at, entry)| match entry {
        Entry::Stderr(index, text) => Some((*at, line(client(*index), text))),
        Entry::Message(it) => {
            let (client, server) = (client(it.client), server(it.server));
            let ends = if it.is_request { [client, server] } else { [server, client] };
            Some((*at, message(ends, &it.text, it.sent)))
        }
        Entry::Call(..) | Entry::Fault(..) => None,
    });
    let lines = servers.lines.iter().map(|(at, index, text)| (*at, line(server(*index), text)));
    let messages = servers.messages.iter();
    let messages = messages.map(|(at, ends, text)| (*at, message(ends.map(server), text, *at)));
    messages.chain(lines).chain(of_clients).collect()
}

/// A client that has crashed is running again at its next call.
fn restarts(history: &History) -> Vec<(Time, TraceEvent)> {
    let crashes = history.disturbances.iter().filter(|it| it.action.stops_client());
    let restart = |(life, index, crashed): (u32, usize, Time)| {
        let own = history.records.iter().filter(|it| it.client == index);
        let calls = own.filter_map(|it| Some(it.acquire()?.asked));
        let at = calls.filter(|at| *at > crashed).min()?;
        Some((at, seen(client(index), HostEvent::Started(Incarnation(life)))))
    };
    let numbered = crashes.clone().filter_map(|crash| {
        let earlier =
            crashes.clone().filter(|it| it.victim == crash.victim && it.from < crash.from);
        Some((earlier.count() as u32 + 2, crash.client()?, crash.from))
    });
    numbered.filter_map(restart).collect()
}

/// What a session asked and was told about one of its locks.
fn calls(record: &Record, lock: LockId) -> Vec<(Time, Event)> {
    let mut events: Vec<(Time, Event)> = Vec::new();
    for call in &record.calls {
        let requests = match call.kind {
            CallKind::Acquire => {
                let mode = if record.mode == v2::Mode::Read {
                    Mode::ProtectedRead
                } else {
                    Mode::Exclusive
                };
                vec![WorkEvent::Chooses { lock, mode }, WorkEvent::Acquires { lock }]
            }
            CallKind::Release => vec![WorkEvent::Releases { lock }],
            CallKind::Check | CallKind::Extend => Vec::new(),
            CallKind::NestedAcquire | CallKind::NestedCheck | CallKind::NestedRelease => continue,
        };
        events.extend(requests.into_iter().map(|it| (call.asked, it.into())));
        let released = |outcome| LockEvent::Released { lock, outcome };
        let result = match (call.outcome, call.kind) {
            (Outcome::Granted { token, .. }, _) => {
                LockEvent::Granted { lock, token: token.map(Token) }
            }
            (Outcome::Refused { definite }, _) => LockEvent::Refused { lock, definite },
            (Outcome::Cancelled, CallKind::Acquire) => LockEvent::Refused { lock, definite: false },
            (Outcome::Held, _) => LockEvent::Confirmed { lock },
            (Outcome::Released(ReleaseOutcome::Done), _) => released(Completion::Done),
            (Outcome::Released(ReleaseOutcome::Failed), _) => released(Completion::Failed),
            (_, CallKind::Release) => released(Completion::Unknown),
            _ => continue,
        };
        events.extend(call.answered.map(|at| (at, result.into())));
    }
    let loss = record.reported_loss().filter(|(_, call)| *call != Some(CallKind::Release));
    // A release can begin at the instant of the check that reports the loss.
    let release = events.iter().position(|it| it.1 == WorkEvent::Releases { lock }.into());
    let place = release.unwrap_or(events.len());
    events.splice(place..place, loss.map(|(at, _)| (at, LockEvent::Lost { lock }.into())));
    events
}
