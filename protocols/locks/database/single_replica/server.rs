//! The control plane: it assigns the pod to a node, and persists that before it notifies the node.

use super::{Pod, PodMessage, ReplicaKind, SingleReplica};
use locklab_core::prelude::*;
use serde::{Deserialize, Serialize};

/// The timers of the control plane.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ControlTimer {
    /// The node of this pod was silent for too long.
    Silent(Pod),
    /// The next rollout.
    Rollout,
    /// The node that made this offer was silent for the grace period.
    Idle(Pod),
}

/// A workload, as the control plane knows it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct PodReplica {
    /// The pod that is to run.
    pub current: Option<Pod>,
    /// Pods that are to end. That of a StatefulSet is the current one until it has ended.
    pub leaving: BTreeSet<Pod>,
    /// Nodes that have room, in the order in which they said so.
    pub line: Vec<Pod>,
    /// For each node the newest pod that it asked for: a late copy of an older wish counts for nothing.
    newest: BTreeMap<ClientId, (Incarnation, u64)>,
}

/// All workloads: the disk of the control plane.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Replicas(pub BTreeMap<LockId, PodReplica>);

impl Disk for Replicas {
    type Change = (LockId, PodReplica);

    fn apply(&mut self, (lock, replica): (LockId, PodReplica)) {
        self.0.insert(lock, replica);
    }
}

/// The control plane.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ControlPlane {
    settings: SingleReplica,
    replicas: Replicas,
    /// The offers of nodes that have been silent for the grace period. No pod is scheduled there.
    unreachable: BTreeSet<Pod>,
}

impl ControlPlane {
    pub(super) fn new(settings: SingleReplica, disk: &Replicas) -> Self {
        Self { settings, replicas: disk.clone(), unreachable: BTreeSet::new() }
    }

    /// Returns the pod that is to run.
    pub fn current(&self, lock: LockId) -> Option<Pod> {
        self.replicas.0.get(&lock)?.current
    }

    fn replica(&self, lock: LockId) -> PodReplica {
        self.replicas.0.get(&lock).cloned().unwrap_or_default()
    }

    fn replaces_early(&self) -> bool {
        self.settings.kind == ReplicaKind::Deployment
    }

    fn lease(&self) -> Option<Duration> {
        self.replaces_early().then_some(self.settings.lease)
    }

    /// Waits for the next word of a pod's node, if it matters how long that takes.
    fn watch(&self, pod: Pod, fx: &mut Effects<Self>) {
        if let Some(lease) = self.lease() {
            fx.arm(ControlTimer::Silent(pod), Clock::Monotonic, lease);
        }
    }

    /// Restarts the grace period of a node that waits for a pod.
    fn watch_idle(&self, offer: Pod, fx: &mut Effects<Self>) {
        if let Some(period) = self.settings.node_grace_period {
            fx.arm(ControlTimer::Idle(offer), Clock::Monotonic, period);
        }
    }

    fn start(&mut self, fx: &mut Effects<Self>) {
        for offer in self.replicas.0.values().flat_map(|replica| &replica.line) {
            self.watch_idle(*offer, fx);
        }
        let running: Vec<Pod> = self.replicas.0.values().filter_map(|one| one.current).collect();
        for pod in running {
            self.watch(pod, fx);
        }
        self.plan_rollout(fx);
    }

    fn plan_rollout(&self, fx: &mut Effects<Self>) {
        if let Some(every) = self.settings.rollout_every {
            fx.arm(ControlTimer::Rollout, Clock::Monotonic, every);
        }
    }

    /// Takes down that a node has room. What it ran before has ended with the life or the request that it was of.
    fn ready(&mut self, pod: Pod, fx: &mut Effects<Self>) {
        let mut replica = self.replica(pod.lock);
        let node = pod.owner.client;
        let mark = (pod.owner.incarnation, pod.serial);
        if replica.newest.get(&node).is_some_and(|newest| *newest >= mark) {
            if replica.leaving.contains(&pod) {
                fx.send(node, PodMessage::Stop(pod));
            } else if replica.current == Some(pod) {
                fx.send(node, PodMessage::Run(pod));
            } else if replica.line.contains(&pod) {
                self.watch_idle(pod, fx);
                if self.unreachable.remove(&pod) {
                    self.keep(pod.lock, replica, None, fx);
                }
            }
            return;
        }
        replica.newest.insert(node, mark);
        let is_of_others = |other: &Pod| other.owner.client != node;
        replica.line.retain(is_of_others);
        replica.leaving.retain(is_of_others);
        replica.current = replica.current.filter(is_of_others);
        replica.line.push(pod);
        self.unreachable.retain(|other| other.lock != pod.lock || is_of_others(other));
        self.watch_idle(pod, fx);
        self.keep(pod.lock, replica, None, fx);
    }

