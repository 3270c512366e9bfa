//! The results of the searches, pinned: how many states there are, and the shortest breaks.
//!
//! They use no reduction but symmetry, so they describe the model itself.
//!
//! A number that changes says that the model has changed: more or fewer things can happen. Explain
//! the difference before writing down the new one.

use crate::outcomes::{LIMITS, all_see, report, verdicts};
use locklab_contract::contract::{Fencing, Guarantee};
use locklab_contract::goal::Goal;
use locklab_models::{Bound, CheckOutcome, ModelCheck, catalogue};
use locklab_protocols::locks;
use locklab_protocols::locks::raft::models::RaftReach;
use locklab_protocols::locks::two_phase::models::TwoPhaseSize;

#[test]
fn three_clients_of_ttl_lose_nothing_behind_a_full_fence() {
    let mut configuration = locks::ttl::models::ttl(3, 1, Fencing::ReadsAndWrites);
    configuration.watch.retain(|guarantee| *guarantee != Guarantee::MutualExclusion);
    configuration.goals.push(Goal::StaleWriteRejected);
    let report = report(&configuration);
    assert!(verdicts(&report).iter().all(|(_, length)| *length == 0));
    assert_eq!(report.unique, 430_517);
}

#[test]
fn ttl_naive_breaks_for_holders_and_for_the_data() {
    let configuration = locks::ttl::models::ttl_naive(2, 1);
    let report = report(&configuration);
    assert_eq!(
        verdicts(&report),
        [("grant-exclusion", 0), ("mutual-exclusion", 11), ("no-lost-update", 21)]
    );
    all_see(&configuration, &[Guarantee::GrantExclusion], 1130);
}

/// Incident I5: the vote of the server that forgot is given twice. Without the crash, and with no
/// lease that ends, nothing breaks.
#[test]
fn redlock_forgets_a_vote_with_a_crash() {
    let mut configuration = locks::redlock::models::redlock(3, 2, 1);
    configuration.watch = vec![Guarantee::MutualExclusion];
    let story = report(&configuration);
    assert_eq!(verdicts(&story), [("mutual-exclusion", 12)]);
    let report = report(&locks::redlock::models::redlock(3, 2, 0));
    assert!(verdicts(&report).iter().all(|(_, length)| *length == 0));
    assert_eq!(report.unique, 52_509);
    // That nothing breaks where no lease ends is no proof for leases, and does not read like one.
    let (_, exclusion) = &report.outcomes[1];
    let CheckOutcome::Exhausted { untried } = exclusion else { panic!("{exclusion:?}") };
    assert!(untried.contains(&"lease expiries"), "{untried:?}");
}

/// By the servers' account one client has the lock, also when a server ends its lease early. The
/// holder itself need not notice.
#[test]
fn redlock_has_one_owner_when_a_lease_ends() {
    let report = report(&locks::redlock::models::redlock_connected(3, 2, 0, 1));
    assert_eq!(verdicts(&report), [("grant-exclusion", 0)]);
    assert_eq!(report.unique, 110_771);
}

#[test]
fn the_storage_alone_keeps_its_fence_whoever_comes() {
    for (fencing, unique) in [(Fencing::Writes, 326_631), (Fencing::ReadsAndWrites, 210_187)] {
        let report = report(&catalogue::storage(2, 1, fencing));
        assert_eq!(verdicts(&report), [("fenced-writes", 0)]);
        assert_eq!(report.unique, unique, "{fencing:?}");
    }
    let report = report(&catalogue::storage(2, 1, Fencing::None));
    assert_eq!(verdicts(&report), [("fenced-writes", 12)]);
}

/// No crash, and no loss that comes with it, makes nodes decide differently, or gives the lock to two
/// clients: on connections, where a message never overtakes another one of its link.
#[test]
fn two_phase_commit_excludes_over_a_crash() {
    let size = TwoPhaseSize { crashes: 1, ..TwoPhaseSize::default() };
    let mut configuration = locks::two_phase::models::two_phase_connected(size, 0);
    configuration.bounds.power_failures = 0;
    let report = report(&configuration);
    assert_eq!(report.outcomes.len(), 5, "mutual exclusion is watched, and a fence");
    assert!(verdicts(&report).iter().all(|(_, length)| *length == 0));
    assert!(report.landmarks.iter().all(|landmark| landmark.found), "{:?}", report.landmarks);
    assert_eq!(report.unique, 639_280);
}

