//! The effects of AMQP methods.
//!
//! Elsewhere, a reply concludes the last request. A broker sends deliveries and heartbeats unasked,
//! and does not answer acknowledgements, so each write is judged by its own methods.

use super::Effect;
use crate::virtual_time::wire::CONTROL;

/// The methods with which a client changes something, and gets no reply.
const UNANSWERED: [&str; 4] = ["basic.publish", "basic.ack", "basic.nack", "basic.reject"];

/// The other methods that move or delete messages.
#[rustfmt::skip]
const CHANGES: [&str; 11] = [
    "basic.deliver", "basic.get-ok", "basic.return", "basic.recover", "basic.recover-ok", "queue.purge",
    "queue.purge-ok", "queue.delete", "queue.delete-ok", "tx.commit", "tx.commit-ok",
];

/// The effect of one method, or `None` if the text is something else.
fn method_effect(text: &str) -> Option<Effect> {
    let name = text.split(' ').next()?;
    if UNANSWERED.contains(&name) || CHANGES.contains(&name) {
        return Some(Effect::Change);
    }
    match name.split_once('.') {
        None => (text == "heartbeat").then_some(Effect::Chatter),
        Some(("connection" | "channel", "close")) if text != name => Some(Effect::Read),
        // It sets a timeout.
        Some(("connection", "tune-ok")) => Some(Effect::Read),
        Some(("connection" | "channel" | "confirm", _) | ("basic", "qos" | "qos-ok")) => {
            Some(Effect::Chatter)
        }
        Some(("basic" | "exchange" | "queue" | "tx", _)) => Some(Effect::Read),
        Some(_) => None,
    }
}

/// The effect of a reply, or of a request if `reply` is empty. `None` if it is another protocol's.
pub(crate) fn effect(request: &str, reply: &str) -> Option<Effect> {
    let is_amqp = |text: &str| text.split("; ").next().and_then(method_effect).is_some();
    let own = if reply.is_empty() { request } else { reply };
    let applies = is_amqp(own) && (request == CONTROL || is_amqp(request));
    applies.then(|| own.split("; ").filter_map(method_effect).min())?
}
