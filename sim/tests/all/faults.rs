//! Every kind of simulated fault takes effect on a built-in lock, has its effects counted, and
//! ends. A fault without any effect makes its run `not-exercised`.

use locklab_contract::contract::{Event, Guarantee, HostEvent, Trigger, WorkEvent};
use locklab_contract::id::{ClientId, NodeId, ServerId};
use locklab_contract::text::SignedDuration;
use locklab_core::spec::Verdict;
use locklab_protocols::locks::raft::Raft;
use locklab_protocols::locks::ttl::Ttl;
use locklab_sim::fault::{
    ClockFreeze, ClockJump, ClockRate, ClockStrobe, Crash, Cut, DeleteLock, DiskLie, DiskLoss,
    DiskStall, Duplicate, EndSession, Fault, FaultDuration, FaultSpec, Loss, Partition,
    PartitionShape, Pause, RenewalLoss, Reorder, Slow, SlowLinks, StrikeTime, Target, Targets,
};
use locklab_sim::network::Delay;
use locklab_sim::outcome::{Fate, RunOutcome, TraceEvent};
use locklab_sim::{Plan, Recording, run};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

fn fault(kind: FaultSpec) -> Fault {
    Fault { when: StrikeTime::At(2 * SECOND), kind }
}

fn run_with(faults: Vec<Fault>) -> RunOutcome {
    let plan = Plan { faults, ..Plan::default() };
    run(&Ttl::default(), &plan, 3, Recording::Everything)
}

fn server() -> Targets {
    Target::Server(ServerId(1)).into()
}

fn pause(target: Targets) -> FaultSpec {
    FaultSpec::Pause(Pause { target, lasting: FaultDuration::For(5 * SECOND) })
}

#[test]
fn a_write_that_a_crash_interrupts_is_reported_only_if_it_survives() {
    for disk in [DiskLoss::Kept, DiskLoss::UnsyncedLost] {
        let (target, lasting) = (Targets::from(Target::Storage), FaultDuration::For(SECOND));
        let before_write = |after| StrikeTime::Event {
            event: Trigger::Checked,
            nth: 1,
            at: Target::Clients.into(),
            after,
        };
        let stall = DiskStall { target: target.clone(), lasting };
        let crash = Crash { target, lasting, disk, flush: false };
        let outcome = run_with(vec![
            Fault { when: before_write(Duration::ZERO), kind: stall.into() },
            Fault { when: before_write(SECOND / 2), kind: crash.into() },
        ]);
        assert_eq!(outcome.verdicts[&Guarantee::NoLostUpdate], Verdict::Held, "{disk:?}");
    }
}

/// Returns one fault of each simulated kind: those that affect a single-server lock, and those that
/// affect only some locks.
fn one_of_each() -> Vec<FaultSpec> {
    let lasting = FaultDuration::For(5 * SECOND);
    let all = Targets::default;
    let forward = SignedDuration { back: false, by: 3 * SECOND };
    vec![
        pause(Target::Clients.into()),
        FaultSpec::Slow(Slow { target: server(), step: Duration::from_millis(20), lasting }),
        FaultSpec::Crash(Crash { target: server(), lasting, disk: DiskLoss::Kept, flush: false }),
        FaultSpec::Cut(Cut {
            from: Target::Clients.into(),
            to: server(),
            one_way: false,
            lasting,
            reset: None,
        }),
        FaultSpec::Partition(Partition {
            sides: vec![Target::Client(ClientId(1)).into(), server()],
            shape: None,
            lasting,
        }),
        FaultSpec::Loss(Loss { from: all(), to: all(), percent: 30, lasting }),
        FaultSpec::Duplicate(Duplicate { from: all(), to: all(), percent: 30, lasting }),
        FaultSpec::Delay(SlowLinks {
            from: all(),
            to: all(),
            by: Delay::Constant(Duration::from_millis(100)),
            lasting,
        }),
        FaultSpec::Reorder(Reorder {
            from: all(),
            to: all(),
            percent: 30,
            by: Duration::from_millis(100),
            lasting,
        }),
        FaultSpec::ClockJump(ClockJump { target: server(), by: forward, lasting }),
        FaultSpec::ClockRate(ClockRate { target: server(), percent: 150, lasting }),
        FaultSpec::ClockStrobe(ClockStrobe {
            target: server(),
            by: forward,
            every: SECOND,
            lasting,
        }),
        FaultSpec::ClockFreeze(ClockFreeze { target: server(), lasting }),
        FaultSpec::DiskStall(DiskStall { target: server(), lasting }),
        FaultSpec::DiskLie(DiskLie { target: server(), lasting }),
        FaultSpec::EndSession(EndSession { target: Target::Clients.into(), lasting }),
        FaultSpec::DeleteLock(DeleteLock { target: Target::Clients.into(), lasting }),
        FaultSpec::RenewalLoss(RenewalLoss { from: all(), to: all(), lasting }),
    ]
}

