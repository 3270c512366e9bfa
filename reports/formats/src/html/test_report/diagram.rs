//! Draws the story of a finding. A saved report has nothing else, so the story's text is read.

use crate::diagram::{Arrow, ArrowFate, Band, Bar, Diagram};
use crate::report::{ReportFailure, ReportLine};
use locklab_test_report::{StoryLine, StoryLineKind, TestFinding};
use std::collections::BTreeSet;

/// The most characters of a message beside the diagram. The steps below it have the rest.
const MAX_LABEL: usize = 72;

/// How long before its arrival a message is drawn as sent, unless the story says when it was.
const LATENCY: u64 = 200_000;

/// The style of a line.
pub(super) fn mark(lines: &[StoryLine], index: usize) -> &'static str {
    let is_decisive = |it: &StoryLine| it.node.is_empty() && it.text.starts_with("(^ decisive");
    let line = &lines[index];
    match line.kind {
        StoryLineKind::Fault => "fault",
        _ if lines.get(index + 1).is_some_and(is_decisive) => "consequence",
        StoryLineKind::Detail if line.node.is_empty() => "fold",
        StoryLineKind::Detail if Message::of(line).is_some_and(|it| it.is_disturbed()) => {
            "consequence"
        }
        StoryLineKind::Call | StoryLineKind::Detail => "event",
    }
}

struct Message<'a> {
    is_request: bool,
    server: &'a str,
    text: &'a str,
    fate: &'a str,
}

impl<'a> Message<'a> {
    fn of(line: &'a StoryLine) -> Option<Self> {
        let mut parts = line.text.split("  ");
        let (arrow @ ("->" | "<-"), server) = parts.next()?.split_once(' ')? else { return None };
        let (text, fate) = (parts.next()?, parts.next().filter(|it| it.starts_with('(')));
        Some(Self { is_request: arrow == "->", server, text, fate: fate.unwrap_or_default() })
    }

    fn is_disturbed(&self) -> bool {
        let remarks = ["more like it", "answered at", "its request of", "not seen without"];
        !self.fate.is_empty() && remarks.iter().all(|it| !self.fate.contains(it))
    }

    /// The request and the reply, if the line has both.
    fn exchange(&self) -> Option<(&'a str, &'a str)> {
        self.text.rsplit_once(" => ").filter(|_| self.is_request)
    }

    fn label(&self) -> String {
        let short = |word: &str| match word.char_indices().nth(24) {
            Some(_) => word.chars().take(20).chain(['\u{2026}']).collect(),
            None => word.to_owned(),
        };
        let cut = |text: &str, length: usize| -> String {
            let text = text.split(' ').map(short).collect::<Vec<_>>().join(" ");
            let rest = (text.chars().count() > length).then_some('\u{2026}');
            text.chars().take(length).chain(rest).collect()
        };
        let text = match self.exchange() {
            Some((request, reply)) => {
                format!("{} => {}", cut(request, MAX_LABEL), cut(reply, MAX_LABEL / 2))
            }
            None => cut(self.text, MAX_LABEL),
        };
        let arrow = if self.is_request { '\u{2192}' } else { '\u{2190}' };
        format!("{arrow} {} {text} {}", self.server, self.fate).trim_end().to_owned()
    }
}

/// The nanoseconds of the number of seconds that follows some words.
fn time_after(text: &str, words: &str) -> Option<u64> {
    let seconds: f64 = text.split_once(words)?.1.split(' ').next()?.parse().ok()?;
    Some((seconds * 1e9) as u64)
}

/// The process of a node such as `c1.2`, whose threads have their own lanes.
fn process(node: &str) -> &str {
    node.split('.').next().unwrap_or(node)
}

struct Drawing<'a> {
    lines: &'a [StoryLine],
    lanes: Vec<&'a str>,
    end: u64,
    /// Whether a message has its line when it is sent, as in an application, and not when it arrives.
    has_send_times: bool,
}

/// A finding as a run with a diagram.
pub(super) fn run(finding: &TestFinding) -> ReportFailure {
    let all = &finding.story;
    let end = all.last().map_or(0, |line| line.at);
    // The last line of an application's story is its violation, which has a row of its own.
    let lines = &all[..all.len().saturating_sub(finding.invariant.is_some().into())];
    let servers = lines.iter().filter_map(|line| Some(Message::of(line)?.server));
    let nodes = lines.iter().map(|line| &*line.node).chain(servers).filter(|it| !it.is_empty());
    let lanes = Vec::from_iter(BTreeSet::from_iter(nodes));
    let drawing = Drawing { lines, lanes, end, has_send_times: finding.invariant.is_some() };
    let row = |(index, line): (usize, &StoryLine)| ReportLine {
        at: line.at,
        node: Some(line.node.clone()).filter(|it| !it.is_empty()),
        mark: mark(lines, index).to_owned(),
        text: Message::of(line).map_or_else(|| line.text.clone(), |it| it.label()),
    };
    let text = match &finding.invariant {
        Some(name) => format!("\"{name}\" is violated: {}", finding.summary),
        None => format!("{} is violated: {}", finding.guarantee, finding.description()),
    };
    let violation = ReportLine { at: drawing.end, node: None, mark: "break".to_owned(), text };
    let story: Vec<ReportLine> = lines.iter().enumerate().map(row).chain([violation]).collect();
    let diagram = Diagram {
        from: 0,
        to: drawing.end,
        run_end: drawing.end,
        lines: (0, story.len()),
        lanes: drawing.lanes.iter().map(|it| (*it).to_owned()).collect(),
        lanes_left_out: 0,
        messages: lines
            .iter()
            .flat_map(|line| [drawing.arrow(line), drawing.reply(line)])
            .flatten()
            .collect(),
        messages_left_out: 0,
        beliefs: (0..lines.len()).filter_map(|index| drawing.belief(index)).collect(),
        accounts: Vec::new(),
        bands: (0..lines.len()).filter_map(|index| drawing.band(index)).collect(),
        tokens: Vec::new(),
        leaders: Vec::new(),
        endings: Vec::new(),
    };
    let [protocol, scenario, replay] = Default::default();
    ReportFailure {
        protocol,
        scenario,
        seed: 0,
        breaks: Vec::new(),
        story,
        diagram: Some(diagram),
        replay,
    }
}

