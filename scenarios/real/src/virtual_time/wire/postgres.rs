//! Decodes the PostgreSQL frontend/backend protocol
//! (<https://www.postgresql.org/docs/current/protocol-message-formats.html>).
//!
//! Statements, parameters, rows and errors are shown. Bookkeeping messages are omitted.

use super::frame::{self, Call, Command, Dialect, Effect, Fields, Frame, Status};
use super::{Decoded, Reader, Sender, Stuck, timestamp, value};
use std::collections::{BTreeMap, VecDeque};

/// The microseconds from 1970 to 2000, from where timestamps count.
const EPOCH: i64 = 946_684_800_000_000;

/// The type ids of arrays of bool, int2, int4, text, varchar, int8 and uuid.
const ARRAYS: [i32; 7] = [1000, 1005, 1007, 1009, 1015, 1016, 2951];

#[derive(Clone, Debug, Default)]
struct Statement {
    text: String,
    /// The type ids of its parameters and of its columns, as far as they are known.
    parameters: Vec<i32>,
    columns: Vec<i32>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    statements: BTreeMap<String, Statement>,
    /// The statement that the client's previous message prepared, and whose text was just shown.
    just_parsed: Option<String>,
    /// The statements whose binding or description awaits its answer, with their result formats.
    awaited: VecDeque<(String, Vec<i16>)>,
    /// The one that the server is answering.
    current: (String, Vec<i16>),
    /// True if the server's next message is a single byte.
    awaits_encryption: bool,
    /// The statement that was bound last, and those that have been executed since the last `Sync`.
    bound: Option<frame::Statement>,
    batch: Vec<frame::Statement>,
    /// Once the current result has rows, whether one is anything but a single `false`.
    has_true_row: Option<bool>,
    /// Those of the batch that the server is answering.
    status: Option<Status>,
    fields: Fields,
}

/// True for the first message of a connection, which has no type byte.
pub(super) fn is_startup(bytes: &[u8]) -> bool {
    let mut input = Reader(bytes);
    input.int32().is_some_and(|length| usize::try_from(length) == Ok(bytes.len()))
        && matches!(input.int16(), Some(3 | 1234))
}

