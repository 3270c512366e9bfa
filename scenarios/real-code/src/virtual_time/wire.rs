//! Renders the bytes of a TCP connection as one line of text per write.
//!
//! The protocol is recognised from the first bytes that the client sends. Bytes that cannot be
//! decoded, such as the second half of a split message, are shown with their printable parts.

mod postgres;
mod redis;

/// Maximum length of a rendered message, in characters.
const MAX_LENGTH: usize = 160;

/// Shortest run of printable bytes that is shown from a binary message.
const MIN_PRINTABLE_RUN: usize = 4;

/// The application protocol of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum WireProtocol {
    Redis,
    Postgres,
    Http,
    Unknown,
}

/// The sender of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Sender {
    /// The side that opened the connection.
    Client,
    /// The side that accepted it.
    Server,
}

impl WireProtocol {
    /// Recognises a protocol from the first bytes on a connection.
    pub(super) fn detect(bytes: &[u8]) -> Self {
        let is_http = |method: &&str| bytes.starts_with(method.as_bytes());
        if matches!(bytes, [b'*', b'1'..=b'9', ..] | [b'P', b'I', b'N', b'G', b'\r', ..]) {
            Self::Redis
        } else if postgres::startup(bytes).is_some() {
            Self::Postgres
        } else if ["GET /", "POST /", "PUT /", "PATCH /", "DELETE /"].iter().any(is_http) {
            Self::Http
        } else {
            Self::Unknown
        }
    }

    /// Renders one write as a single line.
    pub(super) fn render(self, sender: Sender, bytes: &[u8]) -> String {
        let decoded = match self {
            Self::Redis => redis::render(sender, bytes),
            Self::Postgres => postgres::render(sender, bytes),
            Self::Http => http(bytes),
            Self::Unknown => None,
        };
        single_line(&decoded.or_else(|| plain_text(bytes)).unwrap_or_else(|| binary(bytes)))
    }
}

/// Truncates text, and replaces each run of whitespace or control characters with one space.
pub(super) fn single_line(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control());
    let line = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(MAX_LENGTH) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line,
    }
}

/// The start line and the body of an HTTP/1 message, without its headers.
fn http(bytes: &[u8]) -> Option<String> {
    let text = str::from_utf8(bytes).ok()?;
    let start = text.lines().next()?;
    let Some((_, body)) = text.split_once("\r\n\r\n").filter(|_| start.contains("HTTP/1.")) else {
        return Some(text.to_owned());
    };
    let start = start.split(' ').filter(|word| !word.starts_with("HTTP/1."));
    Some(start.chain([body]).collect::<Vec<_>>().join(" "))
}

/// A message that consists of printable ASCII and is not blank.
fn plain_text(bytes: &[u8]) -> Option<String> {
    let is_text = bytes.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace());
    (is_text && !bytes.trim_ascii().is_empty()).then(|| String::from_utf8_lossy(bytes).into_owned())
}

/// The size of a message and the text in it.
fn binary(bytes: &[u8]) -> String {
    let runs = bytes.split(|byte| !matches!(byte, b' '..=b'~'));
    let runs = runs.filter(|run| run.len() >= MIN_PRINTABLE_RUN).map(String::from_utf8_lossy);
    format!("({} bytes) {}", bytes.len(), runs.collect::<Vec<_>>().join(" "))
}

#[cfg(test)]
mod tests {
    use super::Sender::{Client, Server};
    use super::*;

    fn message(kind: u8, body: &[u8]) -> Vec<u8> {
        let length = u32::try_from(body.len() + 4).unwrap().to_be_bytes();
        [&[kind], &length[..], body].concat()
    }

    #[test]
    fn decodes_redis_commands_and_replies() {
        let set = b"*4\r\n$3\r\nSET\r\n$2\r\nL1\r\n$1\r\nx\r\n$2\r\nNX\r\n*1\r\n$4\r\nPING\r\n";
        let redis = WireProtocol::detect(set);
        assert_eq!(redis.render(Client, set), "SET L1 x NX; PING");
        assert_eq!(redis.render(Server, b"+OK\r\n$-1\r\n_\r\n:1\r\n"), "OK; (nil); (nil); 1");
        assert_eq!(redis.render(Server, b"-NOSCRIPT none\r\n"), "(error) NOSCRIPT none");
        assert_eq!(redis.render(Server, b"%1\r\n+a\r\n*2\r\n:1\r\n:2\r\n"), "[a [1 2]]");
    }

    #[test]
    fn decodes_postgres_queries_and_results() {
        let startup = b"\0\0\0\x11\0\x03\0\0user\0me\0\0";
        let postgres = WireProtocol::detect(startup);
        assert_eq!(postgres.render(Client, startup), "startup user me");
        let query = [
            message(b'P', b"\0SELECT pg_advisory_lock($1)\0\0\0"),
            message(b'B', b"\0\0\0\x01\0\x01\0\x01\0\0\0\x04\0\0\x01\0\0\0"),
            message(b'S', b""),
        ];
        assert_eq!(postgres.render(Client, &query.concat()), "SELECT pg_advisory_lock($1); (256)");
        let result = [
            message(b'D', b"\0\x02\0\0\0\x01t\xff\xff\xff\xff"),
            message(b'C', b"SELECT 1\0"),
            message(b'Z', b"I"),
        ];
        assert_eq!(postgres.render(Server, &result.concat()), "row (t, NULL); SELECT 1");
        let error = message(b'E', b"SERROR\0C55P03\0Mlock timeout\0\0");
        assert_eq!(postgres.render(Server, &error), "ERROR 55P03 lock timeout");
    }

    #[test]
    fn omits_http_headers() {
        let request = b"POST /v3/lock HTTP/1.1\r\nHost: x\r\n\r\n{\"a\":1}";
        let http = WireProtocol::detect(request);
        assert_eq!(http.render(Client, request), "POST /v3/lock {\"a\":1}");
        assert_eq!(http.render(Server, b"HTTP/1.1 200 OK\r\n\r\n"), "200 OK");
    }

    #[test]
    fn malformed_messages_fall_back_to_their_printable_parts() {
        let redis = WireProtocol::Redis;
        assert_eq!(redis.render(Client, b"*2\r\n$9\r\nEVAL"), "*2 $9 EVAL");
        assert_eq!(redis.render(Server, b"$18446744073709551615\r\n"), "$18446744073709551615");
        assert!(redis.render(Server, &b"*1\r\n".repeat(100_000)).starts_with("*1 *1 "));
        assert_eq!(WireProtocol::Postgres.render(Server, b"D\0\0\0\x01"), "(5 bytes)");
        assert_eq!(WireProtocol::Unknown.render(Client, b"\x1b\0/locks\n"), "(9 bytes) /locks");
    }
}
