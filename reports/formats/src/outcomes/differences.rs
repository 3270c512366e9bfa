//! Says in a few sentences how the locks of a table differ.

use super::{Answer, KNOWN_MARK, OutcomeTable, Safety};
use locklab_limits::wording::list;
use locklab_scenarios::questions::Stall;

/// A weakness, with its verb phrase in the singular and in the plural.
struct Weakness {
    verbs: [&'static str; 2],
    /// Whether a lock has it; `None` if the runs do not show that.
    test: fn(&Answer) -> Option<bool>,
    /// Whether it rests on a violation that may be beyond the bounds of the row.
    is_marked: fn(&Answer) -> bool,
}

const WEAKNESSES: [Weakness; 3] = [
    Weakness {
        verbs: ["is unsafe without fencing", "are unsafe without fencing"],
        test: |answer| is_unsafe(&answer.unfenced),
        is_marked: |answer| answer.unfenced.is_marked(),
    },
    Weakness {
        verbs: ["fails even with fencing", "fail even with fencing"],
        test: |answer| is_unsafe(&answer.fenced),
        is_marked: |answer| answer.fenced.is_marked(),
    },
    Weakness {
        verbs: ["stops granting", "stop granting"],
        test: |answer| {
            let stops = answer.stall.as_ref()?.result == Stall::Endless;
            (stops || answer.is_thorough).then_some(stops)
        },
        is_marked: |_| false,
    },
];

fn is_unsafe(safety: &Safety) -> Option<bool> {
    match safety {
        Safety::Unsafe(..) => Some(true),
        Safety::Safe(_) | Safety::NotAffected(_) => Some(false),
        Safety::NoneFound(_) | Safety::NoWork(_) | Safety::NoTokens | Safety::NotTested => None,
    }
}

impl OutcomeTable<'_> {
    /// Returns one sentence for each weakness and group of locks that have it.
    pub(crate) fn differences(&self) -> Vec<String> {
        WEAKNESSES
            .iter()
            .flat_map(|weakness| self.sentences(weakness))
            .chain(self.harmless_pauses())
            .collect()
    }

    fn sentences(&self, weakness: &Weakness) -> Vec<String> {
        let mut groups: Vec<(Vec<Option<bool>>, Vec<String>)> = Vec::new();
        for row in &self.rows {
            let results = Vec::from_iter(row.answers.iter().map(weakness.test));
            // A weakness is mentioned in the row that causes it, and not in those that include it.
            let included =
                self.rows.iter().filter(|it| row.question.includes().contains(&it.question));
            let is_inherited = |lock: usize| {
                included.clone().any(|it| (weakness.test)(&it.answers[lock]) == Some(true))
            };
            if (0..results.len()).all(|lock| results[lock] != Some(true) || is_inherited(lock)) {
                continue;
            }
            let is_marked = row.answers.iter().any(weakness.is_marked);
            let fault =
                format!("{}{}", row.question.clause(), if is_marked { KNOWN_MARK } else { "" });
            match groups.iter_mut().find(|(known, _)| *known == results) {
                Some((_, faults)) => faults.push(fault),
                None => groups.push((results, vec![fault])),
            }
        }
        let sentence = |(results, faults): (Vec<Option<bool>>, Vec<String>)| {
            let locks = self.locks().iter().zip(&results).filter(|(_, it)| **it == Some(true));
            let names = Vec::from_iter(locks.map(|(lock, _)| &lock.name));
            let subject = match names.len() {
                0 => return None,
                _ if results.len() == 1 || results.contains(&None) => list(&names),
                count if count < results.len() => format!("Only {}", list(&names)),
                2 => "Both".to_owned(),
                _ => "All".to_owned(),
            };
            let faults = match faults.split_last()? {
                (last, []) => last.clone(),
                (last, others) => format!("{} or {last}", others.join(", ")),
            };
            Some(format!(
                "{subject} {} when {faults}.",
                weakness.verbs[usize::from(names.len() > 1)]
            ))
        };
        groups.into_iter().filter_map(sentence).collect()
    }
}
