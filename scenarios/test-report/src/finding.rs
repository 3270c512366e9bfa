//! A bug, and the other cases that seem to have its cause.

use crate::warnings::identifier;
use crate::{Consequence, Rule, Signature};
use serde::{Deserialize, Serialize};

/// A bug.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct TestFinding {
    /// The violated guarantee. For an application, it is the one that is closest to the check.
    pub guarantee: Rule,
    /// The most specific rule that it violates, which may be the guarantee.
    pub rule: Rule,
    /// For an application, the name of the violated check.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invariant: Option<String>,
    /// The built-in check of claims whose violation has led to that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preceded_by: Option<String>,
    /// The kinds of fault that it needs.
    pub faults: Vec<String>,
    /// Distinguishes it from an earlier finding with the same rule and faults, such as `in-acquire`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub qualifier: Option<String>,
    /// Distinguishes it from earlier findings of the same check. The second one has the number 2.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub number: Option<usize>,
    /// What happened.
    pub summary: String,
    /// What it does to an application. A minor bug has no harm.
    pub harms: Vec<Consequence>,
    /// The names that accept its cases.
    pub signatures: Vec<Signature>,
    /// Other cases that seem to have the same cause.
    pub variants: Vec<Variant>,
    /// The lease of the run in the story, or 0 for an application.
    pub lease_ms: u64,
    /// The wall-clock time from the start of the test to the first occurrence.
    pub found_after_seconds: f64,
    /// The number of cases that had been run by then.
    pub found_after_runs: u64,
    /// The number of cases that showed it.
    pub occurrences: u64,
    /// False if a second run of the case differed.
    pub reproducible: bool,
    /// The calls, faults and messages of the shrunk case.
    pub story: Vec<StoryLine>,
    /// The command that replays it.
    pub replay: String,
}

/// Another case that seems to have the cause of a finding. Its fields are those of [`TestFinding`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "`TestFinding` documents the fields")]
pub struct Variant {
    pub guarantee: Rule,
    pub rule: Rule,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invariant: Option<String>,
    pub faults: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub qualifier: Option<String>,
    pub summary: String,
    pub replay: String,
}

/// One event of a story.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StoryLine {
    /// Nanoseconds since the start of the run.
    pub at: u64,
    /// The client or server.
    pub node: String,
    /// What kind of event it is.
    pub kind: StoryLineKind,
    /// What happened.
    pub text: String,
}

/// The kind of a [`StoryLine`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StoryLineKind {
    /// A call of the library, or its result.
    Call,
    /// A fault, or its end.
    Fault,
    /// A message on the wire, a line of standard error, or a remark without a node.
    ///
    /// The parts of a message are separated by two spaces: `-> s1` or `<- s1`, its text, its fate in
    /// parentheses if that is unusual, and the library's source lines in brackets if they are known.
    Detail,
}

impl TestFinding {
    /// The kind of fault of a finding in which a restart erased the data of a server.
    pub const DATA_LOSS: &str = "data-loss";

    /// A finding that has occurred once, without faults or a story.
    pub fn new(guarantee: Rule, summary: String) -> Self {
        Self {
            guarantee,
            rule: guarantee,
            invariant: None,
            preceded_by: None,
            faults: Vec::new(),
            qualifier: None,
            number: None,
            summary,
            harms: Vec::new(),
            signatures: Vec::new(),
            variants: Vec::new(),
            lease_ms: 0,
            found_after_seconds: 0.0,
            found_after_runs: 0,
            occurrences: 1,
            reproducible: true,
            story: Vec::new(),
            replay: String::new(),
        }
    }

    /// A name that is unique within a report, such as `no-leak-crash`.
    pub fn id(&self) -> String {
        let Some(check) = self.invariant_id() else {
            return [vec![self.rule.to_string()], self.qualified_faults()].concat().join("-");
        };
        let data_loss = if self.follows_data_loss() { "-after-data-loss" } else { "" };
        let number = self.number.map(|it| format!("-cause-{it}")).unwrap_or_default();
        format!("{check}{data_loss}{number}")
    }

