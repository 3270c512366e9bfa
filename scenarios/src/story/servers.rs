//! Story lines for server-side ownership and storage operations.

use super::LineKind;
use super::clients::with;
use super::run_state::{KnownWrite, LeaseEnd, LeaseState, Phase};
use super::words::{list, span};
use super::writer::{Consequence, StoryWriter};
use locklab_contract::contract::{Guarantee, LeaseEvent, Mode, SlotEvent, StorageEvent};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner, ServerId, Token, Version};
use locklab_contract::time::Time;

impl StoryWriter<'_> {
    pub(super) fn leases(&mut self, at: Time, node: NodeId, event: LeaseEvent) {
        match event {
            LeaseEvent::Granted { lock, owner, lease } => {
                *self.state.lease(lock, owner) =
                    LeaseState { length: lease, granted: Some(at), began: at, end: None };
                let length =
                    lease.map_or_else(String::new, |lease| format!(" for {}", span(lease)));
                self.minor_line(at, node, || format!("grants {lock} to {owner}{length}"));
            }
            LeaseEvent::Renewed { lock, owner, lease } => {
                let known = self.state.lease(lock, owner);
                (known.length, known.granted) = (lease, None);
                self.minor_line(at, node, || format!("renews {owner}'s lease on {lock}"));
            }
            LeaseEvent::Released { lock, owner, by } if by == owner => {
                self.state.lease(lock, owner).end = Some((at, LeaseEnd::Released));
                self.minor_line(at, node, || format!("frees {lock}, released by {owner}"));
            }
            LeaseEvent::Released { lock, owner, by } => {
                self.state.lease(lock, owner).end = Some((at, LeaseEnd::Released));
                let text = format!("frees {lock} on a release from {by}, although {owner} owns it");
                let concerned = [by.client, owner.client];
                self.consequence(&[Consequence::FreedByAnother], &concerned, at, node, text);
                self.state.lock(lock).lost_by = Some(owner);
            }
            LeaseEvent::Replaced { lock } => {
                self.minor_line(at, node, || {
                    format!("changes whether its view of {lock} is authoritative")
                });
            }
            LeaseEvent::Expired { lock, owner } => {
                self.minor_line(at, node, || {
                    format!("expires its copy of {owner}'s lease on {lock}")
                });
            }
        }
    }

    pub(super) fn lease_ended(&mut self, at: Time, node: NodeId, lock: LockId, owner: Owner) {
        let client = owner.client;
        if !self.state.sees_servers && node != NodeId::Client(client) {
            return self.inferred_loss(at, lock, owner);
        }
        let lease = self.state.lease(lock, owner);
        lease.end = Some((at, LeaseEnd::Expired));
        // A grant without a lease ends with its session or connection.
        let (length, began) = (lease.length, lease.began);
        let has_faulty_clock = self.state.faulty_clocks.values().any(|nodes| nodes.contains(&node));
        let revokes = match length {
            _ if self.state.client(client).is_evicted => {
                format!("removes {owner} as the owner of {lock}, on the operator's command")
            }
            Some(_) if has_faulty_clock => {
                format!("expires {owner}'s lease on {lock}, according to its own faulty clock")
            }
            // In two-phase commit, the line of the grant may lack the lease.
            Some(length) if !self.state.commit.coordinators.is_empty() => {
                format!("expires {owner}'s {} lease on {lock}", span(length))
            }
            Some(_) => format!("expires {owner}'s lease on {lock}"),
            None => format!("revokes {owner}'s grant of {lock}"),
        };
        if self.state.believes(owner, lock) {
            let still = match self.state.paused.get(&client.into()) {
                Some(_) => format!("{client} is still paused"),
                None => format!("{client} still believes it holds {lock}"),
            };
            let quorum = match length.is_some() && self.has_independent_servers() {
                true => format!(", so {client} loses its majority"),
                false => String::new(),
            };
            let text = format!("{revokes}{quorum}; {still}");
            self.consequence(&[Consequence::LeaseEnds], &[client], at, node, text);
            self.state.lock(lock).lost_by = Some(owner);
        } else if node == NodeId::Client(client) && self.state.life(client) == owner {
            // The story already shows the client's loss, and a peer-to-peer lock has no server.
            self.minor_line(at, node, || format!("gives up {lock}"));
            self.state.lock(lock).lost_by = Some(owner);
        } else if self.state.life(client) != owner || self.state.down.contains_key(&client.into()) {
            let text = match self.state.life(client) == owner {
                true => format!("{revokes}; {client} has crashed"),
                false => format!("{revokes}; that grant dates from before {client} crashed"),
            };
            self.consequence(&[Consequence::LeaseEnds], &[client], at, node, text);
            self.state.lock(lock).lost_by = Some(owner);
        } else {
            // A lost release or an abandoned grant kept the lock unavailable until now.
            let state = self.state.client(client);
            let text = match state.waits.get(&lock) {
                _ if state.works_after_loss => {
                    format!("{revokes}; {client} is still working")
                }
                Some(since) if began >= *since => {
                    format!("{revokes}; {client} has not yet received that grant")
                }
                Some(_) => format!(
                    "{revokes}; {client} no longer uses that grant, and has requested {lock} again"
                ),
                None => format!("{revokes}; {client} is no longer using the lock"),
            };
            self.consequence(&[Consequence::LeaseIdles], &[client], at, node, text);
            self.state.lock(lock).lost_by = Some(owner);
        }
    }

    /// Returns true if ownership is decided by a majority of servers that have no leader or
    /// coordinator, as in Redlock.
    fn has_independent_servers(&self) -> bool {
        let state = &self.state;
        state.started.contains_key(&ServerId(3).into())
            && state.last_leader.is_none()
            && state.commit.coordinators.is_empty()
    }

    /// The host of a real library inferred from a later grant or release that a hold has ended. It
    /// knows neither when nor how, and the lock may have no lease.
    fn inferred_loss(&mut self, at: Time, lock: LockId, owner: Owner) {
        if self.state.believes(owner, lock) {
            let text = format!("has lost {lock} by now (inferred), but still believes it holds it");
            let client = owner.client;
            self.consequence(&[Consequence::LeaseEnds], &[client], at, client.into(), text);
        }
        self.state.lock(lock).lost_by = Some(owner);
    }

    pub(super) fn owned(&mut self, at: Time, node: NodeId, lock: LockId, owners: &[Owner]) {
        self.state.sees_servers = true;
        self.state.lock(lock).is_kept_by_servers |= matches!(node, NodeId::Server(_));
        let before = std::mem::replace(&mut self.state.lock(lock).owners, owners.to_vec());
        for returned in owners.iter().filter(|owner| !before.contains(owner)) {
            let known = self.state.lock(lock);
            let granted = known.unreported_grant.take_if(|(owner, _)| owner == returned);
            known.owner_since.insert(*returned, granted.map_or(at, |(_, since)| since));
            // Of several owners, this one may be in the table of a server that took no step.
            if self.restore_lease(lock, *returned) && owners.len() == 1 {
                let text = format!("lists {returned} as the owner of {lock} again");
                self.routine(at, node, returned.client, text);
            }
        }
        for gone in before.into_iter().filter(|owner| !owners.contains(owner)) {
            let lease = self.state.lease(lock, gone);
            if lease.end.is_none() {
                lease.end = Some((at, LeaseEnd::Forgotten));
                if self.state.believes(gone, lock) {
                    self.forgets(at, node, lock, gone);
                    self.state.lock(lock).lost_by = Some(gone);
                }
            }
        }
        // In a peer-to-peer lock, each node records only its own holds, and the grant shows the overlap.
        let is_allowed = owners.len() <= self.state.permits.max(1)
            || self.is_unviolated(Guarantee::GrantExclusion, at);
        if !is_allowed && !matches!(node, NodeId::Client(_)) {
            let text = format!(
                "updates its record of {lock}; the recorded owners are now {}",
                list(owners)
            );
            let concerned: Vec<ClientId> = owners.iter().map(|owner| owner.client).collect();
            self.consequence(&[Consequence::AccountOverlap], &concerned, at, node, text);
        } else {
            self.minor_line(at, node, || format!("{lock} is now owned by {}", list(owners)));
        }
    }

    /// The servers no longer list a holder as an owner, although its grant has not ended.
    fn forgets(&mut self, at: Time, node: NodeId, lock: LockId, gone: Owner) {
        // A server that is down may still have the grant on its disk.
        let (node, text) = if self.state.down.contains_key(&node) {
            let servers = match self.state.started.contains_key(&ServerId(3).into()) {
                true => "too many of the servers that recorded its grant are".to_owned(),
                false => format!("{node}, which recorded its grant, is"),
            };
            (gone.client.into(), format!("still believes it holds {lock}, but {servers} down"))
        } else {
            let drops = match node {
                NodeId::Client(_) => {
                    format!("(the server for {lock}) removes {gone} as the owner of {lock}")
                }
                _ => format!("no longer lists {gone} as the owner of {lock}"),
            };
            (node, format!("{drops}; {gone} still believes it holds the lock"))
        };
        self.consequence(&[Consequence::AccountForgets], &[gone.client], at, node, text);
    }

    /// A peer that manages a lock has updated its table of owners. After declaring a holder dead,
    /// it omits that holder.
    pub(super) fn peer_lists(
        &mut self,
        at: Time,
        node: NodeId,
        lock: LockId,
        listed: &[(Owner, Mode)],
    ) {
        for owner in self.state.lock(lock).owners.clone() {
            let is_omitted = !listed.is_empty() && listed.iter().all(|(it, _)| *it != owner);
            let belief = self.state.belief(owner.client, lock);
            let is_null = belief.is_some_and(|it| it.mode == Some(Mode::Null));
            if is_omitted
                && !is_null
                && self.state.believes(owner, lock)
                && self.state.lease(lock, owner).end.is_none()
            {
                self.state.lease(lock, owner).end = Some((at, LeaseEnd::Forgotten));
                self.forgets(at, node, lock, owner);
            }
        }
    }

    /// Undoes the loss of a grant that the servers list again, as after a restart from disk.
    /// Returns true if its client still relies on it.
    fn restore_lease(&mut self, lock: LockId, owner: Owner) -> bool {
        let end = &mut self.state.lease(lock, owner).end;
        if end.take_if(|(_, how)| matches!(how, LeaseEnd::Forgotten)).is_none() {
            return false;
        }
        self.state.lock(lock).lost_by.take_if(|lost_by| *lost_by == owner);
        self.state.believes(owner, lock)
    }

    /// Names an owner, and distinguishes the process before a restart from the current one.
    pub(super) fn name(&self, owner: Owner) -> String {
        match self.state.life(owner.client) == owner {
            true => owner.client.to_string(),
            false => format!("{}'s previous incarnation", owner.client),
        }
    }

    /// Names the sender of a storage operation, as in `c2's`.
    fn possessive(&self, owner: Owner) -> String {
        match self.state.life(owner.client) == owner {
            true => format!("{}'s", owner.client),
            false => format!("{}'s pre-crash", owner.client),
        }
    }

    pub(super) fn stores(&mut self, at: Time, event: StorageEvent) {
        match event {
            StorageEvent::Read { lock, owner, token, version } => {
                self.state.lock(lock).use_token(token, owner.client);
                let made = version.0;
                let text =
                    format!("serves {} read of {lock}: version {made}", self.possessive(owner));
                self.routine(at, NodeId::Storage, owner.client, text);
            }
            StorageEvent::Written { lock, owner, token, based_on, version } => {
                self.written(at, lock, owner, token, based_on, version);
            }
            StorageEvent::Rejected { lock, owner, token, newest, write } => {
                let what = if write { "write to" } else { "read of" };
                let user = self.state.lock(lock).newest_use.filter(|(seen, _)| *seen == newest);
                let from = user.map_or_else(String::new, |(_, client)| format!(", from {client}"));
                let text = format!(
                    "rejects {} {what} {lock} (stale token {token}; highest seen {newest}{from})",
                    self.possessive(owner)
                );
                let kinds = [Consequence::StaleRefused];
                self.consequence(&kinds, &[owner.client], at, NodeId::Storage, text);
            }
        }
    }

    fn written(
        &mut self,
        at: Time,
        lock: LockId,
        owner: Owner,
        token: Option<Token>,
        based_on: Version,
        version: Version,
    ) {
        let section = self.state.section(owner.client);
        let writer = self.state.client(owner.client);
        if writer.phase == Phase::Checked && writer.incarnation == owner.incarnation {
            writer.phase = Phase::Written;
        }
        let state = self.state.lock(lock);
        // A storage that has lost data reuses version numbers.
        let lost = state.writes.split_off(&version);
        let mut newest_first = state.writes.iter().rev();
        let unseen = newest_first.next().filter(|(made, _)| **made > based_on);
        let unseen = unseen.map(|(_, write)| *write);
        let stale = token.and(state.newest_use).filter(|(newest, _)| token < Some(*newest));
        state.use_token(token, owner.client);
        state.writes.insert(version, KnownWrite { owner, at, section });
        let mut text = format!(
            "accepts {} write to {lock}{} as version {}",
            self.possessive(owner),
            with(token),
            version.0
        );
        if let Some((newest, _)) = lost.last_key_value() {
            text += &format!(
                ", having lost its earlier writes from that version to version {}",
                newest.0
            );
        }
        let mut kinds = Vec::new();
        let mut sections = vec![section];
        if let Some(KnownWrite { owner: other, at: when, section }) = unseen {
            kinds.push(Consequence::Overwrites);
            text += &format!("; {}'s write at {when} is lost", other.client);
            sections.push(section);
        }
        if let Some((newest, from)) = stale {
            kinds.push(Consequence::StaleApplied);
            text += &format!("; the token is stale (highest seen {newest}, from {from})");
        }
        self.consequence_in(&kinds, &sections, at, NodeId::Storage, text);
    }

    /// A shard leaves a server or arrives at one.
    pub(super) fn slot_moves(&mut self, at: Time, node: NodeId, event: SlotEvent) {
        let text = match event {
            SlotEvent::Given { slot, to } => format!("starts to transfer shard {slot} to {to}"),
            SlotEvent::Taken { slot } => format!("takes over shard {slot}"),
        };
        self.consequence(&[Consequence::SlotMoves], &[], at, node, text);
    }

    /// The set of leaders changed. A server that starts as the leader gets no line.
    pub(super) fn lead(&mut self, at: Time, leaders: &[ServerId]) {
        let before = std::mem::replace(&mut self.state.leaders, leaders.to_vec());
        for new in leaders.iter().filter(|leader| !before.contains(leader)) {
            let node = NodeId::Server(*new);
            let last = self.state.last_leader.replace(*new);
            if self.state.started.get(&node).is_none_or(|started| *started == at) {
                self.minor_line(at, node, || "is the leader".to_owned());
                continue;
            }
            let others: Vec<&ServerId> = leaders.iter().filter(|leader| *leader != new).collect();
            let from = match (others.as_slice(), last) {
                ([], None) => String::new(),
                ([], Some(last)) if last == *new => " again".to_owned(),
                ([], Some(last)) => format!(", replacing {last}"),
                ([one], _) => format!(" while {one} still believes it is the leader"),
                (several, _) => format!(" while {} still believe they are leaders", list(several)),
            };
            let text = format!("becomes leader{from}");
            self.always(at, Some(node), text, LineKind::Consequence);
        }
    }
}
