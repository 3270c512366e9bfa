//! Ranks the steps of a run by what they say about its violation.
//!
//! A remark states only what the runs show. It does not guess at the cause.

use super::ids::Ids;
use super::record::Nodes;
use super::steps::{Role, Step};
use super::trail::Trail;
use crate::application_test::observation::Operation;
use crate::application_test::observation::claims::Sign;
use crate::application_test::running::Fault;
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A request that always has the same kind of reply, and occurs this often, may be a heartbeat.
const BACKGROUND: usize = 20;

/// How many kinds of request before a fault are considered.
const RECENT: usize = 12;

/// How many steps one kind of evidence can add.
pub(super) const FEW: usize = 3;

/// The order in which steps are given room in a story.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Tier {
    /// It is shown even if there is no room.
    Fault,
    Decisive,
    /// What has happened to the harmed data, and what is missing.
    Data,
    Cause,
    Difference,
    Context,
    Background,
}

/// A step of the run without faults that this run lacks.
#[derive(Clone, Copy)]
pub(super) enum Absence<'a> {
    Once(&'a Step),
    /// `last` is its last time in this run.
    Periodic {
        step: &'a Step,
        period: Duration,
        /// Whether the period is that of all workers together.
        is_shared: bool,
        last: Option<Time>,
    },
}

/// A step that is worth showing.
pub(super) struct Pick<'a> {
    pub(super) tier: Tier,
    pub(super) index: usize,
    /// Why it matters.
    pub(super) note: Option<String>,
    pub(super) absence: Option<Absence<'a>>,
    /// Whether to say how often it recurs.
    pub(super) is_counted: bool,
    /// Whether to say that the run without faults has no such step.
    pub(super) is_new: bool,
    /// The label of its connection in a race.
    pub(super) connection: Option<char>,
}

impl Pick<'_> {
    pub(super) fn step(tier: Tier, index: usize) -> Self {
        Self {
            tier,
            index,
            note: None,
            absence: None,
            is_counted: false,
            is_new: false,
            connection: None,
        }
    }

    pub(super) fn counted(tier: Tier, index: usize) -> Self {
        Self { is_counted: true, ..Self::step(tier, index) }
    }

    /// Two decisive steps.
    pub(super) fn pair(steps: [usize; 2], notes: [String; 2]) -> impl Iterator<Item = Self> {
        steps.into_iter().zip(notes).map(|(it, note)| Self::step(Tier::Decisive, it).noted(note))
    }

    pub(super) fn noted(self, note: String) -> Self {
        Self { note: Some(note), ..self }
    }
}

/// A run, and the same case without faults.
pub(super) struct Runs<'a> {
    pub(super) nodes: &'a Nodes,
    pub(super) faults: &'a [Fault],
    pub(super) steps: &'a [Step],
    pub(super) usual: &'a [Step],
    /// False if the case has no faults, or its run without them has failed.
    pub(super) is_compared: bool,
    /// The message of the check.
    pub(super) reason: &'a str,
    pub(super) ids: Ids<'a>,
    pub(super) trail: Trail,
    /// The position of the first fault.
    pub(super) start: usize,
    /// The kinds of request that either run has seen denied.
    denied: BTreeSet<&'a str>,
    /// The positions of the steps with each outcome, in this run and without faults.
    pub(super) outcomes: [BTreeMap<&'a str, Vec<usize>>; 2],
}

impl<'a> Runs<'a> {
    pub(super) fn new(
        nodes: &'a Nodes,
        faults: &'a [Fault],
        steps: &'a [Step],
        usual: Option<&'a [Step]>,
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
        let ids = Ids::learn([steps, usual]);
        let trail = Trail::default();
        Self {
            nodes,
            faults,
            steps,
            usual,
            is_compared,
            reason,
            ids,
            trail,
            start,
            denied,
            outcomes,
        }
    }

    /// Whether a write succeeded where others of its kind can be denied, as at a lock or a queue.
    pub(super) fn is_grant(&self, step: &Step) -> bool {
        step.is_change()
            && step.reply.is_some()
            && (self.denied.contains(&*step.kind) || step.is_claim())
    }

    pub(super) fn is_background(&self, step: &Step) -> bool {
        let count = |all: &BTreeMap<&str, Vec<_>>| all.get(&*step.outcome).map_or(0, Vec::len);
        let work =
            self.outcomes[0].values().filter(|it| self.steps[it[0]].is_work).map(Vec::len).max();
        let most = count(&self.outcomes[0]);
        most >= BACKGROUND && most > 2 * work.unwrap_or(0)
    }

    pub(super) fn positions(
        &self,
        from: usize,
        is_wanted: impl Fn(&Step) -> bool,
    ) -> impl DoubleEndedIterator<Item = usize> {
        (from..self.steps.len()).filter(move |it| is_wanted(&self.steps[*it]))
    }

    /// The first of these steps with each outcome.
    pub(super) fn distinct(&self, all: impl Iterator<Item = usize>) -> impl Iterator<Item = usize> {
        let mut seen = BTreeSet::new();
        all.filter(move |it| seen.insert(&self.steps[*it].outcome))
    }

