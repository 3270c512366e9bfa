//! The questions that `compare` answers for every lock, such as "what if the holder pauses?".
//!
//! Each question has at least three scenarios, which vary the fault's timing and target, and each
//! of those runs without and with fencing. They set nothing on any lock and expect nothing of it,
//! so every lock gets the same faults in its own default configuration.

mod variants;

use crate::scenario::Scenario;
use locklab_host::DEFAULT_LEASE;
use locklab_protocols::contract::Fencing;
use std::time::Duration;

const PREFIX: &str = "compare-";

/// The suffix of a question or scenario whose storage checks fencing tokens.
pub const FENCED: &str = "-fenced";

/// The name of the scenario that measures costs, with one client and no fault.
pub const COST: &str = "compare-cost";

/// A kind of fault, and a row of the comparison.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "`clause` describes each variant")]
pub enum Question {
    HolderPauses,
    HolderPartitioned,
    HolderCrashes,
    ServerRestarts,
    ServerLost,
    ServerLosesDisk,
    ServersPartitioned,
    ClockJumps,
    ClocksDrift,
}

impl Question {
    /// All questions, in the order of the table.
    pub const ALL: [Self; 9] = [
        Self::HolderPauses,
        Self::HolderPartitioned,
        Self::HolderCrashes,
        Self::ServerRestarts,
        Self::ServerLost,
        Self::ServerLosesDisk,
        Self::ServersPartitioned,
        Self::ClockJumps,
        Self::ClocksDrift,
    ];

    fn wording(self) -> (&'static str, &'static str) {
        match self {
            Self::HolderPauses => ("holder-pauses", "the holder pauses"),
            Self::HolderPartitioned => ("holder-partitioned", "the holder is partitioned"),
            Self::HolderCrashes => ("holder-crashes", "the holder crashes"),
            Self::ServerRestarts => ("server-restarts", "a server restarts"),
            Self::ServerLost => ("server-lost", "a server is lost"),
            Self::ServerLosesDisk => ("server-loses-disk", "a server loses its disk"),
            Self::ServersPartitioned => ("servers-partitioned", "the servers are partitioned"),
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

    /// Returns the question with this name, and whether the name asks for fencing.
    pub fn named(name: &str) -> Option<(Self, bool)> {
        let plain = name.strip_suffix(FENCED);
        let question = Self::ALL.into_iter().find(|it| it.name() == plain.unwrap_or(name))?;
        Some((question, plain.is_some()))
    }

    /// Its scenarios, with times that suit this lease.
    pub fn cases(self, lease: Option<Duration>) -> Vec<Case> {
        let variants = variants::of(self, scale(lease)).into_iter().zip(1..);
        let both = variants.flat_map(|(variant, number)| {
            [(variant.scenario.clone(), ""), (variant.fenced(scale(lease)), FENCED)].map(
                |(scenario, suffix)| {
                    let name = format!("{PREFIX}{}-{number}{suffix}", self.name());
                    let scenario = Scenario { name, ..scenario };
                    let is_basic = number == 2 || number == 1 && scenario.fencing == Fencing::None;
                    Case { scenario, measures_stall: variant.measures_stall, is_basic }
                },
            )
        });
        both.collect()
    }

    /// The other built-in scenarios that give every lock this fault. A violation in one of them
    /// also answers the question.
    pub fn related_scenarios(self) -> &'static [&'static str] {
        match self {
            Self::HolderPauses => {
                &["gc-pause-past-lease", "gc-pause-past-lease-unfenced", "stale-reader-full-fence"]
            }
            Self::HolderPartitioned => &["cut-both-ways", "cut-one-way"],
            Self::HolderCrashes => &["holder-crash", "holder-gone"],
            Self::ServerRestarts => &["server-crash", "server-power-failure", "server-restart"],
            Self::ServerLost => &["danger-server-gone", "danger-server-gone-fenced"],
            Self::ServerLosesDisk | Self::ClocksDrift => &[],
            Self::ServersPartitioned => &["partition-halves", "partition-bridge"],
            Self::ClockJumps => &["clock-jump-forward", "clock-jump-of-clients"],
        }
    }
}

/// One scenario of a question.
#[derive(Clone, Debug)]
pub struct Case {
    /// The scenario. Its first fault is the one that the question is about.
    pub scenario: Scenario,
    /// Whether jobs are so short that a long wait for the lock can only be due to the fault.
    pub measures_stall: bool,
    /// Whether it is among the few that a real library runs.
    pub is_basic: bool,
}

/// Times never shrink with the lease, because elections and timeouts do not.
fn scale(lease: Option<Duration>) -> Duration {
    lease.unwrap_or(DEFAULT_LEASE).max(DEFAULT_LEASE)
}

/// Returns the scenario with this name, with times that suit this lease.
pub fn find(name: &str, lease: Option<Duration>) -> Option<Scenario> {
    if name == COST {
        return Some(Scenario { name: name.to_owned(), ..variants::cost() });
    }
    let mut scenarios = question_of(name)?.cases(lease).into_iter().map(|case| case.scenario);
    scenarios.find(|scenario| scenario.name == name)
}

fn question_of(scenario: &str) -> Option<Question> {
    let rest = scenario.strip_prefix(PREFIX)?;
    Question::ALL.into_iter().find(|question| {
        let number = rest.strip_prefix(question.name()).and_then(|it| it.strip_prefix('-'));
        number.is_some_and(|it| it.starts_with(|first: char| first.is_ascii_digit()))
    })
}

/// Returns true for the name of a question's scenario, even with the suffix that overrides add.
pub fn contains(scenario: &str) -> bool {
    scenario.starts_with(COST) || question_of(scenario).is_some()
}
