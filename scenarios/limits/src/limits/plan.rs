//! Chooses the timings at which a fault does the most harm.

use super::cycle::Cycle;
use super::trial::{Injection, MAX_TIME, START, Timing, Trial};
use super::{Conditions, Hazard};
use locklab_contract::contract::Semantics;
use std::time::Duration;

const MILLI: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);

/// How long a fault on the servers is observed if the lock has no lease.
const WINDOW_WITHOUT_LEASE: Duration = Duration::from_secs(60);

/// The longest pause that keeps a short job open while the servers recover from a fault.
const MAX_STALL: Duration = Duration::from_secs(10);

/// A time by which a replica that is cut off from its primary has been promoted.
const PROMOTION: Duration = Duration::from_secs(90);

/// How long a client is assumed to sleep before it retries a connection attempt.
const RECONNECT_BACKOFF: Duration = Duration::from_millis(50);

/// The number of phases that are tried if a lock's renewals cannot be observed.
const BLIND_PHASES: u32 = 12;

/// The position of a fault in the holder's critical section.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Position {
    /// This long after the holder's request, and before its grant.
    Request(Duration),
    /// Just after the grant, with the whole job ahead.
    Start,
    /// When the lease is oldest, with the rest of the job ahead.
    OldestLease,
    /// Between the last check and the write of a job that ends when the lease is oldest.
    BeforeWrite,
    /// Between the last check and the write of a job of this length.
    BeforeWriteOf(Duration),
    /// Between the check and the write of a short job, while the holder pauses for this long.
    Stalled(Duration),
    /// Just after the grant, so that the release is delayed until another client has the lock.
    BeforeRelease,
    /// Like `BeforeRelease`, for a release that times out. The job takes this long, so that the
    /// release is still pending when the lease expires.
    BeforeReleaseOf(Duration),
    /// Before the release, with a queue of waiters that run their jobs after the fault. A waiter may
    /// be granted the lock on a session that it stopped renewing during the fault.
    BeforeQueue,
}

/// What is known about a lock before any fault is injected.
#[derive(Clone, Debug)]
pub(super) struct Planner {
    pub(super) conditions: Conditions,
    /// The shortest and the longest delay of a message.
    pub(super) delays: (Duration, Duration),
    /// The longest time that a node needs for a request, with its sync.
    pub(super) processing: Duration,
    pub(super) semantics: Semantics,
    pub(super) servers: usize,
    /// Whether the holder reaches the leader through the first server, which forwards its requests.
    pub(super) is_forwarded: bool,
    pub(super) cycle: Cycle,
    /// The longest job, in true time.
    pub(super) job: Duration,
    /// How long a lock stays unavailable after its lease has expired.
    pub(super) lock_delay: Duration,
    /// The longest random sleep before a client reconnects after a pause.
    pub(super) reconnect_delay: Duration,
    /// How much longer an acquire takes after an idle period, as when a pool tests its connection.
    pub(super) idle_penalty: Duration,
    /// A time after which every timeout of the lock has elapsed.
    pub(super) horizon: Duration,
}

impl Planner {
    /// Returns the faults and positions to try for a hazard, the most harmful first.
    pub(super) fn candidates(&self, hazard: Hazard) -> Vec<(Injection, Position)> {
        let mut positions = match hazard {
            Hazard::Rollout => vec![Position::Start],
            Hazard::Pause => self.pause_positions(),
            // Only a holder that is past its last check can still write with a stale token.
            _ if self.conditions.fenced => vec![Position::Stalled(self.window() * 2)],
            Hazard::Restart | Hazard::Failover => {
                let safe_pause = self.closed_forms().last().map(|limit| *limit / 2);
                let stall = safe_pause.unwrap_or(MAX_STALL).min(MAX_STALL).max(MILLI);
                vec![Position::OldestLease, Position::Start, Position::Stalled(stall)]
            }
            _ => vec![Position::OldestLease, Position::Start],
        };
        // A restart cannot use up a session, which is renewed independently.
        if hazard == Hazard::Partition || hazard == Hazard::Restart && !self.cycle.has_session {
            positions.extend(self.request_positions());
        }
        if hazard == Hazard::Partition && !self.conditions.fenced && self.cycle.lease.is_some() {
            positions.push(Position::BeforeRelease);
            let lease = self.cycle.lease.filter(|_| self.semantics.waiters_end_leases);
            let job = lease.map(|lease| self.job.min(lease * 3 / 4));
            positions.extend(job.map(Position::BeforeReleaseOf));
        }
        let injections = self.injections(hazard);
        let with = |position| injections.iter().map(move |injection| (*injection, position));
        let has_queue = hazard == Hazard::Restart && self.elects() && !self.conditions.fenced;
        let queue = has_queue.then_some((Injection::FullRestart, Position::BeforeQueue));
        let member = has_queue.then_some((Injection::MemberRestart, Position::OldestLease));
        // A retransmission comes at a time that depends on the round trip, so any delay is possible.
        let can_hold =
            hazard == Hazard::Partition && self.servers > 0 && !self.request_positions().is_empty();
        let before_reply = self.acquire_latency().saturating_sub(self.delays.1 * 3 / 2);
        let held = can_hold.then_some((Injection::HeldGrant, Position::Request(before_reply)));
        positions
            .into_iter()
            .flat_map(with)
            .chain([queue, member, held].into_iter().flatten())
            .collect()
    }

