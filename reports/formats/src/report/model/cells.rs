//! Converts model-checking results to report cells.
//!
//! `exhausted` becomes `held`, or `not-exercised` if the search missed a required goal. Model cells
//! have no seeds or rates, because the number of violating paths says nothing about how often a
//! violation occurs.

use crate::checks::{CheckVerdict, CheckedConfiguration, CheckedGuarantee};
use crate::report::{CellAssessment, CellSource, ReportCell, ReportVerdict, ShareRange};

impl CheckedConfiguration {
    /// One cell for each guarantee; `replay` is the command that does the check again.
    pub(crate) fn cells(&self, replay: Option<&str>) -> Vec<ReportCell> {
        self.guarantees.iter().map(|judged| self.cell(judged, replay)).collect()
    }

    fn cell(&self, judged: &CheckedGuarantee, replay: Option<&str>) -> ReportCell {
        let verdict = match judged.verdict {
            CheckVerdict::Exhausted if !self.looked() => ReportVerdict::NotExercised,
            other => other.into(),
        };
        let count = |says: ReportVerdict, number: u64| if verdict == says { number } else { 0 };
        let (standing, why) = self.standing(judged);
        ReportCell {
            protocol: self.protocol.clone(),
            scenario: self.scenario(),
            guarantee: judged.guarantee.clone(),
            source: CellSource::Model,
            verdict,
            expected: Some(judged.expected.into()),
            // What promises assume is about time, and a model has none: its catalogue says what
            // is to come out.
            promised: false,
            standing,
            why,
            runs: self.states,
            held_runs: count(ReportVerdict::Held, self.states),
            // One run is told; how many others there are, nobody counts.
            broken_runs: count(ReportVerdict::Broken, 1),
            unknown_runs: count(ReportVerdict::Unknown, self.states),
            not_exercised_runs: count(ReportVerdict::NotExercised, self.states),
            missing_runs: 0,
            break_rate: ShareRange { least: 0, most: 1_000_000 },
            reason: self.reason(judged),
            first_broken_seed: None,
            first_broken: None,
            broken_without: std::collections::BTreeMap::new(),
            first_unknown: None,
            first_not_exercised: None,
            replay: replay.map(str::to_owned),
        }
    }

    fn reason(&self, judged: &CheckedGuarantee) -> String {
        match (judged.verdict, &judged.reason) {
            (
                CheckVerdict::Broken | CheckVerdict::NotExercised | CheckVerdict::Unknown,
                Some(reason),
            ) => reason.clone(),
            (CheckVerdict::NotExercised, None) => "it was not exercised".to_owned(),
            (CheckVerdict::Unknown | CheckVerdict::Broken, _) => {
                "the search did not finish".to_owned()
            }
            (CheckVerdict::Exhausted, _) if self.looked() => {
                let untried = match judged.untried.as_slice() {
                    [] => String::new(),
                    untried => format!("; the bounds exclude {}", untried.join(" and ")),
                };
                format!("no violation within the bounds: {}{untried}", self.bounds)
            }
            (CheckVerdict::Exhausted, _) => {
                format!("the search did not reach: {}", self.unseen())
            }
        }
    }

    /// As [`exit`](Self::exit) judges, in words.
    fn standing(&self, judged: &CheckedGuarantee) -> (CellAssessment, String) {
        let CheckedGuarantee { guarantee, verdict, expected, .. } = judged;
        let reason = self.reason(judged);
        match (verdict, expected) {
            (CheckVerdict::Unknown, _) => (
                CellAssessment::Undecided,
                format!("{guarantee} is unknown in the model: {reason}"),
            ),
            (CheckVerdict::NotExercised, _) => {
                let why = format!("{guarantee} was not exercised in the model: {reason}");
                (CellAssessment::Blind, why)
            }
            (CheckVerdict::Broken, CheckVerdict::Exhausted | CheckVerdict::Unknown) => {
                let why = format!(
                    "{guarantee} was expected to hold in the model but is violated: {reason}"
                );
                (CellAssessment::Regression, why)
            }
            (CheckVerdict::Exhausted, CheckVerdict::Broken) => {
                let why = format!(
                    "expected a violation of {guarantee} in the model, but the search found none"
                );
                (CellAssessment::Blind, why)
            }
            (CheckVerdict::Exhausted, _) if !self.looked() => {
                (CellAssessment::Blind, format!("{guarantee} is not proved in the model: {reason}"))
            }
            (CheckVerdict::Broken, _) if !self.looked() => {
                let why = format!(
                    "{guarantee} is violated in the model as expected, but the search did not \
                     reach: {}",
                    self.unseen()
                );
                (CellAssessment::Undecided, why)
            }
            (CheckVerdict::Exhausted | CheckVerdict::Broken, _) => {
                (CellAssessment::AsExpected, String::new())
            }
        }
    }
}

