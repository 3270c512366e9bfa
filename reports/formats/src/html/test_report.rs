//! The page of `locklab test`.

mod diagram;

use super::{DIAGRAM, DOM, PLAYER, command, data, moment, prose};
use crate::exit::Exit;
use crate::test_report::exit;
use locklab_test_report::{Acceptance, StoryLineKind, TestFinding, TestReport};
use locklab_text::test_report::{conclusion, coverage, facts, legend, observation, verdict};
use locklab_text::visible::visible_record;
use maud::{Markup, html};

const SCRIPT: &str = include_str!("test_report.js");

/// The findings, verdicts and design limits of a library test.
pub fn test_report(report: &TestReport) -> String {
    let report = &*visible_record(report);
    let title = format!("Test of {}", report.library);
    let banner = match exit(report) {
        Exit::Fine => "banner good",
        Exit::Broken => "banner bad",
        _ => "banner notable",
    };
    let body = html! {
        main id="content" {
            h1 { (title) }
            p class="dim" { (report.lock) ": " (report.declares.join(", ")) ". " (coverage(report)) }
            p class=(banner) { (conclusion(report)) }
            @for check in &report.adapter_checks {
                @if let Some(problem) = &check.problem {
                    p class="banner notable" {
                        (problem)
                        @if !report.is_of_application() { " (in the adapter check “" (check.name) "”)" }
                    }
                }
            }
            @if !report.findings.is_empty() {
                ol class="findings" { @for (number, found) in (1..).zip(&report.findings) { li {
                    a href={ "#finding-" (number) } { (found.title()) }
                    @if report.reason_for(&found.id()).is_some() { " (accepted)" }
                    ": " (prose(&observation(found)))
                } } }
            }
            @for Acceptance { name, reason } in &report.accepted { p { "Accepted: " code { (name) } ": " (reason) } }
            @for warning in &report.warnings.0 { p class="dim" { "Warning: " (prose(&warning.text)) } }
            @for (number, found) in (1..).zip(&report.findings) { (finding(&report.library, number, found)) }
            h2 { "Guarantees" }
            div class="scroll" tabindex="0" role="region" aria-label="Guarantees" {
                table { tbody { @for row in &report.guarantees { tr {
                    th scope="row" { (row.name()) }
                    td { (verdict(report, row).1) }
                    @if !report.is_of_application() { td { (row.guarantee.describe()) } }
                } } } }
            }
            @if !report.design_limits.is_empty() {
                h2 { "Limits of the design" }
                p class="dim" { "A correct lock of this class can have these violations." }
                ul { @for limit in &report.design_limits { li {
                    strong { (limit.guarantee) } " assumes that " (limit.assumption) ". Example: "
                    (limit.example) "."
                } } }
            }
        }
    };
    let runs: Vec<_> = report.findings.iter().map(|it| ("", diagram::run(it))).collect();
    super::page(
        &title,
        body,
        &data::runs(&runs).to_string(),
        &[DOM, DIAGRAM, PLAYER, SCRIPT].concat(),
    )
}

fn finding(library: &str, number: usize, finding: &TestFinding) -> Markup {
    html! {
        h2 id={ "finding-" (number) } { (number) ". " (finding.title()) }
        dl class="facts" { @for (label, text) in facts(library, finding) { dt { (label) } dd { (prose(&text)) } } }
        @if !finding.replay.is_empty() { (command(&finding.replay)) }
        div class="timeline" {}
        h3 { "Steps" }
        p class="dim small" { (prose(legend(finding))) }
        ol class="story steps" { @for (index, line) in finding.story.iter().enumerate() {
            li class=(diagram::mark(&finding.story, index)) {
                time { (moment(line.at)) }
                span class="node" { (line.node) }
                span class=(if line.kind == StoryLineKind::Detail { "text mono" } else { "text" }) { (line.text) }
            }
        } }
    }
}
