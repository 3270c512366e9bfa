//! Story lines for pauses, crashes and message delivery.

use super::message_label::{GRANT, message_label};
use super::run_state::Phase;
use super::words::{list, span};
use super::writer::{Awaited, Consequence, Importance, LOST_TOLD, StoryWriter};
use super::{LineKind, StoryDetail};
use locklab_contract::contract::HostEvent;
use locklab_contract::id::{ClientId, NodeId};
use locklab_contract::time::Time;
use locklab_sim::outcome::Fate;
use locklab_sim::trace::LATE;

impl StoryWriter<'_> {
    pub(super) fn hosts(&mut self, at: Time, node: NodeId, event: HostEvent) {
        match event {
            HostEvent::Started(incarnation) => {
                self.state.started.insert(node, at);
                if let NodeId::Client(client) = node {
                    self.state.client(client).incarnation = incarnation;
                }
                match self.state.down.remove(&node) {
                    Some(since) => {
                        let mut text = format!("restarts after {}", span(at.since(since)));
                        if let NodeId::Client(client) = node {
                            text += &format!(" as a new incarnation, {}", self.state.life(client));
                        }
                        if self.was_not_replaced(node, since) {
                            text += match self.state.commit.coordinators.contains(&node) {
                                true => "; no other server has taken over as coordinator",
                                false => {
                                    "; it was the leader, and no other server has replaced it yet"
                                }
                            };
                        }
                        self.always(at, Some(node), text, LineKind::Fault);
                    }
                    None => self.minor_line(at, node, || "starts".to_owned()),
                }
            }
            HostEvent::Crashed => self.crashes(at, node),
            HostEvent::Paused => {
                let text = format!("pauses{}", self.circumstances(node));
                self.matters_if_client(node);
                self.state.paused.insert(node, at);
                self.always(at, Some(node), text, LineKind::Fault);
            }
            HostEvent::Resumed => self.resumes(at, node),
            HostEvent::Healed => {
                self.state.healed = at;
                // Nodes restart before this event, unless their crash is permanent.
                let text = match self.state.down.is_empty() {
                    true if self.hits.is_empty() => "the progress check begins",
                    true => "all faults are healed; the progress check begins",
                    false => {
                        "all faults are healed, except permanent crashes; the progress check begins"
                    }
                };
                self.always(at, None, text.to_owned(), LineKind::Fault);
            }
            HostEvent::FaultStarted => self.minor_line(at, node, || "fault starts".to_owned()),
            HostEvent::FaultEnded => self.minor_line(at, node, || "fault ends".to_owned()),
        }
    }

    /// Returns true if a leader that was down since this time had a running peer, but no successor.
    fn was_not_replaced(&self, node: NodeId, since: Time) -> bool {
        let was_running = |(peer, started): (&NodeId, &Time)| {
            matches!(peer, NodeId::Server(_))
                && *started < since
                && !self.state.down.contains_key(peer)
        };
        self.state.last_leader.map(NodeId::Server) == Some(node)
            && self.state.started.iter().any(was_running)
    }

    fn crashes(&mut self, at: Time, node: NodeId) {
        let text = format!("crashes{}", self.circumstances(node));
        self.matters_if_client(node);
        self.always(at, Some(node), text, LineKind::Fault);
        self.state.paused.remove(&node);
        self.state.down.insert(node, at);
        if let NodeId::Client(client) = node {
            let state = self.state.client(client);
            state.beliefs.clear();
            state.waits.clear();
            state.releases.clear();
            state.works_after_loss = false;
            state.phase = Phase::Outside;
        }
    }

    fn resumes(&mut self, at: Time, node: NodeId) {
        let Some(since) = self.state.paused.remove(&node) else { return };
        self.state.resumed.insert(node, at);
        let mut text = format!("resumes after {}", span(at.since(since)));
        if let NodeId::Client(client) = node {
            let beliefs = self.beliefs(at, client);
            if !beliefs.is_empty() {
                text += &format!(" and still believes it holds {}", list(beliefs));
            }
        }
        self.always(at, Some(node), text, LineKind::Fault);
    }

    fn matters_if_client(&mut self, node: NodeId) {
        if let NodeId::Client(client) = node
            && self.state.client(client).phase != Phase::Outside
        {
            self.matters(client);
        }
    }

    /// Describes what a node was doing when it paused or crashed.
    fn circumstances(&self, node: NodeId) -> String {
        if self.state.commit.coordinators.contains(&node) {
            return " while acting as a coordinator".to_owned();
        }
        let NodeId::Client(client) = node else { return String::new() };
        let Some(state) = self.state.clients.get(&client) else { return String::new() };
        let held = list(state.beliefs.keys());
        match state.phase {
            Phase::Outside => String::new(),
            Phase::Waiting if state.beliefs.is_empty() => {
                let me = self.state.life(client);
                let owns =
                    |lock| self.state.locks.get(lock).is_some_and(|it| it.owners.contains(&me));
                let awaited = list(state.waits.keys());
                match state.waits.keys().all(owns) {
                    true => format!(
                        " after the server has granted it {awaited}, but before its acquire returns"
                    ),
                    false => format!(" while waiting for {awaited}"),
                }
            }
            Phase::Waiting => {
                format!(" while holding {held} and waiting for {}", list(state.waits.keys()))
            }
            Phase::Working => format!(" while holding {held}"),
            Phase::Checked => {
                format!(" while holding {held}, after its check and before its write")
            }
            Phase::Written => format!(" while holding {held}, after its write"),
        }
    }

    pub(super) fn sent(&mut self, at: Time, from: NodeId, to: NodeId, message: &str, fate: Fate) {
        let why = match fate {
            Fate::Arrives(_) => {
                self.minor_line(at, from, || format!("to {to}: {message}"));
                return;
            }
            Fate::Lost => "is lost",
            Fate::Cut => "is dropped because the link is cut",
            Fate::Held => "waits for its connection to retransmit",
        };
        let concerned = [from, to].into_iter().find_map(client_of);
        let section = concerned.and_then(|client| self.state.section(client));
        let (Some(client), Some(section)) = (concerned, section) else {
            self.minor_line(at, from, || format!("message to {to} {why}: {message}"));
            return;
        };
        let lost = self.lost.entry(section).or_default();
        lost.count += 1;
        lost.last = at;
        if lost.count <= LOST_TOLD {
            let label = message_label(message);
            let receiver = self.state.client(client);
            let has_grant = receiver.waits.is_empty() && !receiver.beliefs.is_empty();
            let text = match has_grant && label == GRANT {
                true => format!("resends {to}'s existing grant; the message {why}"),
                false => format!("sends a message to {to} ({label}), which {why}"),
            };
            self.routine(at, from, client, text);
        } else if self.detail == StoryDetail::Everything {
            self.minor_line(at, from, || format!("message to {to} {why}: {message}"));
        } else if !lost.counted {
            // The count is filled in when the critical section ends.
            lost.counted = true;
            let (weight, section) = (Importance::Section, Some(section));
            self.draft(at, None, String::new(), LineKind::Fold, weight, section);
            self.await_for_last(Awaited::LostMessages);
        }
    }

    pub(super) fn delivered(
        &mut self,
        at: Time,
        from: NodeId,
        to: NodeId,
        message: &str,
        sent: Time,
    ) {
        let waited_in_mailbox = self.state.resumed.get(&to).is_some_and(|at| *at >= sent);
        let is_late = at.since(sent) >= LATE && !waited_in_mailbox;
        let concerned = [from, to].into_iter().find_map(client_of).filter(|_| is_late);
        let late = concerned.map(|_| (at, from, message_label(message).to_string()));
        // A connection delivers all the retries that it has held back at once.
        let is_retry = late.clone().is_some_and(|it| self.state.last_late.replace(it) == late);
        match concerned.zip(late) {
            Some((client, (.., label))) if !is_retry => {
                let delay = span(at.since(sent));
                let text =
                    format!("receives a message from {from} ({label}) after a delay of {delay}");
                self.consequence(&[Consequence::Late], &[client], at, to, text);
            }
            _ => self.minor_line(at, to, || format!("from {from}: {message}")),
        }
    }
}

fn client_of(node: NodeId) -> Option<ClientId> {
    match node {
        NodeId::Client(client) => Some(client),
        NodeId::Server(_) | NodeId::Storage => None,
    }
}
