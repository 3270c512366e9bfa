//! A PostgreSQL advisory lock, in which each holder has its own session.
//!
//! On a shared session, a cancelled acquire would leave the lock held, and the server would grant it
//! to every task at once.

use tokio::task::JoinSet;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Config, Error, NoTls};

/// A held lock. Dropping it closes the session, which releases the lock.
pub struct Guard {
    name: String,
    session: Client,
    _connection: JoinSet<Result<(), Error>>,
}

/// Waits for a lock. The future may be dropped.
pub async fn lock(config: &Config, name: &str) -> Result<Guard, Error> {
    let (session, connection) = config.connect(NoTls).await?;
    let mut task = JoinSet::new();
    task.spawn(connection);
    let query = "SELECT pg_advisory_lock(hashtextextended($1, 0))";
    session.query_typed(query, &[(&name, Type::TEXT)]).await?;
    Ok(Guard { name: name.to_owned(), session, _connection: task })
}

impl Guard {
    /// Succeeds if the session, and so the lock, is still alive.
    pub async fn check(&self) -> Result<(), Error> {
        self.session.batch_execute("SELECT 1").await
    }

    /// Releases the lock, and returns whether it was held until now.
    pub async fn unlock(self) -> Result<bool, Error> {
        let query = "SELECT pg_advisory_unlock(hashtextextended($1, 0))";
        self.session.query_typed_one(query, &[(&self.name, Type::TEXT)]).await?.try_get(0)
    }
}
