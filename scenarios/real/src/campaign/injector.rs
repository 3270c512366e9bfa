//! Injects and heals faults. A workload decides only when a fault strikes, and whom.

mod descriptions;

use super::fault::{Action, BRIEF, Links, SLOW_LATENCY, Server, Ticks};
use locklab_contract::text::SignedDuration;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::environment::{ClockChange, Environment, OPERATOR_FAULT};
use locklab_sim::aim::NodeSet;
use locklab_sim::fault::{DiskLoss, LinkFault, ResetEnds};
use locklab_sim::links::LinkRule;
use locklab_sim::network::Delay;
use locklab_sim::rng::SimRng;
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

/// The time that a restarted server may take to become ready.
const SERVER_START_TIMEOUT: Duration = Duration::from_secs(120);

/// The interval between the jumps of a strobing clock. It divides no usual renewal interval.
const STROBE_INTERVAL: Ticks = 70;

/// Covers the instant at which a message is sent.
const INSTANT: Duration = Duration::from_nanos(2);

/// A fault and its place. Nodes are identified by slot.
#[derive(Clone, Debug)]
pub(crate) struct Injection {
    pub(crate) action: Action,
    /// The client whose work it interrupts.
    pub(crate) client: usize,
    /// The servers of the service that the client is using, and the one that leads them.
    pub(crate) service: Range<usize>,
    pub(crate) leader: usize,
    pub(crate) message: Option<Message>,
    /// Whether TCP resumes at its next retransmission after a partition, instead of at once.
    pub(crate) backoff: bool,
}

/// The message at which a fault strikes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Message {
    pub(crate) is_request: bool,
    /// Its other end, or `None` if a trap has already caught it.
    pub(crate) peer: Option<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Timer {
    Heal,
    /// The delayed message has been sent.
    Sent,
    /// The restarted server should have become ready by now.
    Overdue,
    JumpClock(i32),
}

/// The faults of one run. Each is identified by its position in the order of injection.
pub(crate) struct Injector {
    /// The names of the servers, and then those of the clients.
    names: Vec<String>,
    servers: usize,
    /// The real duration of one of [`Ticks`].
    tick: Duration,
    seed: u64,
    faults: Vec<Injection>,
    /// The faults that have met a packet, a connection or a sync.
    hits: BTreeSet<usize>,
    timers: Vec<(Time, usize, Timer)>,
    /// When the last fault of a server ends.
    servers_healed: Time,
    /// Each power loss of a server, with a client that has yet to learn of it.
    unannounced: Vec<(usize, usize)>,
}

impl Injection {
    pub(crate) fn victim(&self) -> usize {
        match self.action.server() {
            None => self.client,
            Some(Server::Leader) => self.leader,
            Some(Server::Follower) => {
                self.service.clone().find(|slot| *slot != self.leader).unwrap_or(self.leader)
            }
            Some(Server::AfterLeader(steps)) => self
                .service
                .clone()
                .cycle()
                .nth(self.leader - self.service.start + steps)
                .unwrap_or(self.leader),
            Some(Server::At(slot)) => slot,
        }
    }
}

impl Injector {
    pub(crate) fn new(names: Vec<String>, servers: usize, tick: Duration, seed: u64) -> Self {
        let (faults, hits, timers, servers_healed, unannounced) = Default::default();
        Self { names, servers, tick, seed, faults, hits, timers, servers_healed, unannounced }
    }

    pub(crate) fn next_timer(&self) -> Option<Time> {
        self.timers.iter().map(|(at, ..)| *at).min()
    }

    /// The faults of a node that have not ended.
    fn active(&self, slot: usize) -> impl Iterator<Item = Action> {
        let faults = self.timers.iter().map(|(_, id, _)| &self.faults[*id]);
        faults.filter(move |fault| fault.victim() == slot).map(|fault| fault.action)
    }

