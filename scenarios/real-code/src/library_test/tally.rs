//! What the runs of a test have shown so far.

use super::artifact::TestArtifact;
use super::checker::{Assumption, DRIFT, Violation};
use super::profile::Profile;
use super::runner::Run;
use super::schedule::Source;
use super::signature::Signature;
use locklab_host::declaration::LockClass;
use locklab_scenarios_core::search::shape;
use locklab_scenarios_core::test_report::{
    DesignLimit, GuaranteeRow, Property, TestFinding, TestReport,
};
use std::collections::BTreeSet;
use std::time::Duration;

/// After this many unconfirmed violations, the lease is evidently too short for the library.
const MAX_UNCONFIRMED: u32 = 4;

const MAX_WARNINGS: usize = 10;

/// How many violations that a finding seems to explain are shrunk all the same, because they strike
/// at another request. One that breaks another rule always is.
const MAX_DOUBTS: u32 = 2;

/// The shrunk cases of one finding.
struct Group {
    members: Vec<Signature>,
    artifact: TestArtifact,
    doubts: u32,
    is_accepted: bool,
}

pub(super) struct Tally {
    pub(super) report: TestReport,
    /// One for each finding, in the same order.
    groups: Vec<Group>,
    /// The violations that were shrunk although a finding seemed to explain them.
    doubted: BTreeSet<Signature>,
    /// The names of the violations that systematic cases have shown.
    systematic: BTreeSet<String>,
    /// The kinds of excused violation that have been followed up.
    questioned: BTreeSet<(Signature, Vec<&'static str>)>,
    unconfirmed: u32,
    long_lease: Duration,
    warned: BTreeSet<String>,
    pub(super) leader_changes: u64,
}

/// The guarantees that apply to a lock.
fn guarantees(profile: &Profile) -> Vec<GuaranteeRow> {
    let all = [
        (Property::MutualExclusion, true),
        (Property::UsableGrant, true),
        (Property::HolderKeepsLock, true),
        (Property::RenewalSurvivesErrors, profile.class() == LockClass::RenewedLease),
        (Property::LossReported, true),
        (Property::OwnerIsolation, true),
        (Property::TokenOrder, profile.description.tokens),
        (Property::NoLeak, true),
        (Property::NoLostWakeup, true),
        (Property::NoDeadlock, true),
        (Property::Fairness, profile.features.fair),
    ];
    let applicable = all.into_iter().filter(|(_, applies)| *applies);
    applicable.map(|(guarantee, _)| GuaranteeRow { guarantee, exercised_runs: 0 }).collect()
}

impl Tally {
    pub(super) fn new(report: TestReport, profile: &Profile) -> Self {
        Self {
            long_lease: profile.long_lease(Duration::from_millis(report.lease_ms)),
            report: TestReport { guarantees: guarantees(profile), ..report },
            groups: Vec::new(),
            doubted: BTreeSet::new(),
            systematic: BTreeSet::new(),
            questioned: BTreeSet::new(),
            unconfirmed: 0,
            warned: BTreeSet::new(),
            leader_changes: 0,
        }
    }

    /// The part of a list that belongs to this shard.
    pub(super) fn own_shard<T>(&self, all: Vec<T>) -> Vec<T> {
        let shards = (1..=self.report.shard_count).cycle();
        let own = all.into_iter().zip(shards).filter(|(_, it)| self.report.shards.contains(it));
        own.map(|(item, _)| item).collect()
    }

    pub(super) fn long_lease(&self) -> Duration {
        self.long_lease
    }

    /// The lease of the cases that do not choose their own.
    pub(super) fn lease(&self) -> Duration {
        match self.unconfirmed < MAX_UNCONFIRMED {
            true => Duration::from_millis(self.report.lease_ms),
            false => self.long_lease(),
        }
    }

    pub(super) fn count(&mut self, source: Source) {
        *match source {
            Source::Suite => &mut self.report.suite.done,
            Source::Boundaries => &mut self.report.boundaries.done,
            _ => &mut self.report.search_runs,
        } += 1;
    }

