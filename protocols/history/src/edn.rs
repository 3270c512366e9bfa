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
//! - `:fail` means that the operation did not happen, whatever its `:error`, so it is dropped. A
//!   release that was never sent says nothing about who holds the lock.
//! - An `:ok` with the value `false`, as from a `tryLock` that failed, is dropped too.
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

use crate::source::{SourceHistory, SourceOperation, TimeParser, parse_nanos};
use locklab_contract::id::{LockId, Token};
use locklab_core::spec::linearizable::{History, LockAction, OperationOutcome};
use owners::Owners;
use reader::{Form, Reader};
use std::collections::BTreeMap;
use timing::Timing;

mod owners;
mod reader;
#[cfg(test)]
mod tests;
mod timing;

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
    Ok(parse_edn(text, &mut parse_nanos)?.to_history_in_nanos())
}

/// Reads a history with its names and line numbers.
pub(crate) fn parse_edn(text: &str, times: TimeParser<'_>) -> Result<SourceHistory, EdnError> {
    let syntax = |(line, problem)| EdnError { line, problem: EdnProblem::Syntax(problem) };
    let mut reader = Reader::new(text);
    let mut events = Events::default();
    let mut inside = false;
    loop {
        if inside && reader.leave_vector().map_err(syntax)? {
            inside = false;
            continue;
        }
        if !inside && reader.enter_vector().map_err(syntax)? {
            inside = true;
            continue;
        }
        let Some((line, form)) = reader.next().map_err(syntax)? else {
            break;
        };
        events.event(line, &form, times).map_err(|problem| EdnError { line, problem })?;
    }
    if inside {
        return Err(syntax((reader.line(), "the text ends before a closing bracket")));
    }
    events.finish()
}

/// The events read so far.
#[derive(Default)]
struct Events {
    calls: Vec<Call>,
    owners: Owners,
    locks: BTreeMap<Form, LockId>,
    timing: Timing,
    source: SourceHistory,
}

/// An invocation, with its completion if that was read.
struct Call {
    /// The index of its process.
    process: usize,
    lock: LockId,
    action: LockAction,
    /// The value of the invocation, if it is a number.
    argument: Option<u64>,
    /// The positions of its events.
    invoked: usize,
    completed: Option<usize>,
    outcome: OperationOutcome,
}

impl Events {
    fn event(&mut self, line: usize, form: &Form, times: TimeParser<'_>) -> Result<(), EdnProblem> {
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
        let position = self.timing.push(line, process, time, form.get("index").number())?;
        match form.get("type").keyword() {
            Some("invoke") => {
                self.owners.invoke(process, self.calls.len())?;
                let lock = self.lock(key);
                self.calls.push(Call {
                    process,
                    lock,
                    action,
                    argument: value.number(),
                    invoked: position,
                    completed: None,
                    outcome: OperationOutcome::Unknown,
                });
            }
            Some(end @ ("ok" | "fail" | "info")) => {
                let call = self.owners.end(process, end == "info");
                let call = call.filter(|call| self.calls[*call].action == action);
                let call = call.ok_or_else(|| EdnProblem::NotInvoked(name.to_string()))?;
                self.calls[call].completed = Some(position);
                self.calls[call].outcome = match end {
                    "ok" => self.success(call, form, value)?,
                    "fail" => OperationOutcome::Fail,
                    _ => OperationOutcome::Unknown,
                };
            }
            _ => return Err(EdnProblem::Operation(":type is none of :invoke, :ok, :fail, :info")),
        }
        Ok(())
    }

    fn note_ignored_keys(&mut self, form: &Form, value: &Form) {
        let of_event = form.keys().filter(|key| !EVENT_KEYS.contains(key));
        for key in of_event.chain(value.keys()).filter(|key| !KNOWN_KEYS.contains(key)) {
            self.source.ignore_field(key);
        }
    }

    fn lock(&mut self, key: &Form) -> LockId {
        if let Some(lock) = self.locks.get(key) {
            return *lock;
        }
        let lock = LockId::at(self.locks.len());
        self.locks.insert(key.clone(), lock);
        self.source.locks.insert(lock, key.present().map(Form::plain_text).unwrap_or_default());
        lock
    }

    /// Returns the outcome of a call that completed with `:ok`.
    fn success(
        &mut self,
        call: usize,
        form: &Form,
        value: &Form,
    ) -> Result<OperationOutcome, EdnProblem> {
        let number = |key| {
            let problem = EdnProblem::Operation("its :fence or :token is not a natural number");
            let field = value.get(key).or(form.get(key)).present();
            field.map(|field| field.number().ok_or(problem)).transpose()
        };
        let (fence, token) = (number("fence")?, number("token")?);
        let call = &self.calls[call];
        if matches!(value, Form::Other(word) if word == "false") {
            return Ok(OperationOutcome::Fail);
        }
        if !call.action.acquires() {
            return Ok(OperationOutcome::Ok(None));
        }
        let echo = value.number().is_some() && value.number() == call.argument;
        self.source.semaphore |= echo || fence == Some(0);
        let token = fence.filter(|fence| *fence > 0).or(token);
        Ok(OperationOutcome::Ok(token.or(value.number().filter(|_| !echo)).map(Token)))
    }

    /// Returns the operations that happened or may have happened.
    fn finish(self) -> Result<SourceHistory, EdnError> {
        let Self { calls, owners, timing, mut source, .. } = self;
        let events = timing.events(&mut source.notes)?;
        let owners = owners.resolve(&mut source);
        let happened = calls.into_iter().filter(|call| call.outcome != OperationOutcome::Fail);
        source.operations.extend(happened.map(|call| SourceOperation {
            process: owners[call.process],
            lock: call.lock,
            action: call.action,
            outcome: call.outcome,
            call: events[call.invoked],
            end: call.completed.map(|position| events[position]),
        }));
        Ok(source)
    }
}
