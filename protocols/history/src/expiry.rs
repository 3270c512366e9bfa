//! Turns leases and renewals into the expiries that the linearizability checker understands.
//!
//! A server starts a lease no earlier than the call that obtains it, and may end it at any time
//! after it has run out. Ending it as early as possible permits the most grants, so one pass finds
//! an expiry for each hold, and the checker need not search for one. What a client does after the
//! expiry concerns mutual exclusion, so its late release is withheld from the checker.

use crate::details::{Detail, Kind, for_each_holder, is_grant, returned, succeeded};
use crate::messages::Library;
use crate::overlap::Span;
use crate::source::{SourceEvent, SourceOperation};
use locklab_contract::id::{LockId, Token};
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};

/// The changes that leases make to the checker's history.
#[derive(Debug, Default)]
pub(crate) struct Expiries {
    /// The expiries to add.
    pub(crate) added: Vec<SourceOperation>,
    /// The rows that the checker does not get.
    pub(crate) withheld: Vec<usize>,
    /// The renewals that stand for a grant from before the start of the log.
    pub(crate) first_renewals: Vec<usize>,
    /// The times during which the servers must have kept each hold.
    pub(crate) cores: Vec<Span>,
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
    grant: usize,
    depth: usize,
    token: Option<Token>,
    /// The last grant or renewal that succeeded.
    confirmed: usize,
    length: Option<i128>,
    /// The earliest time at which the lease can end, if that is known.
    expiry: Option<i128>,
    /// True if its client has reported its end since the last confirmation.
    has_ended: bool,
}

struct Scan<'a> {
    operations: &'a [SourceOperation],
    details: &'a [Detail],
    terms: Terms,
    has_tokens: bool,
    /// The return of every grant and successful renewal, in order.
    confirmations: Vec<(LockId, i128)>,
    found: Expiries,
    held: Option<Held>,
    /// The number of releases that the client still owes for holds that the checker does not see.
    owed: usize,
    last_release: Option<usize>,
}

impl Expiries {
    pub(crate) fn find(operations: &[SourceOperation], details: &[Detail], terms: Terms) -> Self {
        let confirms = |(it, detail): &(&SourceOperation, &Detail)| {
            succeeded(it) && (it.action.acquires() || detail.kind == Kind::Renewal)
        };
        let confirmations = operations.iter().zip(details).filter(confirms);
        let mut confirmations =
            Vec::from_iter(confirmations.map(|(it, _)| (it.lock, returned(it))));
        confirmations.sort_unstable();
        let has_tokens = operations.iter().any(|it| token(it).is_some());
        let found = Self::default();
        let mut scan = Scan {
            operations,
            details,
            terms,
            has_tokens,
            confirmations,
            found,
            held: None,
            owed: 0,
            last_release: None,
        };
        for_each_holder(operations, |rows| {
            scan.owed = 0;
            scan.last_release = None;
            for (position, index) in rows.iter().enumerate() {
                scan.row(*index, position == 0);
            }
            scan.release_silently(i128::MAX);
            let Some(held) = scan.held else { return };
            let confirmed = &operations[held.confirmed];
            // An expiry after the last grant of its lock would change nothing.
            if let [_, .., (_, last)] = *scan.confirmations_until(held, i128::MAX) {
                scan.expire_by(last, true);
            }
            let earliest = held.expiry.or(terms.is_leased.then(|| returned(confirmed)));
            scan.close(earliest.unwrap_or(i128::MAX));
        });
        scan.found
    }
}

fn token(operation: &SourceOperation) -> Option<Token> {
    if let OperationOutcome::Ok(token) = operation.outcome { token } else { None }
}

