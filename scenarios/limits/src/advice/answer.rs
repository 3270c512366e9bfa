//! The short answer of `choose`: what an expert would say first.

use super::choice::Candidate;
use super::lock_limits::{FaultOutcome, LockLimits, Safety, TokenKind};
use super::requirements::{Requirements, WorkloadKind};
use crate::wording::capitalized;
use locklab_scenarios::program;

/// The recommendation, a few labelled sentences, and one command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The recommendation in one sentence.
    pub headline: String,
    /// The sentences, each after its label.
    pub points: Vec<(&'static str, String)>,
    /// The command to run next.
    pub command: String,
}

impl Answer {
    /// `candidates` are ranked, with the recommended ones first.
    pub(super) fn of(needs: &Requirements, candidates: &[Candidate]) -> Self {
        let mut recommended = candidates.iter().filter(|candidate| candidate.recommended);
        let mut answer = match recommended.next() {
            Some(best) => Self::recommend(needs, best, recommended.next()),
            None => Self::reject(needs, candidates),
        };
        answer.points.push(("Without a lock", without_a_lock(needs).to_owned()));
        answer
    }

    /// Returns the locks that the answer names, or whose results decide its advice.
    pub(super) fn depends_on<'a>(
        needs: &Requirements,
        candidates: &'a [Candidate],
    ) -> Vec<&'a str> {
        let recommended = candidates.iter().filter(|it| it.recommended).map(|it| &it.limits);
        let mut named = Vec::from_iter(recommended);
        named.dedup_by_key(|limits| &limits.lock);
        named.truncate(2);
        if named.is_empty() {
            named.extend(candidates.first().map(|it| &it.limits));
            named.extend(safe_with_fencing(needs, candidates));
        }
        named.into_iter().map(|limits| limits.lock.as_str()).collect()
    }

    fn recommend(needs: &Requirements, best: &Candidate, second: Option<&Candidate>) -> Self {
        let limits = &best.limits;
        let (condition, reason) = match (limits.fenced, limits.token) {
            (true, TokenKind::Transaction) => (
                "Retry a transaction that is aborted. Take several locks in one order, or the \
                 database aborts one transaction as a deadlock.",
                "Safe at any timing, because a transaction that has lost its lock cannot commit.",
            ),
            (true, _) => (
                "Your storage rejects reads and writes with a stale fencing token. Any other side \
                 effect needs an idempotency key.",
                "Safe at any timing, because a former holder has an older token than the next one.",
            ),
            (false, _) if needs.correctness => ("No operator forces a takeover.", ""),
            (false, _) => ("Doing the work twice is harmless.", ""),
        };
        let reason = match reason {
            "" => best.reason.clone(),
            argument => format!("{argument} {}", best.takeover()),
        };
        let conditions = assumptions(limits).into_iter().chain([condition.to_owned()]);
        let runner_up = second.map_or_else(
            || "None of the other locks fits.".to_owned(),
            |second| format!("{}: {}.", second.limits.lock, second.limits.about),
        );
        let points = [
            Some(("Condition", conditions.collect::<Vec<_>>().join(" "))),
            Some(("Reason", reason)),
            limits.validation.as_ref().map(|label| ("Evidence", capitalized(label) + ".")),
            failover_loss(limits).map(|loss| ("Failover", loss.to_owned())),
            Some(("Runner-up", runner_up)),
        ];
        Self {
            headline: format!("Use {}: {}.", limits.lock, limits.about),
            points: points.into_iter().flatten().collect(),
            command: format!("{} about {}", program::call(), limits.lock),
        }
    }

    fn reject(needs: &Requirements, candidates: &[Candidate]) -> Self {
        let first = candidates.first();
        let reason = first.map(|it| ("Reason", format!("{}: {}", it.limits.lock, it.reason)));
        let is_leader = needs.workload == Some(WorkloadKind::Leader);
        let (instead, options) = match safe_with_fencing(needs, candidates) {
            _ if !needs.correctness => {
                ("Use a lease that is renewed, or one that outlasts the job.", "waste".to_owned())
            }
            Some(lock) if lock.token == TokenKind::Transaction => (
                "If the data is in your database, lock its row with `SELECT ... FOR UPDATE` and \
                 write in that transaction. Otherwise the storage must check a fencing token.",
                format!("damage --same-database --have {}", lock.lock),
            ),
            Some(lock) => (
                "Make the storage reject reads and writes with a stale fencing token.",
                format!("damage --fence --have {}", lock.lock),
            ),
            None if is_leader => {
                ("Use a lock whose fencing token the storage checks.", "damage --fence".to_owned())
            }
            None => (
                "Use a row lock in the database that has the data, or a lock whose fencing token \
                 the storage checks.",
                "damage --fence".to_owned(),
            ),
        };
        let workload = if is_leader { " --workload leader" } else { "" };
        Self {
            headline: "None of these locks meets your requirements.".to_owned(),
            points: reason.into_iter().chain([("Instead", instead.to_owned())]).collect(),
            command: format!("{} choose --impact {options}{workload}", program::call()),
        }
    }
}

