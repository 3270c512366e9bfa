//! The checks of `locklab adapter check`: those of a test, and one exchange outside any case.

mod exchange;

use super::adapter_checks::{CHECKS, Problem};
use super::runner::{Runner, Subject};
use crate::VirtualLibrary;
use crate::conformance::{AdapterCheck, CheckResult};
use crate::wall_clock::WallClockLibrary;
use locklab_driver::RealError;

const STARTS: &str = "it starts, and names its library";
const RESOURCE: &str = "its own resource is read and written";
const EXITS: &str = "it exits when its standard input ends";

/// Runs the checks, with the cases in virtual time if `open_virtual` succeeds. A violation of the
/// protocol ends them.
pub(crate) fn run(
    library: &WallClockLibrary,
    open_virtual: impl FnOnce() -> Option<VirtualLibrary>,
    told: &mut dyn FnMut(&AdapterCheck),
) -> Result<Vec<AdapterCheck>, RealError> {
    let mut done = Vec::new();
    let mut report = |what, result| {
        let check = AdapterCheck { what, result };
        told(&check);
        done.push(check);
    };
    let mut current = STARTS;
    match run_all(library, open_virtual, &mut current, &mut report) {
        Err(RealError::Adapter { how, .. }) => report(current, CheckResult::Failed(how)),
        other => other?,
    }
    Ok(done)
}

fn run_all(
    library: &WallClockLibrary,
    open_virtual: impl FnOnce() -> Option<VirtualLibrary>,
    current: &mut &'static str,
    report: &mut dyn FnMut(&'static str, CheckResult),
) -> Result<(), RealError> {
    let lease = library.adapter.about.lease;
    let exchanged = exchange::run(library, lease)?;
    report(STARTS, exchanged.start);
    let simulated = open_virtual();
    let subject = simulated.as_ref().map_or(Subject::WallClock(library), Subject::Virtual);
    *current = CHECKS[0].name;
    let mut runner = Runner::new(subject, subject.profile(lease)?);
    for check in CHECKS {
        *current = check.name;
        let (run, verdict) = check.perform(&mut runner)?;
        if let Some(exit) = run.as_ref().and_then(|run| run.history.exits.first()) {
            let how = format!("as c{}, {}", exit.client + 1, exit.text);
            return Err(RealError::Adapter { name: subject.name(), how });
        }
        let result = match verdict {
            Ok(()) => CheckResult::Passed,
            Err(Problem::Skipped(why)) => CheckResult::Skipped(why.to_owned()),
            Err(Problem::Fatal(why) | Problem::Unclear(why)) => CheckResult::Failed(why),
            Err(Problem::OfLibrary(why)) => CheckResult::Failed(format!(
                "{why}. The likely cause is a bug in the library, not the adapter; `locklab test` \
                 shows it"
            )),
        };
        report(check.name, result);
    }
    report(RESOURCE, exchanged.resource);
    report(EXITS, exchanged.exit);
    Ok(())
}
