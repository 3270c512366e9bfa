//! The settings of the family, and the promises that follow from them.

use super::message::TwoPhaseRequest;
use locklab_contract::contract::{Assumption, Fencing, Guarantee, Pace, Promise, Promises, Span};
use locklab_contract::id::{LockId, ServerId};
use locklab_contract::margin::{Margin, percent};
use locklab_contract::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::collections::BTreeSet;
use std::time::Duration;

/// The part of the margin that is the same for every lease.
const ROUNDING: Duration = Duration::from_millis(2);

/// The number of syncs that a grant waits for, one after the other: those of a vote, of the decision and
/// of its commit.
const SYNCS: u32 = 3;

/// The maximum number of contending clients for which progress is promised: first with random
/// retries, then with a queue.
const CONTENDERS: (u32, u32) = (3, 5);

/// The maximum message delay if several clients are queued.
const MAX_CONTENDED_DELAY: Duration = Duration::from_millis(30);

/// What a participant does when an attempt requests a lock that another attempt holds.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub enum ConflictPolicy {
    /// It votes no immediately; the client retries after a random delay.
    #[default]
    Refuse,
    /// An older attempt waits for a younger one; a younger one dies (the participant votes no), and
    /// is retried with the same age (Rosenkrantz, Stearns, Lewis 1978).
    WaitDie,
    /// An older attempt wounds a younger one that is prepared but undecided; a younger one waits
    /// for an older one (the same paper). A decided attempt cannot be wounded.
    WoundWait,
    /// The attempt is queued, with a timeout. The coordinator contacts participants one at a time,
    /// in a global order, which prevents deadlock.
    Wait,
    /// The attempt is queued with no ordering and no timeout. This demonstrates deadlock.
    Bare,
}

/// The placement of locks on participants.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum Placement {
    /// Every lock is replicated on all participants.
    #[default]
    Everywhere,
    /// Each lock is assigned to one participant, round-robin.
    Spread,
}

/// The settings of the family.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct TwoPhaseSettings {
    /// How conflicting attempts are resolved.
    #[schemars(skip)]
    pub conflict: ConflictPolicy,
    /// The number of coordinators. Clients use them round-robin, so a failed coordinator does not
    /// block retries.
    #[schemars(range(min = 1, max = 255))]
    pub coordinators: usize,
    /// The number of participants, excluding coordinators.
    #[schemars(range(min = 1, max = 1_000))]
    pub participants: usize,
    /// Whether each lock is assigned to one participant, round-robin, instead of to all
    /// participants.
    #[serde(with = "spread", rename = "spread")]
    #[schemars(with = "bool")]
    pub placement: Placement,
    /// Lease duration of a committed lock; `None` means that it never expires.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days"))]
    pub lease: Option<Duration>,
    /// Whether locks are granted without a lease and never expire.
    pub without_lease: bool,
    /// Safety margin for clock drift: the percentage of the lease that the client does not use.
    #[schemars(range(min = 0, max = 99))]
    #[schemars(extend("read_by" = "clients"))]
    pub drift_percent: u32,
    /// How long the coordinator waits for votes when attempts cannot wait for locks.
    #[schemars(skip)]
    pub vote_timeout: Duration,
    /// How long an attempt may wait for a lock. After this the coordinator aborts it, and
    /// participants that have not voted discard it.
    #[schemars(skip)]
    pub wait_timeout: Duration,
    /// Interval at which an in-doubt participant queries the decision.
    #[schemars(skip)]
    pub doubt_timeout: Duration,
    /// Retransmission timeout for requests, decisions and releases.
    #[schemars(skip)]
    pub repeat: Duration,
    /// How long a client tries to acquire a lock before failing.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days", "read_by" = "clients"))]
    pub acquire_timeout: Duration,
    /// How long a client waits for a release response before reporting the outcome as unknown.
    #[schemars(skip)]
    pub release_timeout: Duration,
    /// Initial retry delay; it doubles twice.
    #[schemars(skip)]
    pub retry: Span,
}

