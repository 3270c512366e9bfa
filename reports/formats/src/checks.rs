//! Model-checking results, as text and JSON.
//!
//! A verdict is meaningful only with its bounds, so the two are always shown together. `exhausted`
//! means that no run within the bounds violates the guarantee and that at least one exercised it.
//! Events that the bounds excluded are listed with the verdict. Unless a search stopped early, the
//! JSON does not depend on the machine or the number of threads.
//!
//! [`ModelReport::from_json`] reads the results back, and [`join`](crate::report::Report::join)
//! adds them to a comparison report as separate cells.

mod command;
mod page;
mod read;
#[cfg(test)]
pub(crate) mod sample;
mod table;
mod theorem;
pub(crate) mod upgrade;
mod words;

pub use page::page;
pub use table::FencingTable;
pub use theorem::THEOREM;

use crate::exit::Exit;
use locklab_contract::contract::Guarantee;
use locklab_core::spec::ViolationCause;
use locklab_models::{CheckOutcome, LandmarkResult, ModelCheck, WalkReport, WalkViolation};
use locklab_text::terminal::many;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use words::{Wording, moves_in};

pub(crate) use command::Commands;
pub(crate) use read::sound;
pub(crate) use words::moves;
pub use words::moves_with_permits;

/// The name and the version of the format.
pub(crate) const SCHEMA: &str = "locklab/check/1";

/// The results of all checks.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ModelReport {
    /// Always [`SCHEMA`].
    pub schema: String,
    /// One for each configuration.
    pub checks: Vec<CheckedConfiguration>,
}

impl Default for ModelReport {
    fn default() -> Self {
        Self { schema: SCHEMA.to_owned(), checks: Vec::new() }
    }
}

/// The result of checking one configuration.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckedConfiguration {
    /// The protocol.
    pub protocol: String,
    /// The servers, clients, storage, crashes and any prelude. Identifies the configuration in
    /// baselines.
    pub about: String,
    /// The bounds of the search.
    pub bounds: String,
    /// The bounds that pruned steps, with counts.
    pub cuts: Vec<BoundHits>,
    /// The number of distinct states in the last search.
    pub states: u64,
    /// The number of states generated.
    pub generated: u64,
    /// One entry per monitored guarantee.
    pub guarantees: Vec<CheckedGuarantee>,
    /// The goals that the search did not reach. If there are any, it proves nothing.
    pub missed: Vec<String>,
    /// States that the search was required to reach.
    pub landmarks: Vec<CheckedLandmark>,
}

/// How many steps a bound pruned.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BoundHits {
    /// The bound.
    pub bound: String,
    /// The number of pruned steps.
    pub moves: u64,
}

/// The verdict of the search on a guarantee.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CheckVerdict {
    /// It holds in every run within the bounds, and at least one run exercises it.
    Exhausted,
    /// A run violates it.
    Broken,
    /// The search did not finish.
    Unknown,
    /// No run within the bounds exercises it.
    NotExercised,
}

/// The result for one guarantee.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckedGuarantee {
    /// The guarantee.
    pub guarantee: String,
    /// The result of the search.
    pub verdict: CheckVerdict,
    /// The expected verdict.
    pub expected: CheckVerdict,
    /// Events that the bounds excluded, and that would have exercised it further.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub untried: Vec<String>,
    /// Why it was violated or not exercised, or why the search failed.
    pub reason: Option<String>,
    /// The steps of a counterexample.
    pub story: Vec<String>,
}

/// A state that the search was required to reach.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CheckedLandmark {
    /// A short description.
    pub name: String,
    /// Whether the search reached it.
    pub found: bool,
    /// The steps of a shortest path to it, if known.
    pub story: Vec<String>,
}

impl CheckedLandmark {
    fn of(passed: &LandmarkResult) -> Self {
        let story = passed.story.as_deref().map_or_else(Vec::new, moves);
        Self { name: passed.name.to_owned(), found: passed.found, story }
    }
}

impl CheckedGuarantee {
    fn of(
        guarantee: Guarantee,
        finding: &CheckOutcome,
        breaks: &[Guarantee],
        wording: Wording,
    ) -> Self {
        let has_panicked =
            matches!(finding, CheckOutcome::Broken { cause: ViolationCause::Panic, .. });
        let expected = if breaks.contains(&guarantee) && !has_panicked {
            CheckVerdict::Broken
        } else {
            CheckVerdict::Exhausted
        };
        let quiet = |verdict| Self {
            guarantee: guarantee.name().to_owned(),
            verdict,
            expected,
            untried: vec![],
            reason: None,
            story: vec![],
        };
        match finding {
            CheckOutcome::Exhausted { untried } => Self {
                untried: untried.iter().map(|&what| what.to_owned()).collect(),
                ..quiet(CheckVerdict::Exhausted)
            },
            CheckOutcome::NotExercised { reason } => {
                Self { reason: Some(reason.clone()), ..quiet(CheckVerdict::NotExercised) }
            }
            CheckOutcome::Failed { reason } => {
                Self { reason: Some(reason.clone()), ..quiet(CheckVerdict::Unknown) }
            }
            CheckOutcome::Stopped => quiet(CheckVerdict::Unknown),
            CheckOutcome::Broken { reason, story, .. } => Self {
                reason: Some(reason.clone()),
                story: moves_in(story, wording),
                ..quiet(CheckVerdict::Broken)
            },
        }
    }

