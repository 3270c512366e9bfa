//! The ways in which a program can write a secret.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};

/// The start of a secret is masked if it has this many characters, or fewer before an ellipsis.
const LONG_START: usize = 12;
const SHORT_START: usize = 6;

const NAMED: [(char, &str); 12] = [
    (' ', "+"),
    ('\n', "\\n"),
    ('\r', "\\r"),
    ('\t', "\\t"),
    ('\'', "''"),
    ('\'', "&#39;"),
    ('\'', "&#x27;"),
    ('"', "\"\""),
    ('"', "&quot;"),
    ('&', "&amp;"),
    ('<', "&lt;"),
    ('>', "&gt;"),
];

/// Its hexadecimal form, and the Base64 characters that it alone determines at each offset.
pub(super) fn encoded(secret: &str) -> Vec<String> {
    let mut all = vec![String::from_iter(secret.bytes().map(|it| format!("{it:02x}")))];
    for offset in 0..3_usize {
        let bytes = [&[0; 2][..offset], secret.as_bytes()].concat();
        let own = (offset * 8).div_ceil(6)..bytes.len() * 8 / 6;
        all.extend(
            [STANDARD_NO_PAD, URL_SAFE_NO_PAD].map(|it| it.encode(&bytes)[own.clone()].to_owned()),
        );
    }
    all
}

/// The first two bytes of each spelling of a secret.
pub(super) fn first_pairs(secret: &str) -> Vec<[u8; 2]> {
    let with_any = |first| (0..=u8::MAX).map(move |second| [first, second]);
    match *secret.as_bytes() {
        [first, second, ..] if first.is_ascii_alphanumeric() => {
            let seconds = [second, b'%', b'\\', b'&', b'+'].map(|it| [first, it]);
            seconds.into_iter().chain([[b'%', b'0' + (first >> 4)]]).collect()
        }
        _ => secret.bytes().take(1).chain(*b"%\\&").flat_map(with_any).collect(),
    }
}

/// The length of the secret with which a text begins. Any of its characters may be escaped as in a
/// URL, JSON, SQL or HTML, and its end may have been cut off.
pub(super) fn length_at_start(text: &str, secret: &str) -> Option<usize> {
    if text.starts_with(secret) {
        return Some(secret.len());
    }
    let mut ends = vec![0];
    for (count, sign) in secret.chars().enumerate() {
        let after = |&at: &usize| lengths(&text[at..], sign).into_iter().map(move |it| at + it);
        let mut next = Vec::from_iter(ends.iter().flat_map(after));
        if next.is_empty() {
            let is_cut = |end: &usize| ["..", "…"].iter().any(|it| text[*end..].starts_with(it));
            return ends
                .pop()
                .filter(|it| count >= LONG_START || count >= SHORT_START && is_cut(it));
        }
        next.sort_unstable();
        next.dedup();
        ends = next;
    }
    ends.pop()
}

/// The length of each spelling of a character with which a text begins.
fn lengths(text: &str, sign: char) -> Vec<usize> {
    let mut all = Vec::from_iter(text.starts_with(sign).then(|| sign.len_utf8()));
    if sign.is_ascii_alphanumeric() && !text.starts_with('%') {
        return all;
    }
    let bytes =
        |start| String::from_iter(sign.to_string().bytes().map(|it| format!("{start}{it:02x}")));
    let mut forms = Vec::from_iter(NAMED.iter().filter(|it| it.0 == sign).map(|it| it.1.into()));
    if text.starts_with('%') {
        forms.extend([bytes("%"), bytes("%25")]);
    } else if text.starts_with('\\') {
        let units =
            sign.encode_utf16(&mut [0; 2]).iter().map(|it| format!("\\u{it:04x}")).collect();
        forms.extend([bytes("\\x"), units, format!("\\{sign}"), format!("\\\\\\{sign}")]);
        // JSON is often nested in JSON.
        forms.extend(Vec::from_iter(forms.iter().map(|it| it.replace('\\', "\\\\"))));
    }
    let begins =
        |it: &&String| text.get(..it.len()).is_some_and(|own| own.eq_ignore_ascii_case(it));
    all.extend(forms.iter().filter(begins).map(String::len));
    all
}
