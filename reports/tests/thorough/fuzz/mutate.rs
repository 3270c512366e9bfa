//! Changes to valid inputs: of the values in them, so that they stay well-formed and many are still
//! accepted, and of their bytes.

use locklab_contract::text::parse_duration;
use locklab_scenarios::scenario::numbers;
use serde_json::{Map, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A stream of numbers that a seed names for ever (splitmix64).
pub(crate) struct Dice(pub(crate) u64);

impl Dice {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// A number below this one.
    fn below(&mut self, end: usize) -> usize {
        if end == 0 { 0 } else { (self.next() % end as u64) as usize }
    }

    fn pick<'a, T>(&mut self, from: &'a [T]) -> &'a T {
        &from[self.below(from.len())]
    }
}

/// Pieces that break readers: ends of ranges, other types, openings without an end, other
/// alphabets.
const WORDS: [&str; 40] = [
    "0",
    "-1",
    "1",
    "18446744073709551615",
    "18446744073709551616",
    "9223372036854775808",
    "-9223372036854775808",
    "1e999",
    "0.5",
    "NaN",
    "null",
    "true",
    "\"\"",
    "[]",
    "{}",
    "[[[[[[[[",
    "{\"a\":{\"a\":",
    "\"",
    "\\",
    "\\u0000",
    "\u{0}",
    "\u{feff}",
    "\u{1f980}",
    "held",
    "broken",
    "not-exercised",
    "ttl",
    "raft",
    "calm",
    "mutual-exclusion",
    "locklab/report/2",
    "584942y",
    "0s",
    "100y",
    "1ns",
    "-5s",
    "[[fault]]",
    "[expect.ttl]",
    "server 4294967295",
    "heal",
];

/// Durations from nothing to more than a reader takes.
const DURATIONS: [&str; 12] =
    ["0s", "1ns", "1us", "1ms", "20ms", "1s", "7s", "1m", "1h", "30days", "100years", "101years"];

/// The way in which the values of a text are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Syntax {
    Json,
    /// One JSON value a line.
    JsonLines,
    Toml,
    /// None that is known here: only bytes are changed.
    Other,
}

impl Syntax {
    fn of(text: &[u8]) -> Self {
        let all = [Self::Json, Self::JsonLines, Self::Toml];
        all.into_iter().find(|syntax| syntax.read(text).is_some()).unwrap_or(Self::Other)
    }

    fn read(self, text: &[u8]) -> Option<Value> {
        let text = std::str::from_utf8(text).ok()?;
        match self {
            Self::Json => serde_json::from_str(text).ok(),
            Self::JsonLines => {
                let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).ok());
                lines.collect::<Option<Vec<Value>>>().map(Value::Array)
            }
            Self::Toml => toml::from_str(text).ok(),
            Self::Other => None,
        }
    }

    fn write(self, value: &Value) -> Option<String> {
        match (self, value) {
            (Self::JsonLines, Value::Array(lines)) => {
                Some(lines.iter().map(|line| format!("{line}\n")).collect())
            }
            (Self::Json | Self::JsonLines, _) => Some(value.to_string()),
            (Self::Toml, _) => toml::to_string(value).ok(),
            (Self::Other, _) => None,
        }
    }
}

/// Valid inputs of one kind, from which others are made.
pub(crate) struct Samples {
    inputs: Vec<Vec<u8>>,
    syntax: Syntax,
    /// The values that stand in them under each key. Those of a list stand under `KEY[]`.
    values: BTreeMap<String, Vec<Value>>,
    /// Numbers at which something changes: small ones, the bounds of scenario files, and the ends of
    /// the ranges of machines.
    ends: Vec<u64>,
}

impl Samples {
    /// These inputs.
    pub(crate) fn new(inputs: Vec<Vec<u8>>) -> Self {
        let syntax = Syntax::of(&inputs[0]);
        let mut seen: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for value in inputs.iter().filter_map(|input| syntax.read(input)) {
            collect("", &value, &mut seen);
        }
        let parsed = |text: &String| serde_json::from_str(text).expect("it was written as JSON");
        let values = seen.iter().map(|(key, all)| (key.clone(), all.iter().map(parsed).collect()));
        let bounds = numbers().flat_map(|number| {
            [number.min.saturating_sub(1), number.min, number.max, number.max + 1]
        });
        let machine = [2, 19, 20, 21, u64::from(u32::MAX), 1 << 32, 1 << 62, 1 << 63, u64::MAX];
        let ends = bounds.chain(machine).collect();
        Self { values: values.collect(), inputs, syntax, ends }
    }

    /// Returns the inputs as they are.
    pub(crate) fn inputs(&self) -> &[Vec<u8>] {
        &self.inputs
    }

    /// One of the inputs, changed in one to six places: of ten, some seven by its values.
    pub(crate) fn changed(&self, dice: &mut Dice) -> Vec<u8> {
        let mut input = dice.pick(&self.inputs).clone();
        let places = 1 + dice.below(6);
        if dice.below(10) < 7
            && let Some(mut value) = self.syntax.read(&input)
        {
            for _ in 0..places {
                self.change("", &mut value, dice);
            }
            if let Some(text) = self.syntax.write(&value) {
                return text.into_bytes();
            }
        }
        for _ in 0..places {
            self.change_bytes(&mut input, dice);
        }
        input
    }

