//! Keeps a violation only if neither the clocks nor the order of logging can explain it.

use crate::details::{Kind, is_grant, returned};
use crate::expiry::{Expiries, Terms};
use crate::format::Format;
use crate::messages::Library;
use crate::overlap::{Overlaps, Span, keep_first};
use crate::recorded::RecordedHistory;
use crate::source::SourceOperation;
use crate::store::{Operations, sorted};
use crate::time::Clock;
use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::Token;
use locklab_core::spec::Verdict;
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};
use std::collections::BTreeMap;

/// The allowance without `--skew`, in nanoseconds. ntpd lets each clock be 128 ms wrong before it
/// steps it, and a program needs a moment to log a release.
const DEFAULT_ALLOWANCE: i128 = 250_000_000;

/// The time that ShedLock gets between freeing a lock and logging that, in nanoseconds. It includes
/// the database's commit and reply.
const SHEDLOCK_DELAY: i128 = 500_000_000;

/// Returns the longest overlap that is no evidence of a violation, and true if equal times hide the
/// order of events. If the lines show that order, it is added to the times.
pub(crate) fn allowance(
    operations: &mut Operations,
    clock: Clock,
    format: Format,
    skew: Option<i128>,
) -> (i128, bool) {
    let length = |nanos| clock.length(nanos).unwrap_or(0);
    let details = || operations.shapes().map(|shape| shape.detail);
    // Jepsen and Porcupine record in one process. So does a test whose calls have relative times.
    let is_distributed =
        format.has_columns() && (clock.is_date() || details().any(|it| it.is_event));
    let skew = skew.unwrap_or(if is_distributed { length(DEFAULT_ALLOWANCE) } else { 0 });
    let is_late = details().any(|it| it.library == Some(Library::ShedLock));
    let allowance = skew + if is_late { length(SHEDLOCK_DELAY) } else { 0 };
    let second = length(1_000_000_000);
    if allowance == 0 || !clock.has_whole_seconds || !has_coarse_client(operations, second) {
        return (allowance, false);
    }
    let is_in_order =
        details().all(|it| it.is_event) && operations.iter().is_sorted_by_key(|it| it.call.time);
    if is_in_order {
        operations.update(|position, operation, _| {
            operation.call.time += position as i128;
            operation.end = Some(operation.call);
        });
    }
    (allowance + second, !is_in_order)
}

/// Returns true if all times of some client are whole seconds.
fn has_coarse_client(operations: &Operations, second: i128) -> bool {
    let mut is_coarse = BTreeMap::new();
    for operation in operations.iter() {
        let is_whole = operation.call.time % second == 0 && returned(&operation) % second == 0;
        *is_coarse.entry(operation.process.client).or_insert(true) &= is_whole;
    }
    is_coarse.into_values().any(|it| it)
}

impl RecordedHistory {
    /// Replaces a violation that was found in the recorded times with a certain one, if there is any.
    pub(crate) fn reconsider(
        &self,
        verdict: &mut Verdict,
        certain: impl FnOnce() -> Option<Verdict>,
    ) {
        if let Some((cause, reason)) = self.explanation(verdict) {
            let reason = format!("{cause} may explain this: {reason}");
            match (certain(), &*verdict) {
                (Some(Verdict::Broken { at, .. }), Verdict::Broken { at: found, .. })
                    if at == *found => {}
                (certain, _) => *verdict = certain.unwrap_or(Verdict::Unknown { reason }),
            }
        }
    }

