//! Reads a model-checking report. Validation is strict because its results are treated as proofs.

use super::{CheckVerdict, CheckedConfiguration, CheckedGuarantee, ModelReport, SCHEMA, upgrade};
use crate::read::{ReadError, check_schema, schema_of};
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use std::collections::BTreeSet;

impl ModelReport {
    /// Reads a report of checks back.
    ///
    /// # Errors
    ///
    /// If the text is cut short, is no JSON, contradicts itself, or is another program's or
    /// version's.
    pub fn from_json(text: &str) -> Result<Self, ReadError> {
        check_schema(&schema_of(text, SCHEMA)?, SCHEMA).map_err(|error| {
            ReadError::Invalid(format!("{error}, as written by `check --json`"))
        })?;
        let mut report: Self = serde_json::from_str(text)?;
        if report.checks.is_empty() {
            return Err(ReadError::Invalid("it contains no checks".to_owned()));
        }
        sound(&report.checks)?;
        report.checks.iter_mut().for_each(upgrade::check);
        Ok(report)
    }
}

/// Checks that these checks can be: each by itself, and no configuration twice.
///
/// # Errors
///
/// Returns the first error, with the check that it is about.
pub(crate) fn sound(checks: &[CheckedConfiguration]) -> Result<(), ReadError> {
    let mut seen = BTreeSet::new();
    for check in checks {
        check.sound().map_err(ReadError::Invalid)?;
        if !seen.insert((&check.protocol, &check.about)) {
            return Err(ReadError::Invalid(format!("it contains {} twice", check.name())));
        }
    }
    Ok(())
}

impl CheckedConfiguration {
    /// The name of it in messages.
    pub(crate) fn name(&self) -> String {
        format!("the check of {} with {}", self.protocol, self.about)
    }

    fn sound(&self) -> Result<(), String> {
        let wrong = |what: &str| {
            Err(format!("inconsistent data for {}, {}: {what}", self.protocol, self.about))
        };
        let mut seen = BTreeSet::new();
        for judged in &self.guarantees {
            if Guarantee::named(&judged.guarantee).is_none() {
                return Err(format!("unknown guarantee `{}`", judged.guarantee));
            }
            if !seen.insert(&judged.guarantee) {
                return wrong(&format!("it contains {} twice", judged.guarantee));
            }
            if let Err(what) = judged.sound() {
                return wrong(&what);
            }
        }
        if seen.is_empty() {
            return wrong("no guarantee was checked");
        }
        let says = |verdict| self.guarantees.iter().any(|judged| judged.verdict == verdict);
        let is_over = says(CheckVerdict::Exhausted) || says(CheckVerdict::NotExercised);
        if is_over && says(CheckVerdict::Unknown) {
            return wrong("an incomplete search cannot be exhaustive");
        }
        if self.states == 0 || self.states > self.generated {
            let (states, generated) = (self.states, self.generated);
            return wrong(&format!("{states} distinct states, but {generated} generated"));
        }
        for goal in &self.missed {
            if !Goal::ALL.iter().any(|known| known.name() == goal) {
                return Err(format!("unknown goal `{goal}`"));
            }
        }
        match self.landmarks.iter().find(|one| !one.found && !one.story.is_empty()) {
            Some(one) => {
                wrong(&format!("it has a path to `{}`, which is marked as not found", one.name))
            }
            None => Ok(()),
        }
    }
}

