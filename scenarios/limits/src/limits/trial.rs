//! Reads the `limit-...` names with which stored measurements and reports refer to their runs.

mod environment;

use environment::Conditions;
use locklab_contract::contract::{Fencing, Trigger};
use locklab_contract::id::{ClientId, ServerId};
use locklab_contract::text::SignedDuration;
use locklab_contract::text::percent::Percent;
use locklab_scenarios::deployment::Deployment;
use locklab_scenarios::questions::{Harm, MIN_PEERS, Question};
use locklab_scenarios::scenario::{ClientSettings, Scenario, at, crash, pause};
use locklab_scenarios::story::span;
use locklab_sim::fault::{
    ClockJump, ClockRate, Crash, Cut, DiskLoss, FaultDuration, FaultSpec, Partition, SlowLinks,
    StrikeTime, Target, Targets,
};
use locklab_sim::network::Delay;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::Duration;

const PREFIX: &str = "limit-";

/// The client that holds the lock when the fault is injected. All others are waiters.
const HOLDER: ClientId = ClientId(1);

/// When the holder requests the lock. The servers have elected a leader by then.
const START: Duration = Duration::from_secs(5);

/// The setting that makes a workload roll out new versions.
const ROLLOUT_EVERY: &str = "rollout_every";

/// The longest time in a trial. Sums of such times still fit a scenario.
const MAX_TIME: Duration = Duration::from_secs(3650 * 86_400);

/// The number of waiters in a crowd.
const CROWD: usize = 8;

/// How long votes are lost in a slow election. This is as long as a round with a split vote takes.
const FAILED_ELECTION: Duration = Duration::from_secs(3);

const RIVAL_THINK: Duration = Duration::from_millis(50);
const WAITER_JOB: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);

/// A fault together with its target.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Injection {
    Nothing,
    Pause,
    HolderLoss,
    HolderCut,
    HolderDeaf,
    HeldGrant,
    OvertakenWrite,
    PausedWrite,
    LeaderSplit,
    MinoritySplit,
    ServerCut,
    LeaderRestart,
    QuorumRestart,
    MemberRestart,
    FullRestart,
    LeaderLoss,
    SlowElection,
    ServerLoss,
    UnreplicatedLoss,
    SplitBrain,
    ServerClockJump,
    ClientClockJump,
    Rollout,
}

/// The name and description of each injection. `{}` stands for its size.
const INJECTIONS: [(Injection, &str, &str); 23] = [
    (Injection::Nothing, "calm", "runs without any fault"),
    (Injection::Pause, "pause", "the holder pauses for {}"),
    (
        Injection::PausedWrite,
        "pausedwrite",
        "the holder pauses for {}, and gives up the lock just after its write",
    ),
    (Injection::HolderLoss, "holderloss", "the holder's machine fails"),
    (Injection::HolderCut, "cut", "the holder is cut off from the servers for {}"),
    (Injection::HeldGrant, "held", "the network holds back the grant for {}"),
    (Injection::HolderDeaf, "deaf", "a one-way partition drops replies to the holder for {}"),
    (
        Injection::OvertakenWrite,
        "overtaken",
        "a one-way partition of {} makes the holder give up just after its write",
    ),
    (Injection::LeaderSplit, "split", "the holder and the lead server are cut off for {}"),
    (Injection::MinoritySplit, "minority", "the holder and a minority are cut off for {}"),
    (Injection::ServerCut, "servercut", "the holder's server is cut off from the others for {}"),
    (
        Injection::SlowElection,
        "election",
        "the leader fails and the first election round fails too",
    ),
    (Injection::LeaderRestart, "restart", "a server restarts after {} of downtime"),
    (Injection::QuorumRestart, "quorum", "a server of the holder's majority restarts after {}"),
    (Injection::MemberRestart, "member", "the holder's server loses power for {}"),
    (Injection::FullRestart, "outage", "all servers restart after {} of downtime"),
    (Injection::LeaderLoss, "failover", "the lead server fails"),
    (Injection::ServerLoss, "serverloss", "a server fails"),
    (Injection::UnreplicatedLoss, "unreplicated", "the primary fails before it replicates a grant"),
    (Injection::SplitBrain, "splitbrain", "the old primary still grants locks after a failover"),
    (Injection::ServerClockJump, "serverjump", "the servers' clocks jump forward by {}"),
    (Injection::ClientClockJump, "clientjump", "the clients' clocks jump forward by {}"),
    (Injection::Rollout, "rollout", "a new version is rolled out"),
];

