//! JSON objects, one per operation, as programs and log viewers export them.

use crate::columns::{ColumnChoice, Columns};
use crate::reading::Reading;
use crate::rows::Rows;
use locklab_core::spec::linearizable::{self, JsonFields, JsonRecords, SourceError, SourceHistory};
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
            let choices = &reading.layout.columns;
            if !*is_flat.entry(names).or_insert_with_key(|names| suffices(names, choices)) {
                fields = flattened(fields);
            }
        }
        let record = fields.into_iter().map(|(name, value)| (name, text_of(value))).collect();
        rows.push_record(line, record, reading).map_err(|message| SourceError { line, message })?;
    }
    rows.finish(reading)
}

/// Reads Porcupine's operations, with the fields that its reader ignores.
pub(crate) fn parse_porcupine(
    text: &str,
    reading: &mut Reading<'_>,
) -> Result<SourceHistory, SourceError> {
    let source = linearizable::parse_porcupine(text, &mut |time| reading.times.parse(time))?;
    let is_ignored = |name: &str| {
        let mut ignored = source.ignored_fields.iter();
        ignored.any(|it| name.get(..it.len()).is_some_and(|start| start.eq_ignore_ascii_case(it)))
    };
    let mut records = JsonRecords::new(text).take_while(|_| !source.ignored_fields.is_empty());
    for operation in &source.operations {
        let fields = records.next().transpose()?.map(|it| flattened(it.1)).unwrap_or_default();
        let fields = fields.into_iter().filter(|(name, _)| is_ignored(name));
        let fields = Vec::from_iter(fields.map(|(name, value)| (name, text_of(value))));
        reading.push_unread(&fields, !source.locks[&operation.lock].is_empty());
    }
    reading.name_locks(source)
}

/// Returns the fields of a cell that is a JSON object, named by their paths.
pub(crate) fn nested_fields(name: &str, cell: &str) -> Option<Vec<(String, String)>> {
    let object = cell.starts_with('{').then(|| serde_json::from_str(cell).ok())??;
    let fields = flattened(vec![(name.to_owned(), object)]).into_iter();
    Some(fields.map(|(name, value)| (name, text_of(value))).collect())
}

/// Returns true if these keys have all chosen fields, and all those of a call and its return.
fn suffices(names: &[String], choices: &[ColumnChoice]) -> bool {
    let columns = Columns::new(names.to_vec(), choices);
    columns.missing().is_empty()
        && !columns.has_events()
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
