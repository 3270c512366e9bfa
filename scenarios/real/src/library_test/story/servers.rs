//! Chooses what a story shows of the servers' logs, their disks and their messages to each other.
//!
//! Most of it is routine. A line or a message is shown if it is the first of its kind since the last
//! fault or election, and if it is among the last such ones.

use super::{Step, pattern};
use crate::library_test::case::BRIEF;
use crate::library_test::history::{History, Record};
use crate::virtual_time::scripted::{DiskEvent, DiskEventKind};
use locklab_contract::time::Time;
use locklab_test_report::StoryLineKind;
use std::collections::BTreeSet;

const MAX_LOG_LINES: usize = 12;
const MAX_MESSAGES: usize = 8;
const MAX_REWRITES: usize = 3;

/// The number of grants, from the last, whose syncs are shown.
const GRANTS: usize = 2;

fn step(at: Time, server: usize, text: &str) -> Step {
    Step::event(at, &format!("s{}", server + 1), StoryLineKind::Detail, text)
}

/// The servers' side up to `until`.
pub(super) fn steps(history: &History, until: Time) -> Vec<Step> {
    let side = &history.servers;
    let lines = side.lines.iter().map(|(at, server, line)| {
        ((Some(*server), pattern(line)), step(*at, *server, &format!("log: {line}")))
    });
    let messages = side.messages.iter().map(|(at, [from, to], text)| {
        ((None, pattern(text)), step(*at, *from, &format!("-> s{}  {text}", to + 1)))
    });
    let rewrites = side.disks.iter().filter(|it| it.kind == DiskEventKind::Rewrite);
    let rewrites = rewrites.map(|it| {
        ((Some(it.server), 0), step(it.at, it.server, "replaces, removes or shortens a file"))
    });
    let losses = side.disks.iter().filter(|it| it.at <= until).filter_map(|it| match it.kind {
        DiskEventKind::Loss(count) => {
            let writes = if count == 1 { "write" } else { "writes" };
            Some(step(it.at, it.server, &format!("loses {count} {writes} that it had not synced")))
        }
        DiskEventKind::Sync | DiskEventKind::Rewrite => None,
    });
    let mut steps = news(history, until, lines, MAX_LOG_LINES);
    steps.extend(news(history, until, messages, MAX_MESSAGES));
    steps.extend(news(history, until, rewrites, MAX_REWRITES));
    steps.extend(losses.chain(syncs(history, until)));
    steps
}

/// The last steps that are the first of their kinds since a fault or an election.
fn news(
    history: &History,
    until: Time,
    all: impl Iterator<Item = ((Option<usize>, u64), Step)>,
    count: usize,
) -> Vec<Step> {
    let faults = history.disturbances.iter().map(|it| it.from);
    let changes = Vec::from_iter(faults.chain(history.elections.iter().copied()));
    let mut seen = BTreeSet::new();
    let new = all.filter(|(kind, step)| {
        let period = changes.iter().filter(|at| **at <= step.at).count();
        step.at <= until && seen.insert((*kind, period))
    });
    let mut new = Vec::from_iter(new.map(|(_, step)| step));
    new.split_off(new.len().saturating_sub(count))
}

/// The last sync of each server just before each of the last grants.
fn syncs(history: &History, until: Time) -> Vec<Step> {
    let grants = history.records.iter().filter_map(Record::granted).filter(|at| *at <= until);
    let mut steps = Vec::new();
    for granted in BTreeSet::from_iter(grants).into_iter().rev().take(GRANTS) {
        let is_near = |it: &&DiskEvent| {
            it.kind == DiskEventKind::Sync
                && it.at <= granted
                && granted.since(it.at) <= history.ticks(BRIEF)
        };
        let mut servers = BTreeSet::new();
        let near = history.servers.disks.iter().rev().filter(is_near);
        let last = near.filter(|it| servers.insert(it.server));
        steps.extend(last.map(|it| step(it.at, it.server, "syncs its disk")));
    }
    steps
}
