//! One cell of the table: each of its words, with the evidence that it needs.

use super::{KNOWN_MARK, SAFE_RUNS, known};
use crate::report::Report;
use locklab_limits::advice::Counterexample;
use locklab_limits::wording::duration;
use locklab_scenarios::questions::{
    Evidence, Harm, Question, RunId, STALL_MS, SafetyEvidence, Stall, Worst,
};
use locklab_text::terminal::TextStyle;

/// What happens to the protected data.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Safety {
    /// This harm occurs.
    Unsafe(Harm, Example),
    /// The lock promises safety under the row's faults, and enough runs exercised it, such as this.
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
    /// A run within the bounds of the row.
    Run(RunId),
    /// A violation from the search for limits, or of the real product.
    Known(Counterexample),
}

/// The results of one lock for one question.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The result if the storage ignores tokens.
    pub unfenced: Safety,
    /// The result if the storage checks them on reads and writes.
    pub fenced: Safety,
    /// The result for waiting clients, if it was measured.
    pub stall: Option<Worst<Stall>>,
    /// True if there were enough runs to claim that the lock does not stop granting.
    pub(super) is_thorough: bool,
}

/// One result in a cell.
pub(crate) struct Word {
    pub(crate) text: String,
    pub(crate) style: TextStyle,
    pub(crate) example: Option<Example>,
}

impl Answer {
    /// Answers a question from everything that a report knows about this lock.
    pub fn of(report: &Report, lock: &str, row: Question) -> Self {
        let searches = report.searches.as_ref();
        let column = searches.and_then(|searches| searches.columns.get(lock));
        let alone = |row| {
            let mut answer = match searches.and_then(|searches| searches.evidence(lock, row)) {
                Some(evidence) => Self::searched(evidence),
                None => known::without_search(report, lock, row),
            };
            known::add_violations(report, lock, column, row, &mut answer);
            answer
        };
        let mut answer = alone(row);
        if answer.unfenced == Safety::NotTested {
            return answer;
        }
        // A partition accompanies a fault only to expose it, and there is nothing to expose here.
        let is_unaffected = matches!(answer.unfenced, Safety::NotAffected(_));
        let included = if is_unaffected { &[Question::NoFault] } else { row.includes() };
        for other in included.iter().copied().map(alone) {
            answer.unfenced.worsen(other.unfenced);
            answer.fenced.worsen(other.fenced);
            if answer.stall.is_some() {
                Worst::keep(&mut answer.stall, other.stall);
            }
        }
        if let Some(job) = column.and_then(|it| it.job.as_ref()).filter(|it| it.outcome.is_futile())
        {
            answer.without_work(&job.run);
        }
        answer
    }

    /// Withdraws the favourable results, which rest on jobs that are shorter than the user's.
    fn without_work(&mut self, run: &RunId) {
        self.stall = None;
        for safety in [&mut self.unfenced, &mut self.fenced] {
            if matches!(safety, Safety::Safe(_) | Safety::NoneFound(_) | Safety::NotAffected(_)) {
                *safety = Safety::NoWork(run.clone());
            }
        }
    }

    fn searched(evidence: &Evidence) -> Self {
        let safety = |safety| Safety::of(evidence, safety);
        let unfenced = safety(&evidence.unfenced);
        Self {
            fenced: evidence.fenced.as_ref().map_or(Safety::NoTokens, safety),
            stall: evidence.stall.clone().filter(|_| unfenced != Safety::NotTested),
            is_thorough: evidence.injectable && evidence.affected_runs >= SAFE_RUNS,
            unfenced,
        }
    }

    /// The results without and with fencing, or one if fencing is beside the point.
    pub(crate) fn safety(&self) -> Vec<Word> {
        let is_moot =
            matches!(self.unfenced, Safety::NotAffected(_) | Safety::NoWork(_) | Safety::NotTested);
        let fenced = (!is_moot || self.fenced.harm().is_some()).then_some(&self.fenced);
        [&self.unfenced].into_iter().chain(fenced).map(Safety::word).collect()
    }

    /// The result for waiting clients. Its text is empty if nothing is known.
    pub(crate) fn service(&self) -> Word {
        let stall = self.stall.as_ref().map(|stall| stall.result);
        let text = match stall {
            None => String::new(),
            Some(Stall::Millis(..STALL_MS)) => "keeps granting".to_owned(),
            Some(Stall::Millis(millis)) => {
                format!("stalls for {}", duration(millis.saturating_add(500) / 1000 * 1000))
            }
            Some(Stall::Endless) => "stops granting".to_owned(),
        };
        let style = if stall == Some(Stall::Endless) { TextStyle::Notable } else { TextStyle::Dim };
        Word { text, style, example: self.stall.clone().map(|stall| Example::Run(stall.run)) }
    }
}

