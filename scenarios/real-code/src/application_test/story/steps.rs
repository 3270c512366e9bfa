//! The steps of a run: each request with its reply, each line of output, and each event.

use super::words;
use crate::application_test::application::Application;
use crate::application_test::case::Fault;
use crate::application_test::driver::Entry;
use crate::application_test::focus::Focus;
use crate::application_test::traffic::{Effect, Message, effect, reply_shape};
use crate::campaign::fault::Action;
use crate::virtual_time::wire::CONTROL;
use locklab_protocols::time::Time;
use locklab_virtual_time::ConnectionId;
use std::collections::BTreeMap;
use std::time::Duration;

/// Writes on one connection that follow each other within this time belong together.
const TOGETHER: Duration = Duration::from_millis(5);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    /// A request to this peer, its reply, or both.
    Exchange(usize),
    Output,
    Event,
    Fault,
}

/// A request or a reply.
#[derive(Clone, Debug)]
pub(super) struct Part {
    pub(super) sent: Time,
    /// `None` if it was lost.
    pub(super) arrived: Option<Time>,
    /// Whether a fault met it.
    pub(super) has_fault: bool,
    pub(super) text: String,
}

#[derive(Clone, Debug)]
pub(super) struct Step {
    pub(super) at: Time,
    pub(super) slot: usize,
    pub(super) role: Role,
    /// The text of anything but an exchange.
    pub(super) text: String,
    pub(super) request: Option<Part>,
    pub(super) reply: Option<Part>,
    /// The text or the request without its values, and the same with the reply.
    pub(super) kind: String,
    pub(super) outcome: String,
    /// Whether the request can change data, whether it was denied, and whether a check can notice it.
    pub(super) is_write: bool,
    pub(super) is_denied: bool,
    pub(super) is_work: bool,
}

impl Step {
    fn new(at: Time, slot: usize, role: Role, text: &str) -> Self {
        let (kind, text) = (words::output_kind(text), text.to_owned());
        let (request, reply, is_write, is_denied, is_work) = Default::default();
        let outcome = kind.clone();
        Self { at, slot, role, text, request, reply, kind, outcome, is_write, is_denied, is_work }
    }

    pub(super) fn request(&self) -> &str {
        self.request.as_ref().map_or("", |it| &it.text)
    }

    pub(super) fn reply(&self) -> &str {
        self.reply.as_ref().map_or("", |it| words::result(&it.text))
    }

    pub(super) fn has_fault(&self) -> bool {
        self.request.iter().chain(&self.reply).any(|it| it.has_fault)
    }

    pub(super) fn object(&self) -> &str {
        words::object(self.request())
    }

    pub(super) fn mentions(&self, value: &str) -> bool {
        [&*self.text, self.request(), self.reply()].iter().any(|it| words::mentions(it, value))
    }

    /// Whether it is an exchange that can be read.
    pub(super) fn is_exchange(&self) -> bool {
        matches!(self.role, Role::Exchange(_)) && !self.kind.is_empty()
    }

    /// Whether it is a write that may have taken effect.
    pub(super) fn is_change(&self) -> bool {
        self.is_write && !self.is_denied
    }

    /// Leaves `kind` empty for an exchange that says nothing about the application.
    fn classify(&mut self) {
        let (request, reply) = (self.request(), self.reply());
        let is_empty = |text: &str| text == CONTROL || words::is_opaque(text);
        let is_chatter = self.request.is_some() && effect(request, reply) == Effect::Chatter;
        // A client that is told that a script is unknown loads it, and repeats its request.
        if is_chatter || reply.contains("NOSCRIPT") || is_empty(request) || is_empty(reply) {
            self.is_work = false;
            return;
        }
        let is_write = self.request.is_some() && words::is_write(request);
        let is_denied = self.reply.is_some() && words::is_denial(request, reply);
        let kind = match self.request {
            Some(_) => words::request_kind(request),
            None => reply_shape("", reply),
        };
        self.outcome = format!("{kind}{} {is_denied}", reply_shape("", reply));
        (self.kind, self.is_write, self.is_denied) = (kind, is_write, is_denied);
    }
}

/// The message at which a fault was aimed.
pub(super) struct FaultTarget<'a> {
    pub(super) fault: &'a Fault,
    pub(super) text: &'a str,
    pub(super) is_lost: bool,
}

impl Fault {
    pub(super) fn meets(&self, message: &Message) -> bool {
        (message.sent.0, message.worker, message.peer, message.is_request)
            == (self.sent_ns, self.worker, self.peer, self.is_request)
    }
}

/// The state of a connection.
#[derive(Default)]
struct Connection {
    /// The requests without a reply.
    pending: Vec<usize>,
    /// The step of its last message, and when that was sent.
    last: Option<(usize, Time)>,
}

fn extend(part: &mut Part, rest: &Part) {
    match (&*part.text, &*rest.text) {
        (_, CONTROL) => {}
        (CONTROL, text) => text.clone_into(&mut part.text),
        (_, text) => part.text += &format!("; {text}"),
    }
    (part.arrived, part.has_fault) = (rest.arrived, part.has_fault || rest.has_fault);
}

