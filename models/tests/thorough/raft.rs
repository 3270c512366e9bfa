//! The replicated log beyond elections, pinned: clients, a crash, and figure 8 of the paper.
//!
//! A number that changes says that the model has changed: more or fewer things can happen. Explain
//! the difference before writing down the new one.

use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use locklab_contract::model::{CrashingNodes, ModelConfig};
use locklab_models::{CheckOutcome, CheckReport, Limits, ModelCheck, Reductions};
use locklab_protocols::locks;
use locklab_protocols::locks::raft::Raft;
use locklab_protocols::locks::raft::models::RaftSize;

const LIMITS: Limits = Limits { threads: 1, breadth: 1_000_000, states: 1_000_000 };

/// Everything that is watched is exhausted, and everything that must be found was.
fn exhausted(configuration: &ModelConfig<Raft>) -> CheckReport {
    let report = configuration.erased().check_with(Reductions::SYMMETRY, LIMITS, &mut |_| true);
    for (guarantee, finding) in &report.outcomes {
        assert!(matches!(finding, CheckOutcome::Exhausted { .. }), "{guarantee}: {finding:?}");
    }
    assert_eq!(report.missed, []);
    assert!(report.landmarks.iter().all(|landmark| landmark.found), "{:?}", report.landmarks);
    report
}

const VIEWS: [Guarantee; 4] = [
    Guarantee::Agreement,
    Guarantee::GrantExclusion,
    Guarantee::TokenOrder,
    Guarantee::FencedWrites,
];

const ONE_LEADER: RaftSize = RaftSize {
    servers: 3,
    clients: 2,
    terms: 1,
    entries: 2,
    rounds: 2,
    candidates: &[1],
    crashes: 0,
    crashing: CrashingNodes::Servers,
    expiries: 1,
    server_timers: 0,
    retries: 0,
};

/// One client has the lock from one leader, which ends its session, and the next one gets it.
#[test]
fn two_clients_have_the_lock_one_after_the_other() {
    let configuration = locks::raft::models::raft(ONE_LEADER);
    assert_eq!(configuration.watch, VIEWS);
    assert_eq!(exhausted(&configuration).unique, 17_424);
}

/// Where no session ends, the first client gives the lock back before the next one has it.
#[test]
fn two_clients_never_hold_the_lock_at_once() {
    let configuration = locks::raft::models::raft(RaftSize { expiries: 0, ..ONE_LEADER });
    assert!(configuration.watch.contains(&Guarantee::MutualExclusion));
    assert_eq!(exhausted(&configuration).unique, 7_776);
}

/// A client dies anywhere, and its session ends: the next one gets the lock.
#[test]
fn a_client_that_dies_leaves_the_lock_to_the_next_one() {
    let size = RaftSize {
        entries: 1,
        rounds: 1,
        crashes: 1,
        crashing: CrashingNodes::Clients,
        ..ONE_LEADER
    };
    let configuration = locks::raft::models::raft(size);
    assert_eq!(configuration.watch, VIEWS);
    assert!(configuration.goals.contains(&Goal::HolderCrashed));
    exhausted(&configuration);
}

/// A server dies anywhere, with what it has not synced, and another one may lead.
#[test]
fn a_change_of_the_leader_over_a_crash_forgets_nothing() {
    let size = RaftSize {
        clients: 1,
        terms: 2,
        entries: 1,
        rounds: 1,
        candidates: &[1, 2],
        server_timers: 1,
        crashes: 1,
        ..ONE_LEADER
    };
    let configuration = locks::raft::models::raft(size);
    assert_eq!(configuration.watch, [Guarantee::Agreement], "one client excludes nobody");
    assert_eq!(exhausted(&configuration).unique, 18_821);
}

/// From the second picture of figure 8 on, in every order: an entry of an old term counts only
/// once one of the leader's own has followed it.
#[test]
fn figure_8_agrees() {
    assert_eq!(exhausted(&locks::raft::models::figure_8()).unique, 212_051);
}

/// The story of a landmark begins with what has happened before the search.
#[test]
fn what_happened_before_is_told() {
    let report = exhausted(&locks::raft::models::figure_8());
    let story = report.landmarks[0].story.as_ref().expect("a shortest way there");
    let told: Vec<String> = story.iter().map(|step| step.kind.to_string()).collect();
    assert_eq!(told[0], "s1: timer Election");
    assert!(told.len() > 12, "{told:?}");
}

/// A server that has heard nothing gets a snapshot, and leads on: with the holder and the line that were
/// in it.
#[test]
fn whoever_leads_with_a_snapshot_knows_who_holds_the_lock() {
    let configuration = locks::raft::models::snapshots();
    assert_eq!(configuration.watch, VIEWS);
    assert_eq!(exhausted(&configuration).unique, 264_942);
}

#[test]
fn a_lock_outlives_the_leader_that_hands_over() {
    let configuration = locks::raft::models::hand_over(3, 2);
    assert_eq!(configuration.watch, VIEWS);
    assert_eq!(exhausted(&configuration).unique, 111_082);
}

#[test]
fn servers_that_come_and_go_agree() {
    assert_eq!(exhausted(&locks::raft::models::reconfiguration(3)).unique, 73_945);
}
