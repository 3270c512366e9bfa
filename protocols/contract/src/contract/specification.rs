//! Specifications: the rules that every step of a server must follow.
//!
//! A bug's first incorrect step can be within a model's bounds even if the resulting violation is
//! not. The model checker therefore checks each step against the rules of the algorithm, and
//! reports a step that breaks a rule as a violation of `agreement`.
//!
//! The rules are the named assertions of a lock's `spec.smt2`. z3 proves from that file that tokens
//! increase, and [`Formulas`] evaluates the same file on the real steps.

mod coverage;
mod formulas;
mod parser;
mod step;

pub use coverage::{Case, Coverage};
pub use formulas::{Abstraction, Formulas, Value};
pub use step::{Part, Step};

/// What is known about the rules that a lock's servers follow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Specification {
    /// The rules apply, but the lock has no tokens, or the proof does not cover its tokens.
    Checked,
    /// It is proved that the rules make tokens increase.
    Proved,
    /// The same, under an assumption that the lock need not satisfy, such as "fixed membership".
    ProvedWith(&'static str),
}

/// The rule that a restart must follow. The proofs assume it in their model of a crash.
pub(crate) const RECOVERY_RULE: &str = "a restarted server recovers exactly what is on its disk";
