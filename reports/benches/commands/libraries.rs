//! The tests of a user's crate. This program runs them when it calls itself.

#[path = "../../examples/tokio/redis-lease/src/lib.rs"]
#[expect(unreachable_pub, reason = "it is the root of an example crate")]
mod lease;

use crate::Result;
use locklab::FaultTests;
use locklab::kit::{self, Feature, Lock, Request, Settings, Test};
use std::process::ExitCode;

/// The variable that holds the words of the case. The tests read the arguments themselves.
pub(crate) const CASE: &str = "LOCKLAB_BENCH_CASE";

/// Runs `fault_tests! DIRECTORY SEARCH_RUNS` or `kit RUNS SEED`, if this process is to.
pub(crate) fn serve() -> Option<Result<ExitCode>> {
    let case = std::env::var(CASE).ok()?;
    Some(run(&Vec::from_iter(case.split(' '))))
}

fn run(words: &[&str]) -> Result<ExitCode> {
    match *words {
        // The macro expands to these calls, with a directory that is fixed at compile time.
        ["fault_tests!", directory, runs] => {
            let tests = FaultTests::of(locklab::locks![locklab::locks::ticket::Locks]);
            Ok(tests.folder(directory).search(Some(runs.parse()?), "regressions").main())
        }
        ["kit", runs, seed] => {
            let test = Test::new("redis-synced").runs(runs.parse()?).seed(seed.parse()?);
            let thread = std::thread::Builder::new().name("kit".to_owned());
            thread.spawn(|| test.run::<Lease>())?.join().map_err(|_| "the kit's test failed")?;
            Ok(ExitCode::SUCCESS)
        }
        _ => Err(format!("{words:?} is no test").into()),
    }
}

struct Lease(lease::Client);

impl Lock for Lease {
    type Guard = lease::Guard;
    const FEATURES: &[Feature] = &[Feature::Leases, Feature::Renews, Feature::Tokens];

    async fn connect(settings: &Settings) -> kit::Result<Self> {
        Ok(Self(lease::Client::new(&settings.endpoints[0], settings.lease)?))
    }
    async fn acquire(&self, request: &Request) -> kit::Result<Option<Self::Guard>> {
        Ok(Some(self.0.lock(&request.name).await))
    }
    async fn check(&self, guard: &mut Self::Guard) -> kit::Result<bool> {
        Ok(guard.is_held())
    }
    async fn release(&self, guard: Self::Guard) -> kit::Result<Option<bool>> {
        Ok(Some(guard.unlock().await?))
    }
    fn token(guard: &Self::Guard) -> Option<u64> {
        Some(guard.token)
    }
}
