//! Finds the work that was done twice, and how each worker came to do it.

use super::evidence::{Pick, Runs, Tier};
use super::steps::{Role, Step};
use super::words;
use crate::campaign::fault::seconds;
use std::collections::{BTreeMap, BTreeSet};

/// How many of a worker's steps before its duplicate are shown.
const MAX_CAUSES: usize = 4;

/// How many kinds of step with the identifier of a job are shown.
const MAX_MENTIONS: usize = 6;

/// The work of a run that may have taken effect, by its kind and a key.
fn work_by<'a>(
    steps: &'a [Step],
    key: impl Fn(&'a Step) -> Option<&'a str>,
) -> BTreeMap<(&'a str, &'a str), Vec<usize>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (index, step) in steps.iter().enumerate().filter(|(_, it)| it.is_work && !it.is_denied) {
        let has_arrived = step.request.as_ref().is_some_and(|it| it.arrived.is_some());
        if let Some(key) = key(step).filter(|_| has_arrived) {
            groups.entry((&*step.kind, key)).or_default().push(index);
        }
    }
    groups
}

impl<'a> Runs<'a> {
    /// The requests that did the same work, and what they have in common. Without faults, none may
    /// repeat in that way.
    fn duplicates(&self) -> Option<(Vec<usize>, String)> {
        let earliest = |all: Vec<Vec<usize>>| all.into_iter().min_by_key(|it| it[1]);
        let by_value = self.values.iter().find_map(|value| {
            let key = |it: &Step| words::mentions(it.request(), value).then_some("");
            let (usual, groups) = (work_by(self.usual, key), work_by(self.steps, key));
            let is_new = |key: &_| usual.get(key).map_or(!self.is_compared, |it| it.len() == 1);
            let twice = groups.into_iter().filter(|(key, all)| all.len() > 1 && is_new(key));
            Some((earliest(twice.map(|it| it.1).collect())?, format!("request with `{value}`")))
        });
        by_value.or_else(|| {
            let [usual, groups] =
                [self.usual, self.steps].map(|it| work_by(it, |it| Some(it.request())));
            // Without a run to compare with, work is what differs from one request to the next.
            let is_new = |kind: &str| match self.is_compared {
                true => {
                    let mut alike = usual.iter().filter(|it| it.0.0 == kind).peekable();
                    alike.peek().is_some() && alike.all(|it| it.1.len() == 1)
                }
                false => groups.keys().filter(|it| it.0 == kind).count() > 1,
            };
            let twice = groups.iter().filter(|((kind, _), all)| all.len() > 1 && is_new(kind));
            let twice = twice.map(|it| it.1.clone()).collect();
            Some((
                earliest(twice).filter(|_| self.identifiers().is_empty())?,
                "identical request".to_owned(),
            ))
        })
    }

