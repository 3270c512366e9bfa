//! Rewrites parser errors for common mistakes in a scenario file, so that they name the fix.

use super::KnownLocks;
use super::form::{Form, WorkloadForm};
use locklab_contract::contract::Trigger;
use locklab_sim::fault::FaultSpec;
use locklab_sim::network::Network;
use serde::de::DeserializeOwned;
use std::ops::Range;
use toml::de::{DeTable, DeValue};

/// Returns a clearer message for the error at `span`, if it is a known mistake.
pub(super) fn hint(
    text: &str,
    span: &Range<usize>,
    message: &str,
    locks: &KnownLocks<'_>,
) -> Option<String> {
    let Ok(top) = DeTable::parse(text) else { return syntax(text, span, message) };
    let path = path_to(span, top.get_ref())?;
    let (key, value) = (*path.last()?, text.get(span.clone())?.trim_matches(['"', '\'']));
    let is_unknown = |kind: &&str| message.starts_with(&format!("unknown {kind} `{key}`"));
    if ["key", "guarantee"].iter().any(is_unknown) {
        let starts_line = line_before(text, span.start)?.trim().is_empty();
        let is_abbreviated = message.contains(&format!("did you mean `{key}"));
        return (starts_line && !is_abbreviated).then(|| misplaced(&path, locks))?;
    }
    if message.starts_with("unknown verdict") {
        return misplaced(&path, locks);
    }
    if key == "when" && Trigger::ALL.iter().any(|event| event.name() == value) {
        return Some(format!("`{value}` is an event; write `when = {{ event = \"{value}\" }}`"));
    }
    if let Some(rest) = message.strip_prefix(&format!("unknown value `{value}`")) {
        return Some(format!("unknown value `{value}` for `{key}`{rest}"));
    }
    let (_, expected) = message.strip_prefix("invalid type: ")?.rsplit_once(", expected ")?;
    Some(wrong_type(&path, expected))
}

/// Returns the part of a line that precedes an offset.
fn line_before(text: &str, offset: usize) -> Option<&str> {
    text.get(..offset)?.rsplit('\n').next()
}

/// Explains an error in the TOML syntax.
fn syntax(text: &str, span: &Range<usize>, message: &str) -> Option<String> {
    let has = |starts: &[&str]| starts.iter().any(|start| message.starts_with(start));
    if has(&["duplicate key"]) {
        return Some(format!("duplicate key `{}`", text.get(span.clone())?));
    }
    if has(&["key with no value", "invalid key-value pair"]) {
        return Some("invalid TOML: expected `key = value`".to_owned());
    }
    let start = span.start - line_before(text, span.start)?.rsplit(['=', '[', ',']).next()?.len();
    let value = text[start..].split([',', '}', ']', '#', '\n']).next()?.trim();
    // The parser takes `none` for a misspelled `nan`, and `fast` for a misspelled `false`.
    let is_word = value.starts_with(char::is_alphabetic)
        && !["true", "false"].contains(&value.to_lowercase().as_str());
    if !(has(&["string values"]) || is_word && has(&["invalid float", "invalid boolean"])) {
        return None;
    }
    Some(match value.trim_matches(['“', '”', '‘', '’']) {
        "" => "the value is missing".to_owned(),
        bare if bare == value => format!("text needs quotes: \"{bare}\""),
        bare => format!("text needs straight quotes: \"{bare}\""),
    })
}

/// Returns the keys that lead to the key or value at `span`.
fn path_to<'a>(span: &Range<usize>, table: &'a DeTable<'_>) -> Option<Vec<&'a str>> {
    table.iter().find_map(|(key, value)| {
        let mut items = match value.get_ref() {
            DeValue::Array(items) => items.iter(),
            _ => std::slice::from_ref(value).iter(),
        };
        let below = items.find_map(|item| path_to(span, item.get_ref().as_table()?));
        let mut path =
            below.or_else(|| [key.span(), value.span()].contains(span).then(Vec::new))?;
        path.insert(0, key.get_ref());
        Some(path)
    })
}

/// Returns a message that names the right table for a key, if another table accepts it.
fn misplaced(path: &[&str], locks: &KnownLocks<'_>) -> Option<String> {
    let (key, tables) = path.split_last()?;
    if ["goal", "goals"].contains(key) {
        return Some(format!("unknown key `{key}`; {GOALS}"));
    }
    if has_key::<Form>(key) {
        return Some(format!("`{key}` is a top-level key; move it above the first table header"));
    }
    let homes = [
        ("workload", has_key::<WorkloadForm>(key)),
        ("network", has_key::<Network>(key)),
        ("lock", locks.all().any(|lock| lock.has(key))),
    ];
    let (home, _) = homes.into_iter().find(|(_, has_key)| *has_key)?;
    // A client's table has some of the workload's keys, and moving one would change its meaning.
    let is_elsewhere =
        !tables.contains(&home) && (home == "lock" || tables.first() != Some(&"client"));
    let is_for_node = matches!(tables, ["client" | "server", _]);
    is_elsewhere.then(|| match is_for_node && home == "lock" {
        true => format!("`{key}` belongs under `[{}.lock]`", tables.join(".")),
        false => format!("`{key}` belongs under `[{home}]`"),
    })
}

/// Returns true if a table that denies unknown keys accepts this one.
fn has_key<T: DeserializeOwned>(key: &str) -> bool {
    let parsed = toml::from_str::<T>(&format!("{} = 0", toml::Value::from(key)));
    parsed.err().is_none_or(|error| !error.message().starts_with("unknown field"))
        && key.chars().all(|letter| letter.is_ascii_graphic())
}

const GOALS: &str = "list goals under `[sometimes]`, one per line, such as `granted = true`";

/// Explains a value of the wrong type. `expected` is serde's description of the right one.
fn wrong_type(path: &[&str], expected: &str) -> String {
    let is_table = expected == "a map" || expected.starts_with("struct ");
    let key = path.last().unwrap_or(&"");
    match path {
        ["fault"] => "write `[[fault]]`, with double brackets, before each fault".to_owned(),
        ["fault", kind] if is_table && FaultSpec::named(kind).is_some() => format!(
            "`{kind}` must be a table of settings, as in \
             `pause = {{ target = \"holder\", for = \"15s\" }}`"
        ),
        ["lock"] => "`[lock]` is a table of settings; name the lock on the command line, or in \
                     `protocols = [\"ttl\"]`"
            .to_owned(),
        ["expect"] | ["expect", _] => "expectations are per lock; write \
             `GUARANTEE = \"VERDICT\"` under `[expect.LOCK]`, such as `[expect.ttl]`"
            .to_owned(),
        ["sometimes"] => format!("`sometimes` must be a table; {GOALS}"),
        _ if is_table => format!("`{key}` must be a table"),
        _ => match expected {
            "a sequence" => format!("`{key}` must be a list, in square brackets"),
            "a string" => format!("`{key}` must be text in quotes"),
            "a boolean" => format!("`{key}` must be `true` or `false`"),
            _ => format!("`{key}` must be {expected}"),
        },
    }
}