    fn exit(&self) -> Exit {
        match (self.verdict, self.expected) {
            (verdict, expected) if verdict == expected => Exit::Fine,
            (CheckVerdict::NotExercised, CheckVerdict::Broken) => Exit::Broken,
            (CheckVerdict::Unknown | CheckVerdict::NotExercised, _) => Exit::Undecided,
            (CheckVerdict::Broken | CheckVerdict::Exhausted, _) => Exit::Broken,
        }
    }
}

/// The bounds of the search of a configuration, in words.
fn bounds(subject: &dyn ModelCheck) -> String {
    let reach = subject.constraint().map_or_else(String::new, |reach| format!(", {reach}"));
    format!(
        "{}{reach}; state-space reductions (see \"Reductions\" in the manual): {}",
        subject.bounds(),
        subject.reductions()
    )
}

impl CheckedConfiguration {
    /// Records the violation that random walks found, if any. Its states are the steps of the walks.
    pub fn of_walk(subject: &dyn ModelCheck, walked: &WalkReport) -> Option<Self> {
        let WalkViolation { guarantee, reason, cause, story, .. } = walked.broken.clone()?;
        let outcome = CheckOutcome::Broken { reason, cause, story, route: Vec::new() };
        let wording = Wording::of(subject);
        Some(Self {
            protocol: subject.protocol().to_owned(),
            about: format!("random walks with {}", subject.about()),
            bounds: subject.bounds().to_string(),
            cuts: vec![BoundHits { bound: "any".to_owned(), moves: walked.cuts }],
            states: walked.moves,
            generated: walked.moves,
            guarantees: vec![CheckedGuarantee::of(guarantee, &outcome, &[], wording)],
            missed: Vec::new(),
            landmarks: Vec::new(),
        })
    }

    /// The names of the guarantees that are violated although they should hold.
    pub fn unexpected_violations(&self) -> impl Iterator<Item = &str> {
        let broken = self.guarantees.iter().filter(|it| it.verdict == CheckVerdict::Broken);
        broken.filter(|it| it.expected != CheckVerdict::Broken).map(|it| it.guarantee.as_str())
    }

    /// The result of a check of this configuration.
    pub fn of(subject: &dyn ModelCheck, report: &locklab_models::CheckReport) -> Self {
        let count = |states: usize| u64::try_from(states).unwrap_or(u64::MAX);
        let wording = Wording::of(subject);
        let cuts = report.cuts.iter();
        let guarantees = report.outcomes.iter();
        Self {
            protocol: subject.protocol().to_owned(),
            about: subject.about(),
            bounds: bounds(subject),
            cuts: cuts
                .map(|(bound, moves)| BoundHits { bound: bound.name().to_owned(), moves: *moves })
                .collect(),
            states: count(report.unique),
            // The initial state is not generated, and may be the only one.
            generated: count(report.generated.max(1)),
            guarantees: guarantees
                .map(|(guarantee, finding)| {
                    CheckedGuarantee::of(*guarantee, finding, subject.breaks(), wording)
                })
                .collect(),
            missed: report.missed.iter().map(|goal| goal.name().to_owned()).collect(),
            landmarks: report.landmarks.iter().map(CheckedLandmark::of).collect(),
        }
    }

    /// The name of the configuration where scenarios are named.
    pub(crate) fn scenario(&self) -> String {
        format!("model: {}", self.about)
    }

    /// The states that the search was to come by and did not; empty if it looked.
    pub(crate) fn unseen(&self) -> String {
        let goals = self.missed.iter().map(|goal| format!("goal {goal}"));
        let landmarks = self.landmarks.iter().filter(|landmark| !landmark.found);
        let all: Vec<String> = goals.chain(landmarks.map(|one| one.name.clone())).collect();
        all.join("; ")
    }

    /// Returns true if the search came by everything that it was to come by.
    pub(crate) fn looked(&self) -> bool {
        self.missed.is_empty() && self.landmarks.iter().all(|landmark| landmark.found)
    }

    /// Returns true if every verdict is the expected one, and every goal was reached.
    pub fn is_as_expected(&self) -> bool {
        self.exit() == Exit::Fine
    }

    /// The exit of a command with this result.
    pub(crate) fn exit(&self) -> Exit {
        let worst =
            self.guarantees.iter().map(CheckedGuarantee::exit).max().unwrap_or(Exit::Undecided);
        if self.looked() { worst } else { worst.max(Exit::Undecided) }
    }
}

