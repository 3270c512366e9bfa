//! A node's kubelet: it runs the pod on request, and reports its status periodically.

use super::{Pod, PodMessage, SingleReplica};
use locklab_core::prelude::*;
use serde::{Deserialize, Serialize};

/// The time without an answer after which something is said again.
pub(super) const REPEAT: Duration = Duration::from_millis(100);

/// The number of heartbeats in the time after which a silent node is given up: a kubelet renews its lease every 10 s, and
/// counts as well for 40 s.
const HEARTBEATS: u32 = 4;

/// The timer of a kubelet: it is time to speak of this pod again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct KubeletTimer(LockId, u64);

/// How far a pod is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum PodPhase {
    /// The node has room for it.
    Ready,
    /// It runs.
    Runs,
    /// It has ended by itself, and its application wants to hear that this is known.
    Done,
    /// It has ended because it was told to.
    Stopped,
}

/// A node with its kubelet.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Kubelet {
    settings: SingleReplica,
    me: Owner,
    serial: u64,
    pods: BTreeMap<LockId, (Pod, PodPhase)>,
}

impl Kubelet {
    pub(super) fn new(settings: SingleReplica, id: ClientId) -> Self {
        Self { settings, me: Owner::first(id), serial: 0, pods: BTreeMap::new() }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        match self.pods.get(&lock) {
            None | Some((_, PodPhase::Stopped)) => self.offer(lock, fx),
            Some(_) => fx.notify(LockEvent::Refused { lock, definite: true }),
        }
    }

    /// Says that there is room for a new pod.
    fn offer(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.serial += 1;
        let pod = Pod { owner: self.me, serial: self.serial, lock };
        self.go_on(pod, PodPhase::Ready, fx);
    }

    fn release(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        match self.pods.get(&lock).copied() {
            Some((pod, PodPhase::Runs)) => self.go_on(pod, PodPhase::Done, fx),
            _ => fx.notify(LockEvent::Released { lock, outcome: Completion::Failed }),
        }
    }

    fn go_on(&mut self, pod: Pod, phase: PodPhase, fx: &mut Effects<Self>) {
        self.pods.insert(pod.lock, (pod, phase));
        self.say(pod, phase, fx);
    }

    /// Says how far a pod is, and again later.
    fn say(&self, pod: Pod, phase: PodPhase, fx: &mut Effects<Self>) {
        let (message, again) = match phase {
            PodPhase::Ready => (PodMessage::Ready(pod), REPEAT),
            PodPhase::Runs => (PodMessage::Runs(pod), self.settings.lease / HEARTBEATS),
            PodPhase::Done | PodPhase::Stopped => (PodMessage::Ended(pod), REPEAT),
        };
        fx.send(ServerId(1), message);
        fx.arm(KubeletTimer(pod.lock, pod.serial), Clock::Monotonic, again);
    }

    /// Handles what it is told of a pod. One of a former life, or of a former wish, is not there any more.
    fn told(&mut self, message: PodMessage, fx: &mut Effects<Self>) {
        let (PodMessage::Run(pod) | PodMessage::Stop(pod) | PodMessage::Gone(pod)) = message else {
            return;
        };
        let lock = pod.lock;
        let known = self.pods.get(&lock).filter(|(known, _)| *known == pod);
        match (message, known.map(|(_, phase)| *phase)) {
            (PodMessage::Run(_), Some(PodPhase::Ready)) => {
                self.go_on(pod, PodPhase::Runs, fx);
                fx.notify(LockEvent::Granted { lock, token: None });
            }
            (PodMessage::Stop(_), Some(PodPhase::Runs)) => {
                self.go_on(pod, PodPhase::Stopped, fx);
                fx.notify(LockEvent::Lost { lock });
            }
            // It was given up before it ran; the application still waits for one.
            (PodMessage::Stop(_), Some(PodPhase::Ready)) => {
                fx.disarm(KubeletTimer(lock, pod.serial));
                self.offer(lock, fx);
            }
            (PodMessage::Gone(_), Some(phase @ (PodPhase::Done | PodPhase::Stopped))) => {
                self.pods.remove(&lock);
                fx.disarm(KubeletTimer(lock, pod.serial));
                if phase == PodPhase::Done {
                    fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
                }
            }
            (PodMessage::Run(_) | PodMessage::Stop(_), None) => {
                fx.send(ServerId(1), PodMessage::Ended(pod));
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
            Input::Message { body, .. } => self.told(body, fx),
            Input::Fired(KubeletTimer(lock, serial)) => {
                let known = self.pods.get(&lock).copied();
                if let Some((pod, phase)) = known.filter(|(pod, _)| pod.serial == serial) {
                    self.say(pod, phase, fx);
                }
            }
            _ => {}
        }
    }

    /// There are no sessions; but anybody can evict a pod.
    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, PodMessage)> {
        let running = self.pods.values().filter(|(_, phase)| *phase == PodPhase::Runs);
        match act {
            OperatorAct::EndSession => Vec::new(),
            OperatorAct::DeleteLocks => {
                running.map(|(pod, _)| (ServerId(1).into(), PodMessage::Evict(*pod))).collect()
            }
        }
    }
}
