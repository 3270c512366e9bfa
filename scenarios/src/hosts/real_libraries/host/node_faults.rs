//! The effects of faults on processes that are not our own.

use super::Host;
use super::client::Next;
use crate::hosts::real_libraries::RealError;
use crate::hosts::real_libraries::clock::WallClock;
use crate::hosts::real_libraries::lock::{RealServer, SeenServers};
use locklab_protocols::contract::{HostEvent, Servers};
use locklab_protocols::id::ServerId;
use locklab_sim::aim::{AimContext, NodeSet};
use locklab_sim::fault::{Crash, FaultSpec, NodeFault};
use std::io;

impl Host<'_> {
    /// The servers, as they are seen from outside.
    pub(super) fn seen_servers(&self) -> SeenServers {
        let leaders = self.servers.leaders();
        let all = 0..self.servers.all.len();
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
        let (now, servers) = (self.time(), self.servers.all.len());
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

    pub(super) fn begin_at_server(
        &mut self,
        slot: usize,
        fault: usize,
        what: NodeFault,
    ) -> Result<(), RealError> {
        if let FaultSpec::Crash(Crash { flush: true, .. }) = &self.plan.faults[fault].kind {
            if self.servers.all[slot].flush() {
                self.engine.bite(fault);
            }
            return Ok(());
        }
        let server = &mut self.servers.all[slot];
        match what {
            NodeFault::Paused => {
                let stands = !server.faults.paused.is_empty();
                if stands || server.stop() {
                    server.faults.add(fault, what);
                    if !stands {
                        self.see(slot, HostEvent::Paused)?;
                    }
                }
            }
            NodeFault::Crashed(loss) => {
                server.faults.add(fault, what);
                if server.kill() {
                    server.faults.paused.clear();
                    server.lose(loss)?;
                    self.engine.bite(fault);
                    self.see(slot, HostEvent::Crashed)?;
                } else {
                    server.lose(loss)?;
                }
            }
            NodeFault::ClockSet(_) | NodeFault::ClockStrobes { .. } => {
                server.faults.add(fault, what)
            }
            NodeFault::ClockRate(percent) => self.clock_runs_at(slot, fault, percent),
            NodeFault::ClockFrozen => self.clock_runs_at(slot, fault, 0),
            // Nobody can do these to a program that does not know it.
            NodeFault::Slow(_)
            | NodeFault::DiskStalled
            | NodeFault::DiskLies
            | NodeFault::Operated(_) => {}
        }
        Ok(())
    }

    pub(super) fn end_at_server(
        &mut self,
        slot: usize,
        fault: usize,
        what: NodeFault,
    ) -> Result<(), RealError> {
        let server = &mut self.servers.all[slot];
        let stood = server.faults.paused.contains(&fault);
        server.faults.remove(fault, what);
        match what {
            NodeFault::Paused if stood && server.faults.paused.is_empty() => {
                server.go_on();
                self.engine.bite(fault);
                self.see(slot, HostEvent::Resumed)?;
            }
            NodeFault::Crashed(_) if !server.is_up() && server.faults.down.is_empty() => {
                server.spawn()?;
                server.process().into_iter().for_each(|process| self.folders.watch(process));
            }
            NodeFault::ClockRate(_) | NodeFault::ClockFrozen => {
                self.clock_runs_at(slot, fault, 100);
            }
            // Where the guards above do not hold, another fault of the kind lasts. The others leave nothing to do.
            NodeFault::Paused
            | NodeFault::Crashed(_)
            | NodeFault::ClockSet(_)
            | NodeFault::ClockStrobes { .. }
            | NodeFault::Slow(_)
            | NodeFault::DiskStalled
            | NodeFault::DiskLies
            | NodeFault::Operated(_) => {}
        }
        let now = self.time();
        self.possible_holds.servers_troubled(now);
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
            NodeFault::Paused => {
                let stands = one.stands();
                let stops = one.adapter.as_mut().is_some_and(|adapter| adapter.control.stop());
                if stops {
                    one.faults.add(fault, what);
                    if !stands {
                        self.see(slot, HostEvent::Paused)?;
                    }
                }
            }
            NodeFault::Crashed(_) => {
                one.faults.add(fault, what);
                if let Some(mut adapter) = one.adapter.take() {
                    adapter.control.kill();
                    one.forget();
                    self.engine.bite(fault);
                    self.see(slot, HostEvent::Crashed)?;
                }
            }
            NodeFault::Slow(_) | NodeFault::ClockSet(_) | NodeFault::ClockStrobes { .. } => {
                one.faults.add(fault, what);
            }
            NodeFault::ClockRate(percent) => self.clock_runs_at(slot, fault, percent),
            NodeFault::ClockFrozen => self.clock_runs_at(slot, fault, 0),
            // A lock client that keeps something on a disk is beyond us, and so is what its servers keep for it.
            NodeFault::DiskStalled | NodeFault::DiskLies | NodeFault::Operated(_) => {}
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
        let stood = one.faults.paused.contains(&fault);
        one.faults.remove(fault, what);
        match what {
            NodeFault::Paused if stood => {
                one.stood.push(fault);
                if !one.stands() {
                    let stood = std::mem::take(&mut one.stood);
                    if let Some(adapter) = &mut one.adapter {
                        adapter.control.go_on();
                    }
                    self.engine.bite_all(&stood);
                    self.mix_after_pause(client);
                    self.see(slot, HostEvent::Resumed)?;
                    self.ask_next(client)?;
                }
            }
            NodeFault::Crashed(_) if one.adapter.is_none() && one.faults.down.is_empty() => {
                self.start_adapter(client)?;
            }
            NodeFault::ClockRate(_) | NodeFault::ClockFrozen => {
                self.clock_runs_at(slot, fault, 100);
            }
            NodeFault::Paused
            | NodeFault::Crashed(_)
            | NodeFault::ClockSet(_)
            | NodeFault::ClockStrobes { .. }
            | NodeFault::Slow(_)
            | NodeFault::DiskStalled
            | NodeFault::DiskLies
            | NodeFault::Operated(_) => {}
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
            place += order.messages_before_timer(waiting, &mut one.chance) as usize;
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
                self.engine.bite(fault);
                if !stood {
                    self.see(slot, HostEvent::Paused)?;
                }
            }
            NodeFault::Crashed(loss) => {
                self.storage_faults.add(fault, what);
                self.views.iter_mut().for_each(|view| view.crash(loss));
                if !was_down {
                    self.storage_faults.paused.clear();
                    self.engine.bite(fault);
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
            | NodeFault::Operated(_) => {}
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
            | NodeFault::Operated(_) => {}
        }
        Ok(())
    }

    /// The clock of a node, where it has one of its own.
    pub(super) fn clock(&mut self, slot: usize) -> Option<&mut WallClock> {
        match slot.checked_sub(self.servers.all.len()) {
            None => self.servers.all[slot].clock.as_mut(),
            Some(client) => self.clients.get_mut(client)?.clock.as_mut(),
        }
    }

    /// The readings of a clock count as felt from now on.
    pub(super) fn count_from_now(&mut self, slot: usize, fault: usize) {
        let reads = self.clock(slot).map(|clock| clock.reads());
        if let Some(reads) = reads {
            self.clock_readings.entry((fault, slot)).or_insert(reads);
        }
    }

    fn clock_runs_at(&mut self, slot: usize, fault: usize, percent: u32) {
        self.count_from_now(slot, fault);
        let set = self.clock(slot).map(|clock| clock.set_rate(percent));
        self.clock_was_set(slot, set);
    }

    pub(super) fn clock_was_set(&mut self, slot: usize, set: Option<io::Result<()>>) {
        let node = self.node(slot);
        match set {
            Some(Ok(())) if slot < self.servers.all.len() => self.possible_holds.clocks_are_wrong(),
            Some(Ok(())) => {}
            Some(Err(error)) => {
                self.notes.insert(format!("the clock of {node} cannot be set: {error}"));
            }
            None => {
                let why = "there is no C compiler here, or this is not Linux";
                self.notes.insert(format!("the clock of {node} cannot be set: {why}"));
            }
        }
    }

    /// Wrong clocks were felt as often as they were read.
    pub(super) fn count_clock_readings(&mut self) {
        for ((fault, slot), before) in std::mem::take(&mut self.clock_readings) {
            let reads = self.clock(slot).map_or(0, |clock| clock.reads()).saturating_sub(before);
            self.engine.bite_often(fault, reads);
            if reads == 0 {
                let node = self.node(slot);
                let said = "does not read its clock through the C library, and cannot be shown a wrong one";
                self.notes.insert(format!("{node} {said}"));
            }
        }
    }
}
