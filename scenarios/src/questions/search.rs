//! The search for the worst results of one lock in one row.
//!
//! It runs the [starting points](super::starting_points), and then takes turns between three
//! objectives. Each keeps the cases that came closest, and most new cases are variations of those.
//! An objective is dropped once nothing worse is possible. Every run counts for all objectives.
//!
//! A search is sequential, and depends only on its lock, row, seed and budget.

use super::case::Case;
use super::evidence::{BrokenPromise, Evidence, Harm, SafetyEvidence, Stall, Worst};
use super::generate::pick;
use super::pool::{Candidate, Pool};
use super::setup::SCALE_MS;
use super::space::Space;
use super::subject::Subject;
use super::trial::Trial;
use super::{Objective, Question, STALL_MS, starting_points};
use locklab_sim::rng::SimRng;

/// The seeds of runs are below this, to keep replay commands short.
const SEEDS: u64 = 100_000;

/// The number of runs of a search that are continued until all the lock's timeouts have passed.
const LONG_RUNS: u32 = 6;

/// The number of runs after which the search stops if the fault has never taken effect.
const UNAFFECTED_RUNS: u64 = 80;

/// The average number of events that a run may simulate. With the default lease, a run of Raft
/// has less than half as many.
const EVENTS_PER_RUN: u64 = 12_000;

struct Search<'a> {
    space: Space<'a>,
    rng: SimRng,
    evidence: Evidence,
    /// The candidates of each objective.
    pools: [Pool; 3],
    long_runs: u32,
    /// The number of events that it has simulated.
    events: u64,
    max_events: u64,
}

impl Subject<'_> {
    /// Returns the number of runs that a row gets for each seed of a comparison.
    pub fn runs_per_seed(&self, question: Question) -> u64 {
        match question {
            _ if self.lock.host().is_slow() => 2,
            Question::NoFault => 6,
            Question::ServerLosesDisk | Question::ServersPartitioned => 25,
            Question::HolderPauses | Question::WriteDelayed => 10,
            Question::ClockJumps | Question::ClocksDrift => 10,
            _ => 15,
        }
    }

    /// Returns the evidence of a row before any run.
    pub fn untested(&self, question: Question) -> Evidence {
        Search::new(Space::new(question, self), 0).evidence
    }

    /// Searches a row with about this many runs. `go_on` is called before each case, and stops the
    /// search by returning false.
    pub fn search(
        &self,
        question: Question,
        seed: u64,
        runs: u64,
        go_on: &dyn Fn() -> bool,
    ) -> Evidence {
        let mut search = Search::new(Space::new(question, self), seed);
        if search.space.is_empty() {
            return search.evidence;
        }
        if self.lock.host().sees_servers() {
            search.max_events = runs.saturating_mul(EVENTS_PER_RUN);
        }
        let points = starting_points::of(&search.space);
        let mut untried = points.iter().cloned();
        while search.evidence.runs < runs && !search.is_futile() && go_on() {
            let Some((case, seed)) = untried.next().or_else(|| search.next_case(&points)) else {
                break;
            };
            if search.events >= search.max_events {
                search.evidence.shortened = true;
                break;
            }
            search.evaluate(case, seed);
        }
        if !self.lock.host().is_slow() && !search.evidence.shortened && go_on() {
            search.shrink();
        }
        search.evidence
    }
}

impl<'a> Search<'a> {
    fn new(space: Space<'a>, seed: u64) -> Self {
        let lock = &space.subject.lock;
        let evidence = Evidence {
            protocol: lock.name().to_owned(),
            row: space.question,
            injectable: space.is_complete(),
            runs: 0,
            shortened: false,
            inconclusive_runs: 0,
            affected_runs: 0,
            unaffected: None,
            unfenced: SafetyEvidence::default(),
            fenced: lock.semantics().fenced.then(SafetyEvidence::default),
            stall: None,
            broken_promises: Vec::new(),
        };
        let rng = SimRng::new(seed, &space.question.name());
        Self {
            space,
            rng,
            evidence,
            pools: Default::default(),
            long_runs: 0,
            events: 0,
            max_events: u64::MAX,
        }
    }

