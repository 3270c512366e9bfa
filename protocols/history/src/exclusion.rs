//! Mutual exclusion in a log with leases or skewed clocks.
//!
//! An overlap is certain if the log shows both clients acting as holders, for longer than the
//! allowance. It is possible if the log does not rule it out. Only the first is a violation, and
//! the guarantee holds only without either.

use crate::holds::{Hold, Holds, Sign};
use crate::overlap::{Overlaps, keep_first};
use crate::recorded::RecordedHistory;
use locklab_contract::contract::Sharing;
use locklab_core::spec::Verdict;

impl RecordedHistory {
    /// Returns `None` if no lock passed from one client to another.
    pub(crate) fn exclusion(&self, holds: &mut Holds<'_>, sharing: Sharing) -> Option<Verdict> {
        let operations = &self.source.operations;
        let (mut first_certain, mut first_possible, mut counts) = (None, None, (0_usize, 0_usize));
        let (mut is_contended, mut is_counted) = (false, vec![false; self.row_count]);
        for lock in self.holders.locks() {
            let [mut certain, mut possible] = [self.allowance, -self.skew()].map(Overlaps::new);
            let mut first_holder = None;
            holds.for_each(lock, &mut |hold| {
                let span = hold.possible();
                is_contended |= *first_holder.get_or_insert(span.process) != span.process;
                possible.push(span, hold.order);
                hold.certain().into_iter().for_each(|span| certain.push(span, hold.order));
            });
            certain.for_each(operations, sharing, |pair| {
                pair.iter().for_each(|span| is_counted[span.id] = true);
                keep_first(&mut first_certain, pair);
                counts.0 += 1;
            });
            possible.for_each(operations, sharing, |pair| {
                if !pair.iter().all(|span| is_counted[span.id]) {
                    keep_first(&mut first_possible, pair);
                    counts.1 += 1;
                }
            });
        }
        let totals = match counts {
            (1, 0) | (0, 1) => String::new(),
            (certain, possible) => format!("; overlaps: {certain} certain, {possible} possible"),
        };
        Some(match (first_certain, first_possible, holds.doubled) {
            (Some(pair), ..) => {
                let at = self.rank_time(pair[1].start);
                Verdict::broken(at, self.certain_overlap(holds.of(pair), sharing) + &totals)
            }
            (_, Some(pair), _) => {
                Verdict::Unknown { reason: self.possible_overlap(holds.of(pair)) + &totals }
            }
            (.., Some(first)) => Verdict::Unknown { reason: self.doubled(first) },
            _ => return is_contended.then_some(Verdict::Held),
        })
    }

    /// Finds a handover within one second, in a file that does not show the order of its events.
    pub(crate) fn hidden_order(&self, sharing: Sharing, nests: bool) -> Option<Verdict> {
        let (mut holds, mut first) = (Holds::new(self, nests), None);
        for lock in self.holders.locks() {
            let mut close = Overlaps::new(-1);
            holds.for_each(lock, &mut |hold| close.push(hold.possible(), hold.order));
            close.for_each(&self.source.operations, sharing, |[one, other]| {
                if one.end == other.start || other.end == one.start {
                    keep_first(&mut first, [one, other]);
                }
            });
        }
        let [one, other] = holds.of(first?).map(|hold| hold.first);
        let reason = format!(
            "{} and {} both held {} during the second of {}, and whole seconds do not show in \
             which order; log fractions of a second",
            self.client_of(one.row),
            self.client_of(other.row),
            self.lock_of(other.row),
            self.at(other),
        );
        Some(Verdict::Unknown { reason })
    }

    fn at(&self, sign: Sign) -> String {
        self.moment_of(sign.row, sign.time)
    }

    fn certain_overlap(&self, [earlier, later]: [Hold; 2], sharing: Sharing) -> String {
        let one = self.client_of(earlier.first.row);
        let other = self.client_of(later.first.row);
        let start = earlier.first.time.max(later.first.time);
        let length = match earlier.last.time.min(later.last.time) - start {
            ..=0 => String::new(),
            length => {
                self.clock.show_length(length).map(|it| format!(" for {it}")).unwrap_or_default()
            }
        };
        let permits = match sharing {
            Sharing::Permits(_) => ", when no permit was left",
            _ => "",
        };
        format!(
            "{one} and {other} both held {}{length}: {other} had it from {}{permits}, while {one} \
             acted as its holder from {} to {}",
            self.lock_of(later.first.row),
            self.at(later.first),
            self.at(earlier.first),
            self.at(earlier.last),
        )
    }

    fn possible_overlap(&self, [earlier, later]: [Hold; 2]) -> String {
        let one = self.client_of(earlier.first.row);
        let other = self.client_of(later.first.row);
        let ungranted = [earlier, later].into_iter().find(|it| it.ungranted_since.is_some());
        let last = self.at(earlier.last);
        let cause = match ungranted {
            Some(hold) => format!(
                "the log lacks the grant that {} had at {}",
                self.client_of(hold.first.row),
                self.at(hold.first)
            ),
            None if earlier.until.is_none_or(|it| it > later.first.time.max(earlier.last.time)) => {
                format!(
                    "{other} was granted it at {}, and the log does not show whether {one} still \
                     worked then; its last sign as the holder is at {last}",
                    self.at(later.first)
                )
            }
            None => format!(
                "{other} was granted it at {} and {one} acted as its holder until {last}, so the \
                 skew between their clocks decides, or a delay in logging",
                self.at(later.first)
            ),
        };
        format!("{one} and {other} may both have held {}: {cause}", self.lock_of(later.first.row))
    }

    fn doubled(&self, first: Sign) -> String {
        format!(
            "{} was granted {} again before it released its grant of {}; give each thread its own \
             client name, or pass `--as reentrant-mutex`",
            self.client_of(first.row),
            self.lock_of(first.row),
            self.at(first)
        )
    }
}
