//! Tests that the model checker finds deliberate bugs, for each guarantee and each kind of step.
//! One of them fails if a property always holds or a transition has no effect.

mod counter;

use counter::{Counter, Keeps};
use locklab_contract::contract::{Erased, Fencing, Guarantee};
use locklab_contract::goal::Goal;
use locklab_contract::model::{Bounds, CrashingNodes, ModelConfig};
use locklab_models::{
    CheckOutcome, CheckReport, Limits, LockModel, ModelCheck, StepKind, WalkLimits, shortest,
};

const LIMITS: Limits = Limits { threads: 1, breadth: 1_000_000, states: 1_000_000 };

fn counter(keeps: Keeps, bounds: Bounds) -> ModelConfig<Erased> {
    let mut configuration = ModelConfig::new(Counter { keeps }, 2, 1, Fencing::Writes);
    configuration.bounds = Bounds { acquires: 1, ..bounds };
    configuration.goals = vec![Goal::Granted];
    configuration.erased()
}

fn checked(configuration: &ModelConfig<Erased>) -> CheckReport {
    configuration.check(LIMITS, &mut |_| true)
}

/// Returns the counterexample to a guarantee, or `None` if it holds in every run.
fn violation_of(report: &CheckReport, guarantee: Guarantee) -> Option<Vec<String>> {
    let (_, finding) = report.outcomes.iter().find(|(other, _)| *other == guarantee)?;
    match finding {
        CheckOutcome::Broken { story, .. } => {
            Some(story.iter().map(|step| step.kind.to_string()).collect())
        }
        CheckOutcome::Exhausted { .. } => None,
        CheckOutcome::NotExercised { reason } => panic!("{guarantee} was not tried: {reason}"),
        CheckOutcome::Failed { reason } => panic!("{reason}"),
        CheckOutcome::Stopped => panic!("so small a search comes to its end"),
    }
}

/// The lock is granted to every client, with the same token.
#[test]
fn a_broken_lock_violates_every_watched_guarantee() {
    let mut configuration = counter(Keeps::Always1, Bounds::default());
    configuration.watch = vec![
        Guarantee::GrantExclusion,
        Guarantee::MutualExclusion,
        Guarantee::TokenOrder,
        Guarantee::FencedWrites,
        Guarantee::NoLostUpdate,
        Guarantee::Agreement,
    ];
    let report = checked(&configuration);
    assert_eq!(report.outcomes.len(), configuration.watch.len());
    for guarantee in configuration.watch {
        assert!(violation_of(&report, guarantee).is_some(), "{guarantee} is not seen to break");
    }
}

#[test]
fn a_violation_in_the_initial_state_is_found_by_the_search_and_by_a_walk() {
    let mut configuration = counter(Keeps::TwoOwners, Bounds::default());
    configuration.watch = vec![Guarantee::Agreement];
    assert_eq!(violation_of(&checked(&configuration), Guarantee::Agreement), Some(Vec::new()));
    let walked = configuration.walk(WalkLimits { seed: 1, max: 1, longest: 10 }, &mut |_| true);
    assert_eq!(walked.broken.map(|it| it.guarantee), Some(Guarantee::Agreement));
}

fn token_order(keeps: Keeps, bounds: Bounds) -> Option<Vec<String>> {
    let mut configuration = counter(keeps, bounds);
    configuration.watch = vec![Guarantee::TokenOrder];
    let report = checked(&configuration);
    assert_eq!(report.missed, []);
    violation_of(&report, Guarantee::TokenOrder)
}

fn has(story: Option<Vec<String>>, what: &str) -> bool {
    story.is_some_and(|story| story.iter().any(|step| step.contains(what)))
}

