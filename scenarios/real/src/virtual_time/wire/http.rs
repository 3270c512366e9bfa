//! Decodes HTTP/1.1 (RFC 9112): start lines and bodies, which may be chunked and compressed.

use super::frame::{Call, Frame, Status};
use super::{Decoded, MAX_MESSAGE, Reader, Sender, Stuck, etcd, undecoded};
use miniz_oxide::inflate::{decompress_to_vec_with_limit, decompress_to_vec_zlib_with_limit};

/// What a side sends next.
#[derive(Clone, Copy, Debug, Default)]
enum Expected {
    #[default]
    Head,
    Bytes(u64),
    Chunk,
    /// A body that ends with the connection.
    Anything,
}

#[derive(Clone, Debug, Default)]
struct Side {
    expected: Expected,
    /// The body so far, if it is compressed.
    compressed: Option<Vec<u8>>,
    /// The request or the reply, until its body is complete.
    frame: Option<Frame>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    sides: [Side; 2],
    /// True if the last request went to etcd's JSON gateway.
    is_etcd: bool,
    /// True if it asked only for the headers.
    is_head: bool,
    /// The number of requests without a reply.
    unanswered: usize,
}

pub(super) fn is_request(bytes: &[u8]) -> bool {
    let methods = ["GET /", "POST /", "PUT /", "PATCH /", "DELETE /", "HEAD /", "OPTIONS /"];
    methods.iter().any(|method| bytes.starts_with(method.as_bytes()))
}

impl Session {
    pub(super) fn next(
        &mut self,
        sender: Sender,
        input: &mut Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Decoded {
        let text = self.part(sender, input)?;
        let side = &mut self.sides[sender as usize];
        // A reply of unknown length may be a stream that never ends.
        if matches!(
            (side.expected, sender),
            (Expected::Head, _) | (Expected::Chunk | Expected::Anything, Sender::Server)
        ) && let Some(frame) = side.frame.take()
        {
            frames.push(etcd::from_gateway(frame));
            let change = if sender == Sender::Client { 1 } else { -1 };
            self.unanswered = self.unanswered.saturating_add_signed(change);
        }
        Ok(text)
    }

    /// True between a complete reply and the next request.
    pub(super) fn is_idle(&self) -> bool {
        self.unanswered == 0 && self.sides.iter().all(|it| matches!(it.expected, Expected::Head))
    }

    fn part(&mut self, sender: Sender, input: &mut Reader<'_>) -> Decoded {
        let side = &mut self.sides[sender as usize];
        let (data, is_last) = match side.expected {
            Expected::Head => return self.head(sender, input),
            Expected::Bytes(length) => (input.frame(length)?.0, true),
            Expected::Anything => (input.rest(), false),
            Expected::Chunk => {
                let line = input.line()?;
                let size = line.split_once(';').map_or(&*line, |(size, _extensions)| size.trim());
                let length = u64::from_str_radix(size, 16).map_err(|_| Stuck::Malformed);
                let data = input.frame(length?)?.0;
                while !input.line()?.is_empty() {}
                (data, data.is_empty())
            }
        };
        if is_last {
            side.expected = Expected::Head;
        }
        let inflated = side.compressed.as_mut().map(|body| {
            body.extend_from_slice(data);
            inflate(body).inspect(|_| body.clear()).unwrap_or_default()
        });
        let body = inflated.as_deref().unwrap_or(data);
        if let Some(Frame::Request { call: Call::Http { body: all, .. }, .. }) = &mut side.frame {
            all.extend(str::from_utf8(body).ok().filter(|_| all.len() < MAX_MESSAGE));
        }
        let gateway = self.is_etcd.then(|| etcd::json(body)).flatten();
        Ok(gateway.unwrap_or_else(|| match str::from_utf8(body) {
            Ok(text) => text.trim().to_owned(),
            Err(_) => undecoded(body),
        }))
    }

    fn head(&mut self, sender: Sender, input: &mut Reader<'_>) -> Decoded {
        let start = input.line()?;
        if !start.contains("HTTP/1.") {
            return Err(Stuck::Malformed);
        }
        let mut words: Vec<String> =
            start.split(' ').filter(|it| !it.starts_with("HTTP/1.")).map(str::to_owned).collect();
        let has_body =
            |status: &String| !status.starts_with('1') && !["204", "304"].contains(&&**status);
        let (mut side, mut operation, mut has_idempotency_key) = (Side::default(), None, false);
        if sender == Sender::Server {
            side.expected = Expected::Anything;
        }
        while let Some((name, value)) = input.line()?.split_once(':') {
            match (&*name.to_ascii_lowercase(), value.trim()) {
                ("content-length", "0") => side.expected = Expected::Head,
                ("content-length", length) => {
                    side.expected = Expected::Bytes(length.parse().map_err(|_| Stuck::Malformed)?);
                }
                ("transfer-encoding", _) => side.expected = Expected::Chunk,
                ("content-encoding", "gzip" | "deflate") => side.compressed = Some(Vec::new()),
                // DynamoDB's operation, and the conditions of object stores.
                ("x-amz-target" | "if-match" | "if-none-match", value) => {
                    words.push(format!("({name}: {value})"));
                    if name.eq_ignore_ascii_case("x-amz-target") {
                        operation = value.rsplit('.').next().map(str::to_owned);
                    }
                }
                (name, _) => has_idempotency_key |= name.ends_with("idempotency-key"),
            }
        }
        if sender == Sender::Client {
            self.is_etcd = start.contains(" /v3");
            self.is_head = start.starts_with("HEAD ");
        } else if self.is_head || !words.first().is_some_and(has_body) {
            side = Side::default();
        }
        side.frame = match (sender, &words[..]) {
            (Sender::Client, [method, target, ..]) => {
                let (method, target) = (operation.unwrap_or(method.clone()), target.clone());
                Some(Frame::Request {
                    channel: 0,
                    call: Call::Http { method, target, body: String::new(), has_idempotency_key },
                })
            }
            (Sender::Server, [code, ..]) => match code.parse::<u16>().unwrap_or_default() {
                100..200 => None,
                400..500 => Some(Status::Empty.reply(0)),
                500.. => Some(Status::Failed.reply(0)),
                _ => Some(Status::Done.reply(0)),
            },
            _ => None,
        };
        self.sides[sender as usize] = side;
        Ok(words.join(" "))
    }
}

/// Decompresses a whole body in the format of gzip (RFC 1952) or zlib.
pub(super) fn inflate(body: &[u8]) -> Option<Vec<u8>> {
    let Some(mut input) = body.strip_prefix(b"\x1f\x8b\x08").map(Reader) else {
        return decompress_to_vec_zlib_with_limit(body, MAX_MESSAGE).ok();
    };
    let flags = input.take(7)?[0];
    let extra = if flags & 4 == 0 { 0 } else { input.little(2)? as usize };
    input.take(extra)?;
    for _name_or_comment in 0..(flags & 0x18).count_ones() {
        input.string()?;
    }
    input.take((flags & 2).into())?;
    decompress_to_vec_with_limit(input.0, MAX_MESSAGE).ok()
}
