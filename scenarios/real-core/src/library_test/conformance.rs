//! The checks of `locklab adapter check`: a few cases, and one exchange outside any case.

mod cases;
mod exchange;

use super::adapter_checks::run_confirmed;
use super::case::Session;
use super::history::{History, Outcome};
use super::profile::Profile;
use super::runner::{Run, Runner, Subject};
use crate::conformance::{AdapterCheck, CheckResult};
use crate::wall_clock::WallClockLibrary;
use crate::{RealError, VirtualLibrary};

const STARTS: &str = "it starts, and names its library";
const RESOURCE: &str = "its own resource is read and written";
const EXITS: &str = "it exits when its standard input ends";

/// A check that is a case. `Err` is its result if it does not pass.
struct Check {
    what: &'static str,
    sessions: fn(&Profile) -> Result<Vec<Session>, CheckResult>,
    evaluate: fn(&Run, &Profile) -> Result<(), CheckResult>,
}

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
    match run_all(library, open_virtual, (&mut current, &mut report)) {
        Err(RealError::Adapter { how, .. }) => report(current, CheckResult::Failed(how)),
        other => other?,
    }
    Ok(done)
}

fn run_all(
    library: &WallClockLibrary,
    open_virtual: impl FnOnce() -> Option<VirtualLibrary>,
    (current, report): (&mut &'static str, &mut dyn FnMut(&'static str, CheckResult)),
) -> Result<(), RealError> {
    let lease = library.adapter.about.lease;
    let exchanged = exchange::run(library, lease)?;
    report(STARTS, exchanged.start);
    let simulated = open_virtual();
    let subject = simulated.as_ref().map_or(Subject::WallClock(library), Subject::Virtual);
    *current = cases::ALL[0].what;
    let mut runner = Runner::new(subject, subject.profile(lease)?);
    for Check { what, sessions, evaluate } in cases::ALL {
        *current = what;
        let evaluate = |run: &Run, profile: &Profile| {
            all_answered(&run.history).and_then(|()| evaluate(run, profile)).err()
        };
        let result = match sessions(&runner.profile) {
            Err(skipped) => Some(skipped),
            Ok(sessions) => {
                let (run, result) = run_confirmed(&mut runner, (lease, sessions), evaluate)?;
                if let Some(exit) = run.history.exits.first() {
                    let how = format!("as c{}, {}", exit.client + 1, exit.text);
                    return Err(RealError::Adapter { name: subject.name(), how });
                }
                result
            }
        };
        report(what, result.unwrap_or(CheckResult::Passed));
    }
    report(RESOURCE, exchanged.resource);
    report(EXITS, exchanged.exit);
    Ok(())
}

fn all_answered(history: &History) -> Result<(), CheckResult> {
    let records = history.records.iter().filter(|record| record.crashed.is_none());
    let mut calls = records.flat_map(|record| &record.calls);
    calls.find(|call| call.outcome == Outcome::Pending).map_or(Ok(()), |call| {
        let waited = history.end.since(call.asked);
        failed(format!("`{}` was not answered within {waited:.3?}", call.kind.name()))
    })
}

fn failed<T>(why: impl Into<String>) -> Result<T, CheckResult> {
    Err(CheckResult::Failed(why.into()))
}

/// A failure that a correct adapter shows when its library has a bug.
fn library_failed<T>(why: &str) -> Result<T, CheckResult> {
    failed(format!(
        "{why}. The likely cause is a bug in the library, not the adapter; `locklab test` shows it"
    ))
}

fn skipped<T>(why: &str) -> Result<T, CheckResult> {
    Err(CheckResult::Skipped(why.to_owned()))
}
