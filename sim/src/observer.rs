//! Distributes a run's observations to the monitors, goals, metrics, fault targeting, trace and
//! trace hash.

use crate::aborts::SectionState;
use crate::budget::memory_of;
use crate::coverage::CoverageRecorder;
use crate::fault::Fault;
use crate::measures::Measures;
use crate::outcome::{
    Fate, Hits, RunOutcome, Situation, TraceEntry, TraceEvent, ineffective_fault,
};
use crate::plan::Plan;
use crate::trace::{LATE, Trace};
use crate::updates::UpdateCounter;
use locklab_contract::application::{Arrivals, Purpose};
use locklab_contract::contract::{
    Event, HostEvent, LockEvent, Observation, Role, Semantics, ServerView, StorageEvent, Trigger,
    WorkEvent,
};
use locklab_contract::id::{ClientId, LockId, NodeId, ServerId};
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::time::Time;
use locklab_core::spec::linearizable::Budget;
use locklab_core::spec::{Goals, MonitorSettings, Monitors, Verdict, WasteAllowance};
use std::collections::{BTreeMap, VecDeque};
use std::hash::{Hash, Hasher};
use std::time::Duration;

/// The time after which an open-loop workload is assumed to be in its steady state.
const SETTLED: Time = Time(2_000_000_000);

/// The current holders and waiters.
#[derive(Debug, Default)]
pub struct Roles {
    /// The number of grants so far, used to identify the most recent one.
    grants: u64,
    held: BTreeMap<(ClientId, LockId), u64>,
    waits: BTreeMap<ClientId, Time>,
}

impl Roles {
    /// Returns the client that was most recently granted a lock and still believes that it holds
    /// it.
    pub fn holder(&self) -> Option<ClientId> {
        self.held.iter().max_by_key(|(_, grant)| **grant).map(|((client, _), _)| *client)
    }

    /// Returns the client that has waited longest.
    pub fn next_waiter(&self) -> Option<ClientId> {
        self.waits.iter().min_by_key(|(client, since)| (**since, **client)).map(|(id, _)| *id)
    }

    /// Returns each client with each lock that it believes it holds, ordered by client.
    pub(crate) fn beliefs(&self) -> impl Iterator<Item = (ClientId, LockId)> {
        self.held.keys().copied()
    }

    /// Returns whether any client holds a lock, and whether any client waits.
    fn any(&self) -> (bool, bool) {
        (!self.held.is_empty(), !self.waits.is_empty())
    }

    /// Handles an event at a client.
    pub fn observe(&mut self, at: Time, client: ClientId, event: &Event) {
        match event {
            Event::Lock(LockEvent::Granted { lock, .. }) => {
                self.grants += 1;
                self.held.insert((client, *lock), self.grants);
                self.waits.remove(&client);
            }
            Event::Lock(LockEvent::Lost { lock }) | Event::Work(WorkEvent::Releases { lock }) => {
                self.held.remove(&(client, *lock));
            }
            Event::Work(WorkEvent::Acquires { .. }) => {
                self.waits.entry(client).or_insert(at);
            }
            Event::Work(WorkEvent::Skips { .. }) => {
                self.waits.remove(&client);
            }
            Event::Host(HostEvent::Crashed) => {
                self.held.retain(|(holder, _), _| *holder != client);
                self.waits.remove(&client);
            }
            _ => {}
        }
    }
}

/// Returns an empty arrival queue for each client, or no queues unless arrivals are fixed or
/// Poisson.
fn arrivals(plan: &Plan) -> Vec<VecDeque<Time>> {
    match plan.workload.arrivals {
        Arrivals::Closed | Arrivals::Scheduled(_) => Vec::new(),
        Arrivals::Fixed(_) | Arrivals::Poisson(_) => vec![VecDeque::new(); plan.clients],
    }
}

