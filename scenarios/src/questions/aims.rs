//! Places each fault of a row at each instant of a [timeline](super::timeline).

use super::Question;
use super::case::Case;
use super::search::Search;
use super::space::without;
use super::step::Action::*;
use super::step::Group::*;
use super::step::{Action, Group, Moment, Shape, Step};
use super::subject::{BRIEF_JOB_MS, Subject};
use super::timeline::Timeline;
use super::trial::Job;
use locklab_contract::contract::Trigger;
use std::sync::Arc;

/// The longest interval between two of TCP's retransmissions.
const MAX_BACKOFF_MS: u64 = 120_000;

/// The longest pause that keeps a short job open while the servers recover from a fault.
const MAX_STALL_MS: u64 = 10_000;

/// The number of rivals that keep a lock busy.
const QUEUE: u64 = 8;

/// A fault at an instant, whose size is still open.
#[derive(Clone, Debug)]
pub(super) struct Aim {
    /// Its first step is the row's own fault, and any others accompany that.
    pub(super) case: Case,
    pub(super) calm: Arc<Timeline>,
    /// The time at which the last fault begins.
    pub(super) onset_ms: u64,
    /// Whether the job goes on for as long as it may, and does not end where the fault begins.
    pub(super) is_open_ended: bool,
    /// Whether the clients arrive only when the fault is about to end.
    pub(super) job_comes_last: bool,
}

impl Aim {
    /// Returns its case with a fault of this size. Without a fault, that is the length of the job.
    pub(super) fn sized(&self, size: u64, subject: &Subject<'_>) -> Case {
        let mut case = self.case.clone();
        let horizon = subject.horizon_ms;
        match case.steps.first_mut() {
            Some(step) if case.question.has_size() => step.size = size,
            Some(_) => {}
            None => case.load.job_ms = size,
        }
        for step in case.steps.iter_mut().filter(|it| it.shape.action.is_on_clock()) {
            step.size = step.size.min(size);
        }
        if case.until_ms.is_none() {
            return case;
        }
        let lasts = case.steps.iter().map(Step::duration_ms).max().unwrap_or_default();
        let rate = case.holder_rate(subject.setup);
        let mut wait = self.onset_ms.saturating_sub(self.calm.granted) + lasts + horizon;
        // After an outage, the leases start again, and the first rival may still be backing off.
        if case.steps.first().is_some_and(|it| {
            it.shape.nodes == [Servers] && matches!(it.shape.action, Reboot | Restart)
        }) {
            wait += horizon / 2;
            case.load.late_ms = case.load.late_ms.map(|it| {
                if case.is_fenced || case.load.rivals == QUEUE {
                    it
                } else {
                    self.onset_ms + lasts + 1
                }
            });
        }
        if self.is_open_ended {
            case.load.job_ms = subject.max_job_ms.min(wait);
        }
        if self.job_comes_last {
            let shift = lasts.saturating_sub(case.load.job_ms + subject.exchange_ms * 10);
            case.load.idle_ms += shift;
            case.load.rival_idle_ms += shift;
        }
        let job_ms = (case.load.job_ms as f64 / rate) as u64;
        // A fault that begins before the grant delays the whole job.
        let delay = if self.onset_ms <= self.calm.granted { lasts } else { 0 };
        let end = (self.calm.granted + delay + job_ms).max(self.onset_ms + lasts);
        let rest = if job_ms < horizon { horizon } else { horizon / 8 };
        case.until_ms = Some(end + lasts.min(MAX_BACKOFF_MS) + rest + subject.exchange_ms * 10);
        case
    }

    /// Returns true if its fault has delayed the grant of a job.
    pub(super) fn delays(&self, job: &Job, subject: &Subject<'_>) -> bool {
        job.granted.is_none_or(|it| it > self.calm.granted + subject.exchange_ms)
    }

    /// Adds a fault that accompanies the row's own.
    pub(super) fn with(&self, shape: Shape, moment: Moment, size: u64) -> Self {
        let mut aim = self.clone();
        aim.case.steps.push(Step { shape, moment, size });
        aim
    }

