//! Story lines for the start and end of a fault, and for the events that explain it.

use super::LineKind;
use super::words::list;
use super::writer::StoryWriter;
use locklab_contract::contract::Milestone;
use locklab_contract::id::{ClientId, NodeId};
use locklab_contract::time::Time;
use locklab_sim::fault::{Crash, DeleteLock, EndSession, FaultKind, Partition};
use locklab_sim::outcome::Hits;

/// A fault's first injection shows the critical sections in progress, if there are at most this many.
const MAX_HOLDERS_SHOWN: usize = 2;

impl StoryWriter<'_> {
    pub(super) fn fault_begins(&mut self, at: Time, fault: usize, nodes: &[NodeId], what: &str) {
        let kind = self.hits.get(fault).map_or("", |effect| effect.kind);
        let is_repeat = self.state.injected.insert(fault, at).is_some();
        if !is_repeat {
            self.show_holders();
        }
        self.show_commit_step(at);
        if kind.starts_with("clock-") {
            self.state.faulty_clocks.insert(fault, nodes.to_vec());
        }
        for node in nodes.iter().filter(|_| [DeleteLock::NAME, EndSession::NAME].contains(&kind)) {
            if let NodeId::Client(client) = node {
                self.state.client(*client).is_evicted = true;
            }
        }
        // The lines of the crashed nodes do not say what happens to their disks.
        let is_crash = kind == Crash::NAME;
        if is_crash || !self.is_reported_by_nodes(fault) {
            let node = if let [node] = nodes { Some(*node) } else { None };
            let is_named = |node: &NodeId| what.contains(&node.to_string());
            let named = match nodes {
                [] | [_] | [_, _, _, _, _, ..] => String::new(),
                _ if is_crash
                    || kind == Partition::NAME
                    || what.contains("all ")
                    || nodes.iter().all(is_named) =>
                {
                    String::new()
                }
                few => format!("; affects {}", list(few)),
            };
            let again = if is_repeat { " again" } else { "" };
            let text = format!("fault {} injected{again}: {what}{named}", fault + 1);
            self.always(at, node, text, LineKind::Fault);
        }
    }

    pub(super) fn fault_ends(&mut self, at: Time, fault: usize) {
        self.state.faulty_clocks.remove(&fault);
        // An operator's command takes no time, and "ends" would suggest that it was undone.
        if self.is_reported_by_nodes(fault) || self.state.injected.get(&fault) == Some(&at) {
            return;
        }
        let effect = self.hits.get(fault);
        let kind = effect.map_or_else(String::new, |effect| format!(" ({})", effect.kind));
        let had_effect = effect.is_none_or(|effect| effect.count > 0);
        let remark = if had_effect { "" } else { "; it had no effect" };
        self.always(at, None, format!("fault {}{kind} ends{remark}", fault + 1), LineKind::Fault);
    }

    /// Returns true for a fault whose nodes get their own lines, such as a pause or a crash.
    fn is_reported_by_nodes(&self, fault: usize) -> bool {
        self.hits.get(fault).is_some_and(Hits::is_reported_by_nodes)
    }

    fn show_holders(&mut self) {
        let holders = self.state.clients.iter().filter(|(_, state)| !state.beliefs.is_empty());
        let holders: Vec<ClientId> = holders.map(|(client, _)| *client).collect();
        if holders.len() <= MAX_HOLDERS_SHOWN {
            holders.into_iter().for_each(|holder| self.matters(holder));
        }
    }

    /// Records a step of two-phase commit. It gets a line only if it triggers a fault.
    pub(super) fn commit_step(&mut self, at: Time, node: NodeId, step: Milestone) {
        let commit = &mut self.state.commit;
        commit.last_step = Some((at, node, step));
        match step {
            Milestone::Began => {
                commit.coordinators.insert(node);
                commit.voters.clear();
            }
            Milestone::Voted => commit.voters.extend([node]),
            Milestone::Prepared | Milestone::Decided | Milestone::InDoubt => {}
        }
    }

    fn show_commit_step(&mut self, now: Time) {
        let commit = &mut self.state.commit;
        let Some((_, node, step)) = commit.last_step.take_if(|(at, ..)| *at == now) else { return };
        let earlier: Vec<_> = commit.voters.iter().filter(|voter| **voter != node).collect();
        let text = match step {
            Milestone::Began => "starts collecting votes on a lock request".to_owned(),
            Milestone::Prepared => "prepares a lock request, and has not voted yet".to_owned(),
            Milestone::Voted if earlier.is_empty() => "votes yes on a lock request".to_owned(),
            Milestone::Voted => format!("votes yes on a lock request, after {}", list(earlier)),
            Milestone::Decided => "persists its decision to grant a lock request".to_owned(),
            Milestone::InDoubt => "queries the outcome of a request that it voted on".to_owned(),
        };
        self.always(now, Some(node), text, LineKind::Event);
    }
}
