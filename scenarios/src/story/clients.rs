//! Story lines for lock responses and application activity.

use super::run_state::{Holding, LeaseEnd, Phase};
use super::words::{list, span};
use super::writer::{Awaited, Consequence, MIN_REPORTED_WAIT, StoryWriter};
use locklab_contract::contract::{Completion, Guarantee, LockEvent, QueueEntry, WorkEvent};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner, Token};
use locklab_contract::time::Time;

impl StoryWriter<'_> {
    /// A node detected a cycle of waiting clients.
    pub(super) fn finds_deadlock(&mut self, at: Time, node: NodeId, circle: &[QueueEntry]) {
        let wait = |QueueEntry { waiter, lock, holder }: &QueueEntry| {
            format!("{} waits for {lock} behind {}", waiter.owner.client, holder.owner.client)
        };
        let waits: Vec<String> = circle.iter().map(wait).collect();
        let clients: Vec<ClientId> = circle.iter().map(|wait| wait.waiter.owner.client).collect();
        let text = format!("detects a deadlock: {}", waits.join(", "));
        self.consequence(&[Consequence::Deadlock], &clients, at, node, text);
    }

    /// The library reported a lock event to the application.
    pub(super) fn lock_event(&mut self, at: Time, client: ClientId, event: LockEvent) {
        let node = NodeId::from(client);
        let open = match event {
            LockEvent::Released { lock, .. } => self.state.client(client).releases.remove(&lock),
            _ => None,
        };
        match event {
            LockEvent::Granted { lock, token } => self.granted(at, client, lock, token),
            LockEvent::Refused { lock, definite: true } => {
                self.minor_line(at, node, || format!("is denied {lock}"));
            }
            LockEvent::Refused { lock, definite: false } => {
                self.state.client(client).unknown_attempts += 1;
                let text = format!(
                    "gets an error or timeout from its acquire of {lock}, which may have taken effect"
                );
                self.consequence(&[Consequence::UnknownOutcome], &[client], at, node, text);
            }
            LockEvent::Lost { lock } => self.loses(at, client, lock),
            LockEvent::Confirmed { lock } => self.confirmed(at, client, lock),
            LockEvent::Released { lock, outcome: Completion::Done } => {
                // A server may have let the lease run out while another one kept the lock.
                let me = self.state.life(client);
                self.state.lock(lock).lost_by.take_if(|owner| *owner == me);
                let took = open.map(|since| at.since(since));
                match took.filter(|took| *took >= MIN_REPORTED_WAIT) {
                    Some(took) => {
                        let took = span(took);
                        let text =
                            format!("receives confirmation of its release of {lock} after {took}");
                        self.consequence(&[Consequence::SlowRelease], &[client], at, node, text);
                    }
                    None => {
                        self.minor_line(at, node, || {
                            format!("receives confirmation of its release of {lock}")
                        });
                    }
                }
            }
            LockEvent::Released { lock, outcome: Completion::Failed } => {
                let me = self.state.life(client);
                self.state.lock(lock).failed_releases.insert(me);
                let why = match self.state.lock(lock).owners.contains(&me) {
                    true => format!("; a server still records {client} as an owner"),
                    false => ", because it no longer owns the lock".to_owned(),
                };
                let text = format!("learns that its release of {lock} failed{why}");
                self.consequence(&[Consequence::ReleaseFails], &[client], at, node, text);
            }
            LockEvent::Released { lock, outcome: Completion::Unknown } => {
                let me = self.state.life(client);
                let has_ended = self.state.lease(lock, me).end.is_some();
                let text = match open == Some(at) {
                    true if has_ended => {
                        format!(
                            "returns from the release without waiting for the servers; its grant of {lock} had already ended"
                        )
                    }
                    true => format!(
                        "returns from the release without waiting for the servers, so {lock} may stay locked until its lease expires"
                    ),
                    false => format!("does not know whether its release of {lock} succeeded"),
                };
                self.consequence(&[Consequence::UnknownOutcome], &[client], at, node, text);
            }
        }
    }

    /// The library notified the application that it no longer holds the lock.
    fn loses(&mut self, at: Time, client: ClientId, lock: LockId) {
        let me = self.state.life(client);
        let known = self.state.lock(lock);
        let is_owner = known.is_kept_by_servers && known.owners.contains(&me);
        let mut text = match is_owner {
            true => {
                format!(
                    "considers {lock} lost, although the servers still record {client} as the owner"
                )
            }
            false => format!("learns that it has lost {lock}"),
        };
        if self.state.client(client).phase == Phase::Checked {
            text += match is_owner {
                true => "; it is too late to stop its write",
                false => ", too late to stop its write",
            };
        }
        self.consequence(&[Consequence::Lost], &[client], at, client.into(), text);
        // The lock may have been revoked and granted again before the client learned of it.
        let since = self.state.belief(client, lock).map(|belief| belief.since);
        let is_latest = since.is_none() || self.state.lock(lock).last_granted <= since;
        if is_latest && self.state.lease(lock, me).end.is_none() {
            self.state.lock(lock).lost_by = Some(me);
        }
        self.stops_believing(client, lock, u32::MAX);
    }

    /// The library responded to the application's query: it still holds the lock.
    fn confirmed(&mut self, at: Time, client: ClientId, lock: LockId) {
        let me = self.state.life(client);
        let owners = self.state.other_owners(me, lock);
        let source = if self.state.sees_servers { "a server" } else { "the library" };
        let mut text = format!("checks that it still owns {lock}, and {source} confirms it");
        if !owners.is_empty() && !self.state.lock(lock).owners.contains(&me) {
            text += &format!("; the response is stale, because the owner is {}", list(owners));
        }
        self.routine(at, client.into(), client, text);
    }

    fn granted(&mut self, at: Time, client: ClientId, lock: LockId, token: Option<Token>) {
        let me = self.state.life(client);
        let waited = self.state.client(client).waits.remove(&lock);
        self.state.client(client).is_evicted = false;
        self.state.lock(lock).last_granted = Some(at);
        self.state.lock(lock).failed_releases.remove(&me);
        let mut text = format!("is granted {lock}{}", with(token));
        // In two-phase commit, a client can get its grant before any server reports it. The lease
        // on record then belongs to an earlier grant.
        let lease = self.state.lease(lock, me);
        let is_known = lease.end.is_none_or(|(end, _)| Some(end) >= waited);
        let is_known = is_known && lease.granted.is_none_or(|granted| Some(granted) >= waited);
        let has_expired = is_known && matches!(lease.end, Some((_, LeaseEnd::Expired)));
        let mut aside = Vec::from_iter(self.lease_at_grant(at, lock, me, is_known));
        if let Some(since) = waited.filter(|since| at.since(*since) >= MIN_REPORTED_WAIT) {
            aside.push(format!("waited {}", span(at.since(since))));
        }
        if !aside.is_empty() {
            text += &format!(" ({})", aside.join(", "));
        }
        let mut consequences = Vec::new();
        let mut concerned = vec![client];
        let (sharers, others) = self.other_holders(at, client, lock);
        if !sharers.is_empty() {
            text += &format!(", shared with {}", list(sharers));
        }
        if !others.is_empty() {
            consequences.push(Consequence::Overlap);
            let since: Vec<String> =
                others.iter().map(|other| self.as_holder(*other, lock)).collect();
            let believe = if others.len() == 1 { "believes it holds" } else { "believe they hold" };
            let names = list(&others);
            text += &format!(" while {names} still {believe} the lock ({})", since.join("; "));
            concerned.extend(&others);
        }
        let lost_by = self.state.lock(lock).lost_by.take();
        if lost_by.is_some_and(|owner| others.is_empty() && owner.client != client) {
            consequences.push(Consequence::AfterLoss);
        }
        let owners = self.state.other_owners(me, lock);
        let is_recorded = self.state.lock(lock).owners.contains(&me);
        self.state.lock(lock).unreported_grant = (!is_recorded && !has_expired).then_some((me, at));
        let lease = self.state.lease(lock, me);
        let age = lease.granted.filter(|_| is_known).map(|granted| at.since(granted));
        let has_expired = has_expired || age.zip(lease.length).is_some_and(|(age, it)| age >= it);
        if !is_recorded && !owners.is_empty() {
            consequences.push(Consequence::NotTheOwner);
            text += &format!("; the servers record {} as owner", list(&owners));
            concerned.extend(owners.iter().map(|owner| owner.client));
        } else if !is_recorded && has_expired && self.state.sees_servers {
            consequences.push(Consequence::NotTheOwner);
            text += &format!("; the grant has already expired, so {client} is not the owner");
        }
        if let (Some(token), Some((newest, whose))) = (token, self.state.lock(lock).newest_grant)
            && token <= newest
            && self.state.belief(client, lock).is_none()
        {
            consequences.push(Consequence::TokenRepeats);
            text +=
                &format!("; the token has not increased ({whose} received token {newest} earlier)");
        }
        if self.state.lock(lock).newest_grant.zip(token).is_some_and(is_new_range) {
            text += "; tokens have jumped to a higher range";
        }
        self.consequence(&consequences, &concerned, at, client.into(), text);
        self.believes_from_now(at, client, lock, token);
    }

    /// Describes the lease of a grant, and its age if the grant has arrived late.
    fn lease_at_grant(
        &mut self,
        at: Time,
        lock: LockId,
        owner: Owner,
        is_known: bool,
    ) -> Option<String> {
        let lease = self.state.lease(lock, owner);
        let length = span(lease.length?);
        let age = lease.granted.filter(|_| is_known).map(|since| at.since(since));
        Some(match age.filter(|age| *age >= MIN_REPORTED_WAIT) {
            Some(age) => format!("lease {length} starting {} ago", span(age)),
            None => format!("lease {length}"),
        })
    }

    fn believes_from_now(
        &mut self,
        at: Time,
        client: ClientId,
        lock: LockId,
        token: Option<Token>,
    ) {
        if let Some(token) = token {
            let newest = &mut self.state.lock(lock).newest_grant;
            *newest = (*newest).max(Some((token, client)));
        }
        let state = self.state.client(client);
        if state.waits.is_empty() {
            state.phase = Phase::Working;
        }
        let mode = state.modes.get(&lock).copied();
        let new = Holding { depth: 0, since: at, token, mode };
        let belief = state.beliefs.entry(lock).or_insert(new);
        // A grant in another mode is a conversion, which needs no additional release.
        belief.depth += u32::from(belief.depth == 0 || belief.mode == mode);
        (belief.token, belief.mode) = (token, mode);
    }

    /// Returns the other holders of a lock: those whose modes are compatible with this client's
    /// request, and those that conflict with it.
    fn other_holders(
        &mut self,
        at: Time,
        client: ClientId,
        lock: LockId,
    ) -> (Vec<ClientId>, Vec<ClientId>) {
        let requested = self.state.client(client).modes.get(&lock).copied();
        let others = self.state.others(client, lock);
        if requested.is_none() && self.state.sees_servers {
            if self.still_holds(Guarantee::MutualExclusion, at) {
                self.state.permits = self.state.permits.max(others.len() + 1);
            }
            if others.len() < self.state.permits {
                return (others, Vec::new());
            }
        }
        let is_compatible = |other: &ClientId| {
            let held = self.state.belief(*other, lock).and_then(|belief| belief.mode);
            requested.zip(held).is_some_and(|(requested, held)| requested.goes_with(held))
        };
        others.into_iter().partition(is_compatible)
    }

    /// Describes when a holder was paused, or else when it acquired the lock.
    fn as_holder(&self, client: ClientId, lock: LockId) -> String {
        let since = self.state.belief(client, lock).map_or(Time::ZERO, |belief| belief.since);
        match self.state.paused.get(&client.into()) {
            Some(paused) => format!("{client} paused since {paused}"),
            None => format!("{client} acquired it at {since}"),
        }
    }

    pub(super) fn works(&mut self, at: Time, client: ClientId, event: WorkEvent) {
        match event {
            WorkEvent::Acquires { lock } => self.requests(at, client, lock),
            WorkEvent::Checked { lock } => {
                self.state.client(client).phase = Phase::Checked;
                let text =
                    format!("checks its lock before writing: it still believes it holds {lock}");
                self.routine(at, client.into(), client, text);
            }
            WorkEvent::Acknowledged { lock, version } => {
                self.state.client(client).phase = Phase::Written;
                let made = version.0;
                self.minor_line(at, client.into(), || {
                    format!("receives the acknowledgement of its write to {lock}: version {made}")
                });
            }
            WorkEvent::Releases { lock } => {
                self.routine(at, client.into(), client, format!("calls release on {lock}"));
                self.await_for_last(Awaited::Release(lock));
                self.state.client(client).releases.insert(lock, at);
                self.stops_believing(client, lock, 1);
            }
            WorkEvent::Chooses { lock, mode } => {
                self.state.client(client).modes.insert(lock, mode);
            }
            WorkEvent::Arrived { .. } => {
                self.minor_line(at, client.into(), || "queues another critical section".to_owned());
            }
            WorkEvent::Begins => {}
            WorkEvent::Due { lock, .. } => {
                self.minor_line(at, client.into(), || {
                    format!("sees that the job guarded by {lock} is due")
                });
            }
            WorkEvent::Runs { lock, number } => {
                // A scheduled job's number is derived from the wall clock, and has nine digits.
                let jobs = &mut self.state.lock(lock).jobs;
                let next = jobs.len() + 1;
                let job = *jobs.entry(number).or_insert(next);
                let text = format!("runs job {job}, an action that must happen only once");
                self.routine(at, client.into(), client, text);
            }
            WorkEvent::Skips { lock } => {
                self.minor_line(at, client.into(), || format!("skips the job guarded by {lock}"));
            }
            WorkEvent::ContinuesAfterLoss { lock } => {
                self.state.client(client).works_after_loss = true;
                self.routine(
                    at,
                    client.into(),
                    client,
                    format!("keeps working on the data of {lock} anyway"),
                );
            }
            WorkEvent::StopsAfterLoss { lock } => {
                self.state.client(client).works_after_loss = false;
                self.routine(
                    at,
                    client.into(),
                    client,
                    format!("stops working on the data of {lock}"),
                );
            }
        }
    }

    fn requests(&mut self, at: Time, client: ClientId, lock: LockId) {
        if self.state.client(client).phase == Phase::Outside {
            let section = self.begin_section(client);
            self.state.client(client).section = Some(section);
        }
        self.state.client(client).phase = Phase::Waiting;
        if self.state.client(client).waits.contains_key(&lock) {
            let text = || format!("retries its request for {lock}");
            let attempts = &mut self.state.client(client).unknown_attempts;
            // Without the first retry, a later grant would seem to answer the abandoned attempt.
            if *attempts == 1 {
                *attempts += 1;
                return self.routine(at, client.into(), client, text());
            }
            return self.minor_line(at, client.into(), text);
        }
        self.state.client(client).unknown_attempts = 0;
        self.state.client(client).waits.insert(lock, at);
        let mut owners = self.state.other_owners(self.state.life(client), lock);
        // A peer that the others have dropped still records its own grant.
        if !self.state.lock(lock).is_kept_by_servers {
            owners.retain(|owner| self.state.lease(lock, *owner).end.is_none());
        }
        // A client can still be an owner from an earlier critical section, as behind a pooler.
        let me = self.state.life(client);
        let known = self.state.lock(lock);
        if known.is_kept_by_servers && !owners.is_empty() && known.owners.contains(&me) {
            owners.clone_from(&known.owners);
        }
        let has = match owners.as_slice() {
            [] => String::new(),
            // As when a pooled session keeps the lock after its last user has finished.
            [owner] if self.is_stale_owner(*owner, lock) => {
                format!("; a server still records {owner} as its owner after a failed release")
            }
            [owner] => self.describe_owner(*owner, lock),
            owners => {
                let names = list(owners.iter().map(|it| self.name(*it)));
                match self.state.lock(lock).is_kept_by_servers {
                    true => format!("; its owners are {names}"),
                    // Each peer records only its own grant, so these are beliefs.
                    false => format!("; its holders are {names}"),
                }
            }
        };
        let mode = self.state.client(client).modes.get(&lock);
        let mode = mode.map_or_else(String::new, |mode| format!(" in {mode} mode"));
        self.routine(at, client.into(), client, format!("requests {lock}{mode}{has}"));
    }

    /// Describes the only owner of a requested lock. Its grant may be missing from the story, so
    /// this includes the time of the grant.
    fn describe_owner(&mut self, owner: Owner, lock: LockId) -> String {
        let name = self.name(owner);
        let since = self.state.lock(lock).owner_since.get(&owner).copied().unwrap_or_default();
        let is_unaware = self.state.waits_for(owner, lock) && !self.state.believes(owner, lock);
        let remark = if is_unaware { ", but has not yet received the grant" } else { "" };
        format!("; {name} has owned it since {since}{remark}")
    }

    /// Returns true if the recorded owner has been told that its release failed, and has not been
    /// granted the lock since.
    fn is_stale_owner(&mut self, owner: Owner, lock: LockId) -> bool {
        self.state.lock(lock).failed_releases.contains(&owner)
    }

    /// Removes some of a client's grants of a lock. Its critical section ends with its last lock.
    fn stops_believing(&mut self, client: ClientId, lock: LockId, grants: u32) {
        let state = self.state.client(client);
        if let Some(belief) = state.beliefs.get_mut(&lock) {
            belief.depth = belief.depth.saturating_sub(grants);
            if belief.depth == 0 {
                state.beliefs.remove(&lock);
            }
        }
        if state.beliefs.is_empty() && state.phase != Phase::Outside {
            state.phase = Phase::Outside;
            state.waits.clear();
            self.end_section();
        }
    }

    /// Describes each lock that a client believes it holds, and how its grant ended, if it has.
    pub(super) fn beliefs(&self, at: Time, client: ClientId) -> Vec<String> {
        let Some(state) = self.state.clients.get(&client) else { return Vec::new() };
        let me = self.state.life(client);
        let mut descriptions = Vec::new();
        for (lock, belief) in &state.beliefs {
            let mut text = format!("{lock}{}", with(belief.token));
            let known = self.state.locks.get(lock);
            let ended = known.and_then(|lock| lock.leases.get(&me)?.end);
            if let Some((end, how)) = ended {
                let ago = span(at.since(end));
                text += &match how {
                    LeaseEnd::Expired => format!("; its lease expired {ago} ago"),
                    LeaseEnd::Released => format!("; the lock was released {ago} ago"),
                    LeaseEnd::Forgotten => {
                        format!("; the servers stopped listing it as the owner {ago} ago")
                    }
                };
                let others = self.state.other_owners(me, *lock);
                if !others.is_empty() {
                    text += &format!(", and the recorded owner is now {}", list(others));
                }
            }
            descriptions.push(text);
        }
        descriptions
    }
}

/// Returns true if a token is so far above the previous one that it could look like an error.
fn is_new_range(((previous, _), token): ((Token, ClientId), Token)) -> bool {
    token.0 > 1_000_000 && token.0 / 1_000 > previous.0
}

/// ` with token 7`, or nothing.
pub(super) fn with(token: Option<Token>) -> String {
    token.map_or_else(String::new, |token| format!(" with token {token}"))
}
