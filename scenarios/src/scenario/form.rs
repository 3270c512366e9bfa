//! The serialized form of a scenario. Values that need cross-field validation keep their source
//! spans, so that [`check`](super::check) can point at them.

use super::bounds::{DEPTH, LOCKS, LOCKS_AT_ONCE, READS, SECTIONS, UPGRADES};
use super::error::FormError;
use super::exceptions::PROMISED;
use super::lock::{self, LockForm};
use super::nodes::{self, ClientForm, Numbered, ServerForm};
use super::placed::{Lasts, Named, placed, within};
use super::require::EVERY_LOCK;
use super::workload::ArrivalsForm;
use super::{Scenario, span};
use locklab_contract::application::{LockDistribution, LockOrder, Purpose, Workload};
use locklab_contract::contract::{Fencing, Span};
use locklab_contract::text::{duration, optional_duration};
use locklab_sim::AfterPause;
use locklab_sim::fault::{Fault, FaultSpec};
use locklab_sim::network::{Delay, Network};
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;
use toml::Spanned;

/// A scenario file.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Form {
    pub(super) name: Spanned<String>,
    #[serde(default)]
    pub(super) about: String,
    #[serde(default)]
    pub(super) source: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) servers: Option<Spanned<usize>>,
    #[serde(default = "defaults::clients")]
    pub(super) clients: Spanned<usize>,
    #[serde(default)]
    pub(super) fencing: Fencing,
    #[serde(with = "duration", default = "defaults::sync_time")]
    pub(super) sync_time: Duration,
    #[serde(with = "optional_duration", default, skip_serializing_if = "Option::is_none")]
    pub(super) storage_sync_time: Option<Duration>,
    #[serde(default = "defaults::service_time", skip_serializing_if = "defaults::is_no_time")]
    pub(super) service_time: Delay,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) group_commit: bool,
    #[serde(default)]
    pub(super) after_pause: AfterPause,
    #[serde(default = "defaults::heal_at")]
    pub(super) heal_at: Spanned<Lasts>,
    #[serde(default = "defaults::settle")]
    pub(super) settle: Spanned<Lasts>,
    #[serde(default = "defaults::progress_within")]
    pub(super) progress_within: Spanned<Lasts>,
    #[serde(default = "defaults::max_events", alias = "most_events")]
    pub(super) max_events: Spanned<u64>,
    #[serde(default = "defaults::max_memory", alias = "most_memory")]
    pub(super) max_memory: Spanned<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) protocols: Vec<Spanned<String>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) require: Vec<Spanned<String>>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) lock: LockForm,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) client: Numbered<ClientForm>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) server: Numbered<ServerForm>,
    #[serde(default = "defaults::table")]
    pub(super) workload: Spanned<WorkloadForm>,
    #[serde(default = "defaults::table")]
    pub(super) network: Spanned<Network>,
    #[serde(default, rename = "fault", skip_serializing_if = "Vec::is_empty")]
    pub(super) faults: Vec<Spanned<Fault>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) script: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) expect: Named<Named<String>>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) sometimes: Named<Sometimes>,
}

impl Form {
    /// Returns true if it duplicates or reorders messages, which a connection would hide.
    pub(super) fn is_about_datagrams(&self) -> bool {
        let Network { duplicate_percent, links, .. } = self.network.as_ref();
        let mut kinds = self.faults.iter().map(|fault| &fault.as_ref().kind);
        *duplicate_percent > 0
            || links.iter().any(|link| link.duplicate_percent > 0)
            || kinds.any(|kind| matches!(kind, FaultSpec::Duplicate(_) | FaultSpec::Reorder(_)))
    }
}

/// A value in `[sometimes]`: a goal for all locks, or a table of goals for one lock.
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum Sometimes {
    Goal(bool),
    Of(Named<bool>),
}

impl<'de> Deserialize<'de> for Sometimes {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;

        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = Sometimes;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("`true` for a goal, or a table of goals for a lock")
            }

            fn visit_bool<E: serde::de::Error>(self, wanted: bool) -> Result<Sometimes, E> {
                Ok(Sometimes::Goal(wanted))
            }

            fn visit_map<A: serde::de::MapAccess<'de>>(
                self,
                map: A,
            ) -> Result<Sometimes, A::Error> {
                Named::deserialize(serde::de::value::MapAccessDeserializer::new(map))
                    .map(Sometimes::Of)
            }
        }

        from.deserialize_any(Visitor)
    }
}

