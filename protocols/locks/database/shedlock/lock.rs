//! ShedLock: a table row that records until when a scheduled job is locked.
//!
//! The same job is due on every instance of a service at the same time. Each tries to claim the
//! job's row; one succeeds and runs the job, and the others skip it. The row is locked until
//! `lockAtMostFor` after it was claimed. It is not renewed unless
//! [`keep_alive`](ShedLock::keep_alive) is set, and a job that overruns is not stopped
//! (lukas-krecan/ShedLock, README and `JdbcTemplateLockProvider`).
//!
//! # What is modelled
//!
//! The table is on one server that syncs every write. Times come from the requesting application's
//! clock or, with [`database_time`](ShedLock::database_time), from the database's (`usingDbTime()`,
//! which the authors recommend). A failed statement is not retried: the job is skipped, and if the
//! row was claimed anyway it stays locked. With `arrivals = { scheduled = "10s" }`, the application
//! is Spring's [scheduler](Scheduler::TaskQueue), which skips a job that it cannot lock; with any
//! other workload it retries. All settings belong to the instances: the database has none.

mod client;
#[cfg(test)]
mod conformance;
mod connection;
mod models;
mod statement;
mod table;

pub use client::{JobClient, JobStage, JobTimeout};
pub use statement::{JobStatement, JobStatementId, JobTimes};
pub use table::{JobRow, JobTable, JobTableServer};

use locklab_contract::application::Scheduler;
use locklab_contract::contract::{Pace, Side};
use locklab_contract::family::{CompiledFamily, Draw, DrawnValues, Family, ListedLock};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use locklab_contract::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The server of the table.
const TABLE: ServerId = ServerId(1);

/// The shortest `connectionTimeout` that HikariCP accepts.
const MIN_CONNECTION_TIMEOUT: Duration = Duration::from_millis(250);

/// A lock for scheduled jobs.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct ShedLock {
    /// Time after which another instance may run the job even if this one has not finished
    /// (`lockAtMostFor`).
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days"))]
    pub lease: Duration,
    /// Minimum time that the lock is held, even if the job finishes sooner (`lockAtLeastFor`).
    /// Protects against clock skew. If it exceeds `lease`, ShedLock throws and the job never runs.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days"))]
    pub lock_at_least: Duration,
    /// Whether times come from the database's clock instead of the applications' clocks.
    pub database_time: bool,
    /// Whether a running job extends its lock every half lease, until an extension fails
    /// (`KeepAliveLockProvider`).
    #[schemars(extend("read_by" = "clients"))]
    pub keep_alive: bool,
    /// How long an instance waits for the result of a statement. A lock statement that returns
    /// after the lease has ended still starts the job.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "clients"))]
    pub statement_timeout: Duration,
    /// How soon an instance tries again if the database refuses a connection. If set, each job has
    /// its own connection in every scenario, and a reset fails its statement at once.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "10ms", "most" = "1day"))]
    pub retransmit_every: Option<Duration>,
    /// How long a statement waits for the pool to open a connection or to test an idle one, but at
    /// least 250 ms. The wait uses up the lease, and a statement that fails is not repeated. If unset,
    /// there is no pool. Has an effect only with `retransmit_every`.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days"))]
    pub connection_timeout: Option<Duration>,
}

impl Default for ShedLock {
    fn default() -> Self {
        Self {
            lease: Duration::from_secs(10),
            lock_at_least: Duration::ZERO,
            database_time: false,
            keep_alive: false,
            statement_timeout: Duration::from_secs(2),
            retransmit_every: None,
            connection_timeout: None,
        }
    }
}

impl ShedLock {
    /// Returns how long a statement waits for a connection, if there is a pool.
    fn pool_timeout(&self) -> Option<Duration> {
        Some(self.retransmit_every.and(self.connection_timeout)?.max(MIN_CONNECTION_TIMEOUT))
    }

    /// Returns the assumption that the clocks that count are set by no more than this.
    fn clocks_jump_at_most(&self, max: Duration) -> Assumption {
        match self.database_time {
            true => Assumption::ClocksJumpAtMost(max),
            false => Assumption::ClientClocksJumpAtMost(max),
        }
    }

