//! Decodes gRPC: the frames of HTTP/2 (RFC 9113), and of its headers (RFC 7541) the method's name
//! and the status.

use super::frame::{Frame, Status};
use super::{Decoded, Reader, Sender, Stuck, etcd, http, value};
use httlib_huffman::DecoderSpeed;
use std::collections::{BTreeMap, VecDeque};

pub(super) const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The number of entries in the static table of headers.
const STATIC_ENTRIES: u64 = 61;

/// More entries than a dynamic table can have. An evicted entry is never referred to, so it may stay.
const MAX_ENTRIES: usize = 2048;

const END_HEADERS: u8 = 0x04;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;

type Header = (String, String);

#[derive(Clone, Debug, Default)]
struct Call {
    /// Such as `KV/Txn`.
    method: String,
    /// The start of an incomplete message, by sender.
    buffers: [Vec<u8>; 2],
}

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    /// The dynamic tables, newest entry first, and the incomplete header blocks, by sender.
    tables: [VecDeque<Header>; 2],
    blocks: [Vec<u8>; 2],
    calls: BTreeMap<i32, Call>,
}

impl Session {
    pub(super) fn next(
        &mut self,
        sender: Sender,
        input: &mut Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Decoded {
        if let Some(rest) = input.0.strip_prefix(PREFACE) {
            input.0 = rest;
            return Ok(String::new());
        }
        let [a, b, c, kind, flags, stream @ ..] = input.array::<9>().ok_or(Stuck::Incomplete)?;
        let body = input.frame(u32::from_be_bytes([0, a, b, c]))?;
        Ok(body.render(|body| {
            self.frame(sender, kind, flags, i32::from_be_bytes(stream), body, frames)
        }))
    }

    fn frame(
        &mut self,
        sender: Sender,
        kind: u8,
        flags: u8,
        stream: i32,
        mut body: Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Option<String> {
        if kind <= 1 && flags & PADDED != 0 {
            let padding = usize::from(body.byte()?);
            body.0 = body.0.get(..body.0.len().checked_sub(padding)?)?;
        }
        match kind {
            0 => self
                .calls
                .get_mut(&stream)
                .map_or(Some(String::new()), |it| it.data(sender, stream as u64, body, frames)),
            1 | 9 => {
                body.take(if flags & PRIORITY == 0 { 0 } else { 5 })?;
                self.blocks[sender as usize].extend_from_slice(body.0);
                if flags & END_HEADERS == 0 {
                    Some(String::new())
                } else {
                    self.headers(sender, stream, frames)
                }
            }
            3 => {
                let call = self.calls.remove(&stream);
                Some(call.map(|it| format!("cancel {}", it.method)).unwrap_or_default())
            }
            7 => Some("closing the connection".to_owned()),
            _ => Some(String::new()),
        }
    }

    fn headers(&mut self, sender: Sender, stream: i32, frames: &mut Vec<Frame>) -> Option<String> {
        let block = std::mem::take(&mut self.blocks[sender as usize]);
        let headers = header_block(Reader(&block), &mut self.tables[sender as usize])?;
        if let Some(path) = headers.get(":path") {
            let method = path.rsplit('.').next()?.to_owned();
            self.calls.insert(stream, Call { method, ..Call::default() });
        }
        let ended = headers.get("grpc-status").map(|status| (status, self.calls.remove(&stream)));
        Some(match ended {
            Some((status, call)) if status != "0" => {
                frames.push(Status::Failed.reply(stream as u64));
                let message = headers.get("grpc-message").map_or("", String::as_str);
                let method = call.unwrap_or_default().method;
                format!("{method} (error {status}) {}", message.replace("%20", " "))
            }
            _ => String::new(),
        })
    }
}

impl Call {
    fn data(
        &mut self,
        sender: Sender,
        stream: u64,
        body: Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Option<String> {
        let (buffer, mut parts) = (&mut self.buffers[sender as usize], Vec::new());
        buffer.extend_from_slice(body.0);
        while let Some(&[is_compressed, ref length @ ..]) = buffer.first_chunk::<5>()
            && let end = u32::from_be_bytes(*length) as usize + 5
            && end <= buffer.len()
        {
            let mut message: Vec<u8> = buffer.drain(..end).skip(5).collect();
            if is_compressed == 1 {
                message = http::inflate(&message)?;
            }
            frames.push(match sender {
                Sender::Client => etcd::command(&self.method, &message).request(stream),
                Sender::Server => etcd::status(&self.method, &message).reply(stream),
            });
            let fields = Reader(&message).render(|it| etcd::protobuf(&self.method, sender, it));
            parts.push(format!("{} {fields}", self.method));
        }
        Some(parts.join("; "))
    }
}

fn header_block(
    mut block: Reader<'_>,
    table: &mut VecDeque<Header>,
) -> Option<BTreeMap<String, String>> {
    let mut headers = BTreeMap::new();
    while let Some(&first) = block.0.first() {
        let mask = match first {
            0x80.. => 0x7f,
            0x40..0x80 => 0x3f,
            0x20..0x40 => 0x1f,
            _ => 0x0f,
        };
        let index = integer(&mut block, mask)?;
        let (name, known) = match index {
            // It changes the size of the table.
            _ if mask == 0x1f => continue,
            0 => (literal(&mut block)?, String::new()),
            4 | 5 => (":path".to_owned(), String::new()),
            _ if index <= STATIC_ENTRIES => Header::default(),
            _ => table.get((index - STATIC_ENTRIES - 1) as usize)?.clone(),
        };
        let value = if mask == 0x7f { known } else { literal(&mut block)? };
        if mask == 0x3f {
            table.push_front((name.clone(), value.clone()));
            table.truncate(MAX_ENTRIES);
        }
        headers.insert(name, value);
    }
    Some(headers)
}

/// An integer that starts in the masked bits of a byte.
fn integer(block: &mut Reader<'_>, mask: u8) -> Option<u64> {
    let start = block.byte()? & mask;
    u64::from(start).checked_add(if start == mask { block.varint()? } else { 0 })
}

fn literal(block: &mut Reader<'_>) -> Option<String> {
    let is_huffman = *block.0.first()? >= 0x80;
    let length = integer(block, 0x7f)?;
    let (bytes, mut decoded) = (block.take(length as usize)?, Vec::new());
    if is_huffman {
        httlib_huffman::decode(bytes, &mut decoded, DecoderSpeed::FourBits).ok()?;
    }
    Some(value(if is_huffman { &decoded } else { bytes }))
}
