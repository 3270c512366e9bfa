//! Mutual exclusion in a log with leases or skewed clocks.
//!
//! An overlap is certain if the log shows both clients acting as holders, for longer than the
//! allowance. It is possible if the log does not rule it out. Only the first is a violation, and
//! the guarantee holds only without either.

use crate::holds::{Hold, Holds, Sign};
use crate::overlap::{Span, overlaps};
use crate::recorded::RecordedHistory;
use locklab_contract::contract::Sharing;
use locklab_core::spec::Verdict;
use std::collections::{BTreeMap, BTreeSet};

impl RecordedHistory {
    /// Returns `None` if no lock passed from one client to another.
    pub(crate) fn exclusion(&self, holds: &Holds, sharing: Sharing) -> Option<Verdict> {
        let operations = self.rows();
        let numbered = || holds.all.iter().enumerate();
        let certain = numbered().filter_map(|(id, hold)| hold.certain(id, operations));
        let certain = overlaps(certain.collect(), sharing, self.allowance);
        let spans: Vec<Span> = numbered().map(|(id, hold)| hold.possible(id, operations)).collect();
        let is_contended = is_contended(&spans);
        let mut possible = overlaps(spans, sharing, -self.skew());
        let counted: BTreeSet<usize> = certain.iter().flatten().map(|span| span.id).collect();
        possible.retain(|pair| !pair.iter().all(|span| counted.contains(&span.id)));
        let totals = match (certain.len(), possible.len()) {
            (1, 0) | (0, 1) => String::new(),
            (certain, possible) => format!("; overlaps: {certain} certain, {possible} possible"),
        };
        let of = |pair: &[Span; 2]| pair.map(|span| &holds.all[span.id]);
        Some(match (certain.first(), possible.first(), holds.doubled) {
            (Some(pair), ..) => {
                let at = self.rank_time(pair[1].start);
                Verdict::broken(at, self.certain_overlap(of(pair), sharing) + &totals)
            }
            (_, Some(pair), _) => {
                Verdict::Unknown { reason: self.possible_overlap(of(pair)) + &totals }
            }
            (.., Some(index)) => Verdict::Unknown { reason: self.doubled(&holds.all[index]) },
            _ => return is_contended.then_some(Verdict::Held),
        })
    }

    /// Finds a handover within one second, in a file that does not show the order of its events.
    pub(crate) fn hidden_order(&self, holds: &Holds, sharing: Sharing) -> Option<Verdict> {
        let spans = holds.all.iter().enumerate().map(|(id, it)| it.possible(id, self.rows()));
        let touch = |[one, other]: &[Span; 2]| one.end == other.start || other.end == one.start;
        let pair = overlaps(spans.collect(), sharing, -1).into_iter().find(touch)?;
        let [one, other] = pair.map(|span| holds.all[span.id].first);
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

    fn certain_overlap(&self, [earlier, later]: [&Hold; 2], sharing: Sharing) -> String {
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

    fn possible_overlap(&self, [earlier, later]: [&Hold; 2]) -> String {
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

    fn doubled(&self, hold: &Hold) -> String {
        format!(
            "{} was granted {} again before it released its grant of {}; give each thread its own \
             client name, or pass `--as reentrant-mutex`",
            self.client_of(hold.first.row),
            self.lock_of(hold.first.row),
            self.at(hold.first)
        )
    }
}

fn is_contended(spans: &[Span]) -> bool {
    let mut first = BTreeMap::new();
    spans.iter().any(|span| *first.entry(span.lock).or_insert(span.process) != span.process)
}
