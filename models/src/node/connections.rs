//! What the machine of a crashed process sends to the peers of its connections.

use super::{NetworkMessage, Stepper};
use crate::timing::Timing;
use locklab_contract::contract::{Disconnect, DisconnectReason, Effect, Protocol};
use locklab_contract::id::NodeId;
use locklab_contract::system::{NodeMachine, Packet, PacketOf, SystemEffect};

impl<P: Protocol, T: Timing<P>> Stepper<'_, P, T> {
    /// Returns the messages that close the connections of a crashed process. A power failure sends
    /// none.
    pub(super) fn closed_connections(
        &self,
        node: NodeId,
        part: &NodeMachine<P>,
        power: bool,
    ) -> Vec<NetworkMessage<P>> {
        if power {
            return Vec::new();
        }
        let closed = self.system(node, part).closed_connections(node).into_iter();
        closed.map(|(to, body)| NetworkMessage { from: node, to, body }).collect()
    }

    /// Returns the reset for a message that reaches a crashed node on a connection. A machine without
    /// power sends it after its restart, which the model allows at once.
    pub(super) fn reset(
        &self,
        node: NodeId,
        sender: NodeId,
        body: &PacketOf<P>,
    ) -> Option<NetworkMessage<P>> {
        let protocol = &self.config.setting.protocol;
        let Packet::Lock(message) = body else { return None };
        protocol.needs_connections().then(|| {
            let connection = protocol.connection(message);
            let end = Disconnect { peer: node, connection, reason: DisconnectReason::Reset };
            NetworkMessage { from: node, to: sender, body: Packet::Disconnected(end) }
        })
    }
}

/// Returns the closes that a crash has cut from a step. The node's state no longer has their
/// connections, but its machine does.
pub(super) fn interrupted_closes<P: Protocol>(
    mut closes: Vec<NetworkMessage<P>>,
    lost: &[SystemEffect<P>],
) -> Vec<NetworkMessage<P>> {
    closes.retain(|close| {
        lost.iter().any(
            |it| matches!(it, Effect::Send { to, body } if (*to, body) == (close.to, &close.body)),
        )
    });
    closes
}
