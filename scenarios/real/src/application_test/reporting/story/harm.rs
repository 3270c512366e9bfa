//! Finds the work that was done twice, and how each worker came to do it.

use super::evidence::{Pick, Runs, Tier};
use super::steps::{Role, Step};
use super::words;
use crate::application_test::observation::Party;
use crate::campaign::fault::seconds;
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How many of a worker's steps before its duplicate are shown.
const MAX_CAUSES: usize = 4;

/// The work of a run that may have taken effect, by its kind and a key.
fn work_by<'a>(
    steps: &'a [Step],
    key: impl Fn(&'a Step) -> Option<&'a str>,
) -> BTreeMap<(&'a str, &'a str), Vec<usize>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (index, step) in
        steps.iter().enumerate().filter(|(_, it)| it.is_work && it.may_be_harmful())
    {
        if let Some(key) = key(step).filter(|_| step.request.is_some()) {
            groups.entry((&*step.kind, key)).or_default().push(index);
        }
    }
    groups
}

impl<'a> Runs<'a> {
    /// The requests that did the same work, and the value of the check that they share, if any. Without
    /// faults, none may repeat in that way.
    pub(super) fn duplicates(&self) -> Option<(Vec<usize>, Option<&'a str>)> {
        let by_value = words::values(self.reason).into_iter().find_map(|value| {
            let key = |it: &Step| words::mentions(it.request(), value).then_some("");
            let (usual, groups) = (work_by(self.usual, key), work_by(self.steps, key));
            let twice = groups.into_iter().filter(|(key, all)| {
                all.len() > 1
                    && match usual.get(key) {
                        Some(usual) => {
                            usual.len() == 1 && (words::is_identifier(value) || self.is_job(all[0]))
                        }
                        None => !self.is_compared && self.is_job(all[0]),
                    }
            });
            Some((twice.map(|it| it.1).min_by_key(|it| it[1])?, Some(value)))
        });
        by_value.or_else(|| {
            let [usual, groups] =
                [self.usual, self.steps].map(|it| work_by(it, |it| Some(it.request())));
            let is_new = |kind: &str, all: &[usize]| {
                let first = all[0];
                let alike =
                    Vec::from_iter(usual.iter().filter(|it| it.0.0 == kind).map(|it| it.1.len()));
                match self.is_compared {
                    true => {
                        alike.iter().all(|it| *it == 1)
                            && (alike.len() > 2 || !alike.is_empty() && self.is_job(first))
                    }
                    // Unlike a heartbeat, work differs from one request to the next, or is done once.
                    false => {
                        let varies = groups.keys().filter(|it| it.0 == kind).count() > 1;
                        let workers =
                            BTreeSet::from_iter(all.iter().map(|it| self.steps[*it].slot));
                        self.is_job(first) && (varies || workers.len() == all.len())
                    }
                }
            };
            let twice = groups.iter().filter(|((kind, _), all)| all.len() > 1 && is_new(kind, all));
            let earliest = twice.map(|it| it.1).min_by_key(|it| it[1]);
            Some((
                earliest.filter(|_| !self.named().is_some_and(words::is_identifier))?.clone(),
                None,
            ))
        })
    }

    /// Whether repeating a request can do harm. Much of what a program sends when it connects cannot.
    fn is_job(&self, index: usize) -> bool {
        let step = &self.steps[index];
        step.operation.as_ref().is_some_and(|it| it.route.party != Party::Server)
            || step.is_cumulative()
    }

