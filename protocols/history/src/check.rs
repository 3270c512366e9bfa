//! Checks a recorded history for linearizability, mutual exclusion and token order.

use crate::details::{returned, succeeded};
use crate::holds::Holds;
use crate::model::LockModel;
use crate::recorded::RecordedHistory;
use locklab_contract::contract::{Guarantee, Sharing};
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_core::spec::linearizable::{
    Budget, History, HistoryVerdict, LockAction, LockSemantics, MutexSemantics, OperationOutcome,
};

/// The result of checking a history.
#[derive(Clone, Debug)]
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

    /// Drops what only explains a violation of linearizability, if that is no longer certain.
    fn without_stale_evidence(mut self) -> Self {
        if !self.verdicts[0].1.is_broken() {
            self.failing_prefix = None;
            self.alternative = None;
        }
        self
    }
}

impl RecordedHistory {
    /// Checks the history against a lock model, or against the one that its operations suggest.
    pub fn check(&self, semantics: Option<LockSemantics>, budget: Budget) -> HistoryReport {
        let mut report = self.check_as_read(semantics, budget);
        self.apply_doubts(&mut report.verdicts);
        report.without_stale_evidence()
    }

    /// Checks the rows that were read, with each field that could be a part of the lock's name.
    fn check_as_read(&self, semantics: Option<LockSemantics>, budget: Budget) -> HistoryReport {
        let mut report = self.check_as_named(semantics, budget);
        if !report.is_broken() {
            return report;
        }
        let suspects = self.labels.suspects(&self.source.operations, &self.holders);
        let Some(first) = suspects.first() else { return report };
        let split = self.split_by(&suspects).check_as_named(semantics, budget);
        for (guarantee, verdict) in &mut report.verdicts {
            let Verdict::Broken { reason, .. } = verdict else { continue };
            match split.verdicts.iter().find(|(other, it)| other == guarantee && it.is_broken()) {
                Some((_, Verdict::Broken { reason: certain, .. })) => reason.clone_from(certain),
                _ => {
                    let reason = format!(
                        "violated only if `{}` is no part of the lock's name; if it is, pass \
                         `--column lock={first}` (once for each part), and otherwise `--column \
                         ignore={first}`",
                        suspects.join("` or `")
                    );
                    *verdict = Verdict::Unknown { reason };
                }
            }
        }
        report
    }

    /// Checks the history with the locks that were read.
    fn check_as_named(&self, semantics: Option<LockSemantics>, budget: Budget) -> HistoryReport {
        let semaphore = self.source.semaphore && semantics.is_none();
        let model = semantics.map_or_else(|| LockModel::infer(self), LockModel::chosen);
        let (mut failing_prefix, mut alternative) = (None, None);
        let linearizable = match self.linearizability(model.semantics, semaphore, budget) {
            HistoryVerdict::Broken { prefix, at, reason } => {
                failing_prefix = Some(prefix);
                if semantics.is_none() {
                    alternative = self.find_alternative(model.semantics, Time(at), budget);
                }
                Verdict::broken(Time(at), reason)
            }
            HistoryVerdict::Unknown { reason } => Verdict::Unknown { reason },
            HistoryVerdict::Fits if self.evidence().any(|it| succeeded(&it)) => Verdict::Held,
            HistoryVerdict::Fits => {
                Verdict::not_exercised("no operation is known to have succeeded")
            }
        };
        let mut verdicts = vec![(Guarantee::Linearizable, linearizable)];
        let has_owners =
            History { semaphore, ..History::default() }.has_exclusive_owners(model.semantics);
        let has_expiry = || self.rows().any(|it| it.action == LockAction::LeaseEnded);
        // The monitor assumes one clock, and that a holder works until it calls release.
        let needs_holds = self.terms.is_leased || self.skew.is_some() || has_owners && has_expiry();
        let watches_holders = has_owners && !needs_holds;
        let mut shapes = self.source.operations.shapes();
        if watches_holders || shapes.any(|it| matches!(it.outcome, OperationOutcome::Ok(Some(_)))) {
            verdicts.extend(self.monitor(model.semantics, watches_holders));
        }
        for (_, verdict) in &mut verdicts[1..] {
            if let Verdict::Broken { reason, .. } | Verdict::Unknown { reason } = verdict {
                *reason = self.translate(reason, &[]);
            }
        }
        if needs_holds || verdicts.iter().any(|(_, it)| self.explanation(it).is_some()) {
            verdicts.retain(|(guarantee, _)| *guarantee != Guarantee::MutualExclusion);
            self.apply_timing(&mut verdicts, model.semantics, semaphore);
        }
        let is_held =
            |it: &&mut (Guarantee, Verdict)| **it == (Guarantee::MutualExclusion, Verdict::Held);
        if let Some((_, verdict)) = verdicts.iter_mut().find(is_held).filter(|_| self.hides_order) {
            let (sharing, nests) = sharing_of(model.semantics);
            *verdict = self.hidden_order(sharing, nests).unwrap_or(Verdict::Held);
        }
        HistoryReport { model, verdicts, failing_prefix, alternative }
    }

