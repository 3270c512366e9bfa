//! Checks invariants while the faults last: at an interval, or after the writes that can affect them.

use super::Driver;
use super::starts::Start;
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::invariant::Invariant;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use std::time::Duration;

/// After this many checks, their distance doubles, until the next fault begins or ends.
const CHECKS_PER_INTERVAL: u32 = 8;

/// The same for the invariants that the user has not declared as `always`. Most tests have one, so
/// these checks must cost less.
const CHECKS_OF_WATCHED: u32 = 3;

/// The next periodic run of an invariant.
struct Periodic<'a> {
    invariant: &'a Invariant,
    every: Duration,
    due: Time,
    /// The runs since the last change of the faults.
    count: u32,
}

#[derive(Default)]
pub(super) struct Watch<'a> {
    periodic: Vec<Periodic<'a>>,
    /// The invariants that follow the writes, and from when on they are checked.
    always: Vec<&'a Invariant>,
    from: Time,
    /// How many faults have begun or ended, and the checks and the unchecked writes since the last of those.
    boundaries: usize,
    checks: u32,
    writes: u32,
}

fn distance(checks: u32, interval: u32) -> u32 {
    1 << (checks / interval).min(16)
}

impl<'a> Driver<'a> {
    /// The invariants of the case that hold at every moment without faults.
    pub(super) fn watched(&self) -> Vec<&'a Invariant> {
        let invariants = self.application.file.invariants.iter();
        invariants
            .filter(|it| it.may_be_watched() && self.case.watched.contains(&it.name))
            .collect()
    }

    /// Without a time at which to begin, it checks nothing.
    pub(super) fn watch(&self, from: Option<Time>) -> Watch<'a> {
        let Some(from) = from else { return Watch::default() };
        let periodic = |invariant: &'a Invariant| {
            let every = invariant.every?;
            Some(Periodic { invariant, every, due: from + every, count: 0 })
        };
        let invariants = self.application.file.invariants.iter();
        let mut always = Vec::from_iter(invariants.clone().filter(|it| it.must_always_hold()));
        always.extend(self.watched().into_iter().filter(|_| !self.case.faults.is_empty()));
        Watch {
            periodic: invariants.filter_map(periodic).collect(),
            always,
            from,
            ..Watch::default()
        }
    }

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
            next.due = self.now() + next.every * distance(next.count, CHECKS_PER_INTERVAL);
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
            let is_declared = watch.always.iter().any(|it| it.must_always_hold());
            let interval = if is_declared { CHECKS_PER_INTERVAL } else { CHECKS_OF_WATCHED };
            if watch.writes >= distance(watch.checks, interval) {
                (watch.checks, watch.writes) = (watch.checks + 1, 0);
                watch.always.iter().try_for_each(|invariant| self.check_now(invariant))?;
            }
        }
        Ok(())
    }

    /// Records a violation or a lapse. An invariant that may see work in progress must fail twice in a row.
    fn check_now(&mut self, invariant: &Invariant) -> Result<(), RealError> {
        // A server may be down, so a check that cannot run means nothing.
        let has_failed = self.history.violation(&invariant.name).is_some()
            || self.history.lapses.contains_key(&invariant.name);
        if has_failed || !self.are_servers_running() {
            return Ok(());
        }
        // A violation may be brief, so these checks do not wait for the grid.
        self.next_command = Start::AtOnce;
        let mut verdict = self.check(invariant)?;
        // A fault may keep a worker from answering, which says nothing about the data.
        let is_blind = |driver: &Self| invariant.may_be_watched() && driver.silent_worker.is_some();
        if matches!(verdict, Verdict::Violated(_))
            && !invariant.must_always_hold()
            && !is_blind(self)
        {
            verdict = self.check(invariant)?;
        }
        self.next_command = Start::Aligned;
        match verdict {
            _ if is_blind(self) => {}
            Verdict::Violated(why) if invariant.may_be_watched() => {
                self.history.lapses.insert(invariant.name.clone(), (self.now(), why));
            }
            Verdict::Violated(_) => self.conclude(self.operator(), &invariant.name, verdict),
            _ => {}
        }
        Ok(())
    }
}
