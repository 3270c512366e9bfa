//! The results of `locklab test` as text.

use crate::terminal::{Terminal, TextStyle, many};
use crate::visible::{visible, visible_record};
use locklab_contract::time::Time;
use locklab_test_report::{
    Acceptance, GuaranteeRow, LimitKind, StoryLine, StoryLineKind, TestFinding, TestReport,
    Variant, Warning,
};
use std::collections::BTreeSet;
use std::time::Duration;

/// How a test has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The user stopped it.
    Interrupted,
    /// An adapter check has a fatal problem.
    Untested,
    /// A bug was found that was not accepted.
    Failed,
    /// No bug was found, but that proves little.
    Inconclusive,
    /// No bug was found that was not accepted.
    Passed,
}

/// How the test of a report has ended.
pub fn outcome(report: &TestReport) -> Outcome {
    if report.interrupted {
        Outcome::Interrupted
    } else if report.adapter_checks.iter().any(|check| check.is_fatal) {
        Outcome::Untested
    } else if report.new_findings().next().is_some() {
        Outcome::Failed
    } else if report.why_inconclusive().is_some() {
        Outcome::Inconclusive
    } else {
        Outcome::Passed
    }
}

/// The overall result, in one sentence.
pub fn conclusion(report: &TestReport) -> String {
    let library = &report.library;
    if report.adapter_checks.iter().any(|check| check.is_fatal) {
        let cause = if report.is_of_application() { "error" } else { "adapter" };
        return format!("{library} was not tested: fix the {cause} first.");
    }
    if report.interrupted {
        let found = match report.findings.len() {
            0 => "no bugs".to_owned(),
            count => many(count, "bug"),
        };
        return format!(
            "The test of {library} was interrupted, so the result is partial: {found} found so far."
        );
    }
    let new = report.new_findings().count();
    let accepted = match report.findings.len() - new {
        0 => String::new(),
        count => format!(", apart from {}", many(count, "accepted bug")),
    };
    match (new, report.why_inconclusive()) {
        (0, Some(why)) => format!("The test of {library} is inconclusive: {why}."),
        (0, None) => format!("No bugs were found in {library}{accepted}."),
        (count, _) => format!("Found {} in {library}{accepted}.", many(count, "bug")),
    }
}

/// What was run, and what that covers.
pub fn coverage(report: &TestReport) -> String {
    let TestReport { suite, boundaries, search_runs, seconds, .. } = report;
    let boundaries = match boundaries.planned {
        0 => "no".to_owned(),
        planned => format!("{} of {planned}", boundaries.done),
    };
    let kind = match report.is_of_application() {
        true => "single faults at message boundaries",
        false => "enumerated cases",
    };
    let runs = format!(
        "{} in {seconds:.0} s: {} of {} standard cases, {boundaries} {kind}, \
         and {search_runs} randomized runs.",
        many(report.runs(), "run"),
        suite.done,
        suite.planned,
    );
    report.coverage.iter().fold(runs, |text, sentence| text + " " + sentence)
}

/// The verdict on one guarantee.
pub fn verdict(report: &TestReport, row: &GuaranteeRow) -> (TextStyle, String) {
    let violates = |finding: &TestFinding| row.is_violated_by(finding);
    if report.new_findings().any(violates) {
        (TextStyle::Bad, "VIOLATED".to_owned())
    } else if report.findings.iter().any(violates) {
        (TextStyle::Dim, "violated (accepted)".to_owned())
    } else if row.warning.is_some() {
        (TextStyle::Dim, "violated in a run that is not a finding; see the warning".to_owned())
    } else if row.exercised_runs == 0 {
        (TextStyle::Dim, "not exercised".to_owned())
    } else {
        let limits = || report.design_limits.iter().filter(|it| it.guarantee == row.guarantee);
        let runs = many(row.exercised_runs, "run");
        match limits().any(|it| it.kind == LimitKind::Deployment) {
            true => (
                TextStyle::Dim,
                format!("held in {runs}, but not after a server fault; see the limits below"),
            ),
            false if limits().next().is_some() => {
                (TextStyle::Good, format!("held in {runs}, within the limits below"))
            }
            false => (TextStyle::Good, format!("held in {runs}")),
        }
    }
}

