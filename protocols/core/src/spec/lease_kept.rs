//! `lease-kept`: the servers never revoke or forget a grant before it is released or due to expire.
//!
//! It can be violated in two ways:
//!
//! 1. The servers drop an owner that still believes it holds the lock. This is always a violation
//!    before the lease expires, or if the grant has no expiry. After expiry it is not a violation
//!    if the lock does not renew, or if the owner was paused or affected by a fault during the last
//!    half of the lease. Renewing locks renew after about a third of the lease, so a fault-free
//!    half is enough.
//! 2. The client of a renewing lock reports the lock as lost while the servers still record it as
//!    the owner, although *no* node was affected by a fault for half a lease.
//!
//! A fault affects a node until its connections have delivered what the fault held back.
//!
//! While a server is down, the running servers may lack state that is safe on its disk. An owner
//! that disappears at such a time, before its lease expires, is only *missing*. This becomes a
//! violation if, before the lease expires, another client owns the lock, the owner's client reports
//! a loss with more than a quarter of the lease remaining (too early to be a safety margin), or all
//! servers have been up for half a lease without listing the owner. The violation is dated at that
//! point.
//!
//! Servers report the leases that they grant, but are themselves under test. A reported lease that is
//! shorter than the [configured one](locklab_contract::contract::Protocol::configured_lease) therefore counts
//! as the configured one.
//!
//! A pause or a slow disk can delay a server's report, so a lease counts from the
//! [input](super::Monitors::begin_input) that caused it. Its last 1 % is ignored, because another
//! server may have started it slightly earlier.
//!
//! A delayed request or a restart can bring back a lease whose expiry was excused. Its owner does not
//! know that, and need not renew it. It must do so again once a new request has extended the lease.
//!
//! A lease that started before its grant lasts as long as the server reported for the session.
//! Without such a report, a third of a lease is assumed until the next renewal, because a healthy
//! owner renews within half a lease. If the owner was affected by a fault, no remaining time is
//! assumed.

mod peers;
mod troubled_nodes;

use self::peers::dropped_by_peer;
use self::troubled_nodes::TroubledNodes;
use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::RunState;
use super::table::Table;
use super::verdict::Verdict;
use locklab_contract::contract::{
    Event, HostEvent, LeaseEvent, LockEvent, Observation, ServerView, SessionEvent, WorkEvent,
};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner, ServerId};
use locklab_contract::time::Time;
use std::time::Duration;

/// Watches `lease-kept`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct LeaseKept {
    broken: FirstViolation,
    renewals: Renewals,
    /// The configured lease, or zero if the lock has none. Unset until the first step of a server.
    configured: Option<Duration>,
    troubled: TroubledNodes,
    locks: Table<Leases>,
    /// The sessions of each client whose leases precede their grants: by server and number, with their ends.
    sessions: Table<Vec<((NodeId, u64), Time)>>,
    /// Set once a client was granted a lock after a server had reported its lease.
    granted: bool,
}

/// The way in which the clients of a lock renew their leases.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Renewals {
    Never,
    /// From the grant on, which comes with a full lease.
    SinceGrant,
    /// With or without a lock: a grant comes with what is left of the lease.
    AllTheTime,
}

/// The leases of one lock.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Leases {
    /// The longest lease that was granted.
    longest: Duration,
    /// The last lease that each server gave to each owner. Those of former owners go with the next grant.
    given: Vec<GrantedLease>,
    /// Owners that dropped out of the account while a server was down.
    missing: Vec<Missing>,
    /// Owners whose lease expired during a fault and who have not extended it since, each with the
    /// time of the expiry.
    lapsed: Vec<(Owner, Time)>,
}

/// A lease that a server granted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct GrantedLease {
    by: NodeId,
    to: Owner,
    /// Its end by true time; `None` for a lock without end.
    until: Option<Time>,
    /// True for a lease with an end that was granted to an owner that believed in an earlier one.
    again: bool,
}

/// An owner that dropped out before its lease was over, while a server was down.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Missing {
    owner: Owner,
    since: Time,
    /// The end of its lease; `None` for a lock without end.
    until: Option<Time>,
}

