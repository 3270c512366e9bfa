//! The faults over which an envelope is drawn, and the scenario of each amount.

use crate::scenario::{Scenario, at, pause};
use locklab_protocols::application::Workload;
use locklab_protocols::contract::Trigger;
use locklab_protocols::id::ClientId;
use locklab_sim::fault::{ClockJump, ClockRate, Cut, FaultSpec, Lasting, Loss, SlowLinks};
use locklab_sim::fault::{StrikeTime, Target, Targets};
use locklab_sim::network::Delay;
use locklab_sim::text::Shift;
use std::fmt;
use std::time::Duration;

/// The prefix of the names of these scenarios.
pub const NAME: &str = "envelope-";

/// A kind of fault of which there can be more and less.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ScalableFault {
    /// The holder stands still between its check and its write.
    Pause,
    /// The clocks of servers are fast, and those of clients slow, by so much each.
    ClockRate,
    /// The clocks of client 1 are fast, and those of the others slow, by so much each.
    ClientClockRate,
    /// The wall clocks of all servers are set forward, right after a grant.
    ClockJump,
    /// The same with those of all clients.
    ClientClockJump,
    /// Every message takes longer, by anything up to so long.
    Delay,
    /// So many of a hundred messages are lost.
    Loss,
    /// The holder is cut off from the servers, and not from the storage.
    Partition,
}

/// The unit of an amount.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum AmountUnit {
    /// Milliseconds.
    Millis,
    /// Hundredths.
    Percent,
}

/// All faults end here, or so long after the longest.
const HEAL_AT: Duration = Duration::from_secs(60);

/// The largest amount of a time, for the longest of leases: ten minutes.
const LONGEST: u64 = 600_000;

impl ScalableFault {
    /// All of them.
    pub const ALL: [Self; 8] = [
        Self::Pause,
        Self::ClockRate,
        Self::ClientClockRate,
        Self::ClockJump,
        Self::ClientClockJump,
        Self::Delay,
        Self::Loss,
        Self::Partition,
    ];

