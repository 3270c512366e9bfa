//! Corrects sampled answers with the search for the worst timing, which also knows the violations
//! of real products.

use super::{Answer, Example, Safety, Service};
use crate::advice::{Counterexample, FaultOutcome, LockLimits};
use crate::report::Report;
use locklab_scenarios::limits::Trial;
use locklab_scenarios::questions::Question;

/// Returns the limits of a lock, if they could be measured.
pub(super) fn limits<'a>(report: &'a Report, lock: &str) -> Option<&'a LockLimits> {
    report.limits.as_ref()?.products.iter().find(|limits| limits.lock == lock && limits.job_ms > 0)
}

/// Replaces each result that a known counterexample contradicts.
pub(super) fn apply(limits: &LockLimits, question: Question, answer: &mut Answer) {
    fn failure(outcome: &FaultOutcome) -> Option<&Counterexample> {
        if let FaultOutcome::Unsafe { run, .. } = outcome { Some(run) } else { None }
    }
    // For a single server, these were measured in another deployment, with a replica.
    let is_failover = matches!(question, Question::ServerLost | Question::ServersPartitioned);
    let is_about = |run: &Counterexample, row: Option<Question>| {
        (limits.servers > 1 || !is_failover)
            && [row, Trial::find(&run.scenario).and_then(|it| it.question())]
                .contains(&Some(question))
    };
    let unfenced = [
        (limits.pause.counterexample(), Question::HolderPauses),
        (failure(&limits.restart), Question::ServerRestarts),
        (failure(&limits.failover), Question::ServerLost),
        (failure(&limits.partition), Question::HolderPartitioned),
    ];
    let unfenced =
        unfenced.into_iter().find_map(|(run, of)| run.filter(|it| is_about(it, Some(of))));
    // A lock that fails without any fault is safe under none.
    if let Some(run) = unfenced.or(failure(&limits.fault_free))
        && !answer.unfenced.0.is_violation()
    {
        answer.unfenced = (Safety::TwoHolders, Some(Example::Known(run.clone())));
    }
    let fenced = limits.with_fencing.as_ref().and_then(|safety| safety.counterexample());
    if let Some(run) = fenced.filter(|it| is_about(it, None) && !answer.fenced.0.is_violation()) {
        answer.fenced = (Safety::LostUpdate, Some(Example::Known(run.clone())));
        if !answer.unfenced.0.is_violation() {
            answer.unfenced = answer.fenced.clone();
        }
    }
    // A timeout that is longer than the runs still ends.
    let (Some(takeover), (Service::Stops, _)) = (limits.takeover_ms, &answer.service) else {
        return;
    };
    if question == Question::HolderCrashes && takeover > LONGEST_OBSERVED_MS {
        answer.service.0 = Service::Stalls(takeover);
    }
}

/// The longest stall that the runs of a question can observe at the default lease.
const LONGEST_OBSERVED_MS: u64 = 30_000;
