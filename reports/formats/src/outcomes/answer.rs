//! The four results of one lock for one kind of fault, with the evidence that each needs.

use super::{Searches, stored};
use crate::report::Report;
use locklab_limits::advice::{Column, Counterexample, KnownLimit};
use locklab_scenarios::questions::{
    Evidence, Harm, Limit, Question, RunId, SafetyEvidence, Stall, Survival, Worst,
};

/// What happens to the protected data.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Safety {
    /// This harm occurs. The reports of earlier releases do not say how much of the fault it needs.
    Unsafe(Harm, Example, Option<Limit>),
    /// The lock promises safety under the row's faults, and runs such as this exercised it.
    Safe(RunId),
    /// No run had a violation, but the promise or the runs are lacking.
    NoneFound(Option<RunId>),
    /// The lock never read a faulty clock, although its host would have seen that.
    NotAffected(RunId),
    /// No run had a violation, but the stated job never finishes, as in this run.
    NoWork(RunId),
    /// Fencing is impossible.
    NoTokens,
    /// The fault does not apply, the host cannot inject it, or no run was conclusive.
    NotTested,
}

/// What shows a result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Example {
    /// A run of the simulation.
    Run(RunId),
    /// A violation of the real product.
    Known(Counterexample),
}

/// The results of one lock for one question.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The kind of fault.
    pub question: Question,
    /// The result if the storage ignores tokens.
    pub unfenced: Safety,
    /// The result if the storage checks them on reads and writes.
    pub fenced: Safety,
    /// How much of the fault a working holder survives, if it was measured.
    pub survival: Option<Survival>,
    /// The longest wait, if it was measured.
    pub stall: Option<Worst<Stall>>,
    /// The median wait.
    pub typical_stall: Option<Stall>,
    /// True if other clients are served during the longest wait.
    pub starves: bool,
    /// The largest size that was tried.
    pub reach: Option<u64>,
}

impl Answer {
    /// Answers a question from everything that a report knows about this lock.
    pub fn of(report: &Report, lock: &str, row: Question) -> Self {
        let searched = report.searches.as_ref().and_then(|it| Self::searched(it, lock, row));
        match searched {
            Some(answer) if answer.reach.is_some() => answer,
            earlier => stored::answer(report, lock, row, earlier),
        }
    }

    /// Answers a question from the searches alone; `None` if they lack its row.
    pub fn searched(searches: &Searches, lock: &str, row: Question) -> Option<Self> {
        let evidence = searches.evidence(lock, row)?;
        let safety = |safety| Safety::of(evidence, safety);
        let mut answer = Self {
            question: row,
            unfenced: safety(&evidence.unfenced),
            fenced: evidence.fenced.as_ref().map_or(Safety::NoTokens, safety),
            survival: evidence.survival.clone(),
            stall: evidence.stall.clone(),
            typical_stall: evidence.typical_stall,
            starves: evidence.starves,
            reach: evidence.reach,
        };
        if let Some(column) = searches.columns.get(lock) {
            let calm = searches.evidence(lock, Question::NoFault);
            if let Some(calm) =
                calm.filter(|_| row != Question::NoFault && column.shortened_job_ms.is_none())
            {
                answer.add_harms_without_fault(calm);
            }
            answer.add_column(column);
        }
        Some(answer)
    }

    /// A harm that needs no fault occurs with any.
    fn add_harms_without_fault(&mut self, calm: &Evidence) {
        let all =
            [(&mut self.unfenced, Some(&calm.unfenced)), (&mut self.fenced, calm.fenced.as_ref())];
        for (own, calm) in all {
            if let Some(SafetyEvidence { harm: Some(harm), limit, .. }) = calm.cloned() {
                let limit = limit.map(|limit| Limit { tolerated: 0, breaks_at: 0, ..limit });
                *own = Safety::Unsafe(harm.result, Example::Run(harm.run), limit);
            }
        }
    }

