//! The steps of a story: each request with its reply, each line of output, and each event.

use super::exceptions::Exception;
use super::words;
use crate::application_test::observation::{Effect, Operation, Party};
use crate::virtual_time::wire::frame::Statement;
use crate::virtual_time::wire::request::{Request, SessionLock};
use locklab_contract::time::Time;
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Role {
    /// A request to this peer, its reply, or both.
    Exchange(usize),
    Output,
    #[default]
    Event,
    Fault,
}

/// A request or a reply.
#[derive(Clone, Debug)]
pub(super) struct Part {
    pub(super) sent: Time,
    /// `None` if it was lost.
    pub(super) arrived: Option<Time>,
    /// Whether a fault met it.
    pub(super) has_fault: bool,
    pub(super) text: String,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Step {
    pub(super) at: Time,
    pub(super) slot: usize,
    pub(super) role: Role,
    /// The text of anything but an exchange.
    pub(super) text: String,
    pub(super) request: Option<Part>,
    pub(super) reply: Option<Part>,
    /// The most important operation of an exchange, with the resources of the others.
    pub(super) operation: Option<Operation>,
    /// All requests of an exchange.
    pub(super) requests: Vec<Arc<Request>>,
    /// The exception that a line of output begins.
    pub(super) exception: Option<Exception>,
    /// The text or the request without its values, and the same with the reply. They are empty for
    /// an exchange that says nothing about the application.
    pub(super) kind: String,
    pub(super) outcome: String,
    /// Whether the request can change data, whether it was denied, and whether a check can notice it.
    pub(super) is_write: bool,
    pub(super) is_denied: bool,
    pub(super) is_work: bool,
    /// Whether it was lost, or its reply shows that it has changed nothing.
    pub(super) is_void: bool,
    /// Whether it leaves a transaction open that is never committed.
    pub(super) is_abandoned: bool,
}

impl Step {
    pub(super) fn new(at: Time, slot: usize, role: Role, text: &str) -> Self {
        let (kind, text) = (words::output_kind(text), text.to_owned());
        Self { at, slot, role, text, outcome: kind.clone(), kind, ..Self::default() }
    }

    /// When it is answered, or else when it begins.
    pub(super) fn end(&self) -> Time {
        self.reply.as_ref().map_or(self.at, |it| it.sent)
    }

    pub(super) fn request(&self) -> &str {
        self.request.as_ref().map_or("", |it| &it.text)
    }

    pub(super) fn reply(&self) -> &str {
        self.reply.as_ref().map_or("", |it| &it.text)
    }

    pub(super) fn has_fault(&self) -> bool {
        self.request.iter().chain(&self.reply).any(|it| it.has_fault)
    }

    /// The table, key or path that it is about.
    pub(super) fn object(&self) -> &str {
        let accesses = self.operation.iter().flat_map(|it| &it.request.accesses);
        accesses.min_by_key(|it| !it.is_write).map_or("", |it| &it.name)
    }

    /// The tables and keys that it asks to change, each with its service.
    pub(super) fn written(&self) -> impl Iterator<Item = (usize, &str)> {
        let route =
            self.operation.as_ref().map(|it| it.route).filter(|it| it.party == Party::Server);
        let accesses = self.requests.iter().flat_map(|it| &it.accesses).filter(|it| it.is_write);
        accesses.filter_map(move |it| Some((route?.service, &*it.name)))
    }

    pub(super) fn statements(&self) -> impl Iterator<Item = &Statement> {
        self.requests.iter().flat_map(|it| &it.statements)
    }

    /// The name of the session's lock that it acquires or releases.
    pub(super) fn lock(&self) -> Option<&str> {
        let (SessionLock::Acquire(name) | SessionLock::Release(name)) =
            self.requests.iter().find_map(|it| it.lock.as_ref())?;
        Some(name)
    }

    /// Whether it asks for a lock, and not for a job.
    pub(super) fn is_lock(&self) -> bool {
        self.lock().is_some() || !self.leases().is_empty()
    }

    /// Whether its reply can hand out a job.
    pub(super) fn may_deliver(&self) -> bool {
        self.is_claim() || self.requests.iter().any(|it| it.verb == "EVAL")
    }

    /// Whether it only tells subscribers of a change.
    pub(super) fn is_announcement(&self) -> bool {
        self.requests.iter().all(|it| it.verb == "PUBLISH") && !self.is_work
    }

    pub(super) fn is_claim(&self) -> bool {
        self.operation.as_ref().is_some_and(|it| it.request.is_claim)
    }

    pub(super) fn is_cumulative(&self) -> bool {
        self.operation.as_ref().is_some_and(|it| it.request.is_cumulative)
    }

    pub(super) fn is_commit(&self) -> bool {
        self.operation.as_ref().is_some_and(|it| it.request.is_commit)
    }

    pub(super) fn leases(&self) -> &[Duration] {
        self.operation.as_ref().map_or(&[], |it| &it.request.leases)
    }

    pub(super) fn mentions(&self, value: &str) -> bool {
        [&*self.text, self.request(), self.reply()].iter().any(|it| words::mentions(it, value))
    }

    /// Whether it is an exchange that can be read.
    pub(super) fn is_exchange(&self) -> bool {
        matches!(self.role, Role::Exchange(_)) && !self.kind.is_empty()
    }

    /// Whether it is a write that may have taken effect.
    pub(super) fn is_change(&self) -> bool {
        self.is_write && !self.is_void && !self.is_abandoned
    }

    /// Whether it may have had any effect. No other request can be blamed.
    pub(super) fn may_be_harmful(&self) -> bool {
        let is_change = self.operation.as_ref().is_none_or(|it| it.effect == Effect::Change);
        let has_effect = is_change || self.is_write || self.is_work || self.is_commit();
        has_effect && !self.is_void && !self.is_abandoned
    }
}
