//! The line protocol: what Locklab and an adapter say to each other.
//!
//! An adapter is a program that owns one lock client. It reads requests on its standard input and
//! writes answers on its standard output, one JSON object a line. Everything else that it has to say
//! belongs on its standard error.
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
//!
//! Rules:
//!
//! - The host asks one thing at a time, and the adapter answers each request once, with its `id`.
//! - All times are milliseconds.
//! - An adapter may say `{"event":"lost","lock":"L1"}` at any time while it holds a lock: its library told
//!   it that the lock is gone. `suspect` says that it cannot tell at the moment.
//! - After `lost`, and after a `check` that did not answer `held`, the host still sends a `release`, so
//!   that the library can let go. What it answers then does not matter.
//! - When its standard input ends, the adapter ends.
//! - `written` says that a write to a resource of the adapter's own is durable, so it comes after the commit.
//!
//! # Unknown outcomes
//!
//! A request that timed out, or a connection that broke, says nothing of what the server did. So:
//!
//! | the library | the adapter answers | what it means |
//! | --- | --- | --- |
//! | says that another owner has the lock, after the whole wait | `refused`, `definite: true` | the acquire took no effect and never will |
//! | gives up an acquire for any other reason | `refused`, `definite: false` | the lock may be held in this client's name until its lease ends |
//! | says that the lock was released | `released`, `done` | it was held until now, and is free |
//! | says that the lock was not held any more | `released`, `failed` | the release took no effect |
//! | fails to release for any other reason | `released`, `unknown` | the lock is free, or will be when its lease ends |
//! | cannot tell whether a `read` or `write` was done | `unknown` | a read is asked again, a write is not; the next version tells |
//! | cannot find out whether it holds the lock | `unknown` to a `check` | the application does not write |

use schemars::{JsonSchema, Schema, schema_for};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The version of the line protocol.
pub const LINE_PROTOCOL: u32 = 1;

/// A request of the host.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AdapterRequest {
    /// The number of the request, which its answer has too.
    pub id: u64,
    /// The operation.
    #[serde(flatten)]
    pub operation: AdapterOperation,
}

/// An operation that a host asks of an adapter.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "op", rename_all = "kebab-case")]
pub enum AdapterOperation {
    /// Get ready; always the first request. Answered with `ready` or `failed`.
    Init(AdapterSettings),
    /// Take a lock. Answered with `granted` or `refused`.
    Acquire {
        /// The lock.
        lock: String,
        /// How long to wait while another owner has it, in milliseconds.
        wait_ms: u64,
    },
    /// Find out whether the lock is still held, in the way in which a careful user of the library would
    /// just before a write. Answered with `held`, `lost` or `unknown`.
    Check {
        /// The lock.
        lock: String,
    },
    /// Give a lock back. Answered with `released`.
    Release {
        /// The lock.
        lock: String,
    },
    /// Read the guarded resource; only asked if the adapter said that it has one. Answered with `value`, or
    /// with `unknown`.
    Read {
        /// The lock that guards it.
        lock: String,
    },
    /// Replace the guarded resource by what was computed from a version of it; only asked if the
    /// adapter said that it has one. Answered with `written`, `rejected` or `unknown`.
    Write {
        /// The lock that guards it.
        lock: String,
        /// The version that was read. It is not to be compared: this is a plain write.
        based_on: u64,
    },
}

/// The settings of an adapter.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AdapterSettings {
    /// The version of the line protocol that the host speaks.
    pub version: u32,
    /// The number of the client, from 1.
    pub client: u32,
    /// The number of its life: 1, and one more after each crash.
    pub life: u32,
    /// The names of the locks that it will be asked for.
    pub locks: Vec<String>,
    /// How long a lease is to last, in milliseconds.
    pub lease_ms: u64,
    /// Where the servers are, as `host:port`.
    pub endpoints: Vec<String>,
    /// Options of this adapter alone, from its `adapter.toml` or the command line.
    pub options: Map<String, Value>,
}

