//! One run of a case, and what it shows.

use super::Question;
use super::case::Case;
use super::evidence::{Harm, RunId};
use super::setup::millis;
use super::step::HOLDER;
use super::subject::Subject;
use crate::promise;
use crate::scenario::Scenario;
use locklab_contract::contract::{Guarantee, Trigger};
use locklab_contract::goal::Goal;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::RunOutcome;
use locklab_sim::explore::{Decider, Exploration, Explored, TriggerEvent};
use locklab_sim::outcome::Hits;
use std::collections::BTreeMap;
use std::time::Duration;

/// A run of a case.
pub(super) struct Trial {
    pub(super) case: Case,
    pub(super) seed: u64,
    scenario: Scenario,
    outcome: RunOutcome,
    events: Vec<TriggerEvent>,
    /// The effects of the row's own fault.
    effect: Option<Hits>,
    /// Whether it ran until every waiter had time to be served.
    is_whole: bool,
}

/// The event after which a run has answered its question, and ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Until {
    /// The end of its scenario.
    End,
    /// The heal.
    Healed,
    /// The holder's last grant.
    Granted,
    /// The holder's last job ends, or is overlapped.
    JobEnds,
    /// A rival is granted the lock at this time or later.
    ServedAfter(u64),
    /// The holder's last job has ended, a rival has finished one, and no write is in flight.
    WritesLand,
}

/// What became of the holder's last job. Times are in milliseconds from the start of the run.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Job {
    pub(super) requested: Option<u64>,
    pub(super) granted: Option<u64>,
    /// When the storage served its read.
    pub(super) read: Option<u64>,
    pub(super) checked: Option<u64>,
    /// When the holder gave it up, unless it had passed its check.
    pub(super) lost: Option<u64>,
    /// When the holder began to release the lock or gave it up.
    pub(super) ended: Option<u64>,
    /// When a rival was next granted the lock.
    pub(super) succeeded: Option<u64>,
}

pub(super) fn at_ms(time: Time) -> u64 {
    millis(time.since(Time::ZERO))
}

/// Returns true if a run stopped before it could decide whether the lock was safe.
pub fn is_inconclusive(outcome: &RunOutcome) -> bool {
    [Guarantee::MutualExclusion, Guarantee::NoLostUpdate]
        .iter()
        .any(|guarantee| matches!(outcome.verdicts.get(guarantee), Some(Verdict::Unknown { .. })))
}

impl Until {
    fn decider(self, case: &Case) -> Option<Decider> {
        let (mut to_grant, mut has_ended) = (case.load.jobs, false);
        let (mut writes, mut rival_has_finished) = (0_u64, false);
        let decides = move |TriggerEvent { at, node, trigger }| {
            let is_own = node == HOLDER.into();
            match trigger {
                Trigger::Granted if is_own => to_grant = to_grant.saturating_sub(1),
                Trigger::Lost | Trigger::Released if is_own => has_ended |= to_grant == 0,
                Trigger::Released => rival_has_finished |= to_grant == 0,
                Trigger::Checked => writes += 1,
                Trigger::Written | Trigger::Rejected => writes = writes.saturating_sub(1),
                _ => {}
            }
            let is_rival_served = trigger == Trigger::Granted && !is_own;
            match self {
                Self::End | Self::Healed => false,
                Self::Granted => to_grant == 0,
                Self::JobEnds => has_ended || to_grant == 0 && is_rival_served,
                Self::ServedAfter(time) => is_rival_served && at_ms(at) >= time,
                Self::WritesLand => has_ended && rival_has_finished && writes == 0,
            }
        };
        (!matches!(self, Self::End | Self::Healed)).then(|| Box::new(decides) as Decider)
    }
}

impl Job {
    /// Reads the holder's `nth` job from the events of a run.
    pub(super) fn of(events: &[TriggerEvent], nth: u64) -> Self {
        let (mut job, mut grants) = (Self::default(), 0);
        for event in events {
            let (is_own, now) = (event.node == HOLDER.into(), Some(at_ms(event.at)));
            grants += u64::from(is_own && event.trigger == Trigger::Granted);
            let field = match (event.trigger, is_own) {
                (Trigger::Acquires, true) if grants + 1 == nth => &mut job.requested,
                _ if grants != nth => continue,
                (Trigger::Granted, true) => &mut job.granted,
                (Trigger::Granted, false) => &mut job.succeeded,
                (Trigger::Read, _) => &mut job.read,
                (Trigger::Checked, true) => &mut job.checked,
                (Trigger::Lost, true) if job.checked.is_none() => &mut job.lost,
                (Trigger::Lost | Trigger::Released, true) => &mut job.ended,
                _ => continue,
            };
            *field = field.or(now);
        }
        Self { ended: job.lost.or(job.ended), ..job }
    }

    /// Returns true if the holder gave it up, or if a rival was granted the lock during it.
    pub(super) fn is_lost(&self) -> bool {
        let is_overlapped =
            self.succeeded.is_some_and(|it| self.checked.is_none_or(|end| it < end));
        self.lost.is_some() || is_overlapped
    }
}

