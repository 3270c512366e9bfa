//! Terminal output for one check.

use super::words::after;
use super::{CheckVerdict, CheckedConfiguration, CheckedGuarantee};
use locklab_text::terminal::{Terminal, TextStyle};

/// The widest name of a guarantee.
const NAMES: usize = 16;

/// The findings in one configuration; with the stories, if they are wanted.
pub fn page(checked: &CheckedConfiguration, terminal: &Terminal, stories: bool) -> String {
    let title = format!("{}: {}", checked.protocol, checked.about);
    let mut page = format!("{}\n\n", terminal.paint(TextStyle::Bold, &terminal.wrap(&title, 2)));
    for judged in &checked.guarantees {
        page += &line(judged, terminal);
    }
    for landmark in &checked.landmarks {
        let (paint, word) = if landmark.found {
            (TextStyle::Plain, "goal reached")
        } else {
            (TextStyle::Bad, "NOT found")
        };
        let steps = after(landmark.story.len());
        let text = terminal.wrap(&format!("  {word}{steps}: {}", landmark.name), 4);
        page += &format!("{}\n", terminal.paint(paint, &text));
    }
    for goal in &checked.missed {
        let text = format!("  goal {goal}: NOT reached, so the check proves nothing");
        page += &format!("{}\n", terminal.paint(TextStyle::Bad, &text));
    }
    page += &format!("{}\n", terminal.wrap(&format!("  bounds: {}", checked.bounds), 4));
    page += &format!("{}\n", terminal.wrap(&format!("  {}", checked.cut()), 4));
    let (states, generated) = (checked.states, checked.generated);
    page += &format!("  {states} distinct states, {generated} generated\n\n");
    if stories {
        let is_broken = |judged: &&CheckedGuarantee| judged.verdict == CheckVerdict::Broken;
        let broken = checked.guarantees.iter().filter(is_broken);
        for judged in broken {
            page +=
                &told(&format!("Counterexample for {}", judged.guarantee), &judged.story, terminal);
        }
        for landmark in checked.landmarks.iter().filter(|landmark| !landmark.story.is_empty()) {
            page += &told(&format!("Example: {}", landmark.name), &landmark.story, terminal);
        }
    }
    page
}

fn line(judged: &CheckedGuarantee, terminal: &Terminal) -> String {
    let fine = judged.verdict == judged.expected;
    let word = judged.word();
    let paint = match (fine, judged.verdict) {
        (true, CheckVerdict::Exhausted) => TextStyle::Good,
        (true, _) => TextStyle::Notable,
        (false, _) => TextStyle::Bad,
    };
    let wrong = match (fine, judged.verdict, judged.expected) {
        (true, ..) | (_, CheckVerdict::Unknown, _) => String::new(),
        (.., CheckVerdict::Broken) => {
            "; expected a VIOLATION, but the search found none".to_owned()
        }
        (_, CheckVerdict::NotExercised, _) => ", so the check proves nothing".to_owned(),
        (_, CheckVerdict::Exhausted | CheckVerdict::Broken, _) => {
            "; expected it to HOLD".to_owned()
        }
    };
    let reason = judged.reason.as_ref().map_or_else(String::new, |reason| format!(": {reason}"));
    let text = format!("  {:NAMES$}  {word}{wrong}{reason}", judged.guarantee);
    format!("{}\n", terminal.paint(paint, &terminal.wrap(&text, NAMES + 4)))
}

fn told(title: &str, story: &[String], terminal: &Terminal) -> String {
    let mut text = format!("{}\n", terminal.paint(TextStyle::Bold, title));
    for (place, line) in story.iter().enumerate() {
        let line = terminal.wrap(&format!("  {:>3}  {line}", place + 1), 7);
        text += &format!("{line}\n");
    }
    text + "\n"
}
