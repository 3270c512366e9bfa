//! Aims at races: one request is held back until a rival on another connection has used the same data.
//!
//! The run without faults shows when the rival comes. Of all occurrences of a step, the one that must
//! wait least is chosen, so the delay is as ordinary as the workload allows.

use super::faults::Target;
use super::points::{Phase, Trace};
use super::survey::Survey;
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::ticks;
use crate::application_test::observation::{Effect, Operation, Party, Step};
use crate::application_test::running::Fault;
use crate::campaign::fault::Action;
use locklab_protocols::time::Time;
use locklab_virtual_time::ConnectionId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// No request waits longer. A longer wait is a pause, and has its own cases.
const MAX_WAIT: Duration = Duration::from_secs(30);

/// A request waits this much longer than the rival has needed, and a tenth of that time.
const MARGIN: Duration = Duration::from_millis(5);

/// How many occurrences of a step, and how many later uses of each resource, are compared.
const MAX_OCCURRENCES: usize = 48;
const MAX_USES: usize = 48;

/// How a rival is related to a request. The first is the most promising.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Rivalry {
    /// It repeats the read on which the request relies, and then takes another path, as when the last item is gone.
    Turning,
    /// It repeats that read.
    Twin,
    /// It uses the same table or key, and one of the two writes.
    Conflict,
}

/// A request to hold back, by its position, and for how long.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Race {
    pub(super) held: usize,
    pub(super) wait: Duration,
}

struct Finder<'a> {
    trace: &'a Trace<'a>,
    /// The positions of the operations on each resource, and the resources that something writes.
    uses: BTreeMap<(usize, &'a str), Vec<usize>>,
    written: BTreeSet<(usize, &'a str)>,
    /// The positions of the operations of each connection, apart from chatter.
    connections: BTreeMap<ConnectionId, Vec<usize>>,
}

impl<'a> Finder<'a> {
    fn new(trace: &'a Trace<'a>) -> Self {
        let (mut uses, mut written, mut connections) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new(), BTreeMap::<_, Vec<_>>::new());
        for (index, it) in trace.operations.iter().enumerate().filter(|it| it.1.effect != Effect::Chatter) {
            connections.entry(it.route.connection).or_default().push(index);
            if it.route.party == Party::Server && it.asked.is_some() {
                it.accesses().for_each(|access| uses.entry((it.route.service, &*access.name)).or_default().push(index));
                written.extend(it.writes().map(|name| (it.route.service, name)));
            }
        }
        Self { trace, uses, written, connections }
    }

    /// A change with what it relies on: the rest of its transaction so far, or else the last read before it.
    fn context(&self, held: usize) -> Vec<usize> {
        let (operations, own) = (self.trace.operations, &self.trace.operations[held]);
        let earlier = || self.connections[&own.route.connection].iter().rev().copied().skip_while(|it| *it >= held);
        let mut context = vec![held];
        context.extend(earlier().take_while(|it| own.transaction.is_some() && operations[*it].transaction == own.transaction));
        if context.iter().all(|it| operations[*it].effect != Effect::Read) {
            let of_worker = (0..held).rev().take(MAX_USES).filter(|it| operations[*it].route.worker == own.route.worker);
            let mut recent = earlier().take(MAX_USES).chain(of_worker);
            context.extend(recent.find(|it| operations[*it].effect == Effect::Read && operations[*it].route.party == Party::Server));
        }
        context
    }

    /// The step that follows an operation on its connection.
    fn successor(&self, index: usize) -> Option<&Step> {
        let all = &self.connections[&self.trace.operations[index].route.connection];
        all.get(all.partition_point(|it| *it <= index)).map(|it| &self.trace.steps[*it])
    }

    /// Whether an operation can run while another waits. A worker's later connection may only continue its job.
    fn is_independent(&self, rival: &Operation, held: usize) -> bool {
        let own = &self.trace.operations[held];
        rival.route.connection != own.route.connection
            && (rival.route.worker != own.route.worker || self.connections[&rival.route.connection][0] < held)
    }

    /// The later operations that compete with a change, in order.
    fn rivals(&self, held: usize) -> Vec<(usize, Rivalry)> {
        let (operations, mut all) = (self.trace.operations, Vec::new());
        for own in self.context(held) {
            let ours = &operations[own];
            for resource in ours.accesses().map(|it| (ours.route.service, &*it.name)).filter(|it| self.written.contains(it)) {
                let uses = self.uses.get(&resource).map_or(&[][..], |all| &all[all.partition_point(|it| *it <= held)..]);
                for &index in uses.iter().take(MAX_USES).filter(|it| self.is_independent(&operations[**it], held)) {
                    let theirs = &operations[index];
                    let [a, b] = [ours, theirs].map(|it| (&it.request.verb, &it.request.program, &it.request.accesses, &it.request.values));
                    let rivalry = match ours.effect == Effect::Read && a == b {
                        true if self.successor(own) != self.successor(index) => Rivalry::Turning,
                        true => Rivalry::Twin,
                        false if ours.writes().chain(theirs.writes()).any(|it| it == resource.1) => Rivalry::Conflict,
                        false => continue,
                    };
                    all.push((index, rivalry));
                }
            }
        }
        all.sort_unstable();
        all
    }

    /// How long a change waits for its best rival. For a commit, also how long for a writer and then a reader,
    /// who sees the two in the wrong order.
    fn waits(&self, held: usize) -> [Option<(Rivalry, Duration)>; 2] {
        let (operations, rivals) = (self.trace.operations, self.rivals(held));
        let wait = |index: usize| operations[index].end().since(operations[held].at);
        let best = rivals.iter().map(|(index, rivalry)| (*rivalry, wait(*index))).filter(|it| it.1 <= MAX_WAIT).min();
        let mut later = rivals.iter().map(|it| it.0).filter(|_| !operations[held].commits.is_empty());
        let reader = later.find(|it| self.trace.steps[*it] == self.trace.steps[held]).and_then(|writer| {
            let (end, connection) = (operations[writer].end(), operations[writer].route.connection);
            later.find(|it| operations[*it].effect == Effect::Read && operations[*it].at > end && operations[*it].route.connection != connection)
        });
        [best, reader.map(|it| (Rivalry::Conflict, wait(it))).filter(|it| it.1 <= MAX_WAIT)]
    }
}

