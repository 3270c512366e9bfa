//! Histories as Porcupine's users have them: its operations as Go writes them in JSON.
//!
//! ```text
//! {"ClientId":0,"Input":{"op":"lock","key":"a"},"Call":10,"Output":{"ok":true,"token":4},"Return":17}
//! ```
//!
//! The text is a list of such objects, or has one in each line. `Call` and `Return` are the fields of
//! Porcupine's `Operation`; what stands in `Input` and `Output` is each user's own, so the usual forms are
//! understood, in small letters or large: the operation is a word (`lock`, `acquire`, `unlock`, `release`, and
//! `rlock` for a reader's) or stands in `op`, and the lock, if there are several, in `key`, `lock`, `name` or `resource`. An output is true or
//! false, or says so in `ok`, `success`, `granted` or `acquired`, and may have a `token`. An operation without
//! `Return` has an unknown outcome. What is not understood is an error, and never passed over.

use super::history::{History, LockAction, LockOperation, OperationOutcome};
use crate::id::{ClientId, LockId, Owner, Token};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

#[derive(Deserialize)]
struct Operation {
    #[serde(rename = "ClientId", default)]
    client: u64,
    #[serde(rename = "Input")]
    input: Value,
    #[serde(rename = "Call")]
    call: u64,
    #[serde(rename = "Output", default)]
    output: Value,
    #[serde(rename = "Return", default)]
    returned: Option<u64>,
}

/// Reads a history of operations as Porcupine has them.
///
/// # Errors
///
/// A sentence that says what is wrong with the text, and in which operation.
pub fn read_porcupine(text: &str) -> Result<History, String> {
    let operations: Vec<Operation> = match text.trim_start().starts_with('[') {
        true => serde_json::from_str(text).map_err(|error| error.to_string())?,
        false => {
            let lines = text.lines().enumerate().filter(|(_, line)| !line.trim().is_empty());
            let read = lines.map(|(number, line)| {
                let read = serde_json::from_str(line);
                read.map_err(|error| format!("line {}: {error}", number + 1))
            });
            read.collect::<Result<_, _>>()?
        }
    };
    let mut names = BTreeMap::new();
    let operations = operations.into_iter().enumerate().map(|(number, operation)| {
        one(operation, &mut names).map_err(|why| format!("operation {}: {why}", number + 1))
    });
    Ok(History::new(operations.collect::<Result<_, _>>()?))
}

/// The fields in which a lock is named.
const LOCK_NAMES: &[&str] = &["key", "lock", "name", "resource"];

/// The fields that say whether an operation took effect.
const DONE: &[&str] = &["ok", "success", "granted", "acquired"];

/// The first field with one of these names, in small letters or large: Go writes them as they are exported.
fn field<'a>(value: &'a Value, names: &[&str]) -> Option<&'a Value> {
    let fields = value.as_object()?;
    let is_it = |name: &str| names.iter().any(|known| known.eq_ignore_ascii_case(name));
    fields.iter().find(|(name, _)| is_it(name)).map(|(_, value)| value)
}

/// A field with another name than these.
fn unknown_field<'a>(value: &'a Value, names: &[&str]) -> Option<&'a str> {
    let mut fields = value.as_object()?.keys();
    let is_known = |name: &&String| names.iter().any(|known| known.eq_ignore_ascii_case(name));
    fields.find(|name| !is_known(name)).map(String::as_str)
}