    /// Returns true if a majority of the servers elects their leader.
    fn elects(&self) -> bool {
        self.servers > 2 && self.cycle.has_leader
    }

    fn injections(&self, hazard: Hazard) -> Vec<Injection> {
        use Injection::*;
        match (hazard, self.servers, self.cycle.has_leader) {
            (Hazard::Pause, ..) => vec![Pause],
            (Hazard::ClientClockJump, ..) => vec![ClientClockJump],
            (Hazard::Rollout, ..) => vec![Rollout],
            (_, 0, _) | (Hazard::Failover, 1, _) => Vec::new(),
            (Hazard::ServerClockJump, ..) => vec![ServerClockJump],
            (Hazard::Restart, 1, _) => vec![LeaderRestart],
            (Hazard::Restart, _, true) => vec![LeaderRestart, FullRestart],
            (Hazard::Restart, _, false) => vec![QuorumRestart, FullRestart],
            (Hazard::Failover, 2, true) => {
                vec![UnreplicatedLoss, LeaderLoss, LeaderSplit, SplitBrain]
            }
            (Hazard::Failover, _, true) => vec![LeaderLoss, SlowElection, ServerLoss],
            (Hazard::Failover, _, false) => vec![ServerLoss],
            (Hazard::Partition, 1 | 2, _) => vec![HolderCut],
            (Hazard::Partition, ..) if self.is_forwarded => vec![HolderCut, LeaderSplit, ServerCut],
            (Hazard::Partition, _, true) => vec![HolderCut, LeaderSplit],
            (Hazard::Partition, _, false) => vec![HolderCut, MinoritySplit],
        }
    }

    /// A fault that delays the request or its reply can use up a lease before the job begins. A fence
    /// makes that harmless.
    fn request_positions(&self) -> Vec<Position> {
        if self.conditions.fenced || self.cycle.lease.is_none() {
            return Vec::new();
        }
        let before_reply = self.acquire_latency().saturating_sub(self.delays.1 / 2);
        vec![Position::Request(Duration::ZERO), Position::Request(before_reply)]
    }

    fn pause_positions(&self) -> Vec<Position> {
        let phases = (1..=BLIND_PHASES).rev().filter_map(|phase| Some(self.blind_step()? * phase));
        let blind = phases.map(Position::BeforeWriteOf);
        // A timeout for idle connections counts the whole job.
        let longest = self.cycle.keepalive.map(|_| Position::BeforeWriteOf(self.horizon));
        let aimed = [Position::BeforeWrite, Position::OldestLease, Position::Start];
        blind.chain(aimed).chain(longest).collect()
    }

    /// Returns the distance between the phases to try, if the lock's renewals were not observed.
    pub(super) fn blind_step(&self) -> Option<Duration> {
        let is_blind = self.semantics.renews && self.cycle.interval().is_none();
        is_blind.then(|| self.job.min(self.horizon) / BLIND_PHASES)
    }

    /// Returns how long the consequences of a fault on the servers can take.
    pub(super) fn window(&self) -> Duration {
        if self.cycle.lease.is_some() { self.horizon } else { WINDOW_WITHOUT_LEASE }
    }

    /// Returns the closed form of the pause limit, first with the lock delay and then without it.
    /// The delay helps only if a holder that resumes during it stops working.
    pub(super) fn closed_forms(&self) -> Vec<Duration> {
        let lease = self.cycle.lease.or(self.cycle.keepalive);
        let (Some(lease), Some(first)) = (lease, self.cycle.refreshes.first()) else {
            return Vec::new();
        };
        let released = self.work_begins() + self.job + self.storage_round_trip();
        let end = self.cycle.aborted.map_or(released, |aborted| aborted.min(released));
        let age = match self.cycle.interval() {
            Some(interval) if self.cycle.has_session => interval,
            interval => (end - first.applied).min(interval.unwrap_or(Duration::MAX)),
        };
        let margins = self.jitter() + self.margin() + self.reconnect_delay;
        let limit = |delay: Duration| {
            let protected = (lease + delay).div_f64(1.0 + self.conditions.drift());
            whole_millis(protected.saturating_sub(age + margins))
        };
        let mut limits = vec![limit(self.lock_delay), limit(Duration::ZERO)];
        limits.dedup();
        limits
    }

