//! The server: a ticket lock server for each of its shards, and shard migration.

use super::{ShardedLock, ShardedMessage, SlotId, SlotMove, SlotPlace};
use crate::ticket::{Line, Lines, REPEAT, TicketMessage, TicketServer};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The interval at which servers look if others are slow.
pub(super) const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The timers of a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ShardedTimer {
    /// It is time to take a slot from the server before this one.
    Move,
    /// Slots that are given away have not arrived yet: they are sent again.
    HandOver,
    /// It is time to ask the other servers for an answer.
    Look,
    /// Servers that have not answered by now are slow.
    Late,
}

/// A slot on the disk of a server. One without a record is at its first place, and nobody ever asked for its locks.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct SlotRecord {
    /// Its newest place; `None` if it has never moved.
    place: Option<SlotPlace>,
    /// The place that it is given to, and perhaps is at already.
    leaves_for: Option<SlotPlace>,
    /// The lines of its locks.
    lines: Lines,
}

/// The disk of a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct SlotRecords(BTreeMap<SlotId, SlotRecord>);

impl SlotRecords {
    /// Returns the records of slots that have these lines and never moved.
    pub(super) fn with_lines(lines: impl Iterator<Item = (SlotId, LockId, Line)>) -> Self {
        let mut records = Self::default();
        lines.for_each(|(slot, lock, line)| records.apply(SlotChange::Line(slot, lock, line)));
        records
    }
}

/// A write of a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum SlotChange {
    /// The line for a lock of this slot is another now.
    Line(SlotId, LockId, Line),
    /// A slot is given away.
    Leaves(SlotMove),
    /// A slot is here, with these lines.
    Came(SlotMove, Lines),
    /// A slot has arrived at its new place.
    Gone(SlotMove),
}

impl Disk for SlotRecords {
    type Change = SlotChange;

    fn apply(&mut self, change: SlotChange) {
        match change {
            SlotChange::Line(slot, lock, line) => {
                self.0.entry(slot).or_default().lines.apply((lock, line));
            }
            SlotChange::Leaves(SlotMove { slot, to }) => {
                self.0.entry(slot).or_default().leaves_for = Some(to);
            }
            SlotChange::Came(SlotMove { slot, to }, lines) => {
                self.0.insert(slot, SlotRecord { place: Some(to), leaves_for: None, lines });
            }
            SlotChange::Gone(SlotMove { slot, to }) => {
                let record = SlotRecord { place: Some(to), ..SlotRecord::default() };
                self.0.insert(slot, record);
            }
        }
    }
}

/// A slot as a server knows it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Slot {
    /// Its newest place.
    place: SlotPlace,
    /// The place that it is given to, which has not said yet that it has it.
    leaves_for: Option<SlotPlace>,
    /// The lines of its locks, if it is here.
    tickets: TicketServer,
    /// The number of messages about its locks since the last look at the load.
    asked: u64,
}

impl Slot {
    /// Returns true if it is at this server and stays there.
    fn is_served_by(&self, me: ServerId) -> bool {
        self.place.server == me && self.leaves_for.is_none()
    }
}

/// The other servers, as this one sees them when it looks for slow ones.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Look {
    /// The number of times that it has looked.
    number: u64,
    /// Those that have not answered yet.
    silent: BTreeSet<ServerId>,
    /// The messages about the locks of each slot here between the last two looks.
    asked: BTreeMap<SlotId, u64>,
}

/// A server of the divided locks.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ShardedServer {
    settings: ShardedLock,
    me: ServerId,
    slots: BTreeMap<SlotId, Slot>,
    /// The slot that was given away last in turn.
    last_given: Option<SlotId>,
    /// The slot that came or went last.
    last_moved: Option<SlotId>,
    look: Look,
}

impl ShardedServer {
    pub(super) fn new(settings: ShardedLock, me: ServerId, disk: &SlotRecords) -> Self {
        let slot = |slot| {
            let SlotRecord { place, leaves_for, lines } =
                disk.0.get(&slot).cloned().unwrap_or_default();
            let place = place.unwrap_or_else(|| settings.first_place(slot));
            (slot, Slot { place, leaves_for, tickets: TicketServer::new(lines), asked: 0 })
        };
        let slots = (0..settings.slots).map(SlotId).map(slot).collect();
        Self { settings, me, slots, last_given: None, last_moved: None, look: Look::default() }
    }

    /// Returns the slot of a lock.
    fn slot_of(&self, lock: LockId) -> &Slot {
        &self.slots[&self.settings.slot(lock)]
    }

    /// Returns the newest place of a lock's slot that the server knows.
    pub(crate) fn place(&self, lock: LockId) -> SlotPlace {
        self.slot_of(lock).place
    }

    /// Returns the place that the server gives a lock's slot to, if it does.
    pub(crate) fn leaves_for(&self, lock: LockId) -> Option<SlotPlace> {
        self.slot_of(lock).leaves_for
    }