/// The races at each change of the work after a time.
pub(super) fn find(trace: &Trace<'_>, after: Time) -> Vec<Race> {
    let (finder, phases, mut occurrences) = (Finder::new(trace), trace.phases(), BTreeMap::<_, Vec<_>>::new());
    let mut begun = BTreeSet::new();
    for (index, (it, step)) in trace.iter().enumerate().filter(|(_, it)| it.0.is_visible()) {
        // Holding the commit lets the same rivals in. A later change also holds the locks of the earlier ones.
        let is_first = it.is_uncommitted && begun.insert(it.transaction);
        if !is_first && it.at > after && it.asked.is_some() && !it.route.is_reliable && phases[step] == Phase::Work {
            occurrences.entry(step).or_default().push(index);
        }
    }
    let mut races = Vec::new();
    for all in occurrences.values() {
        let waits = Vec::from_iter(all.iter().take(MAX_OCCURRENCES).map(|held| (*held, finder.waits(*held))));
        let best = |kind: usize| waits.iter().filter_map(|(held, waits)| Some((waits[kind]?, *held))).min();
        races.extend([0, 1].into_iter().filter_map(best).map(|((_, wait), held)| Race { held, wait: wait + wait / 10 + MARGIN }));
    }
    races.sort_by_key(|it| (trace.operations[it.held].commits.is_empty(), it.held));
    races
}

/// The delays that bring those races about. One that would outlast a lease is left to the pauses.
pub(super) fn faults(application: &Application, survey: &Survey, trace: &Trace<'_>, after: Time) -> Vec<Fault> {
    let fault = |Race { held, wait }| {
        let target = Target::new(trace.operations[held].asked.as_ref()?, &trace.steps[held]);
        let fault = target.fault(application, Action::Delay(ticks(wait)))?;
        Some(Fault { is_race: true, ..fault }).filter(|it| it.action.size() == ticks(wait))
    };
    find(trace, after).into_iter().filter(|it| survey.lease.is_none_or(|lease| ticks(it.wait) < lease)).filter_map(fault).collect()
}
