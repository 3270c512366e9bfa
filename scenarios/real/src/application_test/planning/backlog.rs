//! Leaves a job undone before a fault that hits idle workers.
//!
//! If all jobs were finished before that fault, no check could notice that the workers no longer ask for work.

use super::faults::Target;
use super::points::Trace;
use super::survey::Survey;
use crate::application_test::description::application::Application;
use crate::application_test::running::{Case, Fault};
use crate::campaign::fault::Action;

/// The cases in which the last job fails before this fault. There are none if work follows the fault anyway.
pub(super) fn cases(
    application: &Application,
    survey: &Survey,
    trace: &Trace<'_>,
    fault: &Fault,
) -> Vec<Case> {
    let mut work = trace.iter().filter(|(it, _)| survey.focus.covers(it) && !it.route.is_reliable);
    let last = work.next_back().filter(|(it, _)| it.at < fault.start());
    let Some(target) = last.and_then(|(it, step)| Some(Target::new(it.asked.as_ref()?, step)))
    else {
        return Vec::new();
    };
    let failures = [Action::Error, Action::Crash].into_iter();
    let failures = failures.filter_map(|action| target.fault(application, action));
    let cases = failures.map(|failure| survey.base.with_faults(vec![failure, fault.clone()]));
    let cases = cases.map(|case| Case { aims_from: Some(1), ..case });
    cases.filter(|case| case.is_tolerated(application)).collect()
}
