//! Interprets the requests that consist of a verb, resources and named fields.

use super::durations::{self, MILLISECOND, SECOND};
use super::{EmptyReply, Request};
use crate::virtual_time::wire::frame::{Command, Effect};
use serde_json::Value;
use std::time::Duration;

/// A field whose name has one of these is a lease or a timeout.
const LEASE_FIELDS: [&str; 4] = ["ttl", "expir", "timeout", "duration"];

/// The starts of the HTTP methods that only read, and of such operations of DynamoDB.
const SAFE_METHODS: [&str; 9] =
    ["GET", "HEAD", "OPTIONS", "Get", "BatchGet", "Query", "Scan", "Describe", "List"];

pub(super) fn command(command: Command, now: Duration) -> Request {
    let Command { verb, effect, resources, fields, lease, is_claim } = command;
    let empty_reply = if is_claim { EmptyReply::Unchanged } else { EmptyReply::Unknown };
    let mut request = Request { is_claim, empty_reply, ..Request::new(&verb, effect) };
    request.leases.extend(lease.and_then(|it| durations::lease(it.as_secs_f64())));
    resources.into_iter().for_each(|name| request.add_resource(name));
    for (name, value) in fields {
        request
            .leases
            .extend(durations::deadline(&value, now).or_else(|| field_lease(&name, &value)));
        request.values.push(value);
    }
    request
}

pub(super) fn http(method: &str, target: &str, body: &str, now: Duration) -> Request {
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let form = |text: &str| Vec::from_iter(form_urlencoded::parse(text.as_bytes()).into_owned());
    let mut fields = form(query);
    match serde_json::from_str(body) {
        Ok(json) => flatten("", &json, &mut fields),
        Err(_) => fields.extend(form(body)),
    }
    let is_safe = SAFE_METHODS.iter().any(|it| method.starts_with(it));
    let effect = if is_safe { Effect::Read } else { Effect::Change };
    let (verb, resources) = (method.to_owned(), vec![path.to_owned()]);
    let request =
        command(Command { verb, effect, resources, fields, lease: None, is_claim: false }, now);
    Request { empty_reply: EmptyReply::Unchanged, ..request }
}

fn flatten(name: &str, json: &Value, fields: &mut Vec<(String, String)>) {
    match json {
        Value::Object(all) => all.iter().for_each(|(name, it)| flatten(name, it, fields)),
        Value::Array(all) => all.iter().for_each(|it| flatten(name, it, fields)),
        Value::String(text) => fields.push((name.to_owned(), text.clone())),
        other => fields.push((name.to_owned(), other.to_string())),
    }
}

fn field_lease(name: &str, value: &str) -> Option<Duration> {
    let name = Some(name.to_ascii_lowercase())
        .filter(|name| LEASE_FIELDS.iter().any(|it| name.contains(it)))?;
    let unit = if name.ends_with("ms") || name.contains("milli") { MILLISECOND } else { SECOND };
    durations::lease(
        value.parse::<f64>().ok().map(|it| it * unit).or_else(|| durations::with_unit(value))?,
    )
}