    /// Returns the assumption on the rates of clocks. Those of the applications must agree on the time of day, which they come
    /// away from for good if one is faster: to the others its rows are locked for longer than they are, or for no time.
    fn clock_rates(&self) -> Assumption {
        Assumption::ClockRateWithinPercent(if self.database_time { 5 } else { 0 })
    }

    /// Returns the promise that a job runs once at a time: while it is done long before its lock ends. Half of that time
    /// is for the work, and the rest for the way to the data and back, for pauses and clocks.
    fn exclusion(&self) -> Promise {
        // A pool adds a round trip.
        let share = self.lease / if self.pool_timeout().is_some() { 40 } else { 32 };
        let mut assumes = vec![
            Assumption::DisksKeepSyncedWrites,
            Assumption::HoldAtMost(self.lease / 2),
            Assumption::ClientPauseAtMost(share),
            Assumption::ServerPauseAtMost(share),
            Assumption::DelayAtMost(share),
            Assumption::SyncAtMost(share),
            self.clocks_jump_at_most(share),
            self.clock_rates(),
            Assumption::NoLoss,
            Assumption::NoPartition,
        ];
        // A statement that is retransmitted through an outage arrives with its lease used up.
        assumes.extend(self.retransmit_every.map(|_| Assumption::ServersStayUp));
        Promise { guarantee: Guarantee::MutualExclusion, assumes }
    }
}

impl ShedLock {
    /// Returns the promise that a job runs once for each moment at which it is due, if `lockAtLeastFor` says for how
    /// long an instance may be late. By the time of the applications only that of the late one counts: the row is
    /// locked until a time of day, and to every instance it is due at the same time of day. By the time of the
    /// database all that parts two instances counts, and what their clocks differ by most of all.
    fn single_run(&self) -> Promise {
        // With a pool, an instance reads the time again once it has a connection.
        let has_pool = self.pool_timeout().is_some();
        let delays_count = self.database_time || has_pool;
        let share = self.lock_at_least.min(self.lease) / if has_pool { 12 } else { 8 };
        let mut assumes = vec![
            Assumption::DisksKeepSyncedWrites,
            Assumption::ClientPauseAtMost(share),
            Assumption::ClientClocksJumpAtMost(share),
        ];
        assumes.extend(self.database_time.then_some(Assumption::ClocksJumpAtMost(share)));
        if delays_count {
            assumes.extend([
                Assumption::ServerPauseAtMost(share),
                Assumption::DelayAtMost(share),
                Assumption::SyncAtMost(share),
                Assumption::ClockRateWithinPercent(0),
                // A statement that its connection retransmits can arrive at any later time.
                Assumption::NoPartition,
                Assumption::NoLoss,
                Assumption::ServersStayUp,
            ]);
        }
        Promise { guarantee: Guarantee::NoDoubleRun, assumes }
    }
}

/// A run of a job: what a row is locked for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct JobRun {
    /// The instance that runs it.
    pub owner: Owner,
    /// Its number among those of this instance.
    pub number: u64,
}

/// The messages between instances and the table.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum JobMessage {
    /// Locks the row of a job if it is free at this time of day; by the clock of the database, if there is none.
    Lock(LockId, JobRun, Option<Reading>),
    /// The row was locked, or not.
    Locked(LockId, JobRun, bool),
    /// Frees the row of a job at this time of day, if it is locked for this run.
    Unlock(LockId, JobRun, Option<Reading>),
    /// The row was freed, or was not locked for this run.
    Unlocked(LockId, JobRun, bool),
    /// Restarts the lease at this time of day, if the row is still locked for this run.
    Extend(LockId, JobRun, Option<Reading>),
    /// Whether the lease was restarted.
    Extended(LockId, JobRun, bool),
    /// An operator deletes the row of a job.
    Delete(LockId),
    /// A statement on a job's connection.
    Request(JobStatementId, JobStatement),
    /// Whether the statement changed the row.
    Response(JobStatementId, bool),
}

/// The family: one lock.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("shedlock");

#[cfg(test)]
locklab_conformance::suite!(Locks, "shedlock");

impl Family for Locks {
    type Protocol = ShedLock;

    fn locks() -> Vec<ListedLock<ShedLock>> {
        let about = "a table of expiry times that guards scheduled jobs; no renewal";
        vec![ListedLock { about, usual: ShedLock::default() }]
    }

