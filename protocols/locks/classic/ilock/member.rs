//! A member: it treats the members that it can reach as the whole cluster, and stores the locks if
//! it is the oldest.

use super::{HEARTBEATS, ILock, MemberMessage};
use crate::ticket::{TicketMessage, TicketRequest};
use locklab_core::prelude::*;
use serde::{Deserialize, Serialize};

/// The timer of a member: it is time for its next heartbeat.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct MemberTimer;

/// The requests for one lock. The first of them has it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct MemberLine {
    /// The number of changes: a backup that comes late replaces no newer one.
    version: u64,
    /// The requests, in the order in which they came.
    pub requests: Vec<TicketRequest>,
    /// For each client the last request that it gave back: a late copy of it gets no place.
    returned: BTreeMap<ClientId, TicketRequest>,
}

/// A member of the cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MemberServer {
    settings: ILock,
    me: ServerId,
    /// The members of its cluster with their lives, itself among them.
    members: BTreeMap<ServerId, Incarnation>,
    /// For other members, the number of its own heartbeats since it last heard one of theirs.
    silent: BTreeMap<ServerId, u32>,
    lines: BTreeMap<LockId, MemberLine>,
}

impl MemberServer {
    pub(super) fn new(settings: ILock, me: ServerId) -> Self {
        let members =
            (0..settings.servers).map(|one| (ServerId::at(one), Incarnation(1))).collect();
        Self { settings, me, members, silent: BTreeMap::new(), lines: BTreeMap::new() }
    }

    /// Returns true if it owns the partition, by its own belief.
    pub fn leads(&self) -> bool {
        self.oldest() == self.me
    }

    /// Returns the owner of a lock, by its lines or its backups.
    pub fn owner(&self, lock: LockId) -> Option<Owner> {
        Some(self.lines.get(&lock)?.requests.first()?.owner)
    }

    fn oldest(&self) -> ServerId {
        self.members.iter().min_by_key(|(id, life)| (**life, **id)).map_or(self.me, |(id, _)| *id)
    }

    fn others(&self) -> impl Iterator<Item = ServerId> {
        (0..self.settings.servers).map(ServerId::at).filter(|other| *other != self.me)
    }

    fn beat(&self, fx: &mut Effects<Self>) {
        let life = self.members[&self.me];
        self.others().for_each(|other| fx.send(other, MemberMessage::Heartbeat(life)));
        fx.arm(MemberTimer, Clock::Monotonic, self.settings.lease / HEARTBEATS);
    }

    /// Counts one interval more in which the others were not heard, and removes those that were silent for too many.
    fn count_silence(&mut self, fx: &mut Effects<Self>) {
        let others: Vec<ServerId> =
            self.others().filter(|one| self.members.contains_key(one)).collect();
        for member in others {
            let intervals = self.silent.entry(member).or_default();
            *intervals += 1;
            if *intervals > HEARTBEATS {
                self.remove(member, fx);
            }
        }
    }

    /// Returns true if it has heard of everybody since its own last heartbeat.
    pub(super) fn misses_nobody(&self) -> bool {
        self.silent.is_empty()
    }

    /// Hears of a member. A new one gets backups; if it is the oldest, this side of a split forgets its locks.
    fn heard(&mut self, member: ServerId, life: Incarnation, fx: &mut Effects<Self>) {
        self.silent.remove(&member);
        if self.members.get(&member).is_some_and(|known| *known >= life) {
            return;
        }
        self.members.insert(member, life);
        if self.oldest() == member {
            self.lines.clear();
        } else if self.leads() {
            for (lock, line) in &self.lines {
                fx.send(member, MemberMessage::Backup(*lock, line.clone()));
            }
        }
    }

