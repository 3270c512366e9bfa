//! Decodes the bytes of a TCP connection into [frames](Frame), and one line of text per write.
//!
//! The protocol is recognised from the first bytes on the connection. A message that takes several
//! writes is rendered with the last of them. Bytes that cannot be decoded are shown with their
//! printable parts.

mod amqp;
mod effects;
mod etcd;
pub(crate) mod frame;
mod http;
mod http2;
mod memcached;
mod mongodb;
mod mysql;
mod nats;
mod postgres;
mod reader;
mod redis;
mod rejection;
pub(crate) mod request;
#[cfg(test)]
pub(crate) mod tests;
mod zookeeper;

pub(super) use effects::Effects;
#[cfg(feature = "applications")]
pub(crate) use redis::NIL;
pub(crate) use redis::Scripts;
pub(crate) use rejection::Edit;

use frame::{Call, Frame, Status};
use reader::Reader;

/// The text of a write that has only bookkeeping, or only the first part of a message.
pub(crate) const CONTROL: &str = "(protocol control)";

/// The most characters of a message in a trace, and of a line of a log.
const BRIEF_LENGTH: usize = 240;

/// The most characters of a message in a story.
const FULL_LENGTH: usize = 1500;

/// The characters that an abbreviated script keeps.
const SCRIPT_START: usize = 60;

/// A message that claims to be longer than this is taken to be malformed.
const MAX_MESSAGE: usize = 1 << 22;

/// Shortest run of printable bytes that is shown from a binary message.
const MIN_PRINTABLE_RUN: usize = 4;

/// The sender of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sender {
    /// The side that opened the connection.
    Client,
    /// The side that accepted it.
    Server,
}

/// Why the next message cannot be decoded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stuck {
    Incomplete,
    Malformed,
}

/// The text of one message. It is empty for bookkeeping.
type Decoded = Result<String, Stuck>;

/// One message of a protocol.
#[derive(Clone, Debug)]
pub(crate) struct Piece {
    /// It is empty for bookkeeping, and its secrets are not masked.
    pub(crate) text: String,
    /// The requests and replies that it completes.
    pub(crate) frames: Vec<Frame>,
}

/// The application protocol of a connection, and what must be remembered to decode it.
#[derive(Clone, Debug, Default)]
enum Protocol {
    #[default]
    Unknown,
    Redis(redis::Session),
    Memcached(memcached::Session),
    MongoDb,
    Nats,
    Amqp(amqp::Session),
    Postgres(postgres::Session),
    MySql(mysql::Session),
    ZooKeeper(zookeeper::Session),
    Http(http::Session),
    Http2(http2::Session),
}

/// Decodes one connection. It must be given every write, in order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Decoder {
    protocol: Protocol,
    /// The start of an incomplete message, by sender.
    buffers: [Vec<u8>; 2],
    rejection: Option<rejection::Remainder>,
}

impl Protocol {
    fn detect(sender: Sender, bytes: &[u8]) -> Self {
        match sender {
            Sender::Server if bytes.starts_with(b"INFO {") => Self::Nats,
            Sender::Server if mysql::is_greeting(bytes) => Self::MySql(Default::default()),
            Sender::Server => Self::Unknown,
            Sender::Client => match bytes {
                [b'*', b'1'..=b'9', ..] | [b'P', b'I', b'N', b'G', b'\r', ..] => {
                    Self::Redis(Default::default())
                }
                _ if bytes.starts_with(amqp::PREFACE) => Self::Amqp(Default::default()),
                _ if bytes.starts_with(http2::PREFACE) => Self::Http2(Default::default()),
                _ if http::is_request(bytes) => Self::Http(Default::default()),
                _ if postgres::is_startup(bytes) => Self::Postgres(Default::default()),
                _ if zookeeper::is_connect(bytes) => Self::ZooKeeper(Default::default()),
                _ if mongodb::is_request(bytes) => Self::MongoDb,
                _ if memcached::is_request(bytes) => Self::Memcached(Default::default()),
                _ => Self::Unknown,
            },
        }
    }

