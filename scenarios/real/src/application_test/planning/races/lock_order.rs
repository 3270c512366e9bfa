//! Finds two connections that take the same two locks in opposite orders, and can therefore deadlock.

use super::{Finder, MAX_USES};
use crate::application_test::observation::{Effect, Operation};

/// A service, a table or key, and the values that select the rows.
type Lock<'a> = (usize, &'a str, &'a [String]);

/// What an operation keeps locked after its reply.
fn lock(operation: &Operation) -> Option<Lock<'_>> {
    let Operation { request, route, .. } = operation;
    let holds = operation.is_uncommitted && request.effect == Effect::Change
        || request.is_claim && !operation.is_denied();
    let resource = request.accesses.iter().min_by_key(|it| !it.is_write).filter(|_| holds)?;
    Some((route.service, &resource.name, &request.selectors))
}

impl<'a> Finder<'a> {
    /// The locks that an operation's transaction has taken before it. Outside a transaction, those that
    /// its connection has taken directly before it.
    fn earlier_locks(&self, index: usize) -> impl Iterator<Item = Lock<'a>> {
        let (operations, own) = (self.trace.operations, &self.trace.operations[index]);
        let all = &self.connections[&own.route.connection];
        let earlier = all[..all.partition_point(|it| *it < index)].iter().rev().take(MAX_USES);
        earlier
            .map(move |it| &operations[*it])
            .take_while(move |it| {
                it.transaction == own.transaction
                    && (own.transaction.is_some() || lock(it).is_some())
            })
            .filter_map(lock)
    }

    /// The first later operation that wants a lock of this one's connection, and has the lock that this one wants.
    pub(super) fn inversion(&self, held: usize) -> Option<usize> {
        let operations = self.trace.operations;
        let wanted = lock(&operations[held])?;
        let rival = |ours: Lock<'a>| {
            let uses = self.uses.get(&(ours.0, ours.1))?;
            let mut later = uses[uses.partition_point(|it| *it <= held)..].iter().take(MAX_USES);
            later.find(|it| {
                lock(&operations[**it]) == Some(ours)
                    && self.is_independent(&operations[**it], held)
                    && self.earlier_locks(**it).any(|theirs| theirs == wanted)
            })
        };
        self.earlier_locks(held).filter(|it| *it != wanted).filter_map(rival).min().copied()
    }
}