fn one(
    operation: Operation,
    names: &mut BTreeMap<String, LockId>,
) -> Result<LockOperation, String> {
    let Operation { client, input, call, output, returned } = operation;
    let word = input.as_str().or_else(|| field(&input, &["op"])?.as_str()).unwrap_or_default();
    let action = LockAction::of_word(word).ok_or_else(|| {
        format!("its input {input} is neither `lock` nor `unlock` (or `rlock` of a reader)")
    })?;
    if let Some(other) = unknown_field(&input, &[&["op"], LOCK_NAMES].concat()) {
        return Err(format!(
            "its input has `{other}`; a lock is named in one of {}",
            LOCK_NAMES.join(", ")
        ));
    }
    let key = field(&input, LOCK_NAMES).map_or(String::new(), Value::to_string);
    let next = LockId::at(names.len());
    let lock = *names.entry(key).or_insert(next);
    let is_done = output.as_bool().or_else(|| field(&output, DONE)?.as_bool());
    let token = field(&output, &["token"]).and_then(Value::as_u64).map(Token);
    let outcome = match (is_done, returned) {
        (_, None) => OperationOutcome::Unknown,
        (Some(true), Some(_)) => OperationOutcome::Ok(token),
        (Some(false), Some(_)) => OperationOutcome::Fail,
        (None, Some(_)) => {
            let names = DONE.join(", ");
            let why = format!("is neither true nor false, nor has one of {names}");
            let unknown = "one of unknown outcome has no `Return`";
            return Err(format!("it returned, and its output {output} {why}; {unknown}"));
        }
    };
    let client = usize::try_from(client).map_err(|error| error.to_string())?;
    let process = Owner::first(ClientId::at(client));
    Ok(LockOperation { process, lock, action, called: call, returned, outcome })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::linearizable::{Budget, HistoryVerdict, MutexSemantics, check};

    const TWO: &str = r#"
        {"ClientId":0,"Input":{"op":"lock","key":"a"},"Call":1,"Output":{"ok":true},"Return":2}
        {"ClientId":1,"Input":{"op":"lock","key":"a"},"Call":3,"Output":{"ok":true},"Return":4}"#;

    #[test]
    fn each_key_is_a_lock_and_a_missing_return_is_unknown() {
        let verdict = |text: &str| {
            let history = read_porcupine(text).expect("a history");
            check(&history, MutexSemantics::PLAIN, Budget::default())
        };
        assert!(matches!(verdict(TWO), HistoryVerdict::Broken { .. }));
        let last = TWO.rfind("\"a\"").expect("it is there");
        let other = format!("{}\"b\"{}", &TWO[..last], &TWO[last + 3..]);
        assert_eq!(verdict(&other), HistoryVerdict::Fits);
        assert_eq!(verdict(&TWO.replace(",\"Return\":4", "")), HistoryVerdict::Fits);
        let of_go = TWO.replace("\"ok\"", "\"Ok\"").replace("\"key\"", "\"Name\"");
        assert!(matches!(verdict(&of_go), HistoryVerdict::Broken { .. }));
        let list = format!("[{}]", TWO.trim().replace('\n', ","));
        assert!(matches!(verdict(&list), HistoryVerdict::Broken { .. }));
    }

    #[test]
    fn a_reader_says_so() {
        let readers = TWO.replace("\"lock\",", "\"RLock\",");
        let history = read_porcupine(&readers).expect("a history");
        let verdict = |semantics| check(&history, semantics, Budget::default());
        assert_eq!(verdict(MutexSemantics::READ_WRITE), HistoryVerdict::Fits);
        assert!(matches!(verdict(MutexSemantics::PLAIN), HistoryVerdict::Broken { .. }));
        let writer = TWO.replacen("\"lock\",", "\"RLock\",", 1);
        let history = read_porcupine(&writer).expect("a history");
        let verdict = check(&history, MutexSemantics::READ_WRITE, Budget::default());
        assert!(matches!(verdict, HistoryVerdict::Broken { .. }), "one of them writes");
    }

    #[test]
    fn what_is_no_operation_is_said_with_its_place() {
        let wrong = |text: &str| read_porcupine(text).expect_err("it is wrong");
        assert!(wrong("{\"Input\":\"lock\"}").starts_with("line 1: missing field `Call`"));
        let why =
            wrong(&TWO.replace(
                "\"op\":\"lock\",\"key\":\"a\"},\"Call\":3",
                "\"op\":\"read\"},\"Call\":3",
            ));
        assert!(why.starts_with("operation 2: its input"), "{why}");
        let why = wrong(&TWO.replace("{\"ok\":true}", "\"done\""));
        assert!(why.contains("neither true nor false"), "{why}");
        assert!(wrong(&TWO.replace("\"key\"", "\"shard\"")).contains("its input has `shard`"));
    }
}
