//! Checks an adapter against the line protocol, on real servers.
//!
//! A faulty adapter makes a correct library look broken, or the reverse. Typical faults are seconds
//! instead of milliseconds, a `check` that always answers `held`, and logging to standard output.
//!
//! The checks are cases of [`library_test`], and run in virtual time where the programs can. A
//! failure counts only if it recurs with a longer lease.

use crate::{Adapter, Recipe, Site, VirtualLibrary, WallClockLibrary, library_test};
use locklab_driver::RealError;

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
    let open_virtual = || {
        VirtualLibrary::check_platform().ok()?;
        VirtualLibrary::open(site.share(), adapter.clone(), recipe.clone(), |_| {}).ok()
    };
    let wall_clock = WallClockLibrary::open(site.share(), adapter.clone(), recipe.clone())?;
    library_test::conformance::run(&wall_clock, open_virtual, told)
}

/// Like [`check`], but never in virtual time.
pub fn check_in_wall_clock_time(
    site: &Site,
    adapter: &Adapter,
    recipe: &Recipe,
    told: &mut dyn FnMut(&AdapterCheck),
) -> Result<Vec<AdapterCheck>, RealError> {
    let library = WallClockLibrary::open(site.share(), adapter.clone(), recipe.clone())?;
    library_test::conformance::run(&library, || None, told)
}