    /// Something somewhere in a value becomes something else.
    fn change(&self, key: &str, value: &mut Value, dice: &mut Dice) {
        let goes_deeper = dice.below(8) > 0;
        match value {
            Value::Array(list) if goes_deeper && !list.is_empty() => {
                let (key, at) = (format!("{key}[]"), dice.below(list.len()));
                match dice.below(12) {
                    0 => drop(list.remove(at)),
                    1 => list.push(list[at].clone()),
                    2 => list.swap(at, 0),
                    3 => list.extend(self.known(&key, dice).cloned()),
                    _ => self.change(&key, &mut list[at], dice),
                }
            }
            Value::Object(fields) if goes_deeper && !fields.is_empty() => {
                self.change_fields(key, fields, dice);
            }
            _ => *value = self.other(key, value, dice),
        }
    }

    fn change_fields(&self, key: &str, fields: &mut Map<String, Value>, dice: &mut Dice) {
        let keys: Vec<String> = fields.keys().cloned().collect();
        let field = dice.pick(&keys).clone();
        match dice.below(16) {
            0 => drop(fields.remove(&field)),
            1 => {
                let value = fields.remove(&field).unwrap_or_default();
                fields.insert((*dice.pick(&WORDS)).to_owned(), value);
            }
            // A field that another one of its kind has.
            2..=4 => {
                let Some(Value::Object(others)) = self.known(key, dice) else { return };
                let others: Vec<_> = others.iter().collect();
                if !others.is_empty() {
                    let (other, value) = *dice.pick(&others);
                    fields.insert(other.clone(), value.clone());
                }
            }
            _ => self.change(&field, fields.entry(&field).or_insert(Value::Null), dice),
        }
    }

    /// A value that stands under a key in some input.
    fn known(&self, key: &str, dice: &mut Dice) -> Option<&Value> {
        self.values.get(key).map(|all| dice.pick(all))
    }

    /// A value in the place of this one: mostly of the same kind, sometimes a hostile one.
    fn other(&self, key: &str, value: &Value, dice: &mut Dice) -> Value {
        match (dice.below(12), value) {
            (0..5, _) => self.known(key, dice).unwrap_or(value).clone(),
            (5..10, Value::Number(number)) => {
                let number = number.as_u64().unwrap_or(7);
                match dice.below(5) {
                    0 => number.wrapping_add(1).into(),
                    1 => number.wrapping_sub(1).into(),
                    2 => number.wrapping_mul(2).into(),
                    3 => (number / 2).into(),
                    _ => (*dice.pick(&self.ends)).into(),
                }
            }
            (5..10, Value::String(text)) => match parse_duration(text) {
                Ok(duration) => other_duration(duration, dice).into(),
                Err(_) => (*dice.pick(&WORDS)).into(),
            },
            (5..10, Value::Bool(flag)) => (!flag).into(),
            _ => match dice.below(6) {
                0 => Value::Null,
                1 => true.into(),
                2 => (*dice.pick(&self.ends)).into(),
                3 => Value::Array(vec![value.clone(), value.clone()]),
                4 => Value::Object(Map::from_iter([("a".to_owned(), value.clone())])),
                _ => (*dice.pick(&WORDS)).into(),
            },
        }
    }

    fn change_bytes(&self, bytes: &mut Vec<u8>, dice: &mut Dice) {
        let at = dice.below(bytes.len() + 1);
        let end = (at + 1 + dice.below(24)).min(bytes.len());
        match dice.below(8) {
            0 => bytes.truncate(at),
            1 => drop(bytes.drain(at..end)),
            2 if at < bytes.len() => bytes[at] ^= 1 << dice.below(8),
            3 => drop(bytes.splice(at..at, dice.pick(&WORDS).bytes())),
            4 => drop(bytes.splice(at..end, dice.pick(&WORDS).bytes())),
            5 => {
                let again = bytes[at..end].to_vec();
                bytes.splice(at..at, again);
            }
            6 => {
                let other = dice.pick(&self.inputs);
                let from = dice.below(other.len() + 1);
                let to = (from + dice.below(200)).min(other.len());
                bytes.splice(at..at, other[from..to].to_vec());
            }
            _ => line(bytes, dice),
        }
    }
}

/// Notes the values under each key of a value that stands under this one.
fn collect(key: &str, value: &Value, seen: &mut BTreeMap<String, BTreeSet<String>>) {
    seen.entry(key.to_owned()).or_default().insert(value.to_string());
    match value {
        Value::Array(list) => {
            let key = format!("{key}[]");
            list.iter().for_each(|value| collect(&key, value, seen));
        }
        Value::Object(fields) => {
            fields.iter().for_each(|(key, value)| collect(key, value, seen));
        }
        _ => {}
    }
}

fn other_duration(duration: Duration, dice: &mut Dice) -> String {
    let other = match dice.below(5) {
        0 => duration * 2,
        1 => duration / 2,
        2 => duration + Duration::from_nanos(1),
        3 => duration.saturating_sub(Duration::from_nanos(1)),
        _ => return (*dice.pick(&DURATIONS)).to_owned(),
    };
    // In nanoseconds, as humantime writes them, any duration is a whole number.
    format!("{}ns", other.as_nanos())
}

/// A line taken out, doubled, or its value changed.
fn line(bytes: &mut Vec<u8>, dice: &mut Dice) {
    let text = String::from_utf8_lossy(bytes).into_owned();
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    let at = dice.below(lines.len());
    let Some(line) = lines.get(at).cloned() else { return };
    match (dice.below(3), line.split_once(" = ")) {
        (0, _) => drop(lines.remove(at)),
        (1, _) => lines.insert(at, line),
        (_, Some((key, _))) => lines[at] = format!("{key} = {}", dice.pick(&WORDS)),
        (_, None) => lines.swap(at, 0),
    }
    *bytes = lines.join("\n").into_bytes();
}