/// The facts of a finding, each with its label.
pub fn facts(library: &str, finding: &TestFinding) -> Vec<(&'static str, String)> {
    let lease = Duration::from_millis(finding.lease_ms);
    let mut facts = vec![
        ("Library", format!("{library}, with a lease of {lease:?}")),
        ("Expected", finding.rule.describe().to_owned()),
        ("Observed", observation(finding)),
        ("Faults", listed(&finding.qualified_faults(), "none")),
    ];
    facts.extend(finding.harms.iter().filter_map(|it| Some(("Later", it.evidence.clone()?))));
    let mut shown = BTreeSet::new();
    let variants = finding
        .variants
        .iter()
        .map(|it| variant(finding, it))
        .filter(|it| shown.insert(it.clone()));
    facts.extend(variants.map(|variant| ("Variant", variant)));
    if let Some(name) = &finding.invariant {
        let name = visible(name).into_owned();
        facts.splice(..2, [("Expected", name)]);
    }
    if !finding.reproducible {
        facts.push(("Warning", "a second run differed, so the replay may not show it".to_owned()));
    }
    facts
}

/// What happened, for a place that also names the check or the guarantee.
pub fn observation(finding: &TestFinding) -> String {
    if finding.invariant.is_some() { finding.summary.clone() } else { finding.description() }
}

fn listed(faults: &[String], none: &str) -> String {
    if faults.is_empty() { none.to_owned() } else { faults.join(", ") }
}

fn variant(finding: &TestFinding, variant: &Variant) -> String {
    let faults = listed(&variant.qualified_faults(), "no fault");
    let text = match finding.invariant {
        Some(_) => format!("{faults}: {}", variant.description()),
        None => format!("{} ({faults}): {}", variant.guarantee, variant.description()),
    };
    if variant.replay.is_empty() { text } else { format!("{text}; see `{}`", variant.replay) }
}

/// Explains the names and arrows of a story.
const LEGEND: &str = "`c1`, `c2` and so on are client processes, and `s1` is a server. \
    `->` is a request, `<-` a reply, and `!` an injected fault. Brackets name the source lines that \
    sent a request, innermost first.";

/// The legend of a finding in an application.
const APPLICATION_LEGEND: &str = "`->` is a worker's request, `=>` or `<-` its reply, and `!` an injected fault. \
    These are selected steps; `trace.txt` in the finding's directory has all of them.";

/// The legend that fits a finding.
pub fn legend(finding: &TestFinding) -> &'static str {
    if finding.invariant.is_some() { APPLICATION_LEGEND } else { LEGEND }
}

/// A story, one event per line.
pub fn story(lines: &[StoryLine], terminal: &Terminal) -> String {
    let width = lines.iter().map(|line| line.node.len()).fold(4, usize::max).min(24);
    let line = |StoryLine { at, node, kind, text }: &StoryLine| {
        let (style, indent) = match kind {
            StoryLineKind::Call => (TextStyle::Plain, ""),
            StoryLineKind::Fault => (TextStyle::Fault, "! "),
            StoryLineKind::Detail => (TextStyle::Dim, "    "),
        };
        let (at, text) = (Time(*at).to_string(), format!("{indent}{text}"));
        format!("{at:>10}  {node:<width$}  {}\n", terminal.paint(style, &text))
    };
    visible_record(&lines.to_vec()).iter().map(line).collect()
}

/// One finding, as a bug report.
pub fn finding(library: &str, finding: &TestFinding, terminal: &Terminal) -> String {
    let finding = &*visible_record(finding);
    let mut page =
        format!("{}\n\n", terminal.paint(TextStyle::Bad, &format!("BUG {}", finding.title())));
    for (label, text) in facts(library, finding) {
        page += &format!("{}\n", terminal.wrap(&format!("  {label:<9} {text}"), 12));
    }
    page += &format!("\n{}\n", story(&finding.story, terminal));
    if finding.invariant.is_some() {
        page += &format!("{}\n", terminal.wrap(&format!("  Legend    {APPLICATION_LEGEND}"), 12));
    }
    if !finding.replay.is_empty() {
        page += &format!("  Replay    {}\n", finding.replay);
    }
    page + &signatures(finding)
}

