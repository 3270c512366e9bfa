//! The faults that can be aimed at one step of a node.

use super::super::{Draw, millis};
use locklab_contract::id::{NodeId, ServerId};
use locklab_sim::explore::Opening;
use locklab_sim::fault::{
    Crash, Cut, DiskLoss, DiskStall, Duplicate, Fault, FaultDuration, FaultSpec, Loss, Pause,
    ResetEnds, SlowLinks, StrikeTime, Target, Targets,
};
use locklab_sim::network::Delay;
use std::time::Duration;

/// The shortest time after a step. Its effects up to its first sync have been applied by then.
const INSTANT: Duration = Duration::from_nanos(1);

/// A way to disturb a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Strike {
    /// The node crashes and loses what it has not synced.
    Crash,
    /// The node crashes between the step's write and its sync.
    InterruptSync,
    /// The node loses power while it has unsynced writes.
    LoseUnsynced,
    /// The node that sent the input crashes.
    CrashSender,
    /// The node is paused.
    Pause,
    /// The node's disk stalls.
    StallDisk,
    /// The node is cut off from all others.
    Isolate,
    /// The node is cut off from the servers, in one direction or both.
    CutFromServers,
    /// The node loses its messages to and from a random group of servers.
    CutFromSome,
    /// The input is lost.
    DropInput,
    /// The messages that the step sends are lost.
    DropOutput,
    /// The messages that the step sends arrive late, and may also arrive on time.
    DelayOutput,
    /// One direction of the step's link loses its messages, and the other one delays them.
    SplitLink,
    /// The client that has waited longest restarts at once, and sends new requests.
    RestartClient,
    /// All servers crash and lose what they have not synced.
    PowerFailure,
    /// The leader crashes, is paused or is cut off.
    DeposeLeader,
    /// The holder crashes, is paused or is cut off.
    LoseHolder,
    /// The storage crashes and loses what it has not synced.
    CrashStorage,
}

impl Strike {
    /// The strikes that are aimed at a step. The most productive ones are listed twice.
    pub(super) const AIMED: &[Self] = &[
        Self::Crash,
        Self::Crash,
        Self::CrashSender,
        Self::Pause,
        Self::Pause,
        Self::StallDisk,
        Self::Isolate,
        Self::Isolate,
        Self::CutFromServers,
        Self::CutFromServers,
        Self::DropInput,
        Self::DropOutput,
        Self::DelayOutput,
        Self::DelayOutput,
        Self::PowerFailure,
        Self::DeposeLeader,
        Self::LoseHolder,
        Self::CutFromSome,
        Self::CutFromSome,
        Self::SplitLink,
        Self::SplitLink,
        Self::RestartClient,
    ];

    /// The strikes that make a node act on state that it has only stored so far.
    pub(super) const EXPOSING: &[Self] = &[
        Self::PowerFailure,
        Self::PowerFailure,
        Self::DeposeLeader,
        Self::DeposeLeader,
        Self::DeposeLeader,
        Self::LoseHolder,
        Self::LoseHolder,
        Self::Crash,
        Self::CrashStorage,
    ];

    /// Returns false if the strike would have no target.
    pub(super) fn applies(self, opening: Opening, servers: usize) -> bool {
        let others = servers - usize::from(matches!(opening.step.node, NodeId::Server(_)));
        match self {
            Self::DeposeLeader => opening.has_leader,
            Self::CutFromServers => others > 0 && opening.step.node != NodeId::Storage,
            Self::CutFromSome => others > 1 && opening.step.node != NodeId::Storage,
            Self::PowerFailure => servers > 0,
            _ => true,
        }
    }
}

/// The lengths that the faults of a run prefer.
#[derive(Clone, Copy, Default)]
pub(super) enum Lengths {
    #[default]
    Any,
    /// Shorter than most timeouts, so that nodes still remember what was in progress.
    Short,
    /// A large part of a lease, or more.
    Long,
}

/// A step, and the earliest times of faults that are aimed at it.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    pub(super) opening: Opening,
    pub(super) start: Duration,
    /// The start of a fault that only changes the messages which the node sends.
    output: Duration,
}

