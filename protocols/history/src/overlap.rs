//! Finds the holds that overlap, in one sweep.

use crate::source::SourceOperation;
use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::{LockId, Owner};
use std::collections::{BTreeMap, BTreeSet};

/// A time during which a process holds a lock, by that process's clock.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    /// What the span stands for, to the caller.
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

/// The spans of one lock that have begun.
#[derive(Default)]
struct Begun {
    /// The end and the position of the spans in each mode.
    by_end: [BTreeSet<(i128, usize)>; Mode::ALL.len()],
    /// The span that ends last, for each process and mode. The others cannot add a conflict.
    longest: BTreeMap<(Owner, Mode), (i128, usize)>,
}

/// Returns the pairs of conflicting spans in which each starts more than `margin` before the other
/// ends. A negative margin also finds spans that come close. Each span is the earlier one of at most
/// one pair, and the pairs are ordered by the start of the later one.
pub(crate) fn overlaps(mut spans: Vec<Span>, sharing: Sharing, margin: i128) -> Vec<[Span; 2]> {
    // A span that is no longer than the margin can only lie within another. It is looked up at its
    // end, before the spans that begin then.
    let start = |span: &Span| span.start.saturating_add(margin);
    let turn = |span: &Span| start(span).min(span.end);
    spans.sort_by_key(|span| (span.lock, turn(span), start(span) < span.end));
    let mut pairs = Vec::new();
    for spans in spans.chunk_by(|one, other| one.lock == other.lock) {
        let mut begun = Begun::default();
        for (position, span) in spans.iter().enumerate() {
            if let Some(earlier) = begun.conflict(spans, span, start(span), sharing) {
                begun.remove(&spans[earlier], earlier);
                pairs.push([spans[earlier], *span]);
            }
            if start(span) < span.end {
                begun.insert(span, position, sharing);
            }
        }
    }
    pairs.sort_by_key(|[_, later]| later.start);
    pairs
}

impl Begun {
    /// Returns the position of a span that ends after `start` and leaves no room for `span`.
    fn conflict(
        &self,
        spans: &[Span],
        span: &Span,
        start: i128,
        sharing: Sharing,
    ) -> Option<usize> {
        let running = |mode: Mode| {
            let latest_first = self.by_end[mode as usize].iter().rev();
            latest_first.take_while(move |(end, _)| *end > start).map(|(_, position)| *position)
        };
        if let Sharing::Permits(permits) = sharing {
            return running(span.mode).nth((permits as usize).saturating_sub(1));
        }
        let modes = Mode::ALL.into_iter().filter(|mode| !sharing.admits(span.mode, [*mode]));
        modes.flat_map(running).find(|position| spans[*position].process != span.process)
    }

    fn insert(&mut self, span: &Span, position: usize, sharing: Sharing) {
        let by_end = &mut self.by_end[span.mode as usize];
        let mut entry = (span.end, position);
        // Each of a process's permits counts.
        if !matches!(sharing, Sharing::Permits(_)) {
            let longest = self.longest.entry((span.process, span.mode)).or_insert(entry);
            by_end.remove(longest);
            entry = entry.max(*longest);
            *longest = entry;
        }
        by_end.insert(entry);
    }

    fn remove(&mut self, span: &Span, position: usize) {
        self.by_end[span.mode as usize].remove(&(span.end, position));
        self.longest.remove(&(span.process, span.mode));
    }
}