/// The names that accept a finding, as keys for `accepted.toml`.
fn signatures(finding: &TestFinding) -> String {
    finding.accepting_names().iter().map(|name| format!("  Signature \"{name}\"\n")).collect()
}

/// The verdict on a library, and the limit that its users most need to know.
fn opening(report: &TestReport, terminal: &Terminal) -> String {
    if report.is_of_application() || outcome(report) == Outcome::Untested {
        return String::new();
    }
    let mut page = format!("{}\n\n", terminal.wrap(&conclusion(report), 0));
    let mut limits =
        report.design_limits.iter().filter(|it| report.reason_for(&it.name()).is_none());
    if let Some(limit) = limits.find(|it| it.kind == LimitKind::Overrun) {
        let advice = "Like every lock of its class, it can have two holders: one that is paused or \
                      overruns its lease is not alone. Protect the data with a fencing token.";
        page += &format!("{}\n  {}\n\n", terminal.wrap(advice, 0), limit.example);
    }
    page
}

/// The whole report. Without `stories`, a finding takes one line.
pub fn text(report: &TestReport, stories: bool, terminal: &Terminal) -> String {
    let (checks, report) = (&report.adapter_checks, &*visible_record(report));
    let paragraph = |text: &str, indent| format!("{}\n", terminal.wrap(text, indent));
    let title = terminal.paint(TextStyle::Bold, &report.library);
    let mut page = opening(report, terminal);
    page += &format!("{title} ({}): {}\n\n", report.lock, report.declares.join(", "));
    // Otherwise the conclusion gives the problem.
    let lists_problems = !report.is_of_application() || outcome(report) != Outcome::Inconclusive;
    for check in checks.iter().filter(|_| lists_problems) {
        let Some((problem, details)) = check.problem.as_deref().map(error_parts) else {
            continue;
        };
        let label = if check.is_fatal { "error" } else { "warning" };
        page += &paragraph(&format!("{label}: {problem}"), 2);
        if !report.is_of_application() {
            page += &paragraph(&format!("  in the adapter check \"{}\"", visible(&check.name)), 4);
        }
        page += &details;
    }
    if report.adapter_checks.iter().any(|check| check.is_fatal) {
        return format!("{page}\n{}\n", conclusion(report));
    }
    for found in report.new_findings() {
        page += &match stories {
            true => finding(&report.library, found, terminal),
            false => format!(
                "{}  {}\n{}",
                paragraph(&format!("BUG {}: {}", found.title(), found.description()), 2),
                found.replay,
                signatures(found)
            ),
        };
        page.push('\n');
    }
    let names = report.guarantees.iter().map(|row| row.name().chars().count());
    let width = names.fold(24, usize::max).min(60);
    for row in &report.guarantees {
        let (style, verdict) = verdict(report, row);
        page += &format!("  {:<width$} {}\n", row.name(), terminal.paint(style, &verdict));
    }
    let limits = report.design_limits.iter().filter(|it| report.reason_for(&it.name()).is_none());
    if limits.clone().next().is_some() {
        page += "\nLimits of the design, which are not bugs:\n";
    }
    for limit in limits {
        let (guarantee, runs) = (limit.guarantee, many(limit.runs, "run"));
        let text = format!("  {guarantee} assumes that {} ({runs})", limit.assumption);
        page += &paragraph(&format!("{text} [{}]", limit.name()), 4);
        if limit.kind == LimitKind::Deployment {
            page += &format!("    {}\n", limit.example);
        }
    }
    page.push('\n');
    for Acceptance { name, reason } in &report.accepted {
        page += &paragraph(&format!("accepted: {name}: {reason}"), 2);
    }
    for Warning { name, text } in &report.warnings.0 {
        let name = if name.is_empty() { String::new() } else { format!(" [{name}]") };
        page += &format!("warning: {text}{name}\n");
    }
    page + &paragraph(&coverage(report), 0) + &paragraph(&conclusion(report), 0)
}

/// Splits an error into its cause and its details, such as a story or standard error.
pub fn error_parts(error: &str) -> (String, String) {
    let (cause, details) = error.split_once('\n').unwrap_or((error, ""));
    let details = details.lines().map(|line| format!("    {}\n", visible(line)));
    (visible(cause).into_owned(), details.collect())
}
