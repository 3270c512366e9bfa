//! The lines of the table: one block for each of the four questions, and one for the costs.

use super::words::size;
use super::{Answer, OutcomeTable, Row, Safety, Word, latency};
use locklab_comparison::costs::Costs;
use locklab_limits::advice::Column;
use locklab_limits::wording::exact_duration;
use locklab_scenarios::questions::{Objective, Question, Stall};
use locklab_text::terminal::TextStyle;

/// A row whose waits are all shorter than this, in milliseconds, is left out.
const NOTABLE_WAIT_MS: u64 = 1_000;

/// The label of the rows in which no lock loses data.
const OTHER_FAULTS: &str = "other faults";

/// The answers to one question.
pub(crate) struct Block {
    pub(crate) title: &'static str,
    pub(crate) lines: Vec<Line>,
}

/// A label with one cell for each lock.
pub(crate) struct Line {
    pub(crate) label: &'static str,
    pub(crate) words: Vec<Word>,
}

impl Answer {
    pub(super) fn safety(&self, objective: Objective) -> &Safety {
        if objective == Objective::Fenced { &self.fenced } else { &self.unfenced }
    }
}

impl OutcomeTable<'_> {
    /// Returns the blocks that have any line.
    pub(crate) fn blocks(&self) -> Vec<Block> {
        let is_measured = |it: &Answer| it.survival.is_some();
        let waits = |it: &Answer| {
            it.stall.as_ref().is_some_and(|it| it.result >= Stall::Millis(NOTABLE_WAIT_MS))
        };
        let blocks = [
            (
                "Without fencing, the smallest fault that loses data",
                self.harms(Objective::Unfenced),
            ),
            ("With fencing, the smallest fault that loses data", self.harms(Objective::Fenced)),
            (
                "The longest job or fault after which a healthy holder still finishes",
                self.lines(Objective::Abort, &is_measured),
            ),
            (
                "How long the next client waits, typically / at worst",
                self.lines(Objective::Stall, &waits),
            ),
            ("Costs", self.costs()),
        ];
        let blocks = blocks.into_iter().filter(|(_, lines)| !lines.is_empty());
        blocks.map(|(title, lines)| Block { title, lines }).collect()
    }

    /// Returns the rows in which some lock has a notable answer.
    fn lines(&self, objective: Objective, is_notable: &dyn Fn(&Answer) -> bool) -> Vec<Line> {
        let line = |row: &Row| {
            let word = |(lock, answer): (usize, &Answer)| {
                let mut word = answer.word(objective);
                let is_alone =
                    self.column(&self.locks[lock].name).is_some_and(|it| it.lacks_replicas);
                let is_loss = matches!(row.question, Question::ServerLost | Question::RegionLost);
                word.text.extend(
                    (is_alone && is_loss && objective == Objective::Stall)
                        .then_some(" (one server)"),
                );
                word
            };
            Line {
                label: row.question.name(),
                words: row.answers.iter().enumerate().map(word).collect(),
            }
        };
        self.rows.iter().filter(|row| row.answers.iter().any(is_notable)).map(line).collect()
    }

    /// Returns the rows in which some lock loses data or was not tested, and one line for all others.
    fn harms(&self, objective: Objective) -> Vec<Line> {
        let is_notable =
            |it: &Answer| matches!(it.safety(objective), Safety::Unsafe(..) | Safety::NotTested);
        let mut lines = self.lines(objective, &is_notable);
        let others =
            Vec::from_iter(self.rows.iter().filter(|row| !row.answers.iter().any(is_notable)));
        let weakest = |lock: usize| {
            let answers = others.iter().map(|row| &row.answers[lock]);
            let open =
                answers.clone().filter(|it| matches!(it.safety(objective), Safety::NoneFound(_)));
            let is_timed = |it: &&Answer| {
                it.question.has_size()
                    && !matches!(it.question, Question::NoFault | Question::ClocksDrift)
            };
            let reach = open.clone().filter(is_timed).filter_map(|it| it.reach).min();
            let rank = |it: &&Answer| match it.safety(objective) {
                Safety::NotAffected(_) => 2,
                Safety::Safe(_) => 1,
                _ => 0,
            };
            let mut word = answers.min_by_key(rank)?.word(objective);
            if open.count() > 0 {
                let text = reach.map(|it| format!("no loss up to {}", size(Question::NoFault, it)));
                word = Word {
                    text: text.unwrap_or("none found".to_owned()),
                    style: TextStyle::Dim,
                    ..word
                };
            }
            Some(word)
        };
        let words: Option<_> = (0..self.locks.len()).map(weakest).collect();
        let label = if lines.is_empty() { "any fault" } else { OTHER_FAULTS };
        lines.extend(words.map(|words| Line { label, words }));
        lines
    }

    fn costs(&self) -> Vec<Line> {
        let Some(searches) = self.searches else { return Vec::new() };
        let line = |label, text: &dyn Fn(&str) -> Option<String>| {
            let texts = Vec::from_iter(self.locks.iter().map(|lock| text(&lock.name)));
            let word = |text: &Option<String>| Word::plain(text.as_deref().unwrap_or("-"));
            texts
                .iter()
                .any(Option::is_some)
                .then(|| Line { label, words: texts.iter().map(word).collect() })
        };
        let cost = |label, text: &dyn Fn(&Costs) -> Option<String>| {
            line(label, &|lock| text(searches.costs.get(lock)?))
        };
        let ratio = |count: Option<u64>, unit: f64| Some(format!("{:.1}", count? as f64 / unit));
        let lease = |it: &Column| {
            let kind = if it.renews { "renewed" } else { "fixed" };
            Some(format!("{}, {kind}", exact_duration(it.lease_ms?)))
        };
        // The reports of earlier releases have these two amounts in place of all others.
        let is_earlier = searches.evidence.iter().all(|it| it.reach.is_none());
        let earlier = |lock: &str| self.column(lock).filter(|_| is_earlier);
        let lines = [
            line("tolerated pause", &|lock| Some(earlier(lock)?.tolerated_pause.words())),
            line("takeover", &|lock| Some(earlier(lock)?.takeover.words())),
            line("lease", &|lock| lease(self.column(lock)?)),
            cost("servers", &|it| Some(it.servers.to_string())),
            cost("uncontended latency", &|it| it.latency_us.map(latency)),
            cost("messages per grant", &|it| ratio(it.messages_per_grant_permille, 1e3)),
            cost("syncs per grant", &|it| ratio(it.syncs_per_grant_permille, 1e3)),
            cost("idle messages per s", &|it| ratio(it.idle_messages_per_minute, 60.0)),
        ];
        lines.into_iter().flatten().collect()
    }
}
