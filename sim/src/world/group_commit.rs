//! Group commit: the disk syncs writes in batches while the server keeps working.
//!
//! Any message from a server may depend on its writes, so messages wait for the most recently
//! requested sync. Only this wait is simulated; the data is durable immediately, which a real disk
//! may also do. Group commit therefore affects timing only. To test a power failure between a write
//! and its sync, disable it.

use locklab_contract::time::Time;
use std::time::Duration;

/// The most recent sync that a server has requested.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LastSync {
    begins: Time,
    pub(super) ends: Time,
}

impl LastSync {
    /// Joins the queued sync if it has not started yet. Otherwise schedules a new one and returns
    /// true.
    pub(super) fn join(&mut self, now: Time, takes: Duration) -> bool {
        let is_new = self.begins <= now;
        if is_new {
            self.begins = self.ends.max(now);
            self.ends = self.begins + takes;
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_during_a_sync_share_the_next_one() {
        let mut sync = LastSync::default();
        let ends = [100, 103, 109, 110, 150]
            .map(|now| (sync.join(Time(now), Duration::from_nanos(10)), sync.ends.0));
        assert_eq!(ends, [(true, 110), (true, 120), (false, 120), (true, 130), (true, 160)]);
    }
}
