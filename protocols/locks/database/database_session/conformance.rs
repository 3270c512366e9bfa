//! Transcript text for nodes and messages, and the settings that the conformance suite tests.

use super::{
    ConnectionId, ConnectionRequest, DatabaseClient, DatabaseLock, DatabaseMessage, DatabaseServer,
    PairMessage, Standby, Statement, StatementResult, TransactionPooler,
};
use locklab_conformance::{Conformance, or_nothing};
use locklab_contract::contract::Protocol;
use std::fmt;
use std::time::Duration;

impl Conformance for DatabaseLock {
    fn show_server(server: &DatabaseServer) -> String {
        let clients: Vec<String> = server.clients().map(|owner| owner.to_string()).collect();
        let mut parts = vec![format!("connected with {}", or_nothing(clients))];
        parts.extend(server.locks().iter().map(|(id, lock)| {
            let waits: Vec<String> =
                lock.queue.iter().map(|waiter| waiter.owner.to_string()).collect();
            let holders: Vec<String> =
                lock.granted.iter().map(|one| one.owner.to_string()).collect();
            format!("{id} of {}, awaited by {}", or_nothing(holders), or_nothing(waits))
        }));
        parts.join("; ")
    }

    fn show_client(client: &DatabaseClient) -> String {
        let held = client.held().map(|lock| format!("relies on {lock}")).collect();
        let connected = if client.connection().is_some() { "connected" } else { "not connected" };
        format!("{connected}; {}", or_nothing(held))
    }

    fn variants(&self) -> Vec<(String, Self)> {
        let mut all = vec![
            (String::new(), *self),
            (
                ", keepalive = 10s".to_owned(),
                Self { keepalive: Some(Duration::from_secs(10)), ..*self },
            ),
        ];
        if !self.counter {
            all.push((", with a counter".to_owned(), Self { counter: true, ..*self }));
        }
        if ["postgres", "select-for-update"].contains(&self.name()) {
            let transaction_pooler = TransactionPooler::LastUsed;
            all.push((", pooled".to_owned(), Self { transaction_pooler, ..*self }));
        }
        if self.name() == "postgres" {
            let standby = Standby::Asynchronous;
            all.push((", with a standby".to_owned(), Self { standby, counter: true, ..*self }));
            let standby = Standby::Synchronous;
            let with = ", with a synchronous standby".to_owned();
            all.push((with, Self { standby, counter: true, ..*self }));
        }
        all
    }

    fn in_a_small_world(&self) -> Self {
        let (acquire_timeout, keepalive) =
            (Duration::from_secs(2), Some(Duration::from_millis(1_500)));
        Self { acquire_timeout, keepalive, ..*self }
    }
}

impl fmt::Display for ConnectionRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} for {}", self.number, self.owner)
    }
}

impl fmt::Display for ConnectionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.life.0 {
            0 | 1 => write!(f, "{}", self.number),
            life => write!(f, "{}'{life}", self.number),
        }
    }
}

impl fmt::Display for Statement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lock(lock) => write!(f, "lock {lock}"),
            Self::Share(lock) => write!(f, "lock {lock}, shared"),
            Self::Unlock(lock) => write!(f, "unlock {lock}"),
            Self::Commit(_) => f.write_str("commit"),
        }
    }
}

impl fmt::Display for StatementResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Locked(Some(token)) => write!(f, "locked ({token})"),
            Self::Locked(None) => f.write_str("locked"),
            Self::TimedOut => f.write_str("timed out"),
            Self::Deadlocked => f.write_str("deadlock"),
            Self::Unlocked(true) => f.write_str("unlocked"),
            Self::Unlocked(false) => f.write_str("was not locked"),
            Self::Committed => f.write_str("committed"),
        }
    }
}

impl fmt::Display for DatabaseMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Connect(request) => write!(f, "connect {request}"),
            Self::Accepted(request, id) => write!(f, "connection {id} accepted: {request}"),
            Self::Execute(id, statement) => write!(f, "{statement} (connection {id})"),
            Self::Result(id, result) => write!(f, "{result} (connection {id})"),
            Self::Closed(id) => write!(f, "connection {id} is closed"),
            Self::ReadOnly(request) => write!(f, "read only: {request}"),
            Self::Terminate(id) => write!(f, "end connection {id}"),
            Self::Pair(timeline, body) => match body {
                PairMessage::Change(position, None) => {
                    write!(f, "timeline {}: at change {position}", timeline.number)
                }
                PairMessage::Change(position, Some((lock, token))) => {
                    write!(f, "timeline {}, change {position}: {lock} at {token}", timeline.number)
                }
                PairMessage::Received(position) => {
                    write!(f, "timeline {}: has change {position}", timeline.number)
                }
                PairMessage::Behind => write!(f, "timeline {}: needs a copy", timeline.number),
                PairMessage::Copy(position, _) => {
                    write!(f, "timeline {}: a copy up to change {position}", timeline.number)
                }
            },
        }
    }
}
