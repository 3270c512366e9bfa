//! `deadlock-free`: clients that acquire several locks never wait for each other in a cycle.
//!
//! A client that holds one lock and requests another waits for that lock's holder. The holder
//! blocks it only if the servers still record it as the owner, so a holder with an expired lease
//! blocks no client. A client that is denied, keeps its locks and retries counts as waiting, just
//! like a queued client.
//!
//! A holder whose mode is compatible with the requested mode does not block the request. Semaphores
//! are not checked, because releasing any permit ends the wait.
//!
//! A lock set that is granted piece by piece can deadlock before any client holds a lock. Only the
//! servers can see this, so they report their queues ([`Event::Queue`]), and a cycle through these
//! queues also counts as a deadlock.
//!
//! A cycle can form when a client starts waiting, when a waiting client is granted another lock, or
//! when server-side ownership changes. Cycle detection starts only after some client has waited for
//! a lock while holding another.

use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::{ClientRecord, RunState};
use super::verdict::Verdict;
use locklab_contract::contract::{
    Event, HostEvent, LockAttempt, LockEvent, Observation, QueueEntry, Sharing, WorkEvent,
};
use locklab_contract::id::{ClientId, LockId, NodeId, ServerId};
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};

/// Watches `deadlock-free`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct DeadlockFree {
    broken: FirstViolation,
    /// Set once a client has waited for a lock while it held another.
    entangled: bool,
    /// The queues of the servers.
    lines: BTreeMap<ServerId, Vec<QueueEntry>>,
    /// Set once an attempt has waited for another that waited itself.
    chained: bool,
}

impl DeadlockFree {
    /// Records the new queue of a server and looks for a circle through its entries.
    fn queue(&mut self, at: Time, server: ServerId, line: &[QueueEntry]) {
        self.lines.insert(server, line.to_vec());
        if self.broken.is_set() {
            return;
        }
        if !self.may_close(line) || !self.has_cycle() {
            if !self.chained {
                let all = self.lines.values().flatten();
                let waiters: BTreeSet<LockAttempt> = all.map(|entry| entry.waiter).collect();
                self.chained = line.iter().any(|entry| waiters.contains(&entry.holder));
            }
            return;
        }
        for entry in line {
            let mut path = vec![(server, *entry)];
            let mut visited = vec![entry.waiter];
            if self.follow(entry.waiter, entry.holder, &mut path, &mut visited) {
                self.broken.set(at, describe_lines(&path));
            }
            self.chained |= visited.len() > 2;
        }
    }

    /// Returns false if no circle goes through this queue: the attempts that are waited for in it wait for nobody
    /// of it. Most queues are like that however long they are, and a few steps tell.
    fn may_close(&self, line: &[QueueEntry]) -> bool {
        const FEW: usize = 16;
        let mut reached: Vec<LockAttempt> = Vec::new();
        let reach = |holder: LockAttempt, reached: &mut Vec<LockAttempt>| {
            if !reached.contains(&holder) {
                reached.push(holder);
            }
            reached.len() > FEW
        };
        if line.iter().any(|entry| reach(entry.holder, &mut reached)) {
            return true;
        }
        let mut followed = 0;
        while let Some(from) = reached.get(followed).copied() {
            followed += 1;
            let mut on = self.lines.values().flatten().filter(|entry| entry.waiter == from);
            if on.any(|entry| reach(entry.holder, &mut reached)) {
                return true;
            }
        }
        line.iter().any(|entry| reached.contains(&entry.waiter))
    }

    /// Returns true if some attempts wait for each other: whoever waits for nobody is taken away,
    /// with all that is waited for it, until nobody like that is left. Queues of a thousand would
    /// take too long to follow from each entry.
    fn has_cycle(&self) -> bool {
        let mut waits: BTreeMap<LockAttempt, usize> = BTreeMap::new();
        let mut waiters: BTreeMap<LockAttempt, Vec<LockAttempt>> = BTreeMap::new();
        for QueueEntry { waiter, holder, .. } in self.lines.values().flatten() {
            *waits.entry(*waiter).or_default() += 1;
            waiters.entry(*holder).or_default().push(*waiter);
        }
        let is_free = |party: &&LockAttempt| !waits.contains_key(*party);
        let mut free: Vec<LockAttempt> = waiters.keys().filter(is_free).copied().collect();
        while let Some(party) = free.pop() {
            for waiter in waiters.remove(&party).unwrap_or_default() {
                let left = waits.entry(waiter).or_default();
                *left -= 1;
                if *left == 0 {
                    waits.remove(&waiter);
                    free.push(waiter);
                }
            }
        }
        !waits.is_empty()
    }