impl Scan<'_> {
    fn row(&mut self, index: usize, is_first: bool) {
        let operation = &self.operations[index];
        let detail = &self.details[index];
        let is_expiry = operation.action == LockAction::LeaseEnded;
        match detail.kind {
            Kind::Remark => {}
            Kind::Renewal if succeeded(operation) => self.renew(index, is_first),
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
            _ if operation.action == LockAction::Release => self.release(index),
            _ if is_grant(operation) => {
                // A repeated token shows that the hold continues.
                let held_token = self.held.and_then(|held| held.token);
                if held_token.is_none() || held_token != token(operation) {
                    self.release_silently(returned(operation) - 1);
                    self.expire_by(returned(operation), true);
                }
                self.grant(index);
            }
            _ => self.last_release = None,
        }
    }

    /// Returns the confirmations on a hold's lock, from its own last one until `time`.
    fn confirmations_until(&self, held: Held, time: i128) -> &[(LockId, i128)] {
        let own = &self.operations[held.confirmed];
        let start = self.confirmations.partition_point(|it| *it < (own.lock, returned(own)));
        let rest = &self.confirmations[start..];
        &rest[..rest.partition_point(|it| *it <= (own.lock, time))]
    }

    /// Returns true if another client had the lock after this one's last confirmation and before
    /// `time`.
    fn is_overtaken(&self, time: i128) -> bool {
        self.held.is_some_and(|held| self.confirmations_until(held, time - 1).len() > 1)
    }

    /// With `ReleaseOnCancel`, client-go releases its lease and logs nothing. So a hold that shows no
    /// further sign until `time` may have ended before its lease did.
    fn release_silently(&mut self, time: i128) {
        let Some(held) = self.held else { return };
        let [_, (_, next), ..] = *self.confirmations_until(held, time) else { return };
        if self.details[held.confirmed].library == Some(Library::ClientGo)
            && !held.has_ended
            && held.expiry.is_some_and(|expiry| next < expiry)
        {
            self.found.silent_release.get_or_insert(held.confirmed);
            let expiry = Some(returned(&self.operations[held.confirmed]));
            self.held = Some(Held { expiry, ..held });
        }
    }

    fn grant(&mut self, index: usize) {
        let first = Held {
            grant: index,
            depth: 0,
            token: None,
            confirmed: index,
            length: self.terms.default,
            expiry: None,
            has_ended: false,
        };
        let held = self.held.get_or_insert(first);
        // Without nesting, a second event of a grant shows a restart or a repeated line.
        let nests = self.terms.nests || !self.details[index].is_event;
        held.depth = if nests { held.depth + 1 } else { 1 };
        held.token = token(&self.operations[index]);
        self.last_release = None;
        self.confirm(index);
    }

    fn renew(&mut self, index: usize, is_first: bool) {
        let operation = &self.operations[index];
        match (self.held, self.last_release) {
            // A renewal that succeeds shows that the lease had not ended, however late it is.
            (Some(_), _) => self.confirm(index),
            (None, _) if is_first && (!self.has_tokens || token(operation).is_some()) => {
                self.found.first_renewals.push(index);
                self.grant(index);
            }
            (None, Some(release))
                if !self.details[index].is_event
                    && returned(&self.operations[release]) < operation.call.time =>
            {
                self.found.renewal_after_release.get_or_insert((index, release));
            }
            (None, _) => self.owed = self.owed.max(1),
        }
    }

    fn confirm(&mut self, index: usize) {
        let Some(held) = &mut self.held else { return };
        let operation = &self.operations[index];
        let detail = &self.details[index];
        (held.confirmed, held.has_ended) = (index, false);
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
        let at = self.operations[index].call.time;
        self.found.withheld.push(index);
        self.owed += usize::from(is_first);
        if let Some(held) = &mut self.held {
            held.expiry = Some(held.expiry.map_or(at, |expiry| expiry.min(at)));
            held.has_ended = true;
        }
    }

    fn release(&mut self, index: usize) {
        let operation = &self.operations[index];
        let detail = &self.details[index];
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
                self.found.withheld.push(index);
                self.owed = self.owed.saturating_sub(succeeded(operation).into());
            }
            None => {}
        }
    }

    /// Ends the lease if it can have run out by `time`. With `guesses`, a lease of unknown length
    /// can run out at once.
    fn expire_by(&mut self, time: i128, guesses: bool) {
        let Some(held) = self.held else { return };
        let confirmed = self.operations[held.confirmed];
        let guess = (guesses && self.terms.is_leased).then(|| returned(&confirmed));
        let Some(expiry) = held.expiry.or(guess).filter(|expiry| *expiry <= time) else { return };
        self.found.has_guess |= held.expiry.is_none();
        // An expiry at the instant of its grant would make the checker search for their order.
        let is_alone = self.confirmations_until(held, expiry).len() == 1;
        let expiry =
            expiry + i128::from(expiry == returned(&confirmed) && is_alone && expiry < time);
        let call = SourceEvent { time: expiry, ..confirmed.call };
        self.found.added.push(SourceOperation {
            action: LockAction::LeaseEnded,
            outcome: OperationOutcome::Ok(None),
            call,
            end: Some(call),
            ..confirmed
        });
        self.owed += held.depth;
        self.close(expiry);
    }

    fn close(&mut self, end: i128) {
        let Some(Held { grant, .. }) = self.held.take() else { return };
        let start = returned(&self.operations[grant]);
        self.found.cores.push(Span::of(&self.operations[grant], grant, start, end));
    }
}