    /// Records what a run exercised, and the design limits that it reached. Returns the violations
    /// that are the first of their limit.
    pub(super) fn record<'a>(&mut self, run: &'a Run) -> Vec<&'a Violation> {
        for row in &mut self.report.guarantees {
            row.exercised_runs += u64::from(run.verdict.exercised.contains(&row.guarantee));
        }
        self.leader_changes += run.history.elections.len() as u64;
        let (mut seen, mut firsts) = (BTreeSet::new(), Vec::new());
        for violation in &run.verdict.violations {
            let guarantee = violation.property;
            if violation.traits.contains(&DRIFT) && violation.excuse == Some(Assumption::ClockSpeed)
            {
                self.warn("the deadline allows for no clock drift, so a holder whose clock is 1% slow outlasts its lease".to_owned());
            }
            if let Some(excuse) = violation.excuse.filter(|it| seen.insert((guarantee, *it))) {
                let (assumption, example) =
                    (excuse.describe().to_owned(), violation.summary.clone());
                let known = self.report.design_limits.len();
                self.report.add_limit(DesignLimit { guarantee, assumption, runs: 1, example });
                firsts.extend((self.report.design_limits.len() > known).then_some(violation));
            }
        }
        firsts
    }

    /// Returns true if the run has a kind of excused violation that no earlier run had.
    pub(super) fn has_new_excuse(&mut self, run: &Run) -> bool {
        let faults: Vec<_> = run.history.disturbances.iter().map(|it| it.action.kind()).collect();
        let excused = run.verdict.violations.iter().filter(|it| it.excuse.is_some());
        let kinds = excused.map(|it| (Signature::of(run, it), faults.clone()));
        kinds.fold(false, |is_new, kind| self.questioned.insert(kind) | is_new)
    }

    /// Counts a violation as an occurrence of a known bug, unless it is worth shrinking.
    pub(super) fn recognises(&mut self, signature: &Signature, source: Source) -> bool {
        // The signatures that these add must not depend on what the search has found.
        if source.is_systematic() && self.systematic.insert(signature.name()) {
            return false;
        }
        let explains = |group: &Group| group.members.iter().any(|it| it.explains(signature));
        let Some(position) = self.groups.iter().position(explains) else { return false };
        let group = &mut self.groups[position];
        let has_rule = group.members.iter().any(|it| it.is_same_harm(signature));
        let is_covered = group.members.iter().any(|it| it.covers(signature));
        if !is_covered
            && (!has_rule || group.doubts < MAX_DOUBTS)
            && self.doubted.insert(signature.clone())
        {
            group.doubts += u32::from(has_rule);
            return false;
        }
        self.report.findings[position].occurrences += 1;
        true
    }

    /// Adds a shrunk bug as a new finding, or as a variant of a known one. Returns the position and
    /// the artifact of that finding, unless the bug adds nothing to it. An accepted finding never
    /// takes in a bug that is not accepted.
    pub(super) fn add_bug(
        &mut self,
        signature: Signature,
        mut finding: TestFinding,
        (artifact, is_accepted): (TestArtifact, bool),
    ) -> Option<(usize, TestArtifact)> {
        let is_related = |it: &Signature| it.explains(&signature) || signature.explains(it);
        let findings = &mut self.report.findings;
        // Only the first member counts, so that a chain of variants cannot join two bugs.
        let joins = |it: &Group| it.is_accepted == is_accepted && is_related(&it.members[0]);
        let Some(position) = self.groups.iter().position(joins) else {
            while findings.iter().any(|it| it.id() == finding.id()) {
                let kind = finding.faults.pop().map(|kind| kind + "-").unwrap_or_default();
                finding.faults.push(kind + signature.qualifier());
            }
            findings.push(finding);
            self.groups.push(Group { members: vec![signature], artifact, doubts: 0, is_accepted });
            return self.groups.last().map(|it| (findings.len() - 1, it.artifact.clone()));
        };
        let group = &mut self.groups[position];
        findings[position].occurrences += 1;
        let is_extended = findings[position].add_signatures_of(&finding);
        if group.members.iter().any(|it| it.is_same(&signature)) {
            return is_extended.then(|| (position, group.artifact.clone()));
        }
        findings[position].add_variant(&finding);
        group.members.push(signature);
        group.artifact.add_variant(artifact);
        Some((position, group.artifact.clone()))
    }

    /// Records a violation that did not recur with the long lease. Returns true if it is the first
    /// of its guarantee, and therefore the last warning.
    pub(super) fn unconfirmed(&mut self, guarantee: Property) -> bool {
        let (short, long) = (Duration::from_millis(self.report.lease_ms), self.long_lease());
        self.unconfirmed += 1;
        if self.unconfirmed == MAX_UNCONFIRMED {
            self.warn(format!("the test continued with a lease of {long:?}"));
        }
        self.warn(format!(
            "{guarantee} was violated with a lease of {short:?} but not of {long:?}, which is not \
             counted as a bug: the library may need a longer lease"
        ))
    }

    /// Adds a warning, unless there is a similar one. Returns true if it was added.
    pub(super) fn warn(&mut self, warning: String) -> bool {
        let first_line = warning.lines().next().unwrap_or_default();
        let is_new = self.warned.len() < MAX_WARNINGS && self.warned.insert(shape(first_line));
        self.report.warnings.extend(is_new.then_some(warning));
        is_new
    }
}
