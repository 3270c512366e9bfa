//! Locks stored as database records, whose leases are expired by waiting clients rather than by the
//! database.
//!
//! The holder rewrites its record periodically. A waiting client reads it and takes over once it
//! has been unchanged for a full lease on that *client's* clock. Every write is conditional on the
//! version that it replaces, so the record has one owner at a time regardless of clocks. A former
//! holder may still believe it holds the lock.
//!
//! | Lock | Rules |
//! | --- | --- |
//! | [`kubernetes-lease`](LeaseRecipe::KubernetesLease) | client-go's leader election on a `Lease` object |
//! | [`dynamodb`](LeaseRecipe::DynamoDb) | Amazon's lock client for DynamoDB |
//!
//! # How long a holder relies on the lock
//!
//! *client-go* (kubernetes/client-go, `tools/leaderelection/leaderelection.go`) measures from the
//! *response* to its last renewal: it starts the next one after the retry period, and steps down
//! after the renew deadline. A 15 s lease, a 10 s deadline and a 2 s period leave 3 s for pauses,
//! slow responses and clock drift. It does not step down sooner if it reads that the record has
//! another holder. With `ReleaseOnCancel` it first tries to release the lease for up to another 10
//! s, and so works beyond it (kubernetes/kubernetes#139991). Candidates see the lease and the time
//! of each renewal in whole seconds, so they can start counting up to 1 s before the last renewal.
//!
//! *Amazon's client* (awslabs/amazon-dynamodb-lock-client, `AmazonDynamoDBLockClient.java`,
//! `LockItem.java`) measures the full lease from *sending* its last heartbeat. A waiter measures
//! the same duration from the response to its read, which leaves no margin for clock drift or
//! pauses. The library does not interrupt the holder when the lease expires; see
//! [`RecordLock::reports_loss`].
//!
//! # What is modelled
//!
//! The database is one server that syncs every write and may crash and restart. It stands for an
//! API server with its etcd, or a table with consistent reads. Unless set explicitly, timeouts are
//! the same fractions of the lease as in each library's defaults. Both libraries have a
//! configurable acquire timeout; here they wait indefinitely.
//!
//! A real client makes one call at a time and waits for its reply. A simulated client resends its
//! request, which stands for a TCP retransmission: the simulator keeps the copies in order, so the
//! client still acts on the reply to the original, however late it is.

mod client;
#[cfg(test)]
mod conformance;
mod handshake;
mod message;
mod models;
mod server;

pub use client::{RecordClient, RecordStage, RecordTimer};
pub use message::{ConditionalWrite, RecordMessage, WriteCondition};
pub use server::{LeaseRecord, LeaseRecords, ReadLagTimer, RecordHolder, RecordServer};

use locklab_contract::contract::{Pace, Side};
use locklab_contract::family::{
    CompiledFamily, Draw, DrawnValues, Family, InvalidSetting, ListedLock,
};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use locklab_contract::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A lock that is a record in a database.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct RecordLock {
    /// The library whose behaviour is modelled.
    #[schemars(skip)]
    pub recipe: LeaseRecipe,
    /// How long a record must remain unchanged before another client may take it over.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "1day"))]
    pub lease: Duration,
    /// Whether the record has a counter that increases with each holder and serves as the fencing
    /// token. The version number in Amazon's client is random and cannot be used for fencing.
    #[schemars(extend("read_by" = "clients"))]
    pub counter: bool,
    /// Delay before a write is visible to reads: zero for the consistent reads that both libraries
    /// use, more for eventually consistent or cached reads. Conditional writes always see the
    /// latest record. This is a server setting and applies to all clients.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "1day", "read_by" = "servers"))]
    pub read_lag: Duration,
    /// How long the leader retries renewal before stepping down (`RenewDeadline`). Defaults to two
    /// thirds of the lease, like client-go's 10 s of 15 s.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "20ms", "most" = "1day", "read_by" = "clients"))]
    pub renew_deadline: Option<Duration>,
    /// Interval between renewals, and the minimum polling interval of candidates (`RetryPeriod`).
    /// Defaults to two fifteenths of the lease, like client-go's 2 s of 15 s.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "10ms", "most" = "1day", "read_by" = "clients"))]
    pub retry_period: Option<Duration>,
    /// Whether a leader clears the record when it finishes (`ReleaseOnCancel`, off by default in
    /// client-go). Otherwise the next leader waits for a full lease. With this set, a leader that
    /// fails to renew tries to release for up to another renew deadline before it stops working.
    #[schemars(extend("read_by" = "clients"))]
    pub release_on_cancel: bool,
    /// Whether a release checks the holder in the current record. client-go 0.34 to 0.37 checks the
    /// holder that it saw earlier, so a deposed leader can clear its successor's record.
    #[schemars(extend("read_by" = "clients"))]
    pub release_checks_holder: bool,
    /// The time from the renew deadline until the work is cancelled. After a pause, a write that is
    /// due comes first unless this is zero. Has no effect with `release_on_cancel`.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "10ms", "read_by" = "clients"))]
    pub cancel_delay: Duration,
    /// Whether a leader that steps down campaigns again under a new identity, as a restarted process does.
    /// Otherwise it finds its own name in a record that it did not release, and leads again at once.
    #[schemars(extend("read_by" = "clients"))]
    pub new_identity: bool,
    /// Whether the application stops when its lease ends, because it polls `LockItem.isExpired` or
    /// has a session monitor. Otherwise the holder keeps working.
    #[schemars(extend("read_by" = "clients"))]
    pub reports_loss: bool,
    /// Whether the record never expires and the client behaves like Terraform. There are no
    /// heartbeats, and a crashed holder keeps the lock until an operator deletes it.
    pub never_expires: bool,
    /// How long a client retries a release before it returns an error and leaves the record in
    /// place. If unset, it retries until the database responds, or until the SDK's retries run out
    /// if the database's process has died.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "1day", "read_by" = "clients"))]
    pub release_timeout: Option<Duration>,
    /// If set, each heartbeat opens a new connection, and tries again if that takes longer than
    /// this. If unset, the connection stays open.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "1day", "read_by" = "clients"))]
    pub connect_timeout: Option<Duration>,
}

