//! The page of a model in which somebody looks around.

use super::{ConnectPolicy, DIAGRAM, DOM, PLAYER, page_with};
use maud::html;

const EXPLORER: &str = include_str!("explorer.js");

/// The page: the program that made it must answer its questions. `breaks` are the guarantees that are known to
/// break.
pub fn explorer(protocol: &str, about: &str, breaks: &[&str]) -> String {
    let title = format!("The states of {protocol}");
    let body = html! {
        main id="content" class="run" {
            h1 { (title) }
            p { (about) }
            div class="tools" {
                button type="button" data-do="first" title="To the beginning (Home)" { "Begin anew" }
                button type="button" data-do="back" title="One step back (left arrow)" { "One step back" }
                @for name in breaks {
                    button type="button" class="bad" data-breaks=(name) { "Show how " (name) " breaks" }
                }
                span class="dim small" {
                    "Up and down choose a step, right takes it, left takes it back. A click on the picture goes back to there."
                }
            }
            div class="explorer" {
                div id="diagram" {}
                section {
                    p id="about" aria-live="polite" {}
                    ol id="next" aria-label="What can happen next" {}
                }
            }
            details {
                summary { "The nodes now, as the program prints them" }
                div id="nodes" {}
            }
        }
    };
    let data = r#"{"inSteps":true,"texts":[]}"#;
    page_with(
        ConnectPolicy::ItsProgram,
        &title,
        body,
        data,
        &[DOM, DIAGRAM, PLAYER, EXPLORER].concat(),
    )
}
