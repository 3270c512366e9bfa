//! What the requests of etcd's API do. A call of any other gRPC service may change anything.

use super::super::frame::{Call, Command, Effect, Frame, Status};
use super::super::{Reader, value};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;
use std::time::Duration;

/// The fields of a message with their numbers. An integer is `Ok`, and anything with a length is `Err`.
fn fields(message: &[u8]) -> impl Iterator<Item = (u64, Result<u64, &[u8]>)> {
    let mut input = Reader(message);
    std::iter::from_fn(move || {
        let tag = input.varint()?;
        let content = match tag & 7 {
            0 => Ok(input.varint()?),
            2 => Err(input.varint().and_then(|length| input.take(length as usize))?),
            _ => return None,
        };
        Some((tag >> 3, content))
    })
}

fn nested(message: &[u8], number: u64) -> impl Iterator<Item = &[u8]> {
    fields(message).filter(move |it| it.0 == number).filter_map(|it| it.1.err())
}

fn integer(message: &[u8], number: u64) -> Option<u64> {
    fields(message).find(|it| it.0 == number)?.1.ok()
}

/// The key of a request, as a prefix if the request is for a range.
fn key(request: &[u8], may_be_range: bool) -> Option<String> {
    let is_range = may_be_range && nested(request, 2).next().is_some();
    Some(value(nested(request, 1).next()?) + if is_range { "*" } else { "" })
}

fn new(method: &str) -> Command {
    let effect = match method {
        "KV/Range"
        | "Watch/Watch"
        | "Lease/LeaseTimeToLive"
        | "Election/Leader"
        | "Election/Observe" => Effect::Read,
        _ if ["Auth/", "Cluster/", "Maintenance/"].iter().any(|it| method.starts_with(it)) => {
            Effect::Chatter
        }
        _ => Effect::Change,
    };
    let is_claim = ["KV/Txn", "Lock/Lock", "Election/Campaign"].contains(&method);
    Command { is_claim, ..Command::new(method, effect) }
}

pub(in super::super) fn command(method: &str, request: &[u8]) -> Command {
    let mut command = new(method);
    match method {
        "KV/Range" | "KV/DeleteRange" => command.resources.extend(key(request, true)),
        "KV/Put" | "Lock/Lock" | "Lock/Unlock" | "Election/Campaign" => {
            command.resources.extend(key(request, false))
        }
        "Lease/LeaseGrant" => command.lease = integer(request, 1).map(Duration::from_secs),
        "KV/Txn" => {
            command.effect = Effect::Read;
            for (kind, inner) in nested(request, 2).chain(nested(request, 3)).flat_map(fields) {
                // The kinds are a range, a put, a deletion and a transaction.
                command.effect = if kind == 1 { command.effect } else { Effect::Change };
                command
                    .resources
                    .extend(inner.err().filter(|_| kind < 4).and_then(|it| key(it, kind != 2)));
            }
        }
        _ => {}
    }
    command
}

pub(in super::super) fn status(method: &str, reply: &[u8]) -> Status {
    match method {
        "KV/Txn" | "KV/DeleteRange" => Status::done_if(integer(reply, 2).is_some()),
        "KV/Range" => Status::done_if(integer(reply, 4).is_some()),
        _ => Status::Done,
    }
}

/// Converts a request to the JSON gateway, and leaves anything else as it is.
pub(in super::super) fn from_gateway(frame: Frame) -> Frame {
    let Frame::Request { channel, call: Call::Http { target, body, .. } } = &frame else {
        return frame;
    };
    let path = target.strip_prefix("/v3").and_then(|it| it.split_once('/'));
    let method = match path.map_or("", |(_version, path)| path) {
        "kv/range" => "KV/Range",
        "kv/put" => "KV/Put",
        "kv/deleterange" => "KV/DeleteRange",
        "kv/txn" => "KV/Txn",
        "watch" => "Watch/Watch",
        "cluster/member/list" => "Cluster/MemberList",
        _ => return frame,
    };
    let mut command = new(method);
    add_keys(&serde_json::from_str(body).unwrap_or_default(), &mut command.resources);
    command.request(*channel)
}

fn add_keys(json: &Value, keys: &mut Vec<String>) {
    match json {
        Value::Array(items) => items.iter().for_each(|it| add_keys(it, keys)),
        Value::Object(fields) => {
            let key = json["key"].as_str().and_then(|it| BASE64_STANDARD.decode(it).ok());
            let wildcard = if fields.contains_key("range_end") { "*" } else { "" };
            keys.extend(key.map(|key| value(&key) + wildcard));
            fields.values().for_each(|it| add_keys(it, keys));
        }
        _ => {}
    }
}
