//! The faults that an envelope varies, and the scenario for each magnitude.

use locklab_contract::application::{Arrivals, Workload};
use locklab_contract::contract::Trigger;
use locklab_contract::id::ClientId;
use locklab_contract::text::SignedDuration;
use locklab_scenarios::scenario::{Scenario, at, pause};
use locklab_sim::fault::{
    ClockJump, ClockRate, Cut, FaultDuration, FaultSpec, Loss, SlowLinks, StrikeTime, Target,
    Targets,
};
use locklab_sim::network::{Delay, RoundTrips, Topology};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The prefix of the names of these scenarios.
pub(crate) const NAME: &str = "envelope-";

/// A kind of fault with a variable magnitude.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ScalableFault {
    /// The holder is paused between its check and its write.
    Pause,
    /// The clocks of servers are fast, and those of clients slow, each by the magnitude.
    ClockRate,
    /// The clocks of client 1 are fast, and those of the others slow, each by the magnitude.
    ClientClockRate,
    /// Like `ClientClockRate`, but a holder with a slow clock is also partitioned from the servers,
    /// so that only its own clock tells it when its lease expires.
    CutOffClockRate,
    /// The wall clocks of all servers are set forward, right after a grant.
    ClockJump,
    /// The wall clocks of all clients are set forward, right after a grant.
    ClientClockJump,
    /// Every message is delayed by up to the magnitude.
    Delay,
    /// A percentage of messages is lost.
    Loss,
    /// The holder is cut off from the servers, and not from the storage.
    Partition,
    /// Clients request locks at a given rate, from servers with a service time.
    Load,
    /// The round-trip time between clients and servers is constant.
    Distance,
}

/// The unit of a magnitude.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum AmountUnit {
    /// Milliseconds.
    Millis,
    /// Percent.
    Percent,
    /// Locks per second.
    PerSecond,
}

/// When faults are healed, unless one lasts longer.
const HEAL_AT: Duration = Duration::from_secs(60);

/// The largest duration that is ever tried, in milliseconds.
const LONGEST: u64 = 600_000;

impl ScalableFault {
    /// All scalable faults.
    pub const ALL: [Self; 11] = [
        Self::Pause,
        Self::ClockRate,
        Self::ClientClockRate,
        Self::CutOffClockRate,
        Self::ClockJump,
        Self::ClientClockJump,
        Self::Delay,
        Self::Loss,
        Self::Partition,
        Self::Load,
        Self::Distance,
    ];

