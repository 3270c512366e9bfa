//! A resource at its master: the granted locks, the conversion queue and the wait queue.
//!
//! The grant order is that of VMS, as implemented in Linux (`fs/dlm/lock.c`, `_can_be_granted`):
//!
//! - A conversion is granted immediately if its mode is compatible with all other granted locks and
//!   no conversion is queued. Without [`quecvt`](super::Dlm::quecvt), it may overtake queued
//!   conversions.
//! - A new request is granted immediately if its mode is compatible and both queues are empty.
//! - Otherwise it is queued. Only the head of a queue can be granted, and conversions go first.

#[cfg(test)]
mod tests;

use super::modes::{ValueWay, covers, value_way, writes_alone};
use super::{Dlm, DlmRequest, ReportedLock};
use locklab_contract::prelude::*;

/// The lock of one node on a resource.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) struct NodeLock {
    /// The number of its newest request.
    pub number: u64,
    /// The mode that it is granted; `None` if it has no lock.
    pub granted: Option<Mode>,
    /// The mode that it converts to, or waits for.
    pub wants: Option<Mode>,
    /// True if the newest request was refused, for it would have had to wait.
    refused: bool,
    /// True if the value block came with the grant.
    with_value: bool,
    /// The strictest mode that it was told to be in the way of.
    told: Option<Mode>,
}

/// Something that a master tells a node about its lock on a resource.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DlmNotice {
    /// The request of this number is granted; the value block comes along or not.
    Granted(u64, Option<u64>),
    /// The request of this number would have to wait, and is forgotten (`NOQUEUE`).
    Refused(u64),
    /// The lock of this number is in the way of somebody who wants this mode.
    Blocking(u64, Mode),
}

/// The notices of one step, each with the node that it is for.
pub(super) type DlmNotices = Vec<(ClientId, DlmNotice)>;

/// A resource, as its master keeps it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) struct DlmResource {
    locks: BTreeMap<ClientId, NodeLock>,
    converting: Vec<ClientId>,
    waiting: Vec<ClientId>,
    value: u64,
}

impl DlmResource {
    /// Returns the locks of all nodes that have ever asked.
    #[cfg(test)]
    pub(crate) fn locks(&self) -> &BTreeMap<ClientId, NodeLock> {
        &self.locks
    }

    /// Returns the nodes that convert, and then those that wait: each in its order.
    #[cfg(test)]
    pub(crate) fn lines(&self) -> [&[ClientId]; 2] {
        [&self.converting, &self.waiting]
    }

    /// Returns the value block.
    #[cfg(test)]
    pub(crate) fn value(&self) -> u64 {
        self.value
    }

    /// Returns the nodes that have a lock which can be in somebody's way, with their modes.
    pub(super) fn owners(&self) -> Vec<(ClientId, Mode)> {
        let granted = |(node, lock): (&ClientId, &NodeLock)| Some((*node, lock.granted?));
        let owners = self.locks.iter().filter_map(granted);
        owners.filter(|(_, mode)| *mode != Mode::Null).collect()
    }

    /// Returns the nodes that must do something before the request of this number is granted: those that have
    /// the resource in a mode that does not go with it, and those that stand in line before it.
    pub(super) fn in_the_way(&self, node: ClientId, number: u64) -> Vec<ClientId> {
        let wants = self.locks.get(&node).filter(|lock| lock.number == number);
        let Some(wants) = wants.and_then(|lock| lock.wants) else { return Vec::new() };
        let line = self.converting.iter().chain(&self.waiting);
        let before: BTreeSet<ClientId> = line.copied().take_while(|other| *other != node).collect();
        let others = self.locks.iter().filter(|(other, _)| **other != node);
        let blocks = |other: &ClientId, lock: &NodeLock| {
            before.contains(other) || lock.granted.is_some_and(|mode| !wants.goes_with(mode))
        };
        others.filter(|(other, lock)| blocks(other, lock)).map(|(other, _)| *other).collect()
    }