    fn runs_on(_: &ShedLock) -> &'static [&'static str] {
        &["postgres", "mysql", "sqlserver"]
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<ShedLock>> {
        models::all(size)
    }

    fn draws() -> Vec<Draw> {
        vec![
            Draw { key: "database_time", percent: 50, from: DrawnValues::OneOf(&["true"]) },
            Draw { key: "lock_at_least", percent: 30, from: DrawnValues::OneOf(&["500ms", "3s"]) },
        ]
    }
}

impl Protocol for ShedLock {
    type Message = JobMessage;
    type Server = JobTableServer;
    type Client = JobClient;

    fn name(&self) -> &'static str {
        "shedlock"
    }

    fn server(&self, _: ServerId, disk: &JobTable) -> JobTableServer {
        JobTableServer::new(*self, disk)
    }

    fn client(&self, id: ClientId, (): &()) -> JobClient {
        JobClient::new(id, self)
    }

    fn register_client(&self, id: ClientId, server: &mut JobTableServer) {
        server.register(id, *self);
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        match side {
            Side::Client => Vec::new(),
            Side::Server => vec![
                "connection_timeout",
                "database_time",
                "lease",
                "lock_at_least",
                "retransmit_every",
            ],
        }
    }

    fn scheduler(&self) -> Scheduler {
        Scheduler::TaskQueue
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let runs = servers.live().filter_map(|(_, server)| server.row(lock)?.run);
        runs.map(|run| run.owner).collect()
    }

    fn promises(&self) -> Vec<Promise> {
        let disks = Assumption::DisksKeepSyncedWrites;
        let timeout = self.statement_timeout.min(self.pool_timeout().unwrap_or(Duration::MAX));
        let reconnect = self.pool_timeout().map_or(Duration::ZERO, |_| connection::MAX_BACKOFF);
        let pace = Pace {
            recovery: self.lease * 2 + self.lock_at_least + reconnect,
            messages: if self.pool_timeout().is_some() { 8 } else { 4 },
            repeat: self.retransmit_every.unwrap_or(self.statement_timeout),
            patience: Duration::ZERO,
            line: false,
            poll: Some(Duration::from_millis(150)),
        };
        let served = [
            disks,
            Assumption::ServersGoneAtMost(0),
            Assumption::StorageComesBack,
            Assumption::HoldAtMost(Duration::from_secs(60)),
            self.clocks_jump_at_most(Duration::ZERO),
            self.clock_rates(),
            Assumption::UsualDelayAtMost(timeout / 8),
            Assumption::SyncAtMost(timeout / 8),
            Assumption::UsualLossAtMostPercent(0),
            // The second copy of a statement locks the row for a run that is over, or was told that it may not begin.
            Assumption::NoDuplication,
        ];
        let mut promises = vec![Promise::of(Guarantee::GrantExclusion, [disks]), self.exclusion()];
        if self.lock_at_least.is_zero() {
            promises.push(Promise::progress(pace, &[&served]));
        } else {
            promises.push(self.single_run());
        }
        // A statement that times out can still lock the row, and nothing unlocks it.
        let answered = [
            Assumption::LosslessLinks,
            Assumption::ServersStayUp,
            Assumption::ClientPauseAtMost(timeout / 8),
            Assumption::ServerPauseAtMost(timeout / 8),
            Assumption::DelayAtMost(timeout / 8),
        ];
        promises.and_never_wasted(&answered).into_iter().map(Promise::unless_deleted).collect()
    }

    fn semantics(&self) -> Semantics {
        Semantics { waiters_end_leases: true, renews: self.keep_alive, ..Semantics::default() }
    }

    fn needs_connections(&self) -> bool {
        self.retransmit_every.is_some()
    }

    fn connection(&self, message: &JobMessage) -> u64 {
        match message {
            JobMessage::Request(id, _) | JobMessage::Response(id, _) => id.lock.0.into(),
            _ => 0,
        }
    }

    fn is_renewal(&self, message: &JobMessage) -> bool {
        matches!(message, JobMessage::Extend(..) | JobMessage::Request(_, JobStatement::Extend(_)))
    }
}