    /// The name of its check, in a form that is valid in a file name.
    pub fn invariant_id(&self) -> Option<String> {
        self.invariant.as_deref().map(identifier)
    }

    /// Returns true if `name` is its ID or the ID of its check. The latter also covers findings
    /// after a data loss.
    pub fn has_name(&self, name: &str) -> bool {
        self.id() == name || self.invariant_id().is_some_and(|id| id == name)
    }

    /// Its kinds of fault, with the qualifier appended to the last.
    pub fn qualified_faults(&self) -> Vec<String> {
        qualified(&self.faults, self.qualifier.as_deref())
    }

    /// Its summary, after the specific rule and the name of the check if it has those.
    pub fn description(&self) -> String {
        self.as_variant().description()
    }

    /// Returns true if a restart had erased the data of a server.
    pub fn follows_data_loss(&self) -> bool {
        self.faults.iter().any(|kind| kind == Self::DATA_LOSS)
    }

    /// Returns true if it violates the application's check with this name.
    pub fn is_of_check(&self, name: &str) -> bool {
        self.invariant.as_deref() == Some(name)
    }

    /// Returns true if it or one of its variants violates a guarantee.
    pub fn violates(&self, guarantee: Rule) -> bool {
        self.guarantee == guarantee || self.variants.iter().any(|it| it.guarantee == guarantee)
    }

    /// Returns true if `other` is taken to be another occurrence of this bug.
    pub fn explains(&self, other: &Self) -> bool {
        if other.invariant.is_some() {
            return (&self.invariant, self.number) == (&other.invariant, other.number);
        }
        let faults = other.qualified_faults();
        (self.guarantee, self.rule) == (other.guarantee, other.rule)
            && self.qualified_faults().iter().all(|kind| faults.contains(kind))
    }

    pub(crate) fn as_variant(&self) -> Variant {
        Variant {
            guarantee: self.guarantee,
            rule: self.rule,
            invariant: self.invariant.clone(),
            faults: self.faults.clone(),
            qualifier: self.qualifier.clone(),
            summary: self.summary.clone(),
            replay: self.replay.clone(),
        }
    }

    /// Adds another finding as a variant, with its harms.
    pub fn add_variant(&mut self, other: &Self) {
        self.variants.push(other.as_variant());
        other.harms.iter().for_each(|it| self.add_harm(it.harm, it.evidence.as_deref()));
    }

    /// Counts a duplicate, and takes over its variants, harms and signatures.
    pub(crate) fn absorb(&mut self, other: Self) {
        self.occurrences += other.occurrences;
        if (other.qualified_faults(), &other.summary) != (self.qualified_faults(), &self.summary) {
            self.add_variant(&other);
        }
        add_missing(&mut self.variants, other.variants);
        add_missing(&mut self.harms, other.harms);
        add_missing(&mut self.signatures, other.signatures);
    }
}

impl Variant {
    /// See [`TestFinding::qualified_faults`].
    pub fn qualified_faults(&self) -> Vec<String> {
        qualified(&self.faults, self.qualifier.as_deref())
    }

    /// See [`TestFinding::description`].
    pub fn description(&self) -> String {
        let Self { rule, summary, .. } = self;
        match &self.invariant {
            Some(name) => format!("{rule}: {}: {summary}", serde_json::json!(name)),
            None if *rule == self.guarantee => summary.clone(),
            None => format!("{rule}: {summary}"),
        }
    }
}

fn qualified(faults: &[String], qualifier: Option<&str>) -> Vec<String> {
    let mut faults = faults.to_vec();
    if let Some(qualifier) = qualifier {
        let kind = faults.pop().map(|kind| kind + "-").unwrap_or_default();
        faults.push(kind + qualifier);
    }
    faults
}

pub(crate) fn add_missing<T: PartialEq>(list: &mut Vec<T>, items: impl IntoIterator<Item = T>) {
    for item in items {
        if !list.contains(&item) {
            list.push(item);
        }
    }
}
