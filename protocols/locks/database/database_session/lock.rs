//! Session-scoped database locks, with no lease, clock or renewal.
//!
//! The database keeps a client's locks until it releases them or its connection ends, so a client
//! may pause indefinitely. A lock is lost when its session ends: the database restarts, fails over
//! to a server without the locks, drops an unresponsive client after keepalive probes, or a pooler
//! reassigns the session. Few drivers notify the application, which finds out at its next
//! statement.
//!
//! | Lock | Statement | Deadlocks |
//! | --- | --- | --- |
//! | [`postgres`](DatabaseLockKind::Postgres) | `pg_advisory_lock` | detected after waiting 1 s |
//! | [`select-for-update`](DatabaseLockKind::SelectForUpdate) | a row lock in a transaction | the same, and the victim's transaction aborts |
//! | [`mysql`](DatabaseLockKind::MySql) | `GET_LOCK` | rejected immediately |
//! | [`sqlserver`](DatabaseLockKind::SqlServer) | `sp_getapplock` | detected every 5 s |
//!
//! # Connections
//!
//! These locks run only on the simulator's connections. A client sends each statement once, and has
//! one in flight at a time.
//!
//! When a process crashes, its machine [closes](Node::closed_connections) its connections. When a
//! machine fails or a link is cut, the peer is not notified. The server then keeps the session
//! until its [keep-alive](DatabaseLock::keepalive) or a retransmission times out, and a blocked client waits for
//! [its own](DatabaseLock::client_keepalive). A real kernel answers probes for a paused process;
//! here a pause stops the whole machine, as in a VM migration.
//!
//! # Poolers
//!
//! In transaction mode, a pooler such as PgBouncer assigns a database session to a client for one
//! transaction, and the next transaction may use another session. A session-level lock then passes
//! to that session's next user ([`transaction_pooler`](DatabaseLock::transaction_pooler)). The
//! pool grows when statements [overlap](DatabaseLock::statement_time), and is never exhausted.
//!
//! # Failed transactions
//!
//! A real database frees the locks of a deadlock victim at once, while the victim is still blocked in
//! its statement and can do no work. Here they are freed when the client has received the error and
//! rolls back, one round trip later, so that it never counts as a second holder.

mod client;
#[cfg(test)]
mod conformance;
mod connection;
mod disk;
mod lock_manager;
mod message;
mod models;
mod pair;
mod pool;
mod promises;
mod server;
mod sessions;
mod state;

pub use client::DatabaseClient;
pub use connection::DatabaseClientTimer;
pub use disk::{DatabaseDisk, DatabaseRole, TableChange, TokenTable};
pub use lock_manager::{Backend, LockManager, ManagedLock, SessionWaiter};
pub use message::{
    ConnectionId, ConnectionRequest, DatabaseMessage, PairMessage, Statement, StatementResult,
    Timeline,
};
pub use state::{DatabaseServer, SessionTimer};

use locklab_contract::contract::Side;
use locklab_contract::family::{
    CompiledFamily, Draw, DrawnValues, Family, InvalidSetting, ListedLock,
};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use locklab_contract::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The time after which SQL Server drops an unreachable client by default: probes start after 30 s.
const SQL_SERVER_KEEPALIVE: Duration = Duration::from_secs(35);

/// The same for an unreachable server, in Microsoft's drivers: 30 idle seconds, then ten probes.
const SQL_SERVER_CLIENT_KEEPALIVE: Duration = Duration::from_secs(40);

