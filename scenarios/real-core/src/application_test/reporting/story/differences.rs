//! Finds what differs between a run and the same case without faults.

use super::evidence::{FEW, Pick, Runs, Tier};
use super::steps::{Role, Step};
use super::words;
use locklab_protocols::time::Time;
use std::collections::{BTreeMap, BTreeSet};

/// A step that occurs at least this often is a loop.
const LOOP: usize = 3;

fn last_time(steps: &[Step]) -> Time {
    steps.last().map_or(Time::ZERO, |it| it.at)
}

fn halfway(from: Time, to: Time) -> Time {
    Time(from.0.midpoint(to.0))
}

impl<'a> Runs<'a> {
    /// The positions of the steps like this one in the run without faults.
    fn usually(&self, index: usize) -> &[usize] {
        self.outcomes[1].get(&*self.steps[index].outcome).map_or(&[], |it| it)
    }

    /// The output that the run without faults does not have, or has only from another worker.
    pub(super) fn output(&self, picks: &mut Vec<Pick<'a>>) {
        // A line that ends with a colon only announces a stack trace.
        let is_told =
            |it: &Step| it.role == Role::Output && !it.kind.is_empty() && !it.text.ends_with(':');
        let mut new = Vec::from_iter(self.distinct(
            self.positions(self.start, is_told).filter(|it| self.usually(*it).is_empty()),
        ));
        new.sort_by_key(|it| !words::is_trouble(&self.steps[*it].text));
        let mut tiers = [Tier::Cause, Tier::Cause, Tier::Context, Tier::Background].into_iter();
        let mut told = Vec::<&str>::new();
        for index in new {
            let kind = &*self.steps[index].kind;
            if told.iter().all(|it| !it.contains(kind) && !kind.contains(it))
                && let Some(tier) = tiers.next()
            {
                told.push(kind);
                picks.push(Pick::counted(tier, index));
            }
        }
        // A worker has taken over a role, such as that of the leader, which only one has without faults.
        let is_taken_over = |index: &usize| matches!(self.usually(*index), [only] if self.usual[*only].slot != self.steps[*index].slot);
        for index in
            self.distinct(self.positions(self.start, is_told).filter(is_taken_over)).take(2)
        {
            let (step, first) =
                (&self.steps[index], self.outcomes[0][&*self.steps[index].outcome][0]);
            if self.steps[first].slot != step.slot && !words::is_trouble(&step.text) {
                let note = "a second worker prints this; without faults, only one does".to_owned();
                picks.extend([
                    Pick::step(Tier::Cause, first),
                    Pick::step(Tier::Cause, index).noted(note),
                ]);
            }
        }
    }

    /// The exchanges after the fault that do not occur without it, and the loops that end without it.
    pub(super) fn differences(&self, has_duplicate: bool, picks: &mut Vec<Pick<'a>>) {
        let goes_on = |steps: &[Step], all: &[usize]| {
            all.len() >= LOOP
                && steps[all[all.len() - 1]].at
                    >= halfway(self.steps[self.start].at, last_time(steps))
        };
        let is_loop = |it: &usize| {
            !has_duplicate
                && goes_on(self.steps, &self.outcomes[0][&*self.steps[*it].outcome])
                && !goes_on(self.usual, self.usually(*it))
        };
        let later = self
            .positions(self.start, |it| it.is_exchange() && !it.has_fault() && it.reply.is_some());
        let (loops, mut others): (Vec<_>, Vec<_>) = self.distinct(later).partition(is_loop);
        self.loops(loops, picks);
        others.retain(|it| {
            self.usually(*it).is_empty() && self.steps[*it].at <= last_time(self.usual)
        });
        picks.extend(
            others.first().and_then(|it| self.sequel(*it)).map(|it| Pick::step(Tier::Context, it)),
        );
        // A worker that starts again reads much that is new, so a read counts only as the first difference.
        let is_telling = |(rank, it): &(usize, usize)| {
            *rank == 0 || self.steps[*it].is_write || self.steps[*it].request.is_none()
        };
        let tiers = [Tier::Difference, Tier::Context, Tier::Background];
        let picked = tiers.into_iter().zip(others.into_iter().enumerate().filter(is_telling));
        picks.extend(picked.map(|(tier, (_, it))| Pick { is_new: true, ..Pick::step(tier, it) }));
    }

    /// The same worker's next change to what this step has changed, such as the claim of a job that it has freed.
    fn sequel(&self, index: usize) -> Option<usize> {
        let step = Some(&self.steps[index]).filter(|it| it.is_change())?;
        let is_sequel = |it: &Step| {
            (it.slot, it.object()) == (step.slot, step.object())
                && it.is_change()
                && it.kind != step.kind
                && !self.is_background(it)
        };
        self.positions(index + 1, is_sequel).next()
    }

