//! The model explorer page.

use super::{ConnectPolicy, DIAGRAM, DOM, PLAYER, page_with};
use maud::html;

const EXPLORER: &str = include_str!("explorer.js");

/// The page: the program that made it must answer its questions. `breaks` are the guarantees that are known to
/// break.
pub fn explorer(protocol: &str, about: &str, breaks: &[&str]) -> String {
    let title = format!("State explorer: {protocol}");
    let body = html! {
        main id="content" class="run" {
            h1 { (title) }
            p { (about) }
            div class="tools" {
                button type="button" data-do="first" title="Return to the initial state (Home)" { "Restart" }
                button type="button" data-do="back" title="Step back (left arrow)" { "Step back" }
                @for name in breaks {
                    button type="button" class="bad" data-breaks=(name) { "Show how " (name) " is violated" }
                }
                span class="dim small" {
                    "Use Up and Down to select a step, Right to take it and Left to undo it. \
                     Click the timeline to return to that point."
                }
            }
            div class="explorer" {
                div id="diagram" {}
                section {
                    p id="about" aria-live="polite" {}
                    ol id="next" aria-label="Enabled steps" {}
                }
            }
            details {
                summary { "Current node states (debug output)" }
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
