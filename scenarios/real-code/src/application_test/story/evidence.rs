//! Ranks the steps of a run by what they say about its violation.
//!
//! A remark states only what the runs show. It does not guess at the cause.

use super::steps::{Role, Step};
use super::words;
use crate::application_test::application::Application;
use crate::application_test::case::Case;
use locklab_protocols::time::Time;
use std::collections::{BTreeMap, BTreeSet};

/// A step that occurs at least this often is a loop.
const LOOP: usize = 3;

/// A request that always has the same kind of reply, and occurs this often, may be a heartbeat.
const BACKGROUND: usize = 20;

/// How many steps one kind of evidence can add.
const FEW: usize = 3;

/// The order in which steps are given room in a story.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Tier {
    /// It is shown even if there is no room.
    Fault,
    Decisive,
    Cause,
    Difference,
    Context,
    Background,
}

/// A step that is worth showing.
pub(super) struct Pick<'a> {
    pub(super) tier: Tier,
    pub(super) index: usize,
    /// Why it is decisive.
    pub(super) note: Option<String>,
    /// What the worker does after this step in the run without faults, and never does in this one.
    pub(super) missing: Option<&'a Step>,
    /// Whether to say how often it recurs.
    pub(super) is_counted: bool,
}

impl Pick<'_> {
    pub(super) fn step(tier: Tier, index: usize) -> Self {
        Self { tier, index, note: None, missing: None, is_counted: false }
    }

    fn counted(tier: Tier, index: usize) -> Self {
        Self { is_counted: true, ..Self::step(tier, index) }
    }

    pub(super) fn noted(self, note: String) -> Self {
        Self { note: Some(note), ..self }
    }
}

/// A run, and the same case without faults.
pub(super) struct Runs<'a> {
    application: &'a Application,
    case: &'a Case,
    pub(super) steps: &'a [Step],
    pub(super) usual: &'a [Step],
    /// False if the case has no faults, or its run without them has failed.
    pub(super) is_compared: bool,
    /// The words of the check's message that may identify a job.
    pub(super) values: Vec<&'a str>,
    /// The position of the first fault.
    start: usize,
    /// The kinds of request that either run has seen denied.
    denied: BTreeSet<&'a str>,
    /// The positions of the steps with each outcome, in this run and without faults.
    outcomes: [BTreeMap<&'a str, Vec<usize>>; 2],
}

impl<'a> Runs<'a> {
    pub(super) fn new(
        application: &'a Application,
        case: &'a Case,
        (steps, usual): (&'a [Step], Option<&'a [Step]>),
        reason: &'a str,
    ) -> Self {
        let (is_compared, usual) =
            (usual.is_some() && !steps.is_empty(), usual.unwrap_or_default());
        let denied =
            steps.iter().chain(usual).filter(|it| it.is_denied).map(|it| &*it.kind).collect();
        let outcomes = [steps, usual].map(|steps| {
            let mut all = BTreeMap::<_, Vec<_>>::new();
            for (index, step) in steps.iter().enumerate().filter(|(_, it)| !it.kind.is_empty()) {
                all.entry(&*step.outcome).or_default().push(index);
            }
            all
        });
        let start = steps.iter().position(|it| it.role == Role::Fault).unwrap_or(0);
        let values = words::values(reason);
        Self { application, case, steps, usual, is_compared, values, start, denied, outcomes }
    }

    /// Whether a write succeeded where others of its kind can be denied, as at a lock or a queue.
    pub(super) fn is_grant(&self, step: &Step) -> bool {
        step.is_change()
            && step.reply.is_some()
            && (self.denied.contains(&*step.kind) || words::is_conditional(step.request()))
    }

    pub(super) fn is_background(&self, step: &Step) -> bool {
        let count = |all: &BTreeMap<&str, Vec<_>>| all.get(&*step.outcome).map_or(0, Vec::len);
        let work =
            self.outcomes[0].values().filter(|it| self.steps[it[0]].is_work).map(Vec::len).max();
        let most = count(&self.outcomes[0]);
        most >= BACKGROUND && most > 2 * work.unwrap_or(0)
    }

