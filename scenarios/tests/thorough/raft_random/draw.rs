//! Draws a lock service and a scenario: which kinds of faults there are at all (swarm testing, Groce
//! et al. 2012), and what they strike, when, and for how long.

use locklab_contract::application::{LockOrder, Workload};
use locklab_contract::contract::{Fencing, Trigger};
use locklab_contract::id::{ClientId, ServerId};
use locklab_protocols::locks::raft::{Raft, RaftSettings};
use locklab_scenarios::scenario::Scenario;
use locklab_sim::fault::{
    ClockRate, Crash, Cut, DiskLoss, DiskStall, Duplicate, Fault, FaultDuration, FaultSpec, Loss,
    Partition, PartitionShape, Pause, Reorder, Slow, SlowLinks, StrikeTime, Target, Targets,
};
use locklab_sim::network::Delay;
use locklab_sim::rng::SimRng;
use std::time::Duration;

/// The time at which all faults of a drawn scenario end, in milliseconds.
const HEAL_AT: u64 = 14_000;

fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// The lock service and the scenario of a seed.
pub(crate) fn draw(seed: u64) -> (Raft, Scenario) {
    let mut draw = Draw { rng: SimRng::new(seed, &"plan"), servers: 5, clients: 3 };
    draw.servers = *draw.one_of(&[3, 5, 5, 5, 7]);
    draw.clients = draw.rng.between(2, 5) as usize;
    let raft = Raft { servers: draw.servers, settings: draw.settings() };
    let mut scenario = Scenario::new("random")
        .clients(draw.clients)
        .fencing(*draw.one_of(&[Fencing::Writes, Fencing::ReadsAndWrites]))
        .workload(draw.workload())
        .sync_time(millis(*draw.one_of(&[1, 1, 5, 30])))
        .heal_at(millis(HEAL_AT))
        .settle(Duration::from_secs(31))
        .progress_within(Duration::from_secs(30));
    let kinds: Vec<u64> = (0..KINDS).filter(|_| draw.rng.percent(40)).collect();
    let count = draw.rng.between(1, 6);
    scenario.faults = (0..count).filter_map(|_| draw.fault(&kinds)).collect();
    (raft, scenario)
}

/// The number of kinds of faults that are drawn. Those of wall clocks are left out, for the lock
/// service has none, and wiped disks and disks that lie, for they are outside its promises.
const KINDS: u64 = 12;

struct Draw {
    rng: SimRng,
    servers: usize,
    clients: usize,
}

