//! What decoded AMQP traffic means for the steps of the work.
//!
//! Elsewhere, a reply concludes the last request. A broker sends deliveries and heartbeats unasked,
//! and does not answer acknowledgements, so each write is judged by its own methods.

use super::case::SECOND;
use super::traffic::Effect;
use crate::campaign::fault::Ticks;
use crate::virtual_time::wire::CONTROL;

/// The methods with which a client changes something, and gets no reply.
const UNANSWERED: [&str; 4] = ["basic.publish", "basic.ack", "basic.nack", "basic.reject"];

/// The other methods that move or delete messages.
#[rustfmt::skip]
const CHANGES: [&str; 11] = [
    "basic.deliver", "basic.get-ok", "basic.return", "basic.recover", "basic.recover-ok", "queue.purge",
    "queue.purge-ok", "queue.delete", "queue.delete-ok", "tx.commit", "tx.commit-ok",
];

/// RabbitMQ closes a silent connection after two or three heartbeat timeouts, and only then delivers
/// its messages again.
const SILENT_TIMEOUTS: Ticks = 3;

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
pub(super) fn effect(request: &str, reply: &str) -> Option<Effect> {
    let is_amqp = |text: &str| text.split("; ").next().and_then(method_effect).is_some();
    let own = if reply.is_empty() { request } else { reply };
    let applies = is_amqp(own) && (request == CONTROL || is_amqp(request));
    applies.then(|| own.split("; ").filter_map(method_effect).min())?
}

/// Whether a request has a change that no reply concludes.
pub(super) fn is_unanswered(request: &str) -> bool {
    let is_one = |text: &str| text.split(' ').next().is_some_and(|it| UNANSWERED.contains(&it));
    effect(request, "").is_some() && request.split("; ").any(is_one)
}

/// How long the broker may keep the messages of a silent client, if a request sets that.
pub(super) fn silence_limit(request: &str) -> Option<Ticks> {
    let seconds = request.strip_prefix("connection.tune-ok heartbeat=")?.split(';').next()?;
    seconds.parse::<Ticks>().ok()?.checked_mul(SILENT_TIMEOUTS * SECOND)
}

#[cfg(test)]
mod tests {
    use super::super::case::Fault;
    use super::super::traffic::{Effect, Message, effect, reply_shape, timeouts};
    use super::is_unanswered;
    use crate::campaign::fault::Action;
    use locklab_protocols::time::Time;

    const PUBLISH: &str = "basic.publish jobs (charge) [7]";
    const DELIVER: &str = "basic.deliver jobs (charge) [7] tag=1";

    #[test]
    fn a_heartbeat_is_not_work_and_a_delivery_is_whatever_came_before() {
        assert_eq!(effect("heartbeat", ""), Effect::Chatter);
        assert_eq!(effect(PUBLISH, "heartbeat"), Effect::Chatter);
        assert_eq!(effect("heartbeat", DELIVER), Effect::Change);
        assert_eq!(effect("basic.get jobs", "basic.get-empty"), Effect::Read);
        assert_eq!(reply_shape("heartbeat", DELIVER), reply_shape("basic.ack tag=1", DELIVER));
        assert_eq!(effect("LPOP events", "heartbeat"), Effect::Change);
    }

    #[test]
    fn publishing_and_acknowledging_need_no_reply() {
        assert!([PUBLISH, "heartbeat; basic.ack tag=1"].into_iter().all(is_unanswered));
        assert!(
            !["heartbeat", "basic.get jobs", "SET a; basic.ack"].into_iter().any(is_unanswered)
        );
    }

    #[test]
    fn a_crash_follows_an_acknowledgement_but_precedes_a_request_that_is_answered() {
        let start = |text: &str, action| {
            let (sent, effect) = (Time(100), effect(text, ""));
            let (text, shape) = (text.to_owned(), String::new());
            let (connection, is_request) = (locklab_virtual_time::ConnectionId(0), true);
            let message = Message {
                worker: 0,
                peer: 0,
                connection,
                is_request,
                sent,
                text,
                shape,
                effect,
                clock_reads: 0,
            };
            Fault::at(&message, action, false).start().0
        };
        assert_eq!(start("basic.ack tag=1", Action::Crash), 101);
        assert_eq!(start("basic.ack tag=1", Action::Delay(1)), 99);
        assert_eq!(start("queue.purge jobs", Action::Crash), 99);
    }

    #[test]
    fn the_heartbeat_timeout_is_a_lease() {
        assert_eq!(timeouts("connection.tune-ok heartbeat=10; connection.open /"), [30_000]);
        assert!(timeouts("connection.tune-ok heartbeat=0").is_empty());
    }
}
