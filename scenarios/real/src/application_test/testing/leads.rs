//! Decides what follows from the signs of a run: further cases, a warning or a finding.
//!
//! A sign is first a lead. If the cases that pursue it violate an invariant, that is the finding. The run
//! is then repeated with the checks of claims, which wait to see whether the sign lasts.

use super::follow_ups::{Purpose, standard_job};
use crate::application_test::checking::claims::{CHECKS, describe, is_violation, kind_of};
use crate::application_test::description::application::Application;
use crate::application_test::observation::claims::{Kind, Sign, Strength, Symptom};
use crate::application_test::planning::{Survey, Tier, Trace, pursue};
use crate::application_test::running::{Case, Run};
use crate::campaign::schedule::{Job, Source};
use crate::campaign::tally::{Tally, subject};
use locklab_test_report::Warning;
use std::collections::{BTreeMap, BTreeSet};

/// How many repetitions for one topic are standard cases.
const MAX_CONFIRMATIONS: usize = 4;

/// The symptom and the subject of a sign.
type Topic = (Symptom, String);

/// The kinds of a case's faults, each with whether it waits for the clock.
type Faults = Vec<(&'static str, bool)>;

pub(super) struct Leads<'a> {
    application: &'a Application,
    /// What has been pursued, each with whether a standard case has shown it.
    pursued: BTreeSet<(Topic, Faults, bool)>,
    /// The faults with which each topic has been repeated.
    repeated: BTreeMap<Topic, BTreeSet<Faults>>,
    /// The topics of runs that have violated an invariant, and those with a warning.
    harmful: BTreeSet<Topic>,
    warned: BTreeSet<Topic>,
    /// The names of the warnings whose runs have not been saved yet.
    pub(super) unsaved: Vec<String>,
    /// Whether all further cases check the claims, because that costs less than repeating them.
    pub(super) checks_every_case: bool,
}

fn topic(sign: &Sign) -> Topic {
    (sign.symptom(), sign.subject.clone())
}

impl<'a> Leads<'a> {
    pub(super) fn new(application: &'a Application) -> Self {
        let (pursued, repeated, harmful, warned, unsaved) = Default::default();
        Self { application, pursued, repeated, harmful, warned, unsaved, checks_every_case: false }
    }

    /// Removes the checks of claims from the violations of a run, if a finding already shows the harm.
    pub(super) fn sift(&mut self, run: &Run, bugs: &mut Vec<String>, tally: &mut Tally) {
        let application = self.application;
        let events = || run.history.signs.iter().filter(|it| !it.may_end());
        if bugs.iter().any(|it| kind_of(application, it).is_none()) {
            self.harmful.extend(events().map(topic));
        }
        for sign in events().filter(|it| is_violation(application, it)) {
            let names = CHECKS.iter().map(|it| it.0);
            for name in names.filter(|it| kind_of(application, it) == Some(sign.kind)) {
                tally.violated.insert(name.to_owned());
                bugs.retain(|it| it != name || !self.harmful.contains(&topic(sign)));
            }
        }
    }

    /// Warns of the signs of a run that has passed, and returns the cases that they lead to.
    pub(super) fn follow(
        &mut self,
        survey: &Survey,
        tier: Purpose,
        (run, trace): (&Run, &Trace<'_>),
        tally: &mut Tally,
    ) -> Vec<Job<Case, Purpose>> {
        let faults = run.case.faults.iter().map(|it| (it.action.kind(), it.after_clock_reads > 0));
        let (faults, mut jobs) = (Vec::from_iter(faults), Vec::new());
        for sign in &run.history.signs {
            let (topic, is_proof) = (topic(sign), is_violation(self.application, sign));
            // Long runs are too costly to repeat in the standard cases, unless they may show a bug.
            let is_standard = is_proof || tier.is_some_and(|it| it < Tier::Long);
            let job = |is_standard: bool, rank, case| match is_standard {
                true => Job { rank, ..standard_job(Tier::Leads, case) },
                false => Source::FollowUp.job(case),
            };
            // Only the fault that has silenced a worker can silence its copy.
            let variant = if sign.kind == Kind::Silence { faults.clone() } else { Faults::new() };
            let key = (topic.clone(), variant, is_standard);
            if !self.pursued.contains(&key) && !self.harmful.contains(&topic) {
                let mut cases = pursue(self.application, survey, run, trace, sign);
                self.pursued.extend((!cases.is_empty()).then_some(key));
                cases.retain(|case| jobs.iter().all(|it: &Job<Case, Purpose>| it.case != *case));
                jobs.extend(cases.into_iter().map(|case| job(is_standard, 0, case)));
            }
            if sign.strength == Strength::Hint || !is_proof && self.warned.contains(&topic) {
                continue;
            }
            if !is_proof && (run.case.checks_claims || !sign.may_end()) {
                self.warn(run, sign, tally);
            } else if !run.case.checks_claims && !self.harmful.contains(&topic) {
                // Whether a sign ends differs from run to run, so every one that may be a bug is examined.
                let is_open = is_proof && sign.may_end();
                self.checks_every_case |= is_open;
                let tried = self.repeated.entry(topic).or_default();
                let case = Case { checks_claims: true, ..run.case.clone() };
                if (tried.insert(faults.clone()) || is_open)
                    && jobs.iter().all(|it| it.case != case)
                {
                    let is_needed = is_open || is_standard && tried.len() <= MAX_CONFIRMATIONS;
                    jobs.push(job(is_needed, 1, case));
                }
            }
        }
        jobs
    }

    fn warn(&mut self, run: &Run, sign: &Sign, tally: &mut Tally) {
        let (history, after) = (&run.history, run.as_injected().describe());
        let text = describe(self.application, history.operations(), sign, history.end);
        let request = || subject(sign.evidence.map_or("", |it| &history.operations()[it].texts[0]));
        let step = run.case.step().map(|it| format!(" at `{it}`")).unwrap_or_default();
        let warning = |kind, advice: &str| {
            Warning::new(kind, format!("{text}, {after}{step}{advice}")).about(&sign.subject)
        };
        let warning = match sign.kind {
            Kind::TwoHolders => Warning::new("two-workers-hold-one-lock", &*text).about(&request()),
            Kind::Leak => Warning::new("a-lock-stays-taken", &*text).about(&request()),
            Kind::Intrusion => warning("another-worker-changes-a-lock", ""),
            Kind::Redelivery => warning("a-job-has-two-workers", ""),
            Kind::Orphan => warning(
                "a-job-is-abandoned",
                ". If no job may be lost, set `delivery = \"at-least-once\"` in app.toml",
            ),
            Kind::Silence | Kind::Stall => warning("a-worker-stops-a-step", ""),
            Kind::Repetition => warning(
                "a-write-is-repeated",
                ". If that must not happen, add an `[[invariant]]` to app.toml",
            ),
        };
        let (name, known) = (warning.name.clone(), tally.report.warnings.0.len());
        tally.warn(warning);
        self.unsaved.extend((tally.report.warnings.0.len() > known).then_some(name));
        // Each request for a session's lock has its own warning.
        let is_final = !matches!(sign.kind, Kind::TwoHolders | Kind::Leak);
        self.warned.extend(is_final.then(|| topic(sign)));
    }
}