    /// Shows the loops that go on until the end, and the write before the fault that one may wait on.
    fn loops(&self, mut loops: Vec<usize>, picks: &mut Vec<Pick<'a>>) {
        let cause = |index: usize| {
            let object = self.steps[index].object();
            self.steps
                .iter()
                .rposition(|it| it.is_change() && it.object() == object)
                .filter(|it| *it < self.start)
        };
        loops.retain(|it| !self.steps[*it].object().is_empty());
        loops.sort_by_cached_key(|it| {
            (cause(*it).is_none(), !self.usually(*it).is_empty(), !self.steps[*it].is_denied)
        });
        let Some(&first) = loops.first() else { return };
        if let Some(change) = cause(first) {
            let usually = if self.usually(first).is_empty() { "does not occur" } else { "stops" };
            picks.extend(Pick::pair(
                [change, first],
                [
                    format!("the last successful write to `{}`", self.steps[first].object()),
                    format!("this reply keeps recurring; without faults, it {usually}"),
                ],
            ));
        }
        let tiers = [Tier::Cause, Tier::Context, Tier::Background];
        picks.extend(tiers.into_iter().zip(loops).map(|(tier, it)| Pick::counted(tier, it)));
    }

    /// The requests that go on without faults, but have stopped in this run.
    pub(super) fn stopped(&self, picks: &mut Vec<Pick<'a>>) {
        let late =
            halfway(self.steps[self.start].at, last_time(self.steps).min(last_time(self.usual)));
        let is_late = |it: &Step| it.at >= late && it.is_exchange() && it.request.is_some();
        let [own, usual] = [self.steps, self.usual].map(|steps| {
            let mut counts = BTreeMap::<&str, usize>::new();
            steps
                .iter()
                .filter(|it| is_late(it))
                .for_each(|it| *counts.entry(&it.kind).or_default() += 1);
            counts
        });
        let gone =
            usual.into_iter().filter(|(kind, count)| *count >= LOOP && !own.contains_key(kind));
        let gone = gone.filter_map(|(kind, _)| self.steps.iter().rposition(|it| it.kind == kind));
        // The others usually depend on the request that fetches a job or takes a lock.
        let rank = |it: &usize| (!self.steps[*it].is_claim(), !self.steps[*it].is_work);
        let Some(last) = gone.min_by_key(rank) else { return };
        let note = "the last request of this kind; without faults, they go on".to_owned();
        picks.push(Pick::step(Tier::Decisive, last).noted(note));
        // What still goes on shows which workers are alive.
        let mut alive = Vec::from_iter(self.distinct(self.positions(self.start, is_late)));
        alive.sort_by_key(|it| !self.steps[*it].is_write);
        let first = |it: usize| {
            self.positions(self.start, move |own| own.outcome == self.steps[it].outcome).next()
        };
        picks.extend(
            alive
                .into_iter()
                .take(FEW)
                .filter_map(first)
                .map(|it| Pick::counted(Tier::Difference, it)),
        );
    }

    /// The writes that a worker makes after the time of the fault only if there is no fault: the first,
    /// the first that is about something that it has changed before, and the first with a value of the check.
    pub(super) fn undone(&self, slot: usize, before: &[usize]) -> Vec<&'a Step> {
        let Some(fault) = self.steps.get(self.start).map(|it| it.at) else { return Vec::new() };
        let done = BTreeSet::from_iter(self.steps[self.start..].iter().map(|it| &it.kind));
        let later = || self.usual.iter().filter(|it| it.at >= fault && it.is_write);
        let is_sent = |step: &Step, value| {
            self.steps.iter().any(|it| it.kind == step.kind && it.mentions(value))
        };
        let named = self.values.iter().find_map(|value| {
            later().find(|it| {
                it.is_work && words::mentions(it.request(), value) && !is_sent(it, value)
            })
        });
        let undone = || later().filter(|it| it.slot == slot && !done.contains(&it.kind));
        let changes = before.iter().map(|it| &self.steps[*it]).filter(|it| it.is_change());
        let objects = Vec::from_iter(changes.map(Step::object));
        let related = undone().find(|it| objects.contains(&it.object()));
        let mut all = Vec::from_iter([undone().next(), related, named].into_iter().flatten());
        all.sort_by_key(|it| it.at);
        all.dedup_by_key(|it| it.at);
        all
    }
}
