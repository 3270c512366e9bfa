//! Whether a connection can hold a message back, which delays it without a bound.

use super::reach::{NodeKind, cuts_off, reaches};
use super::{Breach, none, pace, share, within};
use crate::scenario::Scenario;
use locklab_contract::contract::Guarantee;
use locklab_sim::fault::{DiskLoss, Fault, FaultDuration};
use locklab_sim::network::Transport;
use locklab_sim::tcp::MIN_RTO;
use std::time::Duration;

/// Checks that no message on which a guarantee depends has to be retransmitted. If only the links
/// to the storage are connections, that concerns only the data.
pub(super) fn is_unneeded(guarantee: Guarantee, scenario: &Scenario) -> Result<(), Breach> {
    let parts: &[NodeKind] = match scenario.network.transport {
        Transport::Connections => &[NodeKind::Servers, NodeKind::Clients, NodeKind::Storage],
        Transport::Native if guarantee == Guarantee::NoLostUpdate => &[NodeKind::Storage],
        Transport::Native | Transport::Datagrams => return Ok(()),
    };
    share(scenario, 0, |percents| percents.0, "are lost")?;
    none(scenario, |fault| parts.iter().any(|part| silences(fault, *part)))
}

/// Returns the mean time for which the base loss rate holds up a message on a connection. Each loss
/// in a row doubles the wait, so the mean has no bound if half of the packets are lost.
pub(super) fn mean_wait(scenario: &Scenario) -> Result<Duration, Breach> {
    if scenario.network.transport != Transport::Connections {
        return Ok(Duration::ZERO);
    }
    share(scenario, 49, |percents| percents.0, "are lost")?;
    let lost = pace::lost(scenario)?;
    Ok(MIN_RTO * lost / (100 - 2 * lost))
}

/// Checks the total time for which links may drop every retransmission.
pub(super) fn outage(most: Duration, scenario: &Scenario) -> Result<(), Breach> {
    let run = scenario.heal_at + scenario.settle;
    let lasts = |fault: &Fault| match fault.kind.lasting() {
        FaultDuration::For(time) => time.min(scenario.heal_at),
        FaultDuration::UntilHeal => scenario.heal_at,
        FaultDuration::ForEver => run,
    };
    let drops = |fault: &&Fault| {
        let harm = fault.kind.harm();
        harm.kills.is_none() && (harm.cuts || harm.loses)
    };
    let of_faults: Duration = scenario.faults.iter().filter(drops).map(lasts).sum();
    // At this rate, fifteen retransmissions in a row are lost once in a billion times.
    let is_lossy = share(scenario, 25, |percents| percents.0, "are lost").is_err();
    within(most, if is_lossy { run } else { of_faults.min(run) }, "links may be down for")
}

/// Returns true if a fault can drop packets to or from nodes of this kind without a reset.
fn silences(fault: &Fault, part: NodeKind) -> bool {
    let harm = fault.kind.harm();
    match harm.kills {
        Some(disk) => disk != DiskLoss::Kept && reaches(fault, part),
        None => (harm.cuts || harm.loses) && cuts_off(fault, part),
    }
}
