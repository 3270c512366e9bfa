//! Splits JSON text into records and finds the line of each.

use crate::source::SourceError;
use crate::text::{Text, Window, count_lines};
use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::Value;
use std::fmt;

/// The fields of a JSON object, in their order and with any duplicates.
pub(crate) type JsonFields = Vec<(String, Value)>;

/// A place among JSON objects that follow one another or are the elements of arrays.
#[derive(Clone, Copy)]
pub(crate) struct Place {
    /// The number of bytes before it in its window.
    offset: usize,
    line: usize,
    in_array: bool,
}

/// The window ends too early to tell what comes next.
pub(crate) struct Unfinished;

/// The line on which an object starts, and its fields.
pub(crate) type Record<T> = Result<(usize, T), SourceError>;

impl Place {
    pub(crate) const START: Self = Self { offset: 0, line: 1, in_array: false };

    /// Moves the start of the window to this place.
    pub(crate) fn read_on(&mut self, window: &mut Window<'_>) {
        window.advance(std::mem::take(&mut self.offset));
    }

    fn rest<'a>(self, window: &'a Window<'_>) -> &'a str {
        &window.text()[self.offset..]
    }

    /// Returns true within an array of objects, or at the start of one.
    pub(crate) fn is_at_array(self, window: &Window<'_>) -> bool {
        let first = self.rest(window).trim_start().strip_prefix('[').map(str::trim_start);
        self.in_array || first.is_some_and(|it| it.is_empty() || it.starts_with(['{', ']']))
    }

    /// Returns false if other text comes next, such as the banner in a log.
    pub(crate) fn is_at_json(self, window: &Window<'_>) -> Result<bool, Unfinished> {
        match self.rest(window).trim_start().trim_start_matches(',').trim_start().bytes().next() {
            None if !window.is_last() => Err(Unfinished),
            first => Ok(first == Some(b'{') || self.is_at_array(window)),
        }
    }

    /// Moves past the next line that is not blank, and returns it as text.
    pub(crate) fn take_line<'a>(
        &mut self,
        window: &'a Window<'_>,
    ) -> Result<Option<(usize, &'a str)>, Unfinished> {
        let rest = self.skip_blanks(window);
        let end = memchr::memchr(b'\n', rest.as_bytes()).or(window.is_last().then_some(rest.len()));
        let text = &rest[..end.ok_or(Unfinished)?];
        self.offset += text.len();
        Ok((!text.is_empty()).then_some((self.line, text)))
    }

    /// Moves past the next record. After any error, the place is of no further use.
    pub(crate) fn take_record<'a, T: Deserialize<'a>>(
        &mut self,
        window: &'a Window<'_>,
    ) -> Result<Option<Record<T>>, Unfinished> {
        let rest = loop {
            let rest = self.skip_blanks(window);
            match (rest.bytes().next(), self.in_array) {
                (None, _) if !window.is_last() => return Err(Unfinished),
                (None, true) => return Ok(Some(invalid(self.line, "the array is not closed"))),
                (Some(b'['), false) | (Some(b']'), true) => self.in_array = !self.in_array,
                (Some(b','), _) => {}
                _ => break rest,
            }
            self.offset += 1;
        };
        let line = self.line;
        let mut values = serde_json::Deserializer::from_str(rest).into_iter::<T>();
        Ok(match values.next() {
            None => None,
            Some(Ok(fields)) => {
                self.line += count_lines(&rest[..values.byte_offset()]);
                self.offset += values.byte_offset();
                Some(Ok((line, fields)))
            }
            Some(Err(error)) if !window.is_last() && is_cut_off(&error, rest) => {
                return Err(Unfinished);
            }
            Some(Err(error)) if error.is_eof() => {
                Some(invalid(line, "the file ends in this object"))
            }
            Some(Err(error)) => {
                // serde_json counts lines from the start of this object.
                let message = error.to_string();
                let problem = message.rsplit_once(" at line ").map_or(&*message, |parts| parts.0);
                Some(invalid(line + error.line().saturating_sub(1), problem))
            }
        })
    }

    fn skip_blanks<'a>(&mut self, window: &'a Window<'_>) -> &'a str {
        let text = self.rest(window);
        let (blanks, rest) = text.split_at(text.len() - text.trim_start().len());
        self.line += blanks.bytes().filter(|byte| *byte == b'\n').count();
        self.offset += blanks.len();
        rest
    }
}

/// Returns true if more text could change an error. A number that is cut off is still a number.
fn is_cut_off(error: &serde_json::Error, text: &str) -> bool {
    error.is_eof() || error.line() == 1 && error.column() >= text.len()
}

fn invalid<T>(line: usize, problem: &str) -> Record<T> {
    Err(SourceError { line, message: format!("invalid JSON: {problem}") })
}

/// Returns the records of a text, with their values as JSON. An error ends the iteration.
pub(crate) fn json_records(text: &dyn Text) -> impl Iterator<Item = Record<JsonFields>> {
    let (mut window, mut next) = (Window::new(text), Some(Place::START));
    std::iter::from_fn(move || {
        let mut start = next.take()?;
        loop {
            let mut place = start;
            match place.take_record(&window) {
                Ok(record) => {
                    next = matches!(record, Some(Ok(_))).then_some(place);
                    return record.map(|it| it.map(|(line, Object(fields))| (line, fields)));
                }
                Err(Unfinished) => start.read_on(&mut window),
            }
        }
    })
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
