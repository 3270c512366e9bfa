//! A report's page without scripts: the verdicts, the matrices, the costs, the findings.

use super::lease_note::lease_note;
use super::lock_summary::lock_summary;
use super::products::products;
use super::summary_point::Rating;
use super::{address, costs, limits, models, moment, outcomes, pair_link, places, prose};
use crate::gaps;
use crate::outcomes::OutcomeTable;
use crate::report::{CellSource, Report, ReportCell, ReportVerdict};
use crate::tables::{not_run, verdict_count};
use locklab_contract::contract::Guarantee;
use locklab_text::terminal::many;
use maud::{Markup, html};
use std::collections::BTreeMap;

const QUESTION: &str = "Did results match expectations?";

pub(super) fn body(report: &Report) -> Markup {
    let table = OutcomeTable::of(report);
    let has_complaints = report.cells.iter().any(ReportCell::is_complaint);
    let detail =
        html! { section id="detail" class="panel" hidden tabindex="-1" aria-live="polite" {} };
    html! {
        header class="bar" {
            div {
                nav aria-label="Sections" {
                    strong { "Locklab" }
                    @if table.is_some() { a href="#outcomes" { "Outcomes" } }
                    @if report.limits.is_some() { a href="#limits" { "Limits" } }
                    a href="#expectations" { "Expectations" }
                    a href="#verdicts" { "Summaries" }
                    a href="#matrix" { "Guarantees" }
                    a href="#where" { "Violations by scenario" }
                    a href="#costs" { "Costs" }
                    a href="#failures" { "Example runs" }
                    @if !report.checks.is_empty() { a href="#models" { "Model checking" } }
                    a href="#reading" { "Reading guide" }
                }
            }
        }
        main id="content" {
            // Gaps come first only if they are what keeps the result from passing.
            @if !has_complaints { (gaps::html(&report.gaps())) }
            @if let Some(table) = &table { (outcomes::section(table)) (detail) }
            @if let Some(limits) = &report.limits { (limits::section(limits, table.is_none())) }
            section id="expectations" {
                @if table.is_some() || report.limits.is_some() { h2 { (QUESTION) } } @else { h1 { (QUESTION) } }
                (expectations(report))
                @if has_complaints { (gaps::html(&report.gaps())) }
            }
            @if table.is_none() { (detail) }
            (verdicts(report))
            (matrix(report))
            (places::section(report))
            (outcomes::elections(report))
            (costs::section(report))
            (failures(report))
            (models::section(report))
            (reading())
        }
        footer {
            div {
                "Locklab " (report.version) ". "
                @if report.is_of_processes() {
                    "These runs used real processes in real time and are not reproducible. "
                } @else {
                    "Times are simulated. The same version and seeds produce an identical page. "
                }
                "This file is self-contained."
            }
        }
    }
}

/// Renders whether the results match the promises and expectations, which is not whether a lock is
/// safe.
fn expectations(report: &Report) -> Markup {
    let runs = report.runs();
    let wrong: Vec<&ReportCell> = report.cells.iter().filter(|cell| cell.is_complaint()).collect();
    let link = |cell: &ReportCell| match cell.source {
        CellSource::Model => models::link(report, cell),
        CellSource::Simulation | CellSource::Live => pair_link(&cell.protocol, &cell.scenario),
    };
    html! {
        p {
            (many(report.protocols.len(), "lock")) " tested in " (many(report.scenarios.len(), "scenario"))
            @if report.is_of_processes() {
                ", with real processes: " (many(runs, "run")) ". "
            } @else {
                @if !report.not_run.is_empty() { " (where applicable)" }
                ", with " (report.seeds) ": " (many(runs, "run")) ". "
            }
            (verdict_count(report)) ". A guarantee that does not apply to a scenario has no verdict."
            @if !report.checks.is_empty() {
                " See also the " a href="#models" { "model-checking results" } "."
            }
        }
        @if wrong.is_empty() {
            @if report.gaps().is_empty() {
                @if let Some(violations) = report.expected_violations().summary() {
                    p class="outcome" {
                        @if report.asks_nothing() { "Nothing is promised here" } @else { "No unexpected results" }
                        "; " (violations) "."
                    }
                } @else if report.asks_nothing() {
                    p class="outcome" {
                        "No guarantee is promised here, so violations do not fail the command."
                    }
                } @else {
                    p class="outcome" { "All results are as expected." }
                }
            }
        } @else {
            div class="banner bad" role="alert" {
                "\u{2715} " (many(wrong.len(), "unexpected verdict")) ":"
                ul {
                    @for cell in wrong.iter().take(30) {
                        li {
                            a href=(link(cell)) {
                                (cell.protocol) " in " (cell.scenario)
                            }
                            ": " (cell.why)
                        }
                    }
                }
            }
        }
        p class="dim" {
            "Each lock promises certain guarantees under certain conditions. A result is unexpected \
             if it violates such a promise, or differs from what the scenario expects. Other \
             violations do not count as unexpected, even if updates are lost."
        }
        @for line in not_run(report) {
            p class="dim" { (prose(&line)) }
        }
    }
}

