//! A node's kubelet: it runs the pod on request, and reports its status periodically.
//!
//! The pod outlives its jobs, and starts the next one without the control plane. It ends only when
//! the control plane stops it, or moves it to a node that is waiting for it.

use super::{Pod, PodMessage, SingleReplica};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The interval at which an unanswered message is resent.
pub(super) const REPEAT: Duration = Duration::from_millis(100);

/// The interval at which a kubelet renews its node's lease.
const HEARTBEAT: Duration = Duration::from_secs(10);

/// The minimum number of heartbeats per `lease`, as with the default grace period of 40 s.
const HEARTBEATS: u32 = 4;

/// How often the end of a job is resent before the control plane counts as unreachable.
const MAX_RETRIES: u8 = 10;

/// The timer of a kubelet: the next message about this pod is due.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct KubeletTimer(LockId, u64);

/// The state of a pod on its node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum PodPhase {
    /// The node has room for it.
    Ready,
    /// It runs a job.
    Runs,
    /// It has finished a job, and briefly waits to learn whether it moves to another node.
    Done,
    /// It has ended.
    Stopped,
    /// It runs, but has no job.
    Idle,
}

/// The state of the connection to the control plane.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Link {
    Up,
    /// The last heartbeat has no response yet.
    Unanswered,
    /// No heartbeat is sent until a new connection is established.
    Down,
}

/// A pod on this node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct LocalPod {
    pod: Pod,
    phase: PodPhase,
    link: Link,
    /// How often the end of the last job was resent.
    retries: u8,
    /// True if the next job is waiting for [`PodPhase::Done`] to end.
    has_next_job: bool,
    /// True if it moves when its job has finished.
    must_move: bool,
}

/// A node with its kubelet.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Kubelet {
    heartbeat_every: Duration,
    me: Owner,
    serial: u64,
    pods: BTreeMap<LockId, LocalPod>,
}

type Fx = Effects<Kubelet>;

impl Kubelet {
    pub(super) fn new(settings: SingleReplica, id: ClientId) -> Self {
        let heartbeat_every = HEARTBEAT.min(settings.lease / HEARTBEATS);
        Self { heartbeat_every, me: Owner::first(id), serial: 0, pods: BTreeMap::new() }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(local) = self.pods.get_mut(&lock) else { return self.offer(lock, fx) };
        match local.phase {
            PodPhase::Stopped => self.offer(lock, fx),
            PodPhase::Idle => self.start_job(self.pods[&lock], fx),
            PodPhase::Done if !local.has_next_job => local.has_next_job = true,
            PodPhase::Ready | PodPhase::Runs | PodPhase::Done => {
                fx.notify(LockEvent::Refused { lock, definite: true });
            }
        }
    }

    fn release(&mut self, lock: LockId, fx: &mut Fx) {
        let running = self.pods.get(&lock).copied().filter(|local| local.phase == PodPhase::Runs);
        let Some(local) = running else {
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
        };
        let phase = match local.link {
            _ if local.must_move => PodPhase::Stopped,
            Link::Down => PodPhase::Idle,
            Link::Up | Link::Unanswered => PodPhase::Done,
        };
        self.report(LocalPod { phase, ..local }, fx);
        fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
    }

    /// Reports that there is room for a new pod.
    fn offer(&mut self, lock: LockId, fx: &mut Fx) {
        self.serial += 1;
        let pod = Pod { owner: self.me, serial: self.serial, lock };
        let (phase, link) = (PodPhase::Ready, Link::Up);
        let local =
            LocalPod { pod, phase, link, retries: 0, has_next_job: false, must_move: false };
        self.report(local, fx);
    }

    fn start_job(&mut self, local: LocalPod, fx: &mut Fx) {
        self.report(LocalPod { phase: PodPhase::Runs, has_next_job: false, ..local }, fx);
        fx.notify(LockEvent::Granted { lock: local.pod.lock, token: None });
    }

    /// Keeps the pod on this node after a job.
    fn stay(&mut self, local: LocalPod, link: Link, fx: &mut Fx) {
        let local = LocalPod { phase: PodPhase::Idle, link, retries: 0, ..local };
        match link {
            _ if local.has_next_job => self.start_job(local, fx),
            Link::Down => self.report(local, fx),
            Link::Up | Link::Unanswered => self.store(local, self.heartbeat_every, fx),
        }
    }

    /// Ends a pod. If a job is waiting, the node asks for a new one.
    fn stop(&mut self, local: LocalPod, fx: &mut Fx) {
        let Pod { lock, serial, .. } = local.pod;
        if local.has_next_job || local.phase == PodPhase::Ready {
            fx.disarm(KubeletTimer(lock, serial));
            return self.offer(lock, fx);
        }
        self.report(LocalPod { phase: PodPhase::Stopped, ..local }, fx);
        if local.phase == PodPhase::Runs {
            fx.notify(LockEvent::Lost { lock });
        }
    }

