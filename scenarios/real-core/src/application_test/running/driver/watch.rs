//! Checks invariants while the faults last: at an interval, or after the writes that can affect them.

use super::Driver;
use super::starts::Start;
use crate::RealError;
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::invariant::Invariant;
use locklab_protocols::time::Time;
use std::time::Duration;

/// After this many checks, their distance doubles, until the next fault begins or ends.
const CHECKS_PER_INTERVAL: u32 = 8;

/// The next periodic run of an invariant.
struct Periodic<'a> {
    invariant: &'a Invariant,
    every: Duration,
    due: Time,
    /// The runs since the last change of the faults.
    count: u32,
}

pub(super) struct Watch<'a> {
    periodic: Vec<Periodic<'a>>,
    /// The invariants that must always hold, and from when on they are checked.
    always: Vec<&'a Invariant>,
    from: Time,
    /// How many faults have begun or ended, and the checks and the unchecked writes since the last of those.
    boundaries: usize,
    checks: u32,
    writes: u32,
}

impl<'a> Watch<'a> {
    /// Without a time at which to begin, it checks nothing.
    pub(super) fn new(invariants: &'a [Invariant], from: Option<Time>) -> Self {
        let periodic = |invariant: &'a Invariant| {
            let every = invariant.every?;
            Some(Periodic { invariant, every, due: from? + every, count: 0 })
        };
        let always =
            invariants.iter().filter(|it| it.must_always_hold() && from.is_some()).collect();
        let (periodic, from) =
            (invariants.iter().filter_map(periodic).collect(), from.unwrap_or_default());
        Self { periodic, always, from, boundaries: 0, checks: 0, writes: 0 }
    }
}

fn distance(checks: u32) -> u32 {
    1 << (checks / CHECKS_PER_INTERVAL).min(16)
}

impl Driver<'_> {
    fn fault_boundaries(&self) -> impl Iterator<Item = Time> {
        self.case.faults.iter().flat_map(|it| [it.start(), it.end()])
    }

    pub(super) fn advance_with_checks(
        &mut self,
        watch: &mut Watch<'_>,
        end: Time,
    ) -> Result<(), RealError> {
        loop {
            let change = self.fault_boundaries().filter(|at| *at > self.now()).min();
            let earliest = (0..watch.periodic.len()).min_by_key(|it| watch.periodic[*it].due);
            let Some(index) = earliest.filter(|it| watch.periodic[*it].due < end) else {
                return self.advance_watching(watch, end);
            };
            self.advance_watching(watch, watch.periodic[index].due)?;
            let next = &mut watch.periodic[index];
            next.count += 1;
            self.check_now(next.invariant)?;
            next.due = self.now() + next.every * distance(next.count);
            if let Some(change) = change.filter(|at| *at <= next.due) {
                (next.due, next.count) = (next.due.min(change + next.every / 8).max(self.now()), 0);
            }
        }
    }

    fn advance_watching(&mut self, watch: &mut Watch<'_>, end: Time) -> Result<(), RealError> {
        while self.now() < end {
            if watch.always.is_empty()
                || !std::mem::take(&mut self.has_unchecked_write)
                || self.now() < watch.from
            {
                self.tick(end)?;
                continue;
            }
            let boundaries = self.fault_boundaries().filter(|at| *at <= self.now()).count();
            if std::mem::replace(&mut watch.boundaries, boundaries) != boundaries {
                watch.checks = 0;
            }
            watch.writes += 1;
            if watch.writes >= distance(watch.checks) {
                (watch.checks, watch.writes) = (watch.checks + 1, 0);
                watch.always.iter().try_for_each(|invariant| self.check_now(invariant))?;
            }
        }
        Ok(())
    }

    /// Records a violation. An invariant that may see work in progress must fail twice in a row.
    fn check_now(&mut self, invariant: &Invariant) -> Result<(), RealError> {
        // A server may be down, so a check that cannot run means nothing.
        if self.history.violation(&invariant.name).is_some() || !self.are_servers_running() {
            return Ok(());
        }
        // A violation may be brief, so these checks do not wait for the grid.
        self.next_command = Start::AtOnce;
        let mut verdict = self.check(invariant)?;
        if matches!(verdict, Verdict::Violated(_)) && !invariant.must_always_hold() {
            verdict = self.check(invariant)?;
        }
        self.next_command = Start::Aligned;
        if matches!(verdict, Verdict::Violated(_)) {
            self.conclude(self.operator(), &invariant.name, verdict);
        }
        Ok(())
    }
}
