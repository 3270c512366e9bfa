//! Turns a run into a finding and its story.

use super::application::Application;
use super::case::Fault;
use super::config::{PROGRESS, RECOVERY};
use super::driver::Entry;
use super::runner::Run;
use super::traffic::{Effect, Message};
use crate::campaign::story::{self, Step};
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::{Property, StoryLine, StoryLineKind, TestFinding};
use std::collections::BTreeSet;
use std::time::Duration;

/// How many of a worker's entries are shown before and after each of its faults.
const CONTEXT: usize = 12;

/// How many other entries are shown between two faults.
const MAX_BETWEEN: usize = 36;

/// A gap of at most this many entries is shown, instead of a remark that it was left out.
const MAX_FILLED: usize = 3;

/// A message that takes longer than this is shown with the time at which it was sent.
const SLOW: Duration = Duration::from_millis(60);

/// The guarantee of a lock that is closest to a check, for readers of reports who know only those.
pub(super) fn guarantee(name: &str) -> Property {
    if [PROGRESS, RECOVERY].contains(&name) { Property::NoLeak } else { Property::MutualExclusion }
}

/// Describes a check that is violated, or could not run.
pub(super) fn finding(application: &Application, run: &Run, name: &str) -> TestFinding {
    let (at, reason) = run.history.violation(name).unwrap_or((run.history.end, "it could not run"));
    let mut story = story(application, run, at);
    let text = format!("{name:?} is violated: {reason}");
    story.push(StoryLine { at: at.0, node: "check".to_owned(), kind: StoryLineKind::Call, text });
    let erased = run.history.erased_server.map(|slot| data_loss(application.target_name(slot)));
    let text =
        format!("{reason}, {}{}", run.case.describe(), erased.as_deref().unwrap_or_default());
    let summary = TestFinding::invariant_summary(name, &text);
    let mut finding = story::finding(
        (guarantee(name), summary),
        run.case.faults.iter().map(|it| it.action),
        story,
    );
    finding.faults.extend(erased.map(|_| TestFinding::DATA_LOSS.to_owned()));
    finding
}

fn data_loss(server: &str) -> String {
    let durable = match server {
        "redis" | "valkey" => {
            "use the server `redis-synced` (`appendonly yes`, `appendfsync always`)".to_owned()
        }
        _ => format!("set `restart = false` in `[faults.{server}]`"),
    };
    format!(". The restart erased the data of {server}. If yours keeps its data, {durable}")
}

/// The entries up to `until` that explain a run: those of a worker around its faults, and the first
/// of each kind after every fault.
pub(super) fn story(application: &Application, run: &Run, until: Time) -> Vec<StoryLine> {
    let log = &run.history.log[..run.history.log.partition_point(|(at, _)| *at <= until)];
    let is_chatter =
        |entry: &Entry| matches!(entry, Entry::Message(it) if it.effect == Effect::Chatter);
    let log = Vec::from_iter(log.iter().filter(|(_, entry)| !is_chatter(entry)));
    let shown = select(application, run, &log);
    let mut steps = Vec::new();
    for (&(at, entry), is_shown) in log.iter().zip(shown) {
        let (slot, kind, text) = match entry {
            Entry::Fault(slot, text) => (*slot, StoryLineKind::Fault, text.clone()),
            Entry::Event(slot, text) => (*slot, StoryLineKind::Call, text.clone()),
            Entry::Output(worker, line) => {
                (application.slot(*worker), StoryLineKind::Detail, format!("output: {line}"))
            }
            Entry::Message(it) => {
                (application.slot(it.worker), StoryLineKind::Detail, describe(application, it, *at))
            }
        };
        let step = Step::event(*at, &application.node_name(slot), kind, &text);
        let noun = if matches!(entry, Entry::Message(_)) { "message" } else { "" };
        steps.push(if is_shown { step } else { Step { text: Err(noun), ..step } });
    }
    story::lines(steps)
}

fn describe(application: &Application, message: &Message, arrived: Time) -> String {
    let Message { peer, is_request, sent, text, .. } = message;
    let note =
        if arrived.since(*sent) > SLOW { format!("  (sent at {sent})") } else { String::new() };
    format!(
        "{} {}  {text}{note}",
        if *is_request { "->" } else { "<-" },
        application.node_name(*peer)
    )
}

/// Whether each entry is shown.
fn select(application: &Application, run: &Run, log: &[&(Time, Entry)]) -> Vec<bool> {
    let worker_of = |entry: &Entry| match entry {
        Entry::Message(Message { worker, .. }) | Entry::Output(worker, _) => Some(*worker),
        Entry::Fault(slot, _) | Entry::Event(slot, _) => slot.checked_sub(application.slot(0)),
    };
    let first_fault = run.case.faults.first().map_or(Time::ZERO, Fault::start);
    let (mut shown, mut seen, mut count) = (vec![false; log.len()], BTreeSet::new(), 0);
    let mut anchors = Vec::new();
    for (index, (at, entry)) in log.iter().enumerate() {
        let is_new = match entry {
            Entry::Fault(..) => {
                (seen, count) = (BTreeSet::new(), 0);
                let near = run.case.faults.iter().rfind(|it| it.start() <= *at).map(|it| it.worker);
                anchors.extend(worker_of(entry).or(near).map(|worker| (index, worker)));
                true
            }
            Entry::Event(_, text) if text.starts_with("fails") => {
                count = 0;
                anchors.extend(worker_of(entry).map(|worker| (index, worker)));
                true
            }
            Entry::Message(it) if at.since(it.sent) > SLOW && count < MAX_BETWEEN => {
                anchors.push((index, it.worker));
                true
            }
            Entry::Message(it) => !it.is_request && seen.insert((it.worker, it.shape.clone())),
            Entry::Output(worker, text) | Entry::Event(worker, text) => {
                seen.insert((*worker, super::traffic::request_shape(text)))
            }
        };
        shown[index] = is_new && *at >= first_fault && count < MAX_BETWEEN;
        count += usize::from(shown[index]);
    }
    for (anchor, worker) in anchors {
        let is_own = |index: &usize| worker_of(&log[*index].1) == Some(worker);
        // Polls are shown once.
        let mut seen = BTreeSet::new();
        let mut is_new = |index: &usize| match &log[*index].1 {
            Entry::Message(it) => seen.insert((*index < anchor, &it.shape)),
            _ => true,
        };
        let before =
            Vec::from_iter((0..anchor).rev().filter(is_own).take(CONTEXT).filter(&mut is_new));
        let after = (anchor..log.len()).filter(is_own).take(CONTEXT).filter(&mut is_new);
        after.chain(before).for_each(|index| shown[index] = true);
    }
    // A request and its reply are shown together.
    let mut pending = std::collections::BTreeMap::new();
    for (index, (_, entry)) in log.iter().enumerate() {
        let Entry::Message(it) = entry else { continue };
        if it.is_request {
            pending.insert((it.worker, it.peer), index);
        } else if let Some(request) =
            pending.remove(&(it.worker, it.peer)).filter(|it| shown[*it] || shown[index])
        {
            (shown[request], shown[index]) = (true, true);
        }
    }
    let positions = Vec::from_iter((0..log.len()).filter(|index| shown[*index]));
    for pair in positions.windows(2).filter(|pair| pair[1] - pair[0] <= MAX_FILLED + 1) {
        shown[pair[0]..pair[1]].fill(true);
    }
    shown
}