impl Default for TwoPhaseSettings {
    fn default() -> Self {
        Self {
            conflict: ConflictPolicy::default(),
            coordinators: 1,
            participants: 3,
            placement: Placement::default(),
            lease: Some(Duration::from_secs(10)),
            without_lease: false,
            drift_percent: 20,
            vote_timeout: Duration::from_millis(500),
            wait_timeout: Duration::from_secs(2),
            doubt_timeout: Duration::from_millis(700),
            repeat: Duration::from_millis(300),
            acquire_timeout: Duration::from_secs(5),
            release_timeout: Duration::from_secs(5),
            retry: (Duration::from_millis(50)..=Duration::from_millis(150)).into(),
        }
    }
}

/// [`Placement`] in a file: true if locks are spread.
mod spread {
    use super::{Deserialize, Deserializer, Placement, Serializer};

    pub(super) fn serialize<S: Serializer>(
        placement: &Placement,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        to.serialize_bool(*placement == Placement::Spread)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Placement, D::Error> {
        let spread = bool::deserialize(from)?;
        Ok(if spread { Placement::Spread } else { Placement::Everywhere })
    }
}

impl ConflictPolicy {
    /// Returns true if waits have timeouts.
    pub(crate) fn has_timeouts(self) -> bool {
        self != Self::Bare
    }

    /// Returns true if participants are contacted one at a time.
    pub(crate) fn in_order(self) -> bool {
        self == Self::Wait
    }

    /// Returns true if an attempt may wait for a lock.
    pub(crate) fn waits(self) -> bool {
        self != Self::Refuse
    }
}

impl TwoPhaseSettings {
    /// Returns true if this server is a coordinator: the first ones are.
    pub(crate) fn coordinates(&self, server: ServerId) -> bool {
        server.index() < self.coordinators
    }

    /// Returns the coordinator for a request. A retransmission goes to the same coordinator, and a
    /// new request to the next.
    pub(crate) fn coordinator_of(&self, request: TwoPhaseRequest) -> ServerId {
        let turn = request.owner.client.index() + request.number as usize;
        ServerId::at(turn.saturating_sub(1) % self.coordinators)
    }

    /// Returns the participants that guard a lock.
    pub(crate) fn guards(&self, lock: LockId) -> BTreeSet<ServerId> {
        let participant = |index| ServerId::at(self.coordinators + index);
        match self.placement {
            Placement::Everywhere => (0..self.participants).map(participant).collect(),
            Placement::Spread => [participant(lock.index() % self.participants)].into(),
        }
    }

    /// Returns true if this participant is one of those that [guard](Self::guards) a lock.
    pub(crate) fn is_guard(&self, participant: ServerId, lock: LockId) -> bool {
        let Some(index) = participant.index().checked_sub(self.coordinators) else { return false };
        match self.placement {
            Placement::Everywhere => index < self.participants,
            Placement::Spread => index == lock.index() % self.participants,
        }
    }

    /// Returns the participants that guard any of these locks, in order.
    pub(crate) fn guards_of(&self, locks: &[LockId]) -> BTreeSet<ServerId> {
        locks.iter().flat_map(|lock| self.guards(*lock)).collect()
    }

    /// Returns how long the coordinator waits for votes; `None` if there is no timeout.
    pub(crate) fn patience(&self) -> Option<Duration> {
        match self.conflict {
            ConflictPolicy::Refuse => Some(self.vote_timeout),
            ConflictPolicy::Bare => None,
            ConflictPolicy::WaitDie | ConflictPolicy::WoundWait | ConflictPolicy::Wait => {
                Some(self.wait_timeout)
            }
        }
    }

    /// Returns how long a client relies on a lease, on its monotonic clock, from when it sent the
    /// request: `lease - lease * drift_percent % - 2 ms`.
    pub fn validity(&self) -> Option<Duration> {
        let usable = |lease| percent(lease, 100_u32.saturating_sub(self.drift_percent), 100);
        self.lease.map(|lease| usable(lease).saturating_sub(ROUNDING))
    }

    /// Returns the real time between the end of the validity and the lease expiry, if the holder's
    /// clock is slow and a participant's is fast by `rate` percent; `None` if the lease may expire
    /// first.
    #[cfg(test)]
    pub(crate) fn slack(&self, rate: u32) -> Option<Duration> {
        self.margin()?.slack(rate)
    }

    /// Returns the largest clock drift, in percent, that the margin covers.
    pub(crate) fn rate_bound(&self) -> u32 {
        self.margin().map_or(0, Margin::rate_bound)
    }

