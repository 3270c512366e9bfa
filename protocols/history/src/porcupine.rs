//! Porcupine's `Operation` values, as Go writes them in JSON.
//!
//! ```text
//! {"ClientId":0,"Input":{"op":"lock","key":"a"},"Call":10,"Output":{"ok":true,"token":4},"Return":17}
//! ```
//!
//! The text is an array of such objects, or has one on each line. Porcupine leaves the types of
//! `Input` and `Output` to its users, so the common forms are accepted, in any letter case:
//!
//! - The input is a word (`lock`, `unlock`, `rlock`, ...), or has that word in `op` and may name a
//!   lock. If it names none, any other field is an error, because that might be the lock's name.
//! - The output is a boolean, or an object (see the `output` module).
//! - `Return` is an `int64`, so Go always writes it. The outcome is unknown if `Return` is the
//!   largest `int64`, is missing, or was left at zero or -1.

mod output;
#[cfg(test)]
mod tests;

use crate::details::Detail;
use crate::json_records::{JsonFields, json_records};
use crate::source::{SourceError, SourceEvent, SourceHistory, SourceOperation, TimeParser};
use crate::text::Text;
use locklab_contract::id::{ClientId, LockId, Owner, Token};
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};
use output::{InvalidOutput, Output};
use serde_json::Value;
use std::collections::BTreeMap;

/// The input fields that name a lock.
const LOCK_FIELDS: &[&str] = &["key", "lock", "name", "resource"];

/// Reads a history with its names and line numbers.
pub(crate) fn parse_porcupine(
    text: &dyn Text,
    times: TimeParser<'_>,
) -> Result<SourceHistory, SourceError> {
    let mut reader = Reader::default();
    for (index, record) in json_records(text).enumerate() {
        let (line, fields) = record?;
        reader.operation(line, fields, times).map_err(|problem| SourceError {
            line,
            message: format!("operation {}: {problem}", index + 1),
        })?;
    }
    reader.finish()
}

#[derive(Default)]
struct Reader {
    source: SourceHistory,
    clients: BTreeMap<u32, ClientId>,
    locks: BTreeMap<String, LockId>,
    /// The first line on which an acquire returns without an output.
    acquire_without_output: Option<usize>,
    acquire_with_success: bool,
}

impl Reader {
    fn operation(
        &mut self,
        line: usize,
        fields: JsonFields,
        times: TimeParser<'_>,
    ) -> Result<(), String> {
        let [client, input, call, output, returned] = self.split(fields);
        let (action, lock) = self.input(&input)?;
        if call.is_null() {
            return Err("`Call` is missing".to_owned());
        }
        let mut event = |time: &Value| {
            times(&text_of(time)).map(|time| SourceEvent { line, time, timed: true })
        };
        let end = has_returned(&call, &returned).then(|| event(&returned)).transpose()?;
        let call = event(&call)?;
        let outcome = match end {
            None => OperationOutcome::Unknown,
            Some(_) => self.outcome(action, &output, line).map_err(|why| why.to_string())?,
        };
        let process = Owner::first(self.client(&client)?);
        let operation = SourceOperation { process, lock, action, outcome, call, end };
        self.source.operations.push(operation, Detail::default());
        Ok(())
    }

    fn split(&mut self, fields: JsonFields) -> [Value; 5] {
        const NAMES: [&str; 5] = ["clientid", "input", "call", "output", "return"];
        let mut values = <[Value; 5]>::default();
        for (name, value) in fields {
            match NAMES.iter().position(|known| is_one_of(&name, &[known])) {
                Some(index) => values[index] = value,
                None if value.is_null() => {}
                None => self.source.ignore_field(&name),
            }
        }
        values
    }

    fn client(&mut self, id: &Value) -> Result<ClientId, String> {
        let number = if id.is_null() { Some(0) } else { id.as_u64() };
        let number = number.and_then(|number| u32::try_from(number).ok());
        let number = number.filter(|number| *number < u32::MAX);
        let number = number.ok_or_else(|| format!("`ClientId` is {id}; use a number from 0"))?;
        Ok(*self.clients.entry(number).or_insert(ClientId(number + 1)))
    }