    /// Returns true if the queues lead from this attempt, which is waited for, back to the start.
    fn follow(
        &self,
        start: LockAttempt,
        from: LockAttempt,
        path: &mut Vec<(ServerId, QueueEntry)>,
        visited: &mut Vec<LockAttempt>,
    ) -> bool {
        if from == start {
            return true;
        }
        if visited.contains(&from) {
            return false;
        }
        visited.push(from);
        for (server, line) in &self.lines {
            for entry in line.iter().filter(|entry| entry.waiter == from) {
                path.push((*server, *entry));
                if self.follow(start, entry.holder, path, visited) {
                    return true;
                }
                path.pop();
            }
        }
        false
    }

    /// Looks for a circle through a client.
    #[inline(never)]
    fn look(&mut self, at: Time, client: ClientId, run: &RunState) {
        if self.broken.is_set() {
            return;
        }
        let mut search = Search { run, start: client, visited: Vec::new(), path: Vec::new() };
        if search.reaches_start(client) {
            self.broken.set(at, describe(&search.path));
        }
    }
}

/// Returns true if the client waits for a lock that it does not hold itself.
fn holds_another(client: ClientId, run: &RunState) -> bool {
    let waits = run.client(client).map_or(&[][..], |client| &client.waits);
    waits.iter().any(|wait| run.holder(client, wait.lock).is_none())
}

/// A depth-first search through the wait-for graph of the clients.
struct Search<'a> {
    run: &'a RunState,
    start: ClientId,
    visited: Vec<ClientId>,
    /// The clients from the start on, each with the lock that it waits for.
    path: Vec<(ClientId, LockId)>,
}

impl Search<'_> {
    fn reaches_start(&mut self, client: ClientId) -> bool {
        if self.visited.contains(&client) {
            return false;
        }
        self.visited.push(client);
        let run = self.run;
        for wait in run.client(client).map_or(&[][..], |client| &client.waits) {
            for holder in run.holders(wait.lock) {
                let in_the_way = holder.client != client
                    && run.owns(run.life(holder.client), wait.lock)
                    && !run.modes.go_together(client, holder.client, wait.lock);
                if !in_the_way {
                    continue;
                }
                self.path.push((client, wait.lock));
                if holder.client == self.start || self.reaches_start(holder.client) {
                    return true;
                }
                self.path.pop();
            }
        }
        false
    }
}

/// Describes a cycle: each client holds the lock that the one before it waits for.
fn describe(path: &[(ClientId, LockId)]) -> String {
    let before = path.iter().cycle().skip(path.len() - 1);
    let links: Vec<String> = before
        .zip(path)
        .map(|((_, held), (client, wanted))| match held == wanted {
            true => format!("{client} holds {held} and waits to upgrade it"),
            false => format!("{client} holds {held} and waits for {wanted}"),
        })
        .collect();
    links.join("; ")
}

/// Describes a cycle through the queues of servers.
fn describe_lines(path: &[(ServerId, QueueEntry)]) -> String {
    let links = path.iter().map(|(server, QueueEntry { waiter, lock, holder })| {
        let (waiter, holder) = (waiter.owner, holder.owner);
        format!("{waiter} waits for {lock} at {server}, where {holder} owns it")
    });
    links.collect::<Vec<_>>().join("; ")
}

impl Watches for DeadlockFree {
    fn new(_: MonitorSettings) -> Self {
        Self::default()
    }
}

impl Monitor for DeadlockFree {
    fn observe(&mut self, _: Time, _: &Observation, _: &RunState) {}