impl Connection {
    /// Adds a message to the step that it continues or answers. Returns false if it begins a new one.
    fn join(&mut self, steps: &mut [Step], message: &Message, part: &Part) -> bool {
        let recent = self.last.filter(|(_, at)| message.sent <= *at + TOGETHER).map(|it| it.0);
        if message.is_request {
            // The body of an HTTP request can follow its head in another write.
            let is_head = |it: &&mut Part| {
                it.text.split(' ').nth(1).is_some_and(|it| it.starts_with('/'))
                    && ["POST", "PUT", "PATCH"].iter().any(|method| it.text.starts_with(method))
            };
            let open = self.pending.last().and_then(|index| steps[*index].request.as_mut());
            return open.filter(is_head).map(|head| extend(head, part)).is_some();
        }
        if self.pending.is_empty() {
            let reply = recent.and_then(|index| steps[index].reply.as_mut());
            return reply.map(|reply| extend(reply, part)).is_some();
        }
        // Pipelined requests are answered in order. Any other reply is taken to be for the last request.
        let mut answers = &Vec::from_iter(part.text.split("; "))[..];
        let size = |step: &Step| step.request().split("; ").count();
        let mut sums = self.pending.iter().scan(0, |sum, index| {
            *sum += size(&steps[*index]);
            Some(*sum)
        });
        let is_pipeline =
            self.pending.windows(2).all(|it| steps[it[1]].at <= steps[it[0]].at + TOGETHER);
        match sums.position(|sum| sum == answers.len()).filter(|_| is_pipeline) {
            Some(last) => {
                for index in self.pending.drain(..=last) {
                    let (own, rest) = answers.split_at(size(&steps[index]));
                    steps[index].reply = Some(Part { text: own.join("; "), ..*part });
                    (answers, self.last) = (rest, Some((index, message.sent)));
                }
            }
            None => {
                let index = self.pending[self.pending.len() - 1];
                (steps[index].reply, self.last) = (Some(part.clone()), Some((index, message.sent)));
                self.pending.clear();
            }
        }
        true
    }
}

/// The steps of a log, in the order in which they begin.
pub(super) fn of(
    application: &Application,
    focus: &Focus,
    log: &[(Time, Entry)],
    targets: &[FaultTarget<'_>],
) -> Vec<Step> {
    let (mut steps, mut connections) = (Vec::new(), BTreeMap::<ConnectionId, Connection>::new());
    for (at, entry) in log {
        let (slot, role, text) = match entry {
            Entry::Fault(slot, text) => (*slot, Role::Fault, text),
            Entry::Event(slot, text) => (*slot, Role::Event, text),
            Entry::Output(worker, line) => (application.slot(*worker), Role::Output, line),
            Entry::Message(message) => {
                let Message { worker, peer, is_request, sent, .. } = *message;
                let fault = targets.iter().find(|it| it.fault.meets(message));
                let arrived = Some(*at).filter(|_| fault.is_none_or(|it| !it.is_lost));
                let part =
                    Part { sent, arrived, has_fault: fault.is_some(), text: message.text.clone() };
                let connection = connections.entry(message.connection).or_default();
                if !connection.join(&mut steps, message, &part) && part.text != CONTROL {
                    let mut step =
                        Step::new(sent, application.slot(worker), Role::Exchange(peer), "");
                    step.is_work = focus.covers(application, message);
                    *(if is_request { &mut step.request } else { &mut step.reply }) = Some(part);
                    connection.pending.extend(is_request.then_some(steps.len()));
                    connection.last = Some((steps.len(), sent));
                    steps.push(step);
                }
                continue;
            }
        };
        steps.push(Step::new(*at, slot, role, text));
    }
    steps.iter_mut().filter(|it| matches!(it.role, Role::Exchange(_))).for_each(Step::classify);
    steps.sort_by_key(|it| it.at);
    steps
}

/// Adds to the line of each fault the request that it has met.
pub(super) fn name_requests(steps: &mut [Step], faults: &[Fault], targets: &[FaultTarget<'_>]) {
    for fault in faults {
        let text =
            targets.iter().find(|it| it.fault == fault).map(|it| words::shorten(it.text, 70, &[]));
        let is_answer = |it: &&Step| {
            it.reply
                .as_ref()
                .is_some_and(|it| it.has_fault && Time(fault.sent_ns) <= it.sent + TOGETHER)
        };
        let answered = steps.iter().find(is_answer).map(|it| words::shorten(it.request(), 70, &[]));
        let is_own = |it: &&mut Step| {
            it.role == Role::Fault && (fault.start()..=fault.start() + TOGETHER).contains(&it.at)
        };
        let Some(line) = steps.iter_mut().find(is_own) else { continue };
        match (fault.action, answered.filter(|it| !it.is_empty())) {
            (Action::Late(_) | Action::Deploy(_), _) => {}
            _ if fault.after_clock_reads > 0 => {}
            _ if fault.is_request => line.text.extend(text.map(|it| format!(": {it}"))),
            (Action::Delay(_), Some(request)) => line.text += &format!(": the reply to {request}"),
            _ => {}
        }
    }
}
