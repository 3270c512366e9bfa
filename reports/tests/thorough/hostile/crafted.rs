//! Records as a stranger would craft them.

use serde_json::Value;
use std::collections::BTreeSet;

/// Something for everybody who takes text for more than text: terminals, browsers, Markdown, shells.
pub(super) const HOSTILE: &str = "\u{1b}[2J\u{202e}\u{9b}\n# @evil GH-1 #1 https://evil.example \
     www.evil.example ``` | '\"> <img src=x onerror=globalThis.hacked=1> </script> \
     <script>globalThis.hacked=1</script> <!-- --> %2F/% ${1} javascript:globalThis.hacked=1//";

/// The record with something hostile before each of its texts, but for those that are `kept`, and those
/// that its reader holds against a list. Equal texts stay equal, so that what belongs together does.
pub(super) fn crafted(record: &str, kept: &[&str], is_read: &dyn Fn(&str) -> bool) -> String {
    let record: Value = serde_json::from_str(record).expect("JSON");
    let mut texts = BTreeSet::new();
    collect(&record, &mut texts);
    let texts = texts.into_iter().filter(|text| !kept.contains(text));
    // No list has a sentence in it.
    let (words, sentences): (Vec<&str>, Vec<&str>) = texts.partition(|text| !text.contains(' '));
    let free = [free(&record, &words, is_read), sentences].concat();
    assert!(free.len() > 5, "only {free:?} may be anything");
    let crafted = with(&record, &free);
    assert!(is_read(&crafted), "what may be anything alone may be so together");
    crafted
}

/// Those of some texts that may be anything.
fn free<'a>(record: &Value, texts: &[&'a str], is_read: &dyn Fn(&str) -> bool) -> Vec<&'a str> {
    if texts.is_empty() || is_read(&with(record, texts)) {
        return texts.to_vec();
    }
    let (one, other) = texts.split_at(texts.len() / 2);
    if one.is_empty() {
        return Vec::new();
    }
    [free(record, one, is_read), free(record, other, is_read)].concat()
}

/// The record with each of its numbers as large as its reader lets it be: those of one field together.
pub(super) fn extreme(record: &str, is_read: &dyn Fn(&str) -> bool) -> String {
    let mut record: Value = serde_json::from_str(record).expect("JSON");
    let mut fields = BTreeSet::new();
    numbers(&mut record, "", &mut |field, _| {
        fields.insert(field.to_owned());
    });
    let mut changed = 0;
    for field in &fields {
        for most in [u64::MAX, u64::MAX / 2, u32::MAX.into(), 1_000_000] {
            let mut larger = record.clone();
            let set = &mut |at: &str, number: &mut Value| {
                if at == field {
                    *number = most.into();
                }
            };
            numbers(&mut larger, "", set);
            if is_read(&larger.to_string()) {
                (record, changed) = (larger, changed + 1);
                break;
            }
        }
    }
    assert!(changed > 5, "only {changed} of {fields:?} may be anything");
    record.to_string()
}

/// Shows each number with the name of its field.
fn numbers(value: &mut Value, field: &str, see: &mut dyn FnMut(&str, &mut Value)) {
    match value {
        Value::Number(_) => see(field, value),
        Value::Array(values) if values.iter().all(Value::is_number) && values.len() < 8 => {
            let places = values.iter_mut().enumerate();
            places.for_each(|(place, value)| numbers(value, &format!("{field}.{place}"), see));
        }
        Value::Array(values) => values.iter_mut().for_each(|value| numbers(value, field, see)),
        Value::Object(fields) => {
            fields
                .iter_mut()
                .for_each(|(name, value)| numbers(value, &format!("{field}.{name}"), see));
        }
        _ => {}
    }
}

fn collect<'a>(value: &'a Value, texts: &mut BTreeSet<&'a str>) {
    match value {
        Value::String(text) => {
            texts.insert(text);
        }
        Value::Array(values) => values.iter().for_each(|value| collect(value, texts)),
        Value::Object(fields) => fields.values().for_each(|value| collect(value, texts)),
        _ => {}
    }
}

/// The record with these of its texts made hostile.
fn with(record: &Value, texts: &[&str]) -> String {
    fn change(value: &mut Value, texts: &BTreeSet<&str>) {
        match value {
            Value::String(text) if texts.contains(text.as_str()) => text.insert_str(0, HOSTILE),
            Value::Array(values) => values.iter_mut().for_each(|value| change(value, texts)),
            Value::Object(fields) => fields.values_mut().for_each(|value| change(value, texts)),
            _ => {}
        }
    }
    let mut record = record.clone();
    change(&mut record, &texts.iter().copied().collect());
    record.to_string()
}
