//! What a fault costs if no data is lost: the holder's job, and the time of those who wait.

use super::Question;
use super::aims::Aim;
use super::case::Case;
use super::evidence::{RunId, Stall, Survival, Worst};
use super::search::{Goals, Search};
use super::step::{Action, Group, Shape, Step};
use super::timeline::Timeline;
use super::trial::{Trial, Until};

/// The downtime of a server that restarts, if that is not the size of the fault.
pub(super) const RESTART_MS: u64 = 1_000;

/// The number of rivals that show whether all clients wait, or only one.
const WITNESSES: u64 = 4;

impl Search<'_> {
    /// Measures the largest fault around a working holder after which it still finishes its job.
    pub(super) fn measure_survival(&mut self) {
        use Question::*;
        let (subject, question, seed) = (self.space.subject, self.space.question, self.task.seed);
        if question == NoFault {
            return self.measure_longest_job();
        }
        if !matches!(
            question,
            HolderPartitioned
                | ServerRestarts
                | ServerLost
                | ServersPartitioned
                | RegionLost
                | RegionPartitioned
        ) {
            return;
        }
        let aims = self.aims_around_holder();
        for aim in self.begin(&aims) {
            let known = self.evidence.survival.as_ref().and_then(|it| it.up_to);
            if known == Some(0) || !self.can_afford() {
                break;
            }
            let run = |search: &mut Self, size| {
                search.run(aim.sized(size, subject), seed, Until::JobEnds)
            };
            let is_lost = |trial: &Trial| trial.job().is_lost();
            let size = known.map_or(subject.reach(question), |it| it - it / 50);
            let trial = run(self, size);
            let survival = match is_lost(&trial) {
                false if trial.job().checked.is_none() => continue,
                false => Survival { up_to: None, run: trial.id() },
                true => {
                    let (held, _, trial) =
                        self.bisect((size, trial), |it, size| Some(run(it, size)).filter(is_lost));
                    Survival { up_to: Some(self.less_margin(held)), run: trial.id() }
                }
            };
            self.evidence.keep_survival(Some(survival));
        }
    }

    /// Returns the faults that leave the holder running, during a job that finishes without them.
    fn aims_around_holder(&self) -> Vec<Aim> {
        let subject = self.space.subject;
        let mut ranked = Vec::new();
        for calm in self.calms(false) {
            let instants = [calm.renewal_reply(), calm.renewals().first().map(|it| it.sent)];
            let instants =
                Vec::from_iter(instants.into_iter().flatten().chain([calm.granted + 1]).take(2));
            let mut shapes = self.shapes(&calm);
            let is_fatal = self.space.question == Question::RegionLost;
            shapes.retain(|it| {
                !(it.involves(Group::Storage) || is_fatal && it.involves(Group::Holder))
            });
            for (first, shape) in shapes.iter().enumerate() {
                for (second, onset_ms) in instants.iter().enumerate() {
                    let mut aim = self.aim(&calm, shape, *onset_ms);
                    if let Some(job_ms) = self.longest_job(&calm) {
                        (aim.case.load.job_ms, aim.is_open_ended) =
                            (job_ms.min(subject.max_job_ms), false);
                    }
                    ranked.push((first + second, aim));
                }
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, aim)| aim).collect()
    }

    /// Returns the longest job that finishes without a fault, if there is a limit.
    fn longest_job(&self, calm: &Timeline) -> Option<u64> {
        let (job, subject) = (calm.job, self.space.subject);
        let end =
            [job.lost, job.succeeded].into_iter().flatten().min().filter(|_| job.is_lost())?;
        let rate = calm.case.holder_rate(subject.setup);
        Some(
            calm.job_until(job.read.unwrap_or(calm.granted), end, rate)
                .saturating_sub(subject.margin_ms() / 2),
        )
    }

    fn measure_longest_job(&mut self) {
        let (subject, seed) = (self.space.subject, self.task.seed);
        let case = subject.case(Question::NoFault, subject.reach(Question::NoFault), 0);
        let survival = match subject.observe(case.clone(), seed) {
            Some(calm) => {
                let run = RunId { scenario: calm.case.name(), seed };
                // A client that releases late can make a rival's grant look like an overlap.
                let overlap = self.evidence.unfenced.limit.as_ref().map(|it| it.tolerated);
                Survival {
                    up_to: [self.longest_job(&calm), overlap].into_iter().flatten().min(),
                    run,
                }
            }
            None => {
                let case = Case { until_ms: Some(subject.horizon_ms * 2), ..case };
                Survival { up_to: Some(0), run: self.run(case, seed, Until::Healed).id() }
            }
        };
        self.evidence.survival = Some(survival);
    }

    /// Measures how long clients wait if the fault begins at each instant of a short job.
    pub(super) fn measure_waits(&mut self) {
        let subject = self.space.subject;
        let mut aims = Vec::new();
        if self.task.goals != Goals::Promises {
            aims = self.aims_at_short_job();
        }
        let mut typical = Vec::new();
        for aim in self.begin(&aims) {
            if !self.can_afford() {
                break;
            }
            let size = match self.space.question {
                Question::NoFault => aim.case.load.job_ms,
                Question::ServerRestarts => RESTART_MS,
                question => subject.reach(question),
            };
            let Some(stall) = self.wait(aim, size) else { continue };
            typical.extend((aim.onset_ms == aim.calm.granted + 1).then_some(stall));
            // What a fault has held back can renew a lease just before it would have expired.
            let lasts = aim.sized(size, subject).steps.first().map_or(0, Step::duration_ms);
            if let Stall::Millis(wait) = stall
                && (subject.lease_ms / 2..lasts).contains(&wait)
                && !subject.lock.host().is_slow()
            {
                for part in [wait.saturating_sub(subject.exchange_ms * 3), wait / 2] {
                    self.wait(aim, part.max(1));
                }
            }
        }
        for aim in aims.iter().filter(|it| it.onset_ms == it.calm.granted + 1) {
            self.wait_behind_busy_holder(aim);
        }
        typical.sort_unstable();
        self.evidence.typical_stall = typical.get(typical.len() / 2).copied();
        self.try_random_waits();
    }

    fn aims_at_short_job(&self) -> Vec<Aim> {
        let mut ranked = Vec::new();
        for calm in self.calms(true) {
            if self.space.question == Question::NoFault {
                let (case, onset_ms) = (calm.case.clone(), calm.granted + 1);
                ranked.push((
                    0,
                    Aim { case, calm, onset_ms, is_open_ended: false, job_comes_last: false },
                ));
                continue;
            }
            for shape in self.shapes(&calm) {
                let mut aims = vec![self.aim(&calm, &shape, calm.granted + 1)];
                if self.space.question == Question::WriteDelayed {
                    aims[0] = Aim {
                        onset_ms: calm.granted + 1,
                        ..self.aim_at_check(&calm, &shape, calm.work_ends())
                    };
                } else if !shape.action.is_on_clock() {
                    aims.extend(calm.acquire().into_iter().map(|it| self.aim(&calm, &shape, it)));
                }
                ranked.extend(
                    aims.into_iter().map(|aim| Aim { is_open_ended: false, ..aim }).enumerate(),
                );
            }
        }
        // A lock that its holder gives up must expire, and a clock that is set back delays that.
        let abandoned = self.calms(false).into_iter().filter(|it| it.job.lost.is_some());
        let back = Shape::new(Action::Back, &[Group::Servers], &[]);
        for calm in abandoned
            .filter(|_| self.space.question == Question::ClockJumps && self.space.can_inject(&back))
        {
            ranked.push((1, self.aim(&calm, &back, calm.work_ends())));
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        // One rival finds a free lock later than a crowd does.
        let alone = |aim: Aim| Aim {
            case: aim.case.with_load(|it| (it.rivals, it.jitter_ms) = (1, 0)),
            ..aim
        };
        ranked.into_iter().map(|(_, aim)| alone(aim)).collect()
    }

    /// Measures and records the wait under a fault of this size. It watches for longer if the first
    /// run leaves the result open.
    fn wait(&mut self, aim: &Aim, size: u64) -> Option<Stall> {
        let (subject, seed) = (self.space.subject, self.task.seed);
        let mut case = aim.sized(size, subject);
        let lasts = case.steps.first().map_or(0, Step::duration_ms);
        // The fault must outlast what the lock can do about it.
        let is_lasting = lasts == subject.horizon_ms;
        let until = Until::ServedAfter(aim.onset_ms);
        let is_known_endless =
            self.evidence.stall.as_ref().is_some_and(|it| it.result == Stall::Endless);
        let watch_ms = if is_lasting {
            lasts * 3
        } else if is_known_endless {
            subject.horizon_ms * 2
        } else {
            subject.patience_ms
        };
        if is_lasting {
            case.steps[0].size = watch_ms;
        }
        case.until_ms = Some(aim.onset_ms + watch_ms - u64::from(is_lasting));
        let trial = self.run(case, seed, until);
        let stall = match trial.outage(subject.start_ms) {
            _ if trial.is_inconclusive() || trial.onset_ms().is_none() => return None,
            (_, true) if is_lasting || self.space.question == Question::ClockJumps => {
                Stall::UntilHealed
            }
            (_, true) => Stall::Endless,
            (wait, false) => Stall::Millis(wait),
        };
        if self.keep_stall(stall, &trial)
            && !matches!(stall, Stall::Millis(_))
            && !subject.lock.host().is_slow()
        {
            let crowded = self.run(trial.case.with_load(|it| it.rivals = WITNESSES), seed, until);
            self.evidence.starves = !crowded.outage(subject.start_ms).1;
        }
        Some(stall)
    }

    /// A client that gets no replies may go on asking, and take the lock again whenever it expires.
    /// A wait that outlasts all timeouts is then limited only by luck.
    fn wait_behind_busy_holder(&mut self, aim: &Aim) {
        let subject = self.space.subject;
        let is_deaf =
            |it: &Step| it.shape.action == Action::Mute && it.shape.peers == [Group::Holder];
        if !aim.case.steps.first().is_some_and(is_deaf) || subject.lock.host().is_slow() {
            return;
        }
        let lasts = subject.horizon_ms * 6;
        let mut case = aim.sized(lasts, subject).with_load(|it| it.continues = true);
        case.until_ms = Some(aim.onset_ms + lasts - 1);
        for (seed, delay) in
            (self.task.seed..).zip([0, 1, 2].map(|it| it * subject.exchange_ms / 2))
        {
            case.steps[0].moment.after_ms = aim.onset_ms + delay;
            if self.can_afford() {
                let trial = self.run(case.clone(), seed, Until::Healed);
                let wait = trial.outage(subject.start_ms).0;
                let is_unbounded = wait > subject.horizon_ms * 2;
                self.keep_stall(
                    if is_unbounded { Stall::UntilHealed } else { Stall::Millis(wait) },
                    &trial,
                );
            }
        }
    }

    /// Records a wait, and returns true if it is the longest so far.
    pub(super) fn keep_stall(&mut self, result: Stall, trial: &Trial) -> bool {
        let is_longest = self.evidence.stall.as_ref().is_none_or(|it| it.result < result);
        if is_longest {
            self.evidence.stall = Some(Worst { result, run: trial.id() });
            self.evidence.starves = false;
        }
        is_longest
    }
}
