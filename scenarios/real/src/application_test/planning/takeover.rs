//! Ends a pause just after another worker has taken over, so that the two work at the same time.
//! After a longer pause, the successor has usually finished.

use super::points::Trace;
use super::survey::Survey;
use crate::application_test::description::ticks::ticks;
use crate::application_test::observation::{Party, Step};
use crate::application_test::running::Fault;
use crate::campaign::fault::Action;
use std::collections::BTreeSet;

/// The shorter form of a pause, if another worker has taken over during it. `usual` has the steps of the
/// runs without faults.
pub(super) fn shortened(
    survey: &Survey,
    usual: &BTreeSet<Step>,
    trace: &Trace<'_>,
    pause: &Fault,
) -> Option<Fault> {
    let before = || trace.operations.iter().filter(|it| it.at < pause.start() && it.is_visible());
    let lease = before()
        .filter(|it| it.route.worker == pause.worker && it.route.party == Party::Server)
        .rev()
        .find_map(|it| Some((it, it.at + *it.request.leases.iter().min()?)));
    let active = BTreeSet::from_iter(
        before().filter(|it| survey.focus.covers(it)).map(|it| it.route.worker),
    );
    let during = trace.iter().filter(|(it, _)| {
        (pause.start()..pause.end()).contains(&it.end())
            && it.route.worker != pause.worker
            && !it.route.is_reliable
            && (it.is_visible() || it.is_grant())
    });
    let during = Vec::from_iter(during);
    let runs_recovery = during.iter().position(|it| !usual.contains(it.1));
    let gets_lease = during.iter().position(|(it, _)| {
        lease.is_some_and(|(own, expiry)| it.end() >= expiry && it.shared_with(own).is_some())
    });
    let leaves_standby = during.iter().position(|(it, _)| {
        active.contains(&pause.worker)
            && !active.contains(&it.route.worker)
            && survey.focus.covers(it)
    });
    let takeover = runs_recovery.into_iter().chain(gets_lease).min().or(leaves_standby)?;
    // Recovery code often only frees the job, and the next grant begins it.
    let begin = during[takeover..].iter().find(|it| it.0.is_grant()).unwrap_or(&during[takeover]);
    let size = ticks(begin.0.end().since(pause.start())) + 1;
    (size < pause.action.size()).then(|| Fault { action: Action::Pause(size), ..pause.clone() })
}