/// Consumes the observations of a run.
#[derive(Debug)]
pub struct Observer {
    /// The trace, if one is recorded.
    trace: Option<Trace>,
    /// The metrics so far.
    pub measures: Measures,
    /// The current holders and waiters; tracked only if the plan has faults.
    pub roles: Roles,
    pub(crate) watched: CoverageRecorder,
    /// Whether `roles` is updated. That adds work to every event, and only faults need the result.
    follow_roles: bool,
    monitors: Monitors,
    goals: Goals,
    hash: StableHasher,
    waiting: Vec<Option<Time>>,
    last_grants: Vec<Time>,
    sections: Vec<SectionState>,
    /// The arrivals of the sections that have not begun, for each client of an open workload.
    arrivals: Vec<VecDeque<Time>>,
    /// Whether each client of an open workload was ever granted a lock.
    settled: Vec<bool>,
    /// For each such client, true from the start of a section until its first grant.
    begun: Vec<bool>,
    /// The pending releases of an open workload's clients.
    releasing: BTreeMap<(ClientId, LockId), Time>,
    updates: UpdateCounter,
    bound: Duration,
    healed: Option<Time>,
    /// The servers that believe they are leaders; tracked only if a trace is recorded.
    leaders: Vec<ServerId>,
}

impl Observer {
    /// Creates an observer for a run that has not started.
    pub fn new(semantics: Semantics, plan: &Plan, trace: Option<Trace>) -> Self {
        let settings = MonitorSettings { semantics, progress_bound: plan.progress_bound };
        Self {
            trace,
            measures: Measures::default(),
            roles: Roles::default(),
            watched: CoverageRecorder::default(),
            follow_roles: !plan.faults.is_empty(),
            monitors: Monitors::new(settings)
                .for_leader_election(plan.workload.purpose == Some(Purpose::Leader))
                .with_permanent_partition(plan.faults.iter().any(Fault::is_permanent_partition)),
            goals: Goals::default(),
            hash: StableHasher::default(),
            waiting: vec![None; plan.clients],
            last_grants: vec![Time::ZERO; plan.clients],
            sections: vec![SectionState::Idle; plan.clients],
            arrivals: arrivals(plan),
            settled: arrivals(plan).iter().map(|_| false).collect(),
            begun: arrivals(plan).iter().map(|_| false).collect(),
            releasing: BTreeMap::new(),
            updates: UpdateCounter::default(),
            bound: plan.progress_bound,
            healed: None,
            leaders: Vec::new(),
        }
    }

    /// Disables the linearizability check. Call this before the first observation.
    #[must_use]
    pub fn without_history(mut self) -> Self {
        self.monitors = self.monitors.without_history();
        self
    }

    /// Disables every check.
    pub(crate) fn without_monitors(mut self) -> Self {
        self.monitors = self.monitors.watching_only(&[]);
        self
    }

    /// Enables the check of `never-wasted`, if the lock has an allowance.
    pub(crate) fn with_waste_allowance(mut self, allowance: Option<WasteAllowance>) -> Self {
        if let Some(allowance) = allowance {
            self.monitors = self.monitors.with_waste_allowance(allowance);
        }
        self
    }

    /// Prepares an [exploration](crate::explore::Exploration), in which faults may be added.
    pub(crate) fn exploring(mut self, semantics: Semantics, history: Option<Budget>) -> Self {
        self.follow_roles = true;
        self.monitors = match history {
            Some(budget) => self.monitors.with_budget(semantics, budget),
            None => self.monitors.without_history(),
        };
        self
    }

    /// Returns the time of a client's latest grant, or zero.
    pub(crate) fn last_grant(&self, client: ClientId) -> Time {
        self.last_grants[client.index()]
    }

    /// Adds the start of a node's step to the trace hash, and returns the hasher for the step's
    /// input.
    pub fn hash_of_step(&mut self, at: Time, slot: usize) -> &mut StableHasher {
        self.hash.write_u64(at.0);
        self.hash.write_usize(slot);
        &mut self.hash
    }

    /// See [`Monitors::begin_input`].
    #[inline]
    pub fn begin_input(&mut self, at: Time, node: NodeId, message: Option<(NodeId, Time)>) {
        self.monitors.begin_input(at, node, message);
    }

