//! Decodes the client/server protocol of MySQL and MariaDB
//! (<https://mariadb.com/kb/en/clientserver-protocol/>).

mod rejection;

pub(super) use rejection::Types;

use super::frame::{self, Call, Command, Dialect, Effect, Fields, Frame, Status};
use super::{Decoded, Reader, Sender, Stuck, value};
use std::collections::{BTreeMap, VecDeque};

/// The capability with which a client adds attributes to each statement.
const QUERY_ATTRIBUTES: u64 = 1 << 27;

/// The capability with which no packet separates the columns of a result from its rows.
const DEPRECATE_EOF: u64 = 1 << 24;

/// Flags of the server's status.
const IN_TRANSACTION: u64 = 1;
const MORE_RESULTS: u64 = 8;

/// The id by which a MariaDB client executes a statement without waiting for its real id.
const LAST_PREPARED: u64 = 0xffff_ffff;

#[derive(Clone, Debug, Default)]
struct Statement {
    text: String,
    /// The types of its parameters and of its columns.
    parameters: Vec<u8>,
    columns: Vec<u8>,
}

/// What a command is answered with.
#[derive(Clone, Debug, Default)]
enum Answer {
    #[default]
    Text,
    Prepared(String),
    /// The binary rows of this statement.
    Binary(u64),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    has_attributes: bool,
    is_greeted: bool,
    /// Whether the server's last packet continued a reply with the sequence number 0, after 255.
    has_wrapped: bool,
    last_prepared: u64,
    statements: BTreeMap<u64, Statement>,
    awaited: VecDeque<Answer>,
    answer: Answer,
    /// The number of column definitions that are still to come, if rows follow them.
    columns_left: Option<u64>,
    omits_separator: bool,
    /// Whether the rows of the current result have begun, and whether one has more than a zero.
    is_in_rows: bool,
    has_result: bool,
    fields: Fields,
    /// The numbers of the commands that have been sent, and that the server has begun to answer.
    sent: u64,
    answered: u64,
    is_in_transaction: bool,
}

pub(super) fn is_greeting(bytes: &[u8]) -> bool {
    Reader(bytes).little(4).is_some_and(|length| length + 4 == bytes.len() as u64)
        && bytes.get(4) == Some(&10)
}