impl Missing {
    /// Returns the reason of the break if something shows at a moment that the lock is gone; `None`
    /// if less than `margin` of the lease is left then.
    fn taken(&self, lock: LockId, at: Time, margin: Duration, how: &str) -> Option<String> {
        let Self { owner, since, until } = *self;
        is_early(until, at, margin).then(|| {
            let why = why_too_early(until);
            format!(
                "a server failure at {since} erased {owner}'s grant of {lock}, {why}; {how} at {at}"
            )
        })
    }
}

fn is_early(until: Option<Time>, at: Time, margin: Duration) -> bool {
    until.is_none_or(|until| at + margin < until)
}

fn why_too_early(until: Option<Time>) -> String {
    until.map_or_else(
        || "although the grant had no expiry time and had not been released".to_owned(),
        |until| {
            format!(
                "although the lease, with any renewals, should have lasted until at least {until}"
            )
        },
    )
}

impl Leases {
    /// Returns the part at the end of a lease that does not count.
    fn margin(&self) -> Duration {
        self.longest / 100
    }

    fn has_lapsed(&self, owner: Owner) -> bool {
        self.lapsed.iter().any(|(lapsed, _)| *lapsed == owner)
    }

    /// Records that a server granted or renewed a lease. Readers share a lock, and each has a lease of its own;
    /// `owns` tells who still owns the lock.
    fn gives(&mut self, given: GrantedLease, owns: impl Fn(Owner) -> bool) {
        self.given.retain(|known| known.by != given.by || known.to != given.to && owns(known.to));
        self.given.push(given);
        self.given.sort_unstable();
    }

    /// Returns the lease that ended when the owner left the account: that of the server where the
    /// account changed, or else the one that ends first.
    fn ended(&self, at: NodeId, owner: Owner) -> Option<&GrantedLease> {
        let leases = || self.given.iter().filter(|given| given.to == owner);
        let here = leases().find(|given| given.by == at);
        here.or_else(|| leases().min_by_key(|given| given.until.unwrap_or(Time(u64::MAX))))
    }
}

impl LeaseKept {
    /// Creates a monitor for a lock that renews its leases by itself, or for one that does not.
    pub(super) fn with_renewals(renews: bool) -> Self {
        Self {
            broken: FirstViolation::default(),
            renewals: if renews { Renewals::SinceGrant } else { Renewals::Never },
            configured: None,
            troubled: TroubledNodes::default(),
            locks: Table::default(),
            sessions: Table::default(),
            granted: false,
        }
    }

    /// See [`Monitors::held_back`](super::Monitors::held_back).
    pub(super) fn held_back(&mut self, node: NodeId, until: Time) {
        self.troubled.prolong(node, until);
    }

    /// Judges the removal of an owner from the servers' account while it believes that it holds the
    /// lock.
    fn dropped(&mut self, at: Time, node: NodeId, lock: LockId, owner: Owner) {
        let leases = self.locks.at(lock.index());
        let until = leases.ended(node, owner).and_then(|given| given.until);
        let too_early = is_early(until, at, leases.margin());
        if too_early && self.troubled.a_server_is_down() {
            let since = at;
            leases.missing.push(Missing { owner, since, until });
            return;
        }
        let why = if too_early {
            why_too_early(until)
        } else if self.renewals == Renewals::Never || leases.has_lapsed(owner) {
            return;
        } else if self.troubled.of(owner.client, at) >= leases.longest / 2 {
            let lease = leases.longest;
            match self.troubled.of_all(at) >= lease / 2 {
                true => format!("although nothing prevented it from renewing its {lease:?} lease"),
                false => format!("although no recent fault had affected {}", owner.client),
            }
        } else {
            return leases.lapsed.push((owner, at));
        };
        let reason = format!("the servers revoked {lock} from {owner} at {at}, {why}");
        self.broken.set(at, reason);
    }

    /// Judges a change of the servers' account of a lock.
    fn changed(&mut self, at: Time, node: NodeId, lock: LockId, owners: &[Owner], run: &RunState) {
        for (owner, _) in run.owners(lock) {
            if !owners.contains(owner) && run.believes(*owner, lock) {
                self.dropped(at, node, lock, *owner);
            }
        }
        let missing = &mut self.locks.at(lock.index()).missing;
        if missing.is_empty() {
            return;
        }
        missing.retain(|missing| !owners.contains(&missing.owner));
        if let Some(other) = owners.first() {
            self.taken(lock, at, &format!("{other} became the owner"));
        }
    }

