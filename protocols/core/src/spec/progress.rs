//! `progress`: once faults end, every waiting live client is granted within a stated bound, and a
//! dead owner's lock comes free.
//!
//! Nothing is judged before the heal. After it, a client waits from the heal or from its first
//! acquire, whichever is later, until it is granted its lock; a refusal after which it asks again
//! does not start the wait anew. A wait that is open when the run ends counts if it has lasted
//! longer than the bound. An owner by the servers' account that is dead, or whose client has been
//! restarted since, must leave the account within the same time, whether a client waits or not.
//!
//! The bound is the same in every mode. So a lock that promises progress to writers promises that none of them
//! starves while readers come and go: one with a single line does, and one whose readers join readers does not
//! ([`Assumption::ReadsAtMostPercent`](crate::contract::Assumption::ReadsAtMostPercent)).
//!
//! The reason of a break names the waiting client and the owners of the lock at the moment at which
//! the bound is over.

mod reports;

use self::reports::ServerReports;
use super::monitor::{About, FirstBreak, Monitor, MonitorSettings, Watches};
use super::run_state::{Fate, RunState, Wait};
use super::verdict::Verdict;
use crate::contract::{Event, HostEvent, LockEvent, Observation, WorkEvent};
use crate::id::{ClientId, LockId, NodeId, Owner};
use crate::time::Time;
use std::time::Duration;

/// Watches `progress`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Progress {
    broken: FirstBreak,
    bound: Duration,
    healed: Option<Time>,
    /// Nothing can be overdue before this moment has passed.
    next: Option<Time>,
    /// Set once a client has waited after the heal.
    waited: bool,
    /// Set once a client that waited after the heal was granted its lock.
    served: bool,
    /// Set if an owner that is gone must leave the account though nobody waits for its lock.
    frees_idle_locks: bool,
    reports: ServerReports,
}

impl Progress {
    /// Creates a monitor that demands service within `bound`.
    pub(super) fn within(bound: Duration) -> Self {
        Self {
            broken: FirstBreak::default(),
            bound,
            healed: None,
            next: None,
            waited: false,
            served: false,
            frees_idle_locks: true,
            reports: ServerReports::default(),
        }
    }

    fn due(&self, healed: Time, since: Time) -> Time {
        since.max(healed) + self.bound
    }

    /// Records that something began that must end within the bound.
    fn begins(&mut self, at: Time) {
        if self.healed.is_some() {
            let due = at + self.bound;
            self.next = Some(self.next.map_or(due, |next| next.min(due)));
        }
    }

    /// Searches for waits and owners that are overdue, once the earliest due moment has passed.
    fn look(&mut self, now: Time, run: &RunState) {
        let Some(healed) = self.healed else { return };
        let late = self.first_due(healed, run);
        match late {
            Some((due, reason)) if due < now => {
                self.broken.set(due, reason.describe(run, healed, &self.reports));
                self.next = None;
            }
            other => self.next = other.map(|(due, _)| due),
        }
    }

    /// Returns what is due first, with its time.
    fn first_due(&self, healed: Time, run: &RunState) -> Option<(Time, Awaited)> {
        let waits = run.clients().flat_map(|(client, state)| {
            let waits = state.waits.iter();
            waits.map(move |wait| (self.due(healed, wait.since), Awaited::Grant(client, *wait)))
        });
        let dead = run.locks().flat_map(|(lock, state)| {
            let dead = move |(owner, since): &(Owner, Time)| {
                if run.lives(*owner) {
                    return None;
                }
                let crashed = run.client(owner.client).and_then(|client| client.crashed);
                let since = crashed.unwrap_or_default().max(*since);
                Some((self.due(healed, since), Awaited::Freedom(lock, *owner)))
            };
            state.owners.iter().filter(|_| self.frees_idle_locks).filter_map(dead)
        });
        waits.chain(dead).min_by_key(|(due, _)| *due)
    }
}

/// An event that must happen within the bound.
enum Awaited {
    /// The grant that a client waits for.
    Grant(ClientId, Wait),
    /// The removal of a dead owner from the account of a lock.
    Freedom(LockId, Owner),
}

