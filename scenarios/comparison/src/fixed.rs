//! The fixed scenarios of each question, which every lock runs in addition to the catalogue.
//!
//! Baselines record them by name, so they must not change. A violation in one of them
//! counts for its row, but only a search can make a row safe.
//!
//! Client 1 is the holder: the fault is timed by its last job. Two rivals request the lock
//! throughout the run. Think times and job lengths are random, so each seed puts the fault at
//! another phase of the lock's renewals and elections. Times are in thousandths of the lease.

use locklab_contract::application::Workload;
use locklab_contract::contract::{Fencing, Span, Trigger};
use locklab_contract::id::{ClientId, ServerId};
use locklab_contract::text::SignedDuration;
use locklab_scenarios::questions::{COST, FENCED, PREFIX, Question};
use locklab_scenarios::scenario::{ClientSettings, DEFAULT_LEASE, Scenario, at, pause};
use locklab_sim::fault::{
    ClockJump, ClockRate, Crash, Cut, DiskLoss, FaultDuration, FaultSpec, Partition,
    PartitionShape, StrikeTime, Target, Targets,
};
use std::time::Duration;

const HOLDER: Target = Target::Client(ClientId(1));
const RIVALS: [Target; 2] = [Target::Client(ClientId(2)), Target::Client(ClientId(3))];

/// The only server, the primary or the coordinator. With elections, it leads in some runs.
const FIRST: Target = server(1);

const DOWNTIME: FaultDuration = FaultDuration::For(Duration::from_secs(1));
const JUMP: Duration = Duration::from_secs(3600);
const DRIFT_PERCENT: u32 = 30;

/// Returns a question's fixed scenarios, with times that suit this lease.
pub fn cases(question: Question, lease: Option<Duration>) -> Vec<FixedCase> {
    let variants = variants(question, scale(lease)).into_iter().zip(1..);
    let both = variants.flat_map(|(variant, number)| {
        [(variant.scenario.clone(), ""), (variant.fenced(scale(lease)), FENCED)].map(
            |(scenario, suffix)| {
                let name = format!("{PREFIX}{}-{number}{suffix}", question.name());
                let scenario = Scenario { name, ..scenario };
                let is_basic = number == 2 || number == 1 && scenario.fencing == Fencing::None;
                FixedCase { scenario, is_basic }
            },
        )
    });
    both.collect()
}

/// The names of all built-in scenarios that give every lock this fault.
pub fn scenario_names(question: Question) -> Vec<String> {
    let own = cases(question, None).into_iter().map(|case| case.scenario.name);
    own.chain(related_scenarios(question).iter().map(|name| (*name).to_owned())).collect()
}

fn related_scenarios(question: Question) -> &'static [&'static str] {
    match question {
        Question::HolderPauses => {
            &["gc-pause-past-lease", "gc-pause-past-lease-unfenced", "stale-reader-full-fence"]
        }
        Question::HolderPartitioned => &["cut-both-ways", "cut-one-way"],
        Question::HolderCrashes => &["holder-crash", "holder-gone"],
        Question::ServerRestarts => &["server-crash", "server-power-failure", "server-restart"],
        Question::ServerLost => &["danger-server-gone", "danger-server-gone-fenced"],
        Question::ServersPartitioned => &["partition-halves", "partition-bridge"],
        Question::ClockJumps => &["clock-jump-forward", "clock-jump-of-clients"],
        _ => &[],
    }
}

/// A fixed scenario of a question.
#[derive(Clone, Debug)]
pub struct FixedCase {
    /// The scenario. Its first fault is the one that the question is about.
    pub scenario: Scenario,
    /// Whether it is among the few that a real library runs.
    pub is_basic: bool,
}

/// Returns the unit of a scenario's times. It is at least the default lease, because elections and
/// timeouts do not shrink with the lease.
fn scale(lease: Option<Duration>) -> Duration {
    lease.unwrap_or(DEFAULT_LEASE).max(DEFAULT_LEASE)
}

/// Returns the fixed scenario with this name, with times that suit this lease.
pub fn find(name: &str, lease: Option<Duration>) -> Option<Scenario> {
    if name == COST {
        return Some(Scenario { name: name.to_owned(), ..cost(Scenario::default()) });
    }
    let mut scenarios =
        cases(Question::split(name)?.0, lease).into_iter().map(|case| case.scenario);
    scenarios.find(|scenario| scenario.name == name)
}

/// The length of the holder's job.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Job {
    /// All jobs are so short that clients rarely wait for each other.
    Short,
    /// It ends well within the lease, and the rivals wait for it.
    Medium,
    /// Like `Medium`, but it is the first job, so a server that forgets it issues its token again.
    First,
    /// It outlasts the lease.
    Long,
}

/// The moment of the fault in the holder's job.
#[derive(Clone, Copy)]
enum Moment {
    Request,
    Grant,
    Work,
    Write,
}

