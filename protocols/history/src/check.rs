//! Checks a recorded history for linearizability, mutual exclusion and token order.

use crate::model::LockModel;
use crate::recorded::RecordedHistory;
use locklab_core::contract::{Guarantee, Sharing};
use locklab_core::spec::linearizable::{
    Budget, History, HistoryVerdict, LockAction, LockSemantics, MutexSemantics, OperationOutcome,
    check,
};
use locklab_core::spec::{MonitorSettings, Monitors, Verdict};
use locklab_core::time::Time;
use std::time::Duration;

/// The result of checking a history.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HistoryReport {
    /// The lock model that was applied.
    pub model: LockModel,
    /// The verdict on linearizability, then on each other guarantee that the history exercises.
    pub verdicts: Vec<(Guarantee, Verdict)>,
    /// The number of calls and returns in the shortest prefix that is not linearizable.
    pub failing_prefix: Option<usize>,
    /// A more permissive model that the history satisfies, if it violates the inferred one.
    pub alternative: Option<LockModel>,
}

impl HistoryReport {
    /// Returns true if any guarantee was violated.
    pub fn is_broken(&self) -> bool {
        self.verdicts.iter().any(|(_, verdict)| verdict.is_broken())
    }

    /// Returns true if every verdict is `held`.
    pub fn is_held(&self) -> bool {
        self.verdicts.iter().all(|(_, verdict)| *verdict == Verdict::Held)
    }
}

impl RecordedHistory {
    /// Checks the history against a lock model, or against the one that its operations suggest.
    pub fn check(&self, semantics: Option<LockSemantics>, budget: Budget) -> HistoryReport {
        let mut history = self.for_checker();
        history.semaphore &= semantics.is_none();
        let model = semantics.map_or_else(|| LockModel::infer(&history), LockModel::chosen);
        let succeeded = |outcome| matches!(outcome, OperationOutcome::Ok(_));
        let (mut failing_prefix, mut alternative) = (None, None);
        let linearizable = match check(&history, model.semantics, budget) {
            HistoryVerdict::Broken { prefix, at, reason } => {
                failing_prefix = Some(prefix);
                if semantics.is_none() {
                    alternative = find_alternative(&history, model.semantics, at, budget);
                }
                Verdict::broken(Time(at), reason)
            }
            HistoryVerdict::Unknown { reason } => Verdict::Unknown { reason },
            HistoryVerdict::Fits if history.operations.iter().any(|it| succeeded(it.outcome)) => {
                Verdict::Held
            }
            HistoryVerdict::Fits => {
                Verdict::not_exercised("no operation is known to have succeeded")
            }
        };
        let mut verdicts = vec![(Guarantee::Linearizable, linearizable)];
        verdicts.extend(monitor(
            &self.ranked,
            model.semantics,
            history.has_exclusive_owners(model.semantics),
        ));
        for (_, verdict) in &mut verdicts {
            if let Verdict::Broken { reason, .. } | Verdict::Unknown { reason } = verdict {
                *reason = self.translate(reason);
            }
        }
        HistoryReport { model, verdicts, failing_prefix, alternative }
    }
}

/// Runs the monitors that need only what clients observe.
fn monitor(
    history: &History,
    semantics: LockSemantics,
    has_owners: bool,
) -> Vec<(Guarantee, Verdict)> {
    let exclusion = has_owners.then_some(Guarantee::MutualExclusion);
    let guarantees: Vec<Guarantee> = exclusion.into_iter().chain([Guarantee::TokenOrder]).collect();
    let semantics = semantics.for_monitors();
    let settings = MonitorSettings { semantics, progress_bound: Duration::ZERO };
    let mut monitors = Monitors::new(settings).watching_only(&guarantees);
    let mut end = Time::ZERO;
    history.replay(semantics.sharing, &mut |at, observation| {
        monitors.observe(at, &observation);
        end = at;
    });
    let verdicts = guarantees.into_iter().map(|it| (it, monitors.verdict(it, end)));
    verdicts.filter(|(_, verdict)| !matches!(verdict, Verdict::NotExercised { .. })).collect()
}

/// Looks for a model that permits the operation that returned at `at`, and the rest of the history.
fn find_alternative(
    history: &History,
    applied: LockSemantics,
    at: u64,
    budget: Budget,
) -> Option<LockModel> {
    let LockSemantics::Mutex(applied) = applied else { return None };
    let operations = || history.operations.iter();
    let failing = operations().find(|operation| operation.returned == Some(at))?;
    let previous = operations()
        .filter(|it| (it.process, it.lock) == (failing.process, failing.lock))
        .filter(|it| it.called < failing.called && it.outcome != OperationOutcome::Fail)
        .max_by_key(|it| it.called);
    let is_nested = failing.action.acquires() && previous.is_some_and(|it| it.action.acquires());
    let candidates = match (failing.action, applied.sharing) {
        // Dropping tokens or modes would hide violations, so only a plain mutex loses its owner.
        (LockAction::Release, _) if applied == MutexSemantics::PLAIN => {
            vec![LockSemantics::Unowned]
        }
        (_, Sharing::Alone) if is_nested => {
            vec![LockSemantics::Reentrant { times: u32::MAX, fenced: applied.fenced }]
        }
        (_, Sharing::Modes) if is_nested => vec![
            MutexSemantics { reentrant: true, ..applied }.into(),
            MutexSemantics { converts: true, ..applied }.into(),
        ],
        _ => Vec::new(),
    };
    let fits = |model: &LockSemantics| check(history, *model, budget) == HistoryVerdict::Fits;
    candidates.into_iter().find(fits).map(LockModel::chosen)
}
