//! The sequential lock against which a history is checked: one state, one operation at a time.
//!
//! Every kind is owner-aware: only the holder can release. The kinds differ in whether the lock is
//! reentrant, whether it can be shared, whether grants carry increasing tokens, and what a failed
//! acquire implies.

use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::{Owner, Token};
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

/// The sequential lock against which a history is checked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct MutexSemantics {
    /// The holder may acquire again, and must release as often as it acquired.
    pub reentrant: bool,
    /// Tokens increase: a grant to a new holder carries a larger token than all earlier grants. A
    /// history that contains a grant without a token cannot be checked under this rule.
    ///
    /// A nested acquire carries the same token or a larger one, because both occur in practice:
    /// Hazelcast's `FencedLock` keeps the fence on re-entry, and Redisson's `RFencedLock` increases
    /// it.
    pub fenced: bool,
    /// A failed acquire implies that the lock was held at some point during the call (by another
    /// owner, if the lock is reentrant), as with a strict `try_lock`.
    ///
    /// If this is false, a failed acquire implies only that it did not get the lock. Locks also
    /// fail for other reasons, such as an unreachable majority, a backoff or a full queue.
    pub busy_means_held: bool,
    /// How many owners may hold the lock at once. Tokens are checked only for exclusive locks.
    pub sharing: Sharing,
    /// The holder of a lock with modes may convert it by acquiring it in another mode. This does
    /// not change the number of releases that free it.
    pub converts: bool,
}

/// A lock that no holder converts has the hash that it had before any could.
impl Hash for MutexSemantics {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.reentrant, self.fenced, self.busy_means_held, self.sharing).hash(state);
        if self.converts {
            state.write_u8(1);
        }
    }
}

impl MutexSemantics {
    /// A plain owner-aware mutex.
    pub const PLAIN: Self = Self {
        reentrant: false,
        fenced: false,
        busy_means_held: false,
        sharing: Sharing::Alone,
        converts: false,
    };
    /// A reentrant mutex.
    pub const REENTRANT: Self = Self { reentrant: true, ..Self::PLAIN };
    /// A mutex with increasing tokens.
    pub const FENCED: Self = Self { fenced: true, ..Self::PLAIN };
    /// A reentrant mutex with increasing tokens.
    pub const REENTRANT_FENCED: Self = Self { reentrant: true, ..Self::FENCED };
    /// A read-write lock, or any other lock with modes.
    pub const READ_WRITE: Self = Self { sharing: Sharing::Modes, ..Self::PLAIN };
}

/// One hold of the lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Hold {
    owner: Owner,
    /// The number of releases that end it.
    depth: u32,
    /// True if the newest token belongs to this hold, not to one before it.
    token_seen: bool,
}

/// All holds of the lock.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
enum Holds {
    #[default]
    None,
    /// The hold of a lock that only one owner may have.
    One(Hold),
    /// Those of a lock that is shared, each with its mode and the number of releases that end it.
    Shared(BTreeMap<Owner, (Mode, u32)>),
}

/// The state of the sequential lock.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Mutex {
    holds: Holds,
    newest: Option<Token>,
}

impl Mutex {
    /// Returns the only hold of a lock that is not shared.
    fn hold(&self) -> Option<Hold> {
        match self.holds {
            Holds::One(hold) => Some(hold),
            Holds::None | Holds::Shared(_) => None,
        }
    }

    /// Returns an owner that holds the lock: the only one, unless it is shared.
    pub(super) fn holder(&self) -> Option<Owner> {
        match &self.holds {
            Holds::None => None,
            Holds::One(hold) => Some(hold.owner),
            Holds::Shared(holds) => holds.keys().next().copied(),
        }
    }

    /// Returns true if this process holds the lock.
    pub(super) fn is_held_by(&self, process: Owner) -> bool {
        match &self.holds {
            Holds::None => false,
            Holds::One(hold) => hold.owner == process,
            Holds::Shared(holds) => holds.contains_key(&process),
        }
    }

