//! Finds the fewest and smallest faults that lose data.
//!
//! The row's own fault is tried first, and then with one more fault and with two. An aim matters only
//! if it does harm below the best size so far, so most aims take one or two runs.

use super::Question;
use super::aims::{Aim, cut_off_holder};
use super::case::Case;
use super::evidence::{Companion, Harm, Limit, Worst};
use super::search::{Goals, Search};
use super::setup::millis;
use super::step::{Action, Group, Step};
use super::subject::Subject;
use super::trial::{Job, Trial, Until, at_ms};
use locklab_contract::contract::{Guarantee, Promise, Trigger};
use locklab_sim::tcp;

/// A harm that needs a window shorter than this is a race.
const RACE_MS: u64 = 100;

/// The number of aims that test a promise of safety with fencing. The runs without it test the tokens.
const PROMISED_AIMS: usize = 4;

/// The number of rivals that may each get one more token.
const MAX_RIVALS: u64 = 4;

/// A size that stands for every size of a fault.
const ANY_MS: u64 = 30 * 86_400_000;

impl Subject<'_> {
    /// Returns the promise of a guarantee that covers every fault of a row, if the lock makes one.
    pub fn promise_for(
        &self,
        question: Question,
        guarantee: Guarantee,
        is_fenced: bool,
    ) -> Option<Promise> {
        let search = Search::unstarted(self, question);
        search.promise(&search.aims(), guarantee, is_fenced).cloned()
    }
}

