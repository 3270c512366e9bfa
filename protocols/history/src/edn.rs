//! Jepsen's histories of lock tests, in EDN.
//!
//! ```text
//! {:index 0, :type :invoke, :f :acquire, :process 0, :time 2871, :value nil}
//! {:index 1, :type :ok,     :f :acquire, :process 0, :time 9312, :value nil}
//! ```
//!
//! Events follow one another or are the elements of one vector, as maps or as records
//! (`#jepsen.history.Op{...}`). `:lock` and `:try-lock` mean `:acquire`, `:unlock` means
//! `:release`, and `:read-lock` is a reader's acquire. Nemesis events are skipped. The `timing`
//! module defines the order of events.
//!
//! The reader keeps Jepsen's meanings:
//!
//! - `:fail` means that the operation did not happen, whatever its `:error`, so [`read_edn`]
//!   drops it. A release that was never sent says nothing about who holds the lock.
//! - An `:ok` with the value `false`, as from a `tryLock` that failed, is a failure too.
//! - `:info` is an unknown outcome, and so is an operation that never completes.
//! - A value `[k v]` belongs to lock *k* (`jepsen.independent`), as does an operation with `:key k`
//!   or `:lock k`. All other operations share one lock. A value on its own does not name a lock,
//!   because Jepsen's tests put the id of the call there.
//! - The owner is the `:client` in an event, its `:value` or its `:debug`, as in Jepsen's Hazelcast
//!   tests, where clients outlive processes. Without one, the owner is the process (see `owners`).
//!   Process *n* is client *n* + 1, unless some processes are not numbers; then clients are
//!   numbered in order of appearance.
//! - The fencing token of a successful acquire is the `:fence` or `:token` in the event or its
//!   value, or a value that is a number and differs from the value of the invocation.
//! - An acquire that returns the number it was invoked with, or the fence 0, which Hazelcast's
//!   locks never issue, may belong to a semaphore ([`History::semaphore`]).

use crate::details::Detail;
use crate::source::{SourceHistory, SourceOperation, TimeParser, parse_nanos};
use crate::store::{Operations, Sorter};
use crate::text::{Text, Window};
use locklab_contract::id::{ClientId, LockId, Owner, Token};
use locklab_core::spec::linearizable::{History, LockAction, OperationOutcome};
use owners::Owners;
use reader::{Form, Located, Problem, Reader};
use std::collections::BTreeMap;
use timing::{Stamp, Timing};

mod owners;
mod reader;
#[cfg(test)]
mod tests;
mod timing;
pub(crate) mod tokens;
mod written;

/// The keys of an event or its value that are used, or that cannot affect a verdict.
const KNOWN_KEYS: &[&str] =
    &["client", "fence", "token", "uid", "debug", "error", "exception", "node"];

/// The keys that are used only in the event itself.
const EVENT_KEYS: &[&str] = &["type", "f", "process", "time", "index", "value", "key", "lock"];

/// The error for a text that is not a Jepsen history of a lock.
#[derive(Debug, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct EdnError {
    /// The line, counted from 1.
    pub line: usize,
    /// The problem with that line.
    pub problem: EdnProblem,
}