impl Default for RecordLock {
    fn default() -> Self {
        Self::with(LeaseRecipe::default())
    }
}

/// The libraries that lock by records.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub enum LeaseRecipe {
    /// `kubernetes-lease`: leader election by client-go.
    #[default]
    KubernetesLease,
    /// `dynamodb`: Amazon's lock client.
    DynamoDb,
}

impl RecordLock {
    /// Returns the lock by these rules, with the usual settings.
    pub(crate) fn with(recipe: LeaseRecipe) -> Self {
        Self {
            recipe,
            lease: Duration::from_secs(10),
            counter: recipe == LeaseRecipe::KubernetesLease,
            read_lag: Duration::ZERO,
            renew_deadline: None,
            retry_period: None,
            release_on_cancel: true,
            release_checks_holder: recipe == LeaseRecipe::DynamoDb,
            cancel_delay: Duration::ZERO,
            new_identity: false,
            reports_loss: recipe == LeaseRecipe::KubernetesLease,
            never_expires: false,
            release_timeout: None,
            connect_timeout: None,
        }
    }

    /// Returns the lease that a holder writes into the record. client-go rounds it down.
    pub(crate) fn stored_lease(&self) -> Duration {
        match self.recipe {
            LeaseRecipe::KubernetesLease => Duration::from_secs(self.lease.as_secs()),
            LeaseRecipe::DynamoDb => self.lease,
        }
    }

    /// Returns for how long waiters can fail to notice successful renewals.
    fn blind_time(&self) -> Duration {
        match self.recipe {
            LeaseRecipe::KubernetesLease => SECOND,
            LeaseRecipe::DynamoDb => Duration::ZERO,
        }
    }

    /// Returns what waiters assume in order to notice renewals.
    fn visible_renewals(&self) -> Option<Assumption> {
        let steady = Assumption::ClientClocksJumpAtMost(Duration::ZERO);
        (self.recipe == LeaseRecipe::KubernetesLease).then_some(steady)
    }

    /// Returns how long a client waits between two looks at a record that another one holds. client-go stretches its
    /// retry period by chance, so that candidates do not all come at once.
    pub(crate) fn poll(&self) -> Span {
        match self.recipe {
            LeaseRecipe::KubernetesLease => (self.repeat()..=self.repeat() * 11 / 5).into(),
            LeaseRecipe::DynamoDb => self.repeat().into(),
        }
    }

    /// Returns the time without an answer after which a request is sent again.
    pub(crate) fn repeat(&self) -> Duration {
        match self.recipe {
            LeaseRecipe::KubernetesLease => self.retry_period.unwrap_or(self.lease * 2 / 15),
            LeaseRecipe::DynamoDb => self.lease / 20,
        }
    }

    /// Returns the time from one renewal to the next.
    pub(crate) fn heartbeat(&self) -> Duration {
        match self.recipe {
            LeaseRecipe::KubernetesLease => self.repeat(),
            LeaseRecipe::DynamoDb => self.lease / 4,
        }
    }

