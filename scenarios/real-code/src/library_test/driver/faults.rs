//! Arms, injects and heals the faults of a case.

use super::start::with_stderr;
use super::{Client, Driver};
use crate::RealError;
use crate::library_test::case::{Action, BRIEF, Fault, Phase, SLOW_LATENCY, Ticks, Trigger};
use crate::library_test::history::{Disturbance, Entry, Failure, Origin, Victim};
use crate::line_protocol::v2::{Operation, Request};
use locklab_host::environment::Trap;
use locklab_sim::aim::NodeSet;
use locklab_sim::chance::Chance;
use locklab_sim::fault::{LinkFault, ResetEnds};
use locklab_sim::links::LinkRule;
use locklab_sim::network::Delay;
use std::time::Duration;

/// A caught message is held for this long, so that its fault is injected while it is in flight. The
/// limit is well below TCP's retransmission timeout.
const REACTION: Ticks = 2;
const MAX_REACTION: Duration = Duration::from_millis(50);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Timer {
    /// Injects a session's fault.
    Inject((usize, usize)),
    /// Ends the disturbance with this index.
    Heal(usize),
    /// The server of this disturbance should have become ready by now.
    ServerOverdue(usize),
    /// Moves the wall clock in this slot.
    JumpClock(usize, i32),
}

