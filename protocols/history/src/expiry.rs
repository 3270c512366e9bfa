//! Turns leases and renewals into the expiries that the linearizability checker understands.
//!
//! A server starts a lease no earlier than the call that obtains it, and may end it at any time
//! after it has run out. Ending it as early as possible permits the most grants, so one pass finds
//! an expiry for each hold, and the checker need not search for one. What a client does after the
//! expiry concerns mutual exclusion, so its late release is withheld from the checker.

use crate::details::{Detail, Kind, is_grant, returned, succeeded};
use crate::messages::Library;
use crate::overlap::Span;
use crate::recorded::RecordedHistory;
use crate::source::{SourceEvent, SourceOperation};
use crate::store::{LockRows, Operations, Packed, sorted};
use locklab_contract::id::Token;
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};
use std::collections::BTreeSet;

/// The changes that leases make to the checker's history.
#[derive(Debug, Default)]
pub(crate) struct Expiries {
    /// The expiries to add.
    pub(crate) added: Operations,
    /// For each row of the file, true if the checker does not get it.
    pub(crate) is_withheld: Vec<bool>,
    /// The renewals that stand for a grant from before the start of the log.
    pub(crate) first_renewals: BTreeSet<usize>,
    /// True if a lease of unknown length was assumed to have expired.
    pub(crate) has_guess: bool,
    /// The last row of the first hold that was assumed to have ended with a release that is not logged.
    pub(crate) silent_release: Option<usize>,
    /// The first renewal that succeeded after its client's release, with that release.
    pub(crate) renewal_after_release: Option<(usize, usize)>,
}

/// What is known about the leases of a log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms {
    /// True if the lock has a lease, even one of unknown length.
    pub(crate) is_leased: bool,
    /// The lease of a hold whose rows state none.
    pub(crate) default: Option<i128>,
    /// One second, on the scale of the file's times.
    pub(crate) second: Option<i128>,
    /// False if the model is known not to let a holder acquire again.
    pub(crate) nests: bool,
}

/// A hold as the servers see it.
#[derive(Clone, Copy)]
struct Held {
    /// It starts at the return of the grant.
    core: Span,
    depth: usize,
    token: Option<Token>,
    /// The last grant or renewal that succeeded, and its return.
    confirmed: usize,
    confirmed_at: i128,
    length: Option<i128>,
    /// The earliest time at which the lease can end, if that is known.
    expiry: Option<i128>,
    /// True if its client has reported its end since the last confirmation.
    has_ended: bool,
}

struct Scan<'a> {
    history: &'a RecordedHistory,
    terms: Terms,
    has_tokens: bool,
    /// The return of every grant and successful renewal of this lock, in order.
    confirmations: Packed<1>,
    found: Expiries,
    cores: &'a mut dyn FnMut(Span),
    held: Option<Held>,
    /// The number of releases that the client still owes for holds that the checker does not see.
    owed: usize,
    last_release: Option<usize>,
}

/// A row, with its index.
type Row<'a> = (usize, &'a SourceOperation, &'a Detail);

impl Expiries {
    /// Also passes the time during which the servers must have kept each hold to `cores`, one lock
    /// after another.
    pub(crate) fn find(
        history: &RecordedHistory,
        terms: Terms,
        cores: &mut dyn FnMut(Span),
    ) -> Self {
        let mut shapes = history.source.operations.shapes();
        let mut scan = Scan {
            history,
            terms,
            has_tokens: shapes.any(|it| matches!(it.outcome, OperationOutcome::Ok(Some(_)))),
            confirmations: Packed::default(),
            found: Self { is_withheld: vec![false; history.row_count], ..Self::default() },
            cores,
            held: None,
            owed: 0,
            last_release: None,
        };
        history.holders.locks().for_each(|lock| scan.lock(lock));
        scan.found
    }
}

fn token(operation: &SourceOperation) -> Option<Token> {
    if let OperationOutcome::Ok(token) = operation.outcome { token } else { None }
}