    fn add_column(&mut self, column: &Column) {
        for KnownLimit { tolerated_ms, run, .. } in
            column.known.iter().filter(|it| it.row == self.question)
        {
            let is_lower =
                |own: &Limit| *tolerated_ms < own.tolerated || !own.companions.is_empty();
            if self.unfenced.limit().is_none_or(is_lower) {
                let (tolerated, faults) = (*tolerated_ms, run.description.clone());
                let limit = Limit {
                    tolerated,
                    breaks_at: tolerated,
                    companions: Vec::new(),
                    is_race: false,
                    faults,
                };
                self.unfenced =
                    Safety::Unsafe(Harm::TwoHolders, Example::Known(run.clone()), Some(limit));
            }
        }
        // A real library can take longer than its profile.
        if let (Question::HolderCrashes, Some(stall), Some(takeover)) =
            (self.question, &mut self.stall, column.takeover.millis())
        {
            stall.result = stall.result.max(Stall::Millis(takeover));
        }
        // The favourable results rest on jobs that are shorter than the user's.
        let Some(job) = column.job.as_ref().filter(|it| it.outcome.is_futile()) else { return };
        self.survival.take_if(|_| self.question != Question::NoFault);
        for safety in [&mut self.unfenced, &mut self.fenced] {
            if matches!(safety, Safety::Safe(_) | Safety::NoneFound(_) | Safety::NotAffected(_)) {
                *safety = Safety::NoWork(job.run.clone());
            }
        }
    }
}

impl Safety {
    fn of(evidence: &Evidence, safety: &SafetyEvidence) -> Self {
        if let Some(Worst { result, run }) = safety.harm.clone() {
            return Self::Unsafe(result, Example::Run(run), safety.limit.clone());
        }
        if !evidence.injectable || evidence.inconclusive_runs >= evidence.runs {
            return Self::NotTested;
        }
        let is_conclusive = evidence.inconclusive_runs == 0;
        if evidence.affected_runs == 0 {
            // Any other fault that has no effect has missed its target.
            let is_on_clocks = matches!(evidence.row, Question::ClockJumps | Question::ClocksDrift);
            let run = evidence.unaffected.clone().filter(|_| is_on_clocks && is_conclusive);
            return run.map_or(Self::NotTested, Self::NotAffected);
        }
        match safety.example.clone() {
            Some(run) if is_conclusive && !safety.exceeds_promises => Self::Safe(run),
            run => Self::NoneFound(run),
        }
    }

    /// Returns the harm, if there is one.
    pub fn harm(&self) -> Option<Harm> {
        if let Self::Unsafe(harm, ..) = self { Some(*harm) } else { None }
    }

    /// Returns how much of the fault its harm needs.
    pub fn limit(&self) -> Option<&Limit> {
        if let Self::Unsafe(.., limit) = self { limit.as_ref() } else { None }
    }

    /// Returns what shows it.
    pub fn example(&self) -> Option<Example> {
        match self.clone() {
            Self::Unsafe(_, example, _) => Some(example),
            Self::Safe(run) | Self::NotAffected(run) | Self::NoWork(run) => Some(Example::Run(run)),
            Self::NoneFound(run) => run.map(Example::Run),
            Self::NoTokens | Self::NotTested => None,
        }
    }

    /// Its kind in a few words.
    pub fn words(&self) -> &'static str {
        match self {
            Self::Unsafe(Harm::LostUpdate, ..) => "lost update",
            Self::Unsafe(Harm::TwoHolders, ..) => "two holders",
            Self::Unsafe(Harm::BadTokens, ..) => "bad tokens",
            Self::Unsafe(Harm::LockedOut, ..) => "locked out",
            Self::Safe(_) => "safe",
            Self::NoneFound(_) => "none found",
            Self::NotAffected(_) => "not affected",
            Self::NoWork(_) => "no work done",
            Self::NoTokens => "no tokens",
            Self::NotTested => "not tested",
        }
    }
}
