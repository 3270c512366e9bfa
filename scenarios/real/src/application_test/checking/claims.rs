//! The built-in checks of claims, and the words for the signs that violate them.

use crate::application_test::description::application::Application;
use crate::application_test::description::config::Delivery;
use crate::application_test::observation::Operation;
use crate::application_test::observation::claims::{Kind, Norm, Sign, Strength};
use crate::secrets::mask_report;
use crate::virtual_time::wire::request::KeyUse;
use locklab_contract::time::Time;

/// The name of each check in reports, and the kind of sign that violates it.
pub(crate) const CHECKS: [(&str, Kind); 4] = [
    ("only its holder changes a lock", Kind::Intrusion),
    ("a healthy worker keeps its job", Kind::Redelivery),
    ("abandoned jobs are taken over", Kind::Orphan),
    ("recurring work goes on", Kind::Stall),
];

/// The kind of sign that violates the check with this name, unless that is the application's own.
pub(crate) fn kind_of(application: &Application, name: &str) -> Option<Kind> {
    let is_own = application.file.invariants.iter().any(|it| it.name == name);
    CHECKS.iter().find(|it| it.0 == name && !is_own).map(|it| it.1)
}

/// Whether a check is worth reporting as held.
pub(crate) fn applies(application: &Application, norm: &Norm, kind: Kind) -> bool {
    !norm.subjects(kind).is_empty()
        && match kind {
            Kind::Orphan => application.file.delivery == Some(Delivery::AtLeastOnce),
            Kind::Stall => application.file.progress.is_none(),
            // An invariant says which repetitions matter.
            Kind::Repetition => application.file.invariants.is_empty(),
            _ => true,
        }
}

/// Whether a sign violates its check, if it lasts.
pub(crate) fn is_violation(application: &Application, sign: &Sign) -> bool {
    sign.strength == Strength::Proof
        || sign.kind == Kind::Orphan && application.file.delivery == Some(Delivery::AtLeastOnce)
}

/// Says what has happened, in a run that has lasted until `now`.
pub(crate) fn describe(
    application: &Application,
    operations: &[Operation],
    sign: &Sign,
    now: Time,
) -> String {
    let Sign { subject, object, .. } = sign;
    let name = |worker: usize| &application.workers[worker].0;
    let (worker, evidence) = (name(sign.worker), sign.evidence.map(|it| &operations[it]));
    let other = evidence.map_or(worker, |it| name(it.route.worker));
    let request = evidence.map_or("", |it| &it.texts[0]);
    let last = sign.claim.map(|it| operations[it].at).unwrap_or_default();
    let since = format!("{} s", now.since(last).as_secs());
    let text = match sign.kind {
        Kind::TwoHolders => format!(
            "two workers hold one lock: {worker} goes on with its work although its session has ended, and \
             {other} has been granted `{request}`"
        ),
        Kind::Leak => format!(
            "a lock stays taken: the release `{request}` of {other} is refused, as when a pool sends it to \
             another session"
        ),
        Kind::Intrusion => {
            let verb = match sign.key_use {
                Some(KeyUse::Release) => "releases",
                Some(KeyUse::Renew) => "renews",
                _ => "overwrites",
            };
            format!("{other} {verb} the lock `{object}` while {worker} holds it and is healthy")
        }
        Kind::Redelivery => {
            let renews = if sign.strength == Strength::Proof { ", renews its claim" } else { "" };
            format!(
                "`{subject}` hands out the job `{object}` again while {worker} is healthy{renews} and is \
                 still at it"
            )
        }
        Kind::Orphan => format!(
            "{worker} has ended with the job `{object}` from `{subject}`, and no worker has taken it over \
             {since} after its delivery"
        ),
        Kind::Silence => format!(
            "{worker} is running, but has not sent `{subject}` for {since}, although it keeps \
             doing so without faults"
        ),
        Kind::Stall => format!(
            "`{subject}` has not succeeded for any worker for {since}, although it recurs without faults"
        ),
        Kind::Repetition => {
            let effect = match evidence.is_some_and(|it| it.request.is_cumulative) {
                true => "work is done twice",
                false => "an update may be lost",
            };
            let first = if other == worker { "it".to_owned() } else { worker.clone() };
            format!(
                "{effect}: {other} sends `{subject}` with the value `{object}`, as {first} has done \
                 before, although that value is new each time without faults"
            )
        }
    };
    mask_report(&text).into_owned()
}
