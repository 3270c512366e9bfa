//! Emits story lines and summarizes the critical sections omitted between them.

use super::words::{count, list};
use super::writer::Consequence;
use super::{LineKind, StoryLine};
use locklab_contract::id::ClientId;
use locklab_contract::time::Time;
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

/// The critical sections and anomalies omitted since the last line.
#[derive(Debug, Default)]
pub(super) struct Folded {
    sections: usize,
    /// How often each anomaly occurred, by its [summary](Consequence::summary).
    anomalies: BTreeMap<(&'static str, &'static str), usize>,
    clients: BTreeSet<ClientId>,
    /// When the last of the sections ended.
    last: Time,
    last_anomaly: Time,
}

impl Folded {
    /// Counts a section that ended at this time.
    pub(super) fn add_section(&mut self, client: Option<ClientId>, ended: Time) {
        self.sections += 1;
        self.clients.extend(client);
        self.last = ended;
    }

    /// Counts the anomalies of an omitted line.
    pub(super) fn add_anomalies(&mut self, at: Time, kinds: &[Consequence]) {
        for anomaly in kinds.iter().filter_map(|kind| kind.summary()) {
            *self.anomalies.entry(anomaly).or_default() += 1;
            self.last_anomaly = at;
        }
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.sections += other.sections;
        for (anomaly, times) in other.anomalies {
            *self.anomalies.entry(anomaly).or_default() += times;
        }
        self.clients.extend(other.clients);
        self.last = self.last.max(other.last);
        self.last_anomaly = self.last_anomaly.max(other.last_anomaly);
    }

    fn into_line(self) -> Option<StoryLine> {
        let Self { sections, anomalies, clients, last, last_anomaly } = self;
        let noun =
            if anomalies.is_empty() { "uneventful critical section" } else { "critical section" };
        let mut parts = Vec::new();
        if sections > 0 {
            parts.push(format!("{} by {} until {last}", count(sections, noun), list(clients)));
        }
        if !anomalies.is_empty() {
            let more = |((noun, rest), times)| count(times, &format!("more {noun}")) + rest;
            let anomalies = Vec::from_iter(anomalies.into_iter().map(more));
            parts.push(format!("not shown: {}", anomalies.join(", ")));
        }
        let (at, text) = (last.max(last_anomaly), parts.join("; "));
        (!text.is_empty()).then_some(StoryLine { at, node: None, text, mark: LineKind::Fold })
    }
}