/// A lock provided by a database.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct DatabaseLock {
    /// The locking statement, which determines the semantics.
    #[schemars(skip)]
    pub kind: DatabaseLockKind,
    /// How long a statement waits for the lock before failing (`lock_timeout`, or the `GET_LOCK`
    /// timeout); zero means try-lock, as with `pg_try_advisory_lock` and `NOWAIT`.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days"))]
    pub acquire_timeout: Duration,
    /// Time after which the server drops a client that does not respond to keepalive probes
    /// (`tcp_keepalives_idle` and related settings); disabled if unset. The default is 2 hours 11
    /// minutes on Linux, and 35 seconds in SQL Server.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "servers"))]
    pub keepalive: Option<Duration>,
    /// Time after which a client drops its connection to a silent server (libpq's `keepalives_idle`
    /// and `tcp_user_timeout`). If unset, it waits forever, or 15 minutes if its statement is not
    /// acknowledged. The default is 2 hours 11 minutes on Linux, and 40 seconds for SQL Server.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1s", "most" = "365days"))]
    pub client_keepalive: Option<Duration>,
    /// Idle time after which the server ends a session and releases its locks
    /// (`idle_session_timeout`, `idle_in_transaction_session_timeout` or `wait_timeout`).
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "servers"))]
    pub idle_timeout: Option<Duration>,
    /// The time after which a client stops waiting for a lock statement but keeps its connection.
    /// If the server grants the lock anyway, nothing releases it.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "10ms", "most" = "365days", "read_by" = "clients"))]
    pub client_timeout: Option<Duration>,
    /// The shortest time after which a client repeats its attempt to connect to a single server;
    /// the longest is 1.6 s. It determines how soon after a restart the lock can be granted. If
    /// unset, the client always waits for the longest time.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "10ms", "most" = "1s", "read_by" = "clients"))]
    pub min_reconnect: Option<Duration>,
    /// Whether the client monitors its connection while holding a lock and notifies the application
    /// when it closes. Drivers do not do this by default.
    #[schemars(extend("read_by" = "clients"))]
    pub watches_connection: bool,
    /// Whether each grant increments a counter in a table, which is the fencing token. For a row
    /// lock, the counter models data that is written in the locking transaction.
    #[schemars(extend("read_by" = "servers"))]
    pub counter: bool,
    /// The transaction-mode pooler that clients connect through.
    #[schemars(extend("read_by" = "servers"))]
    pub transaction_pooler: TransactionPooler,
    /// How long a statement keeps a pooled session busy. A statement that arrives meanwhile gets
    /// another session. Has an effect only with `transaction_pooler`.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "1s", "read_by" = "servers"))]
    pub statement_time: Duration,
    /// Whether the lock is released when its transaction ends, instead of explicitly or with the
    /// session (`pg_advisory_xact_lock`, `@LockOwner = 'Transaction'`).
    pub until_commit: bool,
    /// Whether read-only critical sections use shared mode (`pg_advisory_lock_shared`, `@LockMode =
    /// 'Shared'`). All requests share one queue, so readers never overtake a waiting writer.
    pub shared: bool,
    /// The storage engine, which determines what a failed statement rolls back.
    pub engine: RowLockEngine,
    /// Whether the client rolls back after a failed lock statement without notifying the
    /// application, which still relies on the transaction's earlier locks. Quartz does this.
    pub hides_rollback: bool,
    /// A standby server that takes over when the primary is unresponsive. There is no witness, so
    /// both may grant locks during a partition.
    pub standby: Standby,
    /// The number of cluster nodes that each keep their own user-level locks, as in Galera. Clients
    /// are spread across them.
    #[schemars(range(min = 1, max = 5))]
    pub nodes: u16,
    /// Whether a released lock goes to a random waiter. MySQL's manual leaves the order undefined,
    /// but MariaDB serves waiters in order of arrival.
    pub random_order: bool,
}

/// A pooler that assigns a database session to a client for one transaction.
#[derive(
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Debug,
    Default,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum TransactionPooler {
    /// No pooler: each client has its own session.
    #[default]
    None,
    /// Reuses the most recently used session, as PgBouncer does by default.
    LastUsed,
    /// Reuses the least recently used session (`server_round_robin`).
    RoundRobin,
}

/// The storage engine of a row lock.
#[derive(
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Debug,
    Default,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum RowLockEngine {
    /// Deadlock detection runs after one second, and any failed statement aborts its transaction.
    #[default]
    Postgres,
    /// MySQL's InnoDB. A deadlock is detected immediately and rolls back the transaction. A lock
    /// timeout fails only the statement, and the transaction keeps its other locks
    /// (`innodb_rollback_on_timeout`).
    Innodb,
}

/// A standby that replicates the primary's writes. Locks are held in memory and are not replicated.
#[derive(
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Debug,
    Default,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Standby {
    /// No standby.
    #[default]
    None,
    /// The primary does not wait for the standby (`synchronous_commit = local`), so unreplicated
    /// writes are lost on failover.
    Asynchronous,
    /// The primary responds only after the standby has persisted the change
    /// (`synchronous_standby_names`), so nothing commits while either server is down. MySQL waits
    /// for only 10 s, and then commits alone until the standby has caught up.
    Synchronous,
    /// As `synchronous`, but a promoted standby commits alone until the other server rejoins, as in
    /// a managed service. No commit is lost, and a failover needs only one server.
    Managed,
}

