//! The observed state of a run, shared by all monitors.
//!
//! It tracks which clients are up, which *believe* they hold a lock, which are *owners* according
//! to the servers, and which are waiting. A client believes it holds a lock while its grants
//! outnumber its application's releases, until it reports the lock as lost or crashes. A paused
//! client keeps its belief.
//!
//! A client *waits* for a lock from its first acquire until the grant, including retries after a
//! denial. It stops waiting if it requests a different lock after a denial, releases a lock that it
//! had requested, or loses one. Each of these ends the critical section.

#[cfg(test)]
mod tests;

use super::modes::{Modes, keeps_out};
use super::nested_reads::{NestedReads, operation};
use super::server_inputs::ServerInputs;
use super::table::Table;
use locklab_contract::contract::{
    Doubt, Event, HostEvent, LockEvent, Mode, Observation, Semantics, Sharing, WorkEvent,
};
use locklab_contract::id::{ClientId, Incarnation, LockId, NodeId, Owner, ServerId, Token};
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// The state of a client's process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) enum Fate {
    /// It was never started.
    #[default]
    Unborn,
    /// It runs.
    Runs,
    /// It has been paused since then.
    Paused(Time),
    /// It has been down since then.
    Crashed(Time),
}

/// A lock that a client wants and has not been granted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Wait {
    pub(super) lock: LockId,
    /// The time of the first acquire.
    pub(super) since: Time,
    /// True while an answer is outstanding; else it was refused and will perhaps ask again.
    pub(super) asked: bool,
}

/// The state of a client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct ClientRecord {
    /// Its newest life.
    pub(super) incarnation: Incarnation,
    pub(super) fate: Fate,
    /// The time of its last crash.
    pub(super) crashed: Option<Time>,
    /// The locks that it waits for.
    pub(super) waits: Vec<Wait>,
    /// The number of locks that it believes that it holds.
    pub(super) holds: u32,
}

/// A client that believes that it holds a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Holder {
    pub(super) client: ClientId,
    /// The number of releases that end the hold.
    pub(super) depth: u32,
    /// The time of the first grant.
    pub(super) since: Time,
    /// The token of the newest grant.
    pub(super) token: Option<Token>,
    /// True if the client still wanted the lock when it was granted.
    wanted: bool,
}

/// The state of a lock.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct LockRecord {
    /// Its owners by the servers' account, sorted, each with the time at which it became one.
    pub(super) owners: Vec<(Owner, Time)>,
    /// The clients that believe that they hold it, in the order of their first grants.
    pub(super) holders: Vec<Holder>,
}

/// The state of a run so far, as an observer knows it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct RunState {
    clients: Table<ClientRecord>,
    locks: Table<LockRecord>,
    /// The servers that are down, with the times of their crashes.
    down: BTreeMap<ServerId, Time>,
    /// The locks that each server keeps until another node tells it the decision.
    doubts: BTreeMap<ServerId, Vec<Doubt>>,
    pub(super) modes: Modes,
    pub(super) inputs: ServerInputs,
    /// Set for a lock on which a grant in a second mode nests instead of converting the hold.
    nested_reads: Option<NestedReads>,
    /// True if the locks elect leaders: a client may hold one for as long as it lives.
    pub(super) elects_leaders: bool,
    /// True if a partition outlasts the heal, so that some clients may never reach the servers.
    pub(super) stays_partitioned: bool,
}

impl RunState {
    /// Returns the state of a run of a lock that is shared so, before it begins.
    pub(super) fn new(sharing: Sharing) -> Self {
        Self { modes: Modes::new(sharing), ..Self::default() }
    }

    /// Returns the initial state of a run of a lock with these semantics.
    pub(super) fn of(semantics: Semantics) -> Self {
        let Semantics { sharing, reentrant, converts, .. } = semantics;
        let nests = sharing == Sharing::Modes && reentrant && !converts;
        Self { nested_reads: nests.then(NestedReads::default), ..Self::new(sharing) }
    }

