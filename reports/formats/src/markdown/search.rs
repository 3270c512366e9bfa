//! The summary of a search as Markdown.

use super::{MAX_LISTED, WARNING};
use crate::escaped::escaped;
use crate::exit::Exit;
use crate::summary::Summary;
use crate::terminal::many;
use std::fmt::Write;

/// Renders the findings of a search, and what it did not cover.
#[doc(hidden)]
pub fn search_markdown(summary: &Summary) -> String {
    let sign = match summary.exit() {
        Exit::Fine => "\u{2705}",
        Exit::Broken => "\u{274c}",
        _ => WARNING,
    };
    let (findings, runs) = (many(summary.findings.len(), "finding"), many(summary.runs, "run"));
    let mut page = format!("## {sign} Locklab search: {findings} in {runs}\n\n");
    for finding in summary.findings.iter().take(MAX_LISTED) {
        let _ = writeln!(page, "- {}", escaped(&finding.sentence(summary.runs)));
    }
    if summary.findings.len() > MAX_LISTED {
        let _ = writeln!(page, "- and {} more", summary.findings.len() - MAX_LISTED);
    }
    let gaps = summary.never();
    if !gaps.is_empty() {
        let _ = writeln!(page, "\nNot covered by this search: {}.", escaped(&gaps.join(", ")));
    }
    page
}
