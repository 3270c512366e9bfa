//! The gate's verdict as a pull request comment.

use super::{MAX_LISTED, WARNING, expected_violations, table};
use crate::escaped::{escaped, write_command};
use crate::exit::Exit;
use crate::gaps;
use crate::gate::{BaselineChange, GateVerdict};
use std::fmt::Write;

/// Renders the gate's verdict as Markdown, with the regressions first.
pub fn gate_markdown(verdict: &GateVerdict<'_>) -> String {
    let expected = verdict.expected_violations();
    let headline = match (verdict.exit(), expected.summary()) {
        (Exit::Broken, _) => "\u{274c} Locklab: the gate is RED".to_owned(),
        (Exit::Undecided, _) => format!("{WARNING} Locklab: the gate is inconclusive"),
        (_, Some(violations)) => {
            format!("{WARNING} Locklab: the gate is green, with {violations}")
        }
        (_, None) => "\u{2705} Locklab: the gate is green".to_owned(),
    };
    let mut page = format!("## {headline}\n\n{}.\n\n", verdict.counts());
    list(verdict.regressions(), &mut page);
    page += &gaps::markdown(verdict.gaps());
    expected_violations(&expected, &mut page);
    if !verdict.other_changes().is_empty() {
        page.push_str("<details><summary>Other changes</summary>\n\n");
        list(verdict.other_changes(), &mut page);
        page.push_str("</details>\n\n");
    }
    table(verdict.report(), &mut page);
    page
}

pub(super) fn list(changes: &[BaselineChange], page: &mut String) {
    for change in changes.iter().take(MAX_LISTED) {
        let note = change.note.as_ref().map(|note| format!(" ({note})")).unwrap_or_default();
        let _ =
            writeln!(page, "- **{}** {}", change.why.name(), escaped(&format!("{change}{note}")));
        if let Some(replay) = change.replay.as_ref().filter(|_| change.why.is_regression()) {
            write_command(page, replay);
        }
    }
    if changes.len() > MAX_LISTED {
        let _ = writeln!(page, "- and {} more", changes.len() - MAX_LISTED);
    }
    if !changes.is_empty() {
        page.push('\n');
    }
}