    fn margin(&self) -> Option<Margin> {
        Some(Margin::documented(self.lease?, self.drift_percent, ROUNDING))
    }

    /// Returns the time to wait before the next attempt, after this many.
    pub(super) fn backoff(&self, tries: u32) -> Span {
        let factor = 1 << tries.min(2);
        Span { shortest: self.retry.shortest * factor, longest: self.retry.longest * factor }
    }

    /// Returns the promises of the family with these settings.
    ///
    /// All promises about decisions and tokens rest on disks that keep synced writes, and on
    /// nothing else. The beliefs of holders rest on the lease. Without one, only the owner ends a
    /// grant, so beliefs need no clocks, but a dead owner keeps its locks forever. With one, its
    /// locks come free, and beliefs are as good as clocks and pauses allow.
    pub(super) fn promises(&self) -> Vec<Promise> {
        let disks = Assumption::DisksKeepSyncedWrites;
        let storage = Assumption::StorageKeepsWrites;
        let fenced = |min| [Assumption::FencingAtLeast(min), storage, disks];
        let mut promises = vec![
            Promise::of(Guarantee::Agreement, [disks]),
            Promise::of(Guarantee::GrantExclusion, [disks]),
            Promise::of(Guarantee::TokenOrder, [disks]),
            Promise::of(Guarantee::FencedWrites, fenced(Fencing::Writes)),
            Promise::of(Guarantee::OwnerServed, fenced(Fencing::Writes)),
            Promise::of(Guarantee::NoLostUpdate, fenced(Fencing::ReadsAndWrites)),
            Promise::of(Guarantee::Linearizable, [Assumption::NoDuplication, disks]),
        ];
        let Some(lease) = self.lease else {
            promises.push(Promise::of(Guarantee::MutualExclusion, [disks]));
            return promises;
        };
        for (rate, pause) in self.margin().into_iter().flat_map(Margin::trade) {
            let clocks = Assumption::ClockRateWithinPercent(rate);
            let assumes = [Assumption::ClientPauseAtMost(pause), clocks, disks];
            promises.push(Promise::of(Guarantee::MutualExclusion, assumes));
        }
        let calm = [
            Assumption::ClockRateWithinPercent(0),
            Assumption::ServersStayUp,
            Assumption::ServerPauseAtMost(lease / 4),
            Assumption::UsualDelayAtMost(self.slowest_renewal(lease)),
            Assumption::SyncAtMost(self.slowest_renewal(lease) / SYNCS),
            disks,
        ];
        promises.push(Promise::of(Guarantee::LeaseKept, calm));
        if self.conflict.has_timeouts() {
            promises.extend(self.progress(lease));
        }
        // A client releases an abandoned grant once, and a participant keeps that only in memory.
        promises.and_never_wasted(&[Assumption::LosslessLinks, Assumption::ServersStayUp])
    }

    /// Promises progress in two cases: if owners can crash or be partitioned and there is time for
    /// a lease to expire, and with any lease if neither happens.
    fn progress(&self, lease: Duration) -> Vec<Promise> {
        let validity = self.validity().unwrap_or_default();
        let usable = self.acquire_timeout.min(validity);
        if usable.is_zero() {
            // No client could use a grant.
            return Vec::new();
        }
        let max = if self.conflict.waits() { CONTENDERS.1 } else { CONTENDERS.0 };
        // A client that times out rejoins the end of the queue, so the others must finish before
        // that.
        let hold = match self.conflict.waits() {
            true => (lease / 10).min(self.acquire_timeout / 5),
            false => lease / 10,
        };
        let link = self.slowest_link(lease);
        let fair = [
            Assumption::ClientsAtMost(max),
            Assumption::HoldAtMost(hold.min(validity / 4)),
            Assumption::ClockRateWithinPercent(self.rate_bound()),
            Assumption::ServersGoneAtMost(0),
            Assumption::StorageComesBack,
            Assumption::UsualDelayAtMost(link),
            Assumption::SyncAtMost(link),
            Assumption::UsualLossAtMostPercent(self.max_loss_percent()),
            Assumption::DisksKeepSyncedWrites,
        ];
        // A participant in doubt queries the decision, and then frees the locks.
        let doubts = self.doubt_timeout * 2 + self.patience().unwrap_or_default();
        let within = |recovery, others: &[Assumption]| {
            Promise::progress(self.pace(recovery), &[&fair, others])
        };
        let undisturbed = [
            Assumption::NoLoss,
            Assumption::NoPartition,
            Assumption::ClientPauseAtMost(usable / 10),
            Assumption::ServerPauseAtMost(usable / 10),
            Assumption::DelayAtMost(usable / 10),
        ];
        vec![within(lease + doubts, &[]), within(doubts, &undisturbed)]
    }

