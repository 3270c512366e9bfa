//! Splits JSON text into records and finds the line of each.

use crate::source::SourceError;
use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::Value;
use std::fmt;
use std::marker::PhantomData;

/// The fields of a JSON object, in their order and with any duplicates.
pub(crate) type JsonFields = Vec<(String, Value)>;

/// Iterates over JSON objects that follow one another or are the elements of arrays.
///
/// Each item is the line on which an object starts, and its fields. An error ends the iteration.
pub(crate) struct JsonRecords<'a, T> {
    rest: &'a str,
    line: usize,
    in_array: bool,
    record: PhantomData<T>,
}

impl<T> Clone for JsonRecords<'_, T> {
    fn clone(&self) -> Self {
        Self { ..*self }
    }
}

impl<'a, T: Deserialize<'a>> JsonRecords<'a, T> {
    /// Starts at the beginning of the text.
    pub(crate) fn new(text: &'a str) -> Self {
        Self { rest: text, line: 1, in_array: false, record: PhantomData }
    }

    /// Returns true within an array of objects, or at the start of one.
    pub(crate) fn is_at_array(&self) -> bool {
        let first = self.rest.trim_start().strip_prefix('[').map(str::trim_start);
        self.in_array || first.is_some_and(|it| it.is_empty() || it.starts_with(['{', ']']))
    }

    /// Returns false if other text comes next, such as the banner in a log.
    pub(crate) fn is_at_json(&self) -> bool {
        self.rest.trim_start().trim_start_matches(',').trim_start().starts_with('{')
            || self.is_at_array()
    }

    /// Returns the next line that is not blank, as text.
    pub(crate) fn take_line(&mut self) -> Option<(usize, &'a str)> {
        self.advance(self.rest.len() - self.rest.trim_start().len());
        let (text, rest) = self.rest.split_at(self.rest.find('\n').unwrap_or(self.rest.len()));
        self.rest = rest;
        (!text.is_empty()).then_some((self.line, text))
    }

    fn advance(&mut self, bytes: usize) {
        let (skipped, rest) = self.rest.split_at(bytes);
        self.line += skipped.bytes().filter(|byte| *byte == b'\n').count();
        self.rest = rest;
    }

    fn fail(&mut self, line: usize, problem: &str) -> SourceError {
        (self.rest, self.in_array) = ("", false);
        SourceError { line, message: format!("invalid JSON: {problem}") }
    }

    fn record(&mut self) -> Option<Result<(usize, T), SourceError>> {
        let line = self.line;
        let mut values = serde_json::Deserializer::from_str(self.rest).into_iter::<T>();
        Some(match values.next()? {
            Ok(fields) => {
                self.advance(values.byte_offset());
                Ok((line, fields))
            }
            Err(error) if error.is_eof() => Err(self.fail(line, "the file ends in this object")),
            Err(error) => {
                // serde_json counts lines from the start of this object.
                let message = error.to_string();
                let problem = message.rsplit_once(" at line ").map_or(&*message, |parts| parts.0);
                let line = line + error.line().saturating_sub(1);
                Err(self.fail(line, problem))
            }
        })
    }
}

impl<'a, T: Deserialize<'a>> Iterator for JsonRecords<'a, T> {
    type Item = Result<(usize, T), SourceError>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            self.advance(self.rest.len() - self.rest.trim_start().len());
            match (self.rest.bytes().next(), self.in_array) {
                (None, true) => return Some(Err(self.fail(self.line, "the array is not closed"))),
                (Some(b'['), false) | (Some(b']'), true) => self.in_array = !self.in_array,
                (Some(b','), _) => {}
                _ => return self.record(),
            }
            self.advance(1);
        }
    }
}

/// Returns the records of a text, with their values as JSON.
pub(crate) fn json_records(
    text: &str,
) -> impl Iterator<Item = Result<(usize, JsonFields), SourceError>> {
    JsonRecords::new(text).map(|record| record.map(|(line, Object(fields))| (line, fields)))
}

struct Object(JsonFields);

impl<'de> Deserialize<'de> for Object {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_map(Object(Vec::with_capacity(8)))
    }
}

impl<'de> Visitor<'de> for Object {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object for each operation")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some(field) = map.next_entry()? {
            self.0.push(field);
        }
        Ok(self)
    }
}
