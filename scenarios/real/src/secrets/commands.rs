//! Finds the secrets in commands and configuration texts.
//!
//! These are code, in which `key` or `token` usually names data. So the rules are stricter than those
//! for a variable, whose whole value is one setting.

use super::recognition::{
    is_among, is_named_secret, is_password_name, login_passwords, looks_random,
};

/// The programs that take a password after a single letter, with that option.
const SHORT_OPTIONS: [(&str, &str); 2] = [
    ("redis-cli valkey-cli", "-a"),
    ("mysql mariadb mysqladmin mariadb-admin mysqldump mongo mongosh", "-p"),
];

/// A secret, with the name that it goes by.
pub(super) type Found = (String, String);

/// The secrets in the words of a command.
pub(super) fn in_words(words: &[String]) -> Vec<Found> {
    let mut all = Vec::from_iter(words.iter().flat_map(|word| in_text(word)));
    for (position, word) in words.iter().enumerate() {
        let next = words.get(position + 1).filter(|_| word.starts_with('-'));
        let pair = word.split_once('=').or(next.map(|next| (word.as_str(), next.as_str())));
        let pair = pair.filter(|(name, value)| !name.contains(' ') && is_setting(name, value));
        all.extend(pair.map(|(name, value)| found(name, value)));
        if position > 0 && is_token(word) {
            all.push(found("ARGUMENT", word));
        }
    }
    all.extend(after_short_options(words.iter().map(String::as_str)));
    all
}

/// The secrets in a shell script, SQL, or a configuration file.
pub(super) fn in_text(text: &str) -> Vec<Found> {
    let is_inner = |it: char| it.is_ascii_alphanumeric() || "_-.".contains(it);
    let urls = text.split(['\'', '"']).filter(|it| it.contains("://") || it.contains("@tcp("));
    let logins = urls.flat_map(login_passwords).filter(|it| is_literal(it));
    let mut all = Vec::from_iter(logins.map(|it| found("PASSWORD", &it)));
    let (mut rest, mut before) = (text, "");
    while let Some(start) = rest.find(is_inner) {
        let length = rest[start..].find(|it| !is_inner(it)).unwrap_or(rest.len() - start);
        let (name, after) = rest[start..].split_at(length);
        let is_quoted = rest[..start].ends_with(['"', '\'']);
        let gap = after.strip_prefix(['"', '\'']).filter(|_| is_quoted).unwrap_or(after);
        let gap = gap.trim_start_matches([' ', '\t', ',']);
        let assigned = gap.strip_prefix(['=', ':']).map(|it| it.trim_start_matches([' ', '\t']));
        let value = value_at(assigned.unwrap_or(gap));
        let is_sql = is_among("password", name) || is_among("identified", before);
        let is_secret = match assigned {
            _ if name.starts_with('-') => is_setting(name, value),
            Some(_) => is_setting(name, value),
            None if is_sql => gap.starts_with('\''),
            None => {
                after.starts_with(' ')
                    && ["AUTH", "Bearer", "requirepass", "masterauth"].contains(&name)
            }
        };
        if is_secret && is_literal(value) {
            all.push(found(if is_sql { "PASSWORD" } else { name }, value));
        }
        (rest, before) = (after, name);
    }
    let words = text.split_whitespace().map(|it| it.trim_matches(['"', '\'', ';']));
    all.extend(after_short_options(words));
    all
}

fn found(name: &str, value: &str) -> Found {
    (name.trim_start_matches('-').to_owned(), value.to_owned())
}

/// A quoted text, or else a word.
fn value_at(text: &str) -> &str {
    match text.chars().next() {
        Some(quote @ ('"' | '\'')) => text[1..].split(quote).next(),
        _ => text.split(|it: char| it.is_whitespace() || "\"'`;&,)}\\".contains(it)).next(),
    }
    .unwrap_or_default()
}

/// False for a placeholder, an expression, an option and a path.
fn is_literal(value: &str) -> bool {
    let is_placeholder = value.starts_with(['$', '{', '%', '?', '-', '/', '.', '*']);
    !value.is_empty() && !is_placeholder && !value.ends_with(['(', '['])
}

fn is_token(word: &str) -> bool {
    word.starts_with(|it: char| it.is_ascii_alphanumeric())
        && word.chars().all(|it| it.is_ascii_alphanumeric() || "_-".contains(it))
        && word.trim_end_matches(char::is_numeric).contains(char::is_numeric)
        && looks_random(word)
}

fn is_setting(name: &str, value: &str) -> bool {
    let is_switch = ["--no-", "--skip-", "--with", "--use-"].iter().any(|it| name.starts_with(it));
    let is_token_name = name.starts_with('-') && name.contains("token") || name.contains("TOKEN");
    is_named_secret(name, value)
        && is_literal(value)
        && !is_switch
        && (is_password_name(name) || is_token_name || looks_random(value))
}

fn after_short_options<'a>(words: impl Iterator<Item = &'a str>) -> Vec<Found> {
    let (mut all, mut option, mut before) = (Vec::new(), None, "");
    for word in words {
        let program = word.rsplit('/').next().unwrap_or(word);
        option = SHORT_OPTIONS.iter().find(|it| is_among(it.0, program)).map(|it| it.1).or(option);
        let value =
            option.and_then(|it| if before == it { Some(word) } else { word.strip_prefix(it) });
        let value = value.map(|it| it.trim_matches(['"', '\''])).filter(|it| is_literal(it));
        all.extend(value.map(|it| found("PASSWORD", it)));
        option = option.filter(|_| !["&&", "||", "|"].contains(&word));
        before = word;
    }
    all
}