/// The statement that acquires a database lock.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub enum DatabaseLockKind {
    /// `postgres`: a session-level advisory lock.
    #[default]
    Postgres,
    /// `select-for-update`: the lock on a row, until the transaction ends.
    SelectForUpdate,
    /// `mysql`: a user-level lock of MySQL or MariaDB.
    MySql,
    /// `sqlserver`: an application lock that a session owns.
    SqlServer,
}

/// When a database checks for a deadlock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DeadlockCheck {
    /// Before a statement begins to wait.
    AtOnce,
    /// After it has waited for this long.
    After(Duration),
}

impl Default for DatabaseLock {
    fn default() -> Self {
        Self::with(DatabaseLockKind::default())
    }
}

impl DatabaseLock {
    /// Returns the lock that this statement takes, with the default settings. For MySQL, it sets
    /// [`random_order`](Self::random_order), so that the model checker covers every order.
    pub fn with(kind: DatabaseLockKind) -> Self {
        let is_sql_server = kind == DatabaseLockKind::SqlServer;
        Self {
            kind,
            acquire_timeout: Duration::from_secs(10),
            keepalive: is_sql_server.then_some(SQL_SERVER_KEEPALIVE),
            client_keepalive: is_sql_server.then_some(SQL_SERVER_CLIENT_KEEPALIVE),
            idle_timeout: None,
            client_timeout: None,
            min_reconnect: None,
            watches_connection: false,
            counter: kind == DatabaseLockKind::SelectForUpdate,
            transaction_pooler: TransactionPooler::None,
            statement_time: Duration::ZERO,
            until_commit: false,
            shared: false,
            engine: RowLockEngine::Postgres,
            hides_rollback: false,
            standby: Standby::None,
            nodes: 1,
            random_order: kind == DatabaseLockKind::MySql,
        }
    }

    /// Returns true if the lock ends with a transaction, and not with a statement of its own.
    pub(crate) fn in_transaction(&self) -> bool {
        self.kind == DatabaseLockKind::SelectForUpdate || self.until_commit
    }

    /// Returns true if a statement with this result ends its transaction, and with it all its locks.
    pub(crate) fn rolls_back(&self, result: StatementResult) -> bool {
        let is_victim = result == StatementResult::Deadlocked;
        // A failed try-lock (`SKIP LOCKED`, `pg_try_advisory_xact_lock`) is not an error.
        let only_tries = self.acquire_timeout.is_zero();
        let has_failed = is_victim || (result == StatementResult::TimedOut && !only_tries);
        match (self.kind, self.engine) {
            (DatabaseLockKind::SelectForUpdate, RowLockEngine::Innodb) if !self.hides_rollback => {
                is_victim
            }
            (DatabaseLockKind::SelectForUpdate | DatabaseLockKind::Postgres, _) => {
                has_failed && self.in_transaction()
            }
            // These report failure as a return code, and leave the transaction open.
            (DatabaseLockKind::SqlServer | DatabaseLockKind::MySql, _) => false,
        }
    }

    /// Returns true if there are two servers, a primary and a standby.
    pub(crate) fn is_pair(&self) -> bool {
        self.standby != Standby::None
    }

    /// Returns true if the primary stops waiting for its synchronous standby, as MySQL does.
    pub(crate) fn is_semi_synchronous(&self) -> bool {
        let is_mysql = self.kind == DatabaseLockKind::MySql || self.engine == RowLockEngine::Innodb;
        is_mysql && self.standby == Standby::Synchronous
    }

    /// Returns true if a commit keeps its locks until the standby has confirmed it. With a counter,
    /// the grant waits instead.
    pub(crate) fn replicates_commits(&self) -> bool {
        self.standby == Standby::Synchronous && !self.counter
    }

    /// Returns true if a blocked session ends as soon as its connection does. PostgreSQL and InnoDB
    /// do not watch the socket during a lock wait.
    pub(crate) fn notices_dead_waiters(&self) -> bool {
        matches!(self.kind, DatabaseLockKind::MySql | DatabaseLockKind::SqlServer)
    }

