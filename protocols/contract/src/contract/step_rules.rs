//! Rules that every step of a server must follow.
//!
//! The harm of a bug can lie beyond a model's bounds even though its first wrong step does not. The
//! model checker therefore checks each step against the rules of the algorithm, and reports one that
//! breaks a rule as a violation of `agreement`.

use super::effects::Effects;
use super::node::{InputOf, Node};

/// One step of a node.
#[derive(Debug)]
#[non_exhaustive]
pub struct Step<'a, N: Node> {
    /// The state before the step.
    pub before: &'a N,
    /// Its input.
    pub input: &'a InputOf<N>,
    /// The state after the step.
    pub after: &'a N,
    /// Its effects.
    pub effects: &'a Effects<N>,
}

/// A rule in a sentence, and a function that returns true if a step follows it.
pub type StepRule<N> = (&'static str, fn(&Step<'_, N>) -> bool);

impl<'a, N: Node> Step<'a, N> {
    /// Describes a step.
    pub fn new(
        before: &'a N,
        input: &'a InputOf<N>,
        after: &'a N,
        effects: &'a Effects<N>,
    ) -> Self {
        Self { before, input, after, effects }
    }

    /// Returns the first of the node's rules that it breaks.
    pub fn broken_rule(&self) -> Option<&'static str> {
        N::STEP_RULES.iter().find(|(_, is_followed)| !is_followed(self)).map(|(rule, _)| *rule)
    }
}
