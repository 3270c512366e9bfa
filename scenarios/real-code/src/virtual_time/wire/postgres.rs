//! Decodes the PostgreSQL frontend/backend protocol
//! (<https://www.postgresql.org/docs/current/protocol-message-formats.html>).
//!
//! Statements, parameters, rows and errors are shown. Bookkeeping messages are omitted.

use super::Sender;

/// Renders the messages of one write. Returns `None` unless all of them are complete.
pub(super) fn render(sender: Sender, bytes: &[u8]) -> Option<String> {
    match (sender, bytes) {
        (Sender::Client, [0, ..]) => return startup(bytes),
        (Sender::Server, b"N") => return Some("no encryption".to_owned()),
        _ => {}
    }
    let (mut input, mut parts) = (Reader(bytes), Vec::new());
    while !input.0.is_empty() {
        let kind = input.take(1)?[0];
        let length = usize::try_from(input.int32()?).ok()?.checked_sub(4)?;
        parts.push(message(sender, kind, Reader(input.take(length)?))?);
    }
    parts.retain(|part| !part.is_empty());
    Some(if parts.is_empty() { "(protocol control)".to_owned() } else { parts.join("; ") })
}

/// Renders the first message of a connection, which has no type byte.
pub(super) fn startup(bytes: &[u8]) -> Option<String> {
    let mut input = Reader(bytes);
    if usize::try_from(input.int32()?) != Ok(bytes.len()) {
        return None;
    }
    match (input.int16()?, input.int16()?) {
        (3, _) => Some(format!("startup {}", String::from_utf8_lossy(input.0))),
        (1234, 5678) => Some("cancel request".to_owned()),
        (1234, 5679 | 5680) => Some("encryption request".to_owned()),
        _ => None,
    }
}

/// Renders one message, as an empty string if it is bookkeeping.
fn message(sender: Sender, kind: u8, mut body: Reader<'_>) -> Option<String> {
    Some(match (sender, kind) {
        (Sender::Client, b'Q') | (Sender::Server, b'C') => body.string()?,
        (Sender::Client, b'P') => {
            let _statement_name = body.string()?;
            body.string()?
        }
        (Sender::Client, b'B') => {
            let _portal_and_statement = (body.string()?, body.string()?);
            let formats: Option<Vec<i16>> = (0..body.int16()?).map(|_| body.int16()).collect();
            body.values(&formats?)?
        }
        (Sender::Client, b'X') => "terminate".to_owned(),
        (Sender::Server, b'R') => "authentication".to_owned(),
        (Sender::Server, b'D') => format!("row {}", body.values(&[])?),
        (Sender::Server, b'E' | b'N') => {
            let fields = body.0.split(|byte| *byte == 0).filter_map(<[u8]>::split_first);
            // Severity, SQLSTATE code and message.
            let shown = fields.filter(|(field, _)| b"SCM".contains(field));
            shown.map(|(_, text)| String::from_utf8_lossy(text)).collect::<Vec<_>>().join(" ")
        }
        _ => String::new(),
    })
}

/// The unread part of a message.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    fn int16(&mut self) -> Option<i16> {
        Some(i16::from_be_bytes(self.take(2)?.try_into().ok()?))
    }

    fn int32(&mut self) -> Option<i32> {
        Some(i32::from_be_bytes(self.take(4)?.try_into().ok()?))
    }

    fn string(&mut self) -> Option<String> {
        let length = self.0.iter().position(|byte| *byte == 0)?;
        Some(String::from_utf8_lossy(&self.take(length + 1)?[..length]).into_owned())
    }

    /// Reads a counted list of values. One format code applies to all of them; 1 means binary.
    fn values(&mut self, formats: &[i16]) -> Option<String> {
        let mut values = Vec::new();
        for index in 0..usize::try_from(self.int16()?).ok()? {
            let is_binary = formats.get(index).or(formats.first()) == Some(&1);
            values.push(match usize::try_from(self.int32()?) {
                Err(_) => "NULL".to_owned(),
                Ok(2) if is_binary => self.int16()?.to_string(),
                Ok(4) if is_binary => self.int32()?.to_string(),
                Ok(8) if is_binary => {
                    i64::from_be_bytes(self.take(8)?.try_into().ok()?).to_string()
                }
                Ok(length) => String::from_utf8_lossy(self.take(length)?).into_owned(),
            });
        }
        Some(if values.is_empty() { String::new() } else { format!("({})", values.join(", ")) })
    }
}
