//! The keys of a Redis-like server, and the effect of each command on them.

#[cfg(test)]
mod tests;

use super::hold_counts::LEAKED;
use super::message::{RedisAnswer, RedisCommand, RedisRequest, RedisValue};
use locklab_contract::contract::{AGED, Disk, LeaseEvent, Reading};
use locklab_contract::id::{LockId, Token};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// A key: a lock that has an owner.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Key {
    /// The value of the request that set it, which names the owner.
    pub value: RedisValue,
    /// The token of the grant, if the request was fenced.
    pub token: Option<Token>,
    /// The end of the lease; `None` for a key that never expires.
    pub end: Option<KeyExpiry>,
    /// The number of this lease at this server, which distinguishes its timer from those of earlier
    /// ones. The top bit is set if the server counts more holds than the owner will release.
    pub number: u64,
}

/// The end of a lease.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum KeyExpiry {
    /// A reading of the wall clock, which means the same after a restart.
    At(Reading),
    /// A duration on the monotonic clock. It starts again after a restart.
    After(Duration),
}

/// A lock without an owner that no client may take yet, because its last lease ran out (lock
/// delay).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct LockDelay {
    /// The time at which the lock becomes free.
    pub end: KeyExpiry,
    /// Its number, counted together with those of leases.
    pub number: u64,
}

/// All keys and counters of a server, in memory and on disk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Keys {
    keys: BTreeMap<LockId, Key>,
    /// The blocked locks; none of them has a key.
    blocks: BTreeMap<LockId, LockDelay>,
    /// The last token that was given out, for all locks together; it never decreases.
    tokens: Token,
    /// The number of leases and blocks so far.
    leases: u64,
}

/// A change of the keys.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum KeysChange {
    /// A key is set or replaced. Its token and its number are counted in the same write.
    Set(LockId, Key),
    /// A key or a block is deleted.
    Delete(LockId),
    /// A key is deleted, and a block takes its place.
    Block(LockId, LockDelay),
}

impl KeysChange {
    /// Returns the lock whose key changes.
    pub(crate) fn lock(&self) -> LockId {
        match self {
            Self::Set(lock, _) | Self::Delete(lock) | Self::Block(lock, _) => *lock,
        }
    }
}

impl Disk for Keys {
    type Change = KeysChange;

    fn apply(&mut self, change: KeysChange) {
        match change {
            KeysChange::Set(lock, key) => {
                self.tokens = self.tokens.max(key.token.unwrap_or_default());
                self.leases = self.leases.max(key.number & !LEAKED);
                self.keys.insert(lock, key);
            }
            KeysChange::Delete(lock) => {
                self.keys.remove(&lock);
                self.blocks.remove(&lock);
            }
            KeysChange::Block(lock, block) => {
                self.leases = self.leases.max(block.number);
                self.keys.remove(&lock);
                self.blocks.insert(lock, block);
            }
        }
    }
}

/// The outcome of a command.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct CommandOutcome {
    /// The answer to the client.
    pub answer: RedisAnswer,
    /// The change of the keys, if there is one, and the event that reports it.
    pub change: Option<(KeysChange, LeaseEvent)>,
}

impl From<RedisAnswer> for CommandOutcome {
    fn from(answer: RedisAnswer) -> Self {
        Self { answer, change: None }
    }
}

impl Keys {
    /// Returns the keys of a server that has counted tokens and leases for years.
    pub(crate) fn aged() -> Self {
        Self { tokens: Token(AGED), leases: AGED, ..Self::default() }
    }

    /// Returns the last token that was given out.
    pub fn last_token(&self) -> Token {
        self.tokens
    }

    /// Returns the key of a lock, if it has an owner.
    pub fn get(&self, lock: LockId) -> Option<&Key> {
        self.keys.get(&lock)
    }

    /// Iterates over the keys, in the order of their locks.
    pub fn iter(&self) -> impl Iterator<Item = (LockId, &Key)> {
        self.keys.iter().map(|(lock, key)| (*lock, key))
    }

    /// Returns the block on a lock, if there is one.
    pub(crate) fn block(&self, lock: LockId) -> Option<&LockDelay> {
        self.blocks.get(&lock)
    }

    /// Iterates over the blocks, in the order of their locks.
    pub(crate) fn blocks(&self) -> impl Iterator<Item = (LockId, &LockDelay)> {
        self.blocks.iter().map(|(lock, block)| (*lock, block))
    }

    /// Returns true if a request for this lock may set a key.
    fn is_free(&self, lock: LockId) -> bool {
        self.get(lock).is_none() && self.block(lock).is_none()
    }

    /// Returns the change that ends an expired lease: the key is deleted. With a lock delay, a
    /// block takes its place; the delay counts from the end of the lease, by the same clock.
    pub(crate) fn end_lease(&self, lock: LockId, key: &Key, lock_delay: Duration) -> KeysChange {
        let end = match key.end {
            Some(KeyExpiry::At(reading)) => KeyExpiry::At(reading + lock_delay),
            Some(KeyExpiry::After(_)) | None => KeyExpiry::After(lock_delay),
        };
        if lock_delay.is_zero() {
            KeysChange::Delete(lock)
        } else {
            KeysChange::Block(lock, LockDelay { end, number: self.leases + 1 })
        }
    }