    /// Returns the time after which a holder gives up a renewal, and the lock.
    pub(crate) fn deadline(&self) -> Duration {
        match self.recipe {
            LeaseRecipe::KubernetesLease => self.renew_deadline.unwrap_or(self.lease * 2 / 3),
            LeaseRecipe::DynamoDb => self.lease,
        }
    }

    /// Returns what is left of the lease between the moment at which the holder gives up and the one at which another
    /// client may take over, if the holder's clock is slow and the other one's is fast by so many percent; `None` if
    /// it may take over sooner.
    fn slack(&self, rate: u32) -> Option<Duration> {
        // By what the libraries document, and not by what the client does: a mistake there must not change the promise.
        let believed = match self.recipe {
            LeaseRecipe::KubernetesLease => {
                let deadline = self.renew_deadline.map_or(self.lease * 10, |set| set * 15);
                let period = self.retry_period.map_or(self.lease * 2, |set| set * 15);
                (deadline + period) / 15 + self.cancel_delay
            }
            LeaseRecipe::DynamoDb => self.lease,
        };
        let believed = believed + self.blind_time();
        (self.stored_lease() * 100 / (100 + rate)).checked_sub(believed * 100 / (100 - rate))
    }

    /// Returns the time after which a release fails without a `release_timeout`, given whether the
    /// connection was reset. client-go tries once, and waits for up to the renew deadline.
    pub(crate) fn release_limit(&self, is_reset: bool) -> Option<Duration> {
        match self.recipe {
            _ if self.release_timeout.is_some() => None,
            LeaseRecipe::KubernetesLease if is_reset => Some(Duration::ZERO),
            LeaseRecipe::KubernetesLease => Some(self.deadline()),
            LeaseRecipe::DynamoDb => is_reset.then_some(SDK_RETRIES),
        }
    }

    /// Returns true if a holder that cannot renew tries to release before it reports the loss.
    pub(crate) fn releases_on_failure(&self) -> bool {
        self.recipe == LeaseRecipe::KubernetesLease && self.release_on_cancel
    }

    /// Promises mutual exclusion for a holder that may work beyond its lease: every renewal must succeed.
    fn exclusion_while_renewed(&self) -> Option<Promise> {
        let unchanged = (self.heartbeat() + self.blind_time()) * 5 / 4;
        let spare = self.stored_lease().checked_sub(unchanged)?.min(self.deadline());
        let mut share = spare / 16;
        let mut assumes = Vec::from_iter(self.visible_renewals());
        if self.recipe == LeaseRecipe::DynamoDb {
            // The second copy of a heartbeat fails, which ends the heartbeats.
            share = share.min(self.repeat() / 8);
            share = share.min(self.connect_timeout.unwrap_or(Duration::MAX) / 8);
            assumes.push(Assumption::NoDuplication);
        }
        assumes.extend([
            Assumption::NoLockDeleted,
            Assumption::ServersStayUp,
            Assumption::NoPartition,
            Assumption::NoLoss,
            Assumption::ClockRateWithinPercent(10),
            Assumption::ClientPauseAtMost(share),
            Assumption::ServerPauseAtMost(share),
            Assumption::DelayAtMost(share),
            // Renewals queue behind the requests of other clients.
            Assumption::SyncAtMost(share / 4),
            Assumption::ServiceTimeAtMost(self.repeat() / 100),
        ]);
        Some(Promise { guarantee: Guarantee::MutualExclusion, assumes })
    }

    /// Returns the promises that no two clients believe in the lock at a time: one with true clocks, and one with the
    /// worst clocks that the lease covers. There are none where a holder believes for longer than the lease.
    fn exclusion(&self) -> Vec<Promise> {
        if self.never_expires {
            // A delete that is retried after a restart can remove the next holder's record.
            let kept = [Assumption::NoLockDeleted, Assumption::ServersStayUp];
            return vec![Promise::of(Guarantee::MutualExclusion, kept)];
        }
        if self.releases_on_failure() || !self.reports_loss {
            return self.exclusion_while_renewed().into_iter().collect();
        }
        let Some(bound) = (0..50).take_while(|rate| self.slack(*rate).is_some()).last() else {
            return Vec::new();
        };
        let at = |rate| {
            let slack = self.slack(rate).unwrap_or_default();
            let mut assumes = vec![
                Assumption::NoLockDeleted,
                Assumption::DisksKeepSyncedWrites,
                Assumption::ClockRateWithinPercent(rate),
                Assumption::ClientPauseAtMost(slack / 4),
            ];
            assumes.extend(self.visible_renewals());
            if self.recipe == LeaseRecipe::KubernetesLease {
                // It counts from the answer, which may have been on its way for long, or wait while the client pauses.
                // A connection delivers an answer after any outage.
                assumes.extend([Assumption::DelayAtMost(slack / 2), Assumption::LosslessLinks]);
            }
            Promise { guarantee: Guarantee::MutualExclusion, assumes }
        };
        let mut rates = vec![0, bound];
        rates.dedup();
        rates.into_iter().map(at).collect()
    }
}

