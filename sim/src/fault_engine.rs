//! The fault engine: decides when and where faults start and end, identically for every host.
//!
//! The engine waits for trigger events, resolves targets, injects faults, counts their effects and
//! ends them. It has no clock, nodes or links. A [`Host`] implements actions such as pausing a
//! node, cutting a link or setting a clock, and calls back when a [scheduled
//! action](ScheduledAction) is due.
//!
//! An action may produce an event that triggers another fault. The functions here therefore take
//! the host, which owns the engine, and leave the engine in a consistent state before each call
//! into the host.

use crate::fault::{
    Fault, FaultAction, FaultDuration, LinkFault, LinkSelector, NodeFault, PartitionShape, Target,
    Targets,
};
use crate::links::LinkRule;
use crate::node_set::NodeSet;
use crate::outcome::{Hits, TruncatedFault};
use crate::plan::Plan;
use crate::rng::SimRng;
use locklab_contract::contract::{HostEvent, Trigger};
use locklab_contract::text::SignedDuration;
use locklab_contract::time::Time;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// An action that the engine schedules, and that the host passes to [`come_due`] on time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ScheduledAction {
    /// A planned fault is injected.
    Strike {
        /// Its position in the plan.
        fault: usize,
        /// The node at which its trigger event occurred.
        subject: Option<usize>,
    },
    /// An injected fault ends, unless it has already ended.
    End {
        /// The number of the injection.
        strike: u64,
    },
    /// A strobing clock jumps again.
    Strobe {
        /// The number of the injection.
        strike: u64,
    },
    /// All faults end.
    Heal,
}

/// Executes the engine's decisions. Nodes are identified by index.
pub trait Host {
    /// The reason why an action failed.
    type Error;

    /// Returns the engine of the run.
    fn engine(&self) -> &Engine;

    /// Returns the engine of the run, mutably.
    fn engine_mut(&mut self) -> &mut Engine;

    /// Returns the current time of the run, not a reading of any node's clock.
    fn now(&self) -> Time;

    /// Schedules a call of [`come_due`] at this time.
    fn later(&mut self, at: Time, due: ScheduledAction);

    /// Returns the nodes that the targets select now. `subject` is the node at which the trigger
    /// event occurred.
    fn aim(&self, targets: &Targets, subject: Option<usize>) -> NodeSet;

    /// Returns the pairs of server groups that a partition of this shape separates.
    fn apart(&self, shape: PartitionShape) -> Vec<(NodeSet, NodeSet)>;

    /// Returns true if some link loses or duplicates messages without any fault.
    fn is_disturbed(&self) -> bool;

    /// Records that a fault is injected on these nodes, including the endpoints of its links.
    fn begins(&mut self, fault: usize, touched: &NodeSet);

    /// Records that a fault ends.
    fn ends(&mut self, fault: usize);

    /// Reports an event of a node that only the host can know.
    fn report(&mut self, slot: usize, event: HostEvent);

    /// Installs a rule on links. A cut also drops the messages in flight on them.
    fn put_rule(&mut self, rule: LinkRule);

    /// Removes the rules of an injection.
    fn lift_rules(&mut self, strike: u64);

    /// Resets the connections from the first nodes to the second, which are notified. Returns their
    /// number. By default, a host has no connections or closes them itself.
    fn reset_connections(&mut self, of: &NodeSet, heard_by: &NodeSet) -> u64 {
        let _ = (of, heard_by);
        0
    }

    /// Starts a fault on a node. Any [clock change](Self::set_clock) follows this call.
    ///
    /// # Errors
    ///
    /// Fails if the host cannot inject the fault.
    fn begin_at(&mut self, slot: usize, fault: usize, what: NodeFault) -> Result<(), Self::Error>;

    /// Ends a fault on a node. Any clock correction has already been made.
    ///
    /// # Errors
    ///
    /// Fails if the host cannot end the fault.
    fn end_at(&mut self, slot: usize, fault: usize, what: NodeFault) -> Result<(), Self::Error>;

    /// Sets the wall clock of a node.
    fn set_clock(&mut self, slot: usize, fault: usize, by: SignedDuration);
}

/// The interval at which a fault that waits for a target tries again.
const RETRY_INTERVAL: Duration = Duration::from_millis(1);

/// An active fault.
#[derive(Clone, Debug)]
struct ActiveFault {
    fault: usize,
    since: Time,
    /// The affected nodes, including the endpoints of affected links.
    touched: NodeSet,
    /// Its target nodes and its effect on them; `None` for a link fault.
    injected: Option<(NodeSet, NodeFault)>,
    /// For a strobe, whether the clocks are currently offset.
    displaced: bool,
}

/// A fault that waits for an event.
#[derive(Clone, Debug)]
struct Waiting {
    fault: usize,
    trigger: Trigger,
    at: Targets,
    missing: u32,
}

