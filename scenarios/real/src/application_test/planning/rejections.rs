//! The standard cases in which a server rejects one request of the work.

use super::faults::place;
use super::points::{Phase, Point};
use crate::application_test::description::application::Application;
use crate::application_test::observation::Effect;
use crate::application_test::running::Fault;
use crate::campaign::fault::Action;
use std::collections::BTreeSet;

/// Even an application with few transactions gets this many cases, if it has the statements.
const MIN_CASES: usize = 6;

/// A rejection of each change, and of each read inside a transaction.
///
/// Unlike a crash, an error has another effect at each statement of a transaction, because the program's
/// handlers decide what is committed. Still, there are no more cases than a crash has, so the transactions
/// take turns. The rest are enumerated cases.
pub(super) fn faults(application: &Application, points: &[Point<'_>]) -> Vec<Fault> {
    let work = Vec::from_iter(points.iter().filter(|it| it.phase == Phase::Work));
    let (mut ranked, mut seen) = (Vec::<(_, Fault)>::new(), BTreeSet::new());
    let mut transactions = Vec::new();
    for point in &work {
        let (effect, transaction) = (point.operation.effect, point.operation.transaction);
        if (effect == Effect::Change || transaction.is_some())
            && let Some(fault) = point.before(application, Action::Reject)
            && seen.insert(place(&fault))
        {
            let turn = transactions.iter().filter(|it| Some(**it) == transaction).count();
            transactions.extend(transaction);
            ranked.push(((effect, turn), fault));
        }
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    let limit = work.iter().filter(|it| !it.operation.is_uncommitted).count().max(MIN_CASES);
    ranked.into_iter().take(limit).map(|(_, fault)| fault).collect()
}