impl Moment {
    /// For a step that is known in advance.
    pub(super) fn at(opening: Opening) -> Self {
        let start = Duration::from_nanos(opening.step.at.0);
        Self { opening, start, output: start }
    }

    /// For a step that has just been taken.
    pub(super) fn after(opening: Opening) -> Self {
        let now = Duration::from_nanos(opening.step.at.0);
        let output = if opening.is_silent { now } else { now + INSTANT };
        Self { opening, start: now + INSTANT, output }
    }
}

/// A moment, and what else the faults at it depend on.
#[derive(Clone, Copy)]
pub(super) struct Site {
    pub(super) moment: Moment,
    pub(super) servers: usize,
    pub(super) sync_time: Duration,
    /// The duration of the fault, or the delay of a message.
    pub(super) length: Duration,
}

fn target(node: NodeId) -> Target {
    match node {
        NodeId::Server(id) => Target::Server(id),
        NodeId::Client(id) => Target::Client(id),
        NodeId::Storage => Target::Storage,
    }
}

fn crash(target: Target, lasting: FaultDuration) -> FaultSpec {
    Crash { target: target.into(), lasting, disk: DiskLoss::UnsyncedLost, flush: false }.into()
}

fn cut(from: Target, to: Target, one_way: bool, lasting: FaultDuration) -> Cut {
    Cut { from: from.into(), to: to.into(), one_way, reset: None, lasting }
}

impl Draw {
    /// Returns a duration between a few milliseconds and several leases.
    pub(super) fn fault_length(&mut self, lease: Duration) -> Duration {
        self.length(Lengths::Any, lease)
    }

    /// As [`fault_length`](Self::fault_length), and usually of the preferred kind.
    pub(super) fn length(&mut self, lengths: Lengths, lease: Duration) -> Duration {
        let (first, last) = match lengths {
            Lengths::Short if self.rng.percent(80) => (0, 2),
            Lengths::Long if self.rng.percent(80) => (5, 7),
            _ => (0, 7),
        };
        let (least, most) = match self.rng.between(first, last) {
            0 | 1 => (millis(1), millis(50)),
            2 | 3 => (millis(50), millis(700)),
            4 => (millis(700), millis(3_000)),
            5 => (lease / 4, lease),
            6 => (lease * 9 / 10, lease * 12 / 10),
            _ => (lease, lease * 5 / 2),
        };
        millis(self.rng.duration(least, most).as_millis().max(1) as u64)
    }

