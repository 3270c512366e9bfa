//! YAML as Compose reads it: several documents, merge keys, `!reset`, `!override` and Go's numbers.

use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime};
use granit_parser::{Event, Parser, StrInput};
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};

const MAX_DEPTH: usize = 64;
/// Roughly the bytes that a file may take once its aliases are replaced.
const MAX_SIZE: usize = 32 << 20;
const NODE_SIZE: usize = 64;

/// A document, or a part of one. Every scalar is null or text.
#[derive(Clone, Default)]
pub(super) struct Node {
    pub(super) value: Value,
    /// The paths below it at which it discards what earlier files have.
    pub(super) cleared: Vec<Vec<String>>,
    is_reset: bool,
    height: usize,
}

struct Reader<'a> {
    parser: Parser<'a, StrInput<'a>>,
    /// Each with its size.
    anchors: BTreeMap<usize, (Node, usize)>,
    size: usize,
    line: usize,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error(transparent)]
    Syntax(granit_parser::ScanError),
    #[error("line {line}: the key `{key}` occurs twice; remove one")]
    DuplicateKey { line: usize, key: String },
    #[error("line {line}: {why}")]
    Unsupported { line: usize, why: &'static str },
}

pub(super) fn documents(text: &str) -> Result<Vec<Node>, Error> {
    let parser = Parser::new_from_str(text);
    let mut reader = Reader { parser, anchors: BTreeMap::new(), size: 0, line: 1 };
    std::iter::from_fn(|| reader.node(0, false).transpose()).collect()
}

impl<'a> Reader<'a> {
    fn fail<T>(&self, why: &'static str) -> Result<T, Error> {
        Err(Error::Unsupported { line: self.line, why })
    }

    /// The start of the next node, unless its collection or the file ends.
    fn event(&mut self) -> Result<Option<Event<'a>>, Error> {
        while let Some(next) = self.parser.next_event() {
            let (event, span) = next.map_err(Error::Syntax)?;
            self.line = span.start.line();
            match event {
                Event::SequenceEnd { .. } | Event::MappingEnd { .. } => break,
                _ if event.is_node() || event.is_alias() => return Ok(Some(event)),
                _ => {}
            }
        }
        Ok(None)
    }

    fn node(&mut self, depth: usize, is_key: bool) -> Result<Option<Node>, Error> {
        let Some(event) = self.event()? else { return Ok(None) };
        let mut node = Node::default();
        let start = self.size;
        let tag = event.tag().map(|it| it.original()).unwrap_or_default();
        self.size += NODE_SIZE;
        match &event {
            _ if depth > MAX_DEPTH => {}
            Event::Scalar { value, style, .. } => {
                self.size += value.len();
                let is_typed = match &*tag {
                    "" => style.is_plain() && !is_key,
                    "!!int" | "!!float" | "!!bool" | "!!null" => true,
                    _ => false,
                };
                node.value = if is_typed { scalar(value) } else { (**value).into() };
            }
            Event::SequenceStart { .. } => {
                let mut items = Vec::new();
                while let Some(item) = self.node(depth + 1, false)? {
                    node.height = node.height.max(item.height + 1);
                    items.extend((!item.is_reset).then_some(item.value));
                }
                node.value = items.into();
            }
            Event::MappingStart { .. } => node = self.mapping(depth + 1)?,
            _ => match event.alias_id().and_then(|it| self.anchors.get(&it)) {
                Some((known, size)) => (node, self.size) = (known.clone(), self.size + size),
                None => return self.fail("an alias is inside its own anchor; move it out"),
            },
        }
        if self.size > MAX_SIZE || depth + node.height > MAX_DEPTH {
            return self.fail("the file is too large or too deep with its aliases replaced");
        }
        match &*tag {
            "!reset" | "!override" => {
                node.cleared = vec![Vec::new()];
                node.is_reset = tag == "!reset";
            }
            "!!binary" => return self.fail("`!!binary` is not supported; write the text"),
            _ => {}
        }
        if let Some(anchor) = event.anchor_id() {
            self.anchors.insert(anchor, (node.clone(), self.size - start));
        }
        Ok(Some(node))
    }

    fn mapping(&mut self, depth: usize) -> Result<Node, Error> {
        let mut node = Node::default();
        let mut map = Map::new();
        let mut seen = BTreeSet::new();
        while let Some(key) = self.node(depth, true)? {
            let Value::String(key) = key.value else { return self.fail("a key must be text") };
            if !seen.insert(key.clone()) && key != "<<" {
                return Err(Error::DuplicateKey { line: self.line, key });
            }
            let item = self.node(depth, false)?.unwrap_or_default();
            node.height = node.height.max(item.height + 1);
            if key == "<<" {
                node.cleared.extend(item.cleared);
                for other in super::compose::list(&item.value) {
                    let Value::Object(other) = other else { return self.fail("`<<` needs a map") };
                    other.iter().for_each(|(key, it)| _ = map.entry(key).or_insert(it.clone()));
                }
            } else {
                let paths = item.cleared.into_iter();
                node.cleared.extend(paths.map(|path| [vec![key.clone()], path].concat()));
                map.extend((!item.is_reset).then_some((key, item.value)));
            }
        }
        Ok(Node { value: map.into(), ..node })
    }
}

/// The text that a program gets for a scalar without quotes.
fn scalar(text: &str) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "True" | "TRUE" | "False" | "FALSE" => text.to_lowercase().into(),
        _ => number(text).or_else(|| time(text)).unwrap_or(text.to_owned()).into(),
    }
}

fn number(text: &str) -> Option<String> {
    text.starts_with(|it: char| it.is_ascii_digit() || "+-.".contains(it)).then_some(())?;
    let text = text.replace('_', "").to_lowercase();
    let digits = text.strip_prefix(['+', '-']).unwrap_or(&text);
    let prefixes = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)];
    let (digits, radix) =
        prefixes.iter().find_map(|it| Some((digits.strip_prefix(it.0)?, it.1)))?;
    if let Some(value) = u64::from_str_radix(digits, radix).ok().filter(|_| !digits.contains('+')) {
        return Some(format!("{}{value}", if text.starts_with('-') { "-" } else { "" }));
    }
    let value = text.parse::<f64>().ok().filter(|it| it.is_finite())?;
    let scientific = format!("{value:e}");
    let (mantissa, exponent) = scientific.split_once('e')?;
    Some(match exponent.parse::<i32>().ok()? {
        -4..6 => value.to_string(),
        exponent => format!("{mantissa}e{exponent:+03}"),
    })
}

fn time(text: &str) -> Option<String> {
    (text.find(|it: char| !it.is_ascii_digit()) == Some(4)).then_some(())?;
    let date = NaiveDate::parse_from_str(text, "%F").map(|it| it.and_time(NaiveTime::MIN));
    let time = match date.or(NaiveDateTime::parse_from_str(text, "%F %T%.f")) {
        Ok(time) => time.and_utc().fixed_offset(),
        Err(_) => DateTime::parse_from_rfc3339(text).ok().filter(|_| !text.contains(' '))?,
    };
    let fraction = time.format("%.f").to_string();
    let zone = time.format(if time.offset().local_minus_utc() == 0 { "%z UTC" } else { "%z %z" });
    Some(format!("{}{} {zone}", time.format("%F %T"), fraction.trim_end_matches('0')))
}
