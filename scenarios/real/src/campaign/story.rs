//! Turns the steps that a workload has chosen into a story.

use super::fault::Action;
use crate::virtual_time::wire::abbreviate_scripts;
use locklab_contract::time::Time;
use locklab_test_report::{StoryLine, StoryLineKind};
use std::collections::{BTreeMap, BTreeSet};

/// The order of the steps at one instant: a reply leads to a result, and a call to a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Rank {
    Arrival,
    Event,
    Departure,
}

/// A line, or something that is left out.
pub(crate) struct Step {
    pub(crate) at: Time,
    pub(crate) rank: Rank,
    pub(crate) node: String,
    pub(crate) kind: StoryLineKind,
    /// The text of the line, or else the noun by which it is counted.
    pub(crate) text: Result<String, &'static str>,
}

impl Step {
    pub(crate) fn event(at: Time, node: &str, kind: StoryLineKind, text: &str) -> Self {
        Self { at, rank: Rank::Event, node: node.to_owned(), kind, text: Ok(text.to_owned()) }
    }
}

pub(crate) fn lines(steps: Vec<Step>) -> Vec<StoryLine> {
    let (mut lines, mut scripts) = (Vec::new(), BTreeSet::new());
    for group in steps.chunk_by(|a, b| a.text.is_err() && b.text.is_err()) {
        let Step { at, ref node, kind, ref text, .. } = group[0];
        lines.extend(match text {
            Ok(text) => {
                let text = abbreviate_scripts(text, |it| !scripts.insert(it.to_owned()));
                Some(StoryLine { at: at.0, node: node.clone(), kind, text })
            }
            Err(_) => gap(group),
        });
    }
    lines
}

/// The remark that stands for consecutive steps that are left out.
fn gap(steps: &[Step]) -> Option<StoryLine> {
    let mut counts: BTreeMap<(&str, &str), usize> = BTreeMap::new();
    for step in steps {
        if let Err(noun) = step.text
            && !noun.is_empty()
        {
            *counts.entry((&step.node, noun)).or_default() += 1;
        }
    }
    let count = |((node, noun), count)| {
        format!("{count} {noun}{} of {node}", if count == 1 { "" } else { "s" })
    };
    let counts: Vec<String> = counts.into_iter().map(count).collect();
    let text = format!("(not shown: {}, until {})", counts.join(", "), steps.last()?.at);
    let line =
        StoryLine { at: steps[0].at.0, node: String::new(), kind: StoryLineKind::Detail, text };
    (!counts.is_empty()).then_some(line)
}

/// The kinds of these faults, as a finding lists them.
pub(crate) fn fault_kinds(faults: impl Iterator<Item = Action>) -> Vec<String> {
    BTreeSet::from_iter(faults.map(Action::kind)).into_iter().map(str::to_owned).collect()
}
