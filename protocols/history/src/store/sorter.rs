//! Sorts any number of rows, of which only a few are unpacked at a time.

use super::packed::{BLOCK, Packed};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;

/// The number of rows that are sorted and packed together.
const RUN: usize = 12 * BLOCK;

/// Orders rows by their first number, then by their second, and so on.
#[derive(Default)]
pub(crate) struct Sorter<const N: usize> {
    runs: Vec<Packed<N>>,
    unsorted: Vec<[i128; N]>,
}

impl<const N: usize> Sorter<N> {
    pub(crate) fn push(&mut self, row: [i128; N]) {
        if self.unsorted.len() == RUN {
            self.end_run();
        }
        self.unsorted.push(row);
    }

    fn end_run(&mut self) {
        self.unsorted.sort();
        self.runs.push(self.unsorted.drain(..).collect());
    }

    pub(crate) fn finish(mut self) -> Box<dyn Iterator<Item = [i128; N]>> {
        if self.runs.is_empty() {
            self.unsorted.sort();
            return Box::new(self.unsorted.into_iter());
        }
        self.end_run();
        let mut runs = Vec::from_iter(self.runs.into_iter().map(Packed::into_rows));
        let firsts = runs.iter_mut().enumerate();
        let mut heads =
            BinaryHeap::from_iter(firsts.filter_map(|(at, run)| Some(Reverse((run.next()?, at)))));
        Box::new(std::iter::from_fn(move || {
            let mut head = heads.peek_mut()?;
            let Reverse((row, run)) = *head;
            match runs[run].next() {
                Some(next) => *head = Reverse((next, run)),
                None => _ = PeekMut::pop(head),
            }
            Some(row)
        }))
    }
}

/// Returns the rows in ascending order.
pub(crate) fn sorted<const N: usize, I: Iterator<Item = [i128; N]>>(
    rows: I,
) -> Box<dyn Iterator<Item = [i128; N]>> {
    let mut sorter = Sorter::default();
    rows.for_each(|row| sorter.push(row));
    sorter.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_ordered_across_runs() {
        for count in [0, 5, RUN, RUN + 1, 3 * RUN + 77] {
            let mut rows = Vec::from_iter((0..count as i128).map(|at| [at * 7919 % 1000, -at]));
            let found = Vec::from_iter(sorted(rows.iter().copied()));
            rows.sort_unstable();
            assert!(found == rows, "{count} rows");
        }
    }
}
