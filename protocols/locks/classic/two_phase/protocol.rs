//! The protocol: the configuration value that builds servers and clients.

use super::client::{Client, TwoPhaseClientTimer};
use super::message::TwoPhaseMessage;
use super::server::{ServerDisk, TwoPhaseServer};
use super::settings::{ConflictPolicy, TwoPhaseSettings};
use super::{agreement, models, unfinished};
use locklab_contract::contract::Erased;
use locklab_contract::contract::specification::Specification;
use locklab_contract::family::{Draw, DrawnValues, Family, InvalidSetting, ListedLock};
use locklab_contract::margin::check_validity;
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A lock that is taken by two-phase commit.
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
pub struct TwoPhase {
    /// The settings, with the policy for conflicts among them.
    #[serde(flatten)]
    pub settings: TwoPhaseSettings,
}

impl TwoPhase {
    /// Returns the lock with this policy for conflicts, and with the default settings. The bare one
    /// has no lease.
    pub fn with(conflict: ConflictPolicy) -> Self {
        let usual = TwoPhaseSettings::default();
        let lease = usual.lease.filter(|_| conflict.has_timeouts());
        Self { settings: TwoPhaseSettings { conflict, lease, ..usual } }
    }
}

/// The family: one lock for each policy.
#[derive(Debug)]
pub struct Locks;

impl Family for Locks {
    type Protocol = TwoPhase;

    fn locks() -> Vec<ListedLock<TwoPhase>> {
        let lock = |conflict, about| ListedLock { about, usual: TwoPhase::with(conflict) };
        vec![
            lock(
                ConflictPolicy::Refuse,
                "two-phase commit; conflicting requests are rejected immediately",
            ),
            lock(ConflictPolicy::WaitDie, "two-phase commit with wait-die deadlock prevention"),
            lock(ConflictPolicy::WoundWait, "two-phase commit with wound-wait deadlock prevention"),
            lock(
                ConflictPolicy::Wait,
                "two-phase commit; locks are taken in a fixed order, and waits time out",
            ),
            lock(
                ConflictPolicy::Bare,
                "two-phase commit without lock ordering or timeouts; can deadlock",
            ),
        ]
    }

    /// Returns the timing settings, for the lock that has neither a lease nor timeouts.
    fn unused(protocol: &TwoPhase) -> Vec<&'static str> {
        match protocol.settings.conflict.has_timeouts() {
            true => Vec::new(),
            false => vec!["lease", "without_lease", "drift_percent", "acquire_timeout"],
        }
    }

    fn voids() -> &'static [(&'static str, &'static [&'static str])] {
        &[("without_lease", &["lease", "drift_percent"])]
    }

    fn servers_key() -> &'static str {
        "participants"
    }

    /// Keeps the number of coordinators; all other servers are participants.
    fn on_servers(protocol: &TwoPhase, servers: usize) -> Option<Result<TwoPhase, InvalidSetting>> {
        let coordinators = protocol.settings.coordinators;
        Some(match servers.checked_sub(coordinators) {
            None | Some(0) => Err(InvalidSetting::servers(format!(
                "must be more than {coordinators}, the number of coordinators"
            ))),
            Some(1_001..) => Err(InvalidSetting::servers("leaves more than 1000 participants")),
            Some(participants) => {
                Ok(TwoPhase { settings: TwoPhaseSettings { participants, ..protocol.settings } })
            }
        })
    }

    /// Removes the lease if the settings disable it, or if nothing ever times out.
    fn settled(protocol: TwoPhase) -> Result<TwoPhase, InvalidSetting> {
        let TwoPhaseSettings { without_lease, conflict, .. } = protocol.settings;
        let lease = protocol.settings.lease.filter(|_| !without_lease && conflict.has_timeouts());
        let settings = TwoPhaseSettings { lease, ..protocol.settings };
        if let (Some(lease), Some(validity)) = (lease, settings.validity()) {
            check_validity(lease, validity)?;
        }
        Ok(TwoPhase { settings })
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<TwoPhase>> {
        models::two_phase_configs(size)
    }

    fn disk_loss_models(size: ModelSize) -> Vec<ModelConfig<Erased>> {
        Vec::from_iter((size == ModelSize::default()).then(models::lost_disk))
    }

    fn draws() -> Vec<Draw> {
        vec![
            Draw { key: "acquire_timeout", percent: 50, from: DrawnValues::PATIENCE },
            Draw { key: "spread", percent: 30, from: DrawnValues::OneOf(&["true", "false"]) },
        ]
    }

    fn drawn_servers() -> &'static [usize] {
        &[2, 3, 4]
    }
}

impl Protocol for TwoPhase {
    type Message = TwoPhaseMessage;
    type Server = TwoPhaseServer;
    type Client = Client;

    fn name(&self) -> &'static str {
        match self.settings.conflict {
            ConflictPolicy::Refuse => "two-phase",
            ConflictPolicy::WaitDie => "two-phase-wait-die",
            ConflictPolicy::WoundWait => "two-phase-wound-wait",
            ConflictPolicy::Wait => "two-phase-wait",
            ConflictPolicy::Bare => "two-phase-bare",
        }
    }

    fn servers(&self) -> usize {
        self.settings.coordinators + self.settings.participants
    }

    fn server(&self, id: ServerId, disk: &ServerDisk) -> TwoPhaseServer {
        TwoPhaseServer::new(self.settings, id, disk)
    }

    fn aged_disk(&self, _: ServerId) -> ServerDisk {
        ServerDisk::aged()
    }

    fn client(&self, id: ClientId, (): &()) -> Client {
        Client::new(self.settings, id)
    }

    /// Returns the clients that have a committed lock at any of its guards: as long as one guard
    /// keeps it for its owner, no other client gets it, because a client needs all guards.
    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let participants = servers.live().filter_map(|(_, server)| server.as_participant());
        let owners = participants.filter_map(|participant| participant.ledger().owner(lock));
        let mut owners = Vec::from_iter(owners);
        owners.sort_unstable();
        owners.dedup();
        owners
    }

    fn promises(&self) -> Vec<Promise> {
        self.settings.promises()
    }

    fn agreement(
        &self,
        servers: Servers<'_, Self>,
        stepped: ServerId,
        facts: &mut Facts,
    ) -> AgreementResult {
        agreement::look(&self.settings, servers, stepped, facts)
    }

    fn specification(&self) -> Option<Specification> {
        Some(Specification::Proved)
    }

    fn unfinished_work(&self, servers: Servers<'_, Self>, _: &[&Client]) -> Option<String> {
        unfinished::work(servers)
    }

    fn is_call_timeout(&self, timer: &TwoPhaseClientTimer) -> bool {
        matches!(timer, TwoPhaseClientTimer::GiveUp(_) | TwoPhaseClientTimer::ReleaseOver(..))
    }

    fn configured_lease(&self) -> Option<Duration> {
        self.settings.lease
    }

    fn semantics(&self) -> Semantics {
        Semantics { fenced: true, renews: self.settings.lease.is_some(), ..Semantics::default() }
    }

    fn is_renewal(&self, message: &TwoPhaseMessage) -> bool {
        matches!(message, TwoPhaseMessage::Renew { .. })
    }

    fn takes_sets(&self) -> bool {
        true
    }

    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        let Role::Leader = role;
        let live = servers.live().map(|(id, _)| id);
        live.filter(|id| self.settings.coordinates(*id)).collect()
    }
}
