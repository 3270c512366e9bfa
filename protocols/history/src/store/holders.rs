//! Groups the rows of a history by lock and by process.

use super::{Operations, sorted};
use locklab_contract::id::Owner;

/// The indices of all rows, by lock, then by process, and then in the order of their calls.
#[derive(Debug, Default)]
pub(crate) struct Holders {
    rows: Vec<u32>,
    /// The place in `rows` at which each process starts at each lock, and the end of the last one.
    processes: Vec<u32>,
    /// The same for each lock in `processes`.
    locks: Vec<u32>,
}

/// The rows of one lock. There is at least one.
#[derive(Clone, Copy)]
pub(crate) struct LockRows<'a> {
    rows: &'a [u32],
    processes: &'a [u32],
}

impl Holders {
    /// Needs memory in proportion to the largest id of a lock.
    pub(crate) fn of(operations: &Operations) -> Self {
        let mut ends: Vec<u32> = Vec::new();
        for lock in operations.iter().map(|it| it.lock.index()) {
            ends.resize(ends.len().max(lock + 1), 0);
            ends[lock] += 1;
        }
        let mut count = 0;
        for end in &mut ends {
            (*end, count) = (count, count + *end);
        }
        let mut rows = vec![0; operations.len()];
        for (lock, index) in operations.iter().map(|it| it.lock.index()).zip(0..) {
            rows[ends[lock] as usize] = index;
            ends[lock] += 1;
        }
        ends.dedup();
        let (mut processes, mut locks, mut start) = (Vec::new(), Vec::new(), 0);
        for end in ends.into_iter().filter(|end| *end > 0) {
            locks.push(processes.len() as u32);
            let keys = rows[start as usize..end as usize].iter().map(|index| {
                let operation = operations.get(*index as usize);
                let Owner { client, incarnation } = operation.process;
                let process = i128::from(client.0) << 32 | i128::from(incarnation.0);
                [process, operation.call.time, (*index).into()]
            });
            let mut previous = None;
            for ([process, _, index], place) in sorted(keys).zip(start..) {
                rows[place as usize] = index as u32;
                processes.extend((previous.replace(process) != Some(process)).then_some(place));
            }
            start = end;
        }
        locks.push(processes.len() as u32);
        processes.push(start);
        Self { rows, processes, locks }
    }

    pub(crate) fn locks(&self) -> impl Iterator<Item = LockRows<'_>> {
        self.locks.windows(2).map(|bounds| LockRows {
            rows: &self.rows,
            processes: &self.processes[bounds[0] as usize..=bounds[1] as usize],
        })
    }

    /// Returns the rows of each process on each lock, in the order of their calls.
    pub(crate) fn all(&self) -> impl Iterator<Item = impl DoubleEndedIterator<Item = usize>> {
        self.locks().flat_map(LockRows::processes)
    }
}

impl<'a> LockRows<'a> {
    fn between(self, start: u32, end: u32) -> impl DoubleEndedIterator<Item = usize> + use<'a> {
        self.rows[start as usize..end as usize].iter().map(|index| *index as usize)
    }

    /// Returns the rows of one process after another.
    pub(crate) fn rows(self) -> impl DoubleEndedIterator<Item = usize> + use<'a> {
        self.between(self.processes[0], self.processes[self.processes.len() - 1])
    }

    /// Returns the rows of each process, in the order of their calls.
    pub(crate) fn processes(
        self,
    ) -> impl Iterator<Item = impl DoubleEndedIterator<Item = usize> + use<'a>> + use<'a> {
        self.processes.windows(2).map(move |bounds| self.between(bounds[0], bounds[1]))
    }
}
