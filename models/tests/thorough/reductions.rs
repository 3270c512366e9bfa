//! Each reduction against the unreduced search: the same verdicts, with and without mutants.

pub(crate) mod mutated;

use locklab_contract::contract::{Erased, Fencing, Guarantee};
use locklab_contract::model::{CrashingNodes, FENCING, ModelConfig};
use locklab_models::{CheckOutcome, CheckReport, Limits, ModelCheck, Reductions};
use locklab_protocols::locks::ttl::{Ttl, models as ttl};
use locklab_protocols::locks::two_phase::models::{TwoPhaseSize, two_phase_connected};
use mutated::Mutant;

const LIMITS: Limits = Limits { threads: 1, breadth: 1_000_000, states: 1 };

/// Each reduction alone, then all together.
const REDUCTIONS: [Reductions; 6] = [
    Reductions::SYMMETRY,
    Reductions { storage: true, ..Reductions::NONE },
    Reductions { partial_order: true, ..Reductions::NONE },
    Reductions { dead_messages: true, ..Reductions::NONE },
    Reductions { budgets: true, ..Reductions::NONE },
    Reductions::ALL,
];

/// Returns the violated guarantees, each with the length of its counterexample.
fn violations(report: &CheckReport) -> Vec<(Guarantee, usize)> {
    let violation = |(guarantee, outcome): &(Guarantee, CheckOutcome)| match outcome {
        CheckOutcome::Exhausted { .. } => None,
        CheckOutcome::Broken { story, .. } => Some((*guarantee, story.len())),
        undecided => panic!("{guarantee}: {undecided:?}"),
    };
    report.outcomes.iter().filter_map(violation).collect()
}

/// Asserts that no reduction changes a verdict, or the length of a counterexample. Returns the
/// violated guarantees, and whether each entry of [`REDUCTIONS`] stored fewer states.
fn compare(config: &ModelConfig<Erased>) -> (Vec<Guarantee>, [bool; 6]) {
    let full = config.check_with(Reductions::NONE, LIMITS, &mut |_| true);
    let saves = REDUCTIONS.map(|reductions| {
        let reduced = config.check_with(reductions, LIMITS, &mut |_| true);
        assert_eq!(violations(&reduced), violations(&full), "{reductions}: {}", config.about());
        assert_eq!(reduced.missed, full.missed, "{reductions}");
        reduced.unique < full.unique
    });
    (violations(&full).into_iter().map(|(guarantee, _)| guarantee).collect(), saves)
}

/// Returns small models of a mutant in which any message may be late: with a retry, with a timeout
/// and a second acquire, with a server crash, and with a client crash.
fn small_models(mutant: Mutant) -> [ModelConfig<Erased>; 4] {
    let base = ModelConfig::new(mutant, 2, 1, Fencing::ReadsAndWrites).with_symmetric_nodes(2);
    let base = base.ignoring(&[Guarantee::MutualExclusion]).checking(Guarantee::LeaseKept);
    let base = base.with_instant_work().with_bounds(|all| (all.expiries, all.prompt) = (1, true));
    let crash = |nodes| {
        base.clone()
            .with_bounds(|all| (all.crashes, all.power_failures, all.crashing) = (1, 1, nodes))
    };
    let retry = base.clone().with_bounds(|bounds| bounds.retries = 1);
    let timeout = base.clone().with_acquires(2, 3).with_bounds(|bounds| bounds.failures = 1);
    let restart = crash(CrashingNodes::Clients).with_acquires(2, 3);
    [retry, timeout, crash(CrashingNodes::Servers), restart].map(|config| config.erased())
}

#[test]
fn reductions_keep_the_verdicts_of_mutants() {
    for (mutant, expected) in [
        (Mutant::None, None),
        (Mutant::GrantsBeforeSync, Some(Guarantee::NoLostUpdate)),
        (Mutant::AcceptsAnyRelease, Some(Guarantee::LeaseKept)),
        // Discarding the old reply would hide this one.
        (Mutant::AcceptsOldReply, Some(Guarantee::TokenOrder)),
        // The theorem does not apply to a grant without a token.
        (Mutant::OmitsTokenAfterRetry, Some(Guarantee::NoLostUpdate)),
    ] {
        let found: Vec<_> =
            small_models(mutant).iter().flat_map(|model| compare(model).0).collect();
        let is_right = expected.map_or(found.is_empty(), |expected| found.contains(&expected));
        assert!(is_right, "{mutant:?} violates {found:?}");
    }
}

#[test]
fn reductions_keep_the_verdicts_with_bounded_delays() {
    for (mutant, expected) in
        [(Mutant::None, &[][..]), (Mutant::AcceptsAnyRelease, &[Guarantee::LeaseKept])]
    {
        let config = ModelConfig::up_to_faults(mutant, 2, 2).ignoring(&[Guarantee::Progress]);
        assert_eq!(compare(&config.with_one_late_message().erased()).0, expected);
    }
    assert_eq!(compare(&ModelConfig::up_to_faults(Ttl::default(), 2, 1).erased()).0, []);
}

#[test]
fn each_reduction_saves_states_on_ttl() {
    let config =
        ttl::ttl(2, 1, Fencing::ReadsAndWrites).with_symmetric_nodes(2).with_second_tries();
    let config = config.with_instant_work().with_bounds(|bounds| bounds.prompt = true);
    assert_eq!(compare(&config.erased()), (vec![Guarantee::MutualExclusion], [true; 6]));
}

#[test]
fn reductions_keep_the_verdicts_of_built_in_locks() {
    let forgetful =
        ttl::ttl(2, 1, Fencing::ReadsAndWrites).on_connections().with_symmetric_nodes(2);
    let forgetful =
        forgetful.with_bounds(|all| (all.crashes, all.crashing) = (1, CrashingNodes::Servers));
    let found = compare(&forgetful.erased()).0;
    assert!(FENCING.iter().all(|guarantee| found.contains(guarantee)), "{found:?}");
    let writes_only = ttl::ttl(2, 1, Fencing::Writes).with_symmetric_nodes(2);
    assert!(compare(&writes_only.erased()).0.contains(&Guarantee::NoLostUpdate));
    let size = TwoPhaseSize { participants: 1, ..TwoPhaseSize::default() };
    let mut two_phase = two_phase_connected(size, 1).checking(Guarantee::NoLostUpdate);
    two_phase.setting.fencing = Fencing::ReadsAndWrites;
    assert_eq!(compare(&two_phase.erased()).0, []);
}