impl Session {
    pub(super) fn next(
        &mut self,
        sender: Sender,
        input: &mut Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Decoded {
        let header = input.little(4).ok_or(Stuck::Incomplete)?;
        let frame = input.frame(header & 0xff_ffff)?;
        let is_zero = matches!((sender, header >> 24), (Sender::Server, 0));
        let is_greeting = is_zero && !std::mem::replace(&mut self.is_greeted, true);
        let has_wrapped = std::mem::replace(&mut self.has_wrapped, is_zero && !is_greeting);
        Ok(frame.render(|mut body| match (sender, header >> 24) {
            (Sender::Client, 0) => self.command(body, frames),
            (Sender::Client, 1) => {
                let capabilities = body.little(4)?;
                self.has_attributes = capabilities & QUERY_ATTRIBUTES != 0;
                self.omits_separator = capabilities & DEPRECATE_EOF != 0;
                frames.push(Command::new("login", Effect::Chatter).notice());
                Some("login".to_owned())
            }
            (Sender::Client, _) => Some(String::new()),
            (Sender::Server, 0) if is_greeting => Some("greeting".to_owned()),
            (Sender::Server, 1) if !has_wrapped => self.first_packet(body, frames),
            (Sender::Server, _) => self.later_packet(body, frames),
        }))
    }

    fn command(&mut self, mut body: Reader<'_>, frames: &mut Vec<Frame>) -> Option<String> {
        let (command, mut executed) = (body.byte()?, None);
        // These have no answer.
        let is_answered = !matches!(command, 0x01 | 0x18 | 0x19);
        self.awaited.extend(is_answered.then_some(Answer::Text));
        let text = self.describe(command, body, &mut executed);
        if is_answered {
            self.sent += 1;
            let call = Call::Sql(Dialect::MySql, Vec::from_iter(executed));
            frames.push(Frame::Request { channel: self.sent, call });
        }
        text
    }

    fn describe(
        &mut self,
        command: u8,
        body: Reader<'_>,
        executed: &mut Option<frame::Statement>,
    ) -> Option<String> {
        Some(match command {
            0x01 => "quit".to_owned(),
            0x02 => format!("USE {}", value(body.0)),
            0x03 => {
                let text = value(body.0.strip_prefix(b"\0\x01").unwrap_or(body.0));
                executed.insert(frame::Statement { text, parameters: Vec::new() }).text.clone()
            }
            0x0e => "ping".to_owned(),
            0x16 => {
                *self.awaited.back_mut()? = Answer::Prepared(value(body.0));
                format!("prepare {}", value(body.0))
            }
            0x17 => match executed.insert(self.execute(body)?) {
                it if it.parameters.is_empty() => it.text.clone(),
                it => format!("{}; ({})", it.text, it.parameters.join(", ")),
            },
            0x1f => "reset connection".to_owned(),
            _ => String::new(),
        })
    }

    fn execute(&mut self, mut body: Reader<'_>) -> Option<frame::Statement> {
        let with =
            |text: &String, parameters| Some(frame::Statement { text: text.clone(), parameters });
        let (id, _flags_and_repetitions) = (body.little(4)?, body.take(5)?);
        *self.awaited.back_mut()? = Answer::Binary(id);
        if id == LAST_PREPARED
            && let Some(Answer::Prepared(text)) = self.awaited.iter().nth_back(1)
        {
            // The number of its parameters is not known yet.
            return with(text, Vec::new());
        }
        let id = if id == LAST_PREPARED { self.last_prepared } else { id };
        let statement = self.statements.get_mut(&id)?;
        let count = statement.parameters.len();
        if count == 0 {
            return with(&statement.text, Vec::new());
        }
        let total = if self.has_attributes { integer(&mut body)? as usize } else { count };
        let nulls = body.take(total.div_ceil(8))?;
        if body.byte()? == 1 {
            let kind = |_| {
                let kind = body.take(2)?[0];
                if self.has_attributes { bytes(&mut body).map(|_name| kind) } else { Some(kind) }
            };
            let kinds: Vec<u8> = (0..total).map(kind).collect::<Option<_>>()?;
            statement.parameters = kinds.get(..count)?.to_vec();
        }
        with(&statement.text, binary_values(body, &statement.parameters, nulls, 0)?)
    }

    /// The end of a result, with the server's status if its packet has that.
    fn end(&mut self, status: Status, flags: Option<u64>) -> Option<Frame> {
        self.is_in_transaction =
            flags.map_or(self.is_in_transaction, |it| it & IN_TRANSACTION != 0);
        let Self { answered: channel, is_in_transaction, .. } = *self;
        let is_last = flags.is_none_or(|it| it & MORE_RESULTS == 0);
        let fields = is_last.then(|| std::mem::take(&mut self.fields))?;
        Some(Frame::Reply { channel, status, is_in_transaction, fields })
    }

    fn row(&mut self, values: &[String]) -> String {
        self.has_result |= values != ["0"];
        self.fields.push_row(values);
        format!("row ({})", values.join(", "))
    }

    fn first_packet(&mut self, mut body: Reader<'_>, frames: &mut Vec<Frame>) -> Option<String> {
        self.answered += u64::from(!self.awaited.is_empty());
        (self.is_in_rows, self.has_result) = (self.omits_separator, false);
        (self.answer, self.columns_left) = (self.awaited.pop_front().unwrap_or_default(), None);
        if let Answer::Binary(id @ LAST_PREPARED) = &mut self.answer {
            *id = self.last_prepared;
        }
        match (body.0.first()?, &self.answer) {
            (0xff, _) => {
                frames.extend(self.end(Status::Failed, None));
                error(body)
            }
            (0, Answer::Prepared(text)) => {
                let (id, _columns) = (body.little(5)? >> 8, body.take(2)?);
                let parameters = vec![0; body.little(2)? as usize];
                let statement = Statement { text: text.clone(), parameters, columns: Vec::new() };
                self.statements.insert(id, statement);
                self.last_prepared = id;
                frames.extend(self.end(Status::Done, None));
                Some("prepared".to_owned())
            }
            (0, _) => {
                let rows = integer(&mut Reader(&body.0[1..]))?;
                frames.extend(self.end(Status::done_if(rows > 0), status_flags(body)));
                Some(format!("OK, rows affected: {rows}"))
            }
            (_, answer) => {
                let count = integer(&mut body)?;
                // MariaDB can omit the definitions that it has sent before.
                let has_definitions = body.byte() != Some(0);
                self.columns_left = Some(if has_definitions { count } else { 0 });
                if let (Answer::Binary(id), true) = (answer, has_definitions) {
                    self.statements.get_mut(id)?.columns.clear();
                }
                Some("result".to_owned())
            }
        }
    }

    fn later_packet(&mut self, mut body: Reader<'_>, frames: &mut Vec<Frame>) -> Option<String> {
        match (body.0.first()?, &mut self.columns_left, &self.answer) {
            (0xff, ..) => {
                frames.extend(self.end(Status::Failed, None));
                return error(body);
            }
            (0xfe, Some(0), _) if std::mem::replace(&mut self.is_in_rows, true) => {
                frames.extend(self.end(Status::done_if(self.has_result), status_flags(body)));
            }
            // The answer to one of several statements in a command.
            (0, None, Answer::Text) if self.answered > 0 => {
                frames.extend(self.end(Status::Done, status_flags(body)));
            }
            (0xfe, ..) | (_, None, _) => {}
            (_, Some(left @ 1..), answer) => {
                *left -= 1;
                if let Answer::Binary(id) = answer {
                    // The definition ends with the type and five more bytes.
                    let kind = *body.0.iter().nth_back(5)?;
                    self.statements.get_mut(id)?.columns.push(kind);
                }
            }
            (_, _, Answer::Binary(id)) => {
                let columns = &self.statements.get(id)?.columns;
                let (_header, nulls) = (body.byte()?, body.take((columns.len() + 2).div_ceil(8))?);
                let values = binary_values(body, columns, nulls, 2)?;
                return Some(self.row(&values));
            }
            _ => {
                let mut values = Vec::new();
                while let Some(first) = body.0.first() {
                    values.push(match first {
                        0xfb => body.byte().map(|_| "NULL".to_owned())?,
                        _ => value(bytes(&mut body)?),
                    });
                }
                return Some(self.row(&values));
            }
        }
        Some(String::new())
    }
}

/// The status in an OK packet. An EOF packet has its two bytes of warnings in place of the two integers.
fn status_flags(mut body: Reader<'_>) -> Option<u64> {
    let (_header, _rows, _last_id) = (body.byte()?, integer(&mut body)?, integer(&mut body)?);
    body.little(2)
}

fn error(mut body: Reader<'_>) -> Option<String> {
    let (code, _state) = (body.little(3)? >> 8, body.take(6)?);
    Some(format!("ERROR {code} {}", value(body.0)))
}

/// A length-encoded integer.
fn integer(body: &mut Reader<'_>) -> Option<u64> {
    match body.byte()? {
        0xfc => body.little(2),
        0xfd => body.little(3),
        0xfe => body.little(8),
        small => Some(small.into()),
    }
}

/// A length-encoded string.
fn bytes<'a>(body: &mut Reader<'a>) -> Option<&'a [u8]> {
    let length = integer(body)?;
    body.take(length.try_into().ok()?)
}

