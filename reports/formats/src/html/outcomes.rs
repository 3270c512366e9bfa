//! The first section of a report: the table of outcomes, in which each result opens its run.

use super::bar::{bar, share};
use super::{address, prose, sweep};
use crate::outcomes::{Block, Example, OutcomeTable, TITLE, Word, elections};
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
                    @for block in table.blocks() { (chart(table, &block)) }
                }
            }
            ul { @for sentence in table.lessons() { li { (prose(&sentence)) } } }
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

/// Renders a block. Its times are bars on one scale.
fn chart(table: &OutcomeTable<'_>, block: &Block) -> Markup {
    let words = block.lines.iter().flat_map(|line| &line.words);
    let longest = words.filter_map(|word| word.millis).max().unwrap_or(1);
    html! {
        tbody {
            tr { th scope="rowgroup" colspan=(table.locks().len() + 1) { (block.title) } }
            @for line in &block.lines { tr {
                th scope="row" { (line.label.replace('-', " ")) }
                @for (lock, word) in table.locks().iter().zip(&line.words) { td {
                    (result(table, &lock.name, word))
                    @if let Some(millis) = word.millis { (bar(Some(share(millis, longest)), None, &word.text)) }
                } }
            } }
        }
    }
}

fn result(table: &OutcomeTable<'_>, lock: &str, word: &Word) -> Markup {
    let class = match word.style {
        TextStyle::Good => "good",
        TextStyle::Bad => "bad",
        TextStyle::Notable => "notable",
        TextStyle::Dim => "dim",
        _ => "plain",
    };
    match &word.example {
        Some(Example::Run(run)) => {
            let link = address(&["run", lock, table.scenario_name(run), &run.seed.to_string()]);
            html! { a class=(class) href=(link) { (word.text) } }
        }
        Some(Example::Known(run)) => html! {
            details class=(class) { summary { (word.text) } (run.description) ": " code { (run.replay) } }
        },
        None => html! { span class=(class) { (word.text) } },
    }
}