/// A problem with a line.
#[derive(Debug, thiserror::Error)]
pub enum EdnProblem {
    /// The text is not EDN.
    #[error("not EDN: {0}")]
    Syntax(&'static str),
    /// The form is EDN, but not an operation.
    #[error("invalid operation: {0}")]
    Operation(&'static str),
    /// A process calls an operation while it has one open.
    #[error("process {0} invokes an operation before its previous one completed")]
    Busy(String),
    /// An operation ends that was not called.
    #[error("process {0} completes an operation that it did not invoke")]
    NotInvoked(String),
    /// A process calls an operation after one of unknown outcome.
    #[error("process {0} is reused after :info; a new operation needs a new process number")]
    ComesBack(u64),
}

/// Reads a history whose times are nanoseconds.
pub fn read_edn(text: &str) -> Result<History, EdnError> {
    let mut history = parse_edn(&text, &mut parse_nanos, &mut |_, _| 0)?.to_history_in_nanos();
    history.operations.retain(|operation| operation.outcome != OperationOutcome::Fail);
    Ok(history)
}

/// Returns [`Detail::labels`] for the unused fields of an invocation, given whether it names a lock.
type Labeller<'a> = &'a mut dyn FnMut(&[(String, String)], bool) -> usize;

/// Reads a history with its names, its line numbers and its failed operations.
pub(crate) fn parse_edn(
    text: &dyn Text,
    times: TimeParser<'_>,
    labels: Labeller<'_>,
) -> Result<SourceHistory, EdnError> {
    let syntax = |(line, problem)| EdnError { line, problem: EdnProblem::Syntax(problem) };
    let (mut window, mut events) = (Window::new(text), Events::default());
    let (mut offset, mut line, mut inside) = (0, 1, false);
    loop {
        let (mut reader, was_inside) = (Reader::new(&window.text()[offset..], line), inside);
        let next = next_event(&mut reader, &mut inside);
        if reader.rest().is_empty() && !window.is_last() {
            inside = was_inside;
            window.advance(std::mem::take(&mut offset));
            continue;
        }
        (offset, line) = (window.text().len() - reader.rest().len(), reader.line());
        match next.map_err(syntax)? {
            Some(event) => events
                .event(&event, times, labels)
                .map_err(|problem| EdnError { line: event.line, problem })?,
            None if inside => return Err(syntax((line, "the text ends before a closing bracket"))),
            None => return events.finish(),
        }
    }
}

/// Reads the next form that is not a vector of events. `inside` is true within such a vector.
fn next_event<'a>(
    reader: &mut Reader<'a>,
    inside: &mut bool,
) -> Result<Option<Located<'a>>, Problem> {
    while if *inside { reader.leave_vector()? } else { reader.enter_vector()? } {
        *inside = !*inside;
    }
    reader.next()
}

/// The events read so far.
#[derive(Default)]
struct Events {
    /// The number of invocations.
    calls: usize,
    /// The operations in the order in which they ended. Each client stands for a process.
    ended: Operations,
    /// For each of them: the number of its invocation, its index, and the delays of its events.
    order: Sorter<4>,
    owners: Owners,
    locks: BTreeMap<Form<'static>, LockId>,
    timing: Timing,
    source: SourceHistory,
}

/// An invocation.
#[derive(Clone, Copy)]
struct Call {
    number: usize,
    /// The index of its process.
    process: usize,
    lock: LockId,
    action: LockAction,
    /// Its value, if that is a number.
    argument: Option<u64>,
    invoked: Stamp,
    detail: Detail,
}

impl Events {
    fn event(
        &mut self,
        &Located { line, text, ref form }: &Located<'_>,
        times: TimeParser<'_>,
        labels: Labeller<'_>,
    ) -> Result<(), EdnProblem> {
        if !matches!(form, Form::Map(_)) {
            return Err(EdnProblem::Operation("a map was expected"));
        }
        let name = form.get("process");
        if name.keyword() == Some("nemesis") {
            return Ok(());
        }
        if !matches!(name, Form::Keyword(_) | Form::Text(_)) && name.number().is_none() {
            let problem = ":process is not a natural number, a string or a keyword";
            return Err(EdnProblem::Operation(problem));
        }
        let action = form.get("f").keyword().and_then(LockAction::from_word);
        let problem = ":f is neither :acquire nor :release (or :lock, :unlock or :read-lock)";
        let action = action.ok_or(EdnProblem::Operation(problem))?;
        let (key, value) = match form.get("value") {
            Form::Vector(pair) if pair.len() == 2 => (&pair[0], &pair[1]),
            value => (form.get("key").or(form.get("lock")), value),
        };
        self.note_ignored_keys(form, value);
        let process = self.owners.process(name);
        let client = value.get("client").or(form.get("debug").get("client")).or(form.get("client"));
        self.owners.name(process, client.present());
        let time = form.get("time").present().map(|time| times(&time.plain_text()));
        let time = time.transpose().map_err(EdnProblem::Operation)?;
        let stamp = self.timing.push(line, process, time, form.get("index").number())?;
        match form.get("type").keyword() {
            Some("invoke") => {
                let lock = self.lock(key);
                let labels = labels(&written::unread(text), !self.source.locks[&lock].is_empty());
                let (number, argument) = (self.calls, value.number());
                let detail = Detail { labels, ..Detail::default() };
                let call = Call { number, process, lock, action, argument, invoked: stamp, detail };
                self.owners.invoke(process, call)?;
                self.calls += 1;
            }
            Some(end @ ("ok" | "fail" | "info")) => {
                let call = self.owners.end(process, end == "info");
                let call = call.filter(|call| call.action == action);
                let mut call = call.ok_or_else(|| EdnProblem::NotInvoked(name.to_string()))?;
                let outcome = match end {
                    "info" => OperationOutcome::Unknown,
                    "ok" if !matches!(value, Form::Other(word) if word == "false") => {
                        self.success(&call, form, value)?
                    }
                    _ => OperationOutcome::Fail,
                };
                call.detail.has_unrelated_error =
                    outcome == OperationOutcome::Fail && written::has_unrelated_error(text);
                self.end(call, outcome, Some(stamp));
            }
            _ => return Err(EdnProblem::Operation(":type is none of :invoke, :ok, :fail, :info")),
        }
        Ok(())
    }

