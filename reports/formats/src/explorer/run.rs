//! The steps of a model as the events of a run.

use locklab_contract::contract::{Event, HostEvent, Observation};
use locklab_contract::id::{Incarnation, NodeId, ServerId};
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_models::{ExploredState, StepKind};
use locklab_sim::RunOutcome;
use locklab_sim::measures::Measures;
use locklab_sim::outcome::{Coverage, Fate, TraceEntry, TraceEvent};
use std::collections::{BTreeMap, BTreeSet};

/// How far a step stands behind the one before it, in nanoseconds.
const STEP: u64 = 1_000_000;

/// Messages that are on their way: sender, receiver and words, and where in the trace each was sent.
type Flying = BTreeMap<(NodeId, NodeId, String), Vec<usize>>;

/// A run of these nodes in which these steps happened, one after the other.
pub(super) fn of(nodes: &[NodeId], found: &ExploredState) -> RunOutcome {
    let start = |node: &NodeId| {
        let event = Event::Host(HostEvent::Started(Incarnation(1)));
        TraceEntry { at: Time::ZERO, what: TraceEvent::Seen(Observation { node: *node, event }) }
    };
    let mut trace: Vec<TraceEntry> = nodes.iter().map(start).collect();
    let (mut flying, mut leaders) = (Flying::new(), found.first_leaders.clone());
    let leads = |at, leaders: &[ServerId]| TraceEntry {
        at,
        what: TraceEvent::Lead { leaders: leaders.to_vec() },
    };
    trace.push(leads(Time::ZERO, &leaders));
    let mut verdicts = BTreeMap::new();
    let mut at = Time::ZERO;
    for step in &found.steps {
        at = Time(at.0 + STEP);
        begins(&step.story.kind, at, &mut trace, &mut flying);
        let seen = step.story.seen.iter().cloned();
        trace.extend(seen.map(|seen| TraceEntry { at, what: TraceEvent::Seen(seen) }));
        if step.leaders != leaders {
            leaders.clone_from(&step.leaders);
            trace.push(leads(at, &leaders));
        }
        if let Some(from) = sender(&step.story.kind) {
            for (to, message) in &step.story.sent {
                flying.entry((from, *to, message.clone())).or_default().push(trace.len());
                let (to, message, fate) = (*to, message.clone(), Fate::Arrives(at));
                trace.push(TraceEntry { at, what: TraceEvent::Sent { from, to, message, fate } });
            }
        }
        for (guarantee, reason) in &step.breaks {
            verdicts.insert(*guarantee, Verdict::broken(at, reason));
        }
    }
    RunOutcome {
        seed: 0,
        hash: 0,
        steps: found.steps.len() as u64,
        end: at,
        verdicts,
        goals: BTreeSet::new(),
        measures: Measures::default(),
        hits: Vec::new(),
        coverage: Coverage::default(),
        trace,
        omitted_messages: 0,
        unplanned: Vec::new(),
    }
}

/// Takes in what a step begins with: a message that is handed over or lost, a timer.
fn begins(kind: &StepKind, at: Time, trace: &mut Vec<TraceEntry>, flying: &mut Flying) {
    match kind {
        StepKind::Delivered { from, to, message, again } => {
            let sent = flying.get_mut(&(*from, *to, message.clone()));
            let sent = sent.filter(|sent| !sent.is_empty());
            // A copy that stays behind was sent at the same moment.
            let sent = sent.map(|sent| if *again { sent[0] } else { sent.remove(0) });
            let sent = sent.map_or(at, |sent| trace[sent].at);
            let (from, to, message) = (*from, *to, message.clone());
            trace.push(TraceEntry { at, what: TraceEvent::Delivered { from, to, message, sent } });
        }
        StepKind::Lost { from, to, message } => {
            let sent = flying.get_mut(&(*from, *to, message.clone()));
            let sent = sent.filter(|sent| !sent.is_empty()).map(|sent| sent.remove(0));
            if let Some(TraceEvent::Sent { fate, .. }) = sent.map(|sent| &mut trace[sent].what) {
                *fate = Fate::Lost;
            }
        }
        StepKind::Fired { node, timer } => {
            trace.push(TraceEntry {
                at,
                what: TraceEvent::Fired { node: *node, timer: timer.clone() },
            });
        }
        StepKind::Died { during: Some((kind, _)), .. } => begins(kind, at, trace, flying),
        StepKind::Died { during: None, .. }
        | StepKind::Paused { .. }
        | StepKind::Resumed { .. }
        | StepKind::TimePassed
        | StepKind::Restarted { .. } => {}
    }
}

/// The node that takes a step, and so sends what is sent in it.
fn sender(kind: &StepKind) -> Option<NodeId> {
    match kind {
        StepKind::Delivered { to, .. } => Some(*to),
        StepKind::Fired { node, .. }
        | StepKind::Died { node, .. }
        | StepKind::Paused { node }
        | StepKind::Resumed { node }
        | StepKind::Restarted { node } => Some(*node),
        StepKind::Lost { .. } | StepKind::TimePassed => None,
    }
}

/// A text of a story in which each moment is a step: `0.012 s` is step 12.
pub(super) fn with_steps(text: &str) -> String {
    let mut words: Vec<String> = text.split(' ').map(str::to_owned).collect();
    for place in (1..words.len()).rev() {
        let unit = words[place].trim_end_matches([',', ';', ')', '.']);
        let Some(rest) = (unit == "s").then(|| words[place][1..].to_owned()) else { continue };
        let number = words[place - 1].trim_start_matches('(');
        let opening = words[place - 1][..words[place - 1].len() - number.len()].to_owned();
        let parts = number.split_once('.').filter(|(_, thousandths)| thousandths.len() == 3);
        let step = parts.and_then(|(whole, thousandths)| {
            Some(whole.parse::<u64>().ok()? * 1000 + thousandths.parse::<u64>().ok()?)
        });
        if let Some(step) = step {
            words.splice(place - 1..=place, [format!("{opening}step {step}{rest}")]);
        }
    }
    words.join(" ")
}
