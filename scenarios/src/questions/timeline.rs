//! The instants of a holder's job, as the trace of one run shows them.
//!
//! A run is deterministic, and a fault changes nothing before it. A fault that begins at one of
//! these instants therefore meets the same messages.

use super::Question;
use super::case::{Case, SHORT_JOB_MS};
use super::setup::millis;
use super::step::HOLDER;
use super::subject::Subject;
use super::trial::{Job, Trial, Until, at_ms};
use locklab_contract::contract::{Event, LeaseEvent, Observation, SessionEvent};
use locklab_contract::id::{NodeId, ServerId};
use locklab_sim::Recording;
use locklab_sim::explore::TriggerEvent;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The number of phases that are tried if a lock's renewals cannot be observed.
const BLIND_PHASES: u64 = 6;

/// The timelines without faults.
#[derive(Debug, Default)]
pub(super) struct Timelines(Mutex<BTreeMap<Key, Option<Arc<Timeline>>>>);

/// A seed, whether the links are connections, and whether the job is short.
type Key = (u64, bool, bool);

/// A message that was delivered. Times are in milliseconds from the start of the run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Message {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) sent: u64,
    pub(super) delivered: u64,
}

/// What happens in a run in which the holder is granted the lock.
#[derive(Debug)]
pub(super) struct Timeline {
    /// The run. Its rivals arrive just after the grant.
    pub(super) case: Case,
    pub(super) seed: u64,
    pub(super) job: Job,
    pub(super) requested: u64,
    pub(super) granted: u64,
    pub(super) leader: Option<ServerId>,
    /// The lock's messages from or to the holder, and those between servers before the grant.
    messages: Vec<Message>,
    /// The time from the storage's read to the start of the job.
    reply_ms: u64,
    /// The least time that the servers' lease has left during the job, if they report one.
    pub(super) lease_left_ms: Option<u64>,
    /// Whether the holder's lease began again during its acquire.
    is_refreshed_by_acquire: bool,
    /// The silence that separates two exchanges, such as the acquire and a renewal.
    silence_ms: u64,
}

impl Subject<'_> {
    /// Returns the timeline without faults, for the longest job or a short one; `None` if the lock
    /// is never granted.
    pub(super) fn calm(
        &self,
        seed: u64,
        is_on_connections: bool,
        is_short: bool,
    ) -> Option<Arc<Timeline>> {
        let key = (seed, is_on_connections, is_short);
        let known = || self.timelines.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(timeline) = known().get(&key) {
            return timeline.clone();
        }
        let observe = |job_ms: u64| {
            let case = self.case(Question::NoFault, job_ms, 0);
            self.observe(Case { is_on_connections, ..case }, seed)
        };
        let job_ms = self.max_job_ms.min(if is_short { SHORT_JOB_MS / 2 } else { u64::MAX });
        let mut timeline = observe(job_ms);
        let semantics = self.lock.semantics();
        let is_partial = !is_short && semantics.renews && job_ms < self.horizon_ms;
        if let Some(long) = is_partial.then(|| observe(self.horizon_ms)).flatten() {
            // A session ages while its client is idle, so even a short job can meet an old lease.
            let mut is_session = semantics.lease_precedes_grant;
            let aged = long.aged(job_ms, self.exchange_ms).filter(|_| is_session);
            if let Some(aged) = aged.and_then(|case| self.observe(case, seed)) {
                is_session = !aged.is_refreshed_by_acquire;
                timeline = Some(aged);
            }
            // Renewals that follow a timer of their own may have any phase.
            let fresh = self.lease_ms.saturating_sub(job_ms + self.exchange_ms);
            let least =
                long.lease_left_ms.map(|left| if is_session { left } else { left.max(fresh) });
            if let Some(timeline) = &mut timeline {
                timeline.lease_left_ms = timeline.lease_left_ms.into_iter().chain(least).min();
            }
        }
        known().entry(key).or_insert(timeline.map(Arc::new)).clone()
    }

    /// Traces a case, after a first run has shown when its rivals must arrive.
    pub(super) fn observe(&self, mut case: Case, seed: u64) -> Option<Timeline> {
        let before_request =
            case.load.jobs * (case.load.idle_ms + case.load.job_ms.min(self.horizon_ms));
        let (soon, latest) = (self.exchange_ms * 40, self.horizon_ms * 2);
        let granted = [soon, latest].into_iter().find_map(|wait| {
            let alone = Case { until_ms: Some(before_request + wait), ..case.clone() };
            let alone = alone.with_load(|load| load.rival_idle_ms = super::subject::NEVER_MS);
            Trial::run(self, alone, seed, Until::Granted).job().granted
        })?;
        let job_ms = (case.load.job_ms as f64 / case.holder_rate(self.setup)) as u64;
        case.load.rival_idle_ms = granted + 1;
        case.until_ms = Some(granted + job_ms.min(self.horizon_ms) + self.exchange_ms * 3);

        let has_session = self.lock.semantics().lease_precedes_grant;
        let mut reader = Reader { has_session, ..Reader::default() };
        let mut listen = |entry| {
            reader.read(entry, granted);
            ControlFlow::Continue(())
        };
        let scenario = case.unnamed(self.setup).progress_within(Duration::ZERO);
        self.lock.run(
            &scenario.settle(Duration::from_millis(1)),
            seed,
            Recording::Streamed(&mut listen),
        );
        let Reader { events, mut messages, replies, mut refreshes, leader, .. } = reader;
        let job = Job::of(&events, case.load.jobs);
        let (requested, granted) = job.requested.zip(job.granted)?;
        messages.retain(|message| message.sent >= requested);
        // A follower may confirm the grant before it reports that refresh to the leader.
        for (at, _) in refreshes.iter_mut().filter(|(at, _)| *at <= granted + self.exchange_ms) {
            *at = granted.min(*at);
        }
        let reply = replies.iter().find(|reply| Some(**reply) >= job.read).zip(job.read);
        let reply_ms = reply.map_or(self.exchange_ms / 6, |(reply, read)| reply - read);
        let silence_ms = (self.exchange_ms * 2).min(self.lease_ms / 8);
        let mut timeline = Timeline {
            case,
            seed,
            job,
            requested,
            granted,
            leader,
            messages,
            reply_ms,
            lease_left_ms: None,
            is_refreshed_by_acquire: refreshes
                .iter()
                .any(|(at, _)| (requested..=granted).contains(at)),
            silence_ms,
        };
        timeline.lease_left_ms = timeline.least_lease_left(&refreshes);
        Some(timeline)
    }

    /// Returns the time after which a rival is granted the lock during a job without faults, if it is.
    pub fn first_overlap_ms(&self) -> Option<u64> {
        let calm = self.calm(1, false, false).filter(|it| it.job.is_lost())?;
        let succeeded =
            calm.job.succeeded.filter(|it| calm.job.lost.is_none_or(|lost| *it < lost))?;
        Some(succeeded - calm.granted)
    }
}

