//! The groups of standard cases, which [take turns](super::order).

use crate::application_test::running::Case;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Tier {
    /// What a sign in the traffic of an earlier run suggests.
    Leads,
    Crashes,
    Races,
    Resets,
    Pauses,
    LateStarts,
    SlowReplies,
    /// Crashes that leave the same data as another, stops, faults of servers and endpoints, and one fault of each further kind.
    Others,
    StartUp,
    Heartbeats,
    /// A further fault, where an earlier one has led.
    Recovery,
    Long,
    RareJobs,
}

impl Tier {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Leads => "leads",
            Self::Crashes => "crashes",
            Self::Races => "races",
            Self::Resets => "resets",
            Self::Pauses => "pauses",
            Self::LateStarts => "late starts",
            Self::SlowReplies => "slow replies",
            Self::Others => "other faults",
            Self::StartUp => "start-up",
            Self::Heartbeats => "heartbeats",
            Self::Recovery => "recovery",
            Self::Long => "long faults",
            Self::RareJobs => "rare jobs",
        }
    }

    pub(crate) fn plan(self, case: Case) -> Planned {
        Planned { tier: self, case }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Planned {
    pub(crate) tier: Tier,
    pub(crate) case: Case,
}