    /// Judges the missing owners of a lock, now that something shows that they will not be back.
    fn taken(&mut self, lock: LockId, at: Time, how: &str) {
        let leases = self.locks.at(lock.index());
        let margin = leases.margin();
        for missing in std::mem::take(&mut leases.missing) {
            if let Some(reason) = missing.taken(lock, at, margin, how) {
                self.broken.set(at, reason);
            }
        }
    }

    /// Judges the report of a client that its lock is lost.
    fn lost(&mut self, at: Time, client: ClientId, lock: LockId, run: &RunState) {
        if run.holder(client, lock).is_none() {
            return;
        }
        let life = run.life(client);
        let leases = self.locks.at(lock.index());
        // The grant can reach the client before any server has reported a lease.
        let lease = leases.longest.max(self.configured.unwrap_or_default());
        let has_lapsed = leases.has_lapsed(life);
        let mut missing = leases.missing.iter();
        if let Some(missing) = missing.find(|missing| missing.owner == life).copied() {
            self.ends(client, lock);
            let how = "the holder learned that it had lost the lock";
            if let Some(reason) = missing.taken(lock, at, lease / 4, how) {
                self.broken.set(at, reason);
            }
        } else if self.renewals != Renewals::Never
            && run.owns(life, lock)
            && !has_lapsed
            && self.troubled.of_all(at) >= lease / 2
        {
            self.broken.set(
                at,
                format!(
                    "{client} lost {lock} at {at}, although no fault prevented it from renewing \
                     its {lease:?} lease"
                ),
            );
        }
    }

    fn leased(&mut self, at: Time, server: NodeId, event: LeaseEvent, run: &RunState) {
        if let LeaseEvent::Granted { lock, owner, lease }
        | LeaseEvent::Renewed { lock, owner, lease } = event
        {
            let lease = lease.map(|reported| reported.max(self.configured.unwrap_or_default()));
            let began = run.inputs.began(server).unwrap_or(at);
            let leases = self.locks.at(lock.index());
            leases.longest = leases.longest.max(lease.unwrap_or_default());
            let is_running = self.renewals == Renewals::AllTheTime
                && matches!(event, LeaseEvent::Granted { .. });
            let left = |lease: Duration| match is_running {
                false => lease,
                true if self.troubled.of(owner.client, at) >= lease => lease / 3,
                true => Duration::ZERO,
            };
            let until = lease.map(|lease| began + left(lease));
            let again = matches!(event, LeaseEvent::Granted { lease: Some(_), .. })
                && run.holder(owner.client, lock).is_some();
            let given = GrantedLease { by: server, to: owner, until, again };
            leases.gives(given, |owner| run.owns(owner, lock));
            if let Some((sender, sent)) = run.inputs.message(server) {
                // Another server may forward an old acquire, and a minority may renew a lost lock.
                let extends = match event {
                    LeaseEvent::Granted { .. } => sender == owner.client.into(),
                    _ => run.owns(owner, lock),
                };
                leases
                    .lapsed
                    .retain(|(lapsed, expired)| !(extends && *lapsed == owner && sent > *expired));
            }
        }
        // An old request that came late made it the owner once more, and its own release ends that. The lease
        // in which it still believes has ended before, and was judged then.
        if let LeaseEvent::Released { lock, owner, by } = event
            && by == owner
            && let Some(holder) = run.holder(owner.client, lock)
            && run
                .owners(lock)
                .iter()
                .any(|(listed, since)| *listed == owner && *since > holder.since)
        {
            let given = &mut self.locks.at(lock.index()).given;
            for lease in given.iter_mut().filter(|lease| lease.again && lease.to == owner) {
                lease.until = Some(at);
            }
        }
    }

