//! The search page: findings, coverage and confidence bounds.

use crate::summary::{FaultRow, FindingRow, ProtocolRow, Summary};
use locklab_text::terminal::{many, percent};
use locklab_text::visible::visible_record;
use maud::{Markup, html};

/// The page of a search, or of several that were put together.
pub fn search(summary: &Summary) -> String {
    let summary = &*visible_record(summary);
    let (runs, findings) = (many(summary.runs, "run"), many(summary.findings.len(), "finding"));
    let title = format!("Search: {runs}, {findings}");
    let gaps = summary.gaps();
    let undecided = summary.promises.iter().filter(|promise| promise.unknown > 0);
    let mut undecided = undecided.peekable();
    let body = html! {
        main id="content" {
            h1 { (title) }
            (crate::gaps::html(&gaps))
            @if summary.findings.is_empty() {
                p.banner.good[gaps.is_empty()] { "No promised guarantee was violated." }
            }
            @for finding in &summary.findings { (found(finding, summary.runs)) }
            h2 { "Confidence" }
            p class="dim" {
                "Upper bound on the violation rate of such runs, at 95 % confidence. Inconclusive \
                 runs are excluded."
            }
            (table("Locks", &["lock", "#runs", "#at most"], summary.protocols.iter().map(lock_row)))
            h2 { "Coverage" }
            p class="dim" {
                "Number of runs in which each fault was planned, and in which it took effect. "
                (many(summary.controls, "run")) " had no faults."
            }
            (table(
                "Faults",
                &["fault", "#planned", "#effective", "#while held", "#while awaited"],
                summary.faults.iter().map(fault_row),
            ))
            p class="dim" { "Number of runs that reached each situation." }
            (table(
                "Situations",
                &["situation", "#runs"],
                summary.goals.iter().map(|row| vec![row.goal.clone(), row.runs.to_string()]),
            ))
            @if undecided.peek().is_some() {
                h2 { "Inconclusive" }
                (table(
                    "Promised guarantees with inconclusive runs",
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
                b { (protocol) ": " (guarantee) } " is promised but was violated in " (times) " of " (many(runs, "run")) ", first in run "
                (run) " (seed " (seed) "). "
                @if finding.without_faults { "It is also violated without faults." }
                @else { "It holds with the same seed and no faults." }
            }
            p { (reason) }
            p class="small" {
                "Replay it from the search's output directory. Its name there begins with " code { (protocol) "-" (guarantee) } "."
            }
        }
    }
}

fn lock_row(row: &ProtocolRow) -> Vec<String> {
    let at_most = match row.failure_rate_at_most_per_million {
        None => "violated".to_owned(),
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
