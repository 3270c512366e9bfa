//! One cell of the table: the worst that one lock's runs show for one question.

use super::{KNOWN_MARK, SAFE_RUNS, known, runs_of, scenario_called};
use crate::advice::Counterexample;
use crate::advice::wording::duration;
use crate::report::{Report, ReportCell, ReportMeasures, ReportScenario};
use crate::terminal::TextStyle;
use locklab_protocols::contract::Guarantee;
use locklab_scenarios::questions::{self, Question};

/// The shortest wait that counts as a stall, in milliseconds.
const STALL_MS: u64 = 1_000;

/// The number of scenarios on which a "safe" rests.
const MIN_TIMINGS: usize = 3;

/// What happens to the protected data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Safety {
    /// An update is lost.
    LostUpdate,
    /// Two clients hold the lock, and nothing fences the stale one.
    TwoHolders,
    /// Tokens repeat or decrease, so fencing cannot be relied on.
    BadTokens,
    /// The storage rejects the current owner.
    OwnerRejected,
    /// Enough runs found no violation.
    Safe,
    /// Too few runs found no violation.
    NoViolation,
    /// The fault was injected, but the lock never observed it.
    NotAffected,
    /// Fencing is impossible.
    NoTokens,
    /// No run decided the question.
    NotTested,
}

/// What happens to the clients that wait for the lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Service {
    /// They are served without a stall.
    Continues,
    /// The longest wait, in milliseconds.
    Stalls(u64),
    /// In some run, the lock was never granted again.
    Stops,
    /// No run measured it.
    Unknown,
}

/// The run behind a result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Example {
    /// A run of the report.
    Run {
        /// The name of its scenario in the report.
        scenario: String,
        /// Its seed.
        seed: u64,
    },
    /// A violation at the worst timing, or of the real product.
    Known(Counterexample),
}

/// The results of one lock for one question, each with the run that shows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The result if the storage ignores tokens.
    pub unfenced: (Safety, Option<Example>),
    /// The result if the storage checks them on reads and writes.
    pub fenced: (Safety, Option<Example>),
    /// The result for waiting clients.
    pub service: (Service, Option<Example>),
}

/// The runs of the lock in one scenario.
struct Sample<'a> {
    scenario: &'a ReportScenario,
    runs: &'a ReportMeasures,
    cells: Vec<&'a ReportCell>,
    measures_stall: bool,
}

impl Answer {
    /// Answers a question from the runs of this lock.
    pub fn of(report: &Report, lock: &str, question: Question) -> Self {
        let cells = Vec::from_iter(report.sampled().filter(|cell| cell.protocol == lock));
        let sample = |name: &str, measures_stall| {
            let scenario = scenario_called(report, name)?;
            let cells = cells.iter().copied().filter(|it| it.scenario == scenario.name).collect();
            Some(Sample { scenario, runs: runs_of(report, lock, scenario)?, cells, measures_stall })
        };
        let cases = question.cases(None).into_iter();
        let own =
            Vec::from_iter(cases.filter_map(|it| sample(&it.scenario.name, it.measures_stall)));
        let related =
            Vec::from_iter(question.related_scenarios().iter().filter_map(|it| sample(it, false)));
        let affected = Vec::from_iter(own.iter().chain(&related).filter(|it| it.is_affected()));
        let service = service(&own);
        let safety = |is_fenced: bool| {
            violation(&affected, is_fenced).unwrap_or_else(|| {
                let own = Vec::from_iter(own.iter().filter(|it| it.is_fenced() == is_fenced));
                let typical = own.first().and_then(|it| it.example(0));
                let example = service.1.clone().filter(|_| !is_fenced).or(typical);
                (confidence(question, &own, is_fenced), example)
            })
        };
        let has_tokens = cells.iter().any(|cell| {
            cell.guarantee == Guarantee::TokenOrder.name()
                && (cell.held_runs > 0 || cell.broken_runs > 0)
                && questions::contains(&cell.scenario)
        });
        let fenced = if has_tokens { safety(true) } else { (Safety::NoTokens, None) };
        let mut answer = Self { unfenced: safety(false), fenced, service };
        if let Some(limits) = known::limits(report, lock) {
            known::apply(limits, question, &mut answer);
        }
        // Drift shows only when a lease runs out, and this one outlasts the runs.
        if (question, answer.unfenced.0) == (Question::ClocksDrift, Safety::Safe)
            && let (_, Some(Example::Known(_))) =
                Self::of(report, lock, Question::HolderPauses).unfenced
        {
            answer.unfenced.0 = Safety::NotTested;
        }
        answer
    }

    /// The results without and with fencing, or one if fencing is beside the point.
    pub(crate) fn safety(&self) -> Vec<(TextStyle, String, Option<&Example>)> {
        let is_moot = matches!(self.unfenced.0, Safety::NotAffected | Safety::NotTested);
        let fenced = (!is_moot || self.fenced.0.is_violation()).then_some(&self.fenced);
        let shown = [&self.unfenced].into_iter().chain(fenced).map(|(safety, example)| {
            let mark = if matches!(example, Some(Example::Known(_))) { KNOWN_MARK } else { "" };
            (safety.style(), format!("{}{mark}", safety.words()), example.as_ref())
        });
        shown.collect()
    }
}

