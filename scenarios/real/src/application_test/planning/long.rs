//! The cases that simulate minutes. Their cost is estimated in the engine's steps, and limited.

use super::points::{Phase, Point};
use super::survey::{DEFAULT_LEASE, Survey};
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::{SECOND, Ticks, duration, ticks};
use crate::application_test::observation::Party;
use crate::application_test::running::{Case, Fault, Run};
use crate::campaign::fault::{Action, Server, seconds};
use std::collections::BTreeSet;

/// The first outage shows what a second of one costs. The longest outlasts the usual limits on retries.
const FIRST_OUTAGE: Ticks = 20 * SECOND;
const LONGEST_OUTAGE: Ticks = 320 * SECOND;

/// An outage may cost this many steps, or this many times as much as the rest of its run.
const OUTAGE_STEPS: u64 = 30_000;
const OUTAGE_FACTOR: u64 = 4;

/// The steps of all cases that wait for a long lease.
const LEASE_STEPS: u64 = 600_000;

/// How many points from the grant of a long lease on get a fault.
const LEASED_POINTS: usize = 4;

/// The last point on each server, which comes after the workers have started.
pub(super) fn last_of_each_service<'a, 'b>(
    points: &'b [Point<'a>],
) -> impl Iterator<Item = &'b Point<'a>> {
    let mut all =
        Vec::from_iter(points.iter().filter(|it| it.operation.route.party == Party::Server));
    all.sort_by_key(|it| (it.phase == Phase::Work, it.operation.end()));
    let mut services = BTreeSet::new();
    all.into_iter().rev().filter(move |it| services.insert(it.operation.route.service))
}

pub(super) fn outages(application: &Application, points: &[Point<'_>]) -> Vec<Fault> {
    let outage = Action::RestartServer(Server::Leader, FIRST_OUTAGE);
    last_of_each_service(points).filter_map(|it| it.after(application, outage)).collect()
}

/// After a first outage, the longest one that is affordable, if that is much longer. Also returns a
/// sentence if its cost has shortened it.
pub(crate) fn longer_outage(
    application: &Application,
    run: &Run,
) -> (Option<Case>, Option<String>) {
    let [fault @ Fault { action: Action::RestartServer(_, FIRST_OUTAGE), .. }] =
        &run.case.faults[..]
    else {
        return (None, None);
    };
    let (steps, of_fault) = (run.history.steps, run.history.fault_steps.max(1));
    let allowed = OUTAGE_STEPS.max(OUTAGE_FACTOR * steps.saturating_sub(of_fault));
    let wanted = LONGEST_OUTAGE.min(fault.limit(application).unwrap_or_default());
    let affordable = (u64::from(FIRST_OUTAGE / SECOND) * allowed / of_fault * u64::from(SECOND))
        .min(wanted.into()) as Ticks;
    let size = if affordable == wanted || affordable >= 2 * FIRST_OUTAGE {
        affordable
    } else {
        FIRST_OUTAGE
    };
    let longer = Fault { action: fault.action.resized(size), ..fault.clone() };
    let (server, length) = (application.target_name(fault.peer), seconds(duration(size)));
    let note = (size < wanted).then(|| format!("The longest outage of {server} lasts {length}, because a longer one is costly to simulate."));
    ((size > FIRST_OUTAGE).then(|| run.case.with_faults(vec![longer])), note)
}

/// Crashes and pauses under a claim that lasts for minutes, with checks after it has expired. Also returns
/// a sentence if some are too costly.
pub(super) fn beyond_leases(
    application: &Application,
    survey: &Survey,
    work: &[&Point<'_>],
) -> (Vec<Case>, Option<String>) {
    let (mut crashes, mut pauses) = (Vec::new(), Vec::new());
    for (index, grant) in work.iter().enumerate() {
        let request = &grant.operation.request;
        // The expiry of a cache entry is no claim.
        let may_claim =
            grant.operation.is_visible() && (request.is_claim || !request.program.is_empty());
        let lease = request
            .leases
            .iter()
            .map(|it| ticks(*it))
            .max()
            .filter(|it| *it > DEFAULT_LEASE && may_claim);
        let Some(lease) = lease else { continue };
        let held = work[index..]
            .iter()
            .filter(|it| it.key.step.role == grant.key.step.role && !it.operation.is_uncommitted);
        for point in held.take(LEASED_POINTS) {
            let late = Case { settle_ms: survey.base.settle_ms + lease, ..survey.base.clone() };
            crashes.extend(
                point
                    .after(application, Action::Crash)
                    .map(|it| (lease, late.with_faults(vec![it]))),
            );
            let pause = point.after(application, Action::Pause(lease + survey.sizes[0]));
            pauses.extend(
                pause
                    .filter(|it| it.action.size() > lease)
                    .map(|it| (lease, survey.base.with_faults(vec![it]))),
            );
        }
    }
    let (mut cases, mut spent, mut omitted) = (Vec::new(), 0, None);
    for (lease, case) in crashes.into_iter().chain(pauses) {
        let cost = survey.steps_per_second() * u64::from(lease / SECOND);
        if cases.contains(&case) {
            continue;
        } else if spent + cost > LEASE_STEPS {
            omitted.get_or_insert(lease);
        } else {
            spent += cost;
            cases.push(case);
        }
    }
    let note = |lease| {
        format!(
            "Some faults under a lease of {} are not followed until it expires, because that is costly to simulate.",
            seconds(duration(lease))
        )
    };
    (cases, omitted.map(note))
}
