//! Decodes ZooKeeper's client protocol, whose records are defined in its `zookeeper.jute`.

use super::frame::{Command, Effect, Frame, Status};
use super::{Decoded, Reader, Sender, Stuck, value};
use std::collections::BTreeMap;
use std::time::Duration;

/// The transaction ids of a notification and of a heartbeat.
const NOTIFICATION: i32 = -1;
const PING: i32 = -2;

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    /// Whether the handshake has passed, by sender.
    is_connected: [bool; 2],
    /// The operation of each pending request, by its transaction id.
    pending: BTreeMap<i32, i32>,
}

pub(super) fn is_connect(bytes: &[u8]) -> bool {
    let mut input = Reader(bytes);
    matches!(input.int32(), Some(length @ 28..=45) if length as usize == input.0.len())
        && input.int32() == Some(0)
}

impl Session {
    pub(super) fn next(
        &mut self,
        sender: Sender,
        input: &mut Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Decoded {
        let length = input.int32().ok_or(Stuck::Incomplete)?;
        let body = input.frame(length)?;
        let is_connected = std::mem::replace(&mut self.is_connected[sender as usize], true);
        frames.extend(frame(sender, is_connected, body));
        Ok(body.render(|mut body| match (is_connected, sender) {
            (false, _) => handshake(sender, body),
            (true, Sender::Client) => {
                let (id, operation) = (body.int32()?, body.int32()?);
                self.pending.insert(id, operation);
                request(operation, &mut body)
            }
            (true, Sender::Server) => self.response(body),
        }))
    }

    fn response(&mut self, mut body: Reader<'_>) -> Option<String> {
        let (id, _last_transaction, error) = (body.int32()?, body.int64()?, body.int32()?);
        Some(match (id, self.pending.remove(&id)) {
            (PING, _) => "pong".to_owned(),
            (NOTIFICATION, _) => {
                let (kind, _state) = (body.int32()?, body.int32()?);
                let names = ["state changed", "created", "deleted", "changed", "children changed"];
                format!("watch event: {} {}", names.get(kind.max(0) as usize)?, text(&mut body)?)
            }
            _ if error != 0 => format!("(error) {}", error_name(error)),
            (_, Some(1 | 15 | 19 | 21)) => format!("created {}", text(&mut body)?),
            (_, Some(3)) => "exists".to_owned(),
            (_, Some(4)) => format!("data \"{}\"", text(&mut body)?),
            (_, Some(8 | 12)) => format!("children [{}]", texts(&mut body)?.join(" ")),
            // Each result of a failed transaction has the operation -1.
            (_, Some(14)) if body.int32()? == -1 && body.byte()? == 0 => {
                "(error) transaction failed".to_owned()
            }
            _ => "OK".to_owned(),
        })
    }
}

fn frame(sender: Sender, is_connected: bool, mut body: Reader<'_>) -> Option<Frame> {
    let id = body.int32()?;
    let channel = u64::from(id.cast_unsigned());
    Some(match (sender, is_connected) {
        (Sender::Client, false) => {
            let (_last_transaction, timeout) = (body.int64()?, body.int32()?);
            let lease = u64::try_from(timeout).ok().map(Duration::from_millis);
            Command { lease, ..Command::new("connect", Effect::Read) }.request(channel)
        }
        (Sender::Client, true) => command(body.int32()?, body).request(channel),
        (Sender::Server, false) => Status::Done.reply(channel),
        (Sender::Server, true) if id == NOTIFICATION => {
            Command::new("watch event", Effect::Read).notice()
        }
        (Sender::Server, true) => {
            let (_last_transaction, error) = (body.int64()?, body.int32()?);
            if error == 0 { Status::Done } else { Status::Failed }.reply(channel)
        }
    })
}

fn command(operation: i32, mut body: Reader<'_>) -> Command {
    let (verb, effect, suffix) = match operation {
        1 | 15 | 19 | 21 => ("create", Effect::Change, ""),
        2 => ("delete", Effect::Change, ""),
        5 => ("setData", Effect::Change, ""),
        3 => ("exists", Effect::Read, ""),
        4 => ("getData", Effect::Read, ""),
        8 | 12 => ("getChildren", Effect::Read, "*"),
        14 => {
            let _first_header = body.take(9);
            ("multi", Effect::Change, "")
        }
        -11 => return Command::new("close", Effect::Change),
        _ => return Command::new("ping", Effect::Chatter),
    };
    let path = text(&mut body).unwrap_or_default() + suffix;
    Command { is_claim: verb == "create", ..Command::new(verb, effect).on(path) }
}

fn handshake(sender: Sender, mut body: Reader<'_>) -> Option<String> {
    body.take(if sender == Sender::Client { 12 } else { 4 })?;
    Some(match (sender, body.int32()?, body.int64()?) {
        (Sender::Client, timeout, 0) => format!("open a session, timeout={timeout}ms"),
        (Sender::Client, _, session) => format!("resume session {session:#x}"),
        (Sender::Server, 0, _) => "session expired".to_owned(),
        (Sender::Server, timeout, session) => format!("session {session:#x}, timeout={timeout}ms"),
    })
}

fn request(operation: i32, body: &mut Reader<'_>) -> Option<String> {
    Some(match operation {
        1 | 15 | 19 | 21 => {
            let (path, data) = (text(body)?, text(body)?);
            for _ in 0..body.int32()? {
                let _access_rule = (body.int32()?, text(body)?, text(body)?);
            }
            let modes = ["", " ephemeral", " sequential", " ephemeral sequential", " container"];
            let mode = modes.get(body.int32()? as usize).unwrap_or(&"");
            let ttl = if operation == 21 { format!(" ttl={}ms", body.int64()?) } else { "".into() };
            format!("create {path} \"{data}\"{mode}{ttl}")
        }
        2 => format!("delete {} version={}", text(body)?, body.int32()?),
        13 => format!("check {} version={}", text(body)?, body.int32()?),
        5 => format!("setData {} \"{}\" version={}", text(body)?, text(body)?, body.int32()?),
        3 | 4 | 8 | 12 => {
            let name = match operation {
                3 => "exists",
                4 => "getData",
                _ => "getChildren",
            };
            format!("{name} {}{}", text(body)?, if body.byte()? == 0 { "" } else { " watch" })
        }
        9 => format!("sync {}", text(body)?),
        11 => "ping".to_owned(),
        14 => {
            let mut parts = Vec::new();
            while let (inner, 0, _) = (body.int32()?, body.byte()?, body.int32()?)
                && inner != operation
            {
                parts.push(request(inner, body)?);
            }
            format!("multi [{}]", parts.join(", "))
        }
        17 | 18 => format!("removeWatches {}", text(body)?),
        106 => format!("addWatch {}", text(body)?),
        100 => "authenticate".to_owned(),
        101 | 105 => {
            let _last_transaction = body.int64()?;
            format!(
                "setWatches [{}]",
                [texts(body)?, texts(body)?, texts(body)?].concat().join(" ")
            )
        }
        -11 => "close the session".to_owned(),
        _ => return None,
    })
}

fn error_name(code: i32) -> String {
    match code {
        -4 => "ConnectionLoss",
        -101 => "NoNode",
        -102 => "NoAuth",
        -103 => "BadVersion",
        -110 => "NodeExists",
        -111 => "NotEmpty",
        -112 => "SessionExpired",
        -118 => "SessionMoved",
        -121 => "NoWatcher",
        _ => return code.to_string(),
    }
    .to_owned()
}

/// A string or a buffer. The length -1 stands for none.
fn text(body: &mut Reader<'_>) -> Option<String> {
    let length = body.int32()?.max(0);
    body.take(length as usize).map(value)
}

fn texts(body: &mut Reader<'_>) -> Option<Vec<String>> {
    (0..body.int32()?).map(|_| text(body)).collect()
}