    /// The last exchange of each kind since the worker's previous piece of work, latest first.
    fn causes(&self, work: usize) -> Vec<usize> {
        let (step, mut seen) = (&self.steps[work], BTreeSet::new());
        let own = (0..work).rev().filter(|it| self.steps[*it].slot == step.slot);
        let is_boundary =
            |it: &Step| it.kind == step.kind || it.role == Role::Event && it.text == "starts";
        let cycle = own.take_while(|it| !is_boundary(&self.steps[*it]));
        let mut is_cause = |it: &'a Step| {
            let is_retry = it.is_write && it.is_denied && it.lock().is_none();
            it.is_exchange() && !is_retry && seen.insert(&it.kind)
        };
        cycle.filter(|it| is_cause(&self.steps[*it])).collect()
    }

    /// Shows the first two duplicates, and the grants and reads that led to them.
    pub(super) fn harm(&self, all: Vec<usize>, value: Option<&str>, picks: &mut Vec<Pick<'a>>) {
        let pair = [all[0], all[1]];
        let more = if all.len() > 2 { format!(", of {} in all", all.len()) } else { String::new() };
        let usual = if self.is_compared { "; without faults, there is no second" } else { "" };
        let notes = match value {
            Some(value) => [
                format!("the first such request with `{value}`"),
                format!("the second such request with `{value}`{more}{usual}"),
            ],
            None => [
                "this request is repeated below".to_owned(),
                format!("the second identical request{more}{usual}"),
            ],
        };
        picks.extend(Pick::pair(pair, notes));
        let causes = pair.map(|it| self.causes(it));
        if !self.deliveries(picks) {
            self.grants(&causes, picks);
        }
        for (work, causes) in pair.into_iter().zip(&causes) {
            let mut locks = causes.iter().filter(|it| self.steps[**it].lock().is_some());
            let refusal = locks.next().filter(|it| self.steps[**it].is_denied);
            let note = "this is refused, but the worker goes on";
            picks.extend(refusal.map(|it| Pick::step(Tier::Decisive, *it).noted(note.to_owned())));
            let request = self.steps[work].request();
            let (related, others): (Vec<_>, Vec<_>) = causes.iter().copied().partition(|it| {
                let object = self.steps[*it].object();
                !object.is_empty() && request.contains(object)
            });
            picks.extend(related.into_iter().take(2).map(|it| Pick::step(Tier::Cause, it)));
            let others = others
                .into_iter()
                .filter(|it| !self.is_background(&self.steps[*it]) && !self.steps[*it].is_commit());
            picks.extend(others.take(MAX_CAUSES).map(|it| Pick::step(Tier::Context, it)));
            // What follows a piece of work is its commit, its acknowledgement or the release of its lock.
            let step = &self.steps[work];
            let is_next = |it: &Step| {
                it.slot == step.slot
                    && it.kind != step.kind
                    && it.is_exchange()
                    && !self.is_background(it)
            };
            let next = self.positions(work + 1, is_next).next();
            let next = next.filter(|it| self.steps[*it].is_write || self.steps[*it].is_commit());
            picks.extend(next.map(|it| Pick::step(Tier::Context, it)));
            // The other worker cannot see the work until it is committed, which may follow that release.
            let is_open = step.operation.as_ref().is_some_and(|it| it.is_uncommitted);
            let mut commits = self.positions(work + 1, |it| it.slot == step.slot && it.is_commit());
            picks.extend(commits.next().filter(|_| is_open).map(|it| Pick::step(Tier::Cause, it)));
        }
    }

    /// Shows the last grant before each duplicate, and marks them if they are for the same thing.
    fn grants(&self, causes: &[Vec<usize>; 2], picks: &mut Vec<Pick<'a>>) {
        let [first, second] = causes.each_ref().map(|all| {
            let mut grants =
                Vec::from_iter(all.iter().copied().filter(|it| self.is_grant(&self.steps[*it])));
            // A release can be denied too, so a request that is known to acquire is preferred.
            grants.sort_by_key(|it| !self.steps[*it].is_claim());
            grants
        });
        let alike = |a: &usize| {
            second
                .iter()
                .find(|b| *b != a && self.steps[**b].kind == self.steps[*a].kind)
                .map(|b| (*a, *b))
        };
        if let Some((a, b)) = first.iter().find_map(alike) {
            let [a, b] = [a.min(b), a.max(b)];
            let gap = seconds(self.steps[b].at.since(self.steps[a].at));
            let mut notes =
                ["the first grant".to_owned(), format!("the second grant, {gap} after the first")];
            if let Some((length, end)) = self.lease(a, self.steps[b].end()) {
                let verb = self.expiry(end, b);
                notes[0] += &format!(", with a lease of {}", seconds(length));
                notes[1] += &format!(", whose lease {verb} {end}");
            }
            picks.extend(Pick::pair([a, b], notes));
            self.release([a, b], picks);
        }
        picks.extend(
            first.first().into_iter().chain(second.first()).map(|it| Pick::step(Tier::Cause, *it)),
        );
    }

    /// How the end of a lease relates to a later grant.
    pub(super) fn expiry(&self, end: Time, grant: usize) -> &'static str {
        if end <= self.steps[grant].end() { "expired at" } else { "should last until" }
    }

    /// The length and the end of the lease that a grant has asked for. They are unknown if its request has
    /// several durations, or if its worker may have renewed or released it before `until`.
    pub(super) fn lease(&self, grant: usize, until: Time) -> Option<(Duration, Time)> {
        let step = &self.steps[grant];
        let [length] = *step.leases() else { return None };
        let service = |it: &Step| it.operation.as_ref().map(|it| it.route.service);
        let end = step.request.as_ref()?.arrived? + length;
        let may_alter = |it: &Step| {
            (it.slot, service(it)) == (step.slot, service(step))
                && it.is_write
                && (it.object() == step.object() || !it.leases().is_empty())
        };
        let mut later = self.steps[grant + 1..].iter().take_while(|it| it.at < end.min(until));
        (!later.any(may_alter)).then_some((length, end))
    }

    /// Marks the first two deliveries of a harmed job. Returns false unless one was delivered more than once.
    fn deliveries(&self, picks: &mut Vec<Pick<'a>>) -> bool {
        let mut jobs = self.trail.own.iter().filter_map(|job| {
            let is_delivery = |it: &Step| {
                self.is_grant(it) && self.names(it, job) && !words::mentions(it.request(), job)
            };
            let mut all = self.positions(0, is_delivery);
            Some((job, [all.next()?, all.next()?]))
        });
        let Some((job, pair)) = jobs.next() else { return false };
        let name = words::shorten(job, 40, &[]);
        let notes = [format!("`{name}` is delivered"), format!("`{name}` is delivered again")];
        picks.extend(Pick::pair(pair, notes));
        self.release(pair, picks);
        true
    }
}