/// When everything happens in a trial. All values are true time, whatever the clock drift.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Timing {
    /// The length of the holder's critical section.
    job: Duration,
    /// The time from the grant to the fault; `None` for the holder's last check before its write.
    offset: Option<Duration>,
    /// If set, the fault begins this long after the holder's request instead, and delays its grant.
    request: Option<Duration>,
    /// If set, the holder runs two critical sections, each after this idle time, and the fault
    /// falls in the second. This ages a session without making the job longer.
    idle: Option<Duration>,
    /// An additional pause between the holder's check and its write.
    stall: Option<Duration>,
    /// When the waiter arrives that queues or polls throughout the fault.
    early: Option<Duration>,
    /// Whether several waiters arrive early, so that one of them polls at the right moment.
    crowd: bool,
    /// The job of each early waiter, if it does not release the lock at once.
    queued_job: Option<Duration>,
    /// When the waiter arrives that is just in time for the end of the fault.
    late: Option<Duration>,
    /// When a waiter arrives that keeps the lock until the late one arrives.
    successor: Option<Duration>,
    /// When a waiter arrives that runs the holder's job again and again.
    rival: Option<Duration>,
    /// When the run ends, even if the holder's job has not.
    until: Option<Duration>,
    /// The target of a single-server fault, if it is not the first server.
    server: Option<ServerId>,
    /// Whether idle clients complete the cluster of a lock that has no servers.
    peers: bool,
}

/// A holder, its waiters, and one fault of a given size at a given timing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Trial {
    injection: Injection,
    /// The fault's duration or distance. For a permanent fault, how long the run continues.
    size: Duration,
    timing: Timing,
    conditions: Conditions,
}

impl Trial {
    /// Returns the trial with this [name](Self::name), if it is the name of one.
    pub fn find(name: &str) -> Option<Self> {
        let mut words = name.strip_prefix(PREFIX)?.split('-').peekable();
        let kind = *words.peek()?;
        let (injection, ..) = INJECTIONS.into_iter().find(|(_, name, _)| *name == kind)?;
        let mut values = BTreeMap::new();
        while let Some(key) = words.next() {
            let number = words.next_if(|word| word.starts_with(|c: char| c.is_ascii_digit()));
            values.insert(key, number.map_or(Some(0), |number| number.parse::<u64>().ok())?);
        }
        let time = |key| values.get(key).map(|millis| Duration::from_millis(*millis).min(MAX_TIME));
        let timing = Timing {
            job: time("job")?,
            offset: time("at"),
            request: time("request"),
            idle: time("idle"),
            stall: time("stall"),
            early: time("early"),
            crowd: values.contains_key("crowd"),
            peers: values.contains_key("peers"),
            queued_job: time("queued"),
            late: time("late"),
            successor: time("next"),
            rival: time("rival"),
            until: time("until"),
            server: values
                .get("server")
                .map(|number| ServerId::at((*number).clamp(1, 99) as usize - 1)),
        };
        let drift = values.get("ppm").map(|ppm| (*ppm).min(Percent::ALL.ppm() - 1));
        let conditions = Conditions {
            lease: time("lease"),
            round_trip: values.get("rttus").map(|us| Duration::from_micros(*us).min(MAX_TIME)),
            clock_rate: drift.map(|ppm| Percent::from_ppm(ppm).to_field()),
            product_timeouts: values.contains_key("defaults"),
            fenced: values.contains_key("fenced"),
        };
        let trial = Self { injection, size: time(kind)?, timing, conditions };
        (trial.name() == name).then_some(trial)
    }

    /// Returns the name of its scenario, which encodes all its parameters.
    pub fn name(&self) -> String {
        let Timing { job, offset, request, idle, stall, early, crowd, late, successor, .. } =
            self.timing;
        let Conditions { lease, round_trip, clock_rate, product_timeouts, fenced, .. } =
            self.conditions;
        let times = [
            ("job", Some(job)),
            ("at", offset),
            ("request", request),
            ("idle", idle),
            ("stall", stall),
            ("early", early),
            ("queued", self.timing.queued_job),
            ("next", successor),
            ("late", late),
            ("rival", self.timing.rival),
            ("until", self.timing.until),
            ("lease", lease),
        ];
        let numbers = times.into_iter().map(|(key, time)| (key, time.map(|time| time.as_millis())));
        let numbers = numbers.chain([
            ("server", self.timing.server.map(|server| server.0.into())),
            ("rttus", round_trip.map(|time| time.as_micros())),
            ("ppm", clock_rate.map(|rate| Percent::from_field(rate).ppm().into())),
        ]);
        let mut name = format!("{PREFIX}{}-{}", self.entry().1, self.size.as_millis());
        for (key, number) in numbers.filter_map(|(key, number)| Some((key, number?))) {
            let _ = write!(name, "-{key}-{number}");
        }
        let flags = [
            ("-crowd", crowd),
            ("-peers", self.timing.peers),
            ("-defaults", product_timeouts),
            ("-fenced", fenced),
        ];
        name.extend(flags.into_iter().filter_map(|(flag, is_set)| is_set.then_some(flag)));
        name
    }

