//! What the editable cases of libraries and applications share: the spelling of faults and durations.

use super::fault::Action;
use locklab_contract::text::{UsageError, parse_duration};
use serde_json::{Map, Value, json};
use std::time::Duration;

pub(crate) type Table = Map<String, Value>;

/// A mistake in the editable case of a library or an application.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum CaseFileError {
    #[error(transparent)]
    Toml(#[from] toml::de::Error),
    #[error("{table} {number}: {error}")]
    InTable { table: &'static str, number: usize, error: Box<Self> },
    /// The message of the deserializer, with the keys that a file uses.
    #[error("{message}")]
    Field { message: String },
    #[error("`{key}` must be {expected}")]
    Value { key: String, expected: &'static str },
    #[error("`{key}`: {error}")]
    Duration { key: String, error: UsageError },
    #[error("`{key}` counts from 1")]
    CountsFromOne { key: String },
    #[error("`{key}` must be a list of tables: write `[[{key}]]` above each")]
    NotTables { key: String },
    #[error("`{name}` must be a table, such as `{name} = {{}}`")]
    FaultWithoutTable { name: String },
    #[error("`{name}` is not a fault with these keys; its forms are {}", forms.join(", "))]
    WrongKeys { name: String, forms: Vec<String> },
    #[error("`{name}` is not a fault with these keys; most take `for`, or none")]
    UnknownFault { name: String },
    #[error("it needs {keys}, and one kind of fault, such as `pause = {{ for = \"3s\" }}`")]
    IncompleteFault { keys: &'static str },
    #[error("`{key}` is {name}, but must be one of: {}", nodes.join(", "))]
    UnknownNode { key: &'static str, name: Value, nodes: Vec<String> },
    #[error("`lease` is missing: add `lease = \"2s\"` at the top")]
    MissingLease,
    #[error("the scenario's `{key}` must be {expected}")]
    Overrides { key: &'static str, expected: &'static str },
    #[error("{reason}")]
    Unfit { reason: &'static str },
}

impl CaseFileError {
    pub(crate) fn value(key: &str, expected: &'static str) -> Self {
        Self::Value { key: key.to_owned(), expected }
    }

    /// Places it in the Nth table of a list.
    pub(crate) fn in_table(self, table: &'static str, number: usize) -> Self {
        Self::InTable { table, number, error: Box::new(self) }
    }
}

pub(crate) fn duration(key: &str, text: &str) -> Result<Duration, CaseFileError> {
    parse_duration(text).map_err(|error| CaseFileError::Duration { key: key.to_owned(), error })
}

/// The actions that a file spells differently: the serialized name, the name in a file, the keys
/// of its values, and a key that is `true`. Any other action has `for`, or no value.
const ACTIONS: [(&str, &str, &[&str], Option<&str>); 19] = [
    ("delay", "delay", &["by"], None),
    ("slow", "delay", &["for"], None),
    ("cut-replies", "cut", &["for"], Some("one_way")),
    ("power-off", "crash", &[], Some("power_loss")),
    ("reject", "error", &[], None),
    ("loss", "loss", &["percent", "for"], None),
    ("strobe-clock", "clock-strobe", &["by", "for"], None),
    ("freeze-clock", "clock-freeze", &["for"], None),
    ("clock-rate", "clock-rate", &["percent", "for"], None),
    ("jump-clock", "clock-jump", &["by"], None),
    ("jump-server-clock", "clock-jump", &["target", "by"], None),
    ("restart-server", "crash", &["target", "for"], None),
    ("pause-server", "pause", &["target", "for"], None),
    ("power-off-server", "crash", &["target", "for"], Some("power_loss")),
    ("stall-disk", "disk-stall", &["target", "for"], None),
    ("isolate-server", "partition", &["target", "for"], None),
    ("partition-server", "partition", &["target", "links", "for"], None),
    ("flush", "flush", &["target"], None),
    ("maintain", "maintenance", &["target"], None),
];

/// Converts between ticks and durations. It holds the duration of a thousand ticks.
#[derive(Clone, Copy)]
pub(crate) struct Scale(pub(crate) Duration);

impl Scale {
    pub(crate) fn write(self, ticks: &Value) -> Value {
        let Some(ticks) = ticks.as_i64() else { return ticks.clone() };
        let micros = self.0.as_micros() * u128::from(ticks.unsigned_abs()) / 1000;
        let sign = if ticks < 0 { "-" } else { "" };
        json!(match micros {
            _ if micros.is_multiple_of(1_000_000) => format!("{sign}{}s", micros / 1_000_000),
            _ if micros.is_multiple_of(1000) => format!("{sign}{}ms", micros / 1000),
            _ => format!("{sign}{micros}us"),
        })
    }

    pub(crate) fn read(self, key: &str, value: &Value) -> Result<Value, CaseFileError> {
        let text =
            value.as_str().ok_or(CaseFileError::value(key, "a duration, such as \"500ms\""))?;
        let duration = duration(key, text.trim_start_matches(['+', '-']))?;
        let ticks = (duration.div_duration_f64(self.0) * 1000.0).round() as i64;
        Ok(json!(if text.starts_with('-') { -ticks } else { ticks }))
    }
}

pub(crate) fn table(value: Value) -> Table {
    if let Value::Object(table) = value { table } else { Table::new() }
}

/// The name and the content of a serialized variant.
pub(crate) fn variant(value: Value) -> (String, Value) {
    match value {
        Value::String(name) => (name, json!([])),
        other => table(other).into_iter().next().unwrap_or_default(),
    }
}

pub(crate) fn tables(parent: &mut Table, key: &str) -> Result<Vec<Table>, CaseFileError> {
    let all = serde_json::from_value(parent.remove(key).unwrap_or(json!([])));
    all.map_err(|_| CaseFileError::NotTables { key: key.to_owned() })
}

/// Writes `key = value` lines: those of `first` in its order, and then the others.
pub(crate) fn write_table(text: &mut String, mut table: Table, first: &[&str]) {
    let first: Vec<_> = first.iter().filter_map(|key| table.remove_entry(*key)).collect();
    for (key, value) in first.into_iter().chain(table) {
        // TOML has no null, and its integers are signed.
        let value = toml::Value::try_from(&value).unwrap_or_else(|_| value.to_string().into());
        *text += &format!("{key} = {value}\n");
    }
}

/// The name and the settings of a serialized action.
pub(crate) fn write_action(action: Value, scale: Scale) -> (String, Table) {
    let (action, values) = variant(action);
    let list = values.as_array().cloned().unwrap_or_else(|| vec![values.clone()]);
    let spelling = ACTIONS.iter().find(|it| it.0 == action).map(|it| (it.1, it.2, it.3));
    let (name, keys, flag) = spelling.unwrap_or((&action, &["for"], None));
    let readable = |(&key, value): (&&str, &Value)| {
        let value = match (key, value.as_u64()) {
            ("target", Some(server)) => json!(format!("server {}", server + 1)),
            ("target" | "percent" | "links", _) => value.clone(),
            _ => scale.write(value),
        };
        (key.to_owned(), value)
    };
    let mut settings: Table = keys.iter().zip(&list).map(readable).collect();
    settings.extend(flag.map(|flag| (flag.to_owned(), json!(true))));
    (name.to_owned(), settings)
}

/// The serialized action that the only key of a table names.
pub(crate) fn read_action(fault: Table, scale: Scale) -> Result<Value, CaseFileError> {
    let (name, settings) = variant(fault.into());
    let Value::Object(mut settings) = settings else {
        return Err(CaseFileError::FaultWithoutTable { name });
    };
    settings.retain(|_, value| *value != false);
    let is_spelled = |keys: &[&str], flag: Option<&str>| {
        let all = keys.iter().copied().chain(flag);
        all.clone().count() == settings.len()
            && all.into_iter().all(|key| settings.contains_key(key))
    };
    let spelling = ACTIONS.iter().find(|it| it.1 == name && is_spelled(it.2, it.3));
    let usual: [&[&str]; 2] = [&[], &["for"]];
    let usual = usual.into_iter().find(|keys| has_usual_form(&name) && is_spelled(keys, None));
    let usual = usual.map(|keys| (&*name, keys));
    let wrong = || wrong_keys(&name);
    let (action, keys) = spelling.map(|it| (it.0, it.2)).or(usual).ok_or_else(wrong)?;
    let values = keys.iter().map(|&key| match (key, &settings[key]) {
        ("target", target) => server(target),
        ("percent" | "links", value) => Ok(value.clone()),
        (_, duration) => scale.read(key, duration),
    });
    let action = match &values.collect::<Result<Vec<_>, _>>()?[..] {
        [] => json!(action),
        [value] => json!({ action: value }),
        values => json!({ action: values }),
    };
    serde_json::from_value::<Action>(action.clone()).map_err(|_| wrong())?;
    Ok(action)
}

fn has_usual_form(name: &str) -> bool {
    ACTIONS.iter().all(|it| it.0 != name)
}

/// Lists the keys that a fault takes: those in [`ACTIONS`], and those of its usual form.
fn wrong_keys(name: &str) -> CaseFileError {
    let is_action = |value| serde_json::from_value::<Action>(value).is_ok();
    let usual = [(json!(name), Vec::new()), (json!({ name: 1 }), vec!["for"])];
    let usual =
        usual.into_iter().filter(|(value, _)| has_usual_form(name) && is_action(value.clone()));
    let others = ACTIONS.iter().filter(|it| it.1 == name);
    let others = others.map(|it| Vec::from_iter(it.2.iter().copied().chain(it.3)));
    let forms = usual.map(|(_, keys)| keys).chain(others);
    let (name, forms) =
        (name.to_owned(), Vec::from_iter(forms.map(|it| format!("`{{{}}}`", it.join(", ")))));
    match forms.is_empty() {
        true => CaseFileError::UnknownFault { name },
        false => CaseFileError::WrongKeys { name, forms },
    }
}

/// A role, or the position of `server N` or `sN`.
fn server(target: &Value) -> Result<Value, CaseFileError> {
    let text = target.as_str().unwrap_or_default();
    let number = text.strip_prefix('s').map(|it| it.trim_start_matches("erver "));
    match number.and_then(|it| it.parse::<u64>().ok()?.checked_sub(1)) {
        Some(position) => Ok(json!(position)),
        None if ["leader", "follower"].contains(&text) => Ok(target.clone()),
        None => Err(CaseFileError::UnknownNode {
            key: "target",
            name: target.clone(),
            nodes: ["leader", "follower", "server N"].map(str::to_owned).into(),
        }),
    }
}
