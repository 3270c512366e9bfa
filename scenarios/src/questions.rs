//! The questions that the fault tests and `compare` ask of every lock, such as "what if the holder
//! pauses?".
//!
//! A question is a row of the table, and a kind of fault. One search answers it for every command,
//! and for simulated locks as for real ones:
//!
//! 1. A [`Setup`] has the system, which all locks share.
//! 2. A [`Subject`] is one lock, with the time after which all its timeouts have passed.
//! 3. A run without faults gives a [`timeline`], and each of its instants an [aim](aims).
//! 4. [`harm`] finds the smallest fault that loses data, and [`service`] the smallest that costs a
//!    holder its job, and the waits. A [`random`] pass can then only make these results worse.
//!
//! Each run is a [`Case`], whose name is enough to replay it. The results are [`Evidence`].
//!
//! The general [search](crate::search) cannot serve here: it stays within a lock's promises, and
//! adds any kind of fault. A row has one kind, and is most interesting outside the promises.

mod aims;
mod case;
mod evidence;
mod generate;
mod harm;
mod lineage;
mod name;
mod random;
mod search;
mod service;
mod setup;
mod space;
mod step;
mod subject;
mod timeline;
mod timeouts;
mod trial;
mod words;

pub use case::Case;
pub use evidence::{
    BrokenPromise, Companion, Evidence, Harm, Limit, RunId, SafetyEvidence, Stall, Survival, Worst,
};
pub use search::{Goals, Task};
pub use setup::Setup;
pub use subject::{Subject, WARM_UP};
pub use trial::is_inconclusive;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The smallest cluster of a lock without servers: the others must be a majority without the holder.
pub const MIN_PEERS: usize = 3;

/// Begins the names of the scenarios of all questions.
pub const PREFIX: &str = "compare-";

/// The suffix of a question or scenario whose storage checks fencing tokens.
pub const FENCED: &str = "-fenced";

/// The suffix of a question that asks for its longest stall.
pub const STALL: &str = "-stall";

/// The suffix of a question that asks for the run in which the holder loses its job.
pub const ABORT: &str = "-abort";

/// The name of the scenario that measures costs, with one client and no fault.
pub const COST: &str = "compare-cost";

/// A kind of fault, and a row of the comparison.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "`clause` describes each variant")]
pub enum Question {
    NoFault,
    HolderPauses,
    HolderPartitioned,
    HolderCrashes,
    WriteDelayed,
    ServerRestarts,
    ServerLost,
    ServerLosesDisk,
    ServersPartitioned,
    RegionLost,
    RegionPartitioned,
    ClockJumps,
    ClocksDrift,
}

/// One of the four results for a lock and a question.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Objective {
    /// The worst harm if the storage ignores tokens.
    Unfenced,
    /// The worst harm if it checks them.
    Fenced,
    /// The fault that costs a holder its job.
    Abort,
    /// The longest wait.
    Stall,
}

impl Question {
    /// The questions of every table, in order.
    pub const ALL: [Self; 11] = [
        Self::NoFault,
        Self::HolderPauses,
        Self::HolderPartitioned,
        Self::HolderCrashes,
        Self::WriteDelayed,
        Self::ServerRestarts,
        Self::ServerLost,
        Self::ServerLosesDisk,
        Self::ServersPartitioned,
        Self::ClockJumps,
        Self::ClocksDrift,
    ];

    /// The further questions of a deployment with several regions.
    pub(crate) const REGIONAL: [Self; 2] = [Self::RegionLost, Self::RegionPartitioned];

    fn wording(self) -> (&'static str, &'static str) {
        match self {
            Self::NoFault => ("no-fault", "nothing fails"),
            Self::HolderPauses => ("holder-pauses", "the holder pauses"),
            Self::HolderPartitioned => ("holder-partitioned", "the holder is partitioned"),
            Self::HolderCrashes => ("holder-crashes", "the holder crashes"),
            Self::WriteDelayed => ("write-delayed", "a write is delayed"),
            Self::ServerRestarts => ("server-restarts", "a server restarts"),
            Self::ServerLost => ("server-lost", "a server is lost"),
            Self::ServerLosesDisk => ("server-loses-disk", "a server loses its disk"),
            Self::ServersPartitioned => ("servers-partitioned", "the servers are partitioned"),
            Self::RegionLost => ("region-lost", "a region is lost"),
            Self::RegionPartitioned => ("region-partitioned", "a region is cut off"),
            Self::ClockJumps => ("clock-jumps", "a clock jumps"),
            Self::ClocksDrift => ("clocks-drift", "clocks drift"),
        }
    }

    /// Its name in the table and on the command line.
    pub fn name(self) -> &'static str {
        self.wording().0
    }

    /// Describes the fault in a clause that can follow "when".
    pub fn clause(self) -> &'static str {
        self.wording().1
    }

    /// Returns the question with this name, and the objective that the name's suffix selects.
    pub fn named(name: &str) -> Option<(Self, Objective)> {
        Self::ALL.into_iter().chain(Self::REGIONAL).find_map(|question| {
            match name.strip_prefix(question.name())? {
                "" => Some((question, Objective::Unfenced)),
                FENCED => Some((question, Objective::Fenced)),
                ABORT => Some((question, Objective::Abort)),
                STALL => Some((question, Objective::Stall)),
                _ => None,
            }
        })
    }

    /// Returns true if its fault has a size, and does not last for good.
    pub fn has_size(self) -> bool {
        !matches!(
            self,
            Self::HolderCrashes | Self::ServerLost | Self::ServerLosesDisk | Self::RegionLost
        )
    }

    /// Splits the name of a scenario into its question and the numbers after that.
    pub fn split(scenario: &str) -> Option<(Self, &str)> {
        let name = scenario.strip_prefix(PREFIX)?;
        Self::ALL.into_iter().chain(Self::REGIONAL).find_map(|question| {
            let rest = name.strip_prefix(question.name())?.strip_prefix('-')?;
            rest.starts_with(|first: char| first.is_ascii_digit()).then_some((question, rest))
        })
    }
}

/// Returns true for the name of a question's scenario, even with the suffix that overrides add.
pub fn contains(scenario: &str) -> bool {
    scenario.starts_with(COST) || Question::split(scenario).is_some()
}