    /// Returns how much the network's varying delays and routes can shift an expiry or a renewal.
    pub(super) fn jitter(&self) -> Duration {
        let (shortest, longest) = self.delays;
        let spread = longest - shortest;
        let is_replicated = self.servers > 1 && self.cycle.has_leader;
        self.processing + if is_replicated { spread * 5 + shortest * 2 } else { spread }
    }

    /// Returns how much a pause limit is lowered for timings that the trials do not aim at.
    pub(super) fn margin(&self) -> Duration {
        // Waiters that compare timestamps in whole seconds, as in a Kubernetes Lease, miss the
        // renewals within a second.
        let renews_often =
            self.cycle.interval().is_some_and(|interval| interval < SECOND * 11 / 10);
        let may_miss_renewals = self.semantics.waiters_end_leases && renews_often;
        self.setup_margin() + if may_miss_renewals { SECOND } else { Duration::ZERO }
    }

    /// Returns the margin for a client that connects or reads before it sends a refresh. Its lease
    /// can count from the first of these messages, and a pause between them makes it start again.
    fn setup_margin(&self) -> Duration {
        let (shortest, longest) = self.delays;
        let latency = self.cycle.refreshes.last().map(|refresh| refresh.applied - refresh.sent);
        let setup = latency.unwrap_or_default().saturating_sub(longest).max(self.idle_penalty);
        // In a cluster, this time is spent on replication, which `jitter` covers.
        let has_setup = self.servers <= 2 && !self.cycle.has_session && setup >= shortest + longest;
        if has_setup { setup * 2 + RECONNECT_BACKOFF } else { Duration::ZERO }
    }

    fn storage_round_trip(&self) -> Duration {
        self.delays.1 * 2 + self.processing
    }

    fn work_begins(&self) -> Duration {
        self.cycle.granted + self.storage_round_trip()
    }

    /// Returns the longest job that a lone holder finishes, if it gives up longer ones.
    pub(super) fn longest_job(&self) -> Option<Duration> {
        let work = self.cycle.aborted?.saturating_sub(self.work_begins());
        let work = work.saturating_sub(self.job_margin());
        Some(whole_millis(work.mul_f64(1.0 - self.conditions.drift())))
    }

    pub(super) fn job_margin(&self) -> Duration {
        self.storage_round_trip() + self.jitter()
    }

    fn acquire_latency(&self) -> Duration {
        self.cycle.granted.saturating_sub(START)
    }

    /// Returns the last moment before the holder renews its lease or gives it up.
    fn oldest_lease(&self) -> Option<Duration> {
        let renewal = self.cycle.widest_gap().map(|(_, next)| next.sent);
        Some(renewal.or(self.cycle.aborted)?.saturating_sub(MILLI * 3))
    }

    /// Returns a trial without waiters, in which the fault follows the grant at once.
    pub(super) fn alone(&self, injection: Injection, size: Duration, job: Duration) -> Trial {
        let timing = Timing { job, offset: Some(Duration::ZERO), ..Timing::default() };
        self.rounded(injection, size, timing)
    }