    fn is_futile(&self) -> bool {
        self.evidence.affected_runs == 0 && self.evidence.runs >= UNAFFECTED_RUNS
    }

    fn safety(&mut self, with_fencing: bool) -> Option<&mut SafetyEvidence> {
        if with_fencing { self.evidence.fenced.as_mut() } else { Some(&mut self.evidence.unfenced) }
    }

    fn worst_stall(&self) -> Option<Stall> {
        self.evidence.stall.as_ref().map(|stall| stall.result)
    }

    /// Returns true if a worse result is still possible.
    fn is_open(&self, objective: Objective) -> bool {
        let can_worsen =
            |it: &SafetyEvidence| it.harm.as_ref().is_none_or(|it| it.result < Harm::LostUpdate);
        match objective {
            Objective::Unfenced => can_worsen(&self.evidence.unfenced),
            Objective::Fenced => self.evidence.fenced.as_ref().is_some_and(can_worsen),
            Objective::Stall => self.worst_stall() != Some(Stall::Endless),
        }
    }

    /// Returns the next case and its seed; `None` if all objectives are reached.
    fn next_case(&mut self, points: &[(Case, u64)]) -> Option<(Case, u64)> {
        let mut open = vec![Objective::Unfenced, Objective::Fenced, Objective::Stall];
        open.retain(|objective| self.is_open(*objective));
        let rng = &mut self.rng;
        let objective = *(!open.is_empty()).then(|| pick(rng, &open))?;
        let pool = &self.pools[objective as usize];
        let new_seed = rng.between(1, SEEDS);
        let (mut case, seed) = if let Some(parent) = pool.pick(rng).filter(|_| rng.percent(50)) {
            let seed = if rng.percent(65) { parent.seed } else { new_seed };
            (self.space.vary(rng, &parent.case), seed)
        } else if !points.is_empty() && rng.percent(30) {
            let (point, _) = pick(rng, points);
            (if rng.percent(30) { point.clone() } else { self.space.vary(rng, point) }, new_seed)
        } else {
            // A long job measures no stall, but can show that the lock is never granted again.
            let is_short = rng.percent(if objective == Objective::Stall { 85 } else { 15 });
            (self.space.draw(rng, is_short), new_seed)
        };
        case.is_fenced = match objective {
            Objective::Stall => {
                open.contains(&Objective::Fenced)
                    && (!open.contains(&Objective::Unfenced) || rng.percent(50))
            }
            _ => objective == Objective::Fenced,
        };
        Some((case, seed))
    }

    /// Runs a case, and records everything that it shows.
    fn evaluate(&mut self, case: Case, seed: u64) {
        let trial = self.run(case, seed);
        if !trial.is_affected() {
            if self.evidence.unaffected.is_none() && trial.could_show_harm() {
                self.evidence.unaffected = Some(trial.id());
            }
            return;
        }
        self.evidence.affected_runs += 1;
        // If the run shows a new worst result for the other fencing mode, repeat it in that mode,
        // where the result may be even worse.
        let is_fenced = !trial.case.is_fenced;
        let known = self.safety(is_fenced).map(|it| it.harm.as_ref().map(|it| it.result));
        if known.is_some_and(|known| trial.harm(is_fenced) > known) {
            let twin = self.run(Case { is_fenced, ..trial.case.clone() }, seed);
            self.record_harms(&twin);
        }
        self.record_harms(&trial);
        self.exploit_overlap(&trial);
        self.exploit_handover(&trial);
        if !trial.is_inconclusive() {
            self.count(&trial);
            self.record_stall(trial);
        }
    }

