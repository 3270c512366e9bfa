//! Follows the harmed job through its keys and tables.

use super::evidence::{FEW, Pick, Runs, Tier};
use super::ids::is_small;
use super::steps::Step;
use super::words;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The most ids that are followed, and the most steps with them that a story may get.
const MAX_IDS: usize = 6;
const MAX_STEPS: usize = 40;

/// An id of this length is recognised even inside binary data.
const UNIQUE: usize = 24;

/// The ids of the harmed jobs, and those of other jobs.
#[derive(Default)]
pub(super) struct Trail {
    pub(super) own: Vec<String>,
    others: BTreeSet<String>,
}

/// Whether two ids look like those of two jobs, and not like two names of one.
fn is_alike(a: &str, b: &str) -> bool {
    let signs = |word: &str| word.replace(char::is_alphanumeric, "");
    !is_small(a) && a.len().abs_diff(b.len()) <= 1 && signs(a) == signs(b)
}

impl<'a> Runs<'a> {
    pub(super) fn names(&self, step: &Step, id: &str) -> bool {
        match id.len() >= UNIQUE {
            true => step.request().contains(id) || step.reply().contains(id),
            false => {
                step.is_exchange()
                    && step.mentions(id)
                    && (!is_small(id) || self.ids.of(step).iter().any(|it| it == id))
            }
        }
    }

    /// The harmed job that a step names.
    pub(super) fn job_of(&self, step: &Step) -> Option<&str> {
        self.trail.own.iter().map(String::as_str).find(|id| self.names(step, id))
    }

    fn has_other_job(&self, step: &Step) -> bool {
        let Trail { own, others } = &self.trail;
        !others.is_empty()
            && self.ids.of(step).iter().any(|it| others.contains(it) && !own.contains(it))
    }

    /// Whether a step is only about other jobs.
    pub(super) fn is_bystander(&self, step: &Step) -> bool {
        step.is_exchange() && self.job_of(step).is_none() && self.has_other_job(step)
    }

    fn add_id(&mut self, id: Option<String>) {
        let Trail { own, others } = &mut self.trail;
        if let Some(id) = id.filter(|it| own.len() < MAX_IDS && !own.contains(it)) {
            others.extend(self.ids.siblings(&id).cloned());
            own.push(id);
        }
    }

