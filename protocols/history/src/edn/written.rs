//! The fields of an event whose words matter as they are written, with their tags.

use super::tokens::{Token, first_form, tokens};
use crate::failures::is_unrelated;

/// Returns the tokens between the braces of an event.
fn inside(event: &str) -> Vec<Token<'_>> {
    let mut inner = Vec::with_capacity(32);
    inner.extend(tokens(event).skip_while(|token| token.text != "{").skip(1));
    inner.pop();
    inner
}

/// Returns the keys and values between the braces of a map.
fn entries<'a, 't>(mut rest: &'a [Token<'t>]) -> impl Iterator<Item = (&'t str, &'a [Token<'t>])> {
    std::iter::from_fn(move || {
        let (key, after) = rest.split_first()?;
        let (value, after) = first_form(after);
        rest = after;
        Some((key.text, value))
    })
}

fn get<'a, 't>(map: &'a [Token<'t>], wanted: &str) -> &'a [Token<'t>] {
    entries(map).find(|(key, _)| *key == wanted).map_or(&[], |(_, value)| value)
}

/// Returns the fields of an invocation that could name its lock, with those in its value.
pub(super) fn unread(event: &str) -> Vec<(String, String)> {
    let field = |prefix: &str, key: &str, form: &[Token<'_>]| {
        let words = form.iter().filter(|token| token.nesting() == 0 && token.text != "nil");
        let words = Vec::from_iter(words.map(|token| token.text.trim_matches([':', '"'])));
        (format!("{prefix}{}", key.trim_matches([':', '"'])), words.join(" "))
    };
    let mut fields = Vec::new();
    for (key, form) in entries(&inside(event)) {
        match (key, form) {
            (":type" | ":f" | ":process" | ":time" | ":index" | ":key" | ":lock", _) => {}
            (":value", [open, inner @ .., _]) if open.text == "{" => {
                fields.extend(entries(inner).map(|(key, form)| field("value.", key, form)));
            }
            _ => fields.push(field("", key, form)),
        }
    }
    fields
}

/// Returns true if a failure has an error that is not about who holds the lock.
pub(super) fn has_unrelated_error(event: &str) -> bool {
    let event = inside(event);
    let error = [get(&event, ":error"), get(&event, ":exception")].concat();
    is_unrelated(&String::from_iter(error.iter().map(|it| it.text).filter(|it| *it != "nil")))
}
