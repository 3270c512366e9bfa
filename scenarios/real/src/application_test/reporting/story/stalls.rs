//! Shows the periodic steps that a run lacks, and how a lock passed to its next holder.

use super::differences::{LOOP, halfway, last_time};
use super::evidence::{Absence, FEW, Pick, Runs, Tier};
use super::steps::{Role, Step};
use super::words;
use crate::campaign::fault::seconds;
use locklab_contract::time::Time;
use std::collections::BTreeSet;
use std::time::Duration;

/// How many missing steps are named.
const MAX_MISSING: usize = 5;

/// Requests that are closer than this belong to one round.
const MIN_PERIOD: Duration = Duration::from_millis(50);

/// The median time between the rounds of some steps.
fn period<'a>(steps: impl Iterator<Item = &'a Step>) -> Option<Duration> {
    let times = Vec::from_iter(steps.map(|it| it.at));
    let gaps = times.windows(2).map(|it| it[1].since(it[0]));
    let mut gaps = Vec::from_iter(gaps.filter(|it| *it >= MIN_PERIOD));
    gaps.sort_unstable();
    let tens = (gaps.get(gaps.len() / 2)?.as_secs_f64() * 100.0).round();
    Some(Duration::from_millis(tens as u64 * 10))
}

impl<'a> Runs<'a> {
    /// The first step and the period of each kind that goes on after `late` only without faults, in one worker or in all,
    /// and whether several workers share that period.
    fn missing(&self, late: Time, slot: Option<usize>) -> Vec<(&'a Step, Duration, bool)> {
        let is_request = |it: &&Step| {
            it.is_exchange()
                && it.request.is_some()
                && !it.is_commit()
                && slot.is_none_or(|slot| slot == it.slot)
        };
        let own = self.steps.iter().filter(is_request);
        let mut seen =
            BTreeSet::from_iter(own.clone().filter(|it| it.at >= late).map(|it| &it.kind));
        let fault = self.steps[self.start].at;
        let usual = self.usual.iter().filter(|it| it.at >= fault).filter(is_request);
        let periodic = usual.clone().filter(|it| seen.insert(&it.kind)).filter_map(|first| {
            let alike = usual.clone().filter(|it| it.kind == first.kind);
            // A step that has occurred since the fault may only be late.
            let has_recurred = own.clone().any(|it| it.at > fault && it.kind == first.kind);
            let needed = if has_recurred || slot.is_some() { LOOP } else { 1 };
            alike.clone().filter(|it| it.at >= late).nth(needed - 1)?;
            let of_worker = period(alike.clone().filter(|it| it.slot == first.slot));
            // The copies of a worker share its work, but each has its own polls.
            let has_copies = alike.clone().any(|it| it.slot != first.slot && it.is_change());
            let is_shared = has_copies && first.is_change() || of_worker.is_none();
            Some((
                first,
                if is_shared { period(alike) } else { of_worker }?,
                is_shared && has_copies,
            ))
        });
        periodic.take(MAX_MISSING).collect()
    }

    /// The requests that go on without faults, but have stopped or never begun in this run.
    pub(super) fn stopped(&self, picks: &mut Vec<Pick<'a>>) {
        let end = last_time(self.steps).min(last_time(self.usual));
        let late = halfway(self.steps[self.start].at, end);
        // A healthy copy may still send what the worker of the fault does not.
        let victims = self.faults.iter().map(|it| Some(self.nodes.slot(it.worker)));
        let mut all = [None].into_iter().chain(victims).map(|it| (it, self.missing(late, it)));
        let (slot, missing) = all.find(|it| !it.1.is_empty()).unwrap_or_default();
        let tier = if missing.is_empty() { Tier::Context } else { Tier::Difference };
        if !missing.is_empty() {
            self.last_requests(picks);
        }
        let mut stopped = Vec::new();
        for (step, period, is_shared) in missing {
            let is_alike =
                |it: &Step| it.kind == step.kind && slot.is_none_or(|own| own == it.slot);
            let last = self.steps.iter().rposition(is_alike);
            stopped.extend(last);
            let absence = Absence::Periodic {
                step,
                period,
                is_shared,
                last: last.map(|it| self.steps[it].at),
            };
            picks.push(Pick { absence: Some(absence), ..Pick::step(Tier::Data, self.start) });
        }
        // The others usually depend on the request that fetches a job or takes a lock.
        let rank = |it: &usize| (!self.steps[*it].is_claim(), !self.steps[*it].is_work);
        let note = "the last request of this kind; without faults, they go on".to_owned();
        let last = stopped.into_iter().min_by_key(rank);
        picks.extend(last.map(|it| Pick::step(Tier::Data, it).noted(note)));
        picks.extend(last.and_then(|it| self.end_of_round(it)));
        // What still goes on shows which workers are alive, and what their searches fail to find.
        let is_late =
            |it: &Step| it.at >= late && it.is_exchange() && it.reply.is_some() && !it.is_commit();
        let alive = self.distinct(self.positions(self.start, is_late));
        let alive = alive.map(|it| &self.outcomes[0][&*self.steps[it].outcome]);
        let alive = alive.filter(|all| all.len() >= LOOP);
        let alive = alive.filter_map(|all| all.iter().copied().find(|it| *it > self.start));
        let mut alive = Vec::from_iter(alive.filter(|it| !self.is_bystander(&self.steps[*it])));
        alive.retain(|it| {
            picks.iter().all(|old| {
                self.steps[old.index].outcome != self.steps[*it].outcome || !old.is_counted
            })
        });
        alive.sort_by_key(|it| (!self.steps[*it].is_denied, !self.steps[*it].is_write));
        picks.extend(alive.into_iter().take(FEW).map(|it| Pick::counted(tier, it)));
    }