impl Drawing<'_> {
    fn lane(&self, node: &str) -> Option<usize> {
        self.lanes.iter().position(|it| *it == node)
    }

    fn arrow(&self, line: &StoryLine) -> Option<Arrow> {
        // A delayed message has a second line when it arrives.
        let message = Message::of(line).filter(|it| !it.fate.ends_with("arrives now)"))?;
        let (client, server) = (self.lane(&line.node)?, self.lane(message.server)?);
        let (from, to) = if message.is_request { (client, server) } else { (server, client) };
        let (sent, arrived) = match time_after(message.fate, "delayed until ") {
            _ if message.fate.starts_with("(lost") => (line.at, None),
            Some(arrived) => (line.at, Some(arrived)),
            None if self.has_send_times => (line.at, Some(line.at.saturating_add(LATENCY))),
            None => (line.at.saturating_sub(LATENCY), Some(line.at)),
        };
        // The story gives times in whole milliseconds.
        let is_arrival =
            |it: &&StoryLine| Message::of(it).is_some_and(|it| it.text == message.text);
        let exact = |at| {
            self.lines
                .iter()
                .filter(is_arrival)
                .map(|it| it.at)
                .find(|it| (at..at + 1_000_000).contains(it))
        };
        let arrived = arrived.map(|at| exact(at).unwrap_or(at));
        let fate = if arrived.is_some() { ArrowFate::Delivered } else { ArrowFate::Lost };
        let text = message.exchange().map_or(message.text, |(request, _)| request).to_owned();
        Some(Arrow { from, to, sent, arrived, fate, text })
    }

    /// The reply on the line of its request.
    fn reply(&self, line: &StoryLine) -> Option<Arrow> {
        let message = Message::of(line)?;
        let (from, to) = (self.lane(message.server)?, self.lane(&line.node)?);
        let sent =
            time_after(message.fate, "answered at ").unwrap_or(line.at.saturating_add(LATENCY));
        let (arrived, text) =
            (Some(sent.saturating_add(LATENCY)), message.exchange()?.1.to_owned());
        Some(Arrow { from, to, sent, arrived, fate: ArrowFate::Delivered, text })
    }

    /// The period from a grant until its holder releases the lock, learns of its loss, or crashes.
    fn belief(&self, index: usize) -> Option<Bar> {
        let grant = Some(&self.lines[index])
            .filter(|it| it.text.starts_with("acquire returns: granted"))?;
        let mut calls = self.lines[..index].iter().rev().filter(|it| it.node == grant.node);
        let (lock, _) =
            calls.find_map(|it| it.text.strip_prefix("calls acquire("))?.split_once(')')?;
        let ending = |line: &StoryLine| match line.kind {
            StoryLineKind::Fault if line.node == process(&grant.node) => {
                line.text.starts_with("crashes").then_some((line.at, "crashed"))
            }
            StoryLineKind::Call if line.node == grant.node => match &*line.text {
                text if text == format!("calls release({lock})") => Some((line.at, "released")),
                text => (text.contains("returns: lost") || text.ends_with("is lost"))
                    .then_some((line.at, "lost")),
            },
            _ => None,
        };
        let (to, end) = self.lines[index..].iter().find_map(ending).unwrap_or((self.end, "open"));
        let (lane, lock, end) = (self.lane(&grant.node)?, lock.to_owned(), end.to_owned());
        Some(Bar { lane, lock, from: grant.at, to, token: None, end })
    }

    fn band(&self, index: usize) -> Option<Band> {
        let fault = Some(&self.lines[index]).filter(|it| it.kind == StoryLineKind::Fault)?;
        let kinds =
            [("is paused", "pause"), ("crashes", "crash"), ("loses power", "crash"), ("", "fault")];
        let (_, kind) = kinds.into_iter().find(|(start, _)| fault.text.starts_with(start))?;
        let restart = self.lines[index..].iter().find(|it| {
            it.node == fault.node
                && ["restarts", "starts"].iter().any(|text| it.text.starts_with(text))
        });
        // A request may follow a colon.
        let to = match time_after(fault.text.split(':').next()?, " for ") {
            Some(duration) => fault.at.saturating_add(duration).min(self.end),
            None => (kind == "crash").then(|| restart.map_or(self.end, |it| it.at))?,
        };
        let lanes = (0..self.lanes.len()).filter(|it| process(self.lanes[*it]) == fault.node);
        let text = format!("{} {}", fault.node, fault.text);
        Some(Band { lanes: lanes.collect(), kind: kind.to_owned(), from: fault.at, to, text })
    }
}