    /// The values in the check's message that name something in a message.
    pub(super) fn identifiers(&self) -> Vec<&'a str> {
        let is_sent = |value: &str| {
            self.steps.iter().chain(self.usual).any(|it| it.is_work && it.mentions(value))
        };
        let is_name = |value: &str| {
            words::is_identifier(value) && self.application.workers.iter().all(|it| it.0 != value)
        };
        self.values.iter().copied().filter(|it| is_name(it) && is_sent(it)).collect()
    }

    fn positions(
        &self,
        from: usize,
        is_wanted: impl Fn(&Step) -> bool,
    ) -> impl DoubleEndedIterator<Item = usize> {
        (from..self.steps.len()).filter(move |it| is_wanted(&self.steps[*it]))
    }

    /// The first of these steps with each outcome.
    fn distinct(&self, all: impl Iterator<Item = usize>) -> impl Iterator<Item = usize> {
        let mut seen = BTreeSet::new();
        all.filter(move |it| seen.insert(&self.steps[*it].outcome))
    }

    /// The steps that are worth showing, most important first.
    pub(super) fn picks(&self) -> Vec<Pick<'a>> {
        let faults = self.positions(0, |it| {
            it.role == Role::Fault
                || it.is_struck
                || it.role == Role::Event && it.text.starts_with("fails")
        });
        let mut picks = Vec::from_iter(faults.map(|it| Pick::step(Tier::Fault, it)));
        let has_duplicate = self.harm(&mut picks);
        self.named(has_duplicate, &mut picks);
        self.events(&mut picks);
        if self.is_compared {
            self.output(&mut picks);
            self.differences(has_duplicate, &mut picks);
            if !has_duplicate {
                self.stopped(&mut picks);
            }
        }
        self.surroundings(has_duplicate, &mut picks);
        if !self.is_compared && !has_duplicate {
            self.ending(&mut picks);
        }
        picks.sort_by_key(|it| it.tier);
        picks
    }

    /// The steps with an identifier from the check's message.
    fn named(&self, has_duplicate: bool, picks: &mut Vec<Pick<'a>>) {
        let Some(&value) = self.identifiers().first() else { return };
        picks.extend(self.mentions(value).into_iter().map(|it| Pick::counted(Tier::Cause, it)));
        let last = self.positions(0, |it| it.is_exchange() && it.mentions(value)).next_back();
        let note = format!("the last message with `{value}`, which the check names");
        picks.extend(
            last.filter(|_| !has_duplicate).map(|it| Pick::step(Tier::Decisive, it).noted(note)),
        );
    }

    /// The first start, end or election of each kind and node after the first fault.
    fn events(&self, picks: &mut Vec<Pick<'a>>) {
        let mut seen = BTreeSet::new();
        for index in self.positions(self.start, |it| it.role == Role::Event) {
            let step = &self.steps[index];
            if !self.case.faults.is_empty() && seen.insert((step.slot, &step.text)) {
                picks.push(Pick::counted(Tier::Cause, index));
            }
        }
    }

    /// The output that the run without faults does not have, or has only from another worker.
    fn output(&self, picks: &mut Vec<Pick<'a>>) {
        let all = self.positions(self.start, |it| it.role == Role::Output && !it.kind.is_empty());
        // A line that ends with a colon only announces a stack trace.
        let mut all = Vec::from_iter(all.filter(|it| !self.steps[*it].text.ends_with(':')));
        let usual = |it: &usize| self.outcomes[1].get(&*self.steps[*it].outcome);
        let (trouble, others): (Vec<_>, Vec<_>) = self
            .distinct(all.iter().copied().filter(|it| usual(it).is_none()))
            .partition(|it| words::is_trouble(&self.steps[*it].text));
        let tiers = [Tier::Cause, Tier::Cause, Tier::Context, Tier::Background];
        picks.extend(
            tiers
                .into_iter()
                .zip(trouble.into_iter().chain(others))
                .map(|(tier, it)| Pick::counted(tier, it)),
        );
        // A worker has taken over a role, such as that of the leader, which only one has without faults.
        all.retain(|it| {
            usual(it).is_some_and(|all| {
                all.len() == 1 && self.usual[all[0]].slot != self.steps[*it].slot
            })
        });
        for index in self.distinct(all.into_iter()).take(2) {
            let first = self.outcomes[0][&*self.steps[index].outcome][0];
            if self.steps[first].slot != self.steps[index].slot
                && !words::is_trouble(&self.steps[index].text)
            {
                picks.extend([first, index].map(|it| Pick::step(Tier::Cause, it)));
            }
        }
    }

    /// The exchanges after the fault that do not occur without it, and the loops that end without it.
    fn differences(&self, has_duplicate: bool, picks: &mut Vec<Pick<'a>>) {
        let (end, usual_end) = (last_time(self.steps), last_time(self.usual));
        let later =
            self.distinct(self.positions(self.start, |it| it.is_exchange() && !it.is_struck));
        let (mut loops, mut others) = (Vec::new(), Vec::new());
        for index in later {
            let step = &self.steps[index];
            let (own, usual) =
                (&self.outcomes[0][&*step.outcome], self.outcomes[1].get(&*step.outcome));
            let goes_on = |steps: &[Step], all: &[usize], end: Time| {
                all.len() >= LOOP
                    && steps[all[all.len() - 1]].at >= halfway(self.steps[self.start].at, end)
            };
            if !has_duplicate
                && goes_on(self.steps, own, end)
                && usual.is_none_or(|it| !goes_on(self.usual, it, usual_end))
            {
                loops.push((usual.is_some(), index));
            } else if usual.is_none() && step.at <= usual_end && step.reply.is_some() {
                others.push(index);
            }
        }
        // A loop that asks about what was changed before the fault is probably waiting for that.
        let changed = Vec::from_iter(
            self.steps[..self.start]
                .iter()
                .filter(|it| it.is_change())
                .map(|it| words::object(it.request())),
        );
        loops.sort_by_key(|&(is_usual, index)| {
            let step = &self.steps[index];
            (is_usual, !step.is_denied, !changed.contains(&words::object(step.request())))
        });
        for (rank, &(is_usual, index)) in loops.iter().take(FEW).enumerate() {
            let mut pick =
                Pick::counted(if rank == 0 { Tier::Cause } else { Tier::Context }, index);
            let object = words::object(self.steps[index].request());
            let is_last_change = |it: &usize| {
                self.steps[*it].is_change() && words::object(self.steps[*it].request()) == object
            };
            if let Some(change) = (0..self.steps.len())
                .rfind(is_last_change)
                .filter(|it| *it < self.start && rank == 0)
            {
                let usually = if is_usual { "stops" } else { "does not occur" };
                pick =
                    pick.noted(format!("this reply keeps recurring; without faults, it {usually}"));
                picks.push(
                    Pick::step(Tier::Decisive, change)
                        .noted(format!("the last successful write to `{object}`")),
                );
            }
            picks.push(pick);
        }
        let tiers = [Tier::Difference, Tier::Context, Tier::Background];
        picks.extend(tiers.into_iter().zip(others).map(|(tier, it)| Pick::counted(tier, it)));
    }

    /// The requests that go on without faults, but have stopped in this run.
    fn stopped(&self, picks: &mut Vec<Pick<'a>>) {
        let fault = self.steps[self.start].at;
        let late = halfway(fault, last_time(self.steps).min(last_time(self.usual)));
        let kinds = |steps: &'a [Step]| {
            let mut counts = BTreeMap::<&str, usize>::new();
            steps
                .iter()
                .filter(|it| it.at >= late && it.is_exchange() && it.request.is_some())
                .for_each(|it| *counts.entry(&it.kind).or_default() += 1);
            counts
        };
        let (own, usual) = (kinds(self.steps), kinds(self.usual));
        let gone =
            usual.into_iter().filter(|(kind, count)| *count >= LOOP && !own.contains_key(kind));
        let last = |(kind, _)| self.steps.iter().rposition(|it| it.kind == kind);
        let mut gone = Vec::from_iter(gone.filter_map(last));
        // The others usually depend on the request that fetches a job or takes a lock.
        gone.sort_by_key(|it| {
            (!words::is_conditional(self.steps[*it].request()), !self.steps[*it].is_work)
        });
        let note = "the last request of this kind; without faults, they go on".to_owned();
        picks.extend(gone.first().map(|it| Pick::step(Tier::Decisive, *it).noted(note)));
        // What still goes on shows which workers are alive.
        let alive = self
            .positions(self.start, |it| it.at >= late && it.is_exchange() && it.request.is_some());
        let alive = self.distinct(alive).take(if gone.is_empty() { 0 } else { FEW });
        picks.extend(alive.map(|it| Pick::counted(Tier::Context, it)));
    }

    /// What the worker of each fault did just before and after it, and what it left undone.
    fn surroundings(&self, has_duplicate: bool, picks: &mut Vec<Pick<'a>>) {
        for (number, fault) in self.case.faults.iter().enumerate() {
            let slot = self.application.slot(fault.worker);
            let position = self.steps.partition_point(|it| it.at < fault.start());
            let is_own = |it: &usize| self.steps[*it].slot == slot && self.steps[*it].is_exchange();
            let before = Vec::from_iter(self.distinct((0..position).rev().filter(is_own)).take(8));
            let tier = if has_duplicate { Tier::Background } else { Tier::Context };
            let grant = before.iter().find(|it| self.is_grant(&self.steps[**it]));
            picks.extend(grant.map(|it| Pick::step(Tier::Context, *it)));
            picks.extend(before.iter().take(FEW).map(|it| Pick::step(tier, *it)));
            let after =
                (position..self.steps.len()).filter(is_own).filter(|it| self.steps[*it].is_write);
            picks.extend(self.distinct(after).take(2).map(|it| Pick::step(Tier::Background, it)));
            let line = self.positions(position, |it| it.role == Role::Fault).next();
            if let Some(line) = line.filter(|_| number == 0 && !has_duplicate) {
                let missing = self.undone(slot, &before).into_iter();
                picks.extend(
                    missing
                        .map(|it| Pick { missing: Some(it), ..Pick::step(Tier::Difference, line) }),
                );
            }
        }
    }

    /// The first writes that a worker makes after the time of the fault only if there is no fault.
    fn undone(&self, slot: usize, before: &[usize]) -> Vec<&'a Step> {
        let fault = self.steps[self.start].at;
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
        let changes = before.iter().map(|it| &self.steps[*it]).filter(|it| self.is_grant(it));
        let objects = Vec::from_iter(changes.map(|it| words::object(it.request())));
        let related = undone().find(|it| objects.contains(&words::object(it.request())));
        let mut all = Vec::from_iter([undone().next(), related, named].into_iter().flatten());
        all.sort_by_key(|it| it.at);
        all.dedup_by_key(|it| it.at);
        all
    }

    /// The last steps of each kind, for a run that has nothing to be compared with.
    fn ending(&self, picks: &mut Vec<Pick<'a>>) {
        let mut all =
            Vec::from_iter(self.distinct(self.positions(0, |it| !it.kind.is_empty()).rev()));
        all.sort_by_key(|it| (!self.steps[*it].is_work, !self.steps[*it].is_change()));
        picks.extend(all.into_iter().take(BACKGROUND).map(|it| Pick::step(Tier::Background, it)));
    }
}

fn last_time(steps: &[Step]) -> Time {
    steps.last().map_or(Time::ZERO, |it| it.at)
}

fn halfway(from: Time, to: Time) -> Time {
    Time(from.0.midpoint(to.0))
}
