//! Protocol-specific constraints on server state.

use crate::contract::{Protocol, Servers};
use crate::id::ServerId;
use crate::system::TimerOf;
use std::fmt;
use std::sync::Arc;

/// A condition on the state of one server.
pub type ServerPredicate<P> = Arc<dyn Fn(ServerId, &<P as Protocol>::Server) -> bool + Send + Sync>;

/// A condition on a timer.
pub type TimerPredicate<P> = Arc<dyn Fn(&TimerOf<P>) -> bool + Send + Sync>;

/// The limits of a server. A step that goes beyond them is cut, and counted as such.
#[derive(Clone)]
pub struct StateConstraint<P: Protocol> {
    /// The limits in words, for reports.
    pub about: String,
    /// Returns true if a server is still within the limits.
    pub within: ServerPredicate<P>,
    /// Returns true if a timer fires at all; others are never looked at.
    pub fires: TimerPredicate<P>,
}

impl<P: Protocol> fmt::Debug for StateConstraint<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("StateConstraint").field(&self.about).finish()
    }
}

/// A condition on all servers.
pub type LandmarkPredicate<P> = Arc<dyn Fn(Servers<'_, P>) -> bool + Send + Sync>;

/// A state of the servers that a search must find, for its own sake (blocking is a fault of
/// two-phase commit that no guarantee of safety names) or to show that it has looked at something.
#[derive(Clone)]
pub struct Landmark<P: Protocol> {
    /// The state in a few words.
    pub name: &'static str,
    /// Returns true if the servers are in this state.
    pub is_here: LandmarkPredicate<P>,
}

impl<P: Protocol> fmt::Debug for Landmark<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Landmark").field(&self.name).finish()
    }
}