    /// False for a paused client, and for a server that is down, paused or stalled.
    pub(crate) fn is_running(&self, slot: usize) -> bool {
        self.active(slot).all(|action| match action.server() {
            Some(_) => action.is_partition(),
            None => !matches!(action, Action::Pause(_)),
        })
    }

    /// A partition can accompany any fault, but a node's processes have one fault at a time.
    pub(crate) fn can_inject(&self, fault: &Injection) -> bool {
        let is_exclusive = matches!(fault.action, Action::Pause(_))
            || fault.action.server().is_some() && !fault.action.is_partition();
        !is_exclusive || self.is_running(fault.victim())
    }

    /// Records a [`Notice::Hits`](locklab_driver::environment::Notice::Hits).
    pub(crate) fn record_hits(&mut self, id: usize, count: u64) {
        self.hits.extend((count > 0).then_some(id));
    }

    /// The fault that still waits for a request from this client to this server, in order to reject it.
    pub(crate) fn pending_rejection(&self, client: usize, server: usize) -> Option<usize> {
        let id = self.faults.iter().rposition(|it| {
            (it.action, it.client) == (Action::Reject, client)
                && it.message.is_some_and(|message| message.peer == Some(server))
        })?;
        (!self.hits.contains(&id)).then_some(id)
    }

    /// False for a rejection, or a fault of the network or of a disk, that nothing has run into.
    pub(crate) fn has_effect(&self, id: usize) -> bool {
        let Injection { action, message, .. } = self.faults[id];
        let is_trapped =
            matches!(action, Action::Reset | Action::Reject | Action::Delay(_) | Action::Cut(_))
                && message.is_some_and(|message| message.peer.is_none());
        let needs_hit = action.is_partition()
            || action.kind() == "delay"
            || matches!(action, Action::Reset | Action::Reject | Action::StallDisk(..));
        !needs_hit || is_trapped || self.hits.contains(&id)
    }

    /// The number of faults that have had an effect.
    pub(crate) fn effective(&self) -> usize {
        (0..self.faults.len()).filter(|id| self.has_effect(*id)).count()
    }

    /// Injects a fault. Cancelling or ending a call, failing a request and stopping a worker are left to the workload.
    pub(crate) fn inject(&mut self, environment: &mut dyn Environment, fault: Injection) {
        let (id, action, slot, now) =
            (self.faults.len(), fault.action, fault.victim(), environment.now());
        let end = now + self.tick * action.duration();
        self.timers.extend((end > now || action.stops_server()).then_some((end, id, Timer::Heal)));
        if action.server().is_some() {
            self.servers_healed = self.servers_healed.max(end);
        }
        let (policy, links) = self.links(&fault);
        for (from, to) in links {
            let (strike, rng) = (id as u64, SimRng::new(self.seed, &(id as u64)));
            environment.put_rule(LinkRule { strike, fault: id, from, to, policy, rng });
        }
        match action {
            Action::Crash | Action::RestartServer(..) => environment.kill(slot),
            Action::PowerOff | Action::PowerOffServer(..) => environment.power_off(slot),
            Action::Pause(_) | Action::PauseServer(..) => environment.pause(slot),
            Action::Reset => {
                let service = self.nodes(|node| fault.service.contains(&node));
                environment.reset_connections(id, &self.node(slot), &service, ResetEnds::Both);
            }
            Action::Delay(_) => self.timers.push((now + INSTANT, id, Timer::Sent)),
            Action::StallDisk(..) => environment.stall_disk(slot, Some(id)),
            Action::Flush(_) => environment.flush_server(slot, OPERATOR_FAULT),
            Action::Maintain(_) => environment.maintain_server(slot),
            Action::JumpClock(by) | Action::JumpServerClock(_, by) => {
                change_clock(environment, slot, self.jump(by));
            }
            Action::StrobeClock(by, ticks) => {
                for start in (0..ticks).step_by(2 * STROBE_INTERVAL as usize) {
                    let back = (ticks.min(start + STROBE_INTERVAL), by.saturating_neg());
                    let timer = |(at, by)| (now + self.tick * at, id, Timer::JumpClock(by));
                    self.timers.extend([(start, by), back].map(timer));
                }
            }
            Action::FreezeClock(_) => change_clock(environment, slot, ClockChange::Freeze),
            Action::ClockRate(percent, _) => {
                change_clock(environment, slot, ClockChange::Rate(percent));
            }
            _ => {}
        }
        if action.stops_client() {
            // The end of a process is also the end of its pause.
            let is_pause =
                |it: &Injection| it.client == slot && matches!(it.action, Action::Pause(_));
            self.timers.retain(|(_, id, _)| !is_pause(&self.faults[*id]));
        }
        self.faults.push(fault);
    }

