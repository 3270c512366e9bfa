//! The substitute for a statement that MySQL rejects. `SIGNAL` fails with any error, and leaves the
//! transaction open.

use super::{Session, bytes, integer};
use crate::virtual_time::wire::Reader;
use crate::virtual_time::wire::frame::Dialect;
use crate::virtual_time::wire::rejection::failing;
use crate::virtual_time::wire::request::ServerError;
use std::ops::Range;

const QUERY: u8 = 0x03;
const EXECUTE: u8 = 0x17;

/// Precedes the text of a query if the client could add attributes.
const NO_ATTRIBUTES: &[u8] = b"\0\x01";

const LOCK_WAIT_TIMEOUT: &str = "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1205, \
    MESSAGE_TEXT = 'Lock wait timeout exceeded; try restarting transaction'";
const INTERRUPTED: &str = "SIGNAL SQLSTATE '70100' SET MYSQL_ERRNO = 1317, \
    MESSAGE_TEXT = 'Query execution was interrupted'";

/// The types of a prepared statement's parameters. Some clients send them only with its first execution.
#[derive(Clone, Debug)]
pub(in super::super) struct Types {
    statement: u64,
    /// With the flag that announces them.
    bytes: Vec<u8>,
}

fn packet(parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    [&(body.len() as u32).to_le_bytes()[..], &body].concat()
}

impl Session {
    /// The packet that fails in place of a command, and the types that the server then misses.
    pub(in super::super) fn substitute(
        &self,
        command: &[u8],
        error: ServerError,
    ) -> Option<(Vec<u8>, Option<Types>)> {
        let prefix = if self.has_attributes { NO_ATTRIBUTES } else { b"" };
        let (text, types) = match command.get(4..)? {
            [QUERY, text @ ..] => (text.strip_prefix(prefix)?, None),
            body => {
                let (statement, place) = self.place_of_types(body)?;
                (
                    &[][..],
                    (place.len() > 1).then(|| Types { statement, bytes: body[place].to_vec() }),
                )
            }
        };
        let failure =
            if error == ServerError::LockWaitTimeout { LOCK_WAIT_TIMEOUT } else { INTERRUPTED };
        Some((packet(&[&[QUERY], prefix, &failing(Dialect::MySql, text, failure)]), types))
    }

    /// If a command executes the statement with these types, the same command with types.
    pub(in super::super) fn with_types(&self, command: &[u8], types: &Types) -> Option<Vec<u8>> {
        let body = command.get(4..)?;
        let (_, place) = self.place_of_types(body).filter(|it| it.0 == types.statement)?;
        let bytes = if place.len() > 1 { &body[place.clone()] } else { &types.bytes[..] };
        Some(packet(&[&body[..place.start], bytes, &body[place.end..]]))
    }

    /// The id of the statement that a command executes, and the place of its flag and its types.
    fn place_of_types(&self, body: &[u8]) -> Option<(u64, Range<usize>)> {
        let mut input = Reader(body.strip_prefix(&[EXECUTE])?);
        let (id, _flags_and_repetitions) = (input.little(4)?, input.take(5)?);
        let count = match self.statements.get(&id)?.parameters.len() {
            0 => return Some((id, 0..0)),
            _ if self.has_attributes => integer(&mut input)? as usize,
            count => count,
        };
        let _nulls = input.take(count.div_ceil(8))?;
        let start = body.len() - input.0.len();
        for _ in 0..if input.byte()? == 1 { count } else { 0 } {
            input.take(2)?;
            if self.has_attributes {
                let _name = bytes(&mut input)?;
            }
        }
        Some((id, start..body.len() - input.0.len()))
    }
}
