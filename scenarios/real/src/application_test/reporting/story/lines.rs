//! Writes the chosen steps of a run as a story, and all of them as a trace.

use super::evidence::{Absence, Pick, Tier};
use super::record::Nodes;
use super::steps::{Part, Role, Step};
use super::{statements, words};
use crate::application_test::description::application::Application;
use crate::application_test::running::{Entry, History};
use crate::campaign::fault::seconds;
use locklab_contract::time::Time;
use locklab_test_report::{StoryLine, StoryLineKind};
use std::collections::BTreeSet;
use std::time::Duration;

/// The lines of a story, without the result of the check. Context is added only to a short one.
const MAX_LINES: usize = 40;
const SHORT: usize = 20;

/// The most characters of a command that writes, of any other text, and of all the SQL of one request.
const WRITE: usize = 300;
const TEXT: usize = 150;
const SQL: usize = 2400;

/// The most commands of one request.
const MAX_COMMANDS: usize = 12;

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
    nodes: &Nodes,
    steps: &[Step],
    picks: &[Pick<'_>],
    preface: Option<StoryLine>,
    reason: &str,
) -> Vec<StoryLine> {
    let values = words::values(reason).into_iter().filter(|it| words::is_identifier(it)).collect();
    let (writer, mut chosen) = (Writer { nodes, steps, values }, Vec::new());
    for pick in picks {
        chosen.push(pick);
        let room = if pick.tier < Tier::Context { MAX_LINES } else { SHORT };
        // A step that is shown anyway only gains a count or a label.
        let is_shown = chosen.iter().filter(|it| it.index == pick.index).count() > 1;
        let room = if is_shown { MAX_LINES } else { room };
        if pick.tier != Tier::Fault && writer.story(&chosen).len() + preface.iter().len() > room {
            chosen.pop();
        }
    }
    preface.into_iter().chain(writer.story(&chosen)).collect()
}

struct Writer<'a> {
    nodes: &'a Nodes,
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
            let stack = step.exception.as_ref().map(|it| format!("(^ raised at {})", it.stack()));
            let note = picks.clone().find_map(|it| {
                let is_decisive = it.tier == Tier::Decisive && step.may_be_harmful();
                Some(format!(
                    "(^ {}{})",
                    if is_decisive { "decisive: " } else { "" },
                    it.note.as_ref()?
                ))
            });
            lines.extend(note.into_iter().chain(stack).map(|text| remark(at, text)));
            lines.extend(picks.filter_map(|it| {
                let (at, text) = self.absence(it.absence?, at);
                Some(remark(at, text))
            }));
            blocks.extend(lines.into_iter().map(|line| (index, line)));
        }
        blocks.sort_by_key(|(index, line)| (line.at, *index));
        blocks.into_iter().map(|it| it.1).collect()
    }

    /// The time and the text of the remark on a step that only the run without faults has.
    fn absence(&self, absence: Absence<'_>, fault: u64) -> (u64, String) {
        let (Absence::Once(step) | Absence::Periodic { step, .. }) = absence;
        let peer = if let Role::Exchange(peer) = step.role { self.nodes.name(peer) } else { "" };
        let length = if matches!(absence, Absence::Once(_)) { SQL } else { WRITE };
        let request = words::shorten(&self.request(step), length, &self.values);
        let sends = match absence {
            Absence::Periodic { is_shared: true, .. } => format!("a worker sends {peer} {request}"),
            _ => format!("{} sends {peer} {request}", self.nodes.name(step.slot)),
        };
        let Absence::Periodic { period, last, .. } = absence else {
            let reply = words::shorten(step.reply(), TEXT, &self.values);
            let reply = if reply.is_empty() { reply } else { format!(" => {reply}") };
            // It follows the message that the fault has met.
            return (fault + 3, format!("(only without faults: at {}, {sends}{reply})", step.at));
        };
        let since = last.map_or("from this run".to_owned(), |it| format!("after {it}"));
        let end = self.steps.iter().map(|it| it.end().0).max().unwrap_or(fault);
        let period = seconds(period);
        (end + 3, format!("(missing {since}: every {period} without faults, {sends})"))
    }

    /// A request with every statement and command that it has.
    fn request(&self, step: &Step) -> String {
        let sql = Vec::from_iter(step.statements().map(statements::write)).join("; ");
        if sql.len() > SQL {
            return words::shorten(&sql, SQL, &self.values);
        } else if !sql.is_empty() {
            return sql;
        }
        let length = if step.is_write { WRITE } else { TEXT };
        match step.requests.len() {
            2..=MAX_COMMANDS => {
                let commands = step.request().splitn(step.requests.len(), "; ");
                Vec::from_iter(commands.map(|it| words::shorten(it, length, &self.values)))
                    .join("; ")
            }
            count => words::shorten(step.request(), length * count.min(3), &self.values),
        }
    }

    /// Refers to an earlier line instead of repeating a long statement.
    fn request_once(&self, index: usize, shown: &BTreeSet<usize>) -> String {
        let step = &self.steps[index];
        let text = self.request(step);
        let is_same = |it: &&Step| {
            it.statements().map(|it| &it.text).eq(step.statements().map(|it| &it.text))
        };
        let is_long = step.statements().any(|it| it.text.len() > WRITE) && text.len() > WRITE;
        let mut earlier = shown.range(..index).map(|it| &self.steps[*it]);
        let Some(first) = earlier.find(is_same).filter(|_| is_long) else { return text };
        let values = step.statements().flat_map(|it| &it.parameters);
        let values = Vec::from_iter(values.map(|it| statements::literal(it))).join(", ");
        let values = if values.is_empty() { values } else { format!(", with {values}") };
        format!("{} (as at {}{values})", words::shorten(&text, 60, &[]), first.at)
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
            StoryLine { at: at.0, node: self.nodes.name(step.slot).to_owned(), kind, text }
        };
        let peer = match step.role {
            Role::Exchange(peer) => self.nodes.name(peer),
            Role::Fault => {
                return vec![line(step.at, StoryLineKind::Fault, step.text.clone(), &[])];
            }
            Role::Event => {
                let text =
                    match step.text.split_once(": ").filter(|_| step.text.starts_with("ends")) {
                        Some((end, words)) => {
                            format!("{end}: {}", words::shorten(words, TEXT, &self.values))
                        }
                        None => step.text.clone(),
                    };
                return vec![line(step.at, StoryLineKind::Call, text, &[repeats])];
            }
            Role::Output => {
                let text = match &step.exception {
                    Some(it) => {
                        format!("output: {}", it.text(&step.text))
                    }
                    None => format!("output: {}", words::shorten(&step.text, WRITE, &self.values)),
                };
                return vec![line(step.at, StoryLineKind::Detail, text, &[repeats])];
            }
        };
        let asked = self.request_once(index, shown);
        let answer = words::shorten(step.reply(), TEXT, &self.values);
        let repeats = step.is_abandoned.then(|| "not committed".to_owned()).or(repeats);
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
