//! Decodes RESP2 and RESP3 (<https://redis.io/docs/latest/develop/reference/protocol-spec/>).

use super::Sender;

/// Values nested deeper than this are not decoded.
const MAX_DEPTH: usize = 8;

/// Renders the commands or replies of one write. Returns `None` unless all of them are complete.
pub(super) fn render(sender: Sender, mut bytes: &[u8]) -> Option<String> {
    let mut messages = Vec::new();
    while !bytes.is_empty() {
        let message = value(&mut bytes, 0)?;
        // A command is an array of words.
        let command = message.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
        let command = command.filter(|_| sender == Sender::Client).map(str::to_owned);
        messages.push(command.unwrap_or(message));
    }
    Some(messages.join("; "))
}

/// Consumes and renders one value.
fn value(bytes: &mut &[u8], depth: usize) -> Option<String> {
    let end = bytes.windows(2).position(|pair| pair == b"\r\n")?;
    let (kind, line) = bytes[..end].split_first()?;
    let line = String::from_utf8_lossy(line).into_owned();
    *bytes = &bytes[end + 2..];
    match kind {
        b'+' | b':' | b',' | b'(' | b'#' => Some(line),
        b'-' => Some(format!("(error) {line}")),
        b'_' => Some("(nil)".to_owned()),
        b'$' | b'*' if line == "-1" => Some("(nil)".to_owned()),
        b'$' | b'=' | b'!' => {
            let (text, rest) = bytes.split_at_checked(line.parse().ok()?)?;
            *bytes = rest.strip_prefix(b"\r\n")?;
            Some(String::from_utf8_lossy(text).into_owned())
        }
        b'*' | b'~' | b'>' | b'%' if depth < MAX_DEPTH => {
            let per_entry = if *kind == b'%' { 2 } else { 1 };
            let count = line.parse::<usize>().ok()?.checked_mul(per_entry)?;
            let items: Option<Vec<String>> = (0..count).map(|_| value(bytes, depth + 1)).collect();
            Some(format!("[{}]", items?.join(" ")))
        }
        _ => None,
    }
}
