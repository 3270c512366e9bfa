//! When each client certainly acted as a holder, and when it may have.
//!
//! This is the clients' view, so the length of the lease plays no part in it. A wrong lease can
//! therefore never hide two holders.

use crate::details::{Detail, Kind, for_each_holder, is_grant, returned, succeeded};
use crate::overlap::Span;
use crate::source::SourceOperation;
use locklab_contract::id::Owner;
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};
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
    pub(crate) fn certain(&self, id: usize, operations: &[SourceOperation]) -> Option<Span> {
        let grant = &operations[self.first.row];
        self.is_certain.then(|| Span::of(grant, id, self.first.time, self.last.time))
    }

    pub(crate) fn possible(&self, id: usize, operations: &[SourceOperation]) -> Span {
        let start = self.ungranted_since.unwrap_or(self.first.time);
        let end = self.until.unwrap_or(i128::MAX).max(self.last.time);
        Span::of(&operations[self.first.row], id, start, end)
    }
}

#[derive(Default)]
pub(crate) struct Holds {
    pub(crate) all: Vec<Hold>,
    /// The first hold that its client released only after it had acquired the lock again.
    pub(crate) doubled: Option<usize>,
    /// True if a client released a lock that it had not acquired.
    pub(crate) has_foreign_release: bool,
}

struct Scan<'a> {
    operations: &'a [SourceOperation],
    details: &'a [Detail],
    nests: bool,
    holds: Holds,
    /// The holds of this process that await a release, innermost last.
    stack: Vec<usize>,
    /// The time of the process's previous row.
    previous: i128,
    /// True after a release that did not succeed, which the client may repeat.
    may_retry: bool,
    /// The return of the process's last release.
    released: i128,
}

impl Holds {
    /// With `nests`, a holder that acquires again keeps its first hold.
    pub(crate) fn find(operations: &[SourceOperation], details: &[Detail], nests: bool) -> Self {
        let mut holds = Self::default();
        for_each_holder(operations, |rows| {
            let mut scan = Scan {
                operations,
                details,
                nests,
                holds: std::mem::take(&mut holds),
                stack: Vec::new(),
                previous: i128::MIN,
                may_retry: false,
                released: i128::MIN,
            };
            rows.iter().for_each(|row| scan.row(*row));
            holds = scan.holds;
        });
        holds.end_at_restarts(operations);
        holds
    }

    /// A client's earlier incarnation has ended when a later one appears.
    fn end_at_restarts(&mut self, operations: &[SourceOperation]) {
        let mut starts: BTreeMap<Owner, i128> = BTreeMap::new();
        for operation in operations {
            let start = starts.entry(operation.process).or_insert(i128::MAX);
            *start = operation.call.time.min(*start);
        }
        for hold in self.all.iter_mut().filter(|hold| hold.until.is_none()) {
            let process = operations[hold.first.row].process;
            let next = starts.range(process..).nth(1);
            let next = next.filter(|(next, _)| next.client == process.client);
            hold.until = next.map(|(_, start)| *start).filter(|start| *start >= hold.last.time);
        }
    }
}

impl Scan<'_> {
    fn row(&mut self, row: usize) {
        let operation = &self.operations[row];
        match self.details[row].kind {
            Kind::Renewal => self.renew(row),
            Kind::Loss => self.lose(row),
            _ if operation.action == LockAction::Release => self.release(row),
            _ if is_grant(operation) => self.grant(row),
            _ => return,
        }
        self.previous = operation.call.time;
    }

    fn called(&self, row: usize) -> Sign {
        Sign { time: self.operations[row].call.time, row }
    }

    fn innermost(&mut self) -> Option<&mut Hold> {
        self.stack.last().map(|index| &mut self.holds.all[*index])
    }

    /// The innermost hold, unless the client has replaced it.
    fn current(&mut self) -> Option<&mut Hold> {
        self.innermost().filter(|hold| hold.state != State::Replaced)
    }

    fn open(&mut self, first: Sign, ungranted_since: Option<i128>, is_certain: bool) {
        let state = State::Open;
        self.stack.push(self.holds.all.len());
        self.holds.all.push(Hold {
            first,
            last: first,
            ungranted_since,
            until: None,
            is_certain,
            state,
        });
        self.may_retry = false;
    }

    fn grant(&mut self, row: usize) {
        while self.innermost().is_some_and(|hold| hold.state == State::Lost) {
            self.stack.pop();
        }
        let time = returned(&self.operations[row]);
        let nests = self.nests;
        match self.current() {
            // It ended when a renewal failed.
            Some(hold) if hold.until.is_some() && !nests => _ = self.stack.pop(),
            Some(hold) if !nests => {
                hold.until = Some(time);
                hold.state = State::Replaced;
            }
            _ => {}
        }
        self.open(Sign { time, row }, None, true);
    }

    fn renew(&mut self, row: usize) {
        let operation = &self.operations[row];
        let is_ok = succeeded(operation);
        let failed = operation.outcome == OperationOutcome::Fail;
        let sign = if is_ok { Sign { time: returned(operation), row } } else { self.called(row) };
        if self.current().is_none() {
            // A renewal from another thread can cross the release.
            let is_first = self.previous == i128::MIN;
            if !is_first && (failed || operation.call.time <= self.released) {
                return;
            }
            self.open(sign, Some(self.previous), is_ok);
        }
        let is_refused = failed && !self.details[row].has_unrelated_error;
        if let Some(hold) = self.current().filter(|hold| !failed || hold.state == State::Open) {
            hold.last = sign;
            hold.until = is_refused.then(|| returned(operation));
            hold.state = State::Open;
        }
    }

    fn lose(&mut self, row: usize) {
        let sign = self.called(row);
        if self.previous == i128::MIN {
            self.open(sign, Some(i128::MIN), false);
        }
        for index in self.stack.iter().rev() {
            let hold = &mut self.holds.all[*index];
            if hold.state != State::Open {
                break;
            }
            hold.last = sign;
            hold.until = Some(returned(&self.operations[row]));
            hold.state = State::Lost;
        }
    }

    fn release(&mut self, row: usize) {
        let operation = &self.operations[row];
        let sign = self.called(row);
        self.released = returned(operation);
        if std::mem::replace(&mut self.may_retry, !succeeded(operation)) {
            return;
        }
        if self.stack.is_empty() && succeeded(operation) {
            self.holds.has_foreign_release = true;
            // With a call and a return, the checker reports it instead.
            if self.details[row].is_event {
                self.open(sign, Some(self.previous), false);
            }
        }
        let Some(index) = self.stack.pop() else { return };
        let hold = &mut self.holds.all[index];
        hold.until = Some(sign.time);
        match hold.state {
            State::Open => hold.last = sign,
            // The client may have worked on until now, or may only be cleaning up.
            State::Lost => {}
            State::Replaced => _ = self.holds.doubled.get_or_insert(index),
        }
    }
}