    /// Takes a request: a new lock, a conversion, or an unlock. A copy is answered, and nothing else.
    pub(super) fn request(&mut self, rules: Dlm, node: ClientId, asked: DlmRequest) -> DlmNotices {
        let mut notices = Vec::new();
        let lock = self.locks.entry(node).or_default();
        if asked.number < lock.number {
            return notices;
        }
        if asked.number > lock.number {
            self.take(rules, node, asked, &mut notices);
        } else if lock.wants.is_none() {
            notices.push((node, self.answer(node)));
        } else {
            // It still waits: whoever is in its way may not have heard of it.
            self.locks.values_mut().for_each(|lock| lock.told = None);
        }
        self.serve(rules, &mut notices);
        notices
    }

    fn take(&mut self, rules: Dlm, node: ClientId, asked: DlmRequest, notices: &mut DlmNotices) {
        self.leave_line(node);
        let Some(lock) = self.locks.get_mut(&node) else { return };
        if lock.granted.is_some_and(writes_alone) {
            // Whatever it asks for: in a conversion deadlock it loses its mode before it is granted the next,
            // and who gives up a request may have been granted it and not know the newest value.
            self.value = self.value.max(asked.value);
        }
        *lock = NodeLock { number: asked.number, granted: lock.granted, ..NodeLock::default() };
        if asked.mode.is_none() {
            lock.granted = None;
            notices.push((node, self.answer(node)));
            return;
        }
        lock.wants = asked.mode;
        if rules.keep_null {
            // A new lock begins in null mode, which is granted without standing in line (`EXPEDITE`).
            lock.granted.get_or_insert(Mode::Null);
        }
        if self.can_be_granted(rules, node, true) {
            notices.push((node, self.grant(node)));
        } else if rules.noqueue || (asked.in_use && self.denies_upgrade(rules, node)) {
            self.refuse(node, notices);
        } else {
            self.enqueue_waiter(rules, node);
        }
    }

    /// Returns true if a node that converts has what somebody before it waits for, and would wait for that one: a
    /// conversion deadlock.
    fn would_deadlock(&self, node: ClientId) -> bool {
        let granted = self.locks.get(&node).and_then(|lock| lock.granted);
        let wants = |other: &ClientId| self.locks.get(other).and_then(|lock| lock.wants);
        let mut before = self.converting.iter().filter_map(wants);
        granted.is_some_and(|granted| before.any(|wants| !wants.goes_with(granted)))
    }

    /// Returns true if the conversion of a lock that is in use fails with `EDEADLK`.
    fn denies_upgrade(&self, rules: Dlm, node: ClientId) -> bool {
        rules.convdeadlk && !rules.demote_upgrades && self.would_deadlock(node)
    }

    /// Forgets a request that would have to wait, or would end in a deadlock (`EDEADLK`). Those in its way are told all
    /// the same, or a lock that nobody uses would never come free (`NOQUEUEBAST`).
    fn refuse(&mut self, node: ClientId, notices: &mut DlmNotices) {
        let Some(lock) = self.locks.get_mut(&node) else { return };
        let wants = lock.wants.take();
        (lock.refused, lock.with_value) = (true, false);
        notices.push((node, DlmNotice::Refused(lock.number)));
        for (other, lock) in self.locks.iter().filter(|(other, _)| **other != node) {
            if let (Some(granted), Some(wants)) = (lock.granted, wants)
                && !wants.goes_with(granted)
            {
                notices.push((*other, DlmNotice::Blocking(lock.number, wants)));
            }
        }
    }

    /// Adds a node that cannot be granted what it wants to one of the lines.
    fn enqueue_waiter(&mut self, rules: Dlm, node: ClientId) {
        if self.locks.get(&node).is_none_or(|lock| lock.granted.is_none()) {
            return self.waiting.push(node);
        }
        if rules.convdeadlk && self.would_deadlock(node) {
            self.locks.entry(node).or_default().granted = Some(Mode::Null);
        }
        self.converting.push(node);
    }

