//! Finds the holds that overlap, in one sweep.

use crate::source::SourceOperation;
use crate::store::{Map, Operations, Sorter};
use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::{LockId, Owner};
use std::collections::BTreeMap;

/// A time during which a process holds a lock, by that process's clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    /// The row of its grant, or of whatever else shows it first.
    pub(crate) id: usize,
    pub(crate) lock: LockId,
    pub(crate) process: Owner,
    pub(crate) mode: Mode,
    pub(crate) start: i128,
    pub(crate) end: i128,
}

impl Span {
    pub(crate) fn of(grant: &SourceOperation, id: usize, start: i128, end: i128) -> Self {
        let SourceOperation { lock, process, action, .. } = *grant;
        Self { id, lock, process, mode: action.mode(), start, end: end.max(start) }
    }
}

/// Finds the pairs of conflicting spans of one lock in which each starts more than a margin before
/// the other ends. A negative margin also finds spans that come close.
pub(crate) struct Overlaps {
    margin: i128,
    spans: Sorter<5>,
}

impl Overlaps {
    pub(crate) fn new(margin: i128) -> Self {
        Self { margin, spans: Sorter::default() }
    }

    /// Adds a span. `order` decides between those that start together.
    pub(crate) fn push(&mut self, span: Span, order: usize) {
        // A span that is no longer than the margin can only lie within another. It is looked up at
        // its end, before the spans that begin then.
        let start = span.start.saturating_add(self.margin);
        let order = i128::from(start < span.end) << 32 | order as i128;
        self.spans.push([start.min(span.end), order, span.start, span.end, span.id as i128]);
    }

    /// Visits each pair, with the later span second. A span is the earlier one of at most one pair.
    pub(crate) fn for_each(
        self,
        operations: &Operations,
        sharing: Sharing,
        mut visit: impl FnMut([Span; 2]),
    ) {
        let mut begun = Begun::default();
        for (position, [turn, _, start, end, id]) in self.spans.finish().enumerate() {
            let span = Span::of(&operations.get(id as usize), id as usize, start, end);
            let start = start.saturating_add(self.margin);
            begun.forget_until(turn);
            if let Some((place, earlier)) = begun.conflict(&span, start, sharing) {
                begun.remove(&earlier, place);
                visit([earlier, span]);
            }
            if start < end {
                begun.insert(span, (end, position), sharing);
            }
        }
    }
}

/// Keeps the pair whose later span starts first.
pub(crate) fn keep_first(first: &mut Option<[Span; 2]>, pair: [Span; 2]) {
    if first.is_none_or(|[_, later]| pair[1].start < later.start) {
        *first = Some(pair);
    }
}

/// The end of a span, and its position in the sweep.
type Place = (i128, usize);

/// The spans of one lock that have begun.
#[derive(Default)]
struct Begun {
    /// The spans in each mode.
    by_end: [BTreeMap<Place, Span>; Mode::ALL.len()],
    /// The span that ends last, for each process and mode. The others cannot add a conflict.
    longest: Map<(Owner, Mode), Place>,
}

impl Begun {
    /// Drops the spans that have ended, once no later one can start before `time`.
    fn forget_until(&mut self, time: i128) {
        for by_end in self.by_end.iter_mut().filter(|it| !it.is_empty()) {
            while let Some(ended) = by_end.first_entry().filter(|it| it.key().0 <= time) {
                ended.remove();
            }
        }
    }

    /// Returns a span that ends after `start` and leaves no room for `span`.
    fn conflict(&self, span: &Span, start: i128, sharing: Sharing) -> Option<(Place, Span)> {
        let running = |mode: Mode| {
            let latest_first = self.by_end[mode as usize].iter().rev();
            latest_first.take_while(move |((end, _), _)| *end > start)
        };
        let found = match sharing {
            Sharing::Permits(permits) => {
                running(span.mode).nth((permits as usize).saturating_sub(1))
            }
            _ => Mode::ALL
                .into_iter()
                .filter(|mode| !self.by_end[*mode as usize].is_empty())
                .filter(|mode| !sharing.admits(span.mode, [*mode]))
                .find_map(|mode| running(mode).find(|(_, other)| other.process != span.process)),
        };
        found.map(|(place, other)| (*place, *other))
    }

    fn insert(&mut self, span: Span, place: Place, sharing: Sharing) {
        let by_end = &mut self.by_end[span.mode as usize];
        // Each of a process's permits counts.
        if !matches!(sharing, Sharing::Permits(_)) {
            let longest = self.longest.entry((span.process, span.mode)).or_insert(place);
            if *longest > place {
                return;
            }
            by_end.remove(&std::mem::replace(longest, place));
        }
        by_end.insert(place, span);
    }

    fn remove(&mut self, span: &Span, place: Place) {
        self.by_end[span.mode as usize].remove(&place);
        self.longest.swap_remove(&(span.process, span.mode));
    }
}
