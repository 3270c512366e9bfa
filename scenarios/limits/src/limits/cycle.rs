//! The renewal cycle of a working holder's lease, as observed in a fault-free run.

use super::trial::HOLDER;
use locklab_contract::contract::{Event, LeaseEvent, LockEvent, SessionEvent};
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use std::ops::ControlFlow;
use std::time::Duration;

/// The start of a lease, or a renewal.
#[derive(Clone, Copy, Debug)]
pub(super) struct Refresh {
    /// When the holder first sent the request.
    pub(super) sent: Duration,
    /// When the first server applied it.
    pub(super) applied: Duration,
}

/// Finds the message that began a refresh, among its retries and the holder's other requests.
#[derive(Default)]
struct Sends {
    latest: Duration,
    /// The longest silence since the last refresh, and the time of the message that ended it.
    after_silence: Option<(Duration, Duration)>,
}

impl Sends {
    fn record(&mut self, now: Duration) {
        self.after_silence = self.after_silence.max(Some((now - self.latest, now)));
        self.latest = now;
    }

    /// Returns `None` if nothing was sent since the last refresh, as when several servers report
    /// the same request.
    fn refresh(&mut self, applied: Duration) -> Option<Refresh> {
        self.after_silence.take().map(|(_, sent)| Refresh { sent, applied })
    }
}

/// What happens to a lone holder. Times are measured from the start of the run.
#[derive(Clone, Debug, Default)]
pub(super) struct Cycle {
    /// When the holder was granted the lock.
    pub(super) granted: Duration,
    /// The shortest lease that a server reported.
    pub(super) lease: Option<Duration>,
    /// The keep-alive timeout of the holder's connection, if the lock has one instead of a lease.
    /// Every message from the holder refreshes it.
    pub(super) keepalive: Option<Duration>,
    /// Whether the lease or connection exists before the grant, and ages while its client is idle.
    pub(super) has_session: bool,
    pub(super) refreshes: Vec<Refresh>,
    /// When the holder gave up its job because the lease was about to expire.
    pub(super) aborted: Option<Duration>,
    pub(super) has_leader: bool,
}

impl Cycle {
    /// Traces a run with a lone holder. Returns `None` if it is never granted the lock.
    ///
    /// The whole job is traced. On a slow network, the first refreshes are retries in quick
    /// succession, which say nothing about the renewal interval.
    pub(super) fn observe(
        lock: &dyn AnyLock,
        scenario: &Scenario,
        keepalive: Option<Duration>,
        seed: u64,
    ) -> Option<Self> {
        let has_session = lock.semantics().lease_precedes_grant || keepalive.is_some();
        let has_leader = lock.servers() == 1;
        let mut cycle = Self { keepalive, has_session, has_leader, ..Self::default() };
        let (mut granted, mut sends) = (None, Sends::default());
        // The number of refreshes before the servers' grant.
        let mut earlier = None;
        let mut listen = |entry: TraceEntry| {
            let now = entry.at.since(Time::ZERO);
            match entry.what {
                TraceEvent::Sent {
                    from: NodeId::Client(HOLDER), to: NodeId::Server(_), ..
                } => {
                    // A follower may confirm the grant before it reports that refresh to the leader.
                    if let Some(granted) = granted {
                        cycle.begin_with_acquire(earlier.take(), granted);
                    }
                    sends.record(now);
                }
                TraceEvent::Delivered {
                    from: NodeId::Client(HOLDER),
                    to: NodeId::Server(_),
                    ..
                } if keepalive.is_some() && (granted.is_some() || cycle.refreshes.is_empty()) => {
                    cycle.refreshes.extend(sends.refresh(now));
                }
                TraceEvent::Lead { leaders } => cycle.has_leader |= !leaders.is_empty(),
                TraceEvent::Seen(seen) => match seen.event {
                    Event::Session(SessionEvent::Attached { .. }) if granted.is_none() => {
                        earlier = Some(cycle.refreshes.len());
                    }
                    Event::Lock(LockEvent::Granted { .. }) => granted = granted.or(Some(now)),
                    Event::Lock(LockEvent::Lost { .. }) => cycle.aborted = Some(now),
                    event => cycle.record(&event, &mut sends, now),
                },
                _ => {}
            }
            ControlFlow::Continue(())
        };
        lock.run(scenario, seed, Recording::Streamed(&mut listen));
        Some(Self { granted: granted?, ..cycle })
    }

    /// Discards the `earlier` refreshes if the acquire itself ended with a refresh. The age of the
    /// session before the acquire then does not matter.
    fn begin_with_acquire(&mut self, earlier: Option<usize>, granted: Duration) {
        if let Some(earlier) = earlier.filter(|earlier| *earlier < self.refreshes.len()) {
            self.refreshes.drain(..earlier);
            self.refreshes[0].applied = self.refreshes[0].applied.min(granted);
            self.has_session = false;
        }
    }

    fn record(&mut self, event: &Event, sends: &mut Sends, now: Duration) {
        let lease = match *event {
            Event::Session(SessionEvent::Renewed { lease, .. }) => lease,
            Event::Lease(
                LeaseEvent::Granted { lease: Some(lease), .. }
                | LeaseEvent::Renewed { lease: Some(lease), .. },
            ) if !self.has_session => lease,
            _ => return,
        };
        self.lease = Some(self.lease.map_or(lease, |known| known.min(lease)));
        self.refreshes.extend(sends.refresh(now));
    }

    /// Returns true if the refreshes continued throughout a job of this length, so that their
    /// interval bounds the age of the lease.
    pub(super) fn covers(&self, job: Duration) -> bool {
        let end = self.aborted.unwrap_or(self.granted + job);
        let last = self.refreshes.last().zip(self.interval());
        last.is_some_and(|(last, interval)| end <= last.applied + interval * 2)
    }

    /// Returns the time from one regular renewal to the next, ignoring retries.
    pub(super) fn period(&self) -> Option<Duration> {
        let widest = self.interval()?;
        let regular = self.gaps().filter(|(from, to)| to.applied - from.applied > widest / 2);
        Some(match regular.map(|(_, to)| to.sent).collect::<Vec<_>>()[..] {
            [.., before, last] => last - before,
            _ => widest,
        })
    }

    /// Returns the two consecutive refreshes that are furthest apart, if the lease is renewed. Of
    /// those that are within a percent of each other, the earliest is the cheapest to simulate.
    pub(super) fn widest_gap(&self) -> Option<(Refresh, Refresh)> {
        let widest = self.interval()?;
        self.gaps().find(|(from, to)| to.applied - from.applied >= widest - widest / 100)
    }

    /// Returns the longest time between two refreshes.
    pub(super) fn interval(&self) -> Option<Duration> {
        self.gaps().map(|(from, to)| to.applied - from.applied).max()
    }

    fn gaps(&self) -> impl Iterator<Item = (Refresh, Refresh)> {
        self.refreshes.windows(2).map(|pair| (pair[0], pair[1]))
    }
}
