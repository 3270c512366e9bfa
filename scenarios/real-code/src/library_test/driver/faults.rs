//! Arms, injects and heals the faults of a case.

use super::{Client, Driver, SLICE, seconds};
use crate::RealError;
use crate::library_test::case::{Action, Fault, Phase, SLOW_LATENCY, Trigger};
use crate::library_test::history::{Disturbance, Entry};
use crate::library_test::network::Trap;
use crate::line_protocol::v2::{Operation, Request};
use locklab_protocols::time::Time;
use std::time::Duration;

/// The time that a restarted server may take to become ready.
const SERVER_START_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Timer {
    /// Injects a session's fault.
    Inject((usize, usize)),
    /// Ends the disturbance with this index.
    Heal(usize),
    /// The server of this disturbance should have become ready by now.
    ServerOverdue(usize),
}

impl Driver<'_> {
    /// Moves a session to another phase, and replaces its armed faults.
    pub(super) fn enter(&mut self, index: usize, phase: Option<Phase>) {
        if std::mem::replace(&mut self.actors[index].phase, phase) == phase {
            return;
        }
        self.network.traps.retain(|trap| trap.fault.0 != index);
        self.timers.retain(|(_, timer)| !matches!(timer, Timer::Inject((it, _)) if *it == index));
        let (client, faults) =
            (self.actors[index].session.client, &self.actors[index].session.faults);
        for (number, fault) in faults.iter().enumerate().filter(|(_, it)| Some(it.phase) == phase) {
            let (is_request, remaining) = match fault.trigger {
                Trigger::After(ticks) => {
                    self.timers.push((self.after(ticks), Timer::Inject((index, number))));
                    continue;
                }
                Trigger::Request(nth) => (true, nth),
                Trigger::Reply(nth) => (false, nth),
            };
            let delay = match fault.action {
                Action::Reset | Action::Cut(_) => None,
                Action::Delay(ticks) => Some(self.history.ticks(ticks)),
                _ => Some(self.history.ticks(SLICE)),
            };
            let fault = (index, number);
            self.network.traps.push(Trap { fault, client, is_request, remaining, delay });
        }
    }

    pub(super) fn fire_timers(&mut self) -> Result<(), RealError> {
        let now = self.now();
        while let Some(due) = self.timers.iter().position(|(at, _)| *at <= now) {
            match self.timers.remove(due).1 {
                Timer::Inject(fault) => self.inject(fault),
                Timer::Heal(index) => self.heal(index)?,
                Timer::ServerOverdue(index) => {
                    let server = self.history.disturbances[index].action.server().unwrap_or(0);
                    let how = "did not become ready after a restart".to_owned();
                    return Err(RealError::Server { name: format!("s{}", server + 1), how });
                }
            }
        }
        for client in 0..self.clients.len() {
            if matches!(self.clients[client], Client::Starting(limit) if limit <= now) {
                self.abandon(client);
            }
        }
        Ok(())
    }

    pub(super) fn inject(&mut self, (index, number): (usize, usize)) {
        let actor = &self.actors[index];
        let (client, pending) = (actor.session.client, actor.pending);
        let Fault { trigger, mut action, .. } = actor.session.faults[number];
        let message = match trigger {
            Trigger::After(_) => None,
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
        let is_applicable = match action {
            Action::Cancel => pending.is_some() && actor.phase != Some(Phase::Hold),
            Action::Pause(_) => self.clients[client] == Client::Running,
            // Faults of servers do not overlap.
            Action::RestartServer(..) | Action::PauseServer(..) => {
                self.active().all(|it| it.client.is_some())
            }
            _ => true,
        };
        if !is_applicable {
            return;
        }
        self.record(client, action, message.is_some());
        let text = describe(action, message, self.history.ticks(action.duration()));
        self.log(Entry::Fault(node_name(client, action), text));
        match action {
            Action::Crash => self.crash(client),
            Action::Reset => self.testbed.reset_connections(client),
            Action::Cancel => {
                let id = pending.map_or(0, |(id, _)| id);
                self.testbed.send(client, &Request::new(id, Operation::Cancel));
            }
            Action::Pause(_) => {
                self.clients[client] = Client::Paused;
                self.testbed.world.pause(self.testbed.node(client));
            }
            Action::Delay(_) | Action::Release => {}
            Action::Slow(_) => {
                _ = self.network.slow.insert(client, self.history.ticks(SLOW_LATENCY))
            }
            Action::Cut(_) => _ = self.network.cut.insert(client),
            Action::RestartServer(server, _) => self.testbed.crash_server(server),
            Action::PauseServer(server, _) => self.testbed.set_server_paused(server, true),
        }
    }

    fn record(&mut self, client: usize, action: Action, hit_message: bool) {
        let (from, to) = (self.now(), self.after(action.duration()));
        if to > from {
            self.timers.push((to, Timer::Heal(self.history.disturbances.len())));
        }
        // Pending calls are given the full recovery time after the fault.
        let overdue = to + self.history.recovery();
        for (_, deadline) in self.actors.iter_mut().filter_map(|actor| actor.pending.as_mut()) {
            *deadline = overdue.max(*deadline);
        }
        let during_call =
            self.actors.iter().any(|it| it.session.client == client && it.pending.is_some());
        let client = action.server().is_none().then_some(client);
        self.history.disturbances.push(Disturbance {
            client,
            action,
            from,
            to,
            hit_message,
            during_call,
        });
    }

    /// The disturbances that have not ended.
    fn active(&self) -> impl Iterator<Item = &Disturbance> {
        self.timers.iter().filter_map(|(_, timer)| match timer {
            Timer::Heal(index) | Timer::ServerOverdue(index) => {
                self.history.disturbances.get(*index)
            }
            Timer::Inject(_) => None,
        })
    }

    fn heal(&mut self, index: usize) -> Result<(), RealError> {
        let Disturbance { client, action, .. } = self.history.disturbances[index];
        let is_cut = |it: &Disturbance| it.client == client && matches!(it.action, Action::Cut(_));
        let client = client.unwrap_or(0);
        let text = match action {
            Action::Pause(_) if self.clients[client] == Client::Paused => {
                self.clients[client] = Client::Running;
                self.testbed.world.resume(self.testbed.node(client));
                "resumes"
            }
            Action::Cut(_) if !self.active().any(is_cut) => {
                self.network.cut.remove(&client);
                // Otherwise TCP's backoff would prolong the fault.
                self.testbed.world.retransmit_now();
                "can reach the servers again"
            }
            Action::Slow(_) if self.network.slow.remove(&client).is_some() => {
                "has a fast network again"
            }
            Action::RestartServer(server, _) => {
                self.testbed.restart_server(server)?;
                self.timers.push((self.now() + SERVER_START_TIMEOUT, Timer::ServerOverdue(index)));
                "restarts"
            }
            Action::PauseServer(server, _) => {
                self.testbed.set_server_paused(server, false);
                "resumes"
            }
            _ => return Ok(()),
        };
        self.log(Entry::Fault(node_name(client, action), text.to_owned()));
        Ok(())
    }

    pub(super) fn server_ready(&mut self, server: usize) {
        let now = self.now();
        let is_overdue = |(_, timer): &mut (Time, Timer)| matches!(timer, Timer::ServerOverdue(_));
        for (_, timer) in self.timers.extract_if(.., is_overdue) {
            if let Timer::ServerOverdue(index) = timer {
                self.history.disturbances[index].to = now;
            }
        }
        self.log(Entry::Fault(format!("s{}", server + 1), "is ready".to_owned()));
    }

    /// Treats an adapter that exited by itself as crashed.
    pub(super) fn exited(&mut self, client: usize, status: &str) {
        self.record(client, Action::Crash, false);
        self.log(Entry::Fault(format!("c{}", client + 1), format!("exits by itself: {status}")));
        match self.clients[client] {
            Client::Starting(_) => self.abandon(client),
            _ => self.crash(client),
        }
    }

    fn crash(&mut self, client: usize) {
        self.testbed.crash_client(client);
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

fn node_name(client: usize, action: Action) -> String {
    action.server().map_or_else(|| format!("c{}", client + 1), |server| format!("s{}", server + 1))
}

/// `message` names the message that triggered the fault.
fn describe(action: Action, message: Option<&str>, duration: Duration) -> String {
    let duration = seconds(duration);
    let what = match (action, message) {
        (Action::Reset, Some(message)) => {
            return format!("loses a {message}: its connections are reset");
        }
        (Action::Delay(_), Some(message)) => {
            return format!("has a {message} delayed by {duration}");
        }
        (Action::Reset, None) => "has its connections reset".to_owned(),
        (Action::Crash, _) => "crashes".to_owned(),
        (Action::Cancel, _) => "cancels its call".to_owned(),
        (Action::Release, _) => "releases early".to_owned(),
        (Action::Pause(_) | Action::PauseServer(..), _) => format!("is paused for {duration}"),
        (Action::Delay(_) | Action::Cut(_), _) => format!("is partitioned for {duration}"),
        (Action::Slow(_), _) => {
            format!(
                "has a latency of {}% of the lease for {duration}",
                f64::from(SLOW_LATENCY) / 10.0
            )
        }
        (Action::RestartServer(..), _) => format!("crashes for {duration}"),
    };
    what + &message.map(|message| format!(", with a {message} in flight")).unwrap_or_default()
}
