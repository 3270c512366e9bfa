//! The line protocol between Locklab and an adapter.
//!
//! An adapter is a program that wraps one lock client. It reads requests from standard input and
//! writes responses to standard output, one JSON object per line. This module has the messages of
//! version 1, and [`v2`] has the optional additions. The manual's page "The adapter line protocol"
//! specifies both.
//!
//! ```text
//! > {"id":1,"op":"init","version":1,"client":1,"life":1,"locks":["L1"],"lease_ms":1000,"endpoints":["127.0.0.1:6379"],"options":{}}
//! < {"id":1,"result":"ready","name":"redis-py","version":"8.0.1","leases":true}
//! > {"id":2,"op":"acquire","lock":"L1","wait_ms":2000}
//! < {"id":2,"result":"granted"}
//! > {"id":3,"op":"check","lock":"L1"}
//! < {"id":3,"result":"held"}
//! > {"id":4,"op":"release","lock":"L1"}
//! < {"id":4,"result":"released","outcome":"done"}
//! ```

pub mod v2;

use schemars::{JsonSchema, Schema, schema_for};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The `version` in `init`. The features of [`v2`] are enabled by the adapter's response.
pub const LINE_PROTOCOL: u32 = 1;

/// A request from the host.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AdapterRequest {
    /// The request id, which the response repeats.
    pub id: u64,
    /// The operation.
    #[serde(flatten)]
    pub operation: AdapterOperation,
}

/// An operation that the host requests.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "op", rename_all = "kebab-case")]
pub enum AdapterOperation {
    /// Connects to the servers. Always the first request. Answered with `ready` or `failed`.
    Init(AdapterSettings),
    /// Acquires a lock. Answered with `granted` or `refused`.
    Acquire {
        /// The lock.
        lock: String,
        /// How long to wait while another owner has it, in milliseconds.
        wait_ms: u64,
    },
    /// Checks that the lock is still held, as a careful application would before a write.
    /// Answered with `held`, `lost` or `unknown`.
    Check {
        /// The lock.
        lock: String,
    },
    /// Releases a lock. Answered with `released`.
    Release {
        /// The lock.
        lock: String,
    },
    /// Reads the guarded resource, if the adapter declares one. Answered with `value` or `unknown`.
    Read {
        /// The lock that guards it.
        lock: String,
    },
    /// Writes the guarded resource, if the adapter declares one.
    /// Answered with `written`, `rejected` or `unknown`.
    Write {
        /// The lock that guards it.
        lock: String,
        /// The version that was read. Do not compare it: the write is unconditional.
        based_on: u64,
    },
}

/// The settings of an adapter.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AdapterSettings {
    /// Always 1.
    pub version: u32,
    /// The number of the client, from 1.
    pub client: u32,
    /// Its incarnation: 1, plus one for each crash.
    pub life: u32,
    /// The names of the locks that the host will use.
    pub locks: Vec<String>,
    /// The lease duration or session timeout, in milliseconds.
    pub lease_ms: u64,
    /// The server addresses, as `host:port`.
    pub endpoints: Vec<String>,
    /// Options from `adapter.toml` or the command line.
    pub options: Map<String, Value>,
}

/// A line from an adapter.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum AdapterLine {
    /// The response to a request.
    Answer(AdapterAnswer),
    /// A notification.
    Notice(AdapterMessage),
}

/// The response to a request.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AdapterAnswer {
    /// The request id.
    pub id: u64,
    /// The result.
    #[serde(flatten)]
    pub result: AdapterResult,
}

/// The result of a request.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "result", rename_all = "kebab-case")]
pub enum AdapterResult {
    /// To `init`: the adapter is ready.
    Ready(AdapterDescription),
    /// To `acquire`: the lock is held from now on.
    Granted {
        /// The fencing token of the grant: it must be larger than that of every earlier grant of the lock.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        token: Option<u64>,
        /// How long the holder may rely on the grant, in milliseconds, if the library says so.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        valid_ms: Option<u64>,
    },
    /// To `acquire`: the lock is not held.
    Refused {
        /// True if the acquire certainly took no effect and never will.
        definite: bool,
        /// The error message.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        why: Option<String>,
    },
    /// To `check`: the lock is held.
    Held,
    /// To `check`: the lock is gone.
    Lost,
    /// To `check`, `read` or `write`: the outcome is unknown.
    Unknown {
        /// The error message.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        why: Option<String>,
    },
    /// To `release`: the call has finished.
    Released {
        /// Its effect.
        outcome: ReleaseOutcome,
        /// The error message.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        why: Option<String>,
    },
    /// To `read`: the resource.
    Value {
        /// The number of writes that it has seen.
        version: u64,
    },
    /// To `write`: the write is durable.
    Written {
        /// The number of writes that the resource has seen, with this one.
        version: u64,
    },
    /// To `write`: the resource rejected the write.
    Rejected,
    /// To `init`: the adapter cannot start. To anything else: the adapter is broken, and the run ends.
    Failed {
        /// The error message.
        why: String,
    },
}

/// The effect of a release.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ReleaseOutcome {
    /// The lock was held until now, and is free.
    Done,
    /// The lock was not held any more: the release took no effect.
    Failed,
    /// The lock is free, or will be when its lease ends.
    Unknown,
}

