//! Writes the chosen steps of a run as a story, and all of them as a trace.

use super::evidence::{Pick, Tier};
use super::steps::{Part, Role, Step};
use super::words;
use crate::application_test::description::application::Application;
use crate::application_test::running::{Entry, History};
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::{StoryLine, StoryLineKind};
use std::collections::BTreeSet;
use std::time::Duration;

/// The lines of a story, without the result of the check.
const MAX_LINES: usize = 24;

/// The characters of a request, of a reply and of a line of output.
const LENGTHS: (usize, usize, usize) = (110, 70, 150);

const NEW: &str = "not seen without faults";

/// A message that takes longer than this is shown with both of its times.
const SLOW: Duration = Duration::from_millis(60);

/// No message takes longer than this without a fault.
const LATENCY: Duration = Duration::from_millis(3);

/// Every message, line of output and event of a run.
pub(crate) fn trace(application: &Application, history: &History) -> Vec<StoryLine> {
    let line = |(at, entry): &(Time, Entry)| {
        let (slot, kind, text) = match entry {
            Entry::Fault(slot, text) => (*slot, StoryLineKind::Fault, text.clone()),
            Entry::Event(slot, text) => (*slot, StoryLineKind::Call, text.clone()),
            Entry::Output(worker, line) => {
                (application.slot(*worker), StoryLineKind::Detail, format!("output: {line}"))
            }
            Entry::Message(it) => {
                let (arrow, peer) =
                    (if it.is_request { "->" } else { "<-" }, application.node_name(it.route.peer));
                let sent = (at.since(it.sent) > SLOW).then(|| format!("  (sent at {})", it.sent));
                let text = format!("{arrow} {peer}  {}{}", it.text, sent.unwrap_or_default());
                (application.slot(it.route.worker), StoryLineKind::Detail, text)
            }
        };
        StoryLine { at: at.0, node: application.node_name(slot), kind, text }
    };
    history.log.iter().map(line).collect()
}

/// The story with as many of `picks` as fit.
pub(super) fn fit(
    application: &Application,
    steps: &[Step],
    picks: &[Pick<'_>],
    (preface, reason): (Option<StoryLine>, &str),
) -> Vec<StoryLine> {
    let values = words::values(reason).into_iter().filter(|it| words::is_identifier(it)).collect();
    let (writer, mut chosen) = (Writer { application, steps, values }, Vec::new());
    for pick in picks {
        chosen.push(pick);
        if pick.tier != Tier::Fault
            && writer.story(&chosen).len() + preface.iter().len() > MAX_LINES
        {
            chosen.pop();
        }
    }
    preface.into_iter().chain(writer.story(&chosen)).collect()
}

struct Writer<'a> {
    application: &'a Application,
    steps: &'a [Step],
    values: Vec<&'a str>,
}

/// What has happened to a message, if that is unusual.
fn fate(part: &Part) -> Option<String> {
    let usual = if part.has_fault { LATENCY } else { SLOW };
    match part.arrived {
        None => Some("lost".to_owned()),
        Some(at) => (at.since(part.sent) > usual).then(|| format!("delayed until {at}")),
    }
}