    /// Hears that a pod runs. If it is the one that should, those that it replaces can go.
    fn runs(&mut self, pod: Pod, fx: &mut Effects<Self>) {
        let replica = self.replica(pod.lock);
        if replica.current != Some(pod) || replica.leaving.contains(&pod) {
            fx.send(pod.owner.client, PodMessage::Stop(pod));
            return;
        }
        if let Some(lease) = self.lease() {
            let (lock, owner) = (pod.lock, pod.owner);
            fx.notify(LeaseEvent::Renewed { lock, owner, lease: Some(lease) });
            self.watch(pod, fx);
        }
        for replaced in replica.leaving {
            fx.send(replaced.owner.client, PodMessage::Stop(replaced));
        }
    }

    fn ended(&mut self, pod: Pod, fx: &mut Effects<Self>) {
        let mut replica = self.replica(pod.lock);
        let before = replica.clone();
        replica.leaving.remove(&pod);
        replica.line.retain(|other| *other != pod);
        replica.current = replica.current.filter(|current| *current != pod);
        if replica != before {
            self.keep(pod.lock, replica, Some(pod.owner), fx);
        }
        fx.send(pod.owner.client, PodMessage::Gone(pod));
    }

    /// Gives up a pod whose node is silent: it may still run.
    fn silent(&mut self, pod: Pod, fx: &mut Effects<Self>) {
        let mut replica = self.replica(pod.lock);
        if replica.current == Some(pod) {
            replica.current = None;
            replica.leaving.insert(pod);
            self.keep(pod.lock, replica, None, fx);
        }
    }

    /// Tells a pod to end, and replaces it: at once, or after it has ended.
    fn evict(&mut self, pod: Pod, fx: &mut Effects<Self>) {
        let mut replica = self.replica(pod.lock);
        if replica.current != Some(pod) {
            return;
        }
        replica.leaving.insert(pod);
        if self.replaces_early() {
            replica.current = None;
        }
        self.keep(pod.lock, replica, None, fx);
        fx.send(pod.owner.client, PodMessage::Stop(pod));
    }

    /// Replaces every pod by one of a new version: before the old one has ended, or after that.
    fn roll_out(&mut self, fx: &mut Effects<Self>) {
        for (lock, mut replica) in self.replicas.0.clone() {
            let Some(old) = replica.current.filter(|_| !replica.line.is_empty()) else { continue };
            replica.leaving.insert(old);
            if self.replaces_early() {
                replica.current = None;
            } else {
                fx.send(old.owner.client, PodMessage::Stop(old));
            }
            self.keep(lock, replica, None, fx);
        }
        self.plan_rollout(fx);
    }

    /// Writes down how things are with a workload. If no pod is to run, the first reachable node in line gets one. A pod that has
    /// ended was given back, if its owner says so.
    fn keep(
        &mut self,
        lock: LockId,
        mut replica: PodReplica,
        by: Option<Owner>,
        fx: &mut Effects<Self>,
    ) {
        let before = self.current(lock);
        let next = replica.line.iter().position(|offer| !self.unreachable.contains(offer));
        if let Some(next) = next.filter(|_| replica.current.is_none()) {
            replica.current = Some(replica.line.remove(next));
        }
        let now = replica.current;
        self.replicas.apply((lock, replica.clone()));
        fx.write((lock, replica));
        fx.sync();
        if before == now {
            return;
        }
        if let Some(pod) = before {
            let owner = pod.owner;
            fx.disarm(ControlTimer::Silent(pod));
            fx.notify(match by.filter(|by| *by == owner) {
                Some(by) => LeaseEvent::Released { lock, owner, by },
                None => LeaseEvent::Expired { lock, owner },
            });
        }
        if let Some(pod) = now {
            if self.settings.node_grace_period.is_some() {
                fx.disarm(ControlTimer::Idle(pod));
            }
            fx.notify(LeaseEvent::Granted { lock, owner: pod.owner, lease: self.lease() });
            fx.send(pod.owner.client, PodMessage::Run(pod));
            self.watch(pod, fx);
        }
    }
}

impl Node for ControlPlane {
    type Message = PodMessage;
    type Timer = ControlTimer;
    type Disk = Replicas;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(_) => self.start(fx),
            Input::Message { body: PodMessage::Ready(pod), .. } => self.ready(pod, fx),
            Input::Message { body: PodMessage::Runs(pod), .. } => self.runs(pod, fx),
            Input::Message { body: PodMessage::Ended(pod), .. } => self.ended(pod, fx),
            Input::Message { body: PodMessage::Evict(pod), .. } => self.evict(pod, fx),
            Input::Fired(ControlTimer::Silent(pod)) => self.silent(pod, fx),
            Input::Fired(ControlTimer::Idle(offer)) => _ = self.unreachable.insert(offer),
            Input::Fired(ControlTimer::Rollout) => self.roll_out(fx),
            _ => {}
        }
    }
}
