//! A node: it requests locks for its application, and is the master of some resources.
//!
//! This module has the requesting side. See [`master`] for the granting side, [`directory`] for
//! finding masters, [`deadlock`] for deadlock detection and [`members`] for membership. A node's
//! messages to itself use the same code path as other messages, but bypass the network.

mod deadlock;
mod directory;
mod master;
mod members;
#[cfg(test)]
mod tests;

use super::modes::{covers, gives_way, writes_alone};
use super::resource::DlmResource;
use super::{Dlm, DlmBody, DlmMessage, DlmRequest, DlmView};
use directory::Directory;
use locklab_contract::prelude::*;
use members::Heartbeats;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// The time without an answer after which something is asked again.
pub(super) const REPEAT: Duration = Duration::from_millis(100);

/// The tokens of writers begin anew in each view, with so many for it, so that they grow though a value block is lost.
const TOKENS_OF_A_VIEW: u64 = 1 << 24;

/// The timers of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum DlmTimer {
    /// The request for this lock with this number has no answer yet.
    Repeat(LockId, u64),
    /// Some node has not reported its locks yet.
    Report,
    /// The application has waited for so long that it may be in a deadlock.
    Search(LockId, u64),
    /// The application waits no longer.
    Timeout(LockId, u64),
    /// It is time to tell the others that it is alive.
    Beat,
    /// Most others have not answered since the beat of this number.
    Watchdog(u64),
    /// Nodes that are not in the view have stopped by now; with the number of the wait for that.
    Fenced(u64),
}

/// The disk of a node: the number of the newest view that it was in.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct LastView(pub u64);

impl Disk for LastView {
    type Change = u64;

    fn apply(&mut self, number: u64) {
        self.0 = number;
    }
}

/// The lock of a node on a resource, as the node itself knows it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct DlmClaim {
    /// The number of its newest request.
    pub number: u64,
    /// The mode that the master granted; `None` for no lock.
    pub held: Option<Mode>,
    /// The mode that it asked for, until the master answers; `Some(None)` for an unlock.
    pub asked: Option<Option<Mode>>,
    /// The mode in which the application waits for the lock.
    pub wanted: Option<Mode>,
    /// True while the application relies on the lock. After that the node keeps it until it is in
    /// somebody's way.
    pub used: bool,
    /// The mode in which the application was last given it.
    pub given: Option<Mode>,
    /// The mode that somebody wants whom it is in the way of.
    pub blocks: Option<Mode>,
    /// The value block, as of the last time that it was seen.
    pub value: u64,
}

impl DlmClaim {
    /// Returns true while the application waits for an answer of the master.
    fn waits(&self) -> bool {
        self.wanted.is_some() && self.asked.is_some()
    }
}

/// A node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct DlmNode {
    rules: Dlm,
    me: Owner,
    nodes: usize,
    view: DlmView,
    requests: u64,
    claims: BTreeMap<LockId, DlmClaim>,
    resources: BTreeMap<LockId, DlmResource>,
    /// The nodes that have not yet said in this view what they have: until then it grants nothing.
    missing: BTreeSet<ClientId>,
    /// The number of its wait until those have stopped that are not in the view.
    fencing: Option<u64>,
    /// The lives of other nodes, as far as they have said them.
    lives: BTreeMap<ClientId, Incarnation>,
    heartbeats: Heartbeats,
    directory: Directory,
    /// Its messages to itself, to be heard within the same step.
    own: VecDeque<DlmMessage>,
}

impl DlmNode {
    pub(super) fn new(rules: Dlm, id: ClientId, nodes: usize, disk: &LastView) -> Self {
        Self {
            rules,
            me: Owner::first(id),
            nodes,
            view: DlmView { number: disk.0, ..DlmView::default() },
            requests: 0,
            claims: BTreeMap::new(),
            resources: BTreeMap::new(),
            missing: BTreeSet::new(),
            fencing: None,
            lives: BTreeMap::new(),
            heartbeats: Heartbeats::default(),
            directory: Directory::default(),
            own: VecDeque::new(),
        }
    }

    /// Returns its own locks.
    #[cfg(test)]
    pub(crate) fn claims(&self) -> &BTreeMap<LockId, DlmClaim> {
        &self.claims
    }

    /// Returns the resources that it is the master of.
    #[cfg(test)]
    pub(crate) fn resources(&self) -> &BTreeMap<LockId, DlmResource> {
        &self.resources
    }

    /// Returns the nodes that it waits for before it grants anything.
    #[cfg(test)]
    pub(crate) fn missing(&self) -> &BTreeSet<ClientId> {
        &self.missing
    }

    fn send(&mut self, to: ClientId, body: DlmBody, fx: &mut Effects<Self>) {
        let message = DlmMessage { view: self.view.clone(), body };
        if to == self.me.client {
            self.own.push_back(message);
        } else {
            fx.send(to, message);
        }
    }

