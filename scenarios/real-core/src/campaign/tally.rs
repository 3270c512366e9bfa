//! Counts the runs of a test, and collects its warnings.

use super::schedule::Source;
use locklab_scenarios_core::search::shape;
use locklab_scenarios_core::test_report::{Coverage, TestReport};
use std::collections::BTreeSet;

const MAX_WARNINGS: usize = 10;

pub(crate) struct Tally {
    pub(crate) report: TestReport,
    /// The shapes of the warnings.
    warned: BTreeSet<String>,
    /// The runs that do not count, because a fault had no effect.
    pub(super) misses: u64,
    /// The steps that a standard case was to hit, and did not.
    pub(super) missed_steps: BTreeSet<String>,
    /// The guarantees or checks that some run has violated without an excuse.
    pub(crate) violated: BTreeSet<String>,
}

impl Tally {
    pub(super) fn new(report: TestReport) -> Self {
        let (warned, misses, missed_steps, violated) = Default::default();
        Self { report, warned, misses, missed_steps, violated }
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
        self.warn(format!("a run ended early: {why}"));
    }

    /// Adds a warning, unless there is a similar one.
    pub(crate) fn warn(&mut self, warning: String) {
        let first_line = warning.lines().next().unwrap_or_default();
        let is_new = self.warned.len() < MAX_WARNINGS && self.warned.insert(shape(first_line));
        self.report.warnings.extend(is_new.then_some(warning));
    }

    /// The report, with what was left out. `claim` is what the standard cases cover.
    pub(super) fn into_report(self, claim: Option<String>, unverified: u64) -> TestReport {
        let Self { mut report, misses, missed_steps, .. } = self;
        if let Some(claim) = claim.filter(|_| report.suite.done == report.suite.planned) {
            let whose = if report.shard_count > 1 { " of all shards" } else { "" };
            report.add_coverage(&format!("The standard cases{whose} {claim}."));
        }
        let shard = report.shards.first().filter(|_| report.shard_count > 1);
        let shard = shard.map(|number| format!(" in shard {number}")).unwrap_or_default();
        if !missed_steps.is_empty() {
            let steps = Vec::from_iter(missed_steps).join("`, `");
            report.add_coverage(&format!("These steps were missed by a fault{shard}: `{steps}`."));
        }
        for (count, what) in [
            (misses, "Uncounted runs, in which a fault had no effect"),
            (unverified, "Unrun cases that would verify a limit of the design"),
        ] {
            if count > 0 {
                report.add_coverage(&format!("{what}{shard}: {count}."));
            }
        }
        report
    }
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