    /// Returns its name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Pause => "pause",
            Self::ClockRate => "clock-rate",
            Self::ClientClockRate => "client-clock-rate",
            Self::CutOffClockRate => "cut-off-clock-rate",
            Self::ClockJump => "clock-jump",
            Self::ClientClockJump => "client-clock-jump",
            Self::Delay => "delay",
            Self::Loss => "loss",
            Self::Partition => "partition",
            Self::Load => "load",
            Self::Distance => "distance",
        }
    }

    /// A description, without the magnitude.
    pub fn about(self) -> &'static str {
        match self {
            Self::Pause => "the holder pauses between its check and its write for",
            Self::ClockRate => "server clocks run fast and client clocks run slow by",
            Self::ClientClockRate => "one client's clock runs fast and the others run slow by",
            Self::CutOffClockRate => {
                "the holder is partitioned; its clock runs slow and a waiter's runs fast by"
            }
            Self::ClientClockJump => "just after a grant, all client wall clocks jump forward by",
            Self::ClockJump => "just after a grant, all server wall clocks jump forward by",
            Self::Delay => "every message is delayed by up to",
            Self::Loss => "the message loss rate is",
            Self::Load => {
                "servers take 5 ms per message, and ten clients request any of 100 locks at a \
                 rate of"
            }
            Self::Distance => "the round-trip time between clients and servers is",
            Self::Partition => {
                "just after a grant, the holder is partitioned from the servers (but not the \
                 storage) for"
            }
        }
    }

    /// Returns the unit of its magnitude.
    pub fn unit(self) -> AmountUnit {
        match self {
            Self::ClockRate | Self::ClientClockRate | Self::CutOffClockRate | Self::Loss => {
                AmountUnit::Percent
            }
            Self::Pause
            | Self::ClockJump
            | Self::ClientClockJump
            | Self::Delay
            | Self::Partition
            | Self::Distance => AmountUnit::Millis,
            Self::Load => AmountUnit::PerSecond,
        }
    }

    /// Returns the largest magnitude that is tried; for durations, four default leases.
    pub fn most(self) -> u64 {
        match self {
            Self::ClockRate | Self::ClientClockRate | Self::CutOffClockRate => 80,
            Self::Loss => 96,
            Self::Load => 160,
            Self::Distance => 4_000,
            Self::Pause
            | Self::ClockJump
            | Self::ClientClockJump
            | Self::Delay
            | Self::Partition => 40_000,
        }
    }

    /// Like [`most`](Self::most), but at least four times this lease.
    pub fn most_with(self, lease: Option<Duration>) -> u64 {
        let leases = lease.map_or(0, |lease| lease.as_millis().saturating_mul(4));
        match self.unit() {
            AmountUnit::Percent | AmountUnit::PerSecond => self.most(),
            AmountUnit::Millis if self == Self::Distance => self.most(),
            AmountUnit::Millis => {
                u64::try_from(leases).unwrap_or(LONGEST).clamp(self.most(), LONGEST)
            }
        }
    }

    /// Returns true if an envelope may have this magnitude, with some lease.
    pub fn has(self, amount: u64) -> bool {
        amount <= self.most_with(Some(Duration::MAX))
    }

    /// Returns the precision of a threshold.
    pub fn step(self) -> u64 {
        match self.unit() {
            AmountUnit::Percent | AmountUnit::PerSecond => 1,
            AmountUnit::Millis if self == Self::Distance => 10,
            AmountUnit::Millis => 50,
        }
    }

    /// Formats a magnitude.
    pub fn amount(self, amount: u64) -> String {
        match self.unit() {
            AmountUnit::Percent => format!("{amount} %"),
            AmountUnit::PerSecond => format!("{amount}/s"),
            AmountUnit::Millis if self == Self::Distance => format!("{amount} ms"),
            AmountUnit::Millis => format!("{}.{:02} s", amount / 1000, amount % 1000 / 10),
        }
    }

    /// Returns the scenario for a magnitude. Its name is enough to [find](Self::find) it again.
    pub fn scenario(self, amount: u64) -> Scenario {
        let about = format!("Fault tolerance: {} {}.", self.about(), self.amount(amount));
        let scenario = Scenario::new(format!("{NAME}{}-{amount}", self.name()))
            .about(about)
            .workload(self.workload())
            .heal_at(self.heal_at(amount))
            .settle(self.patience() + Duration::from_secs(30))
            .progress_within(self.patience());
        let scenario = match self {
            Self::Load => loaded(scenario, amount),
            Self::Distance => distant(scenario, Duration::from_millis(amount)),
            _ => scenario,
        };
        if amount == 0 && self != Self::CutOffClockRate {
            return scenario;
        }
        let faults = self.faults(amount).into_iter();
        faults.fold(scenario, |scenario, (when, kind)| scenario.fault(when, kind))
    }

    /// Returns the progress bound. With long critical sections, a polling client can be unlucky for
    /// minutes without being stuck.
    fn patience(self) -> Duration {
        Duration::from_secs(match self {
            Self::Load => 5,
            Self::Delay | Self::Loss | Self::Distance => 60,
            Self::Pause
            | Self::ClockRate
            | Self::ClientClockRate
            | Self::CutOffClockRate
            | Self::ClockJump
            | Self::ClientClockJump
            | Self::Partition => 180,
        })
    }

    /// Returns true if its critical sections are longer than a lease, as for clock faults and partitions.
    pub fn outlasts_leases(self) -> bool {
        match self {
            Self::ClockRate
            | Self::ClientClockRate
            | Self::CutOffClockRate
            | Self::ClockJump
            | Self::ClientClockJump
            | Self::Partition => true,
            Self::Pause | Self::Delay | Self::Loss | Self::Load | Self::Distance => false,
        }
    }

    fn heal_at(self, amount: u64) -> Duration {
        match self.unit() {
            AmountUnit::Millis => HEAL_AT.max(Duration::from_millis(amount) + HEAL_AT / 3),
            AmountUnit::Percent => HEAL_AT,
            AmountUnit::PerSecond => HEAL_AT / 12,
        }
    }

    /// The scenario with this name, if it is one of these.
    pub fn find(name: &str) -> Option<Scenario> {
        let (kind, amount) = name.strip_prefix(NAME)?.rsplit_once('-')?;
        let over = Self::ALL.into_iter().find(|over| over.name() == kind)?;
        let amount: u64 = amount.parse().ok().filter(|amount| over.has(*amount))?;
        let scenario = over.scenario(amount);
        (scenario.name == name).then_some(scenario)
    }

    /// Returns the workload. Critical sections end before their lease under a pause, and outlast it
    /// under clock faults and partitions.
    fn workload(self) -> Workload {
        let millis = |least, most| Duration::from_millis(least)..=Duration::from_millis(most);
        if self.outlasts_leases() {
            // A client waits after its release, so that others find the lock free.
            let (hold, think) = (millis(4_000, 14_000).into(), millis(2_000, 5_000).into());
            return Workload { hold, think, ..Workload::default() };
        }
        match self {
            Self::Pause => Workload { hold: millis(100, 8_000).into(), ..Workload::default() },
            _ => Workload::default(),
        }
    }

    fn faults(self, amount: u64) -> Vec<(StrikeTime, FaultSpec)> {
        let lasts = Duration::from_millis(amount);
        let percent = u32::try_from(amount).unwrap_or(u32::MAX);
        let until_heal = FaultDuration::UntilHeal;
        // At the second event a client is waiting, and the longest fault still ends before the heal.
        let second = |event| StrikeTime::Event {
            event,
            nth: 2,
            at: Targets::default(),
            after: Duration::ZERO,
        };
        let begin = Duration::from_secs(2);
        match self {
            Self::Load | Self::Distance => Vec::new(),
            Self::CutOffClockRate => slow_holder_cut_off(amount),
            Self::Pause => vec![(second(Trigger::Checked), pause(Target::Subject, lasts))],
            Self::ClockRate | Self::ClientClockRate => {
                let rate = |targets: Targets, percent| {
                    let fault = ClockRate { target: targets, percent, lasting: until_heal };
                    (at(Duration::ZERO), FaultSpec::ClockRate(fault))
                };
                let (fast, slow) = match self {
                    Self::ClientClockRate => {
                        let client = |index| Target::Client(ClientId::at(index));
                        let others = (1..Scenario::default().clients).map(client);
                        (client(0).into(), Targets(others.collect()))
                    }
                    _ => (Target::Servers.into(), Target::Clients.into()),
                };
                vec![rate(fast, 100 + percent), rate(slow, 100 - percent)]
            }
            Self::ClockJump | Self::ClientClockJump => {
                let by = SignedDuration { back: false, by: lasts };
                let of_clients = self == Self::ClientClockJump;
                let target = if of_clients { Target::Clients } else { Target::Servers };
                let jump = ClockJump { target: target.into(), by, lasting: until_heal };
                vec![(second(Trigger::Granted), FaultSpec::ClockJump(jump))]
            }
            Self::Delay => {
                let by = Delay::Uniform(Duration::ZERO, lasts);
                let (from, to) = (Targets::default(), Targets::default());
                let slow = SlowLinks { from, to, by, lasting: until_heal };
                vec![(at(begin), FaultSpec::Delay(slow))]
            }
            Self::Loss => {
                let (from, to) = (Targets::default(), Targets::default());
                let loss = Loss { from, to, percent, lasting: until_heal };
                vec![(at(begin), FaultSpec::Loss(loss))]
            }
            Self::Partition => {
                let (from, to) = (Target::Subject.into(), Target::Servers.into());
                let cut = Cut {
                    from,
                    to,
                    one_way: false,
                    lasting: FaultDuration::For(lasts),
                    reset: None,
                };
                vec![(second(Trigger::Granted), FaultSpec::Cut(cut))]
            }
        }
    }
}

