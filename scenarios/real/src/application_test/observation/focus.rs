//! Tells an application's work from its other traffic, by what its checks read.

use super::message::Party;
use super::operation::Operation;
use super::vocabulary::without_numbers;
use crate::virtual_time::wire::frame::Effect;
use std::collections::{BTreeMap, BTreeSet};

/// What the checks of a run have read.
#[derive(Clone, Debug, Default)]
pub(crate) struct Focus {
    /// The services that they have asked, each with the size of its replies.
    pub(crate) services: BTreeMap<usize, usize>,
    /// The tables and keys of each service, without their numbers.
    resources: BTreeSet<(usize, String)>,
    /// Whether they have asked a worker, which may read anything for them.
    asks_worker: bool,
}

impl Focus {
    pub(crate) fn record_bytes(&mut self, service: usize, party: Party, reply: usize) {
        *self.services.entry(service).or_default() += reply;
        self.asks_worker |= party == Party::Worker;
    }

    pub(crate) fn record(&mut self, operation: &Operation) {
        let mut names = Vec::from_iter(operation.accesses().map(|it| pattern(operation, &it.name)));
        // A program that names nothing, or a function, may read anything.
        if operation.request.effect == Effect::Change
            && (names.is_empty()
                || operation.request.is_on_tables && operation.request.verb == "SELECT")
        {
            names.push("*".to_owned());
        }
        self.resources.extend(names.into_iter().map(|name| (operation.route.service, name)));
    }

    /// Whether the checks can notice an operation. Any change counts if it is unknown what they read,
    /// as when they ask a worker or look at files.
    pub(crate) fn covers(&self, operation: &Operation) -> bool {
        let (service, is_unknown) =
            (operation.route.service, self.asks_worker || self.services.is_empty());
        let is_read = |name: &str| {
            let (name, read) =
                (pattern(operation, name), self.resources.iter().filter(|it| it.0 == service));
            read.map(|it| &it.1).any(|it| {
                it.split_once('*').map_or(*it == name, |(prefix, _)| name.starts_with(prefix))
            })
        };
        let reads_all = || self.resources.contains(&(service, "*".to_owned()));
        operation.is_visible()
            && match operation.route.party {
                _ if is_unknown => true,
                Party::Server => operation.writes().any(is_read) || reads_all(),
                Party::Endpoint | Party::Worker => self.services.contains_key(&service),
            }
    }
}

/// A check that reads the key of one job stands for those of all jobs.
fn pattern(operation: &Operation, name: &str) -> String {
    if operation.request.is_on_tables { name.to_owned() } else { without_numbers(name) }
}