/// Collects what a timeline needs from a trace.
#[derive(Default)]
struct Reader {
    /// Whether a grant has only what is left of its session's lease.
    has_session: bool,
    events: Vec<TriggerEvent>,
    messages: Vec<Message>,
    /// When the storage's replies reach the holder.
    replies: Vec<u64>,
    refreshes: Vec<(u64, u64)>,
    leader: Option<ServerId>,
}

impl Reader {
    fn read(&mut self, TraceEntry { at, what }: TraceEntry, granted: u64) {
        let (now, holder) = (at_ms(at), NodeId::from(HOLDER));
        match what {
            TraceEvent::Delivered { from: NodeId::Storage, to, .. } => {
                self.replies.extend((to == holder).then_some(now));
            }
            TraceEvent::Delivered { from, to, sent, .. } if to != NodeId::Storage => {
                let is_relay = matches!((from, to), (NodeId::Server(_), NodeId::Server(_)));
                if from == holder || to == holder || is_relay && at_ms(sent) <= granted {
                    self.messages.push(Message { from, to, sent: at_ms(sent), delivered: now });
                }
            }
            TraceEvent::Lead { leaders } if now <= granted => {
                self.leader = leaders.first().copied().or(self.leader);
            }
            TraceEvent::Seen(Observation { node, event }) => {
                self.events.extend(event.trigger().map(|trigger| TriggerEvent {
                    at,
                    node,
                    trigger,
                }));
                if let Event::Session(SessionEvent::Renewed { owner, lease, .. })
                | Event::Lease(
                    LeaseEvent::Granted { owner, lease: Some(lease), .. }
                    | LeaseEvent::Renewed { owner, lease: Some(lease), .. },
                ) = event
                    && matches!(event, Event::Session(_)) == self.has_session
                {
                    self.refreshes.extend((owner.client == HOLDER).then_some((now, millis(lease))));
                }
            }
            _ => {}
        }
    }
}

impl Timeline {
    fn own_messages(&self) -> impl Iterator<Item = &Message> {
        self.messages.iter().filter(|it| it.from == HOLDER.into() || it.to == HOLDER.into())
    }

    /// The time at which the holder's work ends, or else the run.
    pub(super) fn work_ends(&self) -> u64 {
        self.job.checked.or(self.job.lost).or(self.case.until_ms).unwrap_or(self.granted)
    }

    /// Returns the job that ends at this time in a run in which the storage served its read at
    /// `read`. The holder's clock runs at `rate`.
    pub(super) fn job_until(&self, read: u64, end: u64, rate: f64) -> u64 {
        ((end.saturating_sub(read + self.reply_ms) as f64 * rate) as u64).max(1)
    }

