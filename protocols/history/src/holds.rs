//! When each client certainly acted as a holder, and when it may have.
//!
//! This is the clients' view, so the length of the lease plays no part in it. A wrong lease can
//! therefore never hide two holders.

use crate::details::{Detail, Kind, is_grant, returned, succeeded};
use crate::overlap::Span;
use crate::recorded::RecordedHistory;
use crate::source::SourceOperation;
use crate::store::{LockRows, Map};
use locklab_contract::id::Owner;
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};
use std::cell::OnceCell;
use std::collections::BTreeMap;

/// A time, with the index of the row that shows it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sign {
    pub(crate) time: i128,
    pub(crate) row: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Open,
    /// The client has learnt of the loss, but may still call release.
    Lost,
    /// The client has acquired again without a release, as after a restart.
    Replaced,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Hold {
    /// Its position among the holds of its lock, by process and then by time.
    pub(crate) order: usize,
    /// The operation of its first sign.
    grant: SourceOperation,
    /// The first and the last sign that the client acted as the holder.
    pub(crate) first: Sign,
    pub(crate) last: Sign,
    /// If the log lacks the grant: the earliest time that it can have.
    pub(crate) ungranted_since: Option<i128>,
    /// When the client had stopped at the latest, if the log shows that.
    pub(crate) until: Option<i128>,
    /// False if only a release or a loss suggests the hold.
    is_certain: bool,
    state: State,
}

impl Hold {
    pub(crate) fn certain(&self) -> Option<Span> {
        self.is_certain
            .then(|| Span::of(&self.grant, self.first.row, self.first.time, self.last.time))
    }

    pub(crate) fn possible(&self) -> Span {
        let start = self.ungranted_since.unwrap_or(self.first.time);
        let end = self.until.unwrap_or(i128::MAX).max(self.last.time);
        Span::of(&self.grant, self.first.row, start, end)
    }
}

/// Finds holds. They are too many to keep, so each is passed on when it has ended.
pub(crate) struct Holds<'a> {
    history: &'a RecordedHistory,
    nests: bool,
    /// The time of the first row of each process.
    starts: OnceCell<BTreeMap<Owner, i128>>,
    /// The first sign of the first hold that its client released only after it had acquired the lock
    /// again.
    pub(crate) doubled: Option<Sign>,
    /// True if a client released a lock that it had not acquired.
    pub(crate) has_foreign_release: bool,
}

struct Scan<'a, 'h> {
    holds: &'a mut Holds<'h>,
    visit: &'a mut dyn FnMut(&Hold),
    /// The number of holds of the lock so far.
    count: usize,
    /// The holds of this process that await a release, innermost last.
    stack: Vec<Hold>,
    /// The time of the process's previous row.
    previous: i128,
    /// True after a release that did not succeed, which the client may repeat.
    may_retry: bool,
    /// The return of the process's last release.
    released: i128,
}

/// A row, with its index.
struct Row {
    index: usize,
    operation: SourceOperation,
    detail: Detail,
}

impl Row {
    fn called(&self) -> Sign {
        Sign { time: self.operation.call.time, row: self.index }
    }

    fn returned(&self) -> Sign {
        Sign { time: returned(&self.operation), row: self.index }
    }
}

impl<'h> Holds<'h> {
    /// With `nests`, a holder that acquires again keeps its first hold.
    pub(crate) fn new(history: &'h RecordedHistory, nests: bool) -> Self {
        Self { history, nests, starts: OnceCell::new(), doubled: None, has_foreign_release: false }
    }

    /// Visits the holds of a lock.
    pub(crate) fn for_each(&mut self, lock: LockRows<'_>, visit: &mut dyn FnMut(&Hold)) {
        let (operations, never) = (&self.history.source.operations, i128::MIN);
        let mut scan = Scan {
            holds: self,
            visit,
            count: 0,
            stack: Vec::new(),
            previous: never,
            may_retry: false,
            released: never,
        };
        for rows in lock.processes() {
            (scan.previous, scan.may_retry, scan.released) = (never, false, never);
            for index in rows {
                let (operation, detail) = operations.row(index);
                scan.row(&Row { index, operation, detail });
            }
            while !scan.stack.is_empty() {
                scan.close();
            }
        }
    }

    /// Returns the holds from which two spans of one lock were made.
    pub(crate) fn of(&mut self, pair: [Span; 2]) -> [Hold; 2] {
        let (history, mut found) = (self.history, [None; 2]);
        let is_theirs = |row: usize| history.row(row).lock == pair[0].lock;
        for lock in history.holders.locks().filter(|it| it.rows().next().is_some_and(is_theirs)) {
            self.for_each(lock, &mut |hold| {
                if let Some(at) = pair.iter().position(|span| span.id == hold.first.row) {
                    found[at] = Some(*hold);
                }
            });
        }
        found.map(|hold| hold.expect("the same rows give the same holds"))
    }