    /// Returns true if the server answers questions about a lock.
    pub(crate) fn serves(&self, lock: LockId) -> bool {
        self.slot_of(lock).is_served_by(self.me)
    }

    /// Returns the first in the line for a lock, by the lines that the server has.
    pub(crate) fn owner(&self, lock: LockId) -> Option<Owner> {
        self.slot_of(lock).tickets.owner(lock)
    }

    /// Returns true if any lock has an owner by these lines.
    pub(crate) fn has_owner(&self) -> bool {
        let mut lines = self.slots.values().flat_map(|slot| slot.tickets.lines().0.values());
        lines.any(|line| !line.tickets.is_empty())
    }

    /// Returns the slot that came or went last, in this life of the server.
    pub(crate) fn last_moved(&self) -> Option<SlotId> {
        self.last_moved
    }

    /// Returns true if a slot is at this server, even if it is about to go; false if it has no such slot.
    pub(crate) fn has(&self, slot: SlotId) -> bool {
        self.slots.get(&slot).is_some_and(|slot| slot.place.server == self.me)
    }

    /// Returns the slots that the server serves.
    pub(crate) fn served(&self) -> impl Iterator<Item = SlotId> + '_ {
        let served = self.slots.iter().filter(|(_, slot)| slot.is_served_by(self.me));
        served.map(|(id, _)| *id)
    }

    /// Lets the slot of a lock answer, or says where it went.
    fn ticket(&mut self, from: NodeId, body: TicketMessage, fx: &mut Effects<Self>) {
        let lock = body.lock();
        let id = self.settings.slot(lock);
        let me = self.me;
        let slot = self.slot(id);
        if !slot.is_served_by(me) {
            // While it is on its way nobody knows what the new server will say. The client asks again.
            if slot.leaves_for.is_none() {
                fx.send(from, ShardedMessage::Moved(lock, slot.place));
            }
            return;
        }
        let mut theirs = Effects::<TicketServer>::default();
        slot.tickets.step(Input::Message { from, body }, &mut theirs);
        for effect in theirs.drain() {
            fx.push(effect.lift(
                ShardedMessage::Ticket,
                |never| match never {},
                |(lock, line)| SlotChange::Line(id, lock, line),
            ));
        }
        if self.settings.slow_after.is_some() {
            self.slot(id).asked += 1;
        }
    }

    fn slot(&mut self, slot: SlotId) -> &mut Slot {
        self.slots.get_mut(&slot).expect("every slot is known")
    }

    /// Gives a slot away.
    fn give(&mut self, slot: SlotId, server: ServerId, fx: &mut Effects<Self>) {
        let given = self.slot(slot);
        let to = SlotPlace { moves: given.place.moves + 1, server };
        given.leaves_for = Some(to);
        self.last_moved = Some(slot);
        fx.write(SlotChange::Leaves(SlotMove { slot, to }));
        fx.sync();
        fx.notify(SlotEvent::Given { slot: slot.0, to: server });
        self.hand_over(fx);
    }

    /// Sends the slots that are given away, and again until they have arrived.
    fn hand_over(&self, fx: &mut Effects<Self>) {
        let leave = self.slots.iter().filter_map(|(id, slot)| Some((*id, slot, slot.leaves_for?)));
        let mut any = false;
        for (id, slot, to) in leave {
            any = true;
            let lines = slot.tickets.lines().clone();
            fx.send(to.server, ShardedMessage::Hand(SlotMove { slot: id, to }, lines));
        }
        if any {
            fx.arm(ShardedTimer::HandOver, Clock::Monotonic, REPEAT);
        }
    }

    /// Takes a slot over, unless it has been here since.
    fn take_over(&mut self, from: NodeId, moves: SlotMove, lines: Lines, fx: &mut Effects<Self>) {
        // One that is set up with other slots has nothing to give.
        let Some(slot) = self.slots.get_mut(&moves.slot) else { return };
        let is_new = moves.to.moves > slot.place.moves;
        if is_new {
            let tickets = TicketServer::new(lines.clone());
            *slot = Slot { place: moves.to, leaves_for: None, tickets, asked: 0 };
            self.last_moved = Some(moves.slot);
            fx.write(SlotChange::Came(moves, lines));
            fx.sync();
            fx.notify(SlotEvent::Taken { slot: moves.slot.0 });
        }
        fx.send(from, ShardedMessage::Taken(moves));
    }

    /// A slot has arrived at its new place, and is forgotten here. If that is not on disk when the power fails, the server
    /// gives it away once more, and hears that it is there.
    fn arrived(&mut self, moves: SlotMove, fx: &mut Effects<Self>) {
        let Some(slot) = self.slots.get_mut(&moves.slot) else { return };
        if slot.leaves_for == Some(moves.to) {
            let tickets = TicketServer::new(Lines::default());
            *slot = Slot { place: moves.to, leaves_for: None, tickets, asked: 0 };
            self.last_moved = Some(moves.slot);
            fx.write(SlotChange::Gone(moves));
        }
    }

    /// Asks the server before this one for a slot. Whoever asks is alive, so that no slot is given to a dead server.
    fn ask_for_slot(&self, fx: &mut Effects<Self>) {
        let Some(every) = self.settings.moves_every else { return };
        fx.arm(ShardedTimer::Move, Clock::Monotonic, every);
        let servers = self.settings.servers;
        if servers > 1 {
            let before = ServerId::at((self.me.index() + servers - 1) % servers);
            fx.send(before, ShardedMessage::Ask);
        }
    }

    /// Gives the next slot in turn to a server that asks for one.
    fn give_in_turn(&mut self, to: ServerId, fx: &mut Effects<Self>) {
        let after = self.served().find(|slot| Some(*slot) > self.last_given);
        let next = after.or_else(|| self.served().next());
        if let Some(slot) = next.filter(|_| !self.is_giving()) {
            self.last_given = Some(slot);
            self.give(slot, to, fx);
        }
    }

    /// Returns true if a slot is on its way from here. One at a time: if the other server dies, no more is lost to clients.
    fn is_giving(&self) -> bool {
        self.slots.values().any(|slot| slot.leaves_for.is_some())
    }

    fn others(&self) -> impl Iterator<Item = ServerId> + use<> {
        let me = self.me;
        (0..self.settings.servers).map(ServerId::at).filter(move |server| *server != me)
    }

    /// Asks all others for an answer.
    fn look(&mut self, fx: &mut Effects<Self>) {
        let Some(slow_after) = self.settings.slow_after else { return };
        let asked = self.slots.iter_mut().map(|(id, slot)| (*id, std::mem::take(&mut slot.asked)));
        let asked = asked.filter(|(_, asked)| *asked > 0).collect();
        let number = self.look.number + 1;
        self.look = Look { number, silent: self.others().collect(), asked };
        for server in self.others() {
            fx.send(server, ShardedMessage::Probe(number));
        }
        fx.arm(ShardedTimer::Late, Clock::Monotonic, slow_after);
        fx.arm(ShardedTimer::Look, Clock::Monotonic, LOOK_EVERY);
    }

    /// Gives a slot to a server that was asked for less than half as much: the busiest one after whose move the other is
    /// not the busier of the two.
    fn relieve(&mut self, by: ServerId, theirs: u64, fx: &mut Effects<Self>) {
        let mine: u64 = self.look.asked.values().sum();
        if self.is_giving() || mine / 2 <= theirs {
            return;
        }
        let served: BTreeSet<SlotId> = self.served().collect();
        let fits =
            |slot: &SlotId, asked: u64| served.contains(slot) && asked <= (mine - theirs) / 2;
        let slots = self.look.asked.iter().filter(|(slot, asked)| fits(slot, **asked));
        if let Some(slot) = slots.max_by_key(|(_, asked)| **asked).map(|(slot, _)| *slot) {
            self.look.asked.remove(&slot);
            self.give(slot, by, fx);
        }
    }

    fn on_server_message(&mut self, from: ServerId, body: ShardedMessage, fx: &mut Effects<Self>) {
        match body {
            ShardedMessage::Hand(moves, lines) => self.take_over(from.into(), moves, lines, fx),
            ShardedMessage::Taken(moves) => self.arrived(moves, fx),
            ShardedMessage::Ask => self.give_in_turn(from, fx),
            ShardedMessage::Probe(number) => fx.send(from, ShardedMessage::Alive(number)),
            ShardedMessage::Alive(number) if number == self.look.number => {
                self.look.silent.remove(&from);
            }
            ShardedMessage::Relieve(theirs) => self.relieve(from, theirs, fx),
            _ => {}
        }
    }
}

