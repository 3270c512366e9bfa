//! Aims at races: one request is held back until a rival on another connection has used the same data.
//!
//! The run without faults shows when the rival comes. Of all occurrences of a step, the one that must
//! wait least is chosen, so the delay is as ordinary as the workload allows.

mod attempts;
mod contested;
mod each_rival;
mod lock_order;

pub(super) use attempts::{repetitions, retries};
pub(super) use contested::contested;

use super::faults::Target;
use super::points::{Phase, Trace};
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::ticks;
use crate::application_test::observation::{Effect, Operation, Party, Step};
use crate::application_test::running::{Fault, LATE_LEAD, Site};
use crate::campaign::fault::Action;
use locklab_contract::time::Time;
use locklab_virtual_time::ConnectionId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// No request waits longer. A longer wait is a pause, and has its own cases.
const MAX_WAIT: Duration = Duration::from_secs(30);

/// A request waits this much longer than the rival has needed. If it may, it waits up to twice as long, because
/// the wait also delays the client of the next request. Shrinking then finds the delay that is needed.
const MARGIN: Duration = Duration::from_millis(5);

/// The most that this adds, so that it does not provoke a timeout instead.
const MAX_EXTRA: Duration = Duration::from_secs(2);

/// How many occurrences of a step, and how many later uses of each resource, are compared.
const MAX_OCCURRENCES: usize = 128;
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
    /// It takes two locks of the request's connection in the opposite order.
    Inversion,
}

/// The rival of each kind of race, and how long a request waits for it.
type Waits = [Option<(Rivalry, Duration)>; 4];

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
    /// When each worker has first used each of its connections to a service.
    pools: BTreeMap<(usize, usize), BTreeMap<ConnectionId, Time>>,
}

impl<'a> Finder<'a> {
    fn new(trace: &'a Trace<'a>) -> Self {
        let (mut uses, mut written, mut connections) =
            (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new(), BTreeMap::<_, Vec<_>>::new());
        for (index, it) in
            trace.operations.iter().enumerate().filter(|it| it.1.effect != Effect::Chatter)
        {
            connections.entry(it.route.connection).or_default().push(index);
            if it.route.party == Party::Server && it.asked.is_some() {
                it.accesses().for_each(|access| {
                    uses.entry((it.route.service, &*access.name)).or_default().push(index)
                });
                written.extend(it.writes().map(|name| (it.route.service, name)));
            }
        }
        let mut pools = BTreeMap::<_, BTreeMap<_, _>>::new();
        for it in trace.operations {
            pools
                .entry((it.route.worker, it.route.service))
                .or_default()
                .entry(it.route.connection)
                .or_insert(it.at);
        }
        Self { trace, uses, written, connections, pools }
    }

    /// A change with what it relies on: the rest of its transaction so far, or else the last read before it.
    fn context(&self, held: usize) -> Vec<usize> {
        let (operations, own) = (self.trace.operations, &self.trace.operations[held]);
        let all = &self.connections[&own.route.connection];
        let earlier = || all[..all.partition_point(|it| *it < held)].iter().rev().copied();
        let mut context = vec![held];
        context.extend(earlier().take_while(|it| {
            own.transaction.is_some() && operations[*it].transaction == own.transaction
        }));
        if context.iter().all(|it| operations[*it].effect != Effect::Read) {
            let of_worker = (0..held)
                .rev()
                .take(MAX_USES)
                .filter(|it| operations[*it].route.worker == own.route.worker);
            let mut recent = earlier().take(MAX_USES).chain(of_worker);
            context.extend(recent.find(|it| {
                operations[*it].effect == Effect::Read
                    && operations[*it].route.party == Party::Server
            }));
        }
        context
    }

    /// Where the step first occurs with which a change's context begins. Races that make the same read stale have one cause.
    fn origin(&self, held: usize) -> usize {
        let steps = &self.trace.steps;
        let first = self.context(held).into_iter().min().unwrap_or(held);
        steps.iter().position(|it| *it == steps[first]).unwrap_or(first)
    }

    /// The step that follows an operation on its connection.
    fn successor(&self, index: usize) -> Option<&Step> {
        let all = &self.connections[&self.trace.operations[index].route.connection];
        all.get(all.partition_point(|it| *it <= index)).map(|it| &self.trace.steps[*it])
    }

