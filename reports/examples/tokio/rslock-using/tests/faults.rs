//! Tests `LockManager::using` of the unmodified rslock crate, which runs a routine under a renewed lock.

use locklab::kit::{Feature, Lock, Request, Result, Settings, Test};
use rslock::{LockError, LockManager};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::JoinSet;

struct Using {
    manager: LockManager,
    lease: Duration,
}

/// A call of `using`, whose routine runs until `finish` is dropped.
struct Routine {
    finish: oneshot::Sender<()>,
    call: JoinSet<std::result::Result<(), LockError>>,
}

impl Lock for Using {
    type Guard = Routine;
    const FEATURES: &[Feature] = &[Feature::Leases, Feature::Renews];

    async fn connect(settings: &Settings) -> Result<Self> {
        let uris = settings.endpoints.iter().map(|address| format!("redis://{address}"));
        Ok(Self { manager: LockManager::new(uris.collect()), lease: settings.lease })
    }
    async fn acquire(&self, request: &Request) -> Result<Option<Routine>> {
        let (manager, lease, name) = (self.manager.clone(), self.lease, request.name.clone());
        let ((start, started), (finish, finished)) = (oneshot::channel(), oneshot::channel());
        let routine = async move || _ = (start.send(()), finished.await);
        let mut call = JoinSet::new();
        call.spawn_local(async move { manager.using(name.as_bytes(), lease, routine).await });
        started.await?;
        Ok(Some(Routine { finish, call }))
    }
    /// The library reports a loss by dropping the routine.
    async fn check(&self, routine: &mut Routine) -> Result<bool> {
        Ok(!routine.finish.is_closed())
    }
    async fn release(&self, Routine { finish, mut call }: Routine) -> Result<Option<bool>> {
        drop(finish);
        call.join_next().await.transpose()?;
        Ok(None)
    }
}

// Both tests show the same bug in this release.
#[test]
#[should_panic(expected = "BUG renewal-survives-errors")]
fn the_search_finds_that_renewal_ends() {
    Test::new("redis-five").run::<Using>();
}

#[test]
#[should_panic(expected = "BUG renewal-survives-errors")]
fn a_reset_makes_the_extension_delete_the_lock() {
    Test::new("redis-five").run_scenario::<Using>("tests/reset-before-extension.toml");
}