/// The faults of a run: the pending ones, the injected ones, and their effects.
#[derive(Debug)]
pub struct Engine {
    plan: Arc<Plan>,
    nodes: usize,
    seed: u64,
    waiting: Vec<Waiting>,
    active: BTreeMap<u64, ActiveFault>,
    strikes: u64,
    injected: Vec<Option<Time>>,
    /// The node at which the trigger of the latest injection occurred.
    pub(crate) subject: Option<usize>,
    ended: Vec<Option<Time>>,
    /// How often each fault was injected after the first time.
    again: Vec<u64>,
    cut_short: Vec<Option<TruncatedFault>>,
    /// How often each fault took effect: in total, while a lock was held, and while one was
    /// awaited.
    felt: Vec<[u64; 3]>,
    /// Whether any lock is currently held, and whether any client is waiting.
    now: (bool, bool),
    healed: bool,
}

impl Engine {
    /// Creates the engine for a run that has not started. The last node is the storage.
    pub fn new(plan: Arc<Plan>, nodes: usize, seed: u64) -> Self {
        let count = plan.faults.len();
        let waiting = plan.faults.iter().enumerate().filter_map(|(fault, Fault { when, .. })| {
            let (trigger, at) = when.event()?;
            Some(Waiting { fault, trigger, at: at.clone(), missing: when.nth() })
        });
        Self {
            waiting: waiting.collect(),
            plan,
            nodes,
            seed,
            active: BTreeMap::new(),
            strikes: 0,
            injected: vec![None; count],
            subject: None,
            ended: vec![None; count],
            again: vec![0; count],
            cut_short: vec![None; count],
            felt: vec![[0; 3]; count],
            now: (false, false),
            healed: false,
        }
    }

    /// Continues with a plan that has more faults. The host schedules them.
    pub(crate) fn extend(&mut self, plan: Arc<Plan>) {
        let count = plan.faults.len();
        self.injected.resize(count, None);
        self.ended.resize(count, None);
        self.again.resize(count, 0);
        self.cut_short.resize(count, None);
        self.felt.resize(count, [0; 3]);
        self.plan = plan;
    }

