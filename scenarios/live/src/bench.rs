//! Measures throughput and latency on this machine, next to the simulated costs of the same
//! workload.
//!
//! Clients only acquire the lock, read and write the resource, and release the lock. Nodes
//! communicate directly, without the relay. They still write journals that the host processes,
//! which affects the results on machines with few cores.

use super::{LiveError, Options};
use locklab_comparison::measures::MeasureRow;
use locklab_contract::application::Workload;
use locklab_contract::contract::Span;
use locklab_contract::text::UsageError;
use locklab_contract::time::nanos;
use locklab_scenarios::judge::{Expectations, Totals};
use locklab_scenarios::program;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use locklab_sim::network::{Delay, Network};
use std::time::Duration;

/// The cost of one lock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cost {
    /// The number of clients that want the lock all the time.
    pub clients: usize,
    /// The number of grants in a second, in thousandths.
    pub grants_per_second_milli: u64,
    /// The numbers that were counted live.
    pub live: MeasureRow,
    /// The numbers that the simulator counts.
    pub simulated: MeasureRow,
}

/// Measures this lock with so many clients for so long.
///
/// # Errors
///
/// If the live run comes to nothing, or there is no such lock.
pub fn measure(
    protocol: &str,
    clients: usize,
    lasts: Duration,
    options: &Options,
) -> Result<Cost, LiveError> {
    let at_once: Span = Duration::ZERO.into();
    let workload =
        Workload { think: at_once, hold: at_once, retry: at_once, ..Workload::default() };
    let delay = Delay::Constant(Duration::from_micros(100));
    let scenario = Scenario::new("loopback")
        .clients(clients)
        .workload(workload)
        .network(Network { delay, ..Network::default() })
        .heal_at(lasts)
        .settle(Duration::from_secs(3))
        .progress_within(Duration::from_secs(2));
    let unknown = |why: UsageError| LiveError::Io("measure", std::io::Error::other(why));
    let builtin = program::locks();
    let lock = builtin.build(protocol, &scenario).map_err(unknown)?;
    let erased = builtin.erased(protocol, &scenario).map_err(unknown)?;
    let options = Options { direct: true, traces: false, ..options.clone() };
    let run = super::run(&erased, &scenario, &options)?;
    if !run.unplanned.is_empty() {
        return Err(unknown(run.notes.join("; ").into()));
    }
    let outcome = run.outcome;
    let (grants, end) = (outcome.measures.acquire_latencies.count(), outcome.end);
    let milli = u128::from(grants) * 1_000_000_000_000 / u128::from(end.0.max(1));
    let expectations = Expectations::of(lock.as_ref(), &scenario);
    let row = |outcome| MeasureRow::of(&expectations, &Totals::of(outcome));
    // The simulator counts per grant, and needs no long run for it.
    let short = Scenario { heal_at: lasts.min(Duration::from_secs(2)), ..scenario.clone() };
    assert!(nanos(lasts) > 0, "the benchmark duration must be greater than zero");
    Ok(Cost {
        clients,
        grants_per_second_milli: u64::try_from(milli).unwrap_or(u64::MAX),
        live: row(outcome),
        simulated: row(lock.run(&short, 1, Recording::Nothing)),
    })
}
