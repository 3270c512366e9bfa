//! The random choices that begin a critical section: its mode and its locks.

use super::{AppOutput, Application};
use crate::application::workload::LockOrder;
use crate::contract::Mode;
use crate::id::LockId;

/// A random choice that each critical section makes, if the workload and the lock allow it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Choice<T> {
    /// No section makes this choice.
    Disabled,
    /// This section has not chosen yet.
    Pending,
    /// The choice of this section.
    Made(T),
}

impl<T> Choice<T> {
    pub(super) fn pending_if(is_enabled: bool) -> Self {
        if is_enabled { Self::Pending } else { Self::Disabled }
    }

    /// Changes the state of the choice, unless it is disabled.
    pub(super) fn set_if_enabled(&mut self, state: Self) {
        if !matches!(self, Self::Disabled) {
            *self = state;
        }
    }
}

impl Application {
    fn locks_at_once(&self) -> usize {
        self.workload.locks_at_once.clamp(1, self.workload.locks) as usize
    }

    /// Chooses the mode and the locks of the section, requesting one random value per choice.
    pub(super) fn want(&mut self, out: &mut AppOutput) {
        if self.workload.reads > 0 && self.reads.is_none() {
            out.effects.draw(self.workload.draws_of_reads().0);
        } else if self.reads == Some(true) && self.upgrades == Choice::Pending {
            out.effects.draw(self.workload.draws_of_upgrades().0);
        } else if self.mode == Choice::Pending {
            out.effects.draw(Mode::of_sections(self.reads == Some(true)).len() as u32);
        } else if self.wanted.len() == self.locks_at_once() {
            self.acquire(out);
        } else if self.workload.locks == 1 {
            self.wanted.push(LockId(1));
            self.acquire(out);
        } else {
            out.effects.draw(self.workload.choice.draws(self.workload.locks));
        }
    }

    pub(super) fn drawn(&mut self, draw: u32, out: &mut AppOutput) {
        if self.workload.reads > 0 && self.reads.is_none() {
            self.reads = Some(draw < self.workload.draws_of_reads().1);
            return self.want(out);
        }
        if self.reads == Some(true) && self.upgrades == Choice::Pending {
            self.upgrades = Choice::Made(draw < self.workload.draws_of_upgrades().1);
            return self.want(out);
        }
        if self.mode == Choice::Pending {
            let modes = Mode::of_sections(self.reads == Some(true));
            self.mode = Choice::Made(*modes.get(draw as usize).unwrap_or(&modes[0]));
            return self.want(out);
        }
        let locks = self.workload.locks;
        let mut lock = self.workload.choice.pick(locks, draw);
        while self.wanted.contains(&lock) {
            lock = LockId(lock.0 % locks + 1);
        }
        self.wanted.push(lock);
        if self.wanted.len() == self.locks_at_once() && self.workload.order != LockOrder::Own {
            self.wanted.sort_unstable();
        }
        self.want(out);
    }
}