    /// Returns the time at which the next incarnation of a client appears. The earlier one has ended
    /// by then.
    fn restart_of(&self, process: Owner) -> Option<i128> {
        let starts = self.starts.get_or_init(|| {
            let mut starts = Map::default();
            for operation in self.history.rows() {
                let start = starts.entry(operation.process).or_insert(i128::MAX);
                *start = operation.call.time.min(*start);
            }
            starts.into_iter().collect()
        });
        let (next, start) = starts.range(process..).nth(1)?;
        (next.client == process.client).then_some(*start)
    }
}

impl Scan<'_, '_> {
    fn row(&mut self, row: &Row) {
        match row.detail.kind {
            Kind::Renewal => self.renew(row),
            Kind::Loss => self.lose(row),
            _ if row.operation.action == LockAction::Release => self.release(row),
            _ if is_grant(&row.operation) => self.grant(row),
            _ => return,
        }
        self.previous = row.operation.call.time;
    }

    /// The innermost hold, unless the client has replaced it.
    fn current(&mut self) -> Option<&mut Hold> {
        self.stack.last_mut().filter(|hold| hold.state != State::Replaced)
    }

    fn open(&mut self, row: &Row, first: Sign, ungranted_since: Option<i128>, is_certain: bool) {
        self.stack.push(Hold {
            order: self.count,
            grant: row.operation,
            first,
            last: first,
            ungranted_since,
            until: None,
            is_certain,
            state: State::Open,
        });
        self.count += 1;
        self.may_retry = false;
    }

    /// Passes on the innermost hold.
    fn close(&mut self) {
        let Some(hold) = self.stack.last_mut() else { return };
        if hold.until.is_none() {
            let restart = self.holds.restart_of(hold.grant.process);
            hold.until = restart.filter(|start| *start >= hold.last.time);
        }
        (self.visit)(hold);
        self.stack.pop();
    }

    fn grant(&mut self, row: &Row) {
        while self.stack.last().is_some_and(|hold| hold.state == State::Lost) {
            self.close();
        }
        let nests = self.holds.nests;
        match self.current() {
            // It ended when a renewal failed.
            Some(hold) if hold.until.is_some() && !nests => self.close(),
            Some(hold) if !nests => {
                hold.until = Some(row.returned().time);
                hold.state = State::Replaced;
            }
            _ => {}
        }
        self.open(row, row.returned(), None, true);
    }

    fn renew(&mut self, row: &Row) {
        let operation = &row.operation;
        let is_ok = succeeded(operation);
        let failed = operation.outcome == OperationOutcome::Fail;
        let sign = if is_ok { row.returned() } else { row.called() };
        if self.current().is_none() {
            // A renewal from another thread can cross the release.
            let is_first = self.previous == i128::MIN;
            if !is_first && (failed || operation.call.time <= self.released) {
                return;
            }
            self.open(row, sign, Some(self.previous), is_ok);
        }
        let is_refused = failed && !row.detail.has_unrelated_error;
        if let Some(hold) = self.current().filter(|hold| !failed || hold.state == State::Open) {
            hold.last = sign;
            hold.until = is_refused.then(|| returned(operation));
            hold.state = State::Open;
        }
    }

    fn lose(&mut self, row: &Row) {
        if self.previous == i128::MIN {
            self.open(row, row.called(), Some(i128::MIN), false);
        }
        for hold in self.stack.iter_mut().rev().take_while(|hold| hold.state == State::Open) {
            hold.last = row.called();
            hold.until = Some(row.returned().time);
            hold.state = State::Lost;
        }
    }

    fn release(&mut self, row: &Row) {
        let (operation, sign) = (&row.operation, row.called());
        self.released = returned(operation);
        if std::mem::replace(&mut self.may_retry, !succeeded(operation)) {
            return;
        }
        if self.stack.is_empty() && succeeded(operation) {
            self.holds.has_foreign_release = true;
            // With a call and a return, the checker reports it instead.
            if row.detail.is_event {
                self.open(row, sign, Some(self.previous), false);
            }
        }
        let Some(hold) = self.stack.last_mut() else { return };
        hold.until = Some(sign.time);
        match hold.state {
            State::Open => hold.last = sign,
            // The client may have worked on until now, or may only be cleaning up.
            State::Lost => {}
            State::Replaced => _ = self.holds.doubled.get_or_insert(hold.first),
        }
        self.close();
    }
}