/// An adapter's description of itself.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct AdapterDescription {
    /// The name of the library.
    pub name: String,
    /// The version of the library.
    pub version: String,
    /// True if the lock of an unresponsive client expires.
    #[serde(default)]
    pub leases: bool,
    /// True if grants carry fencing tokens.
    #[serde(default)]
    pub tokens: bool,
    /// True if the library renews its lease in the background.
    #[serde(default)]
    pub renews: bool,
    /// True if a holder may acquire its lock again.
    #[serde(default)]
    pub reentrant: bool,
    /// True if the adapter answers `read` and `write` on its own resource.
    #[serde(default)]
    pub resource: bool,
}

impl AdapterDescription {
    /// The library's name and version. A bare number gets a `v`, so that it does not read as a count.
    pub fn label(&self) -> String {
        let prefix = if self.version.parse::<u64>().is_ok() { "v" } else { "" };
        format!("{} {prefix}{}", self.name, self.version)
    }
}

/// A notification from an adapter.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AdapterMessage {
    /// The event.
    pub event: AdapterEvent,
    /// The lock.
    pub lock: String,
}

/// An event that an adapter's library reports.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AdapterEvent {
    /// The lock is gone.
    Lost,
    /// The library cannot tell whether the lock is still held.
    Suspect,
}

/// Any line of the protocol, for the JSON Schema.
#[derive(JsonSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "only its schema is used")]
enum Line {
    /// From the host.
    Request(AdapterRequest),
    /// From the adapter.
    Answer(AdapterLine),
}

/// The JSON Schema of a version 1 line, from either side.
pub fn schema() -> Schema {
    schema_for!(Line)
}

/// Why a line from an adapter is invalid.
#[derive(Debug, thiserror::Error)]
pub enum LineError {
    /// It is not JSON.
    #[error("it is not JSON")]
    NotJson,
    /// It is JSON, but not an object.
    #[error("it is not a JSON object")]
    NotObject,
    /// It is neither a response nor an event.
    #[error("it has neither the `id` of a request nor an `event`")]
    NoIdOrEvent,
    /// A field is missing or invalid.
    #[error(transparent)]
    Field(#[from] serde_json::Error),
    /// Its `holder` is not a number.
    #[error("`holder`: {0}")]
    Holder(serde_json::Error),
    /// It declares this many permits, which is over the limit.
    #[error("`permits` is {0}; the maximum is {max}", max = v2::MAX_PERMITS)]
    TooManyPermits(u32),
    /// It declares both a semaphore and a read-write lock.
    #[error("a lock cannot have both `permits` and `modes`")]
    PermitsAndModes,
}

impl AdapterLine {
    /// Reads a line.
    ///
    /// # Errors
    ///
    /// Returns why the line is invalid.
    #[cfg(test)]
    pub(crate) fn read(line: &str) -> Result<Self, LineError> {
        Self::from_json(&parse(line)?)
    }

    fn from_json(value: &Value) -> Result<Self, LineError> {
        let fields = value.as_object().ok_or(LineError::NotObject)?;
        // The variants are tried separately, because an untagged enum has no useful errors.
        if fields.contains_key("event") {
            let notice = AdapterMessage::deserialize(value)?;
            return Ok(Self::Notice(notice));
        }
        if !fields.contains_key("id") {
            return Err(LineError::NoIdOrEvent);
        }
        let answer = AdapterAnswer::deserialize(value)?;
        Ok(Self::Answer(answer))
    }
}

fn parse(line: &str) -> Result<Value, LineError> {
    serde_json::from_str(line).map_err(|_| LineError::NotJson)
}

impl AdapterOperation {
    /// Its `op`.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Init(_) => "init",
            Self::Acquire { .. } => "acquire",
            Self::Check { .. } => "check",
            Self::Release { .. } => "release",
            Self::Read { .. } => "read",
            Self::Write { .. } => "write",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_documented_dialogue_parses() {
        let text = include_str!("line_protocol.rs");
        let lines = text.lines().take_while(|line| line.starts_with("//!"));
        let mut answers = 0;
        for line in lines {
            if let Some(asked) = line.strip_prefix("//! > ") {
                serde_json::from_str::<AdapterRequest>(asked).expect("a request");
            } else if let Some(said) = line.strip_prefix("//! < ") {
                AdapterLine::read(said).expect("an answer");
                answers += 1;
            }
        }
        assert_eq!(answers, 4);
    }

    #[test]
    fn an_invalid_line_is_explained() {
        let wrong = |line| AdapterLine::read(line).expect_err("it is wrong").to_string();
        assert_eq!(wrong("ready!"), "it is not JSON");
        assert_eq!(wrong("[1]"), "it is not a JSON object");
        assert!(wrong("{\"result\":\"held\"}").contains("`id`"));
        assert!(wrong("{\"id\":1,\"result\":\"mine\"}").contains("unknown variant `mine`"));
        assert!(wrong("{\"event\":\"gone\",\"lock\":\"L1\"}").contains("unknown variant `gone`"));
        assert!(wrong("{\"id\":1,\"result\":\"refused\"}").contains("missing field `definite`"));
    }
}
