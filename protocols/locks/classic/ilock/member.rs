//! A member: it treats the members that it can reach as the whole cluster, and stores the locks if
//! it is the oldest.

use super::cluster_clock::ClusterClock;
use super::{HEARTBEATS, ILock, MemberMessage, MemberStatus};
use crate::ticket::{TicketMessage, TicketRequest};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// The timer for a member's next heartbeat.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct MemberTimer;

/// The timers of a member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum MemberTimeout {
    /// The next heartbeat is due.
    Heartbeat(MemberTimer),
    /// This client has been silent or disconnected for long enough to lose its locks.
    Client(Owner),
}

/// A step that waits for a reading of the wall clock.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Timed {
    SendHeartbeats,
    ReceiveHeartbeat(ServerId, MemberStatus),
}

/// The requests for one lock. The first is the owner.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct MemberLine {
    /// The number of changes, so that a late backup does not replace a newer one.
    version: u64,
    /// The requests, in the order in which they came.
    pub requests: Vec<TicketRequest>,
    /// Each client's last released request, so that a late copy of it is not queued.
    returned: BTreeMap<ClientId, TicketRequest>,
}

/// A member of the cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MemberServer {
    settings: ILock,
    me: ServerId,
    /// The members of its cluster, including itself, with their [`MemberStatus::joined`] times.
    members: BTreeMap<ServerId, (Option<Reading>, Incarnation)>,
    /// For other members, the number of its own heartbeats since it last heard one of theirs.
    silent: BTreeMap<ServerId, u32>,
    lines: BTreeMap<LockId, MemberLine>,
    /// The clients whose [`MemberTimeout::Client`] is running.
    monitored: BTreeSet<Owner>,
    clock: ClusterClock,
    /// Set from a restart until it has adopted the cluster time.
    is_joining: bool,
    timed: VecDeque<Timed>,
}

/// The join time of a restarted member until it has read its clock.
const JOINING: Option<Reading> = Some(Reading(u64::MAX));

impl MemberServer {
    pub(super) fn new(settings: ILock, me: ServerId) -> Self {
        let founder = |one| (ServerId::at(one), (None, Incarnation(1)));
        Self {
            settings,
            me,
            members: (0..settings.servers).map(founder).collect(),
            silent: BTreeMap::new(),
            lines: BTreeMap::new(),
            monitored: BTreeSet::new(),
            clock: ClusterClock::default(),
            is_joining: false,
            timed: VecDeque::new(),
        }
    }

    /// Returns true if it owns the partition, by its own belief.
    pub(crate) fn leads(&self) -> bool {
        self.oldest() == self.me
    }

    /// Returns the owner of a lock, by its lines or its backups.
    pub(crate) fn owner(&self, lock: LockId) -> Option<Owner> {
        Some(self.lines.get(&lock)?.requests.first()?.owner)
    }

    fn oldest(&self) -> ServerId {
        self.members.iter().min_by_key(|(id, age)| (**age, **id)).map_or(self.me, |(id, _)| *id)
    }

    fn others(&self) -> impl Iterator<Item = ServerId> {
        (0..self.settings.servers).map(ServerId::at).filter(|other| *other != self.me)
    }

    fn with_clock(&mut self, step: Timed, fx: &mut Effects<Self>) {
        self.timed.push_back(step);
        fx.read_clock(Clock::Wall);
    }

    fn send_heartbeats(&mut self, wall: Reading, fx: &mut Effects<Self>) {
        let interval = self.settings.lease / HEARTBEATS;
        let sent = self.clock.tick(wall, interval);
        let Some((joined, incarnation)) = self.members.get_mut(&self.me) else { return };
        if *joined == JOINING {
            *joined = Some(sent);
        }
        let status = MemberStatus { incarnation: *incarnation, joined: *joined, sent };
        self.others().for_each(|other| fx.send(other, MemberMessage::Status(status)));
        fx.arm(MemberTimeout::Heartbeat(MemberTimer), Clock::Monotonic, interval);
    }

    /// Counts another heartbeat interval, and removes the members that were silent for too many.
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

    /// Returns true if every member's heartbeat has arrived since its own last one.
    pub(super) fn misses_nobody(&self) -> bool {
        self.silent.is_empty()
    }

    /// Handles a member's heartbeat. Within a cluster, one that looks older than half the timeout
    /// is ignored. A new member gets backups, unless it is the oldest of a side that is merging
    /// with this one: then this side discards its locks.
    fn receive_heartbeat(
        &mut self,
        member: ServerId,
        MemberStatus { incarnation, joined, sent }: MemberStatus,
        wall: Reading,
        fx: &mut Effects<Self>,
    ) {
        let known = self.members.get(&member).map(|(_, known)| *known);
        let is_new = known < Some(incarnation);
        let is_stale = sent + self.settings.lease / 2 < self.clock.at(wall);
        if known > Some(incarnation) || (is_stale && !is_new && !self.is_joining) {
            return;
        }
        self.silent.remove(&member);
        self.members.insert(member, (joined, incarnation));
        if self.oldest() == member {
            self.clock.set(wall, sent);
            self.is_joining = false;
            if known.is_none() {
                self.lines.clear();
            }
        } else if is_new && self.leads() {
            for (lock, line) in &self.lines {
                fx.send(member, MemberMessage::Backup(*lock, line.clone()));
            }
        }
    }

