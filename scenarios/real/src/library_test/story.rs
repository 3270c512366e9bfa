//! Turns a history into the story of a finding.
//!
//! Of a series of like calls or exchanges, only the first and the last are shown. Everything that is
//! left out is counted in a remark. A story that is still long is told with less detail.

mod exchanges;
mod servers;
mod stderr;
#[cfg(test)]
mod tests;

pub(super) use exchanges::pattern;

use super::checker::Violation;
use super::history::{Entry, History, Message, Role};
use super::runner::Run;
use super::signature::decisive_request;
use crate::campaign::story::{Rank, Step, lines};
use locklab_contract::time::Time;
use locklab_test_report::{StoryLine, StoryLineKind};
use std::collections::{BTreeMap, BTreeSet};

/// A longer story is told with less detail, if that is possible.
const MAX_LINES: usize = 60;

/// The most lines of a series of calls that is recognised when it repeats.
const MAX_PERIOD: usize = 24;

/// Which exchanges a story shows.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    /// The first and the last of each kind with each server, between any two events of a client.
    Full,
    /// The first of each kind between any two events. All undecoded exchanges are of one kind.
    Brief,
    /// The first and the last of each of those kinds in the whole story.
    Outline,
}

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
    fitted(run, until, None)
}

/// The most detailed story that is not too long, or else the shortest. It includes the `decisive` request.
fn fitted(run: &Run, until: Time, decisive: Option<&Message>) -> Vec<StoryLine> {
    let stories =
        [Detail::Full, Detail::Brief, Detail::Outline].map(|it| told(run, until, it, decisive));
    stories.into_iter().min_by_key(|lines| lines.len().max(MAX_LINES)).unwrap_or_default()
}

fn told(run: &Run, until: Time, detail: Detail, decisive: Option<&Message>) -> Vec<StoryLine> {
    let history = &run.history;
    let log = &history.log[..history.log.partition_point(|(at, _)| *at <= until)];
    let mut remarks = sharing(run);
    if run.case.shared && remarks.is_empty() {
        remarks.push("each client uses one lock object for all its calls".to_owned());
    }
    let remark = |text| Step::event(Time::ZERO, "", StoryLineKind::Detail, &format!("({text})"));
    let mut steps: Vec<Step> = remarks.into_iter().map(remark).collect();
    steps.extend(events(log));
    let exchanges = exchanges::steps(history, &steps, until, detail, decisive);
    steps.extend(exchanges.into_iter().chain(stderr::steps(history, log)));
    steps.extend(servers::steps(history, until));
    steps.sort_by_key(|step| (step.at, step.rank));
    lines(steps)
}

/// The events until a violation is evident, with a remark below the decisive step: a request if one
/// can be blamed, or else the result with which the violation begins.
pub(super) fn story_of(run: &Run, violation: &Violation) -> Vec<StoryLine> {
    let decisive = decisive_request(&run.history, violation);
    let mut lines = fitted(run, violation.evident_at, decisive.map(|(_, request, _)| request));
    let request = decisive.and_then(|(at, request, why)| {
        let (node, arrow) = (client_name(request.client), format!("-> s{} ", request.server + 1));
        let is_it =
            |it: &StoryLine| it.at == at.0 && it.node == node && it.text.starts_with(&arrow);
        Some((lines.iter().rposition(is_it)?, why))
    });
    let result_at = |at: Time| {
        lines.iter().position(|it| {
            it.at == at.0 && it.kind == StoryLineKind::Call && !it.text.starts_with("calls ")
        })
    };
    let result = || Some((result_at(violation.at)?, "the violation begins here"));
    let extension = violation.late_extension.and_then(result_at);
    let extension = extension.map(|it| (it, "this extension succeeds after the end of the lease"));
    if let Some((index, why)) = request.or(extension).or_else(result) {
        let (at, text) = (lines[index].at, format!("(^ decisive: {why})"));
        let remark = StoryLine { at, node: String::new(), kind: StoryLineKind::Detail, text };
        lines.insert(index + 1, remark);
    }
    if let Some(freeing) = violation.missed() {
        let at = freeing.at.0;
        let text = format!("(the waiter misses this: {})", freeing.event);
        let remark = StoryLine { at, node: String::new(), kind: StoryLineKind::Detail, text };
        lines.insert(lines.iter().take_while(|it| it.at <= at).count(), remark);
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

/// The calls and faults. A call, or a series of calls, is left out if the one before and the one after
/// it have the same results.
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
    for own in by_node.values() {
        let patterns = Vec::from_iter(own.iter().map(|(_, text)| pattern(text)));
        let mut start = 0;
        while start < own.len() {
            let repeats = |period: &usize| {
                let three = patterns.get(start..start + 3 * period);
                three.is_some_and(|it| it[..2 * period] == it[*period..])
            };
            let periods = (2..=MAX_PERIOD).filter(|_| own[start].1.starts_with("calls "));
            let Some(period) = periods.clone().find(repeats) else {
                start += 1;
                continue;
            };
            start += period;
            for (step, text) in &own[start..start + period] {
                steps[*step].text =
                    Err(if text.starts_with("calls ") { "similar call" } else { "" });
            }
        }
    }
    steps
}
