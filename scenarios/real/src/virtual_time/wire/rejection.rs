//! Makes a server reject one request, and keep the connection.
//!
//! The server gets a substitute that fails, so its own logic aborts the transaction or skips the rest of
//! a batch. The error in its reply is then changed to one that the original request could have had.
//! HTTP has no state in a connection, so its request is withheld and answered for the server.
//!
//! The decoder is given what the client has sent and received, and never sees the substitute.

mod redis;
#[cfg(test)]
mod tests;

use super::frame::{Call, Dialect, Effect, Frame, Statement};
use super::request::{Prepared, Request};
use super::{Decoder, Protocol, Reader, Scripts, Sender, http, mysql};
use std::ops::Range;
use std::time::Duration;

/// The name of a command, column or portal that does not exist. The server quotes it in its error.
const MARKER: &str = "locklab_rejected";

const POSTGRES_ERROR: &str = "SERROR\0VERROR\0C57014\0Mcanceling statement due to statement timeout\0\
    Fpostgres.c\0RProcessInterrupts\0\0";

/// What becomes of a write when it arrives.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Edit {
    /// What the receiver gets instead.
    pub(crate) bytes: Vec<u8>,
    /// The reply to send for the server, and whether the client has asked it to close the connection.
    pub(crate) reply: Option<(String, bool)>,
}

/// What is left to do after the write in which a rejection begins.
#[derive(Clone, Debug)]
pub(super) enum Remainder {
    /// PostgreSQL's error has to be changed.
    Error,
    /// Redis's errors have to be changed.
    Errors(redis::Errors),
    /// MySQL has missed the types of a statement's parameters.
    Types(mysql::Types),
    /// The rest of an HTTP request has to be withheld.
    Body { closes: bool },
}

/// A message that fails in place of another.
struct Substitute {
    bytes: Vec<u8>,
    effect: Effect,
    remainder: Option<Remainder>,
}

impl Decoder {
    /// Rejects a request in the client's next write: its first change, or else its first read, and
    /// with Redis the others that the same cause would hit. Returns `None` if it has none that the
    /// server could reject.
    pub(crate) fn reject(&mut self, write: &[u8]) -> Option<Edit> {
        self.detect(write);
        match &self.protocol {
            _ if self.rejection.is_some() => None,
            Protocol::Http(session) => {
                let is_alone = session.is_idle()
                    && self.buffers[Sender::Client as usize].is_empty()
                    && self.completed_requests(write) <= 1;
                is_alone.then(|| self.withhold(write, false))
            }
            Protocol::Redis(_) => {
                let commands = self.scan(write, |_, _, frames| last_request(frames));
                let (bytes, errors) = redis::reject(write, commands)?;
                self.rejection = Some(Remainder::Errors(errors));
                Some(Edit { bytes, reply: None })
            }
            _ => {
                let substitutes = self.scan(write, substitute).into_iter();
                let whole = substitutes.filter_map(|(place, it)| Some((place?, it)));
                let (place, chosen) = whole.min_by_key(|(_, it)| it.effect)?;
                self.rejection = chosen.remainder;
                Some(replace(write, place, &chosen.bytes))
            }
        }
    }

    /// Whether the client's next write asks for a change. A commit only completes earlier ones.
    pub(crate) fn changes_data(&mut self, write: &[u8]) -> bool {
        self.detect(write);
        let requests = self.scan(write, |_, _, frames| last_request(frames));
        requests.iter().any(|(_, it)| it.effect == Effect::Change && !it.is_commit)
    }

    fn detect(&mut self, write: &[u8]) {
        if matches!(self.protocol, Protocol::Unknown) {
            self.protocol = Protocol::detect(Sender::Client, write);
        }
    }

    /// The edit that the next write needs because of an earlier rejection.
    pub(crate) fn continue_rejection(&mut self, sender: Sender, write: &[u8]) -> Option<Edit> {
        if let (Some(Remainder::Errors(errors)), Sender::Server) = (&mut self.rejection, sender) {
            let bytes = errors.rewrite(write);
            self.rejection.take_if(|it| matches!(it, Remainder::Errors(it) if it.is_done()));
            return (bytes != write).then_some(Edit { bytes, reply: None });
        }
        let (place, bytes) = match (self.rejection.as_ref()?, sender) {
            (&Remainder::Body { closes }, Sender::Client) => {
                return Some(self.withhold(write, closes));
            }
            (Remainder::Types(types), Sender::Client) => {
                let with_types = |protocol: &Protocol, message: &[u8], _| match protocol {
                    Protocol::MySql(session) => session.with_types(message, types),
                    _ => None,
                };
                let (place, bytes) = self.scan(write, with_types).into_iter().next()?;
                (place?, bytes)
            }
            (Remainder::Error, Sender::Server) => {
                (postgres_error(write)?, postgres_message(b'E', POSTGRES_ERROR.as_bytes()))
            }
            _ => return None,
        };
        self.rejection = None;
        Some(replace(write, place, &bytes))
    }

