//! The text of a cell.

use super::{Answer, Example, KNOWN_MARK, RACE_MARK, Safety};
use locklab_limits::wording::duration;
use locklab_scenarios::questions::{Companion, Harm, Limit, Objective, Question, Stall};
use locklab_text::terminal::TextStyle;

/// One cell of the table.
#[derive(Clone, Debug)]
pub(crate) struct Word {
    pub(crate) text: String,
    pub(crate) style: TextStyle,
    pub(crate) example: Option<Example>,
    /// The time that it states, for a chart.
    pub(crate) millis: Option<u64>,
}

impl Word {
    pub(super) fn plain(text: impl Into<String>) -> Self {
        Self { text: text.into(), style: TextStyle::Plain, example: None, millis: None }
    }
}

/// Formats the size of a row's fault. It rounds down, so that a limit is never overstated.
pub(super) fn size(question: Question, size: u64) -> String {
    match question {
        Question::ClocksDrift => format!("{}%", (size / 1_000) as f64 / 10.0),
        _ => duration(size),
    }
}

/// Names the other faults that a harm needs, if there are any.
pub(super) fn companions(all: &[Companion]) -> Option<String> {
    Some(match all {
        [] => return None,
        [Companion::Pause] => "a pause".to_owned(),
        [Companion::Partition] => "a partition".to_owned(),
        [.., Companion::Pause] => "a partition and a pause".to_owned(),
        several => format!("{} partitions", several.len()),
    })
}

/// Formats a wait, to two digits.
fn wait(stall: Stall) -> String {
    match stall {
        Stall::Millis(millis @ ..9_950) => {
            format!("{} s", ((millis + 50) / 100).max(1) as f64 / 10.0)
        }
        Stall::Millis(millis) => duration(millis.saturating_add(500) / 1_000 * 1_000),
        Stall::UntilHealed => "until healed".to_owned(),
        Stall::Endless => "forever".to_owned(),
    }
}

impl Answer {
    /// The text of one of its results, as in the table.
    pub fn text(&self, objective: Objective) -> String {
        self.word(objective).text
    }

    /// Returns what shows one of its results.
    pub fn example(&self, objective: Objective) -> Option<Example> {
        self.word(objective).example
    }

    pub(crate) fn word(&self, objective: Objective) -> Word {
        let word = match objective {
            Objective::Unfenced => Some(self.safety_word(&self.unfenced, Harm::TwoHolders)),
            Objective::Fenced => Some(self.safety_word(&self.fenced, Harm::LostUpdate)),
            Objective::Abort => self.survival_word(),
            Objective::Stall => self.wait_word(),
        };
        word.unwrap_or(Word { style: TextStyle::Dim, ..Word::plain("-") })
    }

    /// A harm that is not the `usual` one or worse is named.
    fn safety_word(&self, safety: &Safety, usual: Harm) -> Word {
        let (mut text, style) = match (safety, self.reach) {
            (Safety::Unsafe(harm, _, Some(limit)), _) if *harm >= usual => {
                (self.amount(limit), TextStyle::Bad)
            }
            (Safety::Unsafe(.., Some(limit)), _) => {
                (format!("{}: {}", safety.words(), self.amount(limit)), TextStyle::Bad)
            }
            (Safety::NoneFound(_), Some(reach @ 1..)) => {
                (format!("no loss up to {}", size(self.question, reach)), TextStyle::Dim)
            }
            (Safety::Unsafe(..), _) => (safety.words().to_owned(), TextStyle::Bad),
            (Safety::Safe(_) | Safety::NotAffected(_), _) => {
                (safety.words().to_owned(), TextStyle::Good)
            }
            (Safety::NoWork(_), _) => (safety.words().to_owned(), TextStyle::Notable),
            _ => (safety.words().to_owned(), TextStyle::Dim),
        };
        let limit = safety.limit();
        text.extend(limit.is_some_and(|it| it.is_race).then_some(RACE_MARK));
        text.extend(
            matches!(safety, Safety::Unsafe(_, Example::Known(_), _)).then_some(KNOWN_MARK),
        );
        let is_time = self.question.has_size() && self.question != Question::ClocksDrift;
        Word {
            text,
            style,
            example: safety.example(),
            millis: limit.map(|it| it.tolerated).filter(|_| is_time),
        }
    }

    /// States the faults that a harm needs.
    pub(super) fn amount(&self, limit: &Limit) -> String {
        let own = match self.question {
            Question::HolderCrashes => "a crash".to_owned(),
            Question::ServerLost => "a lost server".to_owned(),
            Question::ServerLosesDisk => "a lost disk".to_owned(),
            Question::RegionLost => "a lost region".to_owned(),
            _ if limit.tolerated == 0 => "any".to_owned(),
            Question::NoFault => format!("jobs over {}", duration(limit.tolerated)),
            question => size(question, limit.tolerated),
        };
        let Some(others) = companions(&limit.companions) else { return own };
        format!("{} + {others}", own.trim_start_matches("a "))
    }

    fn survival_word(&self) -> Option<Word> {
        let survival = self.survival.as_ref()?;
        let (text, style) = match (self.question, survival.up_to) {
            (Question::NoFault, None) => ("any job".to_owned(), TextStyle::Good),
            (Question::NoFault, Some(0)) => ("no job".to_owned(), TextStyle::Notable),
            (Question::NoFault, Some(job)) => {
                (format!("jobs of up to {}", duration(job)), TextStyle::Notable)
            }
            (question, None) => {
                (if question.has_size() { "any" } else { "yes" }.to_owned(), TextStyle::Good)
            }
            (_, Some(0)) => ("no".to_owned(), TextStyle::Notable),
            (_, Some(size)) => (duration(size), TextStyle::Plain),
        };
        Some(Word {
            text,
            style,
            example: Some(Example::Run(survival.run.clone())),
            millis: survival.up_to,
        })
    }

    fn wait_word(&self) -> Option<Word> {
        let stall = self.stall.as_ref()?;
        let worst = wait(stall.result) + if self.starves { " for some" } else { "" };
        let text = match self.typical_stall.map(wait).filter(|typical| *typical != worst) {
            Some(typical) if !self.starves || self.typical_stall < Some(stall.result) => {
                format!("{typical} / {worst}")
            }
            _ => worst,
        };
        let style =
            if stall.result == Stall::Endless { TextStyle::Notable } else { TextStyle::Plain };
        let millis = if let Stall::Millis(millis) = stall.result { Some(millis) } else { None };
        Some(Word { text, style, example: Some(Example::Run(stall.run.clone())), millis })
    }
}