    fn jump(&self, by: i32) -> ClockChange {
        ClockChange::Jump(SignedDuration { back: by < 0, by: self.tick * by.unsigned_abs() })
    }

    pub(crate) fn nodes(&self, is_member: impl Fn(usize) -> bool) -> NodeSet {
        NodeSet::new((0..=self.names.len()).map(is_member))
    }

    fn node(&self, slot: usize) -> NodeSet {
        self.nodes(|node| node == slot)
    }

    /// What a fault does to packets, and the senders and receivers of those packets.
    fn links(&self, fault: &Injection) -> (LinkFault, Vec<(NodeSet, NodeSet)>) {
        let (slot, service) = (fault.victim(), &fault.service);
        let (own, others) = (self.node(slot), self.nodes(|node| node != slot));
        let peers = self.nodes(|node| node != slot && service.contains(&node));
        let both_ways = |a: NodeSet, b: NodeSet| vec![(a.clone(), b.clone()), (b, a)];
        let links = match (fault.action, fault.message) {
            (Action::Delay(_), Some(Message { is_request, peer: Some(peer) })) => {
                vec![if is_request { (own, self.node(peer)) } else { (self.node(peer), own) }]
            }
            (Action::Slow(_) | Action::Reorder(_) | Action::Loss(..) | Action::Cut(_), _) => {
                both_ways(own, others)
            }
            (Action::CutReplies(_), _) => vec![(others, own)],
            (Action::PartitionServer(_, links, _), _) => match links {
                Links::All => both_ways(own, others),
                Links::Peers => both_ways(own, peers),
                Links::ToPeers => vec![(own, peers)],
                Links::FromPeers => vec![(peers, own)],
                Links::Bridge => {
                    let next = if slot + 1 < service.end { slot + 1 } else { service.start };
                    both_ways(own, self.nodes(|node| node != slot && node == next))
                }
            },
            (Action::IsolateServer(..), _) => {
                // Other services stay reachable from both sides.
                let is_inside = |node| node == slot || node == fault.client;
                let takes_part = |node| service.contains(&node) || node >= self.servers;
                let outside = self.nodes(|node| takes_part(node) && !is_inside(node));
                both_ways(self.nodes(is_inside), outside)
            }
            _ => Vec::new(),
        };
        let policy = match fault.action {
            Action::Delay(ticks) => LinkFault::Delay(Delay::Constant(self.tick * ticks)),
            Action::Slow(_) => LinkFault::Delay(Delay::Constant(self.tick * SLOW_LATENCY)),
            Action::Reorder(_) => LinkFault::Reorder { percent: 50, by: self.tick * BRIEF },
            Action::Loss(percent, _) => LinkFault::Loss { percent },
            _ => LinkFault::Cut,
        };
        (policy, links)
    }

