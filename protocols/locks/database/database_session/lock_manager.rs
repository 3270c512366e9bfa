//! A database's lock manager: holders, wait queues and deadlock detection.
//!
//! Locks belong to database sessions. Unlike a real lock manager, this one also records the clients
//! for which a session acquired them. Behind a pooler there may be several, which is the bug that
//! poolers cause.

use locklab_contract::prelude::*;

/// A session of the database. Clients have one each, unless a pooler stands between.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Backend(pub u64);

/// A statement that asks for a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SessionWaiter {
    /// The number of the connection on which it came.
    pub connection: u64,
    /// The session that executes it.
    pub backend: Backend,
    /// The client.
    pub owner: Owner,
    /// The mode in which it asks: exclusive, or that of readers.
    pub mode: Mode,
}

/// A lock, as the manager keeps it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct ManagedLock {
    /// The statements that were granted it and not undone yet: of one session, or of several readers.
    pub granted: Vec<SessionWaiter>,
    /// The statements that wait, in the order in which they came.
    pub queue: Vec<SessionWaiter>,
}

impl ManagedLock {
    /// Returns true if no other session has the lock in a mode that keeps this statement out.
    fn admits(&self, waiter: &SessionWaiter) -> bool {
        !self.granted.iter().any(|other| other.keeps_out(waiter))
    }

    /// Returns the sessions that a session waits for here: holders that keep it out, and if none does, the writers before it
    /// in the line.
    fn blockers(&self, backend: Backend) -> Vec<Backend> {
        let Some(place) = self.queue.iter().position(|one| one.backend == backend) else {
            return Vec::new();
        };
        let waiter = &self.queue[place];
        let others = if self.admits(waiter) { &self.queue[..place] } else { &self.granted };
        others.iter().filter(|other| other.keeps_out(waiter)).map(|other| other.backend).collect()
    }
}

impl SessionWaiter {
    fn keeps_out(&self, other: &Self) -> bool {
        self.backend != other.backend && !self.mode.goes_with(other.mode)
    }
}

/// Returns the clients of these statements, each once.
fn owners_of(statements: impl Iterator<Item = SessionWaiter>) -> Vec<Owner> {
    let mut owners: Vec<Owner> = statements.map(|one| one.owner).collect();
    owners.sort_unstable();
    owners.dedup();
    owners
}

/// All locks of a database.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct LockManager(BTreeMap<LockId, ManagedLock>);

/// The answer of the manager to a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum LockRequest {
    /// The session has the lock now.
    Granted,
    /// The session had it already.
    HeldBefore,
    /// Another one has it, or others came first: the statement stands in line.
    Waits,
}

impl LockManager {
    /// Returns the clients for which a lock is held, each once.
    pub fn owners(&self, lock: LockId) -> Vec<Owner> {
        owners_of(self.0.get(&lock).into_iter().flat_map(|lock| &lock.granted).copied())
    }

    /// Returns the strongest mode in which a lock is held for a client.
    pub(crate) fn mode(&self, lock: LockId, owner: Owner) -> Option<Mode> {
        let granted = self.0.get(&lock)?.granted.iter();
        granted.filter(|one| one.owner == owner).map(|one| one.mode).max()
    }

    /// Returns the locks that are held or awaited.
    pub fn iter(&self) -> impl Iterator<Item = (LockId, &ManagedLock)> {
        self.0.iter().map(|(id, lock)| (*id, lock))
    }

    /// Returns true if a session holds any lock.
    pub(super) fn holds_any(&self, backend: Backend) -> bool {
        self.0.values().flat_map(|lock| &lock.granted).any(|one| one.backend == backend)
    }

    /// Returns true if a connection's statement is queued for a lock.
    pub(super) fn is_waiting(&self, connection: u64) -> bool {
        self.0.values().flat_map(|lock| &lock.queue).any(|one| one.connection == connection)
    }

    /// Requests a lock.
    pub(super) fn request(&mut self, lock: LockId, waiter: SessionWaiter) -> LockRequest {
        let managed = self.0.entry(lock).or_default();
        let had_it = managed.granted.iter().any(|one| one.backend == waiter.backend);
        if !managed.admits(&waiter) || !(had_it || managed.queue.is_empty()) {
            managed.queue.push(waiter);
            return LockRequest::Waits;
        }
        managed.granted.push(waiter);
        if had_it { LockRequest::HeldBefore } else { LockRequest::Granted }
    }

    /// Returns the number of statements that could have this lock now, if it were their turn.
    pub(super) fn candidates(&self, lock: LockId) -> usize {
        let Some(managed) = self.0.get(&lock) else { return 0 };
        managed.queue.iter().filter(|waiter| managed.admits(waiter)).count()
    }

    /// Gives a lock to the statement at this place in the line, or to the last one, if no holder keeps it out.
    pub(super) fn grant(&mut self, lock: LockId, place: usize) -> Option<SessionWaiter> {
        let managed = self.0.get_mut(&lock)?;
        let place = place.min(managed.queue.len().checked_sub(1)?);
        let next = managed.admits(&managed.queue[place]).then(|| managed.queue.remove(place))?;
        managed.granted.push(next);
        Some(next)
    }

    /// Releases a session's last hold of a lock, preferably one of this client. With `downgrades`,
    /// an exclusive hold goes before a shared one. Returns the client for which it was held.
    pub(super) fn give_back(
        &mut self,
        lock: LockId,
        by: Backend,
        owner: Owner,
        downgrades: bool,
    ) -> Option<Owner> {
        let granted = &mut self.0.get_mut(&lock)?.granted;
        let holds = granted.iter().enumerate().filter(|(_, one)| one.backend == by);
        let (position, _) =
            holds.max_by_key(|(_, one)| (one.owner == owner, downgrades.then_some(one.mode)))?;
        let freed = granted.remove(position).owner;
        self.tidy();
        Some(freed)
    }

    /// Frees all locks of a session. Returns them with the clients for which they were held.
    pub(super) fn free_all(&mut self, of: Backend) -> Vec<(LockId, Vec<Owner>)> {
        let mut freed = Vec::new();
        for (lock, managed) in &mut self.0 {
            let owners = owners_of(managed.granted.extract_if(.., |one| one.backend == of));
            if !owners.is_empty() {
                freed.push((*lock, owners));
            }
        }
        self.tidy();
        freed
    }

    /// Takes a statement out of the line in which it stands. Returns the lock for which it waited.
    pub(super) fn give_up(&mut self, connection: u64) -> Option<LockId> {
        let waits = |managed: &ManagedLock| {
            managed.queue.iter().position(|waiter| waiter.connection == connection)
        };
        let (lock, place) = self.0.iter().find_map(|(id, lock)| Some((*id, waits(lock)?)))?;
        self.0.entry(lock).or_default().queue.remove(place);
        self.tidy();
        Some(lock)
    }

    /// Returns true if a session waits for itself: for one that waits for another, and so on, that waits for it.
    pub(super) fn waits_for_itself(&self, backend: Backend) -> bool {
        let (mut awaited, mut open) = (BTreeSet::new(), vec![backend]);
        while let Some(waiter) = open.pop() {
            let blockers = self.0.values().flat_map(|lock| lock.blockers(waiter));
            open.extend(blockers.filter(|blocker| awaited.insert(*blocker)));
        }
        awaited.contains(&backend)
    }

    fn tidy(&mut self) {
        self.0.retain(|_, lock| !lock.granted.is_empty() || !lock.queue.is_empty());
    }
}
