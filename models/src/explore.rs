//! Interactive exploration: lists and describes the enabled steps of a state.
//!
//! stateright's own explorer shows raw debug output, addresses states by fingerprint, and stops at
//! a violation. This one addresses a state by the choices that lead to it, describes each step as a
//! story line, and continues past a violation to show its consequences.

use crate::action::SystemAction;
use crate::search::shortest;
use crate::state::{MessageSlot, SystemState};
use crate::state_space::LockModel;
use crate::story::{StoryStep, short, words};
use locklab_contract::contract::{Erased, Guarantee, Protocol, Role};
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::model::ModelConfig;
use locklab_core::spec::Verdict;

/// The maximum width of a folded line.
const WIDTH: usize = 90;

/// Fields that are omitted because they never change during a run.
const FIXED: [&str; 2] = ["settings: ", "workload: "];

/// An interactive explorer of a model.
#[derive(Debug)]
pub struct Explorer {
    model: LockModel<Erased>,
    /// The configuration that is searched, with symmetry reduction.
    searched: ModelConfig<Erased>,
}

/// One step, as the explorer shows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExploredStep {
    /// The step.
    pub story: StoryStep,
    /// The servers that consider themselves leaders after the step.
    pub leaders: Vec<ServerId>,
    /// The guarantees that it violates, with their monitors' reasons.
    pub breaks: Vec<(Guarantee, String)>,
}

/// A state, the path to it, and its enabled steps.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExploredState {
    /// The steps that led to it after all nodes started.
    pub steps: Vec<ExploredStep>,
    /// The servers that consider themselves leaders before the first step.
    pub first_leaders: Vec<ServerId>,
    /// The number of initial steps that belong to the prelude and were not chosen.
    pub given: usize,
    /// The debug representation of each node.
    pub nodes: Vec<(NodeId, String)>,
    /// The enabled steps.
    pub next: Vec<ExploredStep>,
}

impl Explorer {
    pub(crate) fn new(configuration: &ModelConfig<Erased>) -> Self {
        // The user must see symmetric nodes as distinct.
        let plain = ModelConfig { symmetric_nodes: Vec::new(), ..configuration.clone() };
        Self { model: LockModel::new(plain), searched: configuration.clone() }
    }

    /// The nodes, in the order of their positions.
    pub fn nodes(&self) -> &[NodeId] {
        self.model.nodes()
    }

    /// Returns the state that these choices lead to. Each choice is an index into the enabled
    /// steps. `None` if an index is out of range.
    pub fn look(&self, choices: &[usize]) -> Option<ExploredState> {
        let mut state = self.model.started();
        let first_leaders = self.leaders(&state);
        let mut steps = Vec::new();
        for &action in self.model.prelude() {
            let (step, after) = self.step(&state, action)?;
            steps.push(step);
            state = after;
        }
        let given = steps.len();
        state = self.model.plain_begin();
        for choice in choices {
            let action = *self.moves(&state).get(*choice)?;
            let (step, after) = self.step(&state, action)?;
            steps.push(step);
            state = after;
        }
        let next = self.moves(&state).into_iter();
        let next = next.filter_map(|action| Some(self.step(&state, action)?.0)).collect();
        let nodes = self.nodes().iter().enumerate();
        let nodes = nodes.map(|(slot, node)| (*node, self.describe_node(&state, slot))).collect();
        Some(ExploredState { steps, first_leaders, given, nodes, next })
    }

    /// Returns a shortest path to a violation of this guarantee, within the given number of states.
    pub fn path_to_violation(&self, guarantee: Guarantee, max: usize) -> Option<Vec<usize>> {
        let other = ModelConfig { watch: vec![guarantee], ..self.searched.clone() };
        let other = LockModel::new(other);
        let (_, path) = shortest(&other, max).broken?;
        // Each model numbers its actions differently, so steps are matched by their effects.
        let (mut there, mut here) = (other.plain_begin(), self.model.plain_begin());
        let mut choices = Vec::new();
        for action in other.concrete_path(&path).0 {
            let after = other.plain_successor(&there, action)?.state;
            let wanted = (other.describe_step(&there, action), in_words(&other, &after));
            let is_same = |one: &SystemAction| {
                let next = self.model.plain_successor(&here, *one).map(|next| next.state);
                next.is_some_and(|next| {
                    (self.model.describe_step(&here, *one), in_words(&self.model, &next)) == wanted
                })
            };
            let moves = self.moves(&here);
            let choice = moves.iter().position(is_same)?;
            choices.push(choice);
            here = self.model.plain_successor(&here, moves[choice])?.state;
            there = after;
        }
        Some(choices)
    }

    /// Returns the enabled actions of a state, even if it violates a guarantee.
    fn moves(&self, state: &SystemState) -> Vec<SystemAction> {
        let mut moves = Vec::new();
        self.model.moves_of(state, &mut moves);
        moves.retain(|action| self.model.plain_successor(state, *action).is_some());
        moves
    }

    fn step(
        &self,
        state: &SystemState,
        action: SystemAction,
    ) -> Option<(ExploredStep, SystemState)> {
        let story = self.model.describe_step(state, action);
        let after = self.model.plain_successor(state, action)?.state;
        let known = self.model.broken(state);
        let new = self.model.broken(&after).iter().filter(|guarantee| !known.contains(guarantee));
        let why = |guarantee: &Guarantee| match self.model.observer(&after).verdict(*guarantee) {
            Verdict::Broken { reason, .. } => (*guarantee, reason),
            _ => (*guarantee, String::new()),
        };
        let breaks = new.map(why).collect();
        Some((ExploredStep { story, leaders: self.leaders(&after), breaks }, after))
    }

