//! Starts, kills, wipes and restarts the node processes of a run.

use super::{Cluster, ClusterEvent};
use crate::LiveError;
use crate::journal::{ControlMessage, DiskState, NodeConfig};
use crate::process::Process;
use crate::replay::Outside;
use locklab_contract::contract::{HostEvent, Trigger};
use locklab_contract::id::{Incarnation, NodeId};
use locklab_real::supervision::clocks::NodeClocks;
use locklab_real::supervision::plain_file;
use locklab_sim::fault::{DiskLoss, NodeFault, NodeFaults};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

/// So many bytes of what a dead node said last are read, at the most.
const LAST_WORDS: u64 = 16 * 1024;

/// A node and what faults have made of it.
#[derive(Debug)]
pub(crate) struct ManagedNode {
    pub(crate) id: NodeId,
    pub(super) folder: PathBuf,
    pub(crate) process: Option<Process>,
    pub(super) life: u32,
    /// True if it is to be killed for good, or was: it says nothing more.
    pub(super) dies: bool,
    /// The number of times that something else than the host killed it.
    pub(super) killed: u32,
    pub(super) durable: u64,
    /// The event at which it is about to halt.
    pub(super) halt: Option<Trigger>,
    losses: Vec<DiskLoss>,
    /// The faults that are upon it.
    pub(crate) faults: NodeFaults,
    /// Pauses that are over, while it stands still for another one.
    stood: Vec<usize>,
    pub(crate) clocks: NodeClocks,
}

impl ManagedNode {
    /// Nobody sits there yet.
    pub(super) fn new(id: NodeId, folder: PathBuf) -> Self {
        Self {
            id,
            folder,
            process: None,
            life: 0,
            dies: false,
            killed: 0,
            durable: 0,
            halt: None,
            losses: Vec::new(),
            faults: NodeFaults::default(),
            stood: Vec::new(),
            clocks: NodeClocks::default(),
        }
    }

    /// Ends a pause. If the node goes on now, returns the pauses for which it stood still. A pause
    /// that struck an earlier life ended with that life, and the present one does not feel it.
    pub(crate) fn end_pause(&mut self, fault: usize) -> Option<Vec<usize>> {
        if !self.faults.paused.contains(&fault) {
            return None;
        }
        self.faults.remove(fault, NodeFault::Paused);
        self.stood.push(fault);
        self.faults.paused.is_empty().then(|| std::mem::take(&mut self.stood))
    }

    /// Frees the node of what ends with its life.
    pub(super) fn dies(&mut self) {
        self.dies = true;
        self.faults.paused.clear();
        self.stood.clear();
    }
}

impl Cluster {
    pub(super) fn spawn(&mut self, slot: usize) -> Result<(), LiveError> {
        let managed = &mut self.managed[slot];
        std::fs::create_dir_all(&managed.folder).map_err(LiveError::io("create a directory"))?;
        managed.life += 1;
        managed.dies = false;
        let life = managed.life;
        let config = NodeConfig {
            protocol: self.name.clone(),
            scenario: self.scenario.clone(),
            node: managed.id,
            life: Incarnation(life),
            run: self.run,
            folder: managed.folder.clone(),
            transport: self.options.transport,
            halts: self.halts.clone(),
            seed: self.seed,
            clocks: managed.clocks,
            disk: DiskState::of(&managed.faults),
            slow: managed.faults.step_time().unwrap_or_default(),
            host: std::process::id(),
        };
        let errors = managed.folder.join("errors");
        let errors = plain_file::open(&errors, File::options().create(true).append(true));
        let errors = errors.map_err(LiveError::io("create a file"))?;
        let speaks = self.speaks.clone();
        // Who speaks faster than the host can follow waits for it. When nobody hears, the run is over.
        let hear = move |said| drop(speaks.blocking_send((slot, life, said)));
        let process = Process::start(&self.options.program, &["live-node"], &config, errors, hear);
        managed.process = Some(process.map_err(LiveError::io("start a process"))?);
        Ok(())
    }

    pub(super) fn begin(&mut self, slot: usize) {
        let (peers, epoch) = (self.ports.clone(), self.epoch);
        self.say(slot, &ControlMessage::Begin { peers, epoch });
    }

    pub(crate) fn say(&mut self, slot: usize, control: &ControlMessage) {
        if let Some(process) = &mut self.managed[slot].process {
            process.say(control);
        }
    }

