//! The master's side of a node, and recovery after a restart.
//!
//! A restarted node has lost both its own locks and its record of the locks that it mastered. It
//! therefore starts a new *view*: all nodes ignore messages from the previous view, and report
//! their locks to each master. A master grants nothing until all nodes have reported.
//!
//! With failure detection, evicting a node also starts a new view.

use super::{DlmNode, DlmTimer, REPEAT};
use crate::dlm::modes::common;
use crate::dlm::resource::{DlmNotice, DlmNotices};
use crate::dlm::{DlmBody, DlmRequest, DlmView, ReportedLock};
use locklab_contract::contract::Event;
use locklab_contract::prelude::*;
use std::cmp::Ordering;

impl DlmNode {
    pub(super) fn start(&mut self, incarnation: Incarnation, fx: &mut Effects<Self>) {
        self.me.incarnation = incarnation;
        // All nodes are in the first view for as long as each is in its first life.
        if self.me != Owner::first(self.me.client) || self.view != DlmView::default() {
            self.found_view(BTreeSet::new(), fx);
        } else {
            self.begin_pulse(fx);
        }
    }

    /// Leaves the present view for another one.
    pub(super) fn enter(&mut self, view: DlmView, fx: &mut Effects<Self>) {
        fx.write(view.number);
        fx.sync();
        self.view = view;
        self.resources.clear();
        self.clear_directory();
        self.missing = self.others().into_iter().collect();
        self.fencing = None;
        self.begin_pulse(fx);
        self.await_entry();
        for other in self.others() {
            self.report(other, false, fx);
        }
        fx.arm(DlmTimer::Report, Clock::Monotonic, REPEAT);
        self.resume_if_complete(fx);
    }

    /// Returns true if a message is of the present view, and enters that of the message if it is newer.
    pub(super) fn is_of_this_view(
        &mut self,
        from: ClientId,
        view: &DlmView,
        fx: &mut Effects<Self>,
    ) -> bool {
        match view.cmp(&self.view) {
            Ordering::Less => {
                if self.missing.contains(&from) || self.view.absent.contains(&from) {
                    self.report(from, true, fx);
                }
                false
            }
            Ordering::Equal => true,
            Ordering::Greater if view.absent.contains(&self.me.client) => {
                self.view = view.clone();
                self.stop(fx);
                false
            }
            Ordering::Greater => {
                self.enter(view.clone(), fx);
                true
            }
        }
    }

    /// Tells a node of the locks that this one has on its resources. `asks` for its report in return.
    pub(super) fn report(&mut self, to: ClientId, asks: bool, fx: &mut Effects<Self>) {
        let locks = self.locks_at(to);
        self.send(to, DlmBody::Report { life: self.me.incarnation, locks, asks }, fx);
    }

    /// Returns the locks that this node has at a master. What it is converting it does not rely on, so it
    /// reports the mode that it wants, and no other.
    fn locks_at(&self, master: ClientId) -> Vec<ReportedLock> {
        let here = self.claims.iter().filter(|(lock, _)| self.of_name(**lock) == master);
        let reported = here.map(|(lock, claim)| {
            let (number, granted, wants) = match claim.asked {
                None => (claim.number, claim.held, None),
                // Its application relies on what it has.
                Some(asked) if claim.used && !self.rules.noqueue => {
                    (claim.number, claim.held, asked)
                }
                Some(asked) if self.rules.noqueue => {
                    // Either mode may be the one that it has. It asks again, and that must be new: it may not
                    // wait.
                    let has = claim.held.zip(asked).map(|(held, asked)| common(held, asked));
                    (claim.number.saturating_sub(1), has, None)
                }
                Some(asked) => (claim.number, None, asked),
            };
            ReportedLock { lock: *lock, number, granted, wants, value: claim.value }
        });
        reported.collect()
    }

    pub(super) fn ask_for_reports(&mut self, fx: &mut Effects<Self>) {
        for other in self.missing.clone() {
            self.report(other, true, fx);
        }
        if !self.missing.is_empty() {
            fx.arm(DlmTimer::Report, Clock::Monotonic, REPEAT);
        }
    }