    /// Restarts the time after which a client loses its locks.
    fn monitor(&mut self, client: Owner, timeout: Duration, fx: &mut Effects<Self>) {
        self.monitored.insert(client);
        fx.arm(MemberTimeout::Client(client), Clock::Monotonic, timeout);
    }

    /// Monitors the clients whose requests it has inherited from the previous oldest member.
    fn monitor_inherited(&mut self, fx: &mut Effects<Self>) {
        let requests = self.lines.values().flat_map(|line| &line.requests);
        let clients: BTreeSet<Owner> = requests.map(|request| request.owner).collect();
        for client in &clients - &self.monitored {
            self.monitor(client, self.settings.client_timeout(), fx);
        }
    }

    fn remove_client(&mut self, client: Owner, fx: &mut Effects<Self>) {
        for (lock, mut line) in self.lines.clone() {
            if line.requests.iter().any(|request| request.owner == client) {
                line.requests.retain(|request| request.owner != client);
                self.change(lock, line, None, fx);
            }
        }
    }

    /// Removes a member, however few remain. The oldest then frees the locks of its clients.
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
                    line.requests.retain(|other| other.owner != request.owner);
                    line.requests.push(request);
                    self.monitor(request.owner, self.settings.client_timeout(), fx);
                    self.change(lock, line, None, fx);
                }
            }
            TicketMessage::Return(request) => {
                let client = request.owner.client;
                let is_owner = line.requests.first() == Some(&request)
                    || line.returned.get(&client).is_some_and(|last| *last >= request);
                let reply = if is_owner {
                    let last = line.returned.entry(client).or_insert(request);
                    *last = request.max(*last);
                    MemberMessage::Ticket(TicketMessage::Returned(request))
                } else {
                    MemberMessage::NotOwner(request)
                };
                line.requests.retain(|other| *other != request);
                self.change(lock, line, Some(request.owner), fx);
                fx.send(client, reply);
            }
            TicketMessage::Serve(..) | TicketMessage::Returned(_) | TicketMessage::Abandon(_) => {}
        }
    }

    /// Replaces a queue and grants the lock to its head. `by` is the client that released, if any.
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

    fn receive(&mut self, from: NodeId, message: MemberMessage, fx: &mut Effects<Self>) {
        match (from, message) {
            (NodeId::Client(client), MemberMessage::Heartbeat(incarnation)) => {
                self.receive(from, MemberMessage::ClientAlive(Owner { client, incarnation }), fx);
            }
            (_, MemberMessage::Ticket(request)) if self.leads() => self.serve(request, fx),
            (_, MemberMessage::ClientAlive(client)) if self.leads() => {
                self.monitor(client, self.settings.client_timeout(), fx);
            }
            (_, MemberMessage::ClientClosed(client)) if self.leads() => {
                self.monitor(client, self.settings.removal_delay(), fx);
            }
            (NodeId::Client(_), request) => fx.send(self.oldest(), request),
            (NodeId::Server(member), MemberMessage::Status(status)) if member != self.me => {
                self.with_clock(Timed::ReceiveHeartbeat(member, status), fx);
            }
            // A member that has just restarted does not know yet which one is the oldest.
            (NodeId::Server(member), MemberMessage::Backup(lock, line))
                if member == self.oldest() || self.is_joining =>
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
    type Timer = MemberTimeout;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => {
                self.is_joining = incarnation > Incarnation(1);
                self.members.insert(self.me, (JOINING.filter(|_| self.is_joining), incarnation));
                self.with_clock(Timed::SendHeartbeats, fx);
            }
            Input::Message { from, body } => self.receive(from, body, fx),
            Input::Clock(_, wall) => match self.timed.pop_front() {
                Some(Timed::SendHeartbeats) => self.send_heartbeats(wall, fx),
                Some(Timed::ReceiveHeartbeat(member, status)) => {
                    self.receive_heartbeat(member, status, wall, fx);
                }
                None => {}
            },
            Input::Fired(MemberTimeout::Heartbeat(_)) => {
                self.count_silence(fx);
                if self.leads() {
                    self.is_joining = false;
                    self.monitor_inherited(fx);
                }
                self.with_clock(Timed::SendHeartbeats, fx);
            }
            Input::Fired(MemberTimeout::Client(client)) => {
                self.monitored.remove(&client);
                if self.leads() {
                    self.remove_client(client, fx);
                }
            }
            _ => {}
        }
    }
}
