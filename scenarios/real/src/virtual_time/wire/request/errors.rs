//! The error with which a server can reject a request in production, without carrying it out.
//!
//! An error that a server never gives would cause false alarms. So nothing that only manages a
//! connection, a subscription or a transaction gets one.

use super::{Request, redis, sql};
use crate::virtual_time::wire::frame::{Call, Dialect, Effect};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ServerError {
    /// PostgreSQL can cancel any statement. That aborts its transaction.
    StatementTimeout,
    /// MySQL has waited too long for a row or a table. It rolls back only the statement.
    LockWaitTimeout,
    /// `KILL QUERY` has ended a statement of MySQL, with the same effect.
    Interrupted,
    /// Redis has reached its `maxmemory`.
    OutOfMemory,
    /// Redis is running another client's slow script.
    Busy,
    /// HTTP 503.
    Unavailable,
}

/// The commands with the flag `denyoom`. A full Redis still reads and deletes.
const NEED_MEMORY: &str = "APPEND BITFIELD BITOP BLMOVE BRPOPLPUSH COPY DECR DECRBY GEOADD GEORADIUS \
    GEORADIUSBYMEMBER GEOSEARCHSTORE GETSET HINCRBY HINCRBYFLOAT HMSET HSET HSETNX INCR INCRBY \
    INCRBYFLOAT LINSERT LMOVE LPUSH LPUSHX LSET MSET MSETNX PFADD PFDEBUG PFMERGE PSETEX RESTORE \
    RESTORE-ASKING RPOPLPUSH RPUSH RPUSHX SADD SDIFFSTORE SET SETBIT SETEX SETNX SETRANGE SINTERSTORE \
    SORT SUNIONSTORE XADD XSETID ZADD ZDIFFSTORE ZINCRBY ZINTERSTORE ZRANGESTORE ZUNIONSTORE";

/// Other statements of MySQL, such as changes of the schema, may commit before they fail.
const DATA_STATEMENTS: [&str; 7] =
    ["SELECT", "WITH", "INSERT", "UPDATE", "DELETE", "REPLACE", "CALL"];

/// The function that chooses the error, once the call has been interpreted.
pub(super) fn rule(call: &Call) -> fn(&Request) -> Option<ServerError> {
    match call {
        Call::Sql(Dialect::Postgres, _) => of_postgres,
        Call::Sql(Dialect::MySql, _) => of_mysql,
        Call::Redis(..) => of_redis,
        Call::Http { .. } => |_| Some(ServerError::Unavailable),
        Call::Command(_) | Call::Opaque(_) => |_| None,
    }
}

fn of_postgres(request: &Request) -> Option<ServerError> {
    // A statement that is not understood has no program.
    let is_work = request.effect != Effect::Chatter && !request.program.is_empty();
    (is_work && request.verb != "LISTEN").then_some(ServerError::StatementTimeout)
}

fn of_mysql(request: &Request) -> Option<ServerError> {
    (!request.accesses.is_empty() && DATA_STATEMENTS.contains(&&*request.verb)).then_some(())?;
    let locks_rows = match &*request.verb {
        "SELECT" | "WITH" => {
            request.is_claim && request.accesses.iter().all(|it| it.name != sql::LOCK)
        }
        _ => true,
    };
    Some(if locks_rows { ServerError::LockWaitTimeout } else { ServerError::Interrupted })
}

fn of_redis(request: &Request) -> Option<ServerError> {
    match &*request.verb {
        // These manage a connection, and a Sentinel is never busy.
        verb if request.effect == Effect::Chatter || !redis::is_known(verb) => None,
        verb if verb == "WATCH" || verb.ends_with("SUBSCRIBE") => None,
        verb if NEED_MEMORY.split(' ').any(|it| it == verb) => Some(ServerError::OutOfMemory),
        _ => Some(ServerError::Busy),
    }
}
