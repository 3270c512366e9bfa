//! Decodes AMQP 0-9-1, as RabbitMQ speaks it (<https://www.rabbitmq.com/docs/specification>).
//!
//! Each method has its name from the specification. A message is rendered with the last frame of its
//! body. Channels, consumer tags, credentials and most properties are omitted.

use super::frame::{Command, Effect, Frame, Status};
use super::{Decoded, MAX_MESSAGE, Reader, Sender, Stuck, value};
use std::collections::BTreeMap;
use std::time::Duration;

pub(super) const PREFACE: &[u8] = b"AMQP\0\0\x09\x01";

const FRAME_END: u8 = 0xce;

/// RabbitMQ closes a silent connection after two or three heartbeat timeouts, and only then delivers
/// its messages again.
const SILENT_TIMEOUTS: u64 = 3;

/// The headers in which Celery and Spring say what kind of message it is.
const KIND_HEADERS: [&[u8]; 2] = [b"task", b"__TypeId__"];

/// The id and name of a class, with those of its methods.
type Class = (i16, &'static str, &'static [(i16, &'static str)]);

#[rustfmt::skip]
const METHODS: [Class; 7] = [
    (10, "connection", &[
        (10, "start"), (11, "start-ok"), (20, "secure"), (21, "secure-ok"), (30, "tune"), (31, "tune-ok"),
        (40, "open"), (41, "open-ok"), (50, "close"), (51, "close-ok"), (60, "blocked"), (61, "unblocked"),
        (70, "update-secret"), (71, "update-secret-ok"),
    ]),
    (20, "channel", &[(10, "open"), (11, "open-ok"), (20, "flow"), (21, "flow-ok"), (40, "close"), (41, "close-ok")]),
    (40, "exchange", &[
        (10, "declare"), (11, "declare-ok"), (20, "delete"), (21, "delete-ok"), (30, "bind"), (31, "bind-ok"),
        (40, "unbind"), (51, "unbind-ok"),
    ]),
    (50, "queue", &[
        (10, "declare"), (11, "declare-ok"), (20, "bind"), (21, "bind-ok"), (30, "purge"), (31, "purge-ok"),
        (40, "delete"), (41, "delete-ok"), (50, "unbind"), (51, "unbind-ok"),
    ]),
    (60, "basic", &[
        (10, "qos"), (11, "qos-ok"), (20, "consume"), (21, "consume-ok"), (30, "cancel"), (31, "cancel-ok"),
        (40, "publish"), (50, "return"), (60, "deliver"), (70, "get"), (71, "get-ok"), (72, "get-empty"),
        (80, "ack"), (90, "reject"), (100, "recover-async"), (110, "recover"), (111, "recover-ok"), (120, "nack"),
    ]),
    (85, "confirm", &[(10, "select"), (11, "select-ok")]),
    (90, "tx", &[
        (10, "select"), (11, "select-ok"), (20, "commit"), (21, "commit-ok"), (30, "rollback"), (31, "rollback-ok"),
    ]),
];

/// A message whose frames are still arriving.
#[derive(Clone, Debug, Default)]
struct Content {
    /// The words before and after its body.
    before: String,
    after: String,
    body: Vec<u8>,
    missing: usize,
    frame: Option<Frame>,
}

/// One direction of a channel.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Stream {
    is_from_client: bool,
    channel: i16,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    contents: BTreeMap<Stream, Content>,
}

impl Session {
    pub(super) fn next(
        &mut self,
        sender: Sender,
        input: &mut Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Decoded {
        if input.0.starts_with(b"A") {
            let is_known = input.frame(PREFACE.len())?.0 == PREFACE;
            return is_known.then(|| "connection.header".to_owned()).ok_or(Stuck::Malformed);
        }
        let mut header = input.frame(7)?;
        let fields = (header.byte(), header.int16(), header.int32());
        let (Some(kind @ (1..=3 | 8)), Some(channel), Some(length)) = fields else {
            return Err(Stuck::Malformed);
        };
        let (frame, key) =
            (input.frame(length)?, Stream { is_from_client: sender == Sender::Client, channel });
        if input.frame(1)?.0 != [FRAME_END] {
            return Err(Stuck::Malformed);
        }
        Ok(frame.render(|frame| match kind {
            1 => self.method(key, frame, frames),
            8 => {
                frames.push(Command::new("heartbeat", Effect::Chatter).notice());
                Some("heartbeat".to_owned())
            }
            _ => self.content(key, kind == 2, frame, frames),
        }))
    }

    fn method(
        &mut self,
        key: Stream,
        mut frame: Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Option<String> {
        let (class, method) = (frame.int16()?, frame.int16()?);
        // The id of a reply differs from that of its request only in the last digit.
        let channel = [key.channel, class, method / 10]
            .iter()
            .fold(0, |all, it| all << 16 | u64::from(it.cast_unsigned()));
        let (_, class, methods) = METHODS.iter().find(|it| it.0 == class)?;
        let name = format!("{class}.{}", methods.iter().find(|it| it.0 == method)?.1);
        let after = match &*name {
            "basic.publish" => frame.take(2).map(|_| String::new())?,
            "basic.return" => format!(" {} {}", frame.int16()?, short(&mut frame)?),
            "basic.deliver" => short(&mut frame).and_then(|_| tag(&mut frame, &["redelivered"]))?,
            "basic.get-ok" => tag(&mut frame, &["redelivered"])?,
            _ => {
                frames.push(meaning(&name, key.is_from_client, channel, frame));
                return Some(format!("{name} {}", arguments(&name, frame)?).trim_end().to_owned());
            }
        };
        let route = route(&mut frame)?;
        let before = format!("{name} {route}");
        let frame = Some(match &*name {
            "basic.get-ok" => Status::Done.reply(channel),
            _ => Command {
                is_claim: !key.is_from_client,
                ..Command::new(&name, Effect::Change).on(route)
            }
            .notice(),
        });
        self.contents.insert(key, Content { before, after, frame, ..Content::default() });
        Some(String::new())
    }

    fn content(
        &mut self,
        key: Stream,
        is_header: bool,
        frame: Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Option<String> {
        let content = self.contents.get_mut(&key)?;
        if is_header {
            content.read_header(frame)?;
        } else {
            content.missing = content.missing.checked_sub(frame.0.len())?;
            content.body.extend(frame.0.iter().take(MAX_MESSAGE - content.body.len()));
        }
        if content.missing > 0 {
            return Some(String::new());
        }
        let Content { before, after, body, frame, .. } = self.contents.remove(&key)?;
        frames.extend(frame);
        Some(format!("{before} {}{after}", value(&body)))
    }
}

impl Content {
    fn read_header(&mut self, mut frame: Reader<'_>) -> Option<()> {
        let _class_and_weight = frame.take(4)?;
        self.missing = frame.int64()?.try_into().ok()?;
        let (present, mut kind, mut is_persistent) = (frame.int16()?, None, false);
        // The properties have a fixed order, and the highest bit stands for the first.
        for property in (0..11).filter(|index| present << index < 0) {
            match property {
                2 => kind = kind_header(long(&mut frame)?),
                3 => is_persistent = frame.byte()? == 2,
                4 => _ = frame.byte()?,
                7 => self.after += &format!(" expiration={}ms", short(&mut frame)?),
                9 => _ = frame.int64()?,
                10 => kind = kind.or(Some(short(&mut frame)?)),
                _ => _ = short(&mut frame)?,
            }
        }
        self.before.extend(kind.map(|kind| format!(" ({kind})")));
        self.after += if is_persistent { "" } else { " transient" };
        Some(())
    }
}

/// What a method without a message does.
fn meaning(name: &str, is_from_client: bool, channel: u64, mut arguments: Reader<'_>) -> Frame {
    let command = |effect| Command::new(name, effect);
    let mut target = arguments;
    let target = target.take(2).and_then(|_| short(&mut target)).unwrap_or_default();
    match name {
        "connection.tune-ok" => {
            let timeout = arguments.take(6).and(arguments.int16()).map(i16::cast_unsigned);
            let lease = timeout.map(|it| Duration::from_secs(u64::from(it) * SILENT_TIMEOUTS));
            Command { lease, ..command(Effect::Read) }.notice()
        }
        "basic.ack" | "basic.nack" | "basic.reject" => command(Effect::Change).notice(),
        "basic.get-empty" => Status::Empty.reply(channel),
        _ if !is_from_client && name.ends_with("-ok") => Status::Done.reply(channel),
        _ if !is_from_client || name.ends_with("-ok") => command(Effect::Chatter).notice(),
        "basic.get" => {
            Command { is_claim: true, ..command(Effect::Change).on(target) }.request(channel)
        }
        "queue.purge" | "queue.delete" => command(Effect::Change).on(target).request(channel),
        "basic.recover" | "tx.commit" => command(Effect::Change).request(channel),
        "basic.consume" | "queue.declare" => command(Effect::Read).on(target).request(channel),
        _ => command(Effect::Chatter).request(channel),
    }
}

/// The arguments of a method that has no message.
fn arguments(name: &str, mut frame: Reader<'_>) -> Option<String> {
    let frame = &mut frame;
    // Most requests begin with an unused number and a name.
    let target = |frame: &mut Reader<'_>| frame.take(2).and_then(|_| short(frame));
    Some(match name {
        "connection.tune" | "connection.tune-ok" => {
            format!("heartbeat={}", frame.take(6).and(frame.int16())?.cast_unsigned())
        }
        "connection.open" | "connection.blocked" => short(frame)?,
        "connection.close" | "channel.close" => match frame.int16()? {
            0 | 200 => String::new(),
            code => format!("ERROR {code} {}", short(frame)?),
        },
        "exchange.declare" => format!("{} {}", target(frame)?, short(frame)?),
        "queue.declare" => {
            target(frame)? + &flags(frame, &["passive", "durable", "exclusive", "auto-delete"])?
        }
        "queue.declare-ok" => format!("{} messages={}", short(frame)?, frame.int32()?),
        "queue.purge-ok" | "queue.delete-ok" => format!("messages={}", frame.int32()?),
        "queue.bind" | "queue.unbind" | "exchange.bind" | "exchange.unbind" => {
            format!("{} {}", target(frame)?, route(frame)?)
        }
        "queue.purge" | "queue.delete" | "exchange.delete" => target(frame)?,
        "basic.qos" => format!("prefetch={}", frame.take(4).and(frame.int16())?.cast_unsigned()),
        "basic.consume" => {
            let (queue, _consumer) = (target(frame)?, short(frame)?);
            queue + &flags(frame, &["no-local", "no-ack", "exclusive"])?
        }
        "basic.get" => target(frame)? + &flags(frame, &["no-ack"])?,
        "basic.ack" => tag(frame, &["multiple"])?,
        "basic.reject" => tag(frame, &["requeue"])?,
        "basic.nack" => tag(frame, &["multiple", "requeue"])?,
        _ => String::new(),
    })
}

/// An exchange and a routing key. The default exchange has no name.
fn route(frame: &mut Reader<'_>) -> Option<String> {
    let parts = [short(frame)?, short(frame)?];
    Some(Vec::from_iter(parts.into_iter().filter(|it| !it.is_empty())).join("/"))
}

/// The number of a delivery, and the flags that follow it.
fn tag(frame: &mut Reader<'_>, names: &[&str]) -> Option<String> {
    Some(format!(" tag={}{}", frame.int64()?, flags(frame, names)?))
}

/// The names of the bits that are set in a byte, from the lowest, each after a space.
fn flags(frame: &mut Reader<'_>, names: &[&str]) -> Option<String> {
    let bits = frame.byte()?;
    let set = names.iter().enumerate().filter(|(index, _)| bits >> index & 1 == 1);
    Some(set.flat_map(|(_, name)| [" ", name]).collect())
}

fn short(frame: &mut Reader<'_>) -> Option<String> {
    let length = frame.byte()?;
    frame.take(length.into()).map(value)
}

fn long<'a>(frame: &mut Reader<'a>) -> Option<Reader<'a>> {
    let length = frame.int32()?;
    frame.frame(length).ok()
}

/// The value of the first of [`KIND_HEADERS`] in a table.
fn kind_header(mut table: Reader<'_>) -> Option<String> {
    loop {
        let length = table.byte()?;
        let name = table.take(length.into())?;
        let size = match table.byte()? {
            b'S' if KIND_HEADERS.contains(&name) => return Some(value(long(&mut table)?.0)),
            b'S' | b'x' | b'A' | b'F' => table.int32()?.try_into().ok()?,
            b'V' => 0,
            b't' | b'b' | b'B' => 1,
            b's' | b'u' => 2,
            b'I' | b'i' | b'f' => 4,
            b'D' => 5,
            b'l' | b'L' | b'd' | b'T' => 8,
            _ => return None,
        };
        table.take(size)?;
    }
}
