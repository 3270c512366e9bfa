//! Describes a violation as a finding.

use super::blame::late_release;
use super::checker::Violation;
use super::history::Aftermath;
use super::runner::Run;
use super::signature::Signature;
use super::story::{sharing, story_of};
use crate::campaign::story;
use locklab_test_report::{Harm, Rule, TestFinding};

/// Describes a violation of a run, and what became of a lock or a client that seemed stuck.
pub(super) fn finding(
    run: &Run,
    violation: &Violation,
    aftermath: Option<Aftermath>,
) -> TestFinding {
    let rule = Signature::of(run, violation).cause().unwrap_or(violation.property);
    let summary = match rule {
        Rule::NamesIndependent => {
            let names = Vec::from_iter(run.case.contended_locks()).join(" and ");
            format!("with the names {names}, {}", violation.summary)
        }
        Rule::ShortLeaseWorks => format!(
            "with a lease of {:?}, which the library or its adapter may round down, {}",
            run.case.lease(),
            violation.summary
        ),
        _ => violation.summary.clone(),
    };
    let release = late_release(&run.history, violation).map(|(at, request)| {
        format!(
            "the release of c{} sent `{}`, which arrived at {at}",
            request.client + 1,
            request.text
        )
    });
    let later = aftermath.map(|Aftermath { failed, succeeded }| match succeeded {
        Some(at) => format!(
            "a new attempt failed at {failed} and succeeded at {at}, but a recovery may take only {:?}",
            run.history.recovery()
        ),
        None => format!("a new attempt still failed at {failed}"),
    });
    let remedy = run.case.control.remedy.map(|it| it.failure().to_owned());
    let remarks = release.into_iter().chain(sharing(run)).chain(remedy).chain(later);
    let summary = remarks.fold(summary, |all, it| format!("{all}; {it}"));
    let has_healed = aftermath.is_some_and(|it| it.succeeded.is_some());
    let harm_of = |it: &Violation| it.harm.filter(|harm| *harm != Harm::StaysTaken || !has_healed);
    let mut finding = TestFinding {
        rule,
        faults: story::fault_kinds(run.history.injected().map(|fault| fault.action)),
        lease_ms: run.case.lease_ms,
        story: story_of(run, violation),
        ..TestFinding::new(violation.property, summary)
    };
    harm_of(violation).into_iter().for_each(|harm| finding.add_harm(harm, None));
    // The violation that explains a bug best need not be its worst consequence.
    for other in run.verdict.violations.iter().filter(|it| it.excuse.or(violation.excuse).is_none())
    {
        harm_of(other).into_iter().for_each(|harm| finding.add_harm(harm, Some(&other.summary)));
    }
    finding
}
