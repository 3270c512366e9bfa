//! Which cases of the rules real steps have exercised.
//!
//! A *case* is an implication whose premise holds, the first true alternative of an `or`, or a
//! branch of an `ite`. A rule whose premise never holds is vacuously true, and checks nothing.

use std::fmt;
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

/// One way in which a rule can hold.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Case {
    /// The name of its rule or definition.
    pub(super) of: &'static str,
    /// The premise, alternative or branch, in SMT-LIB.
    pub(super) formula: String,
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` in \"{}\"", self.formula, self.of)
    }
}

/// The cases that the steps of one lock have exercised. It has no effect on any step.
#[derive(Debug, Default)]
pub struct Coverage(OnceLock<(&'static [Case], Box<[AtomicBool]>)>);

impl Coverage {
    /// Returns a flag for each of these cases.
    pub(super) fn flags(&self, cases: &'static [Case]) -> &[AtomicBool] {
        let unset = || cases.iter().map(|_| AtomicBool::new(false)).collect();
        &self.0.get_or_init(|| (cases, unset())).1
    }

    /// Adds the cases that another check of the same specification has exercised.
    pub fn add(&self, other: &Self) {
        let Some((cases, flags)) = other.0.get() else { return };
        for (own, other) in self.flags(cases).iter().zip(flags) {
            own.fetch_or(other.load(Relaxed), Relaxed);
        }
    }

    /// Returns the cases that no step has exercised; `None` if no step was checked.
    pub fn missed(&self) -> Option<Vec<&'static Case>> {
        let (cases, flags) = self.0.get()?;
        let missed = cases.iter().zip(flags).filter(|(_, flag)| !flag.load(Relaxed));
        Some(missed.map(|(case, _)| case).collect())
    }
}
