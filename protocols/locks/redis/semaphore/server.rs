//! The server: a sorted set of members for each semaphore.

use super::SemaphoreMessage;
use crate::common::message::{RedisAnswer, RedisCommand, RedisRequest, RedisValue};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The members of a set: the requests that have a permit, in the order of their time stamps.
type Stamped = BTreeSet<(Reading, RedisValue)>;

/// The members of all sets: the server's disk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Members(BTreeMap<LockId, Stamped>);

impl Members {
    /// Returns the owners of permits, in the order of their time stamps.
    pub(crate) fn of(&self, lock: LockId) -> impl Iterator<Item = Owner> + '_ {
        self.0.get(&lock).into_iter().flatten().map(|(_, value)| value.owner)
    }
}

impl Disk for Members {
    /// A set as it is now.
    type Change = (LockId, Stamped);

    fn apply(&mut self, (lock, members): (LockId, Stamped)) {
        if members.is_empty() {
            self.0.remove(&lock);
        } else {
            self.0.insert(lock, members);
        }
    }
}

/// The server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SemaphoreServer {
    permits: u32,
    members: Members,
}

impl SemaphoreServer {
    pub(super) fn new(permits: u32, disk: &Members) -> Self {
        Self { permits, members: disk.clone() }
    }

    /// Returns the members of all sets, as they are in memory.
    pub(crate) fn members(&self) -> &Members {
        &self.members
    }

    /// Removes who has run out by the clock of the one that asks, and gives it a permit if few enough
    /// members are older than itself.
    fn take(
        &mut self,
        RedisRequest { lock, value, command }: RedisRequest,
        now: Reading,
        fx: &mut Effects<Self>,
    ) -> RedisAnswer {
        let RedisCommand::SetNxPx { lease, .. } = command else { return RedisAnswer::Held };
        let mut members = self.members.0.get(&lock).cloned().unwrap_or_default();
        let before = members.clone();
        members.retain(|(asked, member)| {
            let over = *asked + lease <= now;
            if over {
                fx.notify(LeaseEvent::Expired { lock, owner: member.owner });
            }
            !over
        });
        let own = members.iter().copied().find(|(_, member)| member.owner == value.owner);
        let answer = match own {
            Some((_, member)) if member == value => RedisAnswer::Taken { token: None },
            // A late copy of a request that its owner gave up.
            Some((_, member)) if member.serial > value.serial => RedisAnswer::Held,
            _ => {
                // The owner gave up the older request, or it would not ask.
                if let Some(older) = own {
                    members.remove(&older);
                    fx.notify(LeaseEvent::Released { lock, owner: value.owner, by: value.owner });
                }
                let rank = members.range(..(now, value)).count();
                if rank < self.permits as usize {
                    members.insert((now, value));
                    let lease = Some(lease);
                    fx.notify(LeaseEvent::Granted { lock, owner: value.owner, lease });
                    RedisAnswer::Taken { token: None }
                } else {
                    RedisAnswer::Held
                }
            }
        };
        if members != before {
            self.change(lock, members, fx);
        }
        answer
    }

    fn free(&mut self, lock: LockId, value: RedisValue, fx: &mut Effects<Self>) -> RedisAnswer {
        let mut members = self.members.0.get(&lock).cloned().unwrap_or_default();
        let before = members.len();
        members.retain(|(_, member)| *member != value);
        let done = members.len() < before;
        if done {
            fx.notify(LeaseEvent::Released { lock, owner: value.owner, by: value.owner });
            self.change(lock, members, fx);
        }
        RedisAnswer::Deleted(done)
    }

    /// Deletes the set of a semaphore, with all its permits.
    fn evict(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.members.of(lock).for_each(|owner| fx.notify(LeaseEvent::Expired { lock, owner }));
        self.change(lock, Stamped::new(), fx);
    }

    fn change(&mut self, lock: LockId, members: Stamped, fx: &mut Effects<Self>) {
        self.members.apply((lock, members.clone()));
        fx.write((lock, members));
        fx.sync();
    }
}

impl Node for SemaphoreServer {
    type Message = SemaphoreMessage;
    type Timer = Never;
    type Disk = Members;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        // The previous process may have crashed between a write and its sync.
        if matches!(input, Input::Started(Incarnation(2..))) {
            fx.sync();
        }
        let Input::Message { from, body } = input else { return };
        let (request, answer) = match body {
            SemaphoreMessage::Take(request, now) => (request, self.take(request, now, fx)),
            SemaphoreMessage::Return(request) if request.is_eviction() => {
                return self.evict(request.lock, fx);
            }
            SemaphoreMessage::Return(request) => {
                (request, self.free(request.lock, request.value, fx))
            }
            SemaphoreMessage::Reply(_) => return,
        };
        fx.send(from, SemaphoreMessage::Reply(request.reply(answer)));
    }
}
