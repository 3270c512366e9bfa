//! Group commit: a disk that syncs one batch after the other, while its server works on.
//!
//! Whatever a server says may rest on what it has written, so its messages wait for the last sync that it asked for. Only
//! that wait is simulated: the data count as durable at once, as a disk is free to make them. So group commit changes how
//! long things take, and a power failure between a write and its sync is met without it.

use locklab_core::time::Time;
use std::time::Duration;

/// The last sync that a server has asked for.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LastSync {
    begins: Time,
    pub(super) ends: Time,
}

impl LastSync {
    /// Joins the sync that waits for the disk, or else asks for another one, and returns true then.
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
    fn what_comes_during_a_sync_shares_the_next_one() {
        let mut sync = LastSync::default();
        let ends = [100, 103, 109, 110, 150]
            .map(|now| (sync.join(Time(now), Duration::from_nanos(10)), sync.ends.0));
        assert_eq!(ends, [(true, 110), (true, 120), (false, 120), (true, 130), (true, 160)]);
    }
}