/// Renders values of these types. `nulls` is a bitmap, whose first bits are skipped.
fn binary_values(
    mut body: Reader<'_>,
    kinds: &[u8],
    nulls: &[u8],
    skipped: usize,
) -> Option<Vec<String>> {
    let render = |(bit, kind): (usize, &u8)| {
        Some(match kind {
            _ if nulls.get(bit / 8)? >> (bit % 8) & 1 == 1 => "NULL".to_owned(),
            1 => i8::from_le_bytes(body.array()?).to_string(),
            2 | 13 => i16::from_le_bytes(body.array()?).to_string(),
            3 | 9 => i32::from_le_bytes(body.array()?).to_string(),
            8 => i64::from_le_bytes(body.array()?).to_string(),
            4 => f32::from_le_bytes(body.array()?).to_string(),
            5 => f64::from_le_bytes(body.array()?).to_string(),
            7 | 10 | 12 => {
                // Trailing zero fields are left out.
                let mut time = Reader(bytes(&mut body)?);
                let [year, month, day, hour, minute, second, micros] =
                    [2, 1, 1, 1, 1, 1, 4].map(|length| time.little(length).unwrap_or(0));
                format!("{year}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{micros:06}")
            }
            _ => value(bytes(&mut body)?),
        })
    };
    (skipped..).zip(kinds).map(render).collect()
}