/// Returns the best lock that a check in the storage would make safe. A row lock needs no new service.
fn safe_with_fencing<'a>(
    needs: &Requirements,
    candidates: &'a [Candidate],
) -> Option<&'a LockLimits> {
    let mut unfenced = candidates.iter().map(|it| &it.limits).filter(|limits| !limits.fenced);
    let row_lock = unfenced.clone().find(|limits| limits.token == TokenKind::Transaction);
    row_lock.filter(|_| needs.workload != Some(WorkloadKind::Leader)).or_else(|| {
        unfenced.find(|limits| {
            limits.token == TokenKind::Token
                && matches!(limits.with_fencing, Some(Safety::Safe { .. }))
        })
    })
}

/// Returns what a failover loses, if the lock is safe only because the data is in its database.
pub(super) fn failover_loss(limits: &LockLimits) -> Option<&'static str> {
    let may_fail = !matches!(limits.failover, FaultOutcome::Safe | FaultOutcome::NotApplicable);
    (limits.fenced && limits.token == TokenKind::Transaction && may_fail).then_some(
        "A failover to an asynchronous replica loses the last committed transactions, whichever \
         lock you use. Replicate synchronously to keep them.",
    )
}

/// Says when the workload needs no lock at all.
pub(super) fn without_a_lock(needs: &Requirements) -> &'static str {
    match needs.workload {
        Some(WorkloadKind::Scheduled) => {
            "No lock is needed if the job is idempotent and one scheduler starts it, such as a \
             Kubernetes CronJob with `concurrencyPolicy: Forbid`."
        }
        _ if needs.correctness => {
            "No lock is needed if a conditional write (`UPDATE ... WHERE version = ?`), a unique \
             constraint or an idempotency key can reject the second attempt."
        }
        _ => {
            "No lock is needed if the work is cheap to repeat, or if a conditional write or a \
             unique constraint can claim it."
        }
    }
}

/// Returns what a profile's caveats assume of the user's code, without the parts about scenarios.
pub fn assumptions(limits: &LockLimits) -> Vec<String> {
    const OPENINGS: [&str; 3] =
        ["Results assume that ", "They also assume that ", "Results with fencing assume that "];
    let sentences = limits.caveats.iter().flat_map(|caveat| caveat.split(". "));
    let assumed = sentences.filter_map(|sentence| {
        let openings = &OPENINGS[..if limits.fenced { 3 } else { 2 }];
        let rest = openings.iter().find_map(|opening| sentence.strip_prefix(opening));
        let rest = rest.or(sentence.starts_with("Only ").then_some(sentence))?;
        let rest = rest.split(", unless the scenario").next()?.trim_end_matches('.');
        Some(capitalized(&rest.replace(", and that ", ", and ")) + ".")
    });
    assumed.collect()
}