    /// Whether two equal reads lead to different steps. The end of a run is not a step.
    fn takes_another_path(&self, later: usize, earlier: usize) -> bool {
        let operations = self.trace.operations;
        let is_cut_off =
            operations[operations.len() - 1].at.since(operations[later].at) <= LATE_LEAD;
        self.successor(later) != self.successor(earlier)
            && (self.successor(later).is_some() || !is_cut_off)
    }

    /// Whether an operation can run while another waits. A connection that its worker opens later may only
    /// continue the same job. A later job on the same connection could use another one of a pool.
    fn is_independent(&self, rival: &Operation, held: usize) -> bool {
        let (own, route) = (&self.trace.operations[held], rival.route);
        let pool = &self.pools[&(route.worker, route.service)];
        match route.connection == own.route.connection {
            true => {
                pool.len() > 1
                    && rival.at.since(own.end()) > LATE_LEAD
                    && (own.transaction.is_none() || rival.transaction != own.transaction)
            }
            false => route.worker != own.route.worker || pool[&route.connection] < own.at,
        }
    }

    /// The later operations that compete with what a change relies on, in order.
    fn rivals(
        &self,
        held: usize,
        context: impl IntoIterator<Item = usize>,
    ) -> Vec<(usize, Rivalry)> {
        let (operations, mut all) = (self.trace.operations, Vec::new());
        for own in context {
            let ours = &operations[own];
            for resource in ours
                .accesses()
                .map(|it| (ours.route.service, &*it.name))
                .filter(|it| self.written.contains(it))
            {
                let uses = self
                    .uses
                    .get(&resource)
                    .map_or(&[][..], |all| &all[all.partition_point(|it| *it <= held)..]);
                for &index in uses
                    .iter()
                    .take(MAX_USES)
                    .filter(|it| self.is_independent(&operations[**it], held))
                {
                    let theirs = &operations[index];
                    let rivalry = match theirs.repeats_read(ours) {
                        true if self.takes_another_path(index, own) => Rivalry::Turning,
                        true => Rivalry::Twin,
                        false
                            if ours.writes().chain(theirs.writes()).any(|it| it == resource.1) =>
                        {
                            Rivalry::Conflict
                        }
                        false => continue,
                    };
                    all.push((index, rivalry));
                }
            }
        }
        all.sort_unstable();
        all
    }

    /// How long a change waits for its best rival. For a commit, also how long for another kind of reader, who
    /// sees the old data, and for a writer and then a reader, who sees the two in the wrong order. The last
    /// wait is for a deadlock.
    fn waits(&self, held: usize) -> Waits {
        let (operations, rivals) = (self.trace.operations, self.rivals(held, self.context(held)));
        let wait = |index: usize| operations[index].end().since(operations[held].at);
        let best = rivals
            .iter()
            .map(|(index, rivalry)| (*rivalry, wait(*index)))
            .filter(|it| it.1 <= MAX_WAIT)
            .min();
        let later = || rivals.iter().filter(|_| !operations[held].commits.is_empty());
        let reader_after = |time: Time| {
            let reader = later().find(|(it, rivalry)| {
                *rivalry == Rivalry::Conflict
                    && operations[*it].request.effect == Effect::Read
                    && operations[*it].at > time
            });
            reader.map(|(it, rivalry)| (*rivalry, wait(*it))).filter(|it| it.1 <= MAX_WAIT)
        };
        let writer = later().find(|it| self.trace.steps[it.0] == self.trace.steps[held]);
        let inversion = self.inversion(held).map(|it| (Rivalry::Inversion, wait(it)));
        [
            best,
            reader_after(Time::ZERO),
            writer.and_then(|it| reader_after(operations[it.0].end())),
            inversion.filter(|it| it.1 <= MAX_WAIT),
        ]
    }
}

/// The positions of the requests that are worth holding back, by their step.
type Candidates<'a> = BTreeMap<&'a Step, Vec<usize>>;

fn is_work(phase: Phase) -> bool {
    phase == Phase::Work
}

/// The candidates after a time, in some phases.
fn candidates<'a>(
    finder: &Finder<'a>,
    after: Time,
    is_wanted: fn(Phase) -> bool,
) -> Candidates<'a> {
    let (trace, mut occurrences) = (finder.trace, BTreeMap::<_, Vec<_>>::new());
    let phases = trace.phases();
    let mut begun = BTreeSet::new();
    for (index, (it, step)) in
        trace.iter().enumerate().filter(|(_, it)| it.0.is_visible() || it.0.is_grant())
    {
        // The first lock of a transaction is worth holding back only after a read, which then goes stale.
        let is_first = it.is_uncommitted && begun.insert(it.transaction);
        let follows_read = || {
            finder.context(index)[1..]
                .iter()
                .any(|own| trace.operations[*own].transaction == it.transaction)
        };
        if (!is_first || follows_read())
            && it.at > after
            && it.asked.is_some()
            && !it.route.is_reliable
            && is_wanted(phases[step])
        {
            occurrences.entry(step).or_default().push(index);
        }
    }
    occurrences
}

