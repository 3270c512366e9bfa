//! The summary of a search as Markdown.

use super::{MAX_LISTED, WARNING};
use crate::escaped::escaped;
use crate::exit::Exit;
use crate::gaps;
use crate::summary::Summary;
use locklab_text::terminal::many;
use std::fmt::Write;

/// Renders the findings of a search, and its gaps.
pub fn search_markdown(summary: &Summary) -> String {
    let sign = match summary.exit() {
        Exit::Fine => "\u{2705}",
        Exit::Broken => "\u{274c}",
        _ => WARNING,
    };
    let (findings, runs) = (many(summary.findings.len(), "finding"), many(summary.runs, "run"));
    let mut page = format!("## {sign} Locklab search: {findings} in {runs}\n\n");
    page += &gaps::markdown(&summary.gaps());
    for finding in summary.findings.iter().take(MAX_LISTED) {
        let _ = writeln!(page, "- {}", escaped(&finding.sentence(summary.runs)));
    }
    if summary.findings.len() > MAX_LISTED {
        let _ = writeln!(page, "- and {} more", summary.findings.len() - MAX_LISTED);
    }
    page
}
