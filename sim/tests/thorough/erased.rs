//! A type-erased lock must produce the same hash, verdicts, metrics and trace as the typed lock,
//! even when servers crash or lose writes and when faults target the leader.

use locklab_protocols::locks;
use locklab_sim::fault::{
    Crash, DiskLoss, Fault, FaultDuration, FaultSpec, Loss, Pause, StrikeTime, Target, Targets,
};
use locklab_sim::{Plan, Recording, Simulator};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// Returns a plan in which messages are lost, the leader crashes with its disk intact, all servers
/// lose their unsynced writes, the holder pauses, and the clients crash.
fn plan() -> Plan {
    let lasting = FaultDuration::For(SECOND);
    let at = |seconds: u32, kind| Fault { when: StrikeTime::At(seconds * SECOND), kind };
    let crash = |target: Target, disk| {
        FaultSpec::Crash(Crash { target: target.into(), lasting, disk, flush: false })
    };
    let all = Targets::default;
    let faults = vec![
        at(
            1,
            FaultSpec::Loss(Loss {
                from: all(),
                to: all(),
                percent: 5,
                lasting: FaultDuration::UntilHeal,
            }),
        ),
        at(2, crash(Target::Leader, DiskLoss::Kept)),
        at(4, crash(Target::Servers, DiskLoss::UnsyncedLost)),
        at(
            6,
            FaultSpec::Pause(Pause {
                target: Target::Holder.into(),
                lasting: FaultDuration::For(9 * SECOND),
            }),
        ),
        at(7, crash(Target::Clients, DiskLoss::Kept)),
    ];
    Plan { faults, ..Plan::default() }
}

#[test]
fn an_erased_lock_runs_as_the_typed_one() {
    let (builtin, plan) = (locks::descriptions(), plan());
    assert!(builtin.iter().any(|lock| lock.name == "raft"));
    for lock in &builtin {
        let build = lock.build.expect("it has a family");
        let usual = build(lock, &Default::default(), None).expect("the usual settings are right");
        let typed = Simulator::of_builder(locks::system_builder(&usual).expect("it is built in"));
        for seed in 1..=3 {
            let typed = typed.run(&plan, seed, Recording::Everything);
            let outcome = Simulator::of_erased(&usual).run(&plan, seed, Recording::Everything);
            assert!(typed == outcome, "{usual:?}, seed {seed}: {}", typed.hash);
        }
    }
}