    /// Two holders lose an update only if the job has the right length, which is rarely drawn.
    fn exploit_overlap(&mut self, trial: &Trial) {
        for (objective, is_fenced) in [(Objective::Unfenced, false), (Objective::Fenced, true)] {
            if self.is_open(objective)
                && trial.harm(is_fenced).is_some()
                && let Some(case) = trial.with_write_in_overlap()
            {
                let aimed = self.run(self.space.confine(Case { is_fenced, ..case }), trial.seed);
                self.record_harms(&aimed);
            }
        }
    }

    /// A holder that frees the lock when it gives up can still have a write in flight.
    fn exploit_handover(&mut self, trial: &Trial) {
        if !self.is_open(Objective::Unfenced) {
            return;
        }
        let margin_ms = self.rng.between(1, 3);
        let Some(aimed) = trial.with_write_in_handover(margin_ms) else { return };
        if trial.case.has_slow_writes {
            let aimed =
                self.run(self.space.confine(Case { is_fenced: false, ..aimed }), trial.seed);
            self.record_harms(&aimed);
        } else if self.space.subject.can_slow_writes {
            let slow = self.run(Case { has_slow_writes: true, ..trial.case.clone() }, trial.seed);
            self.record_harms(&slow);
            self.exploit_handover(&slow);
        }
    }

    /// Makes a run, and checks it against the promises.
    fn run(&mut self, case: Case, seed: u64) -> Trial {
        let trial = Trial::run(self.space.subject, case, seed);
        self.evidence.runs += 1;
        self.events += trial.steps();
        self.evidence.inconclusive_runs += u64::from(trial.is_inconclusive());
        for guarantee in trial.broken_promises(self.space.subject) {
            self.evidence.add_broken_promise(BrokenPromise { guarantee, run: trial.id() });
        }
        trial
    }

    fn record_harms(&mut self, trial: &Trial) {
        for (objective, with_fencing) in [(Objective::Unfenced, false), (Objective::Fenced, true)] {
            let Some(safety) = self.safety(with_fencing) else { continue };
            let harm = trial.harm(with_fencing);
            Worst::keep(&mut safety.harm, harm.map(|result| Worst { result, run: trial.id() }));
            let severity = harm.map_or(0, |harm| 10 * (1 + harm as u64));
            self.remember(objective, trial, severity + trial.early_signs());
        }
    }

    /// Counts a run as evidence of safety.
    fn count(&mut self, trial: &Trial) {
        let subject = self.space.subject;
        let Some(safety) = self.safety(trial.case.is_fenced) else { return };
        safety.exceeds_promises = safety.exceeds_promises || !trial.is_covered_by_promises(subject);
        if trial.could_show_harm() {
            safety.exercised_runs += 1;
            if safety.example.is_none() && trial.is_good_example() {
                safety.example = Some(trial.id());
            }
        }
    }

    fn record_stall(&mut self, trial: Trial) {
        if !trial.case.load.has_short_rivals() || !self.is_open(Objective::Stall) {
            return;
        }
        let trial = self.await_clients(trial);
        let Some(mut stall) = self.stall(&trial, None) else { return };
        // Subtracting the control run can only shorten the stall, so only a new maximum needs one.
        if Some(stall) > self.worst_stall() {
            let Some(result) = self.controlled_stall(&trial) else { return };
            Worst::keep(&mut self.evidence.stall, Some(Worst { result, run: trial.id() }));
            stall = result;
        }
        if let Stall::Millis(score) = stall {
            self.remember(Objective::Stall, &trial, score);
        }
    }

