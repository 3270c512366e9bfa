//! A single-replica Kubernetes workload, used as a lock.
//!
//! Many jobs rely on `replicas: 1` to run only once, which makes the Kubernetes control plane their
//! lock service. How safe that is depends on the kind of workload.
//!
//! | Lock | The replacement pod starts |
//! | --- | --- |
//! | [`deployment`](ReplicaKind::Deployment) | without waiting for the old pod to stop |
//! | [`statefulset`](ReplicaKind::StatefulSet) | after the old pod's node confirms that it has stopped |
//!
//! # What is modelled
//!
//! Clients are nodes with their kubelets, and the server is the control plane, which tracks pods by
//! heartbeats. An acquire means that a node has a job for the pod, a grant that the job starts, and
//! a release that it has finished. The pod stays on its node between jobs. To exercise the handover,
//! the control plane moves an idle pod to a waiting node, and waits for it to end first.
//!
//! A pod can be lost in three ways:
//!
//! - *The node is unresponsive.* The control plane eventually taints it and deletes its pods
//!   (kubernetes/website, "Taints and Tolerations": 300 s, after a grace period of about 40 s). A
//!   Deployment replaces the pod immediately. A StatefulSet waits for the node indefinitely ("Force
//!   Delete StatefulSet Pods").
//! - *A rollout.* A Deployment starts the new pod before stopping the old one, because `maxSurge`
//!   of 25 % rounds up to one pod. A StatefulSet stops the old pod first.
//! - *An eviction*, which is the `delete-lock` fault. The old pod is told to terminate, and a
//!   Deployment does not wait for it.
//!
//! A partitioned pod keeps starting jobs. A pod that is told to terminate stops immediately,
//! unless `works_on` gives it time. Force deletion, which would make a StatefulSet behave like a
//! Deployment, is not modelled.

mod client;
#[cfg(test)]
mod conformance;
mod server;

pub use client::{Kubelet, KubeletTimer};
pub use server::{ControlPlane, ControlTimer, PodReplica, Replicas};

use locklab_contract::contract::Pace;
use locklab_contract::family::{CompiledFamily, Family, ListedLock};
use locklab_contract::goal::Goal;
use locklab_contract::model::{ModelConfig, ModelSize, StateConstraint};
use locklab_contract::prelude::*;
use locklab_contract::system::SystemTimer;
use locklab_contract::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A workload with a single replica.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct SingleReplica {
    /// The kind of the workload.
    #[schemars(skip)]
    pub kind: ReplicaKind,
    /// How long a node may be unresponsive before its pod is replaced on another node.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days"))]
    pub lease: Duration,
    /// Interval between rollouts of a new version; disabled if unset.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days", "read_by" = "servers"))]
    pub rollout_every: Option<Duration>,
    /// How long a node may be unresponsive before it is tainted and no pod is scheduled on it
    /// (`node-monitor-grace-period`). If unset, any node that was ever ready can get the pod.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1s", "most" = "365days", "read_by" = "servers"))]
    pub node_grace_period: Option<Duration>,
}

impl Default for SingleReplica {
    fn default() -> Self {
        Self::of(ReplicaKind::default())
    }
}

/// The kinds of workloads.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub enum ReplicaKind {
    /// `deployment`: its replacement does not wait for the old pod.
    #[default]
    Deployment,
    /// `statefulset`: at most one pod of each name.
    StatefulSet,
}

impl SingleReplica {
    /// Returns a workload of this kind, with the usual settings.
    pub(crate) fn of(kind: ReplicaKind) -> Self {
        Self { kind, lease: Duration::from_secs(10), rollout_every: None, node_grace_period: None }
    }
}

/// A node's offer to run the pod, and then that pod.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Pod {
    /// The incarnation of the node.
    pub owner: Owner,
    /// Its number, counted by the node; a copy of a message has the same.
    pub serial: u64,
    /// The workload.
    pub lock: LockId,
}

/// The messages between nodes and the control plane.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum PodMessage {
    /// A node has room for the pod. Whatever it ran of this workload before has ended.
    Ready(Pod),
    /// The pod is to run there.
    Run(Pod),
    /// A heartbeat: it runs a job.
    Runs(Pod),
    /// It is to end.
    Stop(Pod),
    /// It has ended.
    Ended(Pod),
    /// The control plane knows that it has ended.
    Gone(Pod),
    /// An operator evicts it, or drains its node.
    Evict(Pod),
    /// A heartbeat: it has no job.
    Idle(Pod),
    /// The response to [`Idle`](Self::Idle) if it stays on its node.
    Keep(Pod),
    /// Another node is waiting, so it is to end once it has no job.
    Move(Pod),
    /// Its node reconnects after a heartbeat got no response.
    Connect(Pod),
    /// The response to [`Runs`](Self::Runs) and to [`Connect`](Self::Connect).
    Acknowledged(Pod),
    /// Its node has restarted, so it ended without finishing its job.
    Missing(Pod),
}

/// The family: one lock for each kind of workload.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("single_replica");

#[cfg(test)]
locklab_conformance::suite!(Locks, "single_replica");

impl Family for Locks {
    type Protocol = SingleReplica;

