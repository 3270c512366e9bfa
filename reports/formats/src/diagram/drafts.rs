//! Diagram elements recorded during a run. Lanes are assigned at the end, once all nodes are known.

use super::{Arrow, ArrowFate, Band, Bar, LeaderBar, LeaseEnding, TokenLabel};
use locklab_contract::id::{ClientId, LockId, NodeId, ServerId, Token};
use locklab_contract::time::Time;
use std::collections::BTreeSet;

/// A token at a node: when, which, in whose hands, and on which occasion.
pub(super) type TokenDraft = (NodeId, Time, Option<Token>, ClientId, &'static str);

/// A server that led, from when on and until when.
pub(super) type LeaderDraft = (ServerId, Time, Time);

/// A server that ended a lease, when, whose, and on what.
pub(super) type EndingDraft = (NodeId, Time, ClientId, LockId);

#[derive(Debug)]
pub(super) struct ArrowDraft {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) sent: Time,
    pub(super) arrived: Option<Time>,
    pub(super) fate: ArrowFate,
    pub(super) text: String,
}

#[derive(Debug)]
pub(super) struct Span {
    pub(super) client: ClientId,
    pub(super) lock: LockId,
    pub(super) from: Time,
    pub(super) to: Time,
    pub(super) token: Option<Token>,
    pub(super) end: &'static str,
}

#[derive(Debug)]
pub(super) struct BandDraft {
    pub(super) nodes: Vec<NodeId>,
    pub(super) kind: &'static str,
    pub(super) from: Time,
    pub(super) to: Time,
    pub(super) text: String,
}

/// The nodes of a diagram, each in its lane.
#[derive(Debug)]
pub(super) struct Lanes(Vec<NodeId>);

impl Lanes {
    /// Clients, servers, the storage: requests go to the right, answers to the left.
    pub(super) fn of(nodes: &BTreeSet<NodeId>) -> Self {
        let mut lanes: Vec<NodeId> = nodes.iter().copied().collect();
        lanes.sort_by_key(Self::rank);
        Self(lanes)
    }

    fn rank(node: &NodeId) -> (u8, u32) {
        match node {
            NodeId::Client(client) => (0, client.0),
            NodeId::Server(server) => (1, server.0),
            NodeId::Storage => (2, 0),
        }
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.0.iter().map(NodeId::to_string).collect()
    }

    fn lane(&self, node: impl Into<NodeId>) -> usize {
        self.0.binary_search_by_key(&Self::rank(&node.into()), Self::rank).unwrap_or(0)
    }

    pub(super) fn arrow(&self, draft: ArrowDraft) -> Arrow {
        Arrow {
            from: self.lane(draft.from),
            to: self.lane(draft.to),
            sent: draft.sent.0,
            arrived: draft.arrived.map(|at| at.0),
            fate: draft.fate,
            text: draft.text,
        }
    }

    pub(super) fn bar(&self, span: &Span) -> Bar {
        Bar {
            lane: self.lane(span.client),
            lock: span.lock.to_string(),
            from: span.from.0,
            to: span.to.0,
            token: span.token.map(|token| token.0),
            end: span.end.to_owned(),
        }
    }

    pub(super) fn band(&self, draft: BandDraft) -> Band {
        Band {
            lanes: draft.nodes.iter().map(|node| self.lane(*node)).collect(),
            kind: draft.kind.to_owned(),
            from: draft.from.0,
            to: draft.to.0,
            text: draft.text,
        }
    }

    pub(super) fn token(&self, (node, at, token, owner, what): TokenDraft) -> TokenLabel {
        TokenLabel {
            lane: self.lane(node),
            at: at.0,
            token: token.map(|token| token.0),
            owner: owner.to_string(),
            what: what.to_owned(),
        }
    }

    pub(super) fn leader(&self, (server, from, to): LeaderDraft) -> LeaderBar {
        LeaderBar { lane: self.lane(server), from: from.0, to: to.0 }
    }

    pub(super) fn ending(&self, (server, at, client, lock): EndingDraft) -> LeaseEnding {
        let (lane, owner) = (self.lane(server), self.lane(client));
        LeaseEnding { lane, at: at.0, owner, lock: lock.to_string() }
    }
}
