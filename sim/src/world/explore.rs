//! Computes the [abstract states](crate::explore) of a run, and adds the faults of its director.

use super::{Next, World};
use crate::explore::{Director, Exploration, Explored, NodeMemory, Opening, VisitLog, had_effect};
use crate::fault::Fault;
use crate::fault_engine::ScheduledAction;
use crate::queue::ArrivalOrder;
use crate::rng::SimRng;
use crate::runtime::Follower;
use crate::survey::{Shape, Step, Surveyor};
use locklab_contract::contract::Role;
use locklab_contract::id::{ClientId, LockId, NodeId, Owner, ServerId};
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::time::Time;
use std::fmt::Write;
use std::hash::Hasher;
use std::sync::Arc;
use std::time::Duration;

/// The director is not called once it has added this many faults.
const MAX_ADDED: usize = 64;

/// The interval at which a run checks whether it has recovered.
const CHECK_EVERY: Duration = Duration::from_millis(250);

/// The state of an exploration.
pub(crate) struct Explorer {
    log: VisitLog,
    director: Option<Director>,
    /// The director is not called until after this time.
    rests_until: Time,
    /// Reserved queue positions, last first. Like a planned fault, an added one comes before the other
    /// events of its instant.
    places: Vec<ArrivalOrder>,
}

/// Classifies the time since something happened: just now, recently or long ago.
fn age(since: Duration) -> u8 {
    u8::from(since > Duration::from_millis(100)) + u8::from(since > Duration::from_secs(2))
}

impl World {
    /// Runs until the end, or until the system has recovered.
    pub(crate) fn explore(mut self, exploration: Exploration, mut follower: Follower) -> Explored {
        self.events = exploration.records_events.then(Vec::new);
        self.is_decided = exploration.is_decided;
        let Exploration { from, recovers_after, history, archive, director, eagerness, .. } =
            exploration;
        self.observer = self.observer.exploring(self.system.semantics(), history);
        if let Some(from) = from {
            let heal = Time::ZERO + self.plan.heal_at;
            let mut surveyor = Surveyor::new(from..heal, self.servers, self.seed);
            let rng = SimRng::new(self.seed, &("visits", from.0, &self.plan.faults));
            let log = VisitLog::new(self.nodes.len(), archive, eagerness, rng);
            let mut places = Vec::from_iter((0..MAX_ADDED * 2).map(|_| self.queue.take_place()));
            places.reverse();
            surveyor.explorer = Some(Explorer { log, director, rests_until: from, places });
            self.surveyor = Some(Box::new(surveyor));
        }
        if let Some(since) = recovers_after {
            self.queue.push(since, Next::Recovery { since });
        }
        let planned = self.plan.faults.len();
        let spent = self.run_until(&mut follower);

        let mut hits = self.faults.hits();
        let added = self.plan.faults[planned..].iter().cloned().zip(hits.split_off(planned));
        let (added, felt): (_, Vec<_>) = added.filter(|(_, hits)| had_effect(hits)).unzip();
        hits.extend(felt);
        let explorer = self.surveyor.take().and_then(|surveyor| surveyor.explorer);
        let visits = explorer.map(|it| it.log.finish(self.steps)).unwrap_or_default();
        let events = self.events.take().unwrap_or_default();
        Explored { outcome: self.conclude(spent, hits).0, added, visits, events }
    }

    /// Ends the run if it has [recovered](Exploration::recovers_after), or checks again later.
    #[cold]
    pub(super) fn check_recovery(&mut self, since: Time) {
        let node = |client: ClientId| &self.nodes[self.servers + client.index()];
        let is_served = |client| !node(client).up || self.observer.last_grant(client) > since;
        let lives = |owner: &Owner| {
            node(owner.client).up && node(owner.client).incarnation == owner.incarnation
        };
        let mut locks = (0..self.plan.workload.locks as usize).map(LockId::at);
        if (0..self.plan.clients).map(ClientId::at).all(is_served)
            && locks.all(|lock| self.owners.account().owners(lock).iter().all(lives))
        {
            self.end = self.now;
        } else {
            self.queue.push(self.after(CHECK_EVERY), Next::Recovery { since });
        }
    }

