//! The text around a ranking: the requirements, and advice that applies to all candidates.

use super::answer::{failover_loss, without_a_lock};
use super::choice::Candidate;
use super::lock_limits::{FaultOutcome, LockLimits, Safety, TokenKind};
use super::requirements::{Loss, Requirements, WorkloadKind};
use crate::wording::{duration, list, millis};
use std::time::Duration;

pub(super) fn describe(needs: &Requirements) -> String {
    let time = |time: Duration| duration(millis(time));
    let goal =
        if needs.correctness { "No update may be lost" } else { "Duplicate work is harmless" };
    let workload = needs.workload.map(|workload| match workload {
        WorkloadKind::Short => "The lock guards short critical sections",
        WorkloadKind::Long => "The lock guards a long job",
        WorkloadKind::Scheduled => "The lock guards a scheduled job",
        WorkloadKind::Leader => "The lock elects a leader",
    });
    let replicas = match needs.replicas {
        Some(true) => "A replica takes over from a failed server",
        Some(false) => "Single servers have no replica",
        None => "Servers may have replicas",
    };
    let storage = match (needs.same_database, needs.checks_tokens) {
        (true, true) => "The data is in the lock's database, which also checks tokens",
        (true, false) => "The data is in the lock's database",
        (false, true) => "The storage checks fencing tokens",
        (false, false) => "The storage does not check fencing tokens",
    };
    let sentences = [
        Some(goal.to_owned()),
        workload.map(str::to_owned),
        needs.job().map(|job| format!("It is held for up to {}", time(job))),
        Some(format!("Pauses last up to {}", time(needs.pause))),
        needs.system.lease.map(|lease| format!("The lease is {}", time(lease))),
        needs.system.round_trip.map(|rtt| format!("A round trip takes {}", time(rtt))),
        needs.system.clock_rate.map(|rate| {
            let rate = locklab_contract::text::percent::Percent::from_field(rate);
            format!("Clocks drift by {rate} %")
        }),
        Some(replicas.to_owned()),
        needs.survives.map(|loss| match loss {
            Loss::Server => "The lock must survive the loss of a server".to_owned(),
            Loss::Region => "The lock must survive the loss of a region".to_owned(),
        }),
        needs.correctness.then(|| storage.to_owned()),
    ];
    sentences.into_iter().flatten().collect::<Vec<_>>().join(". ") + "."
}

pub(super) fn without_failover(limits: &LockLimits) -> LockLimits {
    LockLimits { failover: FaultOutcome::NotApplicable, ..limits.clone() }
}

pub(super) fn notes(needs: &Requirements, candidates: &[Candidate]) -> Vec<String> {
    let rejected = || candidates.iter().filter(|candidate| !candidate.recommended);
    let names = |matches: &dyn Fn(&LockLimits) -> bool| {
        let locks = rejected().map(|candidate| &candidate.limits).filter(|limits| matches(limits));
        Some(list(locks.map(|limits| &limits.lock))).filter(|names| !names.is_empty())
    };
    let fails_only_in_failover = |limits: &LockLimits| {
        let alone = without_failover(limits);
        let is_safe = matches!(alone.safety(), Safety::Safe { .. });
        let is_misfit =
            limits.token == TokenKind::Transaction && needs.workload == Some(WorkloadKind::Leader);
        is_safe && !is_misfit && limits.servers == 1 && limits.safety() != alone.safety()
    };
    let is_too_short =
        |limits: &LockLimits| limits.lease_is_assumed && limits.fault_free != FaultOutcome::Safe;
    let mut notes = Vec::new();
    if needs.correctness && needs.replicas.is_none() {
        notes.extend(names(&fails_only_in_failover).map(|names| {
            format!("A failover rules out {names}. If you have no replica, pass `--replicas no`.")
        }));
    }
    notes.extend(names(&is_too_short).map(|names| {
        format!(
            "The job outlasts the lease that was assumed for {names}. Pass yours with `--lease`."
        )
    }));
    let is_fenced = candidates.iter().any(|one| one.recommended && one.limits.fenced);
    let general = match (needs.correctness, is_fenced) {
        (true, true) => Some(
            "Fencing protects only the storage that enforces it. A side effect elsewhere, such as \
             a charge, needs an idempotency key.",
        ),
        (true, false) => Some(
            "No lease stops a paused holder from writing late. That takes a check where the data \
             is: a fencing token (`--fence`), a row lock in the transaction that writes \
             (`--same-database`), or an idempotency key.",
        ),
        (false, _) => None,
    };
    let schedule = (needs.workload == Some(WorkloadKind::Scheduled)).then_some(
        "A lock only prevents overlap. An instance that starts late runs the job again, unless the \
         lock has a minimum hold time or the job records its last run.",
    );
    let best = candidates.first().filter(|best| best.recommended);
    let loss = best.and_then(|best| failover_loss(&best.limits));
    let others = [loss, general, schedule, Some(without_a_lock(needs))];
    notes.extend(others.into_iter().flatten().map(str::to_owned));
    notes
}
