//! Counts the runs of a test, and collects its warnings.

use super::schedule::Source;
use crate::secrets::mask;
use locklab_scenarios::search::shape;
use locklab_test_report::{Coverage, Rule, TestReport, Warning};
use std::collections::BTreeSet;

const MAX_WARNINGS: usize = 10;

pub(crate) struct Tally {
    pub(crate) report: TestReport,
    /// The names of the warnings.
    warned: BTreeSet<String>,
    /// The runs that do not count, because a fault had no effect.
    pub(super) misses: u64,
    /// The tests of excuses for which the time did not last.
    pub(super) unverified: u64,
    /// The steps that a standard case was to hit, and did not.
    pub(super) missed_steps: BTreeSet<String>,
    /// The guarantees or checks that some run has violated without an excuse.
    pub(crate) violated: BTreeSet<String>,
}

impl Tally {
    pub(super) fn new(report: TestReport) -> Self {
        let (warned, misses, unverified, missed_steps, violated) = Default::default();
        Self { report, warned, misses, unverified, missed_steps, violated }
    }

    /// Keeps the report from saying that something held which a run has violated. A library that
    /// passes has had only violations that a longer lease has refuted, and those have their own warning.
    pub(super) fn warn_of_unreported(&mut self) {
        let report = &mut self.report;
        let has_passed = report.findings.is_empty() && report.why_inconclusive().is_none();
        if report.is_of_application() || !has_passed {
            self.violated.iter().for_each(|name| report.add_unreported(name));
        }
    }

    fn list(&mut self, source: Source) -> Option<&mut Coverage> {
        match source {
            Source::Standard => Some(&mut self.report.suite),
            Source::Enumerated => Some(&mut self.report.boundaries),
            _ => None,
        }
    }

    pub(super) fn count(&mut self, source: Source) {
        match self.list(source) {
            Some(list) => list.done += 1,
            None => self.report.search_runs += 1,
        }
    }

    pub(super) fn count_miss(&mut self, source: Source) {
        self.list(source).into_iter().for_each(|list| list.planned -= 1);
        self.misses += 1;
    }

    pub(crate) fn ended_early(&mut self, why: &dyn std::fmt::Display) {
        self.report.inconclusive_runs += 1;
        let why = why.to_string();
        let warning = Warning::new("a-run-ended-early", format!("a run ended early: {why}"));
        self.warn(warning.about(&subject(&why)));
    }

    /// Adds a warning, unless there is one with its name, or there are too many.
    pub(crate) fn warn(&mut self, warning: Warning) {
        if self.warned.len() < MAX_WARNINGS && self.warned.insert(warning.name.clone()) {
            self.report.warnings.0.push(warning);
        }
    }

    /// Warns of a violation that is not a finding. Without that, the guarantee would count as held.
    pub(crate) fn warn_of_violation(&mut self, guarantee: Rule, warning: Warning) {
        if self.warned.insert(warning.name.clone()) {
            self.report.warn_of_violation(&guarantee.to_string(), warning);
        }
    }

    /// The report, with what was left out. `claim` is what the standard cases cover.
    pub(super) fn into_report(self, claim: Option<String>) -> TestReport {
        let Self { mut report, misses, unverified, missed_steps, .. } = self;
        if let Some(claim) = claim.filter(|_| report.suite.done == report.suite.planned) {
            let whose = if report.shard_count > 1 { " of all shards" } else { "" };
            report.coverage.push(format!("The standard cases{whose} {claim}."));
        }
        let shard = report.shards.first().filter(|_| report.shard_count > 1);
        let shard = shard.map(|number| format!(" in shard {number}")).unwrap_or_default();
        if !missed_steps.is_empty() {
            let steps = Vec::from_iter(missed_steps).join("`, `");
            report.coverage.push(format!("These steps were missed by a fault{shard}: `{steps}`."));
        }
        if misses > 0 {
            let what = "Uncounted runs, in which a fault had no effect";
            report.coverage.push(format!("{what}{shard}: {misses}."));
        }
        if unverified > 0 && report.suite.done == report.suite.planned {
            report.add_doubt("the time ended before every limit of the design was verified");
        }
        report
    }
}

/// An error or a request as the subject of a warning: without secrets, and without what varies between runs.
pub(crate) fn subject(text: &str) -> String {
    shape(mask(text).lines().next().unwrap_or_default())
}

/// Such as "crash and pause a client at each of the 14 steps". `kinds` are those of the faults.
pub(crate) fn step_claim(kinds: &[&str], victim: &str, steps: usize) -> Option<String> {
    let verbs = match kinds.split_last()? {
        (only, []) => (*only).to_owned(),
        (last, others) => format!("{} and {last}", others.join(", ")),
    };
    let steps = match steps {
        0 => return None,
        1 => "the only step".to_owned(),
        count => format!("each of the {count} steps"),
    };
    Some(format!("{verbs} a {victim} at {steps}"))
}
