//! `progress` (liveness): after faults are healed, every running client that waits is granted the
//! lock within a bound, and a crashed owner's lock is freed.
//!
//! Nothing is checked before faults are healed. A wait starts at the heal or at the client's first
//! acquire, whichever is later, and ends with the grant. Retrying after a denial does not restart
//! it. A wait that is still open at the end of the run is a violation if it has exceeded the bound.
//! Within the same bound, the servers must drop an owner that has crashed or restarted, even if no
//! client is waiting. A release that has not returned at the end of the run is a violation if it has
//! exceeded the bound ([`releases`]).
//!
//! The bound is the same for every mode, so promising progress means that readers cannot starve a
//! writer. A lock with a single queue satisfies this; one that lets new readers join current
//! readers does not
//! ([`Assumption::ReadsAtMostPercent`](locklab_contract::contract::Assumption::ReadsAtMostPercent)).
//!
//! The reason for a violation names the waiting client and the owners of the lock at the deadline.
//!
//! Some workloads need other rules:
//!
//! - Clients that skip a job instead of waiting violate it if a lock without a holder denies all of
//!   them for longer than the bound ([`starvation`]).
//! - A grant is not progress if its work is aborted. The guarantee is violated if locks are lost
//!   repeatedly after the heal and no critical section finishes ([`aborts`]).
//! - In a leader election, a wait counts only while there is no leader. A leader must not be
//!   deposed when no fault has been active for the length of the bound ([`leadership`]).
//! - If a partition never heals, a wait counts from the latest grant to any client.

mod aborts;
mod leadership;
mod releases;
mod reports;
mod starvation;

use self::aborts::Aborts;
use self::leadership::Leadership;
use self::releases::Releases;
use self::reports::ServerReports;
use self::starvation::Starvation;
use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::{Fate, RunState, Wait};
use super::verdict::Verdict;
use locklab_contract::contract::{Event, HostEvent, LockEvent, Observation, WorkEvent};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner};
use locklab_contract::time::Time;
use std::collections::BTreeMap;
use std::time::Duration;

/// Watches `progress`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Progress {
    broken: FirstViolation,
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
    /// The time of the latest grant after the heal.
    last_grant: Time,
    starvation: Starvation,
    aborts: Aborts,
    leadership: Leadership,
    releases: Releases,
}

