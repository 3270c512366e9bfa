//! Turns a history into the story of a finding.

use super::history::{Entry, History};
use crate::virtual_time::testbed::Message;
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::{StoryLine, StoryLineKind};
use std::collections::BTreeSet;

/// The limit on messages and log lines between two calls or faults.
const MAX_DETAILS: usize = 16;

/// The events up to `until`. A client's polls and heartbeats are shown once after each of its calls
/// and faults, and again just before the next result.
pub(super) fn story(history: &History, until: Time) -> Vec<StoryLine> {
    let log = &history.log[..history.log.partition_point(|(at, _)| *at <= until)];
    let mut shown = BTreeSet::new();
    // The clients and servers whose last request was shown, so that its reply is shown too.
    let mut awaited = BTreeSet::new();
    let (mut lines, mut details, mut omitted) = (Vec::new(), 0, 0);
    let is_involved = |client: usize, at: Time| {
        let mut records = history.records.iter().filter(|record| record.client == client);
        records.any(|record| record.acquire().is_some_and(|call| call.asked <= at))
    };
    for (index, (at, entry)) in log.iter().enumerate() {
        let (node, kind, text) = match entry {
            Entry::Call(node, text) => (node.clone(), StoryLineKind::Call, text.clone()),
            Entry::Fault(node, text) => (node.clone(), StoryLineKind::Fault, text.clone()),
            Entry::Stderr(client, _) if !is_involved(*client, *at) => continue,
            Entry::Message(message) if !is_involved(message.client, *at) => continue,
            Entry::Stderr(client, line) => {
                (client_name(*client), StoryLineKind::Detail, format!("stderr: {line}"))
            }
            Entry::Message(message) => {
                let Message { client, server, is_request, .. } = *message;
                let text = message.render();
                let is_new = shown.insert((client, is_request, gist(&text)));
                let is_awaited = !is_request && awaited.remove(&(client, server));
                if !is_new && !is_awaited && !precedes_event(&log[index + 1..], client) {
                    omitted += 1;
                    continue;
                }
                awaited.extend(is_request.then_some((client, server)));
                let arrow = if is_request { "->" } else { "<-" };
                (
                    client_name(client),
                    StoryLineKind::Detail,
                    format!("{arrow} s{}  {text}", server + 1),
                )
            }
        };
        details = if kind == StoryLineKind::Detail { details + 1 } else { 0 };
        if details > MAX_DETAILS {
            omitted += 1;
            continue;
        }
        if kind != StoryLineKind::Detail {
            shown.retain(|(client, ..)| !is_of(&node, *client));
            lines.extend(omission(*at, std::mem::take(&mut omitted)));
        }
        lines.push(StoryLine { at: at.0, node, kind, text });
    }
    lines.extend(omission(until, omitted));
    lines
}

/// The first two words of a message, with long numbers and ids removed.
fn gist(text: &str) -> Vec<String> {
    let is_id = |word: &&str| word.len() > 4 && word.contains(|it: char| it.is_ascii_digit());
    text.split(' ').take(2).filter(|word| !is_id(word)).map(str::to_owned).collect()
}

fn client_name(client: usize) -> String {
    format!("c{}", client + 1)
}

/// True if the node is this client or one of its threads.
fn is_of(node: &str, client: usize) -> bool {
    node.split('.').next() == Some(&client_name(client))
}

/// True if one of the next two entries is a result or fault of this client.
fn precedes_event(rest: &[(Time, Entry)], client: usize) -> bool {
    rest.iter().take(2).any(|(_, entry)| match entry {
        Entry::Call(node, text) => is_of(node, client) && !text.starts_with("calls"),
        Entry::Fault(node, _) => is_of(node, client),
        _ => false,
    })
}

fn omission(at: Time, count: usize) -> Option<StoryLine> {
    let text = format!("({count} message{} not shown)", if count == 1 { "" } else { "s" });
    (count > 0).then(|| StoryLine {
        at: at.0,
        node: String::new(),
        kind: StoryLineKind::Detail,
        text,
    })
}