    /// Returns true if the next event belongs to a [nested read hold](super::nested_reads).
    pub(super) fn is_nested_read(&self, seen: &Observation) -> bool {
        self.nested_reads.as_ref().is_some_and(|all| all.includes(seen, self.downgrades(seen)))
    }

    /// Returns true if a writer waits for the grant of a nested read hold.
    pub(super) fn nests_read(&self, client: ClientId, lock: LockId) -> bool {
        self.nested_reads.as_ref().is_some_and(|all| all.is_requested(client, lock))
    }

    /// Returns true if the client of an operation holds the lock in write mode and has chosen read
    /// mode.
    fn downgrades(&self, seen: &Observation) -> bool {
        operation(seen).is_some_and(|(client, lock)| {
            self.holder(client, lock).is_some()
                && self.modes.held(client, lock) > Mode::READ
                && self.modes.asked(client, lock) == Mode::READ
        })
    }

    /// Returns the time at which a server crashed, if it is down.
    pub(super) fn down(&self, server: ServerId) -> Option<Time> {
        self.down.get(&server).copied()
    }

    /// Returns the servers that keep a lock until another node tells them the decision.
    pub(super) fn doubts(&self, lock: LockId) -> impl Iterator<Item = (ServerId, &Doubt)> {
        let doubts =
            self.doubts.iter().flat_map(|(at, doubts)| doubts.iter().map(|one| (*at, one)));
        doubts.filter(move |(_, doubt)| doubt.lock == lock)
    }

    /// Returns the state of a client; `None` if there was no event at it.
    pub(super) fn client(&self, client: ClientId) -> Option<&ClientRecord> {
        self.clients.get(client.index())
    }

    /// Returns all clients with their states.
    pub(super) fn clients(&self) -> impl Iterator<Item = (ClientId, &ClientRecord)> {
        self.clients.iter().map(|(index, client)| (ClientId::at(index), client))
    }

    /// Returns all locks with their states.
    pub(super) fn locks(&self) -> impl Iterator<Item = (LockId, &LockRecord)> {
        self.locks.iter().map(|(index, lock)| (LockId::at(index), lock))
    }

    /// Returns the owners of a lock by the servers' account, each with the time at which it became
    /// one.
    pub(super) fn owners(&self, lock: LockId) -> &[(Owner, Time)] {
        self.locks.get(lock.index()).map_or(&[], |lock| lock.owners.as_slice())
    }

    /// Returns true if the servers' account lists this owner.
    pub(super) fn owns(&self, owner: Owner, lock: LockId) -> bool {
        self.owners(lock).iter().any(|(other, _)| *other == owner)
    }

    /// Returns true while some server is down.
    pub(super) fn a_server_is_down(&self) -> bool {
        !self.down.is_empty()
    }

    /// Returns the clients that believe that they hold a lock.
    pub(super) fn holders(&self, lock: LockId) -> &[Holder] {
        self.locks.get(lock.index()).map_or(&[], |lock| lock.holders.as_slice())
    }

    /// Returns a client's hold of a lock, if it believes that it holds it.
    pub(super) fn holder(&self, client: ClientId, lock: LockId) -> Option<&Holder> {
        let mut holders = self.holders(lock).iter();
        holders.find(|holder| holder.client == client)
    }

    /// Returns true if this life of a client believes that it holds a lock.
    pub(super) fn believes(&self, owner: Owner, lock: LockId) -> bool {
        self.lives(owner) && self.holder(owner.client, lock).is_some()
    }

    /// Returns a holder beside which a lock must not be granted to a client, in the mode that it asks for.
    pub(super) fn in_the_way(&self, client: ClientId, lock: LockId) -> Option<&Holder> {
        let others = || self.holders(lock).iter().filter(|holder| holder.client != client);
        let Modes { sharing, .. } = self.modes;
        if sharing == Sharing::Alone {
            return others().next();
        }
        let asked = self.modes.asked(client, lock);
        let held = |holder: &Holder| self.modes.held(holder.client, lock);
        if sharing.admits(asked, others().map(held)) {
            return None;
        }
        // Of the permits of a semaphore none is more in the way than another.
        others().find(|holder| !sharing.admits(asked, [held(holder)])).or_else(|| others().next())
    }

