//! What the clients do before the snapshot from which most cases start.

use super::case::LOCKS;
use super::driver::{Setup, initialise, use_lock, warm_up};
use super::runner::setup;
use crate::Adapter;
use crate::virtual_time::prepared::Preparation;
use locklab_driver::RealError;
use locklab_driver::environment::Environment;
use locklab_driver::line_protocol::AdapterDescription;
use std::sync::Arc;
use std::time::Duration;

/// How often each client uses the lock again if a JVM takes part. Every fork would otherwise
/// interpret and compile the same methods. These uses have no rival, so a library's first wait
/// still happens within a case.
pub(super) const JVM_USES: usize = 25;

#[derive(Clone)]
pub(super) struct WarmUp {
    pub(super) adapter: Arc<Adapter>,
    pub(super) lease: Duration,
    pub(super) clients: usize,
    /// The uses of the lock by each client after its first.
    pub(super) extra_uses: usize,
}

impl WarmUp {
    pub(super) fn setup(&self) -> Setup<'_> {
        setup(&self.adapter, self.lease, LOCKS.map(str::to_owned).into())
    }
}

impl Preparation for WarmUp {
    fn lease(&self) -> Duration {
        self.lease
    }

    fn begin(&self, environment: &mut dyn Environment) -> Result<AdapterDescription, RealError> {
        initialise(environment, &self.setup(), 0, &mut Vec::new())
    }

    fn finish(&self, environment: &mut dyn Environment) -> Result<(), RealError> {
        let setup = self.setup();
        use_lock(environment, &setup, 0)?;
        (1..self.clients).try_for_each(|it| warm_up(environment, &setup, it).map(drop))?;
        for client in (0..self.extra_uses).flat_map(|_| 0..self.clients) {
            if !use_lock(environment, &setup, client)? {
                break;
            }
        }
        Ok(())
    }
}
