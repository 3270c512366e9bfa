//! Runs a check and summarises its outcomes, for the tests that pin results.

use locklab_models::{
    Bound, CheckOutcome, CheckReport, Limits, LockModel, ModelCheck, Reductions, catalogue,
    shortest,
};
use locklab_protocols::contract::{
    Event, Fencing, Guarantee, LeaseEvent, LockEvent, Portable, StorageEvent, WorkEvent,
};
use locklab_protocols::locks;
use locklab_protocols::locks::raft::models::RaftReach;
use locklab_protocols::locks::two_phase::models::TwoPhaseSize;
use locklab_protocols::model::ModelConfig;
use locklab_protocols::spec::Goal;
use stateright::{Checker, Model};

pub(crate) const LIMITS: Limits = Limits { threads: 2, breadth: 2_000_000, states: 10_000_000 };

pub(crate) fn report<P: Portable>(configuration: &ModelConfig<P>) -> CheckReport {
    let report = configuration.erased().check_with(Reductions::SYMMETRY, LIMITS, &mut |_| true);
    assert_eq!(report.missed, [], "a search that does not get there proves nothing");
    report
}

/// Each guarantee with the length of the shortest way to its break; 0 if it holds.
pub(crate) fn verdicts(report: &CheckReport) -> Vec<(&'static str, usize)> {
    let length = |finding: &CheckOutcome| match finding {
        CheckOutcome::Exhausted { .. } => 0,
        CheckOutcome::Broken { story, .. } => story.len(),
        CheckOutcome::NotExercised { reason } => panic!("it was not tried: {reason}"),
        CheckOutcome::Stopped => panic!("the search stopped early"),
    };
    let findings = report.outcomes.iter();
    findings.map(|(guarantee, finding)| (guarantee.name(), length(finding))).collect()
}

pub(crate) fn reason(report: &CheckReport, guarantee: Guarantee) -> &str {
    let finding = report.outcomes.iter().find(|(other, _)| *other == guarantee);
    match finding {
        Some((_, CheckOutcome::Broken { reason, .. })) => reason,
        other => panic!("{guarantee} is not broken: {other:?}"),
    }
}

/// stateright's two checkers and the search of our own see the same states, and so many.
pub(crate) fn all_see<P: Portable>(
    configuration: &ModelConfig<P>,
    watch: &[Guarantee],
    unique: usize,
) {
    let configuration = ModelConfig { watch: watch.to_vec(), ..configuration.erased() };
    let own = shortest(&LockModel::new(configuration.clone()), usize::MAX);
    assert!(own.exhausted && own.broken.is_none());
    let breadth = LockModel::new(configuration.clone()).checker().spawn_bfs().join();
    let depth = LockModel::new(configuration).checker().threads(2).spawn_dfs().join();
    let counts = (own.unique, breadth.unique_state_count(), depth.unique_state_count());
    assert_eq!(counts, (unique, unique, unique));
    // stateright counts the first state as one that was made.
    let made = (own.generated + 1, breadth.state_count(), depth.state_count());
    assert!(made.0 == made.1 && made.1 == made.2, "{made:?}");
}

/// The moments of a story that matter, in short words.
pub(crate) fn moments(report: &CheckReport, guarantee: Guarantee) -> Vec<String> {
    let finding = report.outcomes.iter().find(|(other, _)| *other == guarantee);
    let Some((_, CheckOutcome::Broken { story, .. })) = finding else {
        panic!("{guarantee} is not broken")
    };
    let seen = story.iter().flat_map(|step| &step.seen);
    let moment = |seen: &locklab_protocols::contract::Observation| {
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
