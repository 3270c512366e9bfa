//! The random pass, which tries what the aims leave out: other targets, loads and delays.
//!
//! It can only lower a limit or lengthen a wait. Its runs also test the lock's promises.

use super::Question;
use super::aims::Aim;
use super::evidence::Stall;
use super::generate::pick;
use super::search::{Goals, Search};
use super::service::RESTART_MS;
use super::trial::{Trial, Until};
use locklab_sim::rng::SimRng;

/// The seeds of runs are below this, to keep replay commands short.
const SEEDS: u64 = 100_000;

impl Search<'_> {
    /// Begins a stage of the random pass, and returns its generator and its number of runs.
    fn begin_random(&mut self, stage: &str) -> (SimRng, u64) {
        self.begin(&[]);
        let is_slow = self.space.subject.lock.host().is_slow();
        let runs = match self.task.goals {
            Goals::Promises => self.task.effort * 4,
            _ if is_slow => self.task.effort / super::Task::EFFORT,
            _ => self.task.effort / 2,
        };
        (SimRng::new(self.task.seed, &(self.space.question.name(), stage)), runs)
    }

    pub(super) fn try_random_harms(&mut self, is_fenced: bool) {
        let (mut rng, runs) = self.begin_random(if is_fenced { "fenced" } else { "unfenced" });
        let Some(calm) = self.calms(false).into_iter().next() else { return };
        let is_promised = self.safety(is_fenced).is_some_and(|it| !it.exceeds_promises);
        for _ in 0..if is_promised { runs / 2 } else { runs } {
            if !self.can_afford_random() {
                return;
            }
            let (mut case, seed) = match self.leads.is_empty() || rng.percent(50) {
                true => (self.space.draw(&mut rng, false), rng.between(1, SEEDS)),
                false => (self.space.nudged(pick(&mut rng, &self.leads), &mut rng), self.task.seed),
            };
            case.is_fenced = is_fenced;
            // A harm matters only if it needs less than the known one.
            let known = self.limit(is_fenced).filter(|_| self.task.goals != Goals::Promises);
            if let Some(known) = &known {
                case.steps.truncate(1 + known.companions.len());
            }
            let own = case.steps.first().map_or(case.load.job_ms, |step| step.size);
            let size = match known {
                _ if !self.space.question.has_size() => 0,
                Some(known) if known.companions.len() + 1 == case.steps.len().max(1) => {
                    own.min(known.tolerated).max(1)
                }
                _ => own,
            };
            let aim = Aim {
                case,
                calm: calm.clone(),
                onset_ms: 0,
                is_open_ended: false,
                job_comes_last: false,
            };
            let aim = Aim { onset_ms: aim.case.until_ms.map_or(0, |_| calm.work_ends()), ..aim };
            let aim = self.with_unnoticed_pause(&aim, size, seed);
            let until = if aim.case.until_ms.is_some() { Until::WritesLand } else { Until::End };
            let trial = self.run(aim.sized(size, self.space.subject), seed, until);
            if trial.harm().is_some() && trial.is_affected() && self.task.goals != Goals::Promises {
                let trial = self.simplest(trial);
                self.record(&Aim { case: trial.case.clone(), ..aim }, size, trial);
            }
        }
    }

    /// Returns the simplest variant of a run that does harm.
    fn simplest(&mut self, mut worst: Trial) -> Trial {
        let min_rivals = self.space.subject.min_rivals();
        let mut untried = worst.case.simpler(min_rivals);
        while let Some(simpler) = untried.pop() {
            let trial = self.run(simpler, worst.seed, Until::Healed);
            if trial.is_affected() && trial.harm().is_some() {
                untried = trial.case.simpler(min_rivals);
                worst = trial;
            }
        }
        worst
    }

    /// Runs short jobs to the end, so that `progress` is checked too.
    pub(super) fn try_random_waits(&mut self) {
        let (mut rng, runs) = self.begin_random("waits");
        for _ in 0..runs {
            if !self.can_afford_random() {
                return;
            }
            let mut case = self.space.draw(&mut rng, true);
            case.is_fenced = self.evidence.fenced.is_some() && rng.percent(50);
            if self.space.question == Question::ServerRestarts {
                case.steps[0].size = case.steps[0].size.min(RESTART_MS);
            }
            let trial = self.run(case, rng.between(1, SEEDS), Until::End);
            // A wait that other faults prolong is not this row's.
            if trial.case.steps.len() <= 1 && trial.is_affected() && !trial.is_inconclusive() {
                self.keep_stall(Stall::Millis(trial.outage(self.space.subject.start_ms).0), &trial);
            }
        }
    }
}