    /// Returns the trial of a fault of this size at this position.
    pub(super) fn trial(&self, injection: Injection, size: Duration, position: Position) -> Trial {
        // A new leader restarts the timeouts, so they run only once the servers have recovered.
        let has_election = self.servers > 1 && self.cycle.has_leader && injection.is_restart();
        let recovery = if has_election { self.conditions.recovery() } else { Duration::ZERO };
        let mut timing = self.place(position, size + recovery + self.window());
        if timing.request.is_some() {
            return self.rounded(injection, size, timing);
        }
        let mut granted = self.cycle.granted;
        let into_job = timing.offset.unwrap_or(self.storage_round_trip() + timing.job);
        if let Some((idle, second_grant)) = self.age_session(position, timing.job, into_job) {
            (timing.idle, granted) = (Some(idle), second_grant);
        }
        if injection == Injection::SplitBrain {
            let round_trips = (self.acquire_latency() + self.storage_round_trip()) * 3;
            (timing.idle, granted) = (Some(PROMOTION), PROMOTION * 2 + timing.job + round_trips);
        }
        let fault = granted + into_job;
        // A waiter that times the lease itself starts counting when it first sees the last renewal.
        let renewals = self.cycle.refreshes.iter().map(|refresh| refresh.applied);
        let last_renewal = renewals.filter(|applied| *applied < fault).max();
        timing.crowd = self.semantics.waiters_end_leases && self.semantics.renews;
        timing.early = Some(last_renewal.filter(|_| timing.crowd).unwrap_or(granted) + MILLI);
        let late = match injection {
            Injection::Nothing => (fault + timing.job).saturating_sub(self.waiter_lead()),
            Injection::Pause | Injection::PausedWrite => {
                (fault + size).saturating_sub(self.waiter_lead())
            }
            _ if injection.is_restart() => fault + size,
            _ => fault,
        };
        // A second waiter would get a new token even if the first got the holder's again.
        timing.late = (!self.conditions.fenced).then_some(late.max(granted) + MILLI);
        if position == Position::BeforeQueue {
            (timing.early, timing.crowd) = (Some(START + self.acquire_latency()), true);
        }
        if matches!(position, Position::BeforeRelease | Position::BeforeReleaseOf(_)) {
            let arrival = (fault + size).saturating_sub(self.acquire_latency() * 2).max(granted);
            (timing.successor, timing.late) = (Some(arrival), Some(arrival + self.successor_job()));
            timing.early = Some(granted + MILLI);
            timing.crowd = position != Position::BeforeRelease;
        }
        self.rounded(injection, size, timing)
    }

    /// Returns how long the next holder waits for a delayed release to arrive. With the right timing,
    /// that release could also hit a shorter job.
    fn successor_job(&self) -> Duration {
        let half_lease = self.cycle.lease.unwrap_or_default() / 2;
        if self.semantics.renews { half_lease } else { half_lease.min(self.job) }
    }

    /// Adds waiters to a trial whose fault delays the holder's grant until `wait` after its request.
    pub(super) fn after_delayed_grant(&self, trial: &Trial, wait: Duration) -> Trial {
        let granted = START + wait + MILLI;
        let write = granted + self.storage_round_trip() + trial.timing.job;
        let late = write.saturating_sub(self.waiter_lead()).max(granted);
        // A waiter that times the lease itself must be there when the servers make the grant.
        let rival = self.semantics.waiters_end_leases.then_some(whole_millis(self.cycle.granted));
        let timing = Timing { early: Some(granted), late: Some(late), rival, ..trial.timing };
        self.rounded(trial.injection, trial.size, timing)
    }

    /// Places the fault in a job that continues for at most `exposure` after it.
    fn place(&self, position: Position, exposure: Duration) -> Timing {
        let oldest = self.oldest_lease();
        let job_until_oldest = oldest.map(|oldest| oldest.saturating_sub(self.work_begins()));
        let during = |offset: Duration| Timing {
            job: self.job.min(offset + exposure),
            offset: Some(offset),
            ..Timing::default()
        };
        let before_write = |job: Duration| Timing { job: job.min(self.job), ..Timing::default() };
        match position {
            Position::Request(offset) => {
                Timing { request: Some(offset), ..before_write(self.window()) }
            }
            Position::OldestLease if job_until_oldest.is_some_and(|job| job < self.job) => {
                during(oldest.unwrap_or_default().saturating_sub(self.cycle.granted))
            }
            Position::Start | Position::OldestLease => during(Duration::ZERO),
            Position::BeforeRelease => {
                Timing { job: self.job.min(self.successor_job()), ..during(Duration::ZERO) }
            }
            Position::BeforeReleaseOf(job) => Timing { job, ..during(Duration::ZERO) },
            Position::BeforeWrite => before_write(job_until_oldest.unwrap_or(self.horizon)),
            Position::BeforeWriteOf(job) => before_write(job),
            Position::BeforeQueue => Timing {
                queued_job: Some(self.job.min(self.window() / 2)),
                ..before_write(self.acquire_latency() * 3 + SECOND)
            },
            Position::Stalled(stall) => Timing { stall: Some(stall), ..before_write(MILLI * 10) },
        }
    }

    /// A session ages even while its client is idle, so a short job can begin late in a renewal
    /// cycle. Returns the idle time that puts a fault `into_job` after the second grant just before
    /// a renewal, and the latest time of that grant.
    fn age_session(
        &self,
        position: Position,
        job: Duration,
        into_job: Duration,
    ) -> Option<(Duration, Duration)> {
        let is_short = match position {
            Position::BeforeWrite => job == self.job,
            Position::OldestLease => job == self.job && job < self.horizon,
            _ => false,
        };
        if !is_short || !self.cycle.has_session {
            return None;
        }
        let (_, next) = self.cycle.widest_gap()?;
        let period = self.cycle.period()?;
        // The first acquisition also opens the session, so it takes longer than a release and a
        // second acquisition together.
        let between = job + self.storage_round_trip() * 2 + self.acquire_latency() + self.jitter();
        let mut renewal = next.sent.saturating_sub(self.cycle.granted);
        while renewal < between + into_job + START {
            renewal += period.max(MILLI);
        }
        let idle = renewal - between - into_job;
        Some((idle, idle * 2 + self.acquire_latency() + between))
    }

