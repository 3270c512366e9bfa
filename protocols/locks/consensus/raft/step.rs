//! A server step: dispatches each input to its rule in figure 2.

use super::disk::RaftDisk;
use super::message::RaftMessage;
use super::server::{Outbox, RaftServer, RaftTimer};
use locklab_contract::contract::specification::Step;
use locklab_contract::contract::{Effects, Input, InputOf, Node};
use locklab_contract::id::{ClientId, Incarnation, NodeId, ServerId};

impl Node for RaftServer {
    type Message = RaftMessage;
    type Timer = RaftTimer;
    type Disk = RaftDisk;

    fn broken_rule(step: &Step<'_, Self>) -> Option<&'static str> {
        super::refinement::broken_rule(step)
    }

    fn is_recovered_from(&self, disk: &RaftDisk) -> bool {
        super::refinement::is_recovered(self, disk)
    }

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        // The previous process may have crashed between a write and its sync.
        if matches!(input, Input::Started(incarnation) if incarnation > Incarnation(1)) {
            fx.sync();
        }
        let mut out = Outbox::default();
        // With the default settings, this is the same as `handle`.
        self.handle_with_products(input, &mut out);
        out.flush(self.settings.service.rules().expiry, fx);
    }

    fn closed_connections(&self) -> Vec<(NodeId, RaftMessage)> {
        self.connection_errors()
    }
}

impl RaftServer {
    #[inline]
    pub(super) fn handle(&mut self, input: InputOf<Self>, out: &mut Outbox) {
        match input {
            Input::Started(incarnation) => {
                self.incarnation = incarnation;
                out.arm(RaftTimer::Election, self.first_timeout());
            }
            // A server sends nothing to itself, so such a message is from an impostor.
            Input::Message { from: NodeId::Server(from), body } if from != self.id => {
                self.on_message(from, body, out);
            }
            Input::Message { from: NodeId::Client(from), body } => self.on_request(from, body, out),
            Input::Fired(timer) => self.on_timer(timer, out),
            _ => {}
        }
    }

    /// Serves a client's request, or redirects the client to the leader.
    fn on_request(&mut self, client: ClientId, request: RaftMessage, out: &mut Outbox) {
        match request {
            RaftMessage::Propose(operation) => self.propose(client, operation, out),
            RaftMessage::Query(query) => self.query(client, query, out),
            RaftMessage::StaleQuery(query) => {
                out.send(client, RaftMessage::StaleHolder(self.holder(client, query)));
            }
            _ => {}
        }
    }

    fn on_message(&mut self, from: ServerId, message: RaftMessage, out: &mut Outbox) {
        // All servers: a newer term makes the server a follower in it (section 5.1).
        if let Some(term) = message.term().filter(|term| *term > self.persistent.current_term) {
            self.follow(term, None, out);
        }
        match message {
            RaftMessage::RequestVote(request) => self.vote(from, request, out),
            RaftMessage::Vote(vote) => self.count_vote(from, vote, out),
            RaftMessage::AppendEntries(append) => self.append_entries(from, append, out),
            RaftMessage::Appended(appended) => self.appended(from, appended, out),
            RaftMessage::InstallSnapshot(install) => self.install_snapshot(from, install, out),
            RaftMessage::Installed(installed) => self.installed(from, installed, out),
            RaftMessage::TimeoutNow(term) => self.timeout_now(term, out),
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: RaftTimer, out: &mut Outbox) {
        match timer {
            RaftTimer::Election => self.election_timeout(out),
            RaftTimer::Heartbeat => self.heartbeat(out),
            RaftTimer::CheckQuorum => self.check_quorum(out),
            RaftTimer::Append => self.append_proposals(out),
            RaftTimer::Session(session, version) => self.propose_expiry(session, version, out),
            RaftTimer::Transfer => self.begin_transfer(out),
            RaftTimer::Reconfigure => self.reconfigure(out),
            _ => {}
        }
    }
}