impl ModelReport {
    /// The exit of the command: the worst of the checks.
    pub fn exit(&self) -> Exit {
        self.checks.iter().map(CheckedConfiguration::exit).max().unwrap_or(Exit::Undecided)
    }

    /// As text for programs.
    pub fn to_json(&self) -> String {
        let mut text = serde_json::to_string_pretty(self).expect("a report has a form in JSON");
        text.push('\n');
        text
    }

    /// In one line.
    pub fn summary(&self) -> String {
        summary(&self.checks)
    }
}

/// The summary of some checks, in one line.
pub(crate) fn summary(checks: &[CheckedConfiguration]) -> String {
    let states = checks.iter().fold(0_u64, |sum, check| sum.saturating_add(check.states));
    let wrong = checks.iter().filter(|check| check.exit() != Exit::Fine).count();
    let outcome = match wrong {
        0 => "all results are as expected".to_owned(),
        1 => "1 result is UNEXPECTED".to_owned(),
        _ => format!("{wrong} results are UNEXPECTED"),
    };
    let configurations = many(checks.len(), "configuration");
    format!("{configurations}, {}; {outcome}.", many(states, "state"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const EXHAUSTED: CheckOutcome = CheckOutcome::Exhausted { untried: Vec::new() };

    fn checked(finding: &CheckOutcome, breaks: &[Guarantee]) -> CheckedConfiguration {
        CheckedConfiguration {
            protocol: "ttl".to_owned(),
            about: String::new(),
            bounds: String::new(),
            cuts: Vec::new(),
            states: 1,
            generated: 1,
            guarantees: vec![CheckedGuarantee::of(
                Guarantee::TokenOrder,
                finding,
                breaks,
                Wording::default(),
            )],
            missed: Vec::new(),
            landmarks: Vec::new(),
        }
    }

    #[test]
    fn a_break_that_nobody_knows_and_a_known_one_that_is_gone_are_both_wrong() {
        let broken = CheckOutcome::Broken {
            reason: "so".to_owned(),
            cause: ViolationCause::Check,
            story: Vec::new(),
            route: Vec::new(),
        };
        let known = [Guarantee::TokenOrder];
        assert_eq!(checked(&broken, &known).exit(), Exit::Fine);
        assert_eq!(checked(&broken, &[]).exit(), Exit::Broken);
        assert_eq!(checked(&EXHAUSTED, &[]).exit(), Exit::Fine);
        assert_eq!(checked(&EXHAUSTED, &known).exit(), Exit::Broken);
    }

    #[test]
    fn a_panic_is_never_the_expected_violation() {
        let (reason, cause) = ("no".to_owned(), ViolationCause::Panic);
        let broken = CheckOutcome::Broken { reason, cause, story: Vec::new(), route: Vec::new() };
        assert_eq!(checked(&broken, &[Guarantee::TokenOrder]).exit(), Exit::Broken);
    }

    /// A watched guarantee is demanded: a search that never came to try it has not shown it.
    #[test]
    fn what_no_run_put_to_the_test_is_not_exhausted() {
        let idle = CheckOutcome::NotExercised { reason: "nobody asked".to_owned() };
        let check = checked(&idle, &[]);
        assert_eq!(check.exit(), Exit::Undecided);
        assert_eq!(check.says(&check.guarantees[0]), "not exercised: nobody asked");
        assert_eq!(checked(&idle, &[Guarantee::TokenOrder]).exit(), Exit::Broken);
    }

    #[test]
    fn what_a_bound_left_out_stands_beside_the_verdict() {
        let untried = vec!["lease expiries", "client retries"];
        let check = checked(&CheckOutcome::Exhausted { untried }, &[]);
        assert_eq!(check.exit(), Exit::Fine);
        assert_eq!(
            check.says(&check.guarantees[0]),
            "holds within bounds, which exclude lease expiries and client retries"
        );
    }

    #[test]
    fn what_stopped_or_did_not_look_is_unknown() {
        assert_eq!(checked(&CheckOutcome::Stopped, &[]).exit(), Exit::Undecided);
        let failed = checked(&CheckOutcome::Failed { reason: "no prelude".to_owned() }, &[]);
        assert_eq!(failed.exit(), Exit::Undecided);
        assert_eq!(failed.says(&failed.guarantees[0]), "unknown: no prelude");
        let stored = ModelReport { checks: vec![failed], ..ModelReport::default() };
        assert_eq!(ModelReport::from_json(&stored.to_json()), Ok(stored));
        let mut blind = checked(&EXHAUSTED, &[]);
        blind.missed.push("granted".to_owned());
        assert_eq!(blind.exit(), Exit::Undecided);
        let mut blind = checked(&EXHAUSTED, &[]);
        blind.landmarks.push(CheckedLandmark {
            name: "blocked".to_owned(),
            found: false,
            story: Vec::new(),
        });
        assert_eq!(blind.exit(), Exit::Undecided);
        assert_eq!(ModelReport::default().exit(), Exit::Undecided, "nothing was checked");
    }
}
