//! Queues the cases to which a run leads, and limits how many of them are standard ones.

use crate::application_test::description::application::Application;
use crate::application_test::planning::{
    Recovery, Standard, Survey, Tier, Trace, longer_outage, role_with_tasks,
};
use crate::application_test::running::{Case, Run};
use crate::campaign::schedule::{Job, Source};
use std::collections::BTreeSet;
use std::ops::Range;

/// The standard cases at the points of recovery code are at most this many, or one for each step of the work.
const MIN_POINTS: usize = 12;

/// The standard races at new steps, in all and from one run.
const MAX_RACES: usize = 6;
const MAX_RACES_OF_RUN: usize = 2;

/// The standard pauses that end just after a takeover.
const MAX_TAKEOVERS: usize = 4;

/// The tier of a standard case.
pub(super) type Purpose = Option<Tier>;

pub(super) fn standard_job(tier: Tier, case: Case) -> Job<Case, Purpose> {
    let site = case.faults.last().filter(|it| !it.is_race).and_then(|it| it.site.as_ref());
    let step = site.filter(|it| it.position.is_some()).map(|it| it.step.clone());
    Job { source: Source::Standard, case, purpose: Some(tier), step, rank: tier.rank() }
}

/// A standard job while an allowance lasts, and then one that follows the standard cases.
fn rationed(allowance: &mut Range<usize>, case: Case) -> Job<Case, Purpose> {
    match allowance.next() {
        Some(_) => standard_job(Tier::Recovery, case),
        None => Source::FollowUp.job(case),
    }
}

pub(super) struct FollowUps<'a> {
    application: &'a Application,
    recovery: Recovery,
    /// How many more cases of each kind can be standard ones.
    points: Range<usize>,
    races: Range<usize>,
    takeovers: Range<usize>,
    /// How many cases at new points have exceeded their allowance.
    deferred: usize,
    /// What the cost limits have left out.
    omissions: BTreeSet<String>,
    for_tasks: Vec<(usize, Case)>,
}

impl<'a> FollowUps<'a> {
    pub(super) fn new(application: &'a Application, survey: &Survey, standard: &Standard) -> Self {
        Self {
            application,
            recovery: Recovery::new(survey),
            points: 0..standard.work.len().max(MIN_POINTS),
            races: 0..MAX_RACES,
            takeovers: 0..MAX_TAKEOVERS,
            deferred: 0,
            omissions: standard.omissions.iter().cloned().collect(),
            for_tasks: standard.for_tasks.clone(),
        }
    }

    /// The further cases of a run that has passed.
    pub(super) fn of(
        &mut self,
        survey: &Survey,
        tier: Purpose,
        run: &Run,
        trace: &Trace<'_>,
    ) -> Vec<Job<Case, Purpose>> {
        let mut jobs = Vec::new();
        if tier.is_some() {
            let (longer, omission) = longer_outage(self.application, run);
            self.omissions.extend(omission);
            jobs.extend(longer.map(|case| standard_job(Tier::Long, case)));
        }
        // Long runs are too costly to repeat with further faults.
        let is_short = tier.is_some_and(|it| it < Tier::Long);
        if is_short {
            let role = run.case.faults.first().and_then(|it| role_with_tasks(trace, it));
            let late_replies = self.for_tasks.extract_if(.., |it| Some(it.0) == role);
            jobs.extend(late_replies.map(|it| standard_job(Tier::SlowReplies, it.1)));
            let sequels = self.recovery.sequels(self.application, survey, run, trace);
            jobs.extend(sequels.races.into_iter().map(|case| standard_job(Tier::Races, case)));
            jobs.extend(
                sequels.essential.into_iter().map(|case| standard_job(Tier::Recovery, case)),
            );
            jobs.extend(sequels.takeover.map(|case| rationed(&mut self.takeovers, case)));
            self.deferred += sequels.at_points.len().saturating_sub(self.points.len());
            jobs.extend(sequels.at_points.into_iter().map(|case| rationed(&mut self.points, case)));
        }
        let is_standard =
            is_short || run.case.faults.is_empty() && run.case.seed == survey.base.seed;
        let mut races =
            self.recovery.races_at_new_steps(self.application, run, trace, is_standard).into_iter();
        let first = races.by_ref().take(if is_standard { MAX_RACES_OF_RUN } else { 0 });
        jobs.extend(first.map(|case| rationed(&mut self.races, case)));
        jobs.extend(races.map(|case| Source::FollowUp.job(case)));
        jobs
    }

    /// A sentence for each thing that the standard cases have left out.
    pub(super) fn omissions(self) -> impl Iterator<Item = String> {
        let count = self.deferred;
        let deferral = (count > 0).then(|| {
            format!("The recovery code has many steps, so {count} of its faults are not among the standard cases.")
        });
        self.omissions.into_iter().chain(deferral)
    }
}
