//! JSON objects, one per operation, as programs and log viewers export them.

use crate::columns::Columns;
use crate::json_records::{JsonFields, json_records};
use crate::porcupine;
use crate::reading::Reading;
use crate::source::{SourceError, SourceHistory};
use crate::text;
use serde::Deserialize;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{self, MapAccess, SeqAccess, Visitor};
use serde_json::{Deserializer, Value};
use std::borrow::Cow;
use std::fmt;

/// The names and the values of a record's fields, as text.
pub(crate) struct Fields<'a>(pub(crate) Vec<(Cow<'a, str>, Cow<'a, str>)>);

impl Fields<'_> {
    pub(crate) fn has_objects(&self) -> bool {
        self.0.iter().any(|(_, value)| value.starts_with('{'))
    }

    /// Replaces each object with its fields, named by their paths. `is_text` is true for a field
    /// that is left as it is.
    pub(crate) fn flattened(self, is_text: impl Fn(usize) -> bool) -> Self {
        let mut flat = Vec::new();
        for (at, (name, value)) in self.0.into_iter().enumerate() {
            match (!is_text(at)).then(|| nested_fields(&name, &value)).flatten() {
                Some(fields) => {
                    flat.extend(fields.into_iter().map(|it| (it.0.into(), it.1.into())))
                }
                None => flat.push((name, value)),
            }
        }
        Self(flat)
    }
}

/// Parses a text that has nothing but an object.
pub(crate) fn object(text: &str) -> Option<Fields<'_>> {
    serde_json::from_str(text).ok()
}

/// Visits the records in an object. A stream from Loki's API has several, as `[time, line]`.
pub(crate) fn try_for_each_entry<'a, E>(
    mut fields: Fields<'a>,
    mut visit: impl FnMut(Fields<'a>) -> Result<(), E>,
) -> Result<(), E> {
    let at = fields.0.iter().position(|(name, value)| name == "values" && value.starts_with("[["));
    let lines = at.and_then(|at| serde_json::from_str::<Vec<Vec<Value>>>(&fields.0[at].1).ok());
    let Some((at, lines)) = at.zip(lines) else { return visit(fields) };
    fields.0.remove(at);
    lines.into_iter().try_for_each(|line| {
        let own = ["time", "message"].into_iter().zip(line);
        let own = own.map(|(name, value)| (name.into(), text_of(value).into()));
        visit(Fields(own.chain(fields.0.iter().cloned()).collect()))
    })
}

impl<'de> Deserialize<'de> for Fields<'de> {
    fn deserialize<D: de::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_map(Fields(Vec::with_capacity(8)))
    }
}

impl<'de> Visitor<'de> for Fields<'de> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object for each operation")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((Text(name), Text(mut value))) = map.next_entry()? {
            // journald writes a message that has control characters as its bytes.
            if name == "MESSAGE"
                && let Ok(bytes) = serde_json::from_str::<Vec<u8>>(&value)
            {
                value = String::from_utf8_lossy(&bytes).into_owned().into();
            }
            self.0.push((name, value));
        }
        Ok(self)
    }
}

/// Any value as text. Most are strings that need no copy.
struct Text<'a>(Cow<'a, str>);

impl<'de> Deserialize<'de> for Text<'de> {
    fn deserialize<D: de::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Text("".into()))
    }
}

impl Text<'_> {
    fn of(value: impl Into<Value>) -> Self {
        Self(text_of(value.into()).into())
    }
}

impl<'de> Visitor<'de> for Text<'de> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Self, E> {
        Ok(Self(text.into()))
    }

    fn visit_str<E>(self, text: &str) -> Result<Self, E> {
        Ok(Self::of(text))
    }

    fn visit_bool<E>(self, value: bool) -> Result<Self, E> {
        Ok(Self::of(value))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Self, E> {
        Ok(Self::of(number))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Self, E> {
        Ok(Self::of(number))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Self, E> {
        Ok(Self::of(number))
    }

    fn visit_unit<E>(self) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Self, A::Error> {
        Value::deserialize(SeqAccessDeserializer::new(items)).map(Self::of)
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<Self, A::Error> {
        Value::deserialize(MapAccessDeserializer::new(fields)).map(Self::of)
    }
}

/// Reads Porcupine's operations, with the fields that its reader ignores.
pub(crate) fn parse_porcupine(
    text: &dyn text::Text,
    reading: &mut Reading<'_>,
) -> Result<SourceHistory, SourceError> {
    let mut source = porcupine::parse_porcupine(text, &mut |time| reading.times.parse(time))?;
    let is_ignored = |name: &str| {
        let mut ignored = source.ignored_fields.iter();
        ignored.any(|it| name.get(..it.len()).is_some_and(|start| start.eq_ignore_ascii_case(it)))
    };
    if !source.ignored_fields.is_empty() {
        let mut records = json_records(text).map_while(Result::ok);
        source.operations.update(|_, operation, detail| {
            let fields = records.next().map(|it| flattened(it.1)).unwrap_or_default();
            let fields = fields.into_iter().filter(|(name, _)| is_ignored(name));
            let fields = Vec::from_iter(fields.map(|(name, value)| (name, text_of(value))));
            let has_lock = !source.locks[&operation.lock].is_empty();
            detail.labels = reading.labels.of(&fields, has_lock, &reading.options.columns);
        });
    }
    reading.name_locks(source)
}

/// Returns the fields of a cell that is a JSON object, named by their paths.
pub(crate) fn nested_fields(name: &str, cell: &str) -> Option<Vec<(String, String)>> {
    let object = cell.starts_with('{').then(|| serde_json::from_str(cell).ok())??;
    let fields = flattened(vec![(name.to_owned(), object)]).into_iter();
    Some(fields.map(|(name, value)| (name, text_of(value))).collect())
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
pub(crate) fn unwrapped(text: &dyn text::Text) -> Option<(String, String)> {
    if text.first_sign() != Some('{') {
        return None;
    }
    let mut records = json_records(text);
    let (_, fields) = records.next()?.ok().filter(|_| records.next().is_none())?;
    let names: Vec<String> = fields.iter().map(|(name, _)| name.clone()).collect();
    let is_record = Columns::new(names, &[]).has_whole_calls(&[]);
    let is_list = |value: &Value| value.get(0).is_some_and(Value::is_object);
    let mut lists = flattened(fields).into_iter().filter(|(_, value)| is_list(value));
    let (path, list) = lists.next().filter(|_| lists.next().is_none() && !is_record)?;
    let text = text.whole();
    let (start, length) = text.match_indices('[').find_map(|(start, _)| {
        let mut values = Deserializer::from_str(&text[start..]).into_iter::<Value>();
        (values.next()?.ok()? == list).then(|| (start, values.byte_offset()))
    })?;
    Some((path, "\n".repeat(text[..start].matches('\n').count()) + &text[start..start + length]))
}
