//! The control plane: it assigns the pod to a node, and persists that before it notifies the node.

use super::{Pod, PodMessage, ReplicaKind, SingleReplica};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The timers of the control plane.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ControlTimer {
    /// The node of this pod has been silent for the grace period, or for the rest of the lease.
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
    /// The offers of nodes that have room, oldest first.
    pub line: Vec<Pod>,
    /// Pods that a rollout has replaced. They keep running until their successor does.
    outgoing: BTreeSet<Pod>,
    /// The newest offer of each node. Late copies of older ones are ignored.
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
    /// Current pods whose nodes have been silent for the grace period.
    tainted: BTreeSet<Pod>,
    /// Current pods that had no job at their last heartbeat.
    idle: BTreeSet<Pod>,
}

impl ControlPlane {
    pub(super) fn new(settings: SingleReplica, disk: &Replicas) -> Self {
        let [unreachable, tainted, idle] = Default::default();
        Self { settings, replicas: disk.clone(), unreachable, tainted, idle }
    }

    /// Returns the pod that is to run.
    pub(crate) fn current(&self, lock: LockId) -> Option<Pod> {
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

    /// Returns the part of the lease after which a silent node is tainted. The rest is the pod's
    /// toleration.
    fn grace_period(&self) -> Option<Duration> {
        Some(self.settings.node_grace_period?.min(self.lease()? / 2))
    }

    /// Restarts the wait for the next heartbeat of a pod's node.
    fn watch(&self, pod: Pod, fx: &mut Effects<Self>) {
        let after = self.grace_period().unwrap_or(self.settings.lease);
        fx.arm(ControlTimer::Silent(pod), Clock::Monotonic, after);
    }

    /// Returns the position of the first offer whose node is reachable.
    fn next_offer(&self, replica: &PodReplica) -> Option<usize> {
        replica.line.iter().position(|offer| !self.unreachable.contains(offer))
    }

    /// Restarts the grace period of a node that waits for a pod.
    fn watch_idle(&self, offer: Pod, fx: &mut Effects<Self>) {
        if let Some(period) = self.settings.node_grace_period {
            fx.arm(ControlTimer::Idle(offer), Clock::Monotonic, period);
        }
    }

    fn start(&mut self, incarnation: Incarnation, fx: &mut Effects<Self>) {
        // The previous process may have crashed between a write and its sync.
        if incarnation > Incarnation(1) {
            fx.sync();
        }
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

    /// Records that a node has room, which implies that its earlier pods have ended.
    fn ready(&mut self, pod: Pod, fx: &mut Effects<Self>) {
        let mut replica = self.replica(pod.lock);
        let node = pod.owner.client;
        let mark = (pod.owner.incarnation, pod.serial);
        if replica.newest.get(&node).is_some_and(|newest| *newest >= mark) {
            if replica.leaving.contains(&pod) || replica.outgoing.contains(&pod) {
                fx.send(node, PodMessage::Stop(pod));
            } else if replica.current == Some(pod) {
                fx.send(node, PodMessage::Run(pod));
            } else if replica.line.contains(&pod) {
                self.watch_idle(pod, fx);
                if self.unreachable.remove(&pod) {
                    self.keep(pod.lock, replica, None, fx);
                }
                self.move_if_idle(pod.lock, fx);
            }
            return;
        }
        replica.newest.insert(node, mark);
        let is_of_others = |other: &Pod| other.owner.client != node;
        replica.line.retain(is_of_others);
        replica.leaving.retain(is_of_others);
        replica.outgoing.retain(is_of_others);
        replica.current = replica.current.filter(is_of_others);
        replica.line.push(pod);
        self.unreachable.retain(|other| other.lock != pod.lock || is_of_others(other));
        self.watch_idle(pod, fx);
        self.keep(pod.lock, replica, Some(pod.owner), fx);
        self.move_if_idle(pod.lock, fx);
    }

    /// Asks a pod without a job to make way for a waiting node.
    fn move_if_idle(&self, lock: LockId, fx: &mut Effects<Self>) {
        if let Some(pod) = self.current(lock).filter(|pod| self.idle.contains(pod)) {
            fx.send(pod.owner.client, PodMessage::Move(pod));
        }
    }

    /// Handles a heartbeat. If it is from the current pod, the pods that this replaces can stop.
    fn heartbeat(&mut self, pod: Pod, is_idle: bool, fx: &mut Effects<Self>) {
        let (mut replica, node) = (self.replica(pod.lock), pod.owner.client);
        let response = if is_idle { PodMessage::Keep(pod) } else { PodMessage::Acknowledged(pod) };
        if replica.outgoing.contains(&pod) {
            return fx.send(node, response);
        }
        if replica.current != Some(pod) || replica.leaving.contains(&pod) {
            return fx.send(node, PodMessage::Stop(pod));
        }
        if let Some(lease) = self.lease() {
            let (lock, owner) = (pod.lock, pod.owner);
            fx.notify(LeaseEvent::Renewed { lock, owner, lease: Some(lease) });
            self.tainted.remove(&pod);
            self.watch(pod, fx);
        }
        self.idle.remove(&pod);
        self.idle.extend(is_idle.then_some(pod));
        let moves = is_idle && self.next_offer(&replica).is_some();
        fx.send(node, if moves { PodMessage::Move(pod) } else { response });
        if !replica.outgoing.is_empty() {
            replica.leaving.append(&mut replica.outgoing);
            self.keep(pod.lock, replica.clone(), None, fx);
        }
        for replaced in replica.leaving {
            fx.send(replaced.owner.client, PodMessage::Stop(replaced));
        }
    }

    fn ended(&mut self, pod: Pod, by: Option<Owner>, fx: &mut Effects<Self>) {
        let mut replica = self.replica(pod.lock);
        let before = replica.clone();
        replica.leaving.remove(&pod);
        replica.outgoing.remove(&pod);
        replica.line.retain(|other| *other != pod);
        replica.current = replica.current.filter(|current| *current != pod);
        if replica != before {
            self.keep(pod.lock, replica, by, fx);
        }
        fx.send(pod.owner.client, PodMessage::Gone(pod));
    }

    /// Taints a silent node, and later replaces its pod, which may still be running.
    fn silent(&mut self, pod: Pod, fx: &mut Effects<Self>) {
        let mut replica = self.replica(pod.lock);
        if replica.current != Some(pod) {
            return;
        }
        let Some(lease) = self.lease() else {
            // A StatefulSet keeps waiting. A node that has restarted responds that the pod is missing.
            fx.send(pod.owner.client, PodMessage::Acknowledged(pod));
            return self.watch(pod, fx);
        };
        if let Some(grace) = self.grace_period().filter(|_| self.tainted.insert(pod)) {
            return fx.arm(ControlTimer::Silent(pod), Clock::Monotonic, lease - grace);
        }
        replica.current = None;
        replica.leaving.insert(pod);
        self.keep(pod.lock, replica, None, fx);
    }

    /// Stops a pod, and replaces it: at once, or after it has ended.
    fn evict(&mut self, pod: Pod, fx: &mut Effects<Self>) {
        let mut replica = self.replica(pod.lock);
        if replica.current != Some(pod) && !replica.outgoing.remove(&pod) {
            return;
        }
        replica.leaving.insert(pod);
        replica.current.take_if(|current| *current == pod && self.replaces_early());
        self.keep(pod.lock, replica, None, fx);
        fx.send(pod.owner.client, PodMessage::Stop(pod));
    }

    /// Replaces every pod with a new version. A Deployment starts the new pod first. If no node is
    /// waiting, that pod has no job, so only the end of the old one is simulated.
    fn roll_out(&mut self, fx: &mut Effects<Self>) {
        for (lock, mut replica) in self.replicas.0.clone() {
            let Some(old) = replica.current.take() else { continue };
            if self.replaces_early() && self.next_offer(&replica).is_some() {
                replica.outgoing.insert(old);
                self.keep(lock, replica, None, fx);
            } else {
                self.evict(old, fx);
            }
        }
        self.plan_rollout(fx);
    }

    /// Persists a workload. If it has no pod, the first reachable node in the queue gets one. The
    /// previous pod counts as released if its owner is `by`, and otherwise as expired.
    fn keep(
        &mut self,
        lock: LockId,
        mut replica: PodReplica,
        by: Option<Owner>,
        fx: &mut Effects<Self>,
    ) {
        let before = self.current(lock);
        if let Some(next) = self.next_offer(&replica).filter(|_| replica.current.is_none()) {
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
            self.tainted.remove(&pod);
            self.idle.remove(&pod);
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
            Input::Started(incarnation) => self.start(incarnation, fx),
            Input::Message { body: PodMessage::Ready(pod), .. } => self.ready(pod, fx),
            Input::Message { body: PodMessage::Runs(pod), .. } => self.heartbeat(pod, false, fx),
            Input::Message { body: PodMessage::Idle(pod), .. } => self.heartbeat(pod, true, fx),
            Input::Message { body: PodMessage::Connect(pod), .. } => {
                fx.send(pod.owner.client, PodMessage::Acknowledged(pod));
            }
            Input::Message { body: PodMessage::Ended(pod), .. } => {
                self.ended(pod, Some(pod.owner), fx)
            }
            Input::Message { body: PodMessage::Missing(pod), .. } => self.ended(pod, None, fx),
            Input::Message { body: PodMessage::Evict(pod), .. } => self.evict(pod, fx),
            Input::Fired(ControlTimer::Silent(pod)) => self.silent(pod, fx),
            Input::Fired(ControlTimer::Idle(offer)) => _ = self.unreachable.insert(offer),
            Input::Fired(ControlTimer::Rollout) => self.roll_out(fx),
            _ => {}
        }
    }
}
