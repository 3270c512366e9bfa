//! One server: raft-rs, its write-ahead log, and the timers of the leases.

use crate::glue::Protobuf;
use crate::table::Table;
use crate::{Answer, Message, Operation, Request, SERVERS};
use locklab::contract::{Codec, Opaque, OpaqueState, Postcard, Wire};
use locklab::prelude::*;
use raft::prelude::{Config, Entry, HardState, RawNode};
use raft::{StateRole, storage::MemStorage};
use std::ops::RangeInclusive;

/// Locklab draws the length of each tick, which breaks ties between candidates.
const TICK: RangeInclusive<Duration> = Duration::from_millis(100)..=Duration::from_millis(300);

type Outbox = Effects<Opaque<Replica>>;
pub type Log = Vec<Record>;

locklab::data! {
    pub enum Timer { Tick, Lease(LockId) }
    pub enum Record { Entry(Wire<Entry, Protobuf>), State(Wire<HardState, Protobuf>) }
    enum Proposal { Request(Request), Expire { lock: LockId, renewed: u64 } }
}

pub struct Replica {
    node: RawNode<MemStorage>,
    lease: Duration,
    pub table: Table,
    pub applied: u64,
}

impl OpaqueState for Replica {
    type Message = Message;
    type Timer = Timer;
    type Disk = Log;

    fn step(&mut self, input: InputOf<Opaque<Self>>, fx: &mut Outbox) {
        let was_leader = self.leads();
        match input {
            Input::Started(_) => {
                // The log can end in records that the previous process wrote but did not sync.
                fx.sync();
                fx.arm(Timer::Tick, Clock::Monotonic, TICK);
            }
            Input::Fired(Timer::Tick) => {
                self.node.tick();
                fx.arm(Timer::Tick, Clock::Monotonic, TICK);
            }
            Input::Fired(Timer::Lease(lock)) if was_leader => {
                if let Some(hold) = self.table.holds.get(&lock) {
                    self.propose(&Proposal::Expire { lock, renewed: hold.renewed });
                }
            }
            Input::Message { body: Message::Raft(message), .. } => {
                // An error only means that the message was ignored.
                _ = self.node.step(message.decode());
            }
            Input::Message { body: Message::Request(request), .. } => self.serve(request, fx),
            _ => {}
        }
        if self.leads() && !was_leader {
            // A new leader does not know how much of each lease is left.
            for lock in self.table.holds.keys() {
                fx.arm(Timer::Lease(*lock), Clock::Monotonic, self.lease);
            }
        }
        while self.node.has_ready() {
            self.handle_ready(fx);
        }
    }
}

impl Replica {
    pub fn recover(id: ServerId, lease: Duration, log: &Log) -> Self {
        let store = MemStorage::new_with_conf_state((1..=u64::from(SERVERS), []));
        for record in log {
            match record {
                Record::Entry(entry) => store.wl().append(&[entry.decode()]).expect("no gap"),
                Record::State(state) => store.wl().set_hardstate(state.decode()),
            }
        }
        let config = Config {
            heartbeat_tick: 2,
            election_tick: 7,
            // raft-rs draws its timeout from `thread_rng`. With a single choice, runs repeat.
            max_election_tick: 8,
            pre_vote: true,
            max_size_per_msg: 1 << 20,
            ..Config::new(id.0.into())
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let node = RawNode::new(&config, store, &logger).expect("a valid configuration");
        Self { node, lease, table: Table::default(), applied: 0 }
    }

    pub fn leads(&self) -> bool {
        self.node.raft.state == StateRole::Leader
    }

    /// A deposed leader may refuse a request, but only the log can grant or renew a lock.
    fn serve(&mut self, request: Request, fx: &mut Outbox) {
        let is_taken = self.table.owner(request.lock).is_some_and(|it| it != request.owner);
        let answer = match request.operation {
            _ if !self.leads() => Answer::NotLeader,
            Operation::Acquire if is_taken => Answer::Refused,
            _ => return self.propose(&Proposal::Request(request)),
        };
        fx.send(request.owner.client, Message::Reply(request, answer));
    }

    fn propose(&mut self, proposal: &Proposal) {
        self.node.propose(Vec::new(), Postcard::encode(proposal)).expect("only a leader proposes");
    }

    /// Locklab applies effects in this order, and can inject a fault between any two.
    fn handle_ready(&mut self, fx: &mut Outbox) {
        let mut ready = self.node.ready();
        send(ready.take_messages(), fx);
        self.node.store().wl().append(ready.entries()).expect("no gap");
        for entry in ready.entries() {
            fx.write(Record::Entry(Wire::new(entry)));
        }
        if let Some(state) = ready.hs() {
            self.node.store().wl().set_hardstate(state.clone());
            fx.write(Record::State(Wire::new(state)));
        }
        if ready.must_sync() {
            fx.sync();
        }
        send(ready.take_persisted_messages(), fx);
        // `advance` marks these entries as applied.
        for entry in ready.take_committed_entries() {
            self.apply(&entry, fx);
        }
        let mut rest = self.node.advance(ready);
        send(rest.take_messages(), fx);
        for entry in rest.take_committed_entries() {
            self.apply(&entry, fx);
        }
        self.node.advance_apply();
    }

    fn apply(&mut self, entry: &Entry, fx: &mut Outbox) {
        self.applied = entry.index;
        // Each term begins with an empty entry.
        if entry.data.is_empty() {
            return;
        }
        match Postcard::decode(&entry.data) {
            Proposal::Request(request) => self.execute(request, Token(entry.index), fx),
            Proposal::Expire { lock, renewed } => {
                if let Some(owner) = self.table.expire(lock, renewed) {
                    fx.notify(LeaseEvent::Expired { lock, owner });
                }
            }
        }
    }

    fn execute(&mut self, request: Request, token: Token, fx: &mut Outbox) {
        let Request { lock, owner, .. } = request;
        let was_free = self.table.owner(lock).is_none();
        let answer = self.table.apply(request, self.applied, token);
        if !self.leads() {
            return;
        }
        let lease = Some(self.lease);
        match answer {
            Answer::Held(_) if was_free => fx.notify(LeaseEvent::Granted { lock, owner, lease }),
            Answer::Held(_) => fx.notify(LeaseEvent::Renewed { lock, owner, lease }),
            Answer::Freed => fx.notify(LeaseEvent::Released { lock, owner, by: owner }),
            Answer::Refused | Answer::NotLeader => {}
        }
        if let Answer::Held(_) = answer {
            fx.arm(Timer::Lease(lock), Clock::Monotonic, self.lease);
        }
        fx.send(owner.client, Message::Reply(request, answer));
    }
}

fn send(messages: Vec<raft::prelude::Message>, fx: &mut Outbox) {
    for message in messages {
        fx.send(ServerId(message.to as u32), Message::Raft(Wire::new(&message)));
    }
}
