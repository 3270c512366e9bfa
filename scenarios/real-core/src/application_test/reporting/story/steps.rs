//! The steps of a story: each request with its reply, each line of output, and each event.

use super::words;
use crate::application_test::description::application::Application;
use crate::application_test::observation::{Effect, Focus, Message, Operation, Status, Vocabulary};
use crate::application_test::running::{Entry, Fault, History};
use crate::campaign::fault::Action;
use locklab_protocols::time::Time;
use std::sync::Arc;
use std::time::Duration;

/// A fault is recorded within this time of its start.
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
    /// The most important operation of an exchange, with the resources of the others.
    pub(super) operation: Option<Operation>,
    /// The text or the request without its values, and the same with the reply. They are empty for
    /// an exchange that says nothing about the application.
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
        let (request, reply, operation, is_write, is_denied, is_work) = Default::default();
        let outcome = kind.clone();
        Self {
            at,
            slot,
            role,
            text,
            request,
            reply,
            operation,
            kind,
            outcome,
            is_write,
            is_denied,
            is_work,
        }
    }

    pub(super) fn request(&self) -> &str {
        self.request.as_ref().map_or("", |it| &it.text)
    }

    pub(super) fn reply(&self) -> &str {
        self.reply.as_ref().map_or("", |it| &it.text)
    }

    pub(super) fn has_fault(&self) -> bool {
        self.request.iter().chain(&self.reply).any(|it| it.has_fault)
    }

    /// The table, key or path that it is about.
    pub(super) fn object(&self) -> &str {
        let accesses = self.operation.iter().flat_map(|it| &it.request.accesses);
        accesses.min_by_key(|it| !it.is_write).map_or("", |it| &it.name)
    }

    pub(super) fn is_claim(&self) -> bool {
        self.operation.as_ref().is_some_and(|it| it.request.is_claim)
    }

    pub(super) fn is_cumulative(&self) -> bool {
        self.operation.as_ref().is_some_and(|it| it.request.is_cumulative)
    }

    pub(super) fn is_commit(&self) -> bool {
        self.operation.as_ref().is_some_and(|it| it.request.is_commit)
    }

    pub(super) fn leases(&self) -> &[Duration] {
        self.operation.as_ref().map_or(&[], |it| &it.request.leases)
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
}

/// The operations of a run without a fault whose message that fault has destroyed, if it has.
pub(super) fn lost(fault: &Fault, history: &History, earlier: &History) -> Option<Vec<Operation>> {
    // Most faults begin before a request is sent, which is therefore not lost.
    let can_destroy = !matches!(fault.action, Action::Late(_))
        && (!fault.is_request || fault.action == Action::Reset);
    let is_met = |it: &&Operation| it.asked.iter().chain(&it.answered).any(|it| fault.meets(it));
    (can_destroy && !history.messages().any(|it| fault.meets(it)))
        .then(|| earlier.operations().iter().filter(is_met).cloned().collect())
}

fn is_same_write(a: &Operation, b: &Operation) -> bool {
    a.asked.as_ref().zip(b.asked.as_ref()).is_some_and(|(a, b)| Arc::ptr_eq(a, b))
}

struct Builder<'a> {
    application: &'a Application,
    focus: &'a Focus,
    vocabulary: Vocabulary,
    faults: &'a [Fault],
    until: Time,
}