impl Writer<'_> {
    fn story(&self, picks: &[&Pick<'_>]) -> Vec<StoryLine> {
        let shown = BTreeSet::from_iter(picks.iter().map(|it| it.index));
        let mut blocks = Vec::new();
        for &index in &shown {
            let (step, picks) = (&self.steps[index], picks.iter().filter(|it| it.index == index));
            let repeats =
                picks.clone().any(|it| it.is_counted).then(|| self.repeats(index, &shown));
            let new = picks.clone().any(|it| it.is_new).then(|| NEW.to_owned());
            let mut lines = self.lines(index, &shown, repeats.flatten().or(new));
            if let Some(label) = picks.clone().find_map(|it| it.connection) {
                lines.iter_mut().for_each(|line| line.text.insert_str(0, &format!("{label} ")));
            }
            let at = lines.last().map_or(step.at.0, |it| it.at);
            let remark =
                |at, text| StoryLine { at, node: String::new(), kind: StoryLineKind::Detail, text };
            let note = picks.clone().find_map(|it| it.note.as_ref());
            lines.extend(note.map(|note| remark(at, format!("(^ decisive: {note})"))));
            // These follow the message that the fault has met.
            lines.extend(picks.filter_map(|it| Some(remark(at + 3, self.missing(it.missing?)))));
            blocks.extend(lines.into_iter().map(|line| (index, line)));
        }
        blocks.sort_by_key(|(index, line)| (line.at, *index));
        blocks.into_iter().map(|it| it.1).collect()
    }

    fn missing(&self, step: &Step) -> String {
        let Role::Exchange(peer) = step.role else { return String::new() };
        let [worker, peer] = [step.slot, peer].map(|it| self.application.node_name(it));
        let request = words::shorten(step.request(), LENGTHS.0, &self.values);
        format!("(only without faults: at {}, {worker} sends {peer} {request})", step.at)
    }

    /// How often a step recurs before it is shown again.
    fn repeats(&self, index: usize, shown: &BTreeSet<usize>) -> Option<String> {
        let step = &self.steps[index];
        let is_alike =
            |it: &Step| (it.slot, it.role, &it.outcome) == (step.slot, step.role, &step.outcome);
        let alike = (index + 1..self.steps.len()).filter(|it| is_alike(&self.steps[*it]));
        let alike = Vec::from_iter(alike.take_while(|it| !shown.contains(it)));
        Some(format!("{} more like it, until {}", alike.len(), self.steps[*alike.last()?].at))
    }

    fn lines(
        &self,
        index: usize,
        shown: &BTreeSet<usize>,
        repeats: Option<String>,
    ) -> Vec<StoryLine> {
        let step = &self.steps[index];
        let line = |at: Time, kind, text: String, notes: &[Option<String>]| {
            let notes = Vec::from_iter(notes.iter().flatten().map(|it| &**it)).join("; ");
            let text = if notes.is_empty() { text } else { format!("{text}  ({notes})") };
            StoryLine { at: at.0, node: self.application.node_name(step.slot), kind, text }
        };
        let peer = match step.role {
            Role::Exchange(peer) => self.application.node_name(peer),
            Role::Fault => {
                return vec![line(step.at, StoryLineKind::Fault, step.text.clone(), &[])];
            }
            Role::Event => {
                let text =
                    match step.text.split_once(": ").filter(|_| step.text.starts_with("ends")) {
                        Some((end, words)) => {
                            format!("{end}: {}", words::shorten(words, LENGTHS.2, &self.values))
                        }
                        None => step.text.clone(),
                    };
                return vec![line(step.at, StoryLineKind::Call, text, &[repeats])];
            }
            Role::Output => {
                let text =
                    format!("output: {}", words::shorten(&step.text, LENGTHS.2, &self.values));
                return vec![line(step.at, StoryLineKind::Detail, text, &[repeats])];
            }
        };
        let asked = words::shorten(step.request(), LENGTHS.0, &self.values);
        let length = if step.request.is_some() { LENGTHS.1 } else { LENGTHS.2 };
        let answer = words::shorten(step.reply(), length, &self.values);
        let detail = |at, text, notes: &[_]| line(at, StoryLineKind::Detail, text, notes);
        let request =
            |it: &Part, notes: &[_]| detail(it.sent, format!("-> {peer}  {asked}"), notes);
        let reply = |it: &Part, notes: &[_]| detail(it.sent, format!("<- {peer}  {answer}"), notes);
        match (&step.request, &step.reply) {
            (Some(own), None) => {
                vec![request(own, &[fate(own).or(Some("no reply".to_owned())), repeats])]
            }
            (None, Some(own)) => vec![reply(own, &[fate(own), repeats])],
            (Some(first), Some(second)) => {
                let next = shown.range(index + 1..).next().map(|it| self.steps[*it].at);
                let is_slow = second.sent.since(first.sent) > SLOW;
                let is_interrupted = is_slow && next.is_some_and(|at| at < second.sent);
                if is_interrupted || fate(first).or(fate(second)).is_some() {
                    let to = is_interrupted
                        .then(|| format!("the reply to its request of {}", first.sent));
                    // A fault at a reply is injected a nanosecond after that is sent.
                    let mut answer = reply(second, &[fate(second), to, repeats]);
                    answer.at += 2 * u64::from(second.has_fault);
                    return vec![request(first, &[fate(first)]), answer];
                }
                let wait = is_slow.then(|| format!("answered at {}", second.sent));
                vec![detail(
                    first.sent,
                    format!("-> {peer}  {asked} => {answer}"),
                    &[wait, repeats],
                )]
            }
            (None, None) => Vec::new(),
        }
    }
}