/// `[workload]`.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct WorkloadForm {
    locks: Spanned<u32>,
    choice: ChoiceForm,
    locks_at_once: Spanned<u32>,
    order: OrderForm,
    depth: Spanned<u32>,
    #[serde(skip_serializing_if = "is_none", deserialize_with = "super::placed::whole_percent")]
    reads: Spanned<u32>,
    #[serde(skip_serializing_if = "is_none", deserialize_with = "super::placed::whole_percent")]
    upgrades: Spanned<u32>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    downgrades: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    purpose: Option<Purpose>,
    #[serde(skip_serializing_if = "ArrivalsForm::are_closed")]
    arrivals: Spanned<ArrivalsForm>,
    #[serde(with = "span")]
    think: Span,
    #[serde(with = "span")]
    hold: Span,
    #[serde(with = "span")]
    retry: Span,
    storage_timeout: Spanned<Lasts>,
    #[serde(skip_serializing_if = "is_no_time")]
    works_on: Lasts,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    asks_owner: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    skips_locked: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    sections: Option<Spanned<u32>>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    aged: bool,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(remote = "LockDistribution", rename_all = "kebab-case")]
enum ChoiceDef {
    Uniform,
    Zipf,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(transparent)]
struct ChoiceForm(#[serde(with = "ChoiceDef")] LockDistribution);

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(remote = "LockOrder", rename_all = "kebab-case")]
enum OrderDef {
    Global,
    Own,
    Set,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(transparent)]