impl Session {
    pub(super) fn next(
        &mut self,
        sender: Sender,
        input: &mut Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Decoded {
        if sender == Sender::Server && std::mem::take(&mut self.awaits_encryption) {
            frames.push(Status::Done.reply(0));
            return Ok(if input.byte() == Some(b'N') { "no encryption" } else { "" }.to_owned());
        }
        let kind = if input.0.starts_with(b"\0") { None } else { input.byte() };
        let length = input.int32().ok_or(Stuck::Incomplete)?;
        Ok(input.frame(i64::from(length) - 4)?.render(|body| match (sender, kind) {
            (_, None) => self.startup(body, frames),
            (Sender::Client, Some(kind)) => self.request(kind, body, frames),
            (Sender::Server, Some(kind)) => self.response(kind, body, frames),
        }))
    }

    fn startup(&mut self, mut body: Reader<'_>, frames: &mut Vec<Frame>) -> Option<String> {
        frames.push(Command::new("startup", Effect::Chatter).request(0));
        Some(match (body.int16()?, body.int16()?) {
            (3, _) => format!("startup {}", String::from_utf8_lossy(body.0)),
            (_, 5678) => "cancel request".to_owned(),
            _ => {
                self.awaits_encryption = true;
                "encryption request".to_owned()
            }
        })
    }

    fn request(
        &mut self,
        kind: u8,
        mut body: Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Option<String> {
        let just_parsed = self.just_parsed.take();
        Some(match kind {
            b'Q' => {
                let text = body.string()?;
                self.batch.push(frame::Statement { text: text.clone(), parameters: Vec::new() });
                frames.push(self.end_batch());
                text
            }
            b'E' => {
                self.batch.extend(self.bound.take());
                String::new()
            }
            b'S' => {
                frames.push(self.end_batch());
                String::new()
            }
            b'P' => {
                let (name, text) = (body.string()?, body.string()?);
                let parameters = list(&mut body, Reader::int32)?;
                let statement = Statement { text: text.clone(), parameters, columns: Vec::new() };
                self.statements.insert(name.clone(), statement);
                self.just_parsed = Some(name);
                text
            }
            b'B' => {
                let (_portal, name) = (body.string()?, body.string()?);
                let statement = self.statements.entry(name.clone()).or_default();
                let formats = list(&mut body, Reader::int16)?;
                let parameters = values(&mut body, &formats, &statement.parameters)?;
                let values = tuple(&parameters);
                self.bound = Some(frame::Statement { text: statement.text.clone(), parameters });
                let text = if just_parsed.as_ref() == Some(&name) { "" } else { &statement.text };
                self.awaited.push_back((name, list(&mut body, Reader::int16)?));
                let separator = if text.is_empty() || values.is_empty() { "" } else { "; " };
                format!("{text}{separator}{values}")
            }
            b'D' if body.byte()? == b'S' => {
                self.awaited.push_back((body.string()?, Vec::new()));
                String::new()
            }
            b'X' => "terminate".to_owned(),
            _ => String::new(),
        })
    }

    /// The last statement of the batch that the client is sending.
    pub(super) fn last_executed(&self) -> Option<&frame::Statement> {
        self.batch.last()
    }

    /// A batch that only prepares statements is empty.
    fn end_batch(&mut self) -> Frame {
        let call = Call::Sql(Dialect::Postgres, std::mem::take(&mut self.batch));
        Frame::Request { channel: 0, call }
    }

    /// Notes the end of a statement. A batch has a result if one of its statements has.
    fn complete(&mut self, tag: &str) {
        let count = tag.rsplit(' ').next().and_then(|it| it.parse::<u64>().ok());
        let is_false = self.has_true_row.take() == Some(false) && tag.starts_with("SELECT");
        let status = count.map(|count| Status::done_if(count > 0 && !is_false));
        self.status = self.status.into_iter().chain(status).min();
    }

    fn response(
        &mut self,
        kind: u8,
        mut body: Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Option<String> {
        match kind {
            b'2' | b't' => self.current = self.awaited.pop_front().unwrap_or_default(),
            b'Z' => {
                self.current = Default::default();
                let status = self.status.take().unwrap_or(Status::Done);
                let (is_in_transaction, fields) =
                    (body.0 != b"I", std::mem::take(&mut self.fields));
                frames.push(Frame::Reply { channel: 0, status, is_in_transaction, fields });
            }
            b'C' => self.complete(&{ body }.string()?),
            // The server skips the messages that follow an error.
            b'E' => (self.awaited, self.status) = (VecDeque::new(), Some(Status::Failed)),
            _ => {}
        }
        let statement = self.statements.entry(self.current.0.clone()).or_default();
        Some(match kind {
            b'C' => body.string()?,
            b'R' => "authentication".to_owned(),
            b'D' => {
                let row = values(&mut body, &self.current.1, &statement.columns)?;
                *self.has_true_row.get_or_insert(false) |= row != ["f"];
                self.fields.push_row(&row);
                format!("row {}", tuple(&row))
            }
            b'A' => {
                let _process = body.int32()?;
                let channel = body.string()?;
                frames.push(Command::new("notification", Effect::Read).on(&channel).notice());
                format!("notification {channel} {}", body.string()?)
            }
            b'E' | b'N' => {
                let fields = body.0.split(|byte| *byte == 0).filter_map(<[u8]>::split_first);
                // Severity, SQLSTATE code and message.
                let shown = fields.filter(|(field, _)| b"SCM".contains(field));
                shown.map(|(_, text)| value(text)).collect::<Vec<_>>().join(" ")
            }
            b't' => {
                statement.parameters = list(&mut body, Reader::int32)?;
                String::new()
            }
            b'T' => {
                statement.columns = list(&mut body, |column| {
                    let (_name, _origin) = (column.string()?, column.take(6)?);
                    Reader(column.take(12)?).int32()
                })?;
                String::new()
            }
            _ => String::new(),
        })
    }
}

fn list<'a, T>(
    body: &mut Reader<'a>,
    mut item: impl FnMut(&mut Reader<'a>) -> Option<T>,
) -> Option<Vec<T>> {
    (0..body.int16()?).map(|_| item(body)).collect()
}

/// Reads a counted list of values. A single format code applies to all of them; 1 means binary.
fn values(body: &mut Reader<'_>, formats: &[i16], types: &[i32]) -> Option<Vec<String>> {
    let mut index = 0;
    list(body, |body| {
        let is_binary = formats.get(index).or(formats.first()) == Some(&1);
        let kind = types.get(index).copied().unwrap_or(0);
        index += 1;
        field(body, is_binary.then_some(kind))
    })
}

fn tuple(values: &[String]) -> String {
    if values.is_empty() { String::new() } else { format!("({})", values.join(", ")) }
}

/// Reads a value with its length. One that is not text has the id of its type.
fn field(body: &mut Reader<'_>, kind: Option<i32>) -> Option<String> {
    Some(match (usize::try_from(body.int32()?), kind) {
        (Err(_), _) => "NULL".to_owned(),
        (Ok(length), Some(kind)) => Reader(body.take(length)?).render(|it| binary(kind, it)),
        (Ok(length), None) => value(body.take(length)?),
    })
}

/// Renders a binary value by the id of its type, which is 0 if it is unknown.
fn binary(kind: i32, mut data: Reader<'_>) -> Option<String> {
    Some(match (kind, data.0.len()) {
        (16, _) => if data.byte()? == 0 { "f" } else { "t" }.to_owned(),
        (0 | 21, 2) => data.int16()?.to_string(),
        (0 | 23 | 26, 4) => data.int32()?.to_string(),
        (0 | 20, 8) => data.int64()?.to_string(),
        (700, _) => f32::from_be_bytes(data.array()?).to_string(),
        (701, _) => f64::from_be_bytes(data.array()?).to_string(),
        _ if ARRAYS.contains(&kind) => {
            let (dimensions, _has_nulls, element) = (data.int32()?, data.int32()?, data.int32()?);
            (dimensions <= 1 && !ARRAYS.contains(&element)).then_some(())?;
            let count = if dimensions == 1 { Reader(data.take(8)?).int32()? } else { 0 };
            let items = (0..count).map(|_| field(&mut data, Some(element)));
            format!("[{}]", items.collect::<Option<Vec<_>>>()?.join(", "))
        }
        (1082, _) => {
            let micros = i64::from(data.int32()?).saturating_mul(86_400_000_000);
            timestamp(micros.saturating_add(EPOCH)).split('T').next()?.to_owned()
        }
        (1114 | 1184, _) => timestamp(data.int64()?.saturating_add(EPOCH)),
        (1186, _) => {
            let (micros, days, months) = (data.int64()?, data.int32()?, data.int32()?);
            let days = f64::from(days) + f64::from(months) * 30.0;
            format!("{} seconds", micros as f64 / 1e6 + days * 86_400.0)
        }
        (1700, _) => {
            let (count, weight) = (data.int16()?, i32::from(data.int16()?));
            let (sign, _scale) = (if data.int16()? == 0 { "" } else { "-" }, data.int16()?);
            let digits = (0..count).map(|_| Some(format!("{:04}", data.int16()?)));
            let (digits, exponent) = (digits.collect::<Option<String>>()?, 4 * (weight + 1));
            format!("{sign}0.{digits}0e{exponent}").parse::<f64>().ok()?.to_string()
        }
        (2950, _) => format!("{:032x}", u128::from_be_bytes(data.array()?)),
        // `jsonb` begins with its version.
        (3802, _) => value(data.0.strip_prefix(b"\x01")?),
        _ => value(data.0),
    })
}
