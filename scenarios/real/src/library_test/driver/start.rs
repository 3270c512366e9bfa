//! Starts adapters, and warms them up before a case.

use super::calls::request;
use crate::library_test::case::{LOCKS, Session};
use crate::library_test::history::CallKind;
use locklab_driver::RealError;
use locklab_driver::environment::{AdapterFailure, AdapterOutput, Environment};
use locklab_driver::line_protocol::v2::{Operation, Request};
use locklab_driver::line_protocol::{
    AdapterDescription, AdapterLine, AdapterMessage, AdapterOperation, AdapterResult,
    AdapterSettings, LINE_PROTOCOL,
};
use serde_json::{Map, Value};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The time that an adapter may take to answer a request while it starts, besides its wait.
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// What the adapters of a run are told.
pub(in super::super) struct Setup<'a> {
    /// The name of the adapter, for errors.
    pub(in super::super) name: &'a str,
    pub(in super::super) options: &'a Map<String, Value>,
    pub(in super::super) lease: Duration,
    pub(in super::super) start_delay: Duration,
    pub(in super::super) locks: Vec<String>,
    /// Interrupts a run in wall-clock time.
    pub(in super::super) stop: &'a AtomicBool,
}

impl Setup<'_> {
    /// Starts a client's adapter, and returns its `init`.
    pub(super) fn start(
        &self,
        environment: &mut dyn Environment,
        client: usize,
        life: u32,
    ) -> Result<Request, RealError> {
        environment.start_adapter(client)?;
        let settings = AdapterSettings {
            version: LINE_PROTOCOL,
            client: client as u32 + 1,
            life,
            locks: self.locks.clone(),
            lease_ms: self.lease.as_millis() as u64,
            endpoints: environment.endpoints(client)?,
            options: self.options.clone(),
        };
        Ok(Request::new(1, Operation::Base(AdapterOperation::Init(settings))))
    }

    /// An error that names a client, with the end of its adapter's standard error.
    pub(super) fn error(
        &self,
        environment: &dyn Environment,
        client: usize,
        what: &str,
    ) -> RealError {
        let how = format!("as c{}, {}", client + 1, with_stderr(environment, client, what));
        RealError::Adapter { name: self.name.to_owned(), how }
    }
}

pub(super) fn with_stderr(environment: &dyn Environment, client: usize, what: &str) -> String {
    let tail = environment.stderr_tail(client);
    tail.iter().fold(what.to_owned(), |text, line| format!("{text}\n  {line}"))
}

/// Starts a client, and waits until it is ready. `events` receives those that it sends meanwhile.
pub(in super::super) fn initialise(
    environment: &mut dyn Environment,
    setup: &Setup<'_>,
    client: usize,
    events: &mut Vec<AdapterMessage>,
) -> Result<AdapterDescription, RealError> {
    let init = setup.start(environment, client, 1)?;
    match exchange(environment, setup, client, &init, events)? {
        AdapterResult::Ready(description) => Ok(description),
        AdapterResult::Failed { why } => Err(setup.error(environment, client, &why)),
        _ => Err(setup.error(environment, client, "it did not answer `init` with `ready`")),
    }
}

/// Starts a client, and lets it use the second lock once, so that its code is loaded and its
/// connections are open.
pub(in super::super) fn warm_up(
    environment: &mut dyn Environment,
    setup: &Setup<'_>,
    client: usize,
) -> Result<AdapterDescription, RealError> {
    let description = initialise(environment, setup, client, &mut Vec::new())?;
    use_lock(environment, setup, client)?;
    Ok(description)
}

/// Lets a client acquire, check and release the second lock. Returns false if it is refused.
pub(in super::super) fn use_lock(
    environment: &mut dyn Environment,
    setup: &Setup<'_>,
    client: usize,
) -> Result<bool, RealError> {
    let (features, session) = (environment.features(client), Session::default());
    for (id, kind) in (2..).zip([CallKind::Acquire, CallKind::Check, CallKind::Release]) {
        let call = request(
            id,
            kind,
            LOCKS[1],
            setup.lease * 2 + setup.start_delay,
            &session,
            false,
            features,
        );
        if let AdapterResult::Refused { .. } =
            exchange(environment, setup, client, &call, &mut Vec::new())?
        {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Sends a request and waits for the response.
pub(in super::super) fn exchange(
    environment: &mut dyn Environment,
    setup: &Setup<'_>,
    client: usize,
    request: &Request,
    events: &mut Vec<AdapterMessage>,
) -> Result<AdapterResult, RealError> {
    let deadline = environment.now() + setup.lease * 2 + setup.start_delay + RESPONSE_TIMEOUT;
    environment.send(client, request);
    loop {
        let AdapterOutput { lines, failure } = environment.receive(client);
        let mut answer = None;
        for line in lines {
            match line.base {
                AdapterLine::Answer(it) => _ = answer.get_or_insert(it),
                AdapterLine::Notice(event) => events.push(event),
            }
        }
        let problem = match (answer, failure) {
            (_, Some(AdapterFailure::ViolatedProtocol(how))) => how,
            (Some(answer), _) if answer.id == request.id => return Ok(answer.result),
            (Some(answer), _) => format!("it answered request {}, which is not pending", answer.id),
            (None, Some(AdapterFailure::Exited(how))) => how,
            (None, None) if environment.now() >= deadline => {
                let request = serde_json::to_string(request).unwrap_or_default();
                format!("it did not answer {request}; does it flush its output after each line?")
            }
            (None, None) => {
                environment.wait(deadline, &mut Vec::new())?;
                continue;
            }
        };
        return Err(setup.error(environment, client, &problem));
    }
}
