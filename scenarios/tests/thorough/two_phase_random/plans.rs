//! Random plans, over the whole vocabulary but for disks that forget what they synced, and for
//! wall clocks that are set wrong: nobody in this family looks at one, so that cannot bite.

use locklab_contract::application::{LockOrder, Workload};
use locklab_contract::contract::{Fencing, Trigger};
use locklab_contract::id::{ClientId, ServerId};
use locklab_protocols::locks::two_phase::{ConflictPolicy, Placement, TwoPhase, TwoPhaseSettings};
use locklab_scenarios::scenario::Scenario;
use locklab_sim::fault::{
    ClockRate, Crash, Cut, DiskLoss, DiskStall, Duplicate, Fault, FaultDuration, FaultSpec, Loss,
    Partition, PartitionShape, Pause, Reorder, Slow, SlowLinks, StrikeTime, Target, Targets,
};
use locklab_sim::network::Delay;
use locklab_sim::rng::SimRng;
use std::time::Duration;

const POLICIES: [ConflictPolicy; 4] = [
    ConflictPolicy::Refuse,
    ConflictPolicy::WaitDie,
    ConflictPolicy::WoundWait,
    ConflictPolicy::Wait,
];

/// The time at which all faults end.
const HEAL: Duration = Duration::from_secs(12);

/// The lock and the scenario of a seed.
pub(crate) fn draw(seed: u64) -> (TwoPhase, Scenario) {
    let mut rng = SimRng::new(seed, &"plan");
    let lock = lock(&mut rng);
    let mut scenario = Scenario::new("random");
    scenario.clients = rng.between(2, 5) as usize;
    scenario.fencing = *pick(&mut rng, &[Fencing::Writes, Fencing::ReadsAndWrites]);
    scenario.heal_at = HEAL;
    scenario.settle = Duration::from_secs(40);
    scenario.workload = workload(&mut rng);
    if rng.percent(30) {
        scenario.network.loss_percent = rng.between(0, 3) as u32;
        scenario.network.duplicate_percent = rng.between(0, 20) as u32;
    }
    // Swarm testing: half of the kinds are switched off.
    let kinds: Vec<u64> = (0..13).filter(|_| rng.percent(50)).collect();
    if !kinds.is_empty() {
        for _ in 0..rng.between(1, 5) {
            let kind = *pick(&mut rng, &kinds);
            scenario.faults.push(fault(&mut rng, kind, &lock, scenario.clients));
        }
    }
    (lock, scenario)
}

fn lock(rng: &mut SimRng) -> TwoPhase {
    let conflict = *pick(rng, &POLICIES);
    let lease = *pick(rng, &[Some(10), Some(6), Some(4), None]);
    let placement = *pick(rng, &[Placement::Everywhere, Placement::Spread]);
    let settings = TwoPhaseSettings {
        coordinators: *pick(rng, &[1, 1, 2, 3]),
        participants: rng.between(1, 4) as usize,
        lease: lease.map(Duration::from_secs),
        placement,
        ..TwoPhase::with(conflict).settings
    };
    TwoPhase { settings }
}

fn workload(rng: &mut SimRng) -> Workload {
    let locks = rng.between(1, 4) as u32;
    Workload {
        locks,
        locks_at_once: rng.between(1, u64::from(locks)) as u32,
        order: *pick(rng, &[LockOrder::Set, LockOrder::Set, LockOrder::Global, LockOrder::Own]),
        think: (millis(20)..=millis(300)).into(),
        hold: (millis(20)..=millis(300)).into(),
        ..Workload::default()
    }
}

fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn pick<'a, T>(rng: &mut SimRng, from: &'a [T]) -> &'a T {
    &from[rng.below(from.len() as u64) as usize]
}

fn when(rng: &mut SimRng) -> StrikeTime {
    if rng.percent(40) {
        return StrikeTime::At(millis(rng.between(0, 9_000)));
    }
    let event = *pick(rng, &Trigger::ALL);
    let nth = rng.between(1, 9) as u32;
    let after = if rng.percent(50) { millis(0) } else { millis(rng.between(1, 20)) };
    StrikeTime::Event { event, nth, at: Targets::default(), after }
}

/// A server or a client, by number or by role.
fn node(rng: &mut SimRng, lock: &TwoPhase, clients: usize) -> Target {
    let servers = (lock.settings.coordinators + lock.settings.participants) as u64;
    match rng.below(10) {
        0 => Target::Holder,
        1 => Target::NextWaiter,
        2 => Target::Servers,
        3 => Target::Client(ClientId(rng.between(1, clients as u64) as u32)),
        4 | 5 => Target::Leader,
        6 => Target::Storage,
        _ => Target::Server(ServerId(rng.between(1, servers) as u32)),
    }
}

fn lasting(rng: &mut SimRng) -> FaultDuration {
    let longest = *pick(rng, &[50, 500, 2_000, 3_000]);
    FaultDuration::For(millis(rng.between(10, longest)))
}

fn fault(rng: &mut SimRng, kind: u64, lock: &TwoPhase, clients: usize) -> Fault {
    let when = when(rng);
    let mut target = Targets::from(node(rng, lock, clients));
    if matches!(when, StrikeTime::Event { .. }) && rng.percent(50) {
        target = Targets::from(Target::Subject);
    }
    let (from, to) = (target.clone(), Targets::from(node(rng, lock, clients)));
    let lasting = lasting(rng);
    let percent = rng.between(5, 60) as u32;
    let by = millis(rng.between(5, 1_500));
    let kind = match kind {
        0 => FaultSpec::Pause(Pause { target, lasting }),
        1 => FaultSpec::Slow(Slow { target, step: millis(rng.between(1, 60)), lasting }),
        2 | 3 => {
            let disk = *pick(rng, &[DiskLoss::Kept, DiskLoss::UnsyncedLost]);
            // While the storage is gone, whoever holds a lock goes on holding it.
            let may_stay_down = !matches!(target.0[..], [Target::Storage | Target::Subject]);
            let for_ever = may_stay_down && rng.percent(10);
            let lasting = if for_ever { FaultDuration::ForEver } else { lasting };
            FaultSpec::Crash(Crash { target, lasting, disk, flush: false })
        }
        4 => FaultSpec::Cut(Cut { from, to, one_way: rng.percent(50), lasting, reset: None }),
        5 => {
            let shape = *pick(
                rng,
                &[PartitionShape::Halves, PartitionShape::Bridge, PartitionShape::MajoritiesRing],
            );
            let (sides, shape) = match rng.percent(50) {
                true => (Vec::new(), Some(shape)),
                false => (vec![from, to], None),
            };
            FaultSpec::Partition(Partition { sides, shape, lasting })
        }
        6 => FaultSpec::Loss(Loss { from: Targets::default(), to, percent, lasting }),
        7 => FaultSpec::Duplicate(Duplicate { from, to: Targets::default(), percent, lasting }),
        8 => FaultSpec::Delay(SlowLinks { from, to, by: Delay::Uniform(millis(1), by), lasting }),
        9 => FaultSpec::Reorder(Reorder {
            from: Targets::default(),
            to: Targets::default(),
            percent,
            by,
            lasting,
        }),
        10 | 11 => {
            let percent = rng.between(85, 115) as u32;
            FaultSpec::ClockRate(ClockRate { target, percent, lasting })
        }
        _ => FaultSpec::DiskStall(DiskStall { target, lasting }),
    };
    Fault { when, kind }
}
