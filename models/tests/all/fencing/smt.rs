//! Evaluates the definitions of the fencing proof on concrete states.

use locklab_contract::contract::specification::{self, Formulas, Value};
use locklab_models::fencing::Abstraction;

pub(crate) struct Proof(Formulas);

impl Proof {
    pub(crate) fn load() -> Self {
        Self(Formulas::parse(include_str!("../../../proofs/fencing.smt2")))
    }

    /// Evaluates a predicate on one or two states.
    pub(crate) fn holds(&self, predicate: &str, states: &[&Abstraction]) -> bool {
        let arguments = Vec::from_iter(0..states.len() as u64);
        self.0.apply(predicate, &arguments, &States(states)).expect("a definition") == true.into()
    }
}

/// A state is an index into these, and a grant an index into their grants.
struct States<'a>(&'a [&'a Abstraction]);

impl specification::Abstraction for States<'_> {
    /// Returns the grants or the versions that exist, and one more. The relations are false for
    /// all others.
    fn members(&self, sort: &str) -> Vec<u64> {
        let count = |state: &&Abstraction| match sort {
            "Grant" => state.grants.len() as u64,
            _ => state.version + 1,
        };
        (0..=self.0.iter().map(count).max().unwrap_or(0)).collect()
    }

    fn apply(&self, function: &str, arguments: &[u64]) -> Value {
        let state = self.0[arguments[0] as usize];
        let grant = || state.grants.get(arguments[1] as usize).copied().unwrap_or_default();
        match function {
            "fence" => state.fence.into(),
            "version" => state.version.into(),
            "lost" => state.lost.into(),
            "token" => grant().token.into(),
            "served" => (grant().served >> arguments[2] & 1 == 1).into(),
            "requested" => (grant().requested >> arguments[2] & 1 == 1).into(),
            "applied" => grant().applied.into(),
            _ => unreachable!("the proof does not declare `{function}`"),
        }
    }
}