    /// Records the end of a session, or gives it to a lock that was granted in that session.
    fn session(&mut self, at: Time, server: NodeId, event: SessionEvent, run: &RunState) {
        match event {
            SessionEvent::Renewed { owner, session, lease } => {
                let began = run.inputs.began(server).unwrap_or(at);
                let sessions = self.sessions.at(owner.client.index());
                sessions.retain(|(of, end)| *of != (server, session) && *end > at);
                sessions.push(((server, session), began + lease));
            }
            SessionEvent::Attached { owner, session, lock } => {
                let mut sessions = self.sessions.at(owner.client.index()).iter();
                let mut given = self.locks.at(lock.index()).given.iter_mut();
                if let Some((_, end)) = sessions.find(|(of, _)| *of == (server, session))
                    && let Some(given) = given.find(|given| (given.by, given.to) == (server, owner))
                {
                    given.until = given.until.map(|until| until.max(*end));
                }
            }
        }
    }

    /// Forgets that a client's lock was missing, for the client no longer relies on it.
    fn ends(&mut self, client: ClientId, lock: LockId) {
        let missing = &mut self.locks.at(lock.index()).missing;
        missing.retain(|missing| missing.owner.client != client);
    }

    fn granted(&mut self, client: ClientId, lock: LockId, run: &RunState) {
        self.locks.at(lock.index()).lapsed.retain(|(owner, _)| owner.client != client);
        if !self.granted {
            let life = run.life(client);
            let leases = self.locks.at(lock.index());
            self.granted = leases.given.iter().any(|given| given.to == life);
        }
    }
}

impl Watches for LeaseKept {
    fn new(settings: MonitorSettings) -> Self {
        let monitor = Self::with_renewals(settings.semantics.renews);
        match settings.semantics.lease_precedes_grant {
            true => Self { renewals: Renewals::AllTheTime, ..monitor },
            false => monitor,
        }
    }

    fn look(&mut self, _: Time, servers: &dyn ServerView, _: ServerId) {
        self.configured.get_or_insert_with(|| servers.configured_lease().unwrap_or_default());
    }
}

impl Monitor for LeaseKept {
    fn observe(&mut self, at: Time, seen: &Observation, run: &RunState) {
        match (&seen.event, seen.node) {
            (Event::Lease(event), server) => self.leased(at, server, *event, run),
            (Event::Session(event), server) => self.session(at, server, *event, run),
            (Event::Owners { lock, owners }, node) => {
                self.changed(at, node, *lock, owners, run);
            }
            (Event::Modes { lock, owners }, NodeId::Client(peer)) => {
                if let Some(reason) = dropped_by_peer(peer, *lock, owners, run) {
                    self.broken.set(at, reason);
                }
            }
            (Event::Lock(LockEvent::Granted { lock, .. }), NodeId::Client(client)) => {
                self.granted(client, *lock, run);
            }
            (Event::Lock(LockEvent::Lost { lock }), NodeId::Client(client)) => {
                self.lost(at, client, *lock, run);
            }
            (Event::Work(WorkEvent::Releases { lock }), NodeId::Client(client)) => {
                self.ends(client, *lock);
            }
            (Event::Host(event), node) => {
                self.troubled.observe(at, node, *event);
                if let (HostEvent::Crashed, NodeId::Client(client)) = (event, node) {
                    for leases in self.locks.iter_mut() {
                        let missing = &mut leases.missing;
                        missing.retain(|missing| missing.owner.client != client);
                    }
                }
            }
            _ => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.broken.is_set()
    }

    fn verdict(&self, end: Time, _: &RunState) -> Verdict {
        let mut broken = self.broken.clone();
        for (index, leases) in self.locks.iter() {
            let settled = self.troubled.servers_up_since().map(|up| up + leases.longest / 2);
            if let Some(settled) = settled.filter(|settled| *settled <= end) {
                let how = "a grant was still missing";
                let breaks = leases.missing.iter();
                let mut breaks = breaks
                    .filter_map(|one| one.taken(LockId::at(index), settled, leases.margin(), how));
                if let Some(reason) = breaks.next() {
                    broken.set_if_earlier(settled, reason);
                }
            }
        }
        let is_reported = self.locks.iter().any(|(_, leases)| !leases.given.is_empty());
        let idle = match is_reported {
            true => "no client received a grant that the servers had recorded",
            false => "no grant or lease was observed on the servers",
        };
        broken.verdict_unless((!self.granted).then_some(idle))
    }
}

#[cfg(test)]
mod tests;
