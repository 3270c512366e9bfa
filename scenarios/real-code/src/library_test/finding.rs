//! Describes a violation as a finding, and recognises the same bug in other runs.

use super::case::{Action, Phase, Start};
use super::checker::Violation;
use super::runner::Run;
use super::story::story;
use locklab_scenarios_core::test_report::{Cause, Property, TestFinding};
use std::collections::BTreeSet;

/// Something that a bug needs in order to show.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Condition {
    /// A fault in this phase. One flaw in a call is usually exposed by several kinds of fault.
    FaultIn(Phase),
    WrongClock,
    SeveralNames,
    ColdStart,
    SharedObject,
}

/// The rule that a run violated, and the conditions under which it did.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Signature {
    rule: (Property, Option<Cause>),
    conditions: BTreeSet<Condition>,
}

impl Signature {
    pub(super) fn of(run: &Run, violation: &Violation) -> Self {
        let faults = run.history.disturbances.iter().filter(|it| it.from <= violation.evident_at);
        let faults = faults.map(|fault| match fault.action {
            Action::JumpClock(_) => Condition::WrongClock,
            _ => Condition::FaultIn(fault.phase),
        });
        let others = [
            (run.case.contended_locks().len() > 1, Condition::SeveralNames),
            (run.case.start == Start::Cold, Condition::ColdStart),
            (run.case.shared, Condition::SharedObject),
        ];
        let others = others.into_iter().filter_map(|(holds, condition)| holds.then_some(condition));
        Self { rule: violation.rule(), conditions: faults.chain(others).collect() }
    }

    /// True if the bug with this signature, that of a shrunk case, accounts for the other.
    pub(super) fn explains(&self, other: &Self) -> bool {
        let is_stall = |(property, cause): (Property, Option<Cause>)| {
            cause.is_none()
                && matches!(
                    property,
                    Property::NoLeak | Property::NoDeadlock | Property::NoLostWakeup
                )
        };
        // Who happens to be waiting decides how the same leftover is described.
        let is_same_stall =
            is_stall(self.rule) && is_stall(other.rule) && !self.conditions.is_empty();
        (self.rule == other.rule || is_same_stall) && self.conditions.is_subset(&other.conditions)
    }

    /// The most specific rule. A condition that shrinking could not remove is a part of the cause.
    fn cause(&self) -> Option<Cause> {
        let needs = |condition| self.conditions.contains(&condition);
        match self.rule.1 {
            _ if needs(Condition::WrongClock) => Some(Cause::ClockIndependent),
            None if needs(Condition::SeveralNames) => Some(Cause::NamesIndependent),
            cause => cause,
        }
    }
}

/// Describes a violation of a run.
pub(super) fn finding(run: &Run, violation: &Violation) -> TestFinding {
    let summary = match Signature::of(run, violation).cause() {
        Some(cause @ Cause::NamesIndependent) => {
            let names = Vec::from_iter(run.case.contended_locks()).join(" and ");
            cause.summary(&format!("with the names {names}, {}", violation.summary))
        }
        Some(cause) => cause.summary(&violation.summary),
        None => violation.summary.clone(),
    };
    // An exit is recorded as a crash, but was not injected.
    let is_exit = |from| run.history.exits.iter().any(|exit| exit.at == from);
    let faults = run.history.disturbances.iter().filter(|it| !is_exit(it.from));
    let faults: BTreeSet<&str> = faults.map(|fault| fault.action.kind()).collect();
    TestFinding {
        guarantee: violation.property,
        faults: faults.into_iter().map(str::to_owned).collect(),
        summary,
        lease_ms: run.case.lease_ms,
        found_after_seconds: 0.0,
        found_after_runs: 0,
        occurrences: 1,
        reproducible: true,
        story: story(run, violation.evident_at),
        replay: String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::Condition::{FaultIn, WrongClock};
    use super::Phase::{Acquire, Release};
    use super::Property::{MutualExclusion, NoDeadlock, NoLeak};
    use super::*;

    fn signature(property: Property, conditions: &[Condition]) -> Signature {
        Signature { rule: (property, None), conditions: conditions.iter().copied().collect() }
    }

    #[test]
    fn one_flaw_in_a_call_is_one_bug() {
        let leak = signature(NoLeak, &[FaultIn(Acquire)]);
        assert!(leak.explains(&signature(NoDeadlock, &[FaultIn(Acquire), WrongClock])));
        assert!(!leak.explains(&signature(NoLeak, &[FaultIn(Release)])));
        assert!(!leak.explains(&signature(MutualExclusion, &[FaultIn(Acquire)])));
        assert!(!signature(NoLeak, &[]).explains(&signature(NoDeadlock, &[])));
    }
}