    /// Returns the fault's duration, or the distance of a clock jump.
    pub fn size(&self) -> Duration {
        self.size
    }

    /// Returns the row of the comparison that has its fault, if one does.
    pub fn question(&self) -> Option<Question> {
        use Injection::*;
        Some(match self.injection {
            Rollout => return None,
            Nothing => Question::NoFault,
            Pause | PausedWrite => Question::HolderPauses,
            HolderLoss => Question::HolderCrashes,
            HolderCut | HolderDeaf | HeldGrant | OvertakenWrite => Question::HolderPartitioned,
            LeaderSplit | MinoritySplit | ServerCut | SplitBrain => Question::ServersPartitioned,
            LeaderRestart | QuorumRestart | MemberRestart | FullRestart => Question::ServerRestarts,
            LeaderLoss | SlowElection | ServerLoss | UnreplicatedLoss => Question::ServerLost,
            ServerClockJump | ClientClockJump => Question::ClockJumps,
        })
    }

    /// Returns the harm that it looks for without fencing.
    pub fn harm(&self) -> Harm {
        if matches!(self.injection, Injection::OvertakenWrite | Injection::PausedWrite) {
            Harm::LostUpdate
        } else {
            Harm::TwoHolders
        }
    }

    /// Returns true if the fault heals by itself, and lasts longer than this.
    pub fn is_longer_than(&self, time: Duration) -> bool {
        self.size > time && self.entry().2.contains("{}")
    }

    /// The search of a library has no early waiter, and times every fault from the request.
    fn is_during_acquire(&self) -> bool {
        let is_of_library = self.timing.rival.is_some() && self.timing.early.is_none();
        self.timing.request.is_some() && !is_of_library
    }

    /// Describes the fault in a clause, such as "the holder pauses for 20.1 s".
    pub fn describe(&self) -> String {
        let fault = self.entry().2.replace("{}", &span(self.size));
        match self.timing.stall {
            None if self.injection == Injection::Nothing => {
                format!("a job of {} {fault}", span(self.timing.job))
            }
            Some(stall) => format!("{fault} while the holder is paused for {}", span(stall)),
            None if self.is_during_acquire() => format!("{fault} during an acquire"),
            None if let Some(offset) = self.timing.request => {
                format!("{fault}, {} after the lock is requested", span(offset))
            }
            None if self.timing.queued_job.is_some() => {
                format!("{fault} while {CROWD} clients wait")
            }
            None => fault,
        }
    }

    /// Returns it as a scenario.
    pub fn scenario(&self) -> Scenario {
        self.scenario_in(&Deployment::default())
    }

    /// Returns it as a scenario, with the network, the disks and the settings of a deployment.
    pub fn scenario_in(&self, deployment: &Deployment) -> Scenario {
        let fencing = if self.conditions.fenced { Fencing::ReadsAndWrites } else { Fencing::None };
        let scenario = Scenario::new(self.name())
            .about(format!("At the worst timing, {}.", self.describe()))
            .fencing(fencing)
            .heal_at(self.end())
            .progress_within(SECOND)
            .settle(SECOND * 2);
        let mut scenario = self.conditions.configure(scenario, deployment);
        self.slow_down_holder(&mut scenario.network);
        if self.injection == Injection::Rollout {
            scenario.lock.set_of(
                "where-possible",
                ROLLOUT_EVERY,
                humantime::format_duration(self.size).to_string(),
            );
        }
        self.add_clients(&mut scenario);
        let waiters = (1..scenario.clients).map(|index| Target::Client(ClientId::at(index)));
        let waiters: Vec<Target> = waiters.collect();
        let stall = self.timing.stall.map(|stall| (self.at_check(), pause(Target::Subject, stall)));
        // Think time applies before every job, so a pause is the only way to delay just the first
        // job.
        let rival = self.timing.rival.zip(waiters.last());
        let rival = rival.map(|(arrival, rival)| (at(Duration::ZERO), pause(*rival, arrival)));
        let faults = self.faults(&waiters).into_iter().chain(stall).chain(rival);
        let faults = faults.chain(self.drift(&waiters));
        faults.fold(scenario, |scenario, (when, kind)| scenario.fault(when, kind))
    }

