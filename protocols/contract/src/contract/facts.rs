//! Facts that a protocol records about its servers, to check against their later states.

/// Identifies a fact: its kind (such as `"leader of term"`) and two numbers.
pub type FactKey = (&'static str, u64, u64);

/// The values of one kind, sorted by subject (the two numbers of a key).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct OfKind(Vec<((u64, u64), u64)>);

impl OfKind {
    /// Returns the index of a subject, or its insertion point. Terms, log indexes and transaction
    /// ids increase, so most lookups are for one of the last few entries.
    #[inline(always)]
    fn place(&self, subject: (u64, u64)) -> Result<usize, usize> {
        for (place, (known, _)) in self.0.iter().enumerate().rev().take(6) {
            if *known <= subject {
                return if *known == subject { Ok(place) } else { Err(place + 1) };
            }
        }
        self.0.binary_search_by_key(&subject, |(known, _)| *known)
    }

    /// The number of subjects whose first number is below this one.
    fn below(&self, first: u64) -> usize {
        self.place((first, 0)).unwrap_or_else(|place| place)
    }

    fn or_insert(&mut self, subject: (u64, u64), value: u64) -> &mut u64 {
        let place = self.place(subject).unwrap_or_else(|place| {
            self.0.insert(place, (subject, value));
            place
        });
        &mut self.0[place].1
    }

    fn remove(&mut self, subject: (u64, u64)) {
        if let Ok(place) = self.place(subject) {
            self.0.remove(place);
        }
    }
}

/// Values indexed by kind and then by subject. There are few kinds, and every server step makes
/// several lookups.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Numbers {
    /// Sorted by name. A kind without values has no entry.
    kinds: Vec<(&'static str, OfKind)>,
}

impl Numbers {
    /// Returns the index of a kind. Callers pass a literal, so once this is inlined, each comparison
    /// takes a few instructions.
    #[inline(always)]
    fn place(&self, kind: &str) -> Option<usize> {
        self.kinds.iter().position(|(known, _)| *known == kind)
    }

    #[inline(always)]
    fn of(&self, kind: &str) -> Option<&OfKind> {
        self.place(kind).map(|place| &self.kinds[place].1)
    }

    #[inline(always)]
    fn of_mut(&mut self, kind: &'static str) -> &mut OfKind {
        let place = self.place(kind).unwrap_or_else(|| self.add(kind));
        &mut self.kinds[place].1
    }

    #[cold]
    fn add(&mut self, kind: &'static str) -> usize {
        let place = self.kinds.partition_point(|(known, _)| *known < kind);
        self.kinds.insert(place, (kind, OfKind::default()));
        place
    }

    /// Applies `change` to the values of a kind, and removes the kind if none remain.
    fn reduce(&mut self, kind: &str, change: impl FnOnce(&mut OfKind)) {
        if let Some(place) = self.place(kind) {
            change(&mut self.kinds[place].1);
            if self.kinds[place].1.0.is_empty() {
                self.kinds.remove(place);
            }
        }
    }
}

/// Recorded facts that later states must not contradict.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Facts {
    facts: Numbers,
    marks: Numbers,
}

impl Facts {
    /// Records a fact. If a different value was recorded for the same key, keeps and returns that
    /// value, which indicates a contradiction.
    #[inline(always)]
    pub fn state(&mut self, (kind, first, second): FactKey, value: u64) -> Option<u64> {
        let of_kind = self.facts.of_mut(kind);
        let known = *of_kind.or_insert((first, second), value);
        (known != value).then_some(known)
    }

    /// Returns the value recorded for a key.
    #[inline(always)]
    pub fn get(&self, (kind, first, second): FactKey) -> Option<u64> {
        let facts = self.facts.of(kind)?;
        facts.place((first, second)).ok().map(|place| facts.0[place].1)
    }

    /// Returns the facts of a kind about `first`, in the order of the second number.
    #[inline(always)]
    pub fn about(&self, kind: &'static str, first: u64) -> impl Iterator<Item = (u64, u64)> + '_ {
        let of_kind = self.facts.of(kind).into_iter();
        let from = of_kind.flat_map(move |facts| &facts.0[facts.below(first)..]);
        let range = from.take_while(move |((known, _), _)| *known == first);
        range.map(|((_, second), value)| (*second, *value))
    }

    /// Removes a fact that is no longer needed.
    pub fn forget(&mut self, (kind, first, second): FactKey) {
        self.facts.reduce(kind, |facts| facts.remove((first, second)));
    }

    /// Removes the facts of a kind whose first number is below `first`. They must not be recorded
    /// again.
    pub fn forget_below(&mut self, kind: &'static str, first: u64) {
        self.facts.reduce(kind, |facts| drop(facts.0.drain(..facts.below(first))));
    }

    /// Returns a mutable cursor, initially 0. A check can use it to examine only what is new since
    /// the previous step.
    #[inline(always)]
    pub fn mark(&mut self, (kind, first, second): FactKey) -> &mut u64 {
        self.marks.of_mut(kind).or_insert((first, second), 0)
    }

    /// Removes a cursor created by [`mark`](Self::mark).
    pub fn unmark(&mut self, (kind, first, second): FactKey) {
        self.marks.reduce(kind, |marks| marks.remove((first, second)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fact_keeps_its_first_value() {
        let mut facts = Facts::default();
        assert_eq!(facts.state(("leader of term", 1, 0), 3), None);
        assert_eq!(facts.state(("leader of term", 1, 0), 3), None);
        assert_eq!(facts.state(("leader of term", 2, 0), 1), None);
        assert_eq!(facts.state(("leader of term", 1, 0), 2), Some(3), "a contradiction");
        assert_eq!(facts.get(("leader of term", 1, 0)), Some(3));
    }

    #[test]
    fn forgotten_facts_and_marks_leave_no_state() {
        let mut facts = Facts::default();
        facts.state(("entry", 1, 0), 7);
        facts.state(("entry", 2, 0), 8);
        facts.forget_below("entry", 2);
        assert_eq!(facts.get(("entry", 1, 0)), None);
        assert_eq!(facts.get(("entry", 2, 0)), Some(8));
        facts.forget(("entry", 2, 0));
        *facts.mark(("come", 1, 0)) = 3;
        facts.unmark(("come", 1, 0));
        assert_eq!(facts, Facts::default(), "nothing is left of what is forgotten");
    }
}
