//! A failing run, with its story.

use super::{Report, ReportContext};
use crate::diagram::Diagram;
use locklab_contract::contract::Guarantee;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_scenarios::recorded_run::{RecordedRun, RepeatableRun};
use locklab_scenarios::story::{self, ALL_TIME, LineKind, StoryLine};
use rayon::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A failing run, with its story.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportFailure {
    /// The protocol.
    pub protocol: String,
    /// The scenario.
    pub scenario: String,
    /// The seed.
    pub seed: u64,
    /// The guarantees that it violated, in order of time.
    pub breaks: Vec<ReportViolation>,
    /// Its story.
    pub story: Vec<ReportLine>,
    /// Its timeline.
    pub diagram: Option<Diagram>,
    /// The command that replays it.
    pub replay: String,
}

/// A violation of a guarantee in a run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportViolation {
    /// The guarantee.
    pub guarantee: String,
    /// When it happened.
    pub at: u64,
    /// The reason that its monitor gave.
    pub reason: String,
}

/// A line of a story.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportLine {
    /// When it happened.
    pub at: u64,
    /// The node; `null` if the line concerns several nodes or none.
    pub node: Option<String>,
    /// The kind of line: `event`, `consequence`, `fault`, `break` or `fold`.
    pub mark: String,
    /// The text.
    pub text: String,
}

impl ReportFailure {
    /// A run with this story, told; `replay` is the command that plays it again.
    pub fn of(
        run: &dyn RecordedRun,
        story: &[StoryLine],
        protocol: &str,
        scenario: &str,
        replay: String,
    ) -> Self {
        let (outcome, diagram) = (run.outcome(), Diagram::in_short(run, story));
        let broken = outcome.verdicts.iter().filter_map(|(guarantee, verdict)| match verdict {
            Verdict::Broken { at, reason, .. } => Some((*at, *guarantee, reason)),
            Verdict::Held | Verdict::Unknown { .. } | Verdict::NotExercised { .. } => None,
        });
        let mut broken: Vec<(Time, Guarantee, &String)> = broken.collect();
        broken.sort();
        let breaks = broken.into_iter().map(|(at, guarantee, reason)| ReportViolation {
            guarantee: guarantee.name().to_owned(),
            at: at.0,
            reason: reason.clone(),
        });
        Self {
            protocol: protocol.to_owned(),
            scenario: scenario.to_owned(),
            seed: outcome.seed,
            breaks: breaks.collect(),
            story: story.iter().map(ReportLine::from).collect(),
            diagram: Some(diagram),
            replay,
        }
    }

    /// Plays every run again that some cell names as the first that broke it, and tells it. In
    /// the order of the cells; each run once.
    pub(super) fn all(report: &Report, ran: &ReportContext<'_>) -> Vec<Self> {
        let mut seen = BTreeSet::new();
        let first = report.sampled().filter_map(|cell| {
            let run = (&cell.protocol, &cell.scenario, cell.first_broken_seed?);
            seen.insert(run).then_some(run)
        });
        Self::replay_all(&Vec::from_iter(first), ran)
    }

    /// Replays runs, each given as its lock, scenario and seed.
    fn replay_all(runs: &[(&String, &String, u64)], ran: &ReportContext<'_>) -> Vec<Self> {
        let tell = |(protocol, name, seed): &(&String, &String, u64)| {
            let scenario = ran.scenarios.iter().find(|known| known.name == **name)?;
            let lock = ran.registry.build(protocol, scenario).ok()?;
            let run = RepeatableRun::new(|record| lock.run(scenario, *seed, record));
            let story = story::excerpt(&run, ALL_TIME);
            let replay = ran.calls.replay(name, protocol, *seed);
            Some(Self::of(&run, &story, protocol, name, replay))
        };
        runs.par_iter().filter_map(tell).collect()
    }
}

impl From<&StoryLine> for ReportLine {
    fn from(line: &StoryLine) -> Self {
        let mark = match line.mark {
            LineKind::Event => "event",
            LineKind::Consequence => "consequence",
            LineKind::Fault => "fault",
            LineKind::Break => "break",
            LineKind::Fold => "fold",
        };
        Self {
            at: line.at.0,
            node: line.node.map(|node| node.to_string()),
            mark: mark.to_owned(),
            text: line.text.clone(),
        }
    }
}
