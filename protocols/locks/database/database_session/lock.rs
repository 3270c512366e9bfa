//! Locks of databases that last as long as a session: no lease, no clock, and no renewal.
//!
//! A client opens a connection, and the database keeps its locks until the client gives them back or the connection
//! ends. So a client may stand still for as long as it likes. What ends such a lock under its owner is the end of the
//! session: the database restarts, a fail-over leads to a server that knows no locks, keep-alive gives a silent client
//! up, or a pooler hands the session to somebody else. Few drivers tell the application; it learns of it with its next
//! statement.
//!
//! | lock | what it takes | deadlocks |
//! | --- | --- | --- |
//! | [`postgres`](DatabaseLockKind::Postgres) | `pg_advisory_lock` | looked for after 1 s of waiting |
//! | [`select-for-update`](DatabaseLockKind::SelectForUpdate) | a row, in a transaction | the same, and the victim's transaction is over |
//! | [`mysql`](DatabaseLockKind::MySql) | `GET_LOCK` | refused at once |
//! | [`sqlserver`](DatabaseLockKind::SqlServer) | `sp_getapplock` | looked for every 5 s |
//!
//! # Connections
//!
//! The network of the laboratory loses, doubles and reorders messages, and a connection hides that: a client has one
//! statement on its way at a time and repeats it until the answer comes, as TCP does underneath, and the server knows
//! the copies by their number. When a process dies, its machine [closes](Node::closed_connections) its connections, and
//! the other side hears of it at once; when a machine dies or a link is cut, nobody says anything. Then the server keeps
//! the session for ever, or until [keep-alive](DatabaseLock::keepalive) has asked in vain. In reality the kernel answers
//! for a process that stands still; here the whole machine does, as a virtual one that is being moved.
//!
//! # A pooler
//!
//! In transaction mode a pooler such as PgBouncer gives a client a session of the database for one transaction, and the
//! next one may run in another session. A session-level lock then belongs to whoever comes next
//! ([`transaction_pooler`](DatabaseLock::transaction_pooler)). Here a pool always has a session to give.

mod client;
#[cfg(test)]
mod conformance;
mod disk;
mod lock_manager;
mod message;
mod models;
mod pair;
mod promises;
mod server;
mod state;

pub use client::{DatabaseClient, RepeatStatement};
pub use disk::{DatabaseDisk, DatabaseRole, TableChange, TokenTable};
pub use lock_manager::{Backend, LockManager, ManagedLock, SessionWaiter};
pub use message::{
    ConnectionId, ConnectionRequest, DatabaseMessage, PairMessage, Statement, StatementResult,
    Timeline,
};
pub use state::{DatabaseServer, PairState, SessionTimer};

use locklab_core::family::{CompiledFamily, Draw, DrawnValues, Family, ListedLock};
use locklab_core::model::{ModelConfig, ModelSize};
use locklab_core::prelude::*;
use locklab_core::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The time after which SQL Server drops an unreachable client by default: probes start after 30 s.
const SQL_SERVER_KEEPALIVE: Duration = Duration::from_secs(35);

/// A lock of a database.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct DatabaseLock {
    /// The statement that takes it, and with it the rules.
    #[schemars(skip)]
    pub kind: DatabaseLockKind,
    /// The time that a statement waits for the lock before it fails: `lock_timeout`, or the timeout of `GET_LOCK`; zero
    /// if it only tries, as with `pg_try_advisory_lock` and `NOWAIT`.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days"))]
    pub acquire_timeout: Duration,
    /// The time after which the server gives up a client from which nothing comes, not even answers to its probes
    /// (`tcp_keepalives_idle` and its companions); never if there is none. Linux takes 2 hours 11 minutes by default,
    /// and SQL Server 35 seconds.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "servers"))]
    pub keepalive: Option<Duration>,
    /// The time without a statement after which the server ends a session, and with it its locks:
    /// `idle_session_timeout`, `idle_in_transaction_session_timeout` or `wait_timeout`.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "servers"))]
    pub idle_timeout: Option<Duration>,
    /// The time after which a client stops waiting for a lock statement but keeps its connection.
    /// If the server grants the lock anyway, nothing releases it.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "10ms", "most" = "365days", "read_by" = "clients"))]
    pub client_timeout: Option<Duration>,
    /// True if the client looks at its connection while it holds a lock, and tells the application when that was closed.
    /// Drivers do not by themselves.
    #[schemars(extend("read_by" = "clients"))]
    pub watches_connection: bool,
    /// Whether each grant increments a counter in a table, which is the fencing token. For a row
    /// lock, the counter stands for data that is written in the locking transaction.
    #[schemars(extend("read_by" = "servers"))]
    pub counter: bool,
    /// The pooler in transaction mode through which clients come.
    #[schemars(extend("read_by" = "servers"))]
    pub transaction_pooler: TransactionPooler,
    /// True if the lock ends with its transaction, and not with a statement of its own or the session:
    /// `pg_advisory_xact_lock`, and `@LockOwner = 'Transaction'`.
    pub until_commit: bool,
    /// True if sections that only read take the lock in shared mode: `pg_advisory_lock_shared`, `@LockMode = 'Shared'`.
    /// All stand in one line, so no reader passes a writer that waits.
    pub shared: bool,
    /// The engine that locks the row, and says what a statement that fails takes along.
    pub engine: RowLockEngine,
    /// The second server, which follows the first and takes over when that is silent. Nobody else is asked, as without a
    /// witness: both may give locks while they do not hear each other.
    pub standby: Standby,
    /// The number of nodes of a cluster that keep user-level locks each for itself, as Galera's do; clients are spread over
    /// them.
    #[schemars(range(min = 1, max = 5))]
    pub nodes: u16,
}

