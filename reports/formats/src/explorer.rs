//! The model explorer page: the story and timeline of the chosen path, and the enabled steps.
//!
//! The untimed model has no clock, so steps are placed one millisecond apart and displayed as step
//! numbers. The model's observations are converted to run events (`run.rs`), from which the story
//! and timeline are built as usual.

mod run;
#[cfg(test)]
mod tests;

use crate::checks::moves;
use crate::diagram::Diagram;
use crate::html;
use crate::report::ReportFailure;
use locklab_contract::contract::Guarantee;
use locklab_models::{ExploredStep, Explorer, StepKind};
use locklab_scenarios::story::{self, StoryDetail, message_label};
use serde_json::{Value, json};

/// So many states are searched for a way to a break.
const MAX_STATES: usize = 2_000_000;

/// Returns the program's answer to the page, as JSON: none to an address that leads nowhere.
///
/// - `state`, with the numbers of the choices behind it (`state/3/0/2`): the state to which they lead.
/// - `break/GUARANTEE`: the choices that lead to a break of it, or `null`.
pub fn answer(explorer: &Explorer, address: &str) -> Option<Value> {
    let mut parts = address.split('/').filter(|part| !part.is_empty());
    match parts.next()? {
        "state" => {
            let choices: Option<Vec<usize>> = parts.map(|part| part.parse().ok()).collect();
            state(explorer, &choices?)
        }
        "break" => {
            let name = parts.next()?;
            let guarantee = Guarantee::ALL.into_iter().find(|known| known.name() == name)?;
            Some(json!(explorer.path_to_violation(guarantee, MAX_STATES)))
        }
        _ => None,
    }
}

fn state(explorer: &Explorer, choices: &[usize]) -> Option<Value> {
    let found = explorer.look(choices)?;
    let run = run::of(explorer.nodes(), &found);
    let mut story = story::tell(&run, StoryDetail::Sections);
    story.iter_mut().for_each(|line| line.text = run::with_steps(&line.text));
    let told = ReportFailure {
        diagram: Some(Diagram::of(&run, &story)),
        ..ReportFailure::of(&run, &story, "", "", String::new())
    };
    let nodes = found.nodes.iter().map(|(node, words)| json!([node.to_string(), words]));
    Some(json!({
        "run": html::run_data(&[("", told)]),
        "steps": found.steps.len(),
        "given": found.given,
        "nodes": nodes.collect::<Vec<Value>>(),
        "next": found.next.iter().map(next).collect::<Vec<Value>>(),
    }))
}

/// A step that can happen next: in words, in full, and what it breaks.
fn next(step: &ExploredStep) -> Value {
    let full = step.story.kind.to_string();
    let told = moves(std::slice::from_ref(&step.story)).concat();
    let text = match &step.story.kind {
        StepKind::Delivered { from, to, message, again } if told == full => {
            let copy = if *again { ", and a duplicate remains in flight" } else { "" };
            format!("{to} receives a message from {from} ({}){copy}", message_label(message))
        }
        StepKind::Lost { from, to, message } => {
            format!("a message from {from} to {to} ({}) is lost", message_label(message))
        }
        _ => told,
    };
    let breaks = step.breaks.iter().map(|(guarantee, _)| guarantee.name());
    json!([text, full, breaks.collect::<Vec<&str>>()])
}
