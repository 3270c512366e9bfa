//! Decodes the client/server protocol of MySQL and MariaDB
//! (<https://mariadb.com/kb/en/clientserver-protocol/>).

use super::{Decoded, Reader, Sender, Stuck, value};
use std::collections::{BTreeMap, VecDeque};

/// The capability with which a client adds attributes to each statement.
const QUERY_ATTRIBUTES: u64 = 1 << 27;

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
}

pub(super) fn is_greeting(bytes: &[u8]) -> bool {
    Reader(bytes).little(4).is_some_and(|length| length + 4 == bytes.len() as u64)
        && bytes.get(4) == Some(&10)
}

impl Session {
    pub(super) fn next(&mut self, sender: Sender, input: &mut Reader<'_>) -> Decoded {
        let header = input.little(4).ok_or(Stuck::Incomplete)?;
        let frame = input.frame(header & 0xff_ffff)?;
        let is_zero = matches!((sender, header >> 24), (Sender::Server, 0));
        let is_greeting = is_zero && !std::mem::replace(&mut self.is_greeted, true);
        let has_wrapped = std::mem::replace(&mut self.has_wrapped, is_zero && !is_greeting);
        Ok(frame.render(|mut body| match (sender, header >> 24) {
            (Sender::Client, 0) => self.command(body),
            (Sender::Client, 1) => {
                self.has_attributes = body.little(4)? & QUERY_ATTRIBUTES != 0;
                Some("login".to_owned())
            }
            (Sender::Client, _) => Some(String::new()),
            (Sender::Server, 0) if is_greeting => Some("greeting".to_owned()),
            (Sender::Server, 1) if !has_wrapped => self.first_packet(body),
            (Sender::Server, _) => self.later_packet(body),
        }))
    }

    fn command(&mut self, mut body: Reader<'_>) -> Option<String> {
        let command = body.byte()?;
        // These have no answer.
        if !matches!(command, 0x01 | 0x18 | 0x19) {
            self.awaited.push_back(Answer::Text);
        }
        Some(match command {
            0x01 => "quit".to_owned(),
            0x02 => format!("USE {}", value(body.0)),
            0x03 => value(body.0.strip_prefix(b"\0\x01").unwrap_or(body.0)),
            0x0e => "ping".to_owned(),
            0x16 => {
                *self.awaited.back_mut()? = Answer::Prepared(value(body.0));
                format!("prepare {}", value(body.0))
            }
            0x17 => self.execute(body)?,
            0x1f => "reset connection".to_owned(),
            _ => String::new(),
        })
    }

    fn execute(&mut self, mut body: Reader<'_>) -> Option<String> {
        let (id, _flags_and_repetitions) = (body.little(4)?, body.take(5)?);
        *self.awaited.back_mut()? = Answer::Binary(id);
        if id == LAST_PREPARED
            && let Some(Answer::Prepared(text)) = self.awaited.iter().nth_back(1)
        {
            // The number of its parameters is not known yet.
            return Some(text.clone());
        }
        let id = if id == LAST_PREPARED { self.last_prepared } else { id };
        let statement = self.statements.get_mut(&id)?;
        let count = statement.parameters.len();
        if count == 0 {
            return Some(statement.text.clone());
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
        let values = binary_values(body, &statement.parameters, (nulls, 0))?;
        Some(format!("{}; {values}", statement.text))
    }

    fn first_packet(&mut self, mut body: Reader<'_>) -> Option<String> {
        (self.answer, self.columns_left) = (self.awaited.pop_front().unwrap_or_default(), None);
        if let Answer::Binary(id @ LAST_PREPARED) = &mut self.answer {
            *id = self.last_prepared;
        }
        match (body.0.first()?, &self.answer) {
            (0xff, _) => error(body),
            (0, Answer::Prepared(text)) => {
                let (id, _columns) = (body.little(5)? >> 8, body.take(2)?);
                let parameters = vec![0; body.little(2)? as usize];
                let statement = Statement { text: text.clone(), parameters, columns: Vec::new() };
                self.statements.insert(id, statement);
                self.last_prepared = id;
                Some("prepared".to_owned())
            }
            (0, _) => Some(format!("OK, rows affected: {}", integer(&mut Reader(&body.0[1..]))?)),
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

    fn later_packet(&mut self, mut body: Reader<'_>) -> Option<String> {
        match (body.0.first()?, &mut self.columns_left, &self.answer) {
            (0xff, ..) => return error(body),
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
                return Some(format!("row {}", binary_values(body, columns, (nulls, 2))?));
            }
            _ => {
                let mut values = Vec::new();
                while let Some(first) = body.0.first() {
                    values.push(match first {
                        0xfb => body.byte().map(|_| "NULL".to_owned())?,
                        _ => value(bytes(&mut body)?),
                    });
                }
                return Some(format!("row ({})", values.join(", ")));
            }
        }
        Some(String::new())
    }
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
    (nulls, skipped): (&[u8], usize),
) -> Option<String> {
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
    let values: Vec<String> = (skipped..).zip(kinds).map(render).collect::<Option<_>>()?;
    Some(format!("({})", values.join(", ")))
}
