//! Finds the secrets that a setting spells out, for a caller that must not copy them.

use super::recognition::{
    is_named_secret, is_place_of_name, is_place_of_password, is_usual, is_whole, is_word,
    looks_random, secret_parts,
};
use super::{commands, spellings};

/// One line of a secret, as a setting spells it.
#[derive(Clone, PartialEq, Eq)]
pub struct Literal {
    /// A name for its variable.
    pub name: String,
    /// Its text.
    pub value: String,
    /// Whether neither a name nor its place says that it is a secret.
    pub only_looks_random: bool,
}

/// The secrets in the value of the variable with this name, or else in the words of a command.
pub fn literals(name: Option<&str>, words: &[String]) -> Vec<Literal> {
    let text = words.join(" ");
    let placed = commands::in_words(words);
    let found = match name {
        None => placed.clone(),
        Some(name) => Vec::from_iter(secret_parts(name, &text).into_iter().map(|value| {
            let stated = placed.iter().find(|it| it.1 == value && value != text);
            (stated.map_or(name, |it| &it.0).to_owned(), value)
        })),
    };
    let mut all = Vec::new();
    for (name, value) in found {
        let only_looks_random = looks_random(&value) && !is_named_secret(&name, &value);
        let name = name.to_uppercase().replace(|it: char| !it.is_ascii_alphanumeric(), "_");
        let name = if name.starts_with(char::is_alphabetic) { name } else { format!("V{name}") };
        for line in value.lines().map(str::trim).filter(|it| !it.is_empty()) {
            // In a URL, it may be encoded.
            let encoded = || {
                let mut rests = text.char_indices().map(|(at, _)| &text[at..]);
                rests.find_map(|it| Some(&it[..spellings::length_at_start(it, line)?]))
            };
            let value = if text.contains(line) { line } else { encoded().unwrap_or(line) };
            all.push(Literal { name: name.clone(), value: value.to_owned(), only_looks_random });
        }
    }
    all
}

impl Literal {
    /// Whether another setting may have the same text in another sense.
    pub fn may_be_name(&self) -> bool {
        let is_plain = self.value.chars().all(|it| it.is_lowercase() || "-_".contains(it));
        is_plain || is_word(&self.value) || is_usual(&self.value)
    }

    /// Where a text has it, with the usual places of a password first.
    pub fn places(&self, text: &str) -> Vec<usize> {
        let mut all = Vec::new();
        for (at, value) in text.match_indices(&self.value) {
            let (before, after) = (&text[..at], &text[at + value.len()..]);
            let is_certain = is_place_of_password(before, after);
            if is_certain
                || !self.may_be_name()
                || is_whole(before, value, after) && !is_place_of_name(before, after)
            {
                all.push((!is_certain, at));
            }
        }
        all.sort_unstable();
        all.into_iter().map(|it| it.1).collect()
    }
}