impl Node for ShardedServer {
    type Message = ShardedMessage;
    type Timer = ShardedTimer;
    type Disk = SlotRecords;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => {
                // The previous process may have crashed between a write and its sync.
                if incarnation > Incarnation(1) {
                    fx.sync();
                }
                self.hand_over(fx);
                if let Some(every) = self.settings.moves_every {
                    fx.arm(ShardedTimer::Move, Clock::Monotonic, every);
                }
                if self.settings.slow_after.is_some() {
                    fx.arm(ShardedTimer::Look, Clock::Monotonic, LOOK_EVERY);
                }
            }
            Input::Message { from, body: ShardedMessage::Ticket(body) } => {
                self.ticket(from, body, fx);
            }
            Input::Message { from: NodeId::Server(from), body } => {
                self.on_server_message(from, body, fx)
            }
            Input::Fired(ShardedTimer::Move) => self.ask_for_slot(fx),
            Input::Fired(ShardedTimer::HandOver) => self.hand_over(fx),
            Input::Fired(ShardedTimer::Look) => self.look(fx),
            Input::Fired(ShardedTimer::Late) => {
                let mine = self.look.asked.values().sum();
                for server in std::mem::take(&mut self.look.silent) {
                    fx.send(server, ShardedMessage::Relieve(mine));
                }
            }
            _ => {}
        }
    }
}
