//! Renders the messages of etcd's API (<https://etcd.io/docs/v3.5/dev-guide/api_reference_v3/>),
//! from Protocol Buffers or from its JSON gateway. The fields of other services are shown by number.

mod commands;

pub(super) use commands::{command, from_gateway, status};

use super::{Reader, Sender, value};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;

/// Messages nested deeper than this are not decoded.
const MAX_DEPTH: usize = 8;

/// The types of a method's request and response.
fn method_types(method: &str) -> [&'static str; 2] {
    match method {
        "KV/Range" => ["Range", "Ranged"],
        "KV/Put" => ["Put", "Reply"],
        "KV/DeleteRange" => ["Delete", "Deleted"],
        "KV/Txn" => ["Txn", "TxnResult"],
        "Watch/Watch" => ["Watch", "Watched"],
        "Lease/LeaseGrant" => ["Grant", "Lease"],
        "Lease/LeaseRevoke" | "Lease/LeaseKeepAlive" | "Lease/LeaseTimeToLive" => ["Id", "Lease"],
        "Lock/Lock" => ["Lock", "Locked"],
        "Lock/Unlock" => ["Key", "Reply"],
        "Election/Campaign" => ["Lock", "Elected"],
        "Election/Resign" | "Election/Proclaim" => ["Resign", "Reply"],
        _ => ["", ""],
    }
}

/// The fields of a type, from number 1. After a colon follows a field's type, or the names of its
/// values. `_` is omitted. The first of the values is the default, which is not sent.
fn fields(kind: &str) -> &'static str {
    match kind {
        "Header" => "_ _ revision _",
        "Reply" => "header:Header",
        "Key" => "key",
        "Id" => "ID",
        "KeyValue" => "key create_revision mod_revision version value lease",
        "Range" => {
            "key range_end limit revision sort_order:NONE|ASCEND|DESCEND \
             sort_target:KEY|VERSION|CREATE|MOD|VALUE serializable keys_only count_only \
             min_mod_revision max_mod_revision min_create_revision max_create_revision"
        }
        "Ranged" => "header:Header kvs:KeyValue more count",
        "Put" => "key value lease prev_kv ignore_value ignore_lease",
        "Delete" => "key range_end prev_kv",
        "Deleted" => "header:Header deleted prev_kvs:KeyValue",
        "Txn" => "if:Compare then:Operation else:Operation",
        "Compare" => {
            "result:EQUAL|GREATER|LESS|NOT_EQUAL _ key version create_revision mod_revision value \
             lease"
        }
        "Operation" => "range:Range put:Put delete:Delete txn:Txn",
        "TxnResult" => "header:Header succeeded:false|true responses:Result",
        "Result" => "range:Ranged put:Reply delete:Deleted txn:TxnResult",
        "Watch" => "create:WatchCreate cancel:Id progress",
        "WatchCreate" => "key range_end start_revision progress_notify filters prev_kv",
        "Watched" => {
            "header:Header watch_id created canceled compact_revision cancel_reason fragment _ _ _ \
             events:Event"
        }
        "Event" => "type:PUT|DELETE kv:KeyValue prev_kv:KeyValue",
        "Grant" => "TTL ID",
        "Lease" => "_ ID TTL granted_ttl keys",
        "Lock" => "name lease value",
        "Locked" => "header:Header key",
        "Elected" => "header:Header leader:Leader",
        "Resign" => "leader:Leader value",
        "Leader" => "name key revision lease",
        _ => "",
    }
}

pub(super) fn protobuf(method: &str, sender: Sender, input: Reader<'_>) -> Option<String> {
    let kind = method_types(method)[sender as usize];
    let mut parts = message(kind, input, 0)?;
    // A zero is not sent, but these two decide what happens to a lock.
    let (name, zero) = match (kind, method) {
        ("TxnResult", _) => ("succeeded", "false"),
        ("Lease", "Lease/LeaseKeepAlive") => ("TTL", "0"),
        _ => ("", ""),
    };
    if !name.is_empty() && !parts.iter().any(|it| it.starts_with(name)) {
        parts.insert(parts.len().min(1), format!("{name}: {zero}"));
    }
    Some(format!("{{{}}}", parts.join(", ")))
}

fn message(kind: &str, mut input: Reader<'_>, depth: usize) -> Option<Vec<String>> {
    let mut parts = Vec::new();
    while !input.0.is_empty() {
        let tag = input.varint().filter(|_| depth < MAX_DEPTH)?;
        let number = (tag >> 3).to_string();
        let field = fields(kind).split(' ').nth((tag as usize >> 3).checked_sub(1)?);
        let field = field.filter(|it| !it.is_empty()).unwrap_or(&number);
        let (name, kind) = field.split_once(':').unwrap_or((field, ""));
        let text = match tag & 7 {
            0 => {
                let number = input.varint()?;
                let name = kind.split('|').nth(number as usize).filter(|it| !it.is_empty());
                name.map_or_else(|| (number as i64).to_string(), str::to_owned)
            }
            1 => input.little(8)?.to_string(),
            5 => input.little(4)?.to_string(),
            2 => {
                let length = input.varint()?;
                let bytes = input.take(length as usize)?;
                if kind.is_empty() {
                    format!("\"{}\"", value(bytes))
                } else if kind == "Header" {
                    parts.extend(
                        message(kind, Reader(bytes), 0)
                            .filter(|_| depth == 0)
                            .into_iter()
                            .flatten(),
                    );
                    continue;
                } else {
                    format!("{{{}}}", message(kind, Reader(bytes), depth + 1)?.join(", "))
                }
            }
            _ => return None,
        };
        parts.extend((name != "_").then(|| format!("{name}: {text}")));
    }
    Some(parts)
}

/// Renders a body of the JSON gateway, in which keys and values are in Base64.
pub(super) fn json(body: &[u8]) -> Option<String> {
    serde_json::from_slice(body).ok().map(|body| json_value("", &body))
}

fn json_value(name: &str, json: &Value) -> String {
    match json {
        Value::Object(fields) => {
            let shown = fields.iter().filter(|(name, _)| *name != "header");
            let shown = shown.map(|(name, it)| format!("{name}: {}", json_value(name, it)));
            format!("{{{}}}", shown.collect::<Vec<_>>().join(", "))
        }
        Value::Array(items) => {
            let items: Vec<_> = items.iter().map(|it| json_value(name, it)).collect();
            format!("[{}]", items.join(", "))
        }
        Value::String(text) if ["key", "keys", "range_end", "value", "name"].contains(&name) => {
            format!("\"{}\"", BASE64_STANDARD.decode(text).map_or(text.clone(), |it| value(&it)))
        }
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
