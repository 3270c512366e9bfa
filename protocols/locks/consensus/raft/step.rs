//! A server step: dispatches each input to its rule in figure 2.

use super::disk::RaftDisk;
use super::message::RaftMessage;
use super::server::{Outbox, RaftServer, RaftTimer};
use locklab_core::contract::{Effects, Input, InputOf, Node};
use locklab_core::id::{Incarnation, NodeId, ServerId};

impl Node for RaftServer {
    type Message = RaftMessage;
    type Timer = RaftTimer;
    type Disk = RaftDisk;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let mut out = Outbox::default();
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
            Input::Message {
                from: NodeId::Client(from),
                body: RaftMessage::Propose(operation),
            } => {
                self.propose(from, self.unless_delayed(operation), &mut out);
            }
            Input::Message { from: NodeId::Client(from), body: RaftMessage::Query(query) } => {
                self.query(from, query, &mut out);
            }
            Input::Message { from: NodeId::Client(from), body: RaftMessage::StaleQuery(query) } => {
                out.send(from, RaftMessage::StaleHolder(self.holder(from, query)));
            }
            Input::Message { from: NodeId::Client(from), body: RaftMessage::Watch(query) } => {
                self.watch(from, query, &mut out);
            }
            Input::Fired(timer) => self.fire(timer, &mut out),
            _ => {}
        }
        out.leave(self.settings.service.rules().expiry, fx);
    }

    fn closed_connections(&self) -> Vec<(NodeId, RaftMessage)> {
        let mut errors = self.watch_errors();
        if self.settings.pins_renewals || self.settings.read_timeout_percent > 0 {
            let clients = self.table.sessions().map(|(_, session)| session.owner.client);
            errors.extend(clients.map(|client| (client.into(), RaftMessage::Redirect(None))));
        }
        errors
    }
}

impl RaftServer {
    fn hear(&mut self, from: ServerId, message: RaftMessage, out: &mut Outbox) {
        // All servers: a newer term makes the server a follower in it (section 5.1).
        if let Some(term) = message.term().filter(|term| *term > self.kept.current_term) {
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
            RaftTimer::Reap => self.reap(out),
            RaftTimer::Deadline(session, version) => self.deadline_passed(session, version, out),
        }
    }
}
