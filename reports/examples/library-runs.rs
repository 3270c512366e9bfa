//! Runs a real library in virtual time through the Rust API, and prints one line per seed: the
//! seed, the number of faults, the trace hash, the milliseconds taken, and the resident KiB of this
//! process.
//!
//! ```sh
//! cargo run --example library-runs -- redis-py@redis 50            # random scenarios
//! cargo run --example library-runs -- redis-py@redis 50 my.toml    # one scenario file
//! ```

#[cfg(unix)]
#[expect(clippy::disallowed_methods, reason = "it reports how long runs take")]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    use locklab::Registry;
    use locklab::scenarios::real::{self, Site, VirtualLibrary};
    use locklab::scenarios::scenario::Scenario;
    use locklab::scenarios::{live, search};
    use locklab::sim::Recording;
    use std::path::Path;
    use std::time::Instant;

    const USAGE: &str = "usage: library-runs ADAPTER@RECIPE SEEDS [SCENARIO_FILE]";

    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [first, second, file @ ..] = arguments.as_slice() else { return Err(USAGE.into()) };
    // A site starts this program again, to remove its directory if this process is killed.
    if first == "live-janitor" {
        return Ok(live::janitor(Path::new(second))?);
    }
    let (adapter, recipe) = first.split_once('@').ok_or(USAGE)?;
    let pair = (real::adapter(adapter)?, real::recipe(recipe)?);
    let site = Site::new(&std::env::current_exe()?)?;
    let library = VirtualLibrary::open(site, pair, |problem| eprintln!("warning: {problem}"))?;
    // Each seed runs once, so that its time is that of one run. Callers compare the hashes.
    let registry = library.without_repetition().add_to(Registry::empty());
    let entry = &registry.entries()[0];
    let fixed =
        file.first().map(|it| Scenario::load(Path::new(it), &registry.known())).transpose()?;

    for seed in 1..=second.parse()? {
        let mut scenario = fixed.clone().unwrap_or_else(|| search::draw(entry, seed));
        let lock = entry.build(&scenario);
        scenario.faults.retain(|fault| lock.unsupported_fault(fault).is_none());
        let start = Instant::now();
        let hash = lock.run(&scenario, seed, Recording::Nothing).hash;
        let millis = start.elapsed().as_millis();
        let status = std::fs::read_to_string("/proc/self/status")?;
        let resident = status.split_whitespace().skip_while(|word| *word != "VmRSS:").nth(1);
        let faults = scenario.faults.len();
        println!("{seed} {faults} {hash:016x} {millis} {}", resident.unwrap_or("0"));
    }
    Ok(())
}

#[cfg(not(unix))]
fn main() {
    eprintln!("real libraries run in virtual time only on Linux x86-64");
}
