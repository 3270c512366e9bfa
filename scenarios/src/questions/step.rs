//! One fault of a case: what happens, to whom, and when.

use locklab_contract::contract::Trigger;
use locklab_contract::id::{ClientId, ServerId};
use locklab_contract::text::SignedDuration;
use locklab_contract::text::percent::Percent;
use locklab_sim::fault::{
    ClockJump, ClockRate, Crash, Cut, DiskLoss, Fault, FaultDuration, FaultSpec, Pause, SlowLinks,
    StrikeTime, Target, Targets,
};
use locklab_sim::network::Delay;
use std::time::Duration;

/// The client whose jobs the faults are timed by. The other clients are its rivals.
pub(super) const HOLDER: ClientId = ClientId(1);

/// The duration of a link fault that affects only the messages of one moment.
const INSTANT: FaultDuration = FaultDuration::For(Duration::from_millis(1));

/// What a step does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Action {
    Pause,
    /// The process is killed and restarts. Its machine closes its connections.
    Restart,
    /// The machine loses power and restarts.
    Reboot,
    /// The process is killed permanently.
    Exit,
    /// The machine loses power permanently.
    Vanish,
    /// The machine restarts with an empty disk.
    Wipe,
    /// Messages are dropped in both directions.
    Cut,
    /// Messages are dropped in one direction.
    Mute,
    /// The messages of one moment are delayed, so that a retry overtakes them.
    Lag,
    /// Messages are delayed until the first of them arrives.
    Delay,
    /// A wall clock jumps forward.
    Ahead,
    /// A wall clock jumps back.
    Back,
    /// A clock runs fast.
    Fast,
    /// A clock runs slow.
    Slow,
    /// The holder's clock runs slow, and all others fast.
    Drift,
}

/// Nodes, selected by their role at the moment of the fault or by their number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Group {
    Holder,
    Rivals,
    Storage,
    Servers,
    Server(ServerId),
    Leader,
    Followers,
    /// The followers that the leader does not need for a majority.
    Spare,
    /// The leader and the followers that it needs for a majority.
    Quorum,
    /// The server at which the triggering event occurred, such as one that stored a grant.
    Subject,
}

/// An action with its targets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Shape {
    pub(super) action: Action,
    pub(super) nodes: Vec<Group>,
    /// The other ends of the links. After a crash, they miss the messages that were in flight.
    pub(super) peers: Vec<Group>,
}

/// When a step begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Moment {
    /// An event of the holder or of a server, and its occurrence; `None` for the start of the run.
    pub(super) event: Option<(Trigger, u32)>,
    pub(super) after_ms: u64,
}

/// One fault of a case.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Step {
    pub(super) shape: Shape,
    pub(super) moment: Moment,
    /// The error of a clock's rate in parts per million, and otherwise a time in milliseconds.
    pub(super) size: u64,
}

impl Action {
    pub(super) fn is_partition(self) -> bool {
        matches!(self, Self::Cut | Self::Mute)
    }

    pub(super) fn is_on_clock(self) -> bool {
        matches!(self, Self::Ahead | Self::Back) || self.is_rate()
    }

    pub(super) fn is_rate(self) -> bool {
        matches!(self, Self::Fast | Self::Slow | Self::Drift)
    }
}

impl Shape {
    pub(super) fn new(action: Action, nodes: &[Group], peers: &[Group]) -> Self {
        Self { action, nodes: nodes.to_vec(), peers: peers.to_vec() }
    }

    pub(super) fn involves(&self, group: Group) -> bool {
        self.nodes.contains(&group) || self.peers.contains(&group)
    }
}

impl Moment {
    /// This long after the start of the run.
    pub(super) fn at(after_ms: u64) -> Self {
        Self { event: None, after_ms }
    }

    /// The first event of this kind.
    pub(super) fn on(event: Trigger) -> Self {
        Self { event: Some((event, 1)), after_ms: 0 }
    }

    pub(super) fn is_at_server(self) -> bool {
        self.event.is_some_and(|(event, _)| event.is_reported_by_servers())
    }

    fn time(self) -> StrikeTime {
        let after = Duration::from_millis(self.after_ms);
        let Some((event, nth)) = self.event else { return StrikeTime::At(after) };
        let at = if self.is_at_server() { Target::Servers } else { Target::Client(HOLDER) };
        StrikeTime::Event { event, nth, at: at.into(), after }
    }
}