    /// Visits the messages that the client's next write completes. Each result has the place of its
    /// message, unless that began in an earlier write.
    fn scan<T>(
        &self,
        write: &[u8],
        visit: impl Fn(&Protocol, &[u8], Vec<Frame>) -> Option<T>,
    ) -> Vec<(Option<Range<usize>>, T)> {
        let earlier = &self.buffers[Sender::Client as usize];
        let all = [&earlier[..], write].concat();
        let (mut protocol, mut start, mut results) = (self.protocol.clone(), 0, Vec::new());
        while start < all.len() {
            let (mut input, mut frames) = (Reader(&all[start..]), Vec::new());

            if protocol
                .next(Sender::Client, &mut input, &mut Scripts::default(), &mut frames)
                .is_err()
            {
                break;
            }
            let end = all.len() - input.0.len();
            let place = start.checked_sub(earlier.len()).map(|it| it..end - earlier.len());
            results.extend(visit(&protocol, &all[start..end], frames).map(|it| (place, it)));
            start = end;
        }
        results
    }

    fn completed_requests(&self, write: &[u8]) -> usize {
        self.scan(write, |_, _, mut frames| frames.pop()).len()
    }

    /// Keeps a part of an HTTP request from the server, and answers the last part. A client that waits
    /// for leave to send its body gets that, as from Node's server.
    fn withhold(&mut self, write: &[u8], closes: bool) -> Edit {
        let text = write.to_ascii_lowercase();
        let signs = [" http/1.0\r\n", "connection: close"];
        let closes = closes || signs.iter().any(|it| find(&text, it).is_some());
        let is_complete = self.completed_requests(write) > 0;
        self.rejection = (!is_complete).then_some(Remainder::Body { closes });
        let header = if closes { "Connection: close\r\n" } else { "" };
        let expects = |_: &Protocol, message: &[u8], _| {
            let head = Some(message).filter(|it| http::is_request(it))?.to_ascii_lowercase();
            find(&head[find(&head, "\nexpect:")?..], "100-continue")
        };
        let reply = if is_complete {
            let status = "HTTP/1.1 503 Service Unavailable";
            Some((format!("{status}\r\nContent-Length: 0\r\n{header}\r\n"), closes))
        } else {
            self.scan(write, expects).pop().map(|_| ("HTTP/1.1 100 Continue\r\n\r\n".into(), false))
        };
        Edit { bytes: Vec::new(), reply }
    }
}

fn replace(write: &[u8], place: Range<usize>, bytes: &[u8]) -> Edit {
    Edit { bytes: [&write[..place.start], bytes, &write[place.end..]].concat(), reply: None }
}

fn find(bytes: &[u8], text: &str) -> Option<usize> {
    bytes.windows(text.len()).position(|it| it == text.as_bytes())
}

fn interpret(call: Call) -> Request {
    Request::of(call, Duration::ZERO, &mut Prepared::new())
}

fn last_request(mut frames: Vec<Frame>) -> Option<Request> {
    match frames.pop()? {
        Frame::Request { call, .. } | Frame::Notice(call) => Some(interpret(call)),
        Frame::Reply { .. } => None,
    }
}

/// `protocol` has just decoded the message.
fn substitute(protocol: &Protocol, message: &[u8], mut frames: Vec<Frame>) -> Option<Substitute> {
    let request = interpret(match (protocol, message[0], frames.pop()) {
        (Protocol::Postgres(session), b'E', _) => {
            Call::Sql(Dialect::Postgres, vec![session.last_executed()?.clone()])
        }
        (.., Some(Frame::Request { call, .. })) => call,
        _ => return None,
    });
    let error = request.possible_error?;
    let bytes = match (protocol, message) {
        // The statement is still parsed and bound, because the client may rely on that later.
        (Protocol::Postgres(_), [b'E', ..]) => {
            postgres_message(b'E', format!("{MARKER}\0\0\0\0\0").as_bytes())
        }
        (Protocol::Postgres(_), [b'Q', _, _, _, _, text @ ..]) => {
            postgres_message(b'Q', &failing(Dialect::Postgres, text, &format!("SELECT {MARKER}\0")))
        }
        (Protocol::MySql(session), _) => {
            let (bytes, types) = session.substitute(message, error)?;
            return Some(Substitute {
                bytes,
                effect: request.effect,
                remainder: types.map(Remainder::Types),
            });
        }
        _ => return None,
    };
    Some(Substitute { bytes, effect: request.effect, remainder: Some(Remainder::Error) })
}

/// SQL that fails at the first real statement of a text. What precedes that, such as `BEGIN`, still runs.
pub(super) fn failing(dialect: Dialect, text: &[u8], failure: &str) -> Vec<u8> {
    let is_chatter = |end: &usize| {
        let text = String::from_utf8_lossy(&text[..*end]).into_owned();
        let statement = Statement { text, parameters: Vec::new() };
        interpret(Call::Sql(dialect, vec![statement])).effect == Effect::Chatter
    };
    let ends = (1..=text.len()).filter(|end| text[end - 1] == b';');
    [&text[..ends.take_while(is_chatter).last().unwrap_or(0)], b"\n", failure.as_bytes()].concat()
}

fn postgres_message(kind: u8, body: &[u8]) -> Vec<u8> {
    [&[kind][..], &(body.len() as u32 + 4).to_be_bytes()[..], body].concat()
}

/// The place of the message with the marker. A write may begin in the middle of an earlier message.
fn postgres_error(write: &[u8]) -> Option<Range<usize>> {
    let marker = find(write, MARKER)?;
    (0..marker).rev().find_map(|start| {
        let [b'E', 0, 0, high, low, b'S', ..] = write[start..] else { return None };
        let end = start + 1 + usize::from(u16::from_be_bytes([high, low]));
        (marker < end && end <= write.len()).then_some(start..end)
    })
}
