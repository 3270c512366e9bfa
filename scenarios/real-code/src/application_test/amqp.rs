//! What decoded AMQP traffic means for the steps of the work.

use super::case::SECOND;
use crate::campaign::fault::Ticks;

/// RabbitMQ closes a silent connection after two or three heartbeat timeouts, and only then delivers
/// its messages again.
const SILENT_TIMEOUTS: Ticks = 3;

/// How long the broker may keep the messages of a silent client, if a request sets that.
pub(super) fn silence_limit(request: &str) -> Option<Ticks> {
    let seconds = request.strip_prefix("connection.tune-ok heartbeat=")?.split(';').next()?;
    seconds.parse::<Ticks>().ok()?.checked_mul(SILENT_TIMEOUTS * SECOND)
}

#[cfg(test)]
mod tests {
    use super::super::case::Fault;
    use super::super::traffic::{Effect, Message, effect, reply_shape, timeouts};
    use crate::campaign::effect::amqp::is_unanswered;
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