/// An unnamed scenario of a question.
struct Variant {
    scenario: Scenario,
}

/// Returns the variants of a question. The second is the most likely to show a violation.
fn variants(question: Question, lease: Duration) -> Vec<Variant> {
    use Job::*;
    use Moment::*;
    let one = |job, moment, fault| Variant::new(question, lease, job, moment, fault);
    let outage = FaultDuration::For(lease * 3 / 2);
    let others = [Target::Servers, RIVALS[0], RIVALS[1]];
    let isolated = |target| cut(target, &others, outage);
    let lost = |target| crash(target, FaultDuration::ForEver, DiskLoss::UnsyncedLost);
    let restart = |target| crash(target, DOWNTIME, DiskLoss::UnsyncedLost);
    let wiped = |target| crash(target, DOWNTIME, DiskLoss::Wiped);
    let each = |timings: &[(Job, Moment)], fault: FaultSpec| {
        Vec::from_iter(timings.iter().map(|&(job, moment)| one(job, moment, fault.clone())))
    };
    match question {
        Question::NoFault
        | Question::WriteDelayed
        | Question::RegionLost
        | Question::RegionPartitioned => Vec::new(),
        Question::HolderPauses => each(
            &[(Short, Grant), (Medium, Write), (Medium, Request)],
            pause(HOLDER, lease * 3 / 2),
        ),
        Question::HolderPartitioned => each(
            &[(Short, Grant), (Long, Work), (Medium, Grant), (Medium, Request)],
            isolated(HOLDER),
        ),
        Question::HolderCrashes => {
            each(&[(Short, Grant), (Medium, Write), (Short, Request)], lost(HOLDER))
        }
        Question::ServerRestarts => vec![
            one(Short, Grant, restart(FIRST)),
            one(Medium, Grant, restart(Target::Servers)),
            one(First, Grant, restart(Target::Majority)),
        ],
        Question::ServerLost => vec![
            one(Short, Grant, lost(FIRST)),
            one(Medium, Grant, lost(FIRST)),
            one(Medium, Request, lost(FIRST)),
            one(Medium, Grant, lost(FIRST)).and(unreplicated()),
        ],
        Question::ServerLosesDisk => vec![
            one(Short, Grant, wiped(FIRST)),
            one(First, Grant, wiped(FIRST)),
            one(Medium, Request, wiped(FIRST)),
            one(Medium, Grant, wiped(FIRST)).and(unreplicated()),
            // The middle one of three servers, and of five.
            one(Medium, Grant, wiped(server(2))).with_bare_majority(),
            one(Medium, Grant, wiped(server(3))).with_bare_majority(),
        ],
        Question::ServersPartitioned => {
            let majority = Targets(vec![Target::Majority, RIVALS[0], RIVALS[1]]);
            let sides = vec![Targets(vec![Target::Minority, HOLDER]), majority];
            vec![
                one(Short, Grant, isolated(FIRST)),
                one(Long, Grant, Partition { sides, shape: None, lasting: outage }.into()),
                one(Medium, Request, isolated(FIRST)),
                one(Medium, Grant, isolated(FIRST)),
            ]
        }
        Question::ClockJumps => vec![
            one(Short, Grant, jump(&[FIRST], false)),
            one(Medium, Grant, jump(&others, false)),
            one(Long, Grant, jump(&[HOLDER], true)).and(isolated(HOLDER)),
        ],
        Question::ClocksDrift => drift_variants(lease, &others, isolated(HOLDER)),
    }
}

/// The holder's clock is slow, and those of the others are fast.
fn drift_variants(lease: Duration, others: &[Target], isolation: FaultSpec) -> Vec<Variant> {
    let drifting = |job| {
        let slow = drift(&[HOLDER], 100 - DRIFT_PERCENT);
        Variant::new(Question::ClocksDrift, lease, job, Moment::Request, slow)
            .and(drift(others, 100 + DRIFT_PERCENT))
    };
    let mut cut_off = drifting(Job::Long);
    cut_off.scenario = cut_off.scenario.fault(Moment::Grant.time(Job::Long, lease), isolation);
    vec![drifting(Job::Short), cut_off, drifting(Job::Medium), drifting(Job::First)]
}

/// One client acquires and releases the lock in quick succession.
pub(crate) fn cost(base: Scenario) -> Scenario {
    let (brief, period) = (Duration::from_millis(50).into(), Duration::from_secs(5));
    base.about("No faults: one client acquires and releases the lock in quick succession.")
        .clients(1)
        .workload(Workload { think: brief, hold: brief, ..Workload::default() })
        .heal_at(period)
        .progress_within(period)
        .settle(period * 2)
}

