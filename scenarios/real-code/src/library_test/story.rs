//! Turns a history into the story of a finding.
//!
//! Of a series of like calls or exchanges, only the first and the last are shown. Everything that is
//! left out is counted in a remark at its place.

mod exchanges;
mod stderr;
#[cfg(test)]
mod tests;

pub(super) use exchanges::pattern;

use super::checker::Violation;
use super::history::{Entry, History, Role};
use super::runner::Run;
use super::signature::decisive_request;
use crate::campaign::story::{Rank, Step, lines};
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::{StoryLine, StoryLineKind};
use std::collections::{BTreeMap, BTreeSet};

fn client_name(client: usize) -> String {
    format!("c{}", client + 1)
}

/// Says which threads share a lock object, for each client that has such threads.
pub(super) fn sharing(Run { case, history, .. }: &Run) -> Vec<String> {
    let mut threads: BTreeMap<usize, BTreeSet<&str>> = BTreeMap::new();
    for record in history.records.iter().filter(|it| case.shared && it.role == Role::Scripted) {
        threads.entry(record.client).or_default().insert(&record.name);
    }
    let threads = threads.into_values().filter(|names| names.len() > 1);
    let names = threads.map(|names| Vec::from_iter(names).join(" and "));
    names.map(|names| format!("{names} are threads that share one lock object")).collect()
}

/// The events up to `until`.
pub(super) fn story(run: &Run, until: Time) -> Vec<StoryLine> {
    let history = &run.history;
    let log = &history.log[..history.log.partition_point(|(at, _)| *at <= until)];
    let mut remarks = sharing(run);
    if run.case.shared && remarks.is_empty() {
        remarks.push("each client uses one lock object for all its calls".to_owned());
    }
    let remark = |text| Step::event(Time::ZERO, "", StoryLineKind::Detail, &format!("({text})"));
    let mut steps: Vec<Step> = remarks.into_iter().map(remark).collect();
    steps.extend(events(log));
    let exchanges = exchanges::steps(history, &steps, until);
    steps.extend(exchanges.into_iter().chain(stderr::steps(history, log)));
    steps.sort_by_key(|step| (step.at, step.rank));
    lines(steps)
}

/// The events until a violation is evident, with a remark below the decisive step: a request if one
/// can be blamed, or else the result with which the violation begins.
pub(super) fn story_of(run: &Run, violation: &Violation) -> Vec<StoryLine> {
    let mut lines = story(run, violation.evident_at);
    let request = decisive_request(&run.history, violation).and_then(|(at, request, why)| {
        let (node, arrow) = (client_name(request.client), format!("-> s{} ", request.server + 1));
        let is_it =
            |it: &StoryLine| it.at == at.0 && it.node == node && it.text.starts_with(&arrow);
        Some((lines.iter().rposition(is_it)?, why))
    });
    let is_result = |it: &StoryLine| {
        it.at == violation.at.0 && it.kind == StoryLineKind::Call && !it.text.starts_with("calls ")
    };
    let result = || Some((lines.iter().position(is_result)?, "the violation begins here"));
    if let Some((index, why)) = request.or_else(result) {
        let (at, text) = (lines[index].at, format!("(^ decisive: {why})"));
        let remark = StoryLine { at, node: String::new(), kind: StoryLineKind::Detail, text };
        lines.insert(index + 1, remark);
    }
    lines
}

/// When a client began to take part.
fn first_call(history: &History, client: usize) -> Option<Time> {
    let records = history.records.iter().filter(|record| record.client == client);
    let failed = history.failed_starts.iter().any(|start| start.client == client);
    let calls = records.filter_map(|record| Some(record.acquire()?.asked));
    calls.chain(failed.then_some(Time::ZERO)).min()
}

/// The calls and faults. A periodic call is left out if the one before and the one after it have the
/// same result.
fn events(log: &[(Time, Entry)]) -> Vec<Step> {
    let mut steps = Vec::new();
    let mut by_node: BTreeMap<&str, Vec<(usize, &str)>> = BTreeMap::new();
    for (at, entry) in log {
        let (node, kind, text) = match entry {
            Entry::Call(node, text) => (node, StoryLineKind::Call, text),
            Entry::Fault(node, text) => (node, StoryLineKind::Fault, text),
            _ => continue,
        };
        by_node.entry(node).or_default().push((steps.len(), text));
        steps.push(Step::event(*at, node, kind, text));
    }
    for three_calls in by_node.values().flat_map(|all| all.windows(6)) {
        let repeats = three_calls.iter().zip(&three_calls[2..]).all(|(a, b)| a.1 == b.1);
        if repeats && three_calls[0].1.starts_with("calls ") {
            steps[three_calls[2].0].text = Err("similar call");
            steps[three_calls[3].0].text = Err("");
        }
    }
    steps
}
