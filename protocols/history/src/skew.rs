//! Keeps a violation only if no skew within the bound explains it.

use crate::details::{is_grant, returned};
use crate::overlap::overlaps;
use crate::recorded::RecordedHistory;
use locklab_core::contract::{Mode, Sharing};
use locklab_core::id::Token;
use locklab_core::spec::Verdict;
use locklab_core::spec::linearizable::{OperationOutcome, SourceOperation};
use std::collections::BTreeMap;

/// Replaces a violation that was found in the recorded times with a certain one, if there is any.
pub(crate) fn reconsider(verdict: &mut Verdict, certain: impl FnOnce() -> Option<Verdict>) {
    if let Verdict::Broken { reason, .. } = verdict {
        let reason = format!("the skew may explain this: {reason}");
        *verdict = certain().unwrap_or(Verdict::Unknown { reason });
    }
}

impl RecordedHistory {
    /// Finds a grant that was made during another hold, and before its lease could expire.
    pub(crate) fn certain_early_grant(&self, sharing: Sharing) -> Option<Verdict> {
        let [earlier, later] =
            *overlaps(self.expiries.cores.clone(), sharing, self.skew()).first()?;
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
        let operations = &self.source.operations;
        let token = |(row, it): (usize, &SourceOperation)| match it.outcome {
            OperationOutcome::Ok(token) if is_grant(it) && it.action.mode() == Mode::Exclusive => {
                Some((token?, row))
            }
            _ => None,
        };
        let mut grants: Vec<(Token, usize)> =
            operations.iter().enumerate().filter_map(token).collect();
        // From the largest token down, each grant must not follow any of those seen so far.
        grants.sort_by(|one, other| other.cmp(one));
        let mut earliest = BTreeMap::new();
        let mut previous = BTreeMap::new();
        grants.into_iter().find_map(|(token, row)| {
            let grant = &operations[row];
            let first: &mut (Token, usize) = earliest.entry(grant.lock).or_insert((token, row));
            let is_stale = first.0 > token
                && returned(&operations[first.1]).saturating_add(self.skew()) < grant.call.time;
            let twin = previous.insert(grant.lock, (token, row));
            let twin = twin.filter(|it| it.0 == token && operations[it.1].process != grant.process);
            let other = twin.or(is_stale.then_some(*first));
            if returned(grant) < returned(&operations[first.1]) {
                *first = (token, row);
            }
            Some(self.stale_token((token, row), other?))
        })
    }

    fn stale_token(&self, (token, row): (Token, usize), other: (Token, usize)) -> Verdict {
        let granted = |row: usize| returned(&self.source.operations[row]);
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