    /// Returns true if a client has asked for a lock in a mode that others may have as well, as readers do.
    pub(super) fn is_shared(&self, client: ClientId, lock: LockId) -> bool {
        let mode = || self.modes.asked(client, lock);
        self.modes.sharing == Sharing::Modes && mode().goes_with(mode())
    }

    /// Returns true if a grant of a lock to a client keeps somebody out.
    pub(super) fn keeps_out(&self, client: ClientId, lock: LockId) -> bool {
        if self.modes.sharing == Sharing::Alone {
            return true;
        }
        let others = self.holders(lock).iter().filter(|holder| holder.client != client);
        keeps_out(self.modes.sharing, self.modes.asked(client, lock), others.count() + 1)
    }

    /// Returns true if a client holds every lock that it wants, and so acts as a leader.
    pub(super) fn leads(&self, client: ClientId) -> bool {
        self.client(client).is_some_and(|client| client.holds > 0 && client.waits.is_empty())
    }

    /// Returns true if a holder of this lock acts as a leader.
    pub(super) fn has_leader(&self, lock: LockId) -> bool {
        self.holders(lock).iter().any(|holder| self.leads(holder.client))
    }

    /// Returns true if a standby waits behind an elected leader. That exercises exclusion, although
    /// the lock may never change hands.
    pub(super) fn keeps_standby_out(&self) -> bool {
        let is_kept_out = |(client, record): (ClientId, &ClientRecord)| {
            record.waits.iter().any(|wait| self.in_the_way(client, wait.lock).is_some())
        };
        self.elects_leaders && self.clients().any(is_kept_out)
    }

    /// Returns the present life of a client.
    pub(super) fn life(&self, client: ClientId) -> Owner {
        let incarnation =
            self.client(client).map_or_else(Default::default, |client| client.incarnation);
        Owner { client, incarnation }
    }

    /// Returns true if this life of a client has not ended.
    pub(super) fn lives(&self, owner: Owner) -> bool {
        self.client(owner.client).is_some_and(|client| {
            client.incarnation == owner.incarnation
                && matches!(client.fate, Fate::Runs | Fate::Paused(_))
        })
    }

    /// Updates the state by one observation.
    pub(super) fn observe(&mut self, at: Time, seen: &Observation) {
        if self.modes.sharing != Sharing::Alone {
            let downgrades = self.downgrades(seen);
            match &mut self.nested_reads {
                Some(nested) => nested.observe(seen, downgrades),
                None => self.convert(seen),
            }
            self.modes.observe(seen);
        }
        match (&seen.event, seen.node) {
            (Event::Lock(event), NodeId::Client(client)) => self.on_lock_event(at, client, *event),
            (Event::Work(event), NodeId::Client(client)) => self.works(at, client, *event),
            (Event::Owners { lock, owners }, _) => {
                let known = &mut self.locks.at(lock.index()).owners;
                known.retain(|(owner, _)| owners.contains(owner));
                for owner in owners {
                    if !known.iter().any(|(other, _)| other == owner) {
                        known.push((*owner, at));
                    }
                }
                known.sort_unstable();
            }
            (Event::Host(event), NodeId::Client(client)) => self.happens(at, client, *event),
            (Event::Doubts(doubts), NodeId::Server(server)) => {
                self.doubts.insert(server, doubts.clone());
            }
            (Event::Host(HostEvent::Crashed), NodeId::Server(server)) => {
                self.down.insert(server, at);
                self.doubts.remove(&server);
            }
            (Event::Host(HostEvent::Started(_)), NodeId::Server(server)) => {
                self.down.remove(&server);
            }
            _ => {}
        }
    }

    /// Takes back one grant of a client that is granted in another mode what it has: the number of releases that
    /// end its hold stays the same.
    fn convert(&mut self, seen: &Observation) {
        if let (Event::Lock(LockEvent::Granted { lock, .. }), NodeId::Client(client)) =
            (&seen.event, seen.node)
            && self.modes.asked(client, *lock) != self.modes.held(client, *lock)
        {
            let holders = &mut self.locks.at(lock.index()).holders;
            if let Some(holder) = holders.iter_mut().find(|holder| holder.client == client) {
                holder.depth -= 1;
            }
        }
    }