    /// Returns the length of the lease that this request would begin now, if it would begin one.
    pub(crate) fn lease(&self, request: &RedisRequest) -> Option<Duration> {
        let key = self.get(request.lock);
        match request.command {
            RedisCommand::SetNxPx { lease, .. } if self.is_free(request.lock) => Some(lease),
            RedisCommand::Expire { lease } if key.is_some() => Some(lease),
            RedisCommand::PexpireIfMine { lease, .. }
                if key.is_some_and(|key| key.value == request.value) =>
            {
                Some(lease)
            }
            _ => None,
        }
    }

    /// Decides on a request, given the end of the lease that it would begin.
    pub(crate) fn decide(&self, request: &RedisRequest, end: Option<KeyExpiry>) -> CommandOutcome {
        let key = self.get(request.lock);
        let mine = key.filter(|key| key.value == request.value);
        match request.command {
            RedisCommand::Setnx if self.is_free(request.lock) => {
                self.grant(request, None, None, None)
            }
            RedisCommand::SetNxPx { lease, fenced } if self.is_free(request.lock) => {
                let token = fenced.then(|| self.tokens.next());
                self.grant(request, token, Some(lease), end)
            }
            RedisCommand::Setnx => RedisAnswer::Held.into(),
            RedisCommand::SetNxPx { .. } => match mine {
                Some(key) => RedisAnswer::Taken { token: key.token }.into(),
                None => RedisAnswer::Held.into(),
            },
            RedisCommand::Expire { lease } => CommandOutcome {
                answer: RedisAnswer::Expiring(key.is_some()),
                change: key.map(|key| self.prolong(request.lock, key, lease, end)),
            },
            RedisCommand::PexpireIfMine { lease, renewal } => CommandOutcome {
                answer: RedisAnswer::Prolonged { renewal, mine: mine.is_some() },
                change: mine.map(|key| self.prolong(request.lock, key, lease, end)),
            },
            RedisCommand::Del => delete(request, key),
            RedisCommand::DelIfMine => delete(request, mine),
        }
    }

    fn grant(
        &self,
        request: &RedisRequest,
        token: Option<Token>,
        lease: Option<Duration>,
        end: Option<KeyExpiry>,
    ) -> CommandOutcome {
        let key = Key { value: request.value, token, end, number: self.leases + 1 };
        let event = LeaseEvent::Granted { lock: request.lock, owner: request.value.owner, lease };
        CommandOutcome {
            answer: RedisAnswer::Taken { token },
            change: Some((KeysChange::Set(request.lock, key), event)),
        }
    }

    pub(super) fn prolong(
        &self,
        lock: LockId,
        key: &Key,
        lease: Duration,
        end: Option<KeyExpiry>,
    ) -> (KeysChange, LeaseEvent) {
        let number = (self.leases + 1) | (key.number & LEAKED);
        let key = Key { end, number, ..*key };
        let event = LeaseEvent::Renewed { lock, owner: key.value.owner, lease: Some(lease) };
        (KeysChange::Set(lock, key), event)
    }
}

fn delete(request: &RedisRequest, key: Option<&Key>) -> CommandOutcome {
    let lock = request.lock;
    let change = key.map(|key| {
        let owner = key.value.owner;
        let event = match request.is_eviction() {
            true => LeaseEvent::Expired { lock, owner },
            false => LeaseEvent::Released { lock, owner, by: request.value.owner },
        };
        (KeysChange::Delete(lock), event)
    });
    CommandOutcome { answer: RedisAnswer::Deleted(key.is_some()), change }
}

/// Shown as `L1 is c1#1, token 1, until 10s; L2 is blocked, until 25s`; `nothing` if there is
/// neither key nor block.
impl fmt::Display for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.keys.is_empty() && self.blocks.is_empty() {
            return f.write_str("nothing");
        }
        for (position, (lock, key)) in self.iter().enumerate() {
            let comma = if position > 0 { "; " } else { "" };
            write!(f, "{comma}{lock} is {}", key.value)?;
            if let Some(token) = key.token {
                write!(f, ", token {token}")?;
            }
            match key.end {
                Some(end) => write!(f, ", {end}")?,
                None => f.write_str(", without end")?,
            }
        }
        for (position, (lock, block)) in self.blocks().enumerate() {
            let comma = if position + self.keys.len() > 0 { "; " } else { "" };
            write!(f, "{comma}{lock} is blocked, {}", block.end)?;
        }
        Ok(())
    }
}

/// Shown as `until 10s` or `for 10s`.
impl fmt::Display for KeyExpiry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::At(Reading(nanos)) => write!(f, "until {:?}", Duration::from_nanos(*nanos)),
            Self::After(span) => write!(f, "for {span:?}"),
        }
    }
}