    /// A node that nobody killed is dead, in this way.
    pub(super) fn died(&mut self, slot: usize, how: &str) -> LiveError {
        let managed = &mut self.managed[slot];
        // Nothing more comes from it.
        managed.process = None;
        let errors = last_words(&managed.folder.join("errors")).unwrap_or_default();
        let last: Vec<&str> = errors.lines().rev().take(8).collect();
        let last: Vec<&str> = last.into_iter().rev().collect();
        LiveError::Died { node: managed.id, how: format!("{how}\n{}", last.join("\n")) }
    }

    /// Kills a node; what it has said until now is heard before it counts as dead.
    pub(crate) fn kill(&mut self, slot: usize, loss: DiskLoss) -> Result<bool, LiveError> {
        let managed = &mut self.managed[slot];
        managed.losses.push(loss);
        let Some(process) = managed.process.as_mut().filter(|_| !managed.dies) else {
            if managed.process.is_none() {
                self.lose(slot)?;
            }
            return Ok(false);
        };
        process.kill();
        managed.dies();
        let at = self.epoch.time();
        self.happened.push((at, ClusterEvent::Outside(slot, Outside::Event(HostEvent::Crashed))));
        Ok(true)
    }

    /// A node that was killed has said its last word.
    pub(super) fn is_dead(&mut self, slot: usize) -> Result<(), LiveError> {
        let crashed = Outside::Event(HostEvent::Crashed);
        let managed = &self.managed[slot];
        if self.replay.is_up(slot) && managed.losses.iter().all(|loss| *loss == DiskLoss::Kept) {
            // Its sockets led to the relay, which therefore says what the machine says for a process that died.
            for (to, body) in self.replay.closed_connections(slot) {
                self.relay.say(managed.id, to, &body);
            }
        }
        self.replay.outside(self.epoch.time(), slot, &crashed, &mut self.online);
        self.is_over(slot, false, self.epoch.time());
        self.managed[slot].process = None;
        self.managed[slot].halt = None;
        self.lose(slot)?;
        self.restart(slot)
    }

    /// Takes from the disk of a dead node what its crash takes.
    fn lose(&mut self, slot: usize) -> Result<(), LiveError> {
        let managed = &mut self.managed[slot];
        let disk = managed.folder.join("disk");
        for loss in std::mem::take(&mut managed.losses) {
            let lost = match loss {
                DiskLoss::Kept => Ok(()),
                DiskLoss::UnsyncedLost if !disk.exists() => Ok(()),
                DiskLoss::UnsyncedLost => {
                    let file = plain_file::open(&disk, File::options().write(true));
                    file.and_then(|file| file.set_len(managed.durable))
                }
                DiskLoss::Wiped if !disk.exists() => Ok(()),
                DiskLoss::Wiped => std::fs::remove_file(&disk),
            };
            lost.map_err(LiveError::io("truncate a data file"))?;
        }
        Ok(())
    }

    /// Starts a dead node again if nothing keeps it down.
    pub(crate) fn restart(&mut self, slot: usize) -> Result<(), LiveError> {
        let managed = &self.managed[slot];
        if managed.process.is_none() && managed.faults.down.is_empty() {
            self.spawn(slot)
        } else {
            Ok(())
        }
    }
}

/// The end of what a node wrote to its standard error, which may be long.
fn last_words(errors: &Path) -> io::Result<String> {
    let mut file = plain_file::open(errors, File::options().read(true))?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(LAST_WORDS)))?;
    let mut said = Vec::new();
    file.take(LAST_WORDS).read_to_end(&mut said)?;
    Ok(String::from_utf8_lossy(&said).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::id::ClientId;

    #[test]
    fn a_life_does_not_feel_the_pause_of_the_one_before() {
        let mut managed = ManagedNode::new(ClientId(1).into(), PathBuf::new());
        managed.faults.add(0, NodeFault::Paused);
        managed.dies();
        managed.faults.add(1, NodeFault::Paused);
        managed.faults.add(2, NodeFault::Paused);
        assert_eq!(managed.end_pause(0), None, "it struck a life that is over");
        assert_eq!(managed.end_pause(2), None, "another one lasts");
        assert_eq!(managed.end_pause(1), Some(vec![2, 1]));
    }
}
