//! The page of `choose`: the recommended locks and the evidence for them.

use super::limits::{evidence, limits_table};
use super::prose;
use locklab_limits::advice::{Candidate, Choice};
use maud::{Markup, html};

const TITLE: &str = "Which lock should I use?";

/// Renders the recommendations, the rejections, and the limits behind them.
pub fn recommendation(choice: &Choice) -> String {
    let (recommended, rejected) = choice.candidates.split_at(choice.recommended.len());
    let locks: Vec<_> = choice.candidates.iter().map(|candidate| &candidate.limits).collect();
    page(html! {
        (crate::gaps::html(&choice.gaps))
        p class=(if recommended.is_empty() { "banner bad" } else { "banner" }) { (prose(&choice.answer.headline)) }
        @for (label, text) in &choice.answer.points { p { b { (label) ": " } (prose(text)) } }
        p class="dim" { (choice.requirements) }
        @if !recommended.is_empty() {
            ol class="advised" { @for Candidate { limits, reason, .. } in recommended { li {
                h2 { (limits.lock) }
                p class="dim" { (prose(&limits.about)) }
                p { (prose(reason)) }
                @if let Some(label) = &limits.validation { p class="small dim" { "Evidence: " (label) "." } }
            } } }
        }
        @for note in &choice.notes {
            @if choice.answer.points.iter().all(|(_, text)| text != note) { p { (prose(note)) } }
        }
        @if !rejected.is_empty() {
            h2 { "Not recommended" }
            @for Candidate { limits, reason, .. } in rejected {
                p { b { (limits.lock) } ": " (prose(reason)) }
            }
        }
        h2 { "Limits at the worst timing" }
        (limits_table(&locks))
        (evidence(&locks))
    })
}

fn page(content: Markup) -> String {
    let body = html! { main id="content" { h1 { (TITLE) } (content) } };
    super::page(TITLE, body, "{}", &[super::DOM, "copies(); reveals();"].concat())
}