impl Step {
    /// The drift of all clocks throughout a run.
    pub(super) fn drift(ppm: u64) -> Self {
        let shape = Shape::new(Action::Drift, &[Group::Holder], &[Group::Servers, Group::Rivals]);
        Self { shape, moment: Moment::at(0), size: ppm }
    }

    /// The time after which it ends; zero if it lasts for the rest of the run.
    pub(super) fn duration_ms(&self) -> u64 {
        if self.shape.action.is_on_clock() { 0 } else { self.size }
    }

    /// Returns its faults, of which the last is the action itself.
    pub(super) fn faults(&self, rivals: u64) -> Vec<Fault> {
        self.faults_until(rivals, None)
    }

    /// Like [`faults`](Self::faults), in a run that may be healed before it would end.
    pub(super) fn faults_until(&self, rivals: u64, heal_ms: Option<u64>) -> Vec<Fault> {
        let nodes = || targets(&self.shape.nodes, rivals);
        let peers = || targets(&self.shape.peers, rivals);
        let time = Duration::from_millis(self.size);
        let is_cut_short = heal_ms.is_some_and(|heal| self.moment.after_ms + self.size >= heal);
        let limited =
            if is_cut_short { FaultDuration::UntilHeal } else { FaultDuration::For(time) };
        let crash = |lasting, disk| Crash { target: nodes(), lasting, disk, flush: false }.into();
        let cut = |one_way, lasting| {
            FaultSpec::from(Cut { from: nodes(), to: peers(), one_way, reset: None, lasting })
        };
        let delay = |lasting| {
            SlowLinks { from: nodes(), to: peers(), by: Delay::Constant(time), lasting }.into()
        };
        let jump = |back| {
            let by = SignedDuration { back, by: time };
            ClockJump { target: nodes(), by, lasting: FaultDuration::UntilHeal }.into()
        };
        let rate = |target, ppm| {
            let percent = Percent::from_ppm(ppm).to_field();
            ClockRate { target, percent, lasting: FaultDuration::UntilHeal }.into()
        };
        let fast = |target| rate(target, Percent::ALL.ppm() + self.size);
        let slow = || rate(nodes(), Percent::ALL.ppm().saturating_sub(self.size));
        let kind = match self.shape.action {
            Action::Pause => Pause { target: nodes(), lasting: limited }.into(),
            Action::Restart => crash(limited, DiskLoss::Kept),
            Action::Reboot => crash(limited, DiskLoss::UnsyncedLost),
            Action::Exit => crash(FaultDuration::ForEver, DiskLoss::Kept),
            Action::Vanish => crash(FaultDuration::ForEver, DiskLoss::UnsyncedLost),
            Action::Wipe => crash(limited, DiskLoss::Wiped),
            Action::Cut => cut(false, limited),
            Action::Mute => cut(true, limited),
            Action::Lag => delay(INSTANT),
            Action::Delay => delay(limited),
            Action::Ahead => jump(false),
            Action::Back => jump(true),
            Action::Fast => fast(nodes()),
            Action::Slow | Action::Drift => slow(),
        };
        let preceding = match kind {
            _ if self.shape.peers.is_empty() => None,
            FaultSpec::Crash(_) => Some(cut(true, INSTANT)),
            FaultSpec::ClockRate(_) => Some(fast(peers())),
            _ => None,
        };
        preceding
            .into_iter()
            .chain([kind])
            .map(|kind| Fault { when: self.moment.time(), kind })
            .collect()
    }
}

fn targets(groups: &[Group], rivals: u64) -> Targets {
    let rival = |index| Target::Client(ClientId::at(index as usize));
    let of_group = |group: &Group| match *group {
        Group::Holder => vec![Target::Client(HOLDER)],
        Group::Rivals => (1..=rivals).map(rival).collect(),
        Group::Storage => vec![Target::Storage],
        Group::Servers => vec![Target::Servers],
        Group::Server(id) => vec![Target::Server(id)],
        Group::Leader => vec![Target::Leader],
        Group::Followers => vec![Target::Followers],
        Group::Spare => vec![Target::OtherMinority],
        Group::Quorum => vec![Target::LeaderMajority],
        Group::Subject => vec![Target::Subject],
    };
    Targets(groups.iter().flat_map(of_group).collect())
}
