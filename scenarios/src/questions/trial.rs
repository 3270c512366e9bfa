//! One run of a case, and what it shows.

use super::Question;
use super::case::{Case, exchange_ms};
use super::evidence::{Harm, RunId};
use super::probes::JobOutcome;
use super::setup::millis;
use super::step::{Group, HOLDER};
use super::subject::{Subject, observe};
use crate::promise;
use crate::scenario::Scenario;
use locklab_contract::contract::{Guarantee, Trigger};
use locklab_contract::goal::Goal;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::RunOutcome;
use locklab_sim::explore::{Explored, TriggerEvent};
use locklab_sim::outcome::Hits;
use std::collections::BTreeMap;

/// A run of a case.
pub(super) struct Trial {
    pub(super) case: Case,
    pub(super) seed: u64,
    scenario: Scenario,
    outcome: RunOutcome,
    events: Vec<TriggerEvent>,
    /// The effects of the row's own faults, without the partitions that accompany them.
    effects: Vec<Hits>,
}

/// The longest waits for the lock in a run.
#[derive(Clone, Copy, Default)]
pub(super) struct Waits {
    pub(super) longest_ms: u64,
    /// The longest of those that had not ended when the run did.
    pub(super) pending_ms: u64,
}

/// Returns true if a run stopped before it could decide whether the lock was safe.
pub fn is_inconclusive(outcome: &RunOutcome) -> bool {
    [Guarantee::MutualExclusion, Guarantee::NoLostUpdate]
        .iter()
        .any(|guarantee| matches!(outcome.verdicts.get(guarantee), Some(Verdict::Unknown { .. })))
}

impl Trial {
    pub(super) fn run(subject: &Subject<'_>, case: Case, seed: u64) -> Self {
        let scenario = case.unnamed(subject.setup.base_of(case.question));
        let Explored { outcome, events, .. } = observe(&*subject.lock, &scenario, seed);
        let mut hits = outcome.hits.iter();
        let effects = case.steps.iter().enumerate().filter_map(|(index, step)| {
            let effect = hits.nth(step.faults(case.load.rivals).len() - 1)?;
            (index == 0 || !step.shape.action.is_partition()).then(|| effect.clone())
        });
        let effects = effects.collect();
        Self { case, seed, scenario, outcome, events, effects }
    }

    /// Makes the same run without the faults of its case.
    pub(super) fn control(&self, subject: &Subject<'_>) -> Self {
        let faults = subject.setup.base_of(self.case.question).faults.clone();
        let scenario = Scenario { faults, ..self.scenario.clone() };
        let Explored { outcome, events, .. } = observe(&*subject.lock, &scenario, self.seed);
        Self {
            case: self.case.clone(),
            seed: self.seed,
            scenario,
            outcome,
            events,
            effects: Vec::new(),
        }
    }

    pub(super) fn id(&self) -> RunId {
        RunId { scenario: self.case.name(), seed: self.seed }
    }

    /// The number of events that were simulated.
    pub(super) fn steps(&self) -> u64 {
        self.outcome.steps
    }

    /// Returns what happened to the holder's first job, if the run shows that.
    pub(super) fn job_outcome(&self) -> Option<JobOutcome> {
        if self.harm(false).is_some() {
            return Some(JobOutcome::Overlaps);
        }
        let mut own = self.events.iter().filter(|event| event.node == HOLDER.into());
        let Some(grant) = own.find(|event| event.trigger == Trigger::Granted) else {
            return (!self.is_inconclusive()).then_some(JobOutcome::NeverStarts);
        };
        own.find_map(|event| match event.trigger {
            Trigger::Checked => Some(JobOutcome::Finishes),
            Trigger::Lost => Some(JobOutcome::Aborts(millis(event.at.since(grant.at)))),
            _ => None,
        })
    }

    /// Returns true if the run may hide a violation. Hosts of real code also withhold the verdicts
    /// of a complete run without any grant, which hides none.
    pub(super) fn is_inconclusive(&self) -> bool {
        let is_complete =
            self.outcome.end >= Time::ZERO + self.scenario.heal_at + self.scenario.settle;
        is_inconclusive(&self.outcome)
            && (!is_complete || self.outcome.goals.contains(&Goal::Granted))
    }

    /// Returns true if the row's fault took effect, or if the row has none.
    pub(super) fn is_affected(&self) -> bool {
        self.case.steps.is_empty() || self.effects.iter().any(|effect| effect.count > 0)
    }

    /// Returns true if a replay reports that no update was lost, and not that this went untested.
    pub(super) fn is_good_example(&self) -> bool {
        self.outcome.verdicts.get(&Guarantee::NoLostUpdate) == Some(&Verdict::Held)
    }