    fn acquire(&mut self, lock: LockId, mode: Mode, fx: &mut Effects<Self>) {
        let claim = self.claims.entry(lock).or_default();
        // Whoever uses the lock may convert it, and not take it twice.
        if claim.wanted.is_some() || (claim.used && claim.given == Some(mode)) {
            fx.notify(LockEvent::Refused { lock, definite: true });
            return;
        }
        claim.wanted = Some(mode);
        self.pursue(lock, fx);
    }

    fn release(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let claim = self.claims.entry(lock).or_default();
        if !std::mem::take(&mut claim.used) {
            fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
            return self.pursue(lock, fx);
        }
        fx.notify(LeaseEvent::Released { lock, owner: self.me, by: self.me });
        fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
        self.pursue(lock, fx);
    }

    /// Does what is next for a lock: gives way to others first, unless the application uses it, and then to the
    /// application.
    fn pursue(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(claim) = self.claims.get(&lock) else { return };
        if claim.asked.is_some() || (claim.used && claim.wanted.is_none()) {
            return;
        }
        match (claim.held, claim.blocks.filter(|_| !claim.used), claim.wanted) {
            (Some(held), Some(blocked), _) => {
                let left = gives_way(held, blocked);
                let keeps = left != Mode::Null || self.rules.keep_null;
                self.ask(lock, keeps.then_some(left), fx);
            }
            (Some(held), None, Some(wanted)) if covers(held, wanted) => {
                if self.is_valid() {
                    self.hand_over(lock, wanted, fx);
                }
            }
            // It could not use the lock yet. Whoever waits would have it taken away again, and it would ask once more.
            (_, _, Some(_)) if !self.is_valid() => {}
            (_, _, Some(wanted)) => {
                self.ask(lock, Some(wanted), fx);
                self.wait(lock, self.requests, fx);
            }
            (None, _, None) => _ = self.claims.remove(&lock),
            (Some(_), None, None) => {}
        }
    }

    fn pursue_all(&mut self, fx: &mut Effects<Self>) {
        for lock in self.claims.keys().copied().collect::<Vec<_>>() {
            self.pursue(lock, fx);
        }
    }

    /// Asks the master for a new lock, a conversion or an unlock.
    fn ask(&mut self, lock: LockId, mode: Option<Mode>, fx: &mut Effects<Self>) {
        self.requests += 1;
        let claim = self.claims.entry(lock).or_default();
        (claim.number, claim.asked, claim.blocks) = (self.requests, Some(mode), None);
        self.send_request(lock, fx);
    }

    fn send_request(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(DlmClaim { number, asked: Some(mode), value, used, .. }) = self.claims.get(&lock)
        else {
            return;
        };
        let request = DlmRequest { number: *number, mode: *mode, value: *value, in_use: *used };
        fx.arm(DlmTimer::Repeat(lock, request.number), Clock::Monotonic, REPEAT);
        let body = match self.must_look_up(lock) {
            true => DlmBody::Lookup(lock),
            false => DlmBody::Request(lock, request),
        };
        self.send(self.master_or_directory(lock), body, fx);
    }

    /// Begins to count how long the application waits.
    fn wait(&self, lock: LockId, number: u64, fx: &mut Effects<Self>) {
        if !self.rules.timeout.is_zero() {
            fx.arm(DlmTimer::Timeout(lock, number), Clock::Monotonic, self.rules.timeout);
        }
        self.await_deadlock(lock, number, fx);
    }

    /// Hears the answer to its newest request: granted, or refused with `NOQUEUE`.
    fn answered(
        &mut self,
        lock: LockId,
        number: u64,
        granted: Option<Option<u64>>,
        fx: &mut Effects<Self>,
    ) {
        let Some(claim) = self.claims.get_mut(&lock).filter(|claim| claim.number == number) else {
            return;
        };
        let Some(mode) = claim.asked.take() else { return };
        match granted {
            Some(value) => {
                claim.held = mode;
                claim.value = claim.value.max(value.unwrap_or_default());
            }
            None => {
                claim.wanted = None;
                fx.notify(LockEvent::Refused { lock, definite: true });
            }
        }
        disarm(lock, number, fx);
        self.pursue(lock, fx);
    }

    fn blocking(&mut self, lock: LockId, number: u64, mode: Mode, fx: &mut Effects<Self>) {
        let Some(claim) = self.claims.get_mut(&lock).filter(|claim| claim.number == number) else {
            return;
        };
        // While it asks for another mode, the master knows that it does not need the old one.
        if claim.asked.is_none() {
            claim.blocks = claim.blocks.max(Some(mode));
            self.pursue(lock, fx);
        }
    }

