//! rslock as an adapter. `cargo doc --open -p locklab-adapter` documents the trait.

use locklab_adapter::{Feature, Lock, Request, Result, Settings, serve};
use rslock::LockManager;
use std::time::{Duration, Instant};

/// The number of attempts per lease. With a lease of 10 s, this gives rslock's default of 200 ms.
const ATTEMPTS_PER_LEASE: u32 = 50;

struct Client {
    manager: LockManager,
    lease: Duration,
}

impl Lock for Client {
    /// The lock, and the end of its validity.
    type Guard = (rslock::Lock, Instant);

    // Add `Feature::Renews` if your library renews its lease in the background. Remove
    // `Feature::TimedAcquire` if it has no timeout: the kit then drops its future at the deadline.
    const FEATURES: &[Feature] = &[Feature::Leases, Feature::TimedAcquire];

    async fn connect(settings: &Settings) -> Result<Self> {
        let uris = settings.endpoints.iter().map(|address| format!("redis://{address}/"));
        Ok(Self { manager: LockManager::new(uris.collect()), lease: settings.lease })
    }

    async fn acquire(&self, request: &Request) -> Result<Option<Self::Guard>> {
        let (mut manager, delay) = (self.manager.clone(), self.lease / ATTEMPTS_PER_LEASE);
        let tries = request.wait.as_micros() / delay.as_micros().max(1) + 1;
        manager.set_retry(u32::try_from(tries).unwrap_or(u32::MAX), delay);
        // A refusal is an error and not `None`, because some servers may have granted the lock.
        let lock = manager.lock(request.name.as_bytes(), self.lease).await?;
        let until = Instant::now() + Duration::from_millis(lock.validity_time as u64);
        Ok(Some((lock, until)))
    }

    fn validity((lock, _): &Self::Guard) -> Option<Duration> {
        Some(Duration::from_millis(lock.validity_time as u64))
    }

    async fn check(&self, (_, until): &mut Self::Guard) -> Result<bool> {
        Ok(Instant::now() < *until)
    }

    async fn release(&self, (lock, _): Self::Guard) -> Result<Option<bool>> {
        self.manager.unlock(&lock).await;
        // The library does not report what its release did.
        Ok(None)
    }
}

fn main() {
    serve::<Client>("rslock", "0.7")
}
