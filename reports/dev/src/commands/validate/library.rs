//! Runs the real side of a pair in virtual time.

use crate::validation::{Case, Observed, Record};
use locklab_cli::output;
use locklab_limits::limits::measured::{Measurement, NotTested};
use locklab_limits::validation::Pair;
use locklab_real as real;
use locklab_real::{Site, VirtualLibrary};
use locklab_scenarios::registry::Registry;
use std::error::Error;

/// A library whose servers have started once.
pub(super) struct Library {
    /// Contains only this library.
    registry: Registry,
    library: String,
    server: String,
    /// The number of servers, without those behind them, such as the etcd of an API server.
    servers: usize,
}

impl Library {
    pub(super) fn open(pair: &Pair) -> Result<Self, Box<dyn Error>> {
        VirtualLibrary::check_platform()?;
        let mut adapter = real::adapter(&pair.adapter)?;
        let recipe = real::recipe(&pair.server)?;
        adapter.about.options.extend(pair.options.clone());
        let servers = recipe.processes.iter().filter(|it| it.serves).map(|it| it.count).sum();
        let site = Site::new(&std::env::current_exe()?)?;
        let warn = |problem: &str| output::tell(&format!("warning: {problem}"));
        let opened = VirtualLibrary::open(site, adapter, recipe, warn)?;
        let opened = opened.without_repetition();
        let (library, server) = opened.versions();
        Ok(Self { registry: opened.add_to(Registry::empty()), library, server, servers })
    }

    /// Searches the library's limits.
    pub(super) fn measure(
        &self,
        pair: &Pair,
        progress: impl Fn(&str),
    ) -> Result<Measurement, NotTested> {
        let versions = [self.library.clone(), self.server.clone()];
        Measurement::of(pair, &self.registry.entries()[0], versions, self.servers, progress)
    }

    pub(super) fn run(&self, pair: &Pair, case: &Case, seed: u64) -> Record {
        let scenario = case.scenario(pair);
        let lock = self.registry.entries()[0].build(&scenario);
        Record {
            scenario: case.name.clone(),
            seed,
            key: case.key(pair),
            library: self.library.clone(),
            server: self.server.clone(),
            observed: Observed::run(&*lock, case, &scenario, seed),
        }
    }
}