/// A counter that is only in memory restarts from zero after a crash.
#[test]
fn a_restart_violates_token_order_if_the_counter_is_not_persisted() {
    let crash = Bounds { crashes: 1, crashing: CrashingNodes::Servers, ..Bounds::default() };
    let story = token_order(Keeps::Nothing, crash);
    assert!(has(story.clone(), "crashes") && has(story, "restarts"));
    assert_eq!(token_order(Keeps::Nothing, Bounds::default()), None);
    assert_eq!(token_order(Keeps::Unsynced, crash), None, "a disk outlives a process");
}

#[test]
fn a_power_failure_violates_token_order_if_the_counter_is_not_synced() {
    let crash = Bounds { crashes: 1, crashing: CrashingNodes::Servers, ..Bounds::default() };
    let power = Bounds { power_failures: 1, ..crash };
    assert!(has(token_order(Keeps::Unsynced, power), "loses power"));
    assert_eq!(token_order(Keeps::Synced, power), None);
}

/// For example, a server can crash after a write but before its sync and its reply.
#[test]
fn a_crash_can_occur_between_two_effects() {
    let crash = Bounds { crashes: 1, crashing: CrashingNodes::Servers, ..Bounds::default() };
    let model = LockModel::new(counter(Keeps::Synced, crash));
    let mut torn = false;
    let begin = stateright::Model::init_states(&model)[0];
    let mut open = vec![begin];
    let mut actions = Vec::new();
    while let Some(state) = open.pop() {
        stateright::Model::actions(&model, &state, &mut actions);
        for action in actions.drain(..) {
            let what = model.describe_step(&state, action).kind;
            torn |= matches!(what, StepKind::Died { during: Some(_), .. });
            let next = stateright::Model::next_state(&model, &state, action);
            open.extend(next.filter(|_| !torn));
        }
    }
    assert!(torn);
}

/// The client accepts every reply, so it accepts a duplicate as a second grant.
#[test]
fn a_duplicate_violates_token_order_if_messages_are_not_deduplicated() {
    let twice = Bounds { duplicates: 1, ..Bounds::default() };
    assert!(has(token_order(Keeps::Synced, twice), "a duplicate remains in flight"));
    assert_eq!(token_order(Keeps::Synced, Bounds::default()), None);
}

/// Message loss causes no new violation here, so the test compares state counts.
#[test]
fn allowing_message_loss_adds_states() {
    let unique = |drops| {
        let bounds = Bounds { drops, ..Bounds::default() };
        let mut configuration = counter(Keeps::Synced, bounds);
        configuration.watch = vec![Guarantee::TokenOrder];
        shortest(&LockModel::new(configuration), usize::MAX).unique
    };
    assert!(unique(1) > unique(0));
}

/// No client may request the lock, so every guarantee is reported as not exercised.
#[test]
fn a_search_in_which_nothing_happens_does_not_pass() {
    let mut configuration = counter(Keeps::Always1, Bounds::default());
    configuration.bounds.acquires = 0;
    let report = checked(&configuration);
    assert_eq!(report.missed, [Goal::Granted]);
    for (guarantee, outcome) in &report.outcomes {
        assert!(matches!(outcome, CheckOutcome::NotExercised { .. }), "{guarantee}: {outcome:?}");
    }
}

/// A single client cannot violate `fenced-writes`, so the absence of a violation proves nothing.
#[test]
fn fenced_writes_is_not_exercised_with_one_client() {
    let outcomes = |clients| {
        let mut configuration = counter(Keeps::Synced, Bounds::default());
        configuration.setting.clients = clients;
        configuration.watch = vec![Guarantee::FencedWrites, Guarantee::Agreement];
        let outcomes = checked(&configuration).outcomes;
        outcomes.into_iter().map(|(_, outcome)| outcome).collect::<Vec<_>>()
    };
    let reason = "fewer than two owners used tokens on the same resource".to_owned();
    let exhausted = CheckOutcome::Exhausted { untried: Vec::new() };
    assert_eq!(outcomes(1), [CheckOutcome::NotExercised { reason }, exhausted.clone()]);
    assert_eq!(outcomes(2)[0], exhausted);
}
