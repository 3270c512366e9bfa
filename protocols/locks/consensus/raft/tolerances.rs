//! The disk, network and clock limits within which given settings work.

use super::settings::RaftSettings;
use locklab_contract::margin::Margin;
use std::time::Duration;

impl RaftSettings {
    /// Returns the longest sync time at which the log keeps up with the clients. A follower writes
    /// [`append_limit`](Self::append_limit) entries per sync.
    ///
    /// - A hundred entries (ten for each of ten clients) must commit within one lease. Otherwise
    ///   the log lags by more than a lease, sessions expire as they open, and the clients' new
    ///   sessions keep it behind.
    /// - A command and a renewal from each of ten clients must commit within half a request
    ///   timeout. Otherwise every client retries before it gets a response, which doubles the load.
    /// - A vote or a heartbeat must not wait for most of an election timeout.
    /// - A session must be opened and used within half its lease. Each of the two steps waits for
    ///   four syncs: the leader's, a follower's, and one in progress on each.
    ///
    /// These limits assume three renewals per lease, and shrink in proportion if there are more.
    pub fn slowest_sync(&self) -> Duration {
        let batch = u32::try_from(self.append_limit).unwrap_or(u32::MAX).min(ENTRIES);
        let in_a_lease = self.lease * batch / ENTRIES;
        let in_a_request = self.request_timeout / 2 * batch / (2 * CONTENDERS);
        let renewals = (self.service.rules().renewals / 3).max(1);
        let in_time = self.slowest_step().min(self.lease / 16);
        in_a_lease.min(in_a_request).min(in_time) / renewals
    }

    /// Returns the longest time for one message or sync. A long election timeout allows no more,
    /// because a client that asks for its owner would give up on each server before the answer.
    fn slowest_step(&self) -> Duration {
        self.election_timeout.min(self.request_timeout * 2) / 5
    }

    /// Returns true if a lease can survive a leader change. Within half a lease, servers must be
    /// able to time out on the old leader, campaign, and campaign again after a split vote. (etcd's
    /// minimum lease is one and a half election timeouts.) The validity that remains when a renewal
    /// is sent must also be that long.
    pub(crate) fn outlives_elections(&self) -> bool {
        let left = self.validity().saturating_sub(self.renew_every());
        self.lease / 2 >= self.election_timeout * 4 && left >= self.election_timeout * 3
    }

    /// Returns the real time between the end of the validity and the lease expiry, if the holder's
    /// clock is slow and the leader's is fast by `rate` percent; `None` if the lease may expire
    /// first.
    #[cfg(test)]
    pub(crate) fn slack(&self, rate: u32) -> Option<Duration> {
        self.margin().slack(rate)
    }

    /// Returns the largest clock drift, in percent, that the margin covers: 11 for the default
    /// `drift_percent` of 20.
    pub(crate) fn rate_bound(&self) -> u32 {
        self.margin().rate_bound()
    }

    pub(super) fn margin(&self) -> Margin {
        Margin::documented(self.lease, self.drift_percent, Duration::ZERO)
    }

    /// Returns the longest delay of messages with which leaders stay and are found: broadcasts must
    /// take much less than an election timeout (Ongaro and Ousterhout 2014, section 5.6), and a
    /// grant, which takes four messages, must come before its client gives up, if it waits at all.
    /// To open a session takes four more, and a grant must come while it is valid.
    /// A follower takes one batch per round trip, and the log must take [`ENTRIES`] in a lease.
    pub(super) fn slowest_link(&self) -> Duration {
        let batch = u32::try_from(self.append_limit).unwrap_or(u32::MAX).min(ENTRIES);
        let renewals = (self.service.rules().renewals / 3).max(1);
        let keeps_up = self.lease * batch / (2 * ENTRIES * renewals);
        let broadcast = self.slowest_step().min(self.validity() / 10).min(keeps_up);
        match self.acquire_timeout {
            Duration::ZERO => broadcast,
            timeout => broadcast.min(timeout / 4),
        }
    }

    /// Returns the shortest interval at which the leader is replaced on purpose: by a hand-over, or
    /// because it leaves the configuration; `None` if that never happens.
    pub(super) fn reign(&self) -> Option<Duration> {
        self.transfer_every.into_iter().chain(self.reconfigure_every).min()
    }
}

/// The number of entries that the log must take within a lease: ten for each of [`CONTENDERS`].
const ENTRIES: u32 = 100;

/// The number of clients that may contend for one lock and still have their turn soon enough.
pub(super) const CONTENDERS: u32 = 10;

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::contract::Guarantee;

    #[test]
    fn the_default_margin_covers_clocks_within_ten_percent() {
        let settings = RaftSettings::default();
        assert_eq!(settings.validity(), Duration::from_secs(8));
        assert_eq!(settings.slack(0), Some(Duration::from_secs(2)));
        assert_eq!(settings.rate_bound(), 11);
    }

    #[test]
    fn a_log_without_batching_needs_fast_disks() {
        let usual = RaftSettings::default();
        assert_eq!(usual.slowest_sync(), Duration::from_millis(100));
        let lease = Duration::from_secs(1);
        let one = RaftSettings { append_limit: 1, lease, ..usual };
        assert_eq!(one.slowest_sync(), Duration::from_millis(10));
    }

    #[test]
    fn a_long_election_timeout_does_not_make_clients_more_patient() {
        let election_timeout = Duration::from_secs(10);
        let settings = RaftSettings { election_timeout, ..RaftSettings::default() };
        assert!(
            settings.slowest_sync().max(settings.slowest_link()) * 2 < settings.request_timeout
        );
    }

    #[test]
    fn a_short_lease_needs_fast_disks() {
        let settings =
            RaftSettings { lease: Duration::from_millis(800), ..RaftSettings::default() };
        assert_eq!(settings.slowest_sync(), Duration::from_millis(50));
    }

    #[test]
    fn a_grant_must_come_while_the_session_is_valid() {
        let usual = RaftSettings::default();
        assert_eq!(usual.slowest_link(), Duration::from_millis(100));
        let lease = Duration::from_secs(1);
        assert_eq!(RaftSettings { lease, ..usual }.slowest_link(), Duration::from_millis(80));
    }

    #[test]
    fn a_lease_that_an_election_may_outlast_is_not_promised_to_be_kept() {
        let promised = |lease| {
            let settings =
                RaftSettings { lease: Duration::from_secs(lease), ..RaftSettings::default() };
            settings.promises(3).iter().any(|promise| promise.guarantee == Guarantee::LeaseKept)
        };
        assert!(promised(10) && promised(4));
        assert!(!promised(3));
    }
}