    fn input(&mut self, input: &Value) -> Result<(LockAction, LockId), String> {
        let (mut word, mut key, mut other) = (input.as_str(), None, None);
        for (name, value) in input.as_object().into_iter().flatten() {
            if is_one_of(name, &["op"]) {
                word = value.as_str();
            } else if !is_one_of(name, LOCK_FIELDS) {
                self.source.ignore_field(&format!("Input.{name}"));
                other = Some(name);
            } else if key.replace(value).is_some() {
                return Err("its input names the lock in two fields; keep one".to_owned());
            }
        }
        if let (None, Some(name)) = (key, other) {
            let fields = LOCK_FIELDS.join(", ");
            return Err(format!("its input has `{name}`; name the lock in one of {fields}"));
        }
        let action = word.and_then(LockAction::from_word).ok_or_else(|| {
            format!(
                "its input is {input}; write the operation as \"lock\", \"unlock\" or \"rlock\""
            )
        })?;
        let next = LockId::at(self.locks.len());
        let lock = *self.locks.entry(key.map(Value::to_string).unwrap_or_default()).or_insert(next);
        self.source.locks.entry(lock).or_insert_with(|| key.map(text_of).unwrap_or_default());
        Ok((action, lock))
    }

    fn outcome(
        &mut self,
        action: LockAction,
        output: &Value,
        line: usize,
    ) -> Result<OperationOutcome, InvalidOutput> {
        let Output { success, unknown, token } = Output::parse(output, &mut self.source)?;
        if unknown {
            return Ok(OperationOutcome::Unknown);
        }
        if action.acquires() {
            self.acquire_with_success |= success == Some(true);
            if success.is_none() {
                self.acquire_without_output.get_or_insert(line);
            }
        }
        Ok(match success {
            Some(false) => OperationOutcome::Fail,
            // A method without a result, such as `Unlock()`, succeeded if it returned.
            Some(true) | None => OperationOutcome::Ok(token.filter(|_| action.acquires())),
        })
    }

    fn finish(mut self) -> Result<SourceHistory, SourceError> {
        if let Some(line) = self.acquire_without_output.filter(|_| self.acquire_with_success) {
            let message = "this acquire has no result, but others do; give it `ok` or `unknown`";
            return Err(SourceError { line, message: message.to_owned() });
        }
        self.drop_zero_tokens();
        let names = self.clients.iter().map(|(number, client)| (*client, number.to_string()));
        self.source.clients = names.collect();
        self.source.end_abandoned_operations();
        Ok(self.source)
    }

    /// Go writes a token field that was never set as zero.
    fn drop_zero_tokens(&mut self) {
        let operations = &mut self.source.operations;
        let token = |operation: SourceOperation| match operation.outcome {
            OperationOutcome::Ok(token) => token,
            _ => None,
        };
        if operations.iter().filter_map(token).max() == Some(Token(0)) {
            operations.update(|_, operation, _| {
                if token(*operation).is_some() {
                    operation.outcome = OperationOutcome::Ok(None);
                }
            });
            self.source.notes.push("every token is 0, so tokens were not checked".to_owned());
        }
    }
}

fn has_returned(call: &Value, returned: &Value) -> bool {
    match returned.as_f64() {
        // Compared as floats, because tools such as jq round the largest int64.
        Some(time) if time >= i64::MAX as f64 => false,
        Some(time @ (0.0 | -1.0)) => call.as_f64().is_some_and(|call| call <= time),
        _ => !returned.is_null(),
    }
}

/// Compares a field name with lowercase names, ignoring letter case and underscores.
fn is_one_of(name: &str, known: &[&str]) -> bool {
    let letters = name.bytes().filter(|byte| *byte != b'_').map(|byte| byte.to_ascii_lowercase());
    known.iter().any(|known| letters.clone().eq(known.bytes()))
}

fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
