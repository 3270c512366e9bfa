//! Draws a counterexample of the model checker as a sequence diagram, with one row for each step.

use super::{BOOK, Page};
use locklab_contract::contract::{
    Event, Guarantee, LeaseEvent, LockEvent, Observation, StorageEvent, WorkEvent,
};
use locklab_contract::id::{ClientId, NodeId, ServerId};
use locklab_contract::model::ModelSize;
use locklab_models::{CheckOutcome, Limits, StepKind, StoryStep, model_checks};
use locklab_scenarios::registry::Registry;
use std::fmt::Write;

const WIDTH: usize = 860;
const TOP: usize = 44;
const ROW: usize = 22;
/// The position of the text that describes a step.
const CAPTIONS: usize = 470;

const LANES: [NodeId; 4] = [
    NodeId::Server(ServerId(1)),
    NodeId::Client(ClientId(1)),
    NodeId::Client(ClientId(2)),
    NodeId::Storage,
];

const STYLE: &str = "\
text { font: 13px system-ui, sans-serif; fill: #24292f }
.lane { stroke: #d0d7de } .message { stroke: #8c959f; marker-end: url(#head) } #head { fill: #8c959f }
.step { fill: #2b6fd6 } .violation { fill: #cf222e }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 } .lane { stroke: #484f58 } .step { fill: #6aa5ff } .violation { fill: #ff7b72 }
}";

const ARROWHEAD: &str = r#"<marker id="head" viewBox="0 0 8 8" refX="12" refY="4" markerWidth="8" markerHeight="8" orient="auto"><path d="M0 1L8 4L0 7z"/></marker>"#;

fn x_of(node: NodeId) -> usize {
    80 + 110 * LANES.iter().position(|lane| *lane == node).expect("every node has a lane")
}

fn y_of(step: usize) -> usize {
    TOP + ROW * step
}

fn actor(step: &StoryStep) -> NodeId {
    match &step.kind {
        StepKind::Delivered { to, .. } => *to,
        StepKind::Fired { node, .. } => *node,
        other => panic!("the picture cannot show that {other}"),
    }
}

/// Returns the start of the arrow that ends at the last of these steps.
fn sender(steps: &[StoryStep]) -> Option<(NodeId, usize)> {
    let (last, earlier) = steps.split_last()?;
    let StepKind::Delivered { from, to, message, .. } = &last.kind else { return None };
    let sent = (*to, message.clone());
    let step = earlier.iter().rposition(|step| actor(step) == *from && step.sent.contains(&sent));
    Some((*from, step.expect("a delivered message was sent")))
}

fn caption(Observation { node, event }: &Observation) -> Option<String> {
    let action = match event {
        Event::Work(WorkEvent::Acquires { .. }) => "requests the lock".to_owned(),
        Event::Work(WorkEvent::Checked { .. }) => "checks that it still holds the lock".to_owned(),
        Event::Lock(LockEvent::Granted { .. }) => "holds the lock".to_owned(),
        Event::Lease(LeaseEvent::Granted { owner, .. }) => format!("grants it to {}", owner.client),
        Event::Lease(LeaseEvent::Expired { owner, .. }) => {
            format!("expires the lease of {}", owner.client)
        }
        Event::Storage(StorageEvent::Read { owner, version, .. }) => {
            format!("returns version {} to {}", version.0, owner.client)
        }
        Event::Storage(StorageEvent::Written { owner, based_on, .. }) => {
            format!("accepts the write of {}, based on version {}", owner.client, based_on.0)
        }
        _ => return None,
    };
    Some(format!("{node} {action}"))
}

fn picture(story: &[StoryStep]) -> Result<String, std::fmt::Error> {
    let height = y_of(story.len());
    let mut svg = String::new();
    writeln!(
        svg,
        r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" height="{height}">"#
    )?;
    writeln!(svg, "<style>\n{STYLE}\n</style>\n{ARROWHEAD}")?;
    for node in LANES {
        let x = x_of(node);
        writeln!(svg, r#"<text text-anchor="middle" x="{x}" y="18">{node}</text>"#)?;
        writeln!(svg, r#"<path class="lane" d="M{x} 26V{height}"/>"#)?;
    }
    for (index, step) in story.iter().enumerate() {
        let x = x_of(actor(step));
        let y = y_of(index);
        let baseline = y + 4;
        let is_last = index + 1 == story.len();
        let class = if is_last { "violation" } else { "step" };
        writeln!(svg, r#"<text text-anchor="end" x="30" y="{baseline}">{}</text>"#, index + 1)?;
        if let Some((node, sent)) = sender(&story[..=index]) {
            writeln!(svg, r#"<path class="message" d="M{} {}L{x} {y}"/>"#, x_of(node), y_of(sent))?;
        }
        writeln!(svg, r#"<circle class="{class}" cx="{x}" cy="{y}" r="4"/>"#)?;
        if let Some(text) = step.seen.iter().find_map(caption) {
            let style = if is_last { r#" class="violation""# } else { "" };
            writeln!(svg, r#"<text{style} x="{CAPTIONS}" y="{baseline}">{text}</text>"#)?;
        }
    }
    Ok(svg + "</svg>\n")
}

#[test]
fn the_picture_of_a_counterexample_is_that_of_its_check() {
    let locks = Registry::builtin().only(&["ttl-naive"]).expect("it is built in").descriptions();
    let checks = model_checks(&locks, ModelSize::default());
    let model = checks.iter().find(|it| it.protocol() == "ttl-naive").expect("it has a model");
    let report = model.check(Limits { threads: 1, breadth: 100_000, states: 1 }, &mut |_| true);
    let story = report.outcomes.iter().find_map(|outcome| match outcome {
        (Guarantee::NoLostUpdate, CheckOutcome::Broken { story, .. }) => Some(story),
        _ => None,
    });
    let svg = picture(story.expect("an update is lost")).expect("it writes to a string");
    Page::read(&format!("{BOOK}/how-to/counterexample.svg")).hold_against(&svg);
}
