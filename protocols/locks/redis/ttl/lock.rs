//! Leased locks on one Redis-like server.
//!
//! | Lock | Policy |
//! | --- | --- |
//! | [`ttl-naive`](naive) | SETNX, then EXPIRE, then DEL; known to be flawed |
//! | [`ttl`](plain) | an owner value and a fencing token |
//! | [`ttl-watchdog`](watchdog) | the lease is renewed while the owner runs; reentrant |
//! | [`ttl-watchdog-silent`](silent) | the same, but the holder is not notified when the lock is lost |
//!
//! They share one [server](crate::common) and differ in their clients, and therefore in their
//! promises. Each policy's module describes it, with its sources and known flaws.
//!
//! Start with [`plain`], which is the algorithm. The watchdog adds renewals to it, and `driver` the
//! timeouts and errors of real libraries.

mod client;
#[cfg(test)]
mod conformance;
pub(crate) mod driver;
pub mod models;
pub mod naive;
pub mod plain;
pub(crate) mod refinement;
pub mod silent;
mod unfinished;
pub mod watchdog;

pub use client::TtlClient;

use crate::common::keys::Keys;
use crate::common::message::RedisMessage;
use crate::common::{Redis, RedisClientTimer, RedisSettings};
use locklab_contract::contract::specification::Specification;
use locklab_contract::contract::{Erased, Side};
use locklab_contract::family::{CompiledFamily, Draw, Family, InvalidSetting, ListedLock};
use locklab_contract::model::{BorderVisitor, ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A lock with a lease on one server.
#[derive(
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Debug,
    Default,
    Serialize,
    Deserialize,
    JsonSchema,
)]
pub struct Ttl {
    /// How clients use the server.
    #[schemars(skip)]
    pub policy: Policy,
    /// The settings that all policies share.
    #[serde(flatten)]
    pub settings: RedisSettings,
}

/// The ways in which clients of [`Ttl`] use the server.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub enum Policy {
    /// [`ttl-naive`](naive): SETNX, then EXPIRE, then DEL.
    Naive,
    /// [`ttl`](plain): an owner value, a lease and a token.
    #[default]
    Plain,
    /// [`ttl-watchdog`](watchdog): the lease is renewed for as long as its owner lives; reentrant.
    Watchdog,
    /// [`ttl-watchdog-silent`](silent): the same, but the holder is not notified that the lock is
    /// lost.
    WatchdogSilent,
}

impl Policy {
    /// Returns the name of the lock with this policy, on the command line and in reports.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Naive => "ttl-naive",
            Self::Plain => "ttl",
            Self::Watchdog => "ttl-watchdog",
            Self::WatchdogSilent => "ttl-watchdog-silent",
        }
    }
}

impl Ttl {
    /// Returns the lock with this policy, and with the default settings.
    pub fn with(policy: Policy) -> Self {
        Self { policy, settings: RedisSettings::default() }
    }
}

/// The family: one lock for each policy.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("ttl");

#[cfg(test)]
locklab_conformance::suite!(Locks, "ttl");

impl Family for Locks {
    type Protocol = Ttl;

    fn locks() -> Vec<ListedLock<Ttl>> {
        let lock = |policy, about| ListedLock { about, usual: Ttl::with(policy) };
        vec![
            lock(Policy::Naive, "SETNX, then EXPIRE, then DEL; known to be flawed"),
            lock(Policy::Plain, "one server, with an owner value, a lease and a fencing token"),
            lock(
                Policy::Watchdog,
                "a reentrant lock whose lease is renewed while the holder is alive",
            ),
            lock(
                Policy::WatchdogSilent,
                "a renewed lease whose holder is not notified when it is lost",
            ),
        ]
    }

