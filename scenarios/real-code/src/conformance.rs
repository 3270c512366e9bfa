//! Checks an adapter against the line protocol, on real servers and in wall-clock time.
//!
//! A faulty adapter makes a correct library look broken, or the reverse. Typical faults are seconds
//! instead of milliseconds, a `check` that always answers `held`, and logging to standard output.
//!
//! Many checks measure time, and a busy machine makes a correct adapter late. A failure therefore
//! counts only if it recurs with a longer lease.

mod checks;
mod dialogue;
mod outcome;

use super::adapter::Adapter;
use super::recipe::Recipe;
use super::{RealError, Site, scaled};
use checks::{ALL, Check};
use dialogue::TestEnvironment;
use locklab_scenarios_core::scenario::Scenario;
use outcome::Outcome;
use std::time::Duration;

/// The number of attempts before a failure counts.
const ATTEMPTS: u32 = 3;

/// The limit to which the lease grows between attempts.
const LONG_LEASE: Duration = Duration::from_secs(2);

/// A check of an adapter.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AdapterCheck {
    /// The behaviour that is checked, in one line.
    pub what: &'static str,
    /// The result.
    pub result: CheckResult,
}

/// The result of a check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CheckResult {
    /// It passed.
    Passed,
    /// It does not apply, for this reason.
    Skipped(String),
    /// It failed: what happened, and the likely cause.
    Failed(String),
}

impl AdapterCheck {
    /// Returns true if the adapter failed it.
    pub fn is_failed(&self) -> bool {
        matches!(self.result, CheckResult::Failed(_))
    }
}

/// Checks an adapter on these servers. `told` is called after each check. A violation of the
/// protocol ends the checks.
///
/// # Errors
///
/// If the servers do not start, or the operating system refuses something.
pub fn check(
    site: &Site,
    adapter: &Adapter,
    recipe: &Recipe,
    told: &mut dyn FnMut(&AdapterCheck),
) -> Result<Vec<AdapterCheck>, RealError> {
    let lease = adapter.about.lease;
    let scenario = scaled(&Scenario::default(), lease)?;
    let folders = site.folders_for(adapter, &scenario)?;
    let mut env = TestEnvironment::new((adapter, recipe), &folders, lease)?;
    let mut done = Vec::new();
    for (what, check) in ALL {
        let outcome = attempt(*check, &mut env, lease);
        let is_over = matches!(outcome, Outcome::Offence(_));
        let result = match outcome {
            Outcome::Passed => CheckResult::Passed,
            Outcome::Skipped(why) => CheckResult::Skipped(why),
            Outcome::Failed(why) | Outcome::Offence(why) => CheckResult::Failed(why),
        };
        let check = AdapterCheck { what, result };
        told(&check);
        done.push(check);
        if is_over {
            break;
        }
    }
    env.end();
    Ok(done)
}

/// Runs a check, and retries it with longer leases. The first failure is reported, because it has
/// the user's lease.
fn attempt(check: Check, env: &mut TestEnvironment<'_>, lease: Duration) -> Outcome {
    let mut complaint = None;
    for attempt in 0..ATTEMPTS {
        env.begin((lease * 2_u32.pow(attempt)).min(LONG_LEASE.max(lease)));
        match check(env) {
            outcome @ Outcome::Failed(_) => complaint.get_or_insert(outcome),
            outcome => return outcome,
        };
    }
    complaint.unwrap_or(Outcome::Passed)
}
