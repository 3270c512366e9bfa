//! Coverage of a run: the situations in which faults were injected, and the event sequences that
//! occurred.

use crate::outcome::{Coverage, Situation};
use locklab_contract::contract::Trigger;
use std::collections::BTreeSet;

const EVENTS: usize = Trigger::REPORTED.len();

/// Bits for all sequences of three events.
const WORDS: usize = (EVENTS * EVENTS * EVENTS).div_ceil(64);

/// Records the coverage of a run.
#[derive(Debug)]
pub(super) struct CoverageRecorder {
    injected: BTreeSet<(&'static str, Situation)>,
    /// One bit for each sequence of three events, indexed by their positions in `Trigger::ALL`.
    sequences: Box<[u64; WORDS]>,
    /// The position of the last event, and of the one before it.
    last: Option<usize>,
    before: Option<usize>,
}

impl Default for CoverageRecorder {
    fn default() -> Self {
        let sequences = Box::new([0; WORDS]);
        Self { injected: BTreeSet::new(), sequences, last: None, before: None }
    }
}

impl CoverageRecorder {
    /// Returns the most recent event.
    pub(super) fn last(&self) -> Option<Trigger> {
        self.last.map(|position| Trigger::ALL[position])
    }

    /// Records an event, and the sequence of three that it completes.
    pub(super) fn happened(&mut self, event: Trigger) {
        let now = event as usize;
        if let (Some(before), Some(last)) = (self.before, self.last) {
            let bit = (before * EVENTS + last) * EVENTS + now;
            self.sequences[bit / 64] |= 1 << (bit % 64);
        }
        self.before = self.last;
        self.last = Some(now);
    }

    /// Records that a fault of this kind was injected.
    pub(super) fn injected(&mut self, kind: &'static str, standing: Situation) {
        self.injected.insert((kind, standing));
    }

    /// Returns the recorded coverage.
    pub(super) fn coverage(self) -> Coverage {
        let is_set = |bit: &usize| self.sequences[bit / 64] >> (bit % 64) & 1 == 1;
        let events = |bit: usize| {
            [bit / EVENTS / EVENTS, bit / EVENTS % EVENTS, bit % EVENTS]
                .map(|one| Trigger::ALL[one])
        };
        let bits = (0..EVENTS * EVENTS * EVENTS).filter(is_set);
        Coverage { sequences: bits.map(events).collect(), injected: self.injected }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trigger_discriminants_match_their_index_in_all() {
        for (position, event) in Trigger::ALL.into_iter().enumerate() {
            assert_eq!(event as usize, position, "{event:?}");
        }
    }

    #[test]
    fn three_consecutive_events_form_a_sequence() {
        let mut watched = CoverageRecorder::default();
        let [one, two, three] = [Trigger::Acquires, Trigger::Rejected, Trigger::Granted];
        for event in [one, two, three, one] {
            watched.happened(event);
        }
        assert_eq!(watched.last(), Some(one));
        let sequences = watched.coverage().sequences;
        assert_eq!(sequences, [[one, two, three], [two, three, one]].into());
    }
}
