//! The operations of a history with their details, packed.

use super::{Packed, Set};
use crate::details::Detail;
use crate::source::{SourceEvent, SourceOperation};
use locklab_contract::id::{ClientId, Incarnation, LockId, Owner, Token};
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};

/// A list of operations, each with its [`Detail`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Operations {
    numbers: Packed<11>,
    shapes: Set<Shape>,
}

/// All of a row but its numbers. A token and the length of a lease are zero here.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Shape {
    pub(crate) action: LockAction,
    pub(crate) outcome: OperationOutcome,
    pub(crate) detail: Detail,
    is_call_timed: bool,
    is_end_timed: Option<bool>,
}

impl Shape {
    /// Returns the operation and the detail that have the numbers of [`Operations::push`].
    #[inline(always)]
    fn with(&self, index: usize, number: impl Fn(usize) -> i128) -> (SourceOperation, Detail) {
        let line = index.wrapping_add(number(6) as usize);
        let call = SourceEvent { time: number(4), line, timed: self.is_call_timed };
        let end = self.is_end_timed.map(|timed| SourceEvent {
            time: call.time.wrapping_add(number(5)),
            line: line.wrapping_add(number(7) as usize),
            timed,
        });
        let operation = SourceOperation {
            process: Owner {
                client: ClientId(number(1) as u32),
                incarnation: Incarnation(number(2) as u32),
            },
            lock: LockId(number(3) as u32),
            action: self.action,
            outcome: match self.outcome {
                OperationOutcome::Ok(Some(_)) => {
                    OperationOutcome::Ok(Some(Token(number(8) as u64)))
                }
                outcome => outcome,
            },
            call,
            end,
        };
        let lease = self.detail.lease.map(|lease| lease.with_number(number(9)));
        (operation, Detail { lease, labels: number(10) as usize, ..self.detail })
    }
}

impl Operations {
    pub(crate) fn len(&self) -> usize {
        self.numbers.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(crate) fn push(&mut self, operation: SourceOperation, detail: Detail) {
        let SourceOperation { process, lock, action, outcome, call, end } = operation;
        let (outcome, token) = match outcome {
            OperationOutcome::Ok(Some(token)) => (OperationOutcome::Ok(Some(Token(0))), token.0),
            outcome => (outcome, 0),
        };
        let lease = detail.lease.map(|lease| lease.with_number(0));
        let (shape, _) = self.shapes.insert_full(Shape {
            action,
            outcome,
            detail: Detail { lease, labels: 0, ..detail },
            is_call_timed: call.timed,
            is_end_timed: end.map(|end| end.timed),
        });
        let end = end.unwrap_or(call);
        // Differences vary less than the numbers themselves.
        self.numbers.push([
            shape as i128,
            process.client.0.into(),
            process.incarnation.0.into(),
            lock.0.into(),
            call.time,
            end.time.wrapping_sub(call.time),
            call.line as i128 - self.len() as i128,
            end.line as i128 - call.line as i128,
            token.into(),
            detail.lease.map_or(0, |lease| lease.number()),
            detail.labels as i128,
        ]);
    }

    /// It is inlined so that only the fields that the caller uses are unpacked.
    #[inline(always)]
    pub(crate) fn row(&self, index: usize) -> (SourceOperation, Detail) {
        let cells = self.numbers.row(index);
        self.shapes[cells.get(0) as usize].with(
            index,
            #[inline(always)]
            |column| cells.get(column),
        )
    }

    #[inline(always)]
    pub(crate) fn get(&self, index: usize) -> SourceOperation {
        self.row(index).0
    }

    #[inline(always)]
    pub(crate) fn detail(&self, index: usize) -> Detail {
        self.row(index).1
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = (SourceOperation, Detail)> + Clone {
        (0..self.len()).map(
            #[inline(always)]
            |index| self.row(index),
        )
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = SourceOperation> + Clone {
        (0..self.len()).map(
            #[inline(always)]
            |index| self.get(index),
        )
    }

    /// Returns each shape that some row has. There are only a few.
    pub(crate) fn shapes(&self) -> impl Iterator<Item = &Shape> {
        self.shapes.iter()
    }

    /// Changes each row, and keeps those for which `change` returns true.
    pub(crate) fn retain(
        &mut self,
        mut change: impl FnMut(usize, &mut SourceOperation, &mut Detail) -> bool,
    ) {
        let Self { numbers, shapes } = std::mem::take(self);
        for (index, row) in numbers.into_rows().enumerate() {
            let (mut operation, mut detail) = shapes[row[0] as usize].with(index, |at| row[at]);
            if change(index, &mut operation, &mut detail) {
                self.push(operation, detail);
            }
        }
    }

    /// Changes each row. This packs all of them again.
    pub(crate) fn update(
        &mut self,
        mut change: impl FnMut(usize, &mut SourceOperation, &mut Detail),
    ) {
        self.retain(|index, operation, detail| {
            change(index, operation, detail);
            true
        });
    }
}

impl Extend<(SourceOperation, Detail)> for Operations {
    fn extend<I: IntoIterator<Item = (SourceOperation, Detail)>>(&mut self, rows: I) {
        rows.into_iter().for_each(|(operation, detail)| self.push(operation, detail));
    }
}
