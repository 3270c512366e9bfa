//! `[client.N]` and `[server.N]`: per-node overrides of the workload and lock settings.
//!
//! ```toml
//! [client.2]                 # one instance is slow,
//! hold = "20s"
//!
//! [client.3.lock]            # and another one was set up with another lease
//! lease = "3s"
//! ```
//!
//! A client uses `[workload]` except for the keys set here. A lock setting affects only the node
//! that reads it: `lease` determines when a server expires a lease, and how long a client relies on
//! one. A lock whose nodes have different settings promises nothing, because its promises are
//! computed from the shared settings.

use super::bounds::{READS, SECTIONS};
use super::error::FormError;
use super::lock::{self, KnownLocks, LockForm, LockSettings};
use super::placed::{Lasts, some_percent, within};
use super::{Scenario, span};
use locklab_contract::application::Workload;
use locklab_contract::contract::{Side, Span};
use locklab_contract::id::{ClientId, NodeId, ServerId};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use toml::Spanned;

/// Overrides for one client.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ClientSettings {
    /// Think time before each critical section.
    pub think: Option<Span>,
    /// The duration of the work in a critical section.
    pub hold: Option<Span>,
    /// The delay before retrying a denied request.
    pub retry: Option<Span>,
    /// How long it keeps working after it is notified that it lost the lock.
    pub works_on: Option<Duration>,
    /// The percentage of its critical sections that are read-only.
    pub reads: Option<u32>,
    /// The number of its critical sections.
    pub sections: Option<u32>,
    /// Its lock settings, as in `[lock]`.
    pub lock: LockSettings,
}

/// Overrides for one server.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ServerSettings {
    /// Its lock settings, as in `[lock]`.
    pub lock: LockSettings,
}

impl ClientSettings {
    /// Returns the shared workload with this client's overrides applied.
    fn work(&self, all: &Workload) -> Workload {
        Workload {
            think: self.think.unwrap_or(all.think),
            hold: self.hold.unwrap_or(all.hold),
            retry: self.retry.unwrap_or(all.retry),
            works_on: self.works_on.unwrap_or(all.works_on),
            reads: self.reads.unwrap_or(all.reads),
            sections: self.sections.or(all.sections),
            ..all.clone()
        }
    }
}

impl Scenario {
    /// Returns the shared workload, including the workloads of clients that differ from it.
    pub(super) fn whole_workload(&self) -> Workload {
        let own = self.client.iter().map(|(client, own)| (*client, own.work(&self.workload)));
        let own = own.filter(|(_, work)| *work != self.workload);
        let own = own.map(|(client, work)| (client, Arc::new(work))).collect();
        Workload { own, ..self.workload.clone() }
    }

    /// Returns scenarios without per-client overrides: one in which all clients use the shared
    /// workload, and one for each overridden client in which all clients use that client's
    /// workload.
    pub(crate) fn as_if_all_were_alike(&self) -> Vec<Cow<'_, Self>> {
        if self.client.is_empty() {
            return vec![Cow::Borrowed(self)];
        }
        let alike = |workload| Self { workload, client: BTreeMap::new(), ..self.clone() };
        let own = self.client.values().map(|own| own.work(&self.workload));
        own.chain([self.workload.clone()]).map(alike).map(Cow::Owned).collect()
    }

    /// Returns the nodes that have their own lock settings, with those settings.
    pub fn locks_of_nodes(&self) -> impl Iterator<Item = (NodeId, &LockSettings)> {
        let clients = self.client.iter().map(|(id, own)| (NodeId::Client(*id), &own.lock));
        let servers = self.server.iter().map(|(id, own)| (NodeId::Server(*id), &own.lock));
        clients.chain(servers).filter(|(_, lock)| !lock.is_empty())
    }
}

/// `[client.N]`.
#[derive(Serialize, Deserialize, Default)]
#[serde(deny_unknown_fields, default)]
pub(super) struct ClientForm {
    #[serde(skip_serializing_if = "Option::is_none")]
    think: Option<SpanForm>,
    #[serde(skip_serializing_if = "Option::is_none")]
    hold: Option<SpanForm>,
    #[serde(skip_serializing_if = "Option::is_none")]
    retry: Option<SpanForm>,
    #[serde(skip_serializing_if = "Option::is_none")]
    works_on: Option<Lasts>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some_percent", default)]
    reads: Option<Spanned<u32>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sections: Option<Spanned<u32>>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) lock: LockForm,
}