fn play_raft(faults: Vec<Fault>) -> RunOutcome {
    run(&Raft::default(), &Plan { faults, ..Plan::default() }, 3, Recording::Everything)
}

#[test]
fn every_fault_kind_takes_effect_and_ends() {
    let kinds = one_of_each();
    let names: Vec<&str> = kinds.iter().map(FaultSpec::name).collect();
    // State machines have no futures to drop; the tests of the async host cover `cancel`.
    let simulated: Vec<&str> =
        FaultSpec::NAMES.into_iter().filter(|name| *name != "cancel").collect();
    assert_eq!(names, simulated, "one of each kind, in the order of the vocabulary");
    for kind in kinds {
        let name = kind.name();
        let outcome = match FaultSpec::named(name).is_some_and(|info| info.few_feel_it) {
            false => run_with(vec![fault(kind)]),
            true => play_raft(vec![fault(kind)]),
        };
        assert!(outcome.hits[0].count > 0, "{name} never bit");
        let ends = outcome.trace.iter().filter_map(|traced| match traced.what {
            TraceEvent::FaultEnds { fault: 0 } => Some(traced.at.0 / 1_000_000),
            _ => None,
        });
        assert_eq!(ends.collect::<Vec<_>>(), [7000], "{name} ends after five seconds");
        let progress = &outcome.verdicts[&Guarantee::Progress];
        assert_eq!(*progress, Verdict::Held, "{name} is over and everybody goes on");
    }
}

#[test]
fn a_fault_without_effect_makes_the_run_not_exercised() {
    let calm = run_with(Vec::new());
    assert_eq!(calm.verdicts[&Guarantee::MutualExclusion], Verdict::Held);
    let target = Target::Server(ServerId(5)).into();
    let outcome = run_with(vec![fault(pause(target))]);
    assert_eq!(outcome.hits[0].count, 0);
    assert!(outcome.verdicts.values().all(|verdict| *verdict != Verdict::Held));
    // A single server cannot be partitioned into halves.
    let halves = Partition {
        sides: Vec::new(),
        shape: Some(PartitionShape::Halves),
        lasting: FaultDuration::UntilHeal,
    };
    let outcome = run_with(vec![fault(FaultSpec::Partition(halves))]);
    assert!(outcome.verdicts.values().all(|verdict| *verdict != Verdict::Held));
}

#[test]
fn a_cut_drops_messages_in_flight() {
    // Every message takes a second, so the cut starts while some are in flight.
    let lasting = FaultDuration::For(SECOND);
    let cut =
        Cut { from: Target::Clients.into(), to: server(), one_way: true, lasting, reset: None };
    let mut plan = Plan { faults: vec![fault(FaultSpec::Cut(cut))], ..Plan::default() };
    plan.network.delay = Delay::Constant(SECOND);
    let outcome = run(&Ttl::default(), &plan, 3, Recording::Everything);
    let moment = |millis: u64| millis * 1_000_000;
    let mut on_their_way = 0;
    for traced in &outcome.trace {
        match &traced.what {
            TraceEvent::Sent { from: NodeId::Client(_), to: NodeId::Server(_), fate, .. } => {
                let Fate::Arrives(at) = fate else { continue };
                if traced.at.0 < moment(2000) && at.0 > moment(2000) {
                    on_their_way += 1;
                }
            }
            TraceEvent::Delivered {
                from: NodeId::Client(_), to: NodeId::Server(_), sent, ..
            } => {
                let crossed = sent.0 < moment(2000) && traced.at.0 > moment(2000);
                assert!(!crossed, "a message crossed the cut at {}", traced.at);
            }
            _ => {}
        }
    }
    assert!(on_their_way > 0, "nothing was in flight when the cut fell");
    assert!(outcome.hits[0].count >= on_their_way);
}