    fn locks() -> Vec<ListedLock<SingleReplica>> {
        let node_grace_period = Some(Duration::from_secs(40));
        let lock = |kind, about| ListedLock {
            about,
            usual: SingleReplica { node_grace_period, ..SingleReplica::of(kind) },
        };
        vec![
            lock(
                ReplicaKind::Deployment,
                "a Kubernetes Deployment with one replica: no lock at all",
            ),
            lock(ReplicaKind::StatefulSet, "a Kubernetes StatefulSet with one replica"),
        ]
    }

    fn runs_on(_: &SingleReplica) -> &'static [&'static str] {
        &["kubernetes"]
    }

    /// Returns a configuration of each kind, in which a rollout may begin at any moment.
    fn models(size: ModelSize) -> Vec<ModelConfig<SingleReplica>> {
        let of = |kind, breaks| {
            // Before a node repeats itself, so that the simulator can play what breaks.
            let rollout_every = Some(client::REPEAT / 2);
            let lock = SingleReplica { rollout_every, ..SingleReplica::of(kind) };
            let mut config =
                ModelConfig::new(lock, size.clients(), 1, Fencing::None).on_connections();
            config.bounds.server_timers = 1;
            config.watch = vec![Guarantee::GrantExclusion, Guarantee::MutualExclusion];
            config.goals = vec![Goal::Granted, Goal::Contention];
            // A pod that is replaced before it ran makes its node offer another one, without end.
            config.constraint = Some(StateConstraint {
                about: "at most two pods per node, and no node is declared unreachable".to_owned(),
                within: Arc::new(|_, plane| {
                    plane.current(LockId(1)).is_none_or(|pod| pod.serial <= 2)
                }),
                fires: Arc::new(|timer| {
                    !matches!(timer, SystemTimer::Server(ControlTimer::Silent(_)))
                }),
            });
            ModelConfig { breaks, ..config }
        };
        let with_faults =
            |kind| ModelConfig::up_to_faults(SingleReplica::of(kind), size.clients(), 2);
        let all = [
            of(ReplicaKind::Deployment, vec![Guarantee::MutualExclusion]),
            of(ReplicaKind::StatefulSet, Vec::new()),
            with_faults(ReplicaKind::Deployment).ignoring(&[Guarantee::LeaseKept]),
            with_faults(ReplicaKind::StatefulSet),
        ];
        all.into_iter().filter(|_| size.has_one_server()).collect()
    }

    /// A StatefulSet waits for its node, however long that takes.
    fn unused(protocol: &SingleReplica) -> Vec<&'static str> {
        if protocol.kind == ReplicaKind::StatefulSet { vec!["lease"] } else { Vec::new() }
    }
}

impl Protocol for SingleReplica {
    type Message = PodMessage;
    type Server = ControlPlane;
    type Client = Kubelet;

    fn name(&self) -> &'static str {
        match self.kind {
            ReplicaKind::Deployment => "deployment",
            ReplicaKind::StatefulSet => "statefulset",
        }
    }

    fn server(&self, _: ServerId, disk: &Replicas) -> ControlPlane {
        ControlPlane::new(*self, disk)
    }

    fn client(&self, id: ClientId, (): &()) -> Kubelet {
        Kubelet::new(*self, id)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        servers.live().filter_map(|(_, server)| Some(server.current(lock)?.owner)).collect()
    }

    fn promises(&self) -> Vec<Promise> {
        let disks = Assumption::DisksKeepSyncedWrites;
        let mut promises = match self.kind {
            ReplicaKind::Deployment => Vec::new(),
            ReplicaKind::StatefulSet => vec![
                Promise::of(Guarantee::GrantExclusion, [disks]),
                Promise::of(Guarantee::MutualExclusion, [disks]),
            ],
        };
        if self.rollout_every.is_none() {
            let pace = Pace {
                recovery: self.lease + client::REPEAT * 2,
                messages: 4,
                repeat: client::REPEAT,
                patience: Duration::MAX,
                line: true,
                poll: None,
            };
            // With slower responses, a pod starts its next job before it learns that it must move. A
            // Deployment also evicts every pod whose first heartbeat takes longer than the lease.
            let delay = match self.kind {
                ReplicaKind::Deployment => (client::REPEAT * 4).min(self.lease * 2 / 5),
                ReplicaKind::StatefulSet => client::REPEAT * 4,
            };
            let served = [
                disks,
                Assumption::ClientsStayUp,
                Assumption::NoLockDeleted,
                Assumption::ServersGoneAtMost(0),
                Assumption::StorageComesBack,
                Assumption::HoldAtMost(Duration::from_secs(60)),
                Assumption::UsualDelayAtMost(delay),
                Assumption::TimeFor(pace),
            ];
            promises.push(Promise::of(Guarantee::Progress, served));
        }
        promises
    }

    fn is_renewal(&self, message: &PodMessage) -> bool {
        self.kind == ReplicaKind::Deployment
            && matches!(message, PodMessage::Runs(_) | PodMessage::Idle(_))
    }

    fn semantics(&self) -> Semantics {
        let waits = self.kind == ReplicaKind::StatefulSet;
        Semantics {
            renews: !waits,
            keeps_until_released: waits && self.rollout_every.is_none(),
            asks_until_answered: true,
            ..Semantics::default()
        }
    }
}