/// A pooler that gives a client a session of the database for one transaction.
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
    /// There is none: each client has a session of its own.
    #[default]
    None,
    /// It gives the session that was used last, as PgBouncer does by default.
    LastUsed,
    /// It gives the session that was not used for the longest time (`server_round_robin`).
    RoundRobin,
}

/// The engine of a row lock.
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
    /// A deadlock is looked for after a second, and any statement that fails ends its transaction.
    #[default]
    Postgres,
    /// MySQL's InnoDB: a deadlock is found at once and rolls the transaction back; a statement that has waited for too long
    /// fails alone, and the transaction keeps its other locks (`innodb_rollback_on_timeout`).
    Innodb,
}

/// A second server, to which the first sends what it writes. The locks are in memory and never sent.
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
    /// There is none.
    #[default]
    None,
    /// The primary does not wait for it (`synchronous_commit = local`): what it has not received is lost.
    Asynchronous,
    /// The primary answers when the standby has the change on its disk (`synchronous_standby_names`), and waits for that as
    /// long as it takes, as with Patroni's `synchronous_mode_strict`: while one of the two is away no counter grows.
    Synchronous,
}

/// The statements that take locks of databases.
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

/// The moment at which a database looks for a deadlock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DeadlockCheck {
    /// Before a statement begins to wait.
    AtOnce,
    /// After it has waited for so long.
    After(Duration),
}

impl Default for DatabaseLock {
    fn default() -> Self {
        Self::with(DatabaseLockKind::default())
    }
}

impl DatabaseLock {
    /// Returns the lock that this statement takes, with the usual settings.
    pub fn with(kind: DatabaseLockKind) -> Self {
        Self {
            kind,
            acquire_timeout: Duration::from_secs(10),
            keepalive: (kind == DatabaseLockKind::SqlServer).then_some(SQL_SERVER_KEEPALIVE),
            idle_timeout: None,
            client_timeout: None,
            watches_connection: false,
            counter: kind == DatabaseLockKind::SelectForUpdate,
            transaction_pooler: TransactionPooler::None,
            until_commit: false,
            shared: false,
            engine: RowLockEngine::Postgres,
            standby: Standby::None,
            nodes: 1,
        }
    }

    /// Returns true if the lock ends with a transaction, and not with a statement of its own.
    pub(crate) fn in_transaction(&self) -> bool {
        self.kind == DatabaseLockKind::SelectForUpdate || self.until_commit
    }

    /// Returns true if a statement with this result ends its transaction, and with it all its locks.
    pub(crate) fn rolls_back(&self, result: StatementResult) -> bool {
        let is_victim = result == StatementResult::Deadlocked;
        // Whoever only tries is told so (`SKIP LOCKED`, `pg_try_advisory_xact_lock`), and that is no error.
        let only_tries = self.acquire_timeout.is_zero();
        let has_failed = is_victim || (result == StatementResult::TimedOut && !only_tries);
        match (self.kind, self.engine) {
            (DatabaseLockKind::SelectForUpdate, RowLockEngine::Innodb) => is_victim,
            (DatabaseLockKind::SelectForUpdate | DatabaseLockKind::Postgres, _) => {
                has_failed && self.in_transaction()
            }
            // A return code, and no error: what becomes of the transaction is up to the caller.
            (DatabaseLockKind::SqlServer | DatabaseLockKind::MySql, _) => false,
        }
    }

    /// Returns true if there are two servers, of which one gives locks.
    pub(crate) fn is_pair(&self) -> bool {
        self.standby != Standby::None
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
        let lock = |kind, about| ListedLock { about, usual: DatabaseLock::with(kind) };
        vec![
            lock(
                DatabaseLockKind::Postgres,
                "PostgreSQL's advisory locks, held for as long as a session",
            ),
            lock(
                DatabaseLockKind::SelectForUpdate,
                "a locked row of a database, held until the transaction ends",
            ),
            lock(DatabaseLockKind::MySql, "GET_LOCK of MySQL and MariaDB"),
            lock(DatabaseLockKind::SqlServer, "sp_getapplock of SQL Server, owned by a session"),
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
        match protocol.kind {
            DatabaseLockKind::Postgres => vec!["engine", "nodes"],
            DatabaseLockKind::SelectForUpdate => {
                vec!["until_commit", "shared", "nodes"]
            }
            DatabaseLockKind::MySql => {
                vec!["transaction_pooler", "until_commit", "shared", "engine"]
            }
            DatabaseLockKind::SqlServer => vec!["transaction_pooler", "engine", "nodes"],
        }
    }

    fn settled(protocol: DatabaseLock) -> Result<DatabaseLock, (String, String)> {
        let wrong = |key: &str, why: &str| Err((key.to_owned(), why.to_owned()));
        let innodb = protocol.engine == RowLockEngine::Innodb;
        if protocol.is_pooled() && innodb {
            return wrong("transaction_pooler", "is PostgreSQL's, and InnoDB has none");
        }
        if protocol.is_pooled() && protocol.is_pair() {
            return wrong(
                "standby",
                "is for clients that connect themselves, and not for a pooler",
            );
        }
        if protocol.nodes > 1 && protocol.is_pair() {
            return wrong("standby", "cannot be combined with a cluster of several `nodes`");
        }
        if protocol.shared && (protocol.is_pooled() || protocol.until_commit) {
            return wrong("shared", "is modelled for locks of a client's own session alone");
        }
        if protocol.until_commit && protocol.counter {
            let why = "would go back when the transaction that holds the lock is rolled back, and with `until_commit` there \
                       is no other: the next owner would have the same token";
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

    fn promises(&self) -> Vec<Promise> {
        self.all_promises()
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