impl Progress {
    /// Creates a monitor that demands service within `bound`.
    pub(super) fn within(bound: Duration) -> Self {
        Self {
            broken: FirstViolation::default(),
            bound,
            healed: None,
            next: None,
            waited: false,
            served: false,
            frees_idle_locks: true,
            reports: ServerReports::default(),
            last_grant: Time::ZERO,
            starvation: Starvation::default(),
            aborts: Aborts::default(),
            leadership: Leadership::default(),
            releases: Releases::default(),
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
            state.waits.iter().filter_map(move |wait| {
                let (since, awaited) = self.awaited(client, *wait, run)?;
                Some((self.due(healed, since), awaited))
            })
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

    /// Returns what must happen for a waiting client, and since when; `None` if it may keep waiting.
    fn awaited(&self, client: ClientId, wait: Wait, run: &RunState) -> Option<(Time, Awaited)> {
        if run.elects_leaders {
            let vacant = self.leadership.vacant_since(wait.lock, run)?;
            return Some((wait.since.max(vacant), Awaited::Leader(client, wait, vacant)));
        }
        let since =
            if run.stays_partitioned { wait.since.max(self.last_grant) } else { wait.since };
        Some((since, Awaited::Grant(client, wait)))
    }

    fn observe_election(&mut self, at: Time, seen: &Observation, run: &RunState) {
        if self.leadership.is_fault_free(at, self.bound)
            && let Some((leader, lock)) = self.leadership.deposed(seen, run)
        {
            let reason =
                format!("{leader} lost the leadership of {lock} although no fault was active");
            self.broken.set(at, reason);
        }
        if self.leadership.observe(at, seen, run) {
            self.served |= self.healed.is_some();
            self.begins(at);
        }
    }

    /// Checks that jobs get done, after the heal.
    fn observe_jobs(&mut self, at: Time, healed: Time, seen: &Observation, run: &RunState) {
        self.aborts.observe(at, healed, seen, run);
        if let Some((lock, since)) = self.starvation.observe(at, healed, seen, run)
            && since + self.bound < at
        {
            let owners = self.reports.describe(lock, &describe_owners(lock, run));
            let reason = format!(
                "every job that needs {lock} has been skipped since {since}, although no client \
                 is running one (the progress check began at {healed}); {owners}"
            );
            self.broken.set(at, reason);
        }
    }

    /// Returns why a run without a violation has not shown progress, if it has not.
    fn not_exercised(&self, run: &RunState) -> Option<&'static str> {
        let has_leader = run.elects_leaders && run.locks().any(|(lock, _)| run.has_leader(lock));
        if self.healed.is_none() {
            Some("the run ended before faults were healed")
        } else if self.aborts.without_success().is_some() {
            Some("after faults were healed, no job finished and one was aborted")
        } else if self.served || has_leader {
            None
        } else if self.waited {
            Some("no client was granted a lock after faults were healed")
        } else {
            Some("no client waited for a lock after faults were healed")
        }
    }
}

/// An event that must happen within the bound.
enum Awaited {
    /// The grant that a client waits for.
    Grant(ClientId, Wait),
    /// The election of any leader, for a lock that has had none since this time.
    Leader(ClientId, Wait, Time),
    /// The removal of a dead owner from the account of a lock.
    Freedom(LockId, Owner),
}

impl Awaited {
    fn describe(&self, run: &RunState, healed: Time, reports: &ServerReports) -> String {
        match self {
            Self::Grant(client, Wait { lock, since, .. }) => {
                let known = reports.describe(*lock, &describe_owners(*lock, run));
                let doubts = describe_doubts(*lock, run);
                format!(
                    "{client} has waited for {lock} since {since} (the progress check began at {healed}); \
                     {known}{doubts}"
                )
            }
            Self::Leader(client, wait, vacant) => {
                let waits = Self::Grant(*client, *wait).describe(run, healed, reports);
                format!("there has been no leader since {vacant}: {waits}")
            }
            Self::Freedom(lock, owner) => {
                let owner = describe_owner(*owner, run);
                let known = match reports.silent {
                    None => format!("the servers still report that {lock} is owned by {owner}"),
                    Some(_) => reports.describe(*lock, &format!("{lock} is owned by {owner}")),
                };
                format!("{known} (the progress check began at {healed})")
            }
        }
    }
}

const RUNNING: &str = ", which is running";

fn describe_owners(lock: LockId, run: &RunState) -> String {
    let owners = run.owners(lock).iter();
    let names: Vec<String> = owners.map(|(owner, _)| describe_owner(*owner, run)).collect();
    if names.is_empty() {
        "no client owns it".to_owned()
    } else if names.len() > 1 && names.iter().all(|name| name.ends_with(RUNNING)) {
        let names: Vec<&str> = names.iter().map(|name| name.trim_end_matches(RUNNING)).collect();
        format!("it is owned by {}, which are running", names.join(" and "))
    } else {
        format!("it is owned by {}", names.join(", and by "))
    }
}

/// Describes the servers that have reserved a lock and wait for a decision, grouped by that decision.
fn describe_doubts(lock: LockId, run: &RunState) -> String {
    let mut groups = BTreeMap::<_, Vec<String>>::new();
    for (server, doubt) in run.doubts(lock) {
        groups.entry((doubt.owner, doubt.decides)).or_default().push(server.to_string());
    }
    let doubts = groups.into_iter().map(|((owner, coordinator), servers)| {
        let crashed = run.down(coordinator).map(|since| format!(", which crashed at {since}"));
        format!(
            "; {owner}'s request is prepared on {} and awaits the coordinator {coordinator}{}",
            servers.join(", "),
            crashed.unwrap_or_default()
        )
    });
    doubts.collect()
}

/// Describes an owner, and why it does not release the lock.
fn describe_owner(owner: Owner, run: &RunState) -> String {
    let Some(client) = run.client(owner.client) else {
        return format!("{owner}, which never started");
    };
    match client.fate {
        Fate::Crashed(at) => format!("{owner}, which crashed at {at}"),
        _ if client.incarnation != owner.incarnation => {
            let crashed = client.crashed.unwrap_or_default();
            format!("{owner}, which crashed at {crashed} and has since restarted")
        }
        Fate::Paused(at) => format!("{owner}, which has been paused since {at}"),
        Fate::Unborn | Fate::Runs => format!("{owner}{RUNNING}"),
    }
}

impl Watches for Progress {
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
        self.releases.observe(at, seen);
        if run.elects_leaders {
            self.observe_election(at, seen, run);
        } else if let Some(healed) = self.healed {
            self.observe_jobs(at, healed, seen, run);
        }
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
                self.last_grant = at;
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
        if let Some((count @ 2.., latest)) = self.aborts.without_success() {
            let reason = format!(
                "no job finished after faults were healed: all {count} were aborted because the lock was lost"
            );
            last.broken.set(latest, reason);
        }
        if let Some((healed, (since, client, lock))) = self.healed.zip(self.releases.oldest())
            && !run.stays_partitioned
            && self.due(healed, since) < end
        {
            let reason = format!(
                "{client}'s release of {lock} at {since} has not returned (the progress check began at {healed})"
            );
            last.broken.set(self.due(healed, since), reason);
        }
        last.broken.verdict_unless(self.not_exercised(run))
    }
}

#[cfg(test)]
mod tests;
