//! Tells a secret from an ordinary value, by its name and by its looks.

use percent_encoding::percent_decode_str;

/// A name is that of a secret if it contains one of the first, or has one of the second as a word.
const SECRET_STEMS: &str = "token credential bearer accesskey privatekey authorization";
const SECRET_WORDS: &str = "key keys pass pw pwd auth salt pepper pin pat jwt hmac cookie sig \
                            signature private license creds";

/// A name that ends with one of these is a setting about a secret, as `TOKEN_TTL` is.
const SETTINGS: &str = "ttl timeout lifetime expiry seconds minutes ms length size count limit \
                        enabled mode type method algorithm name prefix file path dir sock url uri \
                        endpoint host port user username table queue";

/// Before `key`, these name data.
const DATA: &str =
    "lock lease leader cache queue job jobs counter routing partition sort idempotency";

const SWITCHES: &str = "true false yes no on off none null 0 1";

/// The passwords of tutorials, which are also words of protocols and reports.
const USUAL_PASSWORDS: &str = "password secret postgres postgresql mariadb rabbitmq default example \
                               testing development test pass user root admin guest local dev app \
                               redis mysql lock locks lease run";

/// Unlike `key` or `token`, these never name data.
const PASSWORD_STEMS: &str =
    "secret password passwd passphrase passcode apikey requirepass masterauth";

/// A shorter secret could be a part of a word, unless it mixes letters with other characters.
const MIN_LENGTH: usize = 6;
const MIN_MIXED: usize = 4;
const MIN_RANDOM: usize = 8;

/// No word is longer.
const MAX_WORD: usize = 20;

pub(super) fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it.eq_ignore_ascii_case(word))
}

fn words(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty())
}

pub(super) fn is_password_name(name: &str) -> bool {
    let lower = name.to_lowercase();
    let last = words(&lower).next_back().unwrap_or_default().trim_end_matches(char::is_numeric);
    PASSWORD_STEMS.split(' ').any(|it| lower.replace(['-', '_'], "").contains(it))
        || ["pass", "pwd", "pw"].iter().any(|it| last.ends_with(it))
            && !is_among("bypass compass", last)
}

fn is_secret_name(name: &str) -> bool {
    let lower = name.to_lowercase();
    let words = Vec::from_iter(words(&lower).map(|it| it.trim_end_matches(char::is_numeric)));
    match words[..] {
        [.., last] if is_among(SETTINGS, last) || name == "PWD" => false,
        _ if is_password_name(name) => true,
        _ if SECRET_STEMS.split(' ').any(|it| lower.contains(it)) => true,
        [.., kind, "key"] if is_among(DATA, kind) => false,
        _ => words.iter().any(|it| is_among(SECRET_WORDS, it)) || name.ends_with("Key"),
    }
}

/// Whether a text has a long part that is neither a number nor a word such as `sendMail2`.
pub(super) fn looks_random(text: &str) -> bool {
    words(text).filter(|it| it.len() >= MIN_RANDOM).any(|word| {
        let letters = word.trim_end_matches(char::is_numeric).as_bytes();
        let is_mixed = letters.iter().any(u8::is_ascii_lowercase)
            && letters.windows(2).any(|pair| pair.iter().all(u8::is_ascii_uppercase));
        is_mixed
            || word.len() > MAX_WORD
            || letters.iter().any(u8::is_ascii_digit)
                && !is_among("ms s m h", word.trim_start_matches(char::is_numeric))
            || !letters.is_empty() && word.len() - letters.len() > 2
    })
}

pub(super) fn is_named_secret(name: &str, value: &str) -> bool {
    let least = if is_password_name(name) { 1 } else { 3 };
    is_secret_name(name) && value.len() >= least && !is_among(SWITCHES, value)
}

/// The whole value if it is a secret, and otherwise the secrets in it.
pub fn secret_parts(name: &str, value: &str) -> Vec<String> {
    let is_path = value.starts_with(['/', '.'])
        && std::path::Path::new(value.split(':').next().unwrap_or(value)).exists();
    let is_compound = value.contains("://") || value.contains([' ', '"', ';']);
    if is_path {
        Vec::new()
    } else if is_named_secret(name, value) || !is_compound && looks_random(value) {
        vec![value.to_owned()]
    } else {
        inner_secrets(value)
    }
}

fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// The passwords in `USER:PASSWORD@HOST`.
pub(super) fn login_passwords(text: &str) -> impl Iterator<Item = String> {
    let logins = text.split("://").flat_map(str::split_whitespace);
    logins.filter_map(|it| Some(decoded(it.rsplit_once('@')?.0.split_once(':')?.1)))
}

/// The secrets in URLs, connection strings, options and JSON.
pub(super) fn inner_secrets(value: &str) -> Vec<String> {
    let mut all = Vec::new();
    let fields = value.split(|it: char| it.is_whitespace() || "\"',;&?{}".contains(it));
    let mut before = "";
    for field in fields.filter(|it| !["", ":", "="].contains(it)) {
        let (name, own) = field.split_once('=').unwrap_or((before, field));
        let is_prose = !field.contains('=') && !value.contains(['"', '\'', ':', '-']);
        if is_named_secret(name, own) && (!is_prose || name == "Bearer") {
            all.push(own);
        }
        all.extend(field.split([':', '/', '@', '=']).filter(|it| looks_random(it)));
        before = if field.trim_end_matches('=').contains(['=', '/']) { "" } else { field };
    }
    let in_commands = super::commands::in_text(value).into_iter().map(|it| it.1);
    let all = login_passwords(value).chain(all.into_iter().map(decoded)).chain(in_commands);
    all.filter(|it| !it.is_empty()).collect()
}

pub(super) fn is_usual(secret: &str) -> bool {
    is_among(USUAL_PASSWORDS, secret)
}

/// Whether masking a secret inside other words would garble them, and so give it away.
pub(super) fn is_word(secret: &str) -> bool {
    let least = if secret.chars().all(char::is_alphabetic) { MIN_LENGTH } else { MIN_MIXED };
    secret.len() < least || secret.len() < MIN_RANDOM && secret.parse::<f64>().is_ok()
}

/// Whether a word between two texts is not a part of a longer word or number.
pub(super) fn is_whole(before: &str, word: &str, after: &str) -> bool {
    let start = before.trim_end_matches(char::is_alphanumeric);
    // It may follow an escape such as `\n` or `%20`, or the option `-p`.
    let is_first = match (start.chars().next_back(), before.len() - start.len()) {
        (_, 0) | (Some('\\'), 1) | (Some('%'), 2) => true,
        _ => before.ends_with(" -p"),
    };
    let is_fraction = word.starts_with(char::is_numeric)
        && (before.strip_suffix('.').is_some_and(|it| it.ends_with(char::is_numeric))
            || after.strip_prefix('.').is_some_and(|it| it.starts_with(char::is_numeric)));
    is_first && !after.starts_with(char::is_alphanumeric) && !is_fraction
}

/// Whether the word between two texts is a password, as in `:WORD@`, `token=WORD` or `AUTH user WORD`.
pub(super) fn is_place_of_password(before: &str, after: &str) -> bool {
    let is_inner = |it: char| it.is_alphanumeric() || it == '_';
    let mut earlier = before.rsplit(|it| !is_inner(it)).filter(|it| !it.is_empty());
    let (last, second_last) = (earlier.next().unwrap_or(""), earlier.next().unwrap_or(""));
    !before.ends_with(is_inner)
        && !after.starts_with(is_inner)
        && (before.ends_with(':') && after.starts_with('@')
            || is_secret_name(last)
            || is_among("auth identified", second_last))
}

/// Whether the word between two texts names something else, as in `WORD://`, `@WORD` or `database WORD`.
pub(super) fn is_place_of_name(before: &str, after: &str) -> bool {
    let last = words(before).next_back().unwrap_or_default();
    after.starts_with("://")
        || before.ends_with(['@', '/'])
        || is_among("user role database dbname host from into update table join", last)
}
