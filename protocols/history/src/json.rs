//! JSON objects, one per operation, as programs and log viewers export them.

use crate::columns::{ColumnChoice, Columns};
use crate::reading::Reading;
use crate::rows::Rows;
use locklab_core::spec::linearizable::{JsonFields, JsonRecords, SourceError, SourceHistory};
use serde_json::{Deserializer, Value};
use std::collections::BTreeMap;

pub(crate) fn parse(text: &str, reading: &mut Reading<'_>) -> Result<SourceHistory, SourceError> {
    let mut rows = Rows::default();
    // Optional fields give the objects of a file a few different layouts.
    let mut is_flat: BTreeMap<Vec<String>, bool> = BTreeMap::new();
    for record in JsonRecords::new(text) {
        let (line, mut fields) = record?;
        if fields.iter().any(|(_, value)| value.is_object()) {
            let names = fields.iter().map(|(name, _)| name.clone()).collect();
            let choices = reading.choices;
            if !*is_flat.entry(names).or_insert_with_key(|names| suffices(names, choices)) {
                fields = flattened(fields);
            }
        }
        let record = fields.into_iter().map(|(name, value)| (name, text_of(value))).collect();
        rows.push_record(line, record, reading).map_err(|message| SourceError { line, message })?;
    }
    rows.finish(reading)
}

/// Returns true if these keys have all required and chosen fields.
fn suffices(names: &[String], choices: &[ColumnChoice]) -> bool {
    Columns::new(names.to_vec(), choices).missing().is_empty()
        && choices.iter().all(|choice| choice.position(names).is_some())
}

/// MongoDB writes dates and large numbers as `{"$date": ...}` and `{"$numberLong": ...}`.
fn is_typed_value(value: &Value) -> bool {
    value.as_object().is_some_and(|it| it.len() == 1 && it.keys().all(|key| key.starts_with('$')))
}

/// Names the fields of nested objects by their paths, such as `fields.client`.
fn flattened(fields: JsonFields) -> JsonFields {
    let expand = |(name, value): (String, Value)| match (is_typed_value(&value), value) {
        (false, Value::Object(inner)) => {
            flattened(inner.into_iter().map(|(key, it)| (format!("{name}.{key}"), it)).collect())
        }
        (_, value) => vec![(name, value)],
    };
    fields.into_iter().flat_map(expand).collect()
}

fn text_of(value: Value) -> String {
    match (is_typed_value(&value), value) {
        (true, Value::Object(inner)) => inner.into_iter().map(|(_, it)| text_of(it)).collect(),
        (_, Value::Null) => String::new(),
        (_, Value::String(text)) => text,
        (_, other) => other.to_string(),
    }
}

/// If the text is one object around a list of objects, such as `{"history": [...]}`, returns the
/// list's key and the list, on its original lines.
pub(crate) fn unwrapped(text: &str) -> Option<(String, String)> {
    if !text.trim_start().starts_with('{') {
        return None;
    }
    let mut records = JsonRecords::new(text);
    let (_, fields) = records.next()?.ok().filter(|_| records.next().is_none())?;
    let names: Vec<String> = fields.iter().map(|(name, _)| name.clone()).collect();
    let is_list = |value: &Value| value.get(0).is_some_and(Value::is_object);
    let mut lists = flattened(fields).into_iter().filter(|(_, value)| is_list(value));
    let (path, list) = lists.next().filter(|_| lists.next().is_none() && !suffices(&names, &[]))?;
    let (start, length) = text.match_indices('[').find_map(|(start, _)| {
        let mut values = Deserializer::from_str(&text[start..]).into_iter::<Value>();
        (values.next()?.ok()? == list).then(|| (start, values.byte_offset()))
    })?;
    Some((path, "\n".repeat(text[..start].matches('\n').count()) + &text[start..start + length]))
}
