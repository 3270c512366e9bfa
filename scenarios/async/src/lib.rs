//! The madsim host of Locklab. Use it through `locklab::async_lock`.
//!
//! # Design
//!
//! madsim is one more environment of the host that runs lock libraries, so async locks share its
//! applications, storage, guarantees and default promises. A client task takes the place of an
//! adapter process. The host runs outside the madsim runtime and enters it to let time pass.

#[cfg(madsim)]
mod client;
mod context;
pub mod definition;
#[cfg(madsim)]
mod environment;
#[cfg(madsim)]
pub mod execution;
#[cfg(madsim)]
mod network;
#[cfg(madsim)]
mod panics;
mod promises;
#[cfg(madsim)]
mod renewals;
#[cfg(madsim)]
mod wakeup;

pub use context::{Clock, Context};

use locklab_contract::contract::Promise;
use std::time::Duration;

/// The result of a call into the code under test. Any error type converts with `?`.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// A lock client and its servers, written as async code.
///
/// A value is one client. It gets one call at a time, and may spawn background tasks. Its futures
/// do not need to be `Send`. The constants declare the class of the lock, from which its default
/// [promises](Self::promises) follow.
#[expect(async_fn_in_trait, reason = "the futures run on one thread and need no `Send` bound")]
pub trait AsyncLock: Sized + 'static {
    /// The name in test names, in reports and on the command line.
    const NAME: &'static str;

    /// The number of servers; at least one.
    const SERVERS: usize = 1;

    /// Whether a lock expires after [`Context::lease`]. Otherwise it lasts until it is released or
    /// its connection closes.
    const LEASES: bool = true;

    /// Whether the client renews its leases in the background.
    const RENEWS: bool = false;

    /// Whether [`token`](Self::token) is implemented.
    const TOKENS: bool = false;

    /// Whether [`lost`](Self::lost) is implemented, and completes before the lease can expire on
    /// the servers. Mutual exclusion is then promised under any delay or partition.
    const NOTIFIES_LOSS: bool = false;

    /// Whether the servers keep locks and tokens across a restart, in `madsim::fs`.
    const DURABLE: bool = false;

    /// A held lock.
    type Guard: 'static;

    /// Runs a server on [`Context::address`]. It is called again after each crash.
    ///
    /// It may run forever, or return once it has spawned its tasks. An error is reported like a
    /// panic.
    async fn serve(context: Context) -> Result<()>;

    /// Creates a client of [`Context::servers`]. It is called again after each crash, and then
    /// retried if it fails.
    async fn connect(context: Context) -> Result<Self>;

    /// Acquires a lock, either by waiting for it or by returning `None` if it is held.
    ///
    /// `None` means that the request had no effect, and an error that its effect is unknown. The
    /// application retries in both cases. A `cancel` fault drops this future.
    async fn acquire(&mut self, lock: &str) -> Result<Option<Self::Guard>>;

    /// Returns whether the lock is still held. It is called before each write to the storage, and
    /// an error counts as `false`.
    async fn check(&mut self, guard: &Self::Guard) -> Result<bool>;

    /// Releases a lock, and returns whether the servers still considered it held.
    ///
    /// It is also called for a lock that was lost. An error means that the outcome is unknown. A
    /// `cancel` fault drops this future, and the guard with it.
    async fn release(&mut self, guard: Self::Guard) -> Result<bool>;

    /// Returns the fencing token of a grant. Set [`TOKENS`](Self::TOKENS) if you implement this.
    fn token(_guard: &Self::Guard) -> Option<u64> {
        None
    }

    /// Completes when the holder must stop relying on the lock. Set
    /// [`NOTIFIES_LOSS`](Self::NOTIFIES_LOSS) if you implement this.
    async fn lost(_guard: &Self::Guard) {
        std::future::pending().await
    }

    /// Adjusts the default promises of a lock with this lease.
    fn promises(defaults: Vec<Promise>, _lease: Duration) -> Vec<Promise> {
        defaults
    }
}