impl Awaited {
    fn describe(&self, run: &RunState, healed: Time, reports: &ServerReports) -> String {
        match self {
            Self::Grant(client, Wait { lock, since, .. }) => {
                let owners = run.owners(*lock).iter();
                let names: Vec<String> =
                    owners.map(|(owner, _)| describe_owner(*owner, run)).collect();
                let owned = if names.is_empty() {
                    "no client owns it".to_owned()
                } else {
                    format!("it is owned by {}", names.join(" and by "))
                };
                let known = reports.describe(*lock, &owned);
                let doubts = describe_doubts(*lock, run);
                format!(
                    "{client} has waited for {lock} since {since} (faults ended at {healed}); \
                     {known}{doubts}"
                )
            }
            Self::Freedom(lock, owner) => {
                let owner = describe_owner(*owner, run);
                let known = match reports.silent {
                    None => format!("the servers still say that {lock} is owned by {owner}"),
                    Some(_) => reports.describe(*lock, &format!("{lock} is owned by {owner}")),
                };
                format!("{known} (faults ended at {healed})")
            }
        }
    }
}

/// Describes the servers that keep a lock in doubt, each with the server that decides.
fn describe_doubts(lock: LockId, run: &RunState) -> String {
    let doubts = run.doubts(lock).map(|(server, doubt)| {
        let decides = match run.down(doubt.decides) {
            Some(since) => format!("{}, which crashed at {since},", doubt.decides),
            None => doubt.decides.to_string(),
        };
        format!("; {server} keeps it for {} and waits for {decides} to decide", doubt.owner)
    });
    doubts.collect()
}

/// Describes an owner, and why it does not release the lock.
fn describe_owner(owner: Owner, run: &RunState) -> String {
    let Some(client) = run.client(owner.client) else {
        return format!("{owner}, which was never heard of");
    };
    match client.fate {
        Fate::Crashed(at) => format!("{owner}, which crashed at {at}"),
        _ if client.incarnation != owner.incarnation => {
            let crashed = client.crashed.unwrap_or_default();
            format!("{owner}, which crashed at {crashed} and has another life by now")
        }
        Fate::Paused(at) => format!("{owner}, which has stood still since {at}"),
        Fate::Unborn | Fate::Runs => format!("{owner}, which is alive"),
    }
}

impl Watches for Progress {
    const ABOUT: About = About {
        name: "progress",
        sentence: "once faults end, waiting clients are granted within a bound",
        shared: "in every mode: a writer is granted the lock within the bound, however many readers come and go",
        letter: 'P',
        heading: "progress",
    };

    fn new(settings: MonitorSettings) -> Self {
        let frees_idle_locks = !settings.semantics.waiters_end_leases;
        Self { frees_idle_locks, ..Self::within(settings.progress_bound) }
    }
}

impl Monitor for Progress {
    fn observe(&mut self, at: Time, seen: &Observation, run: &RunState) {
        if self.broken.is_set() {
            return;
        }
        if self.next.is_some_and(|next| next < at) {
            self.look(at, run);
        }
        self.reports.observe(at, seen);
        match (&seen.event, seen.node) {
            (Event::Host(HostEvent::Healed), _) => {
                self.healed = Some(at);
                self.waited |= run.clients().any(|(_, client)| !client.waits.is_empty());
                self.begins(at);
            }
            _ if self.healed.is_none() => {}
            (Event::Work(WorkEvent::Acquires { .. }), _) => {
                self.waited = true;
                self.begins(at);
            }
            (Event::Lock(LockEvent::Granted { lock, .. }), NodeId::Client(client)) => {
                let mut waits = run.client(client).into_iter().flat_map(|one| &one.waits);
                self.served |= waits.any(|wait| wait.lock == *lock);
            }
            (Event::Host(HostEvent::Crashed), NodeId::Client(_)) => self.begins(at),
            (Event::Owners { owners, .. }, _) if !owners.iter().all(|owner| run.lives(*owner)) => {
                self.begins(at);
            }
            _ => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.broken.is_set()
    }

    fn verdict(&self, end: Time, run: &RunState) -> Verdict {
        let mut last = self.clone();
        last.look(end, run);
        last.broken.verdict_unless(match (self.healed, self.served) {
            (None, _) => Some("the run ended before its faults did"),
            (Some(_), false) if self.waited => Some("no client was granted a lock after the heal"),
            (Some(_), false) => Some("no client waited for a lock after the heal"),
            (Some(_), true) => None,
        })
    }
}

#[cfg(test)]
mod tests;
