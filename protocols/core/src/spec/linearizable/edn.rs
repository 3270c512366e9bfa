//! Jepsen's histories of lock tests, in EDN.
//!
//! ```text
//! {:index 0, :type :invoke, :f :acquire, :process 0, :time 2871, :value nil}
//! {:index 1, :type :ok,     :f :acquire, :process 0, :time 9312, :value nil}
//! ```
//!
//! Operations stand one after another or in one vector, as maps or as records
//! (`#jepsen.history.Op{...}`). `:lock` and `:try-lock` stand for `:acquire`, `:unlock` for
//! `:release`, and `:read-lock` for the acquire of a reader. Operations of the nemesis are skipped, as
//! are unknown keys. The order of the operations counts: times that do not grow are moved on by a
//! nanosecond.
//!
//! What Jepsen means is kept:
//!
//! - `:fail` says that the operation did not happen, and nothing more, whatever its `:error`. So it
//!   is left out: a release that was never sent says nothing about who holds the lock.
//! - `:info` says that its outcome is unknown, as is that of an operation that never ends.
//! - A value `[k v]` belongs to lock *k* (`jepsen.independent`), and *k* can be anything; so does an
//!   operation with `:key k` or `:lock k`. Otherwise all operations are on one lock: a value that
//!   stands alone names none, for Jepsen's tests put the id of the call there.
//! - An operation that is `:ok` with the value `false`, as a `tryLock` that did not get the lock, did
//!   not happen either.
//! - The owner of a lock is the client that the operations name as `:client` in their `:value` or
//!   their `:debug`, as in Jepsen's tests of Hazelcast, where clients outlive processes. If they name
//!   none, it is the process (`owners`). Process *n* is client *n* + 1; if not all processes have
//!   such numbers, clients are numbered in the order in which they come.
//! - The `:fence` or `:token` in the value of an acquire that is `:ok` is its fencing token, as is a
//!   number that stands there alone and was not there when the acquire was called.
//! - An acquire that is called with a number and returns with it, or that is granted the fence 0,
//!   which no lock of Hazelcast gives out, may be one of a semaphore ([`History::semaphore`]).

use super::history::{History, LockAction, LockOperation, OperationOutcome};
use crate::id::{LockId, Token};
use owners::Owners;
use reader::{Form, Reader};

mod owners;
mod reader;
#[cfg(test)]
mod tests;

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
    #[error("not an operation: {0}")]
    Operation(&'static str),
    /// A process calls an operation while it has one open.
    #[error("process {0} invokes an operation before its last one ended")]
    Busy(String),
    /// An operation ends that was not called.
    #[error("process {0} ends an operation that it did not invoke")]
    NotInvoked(String),
    /// A process calls an operation after one of unknown outcome.
    #[error("process {0} comes back after :info; a new operation needs a new process number")]
    ComesBack(u64),
}

/// Reads a history.
pub fn read_edn(text: &str) -> Result<History, EdnError> {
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
        events.event(&form).map_err(|problem| EdnError { line, problem })?;
    }
    if inside {
        return Err(syntax((reader.line(), "the text ends before a closing bracket")));
    }
    Ok(events.history())
}

/// The operations that were read so far.
#[derive(Default)]
struct Events {
    calls: Vec<Call>,
    owners: Owners,
    locks: Vec<Form>,
    /// The time of the last event.
    now: Option<u64>,
    semaphore: bool,
}

/// An operation as it was called, and its end as far as it is known.
struct Call {
    /// The number of its process.
    process: usize,
    lock: LockId,
    action: LockAction,
    /// The number that it was called with.
    with: Option<u64>,
    called: u64,
    returned: Option<u64>,
    outcome: OperationOutcome,
}

