//! Pieces of terminal output that several commands print.

use locklab_formats::gate::{BaselineChange, ChangeReason};
use locklab_scenarios::story::{LineKind, StoryLine};
use locklab_text::terminal::{Terminal, TextStyle};
use std::fmt::Write as _;

pub(crate) fn heading(terminal: &Terminal, text: &str) -> String {
    format!("{}\n\n", terminal.paint(TextStyle::Bold, text))
}

/// One line of a story, wrapped below its text.
pub(crate) fn story_line(line: &StoryLine, terminal: &Terminal) -> String {
    let paint = match line.mark {
        LineKind::Event => TextStyle::Plain,
        LineKind::Consequence => TextStyle::Notable,
        LineKind::Fault => TextStyle::Fault,
        LineKind::Break => TextStyle::Bad,
        LineKind::Fold => TextStyle::Dim,
    };
    let text = terminal.wrap(&line.to_string(), StoryLine::TEXT_COLUMN);
    format!("{}\n", terminal.paint(paint, &text))
}

/// Lists changes, one per line, grouped by lock and scenario.
pub(crate) fn baseline_changes(changes: &[BaselineChange], terminal: &Terminal) -> String {
    let mut page = String::new();
    for group in changes.chunk_by(|one, other| one.place() == other.place()) {
        let _ = writeln!(page, "{}", terminal.paint(TextStyle::Bold, &group[0].place()));
        for change in group {
            let BaselineChange { what, was, is, note, .. } = change;
            let what = what.as_deref().unwrap_or("");
            let note = note.as_ref().map(|note| format!("  ({note})")).unwrap_or_default();
            let text = format!("  {:<11} {what:<17} {was} -> {is}{note}", change.why.name());
            let style = match change.why {
                why if why.is_regression() => TextStyle::Bad,
                ChangeReason::Better => TextStyle::Good,
                _ => TextStyle::Plain,
            };
            let _ = writeln!(page, "{}", terminal.paint(style, &terminal.wrap(&text, 32)));
            if let Some(replay) = &change.replay
                && change.why.is_regression()
            {
                let _ = writeln!(page, "              {replay}");
            }
        }
        page.push('\n');
    }
    page
}