    fn runs_on(_: &Ttl) -> &'static [&'static str] {
        &["redis"]
    }

    fn unused(protocol: &Ttl) -> Vec<&'static str> {
        let renewal = ["renew_percent", "renewal_timeout", "renewal_clock", "retries_renewal"];
        let deadline = ["reports_loss", "never_expires"];
        match protocol.policy {
            Policy::Naive => [
                &["drift_percent", "backoff", "retry_every", "token"][..],
                &["deletes_orphans", "counts_holds", "error_backoff", "reentrant"],
                &renewal,
                &deadline,
            ]
            .concat(),
            Policy::Plain => [&renewal[..], &["counts_holds", "reentrant"]].concat(),
            Policy::Watchdog | Policy::WatchdogSilent => deadline.to_vec(),
        }
    }

    fn voids() -> &'static [(&'static str, &'static [&'static str])] {
        RedisSettings::VOIDS
    }

    fn settled(protocol: Ttl) -> Result<Ttl, InvalidSetting> {
        if protocol.policy != Policy::Naive {
            protocol.settings.check()?;
        }
        Ok(protocol)
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Ttl>> {
        models::ttl_configs(size)
    }

    fn disk_loss_models(size: ModelSize) -> Vec<ModelConfig<Erased>> {
        Vec::from_iter(size.has_one_server().then(|| models::lost_disk(size.clients())))
    }

    fn border(visitor: &mut impl BorderVisitor) {
        visitor.visit(models::ttl_border());
    }

    fn draws() -> Vec<Draw> {
        RedisSettings::draws()
    }
}

impl Protocol for Ttl {
    type Message = RedisMessage;
    type Server = Redis;
    type Client = TtlClient;

    fn name(&self) -> &'static str {
        self.policy.name()
    }

    fn server(&self, _: ServerId, disk: &Keys) -> Redis {
        let resets = self.settings.notices_resets() || self.settings.leaks_holds();
        Redis::new(&self.settings, disk).with_resets(resets)
    }

    fn aged_disk(&self, _: ServerId) -> Keys {
        Keys::aged()
    }

    fn client(&self, id: ClientId, (): &()) -> TtlClient {
        TtlClient::new(self.policy, self.settings, id)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        servers.live().filter_map(|(_, server)| server.owner(lock)).collect()
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        RedisSettings::ignored_by(side)
    }

    fn promises(&self) -> Vec<Promise> {
        let promises = match self.policy {
            Policy::Naive => naive::promises(&self.settings),
            Policy::Plain => self.settings.one_server(false),
            Policy::Watchdog => watchdog::promises(&self.settings),
            Policy::WatchdogSilent => silent::promises(&self.settings),
        };
        let narrowed = promises.into_iter().map(|promise| self.settings.unless_holds_leak(promise));
        self.settings.and_never_wasted(narrowed.map(Promise::unless_deleted).collect())
    }

    fn specification(&self) -> Option<Specification> {
        refinement::applies_to(self).then_some(Specification::Proved)
    }

    fn configured_lease(&self) -> Option<Duration> {
        Some(self.settings.lease)
    }

    fn semantics(&self) -> Semantics {
        let renews = matches!(self.policy, Policy::Watchdog | Policy::WatchdogSilent);
        Semantics {
            fenced: self.policy != Policy::Naive && self.settings.has_token(),
            keeps_until_released: self.settings.never_expires,
            reentrant: renews && self.settings.reentrant,
            renews,
            ..Semantics::default()
        }
    }

    fn unfinished_work(&self, all: Servers<'_, Self>, clients: &[&TtlClient]) -> Option<String> {
        unfinished::work(self, all, clients)
    }

    fn is_call_timeout(&self, timer: &RedisClientTimer) -> bool {
        matches!(timer, RedisClientTimer::GiveUp(..) | RedisClientTimer::ReleaseOver(..))
    }

    fn is_renewal(&self, message: &RedisMessage) -> bool {
        matches!(message, RedisMessage::Request(request) if request.is_renewal())
    }

    fn imitates_sockets(&self) -> bool {
        self.settings.reply_timeout.is_some()
    }

    fn ordering(&self, message: &RedisMessage) -> Option<u64> {
        self.settings.ordering(message)
    }

    fn refusal(&self, request: &RedisMessage) -> Option<RedisMessage> {
        self.settings.refusal(request).filter(|_| self.settings.notices_resets())
    }
}