/// A line of an adapter.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum AdapterLine {
    /// The answer to a request.
    Answer(AdapterAnswer),
    /// Something that nobody asked for.
    Notice(AdapterMessage),
}

/// The answer to a request.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AdapterAnswer {
    /// The number of the request.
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
        /// The reason, for people.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        why: Option<String>,
    },
    /// To `check`: the lock is held.
    Held,
    /// To `check`: the lock is gone.
    Lost,
    /// To `check`, `read` or `write`: nobody can tell at the moment.
    Unknown {
        /// The reason, for people.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        why: Option<String>,
    },
    /// To `release`: it is over.
    Released {
        /// The effect that it had.
        outcome: ReleaseOutcome,
        /// The reason, for people.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        why: Option<String>,
    },
    /// To `read`: the resource.
    Value {
        /// The number of writes that it has seen.
        version: u64,
    },
    /// To `write`: it is done.
    Written {
        /// The number of writes that the resource has seen, with this one.
        version: u64,
    },
    /// To `write`: the resource refused it.
    Rejected,
    /// To `init`: the adapter cannot begin. To anything else: the adapter is broken, and the run ends.
    Failed {
        /// The reason, for people.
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
    /// True if the lock of a client that is gone comes free after a time.
    #[serde(default)]
    pub leases: bool,
    /// True if grants carry fencing tokens.
    #[serde(default)]
    pub tokens: bool,
    /// True if the library renews its lease by itself.
    #[serde(default)]
    pub renews: bool,
    /// True if a holder may take its lock again.
    #[serde(default)]
    pub reentrant: bool,
    /// True if the adapter answers `read` and `write` on a resource of its own.
    #[serde(default)]
    pub resource: bool,
}

/// Something that an adapter says without being asked.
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

/// Any line of the dialogue, for the JSON Schema.
#[derive(JsonSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "it is a schema and no value")]
enum Line {
    /// From the host.
    Request(AdapterRequest),
    /// From the adapter.
    Answer(AdapterLine),
}

/// The JSON Schema of a line, of either side.
pub fn schema() -> Schema {
    schema_for!(Line)
}

impl AdapterLine {
    /// Reads a line.
    ///
    /// # Errors
    ///
    /// A sentence that says what is wrong with it.
    pub fn read(line: &str) -> Result<Self, String> {
        let value: Value = serde_json::from_str(line).map_err(|_| "it is no JSON".to_owned())?;
        let Some(fields) = value.as_object() else { return Err("it is no JSON object".to_owned()) };
        // One after the other: an untagged enum does not say what is wrong.
        if fields.contains_key("event") {
            let notice = AdapterMessage::deserialize(&value).map_err(|error| error.to_string())?;
            return Ok(Self::Notice(notice));
        }
        if !fields.contains_key("id") {
            return Err("it has neither the `id` of a request nor an `event`".to_owned());
        }
        let answer = AdapterAnswer::deserialize(&value).map_err(|error| error.to_string())?;
        Ok(Self::Answer(answer))
    }
}

impl AdapterOperation {
    /// Its name.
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
    fn the_dialogue_of_the_documentation_is_understood() {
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
    fn what_is_no_line_of_the_protocol_is_said_in_words() {
        let wrong = |line| AdapterLine::read(line).expect_err("it is wrong");
        assert_eq!(wrong("ready!"), "it is no JSON");
        assert_eq!(wrong("[1]"), "it is no JSON object");
        assert!(wrong("{\"result\":\"held\"}").contains("`id`"));
        assert!(wrong("{\"id\":1,\"result\":\"mine\"}").contains("unknown variant `mine`"));
        assert!(wrong("{\"event\":\"gone\",\"lock\":\"L1\"}").contains("unknown variant `gone`"));
        assert!(wrong("{\"id\":1,\"result\":\"refused\"}").contains("missing field `definite`"));
    }
}