    pub(super) fn reported(
        &mut self,
        from: ClientId,
        life: Incarnation,
        locks: Vec<ReportedLock>,
        fx: &mut Effects<Self>,
    ) {
        if self.missing.remove(&from) {
            self.lives.insert(from, life);
            self.restore(from, locks);
            self.resume_if_complete(fx);
        }
    }

    fn restore(&mut self, node: ClientId, locks: Vec<ReportedLock>) {
        for reported in locks {
            let resource = self.resources.entry(reported.lock).or_default();
            resource.restore(self.rules, node, reported);
        }
    }

    /// Begins to grant locks if all nodes have said what they have, and most are still there.
    pub(super) fn resume_if_complete(&mut self, fx: &mut Effects<Self>) {
        if !self.missing.is_empty() {
            return;
        }
        fx.disarm(DlmTimer::Report);
        if !self.has_entered() {
            return;
        }
        if self.view.absent.is_empty() {
            self.resume(fx);
        } else {
            self.fence(fx);
        }
    }

    /// Begins to grant locks in this view.
    pub(super) fn resume(&mut self, fx: &mut Effects<Self>) {
        let me = self.me.client;
        self.restore(me, self.locks_at(me));
        for lock in self.resources.keys().copied().collect::<Vec<_>>() {
            let resource = self.resources.entry(lock).or_default();
            let notices = resource.resume(self.rules);
            self.keep_in_directory(lock);
            self.notify_owners(lock, fx);
            self.pass_on(lock, notices, fx);
        }
    }

    /// Returns true until all have reported, and whoever is not in the view has stopped.
    pub(super) fn recovers(&self) -> bool {
        !self.missing.is_empty() || self.fencing.is_some() || !self.has_entered()
    }

    /// Returns true if a request for this resource is for this node. With a directory nobody asks another than the one
    /// that the directory has named.
    fn is_master(&self, lock: LockId) -> bool {
        self.rules.directory || self.of_name(lock) == self.me.client
    }

    /// Takes a request for a resource of its own. Until all have reported, it is as if it had been lost.
    pub(super) fn requested(
        &mut self,
        from: ClientId,
        lock: LockId,
        request: DlmRequest,
        fx: &mut Effects<Self>,
    ) {
        let recovers = self.recovers();
        if !self.is_master(lock) || recovers {
            return;
        }
        let resource = self.resources.entry(lock).or_default();
        let before = resource.owners();
        let notices = resource.request(self.rules, from, request);
        if resource.owners() != before {
            self.notify_owners(lock, fx);
        }
        self.pass_on(lock, notices, fx);
    }

    fn pass_on(&mut self, lock: LockId, notices: DlmNotices, fx: &mut Effects<Self>) {
        for (node, notice) in notices {
            let body = match notice {
                DlmNotice::Granted(number, value) => DlmBody::Granted { lock, number, value },
                DlmNotice::Refused(number) => DlmBody::Refused { lock, number },
                DlmNotice::Blocking(number, mode) => DlmBody::Blocking { lock, number, mode },
            };
            self.send(node, body, fx);
        }
    }

    /// Returns the life of a node, as far as it has said so.
    pub(super) fn life(&self, node: ClientId) -> Owner {
        let first = Owner::first(node);
        let incarnation = self.lives.get(&node).copied().unwrap_or(first.incarnation);
        if node == self.me.client { self.me } else { Owner { incarnation, ..first } }
    }

    /// Reports who has a resource in which mode, by the account of its master.
    fn notify_owners(&self, lock: LockId, fx: &mut Effects<Self>) {
        let owners = self.resources.get(&lock).map(|resource| resource.owners());
        let owners = owners.unwrap_or_default().into_iter();
        let owners = owners.map(|(node, mode)| (self.life(node), mode)).collect();
        fx.notify(Event::Modes { lock, owners });
    }
}
