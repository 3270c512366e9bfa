//! Tells what the replies on a connection report, without a record of its operations.

use super::frame::{Effect, Frame, Status};
use super::request::{Prepared, Request};
use super::{OPAQUE, Piece, Sender};
use std::time::Duration;

/// Follows one connection. It must be given every write, in order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Effects {
    /// The requests without a reply, with their channels.
    open: Vec<(u64, Request)>,
    prepared: Prepared,
    /// Whether the last write has completed a request that the server could reject.
    pub(crate) can_be_rejected: bool,
    /// Whether its last reply is an error.
    pub(crate) is_error: bool,
}

impl Effects {
    /// The strongest effect that a server's write reports. An event counts as a read.
    pub(crate) fn of(&mut self, sender: Sender, pieces: Vec<Piece>) -> Option<Effect> {
        (self.can_be_rejected, self.is_error) = (false, false);
        let has_content = pieces.iter().any(|it| !it.text.is_empty());
        let frames = Vec::from_iter(pieces.into_iter().flat_map(|it| it.frames));
        let event = (frames.is_empty() && self.open.is_empty()).then_some(Effect::Read);
        let strongest = frames.into_iter().filter_map(|it| self.add(it)).min();
        strongest.or(event).filter(|_| has_content && sender == Sender::Server)
    }

    fn add(&mut self, frame: Frame) -> Option<Effect> {
        let mut interpret = |call| Request::of(call, Duration::ZERO, &mut self.prepared);
        match frame {
            Frame::Notice(call) => Some(interpret(call).effect),
            Frame::Request { channel, call } => {
                // Only the last undecoded request is taken to get a reply.
                self.open.retain(|it| it.0 != OPAQUE);
                let request = interpret(call);
                self.can_be_rejected |= request.possible_error.is_some();
                self.open.push((channel, request));
                None
            }
            Frame::Reply { channel, status, is_in_transaction, .. } => {
                self.is_error = status == Status::Failed;
                let Some(position) = self.open.iter().position(|it| it.0 == channel) else {
                    return Some(Effect::Read);
                };
                let (_, request) = self.open.remove(position);
                match request.effect_given(status) {
                    _ if status == Status::Failed => None,
                    _ if request.is_commit => Some(Effect::Change),
                    Effect::Chatter if is_in_transaction => None,
                    effect => Some(effect),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Decoder, Scripts};
    use super::*;

    fn effects(exchanges: &[(Vec<u8>, Vec<u8>)]) -> Vec<Option<Effect>> {
        let (mut decoder, mut effects) = (Decoder::default(), Effects::default());
        let mut scripts = Scripts::default();
        let mut write =
            |sender, bytes: &[u8]| effects.of(sender, decoder.decode(sender, bytes, &mut scripts));
        let exchange = |(request, reply): &(Vec<u8>, Vec<u8>)| {
            assert_eq!(write(Sender::Client, request), None);
            write(Sender::Server, reply)
        };
        exchanges.iter().map(exchange).collect()
    }

    fn redis(command: &str, reply: &str) -> (Vec<u8>, Vec<u8>) {
        let words =
            Vec::from_iter(command.split(' ').map(|it| format!("${}\r\n{it}\r\n", it.len())));
        (format!("*{}\r\n{}", words.len(), words.concat()).into(), format!("{reply}\r\n").into())
    }

    fn packet(kind: &str, body: &[u8]) -> Vec<u8> {
        [kind.as_bytes(), &(body.len() as u32 + 4).to_be_bytes(), body].concat()
    }

    #[test]
    fn a_redis_reply_has_the_effect_of_its_command_whatever_the_data_says() {
        let exchanges = [
            redis("EVALSHA 12ab 1 L1", "-NOSCRIPT No matching script"),
            redis("SCRIPT LOAD x", "+12ab"),
            redis("GET update", "+error 1"),
            redis("SET L1 7 NX", "$-1"),
            redis("SET L1 to NX", "+OK"),
        ];
        let [change, read, chatter] = [Effect::Change, Effect::Read, Effect::Chatter].map(Some);
        assert_eq!(effects(&exchanges), [None, chatter, read, read, change]);
    }

    #[test]
    fn preparing_a_statement_or_beginning_a_transaction_has_no_effect() {
        let query = |text: &str, state: &[u8]| {
            let tag = format!("{} 1\0", text.split(' ').next().unwrap());
            let reply = [packet("C", tag.as_bytes()), packet("Z", state)].concat();
            (packet("Q", format!("{text}\0").as_bytes()), reply)
        };
        let prepare = [packet("P", b"s\0UPDATE leases SET owner = $1\0\0\0"), packet("S", b"")];
        let exchanges = [
            (packet("", b"\0\x03\0\0user\0test\0\0"), packet("Z", b"I")),
            (prepare.concat(), [packet("1", b""), packet("Z", b"I")].concat()),
            query("BEGIN", b"T"),
            query("SELECT owner FROM leases", b"T"),
            query("UPDATE leases SET owner = 7", b"T"),
            query("COMMIT", b"I"),
        ];
        let [change, read] = [Effect::Change, Effect::Read].map(Some);
        assert_eq!(effects(&exchanges)[1..], [None, None, read, change, change]);
    }
}
