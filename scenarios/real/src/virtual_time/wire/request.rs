//! The meaning of a request, in the same terms for every protocol.

mod durations;
mod errors;
mod fields;
mod redis;
mod sql;

pub(crate) use errors::ServerError;
pub(crate) use sql::Prepared;

use super::frame::{Call, Effect, Statement, Status};
use std::time::Duration;

const UNDECODED: &str = "(undecoded)";

/// A table, key, path or queue. A name that ends with `*` stands for all that begin that way.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Access {
    pub(crate) name: String,
    pub(crate) is_write: bool,
}

/// What an empty reply says about a change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum EmptyReply {
    /// The request runs a program, which may have taken another path.
    Unknown,
    Changed,
    Unchanged,
}

/// A use of a lock that belongs to a session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum SessionLock {
    Acquire(String),
    Release(String),
}

/// What a request does to a key that serves as a lock, regardless of its holder.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum KeyUse {
    Take,
    Renew,
    Release,
    Overwrite,
}

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) verb: String,
    /// The statement without its values, or the hash of the script. It is empty if the verb says it all.
    pub(crate) program: String,
    /// A short hash of that, which tells programs apart in the name of a step.
    pub(crate) digest: u16,
    pub(crate) effect: Effect,
    pub(crate) accesses: Vec<Access>,
    /// Whether those are tables, whose names never contain data.
    pub(crate) is_on_tables: bool,
    pub(crate) values: Vec<String>,
    /// Those that select its rows, or name its lock.
    pub(crate) selectors: Vec<String>,
    /// The leases and timeouts that it sets or checks.
    pub(crate) leases: Vec<Duration>,
    /// The longest timeout in its SQL that is too long for a lease, and at most a day.
    pub(crate) long_timeout: Option<Duration>,
    pub(crate) empty_reply: EmptyReply,
    /// Whether it succeeds only if no other client has been faster, as at a lock or a queue.
    pub(crate) is_claim: bool,
    /// Whether it adds something each time that it is sent.
    pub(crate) is_cumulative: bool,
    /// The error with which its server could reject it.
    pub(crate) possible_error: Option<ServerError>,
    pub(crate) is_commit: bool,
    pub(crate) changes_schema: bool,
    pub(crate) lock: Option<SessionLock>,
    /// Its SQL, as it was sent. Secrets are not masked.
    pub(crate) statements: Vec<Statement>,
}

impl Request {
    pub(crate) fn new(verb: &str, effect: Effect) -> Self {
        Self {
            verb: verb.to_owned(),
            program: String::new(),
            digest: 0,
            effect,
            accesses: Vec::new(),
            is_on_tables: false,
            values: Vec::new(),
            selectors: Vec::new(),
            leases: Vec::new(),
            long_timeout: None,
            empty_reply: EmptyReply::Changed,
            is_claim: false,
            is_cumulative: false,
            possible_error: None,
            is_commit: false,
            changes_schema: false,
            lock: None,
            statements: Vec::new(),
        }
    }

    /// `now` is the time since 1970, with which deadlines are compared.
    pub(crate) fn of(call: Call, now: Duration, prepared: &mut Prepared) -> Self {
        let error_of = errors::rule(&call);
        let mut request = match call {
            Call::Sql(dialect, statements) => {
                let request = sql::request(dialect, &statements, now, prepared);
                Self { statements, ..request }
            }
            Call::Redis(words, script) => redis::request(&words, script.as_deref(), now),
            Call::Http { method, target, body, has_idempotency_key } => Self {
                is_cumulative: method == "POST" && !has_idempotency_key,
                ..fields::http(&method, &target, &body, now)
            },
            Call::Command(command) => fields::command(command, now),
            Call::Opaque(values) => Self { values, ..Self::new(UNDECODED, Effect::Change) },
        };
        // A step shows only parts of a name, in which a secret could no longer be recognised.
        for access in &mut request.accesses {
            access.name = crate::secrets::mask_report(&access.name).into_owned();
        }
        let digest = request
            .program
            .bytes()
            .fold(0_u16, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
        Self { digest, possible_error: error_of(&request), ..request }
    }

    /// Its effect, unless the reply shows that it has changed nothing.
    pub(crate) fn effect_given(&self, status: Status) -> Effect {
        let is_void = status == Status::Failed
            || status == Status::Empty && self.empty_reply == EmptyReply::Unchanged;
        if is_void { self.effect.max(Effect::Read) } else { self.effect }
    }

    /// Returns `None` if that depends on a program, or if the request is for no such key.
    pub(crate) fn key_use(&self) -> Option<KeyUse> {
        Some(match &*self.verb {
            _ if self.is_on_tables => return None,
            "SET" | "SETNX" | "add" | "create" | "KV/Txn" if self.is_claim => KeyUse::Take,
            "EXPIRE" | "PEXPIRE" | "EXPIREAT" | "PEXPIREAT" | "touch" => KeyUse::Renew,
            "DEL" | "UNLINK" | "GETDEL" | "delete" | "KV/DeleteRange" => KeyUse::Release,
            "SET" | "SETEX" | "PSETEX" | "GETSET" | "set" | "KV/Put" => KeyUse::Overwrite,
            _ => return None,
        })
    }

    pub(crate) fn is_undecoded(&self) -> bool {
        self.verb == UNDECODED
    }

    /// Adds something that it reads, or writes if it is a change.
    fn add_resource(&mut self, name: String) {
        self.accesses.push(Access { name, is_write: self.effect == Effect::Change });
    }
}
