//! Finds the requests that an endpoint has got twice, and those that the crash of their worker explains.

use super::Driver;
use super::invariants::Attempt;
use crate::application_test::checking::outcome::{Verdict, last_lines};
use crate::application_test::description::config::Delivery;
use crate::application_test::description::requests::{Logged, Requests};
use crate::application_test::observation::claims::Exit;
use crate::application_test::observation::{Operation, Status};
use crate::virtual_time::wire::frame::Call;
use crate::virtual_time::wire::request::{Prepared, Request};
use std::time::Duration;

impl Driver<'_> {
    /// Why an `at_most_once` invariant is violated, if it is.
    pub(super) fn duplicate(&mut self, name: &str, requests: &Requests) -> Attempt<Option<String>> {
        let Requests { endpoint, key, .. } = requests;
        let groups = match self.group_requests(requests)? {
            Ok(groups) => groups,
            Err(verdict) => return Ok(Err(verdict)),
        };
        if groups.is_empty() && self.case.faults.is_empty() && self.history.checked_from.is_some() {
            let why = format!(
                "{endpoint} got no such request; check `path`, and that the workers call it"
            );
            return Ok(Err(Verdict::Failed(why)));
        }
        let repeated = groups.iter().filter(|(_, all)| all.len() > 1);
        let (after_crashes, others): (Vec<_>, Vec<_>) = repeated.partition(|(_, all)| {
            all.windows(2).all(|pair| self.follows_crash(endpoint, &pair[0], &pair[1]))
        });
        let is_expected = self.application.file.delivery == Some(Delivery::AtLeastOnce);
        let redelivered = after_crashes.first().filter(|_| !is_expected && others.is_empty());
        if redelivered.is_some() {
            self.history.redeliveries.insert(name.to_owned());
        }
        Ok(Ok(others.first().or(redelivered).map(|(value, all)| {
            format!("{endpoint} got {} requests with {} = {}", all.len(), key.0, last_lines(value))
        })))
    }

    /// Whether the process that has sent one request has crashed before the other was sent.
    fn follows_crash(&self, endpoint: &str, first: &Logged, second: &Logged) -> bool {
        let (Some(first), Some(second)) =
            (self.sender(endpoint, first), self.sender(endpoint, second))
        else {
            return false;
        };
        let exit = Exit::of(&self.history.workers[first.route.worker].exits, first);
        exit.is_some_and(|it| it.is_crash && it.at <= second.at)
    }

    /// The operation that an endpoint has logged, unless it precedes the run.
    fn sender(&self, endpoint: &str, logged: &Logged) -> Option<&Operation> {
        let Logged { method, path, body, later_twins, .. } = logged.clone();
        let call = Call::Http { method, target: path, body, has_idempotency_key: false };
        let wanted = Request::of(call, Duration::ZERO, &mut Prepared::default());
        let slot = self.application.server_named(endpoint)?;
        let mut twins = self.history.operations().iter().rev().filter(|it| {
            let own = &it.request;
            it.route.peer == slot
                && it.status != Some(Status::Failed)
                && (&own.verb, &own.accesses, &own.values)
                    == (&wanted.verb, &wanted.accesses, &wanted.values)
        });
        twins.nth(later_twins)
    }
}
