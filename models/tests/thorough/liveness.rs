//! The liveness check, the untimed `lease-kept`, and the bounds on faults.

use crate::reductions::mutated::Mutant;
use locklab_contract::contract::{Guarantee, Portable};
use locklab_contract::model::{CrashingNodes, ModelConfig};
use locklab_models::{CheckOutcome, Limits, ModelCheck};
use locklab_protocols::locks::read_write::ReadWrite;
use locklab_protocols::locks::ricart_agrawala::RicartAgrawala;
use locklab_protocols::locks::sharded::ShardedLock;
use locklab_protocols::locks::ticket::TicketLock;
use locklab_protocols::locks::ttl::{Policy, Ttl};

const LIMITS: Limits = Limits { threads: 1, breadth: 1_000_000, states: 1 };

/// Checks one guarantee. Returns the reason and the steps of its counterexample, if it has one.
fn violation<P: Portable>(config: ModelConfig<P>, guarantee: Guarantee) -> Option<Vec<String>> {
    let config = ModelConfig { watch: vec![guarantee], ..config };
    match config.erased().check(LIMITS, &mut |_| true).outcomes.remove(0).1 {
        CheckOutcome::Exhausted { .. } => None,
        CheckOutcome::Broken { reason, story, .. } => Some(
            [reason].into_iter().chain(story.iter().map(|step| step.kind.to_string())).collect(),
        ),
        undecided => panic!("{undecided:?}"),
    }
}

#[test]
fn a_key_without_expiry_blocks_every_waiter() {
    let crash = |policy| {
        ModelConfig::up_to_faults(Ttl::with(policy), 2, 1).with_one_crash(CrashingNodes::Clients)
    };
    let found = violation(crash(Policy::Naive), Guarantee::Progress).expect("SETNX, then a crash");
    assert!(found[0].contains("is never granted the lock"), "{found:#?}");
    assert!(found.iter().any(|step| step.contains("crashes")), "{found:#?}");
    assert_eq!(violation(crash(Policy::Plain), Guarantee::Progress), None);
}

#[test]
fn recovery_may_exceed_the_bounds() {
    // The one fault loses the release, and the next grant needs an expiry and a retry.
    let config = |mutant| ModelConfig::up_to_faults(mutant, 2, 1);
    assert_eq!(violation(config(Mutant::None), Guarantee::Progress), None);
    let found = violation(config(Mutant::ForgetsLease), Guarantee::Progress);
    assert!(found.is_some_and(|found| found.iter().any(|step| step.contains("s1 crashes"))));
}

#[test]
fn a_timer_that_fires_without_effect_cannot_end_a_wait_later() {
    let config = |mutant| {
        let config = ModelConfig::up_to_faults(mutant, 2, 2);
        config.with_one_crash(CrashingNodes::Clients)
    };
    assert_eq!(violation(config(Mutant::None), Guarantee::Progress), None);
    assert!(violation(config(Mutant::ExpiresOnlyIfContended), Guarantee::Progress).is_some());
}

#[test]
fn late_messages_and_timers_count_against_the_total() {
    let late = |faults| ModelConfig::up_to_faults(Mutant::AcceptsOldReply, 2, faults);
    // A late grant, a timeout and an expiry; then the other client is granted the lock.
    let config = |faults| late(faults).with_one_late_message();
    assert_eq!(violation(config(2), Guarantee::TokenOrder), None);
    assert!(violation(config(3), Guarantee::TokenOrder).is_some());
    assert_eq!(violation(late(3).with_timers_only(), Guarantee::TokenOrder), None);
}

#[test]
fn an_expiry_violates_mutual_exclusion_but_not_lease_kept() {
    let config = || ModelConfig::up_to_faults(Ttl::default(), 2, 1);
    assert!(violation(config(), Guarantee::MutualExclusion).is_some());
    assert_eq!(violation(config(), Guarantee::LeaseKept), None);
}

#[test]
fn a_peer_syncs_its_clock_when_it_restarts() {
    let config = ModelConfig::up_to_faults(RicartAgrawala::default(), 2, 2);
    assert_eq!(violation(config, Guarantee::GrantExclusion), None);
}

#[test]
fn ticket_servers_sync_their_queues_when_they_restart() {
    let ticket = ModelConfig::up_to_faults(TicketLock::default(), 1, 3);
    assert_eq!(violation(ticket, Guarantee::TokenOrder), None);
    let sharded = ShardedLock { servers: 2, slots: 1, ..ShardedLock::default() };
    assert_eq!(violation(ModelConfig::up_to_faults(sharded, 1, 3), Guarantee::TokenOrder), None);
}

#[test]
fn a_read_write_lock_is_freed_if_its_server_crashes_during_an_expiry() {
    let config = ModelConfig::up_to_faults(ReadWrite::default(), 2, 3).with_acquires(1, 2);
    assert_eq!(violation(config.with_one_crash(CrashingNodes::Servers), Guarantee::Progress), None);
}

#[test]
fn linearizability_is_not_claimed() {
    let config = ModelConfig::up_to_faults(Mutant::None, 2, 0).checking(Guarantee::Linearizable);
    let outcome = config.erased().check(LIMITS, &mut |_| true).outcomes.pop();
    assert!(matches!(outcome, Some((Guarantee::Linearizable, CheckOutcome::NotExercised { .. }))));
}