    fn entry(&self) -> (Injection, &'static str, &'static str) {
        let found = INJECTIONS.into_iter().find(|(injection, ..)| *injection == self.injection);
        found.expect("every injection is listed")
    }

    /// Returns a time by which the fault and the holder's job have both ended.
    fn end(&self) -> Duration {
        let Timing { job, offset, request, idle, stall, early, late, .. } = self.timing;
        let begin = idle.map_or(START, |idle| idle * 2 + job);
        let delayed_job = request.map(|request| request + self.conditions.recovery() + job);
        let queue =
            self.timing.queued_job.map(|job| self.conditions.recovery() + job * CROWD as u32);
        let fault_end =
            delayed_job.or(offset).unwrap_or(job) + self.size + queue.unwrap_or_default();
        let busy = begin + fault_end.max(job + stall.unwrap_or_default());
        let arrivals = early.max(late).unwrap_or_default();
        self.timing.until.unwrap_or(busy.max(arrivals) + SECOND + self.conditions.delays().1 * 50)
    }

    fn add_clients(&self, scenario: &mut Scenario) {
        let Timing { job, idle, early, crowd, late, successor, .. } = self.timing;
        let drift = self.conditions.drift();
        let client = |think: Duration, hold: Duration, sections, rate: f64| ClientSettings {
            think: Some(think.mul_f64(rate).into()),
            hold: Some(hold.mul_f64(rate).into()),
            sections: Some(sections),
            ..ClientSettings::default()
        };
        let holder = client(idle.unwrap_or(START), job, self.sections(), 1.0 - drift);
        let early = early.into_iter().cycle().take(if crowd { CROWD } else { 1 });
        let tenure = successor.zip(late).map(|(start, end)| (start, end.saturating_sub(start)));
        // A holder may restore its lock with the next renewal, so waiters arrive throughout its job.
        let spread = |(start, job): (Duration, Duration)| {
            (1..CROWD as u32).map(move |nth| start + job * nth / CROWD as u32)
        };
        let early = early.map(|arrival| (arrival, self.timing.queued_job.unwrap_or(WAITER_JOB)));
        let others = late.into_iter().chain(tenure.into_iter().flat_map(spread));
        let arrivals = early.chain(others.map(|arrival| (arrival, WAITER_JOB)));
        let waiters = arrivals.map(|(arrival, job)| client(arrival, job, 1, 1.0 + drift));
        let successor = tenure.map(|(start, job)| client(start, job, 1, 1.0 + drift));
        let rival = self
            .timing
            .rival
            .map(|_| ClientSettings { sections: None, ..client(RIVAL_THINK, job, 0, 1.0 + drift) });
        let clients = [holder].into_iter().chain(waiters).chain(successor).chain(rival).enumerate();
        scenario.client = clients.map(|(index, client)| (ClientId::at(index), client)).collect();
        for index in (scenario.client.len()..MIN_PEERS).filter(|_| self.timing.peers) {
            let never = (scenario.heal_at + scenario.settle) * 2;
            scenario.client.insert(ClientId::at(index), client(never, WAITER_JOB, 1, 1.0));
        }
        scenario.clients = scenario.client.len();
        // Polling ten times a second for hours would dominate the cost of the run.
        let retry = scenario.heal_at / 2_000;
        if retry > scenario.workload.retry.longest {
            scenario.workload.retry = retry.into();
        }
    }

    fn sections(&self) -> u32 {
        1 + u32::from(self.timing.idle.is_some())
    }

    fn after(&self, event: Trigger, after: Duration) -> StrikeTime {
        StrikeTime::Event { event, nth: self.sections(), at: Target::Client(HOLDER).into(), after }
    }

    fn at_check(&self) -> StrikeTime {
        self.after(Trigger::Checked, Duration::ZERO)
    }