    /// The last exchange of each kind since the worker's previous piece of work, latest first.
    fn causes(&self, work: usize) -> Vec<usize> {
        let (step, mut seen) = (&self.steps[work], BTreeSet::new());
        let own = (0..work).rev().filter(|it| self.steps[*it].slot == step.slot);
        let is_boundary =
            |it: &Step| it.kind == step.kind || it.role == Role::Event && it.text == "starts";
        let cycle = own.take_while(|it| !is_boundary(&self.steps[*it]));
        let is_cause = |it: &'a Step| {
            it.is_exchange() && !(it.is_write && it.is_denied) && seen.insert(&it.kind)
        };
        let mut is_cause = is_cause;
        cycle.filter(|it| is_cause(&self.steps[*it])).collect()
    }

    /// Shows the first two duplicates, and the grants and reads that led to them.
    pub(super) fn harm(&self, picks: &mut Vec<Pick<'a>>) -> bool {
        let Some((all, what)) = self.duplicates() else { return false };
        let [first, second] = [all[0], all[1]];
        let more = if all.len() > 2 { format!(", of {} in all", all.len()) } else { String::new() };
        let usual = if self.is_compared { "; without faults, there is no second" } else { "" };
        picks.push(
            Pick::step(Tier::Decisive, first).noted(
                format!("the first {what}")
                    .replace("first identical request", "first of the identical requests"),
            ),
        );
        picks.push(
            Pick::step(Tier::Decisive, second).noted(format!("the second {what}{more}{usual}")),
        );
        let causes = [first, second].map(|it| self.causes(it));
        let grant = |all: &[usize]| all.iter().copied().find(|it| self.is_grant(&self.steps[*it]));
        let grants = [grant(&causes[0]), grant(&causes[1])];
        if let [Some(a), Some(b)] = grants
            && a != b
            && words::object(self.steps[a].request()) == words::object(self.steps[b].request())
        {
            let [a, b] = [a.min(b), a.max(b)];
            let gap = seconds(self.steps[b].at.since(self.steps[a].at));
            picks.push(Pick::step(Tier::Decisive, a).noted("the first grant".to_owned()));
            picks.push(
                Pick::step(Tier::Decisive, b)
                    .noted(format!("the second grant, {gap} after the first")),
            );
        }
        picks.extend(grants.into_iter().flatten().map(|it| Pick::step(Tier::Cause, it)));
        for (work, causes) in [first, second].into_iter().zip(&causes) {
            let request = self.steps[work].request();
            let (related, others): (Vec<_>, Vec<_>) = causes.iter().copied().partition(|it| {
                let object = words::object(self.steps[*it].request());
                !object.is_empty() && request.contains(object)
            });
            picks.extend(related.into_iter().take(2).map(|it| Pick::step(Tier::Cause, it)));
            let others = others.into_iter().filter(|it| !self.is_background(&self.steps[*it]));
            picks.extend(others.take(MAX_CAUSES).map(|it| Pick::step(Tier::Context, it)));
            // What follows a piece of work is its commit, its acknowledgement or the release of its lock.
            let next = (work + 1..self.steps.len()).find(|it| {
                let step = &self.steps[*it];
                step.slot == self.steps[work].slot
                    && step.is_exchange()
                    && !self.is_background(step)
            });
            picks.extend(next.map(|it| Pick::step(Tier::Context, it)));
            if work == first {
                self.follow_job(next, picks);
            }
        }
        true
    }

    /// Shows where the identifier in an acknowledgement has been, if it was delivered more than once.
    fn follow_job(&self, acknowledgement: Option<usize>, picks: &mut Vec<Pick<'a>>) {
        let request = acknowledgement.map_or("", |it| self.steps[it].request());
        let is_redelivered = |word: &&str| {
            let has_it = |it: &&Step| self.is_grant(it) && words::mentions(it.reply(), word);
            self.steps.iter().filter(has_it).count() > 1
        };
        let Some(job) =
            words::tokens(request).filter(|it| words::is_identifier(it)).find(is_redelivered)
        else {
            return;
        };
        let is_delivery = |it: &usize| {
            self.is_grant(&self.steps[*it]) && words::mentions(self.steps[*it].reply(), job)
        };
        let deliveries = Vec::from_iter((0..self.steps.len()).filter(is_delivery));
        let name = words::shorten(job, 40, &[]);
        let notes = [
            format!("the first delivery of `{name}`"),
            format!("the second delivery of `{name}`, of {} in all", deliveries.len()),
        ];
        picks.extend(
            deliveries
                .iter()
                .zip(notes)
                .map(|(it, note)| Pick::step(Tier::Decisive, *it).noted(note)),
        );
        picks.extend(self.mentions(job).into_iter().map(|it| Pick::step(Tier::Cause, it)));
    }

    /// The first step of each kind that has a value.
    pub(super) fn mentions(&self, value: &str) -> Vec<usize> {
        let mut seen = BTreeSet::new();
        let is_new = |(_, it): &(usize, &'a Step)| {
            !it.kind.is_empty() && it.mentions(value) && seen.insert(&it.kind)
        };
        self.steps.iter().enumerate().filter(is_new).map(|it| it.0).take(MAX_MENTIONS).collect()
    }
}