    /// Returns an owner whose hold keeps this process from a grant in this mode.
    pub(super) fn in_the_way(&self, process: Owner, mode: Mode) -> Option<Owner> {
        let Holds::Shared(holds) = &self.holds else { return self.holder() };
        let blocks = |(owner, (held, _)): &(&Owner, &(Mode, u32))| {
            **owner != process && !held.goes_with(mode)
        };
        holds.iter().find(blocks).map(|(owner, _)| *owner)
    }

    /// Returns the number of releases that end the hold of this process.
    pub(super) fn depth(&self, process: Owner) -> u32 {
        self.hold().filter(|hold| hold.owner == process).map_or(0, |hold| hold.depth)
    }

    /// Returns the largest token that was seen.
    pub(super) fn newest(&self) -> Option<Token> {
        self.newest
    }

    /// Returns true if this process holds the lock with a token that is not this one.
    pub(super) fn has_another_token(&self, process: Owner, token: Option<Token>) -> bool {
        let seen = self.hold().is_some_and(|hold| hold.owner == process && hold.token_seen);
        seen && token.is_some() && token != self.newest
    }

    /// Returns the smallest token that a grant to `process` may carry now.
    pub(super) fn lowest(&self, process: Owner) -> u128 {
        let nested = self.hold().is_some_and(|hold| hold.owner == process && hold.token_seen);
        match self.newest {
            None => 0,
            Some(newest) => u128::from(newest.0) + u128::from(!nested),
        }
    }

    /// Returns the state after a grant to `process` in this mode, or `None` if the lock must refuse it.
    ///
    /// A token that no client saw (`None`) lies somewhere above those before it; it constrains
    /// nothing.
    pub(super) fn granted(
        &self,
        semantics: MutexSemantics,
        process: Owner,
        mode: Mode,
        token: Option<Token>,
    ) -> Option<Self> {
        if semantics.sharing != Sharing::Alone {
            return self.shared_with(semantics, process, mode);
        }
        let depth = match self.hold() {
            None => 1,
            Some(hold) if semantics.reentrant && hold.owner == process => hold.depth + 1,
            Some(_) => return None,
        };
        let token = token.filter(|_| semantics.fenced);
        if token.is_some_and(|token| u128::from(token.0) < self.lowest(process)) {
            return None;
        }
        // A hold that is on belongs to this process, or the lock would not have been granted.
        let nested_seen = self.hold().is_some_and(|hold| hold.token_seen);
        let hold = Hold { owner: process, depth, token_seen: token.is_some() || nested_seen };
        Some(Self { holds: Holds::One(hold), newest: token.or(self.newest) })
    }

    /// As [`granted`](Self::granted), for a lock that several may hold at once.
    #[cold]
    fn shared_with(&self, semantics: MutexSemantics, process: Owner, mode: Mode) -> Option<Self> {
        let mut holds = self.shared().cloned().unwrap_or_default();
        if let Some((held, depth)) = holds.get(&process).copied()
            && semantics.converts
            && held != mode
        {
            holds.remove(&process);
            let others = holds.values().map(|(held, _)| *held);
            let fits = semantics.sharing.admits(mode, others);
            holds.insert(process, (mode, depth));
            return fits.then_some(Self { holds: Holds::Shared(holds), newest: self.newest });
        }
        let taken = |(held, depth): &(Mode, u32)| std::iter::repeat_n(*held, *depth as usize);
        let beside = match (holds.get(&process), semantics.sharing) {
            // Each permit of a semaphore counts, whoever has it.
            (None, _) | (Some(_), Sharing::Permits(_)) => {
                semantics.sharing.admits(mode, holds.values().flat_map(taken))
            }
            (Some((held, _)), _) => *held == mode,
        };
        let again = holds.contains_key(&process) && !semantics.reentrant;
        if !beside || again {
            return None;
        }
        holds.entry(process).or_insert((mode, 0)).1 += 1;
        Some(Self { holds: Holds::Shared(holds), newest: self.newest })
    }

