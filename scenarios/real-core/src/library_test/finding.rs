//! Describes a violation as a finding.

use super::blame::late_release;
use super::checker::Violation;
use super::runner::Run;
use super::signature::Signature;
use super::story::{sharing, story_of};
use crate::campaign::story;
use locklab_scenarios_core::test_report::{Cause, TestFinding};

/// Describes a violation of a run.
pub(super) fn finding(run: &Run, violation: &Violation) -> TestFinding {
    let summary = match Signature::of(run, violation).cause() {
        Some(cause @ Cause::NamesIndependent) => {
            let names = Vec::from_iter(run.case.contended_locks()).join(" and ");
            cause.summary(&format!("with the names {names}, {}", violation.summary))
        }
        Some(cause @ Cause::ShortLeaseWorks) => cause.summary(&format!(
            "with a lease of {:?}, which the library or its adapter may round down, {}",
            run.case.lease(),
            violation.summary
        )),
        Some(cause) => cause.summary(&violation.summary),
        None => violation.summary.clone(),
    };
    let release = late_release(&run.history, violation).map(|(at, request)| {
        format!(
            "the release of c{} sent `{}`, which arrived at {at}",
            request.client + 1,
            request.text
        )
    });
    let summary =
        release.into_iter().chain(sharing(run)).fold(summary, |all, it| format!("{all}; {it}"));
    let faults = run.history.injected().map(|fault| fault.action);
    let mut finding =
        story::finding((violation.property, summary), faults, story_of(run, violation));
    violation.harm.into_iter().for_each(|harm| finding.add_harm(harm, None));
    // The violation that explains a bug best need not be its worst consequence.
    for other in run.verdict.violations.iter().filter(|it| it.excuse.or(violation.excuse).is_none())
    {
        other.harm.into_iter().for_each(|harm| finding.add_harm(harm, Some(&other.summary)));
    }
    TestFinding { lease_ms: run.case.lease_ms, ..finding }
}
