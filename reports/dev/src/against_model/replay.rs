//! Replays a simulated server's inputs on a real Redis.
//!
//! The host freezes Redis's wall clock and sets it to the simulated server's reading. One Redis
//! millisecond represents one simulated microsecond, because simulated leases may expire within the
//! same millisecond. A run of months is not scaled, because its times would exceed the clock's
//! range.

use super::recording::ServerStep;
use super::resp::{Answer, Connection};
use locklab_contract::contract::Reading;
use locklab_contract::id::LockId;
use locklab_contract::time::nanos;
use locklab_driver::RealError;
use locklab_locks_redis::common::keys::{Key, KeyExpiry, Keys};
use locklab_locks_redis::common::message::{RedisAnswer, RedisCommand, RedisRequest};
use locklab_real::Site;
use locklab_real::single_server::SingleServer;
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

/// Takes a lock, and counts a token if asked to. One who asks again with the same value gets the same answer.
const TAKE: &str = "\
local owner = redis.call('GET', KEYS[1])
if owner == ARGV[1] then return redis.call('GET', KEYS[2]) or 'none' end
if owner then return 'held' end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
redis.call('DEL', KEYS[2])
if ARGV[3] == '0' then return 'none' end
local token = tostring(redis.call('INCR', 'tokens'))
redis.call('SET', KEYS[2], token)
return token";

/// Deletes a key if it has this value.
const DELETE: &str = "\
if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end
return 0";

/// Sets the expiry of a key if it has this value.
const PROLONG: &str = "\
if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
return 0";

/// The time of day at which every run begins, in milliseconds since 1970: some time after what a clock may be
/// set back by.
const BEGINS: i64 = 4_000_000_000_000;

/// Two clocks that differ by so many milliseconds show the same moment: the end of each lease may take the real
/// one a little further.
const SAME_MOMENT: i64 = 10;

/// The longest run in which a microsecond counts, in nanoseconds: twenty days.
const SHORT: u64 = 20 * 24 * 3600 * 1_000_000_000;

/// A real Redis whose clock the host moves.
#[derive(Debug)]
pub(crate) struct RealRedis {
    server: SingleServer,
    connection: Connection,
    /// The time that the clock shows, in milliseconds since [`BEGINS`].
    shows: i64,
    /// The nanoseconds of the simulation for which a millisecond stands.
    unit: u64,
    /// The ends of the leases that the simulated server has not ended yet, as its clock shows them.
    ends: BTreeMap<LockId, i64>,
    /// The model ended a lease, and the clock was taken to its end if it had not been there.
    ended: Option<LockId>,
}

/// The result of playing the part of one server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum ReplayResult {
    /// Every answer was the same.
    Alike,
    /// The simulated server had stood still, or waited for its disk, for longer than a lease, and was asked for that
    /// lock before its timer could end the lease. A real one looks at its clock first. The model does so only where
    /// a lease begins: for a release, or a refusal that is tried again, it makes no other difference.
    Late,
    /// An answer was another one: what was asked, and what both said.
    Different(String),
}

impl RealRedis {
    /// Starts one.
    ///
    /// # Errors
    ///
    /// If it does not start, or its clock cannot be set: there is no C compiler, or this is not Linux.
    pub(crate) fn start(site: &Site) -> Result<Self, RealError> {
        let server = SingleServer::start(site, "redis", true)?;
        let connection =
            Connection::open(server.port()?).map_err(RealError::io("connect to Redis"))?;
        Ok(Self { server, connection, shows: 0, unit: 1_000, ends: BTreeMap::new(), ended: None })
    }

    fn ask(&mut self, words: &[&str]) -> io::Result<Answer> {
        self.connection.ask(words)
    }