    /// Does what is due. Returns the victim of each fault that has ended, and what it does now.
    pub(crate) fn fire_timers(
        &mut self,
        environment: &mut dyn Environment,
    ) -> Result<Vec<(usize, &'static str)>, RealError> {
        let (now, mut healed) = (environment.now(), Vec::new());
        while let Some(due) = self.timers.iter().position(|(at, ..)| *at <= now) {
            let (_, id, timer) = self.timers.remove(due);
            let slot = self.faults[id].victim();
            // A member of a cluster may need the others in order to become ready.
            let overdue = self.servers_healed + SERVER_START_TIMEOUT;
            match timer {
                Timer::Heal => healed.extend(self.heal(environment, id)?.map(|text| (slot, text))),
                Timer::Sent => self.lift_rules(environment, id),
                Timer::JumpClock(by) => change_clock(environment, slot, self.jump(by)),
                Timer::Overdue if overdue > now => self.timers.push((overdue, id, timer)),
                Timer::Overdue => {
                    let how = "did not become ready after a restart".to_owned();
                    return Err(RealError::Server { name: self.names[slot].clone(), how });
                }
            }
        }
        Ok(healed)
    }

    fn lift_rules(&self, environment: &mut dyn Environment, id: usize) {
        environment.set_backoff(self.faults[id].backoff);
        environment.lift_rules(id as u64);
    }

    fn heal(
        &mut self,
        environment: &mut dyn Environment,
        id: usize,
    ) -> Result<Option<&'static str>, RealError> {
        let (action, slot) = (self.faults[id].action, self.faults[id].victim());
        self.lift_rules(environment, id);
        match action {
            Action::Pause(_) | Action::PauseServer(..) => environment.resume(slot),
            Action::StallDisk(..) => environment.stall_disk(slot, None),
            Action::FreezeClock(_) => change_clock(environment, slot, ClockChange::Thaw),
            Action::ClockRate(..) => change_clock(environment, slot, ClockChange::Rate(100)),
            Action::PowerOffServer(..) => {
                environment.lose_data(slot, DiskLoss::UnsyncedLost)?;
                self.unannounced
                    .extend((self.servers..self.names.len()).map(|client| (id, client)));
            }
            _ => {}
        }
        self.announce_power_losses(environment);
        if action.stops_server() {
            environment.restart_server(slot)?;
            self.timers.push((environment.now() + SERVER_START_TIMEOUT, id, Timer::Overdue));
        }
        Ok(descriptions::end(&self.faults[id]))
    }

    /// Resets the connections that a server has forgotten, once no partition hides it from their client.
    /// A client that only waits for a reply would otherwise depend on TCP keep-alive, which is a setting
    /// of the application, and takes hours by default.
    fn announce_power_losses(&mut self, environment: &mut dyn Environment) {
        for (id, client) in std::mem::take(&mut self.unannounced) {
            let server = self.faults[id].victim();
            if self.is_cut(client, server) || self.is_cut(server, client) {
                self.unannounced.push((id, client));
            } else {
                let (client, server) = (self.node(client), self.node(server));
                environment.reset_connections(id, &client, &server, ResetEnds::Both);
            }
        }
    }

    fn is_cut(&self, from: usize, to: usize) -> bool {
        self.timers.iter().any(|(_, id, _)| {
            let (policy, links) = self.links(&self.faults[*id]);
            matches!(policy, LinkFault::Cut)
                && links.iter().any(|it| it.0.contains(from) && it.1.contains(to))
        })
    }

    /// Records that a restarted server is ready, and returns the fault that this ends.
    pub(crate) fn server_ready(&mut self, slot: usize, now: Time) -> Option<usize> {
        let position = self.timers.iter().position(|(_, id, timer)| {
            *timer == Timer::Overdue && self.faults[*id].victim() == slot
        })?;
        self.servers_healed = self.servers_healed.max(now);
        Some(self.timers.remove(position).1)
    }
}

fn change_clock(environment: &mut dyn Environment, slot: usize, change: ClockChange) {
    // Only virtual time runs such cases, and there every clock can be set.
    let _always_succeeds = environment.change_clock(slot, change);
}
