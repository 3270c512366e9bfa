//! Tells a secret from an ordinary value, by its name and by its looks.

use percent_encoding::percent_decode_str;

/// A name is that of a secret if it contains one of the first, or has one of the second as a word.
const SECRET_STEMS: &str = "secret password passwd passphrase token credential bearer apikey \
                            accesskey privatekey authorization requirepass";
const SECRET_WORDS: &str = "key keys pass pw pwd auth salt pepper pin pat jwt hmac cookie sig \
                            signature private license creds";

/// A name that ends with one of these is a setting about a secret, as `TOKEN_TTL` is.
const SETTINGS: &str = "ttl timeout lifetime expiry seconds minutes ms length size count limit \
                        enabled mode type method algorithm name prefix file path dir sock url uri \
                        endpoint host port user username table queue";

/// Before `key`, these name data.
const DATA: &str =
    "lock lease leader cache queue job jobs counter routing partition sort idempotency";

const SWITCHES: &str = "true false yes no on off none null";

/// The passwords of tutorials, which are also words of protocols and reports.
const USUAL_PASSWORDS: &str = "password secret postgres postgresql mariadb rabbitmq default example \
                               testing development";

const MIN_LENGTH: usize = 6;
const MIN_RANDOM: usize = 8;

/// No word is longer.
const MAX_WORD: usize = 20;

fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it.eq_ignore_ascii_case(word))
}

fn words(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty())
}

fn is_secret_name(name: &str) -> bool {
    let lower = name.to_lowercase();
    let words = Vec::from_iter(words(&lower).map(|it| it.trim_end_matches(char::is_numeric)));
    match words[..] {
        [.., last] if is_among(SETTINGS, last) || name == "PWD" => false,
        _ if SECRET_STEMS.split(' ').any(|it| lower.contains(it)) => true,
        [.., kind, "key"] if is_among(DATA, kind) => false,
        _ => words.iter().any(|it| is_among(SECRET_WORDS, it)) || name.ends_with("Key"),
    }
}

/// Whether a text has a long part that is neither a number nor a word such as `sendMail2`.
fn looks_random(text: &str) -> bool {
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

fn is_named_secret(name: &str, value: &str) -> bool {
    is_secret_name(name) && value.len() > 2 && !is_among(SWITCHES, value)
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

/// The secrets in URLs, connection strings, options and JSON.
pub(super) fn inner_secrets(value: &str) -> Vec<String> {
    let logins = value.split("://").flat_map(str::split_whitespace);
    let mut all =
        Vec::from_iter(logins.filter_map(|it| Some(it.rsplit_once('@')?.0.split_once(':')?.1)));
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
    all.retain(|it| !it.is_empty());
    let decoded = all.iter().map(|it| percent_decode_str(it).decode_utf8_lossy().into_owned());
    decoded.collect()
}

/// Whether masking a secret everywhere would garble other text, and so give it away.
pub(super) fn is_word(secret: &str) -> bool {
    secret.len() < MIN_LENGTH
        || is_among(USUAL_PASSWORDS, secret)
        || secret.len() < MIN_RANDOM && secret.parse::<f64>().is_ok()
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