    /// Returns true if some fault waits for an event.
    #[inline]
    pub fn waits_for_events(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns true if some fault waits for an event that must be derived from server state.
    #[inline]
    pub(crate) fn waits_for_states(&self) -> bool {
        self.waiting.iter().any(|waiting| waiting.trigger.is_seen_in_states())
    }

    /// Records that a fault took effect.
    #[inline]
    pub fn record_hit(&mut self, fault: usize) {
        self.record_hits(fault, 1);
    }

    /// Records that a fault took effect this many times.
    #[inline]
    pub fn record_hits(&mut self, fault: usize, times: u64) {
        let [all, held, awaited] = &mut self.felt[fault];
        *all += times;
        *held += times * u64::from(self.now.0);
        *awaited += times * u64::from(self.now.1);
    }

    /// Records that all of these faults took effect.
    #[inline]
    pub fn record_hit_on_all(&mut self, faults: &[usize]) {
        for fault in faults {
            self.record_hit(*fault);
        }
    }

    /// Records whether any lock is now held, and whether any client is waiting.
    #[inline]
    pub fn set_lock_state(&mut self, held: bool, awaited: bool) {
        self.now = (held, awaited);
    }

    /// Returns the effect of each planned fault.
    pub fn hits(&self) -> Vec<Hits> {
        let hits = |(position, fault): (usize, &Fault)| {
            let [count, while_held, while_awaited] = self.felt[position];
            Hits {
                kind: fault.kind.name(),
                injected: self.injected[position],
                ended: self.ended[position],
                cut_short: self.cut_short[position],
                count,
                while_held,
                while_awaited,
            }
        };
        self.plan.faults.iter().enumerate().map(hits).collect()
    }

    /// Returns the random number stream of a link fault for one pair of groups.
    ///
    /// The stream is derived from the fault's content instead of its position, so removing a
    /// different fault from the plan does not change it. Equal faults are distinguished by how many
    /// precede them.
    fn rng_of(&self, fault: usize, pair: usize) -> SimRng {
        let (before, rest) = self.plan.faults.split_at(fault);
        let equal_before = before.iter().filter(|other| **other == rest[0]).count();
        let which = (&rest[0], equal_before);
        match self.again[fault] {
            0 => SimRng::new(self.seed, &("fault", which, pair)),
            again => SimRng::new(self.seed, &("fault", which, pair, again)),
        }
    }
}

/// Starts a run: schedules the faults that have a fixed time, and the heal.
pub fn begin<E>(host: &mut dyn Host<Error = E>) {
    let plan = host.engine().plan.clone();
    for (fault, what) in plan.faults.iter().enumerate() {
        if what.when.event().is_none() {
            host.later(
                Time::ZERO + what.when.delay(),
                ScheduledAction::Strike { fault, subject: None },
            );
        }
    }
    host.later(Time::ZERO + plan.heal_at, ScheduledAction::Heal);
    if host.is_disturbed() {
        for slot in 0..host.engine().nodes {
            host.report(slot, HostEvent::FaultStarted);
        }
    }
}

/// Executes a scheduled action.
///
/// # Errors
///
/// Fails if the host cannot execute it.
pub fn come_due<E>(host: &mut dyn Host<Error = E>, due: ScheduledAction) -> Result<(), E> {
    match due {
        ScheduledAction::Strike { fault, subject } => strike(host, fault, subject),
        ScheduledAction::End { strike } => end_fault(host, strike),
        ScheduledAction::Strobe { strike } => {
            strobe(host, strike);
            Ok(())
        }
        ScheduledAction::Heal => heal(host),
    }
}

/// Handles an event at a node, and injects the faults that it triggers.
///
/// # Errors
///
/// Fails if the host cannot inject them.
pub fn happened<E>(host: &mut dyn Host<Error = E>, trigger: Trigger, slot: usize) -> Result<(), E> {
    if host.engine().healed {
        return Ok(());
    }
    let mut position = 0;
    while let Some(waiting) = host.engine().waiting.get(position) {
        let is_here = |host: &dyn Host<Error = E>| {
            // Peers can report the same events as servers, but the fault waits for a server.
            host.aim(&waiting.at, Some(slot)).contains(slot)
                && (!trigger.is_reported_by_servers()
                    || host.aim(&Target::Servers.into(), None).contains(slot))
        };
        if waiting.trigger != trigger || !is_here(host) {
            position += 1;
            continue;
        }
        let engine = host.engine_mut();
        engine.waiting[position].missing -= 1;
        if engine.waiting[position].missing > 0 {
            position += 1;
            continue;
        }
        let fault = engine.waiting.remove(position).fault;
        let after = engine.plan.faults[fault].when.delay();
        if after.is_zero() {
            strike(host, fault, Some(slot))?;
        } else {
            host.later(host.now() + after, ScheduledAction::Strike { fault, subject: Some(slot) });
        }
    }
    Ok(())
}

/// Injects a fault of the plan. Without a target, the fault is retried or dropped, as it specifies.
fn strike<E>(
    host: &mut dyn Host<Error = E>,
    fault: usize,
    subject: Option<usize>,
) -> Result<(), E> {
    let engine = host.engine_mut();
    if engine.healed {
        return Ok(());
    }
    let plan = engine.plan.clone();
    let Fault { when, kind } = &plan.faults[fault];
    let strike = engine.strikes;
    engine.strikes += 1;
    let mut resets = Vec::new();
    let (touched, injected) = match kind.does() {
        FaultAction::ToNodes(targets, what) => {
            let set = aim_at_all(host, targets, subject);
            (set.clone(), Some((set, what)))
        }
        FaultAction::ToLinks(between, policy) => {
            let pairs = pairs(host, between, subject);
            resets = kind.resets(&pairs);
            (put_rules(host, strike, fault, pairs, policy), None)
        }
    };
    let now = host.now();
    if touched.is_empty() && when.waits_for_a_node() {
        host.later(now + RETRY_INTERVAL, ScheduledAction::Strike { fault, subject });
        return Ok(());
    }
    if let Some(every) = when.every() {
        host.later(now + every, ScheduledAction::Strike { fault, subject });
        host.engine_mut().again[fault] += 1;
    }
    if touched.is_empty() {
        return Ok(());
    }
    host.engine_mut().injected[fault].get_or_insert(now);
    host.engine_mut().subject = subject;
    host.begins(fault, &touched);
    for (of, heard_by) in &resets {
        let closed = host.reset_connections(of, heard_by);
        host.engine_mut().record_hits(fault, closed);
    }
    let active = ActiveFault {
        fault,
        since: now,
        touched: touched.clone(),
        injected: injected.clone(),
        displaced: false,
    };
    host.engine_mut().active.insert(strike, active);
    if let FaultDuration::For(duration) = kind.lasting() {
        host.later(host.now() + duration, ScheduledAction::End { strike });
    }
    for slot in touched.slots() {
        host.report(slot, HostEvent::FaultStarted);
    }
    let Some((injected, what)) = injected else { return Ok(()) };
    for slot in injected.slots() {
        host.begin_at(slot, fault, what)?;
        if let Some(by) = what.clock_is_off_by(false) {
            host.set_clock(slot, fault, by);
        }
    }
    strobe(host, strike);
    Ok(())
}

/// Resolves the targets to nodes. Returns none if any target is empty, because a partly injected
/// fault must not count as injected.
fn aim_at_all<E>(host: &dyn Host<Error = E>, targets: &Targets, subject: Option<usize>) -> NodeSet {
    let mut each = targets.0.iter().map(|target| host.aim(&(*target).into(), subject));
    each.find(NodeSet::is_empty).unwrap_or_else(|| host.aim(targets, subject))
}

/// Returns the pairs of senders and receivers that a link fault affects.
fn pairs<E>(
    host: &dyn Host<Error = E>,
    between: LinkSelector<'_>,
    subject: Option<usize>,
) -> Vec<(NodeSet, NodeSet)> {
    let aim = |targets| host.aim(targets, subject);
    let mut pairs = match between {
        LinkSelector::OneWay(from, to) => return vec![(aim(from), aim(to))],
        LinkSelector::BothWays(from, to) => vec![(aim(from), aim(to))],
        LinkSelector::Sides(sides) => {
            let sides: Vec<NodeSet> = sides.iter().map(aim).collect();
            let mut pairs = Vec::new();
            for (position, one) in sides.iter().enumerate() {
                pairs
                    .extend(sides[position + 1..].iter().map(|other| (one.clone(), other.clone())));
            }
            pairs
        }
        LinkSelector::Shape(shape) => host.apart(shape),
    };
    let back: Vec<_> = pairs.iter().map(|(one, other)| (other.clone(), one.clone())).collect();
    pairs.extend(back);
    pairs
}

/// Applies a policy to links, and returns their endpoints.
fn put_rules<E>(
    host: &mut dyn Host<Error = E>,
    strike: u64,
    fault: usize,
    pairs: Vec<(NodeSet, NodeSet)>,
    policy: LinkFault,
) -> NodeSet {
    let mut touched = NodeSet::default();
    for (pair, (from, to)) in pairs.into_iter().enumerate() {
        if from.is_empty() || to.is_empty() {
            continue;
        }
        touched.add_all(&from);
        touched.add_all(&to);
        let rng = host.engine().rng_of(fault, pair);
        host.put_rule(LinkRule { strike, fault, from, to, policy, rng });
    }
    touched
}

/// Ends a fault.
fn end_fault<E>(host: &mut dyn Host<Error = E>, strike: u64) -> Result<(), E> {
    let now = host.now();
    let engine = host.engine_mut();
    let Some(active) = engine.active.remove(&strike) else { return Ok(()) };
    let ActiveFault { fault, since, touched, injected, displaced } = active;
    engine.ended[fault] = Some(now);
    let Fault { when, kind } = &engine.plan.faults[fault];
    if let FaultDuration::For(whole) = kind.lasting()
        && now.since(since) < whole
        // The heal may well interrupt the last injection of a recurring fault, so that is not
        // reported.
        && when.every().is_none()
    {
        engine.cut_short[fault] = Some(TruncatedFault { after: now.since(since), whole });
    }
    host.ends(fault);
    host.lift_rules(strike);
    if let Some((injected, what)) = injected {
        let back = what.clock_is_off_by(displaced).map(SignedDuration::reversed);
        for slot in injected.slots() {
            if let Some(by) = back {
                host.set_clock(slot, fault, by);
            }
            host.end_at(slot, fault, what)?;
        }
    }
    for slot in touched.slots() {
        host.report(slot, HostEvent::FaultEnded);
    }
    Ok(())
}

/// If the fault is a clock strobe, toggles the offset of its clocks and schedules the next jump.
fn strobe<E>(host: &mut dyn Host<Error = E>, strike: u64) {
    let Some(active) = host.engine_mut().active.get_mut(&strike) else { return };
    let Some((_, NodeFault::ClockStrobes { by, every })) = active.injected else { return };
    active.displaced = !active.displaced;
    let ActiveFault { fault, injected, displaced, .. } = active.clone();
    let Some((injected, _)) = injected else { return };
    let by = if displaced { by } else { by.reversed() };
    for slot in injected.slots() {
        host.set_clock(slot, fault, by);
    }
    host.later(host.now() + every, ScheduledAction::Strobe { strike });
}

/// Ends all faults that are not permanent.
fn heal<E>(host: &mut dyn Host<Error = E>) -> Result<(), E> {
    let engine = host.engine_mut();
    engine.healed = true;
    let plan = engine.plan.clone();
    let ends =
        |strike: &ActiveFault| plan.faults[strike.fault].kind.lasting() != FaultDuration::ForEver;
    let over: Vec<u64> = engine
        .active
        .iter()
        .filter(|(_, strike)| ends(strike))
        .map(|(number, _)| *number)
        .collect();
    for strike in over {
        end_fault(host, strike)?;
    }
    let storage = host.engine().nodes - 1;
    host.report(storage, HostEvent::Healed);
    Ok(())
}

#[cfg(test)]
mod tests;