    /// Returns what could cause a violation under a correct lock, and the violation.
    pub(crate) fn explanation<'a>(&self, verdict: &'a Verdict) -> Option<(&'static str, &'a str)> {
        let Verdict::Broken { at, reason, .. } = verdict else { return None };
        let time = self.file_time(*at)?;
        let rows = self.rows().enumerate();
        let failing = Vec::from_iter(rows.filter(|(_, it)| returned(it) == time).map(|it| it.0));
        let cause = match () {
            () if self.skew() > 0 => "the skew",
            () if self.allowance > 0 && self.is_close_to_another(&failing) => {
                "the hosts' clocks or the order of logging"
            }
            () if failing.iter().any(|row| self.repeats_grant(*row)) => {
                "a restart, a repeated line or two clients with one name"
            }
            () => return None,
        };
        Some((cause, reason))
    }

    /// Returns true if another process acts on the same lock, or its lease ends, within the
    /// allowance of one of these rows.
    fn is_close_to_another(&self, rows: &[usize]) -> bool {
        let rows = Vec::from_iter(rows.iter().map(|row| self.row(*row)));
        let is_close = |lock, process, times: [i128; 2]| {
            rows.iter().filter(|row| row.lock == lock && row.process != process).any(|row| {
                let is_close = |time: i128| {
                    let distance = time.abs_diff(row.call.time).min(time.abs_diff(returned(row)));
                    distance <= self.allowance.unsigned_abs()
                };
                times.into_iter().any(is_close)
            })
        };
        let mut found =
            self.rows().any(|it| is_close(it.lock, it.process, [it.call.time, returned(&it)]));
        if !found {
            self.cores(true, &mut |it| found |= is_close(it.lock, it.process, [it.start, it.end]));
        }
        found
    }

    /// Returns true for the event of a grant to a client whose previous event shows it as the holder.
    fn repeats_grant(&self, row: usize) -> bool {
        let grant = &self.row(row);
        let own = self.rows().enumerate().filter(|(index, it)| {
            (it.process, it.lock) == (grant.process, grant.lock)
                && (it.call.time, *index) < (grant.call.time, row)
                && self.detail(*index).kind != Kind::Remark
        });
        let previous = own.max_by_key(|(index, it)| (it.call.time, *index));
        self.detail(row).is_event
            && is_grant(grant)
            && previous.is_some_and(|(_, it)| it.action != LockAction::Release)
    }

    /// Visits the time during which the servers must have kept each hold, one lock after another.
    fn cores(&self, nests: bool, visit: &mut dyn FnMut(Span)) {
        Expiries::find(self, Terms { nests, ..self.terms }, visit);
    }

    /// Finds a grant that was made during another hold, and before its lease could expire.
    pub(crate) fn certain_early_grant(&self, sharing: Sharing, nests: bool) -> Option<Verdict> {
        let (mut cores, mut lock, mut count) = (Overlaps::new(self.allowance), None, 0);
        let mut first = None;
        let mut sweep = |cores: Overlaps| {
            cores.for_each(&self.source.operations, sharing, |pair| keep_first(&mut first, pair));
        };
        self.cores(nests, &mut |core| {
            if lock.replace(core.lock) != Some(core.lock) {
                sweep(std::mem::replace(&mut cores, Overlaps::new(self.allowance)));
            }
            cores.push(core, count);
            count += 1;
        });
        sweep(cores);
        let [earlier, later] = first?;
        let reason = format!(
            "{} was granted {} at {} although {}, which acquired it at {}, had not released it, and \
             no lease had expired",
            self.client_of(later.id),
            self.lock_of(later.id),
            self.moment_of(later.id, later.start),
            self.client_of(earlier.id),
            self.moment_of(earlier.id, earlier.start),
        );
        Some(Verdict::broken(self.rank_time(later.start), reason))
    }

    /// Finds a token that two processes share, or that is smaller than a certainly earlier one.
    pub(crate) fn certain_stale_token(&self) -> Option<Verdict> {
        let key = |(it, row): (SourceOperation, i128)| match it.outcome {
            OperationOutcome::Ok(token) if is_grant(&it) && it.action.mode() == Mode::Exclusive => {
                Some([-i128::from(token?.0), -row])
            }
            _ => None,
        };
        // From the largest token down, each grant must not follow any of those seen so far.
        let grants = sorted(self.rows().zip(0..).filter_map(key));
        let mut grants = grants.map(|[token, row]| (Token(-token as u64), -row as usize));
        let mut earliest = BTreeMap::new();
        let mut previous = BTreeMap::new();
        grants.find_map(|(token, row)| {
            let grant = &self.row(row);
            let first: &mut (Token, usize) = earliest.entry(grant.lock).or_insert((token, row));
            let is_stale = first.0 > token
                && returned(&self.row(first.1)).saturating_add(self.allowance) < grant.call.time;
            let twin = previous.insert(grant.lock, (token, row));
            let twin = twin.filter(|it| it.0 == token && self.row(it.1).process != grant.process);
            let other = twin.or(is_stale.then_some(*first));
            if returned(grant) < returned(&self.row(first.1)) {
                *first = (token, row);
            }
            Some(self.stale_token(token, row, other?))
        })
    }

    fn stale_token(&self, token: Token, row: usize, other: (Token, usize)) -> Verdict {
        let granted = |row: usize| returned(&self.row(row));
        let reason = format!(
            "{} was granted {} with token {token} at {}, although {} was granted token {} at {}",
            self.client_of(row),
            self.lock_of(row),
            self.moment_of(row, granted(row)),
            self.client_of(other.1),
            other.0,
            self.moment_of(other.1, granted(other.1)),
        );
        Verdict::broken(self.rank_time(granted(row)), reason)
    }
}
