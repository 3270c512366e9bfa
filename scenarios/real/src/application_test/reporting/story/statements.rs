//! Writes SQL for a reader: with its parameters in place, and with all its assignments and conditions.

use super::words;
use crate::secrets::mask;
use crate::virtual_time::wire::frame::Statement;

/// The most characters of a parameter, and of a list of columns that are only read.
const MAX_VALUE: usize = 200;
const MAX_COLUMNS: usize = 110;

/// What opens and closes a quotation or a comment.
const ENCLOSURES: [(&str, &str); 5] =
    [("'", "'"), ("\"", "\""), ("`", "`"), ("--", "\n"), ("/*", "*/")];

pub(super) fn literal(value: &str) -> String {
    match value == "NULL" || value.parse::<f64>().is_ok_and(f64::is_finite) {
        true => mask(value).into_owned(),
        false => format!("'{}'", words::shorten(&mask(value), MAX_VALUE, &[])),
    }
}

pub(super) fn write(Statement { text, parameters }: &Statement) -> String {
    let text = mask(text);
    let is_numbered = text.contains("$1");
    let mut unnumbered = parameters.iter().filter(|_| !is_numbered);
    let mut rest = &*text;
    let mut line = String::new();
    while let Some(sign) = rest.chars().next() {
        let mut length = sign.len_utf8();
        if let Some((open, close)) = ENCLOSURES.iter().find(|it| rest.starts_with(it.0)) {
            let inner = rest[open.len()..].find(close);
            length = inner.map_or(rest.len(), |it| open.len() + it + close.len());
            line += if open == close { &rest[..length] } else { " " };
        } else {
            let value = match sign {
                '$' => {
                    length += rest[1..].bytes().take_while(u8::is_ascii_digit).count();
                    let number = rest[1..length].parse::<usize>().ok();
                    number.and_then(|it| parameters.get(it.checked_sub(1)?))
                }
                '?' => unnumbered.next(),
                _ => None,
            };
            line += &value.map_or_else(|| rest[..length].to_owned(), |it| literal(it));
        }
        rest = &rest[length..];
    }
    without_columns(line.replace(char::is_control, " ").trim().trim_end_matches(';'))
}

/// Cuts the long lists of plain columns after `SELECT` and `RETURNING`.
fn without_columns(line: &str) -> String {
    let mut shown = Vec::new();
    let mut listed = None;
    for word in line.split_whitespace() {
        let is = |all: &[&str]| all.iter().any(|it| word.eq_ignore_ascii_case(it));
        let is_plain = word.chars().all(|it| it.is_alphanumeric() || "_.,\"`".contains(it));
        listed = match listed {
            _ if is(&["select", "returning"]) => Some(0),
            Some(length) if is_plain && !is(&["from", "case", "into"]) => {
                Some(length + word.len() + 1)
            }
            _ => None,
        };
        shown.push(if listed.is_some_and(|it| it > MAX_COLUMNS) { "..." } else { word });
    }
    shown.dedup_by(|a, b| *a == "..." && a == b);
    shown.join(" ")
}
