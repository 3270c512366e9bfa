//! Derives how long a lock may be wasted from its pace and from the plan of a run.

use crate::network::Topology;
use crate::plan::Plan;
use locklab_contract::contract::{Pace, Promise};
use locklab_core::spec::WasteAllowance;
use std::time::Duration;

/// The retransmission timeouts that a handover may wait for.
const RETRIES: u32 = 3;

/// The messages of each client that may be ahead of another at a server.
const QUEUED_PER_CLIENT: u32 = 4;

/// Returns the allowance of `never-wasted`; `None` if the promises state no pace.
pub(crate) fn allowance(
    promises: &[Promise],
    servers: usize,
    plan: &Plan,
) -> Option<WasteAllowance> {
    let pace = Pace::of(promises)?;
    // An abandoned grant is first completed, and then released.
    let messages = longest_hop(plan).saturating_mul(pace.messages).saturating_mul(2);
    let delays = plan.faults.iter().map(|fault| fault.kind.harm().delays_by);
    Some(WasteAllowance {
        handover: pace.repeat.saturating_mul(RETRIES).saturating_add(messages),
        recovery: pace.recovery,
        fault_delay: delays.fold(Duration::ZERO, Duration::saturating_add),
        queues: pace.line,
        among_peers: servers == 0,
    })
}

/// Returns the longest time in which a message is delivered and handled without faults.
fn longest_hop(plan: &Plan) -> Duration {
    let network = &plan.network;
    let places = network.topology.iter().flat_map(Topology::delays);
    let delays = network.links.iter().map(|link| link.delay).chain(places).chain([network.delay]);
    let delay = delays.map(|delay| delay.longest()).max().unwrap_or_default();
    let queued = u32::try_from(plan.clients).unwrap_or(u32::MAX).saturating_mul(QUEUED_PER_CLIENT);
    let step = plan.sync_time.saturating_add(plan.service_time.longest());
    delay.saturating_add(step.saturating_mul(queued))
}