    /// See [`Monitors::held_back`].
    pub(crate) fn held_back(&mut self, node: NodeId, until: Time) {
        self.monitors.held_back(node, until);
    }

    /// Checks the servers after one of them takes a step.
    #[inline]
    pub fn look(&mut self, at: Time, servers: &dyn ServerView, stepped: ServerId) {
        self.monitors.look(at, servers, stepped);
        if self.trace.is_some() {
            self.record_leaders(at, servers);
        }
    }

    #[inline(never)]
    fn record_leaders(&mut self, at: Time, servers: &dyn ServerView) {
        let leaders = servers.in_role(Role::Leader);
        if leaders != self.leaders {
            self.leaders.clone_from(&leaders);
            self.record(at, || TraceEvent::Lead { leaders });
        }
    }

    /// Counts a node's disk write. The storage's writes do not count as a cost of the lock.
    pub fn disk_write(&mut self, node: NodeId) {
        if node != NodeId::Storage {
            self.measures.disk_writes += 1;
        }
    }

    /// Counts a node's disk sync. The storage's syncs do not count as a cost of the lock.
    pub fn sync(&mut self, node: NodeId) {
        if node != NodeId::Storage {
            self.measures.syncs += 1;
        }
    }

    /// Estimates the memory used by the monitors, in bytes.
    pub(crate) fn memory(&self) -> u64 {
        memory_of(&self.monitors)
    }

    /// Adds an observed event that faults can wait for to the run's coverage.
    pub fn cover_event(&mut self, trigger: Trigger) {
        self.watched.happened(trigger);
    }

    /// Adds a fault of this kind, injected in the current situation, to the run's coverage.
    pub fn cover_fault(&mut self, kind: &'static str) {
        self.watched.injected(kind, self.standing());
    }

    /// Returns the current situation of the run.
    pub(crate) fn standing(&self) -> Situation {
        let (held, awaited) = self.roles.any();
        Situation { held, awaited, last: self.watched.last() }
    }

    /// Handles the next event at a node.
    pub fn observe(&mut self, at: Time, node: NodeId, event: Event) {
        let seen = Observation { node, event };
        // These two follow from inputs that are hashed, and recorded hashes do not include them.
        if !matches!(
            seen.event,
            Event::Work(WorkEvent::ContinuesAfterLoss { .. } | WorkEvent::StopsAfterLoss { .. })
        ) {
            seen.hash(&mut self.hash);
        }
        self.monitors.observe(at, &seen);
        self.goals.observe(&seen);
        if let NodeId::Client(client) = node {
            if self.follow_roles {
                self.roles.observe(at, client, &seen.event);
            }
            self.measure_client(at, client, &seen.event);
        } else {
            match &seen.event {
                Event::Storage(StorageEvent::Rejected { .. }) => self.measures.rejected_stale += 1,
                Event::Storage(StorageEvent::Written { lock, based_on, version, .. }) => {
                    self.updates.written(*lock, *based_on, *version);
                }
                Event::Host(HostEvent::Healed) => self.healed = Some(at),
                _ => {}
            }
        }
        self.record(at, || TraceEvent::Seen(seen));
    }

    /// Adds an event to the trace, if one is still being recorded.
    #[inline]
    pub fn record(&mut self, at: Time, what: impl FnOnce() -> TraceEvent) {
        if self.trace.is_some() {
            self.record_now(at, what);
        }
    }

    /// Returns true if the run records a trace.
    pub(crate) fn is_tracing(&self) -> bool {
        self.trace.is_some()
    }

    /// Returns true if the trace wants a message that is sent now, with this fate.
    #[inline]
    pub(crate) fn traces_sending(&mut self, at: Time, fate: Fate) -> bool {
        let wants =
            |it: &mut Trace| !matches!(fate, Fate::Arrives(_)) || it.wants_routine(at, true);
        self.trace.as_mut().is_some_and(wants)
    }

