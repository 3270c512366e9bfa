//! The first section of a report: the table of outcomes, in which each result opens its run.

use super::{address, limits, prose, sweep};
use crate::outcomes::{Answer, Example, OutcomeTable, TITLE, Word, elections};
use crate::report::Report;
use locklab_text::terminal::TextStyle;
use maud::{Markup, html};

pub(super) fn section(table: &OutcomeTable<'_>) -> Markup {
    html! {
        section id="outcomes" {
            h1 { (table.sweep().map_or(TITLE.to_owned(), |sweep| sweep.title())) }
            @for warning in table.warnings() { p class="banner bad" { (warning) } }
            @if let Some(deployment) = table.deployment() { p { (deployment) } }
            @if let Some(varied) = table.sweep() { (sweep::charts(table, varied)) h2 { (TITLE) } }
            div class="scroll" tabindex="0" role="region" aria-label="Outcomes" {
                table class="outcomes" {
                    thead { tr { td {} @for lock in table.locks() { th scope="col" { (lock.name) } } } }
                    tbody {
                        @for row in &table.rows { tr {
                            th scope="row" { (row.question.name().replace('-', " ")) " " small { (row.size) } }
                            @for (lock, answer) in table.locks().iter().zip(&row.answers) {
                                td { (cell(table, &lock.name, answer)) }
                            }
                        } }
                        @for (label, costs) in table.costs() {
                            tr { th scope="row" { (label) } @for cost in costs { td { (cost) } } }
                        }
                    }
                }
            }
            ul { @for sentence in table.differences() { li { (sentence) } } }
            @for note in table.shortcuts() { p { (prose(&note)) } }
            p class="dim" { "Select a result to see the run behind it. " (table.legend()) }
            @for lock in table.locks() { p class="small dim" { b { (lock.name) } ": " (prose(&lock.about)) } }
        }
    }
}

/// Renders the time without a leader in each scenario of elections.
pub(super) fn elections(report: &Report) -> Markup {
    let lines = elections::lines(report);
    html! {
        @if !lines.is_empty() {
            section { h2 { (elections::TITLE) } ul { @for line in lines { li { (line) } } } p class="dim" { (elections::LEGEND) } }
        }
    }
}

fn cell(table: &OutcomeTable<'_>, lock: &str, answer: &Answer) -> Markup {
    html! {
        @for (index, word) in answer.safety().into_iter().enumerate() {
            @if index > 0 { "\u{a0}/ " }
            (result(table, lock, word))
        }
        small { (result(table, lock, answer.service())) }
    }
}

fn result(table: &OutcomeTable<'_>, lock: &str, word: Word) -> Markup {
    let class = match word.style {
        TextStyle::Good => "good",
        TextStyle::Bad => "bad",
        TextStyle::Notable => "notable",
        _ => "dim",
    };
    let link = word.example.map(|example| match example {
        Example::Run(run) => {
            address(&["run", lock, table.scenario_name(&run), &run.seed.to_string()])
        }
        Example::Known(_) => format!("#{}", limits::anchor(lock)),
    });
    html! { a class=(class) href=[link] { (word.text) } }
}
