//! The page of a search: what it found, what it looked at, and how sure that makes one.

use crate::summary::{FaultRow, FindingRow, ProtocolRow, Summary};
use crate::terminal::{many, percent};
use crate::visible::visible_record;
use maud::{Markup, html};

/// The page of a search, or of several that were put together. If it was stopped, `stopped` says when.
pub fn search(summary: &Summary, stopped: Option<&str>) -> String {
    let summary = &*visible_record(summary);
    let (runs, findings) = (many(summary.runs, "run"), many(summary.findings.len(), "finding"));
    let title = format!("Search: {runs}, {findings}");
    let never = summary.never();
    let undecided = summary.promises.iter().filter(|promise| promise.unknown > 0);
    let mut undecided = undecided.peekable();
    let body = html! {
        main id="content" {
            h1 { (title) }
            @if let Some(stopped) = stopped { p class="banner notable" { (stopped) } }
            @if summary.findings.is_empty() {
                p class="banner good" { "Nothing that is promised broke." }
            }
            @for finding in &summary.findings { (found(finding, summary.runs)) }
            @if !never.is_empty() {
                p class="banner notable" {
                    "Never looked at, so nothing is said of it: " (never.join(", ")) "."
                }
            }
            h2 { "How sure that is" }
            p class="dim" {
                "With 95 % confidence, no larger share of such runs breaks a promise. Runs that could not be decided do \
                 not count."
            }
            (table("Locks", &["lock", "#runs", "#at most"], summary.protocols.iter().map(lock_row)))
            h2 { "What was looked at" }
            p class="dim" {
                "Faults, by runs: in how many they were part of the plan, and in how many somebody felt them. "
                (many(summary.controls, "run")) " had none."
            }
            (table(
                "Faults",
                &["fault", "#in plan", "#felt", "#while held", "#while awaited"],
                summary.faults.iter().map(fault_row),
            ))
            p class="dim" { "Situations, by runs." }
            (table(
                "Situations",
                &["situation", "#runs"],
                summary.goals.iter().map(|row| vec![row.goal.clone(), row.runs.to_string()]),
            ))
            @if undecided.peek().is_some() {
                h2 { "Not decided" }
                (table(
                    "Promises that could not be decided",
                    &["lock", "guarantee", "#runs", "why"],
                    undecided.map(|row| {
                        let why = row.first_unknown.clone().unwrap_or_default();
                        vec![row.protocol.clone(), row.guarantee.clone(), row.unknown.to_string(), why]
                    }),
                ))
            }
        }
    };
    super::page(&title, body, "{}", &[super::DOM, "copies();"].concat())
}

fn found(finding: &FindingRow, runs: u64) -> Markup {
    let FindingRow { protocol, guarantee, seed, run, times, reason, .. } = finding;
    html! {
        div class="banner bad" {
            p {
                b { (protocol) ": " (guarantee) } " is promised and broke in " (times) " of " (many(runs, "run")) ", first in run "
                (run) " (seed " (seed) "). "
                @if finding.without_faults { "It breaks without any fault, too." }
                @else { "Without the faults, the same seed keeps it." }
            }
            p { (reason) }
            p class="small" {
                "It plays again from its folder, " code { (protocol) "-" (guarantee) } ", among the findings."
            }
        }
    }
}

fn lock_row(row: &ProtocolRow) -> Vec<String> {
    let at_most = match row.failure_rate_at_most_per_million {
        None => "it broke".to_owned(),
        Some(millionths) => percent(millionths as f64 / 1e6, 3),
    };
    vec![row.protocol.clone(), row.runs.to_string(), at_most]
}

fn fault_row(row: &FaultRow) -> Vec<String> {
    let FaultRow { kind, drawn, bit, while_held, while_awaited } = row;
    let mut cells = vec![kind.clone()];
    cells.extend([drawn, bit, while_held, while_awaited].map(u64::to_string));
    cells
}

/// A table whose first column names its rows. A head that begins with a # is one of numbers.
fn table(label: &str, heads: &[&str], rows: impl Iterator<Item = Vec<String>>) -> Markup {
    let class = |at: usize| heads[at].starts_with('#').then_some("num");
    html! {
        div class="scroll" tabindex="0" role="region" aria-label=(label) {
            table {
                thead { tr {
                    @for (at, head) in heads.iter().enumerate() {
                        th scope="col" class=[class(at)] { (head.trim_start_matches('#')) }
                    }
                } }
                tbody { @for row in rows { tr {
                    @for (at, cell) in row.iter().enumerate() {
                        @if at == 0 { th scope="row" { (cell) } }
                        @else { td class=[class(at)] { (cell) } }
                    }
                } } }
            }
        }
    }
}
