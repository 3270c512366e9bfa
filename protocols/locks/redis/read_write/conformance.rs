//! Transcript text for nodes and messages, and the settings that the conformance suite tests.

use super::{ReadWrite, ReadWriteClient, ReadWriteMessage, ReadWriteServer, SharedHold};
use crate::common::message::RedisCommand;
use crate::common::testing::{show_claims, variants};
use locklab_conformance::{Conformance, or_nothing};
use locklab_contract::contract::Mode;
use locklab_contract::id::{LockId, Owner};
use std::fmt;

impl Conformance for ReadWrite {
    fn show_server(server: &ReadWriteServer) -> String {
        let hold = |(owner, hold): (&Owner, &SharedHold)| match hold.end {
            Some(end) => format!("{owner} {end}"),
            None => format!("{owner}, whose time is over"),
        };
        let locks = server.locks().iter().map(|(lock, shared)| {
            let holds: Vec<String> = shared.holds.iter().map(hold).collect();
            format!("{lock} is for {} by {}", word(shared.mode), holds.join(" and "))
        });
        or_nothing(locks.collect())
    }

    fn show_client(client: &ReadWriteClient) -> String {
        show_claims(client.watchdog().claims())
    }

    fn variants(&self) -> Vec<(String, Self)> {
        let [usual, quick, ..] = variants(self.settings);
        [usual, quick].map(|(set, settings)| (set.to_owned(), Self { settings, ..*self })).into()
    }
}

fn word(mode: Mode) -> &'static str {
    if mode == Mode::READ { "reading" } else { "writing" }
}

impl fmt::Display for ReadWriteMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let asks = |lock: LockId, mode: Mode| format!("{lock} for {}", word(mode));
        match self {
            Self::Request(request, mode) => match request.command {
                RedisCommand::SetNxPx { lease, .. } => {
                    write!(f, "take {}, {} for {lease:?}", asks(request.lock, *mode), request.value)
                }
                _ => request.fmt(f),
            },
            Self::Reply(reply) => reply.fmt(f),
        }
    }
}
