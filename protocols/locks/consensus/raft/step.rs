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
        let mut out = Outbox::default();
        let leadership = if self.settings.sticky_sessions { self.leadership() } else { None };
        match input {
            Input::Started(life) => {
                self.life = life;
                // The previous process may have crashed between a write and its sync.
                if life > Incarnation(1) {
                    fx.sync();
                }
                out.arm(RaftTimer::Election, self.first_timeout());
                self.reap(&mut out);
            }
            // It sends nothing to itself: somebody else uses its name.
            Input::Message { from: NodeId::Server(from), body } if from != self.id => {
                self.hear(from, body, &mut out);
            }
            Input::Message { from: NodeId::Client(from), body } => {
                self.accept(from, body, &mut out)
            }
            Input::Fired(timer) => self.fire(timer, &mut out),
            _ => {}
        }
        if let Some(before) = leadership {
            self.disconnect_if_changed(before, &mut out);
        }
        self.route_responses(&mut out);
        out.leave(self.settings.service.rules().expiry, fx);
    }

    fn closed_connections(&self) -> Vec<(NodeId, RaftMessage)> {
        let mut errors = self.client_errors();
        if self.is_leader() && self.settings.leader_timeout.is_some() {
            errors.extend(self.disconnect_peers());
        }
        if self.settings.pins_renewals {
            let clients = self.table.sessions().map(|(_, session)| session.owner.client);
            errors.extend(clients.map(|client| (client.into(), RaftMessage::Redirect(None))));
        }
        errors
    }
}

impl RaftServer {
    /// Serves a client's request, or redirects the client to the leader.
    pub(super) fn serve(&mut self, client: ClientId, request: RaftMessage, out: &mut Outbox) {
        match request {
            RaftMessage::Propose(operation) => {
                self.propose(client, self.unless_delayed(operation), out);
            }
            RaftMessage::Query(query) => self.query(client, query, out),
            RaftMessage::StaleQuery(query) => {
                out.send(client, RaftMessage::StaleHolder(self.holder(client, query)));
            }
            RaftMessage::Watch(query) => self.watch(client, query, out),
            _ => {}
        }
    }

    fn hear(&mut self, from: ServerId, message: RaftMessage, out: &mut Outbox) {
        // All servers: a newer term makes the server a follower in it (section 5.1).
        if let Some(term) = message.term().filter(|term| *term > self.kept.current_term) {
            self.follow(term, None, out);
        }
        match message {
            RaftMessage::RequestVote(request) => self.vote(from, request, out),
            RaftMessage::Vote(vote) => self.count_vote(from, vote, out),
            RaftMessage::AppendEntries(append) => {
                self.append_entries(from, append, out);
                self.report_pings(from, out);
            }
            RaftMessage::Appended(appended) => self.appended(from, appended, out),
            RaftMessage::InstallSnapshot(install) => {
                self.install_snapshot(from, install, out);
                self.report_pings(from, out);
            }
            RaftMessage::Installed(installed) => self.installed(from, installed, out),
            RaftMessage::TimeoutNow(term) => self.timeout_now(term, out),
            RaftMessage::Forward(request, client) => self.forwarded(from, client, *request, out),
            RaftMessage::Relay(response, client) => self.relay(client, *response, out),
            RaftMessage::Disconnected => self.peer_disconnected(from, out),
            _ => {}
        }
    }

    fn fire(&mut self, timer: RaftTimer, out: &mut Outbox) {
        match timer {
            RaftTimer::Election => self.election_timeout(out),
            RaftTimer::Heartbeat => self.heartbeat(out),
            RaftTimer::CheckQuorum => self.check_quorum(out),
            RaftTimer::Append => self.append_proposals(out),
            RaftTimer::Session(session, version) => self.session_is_over(session, version, out),
            RaftTimer::Transfer => self.begin_transfer(out),
            RaftTimer::Reconfigure => self.reconfigure(out),
            RaftTimer::LockDelay(lock) => _ = self.delayed.remove(&lock),
            RaftTimer::Checkpoint(checkpoint) => self.checkpoint(checkpoint, out),
            RaftTimer::Reconnect => self.is_reconnecting = false,
            RaftTimer::Reap => self.reap(out),
            RaftTimer::Deadline(session, version) => self.deadline_passed(session, version, out),
        }
    }
}