    /// Records the states of a step whose effects have not been applied yet, and may add faults.
    /// `sent` is the time at which its input was sent, if that is a message.
    pub(super) fn visit(&mut self, explorer: &mut Explorer, kind: u64, step: Step, sent: Time) {
        let Some(slot) = self.slot(step.node) else { return };
        let memory = &mut explorer.log.nodes[slot];
        let message = step.from.map(|from| self.classify_message(from, slot, sent));
        let previous = std::mem::replace(&mut memory.last_kind, kind);
        let history = StableHasher::hash_of(&(previous, message));
        let (node, leaders) = (&self.nodes[slot], self.system.in_role(Role::Leader));
        let opening = Opening {
            step,
            is_silent: node.last_sent < self.now,
            is_exposed: node.has_unsynced_writes && step.to.is_some() && !step.writes,
            has_leader: !leaders.is_empty(),
        };
        let circumstances = [
            0,
            self.classify_node(slot, memory),
            self.classify_cluster(step.node, &leaders),
            history,
        ];
        if explorer.log.add(kind, circumstances, opening, self.steps)
            && self.now > explorer.rests_until
            && explorer.places.len() > MAX_ADDED
            && let Some(director) = &mut explorer.director
        {
            let (faults, until) = director(opening);
            explorer.rests_until = until;
            for fault in faults {
                self.add_fault(fault, explorer.places.pop().expect("a director adds few faults"));
            }
        }
    }

    fn add_fault(&mut self, fault: Fault, place: ArrivalOrder) {
        let at = Time::ZERO + fault.when.moment().expect("an added fault has a fixed time");
        assert!(at >= self.now, "an added fault cannot change the past");
        let strike = ScheduledAction::Strike { fault: self.plan.faults.len(), subject: None };
        Arc::make_mut(&mut self.plan).faults.push(fault);
        self.faults.extend(self.plan.clone());
        if at == self.now {
            self.fault_is_due(strike);
        } else {
            self.queue.push_in_place(at, place, Next::Fault(strike));
        }
    }

    /// Returns the age of a message, and whether its sender or its receiver has restarted since.
    fn classify_message(&self, from: NodeId, to: usize, sent: Time) -> (u8, bool, bool) {
        let has_restarted = |slot: usize| sent < self.nodes[slot].started;
        (age(self.now.since(sent)), self.slot(from).is_some_and(has_restarted), has_restarted(to))
    }

    fn classify_node(&self, slot: usize, memory: &mut NodeMemory) -> u64 {
        let node = &self.nodes[slot];
        // A set, so that neither the order nor the number of timers matters.
        let mut timers = 0_u64;
        for armed in node.timers.running() {
            let index = armed.timer.index();
            if index >= memory.timers.len() {
                memory.timers.resize(index + 1, (0, 0));
            }
            let (generation, class) = &mut memory.timers[index];
            if *generation != armed.generation {
                let mut shape = Shape::default();
                _ = write!(shape, "{:?}", self.system.timer(slot, armed.timer));
                (*generation, *class) = (armed.generation, 1 << (shape.finish() >> 58));
            }
            timers |= *class;
        }
        let restarted = (node.started > Time::ZERO).then(|| age(self.now.since(node.started)));
        StableHasher::hash_of(&(timers, node.has_unsynced_writes, restarted))
    }

    fn classify_cluster(&self, id: NodeId, leaders: &[ServerId]) -> u64 {
        let mut has_role = matches!(id, NodeId::Server(id) if leaders.contains(&id));
        let (mut believers, mut is_mistaken, mut last) = (0, false, None);
        for (client, lock) in self.observer.roles.beliefs() {
            believers += usize::from(last.replace(client) != Some(client));
            has_role |= id == client.into();
            is_mistaken |= self.owners.account().owners(lock).iter().all(|it| it.client != client);
        }
        let down = self.nodes[..self.servers].iter().filter(|server| !server.up).count();
        let counts = [leaders.len(), believers, down].map(|count| count.min(2));
        StableHasher::hash_of(&(counts, has_role, is_mistaken))
    }
}