    fn shared(&self) -> Option<&BTreeMap<Owner, (Mode, u32)>> {
        match &self.holds {
            Holds::Shared(holds) => Some(holds),
            Holds::None | Holds::One(_) => None,
        }
    }

    /// Returns the state of a shared lock with these holds.
    fn with_shared(&self, holds: BTreeMap<Owner, (Mode, u32)>) -> Self {
        let holds = if holds.is_empty() { Holds::None } else { Holds::Shared(holds) };
        Self { holds, newest: self.newest }
    }

    /// Returns the state after a release by `process`, or `None` if it does not hold the lock.
    pub(super) fn released(&self, process: Owner) -> Option<Self> {
        if let Some(holds) = self.shared() {
            let (mode, depth) = *holds.get(&process)?;
            let mut holds = holds.clone();
            match depth {
                1 => holds.remove(&process),
                _ => holds.insert(process, (mode, depth - 1)),
            };
            return Some(self.with_shared(holds));
        }
        let hold = self.hold().filter(|hold| hold.owner == process)?;
        let rest = Hold { depth: hold.depth - 1, ..hold };
        let holds = if hold.depth > 1 { Holds::One(rest) } else { Holds::None };
        Some(Self { holds, newest: self.newest })
    }

    /// Returns the state after the lease of `process` ended; the same if it does not hold the lock.
    pub(super) fn lease_ended(&self, process: Owner) -> Self {
        if let Some(holds) = self.shared() {
            let mut holds = holds.clone();
            holds.remove(&process);
            return self.with_shared(holds);
        }
        let holds =
            self.hold().filter(|hold| hold.owner != process).map_or(Holds::None, Holds::One);
        Self { holds, newest: self.newest }
    }

    /// Returns true if a failed acquire of `process` in this mode fits this state.
    pub(super) fn may_refuse(&self, semantics: MutexSemantics, process: Owner, mode: Mode) -> bool {
        if !semantics.busy_means_held {
            return true;
        }
        match self.holds {
            Holds::None => false,
            Holds::One(hold) => !(semantics.reentrant && hold.owner == process),
            Holds::Shared(_) => self.shared_with(semantics, process, mode).is_none(),
        }
    }

