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

/// Limits on the state of a server. A step that exceeds them is pruned and counted.
#[derive(Clone)]
pub struct StateConstraint<P: Protocol> {
    /// A description of the limits, for reports.
    pub about: String,
    /// Returns true if a server is still within the limits.
    pub within: ServerPredicate<P>,
    /// Returns true if a timer can fire. Other timers are ignored.
    pub fires: TimerPredicate<P>,
}

impl<P: Protocol> fmt::Debug for StateConstraint<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("StateConstraint").field(&self.about).finish()
    }
}

/// A condition on all servers.
pub type LandmarkPredicate<P> = Arc<dyn Fn(Servers<'_, P>) -> bool + Send + Sync>;

/// A server state that a search must reach. It either is of interest itself, like blocking in
/// two-phase commit, which no safety guarantee covers, or shows that the search is not vacuous.
#[derive(Clone)]
pub struct Landmark<P: Protocol> {
    /// A short description of the state.
    pub name: &'static str,
    /// Returns true if the servers are in this state.
    pub is_here: LandmarkPredicate<P>,
}

impl<P: Protocol> Landmark<P> {
    /// Creates a landmark from its description and its condition.
    pub fn new(
        name: &'static str,
        is_here: impl Fn(Servers<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { name, is_here: Arc::new(is_here) }
    }
}

impl<P: Protocol> fmt::Debug for Landmark<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Landmark").field(&self.name).finish()
    }
}
