//! Runs the world, and passes its events to the tracer, the adapters and the cluster.

use super::VirtualEnvironment;
use crate::virtual_time::scripted::{DiskEvent, DiskEventKind};
use crate::virtual_time::{engine_error, rejections};
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::environment::Notice;
use locklab_virtual_time::{Delivery, Event, NodeId};

impl VirtualEnvironment {
    /// Runs the world until one event or the cluster's next deadline, at most until `deadline`.
    /// Returns true if there is output for the host.
    pub(in super::super) fn step(
        &mut self,
        deadline: Time,
        notices: &mut Vec<Notice>,
    ) -> Result<bool, RealError> {
        let limit = self.cluster.next_deadline().map_or(deadline, |at| at.min(deadline));
        let limit = limit.max(self.world.now());
        let has_output = loop {
            let stop =
                self.breakpoint.as_ref().map(|it| self.origin + it.after).filter(|at| *at < limit);
            match self
                .world
                .run_until(stop.unwrap_or(limit), &mut self.network)
                .map_err(engine_error)?
            {
                // Only traced runs see these, so they must not change when anything else happens.
                Some(Event::Delivered(delivery)) => {
                    self.trace_disks();
                    let sent = self.run_time(delivery.sent);
                    if let Some(edit) = self.tracer.delivery(self.world.now(), &delivery, sent) {
                        rejections::apply(&mut self.world, &delivery, &edit);
                    }
                    if self.shows_new_leader(&delivery) || self.tracer.is_batch_full() {
                        return Ok(true);
                    }
                }
                Some(Event::Written(write)) => {
                    self.tracer.write(&write);
                    if let Some(id) = self.tracer.rejections.sprung.take() {
                        notices.push(Notice::Caught(id));
                        break false;
                    }
                }
                Some(event) => break self.handle(event)?,
                None => match self.breakpoint.take_if(|_| stop.is_some()) {
                    Some(breakpoint) => breakpoint.wait(&self.world, &self.layout)?,
                    None => break false,
                },
            }
        };
        self.cluster.poll(&mut self.world, notices)?;
        Ok(has_output)
    }

    /// Returns true if a scripted case must learn of a new leader. A scenario must not, because its
    /// traced and untraced runs would then differ.
    fn shows_new_leader(&mut self, delivery: &Delivery) -> bool {
        let (recipe, now) = (&self.layout.recipe, self.world.now());
        let ends = (delivery.from.0, delivery.to.0);
        let is_new = self.cluster.callers.observe(ends, delivery.sent, now)
            && self.tracer.only_clients
            && recipe.is_on_trial();
        if is_new {
            self.cluster.expect_leader_change(now);
        }
        is_new
    }

    /// Notes what the servers have done with their disks, if a story is to show that.
    pub(super) fn trace_disks(&mut self) {
        let now = self.run_time(self.world.now());
        for (server, known) in self.disks.iter_mut().enumerate() {
            let new = self.world.disk_activity(NodeId(server));
            let old = std::mem::replace(known, new);
            let lost = new.lost_writes - old.lost_writes;
            let kinds = [
                (new.syncs > old.syncs).then_some(DiskEventKind::Sync),
                (new.rewrites > old.rewrites).then_some(DiskEventKind::Rewrite),
                (lost > 0).then_some(DiskEventKind::Loss(lost)),
            ];
            let event = |kind| DiskEvent { at: now, server, kind };
            self.disk_events.extend(kinds.into_iter().flatten().map(event));
        }
    }

    /// Returns true if the event is output for the host.
    pub(super) fn handle(&mut self, event: Event) -> Result<bool, RealError> {
        let (Event::Stdout { process, .. }
        | Event::Stderr { process, .. }
        | Event::Exited { process, .. }) = event
        else {
            return self.cluster.handle(&mut self.world, &event).map(|()| false);
        };
        let now = self.world.now();
        let client = self.adapters.iter().position(|it| it.process == Some(process));
        let log = match client {
            Some(client) => Some(&mut self.adapters[client].stderr),
            None => self.cluster.log_of(process).map(|(_, log)| log),
        };
        log.into_iter().for_each(|log| log.note_missing(self.world.missing_features(process)));
        match (client, event) {
            (Some(client), Event::Stdout { bytes, .. }) => {
                let adapter = &mut self.adapters[client];
                adapter.decoder.push(&bytes, &mut adapter.output);
                return Ok(true);
            }
            (Some(client), Event::Exited { status, .. }) => {
                self.adapters[client].exit = Some(status);
                return Ok(true);
            }
            (Some(client), Event::Stderr { bytes, .. }) => {
                let lines = self.adapters[client].stderr.append(&bytes);
                self.tracer.log_lines(now, self.layout.servers.len() + client, &lines);
            }
            (None, Event::Stdout { bytes, .. } | Event::Stderr { bytes, .. }) => {
                if let Some((slot, log)) = self.cluster.log_of(process) {
                    self.tracer.log_lines(now, slot, &log.append(&bytes));
                }
            }
            (_, event) => self.cluster.handle(&mut self.world, &event)?,
        }
        Ok(false)
    }
}
