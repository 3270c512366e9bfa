//! What each kind of fencing protects under `ttl`, with pinned numbers of states and shortest
//! counterexamples, and a small model of the other two locks. `thorough/pinned.rs` has the larger models.

use crate::outcomes::{LIMITS, all_see, report, verdicts};
use locklab_contract::contract::{
    Event, Fencing, Guarantee, LeaseEvent, LockEvent, Portable, StorageEvent, WorkEvent,
};
use locklab_contract::goal::Goal;
use locklab_contract::model::ModelConfig;
use locklab_models::{CheckOutcome, CheckReport, ModelCheck};
use locklab_protocols::locks;
use locklab_protocols::locks::raft::{Raft, RaftSettings};
use locklab_protocols::locks::two_phase::{TwoPhase, TwoPhaseSettings};

fn reason(report: &CheckReport, guarantee: Guarantee) -> &str {
    let finding = report.outcomes.iter().find(|(other, _)| *other == guarantee);
    match finding {
        Some((_, CheckOutcome::Broken { reason, .. })) => reason,
        other => panic!("{guarantee} is not broken: {other:?}"),
    }
}

/// Summarises the grants, expiries, checks, reads and writes in a counterexample.
fn moments(report: &CheckReport, guarantee: Guarantee) -> Vec<String> {
    let finding = report.outcomes.iter().find(|(other, _)| *other == guarantee);
    let Some((_, CheckOutcome::Broken { story, .. })) = finding else {
        panic!("{guarantee} is not broken")
    };
    let seen = story.iter().flat_map(|step| &step.seen);
    let moment = |seen: &locklab_contract::contract::Observation| {
        let node = seen.node;
        match &seen.event {
            Event::Lock(LockEvent::Granted { .. }) => Some(format!("{node} is granted")),
            Event::Lease(LeaseEvent::Expired { owner, .. }) => Some(format!("{owner} expires")),
            Event::Work(WorkEvent::Checked { .. }) => Some(format!("{node} checks")),
            Event::Storage(StorageEvent::Read { owner, version, .. }) => {
                Some(format!("{owner} reads {}", version.0))
            }
            Event::Storage(StorageEvent::Written { owner, based_on, version, .. }) => {
                Some(format!("{owner} writes {} on {}", version.0, based_on.0))
            }
            _ => None,
        }
    };
    seen.filter_map(moment).collect()
}

const SAFE: [Guarantee; 2] = [Guarantee::GrantExclusion, Guarantee::TokenOrder];

#[test]
fn ttl_without_a_fence_loses_an_update() {
    let configuration = locks::ttl::models::ttl(2, 1, Fencing::None);
    let report = report(&configuration);
    assert_eq!(
        verdicts(&report),
        [
            ("grant-exclusion", 0),
            ("mutual-exclusion", 7),
            ("token-order", 0),
            ("fenced-writes", 17),
            ("no-lost-update", 17)
        ]
    );
    all_see(&configuration, &SAFE, 3138);
}

/// The holder pauses between two of its steps, for longer than its lease.
#[test]
fn ttl_is_not_exclusive_when_its_holder_pauses() {
    let report = report(&locks::ttl::models::ttl(2, 1, Fencing::ReadsAndWrites));
    assert_eq!(
        moments(&report, Guarantee::MutualExclusion),
        ["c1 is granted", "c1 expires", "c2 is granted"]
    );
    assert_eq!(
        reason(&report, Guarantee::MutualExclusion),
        "c2 was granted L1 while c1 still believed it held the lock"
    );
}

/// Both clients read before the old holder's write arrives.
#[test]
fn ttl_with_a_fence_for_writes_only_loses_an_update() {
    let configuration = locks::ttl::models::ttl(2, 1, Fencing::Writes);
    let report = report(&configuration);
    assert_eq!(
        verdicts(&report),
        [
            ("grant-exclusion", 0),
            ("mutual-exclusion", 7),
            ("token-order", 0),
            ("fenced-writes", 0),
            ("no-lost-update", 17)
        ]
    );
    let story = moments(&report, Guarantee::NoLostUpdate);
    let place = |moment: &str| story.iter().position(|other| other == moment).expect(moment);
    assert!(place("c2 reads 0") < place("c1 writes 1 on 0"), "{story:?}");
    assert_eq!(story.last().map(String::as_str), Some("c2 writes 2 on 0"));
}

#[test]
fn ttl_with_fenced_reads_and_writes_loses_no_update() {
    let mut configuration = locks::ttl::models::ttl(2, 1, Fencing::ReadsAndWrites);
    configuration.goals.extend([Goal::StaleRejected, Goal::StaleWriteRejected]);
    let report = report(&configuration);
    assert_eq!(
        verdicts(&report),
        [
            ("grant-exclusion", 0),
            ("mutual-exclusion", 7),
            ("token-order", 0),
            ("fenced-writes", 0),
            ("no-lost-update", 0)
        ]
    );
    let all = [SAFE[0], SAFE[1], Guarantee::FencedWrites, Guarantee::NoLostUpdate];
    all_see(&configuration, &all, 2994);
}

#[test]
fn small_models_of_the_replicated_locks_survive_any_one_fault() {
    let raft =
        Raft { servers: 3, settings: RaftSettings { first_leader: 1, ..Default::default() } };
    let two_phase =
        TwoPhase { settings: TwoPhaseSettings { participants: 2, ..Default::default() } };
    fn exhaust<P: Portable>(lock: P) {
        let model = ModelConfig::up_to_faults(lock, 2, 1).with_acquires(1, 2);
        let model = model.checking(Guarantee::Agreement).ignoring(&[Guarantee::Progress]).erased();
        let report = model.check(LIMITS, &mut |_| true);
        assert_eq!(report.missed, []);
        let verdicts = verdicts(&report);
        assert!(verdicts.contains(&("token-order", 0)) && verdicts.contains(&("agreement", 0)));
        assert!(verdicts.iter().all(|(_, steps)| *steps == 0), "{verdicts:?}");
        assert!(model.setting.protocol.rule_coverage().unwrap().missed().is_some());
    }
    exhaust(raft);
    exhaust(two_phase);
}