    fn end(&mut self, call: Call, outcome: OperationOutcome, completed: Option<Stamp>) {
        let Call { number, process, lock, action, invoked, detail, .. } = call;
        let delay = completed.map_or(0, |it| it.delay);
        self.order.push([number as i128, self.ended.len() as i128, invoked.delay, delay]);
        let (process, end) = (Owner::first(ClientId::at(process)), completed.map(|it| it.event));
        let operation =
            SourceOperation { process, lock, action, outcome, call: invoked.event, end };
        self.ended.push(operation, detail);
    }

    fn note_ignored_keys(&mut self, form: &Form<'_>, value: &Form<'_>) {
        let of_event = form.keys().filter(|key| !EVENT_KEYS.contains(key));
        for key in of_event.chain(value.keys()).filter(|key| !KNOWN_KEYS.contains(key)) {
            self.source.ignore_field(key);
        }
    }

    fn lock(&mut self, key: &Form<'_>) -> LockId {
        if let Some(lock) = self.locks.get(key) {
            return *lock;
        }
        let lock = LockId::at(self.locks.len());
        self.locks.insert(key.detached(), lock);
        self.source.locks.insert(lock, key.present().map(Form::plain_text).unwrap_or_default());
        lock
    }

    /// Returns the outcome of a call that completed with `:ok`.
    fn success(
        &mut self,
        call: &Call,
        form: &Form<'_>,
        value: &Form<'_>,
    ) -> Result<OperationOutcome, EdnProblem> {
        let number = |key| {
            let problem = EdnProblem::Operation("its :fence or :token is not a natural number");
            let field = value.get(key).or(form.get(key)).present();
            field.map(|field| field.number().ok_or(problem)).transpose()
        };
        let (fence, token) = (number("fence")?, number("token")?);
        if !call.action.acquires() {
            return Ok(OperationOutcome::Ok(None));
        }
        let echo = value.number().is_some() && value.number() == call.argument;
        self.source.semaphore |= echo || fence == Some(0);
        let token = fence.filter(|fence| *fence > 0).or(token);
        Ok(OperationOutcome::Ok(token.or(value.number().filter(|_| !echo)).map(Token)))
    }

    /// Returns the operations in the order of their invocations.
    fn finish(mut self) -> Result<SourceHistory, EdnError> {
        for call in self.owners.open_calls() {
            self.end(call, OperationOutcome::Unknown, None);
        }
        let Self { ended, order, owners, timing, mut source, .. } = self;
        let keeps_order = timing.keeps_order(&mut source.notes)?;
        let owners = owners.resolve(&mut source);
        for [_, index, call_delay, end_delay] in order.finish() {
            let (mut operation, detail) = ended.row(index as usize);
            operation.process = owners[operation.process.client.index()];
            if !keeps_order {
                operation.call.time -= call_delay;
                operation.end.iter_mut().for_each(|end| end.time -= end_delay);
            }
            source.operations.push(operation, detail);
        }
        Ok(source)
    }
}
