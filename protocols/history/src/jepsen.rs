//! Jepsen's events: as EDN, JSON or a table, and as the lines of `history.txt` or `jepsen.log`.
//!
//! Each form is rewritten as EDN, so that one reader pairs the events and finds their owners.

mod log;

use crate::columns::normalized;
use crate::json_records::{JsonFields, json_records};
use crate::reading::Reading;
use crate::source::{SourceError, SourceHistory};
use crate::text::Text;
use crate::{edn, table};
use serde_json::Value;

/// Returns true if these are the keys or columns of Jepsen's events.
pub(crate) fn has_event_keys<'a>(names: impl Iterator<Item = &'a str>) -> bool {
    let names: Vec<String> = names.map(normalized).collect();
    let has = |key: &str| names.iter().any(|name| name == key);
    has("type") && has("f") && has("process") && !has("action")
}

/// Returns true for a table of events, and for a text with lines of events.
pub(crate) fn is_text(text: &dyn Text) -> bool {
    table_delimiter(&text.head(1)).is_some() || text.blocks().any(|it| log::has_events(&it))
}

pub(crate) fn parse_edn(
    text: &dyn Text,
    reading: &mut Reading<'_>,
) -> Result<SourceHistory, SourceError> {
    let Reading { options, times, labels, .. } = reading;
    let source = edn::parse_edn(text, &mut |time| times.parse(time), &mut |fields, has_lock| {
        labels.of(fields, has_lock, &options.columns)
    });
    let located =
        |it: edn::EdnError| SourceError { line: it.line, message: it.problem.to_string() };
    reading.name_locks(source.map_err(located)?)
}

pub(crate) fn parse_json(
    text: &dyn Text,
    reading: &mut Reading<'_>,
) -> Result<SourceHistory, SourceError> {
    parse_edn(&&*records_as_edn(json_records(text))?, reading)
}

pub(crate) fn parse_text(
    text: &str,
    reading: &mut Reading<'_>,
) -> Result<SourceHistory, SourceError> {
    if let Some(delimiter) = table_delimiter(text) {
        return parse_edn(&&*records_as_edn(table_records(text, delimiter))?, reading);
    }
    let (edn, skipped) = log::as_edn(text)?;
    let mut source = parse_edn(&&*edn, reading)?;
    if skipped > 0 {
        source.notes.push(format!("lines that are not events were skipped: {skipped}"));
    }
    Ok(source)
}

fn table_delimiter(text: &str) -> Option<u8> {
    let header = text.lines().next()?;
    table::DELIMITERS.into_iter().find(|sign| has_event_keys(header.split(char::from(*sign))))
}

type Record = Result<(usize, JsonFields), SourceError>;

/// The rows of a table of events. A cell that is JSON has that value, and any other is a string.
fn table_records(text: &str, delimiter: u8) -> impl Iterator<Item = Record> {
    let mut rows = table::reader(text, delimiter).into_records().map_while(Result::ok);
    let header = rows.next().unwrap_or_default();
    rows.filter(|row| row.iter().any(|cell| !cell.trim().is_empty())).map(move |row| {
        let line = row.position().map_or(1, |position| position.line() as usize);
        let fields = header.iter().zip(row.iter().map(str::trim)).map(|(name, cell)| {
            let value = match cell {
                "" | "nil" => Ok(Value::Null),
                _ if cell.starts_with(['[', '{']) => serde_json::from_str(cell).map_err(|_| {
                    let message = format!("`{name}` is `{cell}`; write it as JSON");
                    SourceError { line, message }
                }),
                _ => Ok(serde_json::from_str(cell).unwrap_or_else(|_| cell.into())),
            };
            Ok((normalized(name), value?))
        });
        Ok((line, fields.collect::<Result<_, SourceError>>()?))
    })
}

/// Writes each record as an EDN map, on the line on which the record starts.
fn records_as_edn(records: impl Iterator<Item = Record>) -> Result<String, SourceError> {
    let (mut edn, mut current) = (String::new(), 1);
    for record in records {
        let (line, fields) = record?;
        edn.extend((current..line).map(|_| '\n'));
        current = current.max(line);
        edn += &map(fields.iter().map(|(key, value)| (key, value)), true);
    }
    Ok(edn)
}

fn map<'a>(fields: impl Iterator<Item = (&'a String, &'a Value)>, is_event: bool) -> String {
    let entries = fields.map(|(key, value)| {
        let key = keyword(key);
        let value = match (&*key, value.as_str()) {
            (":type" | ":f", Some(word)) if is_event => keyword(word),
            (":process", Some(word)) if keyword(word) == ":nemesis" => keyword(word),
            // Some writers quote numbers, so that JavaScript does not round them.
            (":process" | ":index" | ":fence" | ":token", Some(digits))
                if digits.parse::<u64>().is_ok() =>
            {
                digits.to_owned()
            }
            _ => form(value),
        };
        format!("{key} {value} ")
    });
    format!("{{{}}}", entries.collect::<String>())
}

fn form(value: &Value) -> String {
    match value {
        Value::Null => "nil".to_owned(),
        Value::Array(items) => {
            format!("[{}]", items.iter().map(form).collect::<Vec<_>>().join(" "))
        }
        Value::Object(fields) => map(fields.iter(), false),
        // Data frames write whole numbers as floats.
        Value::Number(number) => number.to_string().trim_end_matches(".0").to_owned(),
        // EDN and JSON have the same booleans and strings.
        other => other.to_string(),
    }
}

fn keyword(name: &str) -> String {
    let plain = |sign: char| if sign.is_alphanumeric() { sign.to_ascii_lowercase() } else { '-' };
    format!(":{}", name.trim_start_matches(':').chars().map(plain).collect::<String>())
}