    /// Gives the lock to the application. Who writes alone counts the writers in the value block, and the
    /// count is its token.
    fn hand_over(&mut self, lock: LockId, mode: Mode, fx: &mut Effects<Self>) {
        let first = self.first_token();
        let claim = self.claims.entry(lock).or_default();
        (claim.wanted, claim.given) = (None, Some(mode));
        let converted = std::mem::replace(&mut claim.used, true);
        let token = (self.rules.token && writes_alone(mode)).then(|| {
            claim.value = claim.value.saturating_add(1).max(first);
            Token(claim.value)
        });
        if !converted {
            fx.notify(LeaseEvent::Granted { lock, owner: self.me, lease: None });
        }
        fx.notify(LockEvent::Granted { lock, token });
    }

    /// Returns the first token of the present view. Two nodes may begin views of the same number, and the one of the larger
    /// founder goes on.
    fn first_token(&self) -> u64 {
        let founder = self.view.founder.map_or(0, |founder| u64::from(founder.client.0));
        let founders = u64::try_from(self.nodes).unwrap_or(u64::MAX).saturating_add(1);
        let place = self.view.number.saturating_mul(founders).saturating_add(founder);
        place.saturating_mul(TOKENS_OF_A_VIEW)
    }

    /// Takes a lock away from the application.
    fn lose(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if let Some(claim) = self.claims.get_mut(&lock)
            && std::mem::take(&mut claim.used)
        {
            fx.notify(LockEvent::Lost { lock });
            fx.notify(LeaseEvent::Expired { lock, owner: self.me });
        }
    }

    /// Takes back a request that the application waits for, with whatever the lock had before, unless the application
    /// uses that.
    fn withdraw(&mut self, lock: LockId, number: u64, fx: &mut Effects<Self>) {
        let waits = |claim: &&mut DlmClaim| claim.number == number && claim.waits();
        if let Some(claim) = self.claims.get_mut(&lock).filter(waits) {
            claim.wanted = None;
            let left = if claim.used { claim.held } else { None };
            disarm(lock, number, fx);
            fx.notify(LockEvent::Refused { lock, definite: true });
            self.ask(lock, left.or(self.rules.keep_null.then_some(Mode::Null)), fx);
        }
    }

    fn fire(&mut self, timer: DlmTimer, fx: &mut Effects<Self>) {
        match timer {
            DlmTimer::Repeat(lock, number) => {
                if self.claims.get(&lock).is_some_and(|claim| claim.number == number) {
                    self.send_request(lock, fx);
                }
            }
            DlmTimer::Report => self.ask_for_reports(fx),
            DlmTimer::Search(lock, number) => self.search(lock, number, fx),
            DlmTimer::Timeout(lock, number) => self.withdraw(lock, number, fx),
            DlmTimer::Beat => self.beat(fx),
            DlmTimer::Watchdog(number) => self.watch(number, fx),
            DlmTimer::Fenced(number) => self.others_have_stopped(number, fx),
        }
    }

    fn on_message(&mut self, from: ClientId, message: DlmMessage, fx: &mut Effects<Self>) {
        if from.index() >= self.nodes || !self.is_of_this_view(from, &message.view, fx) {
            return;
        }
        match message.body {
            DlmBody::Request(lock, request) => self.requested(from, lock, request, fx),
            DlmBody::Lookup(lock) => self.look_up(from, lock, fx),
            DlmBody::Master(lock, master) => self.learn_master(lock, master, fx),
            DlmBody::Granted { lock, number, value } => {
                self.answered(lock, number, Some(value), fx);
            }
            DlmBody::Refused { lock, number } => self.answered(lock, number, None, fx),
            DlmBody::Blocking { lock, number, mode } => self.blocking(lock, number, mode, fx),
            DlmBody::Report { life, locks, asks } => {
                self.reported(from, life, locks, fx);
                if asks {
                    self.report(from, false, fx);
                }
            }
            DlmBody::Search(way) => self.pass_search(&way, fx),
            DlmBody::InTheWay(way) => self.follow(&way, fx),
            DlmBody::Victim(wait) => self.give_up(wait, fx),
            DlmBody::Beat(number) => self.send(from, DlmBody::Alive(number), fx),
            DlmBody::Alive(number) => self.is_alive(from, number, fx),
        }
    }
}

/// Stops the timers of a request.
fn disarm(lock: LockId, number: u64, fx: &mut Effects<DlmNode>) {
    for timer in [DlmTimer::Repeat, DlmTimer::Timeout, DlmTimer::Search] {
        fx.disarm(timer(lock, number));
    }
}

impl Node for DlmNode {
    type Message = DlmMessage;
    type Timer = DlmTimer;
    type Disk = LastView;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.start(incarnation, fx),
            Input::Command(Command::Acquire { locks }) => {
                self.acquire(locks.only(), locks.mode(), fx);
            }
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { from: NodeId::Client(from), body } => self.on_message(from, body, fx),
            Input::Fired(timer) => self.fire(timer, fx),
            _ => {}
        }
        while let Some(message) = self.own.pop_front() {
            self.on_message(self.me.client, message, fx);
        }
    }
}