/// The resolution of the times in a Lease, as candidates see them.
const SECOND: Duration = Duration::from_secs(1);

/// How long the AWS SDK retries a refused connection: 8 times, with a random backoff from 25 ms.
const SDK_RETRIES: Duration = Duration::from_secs(3);

/// The renew deadlines that a search draws; those that do not fit the lease are drawn again.
const WITHIN_A_LEASE: DrawnValues = DrawnValues::OneOf(&["500ms", "3s", "6s", "9s"]);

/// The family: one lock for each recipe.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("lease_record");

#[cfg(test)]
locklab_conformance::suite!(Locks, "lease_record");

impl Family for Locks {
    type Protocol = RecordLock;

    fn locks() -> Vec<ListedLock<RecordLock>> {
        let lock = |recipe, about| ListedLock { about, usual: RecordLock::with(recipe) };
        vec![
            lock(
                LeaseRecipe::KubernetesLease,
                "client-go's leader election on a Lease, with ReleaseOnCancel",
            ),
            lock(
                LeaseRecipe::DynamoDb,
                "Amazon's DynamoDB lock client: heartbeats, no fencing token",
            ),
        ]
    }

    fn runs_on(protocol: &RecordLock) -> &'static [&'static str] {
        match protocol.recipe {
            LeaseRecipe::KubernetesLease => &["kubernetes"],
            LeaseRecipe::DynamoDb => &["dynamodb"],
        }
    }

    /// The times of Amazon's client follow from its lease.
    fn unused(protocol: &RecordLock) -> Vec<&'static str> {
        match protocol.recipe {
            LeaseRecipe::KubernetesLease => {
                vec!["reports_loss", "never_expires", "release_timeout", "connect_timeout"]
            }
            LeaseRecipe::DynamoDb => {
                vec![
                    "renew_deadline",
                    "retry_period",
                    "release_on_cancel",
                    "release_checks_holder",
                    "cancel_delay",
                    "new_identity",
                ]
            }
        }
    }

    fn voids() -> &'static [(&'static str, &'static [&'static str])] {
        &[("never_expires", &["lease", "counter", "read_lag", "reports_loss", "connect_timeout"])]
    }

    /// Rejects the times that client-go rejects (`NewLeaderElector`).
    fn settled(lock: RecordLock) -> Result<RecordLock, InvalidSetting> {
        let refused = |key: &str, why: &str| Err(InvalidSetting::new(key, why));
        match (lock.renew_deadline, lock.retry_period) {
            (Some(deadline), _) if deadline >= lock.lease => {
                refused("renew_deadline", "must be shorter than the lease")
            }
            (Some(deadline), _) if deadline <= lock.repeat() * 6 / 5 => {
                refused("renew_deadline", "must be longer than 1.2 retry periods")
            }
            (None, Some(period)) if lock.deadline() <= period * 6 / 5 => {
                refused("retry_period", "must be less than the renew deadline divided by 1.2")
            }
            _ => Ok(lock),
        }
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<RecordLock>> {
        models::all(size)
    }

    fn draws() -> Vec<Draw> {
        vec![
            Draw { key: "counter", percent: 50, from: DrawnValues::OneOf(&["true"]) },
            Draw {
                key: "read_lag",
                percent: 15,
                from: DrawnValues::OneOf(&["100ms", "1s", "15s"]),
            },
            Draw { key: "reports_loss", percent: 60, from: DrawnValues::OneOf(&["true"]) },
            Draw { key: "renew_deadline", percent: 25, from: WITHIN_A_LEASE },
            Draw { key: "retry_period", percent: 25, from: DrawnValues::OneOf(&["100ms", "2s"]) },
            Draw { key: "release_on_cancel", percent: 50, from: DrawnValues::OneOf(&["false"]) },
        ]
    }
}

impl Protocol for RecordLock {
    type Message = RecordMessage;
    type Server = RecordServer;
    type Client = RecordClient;