impl Scan<'_> {
    fn lock(&mut self, lock: LockRows<'_>) {
        let (operations, row_count) = (&self.history.source.operations, self.history.row_count);
        let confirmation = |index| {
            let (it, detail) = operations.row(index);
            let confirms = succeeded(&it) && (it.action.acquires() || detail.kind == Kind::Renewal);
            confirms.then_some([returned(&it)])
        };
        self.confirmations = sorted(lock.rows().filter_map(confirmation)).collect();
        for rows in lock.processes() {
            self.owed = 0;
            self.last_release = None;
            for (position, index) in rows.filter(|index| *index < row_count).enumerate() {
                let (operation, detail) = operations.row(index);
                self.row((index, &operation, &detail), position == 0);
            }
            self.release_silently(i128::MAX);
            let Some(held) = self.held else { continue };
            // An expiry after the last grant of its lock would change nothing.
            if let Some(last) = self.confirmations.get(self.confirmations.len() - 1)
                && self.next_confirmation(held).is_some()
            {
                self.expire_by(last, true);
            }
            let earliest = held.expiry.or(self.terms.is_leased.then_some(held.confirmed_at));
            self.close(earliest.unwrap_or(i128::MAX));
        }
    }

    fn row(&mut self, row @ (index, operation, detail): Row<'_>, is_first: bool) {
        let is_expiry = operation.action == LockAction::LeaseEnded;
        match detail.kind {
            Kind::Remark => {}
            Kind::Renewal if succeeded(operation) => self.renew(row, is_first),
            Kind::Renewal => self.owed += usize::from(is_first),
            Kind::Loss => {
                if self.is_overtaken(operation.call.time) {
                    self.expire_by(operation.call.time, true);
                }
                self.may_end(index, is_first);
            }
            _ if is_expiry && detail.is_event => self.may_end(index, is_first),
            _ if is_expiry => {
                self.expire_by(operation.call.time - 1, false);
                self.close(operation.call.time);
            }
            _ if operation.action == LockAction::Release => self.release(row),
            _ if is_grant(operation) => {
                // A repeated token shows that the hold continues.
                let held_token = self.held.and_then(|held| held.token);
                if held_token.is_none() || held_token != token(operation) {
                    self.release_silently(returned(operation) - 1);
                    self.expire_by(returned(operation), true);
                }
                self.grant(row);
            }
            _ => self.last_release = None,
        }
    }

    /// Returns the time of the confirmation of a hold's lock that follows its own last one.
    fn next_confirmation(&self, held: Held) -> Option<i128> {
        self.confirmations.get(self.confirmations.count_below([held.confirmed_at]) + 1)
    }

    /// Returns true if another client had the lock after this one's last confirmation and before
    /// `time`.
    fn is_overtaken(&self, time: i128) -> bool {
        self.held.and_then(|held| self.next_confirmation(held)).is_some_and(|next| next < time)
    }

    /// With `ReleaseOnCancel`, client-go releases its lease and logs nothing. So a hold that shows no
    /// further sign until `time` may have ended before its lease did.
    fn release_silently(&mut self, time: i128) {
        let Some(held) = self.held else { return };
        if self.history.detail(held.confirmed).library == Some(Library::ClientGo)
            && !held.has_ended
            && let Some(next) = self.next_confirmation(held).filter(|next| *next <= time)
            && held.expiry.is_some_and(|expiry| next < expiry)
        {
            self.found.silent_release.get_or_insert(held.confirmed);
            self.held = Some(Held { expiry: Some(held.confirmed_at), ..held });
        }
    }

    fn grant(&mut self, row @ (index, operation, detail): Row<'_>) {
        let first = Held {
            core: Span::of(operation, index, returned(operation), i128::MAX),
            depth: 0,
            token: None,
            confirmed: index,
            confirmed_at: returned(operation),
            length: self.terms.default,
            expiry: None,
            has_ended: false,
        };
        let held = self.held.get_or_insert(first);
        // Without nesting, a second event of a grant shows a restart or a repeated line.
        let nests = self.terms.nests || !detail.is_event;
        held.depth = if nests { held.depth + 1 } else { 1 };
        held.token = token(operation);
        self.last_release = None;
        self.confirm(row);
    }

    fn renew(&mut self, row @ (index, operation, detail): Row<'_>, is_first: bool) {
        match (self.held, self.last_release) {
            // A renewal that succeeds shows that the lease had not ended, however late it is.
            (Some(_), _) => self.confirm(row),
            (None, _) if is_first && (!self.has_tokens || token(operation).is_some()) => {
                self.found.first_renewals.insert(index);
                self.grant(row);
            }
            (None, Some(release))
                if !detail.is_event
                    && returned(&self.history.row(release)) < operation.call.time =>
            {
                self.found.renewal_after_release.get_or_insert((index, release));
            }
            (None, _) => self.owed = self.owed.max(1),
        }
    }

    fn confirm(&mut self, (index, operation, detail): Row<'_>) {
        let Some(held) = &mut self.held else { return };
        (held.confirmed, held.confirmed_at, held.has_ended) = (index, returned(operation), false);
        held.length = detail.lease.map_or(held.length, |lease| lease.length());
        held.expiry = held.length.map(|length| {
            // An event is logged some time after the server starts the lease.
            let delay = (length / 10).min(self.terms.second.unwrap_or(i128::MAX));
            let length = if detail.is_event { length - delay } else { length };
            operation.call.time.saturating_add(length).max(returned(operation))
        });
    }

    /// Takes a report that the hold is over. A later renewal can still contradict it.
    fn may_end(&mut self, index: usize, is_first: bool) {
        let at = self.history.row(index).call.time;
        self.found.is_withheld[index] = true;
        self.owed += usize::from(is_first);
        if let Some(held) = &mut self.held {
            held.expiry = Some(held.expiry.map_or(at, |expiry| expiry.min(at)));
            held.has_ended = true;
        }
    }

    fn release(&mut self, (index, operation, detail): Row<'_>) {
        let failed = operation.outcome == OperationOutcome::Fail;
        match failed {
            true => self.expire_by(returned(operation), true),
            // Unlike a call's outcome, `released` does not show that the lease still ran.
            false => {
                let guesses = detail.is_event && self.is_overtaken(operation.call.time);
                self.expire_by(operation.call.time - 1, guesses);
            }
        }
        match &mut self.held {
            Some(_) if failed => {}
            Some(held) if held.depth > 1 => held.depth -= 1,
            Some(_) => {
                self.close(operation.call.time);
                self.last_release = succeeded(operation).then_some(index);
            }
            None if self.owed > 0 || detail.is_event => {
                self.found.is_withheld[index] = true;
                self.owed = self.owed.saturating_sub(succeeded(operation).into());
            }
            None => {}
        }
    }

    /// Ends the lease if it can have run out by `time`. With `guesses`, a lease of unknown length
    /// can run out at once.
    fn expire_by(&mut self, time: i128, guesses: bool) {
        let Some(held) = self.held else { return };
        let guess = (guesses && self.terms.is_leased).then_some(held.confirmed_at);
        let Some(expiry) = held.expiry.or(guess).filter(|expiry| *expiry <= time) else { return };
        self.found.has_guess |= held.expiry.is_none();
        // An expiry at the instant of its grant would make the checker search for their order.
        let is_alone = self.next_confirmation(held).is_none_or(|next| next > expiry);
        let expiry = expiry + i128::from(expiry == held.confirmed_at && is_alone && expiry < time);
        let confirmed = self.history.row(held.confirmed);
        let call = SourceEvent { time: expiry, ..confirmed.call };
        let (action, outcome) = (LockAction::LeaseEnded, OperationOutcome::Ok(None));
        let added = SourceOperation { action, outcome, call, end: Some(call), ..confirmed };
        self.found.added.push(added, Detail::default());
        self.owed += held.depth;
        self.close(expiry);
    }

    fn close(&mut self, end: i128) {
        let Some(Held { core, .. }) = self.held.take() else { return };
        (self.cores)(Span { end: end.max(core.start), ..core });
    }
}