/// The races of each step with its nearest rivals.
fn nearest(finder: &Finder<'_>, candidates: &Candidates<'_>) -> Vec<Race> {
    let mut races = Vec::new();
    for all in candidates.values() {
        let waits = Vec::from_iter(
            all.iter().take(MAX_OCCURRENCES).map(|held| (*held, finder.waits(*held))),
        );
        let best = |kind: usize| {
            waits.iter().filter_map(|(held, waits)| Some((waits[kind]?, *held))).min()
        };
        races.extend(
            (0..Waits::default().len())
                .filter_map(best)
                .map(|((_, wait), held)| Race { held, wait: wait + MARGIN }),
        );
    }
    races.sort_by_key(|it| (finder.trace.operations[it.held].commits.is_empty(), it.held));
    races.dedup();
    races
}

/// The races of a run, from the most promising to the least.
pub(super) struct Races<T> {
    /// Those of the work with its nearest rivals, and with each further rival step.
    pub(super) nearest: Vec<T>,
    pub(super) further: Vec<T>,
    /// Those of the steps that seem not to be work.
    pub(super) others: Vec<T>,
}

/// The races after a time in which the request or its rival has a step that `is_new` selects.
pub(super) fn find(trace: &Trace<'_>, after: Time, is_new: &dyn Fn(&Step) -> bool) -> Races<Race> {
    let finder = Finder::new(trace);
    let of_new_steps = |mut all: Candidates<'_>| {
        all.retain(|step, _| is_new(step));
        nearest(&finder, &all)
    };
    let work = candidates(&finder, after, is_work);
    let nearest = of_new_steps(work.clone());
    let further =
        each_rival::find(&finder, &work, &nearest, |own, rival| is_new(own) || is_new(rival));
    Races { nearest, further, others: of_new_steps(candidates(&finder, after, |it| !is_work(it))) }
}

/// Half of what is left of the last lease that a request's worker has taken. The job needs the other half.
pub(super) fn longest_wait(operations: &[Operation], held: usize) -> Duration {
    let own = &operations[held];
    let is_grant = |it: &&Operation| {
        it.route.worker == own.route.worker
            && it.route.party == Party::Server
            && it.effect == Effect::Change
    };
    let mut grants = operations[..held].iter().rev().filter(is_grant);
    let expiry = grants.find_map(|it| Some(it.at + *it.request.leases.iter().min()?));
    expiry.filter(|it| *it > own.at).map_or(MAX_WAIT, |it| MAX_WAIT.min(it.since(own.at) / 2))
}

impl Race {
    /// How long the request is held back, unless a lease or a limit ends earlier.
    fn delay(self) -> Duration {
        self.wait + self.wait.min(MAX_EXTRA)
    }

    /// The delay that brings it about. One that may let a lease expire is left to the pauses.
    fn fault(self, application: &Application, finder: &Finder<'_>) -> Option<Fault> {
        let trace = finder.trace;
        let target =
            Target::new(trace.operations[self.held].asked.as_ref()?, &trace.steps[self.held]);
        let size = ticks(self.delay().min(longest_wait(trace.operations, self.held) + MARGIN));
        let fault = target
            .fault(application, Action::Delay(size))
            .filter(|it| it.action.size() >= ticks(self.wait))?;
        let site = Some(Site {
            position: Some((Site::RACE, 2 * finder.origin(self.held))),
            ..target.site
        });
        Some(Fault { is_race: true, site, ..fault })
    }
}

/// The delays that bring about the races that [`find`] returns.
pub(super) fn faults(
    application: &Application,
    trace: &Trace<'_>,
    after: Time,
    is_new: &dyn Fn(&Step) -> bool,
) -> Races<Fault> {
    let finder = Finder::new(trace);
    let Races { nearest, further, others } = find(trace, after, is_new);
    let delays =
        |all: Vec<Race>| all.into_iter().filter_map(|it| it.fault(application, &finder)).collect();
    Races { nearest: delays(nearest), further: delays(further), others: delays(others) }
}