#[test]
fn a_slow_step_completes_when_its_fault_ends() {
    let step = Duration::from_secs(3600);
    let slow = Slow { target: server(), step, lasting: FaultDuration::For(5 * SECOND) };
    let outcome = run_with(vec![fault(FaultSpec::Slow(slow))]);
    let answers = outcome.trace.iter().filter_map(|traced| match traced.what {
        TraceEvent::Sent { from: NodeId::Server(_), .. } => Some(traced.at.0 / 1_000_000),
        _ => None,
    });
    // The fault ends at 7 s, and then the server syncs for a millisecond.
    assert_eq!(answers.filter(|at| *at >= 2000).min(), Some(7001), "the next answer of the server");
}

#[test]
fn duty_5_a_pause_can_fall_between_the_check_and_the_write() {
    let when = StrikeTime::Event {
        event: Trigger::Checked,
        nth: 1,
        at: Targets::default(),
        after: Duration::ZERO,
    };
    let kind = FaultSpec::Pause(Pause {
        target: Target::Subject.into(),
        lasting: FaultDuration::For(SECOND),
    });
    let outcome = run_with(vec![Fault { when, kind }]);
    let checked = outcome.trace.iter().find_map(|traced| match &traced.what {
        TraceEvent::Seen(seen) => match seen.event {
            Event::Work(WorkEvent::Checked { .. }) => Some((traced.at, seen.node)),
            _ => None,
        },
        _ => None,
    });
    let (at, client) = checked.expect("somebody checked");
    let write = outcome.trace.iter().find_map(|traced| match &traced.what {
        TraceEvent::Sent { from, to: NodeId::Storage, message, .. }
            if *from == client && message.contains("Write") =>
        {
            Some(traced.at)
        }
        _ => None,
    });
    assert_eq!(write.expect("it wrote").since(at), SECOND, "the pause lay between the two");
}

#[test]
fn crashes_that_overlap_keep_a_node_down_until_the_last_one_ends() {
    let crash = |lasting| {
        FaultSpec::Crash(Crash { target: server(), lasting, disk: DiskLoss::Kept, flush: false })
    };
    let first = fault(crash(FaultDuration::For(2 * SECOND)));
    let second =
        Fault { when: StrikeTime::At(3 * SECOND), kind: crash(FaultDuration::For(4 * SECOND)) };
    let outcome = run_with(vec![first, second]);
    let starts = outcome.trace.iter().filter_map(|traced| match &traced.what {
        TraceEvent::Seen(seen) if seen.node == NodeId::Server(ServerId(1)) => {
            matches!(seen.event, Event::Host(HostEvent::Started(_)))
                .then_some(traced.at.0 / 1_000_000)
        }
        _ => None,
    });
    assert_eq!(starts.collect::<Vec<_>>(), [0, 7000]);
}

#[test]
fn removing_a_fault_leaves_the_earlier_trace_unchanged() {
    let loss = |percent, at| Fault {
        when: StrikeTime::At(at),
        kind: FaultSpec::Loss(Loss {
            from: Targets::default(),
            to: Targets::default(),
            percent,
            lasting: FaultDuration::UntilHeal,
        }),
    };
    let both = run_with(vec![loss(10, 15 * SECOND), loss(20, SECOND)]);
    let one = run_with(vec![loss(20, SECOND)]);
    let before = |outcome: &RunOutcome| -> Vec<_> {
        let early = outcome.trace.iter().filter(|traced| traced.at.0 < 15_000_000_000);
        early
            .map(|traced| match &traced.what {
                TraceEvent::FaultBegins { what, .. } => (traced.at, what.clone()),
                what => (traced.at, format!("{what:?}")),
            })
            .collect()
    };
    assert_eq!(before(&both), before(&one));
    assert_ne!(both.hash, one.hash);
}
