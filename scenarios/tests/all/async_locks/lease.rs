//! A small lease lock on madsim's endpoints, with optional flaws.

use locklab_async::{AsyncLock, Clock, Context, Result};
use madsim::net::Endpoint;
use madsim::time::timeout;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

pub(super) const CORRECT: u8 = 0;
/// The server grants a lock that is held.
pub(super) const GRANTS_TWICE: u8 = 1;
/// A task of the server panics at the third grant.
pub(super) const PANICS: u8 = 2;
/// The server returns an error when it restarts and finds its file.
pub(super) const NEEDS_EMPTY_DISK: u8 = 3;
/// Like `GRANTS_TWICE`, with delays that depend on earlier runs.
pub(super) const HAS_GLOBAL_STATE: u8 = 4;
/// An acquire never waits and never returns.
pub(super) const SPINS: u8 = 5;
/// The client panics in a call that follows a cancelled one.
pub(super) const NOT_CANCEL_SAFE: u8 = 6;
/// The lock declares that it renews, but does not.
pub(super) const NEVER_RENEWS: u8 = 7;
/// The server waits for a task on the real tokio.
pub(super) const SPAWNS_ON_TOKIO: u8 = 8;

const REQUESTS: u64 = 0;
const TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct Lease<const FLAW: u8> {
    context: Context,
    endpoint: Endpoint,
    requests: u64,
    is_calling: bool,
}

pub(super) struct Guard {
    lock: String,
    token: u64,
    deadline: Instant,
    clock: Clock,
}

/// The tag of the reply, the lock, and the token to release; an acquire has no token.
type Request = (u64, String, Option<u64>);

impl<const FLAW: u8> Lease<FLAW> {
    async fn call(&mut self, lock: &str, token: Option<u64>) -> Result<Option<u64>> {
        assert!(FLAW != NOT_CANCEL_SAFE || !self.is_calling, "a call is in progress");
        self.is_calling = true;
        self.requests += 1;
        let tag = u64::from(self.context.incarnation()) << 32 | self.requests;
        let request: Request = (tag, lock.to_owned(), token);
        self.endpoint.send_to_raw(self.context.servers()[0], REQUESTS, Box::new(request)).await?;
        let reply = timeout(TIMEOUT, self.endpoint.recv_from_raw(tag)).await;
        self.is_calling = false;
        Ok(*reply??.0.downcast().expect("a reply"))
    }
}

impl<const FLAW: u8> AsyncLock for Lease<FLAW> {
    const NAME: &'static str = "lease";
    const RENEWS: bool = FLAW == NEVER_RENEWS;
    const TOKENS: bool = true;
    const NOTIFIES_LOSS: bool = true;
    type Guard = Guard;

    async fn serve(context: Context) -> Result<()> {
        if FLAW == NEEDS_EMPTY_DISK {
            if madsim::fs::metadata("pid").await.is_ok() {
                return Err("stale pid file".into());
            }
            madsim::fs::File::create("pid").await?;
        }
        if FLAW == SPAWNS_ON_TOKIO {
            tokio::spawn(async {}).await?;
        }
        let endpoint = Endpoint::bind(context.address()).await?;
        let (mut leases, mut tokens) = (BTreeMap::<String, (u64, Instant)>::new(), 0);
        loop {
            let (request, client) = endpoint.recv_from_raw(REQUESTS).await?;
            let (tag, lock, released): Request = *request.downcast().expect("a request");
            let now = context.clock().now();
            leases.retain(|_, (_, expiry)| *expiry > now);
            let holder = leases.get(&lock).map(|(token, _)| *token);
            let grants_twice = FLAW == GRANTS_TWICE || FLAW == HAS_GLOBAL_STATE;
            let reply = if released.is_some() {
                (released == holder).then(|| leases.remove(&lock)).and(released)
            } else if holder.is_none() || grants_twice {
                tokens += 1;
                leases.insert(lock, (tokens, now + context.lease()));
                Some(tokens)
            } else {
                None
            };
            if FLAW == PANICS && tokens == 3 {
                madsim::task::spawn(async { panic!("out of tokens") });
            }
            endpoint.send_to_raw(client, tag, Box::new(reply)).await?;
        }
    }

    async fn connect(context: Context) -> Result<Self> {
        static CLIENTS: AtomicU64 = AtomicU64::new(0);
        if FLAW == HAS_GLOBAL_STATE {
            let clients = CLIENTS.fetch_add(1, Ordering::Relaxed);
            madsim::time::sleep(Duration::from_millis(clients)).await;
        }
        let endpoint = Endpoint::bind(context.address()).await?;
        Ok(Self { context, endpoint, requests: 0, is_calling: false })
    }

    async fn acquire(&mut self, lock: &str) -> Result<Option<Guard>> {
        if FLAW == SPINS {
            loop {
                // Without this it would take millions of polls to reach the watchdog.
                madsim::time::advance(Duration::from_millis(10));
                madsim::task::yield_now().await;
            }
        }
        let clock = self.context.clock();
        let deadline = clock.now() + self.context.lease() * 9 / 10;
        let token = self.call(lock, None).await?.filter(|_| clock.now() < deadline);
        Ok(token.map(|token| Guard { lock: lock.to_owned(), token, deadline, clock }))
    }

    async fn check(&mut self, guard: &Guard) -> Result<bool> {
        Ok(guard.clock.now() < guard.deadline)
    }

    async fn release(&mut self, guard: Guard) -> Result<bool> {
        Ok(self.call(&guard.lock, Some(guard.token)).await?.is_some())
    }

    fn token(guard: &Guard) -> Option<u64> {
        Some(guard.token)
    }

    async fn lost(guard: &Guard) {
        guard.clock.sleep_until(guard.deadline).await;
    }
}