    /// Returns the faults of a strike.
    pub(super) fn strike(&mut self, strike: Strike, site: Site) -> Vec<Fault> {
        let Site { moment: Moment { opening, start: before, output }, servers, sync_time, length } =
            site;
        let step = opening.step;
        let (node, lasting) = (target(step.node), FaultDuration::For(length));
        // The step's messages leave before or after its sync.
        let sending = sync_time * 2 + INSTANT;
        let later = self.rng.duration(sending, sending + millis(30));
        let after = before + self.one_of(&[INSTANT, sync_time + INSTANT, later]);
        let around = if self.rng.percent(30) { before } else { after };
        let fault = |at, kind| Fault { when: StrikeTime::At(at), kind };
        let (at, kind) = match strike {
            Strike::Crash => (after, self.maybe_clean(crash(node, lasting))),
            Strike::CrashSender => (around, crash(step.from.map_or(node, target), lasting)),
            Strike::Pause => (around, Pause { target: node.into(), lasting }.into()),
            Strike::StallDisk => (before, DiskStall { target: node.into(), lasting }.into()),
            Strike::Isolate => (around, self.maybe_reset(cut(node, Target::All, false, lasting))),
            Strike::CutFromServers => {
                let (from, to) = self.one_of(&[(node, Target::Servers), (Target::Servers, node)]);
                (around, cut(from, to, self.rng.percent(50), lasting).into())
            }
            Strike::CutFromSome => {
                let losses = self.lose_some_servers(node, servers, lasting);
                return losses.into_iter().map(|kind| fault(around, kind)).collect();
            }
            Strike::DropInput => {
                let from = step.from.map_or(Target::All, target);
                (before, self.maybe_reset(cut(from, node, true, lasting)))
            }
            Strike::DropOutput => {
                let to = step.to.filter(|_| self.rng.percent(60)).map_or(Target::All, target);
                let lasting = FaultDuration::For(self.one_of(&[sending, length]));
                (output, Loss { from: node.into(), to: to.into(), percent: 100, lasting }.into())
            }
            Strike::DelayOutput => {
                let to = step.to.filter(|_| self.rng.percent(50)).map_or(Target::All, target);
                let lasting = FaultDuration::For(self.one_of(&[sending, sending, length]));
                let by = Delay::Constant(length);
                let late = SlowLinks { from: node.into(), to: to.into(), by, lasting };
                let copy = Duplicate { from: node.into(), to: to.into(), percent: 100, lasting };
                let copy = self.rng.percent(60).then(|| fault(output, copy.into()));
                return [fault(output, late.into())].into_iter().chain(copy).collect();
            }
            Strike::SplitLink => {
                let peer = step.to.or(step.from).map_or(Target::All, target);
                let by = Delay::Constant(self.rng.duration(length / 8, length / 2).max(INSTANT));
                let ((at, from, to), lost_at) = match self.rng.percent(60) {
                    true => ((output, node, peer), after),
                    false => ((before, peer, node), later + before),
                };
                let late = SlowLinks { from: from.into(), to: to.into(), by, lasting };
                let lost = Loss { from: to.into(), to: from.into(), percent: 100, lasting };
                return vec![fault(at, late.into()), fault(lost_at, lost.into())];
            }
            Strike::InterruptSync => {
                let disk = self.one_of(&[DiskLoss::Kept, DiskLoss::UnsyncedLost]);
                (
                    before + INSTANT,
                    Crash { target: node.into(), lasting, disk, flush: false }.into(),
                )
            }
            Strike::LoseUnsynced => (after, crash(node, lasting)),
            Strike::RestartClient => {
                (after, crash(Target::NextWaiter, FaultDuration::For(millis(1))))
            }
            Strike::PowerFailure => (after, self.maybe_clean(crash(Target::Servers, lasting))),
            Strike::DeposeLeader => (after, self.outage(Target::Leader, Target::Servers, lasting)),
            Strike::LoseHolder => (after, self.outage(Target::Holder, Target::Servers, lasting)),
            Strike::CrashStorage => (after, crash(Target::Storage, lasting)),
        };
        vec![fault(at, kind)]
    }

    /// Returns the faults that separate a node from random servers. Unlike a cut, they spare the late
    /// messages that are in flight.
    fn lose_some_servers(
        &mut self,
        node: Target,
        servers: usize,
        lasting: FaultDuration,
    ) -> Vec<FaultSpec> {
        let all = (0..servers).map(|index| Target::Server(ServerId::at(index)));
        let far = all.filter(|server| *server != node && self.rng.percent(60));
        let (near, far) = (Targets::from(node), Targets(far.collect()));
        if far.0.is_empty() {
            return Vec::new();
        }
        let lose = |(from, to)| Loss { from, to, percent: 100, lasting }.into();
        [(near.clone(), far.clone()), (far, near)].map(lose).into()
    }

    /// Returns a fault that keeps a node from reaching its peers.
    fn outage(&mut self, node: Target, peers: Target, lasting: FaultDuration) -> FaultSpec {
        match self.rng.below(5) {
            0 | 1 => self.maybe_clean(crash(node, lasting)),
            2 => Pause { target: node.into(), lasting }.into(),
            3 => cut(node, peers, false, lasting).into(),
            _ => cut(node, Target::All, false, lasting).into(),
        }
    }

    /// Lets some crashes keep the unsynced writes, as a crash of only the process does.
    fn maybe_clean(&mut self, mut kind: FaultSpec) -> FaultSpec {
        if let FaultSpec::Crash(crash) = &mut kind
            && self.rng.percent(30)
        {
            crash.disk = DiskLoss::Kept;
        }
        kind
    }

    fn maybe_reset(&mut self, cut: Cut) -> FaultSpec {
        let ends = self.one_of(&[ResetEnds::Both, ResetEnds::From, ResetEnds::To]);
        Cut { reset: self.rng.percent(20).then_some(ends), ..cut }.into()
    }
}