    /// Returns how long a new waiter needs to acquire a free lock and read the data.
    fn waiter_lead(&self) -> Duration {
        let (shortest, longest) = self.delays;
        let slowdown = longest.as_nanos().checked_div(shortest.as_nanos()).unwrap_or(1);
        self.acquire_latency() / u32::try_from(slowdown).unwrap_or(1) + shortest * 2 + MILLI * 15
    }

    /// Rounds all times to what a trial's name can encode.
    fn rounded(&self, injection: Injection, size: Duration, timing: Timing) -> Trial {
        let Timing { job, offset, request, idle, stall, early, late, successor, .. } = timing;
        let [offset, request, idle, stall, early, late, successor] =
            [offset, request, idle, stall, early, late, successor]
                .map(|time| time.map(whole_millis));
        let (job, crowd) = (whole_millis(job), timing.crowd);
        let queued_job = timing.queued_job.map(whole_millis);
        let timing = Timing {
            job,
            offset,
            request,
            idle,
            stall,
            early,
            crowd,
            queued_job,
            late,
            successor,
            peers: self.servers == 0,
            ..timing
        };
        let conditions = Conditions { job: None, ..self.conditions.clone() };
        Trial { injection, size: whole_millis(size), timing, conditions }
    }

    /// Returns the sizes at which to look for any violation: a brief fault and one that outlasts
    /// every timeout. A permanent fault has only the time for which it is observed.
    ///
    /// A longer fault is not always worse. A client may give up instead of accepting a late grant,
    /// and a job may end during an outage. In those cases, sizes in between are tried too.
    pub(super) fn sizes(&self, injection: Injection, position: Position) -> Vec<Duration> {
        use Injection::*;
        let lease = self.cycle.lease.unwrap_or(self.window());
        let between = [1, 2, 3, 4].map(|quarters| lease * quarters / 4);
        if let Position::BeforeReleaseOf(job) = position {
            let sizes = [3, 4, 5].map(|eighths| job + lease * eighths / 8);
            return sizes.into_iter().filter(|size| *size > lease).collect();
        }
        match injection {
            _ if position == Position::BeforeRelease => vec![self.window() + lease / 2],
            _ if position == Position::BeforeQueue => vec![self.window()],
            // The lease ends just before the job does, or before it begins. The first size is
            // the least, in case the client waits for a reply only a little longer than that.
            HeldGrant => {
                let overrun = (self.job / 10).min(self.delays.1 * 8 + lease / 200);
                let ends_early = |by| (lease + by).saturating_sub(self.job).max(SECOND);
                vec![ends_early(overrun), ends_early(self.job / 10), self.window()]
            }
            MemberRestart => vec![self.window()],
            _ if matches!(position, Position::Request(_)) => {
                [SECOND, self.window()].into_iter().chain(between).collect()
            }
            LeaderRestart | QuorumRestart | FullRestart => {
                let may_end_early = !self.conditions.fenced && self.job < self.window() * 3;
                let between = between.into_iter().filter(|size| may_end_early && *size < self.job);
                // After a long outage, a client can sleep through the restart.
                let is_aimed = (injection, position) == (FullRestart, Position::OldestLease);
                let long = is_aimed.then(|| self.window() * 3);
                [MILLI, SECOND, self.window()].into_iter().chain(long).chain(between).collect()
            }
            LeaderLoss | SlowElection | ServerLoss | UnreplicatedLoss | SplitBrain => {
                vec![self.window()]
            }
            Rollout => vec![SECOND * 20],
            HolderCut if !self.conditions.fenced => {
                vec![SECOND, self.horizon.min(self.job + self.window())]
            }
            LeaderSplit | MinoritySplit | ServerCut | HolderCut | HolderDeaf | OvertakenWrite => {
                vec![self.window()]
            }
            Nothing | Pause | PausedWrite | HolderLoss | ServerClockJump | ClientClockJump => {
                vec![self.horizon]
            }
        }
    }
}

pub(super) fn whole_millis(time: Duration) -> Duration {
    let time = time.min(MAX_TIME);
    Duration::new(time.as_secs(), time.subsec_millis() * 1_000_000)
}
