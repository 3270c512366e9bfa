//! Follows the locks that belong to a session, such as PostgreSQL's advisory locks.
//!
//! A server grants such a lock again only after its release or the end of its session. A second grant
//! without a release therefore shows that the session has ended, whether or not its worker has noticed.

use super::{Kind, Sign};
use crate::application_test::observation::vocabulary::without_numbers;
use crate::application_test::observation::{Operation, Status};
use crate::virtual_time::wire::request::SessionLock;
use std::collections::{BTreeMap, BTreeSet};

/// The locks that a run acquires.
pub(super) fn names(operations: &[Operation]) -> BTreeSet<String> {
    let name = |it: &Operation| match &it.request.lock {
        Some(SessionLock::Acquire(name)) => Some(subject(name)),
        _ => None,
    };
    operations.iter().filter_map(name).collect()
}

fn subject(name: &str) -> String {
    without_numbers(&crate::secrets::mask_report(name))
}

/// The locks that have two holders, or whose release is refused.
pub(crate) fn signs(operations: &[Operation], is_work: impl Fn(&Operation) -> bool) -> Vec<Sign> {
    let sign = |kind, name: &str, pair| Sign {
        subject: subject(name),
        ..Sign::between(kind, operations, pair)
    };
    let (mut holders, mut all) = (BTreeMap::<(_, &String), Vec<usize>>::new(), Vec::new());
    let process = |index: usize| (operations[index].route.worker, operations[index].starts);
    for (index, operation) in operations.iter().enumerate().filter(|it| it.1.answered.is_some()) {
        let is_done = operation.status == Some(Status::Done);
        let (SessionLock::Acquire(name) | SessionLock::Release(name)) =
            match &operation.request.lock {
                Some(lock) => lock,
                None if is_work(operation) => {
                    let superseded = holders.iter_mut().find_map(|((_, name), grants)| {
                        let (last, earlier) = grants.split_last()?;
                        let last = Some(*last).filter(|it| operations[*it].end() < operation.at)?;
                        let own = earlier.iter().position(|it| process(*it) == process(index))?;
                        Some(sign(Kind::TwoHolders, name, [grants.remove(own), last]))
                    });
                    all.extend(superseded);
                    continue;
                }
                None => continue,
            };
        // A worker that uses the lock again has learnt whether it holds it.
        let grants = holders.entry((operation.route.service, name)).or_default();
        let own = grants.iter().position(|it| process(*it) == process(index));
        let is_last = own.is_some_and(|it| it + 1 == grants.len());
        match (&operation.request.lock, own.map(|it| grants.remove(it))) {
            (Some(SessionLock::Acquire(_)), _) if is_done => {
                // A request that has waited for the lock is answered after later ones.
                let place = grants.partition_point(|it| operations[*it].end() <= operation.end());
                grants.insert(place, index);
            }
            (Some(SessionLock::Release(_)), Some(grant))
                if is_last
                    && operation.status == Some(Status::Empty)
                    && operations[grant].route.connection == operation.route.connection =>
            {
                all.push(sign(Kind::Leak, name, [grant, index]));
            }
            _ => {}
        }
    }
    all
}