    /// Stores the state of a pod and sends it to the control plane.
    fn report(&mut self, mut local: LocalPod, fx: &mut Fx) {
        let (pod, heartbeat) = (local.pod, self.heartbeat_every);
        let (message, next) = match (local.phase, local.link) {
            (PodPhase::Ready, _) => (PodMessage::Ready(pod), REPEAT),
            (PodPhase::Stopped, _) => (PodMessage::Ended(pod), REPEAT),
            (PodPhase::Done, _) => (PodMessage::Idle(pod), REPEAT.min(heartbeat)),
            (_, Link::Down) => (PodMessage::Connect(pod), REPEAT.min(heartbeat)),
            (PodPhase::Runs, _) => (PodMessage::Runs(pod), heartbeat),
            (PodPhase::Idle, _) => (PodMessage::Idle(pod), heartbeat),
        };
        if matches!(message, PodMessage::Runs(_) | PodMessage::Idle(_)) {
            local.link = Link::Unanswered;
        }
        fx.send(ServerId(1), message);
        self.store(local, next, fx);
    }

    fn store(&mut self, local: LocalPod, next_report: Duration, fx: &mut Fx) {
        let Pod { lock, serial, .. } = local.pod;
        self.pods.insert(lock, local);
        fx.arm(KubeletTimer(lock, serial), Clock::Monotonic, next_report);
    }

    fn timer_fired(&mut self, mut local: LocalPod, fx: &mut Fx) {
        match local.phase {
            PodPhase::Done if local.retries == MAX_RETRIES => {
                return self.stay(local, Link::Down, fx);
            }
            PodPhase::Done => local.retries += 1,
            PodPhase::Runs | PodPhase::Idle if local.link != Link::Up => local.link = Link::Down,
            _ => {}
        }
        self.report(local, fx);
    }

    /// Records a response to a heartbeat. After an outage, the next heartbeat is sent at once.
    fn connected(&mut self, local: LocalPod, fx: &mut Fx) {
        let up = LocalPod { link: Link::Up, ..local };
        if local.link == Link::Down {
            self.report(up, fx);
        } else {
            self.pods.insert(up.pod.lock, up);
        }
    }

    /// Handles a message about a pod. An unknown pod is from before a restart, or was replaced.
    fn receive(&mut self, message: PodMessage, fx: &mut Fx) {
        use PodMessage::{Acknowledged, Gone, Keep, Move, Run, Stop};
        let (Run(pod) | Stop(pod) | Gone(pod) | Acknowledged(pod) | Keep(pod) | Move(pod)) =
            message
        else {
            return;
        };
        let lock = pod.lock;
        let known = self.pods.get(&lock).filter(|local| local.pod == pod);
        let Some(local) = known.copied() else {
            if !matches!(message, Gone(_)) {
                let report =
                    if pod.owner == self.me { PodMessage::Ended } else { PodMessage::Missing };
                fx.send(ServerId(1), report(pod));
            }
            return;
        };
        match (message, local.phase) {
            (Gone(_), PodPhase::Stopped) => {
                self.pods.remove(&lock);
                fx.disarm(KubeletTimer(lock, pod.serial));
            }
            (_, PodPhase::Stopped) => {}
            (Run(_), PodPhase::Ready) => self.start_job(local, fx),
            (Stop(_), _) | (Move(_), PodPhase::Done | PodPhase::Idle) => self.stop(local, fx),
            (Move(_), PodPhase::Runs) => self.connected(LocalPod { must_move: true, ..local }, fx),
            (Keep(_), PodPhase::Done) => self.stay(local, Link::Up, fx),
            (Keep(_) | Acknowledged(_), PodPhase::Runs | PodPhase::Idle) => {
                self.connected(local, fx);
            }
            _ => {}
        }
    }
}

impl Node for Kubelet {
    type Message = PodMessage;
    type Timer = KubeletTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.me.incarnation = incarnation,
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { body, .. } => self.receive(body, fx),
            Input::Fired(KubeletTimer(lock, serial)) => {
                let known = self.pods.get(&lock).copied();
                if let Some(local) = known.filter(|local| local.pod.serial == serial) {
                    self.timer_fired(local, fx);
                }
            }
            _ => {}
        }
    }

    /// There are no sessions, but an operator can evict a pod.
    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, PodMessage)> {
        let pods = self.pods.values().filter(|_| act == OperatorAct::DeleteLocks);
        let running = pods.filter(|it| !matches!(it.phase, PodPhase::Ready | PodPhase::Stopped));
        running.map(|local| (ServerId(1).into(), PodMessage::Evict(local.pod))).collect()
    }
}
