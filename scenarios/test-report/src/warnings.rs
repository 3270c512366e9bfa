//! Problems that do not fail a test, and the names by which a team accepts them.

use serde::{Deserialize, Serialize};

/// The maximum number of characters that a name takes from its subject.
const SUBJECT_LENGTH: usize = 60;

/// A problem that does not fail a test.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Warning {
    /// What the problem is.
    pub text: String,
    /// Its kind, followed by its subject if it has one.
    pub name: String,
}

/// The warnings of a report. Its file has their texts and their names in two lists.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Lists", into = "Lists")]
pub struct Warnings(pub Vec<Warning>);

#[derive(Serialize, Deserialize)]
struct Lists {
    warnings: Vec<String>,
    #[serde(default)]
    warning_names: Vec<String>,
}

impl Warning {
    /// A warning of a kind, such as `a-recovery-is-slow`. Users' files contain the kinds, so they
    /// must not change.
    pub fn new(kind: &'static str, text: impl Into<String>) -> Self {
        Self { name: kind.to_owned(), text: text.into() }
    }

    /// Adds its subject to its name, so that accepting it accepts no other warning of its kind.
    pub fn about(self, subject: &str) -> Self {
        Self { name: format!("{}-{}", self.name, identifier(subject)), ..self }
    }
}

/// A text in a form that is valid in a file name.
pub(crate) fn identifier(text: &str) -> String {
    let text: String = text.to_lowercase().chars().take(SUBJECT_LENGTH).collect();
    let words = text.split(|it: char| !it.is_alphanumeric()).filter(|it| !it.is_empty());
    Vec::from_iter(words).join("-")
}

impl From<Lists> for Warnings {
    fn from(Lists { warnings, warning_names }: Lists) -> Self {
        let names = warning_names.into_iter().chain(std::iter::repeat(String::new()));
        Self(warnings.into_iter().zip(names).map(|(text, name)| Warning { text, name }).collect())
    }
}

impl From<Warnings> for Lists {
    fn from(all: Warnings) -> Self {
        let (warnings, warning_names) = all.0.into_iter().map(|it| (it.text, it.name)).unzip();
        Self { warnings, warning_names }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{SCHEMA, TestReport};

    #[test]
    fn accepting_a_warning_about_one_subject_keeps_those_about_others() {
        let slow = |check| Warning::new("slow", "the same first five words").about(check);
        let warnings = Warnings(vec![slow("Job 1 is done"), slow("Job 2 is done")]);
        let report = TestReport { schema: SCHEMA.to_owned(), warnings, ..TestReport::default() };
        let mut report = TestReport::from_json(&report.to_json()).unwrap();
        assert!(!report.accept("slow", "known") && report.accept("slow-job-1-is-done", "known"));
        assert_eq!(report.warnings.0, [slow("Job 2 is done")]);
    }
}