impl Trial {
    /// Runs a case. It skips the costly check of linearizability.
    pub(super) fn run(subject: &Subject<'_>, case: Case, seed: u64, until: Until) -> Self {
        let mut scenario = case.unnamed(subject.setup);
        let is_whole = until == Until::End;
        if !is_whole {
            scenario = scenario.progress_within(Duration::ZERO).settle(Duration::from_millis(1));
        }
        let is_decided = until.decider(&case);
        let exploration =
            Exploration { records_events: true, is_decided, ..Exploration::default() };
        let Explored { outcome, events, .. } = subject.lock.explore(&scenario, seed, exploration);
        let own = case.steps.first().map(|step| step.faults(1).len() - 1);
        let effect = own.and_then(|index| outcome.hits.get(index).cloned());
        Self { case, seed, scenario, outcome, events, effect, is_whole }
    }

    pub(super) fn id(&self) -> RunId {
        RunId { scenario: self.case.name(), seed: self.seed }
    }

    /// The number of events that were simulated.
    pub(super) fn steps(&self) -> u64 {
        self.outcome.steps
    }

    pub(super) fn events(&self) -> &[TriggerEvent] {
        &self.events
    }

    pub(super) fn job(&self) -> Job {
        Job::of(&self.events, self.case.load.jobs)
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
        self.effect.as_ref().is_none_or(|effect| effect.count > 0)
    }

    /// The time at which the row's fault began; `None` if it never did.
    pub(super) fn onset_ms(&self) -> Option<u64> {
        self.effect.as_ref().map_or(Some(0), |effect| effect.injected.map(at_ms))
    }

    /// Returns true if a replay reports that no update was lost, and not that this went untested.
    pub(super) fn is_good_example(&self) -> bool {
        self.outcome.verdicts.get(&Guarantee::NoLostUpdate) == Some(&Verdict::Held)
    }

    /// Returns true if the row's fault was injected, two clients used the lock, and a job finished.
    pub(super) fn could_show_harm(&self) -> bool {
        let of_kind = |trigger| self.events.iter().filter(move |event| event.trigger == trigger);
        // With fencing, only two clients that write can do harm. A crashed holder writes no more.
        let writes = self.case.is_fenced && self.case.question != Question::HolderCrashes;
        let usage = if writes { Trigger::Checked } else { Trigger::Granted };
        let first_owner = of_kind(usage).next().map(|event| event.node);
        // A lock that stops for good grants nothing that could do harm.
        let is_contended = of_kind(usage).any(|event| Some(event.node) != first_owner)
            || !self.case.question.has_size() && !self.pending_requests().is_empty();
        self.onset_ms().is_some() && is_contended && of_kind(Trigger::Written).next().is_some()
    }

    fn violated(&self) -> impl Iterator<Item = Guarantee> {
        let verdicts = self.outcome.verdicts.iter();
        verdicts.filter(|(_, verdict)| verdict.is_broken()).map(|(guarantee, _)| *guarantee)
    }

    /// Returns the worst harm that it shows for its storage.
    pub(super) fn harm(&self) -> Option<Harm> {
        let harms = self.violated().filter_map(|violated| match self.case.is_fenced {
            true => Harm::fenced(violated, true),
            false => Harm::unfenced(violated),
        });
        harms.max()
    }

    /// Returns true if it has an event that often precedes a harm, such as servers that disagree.
    pub(super) fn has_early_signs(&self) -> bool {
        self.violated().any(|it| it != Guarantee::Progress)
            || self.outcome.goals.contains(&Goal::LeaseExpiredUnderHolder)
    }

    /// Returns the violated guarantees that are promised or required.
    pub(super) fn broken_promises(&self, subject: &Subject<'_>) -> Vec<Guarantee> {
        let is_required = |guarantee| self.scenario.required().any(|it| it == guarantee);
        let judged = self.violated().filter(|it| self.is_whole || *it != Guarantee::Progress);
        // A replay runs the whole scenario, whose length a promise may depend on.
        let whole = || self.case.unnamed(subject.setup);
        let expected = judged.filter(|it| is_required(*it) || subject.promises(*it, &whole()));
        promise::failures(&self.outcome, &Vec::from_iter(expected))
    }

    /// Returns the longest time since the fault began in which clients waited and none was granted
    /// the lock, and whether that lasted until the end. A holder that the fault disables is left out,
    /// as is the time until `start_ms`.
    pub(super) fn outage(&self, start_ms: u64) -> (u64, bool) {
        let (onset, omits_holder) =
            (self.onset_ms().unwrap_or(0).max(start_ms), self.case.disables_holder());
        let (mut waiters, mut since, mut longest) = (Vec::new(), onset, 0);
        for event in self.events.iter().filter(|it| !omits_holder || it.node != HOLDER.into()) {
            let now = at_ms(event.at).max(onset);
            if event.trigger == Trigger::Acquires && !waiters.contains(&event.node) {
                since = if waiters.is_empty() { now } else { since };
                waiters.push(event.node);
            } else if event.trigger == Trigger::Granted {
                longest = longest.max(now - since);
                since = now;
                waiters.retain(|waiter| *waiter != event.node);
            }
        }
        let pending =
            if waiters.is_empty() { 0 } else { at_ms(self.outcome.end).saturating_sub(since) };
        (longest.max(pending), pending > longest)
    }

    /// Returns the requests that were never granted, each with its client.
    pub(super) fn pending_requests(&self) -> BTreeMap<NodeId, Time> {
        let mut requests = BTreeMap::new();
        for event in &self.events {
            if event.trigger == Trigger::Acquires {
                requests.entry(event.node).or_insert(event.at);
            } else if event.trigger == Trigger::Granted {
                requests.remove(&event.node);
            }
        }
        requests
    }
}
