//! The first section of a report: the short answer, the chart, and the tables of limits.

mod chart;

use super::{command, prose};
use crate::advice::summary::{algorithm_rows, takeaways};
use crate::advice::wording::{ASSUMPTIONS, HEADINGS, LEGEND, cells, conditions, evidence_group};
use locklab_limits::advice::{LimitTable, LockLimits};
use locklab_text::terminal::TextStyle;
use maud::{Markup, html};

/// Renders the section. It begins with the short answer if it is the first on its page.
pub(super) fn section(table: &LimitTable, is_first: bool) -> Markup {
    let products: Vec<&LockLimits> = table.products.iter().collect();
    html! {
        section id="limits" {
            @if is_first { div class="hero" {
                div class="takeaways" {
                    h1 { "Is this lock safe?" }
                    @for takeaway in takeaways(table) {
                        h2 { (takeaway.headline) }
                        p { (takeaway.detail) }
                    }
                }
                (chart::figure(&table.products))
            } }
            h2 { "Limits of each product" }
            p class="dim" {
                "Without fencing, at the worst timing. Select a result to see the run behind it."
            }
            (limits_table(&products))
            @if !table.algorithms.is_empty() { (algorithms(table)) }
            (evidence(&products))
        }
    }
}

/// Renders one row per lock, with the legend. On a narrow screen, each row becomes a card.
pub(super) fn limits_table(locks: &[&LockLimits]) -> Markup {
    html! {
        table class="limits" {
            thead { tr {
                th scope="col" { "Lock" }
                @for heading in HEADINGS { th scope="col" { (heading) } }
            } }
            tbody { @for limits in locks { tr {
                th scope="row" {
                    a href=(format!("#{}", anchor(&limits.lock))) title=(limits.about) { (limits.lock) }
                    " " small { (context(limits)) }
                }
                @for (heading, (style, text)) in HEADINGS.into_iter().zip(cells(limits)) {
                    td data-label=(heading) {
                        @if matches!(style, TextStyle::Bad | TextStyle::Notable) {
                            a class=(class(style)) href=(format!("#{}", anchor(&limits.lock))) { (text) }
                        } @else {
                            span class=(class(style)) { (text) }
                        }
                    }
                }
            } } }
        }
        dl class="terms" { @for (term, meaning) in LEGEND { div { dt { (term) } dd { (meaning) } } } }
        p class="conditions" { (conditions(locks.iter().copied()).join(" ")) " " (ASSUMPTIONS) }
    }
}

fn algorithms(table: &LimitTable) -> Markup {
    html! {
        h2 { "Algorithms at equal timeouts" }
        p class="dim" { "With the same lease, the remaining differences come from the design." }
        table class="families" {
            thead { tr {
                td {}
                @for algorithm in &table.algorithms { th scope="col" { (algorithm.family) } }
            } }
            tbody { @for (heading, values) in algorithm_rows(table) { tr {
                th scope="row" { (heading) }
                @for (style, text) in values { td { span class=(class(style)) { (text) } } }
            } } }
        }
    }
}

/// Renders each lock's counterexamples and caveats, collapsed.
pub(super) fn evidence(locks: &[&LockLimits]) -> Markup {
    html! {
        details class="evidence" {
            summary { "Replay commands and caveats for each lock" }
            @for limits in locks {
                h3 id=(anchor(&limits.lock)) { (limits.lock) }
                p class="dim" {
                    (prose(&limits.about)) "."
                    @if let Some(status) = &limits.validation { " Evidence: " (status) "." }
                }
                @for caveat in &limits.caveats { p { (prose(caveat)) } }
                @for (fault, run) in limits.counterexamples() {
                    p class="finding" { b { (fault) } ": " (run.description) "." }
                    (command(&run.replay))
                }
            }
        }
    }
}

/// Returns the servers that a lock runs on, unless its name implies them, and its evidence.
fn context(limits: &LockLimits) -> String {
    let servers = limits.runs_on.iter().filter(|server| !limits.lock.starts_with(*server));
    let servers = servers.map(String::as_str).collect::<Vec<_>>().join(", ");
    let parts = [
        (!servers.is_empty()).then(|| format!("on {servers}")),
        Some(["measured", "derived", "unknown"][evidence_group(limits)].to_owned()),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" \u{b7} ")
}

pub(super) fn anchor(lock: &str) -> String {
    format!("limits-{}", lock.replace(|c: char| !c.is_ascii_alphanumeric(), "-"))
}

fn class(style: TextStyle) -> &'static str {
    match style {
        TextStyle::Good => "result good",
        TextStyle::Notable | TextStyle::Fault => "result notable",
        TextStyle::Bad => "result bad",
        TextStyle::Dim => "result dim",
        TextStyle::Plain | TextStyle::Bold => "result",
    }
}
