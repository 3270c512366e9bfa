//! The open cores of one lock, and which of them conflict.

use super::{Cause, MutexSemantics};
use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::Owner;
use std::collections::BTreeMap;

/// The open cores at one lock.
pub(super) trait Cores: Clone + Default {
    /// Returns the rule that a grant to this process breaks now, if it breaks one. `depth` is the number of
    /// releases that end the hold that the process has already.
    fn in_the_way(
        &self,
        semantics: MutexSemantics,
        process: Owner,
        mode: Mode,
        depth: u32,
    ) -> Option<Cause>;

    /// Begins a core, or a nested one.
    fn grant(&mut self, process: Owner, mode: Mode);

    /// Takes a release of a process whose hold so many releases end.
    fn release(&mut self, process: Owner, depth: u32);

    /// Ends all cores of a process.
    fn end(&mut self, process: Owner);

    /// Returns a process that holds the lock.
    fn holder(&self) -> Option<Owner>;
}

/// The core at a lock that one owner has at once.
#[derive(Clone, Default)]
pub(super) struct OneCore(Option<Owner>);

impl Cores for OneCore {
    fn in_the_way(
        &self,
        semantics: MutexSemantics,
        process: Owner,
        _: Mode,
        depth: u32,
    ) -> Option<Cause> {
        if depth > 0 && !semantics.reentrant {
            return Some(Cause::HeldItself);
        }
        self.0.filter(|core| *core != process).map(|by| Cause::Held { by })
    }

    fn grant(&mut self, process: Owner, _: Mode) {
        self.0 = Some(process);
    }

    fn release(&mut self, _: Owner, depth: u32) {
        if depth == 1 {
            self.0 = None;
        }
    }

    fn end(&mut self, process: Owner) {
        self.0 = self.0.filter(|core| *core != process);
    }

    fn holder(&self) -> Option<Owner> {
        self.0
    }
}

/// The cores at a lock that several may have at once.
#[derive(Clone, Default)]
pub(super) struct SharedCores {
    /// The mode of each process that has the lock, and the number of releases that end its hold.
    of: BTreeMap<Owner, (Mode, u32)>,
    /// The sum of these numbers for each mode, so that a grant is judged at once, however many have the lock.
    in_mode: [u32; Mode::ALL.len()],
}

impl Cores for SharedCores {
    fn in_the_way(
        &self,
        semantics: MutexSemantics,
        process: Owner,
        mode: Mode,
        _: u32,
    ) -> Option<Cause> {
        let own = self.of.get(&process);
        let again = own.is_none() || semantics.reentrant;
        if let Sharing::Permits(permits) = semantics.sharing {
            let left = self.in_mode.iter().sum::<u32>() < permits;
            return (!left || !again).then_some(Cause::NoneLeft(permits));
        }
        let free = |held: Mode| self.in_mode[held as usize] == 0 || held.goes_with(mode);
        let fits = match own {
            Some((held, _)) => *held == mode,
            None => Mode::ALL.into_iter().all(free),
        };
        if fits && again {
            return None;
        }
        let blocks = |(owner, (held, _)): &(&Owner, &(Mode, u32))| {
            **owner != process && !held.goes_with(mode)
        };
        let other = self.of.iter().find(blocks);
        Some(other.map_or(Cause::own_hold(semantics), |(by, _)| Cause::Held { by: *by }))
    }

    fn grant(&mut self, process: Owner, mode: Mode) {
        self.of.entry(process).or_insert((mode, 0)).1 += 1;
        self.in_mode[mode as usize] += 1;
    }

    fn release(&mut self, process: Owner, _: u32) {
        if let Some((mode, depth)) = self.of.get_mut(&process) {
            self.in_mode[*mode as usize] -= 1;
            *depth -= 1;
            if *depth == 0 {
                self.of.remove(&process);
            }
        }
    }

    fn end(&mut self, process: Owner) {
        if let Some((mode, depth)) = self.of.remove(&process) {
            self.in_mode[mode as usize] -= depth;
        }
    }

    fn holder(&self) -> Option<Owner> {
        let first = self.of.iter().next();
        first.filter(|(_, (mode, _))| *mode != Mode::Null).map(|(owner, _)| *owner)
    }
}
