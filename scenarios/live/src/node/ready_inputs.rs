//! Selects a node's next input: a due timer, or a received message.

use super::{Armed, IncomingMessage, LiveNode};
use crate::frame::Envelope;
use locklab_contract::contract::{Erased, Input};
use locklab_contract::system::{SystemInput, TimerOf};
use locklab_contract::time::Time;
use locklab_real::supervision::clocks::Moment;
use locklab_sim::AfterPause;
use locklab_sim::rng::SimRng;
use std::time::Duration;

/// A timer that is overdue by this much tells that the process stood still.
const STOOD_STILL: Duration = Duration::from_millis(20);

/// The time in which what came at the port meanwhile is taken in.
const CATCHES_UP: Duration = Duration::from_millis(3);

/// The inputs that a node could take now, and the order in which it does.
pub(super) struct ReadyInputs {
    /// A message that has come.
    pub(super) message: Option<IncomingMessage>,
    order: AfterPause,
    rng: SimRng,
    /// The number of messages that still go before the next due timer, once that is decided.
    ahead: Option<u32>,
    /// The moment at which the port was last given time to catch up.
    caught_up: Time,
}

impl ReadyInputs {
    pub(super) fn new(order: AfterPause, rng: SimRng) -> Self {
        Self { message: None, order, rng, ahead: None, caught_up: Time::ZERO }
    }

    /// Returns true if a message goes before a due timer; so many wait besides the one at hand.
    fn message_goes_first(&mut self, waiting: usize) -> bool {
        if self.message.is_none() {
            self.ahead = None;
            return false;
        }
        let waiting = u32::try_from(waiting + 1).unwrap_or(u32::MAX);
        let (order, rng) = (self.order, &mut self.rng);
        let ahead = self.ahead.take();
        let ahead = ahead.unwrap_or_else(|| order.messages_before_timer(waiting, rng));
        self.ahead = ahead.checked_sub(1);
        ahead > 0
    }
}

impl LiveNode {
    /// The next input that is at hand, and when it was sent if it is a message.
    pub(super) async fn next_at_hand(&mut self) -> Option<(SystemInput<Erased>, Option<Time>)> {
        let due = match self.due_timer() {
            Some((_, overdue)) if overdue >= STOOD_STILL => {
                self.catch_up().await;
                self.due_timer()
            }
            due => due,
        };
        if self.ready_inputs.message.is_none() {
            self.ready_inputs.message = self.inbox.try_recv();
        }
        if let Some((timer, _)) = due
            && !self.ready_inputs.message_goes_first(self.inbox.len())
        {
            self.timers.remove(&timer);
            return Some((Input::Fired(timer), None));
        }
        let Envelope { from, sent, body, .. } = self.ready_inputs.message.take()?;
        Some((Input::Message { from, body }, Some(sent)))
    }

    /// After a stop, takes in what waits at the port, or every timer would go before it.
    async fn catch_up(&mut self) {
        if self.epoch.time().since(self.ready_inputs.caught_up) >= STOOD_STILL {
            tokio::time::sleep(CATCHES_UP).await;
            self.ready_inputs.caught_up = self.epoch.time();
        }
    }

    /// The timer that has been due for longest, and for how long by its clock.
    fn due_timer(&self) -> Option<(TimerOf<Erased>, Duration)> {
        let now: Moment = self.epoch.moment();
        let overdue = |armed: &Armed| {
            let past = self.clocks.read(armed.clock, now).0.checked_sub(armed.deadline.0);
            past.map(Duration::from_nanos)
        };
        let due = self.timers.iter().filter_map(|(timer, armed)| {
            Some((std::cmp::Reverse(overdue(armed)?), armed.number, timer))
        });
        due.min().map(|(std::cmp::Reverse(overdue), _, timer)| (timer.clone(), overdue))
    }
}