    /// Records a token that was granted earlier and is seen only now; `current` is true if the hold
    /// of that grant is still on.
    pub(super) fn token_seen(&mut self, token: Token, current: bool) {
        if self.newest.is_none_or(|newest| newest <= token) {
            self.newest = Some(token);
            if let Holds::One(hold) = &mut self.holds {
                hold.token_seen = current;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::id::{ClientId, Incarnation};

    const EX: Mode = Mode::Exclusive;

    fn owner(client: u32) -> Owner {
        Owner { client: ClientId(client), incarnation: Incarnation(1) }
    }

    fn token(number: u64) -> Option<Token> {
        Some(Token(number))
    }

    #[test]
    fn a_plain_mutex_refuses_every_client_while_held() {
        let held = Mutex::default().granted(MutexSemantics::PLAIN, owner(1), EX, None).unwrap();
        assert_eq!(held.holder(), Some(owner(1)));
        assert_eq!(held.granted(MutexSemantics::PLAIN, owner(1), EX, None), None);
        assert_eq!(held.granted(MutexSemantics::PLAIN, owner(2), EX, None), None);
        assert_eq!(held.granted(MutexSemantics::REENTRANT, owner(2), EX, None), None);
        assert_eq!(held.released(owner(2)), None);
        assert_eq!(held.released(owner(1)), Some(Mutex::default()));
    }

    #[test]
    fn a_reentrant_hold_ends_with_its_last_release_or_its_lease() {
        let semantics = MutexSemantics::REENTRANT;
        let once = Mutex::default().granted(semantics, owner(1), EX, None).unwrap();
        let twice = once.granted(semantics, owner(1), EX, None).unwrap();
        assert_eq!(twice.released(owner(1)), Some(once));
        assert_eq!(twice.lease_ended(owner(1)), Mutex::default());
        assert_eq!(twice.lease_ended(owner(2)), twice);
    }

    #[test]
    fn tokens_grow_and_nested_ones_may_stay() {
        let semantics = MutexSemantics::REENTRANT_FENCED;
        let held = Mutex::default().granted(semantics, owner(1), EX, token(5)).unwrap();
        assert!(held.granted(semantics, owner(1), EX, token(5)).is_some());
        assert!(held.granted(semantics, owner(1), EX, token(4)).is_none());
        let free = held.released(owner(1)).unwrap();
        assert!(free.granted(semantics, owner(1), EX, token(5)).is_none());
        assert!(free.granted(semantics, owner(2), EX, token(6)).is_some());
        assert!(free.granted(MutexSemantics::REENTRANT, owner(2), EX, token(1)).is_some());
        // The token of this hold was not seen, but it is above 5, and so are those nested in it.
        let unseen = free.granted(semantics, owner(2), EX, None).unwrap();
        assert!(unseen.granted(semantics, owner(2), EX, token(5)).is_none());
    }

    #[test]
    fn the_largest_token_is_the_last() {
        let semantics = MutexSemantics::FENCED;
        let held = Mutex::default().granted(semantics, owner(1), EX, token(u64::MAX)).unwrap();
        let free = held.released(owner(1)).unwrap();
        assert_eq!(free.granted(semantics, owner(2), EX, token(u64::MAX)), None);
    }

    #[test]
    fn a_strict_refusal_needs_a_holder() {
        let strict = MutexSemantics { busy_means_held: true, ..MutexSemantics::PLAIN };
        let held = Mutex::default().granted(strict, owner(1), EX, None).unwrap();
        assert!(!Mutex::default().may_refuse(strict, owner(2), EX));
        assert!(Mutex::default().may_refuse(MutexSemantics::PLAIN, owner(2), EX));
        assert!(held.may_refuse(strict, owner(2), EX) && held.may_refuse(strict, owner(1), EX));
        assert!(!held.may_refuse(MutexSemantics { reentrant: true, ..strict }, owner(1), EX));
    }

    #[test]
    fn readers_hold_a_lock_together_and_a_writer_alone() {
        let (semantics, read) = (MutexSemantics::READ_WRITE, Mode::READ);
        let one = Mutex::default().granted(semantics, owner(1), read, None).unwrap();
        let two = one.granted(semantics, owner(2), read, None).unwrap();
        assert_eq!(two.granted(semantics, owner(3), EX, None), None);
        assert_eq!(two.granted(semantics, owner(1), read, None), None, "it is not reentrant");
        assert_eq!(one.granted(semantics, owner(1), EX, None), None, "no reader becomes a writer");
        assert_eq!(two.released(owner(2)), Some(one.clone()));
        assert_eq!(two.lease_ended(owner(2)), one);
        let free = one.released(owner(1)).unwrap();
        assert_eq!(free, Mutex::default());
        let written = free.granted(semantics, owner(3), EX, None).unwrap();
        assert_eq!(written.granted(semantics, owner(1), read, None), None);
        assert_eq!(written.released(owner(1)), None);
    }

    #[test]
    fn permits_of_a_semaphore_run_out() {
        let sharing = Sharing::Permits(2);
        let semantics = MutexSemantics { sharing, ..MutexSemantics::REENTRANT };
        let one = Mutex::default().granted(semantics, owner(1), EX, None).unwrap();
        let two = one.granted(semantics, owner(1), EX, None).unwrap();
        assert_eq!(two.granted(semantics, owner(2), EX, None), None);
        assert!(two.released(owner(1)).unwrap().granted(semantics, owner(2), EX, None).is_some());
        assert_eq!(two.lease_ended(owner(1)), Mutex::default());
    }
}