fn sign(tone: Rating) -> (&'static str, &'static str) {
    match tone {
        Rating::Good => ("good", "\u{2713}"),
        Rating::Notable => ("notable", "!"),
        Rating::Bad => ("bad", "!!"),
        Rating::Dim => ("dim", "?"),
    }
}

fn verdicts(report: &Report) -> Markup {
    html! {
        section id="verdicts" {
            h2 { "Summary of each lock" }
            p class="dim" {
                "If you use a lock only to " b { "avoid duplicate work" } ", an occasional second holder is acceptable. If it "
                b { "protects data" } ", it must never have two holders, unless the storage rejects the stale one. \
                     These summaries are based only on this report's runs"
                @if !report.checks.is_empty() { " and model checks" }
                ". Marks: \u{2713} good result, ! limitation, !! serious weakness, ? not tested."
            }
            div class="cards" {
                @for protocol in &report.protocols {
                    @let made = lock_summary(report, protocol);
                    article class="card" {
                        h3 { (protocol.name) }
                        @let caveats = protocol.caveats();
                        @let about = caveats.as_ref().and_then(|it| protocol.about.strip_suffix(it));
                        p class="about" { (prose(about.unwrap_or(&protocol.about).trim_end())) }
                        p class="headline" { (made.headline) }
                        ul {
                            @for point in &made.points {
                                @let (class, sign) = sign(point.tone);
                                li {
                                    span class={ "sign " (class) } aria-hidden="true" { (sign) }
                                    (prose(&point.text))
                                    (examples(&protocol.name, &point.scenarios))
                                }
                            }
                        }
                        @if let Some(caveats) = &caveats {
                            p class="about" { b { "Limits of the simulation: " } (prose(caveats)) }
                        }
                        @if let Some(note) = lease_note(report, protocol) {
                            p class="about" { b { "Configured lease, TTL or timeout: " } (prose(&note)) }
                        }
                    }
                }
            }
        }
    }
}

/// Links to a few scenarios that show a point.
fn examples(protocol: &str, scenarios: &[String]) -> Markup {
    html! {
        @for (at, scenario) in scenarios.iter().take(2).enumerate() {
            @if at == 0 { " See " } @else { ", " }
            a href=(pair_link(protocol, scenario)) { (scenario) }
        }
        @if scenarios.len() > 2 { " and " (scenarios.len() - 2) " more." }
        @else if !scenarios.is_empty() { "." }
    }
}

/// A lock's verdict on one guarantee, over all scenarios.
struct GuaranteeSummary {
    class: &'static str,
    word: &'static str,
    count: String,
    promised: bool,
}

fn glance(cells: &[&ReportCell]) -> GuaranteeSummary {
    let with = |verdict| cells.iter().filter(|cell| cell.verdict == verdict).count();
    let (held, broken) = (with(ReportVerdict::Held), with(ReportVerdict::Broken));
    let alarms = cells.iter().filter(|cell| cell.is_alarm()).count();
    let share = |broken: usize| format!("{broken}/{}", held + broken);
    let (class, word, count) = if alarms > 0 {
        ("alarm", "\u{2715} BROKEN", share(alarms))
    } else if broken > 0 {
        ("broken", "! broken", share(broken))
    } else if with(ReportVerdict::Unknown) > 0 {
        ("unknown", "? unknown", String::new())
    } else if held > 0 {
        ("held", "\u{2713} held", held.to_string())
    } else {
        ("none", "\u{2013}", String::new())
    };
    let promised = class == "held" && cells.iter().any(|cell| cell.promised);
    GuaranteeSummary { class, word, count, promised }
}