    /// Adds the longest pause that is harmless by itself, where the lease is oldest. A short job
    /// meets the end of its lease only if something holds it up.
    fn prolonged_by_pause(&self, subject: &Subject<'_>) -> Option<Self> {
        let (calm, margin) = (&self.calm, subject.margin_ms());
        let oldest = *calm.oldest_leases(subject.lock.semantics().renews).first()?;
        let onset = at_grant(&self.case, oldest.saturating_sub(calm.granted + margin));
        let harmless = calm.lease_left_ms?.saturating_sub(margin).max(1);
        Some(self.with(Shape::new(Pause, &[Holder], &[]), onset, harmless))
    }
}

impl Search<'_> {
    /// Returns an aim at a time in a timeline, with a job that goes on.
    pub(super) fn aim(&self, calm: &Arc<Timeline>, shape: &Shape, onset_ms: u64) -> Aim {
        let step = match shape.action {
            Drift => Step::drift(0),
            action => {
                let size = if action == Wipe { super::service::RESTART_MS } else { 0 };
                Step { shape: shape.clone(), moment: Moment::at(onset_ms), size }
            }
        };
        let steps = [step].into_iter().chain(calm.case.steps.clone()).collect();
        let case = Case { question: self.space.question, steps, ..calm.case.clone() };
        Aim { case, calm: Arc::clone(calm), onset_ms, is_open_ended: true, job_comes_last: false }
    }

    /// Returns an aim at the last check of a job that ends at this time.
    pub(super) fn aim_at_check(&self, calm: &Arc<Timeline>, shape: &Shape, end_ms: u64) -> Aim {
        let mut aim = self.aim(calm, shape, end_ms);
        let rate = calm.case.holder_rate(self.space.subject.setup);
        let job_ms = calm.job_until(calm.job.read.unwrap_or(calm.granted), end_ms, rate);
        aim.case.load.job_ms = job_ms.min(self.space.subject.max_job_ms);
        // A crash at the check itself would discard the write.
        let after_ms = u64::from(matches!(shape.action, Exit | Vanish));
        aim.case.steps[0].moment = Moment { after_ms, ..at_check(&aim.case) };
        Aim { is_open_ended: false, ..aim }
    }

    /// Returns the timelines without faults. Connections matter only to faults that drop messages.
    pub(super) fn calms(&self, is_short: bool) -> Vec<Arc<Timeline>> {
        use Question::*;
        let subject = self.space.subject;
        let drops_messages = matches!(
            self.space.question,
            HolderPartitioned | ServerRestarts | ServersPartitioned | RegionPartitioned
        );
        let links = [false, true].into_iter();
        let links = links.filter(|it| !it || subject.has_both_links && drops_messages);
        links.filter_map(|it| subject.calm(self.task.seed, it, is_short)).collect()
    }

    /// Returns the server that decides on the grant, and the others.
    pub(super) fn roles(&self, calm: &Timeline) -> Option<(Group, Vec<Group>)> {
        let key = Server(calm.leader.or(calm.granter())?);
        Some((key, without(&self.space.numbered_servers(), key)))
    }

    /// Returns the row's faults that differ most from each other, the most harmful first.
    pub(super) fn shapes(&self, calm: &Timeline) -> Vec<Shape> {
        let one = |action, node| Shape::new(action, &[node], &[]);
        let mut shapes = match self.space.question {
            Question::NoFault => Vec::new(),
            Question::HolderPauses => vec![one(Pause, Holder)],
            Question::HolderCrashes => vec![one(Vanish, Holder), one(Exit, Holder)],
            Question::WriteDelayed => vec![Shape::new(Delay, &[Holder], &[Storage])],
            Question::HolderPartitioned => vec![
                Shape::new(Cut, &[Holder], &[Servers, Rivals, Storage]),
                cut_off_holder(),
                Shape::new(Mute, &[Servers, Rivals], &[Holder]),
            ],
            Question::ServerRestarts => vec![one(Reboot, Servers), one(Restart, Servers)],
            Question::RegionLost => {
                self.space.regions().iter().map(|set| Shape::new(Vanish, set, &[])).collect()
            }
            Question::RegionPartitioned => self.space.region_partitions(),
            Question::ClockJumps => {
                vec![one(Ahead, Servers), one(Ahead, Rivals), one(Back, Holder)]
            }
            Question::ClocksDrift => vec![Step::drift(0).shape],
            _ => Vec::new(),
        };
        if let Some((key, others)) = self.roles(calm) {
            // The holder's server may be one that forwards its requests.
            let home = calm.granter().map(Server).filter(|it| *it != key);
            shapes.extend(self.shapes_of_servers(key, home, &others));
        }
        shapes.retain(|it| !it.nodes.is_empty() && self.space.can_inject(it));
        shapes
    }

    fn shapes_of_servers(&self, key: Group, home: Option<Group>, others: &[Group]) -> Vec<Shape> {
        let other = home.or(others.first().copied());
        let of = |action: Action, node: Option<Group>| Shape::new(action, node.as_slice(), &[]);
        let and = |clients: &[Group]| [others, clients].concat();
        let everyone = Shape::new(Cut, &[key], &and(&[Rivals, Holder]));
        let split = Shape::new(Cut, &[key, Holder], &and(&[Rivals]));
        match self.space.question {
            Question::ServerLost => {
                vec![of(Vanish, Some(key)), of(Exit, Some(key)), of(Vanish, other)]
            }
            Question::ServerLosesDisk => vec![of(Wipe, Some(key)), of(Wipe, other)],
            Question::ServersPartitioned if others.is_empty() => vec![everyone, split],
            _ if others.is_empty() => Vec::new(),
            Question::ServersPartitioned => {
                let apart = home.map(|it| Shape::new(Cut, &[it], &without(&and(&[key]), it)));
                let mut shapes = vec![split, everyone, Shape::new(Cut, &[key], others)];
                shapes.extend(apart.into_iter().chain([Shape::new(
                    Cut,
                    &[key],
                    &[Rivals, Holder],
                )]));
                shapes
            }
            Question::HolderPartitioned => vec![Shape::new(Mute, &[key], &[Holder])],
            Question::ServerRestarts => vec![of(Reboot, Some(key)), of(Reboot, other)],
            Question::ClockJumps => vec![of(Ahead, Some(key))],
            _ => Vec::new(),
        }
    }

    /// Returns the row's own faults at each instant, the most harmful first.
    pub(super) fn aims(&self) -> Vec<Aim> {
        let mut ranked = Vec::new();
        for calm in self.calms(false) {
            if self.space.question == Question::NoFault {
                let case = calm.case.clone();
                return vec![Aim {
                    case,
                    onset_ms: calm.granted,
                    calm,
                    is_open_ended: false,
                    job_comes_last: false,
                }];
            }
            for (first, shape) in self.shapes(&calm).iter().enumerate() {
                let aims = self.placements(&calm, shape).into_iter().enumerate();
                ranked.extend(aims.map(|(second, aim)| (first + second, aim)));
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, aim)| aim).collect()
    }

    fn placements(&self, calm: &Arc<Timeline>, shape: &Shape) -> Vec<Aim> {
        let subject = self.space.subject;
        let oldest = calm.oldest_leases(subject.lock.semantics().renews);
        let during = |onset_ms: &u64| self.aim(calm, shape, *onset_ms);
        // At the grant itself, a fault also stops the acknowledgement of its message.
        let mut after_grant = during(&(calm.granted + 1));
        if shape.action != Drift {
            after_grant.case.steps[0].moment = at_grant(&after_grant.case, 0);
        }
        let before_write = oldest.iter().map(|end| self.aim_at_check(calm, shape, *end));
        let before_renewal = oldest.iter().filter(|it| **it + 2 < calm.work_ends()).map(during);
        let mut aims = Vec::new();
        if shape.involves(Storage)
            || self.space.question == Question::HolderCrashes
            || shape.action == Pause
        {
            aims.extend(before_write.clone());
        }
        match shape.action {
            Delay => return aims,
            Drift => return vec![after_grant],
            _ => aims.extend(before_renewal.chain([after_grant.clone()])),
        }
        if !shape.action.is_on_clock() && self.space.question.has_size() {
            aims.extend(calm.acquire().iter().map(during));
        }
        // A late release, or a grant on a forgotten session, does harm only if others keep the lock busy.
        if shape.nodes == [Holder] && shape.peers == [Servers, Rivals]
            || shape.nodes == [Servers] && shape.action == Reboot
        {
            let mut busy = self.aim_at_check(calm, shape, calm.granted + BRIEF_JOB_MS);
            let job_ms = subject.max_job_ms.min(subject.lease_ms / 2);
            let load = &mut busy.case.load;
            (load.rivals, load.rival_job_ms, load.jitter_ms) = (QUEUE, job_ms, 0);
            aims.push(busy);
        }
        // A replica that has taken over, and its old primary, can both grant the lock.
        if shape.nodes.len() > 1 && subject.lock.servers() == 2 {
            let mut late = self.aim(calm, shape, calm.requested);
            late.case.load.job_ms = subject.max_job_ms.min(BRIEF_JOB_MS);
            aims.push(Aim { is_open_ended: false, job_comes_last: true, ..late });
        }
        aims.extend(self.unreplicated(calm, shape));
        // A short job ends before a server that is down for long is back.
        for mut brief in aims.clone().into_iter().filter(|_| shape.action == Wipe) {
            brief.case.steps[0].size = subject.exchange_ms / 6;
            aims.push(brief);
        }
        aims
    }

    /// Returns the aims with one more fault, and those with two more.
    pub(super) fn accompanied(&self, aims: &[Aim]) -> [Vec<Aim>; 2] {
        let subject = self.space.subject;
        let [mut one, mut two] = self.lineage();
        match self.space.question {
            // A holder that keeps renewing outlives a wrong clock or a late write.
            Question::WriteDelayed | Question::ClockJumps | Question::ClocksDrift => {
                let last = aims
                    .iter()
                    .filter(|it| !it.is_open_ended || it.onset_ms == it.calm.granted + 1);
                let open = last.map(|it| Aim {
                    is_open_ended: true,
                    onset_ms: it.calm.granted + 1,
                    ..it.clone()
                });
                one.extend(open.map(|it| {
                    it.with(cut_off_holder(), at_grant(&it.case, 1), subject.horizon_ms * 2)
                }));
                if self.space.question == Question::ClocksDrift && subject.has_short_jobs() {
                    one.extend(aims.iter().filter_map(|it| it.prolonged_by_pause(subject)));
                }
            }
            // A short job ends before the servers have recovered.
            Question::ServerRestarts
            | Question::ServerLost
            | Question::ServerLosesDisk
            | Question::RegionLost
                if subject.has_short_jobs() =>
            {
                let stalled = |aim: &Aim| {
                    let harmless = aim.calm.lease_left_ms.unwrap_or(subject.horizon_ms) / 2;
                    let pause = Shape::new(Pause, &[Holder], &[]);
                    aim.with(pause, at_check(&aim.case), harmless.clamp(1, MAX_STALL_MS))
                };
                two.extend(one.iter().map(stalled));
                one.extend(
                    aims.iter().filter(|it| it.onset_ms <= it.calm.granted + 1).map(stalled),
                );
            }
            _ => {}
        }
        [one, two].map(|mut aims| {
            aims.retain(|aim| aim.case.steps.iter().all(|it| self.space.can_inject(&it.shape)));
            aims
        })
    }
}

/// The partition that stops the holder's renewals, but not its write.
pub(super) fn cut_off_holder() -> Shape {
    Shape::new(Cut, &[Holder], &[Servers, Rivals])
}

fn at_grant(case: &Case, after_ms: u64) -> Moment {
    Moment { event: Some((Trigger::Granted, case.load.jobs as u32)), after_ms }
}

/// The moment between the holder's last check and its write.
fn at_check(case: &Case) -> Moment {
    Moment { event: Some((Trigger::Checked, case.load.jobs as u32)), after_ms: 0 }
}
