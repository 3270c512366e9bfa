//! The Locklab adapter kit for lock libraries on tokio.
//!
//! Implement [`Lock`], and call [`serve`] in `main`. Locklab starts one such program for each client.

// These files are also a module of Locklab itself, so their paths must not start with `crate`.
mod calls;
mod protocol;

pub use protocol::serve;
pub use protocol::serve_on;

use serde::Deserialize;
use serde_json::{Map, Value};
use std::time::Duration;

/// The result of a call. An error means that the call may or may not have taken effect.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// One client of a lock library.
///
/// The methods run on one thread, inside a multi-threaded tokio runtime that also runs the tasks
/// which the library spawns. Their futures need not be `Send`. Locklab cancels an `acquire` or a
/// `release` by dropping its future, as `select!` and `timeout` do in an application.
#[expect(async_fn_in_trait, reason = "the futures never move to another thread")]
pub trait Lock: Sized + 'static {
    /// What the holder keeps until it releases the lock.
    type Guard: 'static;

    /// What the library claims, which decides the faults that it must survive.
    const FEATURES: &[Feature];

    /// Creates the client.
    async fn connect(settings: &Settings) -> Result<Self>;

    /// Acquires a lock. Returns `None` if the attempt had no effect and never will.
    ///
    /// The future is dropped after [`Request::wait`], unless the lock declares
    /// [`Feature::TimedAcquire`] or [`Feature::NoCancellation`].
    async fn acquire(&self, request: &Request) -> Result<Option<Self::Guard>>;

    /// Returns whether the lock is still held, as a careful application would check before a write.
    async fn check(&self, guard: &mut Self::Guard) -> Result<bool>;

    /// Releases a lock. Returns whether it was held until now, or `None` if the library does not
    /// report that.
    async fn release(&self, guard: Self::Guard) -> Result<Option<bool>>;

    /// Releases a lock whose critical section has failed. Override this if the library then takes
    /// another path, for example because `?` drops the guard.
    async fn release_by_error(&self, guard: Self::Guard) -> Result<Option<bool>> {
        self.release(guard).await
    }

    /// With [`Feature::Tokens`]: the fencing token of a grant.
    fn token(_guard: &Self::Guard) -> Option<u64> {
        None
    }

    /// How long the holder may rely on a new grant, if the library reports that.
    fn validity(_guard: &Self::Guard) -> Option<Duration> {
        None
    }

    /// With [`Feature::Extends`]: resets the lease to its full duration, and returns whether the
    /// lock is still held.
    async fn extend(&self, _guard: &mut Self::Guard) -> Result<bool> {
        Err(calls::Unimplemented("extend").into())
    }

    /// With [`Feature::Resource`]: returns the version of the resource that a lock guards, which is
    /// the number of writes to it.
    async fn read(&self, _guard: &mut Self::Guard) -> Result<u64> {
        Err(calls::Unimplemented("read").into())
    }

    /// With [`Feature::Resource`]: writes the resource durably, and returns its new version, or
    /// `None` if it rejected the write. Do not compare `based_on`, the version that was read.
    async fn write(&self, _guard: &mut Self::Guard, _based_on: u64) -> Result<Option<u64>> {
        Err(calls::Unimplemented("write").into())
    }
}

/// A property of a lock library.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Feature {
    /// The lock of an unresponsive client expires. Without this, it ends with the connection.
    Leases,
    /// The library renews its lease in the background.
    Renews,
    /// Every grant has a [token](Lock::token), which is larger than those of earlier grants.
    Tokens,
    /// A holder may acquire its lock again, and gets one guard for each time.
    Reentrant,
    /// The adapter calls [`Request::report_lost`] when the library detects that a lock is gone.
    Notifies,
    /// Waiters are granted the lock in the order of their requests.
    Fair,
    /// The lock has read and write modes; see [`Request::is_read`].
    Modes,
    /// The lock is a semaphore with two or three permits.
    Permits(u32),
    /// The adapter implements [`Lock::extend`].
    Extends,
    /// Several tasks may use one client at the same time, and compete as separate clients do.
    Concurrent,
    /// Those tasks may share one lock object; see [`Request::is_shared`].
    SharedObjects,
    /// The adapter implements [`Lock::read`] and [`Lock::write`].
    Resource,
    /// The library has its own timeout, so `acquire` returns by itself after [`Request::wait`].
    TimedAcquire,
    /// The library documents that its futures must not be dropped. This implies `TimedAcquire`.
    NoCancellation,
}

/// The configuration of one client.
#[derive(Clone, Debug, Deserialize)]
#[non_exhaustive]
pub struct Settings {
    /// The server addresses, as `host:port`.
    pub endpoints: Vec<String>,
    /// The lease duration or session timeout to configure.
    #[serde(rename = "lease_ms", deserialize_with = "protocol::millis")]
    pub lease: Duration,
    /// The client's number, from 1.
    pub client: u32,
    /// 1, plus one for each crash of this client.
    #[serde(rename = "life")]
    pub incarnation: u32,
    /// The names of the locks that will be requested.
    pub locks: Vec<String>,
    /// The `[options]` of `adapter.toml`.
    pub options: Map<String, Value>,
}

/// A request for a lock. Keep a clone of it to report a later loss from any task or thread.
#[derive(Clone, Debug)]
pub struct Request {
    /// The name of the lock.
    pub name: String,
    /// How long to wait while another client holds it.
    pub wait: Duration,
    /// With `several_names` in `adapter.toml`: the locks to acquire in the same call.
    pub also: Vec<String>,
    /// With [`Feature::Concurrent`]: the number of the task that makes the request, from 1.
    pub holder: u32,
    /// With [`Feature::Modes`]: whether other readers may share the lock.
    pub is_read: bool,
    /// With [`Feature::SharedObjects`]: whether to use the client's shared lock object.
    pub is_shared: bool,
    output: protocol::Output,
}

impl Request {
    /// Reports that the library has detected the loss of this lock.
    pub fn report_lost(&self) {
        self.output.notify("lost", self);
    }

    /// Reports that the library cannot currently tell whether this lock is held.
    pub fn report_suspect(&self) {
        self.output.notify("suspect", self);
    }
}