    /// Returns how quickly a lock comes free after `recovery`, and changes hands: a release and the
    /// request of the next client take two messages for each participant that is asked, or four in
    /// all where all are asked at once.
    fn pace(&self, recovery: Duration) -> Pace {
        let asked = if self.conflict.in_order() { self.participants } else { 1 };
        Pace {
            recovery,
            messages: u32::try_from(asked).unwrap_or(u32::MAX).saturating_mul(2).saturating_add(4),
            repeat: self.repeat.max(self.vote_timeout),
            patience: self.acquire_timeout.min(self.patience().unwrap_or(Duration::MAX)),
            line: self.conflict.waits(),
            // Without an order by age, a client that leaves the queue can starve behind the others.
            poll: (self.conflict != ConflictPolicy::Wait).then(|| self.backoff(u32::MAX).longest),
        }
    }

    /// Returns the time that a message may take if a renewal is to arrive in time. The copy that
    /// the validity of a grant counts from was sent at most `repeat` and one message before the
    /// decision. A grant to the first copy is renewed after a third of the lease, any other at
    /// once. In both cases the renewal takes two messages, and the time of one more is left for
    /// syncs.
    fn slowest_renewal(&self, lease: Duration) -> Duration {
        let left = self.validity().unwrap_or_default().saturating_sub(self.repeat);
        (left.saturating_sub(lease / 3) / 3).min(left / 5)
    }

    /// Returns the percentage of messages that may be lost. Requests for votes and votes are sent
    /// only once, so most of them must arrive, for all participants. A lost commit blocks a lock
    /// until it is repeated, and a client that gives up too soon after that goes to the end of the
    /// queue.
    fn max_loss_percent(&self) -> u32 {
        let votes = 15 / u32::try_from(self.participants).unwrap_or(u32::MAX).max(1);
        let copies = self.acquire_timeout.as_nanos() / self.repeat.as_nanos().max(1);
        votes.min(u32::try_from(copies).unwrap_or(u32::MAX)).min(10)
    }