impl Builder<'_> {
    /// Joins the operations of one write. With `is_lost`, the message that a fault meets never arrives.
    fn exchange(&self, all: &[Operation], is_lost: bool) -> Option<Step> {
        let main = all.iter().min_by_key(|it| (it.request.effect, !self.focus.covers(it)))?;
        let part = |message: &Message, texts: Vec<&str>| {
            let has_fault = self.faults.iter().any(|it| it.meets(message));
            let arrived = Some(message.arrived).filter(|_| !(is_lost && has_fault));
            Part { sent: message.sent, arrived, has_fault, text: texts.join("; ") }
        };
        let mut step = Step::new(
            main.at,
            self.application.slot(main.route.worker),
            Role::Exchange(main.route.peer),
            "",
        );
        step.request =
            main.asked.as_ref().map(|it| part(it, all.iter().map(|it| &*it.texts[0]).collect()));
        // The results of a transaction in Redis come with its end.
        let is_queued = |it: &&Operation| {
            it.is_uncommitted
                && it.status != Some(Status::Failed)
                && all.iter().any(|it| it.request.is_commit)
        };
        let replies =
            all.iter().filter(|it| !is_queued(it) && it.answered.is_some()).map(|it| &*it.texts[1]);
        let last = all
            .iter()
            .rev()
            .find_map(|it| it.answered.as_ref())
            .filter(|it| it.arrived <= self.until);
        step.reply = last
            .filter(|_| step.request.as_ref().is_none_or(|it| it.arrived.is_some()))
            .map(|it| part(it, replies.collect()));
        // A client that is told that a script is unknown loads it, and repeats its request.
        let is_noise = all.iter().all(|it| it.effect == Effect::Chatter) && !main.request.is_commit
            || main.status == Some(Status::Failed)
                && main.request.verb == "EVAL"
                && !step.has_fault();
        if !is_noise && !main.request.is_undecoded() {
            step.is_write = main.asked.is_some() && main.request.effect == Effect::Change;
            step.is_denied = step.reply.is_some() && main.is_denied();
            step.is_work = all.iter().any(|it| self.focus.covers(it));
            step.kind = self.vocabulary.step(main).name;
            step.outcome =
                format!("{} {:?}", step.kind, main.status.filter(|_| step.reply.is_some()));
        }
        let mut operation = main.clone();
        operation.commits.extend(all.iter().map(|it| Arc::clone(&it.request)));
        Some(Step { operation: Some(operation), ..step })
    }
}

/// The steps of a run up to a time, in the order in which they begin. `lost` has the operations that its faults have cut off.
pub(super) fn of(
    application: &Application,
    focus: &Focus,
    (history, until): (&History, Time),
    (faults, lost): (&[Fault], &[Operation]),
) -> Vec<Step> {
    let builder = Builder { application, focus, vocabulary: Vocabulary::default(), faults, until };
    let is_replaced =
        |own: &Operation| lost.iter().any(|it| (it.at, it.route) == (own.at, own.route));
    let writes = history
        .operations()
        .chunk_by(is_same_write)
        .filter(|it| it[0].at <= until && !is_replaced(&it[0]));
    let mut steps = Vec::from_iter(writes.filter_map(|it| builder.exchange(it, false)));
    steps.extend(lost.chunk_by(is_same_write).filter_map(|it| builder.exchange(it, true)));
    for (at, entry) in history.log.iter().take_while(|it| it.0 <= until) {
        steps.extend(match entry {
            Entry::Fault(slot, text) => Some(Step::new(*at, *slot, Role::Fault, text)),
            Entry::Event(slot, text) => Some(Step::new(*at, *slot, Role::Event, text)),
            Entry::Output(worker, line) => {
                Some(Step::new(*at, application.slot(*worker), Role::Output, line))
            }
            Entry::Message(_) => None,
        });
    }
    steps.sort_by_key(|it| it.at);
    steps
}

/// Adds to the line of a fault the request that it has met.
pub(super) fn name_request(steps: &mut [Step], fault: &Fault, message: Option<&Message>) {
    let is_answer =
        |it: &&Step| it.reply.as_ref().is_some_and(|it| it.has_fault && it.sent.0 == fault.sent_ns);
    let answered = steps.iter().find(is_answer).map(|it| words::shorten(it.request(), 70, &[]));
    let is_own = |it: &&mut Step| {
        it.role == Role::Fault && (fault.start()..=fault.start() + TOGETHER).contains(&it.at)
    };
    let Some(line) = steps.iter_mut().find(is_own) else { return };
    match (fault.action, answered.filter(|it| !it.is_empty())) {
        (Action::Late(_) | Action::Deploy(_), _) => {}
        _ if fault.after_clock_reads > 0 => {}
        _ if fault.is_request => {
            line.text.extend(message.map(|it| format!(": {}", words::shorten(&it.text, 70, &[]))))
        }
        (Action::Delay(_), Some(request)) => line.text += &format!(": the reply to {request}"),
        _ => {}
    }
}
