//! Splits JSON text into records and finds the line of each.

use super::source::SourceError;
use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::Value;
use std::fmt;

/// The fields of a JSON object, in their order and with any duplicates.
pub type JsonFields = Vec<(String, Value)>;

/// Iterates over JSON objects that follow one another or are the elements of arrays.
///
/// Each item is the line on which an object starts, and its fields. An error ends the iteration.
#[derive(Debug)]
pub struct JsonRecords<'a> {
    rest: &'a str,
    line: usize,
    in_array: bool,
}

impl<'a> JsonRecords<'a> {
    /// Starts at the beginning of the text.
    pub fn new(text: &'a str) -> Self {
        Self { rest: text, line: 1, in_array: false }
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

    fn record(&mut self) -> Option<Result<(usize, JsonFields), SourceError>> {
        let line = self.line;
        let mut values = serde_json::Deserializer::from_str(self.rest).into_iter::<Object>();
        Some(match values.next()? {
            Ok(Object(fields)) => {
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

impl Iterator for JsonRecords<'_> {
    type Item = Result<(usize, JsonFields), SourceError>;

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
