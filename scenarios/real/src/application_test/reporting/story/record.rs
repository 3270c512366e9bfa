//! Turns the record of a run into steps.

use super::steps::{Part, Role, Step};
use super::{exceptions, words};
use crate::application_test::description::application::Application;
use crate::application_test::observation::{Effect, Focus, Message, Operation, Status, Vocabulary};
use crate::application_test::running::{Entry, Fault, History};
use crate::campaign::fault::Action;
use crate::virtual_time::wire::NIL;
use locklab_contract::time::Time;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// A fault is recorded within this time of its start.
const TOGETHER: Duration = Duration::from_millis(5);

/// The commands of Redis that may answer with zero or nil although they have changed something.
#[rustfmt::skip]
const SILENT: [&str; 13] = [
    "DECR", "DECRBY", "GETSET", "HINCRBY", "HSET", "INCR", "INCRBY", "PFADD", "PUBLISH", "SET", "SETBIT", "SPUBLISH",
    "ZADD",
];

/// The names of the servers, and then those of the workers.
pub(super) struct Nodes {
    pub(super) names: Vec<String>,
    pub(super) servers: usize,
}

impl Nodes {
    pub(super) fn of(application: &Application) -> Self {
        let slots = 0..application.slot(application.workers.len());
        Self {
            names: slots.map(|it| application.node_name(it)).collect(),
            servers: application.slot(0),
        }
    }

    pub(super) fn slot(&self, worker: usize) -> usize {
        self.servers + worker
    }

    pub(super) fn name(&self, slot: usize) -> &str {
        self.names.get(slot).map_or("check", |it| it)
    }

    pub(super) fn is_name(&self, word: &str) -> bool {
        self.names.iter().any(|it| it == word)
    }
}

/// What a story needs of a run, and the time at which it ends.
pub(super) struct Record<'a> {
    pub(super) operations: &'a [Operation],
    pub(super) log: &'a [(Time, Entry)],
    /// All that each worker has printed.
    pub(super) outputs: Vec<String>,
    pub(super) until: Time,
}

impl<'a> Record<'a> {
    pub(super) fn of(history: &'a History, until: Time) -> Self {
        let outputs = history.workers.iter().map(|it| it.log.text()).collect();
        Self { operations: history.operations(), log: &history.log, outputs, until }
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

/// Whether the replies to one write show that none of its requests has changed anything.
fn is_void(all: &[Operation]) -> bool {
    let is_queued = |it: &&Operation| !it.request.is_on_tables && it.is_uncommitted;
    let end = all.iter().find(|it| it.request.is_commit);
    let is_void = |own: &Operation| {
        // The results of a transaction in Redis come with its end, which has none if it is aborted.
        let result = end.filter(|_| is_queued(&own)).unwrap_or(own);
        let status = result.status;
        own.is_denied()
            || result.request.is_commit && result.texts[1] == NIL
            || status == Some(Status::Failed)
            || status == Some(Status::Empty)
                && !own.request.is_commit
                && !SILENT.contains(&&*own.request.verb)
    };
    let strongest = all.iter().map(|it| it.request.effect).min();
    all.iter().filter(|it| Some(it.request.effect) == strongest).all(is_void)
}

/// Marks the writes of the transactions that are rolled back, or whose commit never arrives.
fn mark_abandoned(steps: &mut [Step]) {
    let mut commits = BTreeMap::new();
    for step in steps.iter_mut().rev() {
        let Some(operation) = step.operation.as_ref().filter(|_| step.request.is_some()) else {
            continue;
        };
        let commits = commits.entry(operation.route.connection).or_insert(false);
        if step.requests.iter().any(|it| it.is_commit) {
            *commits = !step.is_void;
        } else if operation.is_uncommitted {
            step.is_abandoned = step.is_write
                && !step.is_void
                && !*commits
                && step.requests.iter().all(|it| it.lock.is_none());
        } else if step.reply.is_some() {
            // Other statements commit implicitly.
            *commits = !["ROLLBACK", "ABORT", "DISCARD"].contains(&&*operation.request.verb);
        }
    }
}

struct Builder<'a> {
    nodes: &'a Nodes,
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
            let arrived = (!(is_lost && has_fault)).then_some(message.arrived);
            Part { sent: message.sent, arrived, has_fault, text: texts.join("; ") }
        };
        let mut step = Step::new(
            main.at,
            self.nodes.slot(main.route.worker),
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
        step.is_void = step.request.as_ref().is_some_and(|it| it.arrived.is_none())
            || step.reply.is_some() && is_void(all);
        step.requests = all.iter().map(|it| Arc::clone(&it.request)).collect();
        let mut operation = main.clone();
        operation.commits.extend(step.requests.iter().cloned());
        Some(Step { operation: Some(operation), ..step })
    }
}

/// The steps of a run up to a time, in the order in which they begin. `lost` has the operations that its faults have cut off.
pub(super) fn steps(
    nodes: &Nodes,
    focus: &Focus,
    &Record { operations, log, ref outputs, until }: &Record<'_>,
    faults: &[Fault],
    lost: &[Operation],
) -> Vec<Step> {
    let builder = Builder { nodes, focus, vocabulary: Vocabulary::default(), faults, until };
    let is_replaced =
        |own: &Operation| lost.iter().any(|it| (it.at, it.route) == (own.at, own.route));
    let writes =
        operations.chunk_by(is_same_write).filter(|it| it[0].at <= until && !is_replaced(&it[0]));
    let mut steps = Vec::from_iter(writes.filter_map(|it| builder.exchange(it, false)));
    steps.extend(lost.chunk_by(is_same_write).filter_map(|it| builder.exchange(it, true)));
    let raised = Vec::from_iter(outputs.iter().map(|it| exceptions::find(it)));
    for (at, entry) in log.iter().take_while(|it| it.0 <= until) {
        steps.extend(match entry {
            Entry::Fault(slot, text) => Some(Step::new(*at, *slot, Role::Fault, text)),
            Entry::Event(slot, text) => Some(Step::new(*at, *slot, Role::Event, text)),
            Entry::Output(worker, line) => {
                let exception = raised.get(*worker).and_then(|it| it.get(line)).cloned();
                Some(Step { exception, ..Step::new(*at, nodes.slot(*worker), Role::Output, line) })
            }
            Entry::Message(_) => None,
        });
    }
    steps.sort_by_key(|it| it.at);
    mark_abandoned(&mut steps);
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
