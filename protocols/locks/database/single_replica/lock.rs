//! A single replica: a Kubernetes workload that is to have one pod, taken for a lock.
//!
//! Many a job runs "only once" because its workload says `replicas: 1`. Then Kubernetes is the lock service: its control
//! plane gives the job to one node at a time. How sure that is depends on the kind of workload.
//!
//! | lock | its replacement starts |
//! | --- | --- |
//! | [`deployment`](ReplicaKind::Deployment) | when the old pod is to go: before it has gone, or whether it has or not |
//! | [`statefulset`](ReplicaKind::StatefulSet) | when the node of the old pod has said that it has ended |
//!
//! # What is modelled
//!
//! Clients are nodes on which the pod can run, with their kubelets: an acquire says that a node has room, a grant that the
//! pod runs there, and a release that it is done, as a pod is that is drained. The server is the control plane. It hears of
//! each pod by heartbeats, and there are three ways to lose one:
//!
//! - *The node is silent.* After some time the control plane taints it and deletes its pods (kubernetes/website, "Taints and
//!   Tolerations": 300 s, after the 40 s or so in which a node counts as well). A Deployment has its replacement at once. A
//!   StatefulSet waits for the node, for ever if need be ("Force Delete StatefulSet Pods").
//! - *A rollout.* A Deployment starts the new pod before it ends the old one: `maxSurge` is 25 %, which for one replica is
//!   rounded up to one. A StatefulSet ends the old pod first.
//! - *An eviction*, which is the fault `delete-lock`. The old pod is told to end, and a Deployment does not wait for that.
//!
//! A node that hears nothing lets its pods run, and a pod that is told to go is gone at
//! once: give the application time with `works_on`. Nobody deletes pods by force, which would make of a StatefulSet
//! a Deployment.

mod client;
#[cfg(test)]
mod conformance;
mod server;

pub use client::{Kubelet, KubeletTimer, PodPhase};
pub use server::{ControlPlane, ControlTimer, PodReplica, Replicas};

use locklab_core::contract::Pace;
use locklab_core::family::{CompiledFamily, Family, ListedLock};
use locklab_core::model::{ModelConfig, ModelSize, StateConstraint};
use locklab_core::prelude::*;
use locklab_core::spec::Goal;
use locklab_core::system::SystemTimer;
use locklab_core::text::{duration, optional_duration};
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
    pub fn of(kind: ReplicaKind) -> Self {
        Self { kind, lease: Duration::from_secs(10), rollout_every: None }
    }
}

/// The wish of a node to run the pod, and then that pod.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Pod {
    /// The node, in this life of it.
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
    /// It runs, and its node is alive.
    Runs(Pod),
    /// It is to end.
    Stop(Pod),
    /// It has ended.
    Ended(Pod),
    /// The control plane knows that it has ended.
    Gone(Pod),
    /// It is to be evicted: what an operator says who drains its node, or deletes it.
    Evict(Pod),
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
        let lock = |kind, about| ListedLock { about, usual: SingleReplica::of(kind) };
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
                about: "each node is given two pods at the most, and none counts as silent"
                    .to_owned(),
                within: Arc::new(|_, plane| {
                    plane.current(LockId(1)).is_none_or(|pod| pod.serial <= 2)
                }),
                fires: Arc::new(|timer| {
                    !matches!(timer, SystemTimer::Server(ControlTimer::Silent(_)))
                }),
            });
            ModelConfig { breaks, ..config }
        };
        let both = [
            of(ReplicaKind::Deployment, vec![Guarantee::MutualExclusion]),
            of(ReplicaKind::StatefulSet, Vec::new()),
        ];
        both.into_iter().filter(|_| size.has_one_server()).collect()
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
                messages: 2,
                repeat: client::REPEAT,
                patience: Duration::MAX,
                line: true,
                poll: None,
            };
            let served = [
                disks,
                Assumption::ClientsStayUp,
                Assumption::NoLockDeleted,
                Assumption::ServersGoneAtMost(0),
                Assumption::StorageComesBack,
                Assumption::HoldAtMost(Duration::from_secs(60)),
                // Whoever hears nothing asks again, and a control plane that answers more slowly than that is buried.
                Assumption::UsualDelayAtMost(client::REPEAT * 4),
                Assumption::TimeFor(pace),
            ];
            promises.push(Promise::of(Guarantee::Progress, served));
        }
        promises
    }

    fn is_renewal(&self, message: &PodMessage) -> bool {
        self.kind == ReplicaKind::Deployment && matches!(message, PodMessage::Runs(_))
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