impl Events {
    fn event(&mut self, form: &Form) -> Result<(), EdnProblem> {
        if !matches!(form, Form::Map(_)) {
            return Err(EdnProblem::Operation("a map was expected"));
        }
        let process = form.get("process");
        if process.keyword() == Some("nemesis") {
            return Ok(());
        }
        if !matches!(process, Form::Keyword(_) | Form::Text(_)) && process.number().is_none() {
            let problem = ":process is not a natural number, a string or a keyword";
            return Err(EdnProblem::Operation(problem));
        }
        let action = form.get("f").keyword().and_then(LockAction::of_word);
        let problem =
            ":f is neither :acquire nor :release (or :lock, :unlock, or :read-lock of a reader)";
        let action = action.ok_or(EdnProblem::Operation(problem))?;
        let soonest = self.now.map_or(0, |now| now.saturating_add(1));
        let at = form.get("time").number().map_or(soonest, |time| time.max(soonest));
        self.now = Some(at);
        let (key, value) = match form.get("value") {
            Form::Vector(pair) if pair.len() == 2 => (Some(&pair[0]), &pair[1]),
            value => (
                ["key", "lock"].map(|key| form.get(key)).into_iter().find(|key| **key != Form::Nil),
                value,
            ),
        };
        let is_token = |key| *value.get(key) == Form::Nil || value.get(key).number().is_some();
        if form.get("type").keyword() == Some("ok") && !["fence", "token"].into_iter().all(is_token)
        {
            return Err(EdnProblem::Operation("its :fence or :token is not a natural number"));
        }
        let number = self.owners.process(process);
        let named = [value, form.get("debug"), form].map(|map| map.get("client"));
        self.owners.name(number, named.into_iter().find(|name| **name != Form::Nil));
        match form.get("type").keyword() {
            Some("invoke") => {
                self.owners.invoke(number, self.calls.len())?;
                let lock = self.lock(key.unwrap_or(&Form::Nil));
                self.calls.push(Call {
                    process: number,
                    lock,
                    action,
                    with: value.number(),
                    called: at,
                    returned: None,
                    outcome: OperationOutcome::Unknown,
                });
                Ok(())
            }
            Some(end @ ("ok" | "fail" | "info")) => {
                let call = self.owners.end(number, end == "info");
                let call = call.filter(|call| self.calls[*call].action == action);
                let call = call.ok_or_else(|| EdnProblem::NotInvoked(process.to_string()))?;
                self.end(call, end, value, at);
                Ok(())
            }
            _ => Err(EdnProblem::Operation(":type is none of :invoke, :ok, :fail, :info")),
        }
    }

    /// Returns the lock that a key stands for.
    fn lock(&mut self, key: &Form) -> LockId {
        let known = self.locks.iter().position(|lock| lock == key);
        LockId::at(known.unwrap_or_else(|| {
            self.locks.push(key.clone());
            self.locks.len() - 1
        }))
    }

    fn end(&mut self, call: usize, end: &str, value: &Form, at: u64) {
        let call = &mut self.calls[call];
        call.returned = Some(at);
        call.outcome = match end {
            "ok" if matches!(value, Form::Other(word) if word == "false") => OperationOutcome::Fail,
            "ok" if call.action.acquires() => {
                let fence = value.get("fence").number();
                let echo = value.number().is_some() && value.number() == call.with;
                self.semaphore |= echo || fence == Some(0);
                let token = fence.filter(|fence| *fence > 0);
                let token = token.or_else(|| value.get("token").number());
                OperationOutcome::Ok(token.or(value.number().filter(|_| !echo)).map(Token))
            }
            "ok" => OperationOutcome::Ok(None),
            "fail" => OperationOutcome::Fail,
            _ => OperationOutcome::Unknown,
        };
    }

    /// Returns the history of all that happened, or may have.
    fn history(self) -> History {
        let owners = self.owners.resolve();
        let happened = |call: &Call| call.outcome != OperationOutcome::Fail;
        let operations = self.calls.into_iter().filter(happened).map(|call| LockOperation {
            process: owners[call.process],
            lock: call.lock,
            action: call.action,
            called: call.called,
            returned: call.returned,
            outcome: call.outcome,
        });
        History { operations: operations.collect(), semaphore: self.semaphore }
    }
}