/// Returns clock drift on the clients, and a partition of the first holder with a slow clock.
fn slow_holder_cut_off(percent: u64) -> Vec<(StrikeTime, FaultSpec)> {
    let slow = Targets([2, 3].map(|number| Target::Client(ClientId(number))).into());
    let when =
        StrikeTime::Event { event: Trigger::Granted, nth: 1, at: slow, after: Duration::ZERO };
    let (from, to) = (Target::Subject.into(), Target::Servers.into());
    let cut = Cut { from, to, one_way: false, lasting: FaultDuration::UntilHeal, reset: None };
    let rates = ScalableFault::ClientClockRate.faults(percent).into_iter().filter(|_| percent > 0);
    rates.chain([(when, FaultSpec::Cut(cut))]).collect()
}

/// Adds an open workload with this rate, at least one per second, and a service time.
fn loaded(scenario: Scenario, per_second: u64) -> Scenario {
    let arrivals = Arrivals::Poisson(Duration::from_micros(10_000_000 / per_second.max(1)));
    let hold = Duration::ZERO.into();
    let mut scenario = scenario
        .clients(10)
        .workload(Workload { locks: 100, arrivals, hold, ..Workload::default() })
        .service_time(Delay::Constant(Duration::from_millis(5)));
    scenario.network.delay = Delay::Constant(Duration::from_micros(500));
    scenario
}