impl<'a> Search<'a> {
    fn promise(&self, aims: &[Aim], guarantee: Guarantee, is_fenced: bool) -> Option<&'a Promise> {
        let subject = self.space.subject;
        let size = match self.space.question {
            Question::NoFault => subject.stated_or_any_job_ms(),
            Question::ClocksDrift => subject.reach(Question::ClocksDrift),
            _ => ANY_MS,
        };
        let mut scenarios = aims
            .iter()
            .map(|it| Case { is_fenced, ..it.sized(size, subject) }.unnamed(subject.setup));
        let first = subject.promise(guarantee, &scenarios.next()?)?;
        scenarios.all(|it| subject.promises(guarantee, &it)).then_some(first)
    }

    /// Measures the limits without fencing and with it.
    pub(super) fn find_harms(&mut self) {
        let aims = self.aims();
        let mut accompanied = None;
        for is_fenced in [false, true] {
            let is_promised = self.promise(&aims, Guarantee::NoLostUpdate, is_fenced).is_some();
            // A real library gets too few runs to confirm what its adapter declares.
            let is_confirmed = is_promised && !self.space.subject.lock.host().is_slow();
            let Some(safety) = self.safety(is_fenced) else { continue };
            safety.exceeds_promises = !is_confirmed;
            let most = if is_promised && is_fenced { PROMISED_AIMS } else { aims.len() };
            self.try_aims(&aims[..most.min(aims.len())], is_fenced);
            for faults in 0..2 {
                if !is_promised
                    && self.limit(is_fenced).is_none()
                    && self.evidence.affected_runs > 0
                {
                    let levels = accompanied.get_or_insert_with(|| self.accompanied(&aims));
                    self.try_aims(&levels[faults], is_fenced);
                }
            }
            self.try_random_harms(is_fenced);
        }
    }

    /// Returns the faults that are known to lose data.
    pub(super) fn limit(&mut self, is_fenced: bool) -> Option<Limit> {
        let safety = self.safety(is_fenced)?;
        safety
            .limit
            .clone()
            .filter(|_| safety.harm.as_ref().is_some_and(|it| it.result.loses_data()))
    }

    fn try_aims(&mut self, aims: &[Aim], is_fenced: bool) {
        let subject = self.space.subject;
        let reach = subject.reach(self.space.question);
        for aim in self.begin(aims) {
            let known =
                self.limit(is_fenced).zip(self.safety(is_fenced).and_then(|it| it.harm.clone()));
            let sizes = match known {
                Some((limit, harm)) if limit.tolerated == 0 && harm.result == Harm::LostUpdate => {
                    return;
                }
                Some((limit, _)) => vec![(limit.tolerated - limit.tolerated / 50).max(1)],
                None => self.sizes(aim, reach),
            };
            if !self.can_afford() {
                return;
            }
            let aim = &Aim { case: Case { is_fenced, ..aim.case.clone() }, ..aim.clone() };
            self.try_sizes(aim, sizes);
        }
    }

    /// Tries sizes in order, until one does harm or the holder does not notice one.
    fn try_sizes(&mut self, aim: &Aim, mut sizes: Vec<u64>) {
        let subject = self.space.subject;
        let is_outage =
            aim.case.steps.first().is_some_and(|it| {
                it.shape.nodes == [Group::Servers] && !it.shape.action.is_on_clock()
            });
        let mut may_end_early = is_outage && sizes.len() > 1;
        sizes.reverse();
        while let Some(size) = sizes.pop() {
            let (trial, job) = self.attempt(aim, size, aim.calm.seed, false);
            if trial.harm().is_some() {
                return self.record(aim, size, trial);
            }
            // The servers can return after the lease has ended, but before the holder gives up.
            if let Some(lost) = job.lost.filter(|_| may_end_early) {
                sizes.push(lost.saturating_sub(aim.onset_ms + subject.lease_ms / 8).max(1));
                may_end_early = false;
            }
            // A client that notices no outage can still sleep through the end of a longer one.
            if size > 1 && !is_outage && !job.is_lost() && !aim.delays(&job, subject) {
                return;
            }
        }
    }

    /// A longer fault is not always worse: a client may give up instead of accepting a late grant, and
    /// a job may end during an outage. Shorter ones are tried if the holder notices the longest.
    fn sizes(&self, aim: &Aim, reach: u64) -> Vec<u64> {
        let action = aim.case.steps.first().map(|step| step.shape.action);
        let is_early = aim.onset_ms <= aim.calm.granted;
        match action {
            _ if !self.space.question.has_size() => vec![reach],
            // A queue needs only an outage that outlasts its sessions.
            Some(Action::Reboot) if aim.case.load.rival_job_ms > 1 => vec![reach / 3],
            Some(Action::Reboot | Action::Restart) => vec![1, reach / 3, reach / 6, reach],
            Some(Action::Cut | Action::Mute | Action::Pause) if is_early => {
                vec![reach, reach / 2, reach / 4]
            }
            _ => vec![reach],
        }
    }

    /// Runs an aim, and then ends the job and lets a rival arrive where that run shows. Returns the
    /// run with the worst harm, and the job of the first run.
    ///
    /// A rival that waits throughout comes up to one poll too late. That matters if `is_exact`, and
    /// if the job is short.
    fn attempt(&mut self, aim: &Aim, size: u64, seed: u64, is_exact: bool) -> (Trial, Job) {
        let subject = self.space.subject;
        let aim = &self.with_unnoticed_pause(aim, size, seed);
        let is_busy = aim.case.load.rival_job_ms > 1;
        let until = if is_busy { Until::Healed } else { Until::WritesLand };
        let mut trial = self.run(aim.sized(size, subject), seed, until);
        let job = trial.job();
        let is_delayed = aim.delays(&job, subject);
        if trial.has_early_signs() || is_delayed || job.is_lost() {
            self.leads.push(trial.case.clone());
        }
        if aim.case.until_ms.is_none() || trial.harm() == Some(Harm::LostUpdate) || is_busy {
            return (trial, job);
        }
        // The last write that the holder allows itself is the one most likely to be overtaken.
        if let Some((read, lost)) = job.read.zip(job.lost) {
            let rate = trial.case.holder_rate(subject.setup);
            let job_ms = aim.calm.job_until(read, lost.saturating_sub(2), rate);
            let shorter = self.run(trial.case.with_load(|it| it.job_ms = job_ms), seed, until);
            trial = if shorter.harm() >= trial.harm() { shorter } else { trial };
        }
        for end_ms in held_writes(&trial, aim) {
            let rate = trial.case.holder_rate(subject.setup);
            let job_ms = aim.calm.job_until(job.read.unwrap_or(aim.calm.granted), end_ms, rate);
            if trial.harm() != Some(Harm::LostUpdate) && job_ms <= subject.max_job_ms {
                let held = self.run(trial.case.with_load(|it| it.job_ms = job_ms), seed, until);
                trial = if held.harm() > trial.harm() { held } else { trial };
            }
        }
        // A rival whose token is too old loses no update, but one of the next may get the holder's.
        let is_overlapped = trial.job().succeeded.is_some_and(|it| Some(it) < trial.job().ended);
        for rivals in (2..=MAX_RIVALS).filter(|_| aim.case.is_fenced && is_overlapped) {
            if trial.harm().is_none_or(|harm| harm == Harm::LostUpdate) {
                break;
            }
            let more = self.run(trial.case.with_load(|it| it.rivals = rivals), seed, Until::Healed);
            trial = if more.harm() > trial.harm() { more } else { trial };
        }
        if !trial.harm().is_some_and(Harm::loses_data)
            && (is_exact || is_delayed || subject.has_short_jobs())
            && let Some(landed) = last_write(&trial)
        {
            let arrival = landed.saturating_sub(aim.calm.lead_ms() + 2).max(aim.calm.granted + 1);
            let late = self.run(trial.case.with_load(|it| it.late_ms = Some(arrival)), seed, until);
            trial = if late.harm() >= trial.harm() { late } else { trial };
        }
        (trial, job)
    }

    /// Ends the pause that accompanies a drift while the holder still trusts its lease. A run with a
    /// partition in its place, and with a job that goes on, shows when the holder gives up.
    pub(super) fn with_unnoticed_pause(&self, aim: &Aim, size: u64, seed: u64) -> Aim {
        let (subject, mut aim) = (self.space.subject, aim.clone());
        if self.space.question == Question::ClocksDrift
            && let Some(index) =
                aim.case.steps.iter().position(|it| it.shape.action == Action::Pause)
        {
            let long = subject.horizon_ms * 2;
            let mut probe = aim.sized(size, subject).with_load(|it| it.job_ms = long);
            let pause = &mut aim.case.steps[index];
            probe.steps[index] = Step { shape: cut_off_holder(), size: long, ..*pause };
            let job = Trial::run(subject, probe, seed, Until::WritesLand).job();
            let trusted = job.lost.zip(job.granted).map_or(0, |(lost, granted)| lost - granted);
            pause.size = pause.size.min(trusted.saturating_sub(pause.moment.after_ms + 2)).max(1);
        }
        aim
    }

    /// Finds the smallest size at which an aim does harm, and records it unless other faults are to blame.
    pub(super) fn record(&mut self, aim: &Aim, size: u64, trial: Trial) {
        let (seed, is_fenced) = (trial.seed, trial.case.is_fenced);
        let is_known = self.safety(is_fenced).is_some_and(|it| it.harm.is_some());
        if is_known && trial.harm().is_some_and(|it| !it.loses_data()) || !self.is_to_blame(&trial)
        {
            return;
        }
        let loses_data = trial.harm().is_some_and(Harm::loses_data);
        let is_sized = self.space.question.has_size() && self.task.goals != Goals::Promises;
        let (held, breaks_at, trial) = match is_sized {
            false => (0, size, trial),
            true => self.bisect((size, trial), |search, size| {
                Some(search.attempt(aim, size, seed, true).0)
                    .filter(|it| it.harm().is_some_and(|it| it.loses_data() || !loses_data))
            }),
        };
        // Two holders lose an update only if the overlap has room for a read.
        let ample = breaks_at + self.space.subject.exchange_ms;
        let is_narrow = is_sized
            && trial.harm() == Some(Harm::TwoHolders)
            && self.space.question != Question::ClocksDrift;
        let (breaks_at, trial) = match is_narrow.then(|| self.attempt(aim, ample, seed, true).0) {
            Some(wider) if wider.harm() > trial.harm() => (ample, wider),
            _ => (breaks_at, trial),
        };
        let companion = |step: &Step| match step.shape.action {
            Action::Pause => Some(Companion::Pause),
            action => action.is_partition().then_some(Companion::Partition),
        };
        let limit = Limit {
            tolerated: self.tolerated(aim, held, is_fenced),
            breaks_at,
            companions: trial.case.steps.iter().skip(1).filter_map(companion).collect(),
            is_race: self.is_race(aim, breaks_at, &trial),
            faults: trial.case.describe(),
        };
        let harm = trial.harm().map(|result| Worst { result, run: trial.id() });
        self.leads.push(trial.case);
        self.safety(is_fenced)
            .expect("a run is fenced only if the lock has tokens")
            .keep(harm, Some(limit));
    }

    /// Returns false if the run does harm without the row's own fault.
    fn is_to_blame(&mut self, trial: &Trial) -> bool {
        let own = trial.case.steps.iter().skip(1).filter(|it| !it.shape.action.is_on_clock());
        let steps = Vec::from_iter(own.cloned());
        let has_others = !steps.is_empty() || self.space.subject.first_overlap_ms().is_some();
        trial.case.steps.is_empty()
            || !has_others
            || Trial::run(
                self.space.subject,
                Case { steps, ..trial.case.clone() },
                trial.seed,
                Until::Healed,
            )
            .harm()
            .is_none()
    }

    /// Returns the size that is tolerated at every timing. Waiters that poll at random can come closer
    /// to the end of a lease than those of any run, so a pause is limited by the lease itself too.
    fn tolerated(&self, aim: &Aim, held: u64, is_fenced: bool) -> u64 {
        let subject = self.space.subject;
        if !matches!(self.space.question, Question::HolderPauses | Question::WriteDelayed)
            || is_fenced
        {
            return self.less_margin(held);
        }
        let setting = |key| subject.timeout_ms(key).unwrap_or(0);
        let rate = 2.0 - aim.calm.case.holder_rate(subject.setup);
        let left = [aim.calm.lease_left_ms, subject.fast_lease_left_ms]
            .into_iter()
            .flatten()
            .min()
            .map(|left| ((left + setting("lock_delay")) as f64 / rate) as u64);
        self.less_margin(held.min(left.unwrap_or(held))).saturating_sub(setting("reconnect_delay"))
    }

    /// Returns true if a fault well beyond the limit is harmless when the job or the faults move.
    fn is_race(&mut self, aim: &Aim, breaks_at: u64, trial: &Trial) -> bool {
        let subject = self.space.subject;
        if subject.lock.host().is_slow()
            || self.task.goals == Goals::Promises
            || aim.case.steps.is_empty()
        {
            return false;
        }
        let ample = (breaks_at * 3 / 2 + RACE_MS * 3).min(subject.reach(self.space.question));
        let larger =
            self.space.question.has_size().then(|| self.attempt(aim, ample, trial.seed, false).0);
        let case = match &larger {
            Some(larger) if larger.harm().is_none() => return false,
            larger => &larger.as_ref().unwrap_or(trial).case,
        };
        let moves: [fn(&mut Case, i64); 2] = [
            |case, by| case.load.job_ms = case.load.job_ms.saturating_add_signed(by).max(1),
            |case, by| {
                for step in case
                    .steps
                    .iter_mut()
                    .filter(|it| it.moment.event.is_none() && it.moment.after_ms > 0)
                {
                    step.moment.after_ms = step.moment.after_ms.saturating_add_signed(by);
                }
            },
        ];
        moves.into_iter().any(|change| {
            [-1, 1].into_iter().all(|sign| {
                let mut moved = case.clone();
                change(&mut moved, sign * RACE_MS as i64);
                moved != *case && self.run(moved, trial.seed, Until::Healed).harm().is_none()
            })
        })
    }
}

/// Returns the time at which the holder's write reached the storage, if no rival had the lock by then.
fn last_write(trial: &Trial) -> Option<u64> {
    let checked = trial.job().checked?;
    let writes = trial.events().iter().filter(|it| it.trigger == Trigger::Written);
    writes.map(|it| at_ms(it.at)).find(|at| *at >= checked)
}

/// Returns the ends of the job at which its write is retransmitted just before a partition from the
/// storage ends. The next retransmission then comes latest.
fn held_writes(trial: &Trial, aim: &Aim) -> Vec<u64> {
    let is_held = |it: &&Step| it.shape.action.is_partition() && it.shape.involves(Group::Storage);
    let Some(cut) = trial.case.steps.first().filter(is_held).filter(|_| aim.is_open_ended) else {
        return Vec::new();
    };
    let retransmissions = (0..).scan(0, |time, nth| {
        *time += millis(tcp::backoff(true, nth));
        Some(*time)
    });
    let last = retransmissions.take_while(|time| *time + 3 < cut.size).last();
    let is_in_job = aim.onset_ms > aim.calm.granted;
    Vec::from_iter(last.filter(|_| is_in_job).map(|time| aim.onset_ms + cut.size - time - 3))
}