impl Variant {
    fn new(
        question: Question,
        lease: Duration,
        job: Job,
        moment: Moment,
        fault: FaultSpec,
    ) -> Self {
        let span = |from: u32, to: u32| Span::from(lease * from / 1000..=lease * to / 1000);
        let brief = Span::from(Duration::from_millis(20)..=Duration::from_millis(60));
        // The think time and the job length of the holder, and of its rivals.
        let (holder, (think, hold), words) = match job {
            Job::Short => ((span(200, 400), brief), (span(200, 400), brief), "a short job"),
            Job::Medium => {
                ((span(300, 500), span(200, 450)), (span(100, 300), span(10, 100)), "a job")
            }
            Job::First => {
                ((span(150, 200), span(300, 500)), (span(300, 400), span(50, 200)), "the first job")
            }
            Job::Long => (
                (span(300, 500), span(1100, 1600)),
                (span(100, 300), span(10, 100)),
                "a job that outlasts the lease",
            ),
        };
        let holder = ClientSettings {
            think: Some(holder.0),
            hold: Some(holder.1),
            sections: Some(job.count()),
            ..ClientSettings::default()
        };
        // A run is only as long as it must be, because idle servers still exchange heartbeats.
        let is_long = match fault.lasting() {
            FaultDuration::For(time) => time > lease,
            FaultDuration::ForEver => job == Job::Short,
            FaultDuration::UntilHeal => job == Job::Long,
        };
        let heal_at = lease * if is_long { 25 } else { 13 } / 10;
        let bound = lease * if job == Job::Short { 15 } else { 6 } / 10;
        let (fault_words, when) = (question.clause(), moment.words());
        let scenario = Scenario::default()
            .about(format!("Client 1 needs the lock for {words}. {when}, {fault_words}."))
            .workload(Workload { think, hold, ..Workload::default() })
            .fencing(Fencing::None)
            .client(ClientId(1), holder)
            .fault(moment.time(job, lease), fault)
            .heal_at(heal_at)
            .progress_within(bound)
            .settle(bound + lease / 100);
        Self { scenario }
    }

    /// Returns its scenario with fencing, and with a shorter progress bound and settle time.
    fn fenced(&self, lease: Duration) -> Scenario {
        let scenario = self.scenario.clone().fencing(Fencing::ReadsAndWrites);
        scenario.progress_within(lease * 6 / 10).settle(lease * 61 / 100)
    }

    /// Adds a fault at the same moment as the first.
    fn and(self, fault: FaultSpec) -> Self {
        let when = self.scenario.faults[0].when.clone();
        Self { scenario: self.scenario.fault(when, fault) }
    }

    /// Lets a grant reach only a bare majority, so that it depends on the middle server's disk.
    fn with_bare_majority(self) -> Self {
        let lasting = FaultDuration::UntilHeal;
        let bridge = Partition { sides: Vec::new(), shape: Some(PartitionShape::Bridge), lasting };
        let about = format!("{} The grant has reached only a bare majority.", self.scenario.about);
        let scenario = (self.scenario.about(about))
            .fault(at(Duration::ZERO), bridge.into())
            .fault(at(Duration::ZERO), cut(HOLDER, &[Target::Minority], lasting));
        Self { scenario }
    }
}

impl Job {
    /// The holder's number of jobs. Before a second one, its session has aged.
    fn count(self) -> u32 {
        if self == Self::Short { 2 } else { 1 }
    }
}

impl Moment {
    fn time(self, job: Job, lease: Duration) -> StrikeTime {
        let (event, after) = match self {
            Self::Request => (Trigger::Acquires, Duration::from_millis(8)),
            Self::Grant => (Trigger::Granted, Duration::ZERO),
            Self::Work => (Trigger::Granted, lease * 3 / 10),
            Self::Write => (Trigger::Checked, Duration::ZERO),
        };
        StrikeTime::Event { event, nth: job.count(), at: HOLDER.into(), after }
    }

    fn words(self) -> &'static str {
        match self {
            Self::Request => "During its request",
            Self::Grant => "Just after the grant",
            Self::Work => "During its work",
            Self::Write => "Just before its write",
        }
    }
}

const fn server(number: u32) -> Target {
    Target::Server(ServerId(number))
}

fn crash(target: Target, lasting: FaultDuration, disk: DiskLoss) -> FaultSpec {
    Crash { target: target.into(), lasting, disk, flush: false }.into()
}

fn cut(from: Target, to: &[Target], lasting: FaultDuration) -> FaultSpec {
    Cut { from: from.into(), to: Targets(to.to_vec()), one_way: false, reset: None, lasting }.into()
}

/// Drops the messages in flight from the first server to the others.
fn unreplicated() -> FaultSpec {
    cut(FIRST, &[Target::Servers], DOWNTIME)
}

fn jump(targets: &[Target], back: bool) -> FaultSpec {
    let (target, by) = (Targets(targets.to_vec()), SignedDuration { back, by: JUMP });
    ClockJump { target, by, lasting: FaultDuration::UntilHeal }.into()
}

fn drift(targets: &[Target], percent: u32) -> FaultSpec {
    ClockRate { target: Targets(targets.to_vec()), percent, lasting: FaultDuration::UntilHeal }
        .into()
}