    fn leaders(&self, state: &SystemState) -> Vec<ServerId> {
        let setting = &self.model.configuration().setting;
        setting.protocol.in_role(Role::Leader, self.model.system(state).servers())
    }

    fn describe_node(&self, state: &SystemState, slot: usize) -> String {
        let local = self.model.expander().locals.get(state.nodes[slot]);
        let mut text = folded(&format!("{:#?}", local.part));
        for timer in local.timers.iter() {
            text += &format!("\ntimer {}", words(timer));
        }
        text
    }
}

/// Returns the nodes and messages of a state as text, which is comparable across models, unlike
/// interned IDs.
fn in_words(model: &LockModel<Erased>, state: &SystemState) -> (Vec<String>, Vec<String>) {
    let nodes = state.nodes.iter().take(model.nodes().len());
    let nodes = nodes.map(|local| format!("{:?}", model.expander().locals.get(*local)));
    let flying = state.in_flight().iter().map(|slot| {
        let message = model.expander().message(slot.unpack().message);
        format!("{} {} {:?}", message.from, message.to, message.body)
    });
    let mut flying: Vec<String> = flying.collect();
    flying.sort_unstable();
    (nodes.collect(), flying)
}

/// Condenses `{:#?}` output: joins each part that fits on one line, and omits the [`FIXED`] fields.
fn folded(pretty: &str) -> String {
    let mut lines = pretty.lines().peekable();
    let first = lines.next().unwrap_or_default();
    block(first, &mut lines).join("\n")
}

/// Returns the folded lines of the value that starts at `first`.
fn block<'a>(
    first: &'a str,
    rest: &mut std::iter::Peekable<impl Iterator<Item = &'a str>>,
) -> Vec<String> {
    let bracket = first.chars().last().filter(|last| "([{".contains(*last));
    let Some(bracket) = bracket else {
        return vec![short(first)];
    };
    let depth = indent(first);
    let mut inner = Vec::new();
    let mut one_line = true;
    while let Some(line) = rest.next_if(|line| indent(line) > depth) {
        let lines = block(line, rest);
        if FIXED.iter().any(|name| line.trim_start().starts_with(name)) {
            continue;
        }
        one_line &= lines.len() == 1;
        inner.extend(lines);
    }
    let end = rest.next().map_or("", str::trim_start);
    if one_line {
        let gap = if bracket == '{' { " " } else { "" };
        let parts: Vec<&str> = inner.iter().map(|line| line.trim_start()).collect();
        let parts = parts.join(" ");
        let line = format!("{first}{gap}{}{gap}{end}", parts.trim_end_matches(','));
        let line = short(&line);
        if line.len() <= WIDTH {
            return vec![line];
        }
    }
    inner.insert(0, first.to_owned());
    inner.push(format!("{:depth$}{end}", ""));
    inner
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_protocols::locks;

    #[test]
    fn debug_output_is_folded_where_it_fits_a_line() {
        #[derive(Debug)]
        #[expect(dead_code, reason = "they are shown")]
        struct Node {
            settings: [u32; 2],
            list: Vec<Option<u32>>,
            long: [&'static str; 2],
        }
        let words = "some words that are far too long to stand on one line";
        let node = Node { settings: [1, 2], list: vec![Some(1), None], long: [words; 2] };
        let told = folded(&format!("{node:#?}"));
        let expected = format!(
            "Node {{\n    list: [Some(1), None],\n    long: [\n        \"{words}\",\n        \
             \"{words}\",\n    ],\n}}"
        );
        assert_eq!(told, expected);
    }

    fn naive() -> Explorer {
        Explorer::new(&locks::ttl::models::ttl_naive(2, 1).erased())
    }

    #[test]
    fn a_step_lists_its_effects() {
        let explorer = naive();
        let begin = explorer.look(&[]).expect("the beginning");
        assert!(begin.steps.is_empty() && begin.next.len() > 1);
        let asks = |step: &ExploredStep| words(&step.story.seen).contains("Acquires");
        let asks = begin.next.iter().position(asks).expect("a client can ask");
        let asked = explorer.look(&[asks]).expect("it can happen");
        assert_eq!(asked.steps, [begin.next[asks].clone()]);
        let changed = asked.nodes.iter().zip(&begin.nodes).filter(|(now, before)| now != before);
        assert_eq!(changed.count(), 1);
        assert_eq!(explorer.look(&[begin.next.len()]), None);
    }

    /// The explorer continues past the state with two holders.
    #[test]
    fn exploration_continues_past_a_violation() {
        let explorer = naive();
        let mut path = explorer
            .path_to_violation(Guarantee::MutualExclusion, 100_000)
            .expect("a lease that nobody renews runs out");
        let broken = explorer.look(&path).expect("it can happen");
        let breaks = &broken.steps.last().expect("some step breaks it").breaks;
        assert_eq!(breaks[0].0, Guarantee::MutualExclusion);
        assert!(broken.steps.iter().rev().skip(1).all(|step| step.breaks.is_empty()));
        assert!(!broken.next.is_empty());
        path.push(0);
        let beyond = explorer.look(&path).expect("it goes on");
        assert_eq!(beyond.steps.len(), path.len());
        assert!(beyond.steps.last().is_some_and(|step| step.breaks.is_empty()), "told once");
        assert_eq!(explorer.path_to_violation(Guarantee::GrantExclusion, 100_000), None);
    }
}