    /// Gives it what a simulated server was given, until it answers otherwise. If the simulated clock only ever
    /// went on, a lease that was ended before its time is a difference, too.
    ///
    /// # Errors
    ///
    /// If it does not answer.
    pub(crate) fn play(
        &mut self,
        lived: &[ServerStep],
        clock_goes_on: bool,
    ) -> Result<ReplayResult, RealError> {
        let longest = lived.iter().map(reaches).max().unwrap_or(0);
        self.unit = if longest < SHORT { 1_000 } else { 1_000_000 };
        self.shows = 0;
        self.ended = None;
        for one in lived {
            let mut is_late = false;
            let played = match one {
                ServerStep::Started(keys) => self.restore(keys).map(|()| None),
                ServerStep::Expired { lock } => self.expire(*lock).map(|()| None),
                ServerStep::Command { request, now, answer } => {
                    match now.map(|now| self.early(now)).filter(|_| clock_goes_on).flatten() {
                        Some(early) => Ok(Some(early)),
                        None => {
                            let ends = self.ends.get(&request.lock);
                            is_late = now.is_none() && ends.is_some_and(|end| *end <= self.shows);
                            self.command(request, *now, *answer)
                        }
                    }
                }
            };
            if let Some(what) = played.map_err(RealError::io("ask Redis"))? {
                return Ok(if is_late {
                    ReplayResult::Late
                } else {
                    ReplayResult::Different(what)
                });
            }
        }
        Ok(ReplayResult::Alike)
    }

    /// Ends it.
    pub(crate) fn end(self) {
        self.server.end();
    }

    /// Nanoseconds of the simulation in milliseconds of Redis.
    fn millis(&self, nanos: u64) -> i64 {
        i64::try_from(nanos / self.unit).unwrap_or(i64::MAX)
    }

    fn show(&mut self, shows: i64) -> io::Result<()> {
        if shows != self.shows {
            self.shows = shows;
            self.server.stop_clock_at((BEGINS + shows) * 1_000_000)?;
        }
        Ok(())
    }

    /// It starts with these keys alone.
    fn restore(&mut self, keys: &Keys) -> io::Result<()> {
        self.server.stop_clock_at((BEGINS + self.shows) * 1_000_000)?;
        self.ask(&["FLUSHALL"])?;
        self.ends.clear();
        for (lock, key) in keys.iter() {
            let (name, value) = (lock.to_string(), key.value.to_string());
            self.ask(&["SET", &name, &value])?;
            if let Some(KeyExpiry::At(end)) = key.end {
                self.ends.insert(lock, self.millis(end.0));
                let end = (BEGINS + self.millis(end.0)).to_string();
                self.ask(&["PEXPIREAT", &name, &end])?;
            }
            if let Some(token) = key.token {
                self.ask(&["SET", &token_of(lock), &token.to_string()])?;
            }
        }
        self.ask(&["SET", "tokens", &keys.last_token().to_string()])?;
        Ok(())
    }

    /// The lease on a lock ran out: its time comes here, too, if it has not yet.
    fn expire(&mut self, lock: LockId) -> io::Result<()> {
        if let Answer::Number(left @ 0..) = self.ask(&["PTTL", &lock.to_string()])? {
            // At its last millisecond a key is still there.
            self.show(self.shows + left + 1)?;
            // It goes when somebody asks for it, and would be there again if the clock were set back before.
            self.ask(&["EXISTS", &lock.to_string()])?;
            self.ended = Some(lock);
        }
        self.ends.remove(&lock);
        Ok(())
    }

    /// Whether the model ended a lease that was not over: its clock shows less now than at the end.
    fn early(&mut self, now: Reading) -> Option<String> {
        let lock = self.ended.take()?;
        let early = self.shows - self.millis(now.0);
        (early > SAME_MOMENT).then(|| {
            let unit = if self.unit == 1_000 { "µs" } else { "ms" };
            format!("the model ended the lease on {lock} {early} {unit} or more before its time")
        })
    }