    /// Returns true if the row's fault was injected on its target, two clients used the lock,
    /// a job finished, and a rival wanted the lock after the fault.
    pub(super) fn could_show_harm(&self) -> bool {
        let injected = self.effects.iter().filter_map(|effect| effect.injected).min();
        let Some(injected) = injected.or(self.case.steps.is_empty().then_some(Time::ZERO)) else {
            return false;
        };
        let of_kind = |trigger| self.events.iter().filter(move |event| event.trigger == trigger);
        // With fencing, only two clients that write can do harm.
        let usage = if self.case.is_fenced { Trigger::Checked } else { Trigger::Granted };
        let first_owner = of_kind(usage).next().map(|event| event.node);
        let is_contended =
            self.waits_where(injected, |client| client != HOLDER.into()).longest_ms > 0;
        let needs_holder = matches!(
            self.case.question,
            Question::HolderPauses | Question::HolderPartitioned | Question::HolderCrashes
        );
        of_kind(usage).any(|event| Some(event.node) != first_owner)
            && of_kind(Trigger::Written).next().is_some()
            && is_contended
            && (!needs_holder || self.holder_is_busy(injected))
    }

    /// Returns true if the holder is between a request and the end of its release.
    fn holder_is_busy(&self, at: Time) -> bool {
        let last = self.events.iter().rfind(|event| event.node == HOLDER.into() && event.at <= at);
        last.is_some_and(|event| !matches!(event.trigger, Trigger::Released | Trigger::Lost))
    }

    fn violated(&self) -> impl Iterator<Item = Guarantee> {
        let verdicts = self.outcome.verdicts.iter();
        verdicts.filter(|(_, verdict)| verdict.is_broken()).map(|(guarantee, _)| *guarantee)
    }

    /// Returns the worst harm that it shows for a storage with or without fencing.
    pub(super) fn harm(&self, with_fencing: bool) -> Option<Harm> {
        let harms = self.violated().filter_map(|violated| match with_fencing {
            true => Harm::fenced(violated, self.case.is_fenced),
            false => Harm::unfenced(violated),
        });
        harms.max()
    }

    /// Counts the events that often precede a harm, such as servers that disagree.
    pub(super) fn early_signs(&self) -> u64 {
        let violations = self.violated().filter(|violated| {
            matches!(
                violated,
                Guarantee::Agreement | Guarantee::GrantExclusion | Guarantee::MutualExclusion
            )
        });
        let has_expired = self.outcome.goals.contains(&Goal::LeaseExpiredUnderHolder);
        violations.count() as u64 + u64::from(has_expired)
    }

    /// If a rival was granted the lock during a job that the holder then gave up, returns the case
    /// in which that job ends while both hold the lock.
    pub(super) fn with_write_in_overlap(&self) -> Option<Case> {
        let is_grant = |event: &&TriggerEvent| event.trigger == Trigger::Granted;
        let mut own = self.events.iter().filter(|event| event.node == HOLDER.into());
        let lost = own.clone().find(|event| event.trigger == Trigger::Lost)?.at;
        let granted = own.rfind(|event| is_grant(event) && event.at < lost)?.at;
        let mut grants = self.events.iter().filter(is_grant);
        let shared = grants.find(|event| granted < event.at && event.at < lost)?.at;
        let true_ms = millis(shared.since(granted) + lost.since(shared) / 2);
        Some(self.case.with_job_of(true_ms))
    }

    /// If the holder gave up a job and the lock then passed on at once, returns the case in which
    /// that job ends this much earlier. Its write is then in flight during the handover.
    pub(super) fn with_write_in_handover(&self, margin_ms: u64) -> Option<Case> {
        let is_loss = |it: &&TriggerEvent| it.node == HOLDER.into() && it.trigger == Trigger::Lost;
        let lost =
            self.events.iter().find(is_loss).filter(|it| self.is_granted_just_after(it.at))?.at;
        let began = self.events.iter().rfind(|it| it.trigger == Trigger::Read && it.at < lost)?.at;
        let true_ms = millis(lost.since(began)).checked_sub(margin_ms)?;
        Some(self.case.with_job_of(true_ms))
    }

    /// Returns true if the lock's promises are a reason to expect no harm under these faults.
    /// Without fencing, mutual exclusion is enough only if a last write has time to arrive.
    pub(super) fn is_covered_by_promises(&self, subject: &Subject<'_>) -> bool {
        let promises = |guarantee| self.is_promised(subject, guarantee);
        if self.case.is_fenced {
            return promises(Guarantee::NoLostUpdate);
        }
        let has_lost = || self.events.iter().any(|event| event.trigger == Trigger::Lost);
        let can_be_overtaken = self.case.question == Question::WriteDelayed
            || self.case.cuts_off_storage()
            || subject.frees_lost_lock && has_lost()
            || self.has_abrupt_handover();
        promises(Guarantee::MutualExclusion)
            && (!can_be_overtaken || promises(Guarantee::NoLostUpdate))
    }