impl From<CheckVerdict> for ReportVerdict {
    fn from(outcome: CheckVerdict) -> Self {
        match outcome {
            CheckVerdict::Exhausted => Self::Held,
            CheckVerdict::Broken => Self::Broken,
            CheckVerdict::Unknown => Self::Unknown,
            CheckVerdict::NotExercised => Self::NotExercised,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::sample::{check, judged};
    use crate::exit::Exit;
    use CheckVerdict::{Broken, Exhausted, NotExercised, Unknown};

    /// The resulting verdict, if the search has looked or not.
    fn made(verdict: CheckVerdict, expected: CheckVerdict, looked: bool) -> (ReportCell, Exit) {
        let mut check = check("ttl");
        check.guarantees = vec![judged("token-order", verdict, expected)];
        if !looked {
            check.missed.push("granted".to_owned());
        }
        let cells = check.cells(Some("the command"));
        let [cell] = cells.as_slice() else { panic!("{cells:?}") };
        (cell.clone(), check.exit())
    }

    #[test]
    fn a_cell_stands_as_its_check_ends() {
        let cases = [
            (Exhausted, Exhausted, true, ReportVerdict::Held, CellAssessment::AsExpected),
            (Broken, Broken, true, ReportVerdict::Broken, CellAssessment::AsExpected),
            (Broken, Exhausted, true, ReportVerdict::Broken, CellAssessment::Regression),
            (Exhausted, Broken, true, ReportVerdict::Held, CellAssessment::Blind),
            (Unknown, Exhausted, true, ReportVerdict::Unknown, CellAssessment::Undecided),
            (Unknown, Broken, true, ReportVerdict::Unknown, CellAssessment::Undecided),
            (NotExercised, Exhausted, true, ReportVerdict::NotExercised, CellAssessment::Blind),
            (NotExercised, Broken, true, ReportVerdict::NotExercised, CellAssessment::Blind),
            // A search that has not looked proves nothing, but what it found it found.
            (Exhausted, Exhausted, false, ReportVerdict::NotExercised, CellAssessment::Blind),
            (Exhausted, Broken, false, ReportVerdict::NotExercised, CellAssessment::Blind),
            (Broken, Broken, false, ReportVerdict::Broken, CellAssessment::Undecided),
            (Broken, Exhausted, false, ReportVerdict::Broken, CellAssessment::Regression),
            (Unknown, Exhausted, false, ReportVerdict::Unknown, CellAssessment::Undecided),
        ];
        for (says, expected, looked, verdict, standing) in cases {
            let (cell, exit) = made(says, expected, looked);
            assert_eq!((cell.verdict, cell.standing), (verdict, standing), "{says:?} {expected:?}");
            // As the cells of runs are judged.
            let ends = match standing {
                CellAssessment::AsExpected => Exit::Fine,
                CellAssessment::Regression => Exit::Broken,
                CellAssessment::Blind if expected == Broken => Exit::Broken,
                CellAssessment::Blind | CellAssessment::Undecided => Exit::Undecided,
            };
            assert_eq!(exit, ends, "{says:?} {expected:?} {looked}");
            assert_eq!(cell.why.is_empty(), standing == CellAssessment::AsExpected);
            assert!(!cell.reason.is_empty() && !cell.promised && cell.first_broken_seed.is_none());
            assert_eq!((cell.source, cell.runs), (CellSource::Model, 123_456));
            assert_eq!(cell.replay.as_deref(), Some("the command"));
        }
    }

    #[test]
    fn a_cell_says_within_what_and_how() {
        let (held, _) = made(Exhausted, Exhausted, true);
        assert_eq!(held.scenario, "model: 1 server, 2 clients, a storage of a test");
        let bounds = "2 acquires a client, 24 messages in flight";
        assert_eq!(held.reason, format!("no violation within the bounds: {bounds}"));
        let (broken, _) = made(Broken, Exhausted, true);
        assert_eq!(
            broken.why,
            "token-order was expected to hold in the model but is violated: c2 was granted <L1> \
             while c1 held it"
        );
        let (idle, _) = made(Exhausted, Exhausted, false);
        assert_eq!(idle.reason, "the search did not reach: goal granted");
    }
}