    /// Removes a member, however few are left. The oldest of these frees the locks of the clients of all who are gone.
    fn remove(&mut self, member: ServerId, fx: &mut Effects<Self>) {
        self.members.remove(&member);
        if !self.leads() {
            return;
        }
        for (lock, mut line) in self.lines.clone() {
            let member_of = |request: &TicketRequest| self.settings.member_of(request.owner.client);
            line.requests.retain(|request| self.members.contains_key(&member_of(request)));
            self.change(lock, line, None, fx);
        }
    }

    fn serve(&mut self, message: TicketMessage, fx: &mut Effects<Self>) {
        let lock = message.lock();
        let mut line = self.lines.get(&lock).cloned().unwrap_or_default();
        match message {
            TicketMessage::Take(request) if line.requests.first() == Some(&request) => {
                grant(request, fx)
            }
            TicketMessage::Take(request) => {
                let client = request.owner.client;
                let mut known = line.requests.iter().chain(line.returned.get(&client));
                if !known.any(|other| other.owner.client == client && *other >= request) {
                    line.requests.retain(|other| other.owner.client != client);
                    line.requests.push(request);
                    self.change(lock, line, None, fx);
                }
            }
            TicketMessage::Return(request) | TicketMessage::Abandon(request) => {
                let client = request.owner.client;
                let last = line.returned.entry(client).or_insert(request);
                *last = request.max(*last);
                line.requests.retain(|other| *other != request);
                let by = (message == TicketMessage::Return(request)).then_some(request.owner);
                self.change(lock, line, by, fx);
                fx.send(client, MemberMessage::Ticket(TicketMessage::Returned(request)));
            }
            TicketMessage::Serve(..) | TicketMessage::Returned(_) => {}
        }
    }

    /// Changes a line, for an owner that gives its lock back or for nobody, and serves whoever is the first now.
    fn change(
        &mut self,
        lock: LockId,
        mut line: MemberLine,
        by: Option<Owner>,
        fx: &mut Effects<Self>,
    ) {
        line.version += 1;
        self.others().for_each(|other| fx.send(other, MemberMessage::Backup(lock, line.clone())));
        let now = line.requests.first().copied();
        let before = self.lines.insert(lock, line).and_then(|old| old.requests.first().copied());
        if let Some(TicketRequest { owner, .. }) = before.filter(|_| before != now) {
            fx.notify(match by {
                Some(by) => LeaseEvent::Released { lock, owner, by },
                None => LeaseEvent::Expired { lock, owner },
            });
        }
        if let Some(request) = now.filter(|_| before != now) {
            fx.notify(LeaseEvent::Granted { lock, owner: request.owner, lease: None });
            grant(request, fx);
        }
    }

    fn hear(&mut self, from: NodeId, message: MemberMessage, fx: &mut Effects<Self>) {
        match (from, message) {
            (_, MemberMessage::Ticket(request)) if self.leads() => self.serve(request, fx),
            (NodeId::Client(_), request @ MemberMessage::Ticket(_)) => {
                fx.send(self.oldest(), request)
            }
            (NodeId::Server(member), MemberMessage::Heartbeat(life)) if member != self.me => {
                self.heard(member, life, fx);
            }
            (NodeId::Server(member), MemberMessage::Backup(lock, line))
                if member == self.oldest() =>
            {
                let kept = self.lines.entry(lock).or_default();
                if kept.version < line.version {
                    *kept = line;
                }
            }
            _ => {}
        }
    }
}

fn grant(request: TicketRequest, fx: &mut Effects<MemberServer>) {
    let answer = TicketMessage::Serve(request, Token::default());
    fx.send(request.owner.client, MemberMessage::Ticket(answer));
}

impl Node for MemberServer {
    type Message = MemberMessage;
    type Timer = MemberTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(life) => {
                self.members.insert(self.me, life);
                self.beat(fx);
            }
            Input::Message { from, body } => self.hear(from, body, fx),
            Input::Fired(MemberTimer) => {
                self.count_silence(fx);
                self.beat(fx);
            }
            _ => {}
        }
    }
}