    /// The time in which a client that arrives at a free lock reaches the storage.
    pub(super) fn lead_ms(&self) -> u64 {
        self.granted - self.requested + self.reply_ms
    }

    /// The server from which the holder got its grant.
    pub(super) fn granter(&self) -> Option<ServerId> {
        let replies = self.own_messages().filter(|it| it.delivered <= self.granted);
        replies
            .filter_map(|it| if let NodeId::Server(id) = it.from { Some(id) } else { None })
            .last()
    }

    /// Returns the first message of each exchange during the job, after the longest silence first.
    /// Of silences that are within a percent of each other, the earliest is the cheapest to simulate.
    pub(super) fn renewals(&self) -> Vec<Message> {
        let (mut last, mut found) = (self.granted, Vec::new());
        for message in self.own_messages().filter(|it| it.sent < self.work_ends()) {
            if message.sent > last + self.silence_ms {
                found.push((message.sent - last, *message));
            }
            last = last.max(message.delivered);
        }
        let longest = found.iter().map(|(silence, _)| *silence).max().unwrap_or_default();
        found.sort_by_key(|(silence, _)| *silence < longest - longest / 100);
        found.into_iter().map(|(_, message)| message).collect()
    }

    /// Returns the moments at which the lease is oldest: before a renewal, or at the end of the job.
    pub(super) fn oldest_leases(&self, renews: bool) -> Vec<u64> {
        let Some(renewal) = self.renewals().first().copied() else {
            let phases = if renews && self.messages.is_empty() { BLIND_PHASES } else { 1 };
            let step = (self.work_ends() - self.granted) / phases;
            return (0..phases)
                .map(|it| (self.work_ends() - step * it).saturating_sub(2))
                .collect();
        };
        vec![renewal.sent.saturating_sub(2)]
    }

    /// Returns the last moment at which a fault stops the reply to the first renewal.
    pub(super) fn renewal_reply(&self) -> Option<u64> {
        let sent = self.renewals().first()?.sent;
        let mut replies =
            self.own_messages().filter(|it| it.to == HOLDER.into() && it.sent >= sent);
        replies.next().map(|reply| reply.delivered)
    }

    /// Returns the last moments at which a fault stops the grant, and the holder's first request.
    pub(super) fn acquire(&self) -> Vec<u64> {
        let request = self.own_messages().next().map_or(self.requested, |it| it.delivered);
        let mut instants = vec![self.granted, request.min(self.granted)];
        instants.dedup();
        instants
    }

    /// Returns the messages with which this server carries the grant to the others, latest first.
    /// Of those that it sends together, only the fastest is included.
    pub(super) fn relays(&self, from: ServerId) -> Vec<Message> {
        let is_relay = |it: &&Message| it.from == from.into() && matches!(it.to, NodeId::Server(_));
        let mut relays = Vec::from_iter(self.messages.iter().filter(is_relay));
        relays.sort_by_key(|it| (it.sent, it.delivered));
        relays.dedup_by_key(|it| it.sent);
        relays.into_iter().rev().copied().collect()
    }

    /// `refreshes` has each time at which the holder's lease began again, with its length.
    fn least_lease_left(&self, refreshes: &[(u64, u64)]) -> Option<u64> {
        let end = self.work_ends();
        let lease = refreshes.iter().map(|(_, lease)| *lease).min()?;
        let times = Vec::from_iter(refreshes.iter().map(|(at, _)| *at).filter(|at| *at < end));
        let first = times.partition_point(|at| *at <= self.granted).saturating_sub(1);
        let ends = times.iter().skip(first + 1).chain([&end]);
        let age = times.iter().skip(first).zip(ends).map(|(from, to)| to - from).max()?;
        Some(lease.saturating_sub(age))
    }

    /// Returns the case of two jobs of this length, of which the second ends just before a renewal.
    fn aged(&self, job_ms: u64, exchange_ms: u64) -> Option<Case> {
        let mut sent = Vec::from_iter(self.renewals().iter().map(|it| it.sent));
        sent.sort_unstable();
        // A longer job meets a renewal by itself.
        sent.first().filter(|first| self.granted + job_ms < **first)?;
        let period = sent.get(1).map_or(sent.first()? - self.requested, |next| next - sent[0]);
        let busy = (job_ms + self.lead_ms() + exchange_ms) * 2;
        let mut renewal = sent[0] - self.requested;
        while renewal < busy + self.case.load.idle_ms {
            renewal += period.max(1);
        }
        Some(
            self.case
                .with_load(|it| (it.jobs, it.job_ms, it.idle_ms) = (2, job_ms, renewal - busy)),
        )
    }
}
