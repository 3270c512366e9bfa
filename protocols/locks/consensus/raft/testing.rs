//! One of three servers, for tests that script the other two.

use super::log::Term;
use super::message::{RaftMessage, Vote};
use super::{RaftDisk, RaftServer, RaftSettings, RaftTimer};
use locklab_contract::contract::{Effect, Effects, Input, Node};
use locklab_contract::id::{Incarnation, NodeId, ServerId};

/// Returns the first of three servers, in this term.
pub(super) fn server(term: u64) -> RaftServer {
    let all_servers = (0..3).map(ServerId::at).collect();
    let disk = RaftDisk { current_term: Term(term), ..RaftDisk::default() };
    let mut server = RaftServer::new(ServerId(1), all_servers, RaftSettings::default(), &disk);
    step(&mut server, Input::Started(Incarnation(1)));
    server
}

/// Returns the first of three servers, which the second has elected in term 1.
pub(super) fn leader() -> RaftServer {
    let mut server = server(0);
    step(&mut server, Input::Fired(RaftTimer::Election));
    hears(&mut server, 2, vote(1, true));
    hears(&mut server, 2, vote(1, false));
    assert!(server.is_leader());
    server
}

/// Makes a server take a step, and returns the messages that it sends.
pub(super) fn step(server: &mut RaftServer, input: Input<RaftMessage, RaftTimer>) -> Vec<String> {
    let mut fx = Effects::<RaftServer>::default();
    server.step(input, &mut fx);
    let sent = fx.as_slice().iter().filter_map(|effect| match effect {
        Effect::Send { to, body } => Some(format!("to {to}: {body}")),
        _ => None,
    });
    sent.collect()
}

/// Delivers a message from another server, and returns the messages that are sent.
pub(super) fn hears(server: &mut RaftServer, from: u32, body: RaftMessage) -> Vec<String> {
    step(server, Input::Message { from: NodeId::Server(ServerId(from)), body })
}

/// Returns a granted vote.
pub(super) fn vote(term: u64, pre_vote: bool) -> RaftMessage {
    RaftMessage::Vote(Vote { term: Term(term), granted: true, pre_vote })
}
