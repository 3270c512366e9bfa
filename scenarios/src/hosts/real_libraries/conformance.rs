//! Does an adapter do what the line protocol asks? Checked against real servers, in some seconds.
//!
//! A wrong adapter makes a good library look bad, or a bad one good. The mistakes that people make are few:
//! seconds where milliseconds are meant, a `check` that always says `held`, a `release` that is always `done`,
//! a print on standard output. Each check below finds some of them, and says so in words.
//!
//! Many checks measure time, and a machine that is busy with something else makes a right adapter late. So a
//! complaint counts only if it is made again with a longer lease, which bears longer delays.

mod checks;
mod dialogue;
mod outcome;

use super::adapter::Adapter;
use super::recipe::Recipe;
use super::{RealError, Site, scaled};
use crate::scenario::Scenario;
use checks::{ALL, Check};
use dialogue::TestEnvironment;
use outcome::Outcome;
use std::time::Duration;

/// A check is made so many times before its complaint counts.
const ATTEMPTS: u32 = 3;

/// A lease is not made longer than this for another attempt.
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
    /// It is so.
    Passed,
    /// It does not apply, for this reason.
    Skipped(String),
    /// It is not so: what came instead, and what is probably wrong.
    Failed(String),
}

impl AdapterCheck {
    /// Returns true if the adapter failed it.
    pub fn is_failed(&self) -> bool {
        matches!(self.result, CheckResult::Failed(_))
    }
}

/// Checks an adapter on these servers. `told` hears of each check that is done. After an adapter did what no
/// adapter may do, nothing more is checked.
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

/// Makes a check, and again with a longer lease if there is a complaint. The first one is told: it is about the
/// lease that the user knows.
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
