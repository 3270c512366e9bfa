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

/// The critical sections omitted since the last line.
#[derive(Debug, Default)]
pub(super) struct Folded {
    sections: usize,
    /// How often they repeat each anomaly that the story has already shown, by its summary.
    repeated: BTreeMap<(&'static str, &'static str), usize>,
    clients: BTreeSet<ClientId>,
    last: Time,
}

impl Folded {
    /// Counts a section that ended at this time, with the consequences that it repeats.
    pub(super) fn add_section(
        &mut self,
        client: Option<ClientId>,
        ended: Time,
        repeated: Option<&BTreeMap<Consequence, usize>>,
    ) {
        self.sections += 1;
        for (kind, times) in repeated.into_iter().flatten() {
            if let Some(anomaly) = kind.summary() {
                *self.repeated.entry(anomaly).or_default() += times;
            }
        }
        self.clients.extend(client);
        self.last = ended;
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.sections += other.sections;
        for (anomaly, times) in other.repeated {
            *self.repeated.entry(anomaly).or_default() += times;
        }
        self.clients.extend(other.clients);
        self.last = self.last.max(other.last);
    }

    fn into_line(self) -> Option<StoryLine> {
        let Self { sections, repeated, clients, last } = self;
        let (noun, repeats) = match sections {
            0 => return None,
            _ if repeated.is_empty() => ("uneventful critical section", String::new()),
            _ => {
                let counts =
                    repeated.iter().map(|((noun, rest), times)| count(*times, noun) + rest);
                ("critical section", format!("; not shown: {}", Vec::from_iter(counts).join(", ")))
            }
        };
        let sections = count(sections, noun);
        let text = format!("{sections} by {} until {last}{repeats}", list(clients));
        Some(StoryLine { at: last, node: None, text, mark: LineKind::Fold })
    }
}
