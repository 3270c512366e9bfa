//! Computes the verdicts of a live run by passing its journals, in time order, to the simulator's
//! observer.

use super::cluster::{ClusterEvent, Ended, Played, UNPLANNED, Unplanned};
use super::faults::is_emulated;
use super::journal::JournalEntry;
use super::replay::{Replay, Sink};
use super::{LiveRun, Options};
use locklab_contract::contract::{Erased, Event, HostEvent, LockEvent, Protocol, ServerView};
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::system::{Packet, PacketOf, TimerOf};
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::fault_engine::Engine;
use locklab_sim::observer::Observer;
use locklab_sim::outcome::{Fate, Hits, TraceEvent};
use locklab_sim::trace::Trace;
use std::collections::BTreeMap;
use std::time::Duration;

/// The judge: the observer, and what faults did to nodes.
struct Judge {
    observer: Observer,
    faults: Engine,
    /// The number of faults that the plan has. Those that it has not have the numbers after these.
    planned: usize,
    /// Strikes after which no grant has come yet.
    waiting: Vec<(&'static str, Time)>,
    strikes: BTreeMap<&'static str, Vec<Duration>>,
}

impl Sink for Judge {
    fn seen(&mut self, at: Time, node: NodeId, event: Event) {
        if let Event::Lock(LockEvent::Granted { .. }) = event {
            for (kind, injected) in self.waiting.drain(..) {
                self.strikes.entry(kind).or_default().push(at.since(injected));
            }
        }
        if let Event::Host(HostEvent::Started(_)) = event {
            self.observer.begin_input(at, node, None);
        }
        self.observer.observe(at, node, event);
    }

    fn look(&mut self, at: Time, servers: &dyn ServerView, stepped: ServerId) {
        self.observer.look(at, servers, stepped);
    }

    /// Nobody here knows when it will arrive: it counts as handed to the network.
    fn sent(&mut self, at: Time, from: NodeId, to: NodeId, body: &PacketOf<Erased>) {
        if matches!(body, Packet::Lock(_)) {
            self.observer.measures.messages += 1;
        }
        let fate = Fate::Arrives(at);
        let sent = || TraceEvent::Sent { from, to, message: format!("{body:?}"), fate };
        self.observer.record(at, sent);
    }

    fn delivered(
        &mut self,
        at: Time,
        sent: Time,
        from: NodeId,
        to: NodeId,
        body: &PacketOf<Erased>,
    ) {
        self.observer.begin_input(at, to, Some((from, sent)));
        let delivered = || TraceEvent::Delivered { from, to, message: format!("{body:?}"), sent };
        self.observer.record(at, delivered);
    }

    fn wrote(&mut self, node: NodeId) {
        self.observer.disk_write(node);
    }

    fn synced(&mut self, node: NodeId) {
        self.observer.sync(node);
    }

    fn fired(&mut self, at: Time, node: NodeId, timer: &TimerOf<Erased>) {
        self.observer.begin_input(at, node, None);
        self.observer.record(at, || TraceEvent::Fired { node, timer: format!("{timer:?}") });
    }

    fn record_hit(&mut self, fault: usize, times: u64) {
        if fault < self.planned {
            self.faults.record_hits(fault, times);
        }
    }
}

/// Judges a run whose nodes are dead.
pub(super) fn judge(played: Played, options: &Options) -> LiveRun {
    let Played { setting, plan, seed, halts, mut happened, end, faults, unplanned, notes, ended } =
        played;
    let mut judge = Judge {
        observer: Observer::new(
            setting.protocol.semantics(),
            &plan,
            options.traces.then(Trace::kept),
        ),
        faults,
        planned: plan.faults.len(),
        waiting: Vec::new(),
        strikes: BTreeMap::new(),
    };
    let mut replay = Replay::new(setting, halts);
    // Entries of one node are in order, and the sort leaves them so.
    happened.sort_by_key(|(at, _)| *at);
    for (at, what) in happened.into_iter().take_while(|(at, _)| *at <= end) {
        match what {
            ClusterEvent::Entry(slot, said) => {
                if let Ok(entry) = postcard::from_bytes::<JournalEntry>(&said) {
                    // What cannot be read was cut off in the middle: its node died.
                    let _halt = replay.entry(slot, entry, &mut judge);
                }
            }
            ClusterEvent::Outside(slot, what) => replay.outside(at, slot, &what, &mut judge),
            ClusterEvent::FaultBegins(fault, nodes, what) => {
                let kind = plan.faults.get(fault).map_or(UNPLANNED, |fault| fault.kind.name());
                judge.waiting.push((kind, at));
                judge.observer.record(at, || TraceEvent::FaultBegins {
                    fault,
                    nodes,
                    what,
                    is_panic: false,
                });
            }
            ClusterEvent::FaultEnds(fault) => {
                judge.observer.record(at, || TraceEvent::FaultEnds { fault });
            }
        }
    }
    let mut hits = judge.faults.hits();
    hits.extend(unplanned.iter().map(Unplanned::hits));
    let hits = if options.pools_bites { pooled(hits) } else { hits };
    let mut emulated: Vec<&'static str> =
        plan.faults.iter().filter_map(|fault| is_emulated(&fault.kind)).collect();
    emulated.sort_unstable();
    emulated.dedup();
    let strikes = judge.strikes;
    let mut outcome = judge.observer.finish(seed, replay.steps(), end, hits);
    if ended == Ended::Spent {
        let most = plan.max_events;
        let reason = format!(
            "the limit of {most} events (`max_events`) was reached at {end}, and the run ended \
             there"
        );
        for verdict in outcome.verdicts.values_mut().filter(|verdict| !verdict.is_broken()) {
            *verdict = Verdict::Unknown { reason: reason.clone() };
        }
    }
    let heal = Time::ZERO + plan.heal_at;
    let unplanned = unplanned.iter().map(|fault| fault.as_planned(heal)).collect();
    let interrupted = ended == Ended::Interrupted;
    LiveRun { outcome, notes, emulated, unplanned, strikes, interrupted }
}

/// The number of times that the faults of each kind were felt.
fn pooled(hits: Vec<Hits>) -> Vec<Hits> {
    let mut kinds: BTreeMap<&'static str, Hits> = BTreeMap::new();
    for one in hits {
        match kinds.get_mut(one.kind) {
            Some(kind) => {
                kind.injected = kind.injected.or(one.injected);
                kind.ended = kind.ended.max(one.ended);
                kind.count += one.count;
            }
            None => drop(kinds.insert(one.kind, one)),
        }
    }
    kinds.into_values().collect()
}