    /// Adds mutual exclusion to the verdicts, and corrects the others for leases and skew.
    fn apply_timing(
        &self,
        verdicts: &mut Vec<(Guarantee, Verdict)>,
        semantics: LockSemantics,
        may_be_semaphore: bool,
    ) {
        let watched = semantics.for_monitors();
        let (sharing, nests) = sharing_of(semantics);
        for (guarantee, verdict) in verdicts.iter_mut() {
            self.reconsider(verdict, || match guarantee {
                Guarantee::TokenOrder => self.certain_stale_token(),
                _ => self
                    .certain_early_grant(sharing, nests)
                    .or_else(|| watched.fenced.then(|| self.certain_stale_token())?),
            });
        }
        let mut holds = Holds::new(self, nests);
        let exclusion = self.exclusion(&mut holds, sharing);
        let linearizable = &mut verdicts[0].1;
        let is_excluded = exclusion.as_ref().is_none_or(|it| *it == Verdict::Held);
        match self.expiries.renewal_after_release {
            Some((renewal, release)) if !linearizable.is_broken() => {
                *linearizable = self.renewal_after_release(renewal, release);
            }
            _ if *linearizable == Verdict::Held && self.expiries.has_guess && !is_excluded => {
                let reason = "it depends on when a lease expired; pass `--lease`".to_owned();
                *linearizable = Verdict::Unknown { reason };
            }
            _ => {}
        }
        if let Some(row) = self.expiries.silent_release.filter(|_| *linearizable == Verdict::Held) {
            let reason = format!(
                "{} passed to another client within the lease of {}, who may have released it: \
                 client-go logs no release, so log your own and describe it with `--event`",
                self.lock_of(row),
                self.client_of(row),
            );
            *linearizable = Verdict::Unknown { reason };
        }
        verdicts.splice(1..1, exclusion.map(|it| (Guarantee::MutualExclusion, it)));
        let doubt = match semantics {
            LockSemantics::Unowned if holds.has_foreign_release => {
                "leases and skew need a model in which only the holder releases"
            }
            _ if may_be_semaphore => "the history may belong to a semaphore; choose with `--as`",
            _ => return,
        };
        for (_, verdict) in verdicts.iter_mut().filter(|(_, verdict)| verdict.is_broken()) {
            *verdict = Verdict::Unknown { reason: doubt.to_owned() };
        }
    }

    fn renewal_after_release(&self, renewal: usize, release: usize) -> Verdict {
        let [renewed, released] = [renewal, release].map(|index| returned(&self.row(index)));
        let reason = format!(
            "{}'s renewal of {} succeeded at {} although it had released it at {}",
            self.client_of(renewal),
            self.lock_of(renewal),
            self.moment_of(renewal, renewed),
            self.moment_of(release, released),
        );
        Verdict::broken(self.rank_time(renewed), reason)
    }

    /// Looks for a model that permits the operation that returned at `at`, and the rest of the history.
    fn find_alternative(
        &self,
        applied: LockSemantics,
        at: Time,
        budget: Budget,
    ) -> Option<LockModel> {
        let LockSemantics::Mutex(applied) = applied else { return None };
        let time = self.file_time(at)?;
        let failing = self.evidence().find(|it| it.end.is_some_and(|end| end.time == time))?;
        let previous = self
            .evidence()
            .filter(|it| (it.process, it.lock) == (failing.process, failing.lock))
            .filter(|it| it.call.time < failing.call.time && it.outcome != OperationOutcome::Fail)
            .max_by_key(|it| it.call.time);
        let is_nested =
            failing.action.acquires() && previous.is_some_and(|it| it.action.acquires());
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
        candidates.into_iter().find(|model| self.fits(*model, budget)).map(LockModel::chosen)
    }
}

/// Returns who may hold a lock together, and true if a holder may acquire it again.
fn sharing_of(semantics: LockSemantics) -> (Sharing, bool) {
    let watched = semantics.for_monitors();
    match semantics {
        LockSemantics::Semaphore { permits } => (Sharing::Permits(permits), true),
        _ => (watched.sharing, watched.reentrant),
    }
}
