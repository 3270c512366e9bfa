//! Applies the effects of a node's steps.

use super::{Armed, LiveNode, NodeError, Notice, Question};
use crate::codec::{encode_packet, record_of_change, record_of_disk};
use crate::frame::{self, Envelope};
use crate::journal::{Barrier, JournalEntry};
use locklab_contract::contract::{Clock, Effect, Erased, Input, TimerExpiry};
use locklab_contract::system::{SystemEffect, SystemInput, TimerOf};

impl LiveNode {
    pub(super) fn answer(&mut self, question: Question) -> SystemInput<Erased> {
        match question {
            Question::Clock(clock) => {
                Input::Clock(clock, self.clocks.read(clock, self.epoch.moment()))
            }
            Question::Draw(choices) => {
                let drawn = self.rng.below(u64::from(choices));
                Input::Drawn(u32::try_from(drawn).unwrap_or(0))
            }
        }
    }

    pub(super) fn apply(&mut self, effect: SystemEffect<Erased>) -> Result<(), NodeError> {
        let stalls = self.is_stalled();
        let barrier = Barrier::at(&effect, self.waits, &self.halts);
        if barrier == Barrier::Before || (stalls && matches!(effect, Effect::Sync)) {
            self.pending.push_front(effect);
            self.held_by_disk = true;
            return if stalls { Ok(()) } else { self.went_on_with_the_disk() };
        }
        match effect {
            Effect::Send { to, body } => {
                let envelope =
                    Envelope { from: self.id, to, sent: self.at, body: encode_packet(&body) };
                self.outgoing.send(&to, frame::enclose(self.run, &envelope));
            }
            Effect::Arm { timer, clock, when } => self.arm(timer, clock, when),
            Effect::Disarm(timer) => {
                self.timers.remove(&timer);
            }
            Effect::Write(change) => {
                self.disk.write(&record_of_change(&change))?;
                self.system.write(self.id, change);
            }
            Effect::Sync => self.sync()?,
            Effect::Close(..) => {}
            Effect::ReadClock(clock) => self.questions.push_back(Question::Clock(clock)),
            Effect::Draw(choices) => self.questions.push_back(Question::Draw(choices)),
            Effect::Notify(event) => {
                self.halted = barrier == Barrier::After;
                if self.halted {
                    self.note(&JournalEntry::Halted)?;
                }
                if let Some(notify) = &self.notify {
                    notify(Notice::Event(&event));
                }
            }
        }
        Ok(())
    }

    /// The disk takes writes again: what waited before one goes on. A sync goes on by itself.
    pub(super) fn went_on_with_the_disk(&mut self) -> Result<(), NodeError> {
        self.held_by_disk = false;
        if matches!(self.pending.front(), Some(Effect::Sync)) { Ok(()) } else { self.went() }
    }

    fn sync(&mut self) -> Result<(), NodeError> {
        if !self.disk_state.lying {
            self.disk.sync()?;
            self.system.sync(self.id);
        }
        self.went()?;
        if self.disk.has_grown() && self.pending.iter().all(|effect| !is_write(effect)) {
            self.disk.compact(&record_of_disk(&self.system.disk(self.id)))?;
        }
        Ok(())
    }

    fn arm(&mut self, timer: TimerOf<Erased>, clock: Clock, when: TimerExpiry) {
        let deadline = match when {
            TimerExpiry::At(reading) => reading,
            TimerExpiry::After(span) => {
                let after = self.rng.duration(span.shortest, span.longest);
                self.clocks.read(clock, self.epoch.moment()) + after
            }
        };
        self.armed += 1;
        self.timers.insert(timer, Armed { clock, deadline, number: self.armed });
    }
}

fn is_write<M, T, C>(effect: &Effect<M, T, C>) -> bool {
    matches!(effect, Effect::Write(_))
}