    fn settle(&mut self, at: Time, seen: &Observation, run: &RunState) {
        match (&seen.event, seen.node) {
            (Event::Work(WorkEvent::Acquires { .. }), NodeId::Client(client))
            | (Event::Lock(LockEvent::Granted { .. }), NodeId::Client(client)) => {
                let entangled =
                    |client: &ClientRecord| client.holds > 0 && !client.waits.is_empty();
                let is_semaphore = matches!(run.modes.sharing, Sharing::Permits(_));
                if !is_semaphore && run.client(client).is_some_and(entangled) {
                    self.entangled |= holds_another(client, run);
                    self.look(at, client, run);
                }
            }
            (Event::Queue(line), NodeId::Server(server)) => self.queue(at, server, line),
            (Event::Host(HostEvent::Crashed), NodeId::Server(server)) => {
                self.lines.remove(&server);
            }
            (Event::Owners { lock, .. }, _) if self.entangled => {
                for holder in run.holders(*lock) {
                    self.look(at, holder.client, run);
                }
            }
            _ => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.broken.is_set()
    }

    fn verdict(&self, _: Time, _: &RunState) -> Verdict {
        let idle = (!self.entangled && !self.chained)
            .then_some("no client waited for a lock while holding another");
        self.broken.verdict_unless(idle)
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{History, is_idle};
    use super::*;
    use locklab_contract::contract::Mode;
    use locklab_contract::id::Owner;
    use proptest::collection::vec;
    use proptest::prelude::*;

    /// Returns a history in which each client holds the lock of its number, as the servers agree.
    fn each_holds_one() -> History {
        (1..=3).fold(History::new(), |history, id| {
            history.acquires(id, id).owners(id, [id]).granted(id, id, None)
        })
    }

    #[test]
    fn two_clients_that_wait_for_each_other_break_it() {
        let history = each_holds_one().acquires(1, 2).at(7).acquires(2, 1);
        assert_eq!(
            history.violation_of(DeadlockFree::default()),
            "0.007 s: c2 holds L2 and waits for L1; c1 holds L1 and waits for L2"
        );
    }

    /// Reports the queue of a server: entries of waiter, lock and holder.
    fn line(history: History, server: u32, entries: &[(u32, u32, u32)]) -> History {
        let party =
            |client| LockAttempt { owner: history.owner(client), attempt: u64::from(client) };
        let entries = entries.iter().map(|(waiter, lock, holder)| QueueEntry {
            waiter: party(*waiter),
            lock: LockId(*lock),
            holder: party(*holder),
        });
        let entries = entries.collect();
        history.see(ServerId(server), Event::Queue(entries))
    }

    #[test]
    fn lines_that_meet_in_a_circle_break_it() {
        let history = line(History::new(), 2, &[(1, 1, 2)]).at(7);
        assert_eq!(
            line(history, 3, &[(2, 1, 1)]).violation_of(DeadlockFree::default()),
            "0.007 s: c2 waits for L1 at s3, where c1 owns it; c1 waits for L1 at s2, where c2 owns it"
        );
    }

    #[test]
    fn a_line_that_has_moved_on_or_died_closes_no_circle() {
        let moved = line(line(History::new(), 2, &[(1, 1, 2)]), 2, &[]);
        assert!(is_idle(&line(moved, 3, &[(2, 1, 1)]).judge(DeadlockFree::default())));
        let died = line(History::new(), 2, &[(1, 1, 2)]).host(ServerId(2), HostEvent::Crashed);
        assert!(is_idle(&line(died, 3, &[(2, 1, 1)]).judge(DeadlockFree::default())));
        let chain = line(line(History::new(), 2, &[(1, 1, 2)]), 3, &[(2, 2, 3)]);
        let settled = line(chain, 2, &[(1, 1, 2)]);
        assert_eq!(settled.judge(DeadlockFree::default()), Verdict::Held);
    }

    #[test]
    fn a_circle_of_three_breaks_it() {
        let history = each_holds_one().acquires(1, 2).acquires(3, 1).at(7).acquires(2, 3);
        assert_eq!(
            history.violation_of(DeadlockFree::default()),
            "0.007 s: c2 holds L2 and waits for L3; c3 holds L3 and waits for L1; \
             c1 holds L1 and waits for L2"
        );
    }

    #[test]
    fn refusals_do_not_open_a_circle_while_all_keep_what_they_have() {
        let history = each_holds_one().acquires(1, 2).refused(1, 2).acquires(2, 1);
        assert!(history.judge(DeadlockFree::default()).is_broken());
    }

    #[test]
    fn a_grant_to_a_client_that_waits_for_another_lock_can_close_it() {
        let history = History::new()
            .acquires(2, 2)
            .owners(2, [2])
            .granted(2, 2, None)
            .acquires(1, 1)
            .acquires(1, 2)
            .acquires(2, 1)
            .owners(1, [1])
            .granted(1, 1, None);
        assert!(history.judge(DeadlockFree::default()).is_broken());
    }

    #[test]
    fn the_account_can_close_it_too() {
        let open = each_holds_one().owners(1, []).acquires(1, 2).acquires(2, 1);
        assert_eq!(open.judge(DeadlockFree::default()), Verdict::Held);
        let closed = open.owners(1, [1]);
        assert!(closed.judge(DeadlockFree::default()).is_broken());
    }

    #[test]
    fn a_queue_is_no_circle() {
        let history = each_holds_one().acquires(1, 2).acquires(2, 3);
        assert_eq!(history.judge(DeadlockFree::default()), Verdict::Held);
    }

    #[test]
    fn a_client_that_releases_gives_up_or_dies_blocks_no_other() {
        let gives_back = each_holds_one().acquires(1, 2).releases(1, 1).acquires(2, 1);
        assert_eq!(gives_back.judge(DeadlockFree::default()), Verdict::Held);
        let gives_up = each_holds_one().acquires(1, 2).refused(1, 2).acquires(1, 3).acquires(2, 1);
        assert_eq!(gives_up.judge(DeadlockFree::default()), Verdict::Held);
        let dies = each_holds_one().acquires(1, 2).crashes(1).acquires(2, 1);
        assert_eq!(dies.judge(DeadlockFree::default()), Verdict::Held);
    }

    #[test]
    fn taking_a_lock_twice_is_no_circle_of_one() {
        let history = each_holds_one().acquires(1, 1);
        assert!(is_idle(&history.judge(DeadlockFree::default())));
    }

    #[test]
    fn clients_that_hold_one_lock_at_most_prove_nothing() {
        assert!(is_idle(&each_holds_one().judge(DeadlockFree::default())));
    }

    proptest! {
        /// Queues are followed only where a circle could close; here all are, each time.
        #[test]
        fn a_circle_is_seen_as_soon_as_there_is_one(
            changes in vec((1..4_u32, vec((1..30_u32, 1..30_u32), 0..12)), 1..12)
        ) {
            let party = |client| LockAttempt { owner: Owner::first(ClientId(client)), attempt: 1 };
            let mut monitor = DeadlockFree::default();
            for (server, line) in changes {
                let entry = |(waiter, holder)| {
                    (waiter != holder).then_some(QueueEntry {
                        waiter: party(waiter),
                        lock: LockId(1),
                        holder: party(holder),
                    })
                };
                let line: Vec<QueueEntry> = line.into_iter().filter_map(entry).collect();
                monitor.queue(Time::ZERO, ServerId(server), &line);
                prop_assert_eq!(monitor.is_broken(), monitor.has_cycle());
                if monitor.is_broken() {
                    break;
                }
            }
        }
    }

    #[test]
    fn readers_do_not_wait_for_each_other() {
        let crossed = |mode| {
            let history = History::shared(Sharing::Modes).owners(1, [1]).owners(2, [2]);
            let each = [(1, 1), (1, 2), (2, 1), (2, 2)];
            let chosen = |history: History, (client, lock)| history.chooses(client, lock, mode);
            let history = each.into_iter().fold(history, chosen);
            let history = history.takes(1, 1, None).takes(2, 2, None).acquires(1, 2);
            history.acquires(2, 1).judge(DeadlockFree::default())
        };
        assert_eq!(crossed(Mode::READ), Verdict::Held);
        assert!(crossed(Mode::Exclusive).is_broken());
    }

    #[test]
    fn nothing_is_said_of_semaphores() {
        let history = History::shared(Sharing::Permits(2)).owners(1, [1]).owners(2, [2]);
        let crossed = history.takes(1, 1, None).takes(2, 2, None).acquires(1, 2).acquires(2, 1);
        assert!(is_idle(&crossed.judge(DeadlockFree::default())));
    }
}
