//! A Redis-like server: a key table behind atomic commands.

#[cfg(test)]
mod tests;

use super::keys::{Keys, KeysChange};
use super::message::{RedisAnswer, RedisMessage, RedisRequest};
use super::retransmissions::Retransmissions;
use super::settings::{RedisSettings, SyncPolicy};
use super::store::{Store, StoreTimer};
use locklab_contract::contract::specification::Step;
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// A single server. It can do what Redis can; the locks on it differ in their clients.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Redis {
    store: Store,
    /// A request that waits for a reading of the wall clock, which is the next input.
    asked: Option<(NodeId, RedisRequest)>,
    /// The time for which it stays away after a restart.
    restart_delay: Duration,
    /// Set while it stays away: it ignores all requests.
    away: bool,
    retransmissions: Retransmissions,
    /// Set if it has no persistence, and writes its grants only for
    /// [`Retransmissions::after_restart`]. It never syncs or reloads them.
    logs_grants: bool,
    /// Whether its clients are notified when its process dies.
    resets_connections: bool,
}

/// The timers of a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RedisTimer {
    /// A timer of its key table.
    Store(StoreTimer),
    /// The delay after a restart has ended.
    Return,
}

impl RedisTimer {
    /// Returns true if it ends a lease, or the block that follows one.
    pub fn ends_lease(&self) -> bool {
        match self {
            Self::Store(StoreTimer::Expire(..) | StoreTimer::Unblock(..)) => true,
            Self::Store(StoreTimer::Flush) | Self::Return => false,
        }
    }
}

impl From<StoreTimer> for RedisTimer {
    fn from(timer: StoreTimer) -> Self {
        Self::Store(timer)
    }
}

impl Redis {
    pub(crate) fn new(settings: &RedisSettings, disk: &Keys) -> Self {
        let retransmissions = Retransmissions::after_restart(settings, disk);
        let logs_grants = retransmissions.is_enabled() && settings.persist == SyncPolicy::Never;
        let mut keys = disk.clone();
        if logs_grants {
            disk.iter().for_each(|(lock, _)| keys.apply(KeysChange::Delete(lock)));
        }
        Self {
            store: Store::new(settings, &keys),
            asked: None,
            restart_delay: Duration::ZERO,
            away: false,
            retransmissions,
            logs_grants,
            resets_connections: false,
        }
    }

    /// Makes the server stay away for this long after each restart.
    pub(crate) fn delayed(self, restart_delay: Duration) -> Self {
        Self { restart_delay, ..self }
    }

    /// Sets whether clients get a [`RedisAnswer::Reset`] when the server's process dies.
    pub(crate) fn with_resets(self, resets_connections: bool) -> Self {
        Self { resets_connections, ..self }
    }

    /// Returns the keys of this server, as they are in memory.
    pub(crate) fn keys(&self) -> &Keys {
        self.store.keys()
    }

    /// Returns the owner of a lock, by this server's table.
    pub fn owner(&self, lock: LockId) -> Option<Owner> {
        Some(self.keys().get(lock)?.value.owner)
    }

    /// Returns the request that waits for a reading of the wall clock.
    pub(crate) fn pending_request(&self) -> Option<&RedisRequest> {
        self.asked.as_ref().map(|(_, request)| request)
    }

    fn start(&mut self, incarnation: Incarnation, fx: &mut Effects<Self>) {
        self.store.start(fx);
        if incarnation > Incarnation(1) && self.restart_delay > Duration::ZERO {
            self.away = true;
            fx.arm(RedisTimer::Return, Clock::Monotonic, self.restart_delay);
        }
    }

    fn execute(
        &mut self,
        from: NodeId,
        request: &RedisRequest,
        now: Option<Reading>,
        fx: &mut Effects<Self>,
    ) {
        let (answer, change) = self.store.execute(request, now, fx);
        if let Some(grant) = change
            && self.logs_grants
            && answer == (RedisAnswer::Taken { token: None })
        {
            fx.write(grant);
        }
        self.retransmissions.record(request, answer);
        if !request.is_eviction() {
            fx.send(from, request.reply(answer).into());
        }
    }
}

impl Node for Redis {
    type Message = RedisMessage;
    type Timer = RedisTimer;
    type Disk = Keys;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.start(incarnation, fx),
            Input::Message { from, body: RedisMessage::Request(request) } if !self.away => {
                if let Some(answer) = self.retransmissions.response_to(&request) {
                    fx.send(from, request.reply(answer).into());
                } else if self.store.needs_reading(&request) {
                    self.asked = Some((from, request));
                    fx.read_clock(Clock::Wall);
                } else {
                    self.execute(from, &request, None, fx);
                }
            }
            Input::Clock(Clock::Wall, now) => {
                self.store.recheck(now, fx);
                if let Some((from, request)) = self.asked.take() {
                    self.execute(from, &request, Some(now), fx);
                }
            }
            Input::Fired(RedisTimer::Store(timer)) => {
                self.store.fire(timer, fx);
            }
            Input::Fired(RedisTimer::Return) => self.away = false,
            _ => {}
        }
    }

    fn broken_rule(step: &Step<'_, Self>) -> Option<&'static str> {
        crate::ttl::refinement::broken_rule(step)
    }

    fn is_recovered_from(&self, disk: &Keys) -> bool {
        self.keys() == disk
    }

    fn uses_disk(&self) -> bool {
        !self.logs_grants
    }

    fn closed_connections(&self) -> Vec<(NodeId, RedisMessage)> {
        let resets = self.retransmissions.resets().filter(|_| self.resets_connections);
        resets.map(|(client, reset)| (client, reset.into())).collect()
    }
}