/// Two coordinators, of which one dies while the participant is in doubt, and each client asks
/// another one.
#[test]
fn a_second_coordinator_gives_away_nothing_that_is_in_doubt() {
    let report = report(&locks::two_phase::models::two_phase_connected(
        TwoPhaseSize {
            coordinators: 2,
            participants: 1,
            crashes: 1,
            server_timers: 1,
            ..TwoPhaseSize::default()
        },
        0,
    ));
    assert_eq!(report.outcomes.len(), 5, "mutual exclusion is watched, and a fence");
    assert!(verdicts(&report).iter().all(|(_, length)| *length == 0));
    assert_eq!(report.unique, 287_409);
}

/// Incident: an answer to its dead life, taken for one to the request that the client makes now,
/// would have it write on data that it never read.
#[test]
fn a_client_that_comes_back_loses_no_update() {
    let mut configuration = locks::ttl::models::ttl_reborn(2);
    configuration.bounds.retries = 0;
    let report = report(&configuration);
    assert!(verdicts(&report).iter().all(|(_, length)| *length == 0), "{:?}", report.outcomes);
    assert_eq!(report.unique, 16_921);
}

/// Three clients that take the lock twice each, where one lease ends.
#[test]
fn three_clients_of_ttl_lose_no_update_behind_a_fence() {
    let configuration = locks::ttl::models::ttl_crowded(3, 2, Fencing::ReadsAndWrites);
    let report = report(&configuration);
    let broken: Vec<_> = verdicts(&report).into_iter().filter(|(_, length)| *length > 0).collect();
    assert_eq!(broken, [("mutual-exclusion", 7)]);
    assert_eq!(report.unique, 543_871);
}

/// Once all have voted yes, nobody decides at all without the coordinator, and nobody was told.
#[test]
fn two_phase_commit_blocks_when_its_coordinator_dies() {
    let alone = TwoPhaseSize { clients: 1, crashes: 1, ..TwoPhaseSize::default() };
    let report = report(&locks::two_phase::models::two_phase(alone));
    assert!(verdicts(&report).iter().all(|(_, length)| *length == 0));
    let [blocked] = report.landmarks.as_slice() else { panic!("one landmark") };
    let story = blocked.story.as_ref().expect("a shortest way there");
    // The application asks, the coordinator opens the attempt, both prepare, and it dies.
    assert_eq!(story.len(), 5, "{story:?}");
    assert_eq!(story.last().map(|step| step.kind.to_string()).as_deref(), Some("s1 crashes"));
    let sent = story.iter().flat_map(|step| &step.sent);
    assert!(!sent.into_iter().any(|(_, message)| message.contains("Decide")), "{story:?}");
    assert_eq!(report.unique, 84_888);
}

#[test]
fn two_clients_of_two_phase_commit_never_hold_at_once() {
    let configuration = locks::two_phase::models::two_phase(TwoPhaseSize::default());
    let report = report(&configuration);
    assert!(verdicts(&report).iter().all(|(_, length)| *length == 0));
    all_see(&configuration, &configuration.watch, 159_622);
}

/// Figure 3 of the paper, as far as it goes in a term or two.
#[test]
fn the_replicated_log_agrees_over_elections() {
    let one_term = RaftReach { terms: 1, entries: 1, rounds: 1, candidates: 3 };
    let two_terms = RaftReach { terms: 2, ..one_term };
    for (crashes, reach, unique) in [(1, one_term, 534_713), (0, two_terms, 1_312_421)] {
        let report = report(&locks::raft::models::elections(3, crashes, reach));
        assert_eq!(verdicts(&report), [("agreement", 0)], "{reach:?}");
        assert!(report.landmarks.iter().all(|landmark| landmark.found), "{:?}", report.landmarks);
        assert_eq!(report.unique, unique, "{reach:?}");
    }
}

#[test]
fn a_bound_that_cuts_is_counted() {
    let report = report(&locks::ttl::models::ttl(2, 1, Fencing::ReadsAndWrites));
    assert_eq!(report.cuts, [(Bound::Retries, 3812), (Bound::Failures, 1476)]);
}

/// No goal is reached if nothing can move, and the report says so.
#[test]
fn a_search_that_goes_nowhere_misses_its_goals() {
    let mut configuration = locks::ttl::models::ttl(2, 1, Fencing::ReadsAndWrites);
    configuration.bounds.acquires = 0;
    let report = configuration.erased().check(LIMITS, &mut |_| true);
    assert_eq!(report.unique, 1);
    assert_eq!(report.missed, configuration.goals);
}
