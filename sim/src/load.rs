//! Server load: service time per message, and queueing.
//!
//! A server processes one message at a time while the others queue, so a busy server responds
//! slowly well before it saturates. The queue is measured in two independent ways: its length over
//! time, and the waiting time of each message. By Little's law ("A proof for the queuing formula L
//! = λW", 1961) both totals are equal in every run. A mismatch means that a message was dropped
//! from the queue or served twice.

mod over_time;

pub use over_time::{LoadOverTime, SecondLoad};

use crate::rng::SimRng;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use std::time::Duration;

/// The load of one server in a run with service times.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct ServerLoad {
    /// The number of messages that it processed.
    pub messages: u64,
    /// The time that it spent on messages, timers and disk operations.
    pub busy: Duration,
    /// The total time that messages spent in its queue.
    pub waited: Duration,
    /// The maximum queue length.
    pub longest_line: usize,
}

/// A server with a service time, and its queue.
#[derive(Debug)]
pub(crate) struct Station {
    /// The random number stream of service times.
    pub(crate) rng: SimRng,
    load: ServerLoad,
    busy_since: Option<Time>,
    /// Its busy time in each second.
    busy: Vec<Duration>,
    /// The time up to which the queue has been measured.
    seen: Time,
    /// The integral of the queue length over time, in nanoseconds.
    lengths: u128,
    /// The total time that messages were queued, in nanoseconds.
    waits: u128,
}

impl Station {
    pub(crate) fn new(id: NodeId, seed: u64) -> Self {
        Self {
            rng: SimRng::new(seed, &("service", id)),
            load: ServerLoad::default(),
            busy_since: None,
            busy: Vec::new(),
            seen: Time::ZERO,
            lengths: 0,
            waits: 0,
        }
    }

    /// Records that the queue has had this length until now.
    pub(crate) fn measure(&mut self, now: Time, length: usize) {
        self.lengths += now.since(self.seen).as_nanos() * length as u128;
        self.seen = now;
        self.load.longest_line = self.load.longest_line.max(length);
    }

    /// Records that a message with this arrival time leaves the queue.
    pub(crate) fn leaves(&mut self, now: Time, arrived: Time) {
        self.waits += now.since(arrived).as_nanos();
    }

    /// Counts a message that the server starts to process.
    pub(crate) fn takes(&mut self) {
        self.load.messages += 1;
    }

    /// Records that the server begins or resumes a step.
    pub(crate) fn begins(&mut self, now: Time) {
        self.busy_since.get_or_insert(now);
    }

    /// Records that the server has finished its step or has crashed.
    pub(crate) fn rests(&mut self, now: Time) {
        if let Some(since) = self.busy_since.take() {
            self.load.busy += now.since(since);
            over_time::spread(since, now, &mut self.busy);
        }
    }

    /// Returns the server's busy time in each second of a run that ends now.
    pub(crate) fn busy_by_second(&mut self, end: Time) -> &[Duration] {
        self.rests(end);
        &self.busy
    }

    /// Ends the measurement, given the arrival times of the messages that are still queued.
    ///
    /// # Panics
    ///
    /// If the run breaks Little's law.
    pub(crate) fn finish(
        mut self,
        end: Time,
        line: impl ExactSizeIterator<Item = Time>,
    ) -> ServerLoad {
        self.measure(end, line.len());
        self.rests(end);
        line.for_each(|arrived| self.leaves(end, arrived));
        let Self { lengths, waits, .. } = self;
        assert!(
            lengths == waits,
            "Little's law: lengths add up to {lengths}, and waits to {waits}"
        );
        let waited = Duration::from_nanos(u64::try_from(waits).unwrap_or(u64::MAX));
        ServerLoad { waited, ..self.load }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::id::ServerId;

    fn station() -> Station {
        Station::new(ServerId(1).into(), 1)
    }

    /// Two messages arrive at 10 and 20. The first leaves the queue at 50, and the second never
    /// does.
    fn two_in_line() -> Station {
        let mut station = station();
        station.measure(Time(10), 0);
        station.measure(Time(20), 1);
        station.measure(Time(50), 2);
        station.leaves(Time(50), Time(10));
        station
    }

    #[test]
    fn queue_lengths_and_waits_satisfy_littles_law() {
        let load = two_in_line().finish(Time(100), [Time(20)].into_iter());
        assert_eq!((load.waited, load.longest_line), (Duration::from_nanos(40 + 80), 2));
    }

    #[test]
    #[should_panic(expected = "Little's law")]
    fn a_message_dropped_from_the_queue_violates_littles_law() {
        two_in_line().finish(Time(100), [].into_iter());
    }

    #[test]
    fn a_server_is_busy_from_the_first_step_to_the_last() {
        let mut station = station();
        station.begins(Time(10));
        station.begins(Time(15));
        station.rests(Time(30));
        station.rests(Time(35));
        station.begins(Time(90));
        let load = station.finish(Time(100), [].into_iter());
        assert_eq!(load.busy, Duration::from_nanos(30));
    }
}