    fn next(
        &mut self,
        sender: Sender,
        input: &mut Reader<'_>,
        scripts: &mut Scripts,
        frames: &mut Vec<Frame>,
    ) -> Decoded {
        match self {
            Self::Unknown => Err(Stuck::Malformed),
            Self::Redis(session) => session.next(sender, input, scripts, frames),
            Self::Memcached(session) => session.next(sender, input, frames),
            Self::MongoDb => mongodb::next(sender, input, frames),
            Self::Nats => nats::next(input, frames),
            Self::Amqp(session) => session.next(sender, input, frames),
            Self::Postgres(session) => session.next(sender, input, frames),
            Self::MySql(session) => session.next(sender, input, frames),
            Self::ZooKeeper(session) => session.next(sender, input, frames),
            Self::Http(session) => session.next(sender, input, frames),
            Self::Http2(session) => session.next(sender, input, frames),
        }
    }
}

/// The channel of the requests and replies that cannot be decoded.
pub(crate) const OPAQUE: u64 = u64::MAX;

impl Decoder {
    /// Renders one write as a single line.
    pub(super) fn render(&mut self, sender: Sender, bytes: &[u8], scripts: &mut Scripts) -> String {
        line(self.decode(sender, bytes, scripts).iter().map(|it| &*it.text))
    }

    pub(crate) fn is_amqp(&self) -> bool {
        matches!(self.protocol, Protocol::Amqp(_))
    }

    /// The messages that a write completes.
    pub(crate) fn decode(
        &mut self,
        sender: Sender,
        bytes: &[u8],
        scripts: &mut Scripts,
    ) -> Vec<Piece> {
        if matches!(self.protocol, Protocol::Unknown) {
            self.protocol = Protocol::detect(sender, bytes);
        }
        let buffer = &mut self.buffers[sender as usize];
        buffer.extend_from_slice(bytes);
        let (mut unread, mut pieces) = (&buffer[..], Vec::new());
        while !unread.is_empty() {
            let (mut input, mut frames) = (Reader(unread), Vec::new());
            match self.protocol.next(sender, &mut input, scripts, &mut frames) {
                Ok(text) => {
                    pieces.push(Piece { text, frames });
                    unread = input.0;
                }
                Err(Stuck::Incomplete) if unread.len() <= MAX_MESSAGE => break,
                Err(_) => pieces.push(opaque(sender, std::mem::take(&mut unread))),
            }
        }
        let decoded = buffer.len() - unread.len();
        buffer.drain(..decoded);
        pieces
    }
}

fn opaque(sender: Sender, bytes: &[u8]) -> Piece {
    let words = bytes.split(|byte| !byte.is_ascii_graphic());
    let words = words.filter(|run| run.len() >= MIN_PRINTABLE_RUN).map(value);
    let frame = match sender {
        Sender::Client => Frame::Request { channel: OPAQUE, call: Call::Opaque(words.collect()) },
        Sender::Server => Status::Done.reply(OPAQUE),
    };
    Piece { text: undecoded(bytes), frames: vec![frame] }
}

/// The texts of some messages as one line, without secrets.
pub(crate) fn line<'a>(texts: impl Iterator<Item = &'a str>) -> String {
    let parts = Vec::from_iter(texts.filter(|part| !part.trim().is_empty()));
    if parts.is_empty() { CONTROL.to_owned() } else { fit(&parts.join("; "), FULL_LENGTH) }
}

/// Replaces each run of whitespace or control characters with one space, and omits the middle of a
/// long text. The end of a request often has its expiry. Secrets are masked first.
fn fit(text: &str, length: usize) -> String {
    let text = &*crate::secrets::mask(text);
    let line = squeeze_ascii(text).unwrap_or_else(|| {
        let words = text.split(|c: char| c.is_whitespace() || c.is_control());
        words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
    });
    if line.len() < length {
        return line;
    }
    let head = line.char_indices().nth(length * 2 / 3);
    let tail = line.char_indices().nth_back(length / 3);
    match (head, tail) {
        (Some((head, _)), Some((tail, _))) if head < tail => {
            format!("{} ... {}", &line[..head], &line[tail..])
        }
        _ => line,
    }
}

