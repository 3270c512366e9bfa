//! `library-runs`: the hash and the cost of each run of a real library in virtual time.

use clap::Args;
use locklab_cli::output;
use locklab_real as real;
use locklab_real::{Site, VirtualLibrary};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search;
use locklab_sim::Recording;
use std::path::PathBuf;
use std::time::Instant;

/// Runs a library with one seed after another.
#[derive(Args, Debug)]
pub struct LibraryRuns {
    /// Adapter and server configuration
    #[arg(value_name = "ADAPTER@SERVER")]
    library: String,
    /// Number of seeds
    seeds: u64,
    /// Scenario file [default: a random scenario for each seed]
    scenario: Option<PathBuf>,
}

impl LibraryRuns {
    #[expect(clippy::disallowed_methods, reason = "it reports how long runs take")]
    pub(super) fn run(&self) -> Result<(), Box<dyn std::error::Error>> {
        let (adapter, recipe) = self
            .library
            .split_once('@')
            .ok_or("expected ADAPTER@SERVER, such as `redis-py@redis`")?;
        let (adapter, recipe) = (real::adapter(adapter)?, real::recipe(recipe)?);
        let site = Site::new(&std::env::current_exe()?)?;
        let library = VirtualLibrary::open(site, adapter, recipe, |problem| {
            output::tell(&format!("warning: {problem}"))
        })?;
        // Each seed runs once, so that its time is that of one run. Callers compare the hashes.
        let registry = library.without_repetition().add_to(Registry::empty());
        let entry = &registry.entries()[0];
        let fixed =
            self.scenario.as_ref().map(|it| Scenario::load(it, &registry.known())).transpose()?;

        for seed in 1..=self.seeds {
            let mut scenario = fixed.clone().unwrap_or_else(|| search::draw(entry, seed));
            let lock = entry.build(&scenario);
            scenario.faults.retain(|fault| lock.unsupported_fault(fault).is_none());
            let start = Instant::now();
            let hash = lock.run(&scenario, seed, Recording::Nothing).hash;
            let millis = start.elapsed().as_millis();
            let status = std::fs::read_to_string("/proc/self/status")?;
            let resident = status.split_whitespace().skip_while(|word| *word != "VmRSS:").nth(1);
            let faults = scenario.faults.len();
            output::print(&format!(
                "{seed} {faults} {hash:016x} {millis} {}\n",
                resident.unwrap_or("0")
            ));
        }
        Ok(())
    }
}
