//! A lease on one Redis server, with background renewal and fencing tokens.

use redis::aio::{ConnectionManager, ConnectionManagerConfig};
use redis::{RedisResult, Script};
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// Returns the fencing token, or 0. An owner may repeat it after a lost reply.
const ACQUIRE: &str = "
    if (redis.call('GET', KEYS[1]) or ARGV[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
    return redis.call('INCR', KEYS[2])";
const RENEW: &str = "
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    return redis.call('PEXPIRE', KEYS[1], ARGV[2])";
const RELEASE: &str = "
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    return redis.call('DEL', KEYS[1])";

/// A client, whose locks share one connection.
#[derive(Clone)]
pub struct Client {
    redis: ConnectionManager,
    lease: Duration,
}

/// One owner's claim to a lock.
#[derive(Clone)]
struct Claim {
    client: Client,
    name: String,
    owner: u64,
}

/// A held lock. Dropping it stops the renewal, so that the lease expires.
pub struct Guard {
    /// The fencing token.
    pub token: u64,
    claim: Claim,
    deadline: watch::Receiver<Instant>,
    _renewal: JoinSet<()>,
}

impl Client {
    /// Creates a client of the server at `host:port`. It connects on first use.
    pub fn new(address: &str, lease: Duration) -> RedisResult<Self> {
        let config = ConnectionManagerConfig::new()
            .set_connection_timeout(Some(lease / 2))
            .set_response_timeout(Some(lease / 2))
            .set_number_of_retries(0);
        let client = redis::Client::open(format!("redis://{address}"))?;
        Ok(Self { redis: ConnectionManager::new_lazy_with_config(client, config)?, lease })
    }

    /// Waits for a lock. If the future is dropped, a grant that was in flight expires.
    pub async fn lock(&self, name: &str) -> Guard {
        let owner = RandomState::new().hash_one(name);
        let claim = Claim { client: self.clone(), name: name.to_owned(), owner };
        loop {
            let sent = Instant::now();
            let token = claim.run(ACQUIRE).await.unwrap_or(0);
            // A grant that arrives late is requested again, which also renews it.
            if token > 0 && sent.elapsed() < self.lease / 2 {
                let (sender, deadline) = watch::channel(claim.deadline(sent));
                let mut renewal = JoinSet::new();
                renewal.spawn(claim.clone().renew(sender));
                return Guard { token, claim, deadline, _renewal: renewal };
            }
            sleep(self.lease / 10).await;
        }
    }
}

impl Claim {
    async fn run(&self, script: &str) -> RedisResult<u64> {
        let Self { client, name, owner } = self;
        Script::new(script)
            .key(&[format!("lock:{name}"), format!("token:{name}")])
            .arg((owner, client.lease.as_millis() as u64))
            .invoke_async(&mut client.redis.clone())
            .await
    }

    /// The server's lease began after the request was sent. The margin allows for clock drift.
    fn deadline(&self, sent: Instant) -> Instant {
        sent + self.client.lease * 9 / 10
    }

    async fn renew(self, deadline: watch::Sender<Instant>) {
        let mut has_failed = false;
        loop {
            sleep(self.client.lease / if has_failed { 20 } else { 4 }).await;
            let sent = Instant::now();
            if sent >= *deadline.borrow() {
                return;
            }
            let result = self.run(RENEW).await;
            has_failed = result.is_err();
            match result {
                Ok(0) => _ = deadline.send_replace(sent),
                Ok(_) => _ = deadline.send_replace(self.deadline(sent)),
                Err(_) => {}
            }
        }
    }
}

impl Guard {
    /// Whether the holder may still rely on the lock.
    pub fn is_held(&self) -> bool {
        Instant::now() < *self.deadline.borrow()
    }

    /// Releases the lock, and returns whether it was held until now.
    pub async fn unlock(self) -> RedisResult<bool> {
        Ok(self.claim.run(RELEASE).await? == 1)
    }
}