    /// Returns the time that a message may take if attempts are to end in time.
    ///
    /// A grant comes four messages after the request, and the section ends after four more. The
    /// vote of a participant takes two messages, which must fit in the coordinator's timeout; if
    /// participants are asked one after the other, all their votes must. All of this must take much
    /// less than the lease, and end before the client gives up. If clients are queued, it adds up
    /// for all of them, together with their sections, and all must have their turn within half a
    /// minute.
    fn slowest_link(&self, lease: Duration) -> Duration {
        let participants = u32::try_from(self.participants).unwrap_or(u32::MAX);
        let asked = if self.conflict.in_order() { participants.max(1) } else { 1 };
        let vote = self.patience().unwrap_or(lease) / asked / 4;
        let line = match self.conflict.waits() {
            true => (self.acquire_timeout / (6 + 3 * asked)).min(MAX_CONTENDED_DELAY),
            false => self.acquire_timeout / 6,
        };
        vote.min(line).min(lease / 20).min(self.validity().unwrap_or(lease) / 15)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::id::{ClientId, Owner};

    #[test]
    fn the_first_servers_are_coordinators_and_the_rest_participants() {
        let settings =
            TwoPhaseSettings { coordinators: 2, participants: 3, ..TwoPhaseSettings::default() };
        let coordinates = |server| settings.coordinates(ServerId(server));
        assert_eq!([1, 2, 3, 5].map(coordinates), [true, true, false, false]);
        let guards = |settings: &TwoPhaseSettings, lock| {
            let guards = settings.guards(LockId::at(lock));
            for server in (0..7).map(ServerId) {
                let is_guard = settings.is_guard(server, LockId::at(lock));
                assert_eq!(is_guard, guards.contains(&server), "{server}");
            }
            guards.into_iter().map(|server| server.0).collect::<Vec<_>>()
        };
        assert_eq!(guards(&settings, 0), [3, 4, 5]);
        let spread = TwoPhaseSettings { placement: Placement::Spread, ..settings };
        assert_eq!([0, 1, 2, 3].map(|lock| guards(&spread, lock)), [[3], [4], [5], [3]]);
    }

    #[test]
    fn a_client_rotates_through_the_coordinators() {
        let settings = TwoPhaseSettings { coordinators: 2, ..TwoPhaseSettings::default() };
        let request =
            |client, number| TwoPhaseRequest { owner: Owner::first(ClientId(client)), number };
        let asked = |client, number| settings.coordinator_of(request(client, number)).0;
        assert_ne!(asked(1, 1), asked(1, 2));
        assert_eq!(asked(1, 1), asked(1, 3));
        assert_ne!(asked(1, 1), asked(2, 1), "they do not all begin with the same one");
    }

    /// Syncs of a quarter of the lease each use up the validity before the grant arrives, so a
    /// client loses its lock without any pause.
    #[test]
    fn leases_are_kept_where_syncs_leave_time_to_renew_them() {
        let lease = Duration::from_secs(1);
        let settings = TwoPhaseSettings { lease: Some(lease), ..TwoPhaseSettings::default() };
        let mut kept = settings.promises();
        kept.retain(|promise| promise.guarantee == Guarantee::LeaseKept);
        assert_eq!(kept.len(), 1);
        let sync = kept[0].assumes.iter().find_map(|assumption| match assumption {
            Assumption::SyncAtMost(max) => Some(*max),
            _ => None,
        });
        assert!(sync.is_some_and(|max| max < lease / 12), "{sync:?}");
    }

    #[test]
    fn the_margin_covers_drift_up_to_its_bound() {
        let settings = TwoPhaseSettings::default();
        let bound = settings.rate_bound();
        assert!(settings.slack(bound).is_some() && settings.slack(bound + 1).is_none());
        assert_eq!(settings.validity(), Some(Duration::from_millis(7_998)));
        // A tenth slow and a tenth fast: 7.998 s become 8.887 s, and 10 s become 9.091 s.
        assert_eq!(settings.slack(10).map(|slack| slack.as_millis()), Some(204));
        assert_eq!(TwoPhaseSettings { lease: None, ..settings }.slack(0), None);
    }

    #[test]
    fn without_a_lease_no_promise_depends_on_timing() {
        let promised = |settings: TwoPhaseSettings, of| {
            settings.promises().iter().filter(|promise| promise.guarantee == of).count()
        };
        let usual = TwoPhaseSettings::default();
        let without = TwoPhaseSettings { lease: None, ..usual };
        assert!(promised(usual, Guarantee::Progress) > 0);
        assert_eq!(promised(without, Guarantee::Progress), 0);
        assert_eq!(promised(without, Guarantee::MutualExclusion), 1);
        assert!(promised(usual, Guarantee::MutualExclusion) > 1);
    }

    #[test]
    fn the_tolerated_delay_fits_the_timeouts_and_the_validity() {
        let lease = Duration::from_secs(10);
        let link = |settings: TwoPhaseSettings| settings.slowest_link(lease).as_millis();
        let usual = TwoPhaseSettings::default();
        assert_eq!(link(usual), 125);
        let acquire_timeout = Duration::from_millis(300);
        assert_eq!(link(TwoPhaseSettings { acquire_timeout, ..usual }), 50);
        assert_eq!(usual.slowest_renewal(lease).as_millis(), 1_454);
        let second = Duration::from_secs(1);
        let short = TwoPhaseSettings { lease: Some(second), ..usual };
        assert_eq!(short.slowest_renewal(second).as_millis(), 54);
        let in_order =
            TwoPhaseSettings { conflict: ConflictPolicy::Wait, participants: 4, ..usual };
        assert_eq!(link(in_order), 30);
    }

    #[test]
    fn more_participants_tolerate_less_loss() {
        let usual = TwoPhaseSettings::default();
        assert_eq!(usual.max_loss_percent(), 5);
        assert_eq!(TwoPhaseSettings { participants: 1, ..usual }.max_loss_percent(), 10);
        let acquire_timeout = Duration::from_millis(300);
        assert_eq!(TwoPhaseSettings { acquire_timeout, ..usual }.max_loss_percent(), 1);
    }
}