impl Safety {
    fn of(evidence: &Evidence, safety: &SafetyEvidence) -> Self {
        if let Some(Worst { result, run }) = safety.harm.clone() {
            return Self::Unsafe(result, Example::Run(run));
        }
        if !evidence.injectable || evidence.inconclusive_runs >= evidence.runs {
            return Self::NotTested;
        }
        let is_conclusive = evidence.inconclusive_runs == 0;
        if evidence.affected_runs == 0 {
            // Any other fault that has no effect has missed its target.
            let is_on_clocks = matches!(evidence.row, Question::ClockJumps | Question::ClocksDrift);
            let is_immune = is_on_clocks && is_conclusive && evidence.runs >= SAFE_RUNS;
            let run = evidence.unaffected.clone().filter(|_| is_immune);
            return run.map_or(Self::NotTested, Self::NotAffected);
        }
        let is_safe =
            is_conclusive && !safety.exceeds_promises && safety.exercised_runs >= SAFE_RUNS;
        match safety.example.clone() {
            Some(run) if is_safe => Self::Safe(run),
            run => Self::NoneFound(run),
        }
    }

    /// Takes another result into account that also applies.
    pub(super) fn worsen(&mut self, other: Self) {
        // Of two equal harms, the one within the row's bounds says more.
        let rank = |it: &Self| (it.harm(), matches!(it, Self::Unsafe(_, Example::Run(_))));
        match (&*self, &other) {
            (Self::NoTokens, _) => {}
            (Self::Safe(run), Self::NoneFound(_) | Self::NotTested) => {
                *self = Self::NoneFound(Some(run.clone()))
            }
            _ if rank(&other) > rank(self) => *self = other,
            _ => {}
        }
    }

    /// Returns the harm, if there is one.
    pub fn harm(&self) -> Option<Harm> {
        if let Self::Unsafe(harm, _) = self { Some(*harm) } else { None }
    }

    /// Returns true for a violation that the search of its row did not find.
    pub(super) fn is_marked(&self) -> bool {
        matches!(self, Self::Unsafe(_, Example::Known(_)))
    }

    /// Returns what shows it.
    pub fn example(&self) -> Option<Example> {
        match self.clone() {
            Self::Unsafe(_, example) => Some(example),
            Self::Safe(run) | Self::NotAffected(run) | Self::NoWork(run) => Some(Example::Run(run)),
            Self::NoneFound(run) => run.map(Example::Run),
            Self::NoTokens | Self::NotTested => None,
        }
    }

    /// Its text in a cell.
    pub fn words(&self) -> &'static str {
        match self {
            Self::Unsafe(Harm::LostUpdate, _) => "lost update",
            Self::Unsafe(Harm::TwoHolders, _) => "two holders",
            Self::Unsafe(Harm::BadTokens, _) => "bad tokens",
            Self::Unsafe(Harm::LockedOut, _) => "locked out",
            Self::Safe(_) => "safe",
            Self::NoneFound(_) => "none found",
            Self::NotAffected(_) => "not affected",
            Self::NoWork(_) => "no work done",
            Self::NoTokens => "no tokens",
            Self::NotTested => "not tested",
        }
    }

    /// Explains its text, unless that speaks for itself.
    pub(super) fn meaning(&self) -> Option<&'static str> {
        Some(match self {
            Self::Safe(_) => "the lock promises it, and a search found no violation",
            Self::NoneFound(_) => {
                "no run had a violation, but the lock promises nothing here or too few runs tested it"
            }
            Self::Unsafe(Harm::BadTokens, _) => "tokens repeat or decrease",
            Self::Unsafe(Harm::LockedOut, _) => "the storage rejects the rightful holder",
            Self::NotAffected(_) => "the fault adds nothing to the other rows",
            Self::NoWork(_) => "no run had a violation, but your job never finishes",
            Self::NotTested => "the fault could not be injected, or no run was conclusive",
            _ => return None,
        })
    }

    pub(super) fn word(&self) -> Word {
        let style = match self {
            Self::Safe(_) | Self::NotAffected(_) => TextStyle::Good,
            Self::Unsafe(..) => TextStyle::Bad,
            Self::NoWork(_) => TextStyle::Notable,
            _ => TextStyle::Dim,
        };
        let mark = if self.is_marked() { KNOWN_MARK } else { "" };
        Word { text: format!("{}{mark}", self.words()), style, example: self.example() }
    }
}
