//! The parts of the protocol that no case uses: the adapter's own resource, and the end of its input.
//! They always run in wall-clock time, which also shows that the adapter starts there.

use crate::conformance::CheckResult;
use crate::library_test::case::LOCKS;
use crate::library_test::driver::{Setup, exchange, initialise};
use crate::library_test::runner::setup;
use crate::wall_clock::WallClockLibrary;
use locklab_driver::RealError;
use locklab_driver::environment::Environment;
use locklab_driver::line_protocol::v2::{Operation, Request};
use locklab_driver::line_protocol::{AdapterOperation, AdapterResult};
use std::time::Duration;

pub(super) struct Results {
    pub(super) start: CheckResult,
    pub(super) resource: CheckResult,
    pub(super) exit: CheckResult,
}

pub(super) fn run(library: &WallClockLibrary, lease: Duration) -> Result<Results, RealError> {
    let setup = setup(&library.adapter, lease, LOCKS.map(str::to_owned).into());
    let failed = |why: &str| CheckResult::Failed(why.to_owned());
    library.run(1, |environment| {
        let mut events = Vec::new();
        let about = initialise(environment, &setup, 0, &mut events)?;
        let start = match events.first() {
            Some(event) => {
                failed(&format!("it sent an event for {}, which it never held", event.lock))
            }
            None if about.name.is_empty() || about.version.is_empty() => {
                failed("`ready` has no `name` or no `version` of the library")
            }
            None => CheckResult::Passed,
        };
        let resource = match about.resource {
            true => resource(environment, &setup)?,
            false => CheckResult::Skipped("it has none, and the host's is used".to_owned()),
        };
        let exit = match environment.exits_without_input(0) {
            true => CheckResult::Passed,
            false => {
                failed("it did not exit when its standard input ended, so it would be left behind")
            }
        };
        Ok(Results { start, resource, exit })
    })
}

fn resource(
    environment: &mut dyn Environment,
    setup: &Setup<'_>,
) -> Result<CheckResult, RealError> {
    let (lock, mut id) = (|| LOCKS[0].to_owned(), 1);
    let mut ask = |operation: AdapterOperation| {
        id += 1;
        let name = operation.name();
        let request = Request::new(id, Operation::Base(operation));
        match (name, exchange(environment, setup, 0, &request, &mut Vec::new())?) {
            ("read", AdapterResult::Value { version })
            | ("write", AdapterResult::Written { version }) => Ok(version),
            ("acquire", AdapterResult::Granted { .. })
            | ("release", AdapterResult::Released { .. }) => Ok(0),
            (_, other) => {
                let other = serde_json::to_string(&other).unwrap_or_default();
                let how = format!("{other} is not the response to `{name}` that a holder expects");
                Err(RealError::Adapter { name: setup.name.to_owned(), how })
            }
        }
    };
    let wait_ms = setup.lease.as_millis() as u64 * 2;
    ask(AdapterOperation::Acquire { lock: lock(), wait_ms })?;
    let first = ask(AdapterOperation::Read { lock: lock() })?;
    let written = ask(AdapterOperation::Write { lock: lock(), based_on: first })?;
    let second = ask(AdapterOperation::Read { lock: lock() })?;
    ask(AdapterOperation::Release { lock: lock() })?;
    Ok(match first.checked_add(1) == Some(written) && second == written {
        true => CheckResult::Passed,
        false => CheckResult::Failed(format!(
            "version {first} was read, the write returned {written}, and the next read {second}; \
             each write must add one"
        )),
    })
}