    fn name(&self) -> &'static str {
        match self.recipe {
            LeaseRecipe::KubernetesLease => "kubernetes-lease",
            LeaseRecipe::DynamoDb => "dynamodb",
        }
    }

    fn server(&self, _: ServerId, disk: &LeaseRecords) -> RecordServer {
        RecordServer::new(self, disk)
    }

    fn aged_disk(&self, _: ServerId) -> LeaseRecords {
        LeaseRecords::aged()
    }

    fn client(&self, id: ClientId, (): &()) -> RecordClient {
        RecordClient::new(*self, id)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let holders = servers.live().filter_map(|(_, server)| server.record(lock).holder);
        holders.map(|holder| holder.owner).collect()
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        match side {
            Side::Client => Vec::new(),
            // The clients time the lease. The database only reports it to the monitors.
            Side::Server => vec!["lease", "never_expires"],
        }
    }

    fn promises(&self) -> Vec<Promise> {
        let disks = Assumption::DisksKeepSyncedWrites;
        let data = Assumption::StorageKeepsWrites;
        let pace = Pace {
            recovery: self.lease * 2 + self.poll().longest,
            messages: 4,
            repeat: self.repeat(),
            patience: Duration::MAX,
            line: false,
            poll: Some(self.poll().longest),
        };
        let mut served = vec![
            Assumption::ClockRateWithinPercent(10),
            disks,
            Assumption::ServersGoneAtMost(0),
            Assumption::StorageComesBack,
            Assumption::HoldAtMost(Duration::from_secs(60)),
            // What is asked for again before it is answered keeps the database behind.
            Assumption::SyncAtMost(self.repeat() / 4),
            Assumption::UsualDelayAtMost(self.repeat() / 4),
            // A client waits for a late reply, even after the network has recovered.
            Assumption::DelayAtMost(self.lease / 2),
            Assumption::TimeFor(pace),
        ];
        if self.recipe == LeaseRecipe::DynamoDb {
            // The second copy of a write fails, and who hears that first leaves its own item alone for a whole lease.
            served.push(Assumption::NoDuplication);
            served.extend(self.connect_timeout.map(|it| Assumption::UsualDelayAtMost(it / 4)));
        }
        let mut promises = vec![Promise::of(Guarantee::GrantExclusion, [disks])];
        promises.extend(self.exclusion());
        if self.semantics().fenced && self.recipe == LeaseRecipe::DynamoDb {
            // The counter of a record that was deleted begins anew.
            let kept = Assumption::NoLockDeleted;
            let fenced = |min| [disks, kept, data, Assumption::FencingAtLeast(min)];
            promises.extend([
                Promise::of(Guarantee::TokenOrder, [disks, kept]),
                Promise::of(Guarantee::FencedWrites, fenced(Fencing::Writes)),
                Promise::of(Guarantee::OwnerServed, fenced(Fencing::Writes)),
                Promise::of(Guarantee::NoLostUpdate, fenced(Fencing::ReadsAndWrites)),
            ]);
        }
        // Whoever reads late may find each time that another one was quicker, and a leader that leaves its name in the
        // record is the first to have it again.
        let expires = !self.never_expires && !self.stored_lease().is_zero();
        if self.read_lag.is_zero() && self.release_on_cancel && expires {
            promises.push(Promise { guarantee: Guarantee::Progress, assumes: served });
        }
        promises.and_never_wasted(&[Assumption::LosslessLinks, Assumption::ServersStayUp])
    }

    fn semantics(&self) -> Semantics {
        Semantics {
            fenced: self.counter && !self.never_expires,
            renews: !self.never_expires,
            waiters_end_leases: !self.never_expires,
            keeps_until_released: self.never_expires,
            ..Semantics::default()
        }
    }

    /// Only a holder's writes require that it is the holder, or carry `leaseTransitions`.
    fn is_renewal(&self, message: &RecordMessage) -> bool {
        let RecordMessage::Write(_, write) = message else { return false };
        write.holder.is_some()
            && (matches!(write.condition, WriteCondition::HeldBy(_)) || write.transitions > 0)
    }

    fn imitates_sockets(&self) -> bool {
        true
    }

    /// client-go sends everything over one HTTP/2 connection. The AWS SDKs have one for each call.
    fn ordering(&self, message: &RecordMessage) -> Option<u64> {
        use RecordMessage::{Read, Record, Verified, Verify, Write};
        let (Read(lock) | Write(lock, _) | Record(lock, ..) | Verify(lock, _) | Verified(lock, ..)) =
            message
        else {
            return None;
        };
        Some(match self.recipe {
            LeaseRecipe::KubernetesLease => 0,
            LeaseRecipe::DynamoDb => lock.0.into(),
        })
    }
}