    /// Its name on the command line: that of its kind of fault.
    pub fn name(self) -> &'static str {
        match self {
            Self::Pause => "pause",
            Self::ClockRate => "clock-rate",
            Self::ClientClockRate => "client-clock-rate",
            Self::ClockJump => "clock-jump",
            Self::ClientClockJump => "client-clock-jump",
            Self::Delay => "delay",
            Self::Loss => "loss",
            Self::Partition => "partition",
        }
    }

    /// A description, without the amount.
    pub fn about(self) -> &'static str {
        match self {
            Self::Pause => "the holder stands still between its check and its write, for",
            Self::ClockRate => "the clocks of servers are fast and those of clients slow, by",
            Self::ClientClockRate => {
                "the clocks of one client are fast and those of the others slow, by"
            }
            Self::ClientClockJump => {
                "right after a grant the wall clocks of all clients are set forward, by"
            }
            Self::ClockJump => {
                "right after a grant the wall clocks of all servers are set forward, by"
            }
            Self::Delay => "every message takes longer, by anything up to",
            Self::Loss => "of all messages there are lost",
            Self::Partition => {
                "right after a grant the holder is cut off from the servers, not from the \
                 storage, for"
            }
        }
    }

    /// The unit of an amount of it.
    pub fn unit(self) -> AmountUnit {
        match self {
            Self::ClockRate | Self::ClientClockRate | Self::Loss => AmountUnit::Percent,
            Self::Pause
            | Self::ClockJump
            | Self::ClientClockJump
            | Self::Delay
            | Self::Partition => AmountUnit::Millis,
        }
    }

    /// The largest amount that is tried: four leases of the locks on the shelf, or nearly all.
    pub fn most(self) -> u64 {
        match self {
            Self::ClockRate | Self::ClientClockRate => 80,
            Self::Loss => 96,
            Self::Pause
            | Self::ClockJump
            | Self::ClientClockJump
            | Self::Delay
            | Self::Partition => 40_000,
        }
    }

    /// The same for locks with this lease: four of them, if that is more.
    pub fn most_with(self, lease: Option<Duration>) -> u64 {
        let leases = lease.map_or(0, |lease| lease.as_millis().saturating_mul(4));
        match self.unit() {
            AmountUnit::Percent => self.most(),
            AmountUnit::Millis => {
                u64::try_from(leases).unwrap_or(LONGEST).clamp(self.most(), LONGEST)
            }
        }
    }

    /// Returns true if an envelope may have this amount, with some lease.
    pub fn has(self, amount: u64) -> bool {
        amount <= self.most_with(Some(Duration::MAX))
    }

    /// The distance to which the two sides of a border are brought.
    pub fn step(self) -> u64 {
        match self.unit() {
            AmountUnit::Percent => 1,
            AmountUnit::Millis => 50,
        }
    }

    /// An amount as people read it.
    pub fn amount(self, amount: u64) -> String {
        match self.unit() {
            AmountUnit::Percent => format!("{amount} %"),
            AmountUnit::Millis => format!("{}.{:02} s", amount / 1000, amount % 1000 / 10),
        }
    }

    /// The scenario with so much of it. Its name says which it is, so that it can be
    /// [found](Self::find) again.
    pub fn scenario(self, amount: u64) -> Scenario {
        let about = format!("How much a lock tolerates: {} {}.", self.about(), self.amount(amount));
        let scenario = Scenario::new(format!("{NAME}{}-{amount}", self.name()))
            .about(about)
            .workload(self.workload())
            .heal_at(self.heal_at(amount))
            .settle(self.patience() + Duration::from_secs(30))
            .progress_within(self.patience());
        if amount == 0 {
            return scenario;
        }
        let faults = self.faults(amount).into_iter();
        faults.fold(scenario, |scenario, (when, kind)| scenario.fault(when, kind))
    }

    /// The longest wait that is no sign of a lock that is stuck: clients that ask for it now and then are
    /// unlucky for minutes where sections are long.
    fn patience(self) -> Duration {
        Duration::from_secs(match self {
            Self::Delay | Self::Loss => 60,
            _ => 180,
        })
    }

    /// Returns true if its sections are longer than a lease: those that clocks and partitions strike.
    fn outlasts_leases(self) -> bool {
        match self {
            Self::ClockRate
            | Self::ClientClockRate
            | Self::ClockJump
            | Self::ClientClockJump
            | Self::Partition => true,
            Self::Pause | Self::Delay | Self::Loss => false,
        }
    }

    fn heal_at(self, amount: u64) -> Duration {
        match self.unit() {
            AmountUnit::Millis => HEAL_AT.max(Duration::from_millis(amount) + HEAL_AT / 3),
            AmountUnit::Percent => HEAL_AT,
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

    /// Sections that use up what the fault is about: those that a pause strikes end before their
    /// lease does; those that clocks and partitions strike do not.
    fn workload(self) -> Workload {
        let millis = |least, most| Duration::from_millis(least)..=Duration::from_millis(most);
        if self.outlasts_leases() {
            // Whoever gives the lock back leaves it alone for a while, so that others find it free.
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
        let until_heal = Lasting::UntilHeal;
        // The second, so that there is somebody who waits; it comes soon enough for the longest
        // fault to end before the heal.
        let second = |event| StrikeTime::Event {
            event,
            nth: 2,
            at: Targets::default(),
            after: Duration::ZERO,
        };
        let begin = Duration::from_secs(2);
        match self {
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
                let by = Shift { back: false, by: lasts };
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
                let cut =
                    Cut { from, to, one_way: false, lasting: Lasting::For(lasts), reset: None };
                vec![(second(Trigger::Granted), FaultSpec::Cut(cut))]
            }
        }
    }
}

impl fmt::Display for ScalableFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::KnownLocks;

    #[test]
    fn every_scenario_keeps_the_rules_of_a_file_and_is_found_by_its_name() {
        for over in ScalableFault::ALL {
            let longest = over.most_with(Some(Duration::MAX));
            for amount in [0, 1, over.most() / 2, over.most(), longest] {
                let scenario = over.scenario(amount);
                assert_eq!(ScalableFault::find(&scenario.name), Some(scenario.clone()));
                let checked = scenario.clone().checked(&KnownLocks::shelf());
                assert_eq!(checked.map_err(|wrong| wrong.to_string()), Ok(scenario));
            }
        }
    }

    #[test]
    fn what_is_no_such_name_finds_nothing() {
        for name in ["envelope-", "envelope-pause", "envelope-pause-", "envelope-pause-600001"] {
            assert_eq!(ScalableFault::find(name), None, "{name}");
        }
        for name in ["envelope-pause-007", "envelope-paus-7", "pause-7", "envelope-pause-+7"] {
            assert_eq!(ScalableFault::find(name), None, "{name}");
        }
    }
}