fn matrix(report: &Report) -> Markup {
    let mut cells: BTreeMap<(&str, &str), Vec<&ReportCell>> = BTreeMap::new();
    for cell in report.sampled() {
        cells.entry((&cell.protocol, &cell.guarantee)).or_default().push(cell);
    }
    let none = Vec::new();
    html! {
        section id="matrix" {
            h2 { "Guarantees" }
            div class="tools" {
                span class="dim" { "One cell per lock and guarantee, across all scenarios. The legend is below the table. Select a cell for details." }
                (products(report))
            }
            div class="scroll tall" tabindex="0" role="region" aria-label="Locks and guarantees" {
                table class="matrix compact" {
                    thead {
                        tr {
                            td {}
                            @for guarantee in Guarantee::ALL {
                                th scope="col" title=(guarantee.about()) {
                                    (guarantee.name().replace('-', " "))
                                }
                            }
                        }
                    }
                    tbody {
                        @for protocol in &report.protocols {
                            tr data-on=(protocol.runs_on.join(" ")) {
                                th scope="row" { (protocol.name) }
                                @for guarantee in Guarantee::ALL {
                                    @let key = (protocol.name.as_str(), guarantee.name());
                                    @let glance = glance(cells.get(&key).unwrap_or(&none));
                                    td {
                                        a class={ "cell " (glance.class) }
                                            href=(address(&["cell", &protocol.name, guarantee.name()])) {
                                            b { (glance.word) @if glance.promised { "*" } }
                                            small { (glance.count) }
                                        }
                                    }
                                }
                            }
                        }
                    }
                }
            }
            ul class="legend" {
                li { span class="cell held" { "\u{2713} held N" } "held in every run of the N scenarios that exercised it" }
                li {
                    span class="cell broken" { "! broken N/M" }
                    "violated in N of the M scenarios that exercised it, but not promised in those N"
                }
                li { span class="cell alarm" { "\u{2715} BROKEN" } "violated although promised or required" }
                li { span class="cell none" { "\u{2013}" } "not exercised" }
                li { b { "held*" } " held, and the lock promises it in at least one scenario" }
            }
        }
    }
}

fn failures(report: &Report) -> Markup {
    let failures = report.failures.iter().filter(|run| !run.breaks.is_empty());
    html! {
        section id="failures" {
            h2 { "Example runs" }
            p class="dim" {
                "The first run with a violation for each lock and scenario, with its story and \
                 timeline (" (many(failures.clone().count(), "run")) ")."
            }
            @if report.failures.is_empty() {
                p { "This report includes no runs with a violation." }
            }
            @for protocol in &report.protocols {
                @let of_it: Vec<_> =
                    failures.clone().filter(|one| one.protocol == protocol.name).collect();
                @if !of_it.is_empty() {
                    details {
                        summary { b { (protocol.name) } " (" (of_it.len()) ")" }
                        ul class="small" {
                            @for failure in of_it {
                                @let seed = failure.seed.to_string();
                                @let link =
                                    address(&["run", &failure.protocol, &failure.scenario, &seed]);
                                li {
                                    a href=(link) { (failure.scenario) ", seed " (failure.seed) }
                                    @for (index, broke) in failure.breaks.iter().enumerate() {
                                        (if index == 0 { ": " } else { ", " }) b { (broke.guarantee) } " at " (moment(broke.at))
                                    }
                                    noscript { p class="command" { code { (failure.replay) } } }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn reading() -> Markup {
    html! {
        section id="reading" {
            h2 { "How to read this report" }
            p { "Locklab checks a lock from three viewpoints, which can disagree: what the " b { "servers" } " decided (grant exclusion, lease kept), what the "
                 b { "holders" } " believe (mutual exclusion), and what happened to the "
                 b { "data" } " (fenced writes, no lost update)." }
            ul {
                @for guarantee in Guarantee::ALL {
                    li { b { (guarantee.name()) } ": " (guarantee.about()) "." }
                }
            }
            p { "A lock promises each guarantee under stated assumptions. If a scenario satisfies \
                 them, a violation is a bug. If it does not, a violation shows a limit of the \
                 lock. A guarantee that was not exercised, or whose check was inconclusive, is \
                 never reported as held." }
        }
    }
}