/// `[server.N]`.
#[derive(Serialize, Deserialize, Default)]
#[serde(deny_unknown_fields, default)]
pub(super) struct ServerForm {
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) lock: LockForm,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(transparent)]
struct SpanForm(#[serde(with = "span")] Span);

/// Tables keyed by node number.
pub(super) type Numbered<T> = BTreeMap<Spanned<String>, T>;

/// Converts the per-node settings to their serialized form.
pub(super) fn forms(scenario: &Scenario) -> (Numbered<ClientForm>, Numbered<ServerForm>) {
    let placed = |number: u32| Spanned::new(0..0, number.to_string());
    let count = |number: u32| Spanned::new(0..0, number);
    let client = |own: &ClientSettings| ClientForm {
        think: own.think.map(SpanForm),
        hold: own.hold.map(SpanForm),
        retry: own.retry.map(SpanForm),
        works_on: own.works_on.map(Lasts),
        reads: own.reads.map(count),
        sections: own.sections.map(count),
        lock: lock::form(&own.lock),
    };
    let clients = scenario.client.iter().map(|(id, own)| (placed(id.0), client(own)));
    let server = |own: &ServerSettings| ServerForm { lock: lock::form(&own.lock) };
    let servers = scenario.server.iter().map(|(id, own)| (placed(id.0), server(own)));
    (clients.collect(), servers.collect())
}

/// The context in which the settings of single nodes are checked.
pub(super) struct Others<'a> {
    /// The number of clients.
    pub(super) clients: usize,
    /// The number of servers, if the scenario sets it.
    pub(super) servers: Option<usize>,
    /// The settings of all locks.
    pub(super) lock: &'a LockSettings,
    /// The locks to which the scenario applies; empty for all.
    pub(super) listed: &'a [Spanned<String>],
    /// All known locks.
    pub(super) known: &'a KnownLocks<'a>,
}

impl Others<'_> {
    /// Validates the `[client.N]` tables.
    pub(super) fn clients(
        &self,
        forms: Numbered<ClientForm>,
    ) -> Result<BTreeMap<ClientId, ClientSettings>, FormError> {
        let one = |(key, form): (Spanned<String>, ClientForm)| {
            let id = number(&key, "client", Some(self.clients))?;
            if let Some(reads) = &form.reads {
                within(&READS, reads)?;
            }
            if let Some(sections) = &form.sections {
                within(&SECTIONS, sections)?;
            }
            let settings = ClientSettings {
                think: form.think.map(|span| span.0),
                hold: form.hold.map(|span| span.0),
                retry: form.retry.map(|span| span.0),
                works_on: form.works_on.map(|lasts| lasts.0),
                reads: form.reads.map(Spanned::into_inner),
                sections: form.sections.map(Spanned::into_inner),
                lock: self.lock(Side::Client, form.lock)?,
            };
            Ok((ClientId(id), settings))
        };
        forms.into_iter().map(one).collect()
    }

    /// Validates the `[server.N]` tables.
    pub(super) fn servers(
        &self,
        forms: Numbered<ServerForm>,
    ) -> Result<BTreeMap<ServerId, ServerSettings>, FormError> {
        let one = |(key, form): (Spanned<String>, ServerForm)| {
            let id = number(&key, "server", self.servers)?;
            Ok((ServerId(id), ServerSettings { lock: self.lock(Side::Server, form.lock)? }))
        };
        forms.into_iter().map(one).collect()
    }

    fn lock(&self, side: Side, form: LockForm) -> Result<LockSettings, FormError> {
        lock::check_of_node(side, form, self.lock, self.servers, self.listed, self.known)
    }
}

/// Parses a node number, which must not exceed `of` if that is given.
fn number(key: &Spanned<String>, kind: &str, of: Option<usize>) -> Result<u32, FormError> {
    let text = key.as_ref();
    let number = text.parse::<u32>().ok().filter(|number| *number > 0);
    let number = number.filter(|number| number.to_string() == *text);
    let Some(number) = number else {
        let wrong = format!("`{text}` is not a valid {kind} number");
        return Err(FormError::new(key.span(), wrong).help(format!("write `[{kind}.1]`")));
    };
    match of {
        Some(most) if number as usize > most => {
            let wrong = format!("{kind} {number} does not exist: the scenario has {most}");
            Err(FormError::new(key.span(), wrong))
        }
        _ => Ok(number),
    }
}