impl CheckedGuarantee {
    fn sound(&self) -> Result<(), String> {
        let Self { guarantee, verdict, expected, untried, reason, story } = self;
        let broken = *verdict == CheckVerdict::Broken;
        match expected {
            CheckVerdict::Exhausted | CheckVerdict::Broken => {}
            CheckVerdict::Unknown => {
                return Err(format!("`unknown` is not a valid expectation for {guarantee}"));
            }
            CheckVerdict::NotExercised => {
                return Err(format!("`not-exercised` is not a valid expectation for {guarantee}"));
            }
        }
        if *verdict == CheckVerdict::NotExercised && reason.is_none() {
            return Err(format!("missing the reason why {guarantee} was not exercised"));
        }
        let has_reason = broken || *verdict == CheckVerdict::NotExercised;
        let may_have_reason = *verdict == CheckVerdict::Unknown;
        if (has_reason != reason.is_some() && !may_have_reason) || (!broken && !story.is_empty()) {
            return Err(format!("the verdict for {guarantee} does not match its counterexample"));
        }
        if *verdict != CheckVerdict::Exhausted && !untried.is_empty() {
            return Err(format!(
                "{guarantee} lists excluded events, but its search was not exhaustive"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::sample;

    /// Changes a check that can be into one that cannot.
    type Plant = fn(&mut CheckedConfiguration);

    fn why(text: &str) -> String {
        ModelReport::from_json(text).expect_err("it is no check").to_string()
    }

    #[test]
    fn what_was_written_is_read_back() {
        let report = sample::report([sample::check("ttl"), sample::wrong("raft")]);
        assert_eq!(ModelReport::from_json(&report.to_json()), Ok(report));
    }

    #[test]
    fn what_is_no_check_is_said_to_be_none() {
        let text = sample::report([sample::check("ttl")]).to_json();
        assert!(why(&text[..text.len() / 2]).starts_with("the file is truncated: "));
        assert!(why("").starts_with("the file is truncated: "));
        assert!(why("hello").starts_with("unrecognized format: "));
        assert!(why("[]").starts_with("unrecognized format: "));
        assert_eq!(why("{}"), "missing schema; expected `locklab/check/1`");
        assert_eq!(
            why(r#"{"schema": "locklab/report/2"}"#),
            "its schema is `locklab/report/2`; this version reads `locklab/check/1`, as written \
             by `check --json`"
        );
        assert_eq!(why(&ModelReport::default().to_json()), "it contains no checks");
        let more = text.replacen("\"checks\"", "\"seed\": 1, \"checks\"", 1);
        assert!(why(&more).contains("unknown field `seed`"));
        let less = text.replacen("\"bounds\"", "\"bound\"", 1);
        assert!(why(&less).contains("unknown field `bound`"));
        let other = text.replacen("\"exhausted\"", "\"fine\"", 1);
        assert!(why(&other).contains("unknown variant `fine`"));
    }

    #[test]
    fn what_contradicts_itself_is_refused() {
        let changed = |change: Plant| {
            let mut check = sample::check("ttl");
            change(&mut check);
            why(&sample::report([check]).to_json())
        };
        let about = "inconsistent data for ttl, 1 server, 2 clients, a storage of a test: ";
        let cases: [(Plant, &str); 12] = [
            (
                |it| it.guarantees[0].reason = None,
                "the verdict for mutual-exclusion does not match its counterexample",
            ),
            (
                |it| it.guarantees[0].verdict = CheckVerdict::Exhausted,
                "the verdict for mutual-exclusion does not match its counterexample",
            ),
            (
                |it| it.guarantees[1].expected = CheckVerdict::Unknown,
                "`unknown` is not a valid expectation for token-order",
            ),
            (
                |it| it.guarantees[1].expected = CheckVerdict::NotExercised,
                "`not-exercised` is not a valid expectation for token-order",
            ),
            (
                |it| it.guarantees[1].verdict = CheckVerdict::NotExercised,
                "missing the reason why token-order was not exercised",
            ),
            (
                |it| it.guarantees[0].untried.push("lease expiries".to_owned()),
                "mutual-exclusion lists excluded events, but its search was not exhaustive",
            ),
            (|it| it.guarantees.push(it.guarantees[1].clone()), "it contains token-order twice"),
            (|it| it.guarantees.clear(), "no guarantee was checked"),
            (
                |it| {
                    let more =
                        sample::judged("progress", CheckVerdict::Unknown, CheckVerdict::Exhausted);
                    it.guarantees.push(more);
                },
                "an incomplete search cannot be exhaustive",
            ),
            (|it| it.states = 0, "0 distinct states, but 234567 generated"),
            (|it| it.generated = 1, "123456 distinct states, but 1 generated"),
            (
                |it| it.landmarks[0].found = false,
                "it has a path to `somebody waits`, which is marked as not found",
            ),
        ];
        for (change, what) in cases {
            assert_eq!(changed(change), format!("{about}{what}"));
        }
        assert_eq!(changed(|it| it.missed.push("luck".to_owned())), "unknown goal `luck`");
        assert_eq!(
            changed(|it| "luck".clone_into(&mut it.guarantees[0].guarantee)),
            "unknown guarantee `luck`"
        );
        let twice = sample::report([sample::check("ttl"), sample::wrong("ttl")]).to_json();
        let name = "the check of ttl with 1 server, 2 clients, a storage of a test";
        assert_eq!(why(&twice), format!("it contains {name} twice"));
    }
}
