//! Finds what differs between a run and the same case without faults.

use super::evidence::{FEW, Pick, Runs, Tier};
use super::steps::{Role, Step};
use super::words;
use locklab_contract::time::Time;
use std::collections::BTreeSet;

/// A step that occurs at least this often is a loop.
pub(super) const LOOP: usize = 3;

pub(super) fn last_time(steps: &[Step]) -> Time {
    steps.last().map_or(Time::ZERO, |it| it.at)
}

pub(super) fn halfway(from: Time, to: Time) -> Time {
    Time(from.0.midpoint(to.0))
}

impl<'a> Runs<'a> {
    /// The positions of the steps like this one in the run without faults.
    pub(super) fn usually(&self, index: usize) -> &[usize] {
        self.outcomes[1].get(&*self.steps[index].outcome).map_or(&[], |it| it)
    }

    /// The exceptions that the run without faults does not have.
    pub(super) fn exceptions(&self, picks: &mut Vec<Pick<'a>>) {
        let all = self.positions(self.start, |it| it.exception.is_some());
        let new = self.distinct(all.filter(|it| self.usually(*it).is_empty()));
        picks.extend(new.take(FEW).map(|it| Pick::counted(Tier::Decisive, it)));
    }

    /// The output that the run without faults does not have, or has only from another worker.
    pub(super) fn output(&self, picks: &mut Vec<Pick<'a>>) {
        // A line that ends with a colon only announces a stack trace.
        let is_told = |it: &Step| {
            it.role == Role::Output
                && !it.kind.is_empty()
                && !it.text.ends_with(':')
                && it.exception.is_none()
        };
        let mut new = Vec::from_iter(self.distinct(
            self.positions(self.start, is_told).filter(|it| self.usually(*it).is_empty()),
        ));
        new.sort_by_key(|it| !words::is_trouble(&self.steps[*it].text));
        // What a worker prints next shows whether it has gone on after an error.
        let error = new.first().filter(|it| words::is_trouble(&self.steps[**it].text));
        let next = error.and_then(|error| {
            let step = &self.steps[*error];
            let is_next = |it: &Step| {
                it.slot == step.slot
                    && (it.role == Role::Event || is_told(it) && it.kind != step.kind)
            };
            self.positions(*error, is_next).next()
        });
        picks.extend(next.map(|it| Pick::step(Tier::Context, it)));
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
        // A worker that starts again reads much that is new, so a read counts only as the first difference.
        let is_telling = |(rank, it): &(usize, usize)| {
            *rank == 0 || self.steps[*it].is_write || self.steps[*it].request.is_none()
        };
        let tiers = [Tier::Difference, Tier::Context, Tier::Background];
        let picked = tiers.into_iter().zip(others.into_iter().enumerate().filter(is_telling));
        picks.extend(picked.map(|(tier, (_, it))| Pick { is_new: true, ..Pick::step(tier, it) }));
    }

    /// Shows the loops that go on until the end, and the write before the fault that one may wait on.
    fn loops(&self, mut loops: Vec<usize>, picks: &mut Vec<Pick<'a>>) {
        let cause = |index: usize| {
            let object = self.steps[index].object();
            self.steps
                .iter()
                .rposition(|it| it.is_change() && it.object() == object)
                .filter(|it| *it < self.start)
                .filter(|it| !self.steps[*it].requests.iter().any(|it| it.changes_schema))
        };
        loops.retain(|it| {
            !self.steps[*it].object().is_empty() && !self.is_bystander(&self.steps[*it])
        });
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

    /// The requests that a worker makes after the time of the fault only if there is no fault: the first, the
    /// first write, the first write to something that it has changed before, and those of a harmed job.
    pub(super) fn undone(&self, slot: usize, before: &[usize]) -> Vec<&'a Step> {
        let Some(fault) = self.steps.get(self.start).map(|it| it.at) else { return Vec::new() };
        let done = BTreeSet::from_iter(self.steps[self.start..].iter().map(|it| &it.kind));
        let later = self.usual.iter().filter(|it| {
            it.at >= fault && it.is_exchange() && it.request.is_some() && !it.is_commit()
        });
        let is_lacking = |step: &&Step| {
            let is_sent =
                |id| self.steps.iter().any(|it| it.kind == step.kind && self.names(it, id));
            step.is_change() && self.job_of(step).is_some_and(|id| !is_sent(id))
        };
        let of_job = later.clone().filter(is_lacking);
        let undone = later.filter(|it| it.slot == slot && !done.contains(&it.kind));
        let mut writes = undone.clone().filter(|it| it.is_write);
        let changes = before.iter().map(|it| &self.steps[*it]).filter(|it| it.is_change());
        let objects = Vec::from_iter(changes.map(Step::object));
        let related = writes.clone().find(|it| objects.contains(&it.object()));
        let work = of_job.clone().find(|it| it.is_work);
        let firsts = undone.take(1).chain(writes.next()).chain(related);
        let mut all = Vec::from_iter(firsts.chain(of_job.take(1)).chain(work));
        all.sort_by_key(|it| it.at);
        all.dedup_by_key(|it| it.at);
        all
    }
}