    /// Returns true if a session can release exclusive mode and keep shared mode. SQL Server keeps
    /// the stronger mode until the last release.
    pub(crate) fn downgrades(&self) -> bool {
        self.kind == DatabaseLockKind::Postgres
    }

    /// Returns true if a session of the database may serve another client while a lock is held.
    fn shares_sessions(&self) -> bool {
        self.is_pooled() && !self.in_transaction()
    }

    /// Returns true if a pooler in transaction mode stands between clients and database.
    pub(crate) fn is_pooled(&self) -> bool {
        self.transaction_pooler != TransactionPooler::None
    }

    pub(crate) fn deadlock_check(&self) -> DeadlockCheck {
        match (self.kind, self.engine) {
            (DatabaseLockKind::MySql, _)
            | (DatabaseLockKind::SelectForUpdate, RowLockEngine::Innodb) => DeadlockCheck::AtOnce,
            (DatabaseLockKind::Postgres | DatabaseLockKind::SelectForUpdate, _) => {
                DeadlockCheck::After(Duration::from_secs(1))
            }
            (DatabaseLockKind::SqlServer, _) => DeadlockCheck::After(Duration::from_secs(5)),
        }
    }
}

/// The family: one lock for each statement.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("database_session");

#[cfg(test)]
locklab_conformance::suite!(Locks, "database_session");

impl Family for Locks {
    type Protocol = DatabaseLock;

    fn locks() -> Vec<ListedLock<DatabaseLock>> {
        let lock = |kind, about| ListedLock {
            about,
            usual: DatabaseLock { random_order: false, ..DatabaseLock::with(kind) },
        };
        vec![
            lock(DatabaseLockKind::Postgres, "PostgreSQL's session-level advisory locks"),
            lock(
                DatabaseLockKind::SelectForUpdate,
                "a database row lock, held until the transaction ends",
            ),
            lock(DatabaseLockKind::MySql, "GET_LOCK in MySQL and MariaDB"),
            lock(DatabaseLockKind::SqlServer, "SQL Server's sp_getapplock, owned by a session"),
        ]
    }

    fn runs_on(protocol: &DatabaseLock) -> &'static [&'static str] {
        match protocol.kind {
            DatabaseLockKind::Postgres => &["postgres"],
            DatabaseLockKind::SelectForUpdate => &["postgres", "mysql", "sqlserver"],
            DatabaseLockKind::MySql => &["mysql"],
            DatabaseLockKind::SqlServer => &["sqlserver"],
        }
    }

    fn unused(protocol: &DatabaseLock) -> Vec<&'static str> {
        let row = ["engine", "hides_rollback"];
        let pooler = ["transaction_pooler", "statement_time"];
        let advisory = ["until_commit", "shared"];
        let mysql = ["nodes", "random_order"];
        match protocol.kind {
            DatabaseLockKind::Postgres => [row, mysql].concat(),
            DatabaseLockKind::SelectForUpdate => [advisory, mysql].concat(),
            DatabaseLockKind::MySql => [pooler, advisory, row].concat(),
            DatabaseLockKind::SqlServer => [pooler, row, mysql].concat(),
        }
    }

    fn settled(protocol: DatabaseLock) -> Result<DatabaseLock, InvalidSetting> {
        let wrong = |key: &str, why: &str| Err(InvalidSetting::new(key, why));
        let innodb = protocol.engine == RowLockEngine::Innodb;
        if protocol.is_pooled() && innodb {
            return wrong("transaction_pooler", "applies only to PostgreSQL, not to InnoDB");
        }
        if protocol.is_pooled() && protocol.is_pair() {
            return wrong(
                "standby",
                "requires direct connections and cannot be used with a pooler",
            );
        }
        if protocol.nodes > 1 && protocol.is_pair() {
            return wrong("standby", "cannot be combined with a cluster of several `nodes`");
        }
        if protocol.shared && (protocol.is_pooled() || protocol.until_commit) {
            return wrong("shared", "is modelled only for locks held by a client's own session");
        }
        if protocol.until_commit && protocol.counter {
            let why = "cannot be used with `until_commit`: rolling back the transaction that holds the \
                 lock would also roll back the counter, so the next owner would get the same token";
            return wrong("counter", why);
        }
        Ok(protocol)
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<DatabaseLock>> {
        models::all(size)
    }

    fn draws() -> Vec<Draw> {
        let flag = |key, percent| Draw { key, percent, from: DrawnValues::OneOf(&["true"]) };
        vec![
            Draw { key: "acquire_timeout", percent: 50, from: DrawnValues::PATIENCE },
            Draw { key: "keepalive", percent: 25, from: DrawnValues::OneOf(&["2s", "10s", "30s"]) },
            Draw { key: "client_keepalive", percent: 20, from: DrawnValues::OneOf(&["4s", "10s"]) },
            flag("watches_connection", 30),
            flag("counter", 50),
            Draw {
                key: "transaction_pooler",
                percent: 10,
                from: DrawnValues::OneOf(&["last-used", "round-robin"]),
            },
            flag("until_commit", 20),
            flag("shared", 25),
            Draw { key: "engine", percent: 30, from: DrawnValues::OneOf(&["innodb"]) },
            Draw {
                key: "standby",
                percent: 20,
                from: DrawnValues::OneOf(&["asynchronous", "synchronous"]),
            },
            Draw { key: "nodes", percent: 5, from: DrawnValues::OneOf(&["2", "3"]) },
        ]
    }
}

