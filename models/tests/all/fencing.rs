//! Checks the fencing theorem on the real storage and application, and that their steps match the
//! SMT proof.

mod smt;

use locklab_models::fencing::{Abstraction, FencingAction, FencingModel, FencingState, Premise};
use smt::Proof;
use stateright::{Checker, Model, Property};
use std::collections::BTreeSet;
use std::sync::Mutex;

/// The theorem's model, which records every step that stateright explores.
struct Recording {
    model: FencingModel,
    steps: Mutex<BTreeSet<[Abstraction; 2]>>,
}

impl Model for Recording {
    type State = FencingState;
    type Action = FencingAction;

    fn init_states(&self) -> Vec<FencingState> {
        self.model.init_states()
    }

    fn actions(&self, state: &FencingState, actions: &mut Vec<FencingAction>) {
        self.model.actions(state, actions);
    }

    fn next_state(&self, state: &FencingState, action: FencingAction) -> Option<FencingState> {
        let next = self.model.next_state(state, action)?;
        self.steps.lock().expect("no panic").insert([state.abstraction(), next.abstraction()]);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("no-lost-update", |_, state: &FencingState| {
            !state.abstraction().lost
        })]
    }
}

fn explored_steps(model: FencingModel) -> BTreeSet<[Abstraction; 2]> {
    let checker = Recording { model, steps: Mutex::default() }.checker().spawn_bfs().join();
    std::mem::take(&mut checker.model().steps.lock().expect("no panic"))
}

#[test]
fn no_update_is_lost_with_unlimited_acquisitions() {
    for (clients, stragglers, states) in [(4, 0, 10_364), (2, 1, 6_733)] {
        let report = FencingModel::new(clients, stragglers).check();
        assert_eq!((report.counterexample, report.unique), (None, states));
    }
}

#[test]
fn each_premise_is_needed() {
    for (premise, steps, cause) in [
        (Premise::IncreasingTokens, 10, "token 1, which it has granted before"),
        (Premise::FencedReads, 10, "serves c2's read with token 2: version 0"),
        (Premise::DurableFence, 11, "and restarts"),
        (Premise::SyncOnRestart, 7, "it crashes before its sync"),
    ] {
        let found = FencingModel::new(2, 0).without(premise).check().counterexample;
        let story = found.unwrap_or_else(|| panic!("{premise:?} is not needed")).story;
        assert_eq!(story.len(), steps, "{story:#?}");
        assert!(story.iter().any(|line| line.contains(cause)), "{story:#?}");
    }
}

#[test]
fn the_code_satisfies_the_invariant_and_the_transition_relation_of_the_proof() {
    let proof = Proof::load();
    for model in [FencingModel::new(4, 0), FencingModel::new(2, 1)] {
        assert!(proof.holds("initial", &[&model.init_states()[0].abstraction()]));
        let steps = explored_steps(model);
        for [before, after] in &steps {
            assert!(proof.holds("step", &[before, after]), "{before:?}\n{after:?}");
        }
        for state in steps.iter().flatten().collect::<BTreeSet<_>>() {
            assert!(proof.holds("invariant", &[state]), "{state:?}");
        }
        for kind in ["grant", "read", "request", "write", "stutter"] {
            let is_taken = steps.iter().any(|[before, after]| proof.holds(kind, &[before, after]));
            assert!(is_taken, "the code never takes the proof's step `{kind}`");
        }
    }
}

#[test]
fn omitting_a_premise_violates_the_invariant_of_the_proof() {
    let proof = Proof::load();
    for (premise, weakened) in [
        (Premise::IncreasingTokens, "repeated-grant"),
        (Premise::FencedReads, "unfenced-read"),
        (Premise::DurableFence, "forget"),
    ] {
        let steps = explored_steps(FencingModel::new(2, 0).without(premise));
        let leaves = |[before, after]: &[Abstraction; 2]| {
            proof.holds(weakened, &[before, after])
                && !proof.holds("step", &[before, after])
                && !proof.holds("invariant", &[after])
        };
        assert!(steps.iter().any(leaves), "{premise:?}");
    }
}
