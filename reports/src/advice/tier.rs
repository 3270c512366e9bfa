//! How often a danger is met.

use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::sim::fault::{DiskLoss, FaultSpec, Lasting};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How often a danger is met.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Tier {
    /// Nothing goes wrong.
    Calm,
    /// It happens every day somewhere.
    Everyday,
    /// It happens, and nobody plans it.
    Rare,
    /// Something that should be there for ever is gone.
    Disaster,
}

impl Tier {
    /// All tiers, the most frequent first.
    pub const ALL: [Self; 4] = [Self::Calm, Self::Everyday, Self::Rare, Self::Disaster];

    /// The tier of a scenario: that of the worst of what goes wrong in it.
    pub fn of(scenario: &Scenario) -> Self {
        let network = match scenario.network.loss_percent {
            0 => Self::Calm,
            _ => Self::Everyday,
        };
        scenario.faults.iter().map(|fault| Self::of_fault(&fault.kind)).fold(network, Self::max)
    }

    fn of_fault(kind: &FaultSpec) -> Self {
        match kind {
            FaultSpec::Pause(_)
            | FaultSpec::Slow(_)
            | FaultSpec::Loss(_)
            | FaultSpec::RenewalLoss(_)
            | FaultSpec::Duplicate(_)
            | FaultSpec::Delay(_)
            | FaultSpec::Reorder(_)
            | FaultSpec::DiskStall(_) => Self::Everyday,
            FaultSpec::Crash(crash) => match (crash.disk, crash.lasting) {
                (DiskLoss::Wiped, _) => Self::Disaster,
                (DiskLoss::UnsyncedLost, _) | (_, Lasting::ForEver) => Self::Rare,
                (DiskLoss::Kept, Lasting::For(_) | Lasting::UntilHeal) => Self::Everyday,
            },
            FaultSpec::Cut(_)
            | FaultSpec::Partition(_)
            | FaultSpec::ClockJump(_)
            | FaultSpec::ClockRate(_)
            | FaultSpec::ClockStrobe(_)
            | FaultSpec::ClockFreeze(_)
            | FaultSpec::EndSession(_)
            | FaultSpec::DeleteLock(_) => Self::Rare,
            FaultSpec::DiskLie(_) => Self::Disaster,
        }
    }

    /// It, in words.
    pub fn words(self) -> &'static str {
        match self {
            Self::Calm => "nothing goes wrong",
            Self::Everyday => "every day",
            Self::Rare => "rare",
            Self::Disaster => "disaster",
        }
    }

    /// Its name in a report.
    pub fn name(self) -> &'static str {
        match self {
            Self::Calm => "calm",
            Self::Everyday => "everyday",
            Self::Rare => "rare",
            Self::Disaster => "disaster",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_scenarios::sim::fault::{Crash, Target};

    #[test]
    fn a_danger_is_of_the_tier_of_its_scenario() {
        for danger in super::super::usual_dangers(false) {
            assert_eq!(Tier::of(&danger.scenario), danger.tier, "{}", danger.name);
        }
        let crash = |disk| Crash {
            target: Target::Servers.into(),
            lasting: Lasting::UntilHeal,
            disk,
            flush: false,
        };
        assert_eq!(Tier::of_fault(&crash(DiskLoss::Kept).into()), Tier::Everyday);
        assert_eq!(Tier::of_fault(&crash(DiskLoss::Wiped).into()), Tier::Disaster);
    }
}