    /// The steps that are worth showing, most important first.
    pub(super) fn picks(mut self, operations: &[Operation], signs: &[Sign]) -> Vec<Pick<'a>> {
        let faults = self.positions(0, |it| {
            it.role == Role::Fault
                || it.has_fault()
                || it.role == Role::Event && it.text.starts_with("fails")
        });
        let mut picks = Vec::from_iter(faults.map(|it| Pick::step(Tier::Fault, it)));
        signs.iter().for_each(|sign| self.sign(operations, sign, &mut picks));
        let race =
            self.faults.iter().filter(|it| it.is_race).find_map(|it| self.race(it, &mut picks));
        let duplicates = self.duplicates();
        let pair = duplicates.iter().flat_map(|it| &it.0[..2]).copied();
        let harm = Vec::from_iter(pair.chain(race));
        self.follow(&harm);
        self.data(&harm, &mut picks);
        self.exceptions(&mut picks);
        if self.is_compared {
            self.output(&mut picks);
        }
        // The two sides of a race explain it, and the harm that follows is that of any other run.
        if race.is_none() {
            let has_duplicate = duplicates.is_some();
            duplicates.into_iter().for_each(|(all, value)| self.harm(all, value, &mut picks));
            self.events(&mut picks);
            if self.is_compared {
                self.differences(has_duplicate, &mut picks);
            }
            match (has_duplicate, self.is_compared) {
                (true, _) => {}
                (false, true) => self.stopped(&mut picks),
                (false, false) => self.ending(&mut picks),
            }
            self.surroundings(has_duplicate, &mut picks);
            self.reactions(&mut picks);
        }
        picks.retain(|it| {
            it.tier < Tier::Difference || it.is_new || !self.is_bystander(&self.steps[it.index])
        });
        picks.sort_by_key(|it| it.tier);
        picks
    }

    /// The first start, end or election of each kind and node after the first fault.
    fn events(&self, picks: &mut Vec<Pick<'a>>) {
        let mut seen = BTreeSet::new();
        for index in self.positions(self.start, |it| it.role == Role::Event) {
            let step = &self.steps[index];
            // The last output of a worker, which follows a colon, may differ at each end.
            if !self.faults.is_empty() && seen.insert((step.slot, step.text.split(':').next())) {
                picks.push(Pick::counted(Tier::Cause, index));
                // A worker may have ended before the fault.
                let previous = self.steps[..index].iter().rposition(|it| {
                    it.slot == step.slot && matches!(it.role, Role::Event | Role::Fault)
                });
                picks.extend(
                    previous
                        .filter(|it| self.steps[*it].text.starts_with("ends"))
                        .map(|it| Pick::step(Tier::Context, it)),
                );
            }
        }
    }

    /// What the worker of each fault did just before and after it, and what it left undone.
    fn surroundings(&self, has_duplicate: bool, picks: &mut Vec<Pick<'a>>) {
        for (number, fault) in self.faults.iter().enumerate() {
            let slot = self.nodes.slot(fault.worker);
            let position = self.steps.partition_point(|it| it.at < fault.start());
            let is_own = |it: &usize| self.steps[*it].slot == slot && self.steps[*it].is_exchange();
            let before =
                Vec::from_iter(self.distinct((0..position).rev().filter(is_own)).take(RECENT));
            let tier = if has_duplicate { Tier::Background } else { Tier::Context };
            let is_grant = |it: &usize| self.is_grant(&self.steps[*it]);
            let grant = before.iter().copied().find(is_grant);
            picks.extend(grant.map(|it| Pick::step(tier, it)));
            if has_duplicate {
                continue;
            }
            let lock = before.iter().copied().filter(is_grant).find(|it| self.steps[*it].is_lock());
            lock.into_iter().for_each(|it| self.takeover(it, picks));
            let last = before.iter().filter(|it| !self.steps[**it].object().is_empty());
            picks.extend(last.take(FEW).map(|it| Pick::step(tier, *it)));
            let line = self.positions(position, |it| it.role == Role::Fault).next();
            if let Some(line) = line.filter(|_| number == 0) {
                let undone = self.undone(slot, &before).into_iter().map(Absence::Once);
                let pick = |it| Pick { absence: Some(it), ..Pick::step(Tier::Difference, line) };
                picks.extend(undone.map(pick));
            }
        }
    }

    /// The first request of a worker after it has resumed or got a signal, even if that cannot be read.
    fn reactions(&self, picks: &mut Vec<Pick<'a>>) {
        let is_prompt = |it: &Step| {
            it.role == Role::Fault
                && (it.text == "resumes" || it.text.contains("SIG") && !it.text.contains("SIGKILL"))
        };
        for index in self.positions(0, is_prompt) {
            let is_reaction = |it: &Step| {
                it.slot == self.steps[index].slot
                    && it.request.is_some()
                    && (it.is_exchange()
                        || it.operation.as_ref().is_some_and(|it| it.request.is_undecoded()))
            };
            picks.extend(
                self.positions(index, is_reaction).next().map(|it| Pick::step(Tier::Context, it)),
            );
        }
    }

    /// The last steps of each kind, for a run that has nothing to be compared with.
    fn ending(&self, picks: &mut Vec<Pick<'a>>) {
        let mut all =
            Vec::from_iter(self.distinct(self.positions(0, |it| !it.kind.is_empty()).rev()));
        all.sort_by_key(|it| (!self.steps[*it].is_work, !self.steps[*it].is_change()));
        picks.extend(all.into_iter().take(BACKGROUND).map(|it| Pick::step(Tier::Background, it)));
    }
}