    /// Repeats a run for longer while a client is still waiting at its end. Under a long lease
    /// that is costly, so it stops when half of the events are used up.
    fn await_clients(&mut self, mut trial: Trial) -> Trial {
        let subject = self.space.subject;
        let lease = subject.lease_ms.max(SCALE_MS);
        let can_afford = self.events < self.max_events / 2;
        for watch_ms in
            [SCALE_MS * 3 / 2, lease + SCALE_MS / 2, lease * 2 + SCALE_MS * 3, subject.patience_ms]
        {
            let is_long = watch_ms == subject.patience_ms;
            if trial.case.watch_ms >= watch_ms
                || trial.waits(trial.onset()).pending_ms < STALL_MS
                || is_long && self.long_runs >= LONG_RUNS
            {
                continue;
            }
            if !can_afford && watch_ms > SCALE_MS * 5 {
                self.evidence.shortened = true;
                break;
            }
            self.long_runs += u32::from(is_long);
            trial = self.run(Case { watch_ms, ..trial.case }, trial.seed);
            self.record_harms(&trial);
        }
        trial
    }

    fn controlled_stall(&mut self, trial: &Trial) -> Option<Stall> {
        if trial.case.steps.is_empty() {
            return self.stall(trial, Some(trial));
        }
        self.evidence.runs += 1;
        let control = trial.control(self.space.subject);
        self.events += control.steps();
        self.stall(trial, Some(&control))
    }

    /// Returns the stall of a run; `None` if its waits may be due to contention.
    fn stall(&self, trial: &Trial, control: Option<&Trial>) -> Option<Stall> {
        let waits = trial.waits(trial.onset());
        let usual = control.map_or(0, |control| control.waits(trial.onset()).longest_ms);
        let Subject { patience_ms, exchange_ms, .. } = *self.space.subject;
        if waits.pending_ms >= patience_ms * 3 / 4 && trial.case.watch_ms >= patience_ms / 2 {
            // A client that waits long even without the fault, while others are still granted the
            // lock, is starved rather than stalled.
            let waits_anyway = usual > trial.case.load.job_ms + patience_ms / 10;
            let starves = waits_anyway && trial.still_grants(patience_ms / 2);
            return (!starves).then_some(Stall::Endless);
        }
        trial
            .case
            .load
            .measures_stall(exchange_ms)
            .then(|| Stall::Millis(waits.longest_ms.saturating_sub(usual)))
    }

    /// Adds a run to the pool of an objective.
    fn remember(&mut self, objective: Objective, trial: &Trial, score: u64) {
        if score == 0 {
            return;
        }
        let watch_ms = trial.case.watch_ms.min(SCALE_MS * 3 / 2);
        let case = Case { watch_ms, ..trial.case.clone() };
        self.pools[objective as usize].add(Candidate { case, seed: trial.seed, score });
    }

    /// Simplifies the runs behind the worst results.
    fn shrink(&mut self) {
        for with_fencing in [false, true] {
            let Some(worst) = self.safety(with_fencing).and_then(|it| it.harm.take()) else {
                continue;
            };
            let shrunk = self.simplest(worst, |_, trial| trial.harm(with_fencing));
            self.safety(with_fencing).expect("it had a harm").harm = Some(shrunk);
        }
        if let Some(worst) = self.evidence.stall.take() {
            self.evidence.stall = Some(self.simplest(worst, Self::controlled_stall));
        }
    }

    /// Returns the simplest variant of a run whose result is at least as bad.
    fn simplest<T: Ord>(
        &mut self,
        mut worst: Worst<T>,
        judge: impl Fn(&mut Self, &Trial) -> Option<T>,
    ) -> Worst<T> {
        let min_rivals = self.space.subject.min_rivals();
        let case = Case::named(&worst.run.scenario);
        let mut untried = case.map(|case| case.simpler(min_rivals)).unwrap_or_default();
        while let Some(simpler) = untried.pop() {
            let trial = self.run(simpler, worst.run.seed);
            let result = trial.is_affected().then(|| judge(self, &trial)).flatten();
            if let Some(result) = result.filter(|result| *result >= worst.result) {
                worst = Worst { result, run: trial.id() };
                untried = trial.case.simpler(min_rivals);
            }
        }
        worst
    }
}