impl Driver<'_> {
    /// Moves a session to another phase, and replaces its armed faults.
    pub(super) fn enter(&mut self, index: usize, phase: Option<Phase>) {
        if std::mem::replace(&mut self.actors[index].phase, phase) == phase {
            return;
        }
        self.timers.retain(|(_, timer)| !matches!(timer, Timer::Inject((it, _)) if *it == index));
        let (session, mut traps) = (&self.actors[index].session, Vec::new());
        let (slot, reaction) =
            (self.slot(session.client), self.history.ticks(REACTION).min(MAX_REACTION));
        let faults = session.faults.iter().enumerate();
        for (number, fault) in faults.filter(|(_, it)| Some(it.phase) == phase) {
            let id = (index, number);
            let (is_request, remaining) = match fault.trigger {
                Trigger::After(ticks) => {
                    self.timers.push((self.after(ticks), Timer::Inject(id)));
                    continue;
                }
                Trigger::Election => continue,
                Trigger::Request(nth) => (true, nth),
                Trigger::Reply(nth) => (false, nth),
            };
            let delay = match fault.action {
                Action::Reset | Action::Cut(_) => None,
                Action::CutReplies(_) if !is_request => None,
                Action::Delay(ticks) => Some(self.history.ticks(ticks)),
                _ => Some(reaction),
            };
            traps.push(Trap { id, slot, is_request, remaining, delay, reaction });
        }
        self.environment.set_traps(&|trap| trap.id.0 != index, traps);
    }

    pub(super) fn fire_timers(&mut self) -> Result<(), RealError> {
        let now = self.now();
        while let Some(due) = self.timers.iter().position(|(at, _)| *at <= now) {
            match self.timers.remove(due).1 {
                Timer::Inject(fault) => self.inject(fault),
                Timer::Heal(index) => self.heal(index)?,
                Timer::ServerOverdue(index) => self.server_overdue(index)?,
                Timer::JumpClock(slot, by) => self.jump_clock(slot, by),
            }
        }
        for client in 0..self.clients.len() {
            if matches!(self.clients[client], Client::Starting(limit) if limit <= now) {
                self.abandon(client, "it did not answer within a minute");
            }
        }
        Ok(())
    }

    pub(super) fn inject(&mut self, (index, number): (usize, usize)) {
        let actor = &self.actors[index];
        let (client, pending) = (actor.session.client, actor.pending);
        let Fault { phase, trigger, mut action } = actor.session.faults[number];
        let message = match trigger {
            Trigger::After(_) | Trigger::Election => None,
            Trigger::Request(_) => Some("request"),
            Trigger::Reply(_) => Some("reply"),
        };
        if action == Action::Release {
            if actor.phase == Some(Phase::Hold) && pending.is_none() {
                self.history.records[index].release_raced = message.is_some();
                self.release_now(index);
            }
            return;
        }
        if let (Action::Delay(ticks), None) = (action, message) {
            action = Action::Cut(ticks);
        }
        let victim = action.server().map_or(Victim::Client(client), |it| self.resolve(it));
        let is_applicable = match action {
            Action::Cancel => pending.is_some() && actor.phase != Some(Phase::Hold),
            Action::Pause(_) => self.clients[client] == Client::Running,
            _ => action.server().is_none() || self.can_disturb(victim, action),
        };
        if !is_applicable {
            return;
        }
        self.record(
            (client, victim),
            (action, phase),
            (Origin::Case(index, number), message.is_some()),
        );
        let text = self.describe(action, client, message);
        self.log(Entry::Fault(node_name(victim), text));
        self.apply(action, (client, victim), pending.map_or(0, |(id, _)| id));
    }

    /// Undoes the lasting effect of a fault. The repair is a disturbance too.
    pub(super) fn repair(&mut self, victim: Victim, action: Action, text: &str) {
        let client = if let Victim::Client(client) = victim { client } else { 0 };
        self.record((client, victim), (action, Phase::Hold), (Origin::Repair, false));
        self.log(Entry::Fault(node_name(victim), text.to_owned()));
        self.apply(action, (client, victim), 0);
    }

    pub(super) fn victim_slot(&self, victim: Victim) -> usize {
        match victim {
            Victim::Client(client) => self.slot(client),
            Victim::Server { index, .. } => index,
        }
    }

    pub(super) fn nodes(&self, is_member: impl Fn(usize) -> bool) -> NodeSet {
        NodeSet::new((0..=self.slot(self.clients.len())).map(is_member))
    }

    /// Carries out the disturbance that was recorded last.
    fn apply(&mut self, action: Action, (client, victim): (usize, Victim), pending: u64) {
        let slot = self.victim_slot(victim);
        let (own, servers) =
            (self.nodes(|it| it == slot), self.nodes(|it| it < self.profile.servers));
        let both_ways = [(&own, &servers), (&servers, &own)];
        match action {
            Action::Crash => self.crash(client),
            Action::PowerOff => {
                self.environment.power_off(slot);
                self.crash(client);
            }
            Action::Reset => self.environment.reset_connections(0, &own, &servers, ResetEnds::Both),
            Action::Cancel => {
                self.environment.send(client, &Request::new(pending, Operation::Cancel))
            }
            Action::Pause(_) => {
                self.clients[client] = Client::Paused;
                self.environment.pause(slot);
            }
            Action::Delay(_) | Action::Release => {}
            Action::Slow(_) => {
                let latency = Delay::Constant(self.history.ticks(SLOW_LATENCY));
                self.put_rules(&both_ways, LinkFault::Delay(latency));
            }
            Action::Reorder(_) => {
                let by = self.history.ticks(BRIEF);
                self.put_rules(&both_ways, LinkFault::Reorder { percent: 50, by });
            }
            Action::Loss(percent, _) => self.put_rules(&both_ways, LinkFault::Loss { percent }),
            Action::Cut(_) => self.put_rules(&both_ways, LinkFault::Cut),
            Action::CutReplies(_) => self.put_rules(&[(&servers, &own)], LinkFault::Cut),
            Action::JumpServerClock(..) => self.disturb_clock(action, slot),
            _ if action.kind() == "clock" => self.disturb_clock(action, slot),
            _ => self.disturb_server(action, slot, client),
        }
    }

    pub(super) fn put_rules(&mut self, links: &[(&NodeSet, &NodeSet)], policy: LinkFault) {
        let strike = self.history.disturbances.len() as u64 - 1;
        for &(from, to) in links {
            let (from, to, chance) =
                (from.clone(), to.clone(), Chance::new(self.case.seed, &strike));
            self.environment.put_rule(LinkRule { strike, fault: 0, from, to, policy, chance });
        }
    }

    fn record(
        &mut self,
        (client, victim): (usize, Victim),
        (action, phase): (Action, Phase),
        (origin, hit_message): (Origin, bool),
    ) {
        let (from, to) = (self.now(), self.after(action.duration()));
        if to > from || action.stops_server() {
            self.timers.push((to, Timer::Heal(self.history.disturbances.len())));
        }
        let during_call =
            self.actors.iter().any(|it| it.session.client == client && it.pending.is_some());
        let fault =
            Disturbance { origin, victim, action, phase, from, to, hit_message, during_call };
        self.history.disturbances.push(fault);
        self.extend_deadlines(fault);
    }

    /// Gives pending calls the full recovery time after a fault.
    pub(super) fn extend_deadlines(&mut self, fault: Disturbance) {
        let overdue = self.history.recovered(&fault) + self.history.lease;
        for (_, deadline) in self.actors.iter_mut().filter_map(|actor| actor.pending.as_mut()) {
            *deadline = overdue.max(*deadline);
        }
    }

    /// The disturbances that have not ended.
    pub(super) fn active(&self) -> impl Iterator<Item = &Disturbance> {
        self.timers.iter().filter_map(|(_, timer)| match timer {
            Timer::Heal(index) | Timer::ServerOverdue(index) => {
                self.history.disturbances.get(*index)
            }
            Timer::Inject(_) | Timer::JumpClock(..) => None,
        })
    }

    fn heal(&mut self, index: usize) -> Result<(), RealError> {
        let Disturbance { victim, action, .. } = self.history.disturbances[index];
        let slot = self.victim_slot(victim);
        let text = match (action, victim) {
            (Action::Pause(_), Victim::Client(client))
                if self.clients[client] == Client::Paused =>
            {
                self.clients[client] = Client::Running;
                self.environment.resume(slot);
                "resumes"
            }
            (Action::Slow(_) | Action::Reorder(_) | Action::Loss(..), _) => {
                self.environment.lift_rules(index as u64);
                "has a good network again"
            }
            _ if action.is_partition() => {
                self.environment.lift_rules(index as u64);
                "is no longer partitioned"
            }
            _ if action.kind() == "clock" => {
                self.heal_clock(action, slot);
                "has a steady clock again"
            }
            (_, Victim::Server { .. }) => self.heal_server(index)?,
            _ => return Ok(()),
        };
        self.log(Entry::Fault(node_name(victim), text.to_owned()));
        Ok(())
    }

    /// Records that an adapter exited by itself, and then treats it as crashed.
    pub(super) fn exited(&mut self, client: usize, how: &str) {
        if matches!(self.clients[client], Client::Starting(_)) {
            return self.abandon(client, how);
        }
        let text = with_stderr(self.environment, client, how);
        self.history.exits.push(Failure { client, at: self.now(), text });
        let victim = Victim::Client(client);
        self.log(Entry::Fault(node_name(victim), how.trim_start_matches("it ").to_owned()));
        self.record((client, victim), (Action::Crash, Phase::Hold), (Origin::Exit, false));
        self.crash(client);
    }

    fn crash(&mut self, client: usize) {
        self.environment.kill(self.slot(client));
        self.clients[client] = Client::Down;
        for index in 0..self.actors.len() {
            let actor = &mut self.actors[index];
            if actor.session.client == client && actor.phase.is_some() {
                actor.script.clear();
                actor.pending = None;
                self.history.records[index].crashed = Some(self.now());
                self.enter(index, None);
            }
        }
    }
}

pub(super) fn node_name(victim: Victim) -> String {
    match victim {
        Victim::Client(client) => format!("c{}", client + 1),
        Victim::Server { index, .. } => format!("s{}", index + 1),
    }
}