    /// Gives it a command; returns what both said if that is not the same.
    fn command(
        &mut self,
        request: &RedisRequest,
        now: Option<Reading>,
        expected: RedisAnswer,
    ) -> io::Result<Option<String>> {
        if let Some(now) = now.map(|now| self.millis(now.0)) {
            // The last lease to end may have taken it a little further than the other clock was.
            let is_same_moment = (now..=now + 2).contains(&self.shows);
            self.show(if is_same_moment { self.shows } else { now })?;
        }
        let (name, value) = (request.lock.to_string(), request.value.to_string());
        let unit = self.unit;
        let lease = |lease: Duration| (nanos(lease) / unit).max(1).to_string();
        let said = match request.command {
            RedisCommand::Setnx => self.ask(&["SETNX", &name, &value])?,
            RedisCommand::Expire { lease: time } => self.ask(&["PEXPIRE", &name, &lease(time)])?,
            RedisCommand::Del => self.ask(&["DEL", &name])?,
            RedisCommand::SetNxPx { lease: time, fenced } => {
                let (token, counts) = (token_of(request.lock), u8::from(fenced).to_string());
                self.ask(&["EVAL", TAKE, "2", &name, &token, &value, &lease(time), &counts])?
            }
            RedisCommand::DelIfMine => self.ask(&["EVAL", DELETE, "1", &name, &value])?,
            RedisCommand::PexpireIfMine { lease: time, .. } => {
                self.ask(&["EVAL", PROLONG, "1", &name, &value, &lease(time)])?
            }
        };
        let wanted = answer_of(request.command, expected);
        self.remember(request, now, expected);
        Ok((said != wanted)
            .then(|| format!("{request}: the model says {wanted:?}, and Redis {said:?}")))
    }
}

impl RealRedis {
    /// Takes down until when the simulated server has a key.
    fn remember(&mut self, request: &RedisRequest, now: Option<Reading>, answer: RedisAnswer) {
        let begins = match (request.command, answer) {
            (RedisCommand::SetNxPx { lease, .. }, RedisAnswer::Taken { .. })
            | (RedisCommand::Expire { lease }, RedisAnswer::Expiring(true))
            | (
                RedisCommand::PexpireIfMine { lease, .. },
                RedisAnswer::Prolonged { mine: true, .. },
            ) => now.map(|now| self.millis(now.0.saturating_add(nanos(lease)))),
            (_, RedisAnswer::Deleted(true)) => {
                self.ends.remove(&request.lock);
                None
            }
            _ => None,
        };
        if let Some(end) = begins {
            self.ends.insert(request.lock, end);
        }
    }
}

/// The key in which the token of a lock's last grant is kept.
fn token_of(lock: LockId) -> String {
    format!("{lock}:token")
}

/// The latest moment that something speaks of, in nanoseconds.
fn reaches(lived: &ServerStep) -> u64 {
    let of_key = |key: &Key| match key.end {
        Some(KeyExpiry::At(end)) => end.0,
        _ => 0,
    };
    match lived {
        ServerStep::Started(keys) => keys.iter().map(|(_, key)| of_key(key)).max().unwrap_or(0),
        ServerStep::Expired { .. } => 0,
        ServerStep::Command { request, now, .. } => {
            let lease = match request.command {
                RedisCommand::Expire { lease }
                | RedisCommand::SetNxPx { lease, .. }
                | RedisCommand::PexpireIfMine { lease, .. } => nanos(lease),
                RedisCommand::Setnx | RedisCommand::Del | RedisCommand::DelIfMine => 0,
            };
            now.map_or(0, |now| now.0).saturating_add(lease)
        }
    }
}

/// The answer of the model, as Redis would give it.
fn answer_of(command: RedisCommand, answer: RedisAnswer) -> Answer {
    let number = |is_done: bool| Answer::Number(i64::from(is_done));
    let text = |text: String| Answer::Text(Some(text));
    match (command, answer) {
        (RedisCommand::Setnx, answer) => number(matches!(answer, RedisAnswer::Taken { .. })),
        (_, RedisAnswer::Taken { token: Some(token) }) => text(token.to_string()),
        (_, RedisAnswer::Taken { token: None }) => text("none".to_owned()),
        (_, RedisAnswer::Held) => text("held".to_owned()),
        (_, RedisAnswer::Expiring(is_done) | RedisAnswer::Deleted(is_done)) => number(is_done),
        (_, RedisAnswer::Prolonged { mine, .. }) => number(mine),
        (
            _,
            RedisAnswer::ReadOnly
            | RedisAnswer::NoReplicas
            | RedisAnswer::Reset
            | RedisAnswer::Refused,
        ) => text(format!("{answer:?}")),
    }
}