impl Protocol for DatabaseLock {
    type Message = DatabaseMessage;
    type Server = DatabaseServer;
    type Client = DatabaseClient;

    fn name(&self) -> &'static str {
        match self.kind {
            DatabaseLockKind::Postgres => "postgres",
            DatabaseLockKind::SelectForUpdate => "select-for-update",
            DatabaseLockKind::MySql => "mysql",
            DatabaseLockKind::SqlServer => "sqlserver",
        }
    }

    fn servers(&self) -> usize {
        if self.is_pair() { 2 } else { usize::from(self.nodes) }
    }

    fn server(&self, id: ServerId, disk: &DatabaseDisk) -> DatabaseServer {
        DatabaseServer::new(*self, id, disk)
    }

    fn aged_disk(&self, _: ServerId) -> DatabaseDisk {
        let tokens = if self.counter { TokenTable::aged() } else { TokenTable::default() };
        DatabaseDisk { tokens, role: None }
    }

    fn client(&self, id: ClientId, (): &()) -> DatabaseClient {
        DatabaseClient::new(*self, id)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        servers.live().flat_map(|(_, server)| server.locks().owners(lock)).collect()
    }

    fn mode(&self, servers: Servers<'_, Self>, lock: LockId, owner: Owner) -> Mode {
        let modes = servers.live().filter_map(|(_, server)| server.locks().mode(lock, owner));
        modes.max().unwrap_or_default()
    }

    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        let Role::Leader = role;
        let primaries = servers.live().filter(|(_, server)| server.is_primary());
        primaries.filter(|_| self.nodes == 1).map(|(id, _)| id).collect()
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        match side {
            // A timeout ends a transaction, unless it is that of a try-lock.
            Side::Client if self.in_transaction() => vec!["random_order", "shared"],
            Side::Client => vec!["acquire_timeout", "random_order", "shared"],
            Side::Server => vec!["client_keepalive", "nodes", "shared"],
        }
    }

    fn needs_connections(&self) -> bool {
        true
    }

    fn connection(&self, message: &DatabaseMessage) -> u64 {
        message.socket()
    }

    fn promises(&self) -> Vec<Promise> {
        // A blocked client does not notice that its request is gone.
        use Assumption::{LosslessLinks, NoReset, ServersStayUp};
        self.all_promises().and_never_wasted(&[LosslessLinks, NoReset, ServersStayUp])
    }

    /// A row lock's token stands for its transaction, whose end fails reads and writes alike.
    fn storage_fencing(&self, requested: Fencing) -> Fencing {
        match (self.kind, requested) {
            (DatabaseLockKind::SelectForUpdate, Fencing::Writes) => Fencing::ReadsAndWrites,
            _ => requested,
        }
    }

    fn sessions(&self, servers: Servers<'_, Self>) -> Vec<(ClientId, u64)> {
        servers.live().flat_map(|(id, server)| server.sessions(id)).collect()
    }

    fn semantics(&self) -> Semantics {
        Semantics {
            reentrant: !self.in_transaction(),
            fenced: self.counter,
            sharing: if self.shared { Sharing::Modes } else { Sharing::Alone },
            keeps_until_released: true,
            asks_until_answered: true,
            ..Semantics::default()
        }
    }
}
