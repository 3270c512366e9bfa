//! Applies faults to servers, clients and the storage.

use super::Host;
use super::client::Next;
use crate::RealError;
use crate::environment::ClockChange;
use crate::lock::{RealServer, SeenServers};
use locklab_contract::contract::{HostEvent, Servers};
use locklab_contract::id::ServerId;
use locklab_sim::aim::{AimContext, NodeSet};
use locklab_sim::fault::{Crash, DiskLoss, FaultSpec, NodeFault, NodeFaults};

impl Host<'_> {
    /// The servers, as they are seen from outside.
    pub(super) fn seen_servers(&self) -> SeenServers {
        let leaders = self.environment.leaders();
        let all = 0..self.servers.len();
        SeenServers(
            all.map(|slot| RealServer { leads: leaders.contains(&ServerId::at(slot)) }).collect(),
        )
    }

    pub(super) fn aim_context(&self, seen: &SeenServers, subject: Option<usize>) -> AimContext<'_> {
        let servers = (&self.lock, Servers::of_states(seen));
        AimContext::new(&servers, self.clients.len(), &self.roles, subject)
    }

    /// A fault touches these nodes: leases may end unseen from now on.
    pub(super) fn trouble(&mut self, touched: &NodeSet) {
        let (now, servers) = (self.time(), self.servers.len());
        for slot in touched.slots() {
            match slot.checked_sub(servers) {
                None => self.possible_holds.servers_troubled(now),
                Some(client) if client < self.clients.len() => {
                    self.possible_holds.client_troubled(self.clients[client].id, now);
                }
                Some(_) => {}
            }
        }
    }

    /// Unsynced writes are lost only with the power.
    fn crash(&mut self, slot: usize, loss: DiskLoss) {
        match loss {
            DiskLoss::UnsyncedLost => self.environment.power_off(slot),
            DiskLoss::Kept | DiskLoss::Wiped => self.environment.kill(slot),
        }
    }

    pub(super) fn begin_at_server(
        &mut self,
        slot: usize,
        fault: usize,
        what: NodeFault,
    ) -> Result<(), RealError> {
        if let FaultSpec::Crash(Crash { flush: true, .. }) = &self.plan.faults[fault].kind {
            self.environment.flush_server(slot, fault);
            return Ok(());
        }
        let server = &mut self.servers[slot];
        let (was_up, was_paused) = (server.faults.down.is_empty(), is_paused(&server.faults));
        match what {
            NodeFault::Paused if was_up => {
                server.faults.add(fault, what);
                if !was_paused {
                    self.environment.pause(slot);
                    self.see(slot, HostEvent::Paused)?;
                }
            }
            NodeFault::Crashed(loss) => {
                server.faults.add(fault, what);
                server.faults.paused.clear();
                if was_up {
                    self.crash(slot, loss);
                    self.engine.record_hit(fault);
                    self.see(slot, HostEvent::Crashed)?;
                }
                self.environment.lose_data(slot, loss)?;
            }
            NodeFault::DiskStalled => {
                server.faults.add(fault, what);
                self.environment.stall_disk(slot, Some(fault));
            }
            _ => self.begin_clock_fault(slot, fault, what),
        }
        Ok(())
    }

    pub(super) fn end_at_server(
        &mut self,
        slot: usize,
        fault: usize,
        what: NodeFault,
    ) -> Result<(), RealError> {
        let server = &mut self.servers[slot];
        let (was_up, was_paused) = (server.faults.down.is_empty(), is_paused(&server.faults));
        server.faults.remove(fault, what);
        match what {
            NodeFault::Paused if was_paused => {
                self.engine.record_hit(fault);
                if !is_paused(&server.faults) {
                    self.environment.resume(slot);
                    self.see(slot, HostEvent::Resumed)?;
                }
            }
            NodeFault::Crashed(_) if !was_up && server.faults.down.is_empty() => {
                server.incarnation.0 += 1;
                self.environment.restart_server(slot)?;
            }
            NodeFault::DiskStalled => {
                self.environment.stall_disk(slot, server.faults.stalled.last().copied());
            }
            _ => self.end_clock_fault(slot, fault, what),
        }
        self.possible_holds.servers_troubled(self.time());
        Ok(())
    }

    pub(super) fn begin_at_client(
        &mut self,
        slot: usize,
        client: usize,
        fault: usize,
        what: NodeFault,
    ) -> Result<(), RealError> {
        let one = &mut self.clients[client];
        match what {
            NodeFault::Paused if one.is_up => {
                let was_paused = one.is_paused();
                one.faults.add(fault, what);
                if !was_paused {
                    self.environment.pause(slot);
                    self.see(slot, HostEvent::Paused)?;
                }
            }
            NodeFault::Crashed(loss) => {
                one.faults.add(fault, what);
                one.restart_at = None;
                if one.is_up {
                    one.forget();
                    self.crash(slot, loss);
                    self.engine.record_hit(fault);
                    self.see(slot, HostEvent::Crashed)?;
                }
            }
            NodeFault::Slow(_) => one.faults.add(fault, what),
            NodeFault::DiskStalled => {
                one.faults.add(fault, what);
                self.environment.stall_disk(slot, Some(fault));
            }
            NodeFault::Cancels(how) => self.environment.set_cancellation(client, fault, Some(how)),
            _ => self.begin_clock_fault(slot, fault, what),
        }
        Ok(())
    }

    pub(super) fn end_at_client(
        &mut self,
        slot: usize,
        client: usize,
        fault: usize,
        what: NodeFault,
    ) -> Result<(), RealError> {
        let one = &mut self.clients[client];
        let paused_by_it = one.faults.paused.contains(&fault);
        one.faults.remove(fault, what);
        match what {
            NodeFault::Paused if paused_by_it => {
                one.stood.push(fault);
                if !one.is_paused() {
                    self.environment.resume(slot);
                    self.engine.record_hit_on_all(&std::mem::take(&mut one.stood));
                    self.mix_after_pause(client);
                    self.see(slot, HostEvent::Resumed)?;
                    self.ask_next(client)?;
                }
            }
            NodeFault::Crashed(_) if !one.is_up && one.faults.down.is_empty() => {
                self.start_adapter(client)?;
            }
            NodeFault::DiskStalled => {
                self.environment.stall_disk(slot, one.faults.stalled.last().copied());
            }
            NodeFault::Cancels(_) => self.environment.set_cancellation(client, fault, None),
            _ => self.end_clock_fault(slot, fault, what),
        }
        Ok(())
    }

    /// Puts the timers that fell due in a pause among the messages that came in it.
    fn mix_after_pause(&mut self, client: usize) {
        let (now, order) = (self.time(), self.plan.after_pause);
        let one = &mut self.clients[client];
        let mut due: Vec<_> = one.timers.iter().filter(|(_, at)| **at <= now).collect();
        due.sort_by_key(|(_, at)| **at);
        let due: Vec<_> = due.into_iter().map(|(timer, _)| *timer).collect();
        let mut place = 0;
        for timer in due {
            let waiting = u32::try_from(one.inputs.len() - place).unwrap_or(u32::MAX);
            place += order.messages_before_timer(waiting, &mut one.rng) as usize;
            one.inputs.insert(place, Next::Due(timer));
            place += 1;
        }
    }

    pub(super) fn begin_at_storage(
        &mut self,
        slot: usize,
        fault: usize,
        what: NodeFault,
    ) -> Result<(), RealError> {
        let (stood, was_down) =
            (!self.storage_faults.paused.is_empty(), !self.storage_faults.down.is_empty());
        match what {
            NodeFault::Paused if !was_down => {
                self.storage_faults.add(fault, what);
                self.engine.record_hit(fault);
                if !stood {
                    self.see(slot, HostEvent::Paused)?;
                }
            }
            NodeFault::Crashed(loss) => {
                self.storage_faults.add(fault, what);
                self.views.iter_mut().for_each(|view| view.crash(loss));
                if !was_down {
                    self.storage_faults.paused.clear();
                    self.engine.record_hit(fault);
                    self.see(slot, HostEvent::Crashed)?;
                }
            }
            // The storage has no clock, and its disk is this program's memory.
            NodeFault::Paused
            | NodeFault::ClockRate(_)
            | NodeFault::ClockFrozen
            | NodeFault::ClockSet(_)
            | NodeFault::ClockStrobes { .. }
            | NodeFault::Slow(_)
            | NodeFault::DiskStalled
            | NodeFault::DiskLies
            | NodeFault::Operated(_)
            | NodeFault::Cancels(_) => {}
        }
        Ok(())
    }

    pub(super) fn end_at_storage(
        &mut self,
        slot: usize,
        fault: usize,
        what: NodeFault,
    ) -> Result<(), RealError> {
        let faults = &mut self.storage_faults;
        let (stood, was_down) = (!faults.paused.is_empty(), !faults.down.is_empty());
        faults.remove(fault, what);
        match what {
            NodeFault::Paused if stood && self.storage_faults.paused.is_empty() => {
                self.see(slot, HostEvent::Resumed)?;
            }
            NodeFault::Crashed(_) if was_down && self.storage_faults.down.is_empty() => {
                self.views.iter_mut().for_each(super::view::View::restart);
                self.storage_life.0 += 1;
                self.see(slot, HostEvent::Started(self.storage_life))?;
            }
            NodeFault::Paused
            | NodeFault::Crashed(_)
            | NodeFault::ClockRate(_)
            | NodeFault::ClockFrozen
            | NodeFault::ClockSet(_)
            | NodeFault::ClockStrobes { .. }
            | NodeFault::Slow(_)
            | NodeFault::DiskStalled
            | NodeFault::DiskLies
            | NodeFault::Operated(_)
            | NodeFault::Cancels(_) => {}
        }
        Ok(())
    }

    /// Starts a fault that changes the speed of a clock. Jumps arrive through `set_clock`, and the
    /// remaining faults are rejected beforehand.
    fn begin_clock_fault(&mut self, slot: usize, fault: usize, what: NodeFault) {
        match what {
            NodeFault::ClockRate(rate) => self.change_clock(slot, fault, ClockChange::Rate(rate)),
            NodeFault::ClockFrozen => self.change_clock(slot, fault, ClockChange::Freeze),
            _ => {}
        }
    }

    fn end_clock_fault(&mut self, slot: usize, fault: usize, what: NodeFault) {
        match what {
            NodeFault::ClockRate(_) => self.change_clock(slot, fault, ClockChange::Rate(100)),
            NodeFault::ClockFrozen => self.change_clock(slot, fault, ClockChange::Thaw),
            _ => {}
        }
    }

    pub(super) fn change_clock(&mut self, slot: usize, fault: usize, change: ClockChange) {
        // The storage has no clock.
        if slot == self.storage() {
            return;
        }
        self.clock_readings.entry((fault, slot)).or_insert(self.environment.clock_reads(slot));
        match self.environment.change_clock(slot, change) {
            Ok(()) if slot < self.servers.len() => self.possible_holds.clocks_are_wrong(),
            Ok(()) => {}
            Err(why) => {
                self.clock_readings.remove(&(fault, slot));
                self.notes.insert(format!("the clock of {} cannot be set: {why}", self.node(slot)));
            }
        }
    }

    /// Counts each read of a changed clock as a hit of its fault.
    pub(super) fn count_clock_readings(&mut self) {
        for ((fault, slot), before) in std::mem::take(&mut self.clock_readings) {
            let reads = self.environment.clock_reads(slot).saturating_sub(before);
            self.engine.record_hits(fault, reads);
            if reads == 0 {
                let node = self.node(slot);
                let said = "does not read its clock through the C library, and cannot be shown a wrong one";
                self.notes.insert(format!("{node} {said}"));
            }
        }
    }
}

fn is_paused(faults: &NodeFaults) -> bool {
    !faults.paused.is_empty()
}