    /// The id in the check's message, if a message of either run has it.
    pub(super) fn named(&self) -> Option<&'a str> {
        let is_sent = |id: &str, label: &str| {
            let has_label = |it: &Step| it.request().contains(label) || it.reply().contains(label);
            self.steps.iter().chain(self.usual).any(|it| has_label(it) && self.names(it, id))
        };
        let mut all = words::ids(self.reason).into_iter();
        all.find(|(id, label)| !self.nodes.is_name(id) && is_sent(id, label)).map(|it| it.0)
    }

    /// The first id that also occurs in another kind of step, in a step or else just before it.
    fn id_near(&self, index: usize, is_wanted: impl Fn(&str) -> bool) -> Option<String> {
        let slot = self.steps[index].slot;
        let own = self.steps[..=index].iter().rev();
        let own = own.filter(|it| it.slot == slot && it.is_exchange() && !it.is_commit());
        own.take(FEW + 1).find_map(|step| {
            let links = |id: &str| {
                let mut all = self.steps.iter().chain(self.usual);
                all.any(|it| it.kind != step.kind && self.names(it, id))
            };
            self.ids.of(step).into_iter().find(|it| links(it) && is_wanted(it))
        })
    }

    /// Whether a job is written in other ways than without faults.
    fn is_harmed(&self, id: &str) -> bool {
        let [own, usual] = [self.steps, self.usual].map(|steps| {
            let writes = steps.iter().filter(|it| it.is_write && self.names(it, id));
            let mut outcomes = Vec::from_iter(writes.map(|it| &it.outcome));
            outcomes.sort_unstable();
            outcomes
        });
        own != usual
    }

    /// Another id of a harmed job, such as that of the queue's entry for an order.
    fn alias(&self) -> Option<String> {
        let own = &self.trail.own;
        let named = self.steps.iter().filter(|it| self.job_of(it).is_some());
        named.take(MAX_STEPS).filter(|it| !self.has_other_job(it)).find_map(|step| {
            let is_alias = |id: &String| {
                let mut uses = self.steps.iter().filter(|it| self.names(it, id));
                !own.iter().any(|it| it == id || is_alike(it, id))
                    && uses.clone().any(|it| self.job_of(it).is_none())
                    && !uses.any(|it| self.has_other_job(it))
            };
            // Of small numbers, only the first of a step is likely to be an id.
            let ids = self.ids.of(step).into_iter().enumerate();
            ids.filter(|(rank, id)| *rank == 0 || !is_small(id)).map(|it| it.1).find(is_alias)
        })
    }

    /// Finds the ids of the job that the check names, of the work in `harm`, and of the jobs that faults have harmed.
    pub(super) fn follow(&mut self, harm: &[usize]) {
        self.add_id(self.named().map(str::to_owned));
        for index in harm {
            self.add_id(self.id_near(*index, |_| true));
        }
        for fault in self.faults {
            let slot = self.nodes.slot(fault.worker);
            let is_before = |it: &Step| it.slot == slot && it.at.0 <= fault.sent_ns;
            let last = self.steps.iter().rposition(is_before);
            self.add_id(last.and_then(|it| self.id_near(it, |id| self.is_harmed(id))));
        }
        for _ in 0..FEW {
            self.add_id(self.alias());
        }
    }

    /// Shows the writes with a harmed job's id, and the read on which each rests. `harm` has the steps that
    /// are known to belong to the violation, if any.
    pub(super) fn data(&self, harm: &[usize], picks: &mut Vec<Pick<'a>>) {
        let mut groups = BTreeMap::<_, Vec<usize>>::new();
        for (index, step) in self.steps.iter().enumerate() {
            if let Some(id) = self.job_of(step) {
                groups.entry((step.slot, &step.outcome, id)).or_default().push(index);
            }
        }
        let mut all = Vec::new();
        for group in groups.values() {
            match group[..] {
                [first, _, _, .., last] => all.extend([(first, true), (last, false)]),
                _ => all.extend(group.iter().map(|it| (*it, false))),
            }
        }
        all.sort_unstable();
        let tier = |position: usize| {
            let step = &self.steps[all[position].0];
            let mut later = all[position + 1..].iter().map(|it| &self.steps[it.0]);
            let next = later.find(|it| it.slot == step.slot);
            if step.is_announcement() {
                Tier::Context
            } else if step.is_write || step.may_be_harmful() {
                Tier::Data
            } else if next.is_some_and(|it| it.is_write || it.is_work) {
                Tier::Cause
            } else {
                Tier::Context
            }
        };
        let mut found =
            Vec::from_iter(all.iter().enumerate().map(|(position, it)| Pick {
                is_counted: it.1,
                ..Pick::step(tier(position), it.0)
            }));
        found.sort_by_key(|it| (it.tier, it.index.abs_diff(self.start)));
        found.truncate(MAX_STEPS);
        let writes = found.iter().filter(|it| it.tier == Tier::Data).map(|it| it.index);
        let writes = Vec::from_iter(writes);
        picks.extend(found);
        if let Some(id) = self.named().filter(|_| harm.is_empty()) {
            // A later number may be this id too, although its place does not show that.
            let may_name = |it: &Step| self.names(it, id) || words::mentions(it.request(), id);
            let last = self.positions(0, |it| it.is_change() && may_name(it)).next_back();
            let last = last.filter(|it| self.names(&self.steps[*it], id));
            let note = format!("the last successful write with `{id}`, which the check names");
            picks.extend(last.map(|it| Pick::step(Tier::Decisive, it).noted(note)));
        }
        self.unnamed_writes(writes, harm, picks);
    }

    /// Shows the writes to the same keys and tables that name no job, and so may change any.
    fn unnamed_writes(&self, mut known: Vec<usize>, harm: &[usize], picks: &mut Vec<Pick<'a>>) {
        known.extend(harm);
        known.extend(self.positions(0, |it| it.has_fault() && it.is_write));
        if known.is_empty() {
            // The check has read what this writes.
            known.extend(self.positions(self.start, |it| it.is_work && it.is_change()).next());
            picks.extend(known.iter().map(|it| Pick::counted(Tier::Cause, *it)));
        }
        let Some(&first) = known.iter().min() else { return };
        let last = known.iter().max().filter(|_| !harm.is_empty()).map(|it| self.steps[*it].end());
        let shared = BTreeSet::from_iter(known.iter().flat_map(|it| self.steps[*it].written()));
        let mut seen = BTreeSet::new();
        let mut all = Vec::from_iter((first..self.steps.len()).filter(|index| {
            let step = &self.steps[*index];
            let key = (step.slot, &step.outcome, *index > self.start);
            last.is_none_or(|last| step.at <= last)
                && step.is_change()
                && step.reply.is_some()
                && !seen.contains(&key)
                && !known.contains(index)
                && step.written().any(|it| shared.contains(&it))
                && self.job_of(step).is_none()
                && !self.has_other_job(step)
                && seen.insert(key)
        }));
        let is_new = |index: usize| self.is_compared && self.usually(index).is_empty();
        all.sort_by_key(|it| (Reverse(is_new(*it)), it.abs_diff(self.start)));
        picks.extend(all.into_iter().take(2 * FEW).map(|it| match is_new(it) {
            true => Pick { is_new: true, ..Pick::step(Tier::Data, it) },
            false => Pick::counted(Tier::Cause, it),
        }));
    }
}
