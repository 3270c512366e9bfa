//! Transcript text for messages.

use super::{PeerMessage, RicartAgrawala};
use locklab_conformance::Conformance;
use std::fmt;

impl Conformance for RicartAgrawala {}

impl fmt::Display for PeerMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(lock, timestamp) => write!(f, "request {lock} at {timestamp}"),
            Self::Agree(lock, timestamp) => write!(f, "agree {lock} at {timestamp}"),
        }
    }
}