impl Draw {
    fn one_of<'a, T>(&mut self, all: &'a [T]) -> &'a T {
        &all[self.rng.below(all.len() as u64) as usize]
    }

    /// Seldom enough for leases to end in between.
    fn often(&mut self, percent: u32, lease: Duration) -> Option<Duration> {
        let every = lease * 3 / 2 + millis(self.rng.below(4_000));
        self.rng.percent(percent).then_some(every)
    }

    fn settings(&mut self) -> RaftSettings {
        let lease = millis(*self.one_of(&[1_000, 1_000, 2_000, 4_000, 8_000]));
        RaftSettings {
            lease,
            acquire_timeout: millis(*self.one_of(&[0, 1_000, 4_000, 10_000])),
            query_every: millis(*self.one_of(&[20, 100, 1_000])),
            snapshot_every: *self.one_of(&[4, 16, 64, 128]),
            snapshot_chunk: *self.one_of(&[1, 3, 16]),
            append_limit: *self.one_of(&[1, 4, 64]),
            transfer_every: self.often(40, lease),
            reconfigure_every: self.often(40, lease / 2),
            ..RaftSettings::default()
        }
    }

    fn workload(&mut self) -> Workload {
        let locks = self.rng.between(1, 3) as u32;
        let most = self.rng.between(1, 600);
        Workload {
            locks,
            locks_at_once: self.rng.between(1, u64::from(locks)) as u32,
            order: *self.one_of(&[LockOrder::Global, LockOrder::Set]),
            depth: *self.one_of(&[1, 1, 2]),
            think: (millis(10)..=millis(400)).into(),
            hold: (millis(1)..=millis(most)).into(),
            ..Workload::default()
        }
    }

    fn when(&mut self) -> StrikeTime {
        if self.rng.percent(60) {
            return StrikeTime::At(millis(self.rng.between(300, HEAL_AT - 2_000)));
        }
        StrikeTime::Event {
            event: *self.one_of(&[
                Trigger::Acquires,
                Trigger::Granted,
                Trigger::LeaseGranted,
                Trigger::Renewed,
                Trigger::Expired,
                Trigger::Released,
                Trigger::Checked,
            ]),
            nth: self.rng.between(1, 12) as u32,
            at: Targets::default(),
            after: millis(self.rng.below(20)),
        }
    }

    fn lasting(&mut self) -> FaultDuration {
        match self.rng.below(8) {
            0 => FaultDuration::UntilHeal,
            1..4 => FaultDuration::For(millis(self.rng.between(1, 200))),
            _ => FaultDuration::For(millis(self.rng.between(200, 8_000))),
        }
    }

    fn server(&mut self) -> Target {
        match self.rng.below(6) {
            0 | 1 => Target::Leader,
            2 => Target::Minority,
            3 => Target::Majority,
            4 => Target::Servers,
            _ => Target::Server(ServerId::at(self.rng.below(self.servers as u64) as usize)),
        }
    }

    fn client(&mut self) -> Target {
        match self.rng.below(4) {
            0 | 1 => Target::Holder,
            2 => Target::NextWaiter,
            _ => Target::Client(ClientId::at(self.rng.below(self.clients as u64) as usize)),
        }
    }

    fn nodes(&mut self) -> Targets {
        if self.rng.percent(70) { self.server().into() } else { self.client().into() }
    }

    /// One end of a link: anybody, or some.
    fn end(&mut self) -> Targets {
        if self.rng.percent(40) { Targets::default() } else { self.nodes() }
    }

    /// A fault of one of these kinds.
    fn fault(&mut self, kinds: &[u64]) -> Option<Fault> {
        if kinds.is_empty() {
            return None;
        }
        let kind = *self.one_of(kinds);
        let (when, lasting) = (self.when(), self.lasting());
        Some(Fault { when, kind: self.kind(kind, lasting) })
    }

    fn kind(&mut self, kind: u64, lasting: FaultDuration) -> FaultSpec {
        match kind {
            0 => FaultSpec::Pause(Pause { target: self.nodes(), lasting }),
            1 => {
                let step = millis(self.rng.between(1, 60));
                FaultSpec::Slow(Slow { target: self.nodes(), step, lasting })
            }
            2 => FaultSpec::Crash(Crash {
                target: self.nodes(),
                lasting,
                disk: DiskLoss::Kept,
                flush: false,
            }),
            3 => {
                let target = self.server().into();
                FaultSpec::Crash(Crash {
                    target,
                    lasting,
                    disk: DiskLoss::UnsyncedLost,
                    flush: false,
                })
            }
            4 => {
                let (from, to) = (self.nodes(), self.end());
                FaultSpec::Cut(Cut {
                    from,
                    to,
                    one_way: self.rng.percent(40),
                    lasting,
                    reset: None,
                })
            }
            5 => self.partition(lasting),
            6 => {
                let (percent, from, to) = self.share();
                FaultSpec::Loss(Loss { from, to, percent, lasting })
            }
            7 => {
                let (percent, from, to) = self.share();
                FaultSpec::Duplicate(Duplicate { from, to, percent, lasting })
            }
            8 => {
                let by = Delay::Uniform(millis(1), millis(self.rng.between(5, 900)));
                FaultSpec::Delay(SlowLinks { from: self.end(), to: self.end(), by, lasting })
            }
            9 => {
                let by = millis(self.rng.between(5, 1_500));
                let percent = self.rng.between(5, 60) as u32;
                FaultSpec::Reorder(Reorder {
                    from: self.end(),
                    to: self.end(),
                    percent,
                    by,
                    lasting,
                })
            }
            10 => {
                let percent = *self.one_of(&[30, 70, 90, 95, 105, 110, 150, 300]);
                FaultSpec::ClockRate(ClockRate { target: self.nodes(), percent, lasting })
            }
            _ => FaultSpec::DiskStall(DiskStall { target: self.server().into(), lasting }),
        }
    }

    /// A share of the messages in percent, from some to some.
    fn share(&mut self) -> (u32, Targets, Targets) {
        let percent = self.rng.between(5, 60) as u32;
        (percent, self.end(), self.end())
    }

    fn partition(&mut self, lasting: FaultDuration) -> FaultSpec {
        match self.rng.below(3) {
            0 => {
                let shapes = [
                    PartitionShape::Halves,
                    PartitionShape::Bridge,
                    PartitionShape::MajoritiesRing,
                ];
                let shape = Some(*self.one_of(&shapes));
                FaultSpec::Partition(Partition { sides: Vec::new(), shape, lasting })
            }
            1 => self.around_the_leader(lasting),
            _ => self.at_random(lasting),
        }
    }

    /// The leader alone, with a minority or with a majority; the holder with it, with the others,
    /// or with both.
    fn around_the_leader(&mut self, lasting: FaultDuration) -> FaultSpec {
        let (with, without) = *self.one_of(&[
            (Target::Leader, Target::Followers),
            (Target::LeaderMinority, Target::OtherMajority),
            (Target::LeaderMajority, Target::OtherMinority),
        ]);
        let mut sides = vec![Targets::from(with), Targets::from(without)];
        if let Some(side) = sides.get_mut(self.rng.below(3) as usize) {
            side.0.push(Target::Holder);
        }
        FaultSpec::Partition(Partition { sides, shape: None, lasting })
    }

    fn at_random(&mut self, lasting: FaultDuration) -> FaultSpec {
        let mut sides = [vec![], vec![]];
        for server in 0..self.servers {
            sides[usize::from(self.rng.percent(50))].push(Target::Server(ServerId::at(server)));
        }
        for client in 0..self.clients {
            sides[usize::from(self.rng.percent(50))].push(Target::Client(ClientId::at(client)));
        }
        let sides = sides.into_iter().filter(|side| !side.is_empty()).map(Targets).collect();
        FaultSpec::Partition(Partition { sides, shape: None, lasting })
    }
}
