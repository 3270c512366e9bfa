//! Transcript text for nodes and messages.

use super::{Semaphore, SemaphoreClient, SemaphoreMessage};
use crate::common::testing::show_claims;
use locklab_conformance::Conformance;
use std::fmt;
use std::time::Duration;

impl Conformance for Semaphore {
    fn show_client(client: &SemaphoreClient) -> String {
        show_claims(client.claims())
    }
}

impl fmt::Display for SemaphoreMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Take(request, now) => {
                let now = Duration::from_nanos(now.0);
                write!(f, "ZADD {} {now:?} {}, and count", request.lock, request.value)
            }
            Self::Return(request) => write!(f, "ZREM {} {}", request.lock, request.value),
            Self::Reply(reply) => reply.fmt(f),
        }
    }
}
