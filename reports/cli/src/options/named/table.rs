//! The fixed scenarios behind the table of `compare`.

use super::library;
use locklab_comparison::fixed::FixedCase;
use locklab_contract::contract::Fencing;
use locklab_scenarios::catalogue::guests::MAX_COMPARED;
use locklab_scenarios::questions::{COST, Question};
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::Scenario;

/// Returns true if these locks are few enough for one table.
pub(crate) fn fit_a_table(locks: &Registry) -> bool {
    locks.entries().len() <= MAX_COMPARED
}

/// Returns the scenarios of the table; none if the locks are too many.
pub(crate) fn scenarios(locks: &Registry) -> Vec<Scenario> {
    let all = Question::ALL.into_iter().flat_map(|question| scenarios_of(question, locks));
    if fit_a_table(locks) {
        all.chain(locklab_comparison::fixed::find(COST, None)).collect()
    } else {
        Vec::new()
    }
}

fn scenarios_of(question: Question, locks: &Registry) -> impl Iterator<Item = Scenario> {
    let cases = locklab_comparison::fixed::cases(question, None).into_iter();
    let cases = cases.filter(|case| locks.entries().iter().any(|lock| runs_case(lock, case)));
    cases.map(|case| case.scenario)
}

/// Returns false for a case that needs tokens which the lock lacks, or that is too slow for it.
pub(crate) fn runs_case(lock: &RegisteredLock, case: &FixedCase) -> bool {
    (case.is_basic || !library::is_library(lock.name()))
        && (case.scenario.fencing == Fencing::None
            || lock.build(&Scenario::default()).semantics().fenced)
}
