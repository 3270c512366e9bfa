//! The first section of a report: the table of outcomes, in which each result opens its run.

use super::{address, limits, prose};
use crate::outcomes::{Answer, Example, OutcomeTable, TITLE};
use crate::terminal::TextStyle;
use maud::{Markup, html};

pub(super) fn section(table: &OutcomeTable<'_>) -> Markup {
    html! {
        section id="outcomes" {
            h1 { (TITLE) }
            div class="scroll" tabindex="0" role="region" aria-label="Outcomes" {
                table class="outcomes" {
                    thead { tr { td {} @for lock in table.locks() { th scope="col" { (lock.name) } } } }
                    tbody {
                        @for row in &table.rows { tr {
                            th scope="row" { (row.question.name().replace('-', " ")) " " small { (row.size) } }
                            @for (lock, answer) in table.locks().iter().zip(&row.answers) {
                                td { (cell(&lock.name, answer)) }
                            }
                        } }
                        @for (label, costs) in table.costs() {
                            tr { th scope="row" { (label) } @for cost in costs { td { (cost) } } }
                        }
                    }
                }
            }
            ul { @for sentence in table.differences() { li { (sentence) } } }
            p class="dim" { "Select a result to see the run behind it. " (table.legend()) }
            @for lock in table.locks() { p class="small dim" { b { (lock.name) } ": " (prose(&lock.about)) } }
        }
    }
}

fn cell(lock: &str, answer: &Answer) -> Markup {
    let (service, example) = &answer.service;
    html! {
        @for (index, (style, words, example)) in answer.safety().into_iter().enumerate() {
            @if index > 0 { "\u{a0}/ " }
            (result(lock, &words, style, example))
        }
        small { (result(lock, &service.words(), service.style(), example.as_ref())) }
    }
}

fn result(lock: &str, words: &str, style: TextStyle, example: Option<&Example>) -> Markup {
    let class = match style {
        TextStyle::Good => "good",
        TextStyle::Bad => "bad",
        TextStyle::Notable => "notable",
        _ => "dim",
    };
    let link = example.map(|example| match example {
        Example::Run { scenario, seed } => address(&["run", lock, scenario, &seed.to_string()]),
        Example::Known(_) => format!("#{}", limits::anchor(lock)),
    });
    html! { a class=(class) href=[link] { (words) } }
}