    /// Returns true if the trace wants a node's input: a message that was sent then, or a timer.
    #[inline]
    pub(crate) fn traces_input(&mut self, at: Time, sent: Time) -> bool {
        let wants = |it: &mut Trace| at.since(sent) >= LATE || it.wants_routine(at, false);
        self.trace.as_mut().is_some_and(wants)
    }

    /// Not inlined, because most runs record no trace.
    #[inline(never)]
    fn record_now(&mut self, at: Time, what: impl FnOnce() -> TraceEvent) {
        self.trace.take_if(|trace| !trace.push(TraceEntry { at, what: what() }));
    }

    fn measure_client(&mut self, at: Time, client: ClientId, event: &Event) {
        self.sections[client.index()].observe(event, &mut self.measures.aborted);
        let waiting = &mut self.waiting[client.index()];
        match event {
            Event::Work(WorkEvent::Acquires { .. }) => {
                waiting.get_or_insert(at);
            }
            Event::Lock(LockEvent::Granted { .. }) => {
                self.last_grants[client.index()] = at;
                if let Some(since) = waiting.take() {
                    self.measures.wait_ended(since, at, true, self.bound);
                    if let Some(settled) = self.settled.get_mut(client.index())
                        && std::mem::take(&mut self.begun[client.index()])
                    {
                        self.measures.served_arrivals += 1;
                        if *settled && since >= SETTLED {
                            self.measures.settled_latencies.add(at.since(since));
                        }
                        *settled = true;
                        self.measures.load.add_acquire(since, at);
                    }
                }
                if let Some(healed) = self.healed
                    && self.measures.recovery.is_none()
                {
                    self.measures.recovery = Some(at.since(healed));
                }
            }
            Event::Work(WorkEvent::Arrived { late }) => {
                self.measures.arrivals += 1;
                self.arrivals[client.index()].push_back(at - *late);
            }
            Event::Work(WorkEvent::Begins) => {
                *waiting = self.arrivals[client.index()].pop_front();
                self.begun[client.index()] = true;
            }
            Event::Work(WorkEvent::Skips { .. }) => *waiting = None,
            Event::Work(WorkEvent::Releases { lock }) if !self.arrivals.is_empty() => {
                self.releasing.insert((client, *lock), at);
            }
            Event::Lock(LockEvent::Released { lock, .. }) => {
                if let Some(since) = self.releasing.remove(&(client, *lock)) {
                    self.measures.release_latencies.add(at.since(since));
                    self.measures.load.add_release(since, at);
                }
            }
            Event::Host(HostEvent::Crashed) => {
                *waiting = None;
                self.releasing.retain(|(releases, _), _| *releases != client);
                self.arrivals.get_mut(client.index()).map(VecDeque::clear);
            }
            _ => {}
        }
    }

    /// Ends the run. If a fault had no effect, guarantees that held become not exercised.
    pub fn finish(mut self, seed: u64, steps: u64, end: Time, hits: Vec<Hits>) -> RunOutcome {
        let waiting = std::mem::take(&mut self.waiting).into_iter().flatten();
        let arrivals = std::mem::take(&mut self.arrivals).into_iter().flatten();
        for since in waiting.chain(arrivals) {
            self.measures.wait_ended(since, end, false, self.bound);
        }
        self.measures.updates = self.updates.counts;
        self.measures.jobs = self.monitors.jobs();
        let mut verdicts = self.monitors.verdicts(end);
        if let Some(reason) = ineffective_fault(&hits) {
            for verdict in verdicts.values_mut().filter(|verdict| **verdict == Verdict::Held) {
                *verdict = Verdict::not_exercised(reason.clone());
            }
        }
        RunOutcome {
            seed,
            hash: self.hash.finish(),
            steps,
            end,
            verdicts,
            goals: self.goals.reached().clone(),
            measures: self.measures,
            hits,
            coverage: self.watched.coverage(),
            omitted_messages: self.trace.as_ref().map_or(0, Trace::omitted_messages),
            unplanned: Vec::new(),
            trace: self.trace.map(Trace::finish).unwrap_or_default(),
        }
    }
}
