//! Transcript text for messages.

use super::{TicketLock, TicketMessage, TicketRequest};
use locklab_conformance::Conformance;
use std::fmt;

impl Conformance for TicketLock {}

impl fmt::Display for TicketMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let about = |TicketRequest { owner, serial, lock }: TicketRequest| {
            format!("{lock} by {owner} #{serial}")
        };
        match self {
            Self::Take(request) => write!(f, "take {}", about(*request)),
            Self::Serve(request, token) => write!(f, "serve {} ({token})", about(*request)),
            Self::Return(request) => write!(f, "return {}", about(*request)),
            Self::Abandon(request) => write!(f, "abandon {}", about(*request)),
            Self::Returned(request) => write!(f, "returned {}", about(*request)),
        }
    }
}