/// The words of a text with single spaces, or `None` if it may have separators beyond ASCII. Every
/// message passes through here, and this crate is not optimised, so it uses no iterator.
fn squeeze_ascii(text: &str) -> Option<String> {
    let (mut rest, mut line, mut length) = (text.as_bytes(), vec![b' '; text.len()], 0);
    let (output, mut has_gap) = (&mut line[..], false);
    loop {
        match rest {
            [] => break,
            [..=b' ' | 0x7f, ..] => has_gap = length > 0,
            // ASCII, or a part of a script's quotation mark.
            [0xe2, 0x80, 0x9c | 0x9d, ..] | [..0xc0, ..] => {
                length += has_gap as usize;
                output[length] = rest[0];
                (length, has_gap) = (length + 1, false);
            }
            _ => return None,
        }
        let [_, tail @ ..] = rest else { break };
        rest = tail;
    }
    line.truncate(length);
    String::from_utf8(line).ok()
}

/// A text as one short line.
pub(super) fn single_line(text: &str) -> String {
    fit(text, BRIEF_LENGTH)
}

/// A rendered message for a trace.
pub(crate) fn brief(text: &str) -> String {
    single_line(&abbreviate_scripts(text, |_| true))
}

/// Shortens the scripts in a rendered message that `is_known` selects.
pub(crate) fn abbreviate_scripts(text: &str, mut is_known: impl FnMut(&str) -> bool) -> String {
    let mut parts = text.split(redis::OPEN_SCRIPT);
    let start = parts.next().unwrap_or_default().to_owned();
    parts.fold(start, |mut text, part| {
        text.push(redis::OPEN_SCRIPT);
        let (script, rest) = part.split_at(part.find(redis::CLOSE_SCRIPT).unwrap_or(0));
        match script.char_indices().nth(SCRIPT_START).filter(|_| is_known(script)) {
            Some((end, _)) => text + &script[..end] + "..." + rest,
            None => text + part,
        }
    })
}

/// Printable ASCII as it is, and otherwise the size of a message and the text in it.
fn undecoded(bytes: &[u8]) -> String {
    let is_text = bytes.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace());
    if is_text {
        return String::from_utf8_lossy(bytes).into_owned();
    }
    let runs = bytes.split(|byte| !matches!(byte, b' '..=b'~'));
    let runs = runs.filter(|run| run.len() >= MIN_PRINTABLE_RUN).map(String::from_utf8_lossy);
    format!("({} bytes) {}", bytes.len(), runs.collect::<Vec<_>>().join(" "))
}

/// True if the text of a message only gives its size and the words in its bytes.
pub(crate) fn is_undecoded(text: &str) -> bool {
    let size = text.strip_prefix('(').and_then(|it| it.split_once(" bytes)"));
    size.is_some_and(|(size, _)| size.parse::<usize>().is_ok())
}

/// A key or a value: as text if it is text, and otherwise with escapes.
fn value(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if !text.contains(|it: char| it.is_control() && !it.is_whitespace()) => {
            text.to_owned()
        }
        _ => bytes.escape_ascii().to_string(),
    }
}

/// A time in microseconds since 1970.
fn timestamp(micros: i64) -> String {
    const YEAR_9999: u64 = 253_370_000_000_000_000;
    match u64::try_from(micros) {
        Ok(micros @ ..YEAR_9999) => {
            let time = std::time::UNIX_EPOCH + std::time::Duration::from_micros(micros);
            humantime::format_rfc3339_millis(time).to_string()
        }
        _ => micros.to_string(),
    }
}
