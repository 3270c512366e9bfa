//! Slow detection of a leader that hangs or is cut off.
//!
//! The reference servers give up on each other after one election timeout. ZooKeeper's wait for
//! `syncLimit` ticks (`Learner`, `Leader.lead`), and Hazelcast's for five Raft heartbeats
//! (`RaftNodeImpl.isHeartbeatTimedOut`). Both notice at once when the leader's process dies,
//! because its connections close. See [`leader_timeout`](crate::raft::RaftSettings::leader_timeout).

use crate::raft::RaftSettings;
use crate::raft::log::Term;
use crate::raft::message::RaftMessage;
use crate::raft::server::{Outbox, RaftServer, RaftTimer};
use crate::raft::state::State;
use locklab_contract::id::{NodeId, ServerId};
use std::time::Duration;

impl RaftSettings {
    /// Returns how long a follower waits for a silent leader, and a leader for a silent majority.
    fn leader_silence(&self) -> Duration {
        self.leader_timeout.unwrap_or(self.election_timeout)
    }
}

impl RaftServer {
    /// Returns the server that this one believes to be the leader, which may be itself.
    pub(super) fn known_leader(&self) -> Option<ServerId> {
        match self.state {
            State::Follower { leader } => leader,
            State::Leader(_) => Some(self.id),
            State::PreCandidate { .. } | State::Candidate { .. } => None,
        }
    }

    /// Returns the known leader with its term.
    pub(super) fn leadership(&self) -> Option<(ServerId, Term)> {
        self.known_leader().map(|leader| (leader, self.persistent.current_term))
    }

    /// Records a quorum check. Returns false once a majority has been silent for too long.
    pub(in crate::raft) fn keeps_leading(&mut self, has_quorum: bool) -> bool {
        let (interval, timeout) = (self.settings.election_timeout, self.settings.leader_silence());
        self.leader().is_some_and(|leader| {
            leader.failed_checks = if has_quorum { 0 } else { leader.failed_checks + 1 };
            has_quorum || interval * leader.failed_checks < timeout
        })
    }

    /// Returns true if `candidate` is this follower's leader, which evidently no longer leads. The
    /// follower may then vote without waiting for its timeout.
    pub(in crate::raft) fn leader_campaigns(&self, candidate: ServerId) -> bool {
        self.settings.leader_timeout.is_some() && self.known_leader() == Some(candidate)
    }

    /// Gives up the leader at once if it has closed its connection.
    pub(super) fn peer_disconnected(&mut self, peer: ServerId, out: &mut Outbox) {
        if self.known_leader() == Some(peer) {
            self.election_timeout(out);
            self.products.is_reconnecting = true;
            out.arm(RaftTimer::Reconnect, self.settings.election_timeout);
        }
    }

    /// Returns how long a follower waits for its leader's next message. Just after a connection has
    /// closed, a message may have been sent before that, and does not show that the leader is alive.
    pub(in crate::raft) fn follower_timeout(&self) -> Duration {
        let settings = &self.settings;
        if self.products.is_reconnecting {
            settings.election_timeout
        } else {
            settings.leader_silence()
        }
    }

    /// Closes a ZooKeeper server's connections if its [leadership](Self::leadership) has ended.
    pub(super) fn disconnect_if_changed(&mut self, before: (ServerId, Term), out: &mut Outbox) {
        if self.leadership() == Some(before) {
            return;
        }
        self.disconnect_clients(out);
        if before.0 == self.id {
            out.messages.extend(self.disconnect_peers());
        }
    }

    /// Returns the messages that close this server's connections to the other servers.
    pub(super) fn disconnect_peers(&self) -> impl Iterator<Item = (NodeId, RaftMessage)> {
        let peers = self.all_servers.iter().filter(|server| **server != self.id);
        peers.map(|server| ((*server).into(), RaftMessage::Disconnected))
    }
}