    /// Returns the faults. The injection itself is the first.
    fn faults(&self, waiters: &[Target]) -> Vec<(StrikeTime, FaultSpec)> {
        let holder = Target::Client(HOLDER);
        let server = Target::Server(self.timing.server.unwrap_or(ServerId::at(0)));
        let lasting = FaultDuration::For(self.size);
        let cut = |from: Target, to: Target, lasting| {
            Cut { from: from.into(), to: to.into(), one_way: false, reset: None, lasting }.into()
        };
        let split = |near, far, lasting| {
            let sides = vec![Targets(vec![near, holder]), Targets([&[far], waiters].concat())];
            Partition { sides, shape: None, lasting }.into()
        };
        let loss = |target: Target| {
            let (lasting, disk) = (FaultDuration::ForEver, DiskLoss::UnsyncedLost);
            Crash { target: target.into(), lasting, disk, flush: false }.into()
        };
        let jump = |target: Target| {
            let by = SignedDuration { back: false, by: self.size };
            ClockJump { target: target.into(), by, lasting: FaultDuration::UntilHeal }.into()
        };
        let fault = match self.injection {
            Injection::Nothing | Injection::Rollout => return Vec::new(),
            Injection::Pause | Injection::PausedWrite => pause(holder, self.size),
            Injection::HolderLoss => loss(holder),
            Injection::HolderCut => cut(holder, Target::Servers, lasting),
            Injection::HolderDeaf | Injection::OvertakenWrite => self.deafen_holder(),
            Injection::HeldGrant => self.delay_grant(),
            Injection::LeaderSplit => split(Target::Leader, Target::Followers, lasting),
            Injection::SplitBrain => {
                let split = split(Target::Leader, Target::Followers, FaultDuration::UntilHeal);
                return vec![(at(START), split)];
            }
            Injection::MinoritySplit => split(Target::Minority, Target::Majority, lasting),
            Injection::ServerCut => cut(server, Target::Servers, lasting),
            Injection::LeaderRestart => crash(Target::Leader, self.size),
            Injection::QuorumRestart => crash(server, self.size),
            Injection::MemberRestart => {
                Crash { target: server.into(), lasting, disk: DiskLoss::UnsyncedLost, flush: false }
                    .into()
            }
            Injection::FullRestart => crash(Target::Servers, self.size),
            Injection::LeaderLoss | Injection::SlowElection | Injection::UnreplicatedLoss => {
                loss(Target::Leader)
            }
            Injection::ServerLoss => loss(server),
            Injection::ServerClockJump => jump(Target::Servers),
            Injection::ClientClockJump => jump(Target::Clients),
        };
        let when = self.timing.request.map(|offset| self.after(Trigger::Acquires, offset));
        let when = when.or(self.timing.offset.map(|offset| self.after(Trigger::Granted, offset)));
        let preparation = match self.injection {
            Injection::QuorumRestart => {
                Some(cut(holder, Target::Minority, FaultDuration::UntilHeal))
            }
            Injection::UnreplicatedLoss => {
                Some(cut(Target::Leader, Target::Followers, FaultDuration::UntilHeal))
            }
            _ => None,
        };
        let preparation = preparation.map(|cut| (at(self.timing.idle.unwrap_or(START)), cut));
        let when = when.unwrap_or_else(|| self.at_check());
        let lost_votes = (self.injection == Injection::SlowElection).then(|| {
            (
                when.clone(),
                cut(Target::Servers, Target::Servers, FaultDuration::For(FAILED_ELECTION)),
            )
        });
        [(when, fault)].into_iter().chain(preparation).chain(lost_votes).collect()
    }

    /// Delays the messages to the holder for one round trip.
    fn delay_grant(&self) -> FaultSpec {
        let (from, to) = (Target::Servers.into(), Target::Client(HOLDER).into());
        let lasting = FaultDuration::For(self.conditions.delays().1 * 2);
        SlowLinks { from, to, by: Delay::Constant(self.size), lasting }.into()
    }

    /// Drops the messages to the holder from one server, or from all.
    fn deafen_holder(&self) -> FaultSpec {
        let from = self.timing.server.map_or(Target::Servers, Target::Server).into();
        let to = Target::Client(HOLDER).into();
        Cut { from, to, one_way: true, reset: None, lasting: FaultDuration::For(self.size) }.into()
    }

    fn drift(&self, waiters: &[Target]) -> Vec<(StrikeTime, FaultSpec)> {
        let Some(rate) = self.conditions.clock_rate else { return Vec::new() };
        let (exact, error) = (Percent::ALL.ppm(), Percent::from_field(rate).ppm());
        let rate = |target: Targets, ppm| {
            let percent = Percent::from_ppm(ppm).to_field();
            let fault = ClockRate { target, percent, lasting: FaultDuration::UntilHeal };
            (at(Duration::ZERO), fault.into())
        };
        vec![
            rate(Targets([&[Target::Servers], waiters].concat()), exact + error),
            rate(Target::Client(HOLDER).into(), exact.saturating_sub(error)),
        ]
    }
}