    fn leave_line(&mut self, node: ClientId) {
        self.converting.retain(|other| *other != node);
        self.waiting.retain(|other| *other != node);
    }

    /// Returns true if a node can have what it wants: right when it asks, or later, from its line.
    fn can_be_granted(&self, rules: Dlm, node: ClientId, now: bool) -> bool {
        let Some((lock, wants)) = self.locks.get(&node).and_then(|lock| Some((lock, lock.wants?)))
        else {
            return false;
        };
        let mut others = self.locks.iter().filter(|(other, _)| **other != node);
        if !others.all(|(_, other)| other.granted.is_none_or(|mode| wants.goes_with(mode))) {
            return false;
        }
        match lock.granted {
            Some(granted) if now => {
                !rules.quecvt || covers(granted, wants) || self.converting.is_empty()
            }
            Some(_) => self.converting.first() == Some(&node),
            None if now => self.converting.is_empty() && self.waiting.is_empty(),
            None => self.converting.is_empty() && self.waiting.first() == Some(&node),
        }
    }

    fn grant(&mut self, node: ClientId) -> DlmNotice {
        self.leave_line(node);
        if let Some(lock) = self.locks.get_mut(&node) {
            lock.with_value = value_way(lock.granted, lock.wants) == Some(ValueWay::ToNode);
            lock.granted = lock.wants.take();
            lock.told = None;
        }
        self.answer(node)
    }

    fn answer(&self, node: ClientId) -> DlmNotice {
        let lock = self.locks.get(&node).cloned().unwrap_or_default();
        match lock.refused {
            true => DlmNotice::Refused(lock.number),
            false => DlmNotice::Granted(lock.number, lock.with_value.then_some(self.value)),
        }
    }

    /// Grants what can be granted, and tells those who are in the way of the others.
    fn serve(&mut self, rules: Dlm, notices: &mut DlmNotices) {
        loop {
            let first = self.converting.first().into_iter().chain(self.waiting.first());
            let next = first.copied().find(|node| self.can_be_granted(rules, *node, false));
            let Some(next) = next else { break };
            notices.push((next, self.grant(next)));
        }
        let wanted: Vec<Mode> = self.locks.values().filter_map(|lock| lock.wants).collect();
        for (node, lock) in &mut self.locks {
            let (Some(granted), None) = (lock.granted, lock.wants) else { continue };
            let blocked = wanted.iter().copied().filter(|wants| !wants.goes_with(granted)).max();
            if let Some(mode) = blocked.filter(|_| blocked > lock.told) {
                lock.told = blocked;
                notices.push((*node, DlmNotice::Blocking(lock.number, mode)));
            }
        }
    }

    /// Takes over what a node says of its lock, after the last master is gone.
    pub(super) fn restore(&mut self, rules: Dlm, node: ClientId, reported: ReportedLock) {
        let ReportedLock { number, granted, wants, value, .. } = reported;
        self.value = self.value.max(value);
        self.leave_line(node);
        let mut lock = NodeLock { number, granted, wants, with_value: true, ..NodeLock::default() };
        if rules.keep_null && wants.is_some() {
            lock.granted.get_or_insert(Mode::Null);
        }
        let state = (lock.wants, lock.granted);
        self.locks.insert(node, lock);
        match state {
            (None, _) => {}
            // A node reports its mode during a conversion only if that mode is in use. It learns of
            // the refusal when it repeats its request.
            (Some(_), Some(_)) if self.denies_upgrade(rules, node) => {
                self.refuse(node, &mut Vec::new());
            }
            (Some(_), Some(_)) => self.enqueue_waiter(rules, node),
            (Some(_), None) => self.waiting.push(node),
        }
    }

    /// Goes on once all nodes have said what they have.
    pub(super) fn resume(&mut self, rules: Dlm) -> DlmNotices {
        let mut notices = Vec::new();
        self.serve(rules, &mut notices);
        notices
    }
}
