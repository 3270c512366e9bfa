//! Records the traffic of the workers, and what the checks read.

use super::{Driver, Entry};
use crate::application_test::checking::outcome::refusal;
use crate::application_test::observation::{Effect, Party, Route, Stamp};
use crate::virtual_time::rejections::as_seen_by_client;
use locklab_virtual_time::{Delivery, NodeId};

impl Driver<'_> {
    pub(super) fn message(&mut self, delivery: &Delivery) {
        let Delivery { connection, from, to, to_server: is_request, sent, .. } = *delivery;
        let (client, peer) = if is_request { (from.0, to.0) } else { (to.0, from.0) };
        let application = self.application;
        let Some(worker) = client.checked_sub(application.slot(0)) else { return };
        let role = application.workers.get(worker).map(|it| it.1);
        let (service, party) = self.party(peer);
        let is_reliable = role.is_none_or(|it| application.file.workers[it].reliable);
        let route = Route {
            connection,
            worker,
            role: role.unwrap_or_default(),
            is_reliable,
            peer,
            service,
            party,
        };
        let stamp = Stamp {
            sent,
            arrived: self.now(),
            wall_time: self.machines.wall_time(),
            ..Stamp::default()
        };
        if is_request && (role.is_none() || self.serving.contains(&worker)) {
            self.wake(peer);
        }
        match role {
            None => self.check_message(route, delivery, stamp),
            Some(_) if client != peer && peer < self.operator() => {
                self.worker_message(route, delivery, stamp)
            }
            Some(_) => {}
        }
    }

    /// The first slot of a node's cluster or of its copies, and what it is.
    pub(super) fn party(&self, slot: usize) -> (usize, Party) {
        let (application, workers) = (self.application, &self.application.workers);
        match slot.checked_sub(application.slot(0)) {
            None if application.is_fallible_server(slot) => {
                (application.service_of(slot).start, Party::Server)
            }
            None => (slot, Party::Endpoint),
            Some(worker) => {
                let first =
                    workers.get(worker).and_then(|own| workers.iter().position(|it| it.1 == own.1));
                (application.slot(first.unwrap_or(worker)), Party::Worker)
            }
        }
    }

    fn check_message(
        &mut self,
        route: Route,
        Delivery { to_server, bytes, .. }: &Delivery,
        stamp: Stamp,
    ) {
        let is_healthy = self.are_servers_running();
        // The servers' own health checks run on the same machine, but not for long.
        let Some((_, outcome)) = &mut self.command else { return };
        let (focus, recorder) = (&mut self.history.focus, &mut self.history.check_recorder);
        focus.record_bytes(route.service, route.party, if *to_server { 0 } else { bytes.len() });
        let (_, begun) = recorder.record(route, *to_server, bytes, stamp);
        if *to_server {
            return begun.into_iter().for_each(|index| focus.record(&recorder.operations()[index]));
        }
        let refusal = refusal(bytes);
        *outcome.answers.entry(route.peer).or_insert(true) &= refusal.is_none();
        if let Some(why) = refusal.filter(|_| is_healthy) {
            outcome.refusal =
                Some(format!("{} answers: {why}", self.application.node_name(route.peer)));
        }
    }

    fn worker_message(&mut self, route: Route, delivery: &Delivery, stamp: Stamp) {
        let (worker, world) = (route.worker, self.machines.world());
        let clock_reads = world.wall_clock_reads(NodeId(self.application.slot(worker)));
        let stamp = Stamp {
            clock_reads,
            engine_steps: world.steps(),
            starts: self.history.workers[worker].starts,
            ..stamp
        };
        let edit = self.intercept(route, delivery);
        let bytes = as_seen_by_client(delivery, edit.as_ref());
        let (message, touched) =
            self.history.recorder.record(route, delivery.to_server, bytes, stamp);
        let operations = || touched.iter().map(|index| &self.history.recorder.operations()[*index]);
        let effect = operations().map(|it| it.effect).min().unwrap_or(Effect::Chatter);
        self.has_unchecked_write = self.has_unchecked_write
            || operations().any(|it| {
                it.conclusion().is_some() && !it.is_uncommitted && self.history.focus.covers(it)
            });
        if message.is_request && effect != Effect::Chatter {
            self.history.workers[worker].processes.iter_mut().for_each(|it| it.has_begun = true);
            self.end_loop(worker);
        }
        if effect == Effect::Change {
            self.read_assertions(worker);
            self.note_handlers(worker);
        }
        self.record(Entry::Message(message));
    }
}