/// Places the servers this far from the clients and the storage.
fn distant(mut scenario: Scenario, round_trip: Duration) -> Scenario {
    let [here, there] = ["here", "there"].map(str::to_owned);
    let near = Duration::from_millis(1);
    let from_here = BTreeMap::from([(here.clone(), near), (there.clone(), round_trip.max(near))]);
    let from_there = BTreeMap::from([(there.clone(), near)]);
    let round_trips =
        RoundTrips::Own([(here.clone(), from_here), (there.clone(), from_there)].into());
    let (servers, clients) = (vec![there], vec![here.clone()]);
    scenario.network.topology = Some(Topology { round_trips, servers, clients, storage: here });
    scenario
}

impl fmt::Display for ScalableFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_scenarios::scenario::KnownLocks;

    #[test]
    fn every_scenario_is_valid_and_found_by_name() {
        for over in ScalableFault::ALL {
            let longest = over.most_with(Some(Duration::MAX));
            for amount in [0, 1, over.most() / 2, over.most(), longest] {
                let scenario = over.scenario(amount);
                assert_eq!(ScalableFault::find(&scenario.name), Some(scenario.clone()));
                let checked = scenario.clone().checked(&KnownLocks::builtin());
                assert_eq!(checked.map_err(|wrong| wrong.to_string()), Ok(scenario));
            }
        }
    }

    #[test]
    fn malformed_names_find_nothing() {
        for name in ["envelope-", "envelope-pause", "envelope-pause-", "envelope-pause-600001"] {
            assert_eq!(ScalableFault::find(name), None, "{name}");
        }
        for name in ["envelope-pause-007", "envelope-paus-7", "pause-7", "envelope-pause-+7"] {
            assert_eq!(ScalableFault::find(name), None, "{name}");
        }
    }
}
