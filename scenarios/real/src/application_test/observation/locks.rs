//! Follows the locks that belong to a session, such as PostgreSQL's advisory locks.
//!
//! A server grants such a lock again only after its release or the end of its session. A second grant
//! without a release therefore shows that the session has ended, whether or not its worker has noticed.

use super::operation::Operation;
use crate::virtual_time::wire::frame::Status;
use crate::virtual_time::wire::request::SessionLock;
use std::collections::BTreeMap;

/// Two operations on one lock, by their positions. The first is a grant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Anomaly {
    /// The lock is granted to another worker, and the first goes on with the work.
    TwoHolders(usize, usize),
    /// The holder's release is refused, as when a pool gives it to another session.
    Leak(usize, usize),
}

pub(crate) fn anomalies(
    operations: &[Operation],
    is_work: impl Fn(&Operation) -> bool,
) -> Vec<Anomaly> {
    let (mut holders, mut all) = (BTreeMap::<_, Vec<usize>>::new(), Vec::new());
    let process = |index: usize| (operations[index].route.worker, operations[index].starts);
    for (index, operation) in operations.iter().enumerate().filter(|it| it.1.answered.is_some()) {
        let is_done = operation.status == Some(Status::Done);
        let (SessionLock::Acquire(name) | SessionLock::Release(name)) =
            match &operation.request.lock {
                Some(lock) => lock,
                None if is_work(operation) => {
                    let superseded = holders.values_mut().find_map(|grants| {
                        let (last, earlier) = grants.split_last()?;
                        let last = Some(*last).filter(|it| operations[*it].end() < operation.at)?;
                        let own = earlier.iter().position(|it| process(*it) == process(index))?;
                        Some(Anomaly::TwoHolders(grants.remove(own), last))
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
                all.push(Anomaly::Leak(grant, index));
            }
            _ => {}
        }
    }
    all
}