    /// The last of the requests that a worker sends right after this one. Its reply often decides when
    /// the worker wakes up.
    fn end_of_round(&self, first: usize) -> Option<Pick<'a>> {
        let (start, mut previous) = (&self.steps[first], self.steps[first].end());
        let own = self.positions(first + 1, |it| it.slot == start.slot && it.is_exchange());
        let round = own.take_while(|it| {
            let step = &self.steps[*it];
            step.at < std::mem::replace(&mut previous, step.end()) + MIN_PERIOD
        });
        let last = round.filter(|it| !self.steps[*it].is_commit()).last()?;
        Some(Pick::step(Tier::Data, last).noted("the last request of this round".to_owned()))
    }

    /// The last requests of each worker that is still running. They show what it is waiting for.
    fn last_requests(&self, picks: &mut Vec<Pick<'a>>) {
        for slot in self.nodes.servers..self.nodes.names.len() {
            let own = self.positions(0, |it| it.slot == slot).rev();
            let alive = own.take_while(|it| self.steps[*it].role != Role::Event);
            let requests = alive.filter(|it| {
                let step = &self.steps[*it];
                step.is_exchange()
                    && step.request.is_some()
                    && !step.is_commit()
                    && !self.is_bystander(step)
            });
            let mut last = self.distinct(requests).take(FEW).map(|it| Pick::step(Tier::Data, it));
            let note = format!("the last request of {}", self.nodes.name(slot));
            picks.extend(last.next().map(|it| it.noted(note)).into_iter().chain(last));
        }
    }

    /// Shows the next grant of a lock that was granted before a fault, and what freed the lock.
    pub(super) fn takeover(&self, grant: usize, picks: &mut Vec<Pick<'a>>) {
        let held = &self.steps[grant];
        let process = |it: &Step| (it.slot, it.operation.as_ref().map(|it| it.starts));
        let is_next = |it: &Step| {
            (&it.kind, it.object(), it.lock()) == (&held.kind, held.object(), held.lock())
                && it.end() > held.end()
                && process(it) != process(held)
                && self.is_grant(it)
                && !self.is_bystander(it)
        };
        let next = self.positions(0, is_next).min_by_key(|it| self.steps[*it].end());
        // A holder that has released its lock before the fault has nothing to do with it.
        let is_kept = |next: &usize| {
            self.last_write(grant, *next)
                .is_none_or(|it| it > self.start || !self.steps[it].leases().is_empty())
        };
        let Some(next) = next.filter(is_kept) else { return };
        let mut note = "the next grant of this lock".to_owned();
        let lease = self.lease(grant, self.steps[next].end());
        if let Some((length, end)) = lease.filter(|_| self.last_write(grant, next).is_none()) {
            note += &format!("; the lease of {} {} {end}", seconds(length), self.expiry(end, next));
        }
        picks.extend([Pick::step(Tier::Cause, grant), Pick::step(Tier::Cause, next).noted(note)]);
        self.release([grant, next], picks);
    }

    /// The last write between two grants to what the first has taken.
    fn last_write(&self, first: usize, second: usize) -> Option<usize> {
        let (held, granted) = (&self.steps[first], self.steps[second].end());
        let is_write = |it: &Step| {
            it.end() <= granted
                && it.is_change()
                && it.kind != held.kind
                && it.lock() == held.lock()
                && it.written().any(|it| held.written().any(|own| own == it))
                && !self.is_bystander(it)
        };
        self.positions(first + 1, is_write).next_back()
    }

    /// Shows what can have freed a lock or a job between two grants.
    pub(super) fn release(&self, [first, second]: [usize; 2], picks: &mut Vec<Pick<'a>>) {
        let held = &self.steps[first];
        if let Some(write) = self.last_write(first, second) {
            let object = words::shorten(held.object(), 60, &[]);
            let note = format!("the last write to `{object}` before the next grant");
            return picks.push(Pick::step(Tier::Data, write).noted(note));
        }
        let is_event = |it: &Step| {
            it.at <= self.steps[second].end()
                && (it.role == Role::Fault || it.role == Role::Event && it.text != "starts")
                && (it.slot == held.slot || held.role == Role::Exchange(it.slot))
        };
        let event = self.positions(first, is_event).next_back().filter(|_| held.lock().is_some());
        let note = "the last event of the holder's session or its server before the next grant";
        picks.extend(event.map(|it| Pick::step(Tier::Data, it).noted(note.to_owned())));
    }
}