struct OrderForm(#[serde(with = "OrderDef")] LockOrder);

impl Default for WorkloadForm {
    fn default() -> Self {
        (&Workload::default()).into()
    }
}

impl WorkloadForm {
    /// Validates the constraints that the field types cannot express.
    pub(super) fn check(&self) -> Result<(), FormError> {
        let counts = [
            (LOCKS, Some(&self.locks)),
            (LOCKS_AT_ONCE, Some(&self.locks_at_once)),
            (DEPTH, Some(&self.depth)),
            (SECTIONS, self.sections.as_ref()),
        ];
        for (bounds, count) in counts {
            let Some(count) = count else { continue };
            if *count.as_ref() == 0 {
                let key = bounds.key();
                let text = format!("`{key}` is 0, but must be at least 1");
                return Err(FormError::new(count.span(), text));
            }
            within(&bounds, count)?;
        }
        within(&READS, &self.reads)?;
        within(&UPGRADES, &self.upgrades)?;
        let (at_once, locks) = (self.locks_at_once.as_ref(), self.locks.as_ref());
        if at_once > locks {
            let text = format!("`locks_at_once` ({at_once}) exceeds `locks` ({locks})");
            let place = [self.locks_at_once.span(), self.locks.span()];
            let place = place.into_iter().find(|span| !span.is_empty());
            return Err(FormError::new(place.unwrap_or_default(), text));
        }
        self.arrivals
            .as_ref()
            .check()
            .map_err(|wrong| FormError::new(self.arrivals.span(), wrong))?;
        if self.storage_timeout.as_ref().0.is_zero() {
            let text = "`storage_timeout` is zero, so requests would be retried endlessly";
            return Err(FormError::new(self.storage_timeout.span(), text));
        }
        Ok(())
    }
}

impl From<&Workload> for WorkloadForm {
    fn from(workload: &Workload) -> Self {
        let Workload { locks, choice, locks_at_once, order, depth, reads, upgrades, .. } =
            *workload;
        let Workload { purpose, arrivals, think, hold, retry, storage_timeout, .. } = *workload;
        let Workload { works_on, asks_owner, skips_locked, sections, aged, .. } = *workload;
        Self {
            locks: placed(locks),
            choice: ChoiceForm(choice),
            locks_at_once: placed(locks_at_once),
            order: OrderForm(order),
            depth: placed(depth),
            reads: placed(reads),
            upgrades: placed(upgrades),
            downgrades: workload.downgrades,
            purpose,
            arrivals: placed(arrivals.into()),
            think,
            hold,
            retry,
            storage_timeout: placed(Lasts(storage_timeout)),
            works_on: Lasts(works_on),
            asks_owner,
            skips_locked,
            sections: sections.map(placed),
            aged,
        }
    }
}

impl From<WorkloadForm> for Workload {
    fn from(form: WorkloadForm) -> Self {
        Self {
            locks: form.locks.into_inner(),
            choice: form.choice.0,
            locks_at_once: form.locks_at_once.into_inner(),
            order: form.order.0,
            depth: form.depth.into_inner(),
            reads: form.reads.into_inner(),
            upgrades: form.upgrades.into_inner(),
            downgrades: form.downgrades,
            purpose: form.purpose,
            arrivals: form.arrivals.into_inner().into(),
            think: form.think,
            hold: form.hold,
            retry: form.retry,
            storage_timeout: form.storage_timeout.into_inner().0,
            works_on: form.works_on.0,
            asks_owner: form.asks_owner,
            skips_locked: form.skips_locked,
            sections: form.sections.map(Spanned::into_inner),
            aged: form.aged,
            own: BTreeMap::new(),
        }
    }
}

fn is_no_time(time: &Lasts) -> bool {
    time.0.is_zero()
}

fn is_none(share: &Spanned<u32>) -> bool {
    *share.as_ref() == 0
}

impl From<&Scenario> for Form {
    fn from(scenario: &Scenario) -> Self {
        let expect = scenario.expect.iter().filter(|(protocol, _)| *protocol != EVERY_LOCK);
        let expect = expect.map(|(protocol, known)| {
            let promised = known.promised.map(|expected| (PROMISED, expected));
            let own = known.guarantees.iter().map(|(guarantee, known)| (guarantee.name(), *known));
            let all = promised.into_iter().chain(own);
            let all =
                all.map(|(key, known)| (placed(key.to_owned()), placed(known.name().to_owned())));
            (placed(protocol.clone()), placed(all.collect()))
        });
        let all = scenario
            .sometimes
            .iter()
            .map(|goal| (placed(goal.name().to_owned()), placed(Sometimes::Goal(true))));
        let own = scenario.sometimes_of.iter().map(|(protocol, goals)| {
            let goals = goals.iter().map(|goal| (placed(goal.name().to_owned()), placed(true)));
            (placed(protocol.clone()), placed(Sometimes::Of(goals.collect())))
        });
        let (client, server) = nodes::forms(scenario);
        Self {
            name: placed(scenario.name.clone()),
            about: scenario.about.clone(),
            source: scenario.source.clone(),
            servers: scenario.servers.map(placed),
            clients: placed(scenario.clients),
            fencing: scenario.fencing,
            sync_time: scenario.sync_time,
            storage_sync_time: scenario.storage_sync_time,
            service_time: scenario.service_time,
            group_commit: scenario.group_commit,
            after_pause: scenario.after_pause,
            heal_at: placed(Lasts(scenario.heal_at)),
            settle: placed(Lasts(scenario.settle)),
            progress_within: placed(Lasts(scenario.progress_within)),
            max_events: placed(scenario.max_events),
            max_memory: placed(scenario.max_memory),
            protocols: scenario.protocols.iter().cloned().map(placed).collect(),
            require: scenario.required().map(|one| placed(one.name().to_owned())).collect(),
            lock: lock::form(&scenario.lock),
            client,
            server,
            workload: placed((&scenario.workload).into()),
            network: placed(scenario.network.clone()),
            faults: scenario.faults.iter().cloned().map(placed).collect(),
            script: scenario.script.clone(),
            expect: expect.collect(),
            sometimes: all.chain(own).collect(),
        }
    }
}

mod defaults {
    use super::{Delay, Lasts, Scenario, Spanned, placed};
    use std::time::Duration;

    pub(super) fn table<T: Default>() -> Spanned<T> {
        placed(T::default())
    }

    pub(super) fn clients() -> Spanned<usize> {
        placed(Scenario::default().clients)
    }

    pub(super) fn sync_time() -> Duration {
        Scenario::default().sync_time
    }

    pub(super) fn service_time() -> Delay {
        Scenario::default().service_time
    }

    pub(super) fn is_no_time(time: &Delay) -> bool {
        *time == service_time()
    }

    pub(super) fn heal_at() -> Spanned<Lasts> {
        placed(Lasts(Scenario::default().heal_at))
    }

    pub(super) fn settle() -> Spanned<Lasts> {
        placed(Lasts(Scenario::default().settle))
    }

    pub(super) fn progress_within() -> Spanned<Lasts> {
        placed(Lasts(Scenario::default().progress_within))
    }

    pub(super) fn max_events() -> Spanned<u64> {
        placed(Scenario::default().max_events)
    }

    pub(super) fn max_memory() -> Spanned<u64> {
        placed(Scenario::default().max_memory)
    }
}
