//! Reduces what clients write to standard error to a few lines.

use super::{Step, client_name, first_call, pattern};
use crate::library_test::history::{Entry, History};
use locklab_contract::time::Time;
use locklab_test_report::StoryLineKind;
use std::collections::BTreeSet;
use std::time::Duration;

/// Lines that follow each other this closely are one burst, such as a stack trace.
const BURST: Duration = Duration::from_millis(1);

const MAX_FRAMES: usize = 2;
const MAX_BURSTS: usize = 12;

/// One line for each kind of burst of each client.
pub(super) fn steps(history: &History, log: &[(Time, Entry)]) -> Vec<Step> {
    let lines = log.iter().filter_map(|(at, entry)| match entry {
        Entry::Stderr(client, line) => Some((*client, *at, line.as_str())),
        _ => None,
    });
    let is_involved = |client, at| first_call(history, client).is_some_and(|first| first <= at);
    let mut lines: Vec<_> = lines.filter(|(client, at, _)| is_involved(*client, *at)).collect();
    lines.sort_by_key(|(client, ..)| *client);
    let mut seen = BTreeSet::new();
    let bursts = lines.chunk_by(|a, b| a.0 == b.0 && b.1.since(a.1) <= BURST).filter_map(|burst| {
        let (client, at, _) = burst[0];
        let text = format!("stderr: {}", summary(burst.iter().map(|(.., line)| *line))?);
        let is_new = seen.insert((client, pattern(&text)));
        is_new.then(|| Step::event(at, &client_name(client), StoryLineKind::Detail, &text))
    });
    bursts.take(MAX_BURSTS).collect()
}

/// The first and the last message of a burst, and the innermost frames of the lock's own code.
fn summary<'a>(lines: impl Iterator<Item = &'a str>) -> Option<String> {
    let (mut messages, mut frames, mut follows_frame) = (Vec::new(), Vec::new(), false);
    for line in lines {
        let is_source_code = std::mem::take(&mut follows_frame);
        if let Some(frame) = line.strip_prefix("File \"") {
            // Python lists the innermost frame last, and follows each with its line of code.
            frames.insert(0, frame.replace("\", line ", ":").replace(", in ", " in "));
            follows_frame = true;
        } else if let Some(frame) = line.strip_prefix("at ") {
            frames.push(frame.to_owned());
        } else if !is_source_code && !is_decoration(line) {
            messages.push(line);
        }
    }
    let mut text = messages.first()?.trim_end_matches(':').to_owned();
    text.extend(messages[1..].last().map(|last| format!(": {last}")));
    let frames = frames.iter().map(|frame| without_directories(frame));
    let own: Vec<String> = frames.filter(|it| is_of_lock(it)).take(MAX_FRAMES).collect();
    Some(if own.is_empty() { text } else { format!("{text}  [{}]", own.join(" < ")) })
}

fn is_decoration(line: &str) -> bool {
    ["Traceback (", "Node.js v", "... ", "note: run with `RUST_BACKTRACE"]
        .iter()
        .any(|start| line.starts_with(start))
        || !line.contains(char::is_alphanumeric)
}

/// Keeps the last two parts of a path.
fn without_directories(frame: &str) -> String {
    let Some(start) = frame.find('/') else { return frame.to_owned() };
    let end = frame.rmatch_indices('/').nth(1).map_or(start, |(end, _)| end);
    format!("{}{}", &frame[..start], &frame[end + 1..])
}

fn is_of_lock(frame: &str) -> bool {
    let frame = frame.to_lowercase().replace("locklab", "").replace("block", "");
    ["lock", "mutex", "semaphore", "leader", "election", "heartbeat", "renew"]
        .iter()
        .any(|it| frame.contains(it))
}