/// Returns the worst violation. Holders and tokens do not depend on the storage, so runs with
/// either fencing count for them, and an update that is lost with fencing is lost without it too.
fn violation(samples: &[&Sample<'_>], is_fenced: bool) -> Option<(Safety, Option<Example>)> {
    let harms: &[_] = match is_fenced {
        false => &[
            (Guarantee::NoLostUpdate, Safety::LostUpdate),
            (Guarantee::MutualExclusion, Safety::TwoHolders),
            (Guarantee::GrantExclusion, Safety::TwoHolders),
        ],
        true => &[
            (Guarantee::NoLostUpdate, Safety::LostUpdate),
            (Guarantee::TokenOrder, Safety::BadTokens),
            (Guarantee::FencedWrites, Safety::BadTokens),
            (Guarantee::OwnerServed, Safety::OwnerRejected),
        ],
    };
    harms.iter().find_map(|&(guarantee, harm)| {
        let needs_fence = is_fenced && guarantee != Guarantee::TokenOrder;
        let samples = samples.iter().filter(|it| it.is_fenced() || !needs_fence);
        let broken = samples.filter_map(|it| Some((it, it.cell(guarantee)?.first_broken_seed?)));
        let (sample, seed) = broken.min_by_key(|(it, _)| it.is_fenced() != is_fenced)?;
        Some((harm, Some(Example::Run { scenario: sample.scenario.name.clone(), seed })))
    })
}

/// Rates samples without a violation by the number of runs that could have shown one.
fn confidence(question: Question, samples: &[&Sample<'_>], is_fenced: bool) -> Safety {
    let guarantee = if is_fenced { Guarantee::NoLostUpdate } else { Guarantee::MutualExclusion };
    let is_about_clocks = matches!(question, Question::ClockJumps | Question::ClocksDrift);
    // Any other fault that has no effect has missed its target.
    let is_immune = |it: &Sample<'_>| is_about_clocks && !it.is_affected();
    let decided = samples.iter().map(|it| match is_immune(it) {
        true => it.runs.seconds.faulty_runs.iter().copied().max().unwrap_or(0),
        false => it.cell(guarantee).map_or(0, |cell| cell.held_runs),
    });
    let is_cut_off =
        samples.iter().filter_map(|it| it.cell(guarantee)).any(|it| it.unknown_runs > 0);
    match decided.fold(0, u64::saturating_add) {
        runs if runs == 0 || is_cut_off => Safety::NotTested,
        _ if samples.iter().all(|it| is_immune(it)) => Safety::NotAffected,
        SAFE_RUNS.. if samples.len() >= MIN_TIMINGS => Safety::Safe,
        _ => Safety::NoViolation,
    }
}

fn service(samples: &[Sample<'_>]) -> (Service, Option<Example>) {
    let samples =
        samples.iter().filter(|it| it.measures_stall && it.is_affected() && !it.is_fenced());
    let stopped = samples.clone().find_map(|it| {
        let mut runs = it.runs.by_run.recovery.iter().zip(&it.runs.by_run.broken);
        let is_late = |broken: &[String]| broken.iter().any(|it| it == Guarantee::Progress.name());
        it.example(runs.position(|(next_grant, broken)| next_grant.is_none() && is_late(broken))?)
    });
    if stopped.is_some() {
        return (Service::Stops, stopped);
    }
    let waits = samples.flat_map(|it| {
        let runs = it.runs.by_run.latency.iter().enumerate();
        runs.filter_map(move |(run, waits)| {
            waits.map(|(.., longest)| (longest / 1_000_000, it, run))
        })
    });
    match waits.max_by_key(|(wait, ..)| *wait) {
        Some((wait @ STALL_MS.., sample, run)) => (Service::Stalls(wait), sample.example(run)),
        Some((_, sample, run)) => (Service::Continues, sample.example(run)),
        None => (Service::Unknown, None),
    }
}

impl Sample<'_> {
    fn cell(&self, guarantee: Guarantee) -> Option<&ReportCell> {
        self.cells.iter().copied().find(|cell| cell.guarantee == guarantee.name())
    }

    fn is_fenced(&self) -> bool {
        self.scenario.fencing == "reads-and-writes"
    }

    /// Returns true if the first fault took effect in some run.
    fn is_affected(&self) -> bool {
        let effects = self.scenario.faults.first().and_then(|it| self.runs.bites.get(&it.kind));
        effects.is_some_and(|count| *count > 0)
    }

    fn example(&self, run: usize) -> Option<Example> {
        let seed = *self.runs.by_run.seed.get(run)?;
        Some(Example::Run { scenario: self.scenario.name.clone(), seed })
    }
}

impl Safety {
    /// Its text in a cell.
    pub fn words(self) -> &'static str {
        match self {
            Self::LostUpdate => "lost update",
            Self::TwoHolders => "two holders",
            Self::BadTokens => "bad tokens",
            Self::OwnerRejected => "locked out",
            Self::Safe => "safe",
            Self::NoViolation => "none found",
            Self::NotAffected => "not affected",
            Self::NoTokens => "no tokens",
            Self::NotTested => "not tested",
        }
    }

    pub(super) fn is_violation(self) -> bool {
        matches!(self, Self::LostUpdate | Self::TwoHolders | Self::BadTokens | Self::OwnerRejected)
    }

    pub(crate) fn style(self) -> TextStyle {
        match self {
            Self::Safe | Self::NotAffected => TextStyle::Good,
            _ if self.is_violation() => TextStyle::Bad,
            _ => TextStyle::Dim,
        }
    }
}

impl Service {
    /// Its text in a cell, which is empty if nothing is known.
    pub fn words(self) -> String {
        match self {
            Self::Continues => "keeps granting".to_owned(),
            Self::Stalls(millis) => {
                format!("stalls for {}", duration(millis.saturating_add(500) / 1000 * 1000))
            }
            Self::Stops => "stops granting".to_owned(),
            Self::Unknown => String::new(),
        }
    }

    pub(crate) fn style(self) -> TextStyle {
        if self == Self::Stops { TextStyle::Notable } else { TextStyle::Dim }
    }
}
