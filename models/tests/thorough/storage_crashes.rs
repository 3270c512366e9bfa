//! The model reports a write that survives the storage's crash, as the simulator does.

use locklab_contract::contract::Guarantee;
use locklab_contract::model::ModelSize;
use locklab_models::{CheckOutcome, Limits, model_checks};
use locklab_protocols::locks::descriptions;

/// This lock's tokens can repeat, so its models include the storage.
#[test]
fn an_interrupted_write_is_not_a_lost_update() {
    let checks = model_checks(&descriptions(), ModelSize::default());
    let check = checks.iter().find(|check| check.about().contains("clears the successor"));
    let limits = Limits { threads: 1, breadth: 20_000, states: 1 };
    let outcomes =
        check.expect("a model of kubernetes-lease").check(limits, &mut |_| true).outcomes;
    let outcome = outcomes.into_iter().find(|(guarantee, _)| *guarantee == Guarantee::NoLostUpdate);
    let (_, outcome) = outcome.expect("it is watched");
    assert!(!matches!(outcome, CheckOutcome::Broken { .. }), "{outcome:?}");
}