    /// Returns true if the lock passed on just after the holder lost it or crashed during a job.
    pub(super) fn has_abrupt_handover(&self) -> bool {
        let mut own = self.events.iter().filter(|event| event.node == HOLDER.into());
        let losses = own.clone().filter(|it| it.trigger == Trigger::Lost).map(|it| it.at);
        let dies_in_job = self.case.question == Question::HolderCrashes
            && own.next_back().is_some_and(|last| last.trigger == Trigger::Granted);
        let crash = self.effects.first().and_then(|it| it.injected).filter(|_| dies_in_job);
        losses.chain(crash).any(|end| self.is_granted_just_after(end))
    }

    /// Returns true if the next grant may overtake a write that was sent at this time.
    fn is_granted_just_after(&self, time: Time) -> bool {
        let next = self.events.iter().find(|it| it.trigger == Trigger::Granted && it.at > time);
        next.is_some_and(|grant| millis(grant.at.since(time)) <= exchange_ms(&self.scenario))
    }

    fn is_promised(&self, subject: &Subject<'_>, guarantee: Guarantee) -> bool {
        let mut promises = subject.promises.iter().filter(|it| it.guarantee == guarantee);
        promises.any(|it| promise::inside(it, &self.scenario).is_ok())
    }

    /// Returns the violated guarantees that are promised or required.
    pub(super) fn broken_promises(&self, subject: &Subject<'_>) -> Vec<Guarantee> {
        let is_required = |guarantee| self.scenario.required().any(|it| it == guarantee);
        let expected =
            self.violated().filter(|it| is_required(*it) || self.is_promised(subject, *it));
        promise::failures(&self.outcome, &Vec::from_iter(expected))
    }

    /// The time of its first fault.
    pub(super) fn onset(&self) -> Time {
        self.outcome.hits.iter().filter_map(|effect| effect.injected).min().unwrap_or(Time::ZERO)
    }

    /// Returns the waits from this time on. A holder that is itself paused, crashed or partitioned
    /// is excluded, because no lock could serve it.
    pub(super) fn waits(&self, from: Time) -> Waits {
        let is_victim =
            |side: &[Group]| side.contains(&Group::Holder) && !side.contains(&Group::Rivals);
        let mut shapes = self.case.steps.iter().map(|step| &step.shape);
        let omits_holder = shapes
            .any(|it| !it.action.is_on_clock() && (is_victim(&it.nodes) || is_victim(&it.peers)));
        self.waits_where(from, |client| !omits_holder || client != HOLDER.into())
    }

    fn waits_where(&self, from: Time, counts: impl Fn(NodeId) -> bool) -> Waits {
        let length = |start: Time, end: Time| millis(end.max(from).since(start.max(from)));
        let mut longest_ms = 0;
        let pending =
            self.requests(counts, |start, end| longest_ms = longest_ms.max(length(start, end)));
        let pending_ms = pending.values().min().map_or(0, |it| length(*it, self.outcome.end));
        Waits { longest_ms: longest_ms.max(pending_ms), pending_ms }
    }

    /// Reports the times of each request of some clients and its grant. Returns the requests that
    /// were never granted.
    pub(super) fn requests(
        &self,
        counts: impl Fn(NodeId) -> bool,
        mut granted: impl FnMut(Time, Time),
    ) -> BTreeMap<NodeId, Time> {
        let mut requests = BTreeMap::new();
        for event in self.events.iter().filter(|event| counts(event.node)) {
            if event.trigger == Trigger::Acquires {
                requests.entry(event.node).or_insert(event.at);
            } else if event.trigger == Trigger::Granted
                && let Some(start) = requests.remove(&event.node)
            {
                granted(start, event.at);
            }
        }
        requests
    }

    /// Returns true if some client was granted the lock within this time before the end.
    pub(super) fn still_grants(&self, within_ms: u64) -> bool {
        let last = self.events.iter().rfind(|event| event.trigger == Trigger::Granted);
        last.is_some_and(|grant| millis(self.outcome.end.since(grant.at)) < within_ms)
    }

    /// The time from the end of the holder's job to the next grant, or to the end of the run.
    pub(super) fn handover_ms(&self) -> Option<u64> {
        let mut events = self.events.iter();
        let finished =
            events.find(|it| it.node == HOLDER.into() && it.trigger == Trigger::Checked)?;
        let next = events.find(|event| event.trigger == Trigger::Granted);
        Some(millis(next.map_or(self.outcome.end, |grant| grant.at).since(finished.at)))
    }
}
