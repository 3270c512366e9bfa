//! Whether a connection can hold a message back, which delays it without a bound.

use super::reach::{NodeKind, cuts_off, reaches};
use super::{Breach, none, share};
use crate::scenario::Scenario;
use locklab_contract::contract::Guarantee;
use locklab_sim::fault::{DiskLoss, Fault};
use locklab_sim::network::Transport;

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

/// Returns true if a fault can drop packets to or from nodes of this kind without a reset.
fn silences(fault: &Fault, part: NodeKind) -> bool {
    let harm = fault.kind.harm();
    match harm.kills {
        Some(disk) => disk != DiskLoss::Kept && reaches(fault, part),
        None => (harm.cuts || harm.loses) && cuts_off(fault, part),
    }
}
