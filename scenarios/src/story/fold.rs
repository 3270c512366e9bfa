//! Emits story lines and summarizes the critical sections omitted between them.

use super::words::{count, list};
use super::writer::Consequence;
use super::{LineKind, StoryLine};
use locklab_protocols::id::ClientId;
use locklab_protocols::time::Time;
use std::collections::{BTreeMap, BTreeSet};

/// Emits the lines of a story, in order.
pub(super) struct StoryLines<'a> {
    tell: &'a mut dyn FnMut(StoryLine),
    /// The lines with the latest time. The next line may be merged into one of them.
    moment: Vec<StoryLine>,
    folded: Folded,
}

impl<'a> StoryLines<'a> {
    pub(super) fn new(tell: &'a mut dyn FnMut(StoryLine)) -> Self {
        Self { tell, moment: Vec::new(), folded: Folded::default() }
    }

    /// Records the sections that are omitted before the next line.
    pub(super) fn leave_out(&mut self, folded: Folded) {
        self.folded.merge(folded);
    }

    /// Emits a line. If a fault affects several nodes at once, their lines are merged into one.
    pub(super) fn tell(&mut self, line: StoryLine) {
        if let Some(fold) = std::mem::take(&mut self.folded).into_line() {
            self.push(fold);
        }
        let alike = |known: &&mut StoryLine| {
            known.mark == LineKind::Fault && known.node.is_some() && {
                let rest = known.text.strip_prefix(line.text.as_str());
                rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(TOO))
            }
        };
        let now = self.moment.iter_mut().rev().take_while(|known| known.at == line.at);
        let first = now.filter(|_| line.mark == LineKind::Fault).find(alike);
        match (first, line.node) {
            (Some(first), Some(node)) if first.text == line.text => {
                first.text += &format!("{TOO}{node})");
            }
            (Some(first), Some(node)) => {
                first.text.pop();
                first.text += &format!(", {node})");
            }
            _ => self.push(line),
        }
    }

    /// Emits the remaining lines.
    pub(super) fn finish(mut self) {
        if let Some(fold) = std::mem::take(&mut self.folded).into_line() {
            self.push(fold);
        }
        self.moment.into_iter().for_each(self.tell);
    }

    fn push(&mut self, line: StoryLine) {
        if self.moment.last().is_some_and(|last| last.at != line.at) {
            self.moment.drain(..).for_each(&mut *self.tell);
        }
        self.moment.push(line);
    }
}

/// Starts the list of the other nodes in a merged line.
const TOO: &str = " (also: ";

/// Anomalies of a kind that the story has already shown.
#[derive(Debug, Default)]
pub(super) struct Repeats {
    /// How often each occurred, by its [summary](Consequence::summary).
    counts: BTreeMap<(&'static str, &'static str), usize>,
    first: Option<Time>,
}

impl Repeats {
    pub(super) fn add(&mut self, at: Time, kinds: &[Consequence]) {
        for anomaly in kinds.iter().filter_map(|kind| kind.summary()) {
            *self.counts.entry(anomaly).or_default() += 1;
            self.first.get_or_insert(at);
        }
    }

    fn merge(&mut self, other: &Self) {
        for (anomaly, times) in &other.counts {
            *self.counts.entry(*anomaly).or_default() += times;
        }
        self.first = self.first.into_iter().chain(other.first).min();
    }

    /// A section is summarized when it ends, so its anomalies can precede the previous line. The
    /// time of the first one makes that visible.
    fn describe(&self) -> Option<String> {
        let first = self.first?;
        let counts = self.counts.iter().map(|((noun, rest), times)| count(*times, noun) + rest);
        let counts = Vec::from_iter(counts).join(", ");
        let is_single = self.counts.values().sum::<usize>() == 1;
        Some(match is_single {
            true => format!("{counts} (at {first})"),
            false => format!("{counts} (from {first} on)"),
        })
    }
}

/// The critical sections omitted since the last line.
#[derive(Debug, Default)]
pub(super) struct Folded {
    sections: usize,
    repeats: Repeats,
    clients: BTreeSet<ClientId>,
    last: Time,
}

impl Folded {
    /// Counts a section that ended at this time, with the anomalies that it repeats.
    pub(super) fn add_section(
        &mut self,
        client: Option<ClientId>,
        ended: Time,
        repeats: Option<&Repeats>,
    ) {
        self.sections += 1;
        if let Some(repeats) = repeats {
            self.repeats.merge(repeats);
        }
        self.clients.extend(client);
        self.last = ended;
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.sections += other.sections;
        self.repeats.merge(&other.repeats);
        self.clients.extend(other.clients);
        self.last = self.last.max(other.last);
    }

    fn into_line(self) -> Option<StoryLine> {
        let Self { sections, repeats, clients, last } = self;
        let (noun, repeats) = match repeats.describe() {
            _ if sections == 0 => return None,
            None => ("uneventful critical section", String::new()),
            Some(repeats) => ("critical section", format!("; not shown: {repeats}")),
        };
        let sections = count(sections, noun);
        let text = format!("{sections} by {} until {last}{repeats}", list(clients));
        Some(StoryLine { at: last, node: None, text, mark: LineKind::Fold })
    }
}
