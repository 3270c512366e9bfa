//! Finds the lines of the library that sent each request.
//!
//! Reporting them costs system calls, which would change a run and its hash. So the case is run once
//! more with a kit that reports them, and they are copied to the like requests of the original run.

use super::history::{CallKind, History, ServerSide};
use super::runner::{Run, Runner};
use super::story::pattern;
use locklab_driver::environment::Transmission;
use std::collections::{BTreeMap, BTreeSet};

/// The runtimes whose kits can report source lines, and the option that makes them.
const RUNTIMES: [&str; 2] = ["/python", "/node"];
const OPTION: &str = "locklab_sources";

/// What requests from one line have in common: the call that was pending, and their pattern. Random
/// words, such as an owner id in Base64, change the pattern, so the second key has only the command.
fn keys(history: &History, request: &Transmission) -> [(u64, Option<&'static str>); 2] {
    let records = history.records.iter().filter(|it| it.client == request.client);
    let mut calls = records.flat_map(|record| record.calls.iter().map(move |it| (record, it)));
    let pending = calls.find(|(record, call)| {
        call.asked <= request.sent
            && call.answered.or(record.crashed).is_none_or(|end| request.sent < end)
    });
    let pending = pending.map(|(_, call)| CallKind::name(call.kind));
    let command = request.text.split(' ').next().unwrap_or_default();
    [&request.text, command].map(|text| (pattern(text), pending))
}

/// A copy of a run whose requests have their source lines, where those are certain. If the servers
/// are the user's own, it also has their side.
pub(super) fn with_sources(runner: &Runner<'_>, run: &Run) -> Run {
    let mut history = run.history.clone();
    let other = runner.run_with_option(&run.case, &RUNTIMES, OPTION).unwrap_or_default();
    let mut known: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
    for request in &other.traffic {
        if let Some(source) = &request.source {
            for key in keys(&other, request) {
                known.entry(key).or_default().insert(source);
            }
        }
    }
    for request in history.traffic.iter_mut().filter(|it| it.is_request && !known.is_empty()) {
        let stacks = keys(&run.history, request).iter().find_map(|key| known.get(key));
        request.source = stacks.and_then(common_frames);
    }
    if history.has_own_servers {
        history.servers = server_side(runner, run).unwrap_or_default();
    }
    Run { case: run.case.clone(), history, verdict: run.verdict.clone() }
}

/// Repeats a run to see what its servers did among themselves.
pub(super) fn server_side(runner: &Runner<'_>, run: &Run) -> Option<ServerSide> {
    let mut case = run.case.clone();
    case.control.shows_servers = true;
    let history = runner.execute(case).ok()?.history;
    (history.hash == run.history.hash).then_some(history.servers)
}

/// The innermost frames that all of these stacks share.
fn common_frames(stacks: &BTreeSet<&str>) -> Option<String> {
    let frames = stacks.first()?.split(" < ").zip(stacks.last()?.split(" < "));
    let common: Vec<&str> = frames.take_while(|(a, b)| a == b).map(|(frame, _)| frame).collect();
    (!common.is_empty()).then(|| common.join(" < "))
}
