//! Runs a check and summarises its outcomes, for the tests that pin results.

use locklab_contract::contract::{Guarantee, Portable};
use locklab_contract::model::ModelConfig;
use locklab_models::{
    CheckOutcome, CheckReport, Limits, LockModel, ModelCheck, Reductions, shortest,
};
use stateright::{Checker, Model};

pub(crate) const LIMITS: Limits = Limits { threads: 2, breadth: 2_000_000, states: 10_000_000 };

pub(crate) fn report<P: Portable>(configuration: &ModelConfig<P>) -> CheckReport {
    let report = configuration.erased().check_with(Reductions::SYMMETRY, LIMITS, &mut |_| true);
    assert_eq!(report.missed, [], "a search that does not get there proves nothing");
    report
}

/// Returns each guarantee with the length of its shortest counterexample, or 0 if it holds.
pub(crate) fn verdicts(report: &CheckReport) -> Vec<(&'static str, usize)> {
    let length = |finding: &CheckOutcome| match finding {
        CheckOutcome::Exhausted { .. } => 0,
        CheckOutcome::Broken { story, .. } => story.len(),
        CheckOutcome::NotExercised { reason } => panic!("it was not tried: {reason}"),
        CheckOutcome::Failed { reason } => panic!("{reason}"),
        CheckOutcome::Stopped => panic!("the search stopped early"),
    };
    let findings = report.outcomes.iter();
    findings.map(|(guarantee, finding)| (guarantee.name(), length(finding))).collect()
}

/// Asserts that Locklab's search and stateright's two checkers each find `unique` states, and
/// generate the same number.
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
    // stateright counts the initial state as generated.
    let made = (own.generated + 1, breadth.state_count(), depth.state_count());
    assert!(made.0 == made.1 && made.1 == made.2, "{made:?}");
}