    fn on_lock_event(&mut self, at: Time, client: ClientId, event: LockEvent) {
        match event {
            LockEvent::Granted { lock, token } => self.granted(at, client, lock, token),
            LockEvent::Refused { lock, .. } => {
                let waits = &mut self.clients.at(client.index()).waits;
                if let Some(wait) = waits.iter_mut().find(|wait| wait.lock == lock) {
                    wait.asked = false;
                }
            }
            LockEvent::Lost { lock } => {
                let holders = &mut self.locks.at(lock.index()).holders;
                let before = holders.len();
                holders.retain(|holder| holder.client != client);
                if holders.len() < before {
                    let client = self.clients.at(client.index());
                    client.holds -= 1;
                    client.waits.clear();
                }
            }
            LockEvent::Released { .. } | LockEvent::Confirmed { .. } => {}
        }
    }

    fn granted(&mut self, at: Time, client: ClientId, lock: LockId, token: Option<Token>) {
        let record = self.clients.at(client.index());
        let wait = record.waits.iter().position(|wait| wait.lock == lock);
        if let Some(position) = wait {
            record.waits.remove(position);
        }
        let holders = &mut self.locks.at(lock.index()).holders;
        match holders.iter_mut().find(|holder| holder.client == client) {
            Some(holder) => {
                holder.depth += 1;
                holder.token = token;
            }
            None => {
                record.holds += 1;
                holders.push(Holder { client, depth: 1, since: at, token, wanted: wait.is_some() });
            }
        }
    }

    fn works(&mut self, at: Time, client: ClientId, event: WorkEvent) {
        match event {
            WorkEvent::Acquires { lock } => {
                let waits = &mut self.clients.at(client.index()).waits;
                match waits.iter_mut().find(|wait| wait.lock == lock) {
                    Some(wait) => wait.asked = true,
                    None => {
                        waits.retain(|wait| wait.asked);
                        waits.push(Wait { lock, since: at, asked: true });
                    }
                }
            }
            WorkEvent::Releases { lock } => {
                let holders = &mut self.locks.at(lock.index()).holders;
                let position = holders.iter().position(|holder| holder.client == client);
                let Some(position) = position else { return };
                let record = self.clients.at(client.index());
                let holder = &mut holders[position];
                holder.depth -= 1;
                if holder.wanted {
                    record.waits.clear();
                }
                if holder.depth == 0 {
                    holders.remove(position);
                    record.holds -= 1;
                }
            }
            WorkEvent::Checked { .. }
            | WorkEvent::Acknowledged { .. }
            | WorkEvent::Chooses { .. }
            | WorkEvent::Arrived { .. }
            | WorkEvent::Begins
            | WorkEvent::Due { .. }
            | WorkEvent::Runs { .. }
            | WorkEvent::ContinuesAfterLoss { .. }
            | WorkEvent::StopsAfterLoss { .. } => {}
            WorkEvent::Skips { lock } => {
                self.clients.at(client.index()).waits.retain(|wait| wait.lock != lock);
            }
        }
    }

    fn happens(&mut self, at: Time, client: ClientId, event: HostEvent) {
        let record = self.clients.at(client.index());
        match event {
            HostEvent::Started(incarnation) => {
                record.incarnation = incarnation;
                record.fate = Fate::Runs;
            }
            HostEvent::Crashed => {
                record.fate = Fate::Crashed(at);
                record.crashed = Some(at);
                record.waits.clear();
                if record.holds > 0 {
                    record.holds = 0;
                    for lock in self.locks.iter_mut() {
                        lock.holders.retain(|holder| holder.client != client);
                    }
                }
            }
            HostEvent::Paused if record.fate == Fate::Runs => record.fate = Fate::Paused(at),
            HostEvent::Resumed if matches!(record.fate, Fate::Paused(_)) => {
                record.fate = Fate::Runs;
            }
            _ => {}
        }
    }
}
