//! Version 2 of the line protocol: modes, permits, extension, cancellation and concurrent calls.
//!
//! Each addition is optional. The host uses only those that an adapter declares in `ready`, so a
//! version 1 adapter is a version 2 adapter without [`Features`].

use super::{AdapterDescription, AdapterLine, AdapterOperation, AdapterResult, LineError, parse};
use crate::declaration::Declaration;
use schemars::{JsonSchema, Schema, schema_for};
use serde::{Deserialize, Serialize};

/// The largest number of permits that a semaphore may declare.
pub(crate) const MAX_PERMITS: u32 = 3;

/// The optional fields of `ready`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Features {
    /// The adapter sends `lost` when its library detects that a lock is gone.
    pub notifies: bool,
    /// Waiters are granted the lock in the order of their requests.
    pub fair: bool,
    /// The lock has read and write modes.
    pub modes: bool,
    /// The lock is a semaphore with this many permits. 0 and 1 mean an exclusive lock.
    pub permits: u32,
    /// The adapter answers `extend`.
    pub extends: bool,
    /// The adapter accepts `cancel`.
    pub cancels: bool,
    /// Several holders in the process may have calls pending at the same time.
    pub concurrent: bool,
    /// Holders in the process may share one lock object.
    pub shared_objects: bool,
}

impl Features {
    /// Combines these features with the version 1 fields of `ready`.
    pub fn declaration(self, description: &AdapterDescription) -> Declaration {
        let AdapterDescription { leases, renews, tokens, reentrant, .. } = *description;
        let Self { notifies, fair, .. } = self;
        Declaration { leases, renews, tokens, reentrant, notifies, fair, ..Declaration::default() }
    }
}

/// A request from the host.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Request {
    /// The request id. For `cancel`, the id of the pending request.
    pub id: u64,
    /// The operation.
    #[serde(flatten)]
    pub operation: Operation,
    /// With `concurrent`: the thread or task that makes the call, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holder: Option<u32>,
    /// With `modes`: the mode of the lock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<Mode>,
    /// With `shared_objects`: whether the call uses the process's shared lock object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared: Option<bool>,
}

impl Request {
    /// A request without the optional fields.
    pub fn new(id: u64, operation: Operation) -> Self {
        Self { id, operation, holder: None, mode: None, shared: None }
    }
}

/// Further optional fields of a call on a lock.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, JsonSchema)]
pub struct Details {
    /// With `several_names` in `adapter.toml`: the locks that are held together with `lock`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    also: Vec<String>,
    /// In `release`: the critical section ends by raising an error.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    raises: bool,
}

impl Details {
    /// The fields `also` and `raises`.
    pub fn new(also: Vec<String>, raises: bool) -> Self {
        Self { also, raises }
    }

    /// A request with these fields.
    pub fn added_to(&self, request: &Request) -> impl Serialize + use<> {
        DetailedRequest { request: request.clone(), details: self.clone() }
    }
}

#[derive(Serialize, JsonSchema)]
struct DetailedRequest {
    #[serde(flatten)]
    request: Request,
    #[serde(flatten)]
    details: Details,
}

/// An operation of either version.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "op", rename_all = "kebab-case")]
pub enum Operation {
    /// Resets the lease to its full duration. Answered with `held`, `lost` or `unknown`.
    Extend {
        /// The lock.
        lock: String,
    },
    /// Cancels a pending `acquire` or `release`. It has no response of its own.
    Cancel,
    /// An operation of version 1.
    #[serde(untagged)]
    Base(AdapterOperation),
}

/// The mode of a read-write lock.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    /// Shared with other readers.
    Read,
    /// Exclusive.
    #[default]
    Write,
}

/// A line from an adapter.
#[derive(Clone, PartialEq, Debug)]
pub struct Line {
    /// Its meaning in version 1, where a cancelled call has an unknown outcome.
    pub base: AdapterLine,
    /// The features, if the line is `ready`.
    pub features: Option<Features>,
    /// The holder that an event concerns. Without one, it concerns all holders of the lock.
    pub holder: Option<u32>,
    /// True if the result is `cancelled`.
    pub is_cancelled: bool,
}

impl Line {
    /// Parses a line.
    ///
    /// # Errors
    ///
    /// Returns why the line is invalid.
    pub fn read(line: &str) -> Result<Self, LineError> {
        let mut value = parse(line)?;
        let is_cancelled = value["result"] == "cancelled";
        if is_cancelled {
            value["result"] = "unknown".into();
        }
        let base = AdapterLine::from_json(&value)?;
        let is_ready = matches!(&base, AdapterLine::Answer(it) if matches!(it.result, AdapterResult::Ready(_)));
        let features = is_ready.then(|| Features::deserialize(&value)).transpose()?;
        match features {
            Some(Features { permits, .. }) if permits > MAX_PERMITS => {
                return Err(LineError::TooManyPermits(permits));
            }
            Some(Features { permits: 2.., modes: true, .. }) => {
                return Err(LineError::PermitsAndModes);
            }
            _ => {}
        }
        let holder = Option::deserialize(&value["holder"]).map_err(LineError::Holder)?;
        Ok(Self { base, features, holder, is_cancelled })
    }
}

impl From<Line> for AdapterLine {
    fn from(line: Line) -> Self {
        line.base
    }
}

/// Any line of the protocol.
#[derive(JsonSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "only its schema is used")]
enum AnyLine {
    /// From the host.
    Request(Request),
    /// From the host, in `locklab test`.
    DetailedRequest(DetailedRequest),
    /// From the adapter.
    Response {
        #[serde(flatten)]
        line: AdapterLine,
        #[serde(flatten)]
        features: Features,
        /// In an event: the holder that it concerns.
        holder: Option<u32>,
    },
    /// From the adapter: the response to a call that was cancelled.
    Cancelled {
        /// The request id.
        id: u64,
        #[schemars(extend("const" = "cancelled"))]
        result: String,
    },
}

/// The JSON Schema of a line, from either side.
pub fn schema() -> Schema {
    schema_for!(AnyLine)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_round_trip() {
        for line in [
            r#"{"id":2,"op":"acquire","lock":"L1","wait_ms":5,"holder":2,"mode":"read"}"#,
            r#"{"id":3,"op":"extend","lock":"L1"}"#,
            r#"{"id":3,"op":"cancel"}"#,
        ] {
            let request: Request = serde_json::from_str(line).unwrap();
            assert_eq!(serde_json::to_string(&request).unwrap(), line);
        }
    }

    #[test]
    fn features_are_read_and_validated() {
        let ready = |fields: &str| {
            Line::read(&format!(r#"{{"id":1,"result":"ready","name":"a","version":"1"{fields}}}"#))
        };
        assert_eq!(ready("").unwrap().features, Some(Features::default()));
        assert!(ready(r#","modes":true"#).unwrap().features.unwrap().modes);
        assert!(ready(r#","permits":9"#).unwrap_err().to_string().contains("the maximum is 3"));
        assert!(ready(r#","fair":1"#).unwrap_err().to_string().contains("expected a boolean"));
        assert!(Line::read(r#"{"id":1,"result":"cancelled"}"#).unwrap().is_cancelled);
        assert!(Line::read("7").unwrap_err().to_string().contains("not a JSON object"));
    }
}
