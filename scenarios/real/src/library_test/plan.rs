//! Checks the adapter, and plans the standard and enumerated cases.

use super::artifact::TestArtifact;
use super::boundaries::Baseline;
use super::case::{Case, Trigger};
use super::history::History;
use super::profile::Profile;
use super::races::Races;
use super::runner::{Runner, Subject};
use super::search::{Search, Twist};
use super::workload::{Library, Purpose};
use super::{
    adapter_checks, boundaries, deadlines, enumeration, failover, follow_up, own_servers, suite,
};
use crate::Adapter;
use crate::adapter::Lack;
use crate::campaign::budget::Budget;
use crate::campaign::run::{Plan, run, stamp, unprepared};
use crate::campaign::schedule::{Job, Source};
use crate::campaign::tally::step_claim;
use crate::campaign::workload::Runner as _;
use crate::campaign::{Observer, TestOptions};
use locklab_driver::RealError;
use locklab_driver::declaration::LockClass;
use locklab_test_report::{GuaranteeRow, Rule, TestReport};
use std::time::Duration;

/// The default lease, unless the adapter asks for a longer one. Many servers expire leases with a
/// granularity of half a second or more.
const MIN_DEFAULT_LEASE: Duration = Duration::from_secs(2);

pub(super) fn default_lease(adapter: &Adapter) -> Duration {
    let least =
        if adapter.about.lacks(Lack::LeaseSetting) { Duration::ZERO } else { MIN_DEFAULT_LEASE };
    adapter.about.lease.max(least)
}

pub(super) fn test(
    subject: Subject<'_>,
    budget: &Budget<'_>,
    observer: &dyn Observer<TestArtifact>,
) -> Result<TestReport, RealError> {
    let options = budget.options;
    let lease = options.lease.unwrap_or(default_lease(subject.adapter()));
    let profile = Profile { is_lease_chosen: options.lease.is_some(), ..subject.profile(lease)? };
    let mut report = TestReport {
        lock: subject.name(),
        library: profile.description.label(),
        declares: profile.describe(),
        lease_ms: lease.as_millis() as u64,
        guarantees: guarantees(&profile),
        ..TestReport::default()
    };
    let mut runner = Runner::new(subject, profile);
    match plan(&mut runner, options, &mut report) {
        Ok(Some(plan)) => {
            let profile = runner.profile.clone();
            Ok(run(
                plan,
                report,
                runner,
                || Runner::new(subject, profile.clone()),
                budget,
                observer,
            ))
        }
        Ok(None) => Ok(stamp(report, budget)),
        Err(error) => unprepared(error, report, budget),
    }
}

/// The guarantees that apply to a lock.
fn guarantees(profile: &Profile) -> Vec<GuaranteeRow> {
    let all = [
        (Rule::MutualExclusion, true),
        (Rule::UsableGrant, true),
        (Rule::HolderKeepsLock, true),
        (Rule::RenewalSurvivesErrors, profile.class() == LockClass::RenewedLease),
        (Rule::LossReported, true),
        (Rule::OwnerIsolation, true),
        (Rule::TokenOrder, profile.description.tokens),
        (Rule::NoLeak, true),
        (Rule::NoLostWakeup, true),
        (Rule::NoDeadlock, true),
        (Rule::Fairness, profile.features.fair),
    ];
    let applicable = all.into_iter().filter(|(_, applies)| *applies);
    applicable
        .map(|(guarantee, _)| GuaranteeRow {
            guarantee,
            invariant: None,
            exercised_runs: 0,
            warning: None,
        })
        .collect()
}

/// Returns `None` if an adapter check shows that the library cannot be tested.
fn plan<'a>(
    runner: &mut Runner<'a>,
    options: &TestOptions,
    report: &mut TestReport,
) -> Result<Option<Plan<Runner<'a>, Library>>, RealError> {
    let lease = runner.profile.lease;
    let (checks, failed) = adapter_checks::run(runner)?;
    (report.adapter_checks, report.declares) = (checks, runner.profile.describe());
    if report.adapter_checks.iter().any(|check| check.is_fatal) {
        return Ok(None);
    }
    let suite = suite::cases(&runner.profile, lease);
    let mut standard = [failed.early, suite.clone(), failed.late].concat();
    if !runner.is_deterministic() {
        standard.retain(|case| case.faults().all(|it| matches!(it.trigger, Trigger::After(_))));
        let jobs = standard.into_iter().map(|case| Source::Standard.job(case)).collect();
        let workload = Library::new(runner.profile.clone(), None, Races::default());
        return Ok(Some(Plan { workload, jobs, first: None, claim: None }));
    }
    if runner.profile.elects {
        runner.profile.failover = failover::measure(runner, lease)?;
    }
    let (baselines, profile) = (baselines(runner, &mut standard)?, runner.profile.clone());
    // They follow the cheapest cases, so that even a short test has a failover.
    let of_servers = [own_servers::cases(runner, report)?, failover::cases(&profile, lease)];
    standard.splice(3..3, of_servers.concat());
    let mut jobs = Vec::from_iter(standard.into_iter().map(|case| Source::Standard.job(case)));
    let steps = boundaries::steps(&baselines);
    let claim = step_claim(&["crash", "reset", "pause"], "client", steps.len());
    for (step, cases) in steps {
        jobs.extend(
            cases.map(|case| Job { step: Some(step.clone()), ..Source::Standard.job(case) }),
        );
    }
    jobs.extend(super::rejections::standard(&baselines).map(|case| Source::Standard.job(case)));
    let varies_lease = options.lease.is_none() && !profile.lacks_lease_setting;
    let short = follow_up::short_leases(&profile, lease).into_iter().filter(|_| varies_lease);
    let at_deadlines = deadlines::cases(runner, lease)?;
    let mut others = enumeration::cases(&profile, lease, &baselines, at_deadlines);
    others.retain(|case| jobs.iter().all(|job| job.case != *case));
    let enumerated = (short.map(|case| (Purpose::ShortLease, case)))
        .chain([(Purpose::NameSweep, follow_up::name_probe(lease))])
        .chain(others.into_iter().map(|case| (Purpose::Plain, case)));
    jobs.extend(enumerated.map(|(purpose, case)| Job { purpose, ..Source::Enumerated.job(case) }));
    let twists = Twist::all(&profile, varies_lease);
    let search = Search::new(options.seed, options.shard.0, suite, twists);
    let claim = claim.map(|claim| claim + " from acquire to release");
    let races = Races::after(baselines.iter().map(|(_, history)| history));
    let workload = Library::new(profile, Some(search), races);
    Ok(Some(Plan { workload, jobs, first: None, claim }))
}

/// Runs the fault-free cases whose messages get faults. One that fails joins the `standard` cases.
fn baselines(
    runner: &mut Runner<'_>,
    standard: &mut Vec<Case>,
) -> Result<Vec<(Baseline, History)>, RealError> {
    let mut baselines = Vec::new();
    for baseline in boundaries::baselines(&runner.profile, runner.profile.lease) {
        match runner.run(baseline.case.clone()) {
            Err(RealError::Stopped) => return Err(RealError::Stopped),
            Err(_) => standard.push(baseline.case),
            Ok(run) => {
                standard.extend(run.verdict.bug().map(|_| run.case));
                baselines.push((baseline, run.history));
            }
        }
    }
    Ok(baselines)
}
