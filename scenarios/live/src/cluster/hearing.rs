//! Processes the output of a run's nodes.

use super::{Cluster, ClusterEvent, Heard, PATIENCE};
use crate::LiveError;
use crate::journal::{ControlMessage, JournalEntry};
use locklab_contract::contract::DecodeError;
use locklab_sim::fault_engine;

impl Cluster {
    pub(super) fn read(&self, slot: usize, said: &[u8]) -> Result<JournalEntry, LiveError> {
        postcard::from_bytes(said).map_err(|error| self.not_understood(slot, &error))
    }

    fn not_understood(&self, slot: usize, error: &DecodeError) -> LiveError {
        let node = self.managed[slot].id;
        LiveError::Died { node, how: format!("it sent invalid output: {error}") }
    }

    pub(super) fn hear(&mut self, (slot, life, said): Heard) -> Result<(), LiveError> {
        if self.managed[slot].life != life {
            return Ok(());
        }
        match said {
            Some(said) => {
                let entry = self.read(slot, &said)?;
                self.take(slot, entry, said)
            }
            None if self.managed[slot].dies => self.is_dead(slot),
            None => self.ended(slot),
        }
    }

    /// Takes in what a node says.
    pub(super) fn take(
        &mut self,
        slot: usize,
        entry: JournalEntry,
        said: Vec<u8>,
    ) -> Result<(), LiveError> {
        let at = match &entry {
            JournalEntry::Listening(address) => {
                self.relay.reach(slot, *address);
                self.begin(slot);
                if self.options.direct {
                    self.ports[slot].1 = *address;
                    (0..self.managed.len()).for_each(|slot| self.begin(slot));
                }
                return Ok(());
            }
            JournalEntry::Note(note) => {
                self.notes.push(note.clone());
                return Ok(());
            }
            JournalEntry::Refused { times, reason } => {
                self.refused.insert(slot, (*times, reason.clone()));
                return Ok(());
            }
            JournalEntry::Halted => {
                if let Some(trigger) = self.managed[slot].halt.take() {
                    fault_engine::happened(self, trigger, slot)?;
                }
                self.say(slot, &ControlMessage::Go);
                return Ok(());
            }
            JournalEntry::Started { at, durable, .. } => {
                self.managed[slot].durable = *durable;
                self.is_over(slot, true, *at);
                *at
            }
            JournalEntry::Went { at, durable, .. } => {
                self.managed[slot].durable = *durable;
                *at
            }
            JournalEntry::Step { at, .. } => *at,
        };
        self.happened.push((at, ClusterEvent::Entry(slot, said)));
        let halt = self.replay.entry(slot, entry, &mut self.online);
        self.managed[slot].halt = halt.map_err(|error| self.not_understood(slot, &error))?;
        // No node halts for what none of them reports: it strikes as soon as the host knows.
        for (trigger, node) in std::mem::take(&mut self.online.seen) {
            if let Some(slot) = self.managed.iter().position(|managed| managed.id == node) {
                fault_engine::happened(self, trigger, slot)?;
            }
        }
        Ok(())
    }

    /// Kills every node and hears what they had to say.
    pub(super) async fn end_all(&mut self) {
        let mut speaking = 0;
        for managed in &mut self.managed {
            if let Some(process) = &mut managed.process {
                process.kill();
                speaking += 1;
            }
        }
        while speaking > 0 {
            let heard = tokio::time::timeout(PATIENCE, self.hears.recv()).await;
            let Ok(Some((slot, life, said))) = heard else { return };
            match said {
                None if self.managed[slot].life == life => speaking -= 1,
                None => {}
                Some(said) => {
                    let at = match self.read(slot, &said) {
                        Ok(
                            JournalEntry::Started { at, .. }
                            | JournalEntry::Step { at, .. }
                            | JournalEntry::Went { at, .. },
                        ) => at,
                        _ => continue,
                    };
                    self.happened.push((at, ClusterEvent::Entry(slot, said)));
                }
            }
        }
    }
}
