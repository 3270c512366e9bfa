//! A report of `locklab test`, and the gate's verdict on one, as a pull request comment.

use super::gate::list;
use super::{MAX_LISTED, WARNING};
use crate::adapter_errors;
use crate::escaped::{escaped, write_command};
use crate::exit::Exit;
use crate::gate::TestGate;
use crate::test_report::exit;
use locklab_test_report::{TestFinding, TestReport};
use locklab_text::terminal::Terminal;
use locklab_text::test_report::{conclusion, coverage, facts, legend, story, verdict};
use locklab_text::visible::{visible, visible_record};
use std::fmt::Write;

/// Renders a report of `locklab test` as Markdown.
pub fn test_markdown(report: &TestReport) -> String {
    let fatal = report.adapter_checks.iter().find(|check| check.is_fatal);
    let report = &*visible_record(report);
    if let Some(problem) = fatal.and_then(|check| check.problem.as_deref()) {
        let (conclusion, error) = (escaped(&conclusion(report)), adapter_errors::markdown(problem));
        return format!("## \u{274c} Locklab: {conclusion}\n\n{error}");
    }
    let sign = match exit(report) {
        Exit::Fine => "\u{2705}",
        Exit::Broken => "\u{274c}",
        _ => WARNING,
    };
    let (conclusion, coverage) = (escaped(&conclusion(report)), escaped(&coverage(report)));
    let mut page = format!("## {sign} Locklab: {conclusion}\n\n{coverage}\n\n");
    findings(report.new_findings(), "BUG", &mut page);
    table(report, &mut page);
    page
}

/// Renders the gate's verdict on a report of `locklab test` as Markdown.
pub fn test_gate_markdown(gate: &TestGate) -> String {
    let headline = match (gate.regressions(), gate.known_findings().next()) {
        ([], None) => "\u{2705} Locklab: the gate is green".to_owned(),
        ([], Some(_)) => format!("{WARNING} Locklab: the gate is green, with known bugs"),
        _ => "\u{274c} Locklab: the gate is RED".to_owned(),
    };
    let mut page = format!("## {headline}\n\n{}.\n\n", gate.counts());
    list(gate.regressions(), &mut page);
    findings(gate.known_findings(), "known", &mut page);
    list(gate.other_changes(), &mut page);
    table(gate.report(), &mut page);
    page
}

/// Renders a finding as the text of an issue. `scenario` is its case as a scenario file.
pub fn finding_markdown(
    finding: &TestFinding,
    library: &str,
    server: &str,
    scenario: &str,
) -> String {
    let mut page = format!("# {}\n\n", escaped(&format!("{library}: {}", finding.title())));
    let mut facts = facts(library, finding);
    let locklab = env!("CARGO_PKG_VERSION");
    facts.insert(1, ("Tested with", format!("{server}, in the virtual time of Locklab {locklab}")));
    for (label, text) in facts {
        let _ = writeln!(page, "- **{label}:** {}", escaped(&text));
    }
    let steps = fenced("text", &story(&finding.story, &Terminal::plain(100)));
    let _ = write!(page, "\n## Steps\n\n{}\n\n{steps}\n## Reproduce\n\n", legend(finding));
    let scenario: String = scenario.lines().map(|line| format!("{}\n", visible(line))).collect();
    let _ = write!(
        page,
        "{}\nWithout that directory, save this as `scenario.toml`, and run `locklab run \
         scenario.toml --adapter PATH`:\n\n{}",
        fenced("sh", &format!("{}\n", visible(&finding.replay))),
        fenced("toml", &scenario),
    );
    page
}

/// A block of code that none of its lines can end.
fn fenced(language: &str, lines: &str) -> String {
    let longest = lines.split(|it| it != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}{language}\n{lines}{fence}\n")
}

fn findings<'a>(all: impl Iterator<Item = &'a TestFinding>, label: &str, page: &mut String) {
    let start = page.len();
    for finding in all.take(MAX_LISTED) {
        let text = escaped(&format!("{}: {}", finding.title(), finding.description()));
        let _ = writeln!(page, "- **{label}** {text}");
        if !finding.replay.is_empty() {
            write_command(page, &finding.replay);
        }
    }
    if page.len() > start {
        page.push('\n');
    }
}

/// The verdict on each guarantee, and what qualifies them.
fn table(report: &TestReport, page: &mut String) {
    let _ = writeln!(page, "| guarantee | {} |\n| --- | --- |", escaped(&report.lock));
    for row in &report.guarantees {
        let name = match &row.invariant {
            Some(name) => escaped(name).to_string(),
            None => format!("`{}`", row.guarantee),
        };
        let _ = writeln!(page, "| {name} | {} |", verdict(report, row).1);
    }
    let limits = report.design_limits.iter().map(|limit| {
        format!("Limit of the design: {} assumes that {}", limit.guarantee, limit.assumption)
    });
    let problems = report.adapter_checks.iter().filter_map(|check| check.problem.clone());
    let warnings = report.warnings.0.iter().map(|it| it.text.clone());
    let accepted = report.accepted.iter().map(|it| format!("accepted {}: {}", it.name, it.reason));
    for note in limits.chain(problems).chain(warnings).chain(accepted).take(MAX_LISTED) {
        let _ = write!(page, "\n- {}", escaped(&note));
    }
    page.push('\n');
}
