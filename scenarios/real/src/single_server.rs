//! A built-in server configuration that runs without clients, proxy faults or a scenario.

use crate::proxy::Proxy;
use crate::servers::Servers;
use crate::{Site, shipped};
use locklab_contract::id::{NodeId, ServerId};
use locklab_driver::RealError;
use std::io;
use std::sync::Arc;

/// A running server configuration.
#[derive(Debug)]
pub struct SingleServer(Servers);

impl SingleServer {
    /// Starts the configuration of this name. With `sets_clock`, its wall clock can be stopped.
    pub fn start(site: &Site, name: &str, sets_clock: bool) -> Result<Self, RealError> {
        let failed = |how: String| RealError::Server { name: name.to_owned(), how };
        let recipe = shipped::recipe(name).map_err(|why| failed(why.to_string()))?;
        if let Some(why) = recipe.why_not() {
            return Err(failed(format!("cannot be used: {why}")));
        }
        let slots = (0..recipe.each().count()).map(|slot| ServerId::at(slot).into());
        let nodes = Vec::from_iter(slots.chain([NodeId::Storage]));
        let proxy = Proxy::start(&nodes, 1).map_err(RealError::io("start a proxy"))?;
        let folders = site.folders(site.path("kits"), sets_clock)?;
        let servers = Servers::start(&recipe, &folders, &Arc::new(proxy))?;
        if sets_clock && servers.all[0].clock.is_none() {
            let why = "there is no C compiler, or this is not Linux";
            return Err(failed(format!("has a clock that cannot be set: {why}")));
        }
        Ok(Self(servers))
    }

    /// The name of its configuration.
    pub fn name(&self) -> &str {
        &self.0.recipe.name
    }

    /// The main port of its first process.
    pub fn port(&self) -> Result<u16, RealError> {
        self.0.port(0).map_err(RealError::io("find a port"))
    }

    /// Stops its wall clock at this time, in nanoseconds since 1970.
    pub fn stop_clock_at(&mut self, nanos: i64) -> io::Result<()> {
        self.0.all[0].clock.as_mut().ok_or(io::ErrorKind::Unsupported)?.stand_at(nanos)
    }

    /// Stops its processes.
    pub fn end(self) {
        self.0.end();
    }
}
